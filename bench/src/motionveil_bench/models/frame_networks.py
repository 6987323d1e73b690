"""Convolutional networks for frames: ResNets, MobileNet v1, Inception and EfficientNet-lite0.

All take frames (N, 3, H, W) to logits (N, num_classes) and end in global average pooling, so H and W may vary. Where
published weights are in PyTorch, parameters have their names and shapes.
"""

from collections import OrderedDict
from collections.abc import Callable, Iterator, Sequence
from functools import partial

import torch
from torch import Tensor, nn
from torch.nn import functional

from .network import HalvingPool, Mean, SameConvolution, chain, initialise

_norm = partial(nn.BatchNorm2d, eps=0.001)  # as in TensorFlow; torch defaults to 1e-5


def _convolution(channels: int, width: int, size: int, stride: int = 1) -> nn.Conv2d:
    return nn.Conv2d(channels, width, size, stride, size // 2, bias=False)


def _shortcut(channels: int, width: int, stride: int) -> nn.Module | None:
    if channels == width and stride == 1:
        return None
    return nn.Sequential(_convolution(channels, width, 1, stride), nn.BatchNorm2d(width))


class BasicBlock(nn.Module):
    """Two 3x3 convolutions with a shortcut."""

    def __init__(self, channels: int, width: int, stride: int) -> None:
        super().__init__()
        self.conv1 = _convolution(channels, width, 3, stride)
        self.bn1 = nn.BatchNorm2d(width)
        self.conv2 = _convolution(width, width, 3)
        self.bn2 = nn.BatchNorm2d(width)
        self.downsample = _shortcut(channels, width, stride)

    def forward(self, inputs: Tensor) -> Tensor:
        found = functional.relu(self.bn1(self.conv1(inputs)))
        shortcut = inputs if self.downsample is None else self.downsample(inputs)
        return functional.relu(self.bn2(self.conv2(found)) + shortcut)


class Bottleneck(nn.Module):
    """1x1, 3x3 and 1x1 convolutions with a shortcut; the inner ones have a quarter of the channels."""

    def __init__(self, channels: int, width: int, stride: int) -> None:
        super().__init__()
        inner = width // 4
        self.conv1 = _convolution(channels, inner, 1)
        self.bn1 = nn.BatchNorm2d(inner)
        self.conv2 = _convolution(inner, inner, 3, stride)
        self.bn2 = nn.BatchNorm2d(inner)
        self.conv3 = _convolution(inner, width, 1)
        self.bn3 = nn.BatchNorm2d(width)
        self.downsample = _shortcut(channels, width, stride)

    def forward(self, inputs: Tensor) -> Tensor:
        found = functional.relu(self.bn1(self.conv1(inputs)))
        found = functional.relu(self.bn2(self.conv2(found)))
        shortcut = inputs if self.downsample is None else self.downsample(inputs)
        return functional.relu(self.bn3(self.conv3(found)) + shortcut)


class PreActivation(nn.Module):
    """A bottleneck with normalisations before its convolutions and an identity shortcut (He et al., ECCV 2016)."""

    def __init__(self, channels: int, width: int, stride: int) -> None:
        super().__init__()
        inner = width // 4
        self.stride = stride
        self.bn1 = nn.BatchNorm2d(channels)
        self.conv1 = _convolution(channels, inner, 1)
        self.bn2 = nn.BatchNorm2d(inner)
        self.conv2 = _convolution(inner, inner, 3, stride)
        self.bn3 = nn.BatchNorm2d(inner)
        self.conv3 = nn.Conv2d(inner, width, 1)  # with a bias, as no normalisation follows
        self.downsample = None if channels == width else nn.Conv2d(channels, width, 1, stride)

    def forward(self, inputs: Tensor) -> Tensor:
        active = functional.relu(self.bn1(inputs))
        shortcut = inputs[..., :: self.stride, :: self.stride] if self.downsample is None else self.downsample(active)
        found = functional.relu(self.bn2(self.conv1(active)))
        return self.conv3(functional.relu(self.bn3(self.conv2(found)))) + shortcut


def _stages(
    block: Callable[[int, int, int], nn.Module], width: int, strides: Sequence[Sequence[int]]
) -> dict[str, nn.Module]:
    """Return stages of blocks with these strides, for 64 input channels. Each has twice the channels of the one before.

    block: (input channels, output channels, stride) -> a module. width: output channels of the first stage.
    """
    channels, stages = 64, dict[str, nn.Module]()
    for index, of_blocks in enumerate(strides):
        blocks = []
        for stride in of_blocks:
            blocks.append(block(channels, width << index, stride))
            channels = width << index
        stages[f"layer{index + 1}"] = nn.Sequential(*blocks)
    return stages


def resnet(
    num_classes: int, block: Callable[[int, int, int], nn.Module], depths: Sequence[int], width: int
) -> nn.Module:
    """Return a ResNet (He et al., CVPR 2016) with the stride on the 3x3 convolution, as in torchvision."""
    strides = [(1 if index == 0 else 2, *[1] * (depth - 1)) for index, depth in enumerate(depths)]
    network = chain(
        conv1=_convolution(3, 64, 7, 2),
        bn1=nn.BatchNorm2d(64),
        relu=nn.ReLU(),
        maxpool=nn.MaxPool2d(3, 2, 1),
        **_stages(block, width, strides),
        mean=Mean(),
        fc=nn.Linear(8 * width, num_classes),
    )
    return initialise(network, "fan_out")


def resnet_v2(num_classes: int, depths: Sequence[int]) -> nn.Module:
    """Return a ResNet v2 with this number of blocks in each stage, as in TF-slim."""
    # TF-slim halves the size in the last block of a stage, torchvision in the first of the next.
    strides = [(*[1] * (depth - 1), 2 if index < 3 else 1) for index, depth in enumerate(depths)]
    network = chain(
        conv1=nn.Conv2d(3, 64, 7, 2, 3),
        maxpool=HalvingPool(),
        **_stages(PreActivation, 256, strides),
        bn=nn.BatchNorm2d(2048),
        relu=nn.ReLU(),
        mean=Mean(),
        fc=nn.Linear(2048, num_classes),
    )
    return initialise(network, "fan_out")


# Per block: pointwise channels at full width, and depthwise stride.
_MOBILENET_LAYERS = ((64, 1), (128, 2), (128, 1), (256, 2), (256, 1), (512, 2), *[(512, 1)] * 5, (1024, 2), (1024, 1))


def mobilenet_v1(num_classes: int, width: float = 1.0) -> nn.Module:
    """Return a MobileNet v1 (Howard et al., 2017). width: the width multiplier."""

    def layer(channels: int, width: int, size: int, stride: int = 1, groups: int = 1) -> nn.Module:
        convolution = SameConvolution(channels, width, size, stride, groups)
        return nn.Sequential(convolution, _norm(width), nn.ReLU6(inplace=True))

    channels = max(int(32 * width), 8)
    stem, blocks = layer(3, channels, 3, 2), []
    for full, stride in _MOBILENET_LAYERS:
        wider = max(int(full * width), 8)
        blocks.append(nn.Sequential(layer(channels, channels, 3, stride, channels), layer(channels, wider, 1)))
        channels = wider
    # Use fan-in initialisation. For fan-out, torch counts all channels of a depthwise convolution, giving weights so
    # small that the batch norm epsilon swamps the activations.
    return initialise(
        chain(
            stem=stem,
            blocks=nn.Sequential(*blocks),
            mean=Mean(),
            dropout=nn.Dropout(0.001),
            fc=nn.Linear(channels, num_classes),
        )
    )


def _normalised(convolution: nn.Conv2d) -> nn.Module:
    return chain(conv=convolution, bn=_norm(convolution.out_channels), relu=nn.ReLU())


def _same(channels: int, width: int, size: int, stride: int = 1) -> nn.Module:
    return _normalised(SameConvolution(channels, width, size, stride))


class Branches(nn.Sequential):
    """Parallel modules whose outputs are concatenated: (N, C, H, W) to (N, widths, H, W)."""

    def forward(self, inputs: Tensor) -> Tensor:
        return torch.cat([branch(inputs) for branch in self], 1)


# By name, channels -> 1x1; 1x1 and 3x3; 1x1 and "5x5"; 1x1 of the pool.
_V1_BLOCKS: dict[str, tuple[int, ...]] = {
    "3a": (192, 64, 96, 128, 16, 32, 32),
    "3b": (256, 128, 128, 192, 32, 96, 64),
    "4a": (480, 192, 96, 208, 16, 48, 64),
    "4b": (512, 160, 112, 224, 24, 64, 64),
    "4c": (512, 128, 128, 256, 24, 64, 64),
    "4d": (512, 112, 144, 288, 32, 64, 64),
    "4e": (528, 256, 160, 320, 32, 128, 128),
    "5a": (832, 256, 160, 320, 32, 128, 128),
    "5b": (832, 384, 192, 384, 48, 128, 128),
}


def inception_v1(num_classes: int) -> nn.Module:
    """Return GoogLeNet (Szegedy et al., CVPR 2015) as in torchvision, without its auxiliary heads."""
    layers: dict[str, nn.Module] = {
        "conv1": _normalised(nn.Conv2d(3, 64, 7, 2, 3, bias=False)),
        # Rounding up preserves the lower and right border.
        "pool1": nn.MaxPool2d(3, 2, ceil_mode=True),
        "conv2": _same(64, 64, 1),
        "conv3": _same(64, 192, 3),
        "pool3": nn.MaxPool2d(3, 2, ceil_mode=True),
    }
    for name, (channels, single, reduced3, width3, reduced5, width5, pooled) in _V1_BLOCKS.items():
        if name in ("4a", "5a"):
            layers[f"pool{name}"] = nn.MaxPool2d(3 if name == "4a" else 2, 2, ceil_mode=True)
        branches = {
            "branch1": _same(channels, single, 1),
            "branch2": nn.Sequential(_same(channels, reduced3, 1), _same(reduced3, width3, 3)),
            # The published weights (TF-slim's, and hence torchvision's) use 3x3 instead of 5x5.
            "branch3": nn.Sequential(_same(channels, reduced5, 1), _same(reduced5, width5, 3)),
            "branch4": nn.Sequential(nn.MaxPool2d(3, 1, 1), _same(channels, pooled, 1)),
        }
        layers[f"inception{name}"] = Branches(OrderedDict(branches))
    return initialise(chain(**layers, mean=Mean(), dropout=nn.Dropout(0.2), fc=nn.Linear(1024, num_classes)))


# channels -> 1x1; 1x1 and 3x3; 1x1 and twice 3x3; 1x1 of the pool. 0 for both ends: the block halves the size, without
# a 1x1 branch and without a projection of the pool.
_V2_BLOCKS: tuple[tuple[int, int, tuple[int, int], tuple[int, int], int], ...] = (
    (192, 64, (64, 64), (64, 96), 32),
    (256, 64, (64, 96), (64, 96), 64),
    (320, 0, (128, 160), (64, 96), 0),
    (576, 224, (64, 96), (96, 128), 128),
    (576, 192, (96, 128), (96, 128), 128),
    (576, 160, (128, 160), (128, 160), 96),
    (576, 96, (128, 192), (160, 192), 96),
    (576, 0, (128, 192), (192, 256), 0),
    (1024, 352, (192, 320), (160, 224), 128),
    (1024, 352, (192, 320), (192, 224), 128),
)


def _v2_blocks() -> Iterator[nn.Module]:
    for index, (channels, single, triple, double, pooled) in enumerate(_V2_BLOCKS):
        stride = 1 if single else 2
        pool: nn.Module = nn.AvgPool2d(3, 1, 1, count_include_pad=False)
        if index in (2, 7, 9):
            pool = HalvingPool() if stride == 2 else nn.MaxPool2d(3, 1, 1)
        branches = [_same(channels, single, 1)] if single else []
        branches += [
            nn.Sequential(_same(channels, triple[0], 1), _same(*triple, 3, stride)),
            nn.Sequential(_same(channels, double[0], 1), _same(*double, 3), _same(double[1], double[1], 3, stride)),
            nn.Sequential(pool, _same(channels, pooled, 1)) if pooled else pool,
        ]
        yield chain(branches=Branches(*branches))


def inception_v2(num_classes: int) -> nn.Module:
    """Return BN-Inception (Ioffe and Szegedy, ICML 2015), as in TF-slim's `inception_v2`."""
    network = chain(
        # Eight filters of 7x7 for each colour, mixed by 1x1. TF-slim normalises neither.
        stem=nn.Sequential(SameConvolution(3, 24, 7, 2, groups=3), nn.Conv2d(24, 64, 1), nn.ReLU()),
        pool1=HalvingPool(),
        conv2=_same(64, 64, 1),
        conv3=_same(64, 192, 3),
        pool3=HalvingPool(),
        blocks=nn.Sequential(*_v2_blocks()),
        mean=Mean(),
        dropout=nn.Dropout(0.2),
        fc=nn.Linear(1024, num_classes),
    )
    return initialise(network)


# Stages of EfficientNet-lite0: blocks, width, stride of the first block, expansion ratio, kernel size.
_LITE0_STAGES = (
    (1, 16, 1, 1, 3), (2, 24, 2, 6, 3), (2, 40, 2, 6, 5), (3, 80, 2, 6, 3), (3, 112, 1, 6, 5), (4, 192, 2, 6, 5),
    (1, 320, 1, 6, 3),
)  # fmt: skip
_FEATURES = 1280
_STREAM_WIDTH = 96


class _InvertedResidual(nn.Module):
    """An inverted residual block (Sandler et al., CVPR 2018)."""

    def __init__(self, inputs: int, outputs: int, stride: int, expansion: int, kernel: int) -> None:
        super().__init__()
        inner = inputs * expansion
        if expansion > 1:
            self._expand_conv, self._bn0 = SameConvolution(inputs, inner), _norm(inner)
        self._depthwise_conv = SameConvolution(inner, inner, kernel, stride, groups=inner)
        self._bn1 = _norm(inner)
        self._project_conv, self._bn2 = SameConvolution(inner, outputs), _norm(outputs)
        self.expands, self.shortcut = expansion > 1, inputs == outputs and stride == 1

    def forward(self, inputs: Tensor) -> Tensor:
        inner = functional.relu6(self._bn0(self._expand_conv(inputs))) if self.expands else inputs
        inner = functional.relu6(self._bn1(self._depthwise_conv(inner)))
        outputs: Tensor = self._bn2(self._project_conv(inner))
        return inputs + outputs if self.shortcut else outputs


class EfficientNetLite0(nn.Module):
    """EfficientNet without squeeze-and-excitation, with ReLU6 (Tan and Le, ICML 2019), for H and W that are multiples
    of 32.

    An attacker with small ImageNet weights (19 MB) that can be fine-tuned on a CPU. Parameters have the names of the
    package ``efficientnet-lite-pytorch``. Without classes, it returns features (N, 1280).
    """

    def __init__(self, num_classes: int) -> None:
        super().__init__()
        self._conv_stem, self._bn0 = SameConvolution(3, 32, 3, 2), _norm(32)
        blocks, channels = [], 32
        for count, width, stride, expansion, kernel in _LITE0_STAGES:
            for index in range(count):
                blocks.append(_InvertedResidual(channels, width, 1 if index else stride, expansion, kernel))
                channels = width
        self._blocks = nn.Sequential(*blocks)
        self._conv_head, self._bn1 = SameConvolution(channels, _FEATURES), _norm(_FEATURES)
        self.dropout = nn.Dropout(0.2)
        self._fc = nn.Linear(_FEATURES, num_classes) if num_classes else nn.Identity()

    def forward(self, frames: Tensor) -> Tensor:
        found = functional.relu6(self._bn0(self._conv_stem(frames.contiguous(memory_format=torch.channels_last))))
        found = functional.relu6(self._bn1(self._conv_head(self._blocks(found))))
        return self._fc(self.dropout(found.mean((2, 3))))


class _Stream(nn.Module):
    """Clips (N, 3, T, H, W) to features (N, D): frame by frame, followed by two temporal convolutions."""

    def __init__(self) -> None:
        super().__init__()
        self.frames = EfficientNetLite0(0)
        layers: list[nn.Module] = [nn.Conv1d(_FEATURES, _STREAM_WIDTH, 1, bias=False)]
        for _ in range(2):
            layers += [nn.BatchNorm1d(_STREAM_WIDTH), nn.ReLU(inplace=True)]
            layers.append(nn.Conv1d(_STREAM_WIDTH, _STREAM_WIDTH, 3, 2, 1, bias=False))
        self.time = nn.Sequential(*layers, nn.BatchNorm1d(_STREAM_WIDTH), nn.ReLU(inplace=True))

    def forward(self, clips: Tensor) -> Tensor:
        features = self.frames(clips.transpose(1, 2).flatten(0, 1)).unflatten(0, (len(clips), -1))
        return self.time(features.transpose(1, 2)).mean(2)


class EfficientNetTwoStream(nn.Module):
    """Two streams (Simonyan and Zisserman, NeurIPS 2014) for clips (N, 6, T, H, W), RGB and flow in colours."""

    def __init__(self, num_classes: int) -> None:
        super().__init__()
        self.streams = nn.ModuleList([_Stream(), _Stream()])
        self.dropout = nn.Dropout(0.3)
        self.head = nn.Linear(2 * _STREAM_WIDTH, num_classes)

    def forward(self, clips: Tensor) -> Tensor:
        found = [stream(part) for stream, part in zip(self.streams, clips.split(3, 1), strict=True)]
        return self.head(self.dropout(torch.cat(found, 1)))
