"""Small networks that can be trained from scratch on a few hundred clips, in minutes on a CPU.

They follow published designs at a fraction of their width: residual 3D convolutions (Hara et al., 2018), (2+1)D
factorised convolutions (Tran et al., CVPR 2018), two streams of appearance and motion (Simonyan and Zisserman, 2014;
fused as in Ilic et al., ECCV 2022), a residual image network (He et al., CVPR 2016), and a bag of local features
(Brendel and Bethge, ICLR 2019).
"""

from collections import OrderedDict
from collections.abc import Callable
from functools import partial
from itertools import pairwise

import torch
from torch import Tensor, nn
from torch.nn import functional

from .network import Mean

Convolution = Callable[[int, int, int], nn.Module]
"""(input channels, output channels, stride) -> a layer that keeps the size, but for the stride."""

_STREAM_WIDTHS = (24, 48, 96)
# With short epochs, running statistics at the default momentum of 0.1 lag behind the weights and hurt evaluation.
_norm2d = partial(nn.BatchNorm2d, momentum=0.3)
_norm3d = partial(nn.BatchNorm3d, momentum=0.3)


class _Residual(nn.Module):
    """Two convolutions with a shortcut, for images or for clips."""

    def __init__(self, convolution: Convolution, channels: int, width: int) -> None:
        super().__init__()
        pointwise, norm = (nn.Conv2d, _norm2d) if convolution is _conv2d else (nn.Conv3d, _norm3d)
        stride = 1 if channels == width else 2
        self.branch = nn.Sequential(
            convolution(channels, width, stride),
            norm(width),
            nn.ReLU(inplace=True),
            convolution(width, width, 1),
            norm(width),
        )
        self.shortcut: nn.Module = nn.Identity()
        if stride == 2:
            self.shortcut = nn.Sequential(pointwise(channels, width, 1, stride, bias=False), norm(width))

    def forward(self, inputs: Tensor) -> Tensor:
        return functional.relu(self.shortcut(inputs) + self.branch(inputs))


def _conv2d(channels: int, width: int, stride: int) -> nn.Module:
    return nn.Conv2d(channels, width, 3, stride, 1, bias=False)


def conv3d(channels: int, width: int, stride: int) -> nn.Module:
    """Return a full 3D convolution."""
    return nn.Conv3d(channels, width, 3, stride, 1, bias=False)


def conv2plus1d(channels: int, width: int, stride: int) -> nn.Module:
    """Return a spatial convolution, followed by a temporal one."""
    return nn.Sequential(
        nn.Conv3d(channels, width, (1, 3, 3), (1, stride, stride), (0, 1, 1), bias=False),
        _norm3d(width),
        nn.ReLU(inplace=True),
        nn.Conv3d(width, width, (3, 1, 1), (stride, 1, 1), (1, 0, 0), bias=False),
    )


def _blocks(convolution: Convolution, *widths: int) -> list[nn.Module]:
    """Return a residual block for each consecutive pair of widths. Each halves the resolution."""
    return [_Residual(convolution, before, width) for before, width in pairwise(widths)]


class ChannelsLast(nn.Sequential):
    """Modules in sequence, with the faster memory format `channels_last`."""

    def forward(self, inputs: Tensor) -> Tensor:
        layout = torch.channels_last if inputs.ndim == 4 else torch.channels_last_3d
        return super().forward(inputs.contiguous(memory_format=layout))


def _classifier(stem: list[nn.Module], blocks: list[nn.Module], width: int, num_classes: int) -> nn.Module:
    """Return a network with logits from the global average of the last `width` channels."""
    head = {"mean": Mean(), "dropout": nn.Dropout(0.3), "head": nn.Linear(width, num_classes)}
    return ChannelsLast(OrderedDict(stem=nn.Sequential(*stem), blocks=nn.Sequential(*blocks), **head))


def small_clip_network(num_classes: int, convolution: Convolution) -> nn.Module:
    """Return a network for clips (N, 3, T, H, W), T a multiple of 8, H and W of 16.

    convolution: `conv3d` or `conv2plus1d`.
    """
    stem = [nn.Conv3d(3, 16, (3, 5, 5), (1, 2, 2), (1, 2, 2), bias=False), _norm3d(16), nn.ReLU(inplace=True)]
    return _classifier(stem, _blocks(convolution, 16, 32, 64, 128), 128, num_classes)


def small_resnet(num_classes: int) -> nn.Module:
    """Return a residual network with four blocks for images (N, 3, H, W) of about 96 pixels."""
    stem = [nn.Conv2d(3, 16, 5, 2, 2, bias=False), _norm2d(16), nn.ReLU(inplace=True)]
    return _classifier(stem, _blocks(_conv2d, 16, 32, 64, 128, 256), 256, num_classes)


class _Stream(nn.Module):
    """Clips (N, 3, T, H, W) to features (N, D): frame by frame, followed by two temporal convolutions."""

    def __init__(self) -> None:
        super().__init__()
        stem, width = _STREAM_WIDTHS[0] // 2, _STREAM_WIDTHS[-1]
        self.frames = nn.Sequential(
            nn.Conv2d(3, stem, 7, 4, 3, bias=False),
            _norm2d(stem),
            nn.ReLU(inplace=True),
            *_blocks(_conv2d, stem, *_STREAM_WIDTHS),
        )
        layers: list[nn.Module] = []
        for _ in range(2):
            layers.append(nn.Conv3d(width, width, (3, 1, 1), (2, 1, 1), (1, 0, 0), bias=False))
            layers += [_norm3d(width), nn.ReLU(inplace=True)]
        self.time = nn.Sequential(*layers)

    def forward(self, clips: Tensor) -> Tensor:
        frames = clips.transpose(1, 2).flatten(0, 1).contiguous(memory_format=torch.channels_last)
        features = self.frames(frames).unflatten(0, (len(clips), -1)).transpose(1, 2)
        return self.time(features).mean((2, 3, 4))


class SmallTwoStream(nn.Module):
    """Clips (N, 6, T, H, W), RGB and flow in Middlebury colours, to logits (N, num_classes).

    A linear layer combines the logits of both streams.
    """

    def __init__(self, num_classes: int) -> None:
        super().__init__()
        self.streams = nn.ModuleList([_Stream(), _Stream()])
        self.dropout = nn.Dropout(0.3)
        self.heads = nn.ModuleList([nn.Linear(_STREAM_WIDTHS[-1], num_classes) for _ in range(2)])
        self.fuse = nn.Linear(2 * num_classes, num_classes)

    def forward(self, clips: Tensor) -> Tensor:
        logits = [
            head(self.dropout(stream(part)))
            for stream, head, part in zip(self.streams, self.heads, clips.split(3, 1), strict=True)
        ]
        return self.fuse(torch.cat(logits, 1))


def small_bag_net(num_classes: int) -> nn.Module:
    """Return a network that averages the logits of patches of 27x27 pixels, wherever they are: an attack on texture."""
    layers: list[nn.Module] = []
    # (input, output, kernel, stride): the receptive field grows 3, 7, 11, 19, 27. Padding would reveal positions.
    for channels, width, kernel, stride in (
        (3, 16, 3, 2),
        (16, 24, 3, 1),
        (24, 48, 3, 2),
        (48, 48, 3, 1),
        (48, 96, 3, 1),
        (96, 128, 1, 1),
    ):
        layers += [nn.Conv2d(channels, width, kernel, stride, bias=False), _norm2d(width), nn.ReLU(inplace=True)]
    features, head = nn.Sequential(*layers), nn.Conv2d(128, num_classes, 1)
    return ChannelsLast(OrderedDict(features=features, dropout=nn.Dropout2d(0.3), head=head, mean=Mean()))
