"""Convolutional networks for clips: 3D ResNets, SlowFast, X3D and C3D.

They take clips (N, 3, T, H, W) to logits (N, num_classes). Parameters have the names and shapes of PyTorchVideo's model
zoo (C3D: of the published conversion of its Sports-1M weights), so that published weights load.
"""

from collections.abc import Callable, Sequence
from math import ceil

import torch
from torch import Tensor, nn
from torch.nn import functional

from .network import Mean, chain

Size = tuple[int, int, int]  # along time, height and width
Convolution = Callable[[int, Size], nn.Module]  # (channels, stride) -> the convolution `b` of a bottleneck

_DEPTHS = {50: (3, 4, 6, 3), 101: (3, 4, 23, 3)}
_STRIDES: tuple[Size, ...] = ((1, 1, 1), (1, 2, 2), (1, 2, 2), (1, 2, 2))  # per stage; no temporal downsampling


def _convolution(channels: int, width: int, kernel: Size, stride: Size = (1, 1, 1), groups: int = 1) -> nn.Conv3d:
    padding = (kernel[0] // 2, kernel[1] // 2, kernel[2] // 2)
    return nn.Conv3d(channels, width, kernel, stride, padding, groups=groups, bias=False)


def spatial(channels: int, stride: Size) -> nn.Module:
    """Return a 1x3x3 convolution."""
    return _convolution(channels, channels, (1, 3, 3), stride)


def channelwise(channels: int, stride: Size) -> nn.Module:
    """Return a depthwise 3x3x3 convolution."""
    return _convolution(channels, channels, (3, 3, 3), stride, groups=channels)


def time_then_space(channels: int, stride: Size) -> nn.Module:
    """Return a 3x1x1 convolution, followed by a 1x3x3 one."""
    return chain(
        conv_t=_convolution(channels, channels, (3, 1, 1), (stride[0], 1, 1)),
        norm=nn.BatchNorm3d(channels),
        relu=nn.ReLU(),
        conv_xy=_convolution(channels, channels, (1, 3, 3), (1, stride[1], stride[2])),
    )


def _stem(width: int, frames: int, *, pool: bool = True) -> nn.Module:
    """Return a convolution that halves height and width, and with `pool` a pooling layer that halves them again."""
    return chain(
        conv=_convolution(3, width, (frames, 7, 7), (1, 2, 2)),
        norm=nn.BatchNorm3d(width),
        relu=nn.ReLU(),
        pool=nn.MaxPool3d((1, 3, 3), (1, 2, 2), (0, 1, 1)) if pool else nn.Identity(),
    )


def _bottleneck(channels: int, inner: int, width: int, frames: int, conv_b: nn.Module) -> nn.Sequential:
    """Return a projection to fewer channels over `frames` frames, convolution `b`, and a projection to more."""
    return chain(
        conv_a=_convolution(channels, inner, (frames, 1, 1)),
        norm_a=nn.BatchNorm3d(inner),
        act_a=nn.ReLU(),
        conv_b=conv_b,
        norm_b=nn.BatchNorm3d(inner),
        act_b=nn.ReLU(),
        conv_c=_convolution(inner, width, (1, 1, 1)),
        norm_c=nn.BatchNorm3d(width),
    )


class _Residual(nn.Module):
    """A branch with a shortcut, which is projected if the shapes differ."""

    def __init__(self, channels: int, width: int, stride: Size, branch: nn.Module) -> None:
        super().__init__()
        same = channels == width and stride == (1, 1, 1)
        self.branch1_conv = nn.Identity() if same else _convolution(channels, width, (1, 1, 1), stride)
        self.branch1_norm = nn.Identity() if channels == width else nn.BatchNorm3d(width)
        self.branch2 = branch

    def forward(self, inputs: Tensor) -> Tensor:
        return functional.relu(self.branch1_norm(self.branch1_conv(inputs)) + self.branch2(inputs))


def _stage(
    depth: int,
    channels: int,
    width: int,
    stride: Size,
    frames: Sequence[int] = (1,),
    conv_b: Convolution = spatial,
    *,
    inner: int = 0,
    excites: bool = False,
) -> nn.Module:
    """Return `depth` bottlenecks, of which the first has the stride.

    frames: kernel sizes of the convolutions `a`, repeated over the blocks. inner: channels of the convolutions `b`; 0
    for a quarter of the width. excites: whether every second block has squeeze-and-excitation, and all have SiLU.
    """
    blocks, inner = [], inner or width // 4
    for index in range(depth):
        branch = _bottleneck(channels, inner, width, frames[index % len(frames)], conv_b(inner, stride))
        if excites:
            weighed = nn.Identity() if index % 2 else _SqueezeExcitation(inner)
            branch.norm_b, branch.act_b = nn.Sequential(nn.BatchNorm3d(inner), weighed), nn.SiLU()
        blocks.append(_Residual(channels, width, stride, branch))
        channels, stride = width, (1, 1, 1)
    return chain(res_blocks=nn.Sequential(*blocks))


def _head(channels: int, num_classes: int, dropout: float) -> nn.Module:
    """Return logits from the global average, which PyTorchVideo takes over the published frames and pixels only."""
    return chain(mean=Mean(), dropout=nn.Dropout(dropout), proj=nn.Linear(channels, num_classes))


def _initialised(network: nn.Module) -> nn.Module:
    """Initialise the weights (He et al., ICCV 2015). Returns the same network."""
    for name, module in network.named_modules():
        if isinstance(module, nn.Conv3d):
            nn.init.kaiming_normal_(module.weight, mode="fan_out", nonlinearity="relu")
        elif isinstance(module, nn.Linear):
            nn.init.normal_(module.weight, std=0.01)
            nn.init.zeros_(module.bias)
        elif name.endswith(".norm_c"):
            nn.init.zeros_(module.weight)  # every block starts as the identity
    return network


def resnet3d(
    num_classes: int,
    *,
    stem_frames: int = 1,
    stem_pool: bool = True,
    depth: int = 50,
    frames: Sequence[Sequence[int]] = ((1,), (1,), (1,), (1,)),
    strides: Sequence[Size] = _STRIDES,
    conv_b: Convolution = spatial,
    halve_time: bool = False,
    dropout: float = 0.5,
) -> nn.Module:
    """Return a ResNet of four stages. halve_time: adds pooling over two frames after the first stage."""
    blocks = [_stem(64, stem_frames, pool=stem_pool)]
    channels, width = 64, 256
    for count, seen, stride in zip(_DEPTHS[depth], frames, strides, strict=True):
        blocks.append(_stage(count, channels, width, stride, seen, conv_b))
        channels, width = width, 2 * width
        if halve_time and len(blocks) == 2:
            blocks.append(nn.MaxPool3d((2, 1, 1)))
    return _initialised(chain(blocks=nn.Sequential(*blocks, _head(channels, num_classes, dropout))))


_ALPHA = 4  # SlowFast frame rate ratio, fast to slow pathway
_BETA = 8  # channel ratio, slow to fast pathway
# Slow (N, C, T, H, W) and fast (N, C / BETA, ALPHA T, H, W); the slow one may have channels of the fast one too.
Pathways = tuple[Tensor, Tensor]


class _Fusion(nn.Module):
    """Lateral connection: concatenates fast features, with doubled channels, onto the slow pathway."""

    def __init__(self, channels: int) -> None:
        super().__init__()
        self.conv_fast_to_slow = _convolution(channels, 2 * channels, (7, 1, 1), (_ALPHA, 1, 1))
        self.norm = nn.BatchNorm3d(2 * channels)

    def forward(self, pathways: Pathways) -> Pathways:
        slow, fast = pathways
        return torch.cat([slow, functional.relu(self.norm(self.conv_fast_to_slow(fast)))], 1), fast


class _TwoPathways(nn.Module):
    """One block per pathway, and the fusion of their outputs."""

    def __init__(self, slow: nn.Module, fast: nn.Module, fusion: nn.Module) -> None:
        super().__init__()
        self.multipathway_blocks = nn.ModuleList([slow, fast])
        self.multipathway_fusion = fusion

    def forward(self, pathways: Pathways) -> Pathways:
        slow, fast = (block(x) for block, x in zip(self.multipathway_blocks, pathways, strict=True))
        return self.multipathway_fusion((slow, fast))


class _SplitPathways(nn.Module):
    """Splits clips into the input of the fast pathway and a subset of the frames for the slow one."""

    def forward(self, clips: Tensor) -> Pathways:
        # Evenly from the first frame to the last, as the published weights were trained; as many as the fusion leaves.
        frames = clips.shape[2]
        picked = torch.linspace(0, frames - 1, -(-frames // _ALPHA)).long().to(clips.device)
        return clips.index_select(2, picked), clips


class _Pooled(nn.Module):
    """Global averages of both pathways, concatenated: (N, C, 1, 1, 1)."""

    def forward(self, pathways: Pathways) -> Tensor:
        return torch.cat([functional.adaptive_avg_pool3d(x, 1) for x in pathways], 1)


def slowfast_r50(num_classes: int) -> nn.Module:
    """Return SlowFast (Feichtenhofer et al., ICCV 2019) with two ResNet-50, for 32 and 8 frames."""
    width = 64
    blocks: list[nn.Module] = [_TwoPathways(_stem(width, 1), _stem(width // _BETA, 5), _Fusion(width // _BETA))]
    for index, (depth, slow_frames, stride) in enumerate(zip(_DEPTHS[50], (1, 1, 3, 3), _STRIDES, strict=True)):
        channels, width = width, 256 * 2**index
        fused, narrow = channels + 2 * channels // _BETA, width // _BETA
        slow = _stage(depth, fused, width, stride, (slow_frames,))
        fast = _stage(depth, channels // _BETA, narrow, stride, (3,))
        blocks.append(_TwoPathways(slow, fast, _Fusion(narrow) if index < 3 else nn.Identity()))
    blocks += [_Pooled(), _head(width + width // _BETA, num_classes, dropout=0.5)]
    return _initialised(chain(split=_SplitPathways(), blocks=nn.Sequential(*blocks)))


# Per X3D stage: blocks, inner channels, output channels.
_X3D_STAGES = ((1, 54, 24), (2, 108, 48), (5, 216, 96), (3, 432, 192))


class _SqueezeExcitation(nn.Module):
    """Weights channels by their global averages (Hu et al., CVPR 2018)."""

    def __init__(self, channels: int) -> None:
        super().__init__()
        # Reduce by 16 and round to a multiple of 8, rounding down by at most 10%.
        inner = max(8, int(channels / 16 + 4) // 8 * 8)
        inner += 8 if inner < 0.9 * channels / 16 else 0
        self.block = nn.Sequential(
            nn.Conv3d(channels, inner, 1), nn.ReLU(), nn.Conv3d(inner, channels, 1), nn.Sigmoid()
        )

    def forward(self, inputs: Tensor) -> Tensor:
        return inputs * self.block(inputs.mean((2, 3, 4), keepdim=True))


class ProjectedPool(nn.Module):
    """Average pooling between two convolutions. Slides the published window; smaller inputs are pooled globally."""

    def __init__(self, channels: int, inner: int, width: int, window: Size) -> None:
        super().__init__()
        self.window = window
        self.pre_conv = _convolution(channels, inner, (1, 1, 1))
        self.pre_norm = nn.BatchNorm3d(inner)
        self.post_conv = _convolution(inner, width, (1, 1, 1))

    def forward(self, inputs: Tensor) -> Tensor:
        found = functional.relu(self.pre_norm(self.pre_conv(inputs)))
        window = [min(pair) for pair in zip(self.window, found.shape[2:], strict=True)]
        return functional.relu(self.post_conv(functional.avg_pool3d(found, window, 1)))


class X3DHead(nn.Module):
    """Logits (N, num_classes), averaged over the windows of the pooling layer."""

    def __init__(self, num_classes: int, window: Size) -> None:
        super().__init__()
        _, inner, width = _X3D_STAGES[-1]
        self.pool = ProjectedPool(width, inner, 2048, window)
        self.dropout = nn.Dropout(0.5)
        self.proj = nn.Linear(2048, num_classes)

    def forward(self, inputs: Tensor) -> Tensor:
        windows = self.dropout(self.pool(inputs)).flatten(2).transpose(1, 2)
        return self.proj(windows).mean(1)


def x3d(num_classes: int, *, num_frames: int, size: int, depth: float) -> nn.Module:
    """Return X3D (Feichtenhofer, CVPR 2020) for clips of `num_frames` frames of `size` pixels.

    X3D-S is trained at 160 pixels, and published with results at 182. depth: depth multiplier.
    """
    channels = _X3D_STAGES[0][2]
    # PyTorchVideo calls the spatial convolution `conv_t` and the temporal one `conv_xy`.
    pixels = _convolution(3, channels, (1, 3, 3), (1, 2, 2))
    frames = _convolution(channels, channels, (5, 1, 1), groups=channels)
    stem = chain(conv=chain(conv_t=pixels, conv_xy=frames), norm=nn.BatchNorm3d(channels), relu=nn.ReLU())
    blocks: list[nn.Module] = [stem]
    for count, inner, width in _X3D_STAGES:
        blocks.append(
            _stage(ceil(count * depth), channels, width, (1, 2, 2), conv_b=channelwise, inner=inner, excites=True)
        )
        channels = width
    blocks.append(X3DHead(num_classes, (num_frames, ceil(size / 32), ceil(size / 32))))
    return _initialised(chain(blocks=nn.Sequential(*blocks)))


class E2S(nn.Module):
    """Two streams of appearance and motion (Ilic et al., ECCV 2022), with the parameter names of the published code.

    Clips (N, 6, T, H, W), RGB and flow in Middlebury colours, to logits (N, num_classes).

    stream: creates the network of one stream. A linear layer combines the logits of both, those of the flow first.
    """

    def __init__(self, num_classes: int, stream: Callable[[int], nn.Module]) -> None:
        super().__init__()
        self.rgbstream = stream(num_classes)
        self.flowstream = stream(num_classes)
        self.head = nn.Linear(2 * num_classes, num_classes)

    def forward(self, clips: Tensor) -> Tensor:
        frames, flow = clips.split(3, 1)
        return self.head(torch.cat([self.flowstream(flow), self.rgbstream(frames)], 1))


# Output channels of the C3D convolutions. Each is followed by pooling, except the first of a pair.
_C3D_WIDTHS = {"1": 64, "2": 128, "3a": 256, "3b": 256, "4a": 512, "4b": 512, "5a": 512, "5b": 512}


def c3d(num_classes: int) -> nn.Module:
    """Return C3D (Tran et al., ICCV 2015), for clips of at least 16 frames and 16x16 pixels (published: 112x112)."""
    layers, channels = dict[str, nn.Module](), 3
    for name, width in _C3D_WIDTHS.items():
        layers |= {f"conv{name}": nn.Conv3d(channels, width, 3, padding=1), f"relu{name}": nn.ReLU()}
        if not name.endswith("a"):
            window = (1, 2, 2) if name == "1" else (2, 2, 2)
            layers[f"pool{name}"] = nn.MaxPool3d(window, padding=(0, 1, 1) if name == "5b" else 0)
        channels = width
    layers["size"] = nn.AdaptiveAvgPool3d((1, 4, 4))  # a no-op at the published input size
    layers["flat"] = nn.Flatten()
    for name, channels in (("6", 512 * 4 * 4), ("7", 4096)):
        layers |= {f"fc{name}": nn.Linear(channels, 4096), f"relu{name}": nn.ReLU(), f"dropout{name}": nn.Dropout(0.5)}
    network = chain(**layers, fc8=nn.Linear(4096, num_classes))
    for module in network:
        if isinstance(module, nn.Conv3d | nn.Linear):
            nn.init.kaiming_normal_(module.weight, nonlinearity="relu")
    return network
