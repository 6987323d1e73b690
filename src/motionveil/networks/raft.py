"""RAFT: optical flow from all-pairs correlation with iterative refinement (Teed and Deng, ECCV 2020). Requires torch.

Parameters have the names of the authors' code, so that its checkpoints load directly; those of torchvision are renamed.
The work per frame (`RAFT.encode`) is separate from the work per pair (`RAFT.estimate`), so that each frame of a video
is encoded once.
"""

import re
from collections import OrderedDict
from collections.abc import Callable, Mapping, Sequence
from typing import Any, NamedTuple

import torch
from torch import Tensor, nn
from torch.nn import functional

from .._core.errors import OptionError, WeightsError

Norm = Callable[[int], nn.Module]
Tensors = Sequence[Tensor]
_STRIDE = 8  # of the features, in pixels
_LEVELS = 4  # number of correlation levels
_SMALLEST = 128  # minimum side in pixels that supports all levels; smaller images are padded to it


class Architecture(NamedTuple):
    """The configuration of one size (Appendix A of the paper); numbers are channels unless noted otherwise."""

    stages: tuple[int, int, int]  # encoder widths at strides 2, 4 and 8
    matching: int
    hidden: int
    context: int
    radius: int  # correlation lookup radius, in cells of each level
    correlation: tuple[int, ...]  # widths of the correlation convolutions
    flow: tuple[int, int]  # widths of the flow convolutions
    motion: int
    kernels: Mapping[str, tuple[int, int]]  # (height, width) of each recurrent unit, by the suffix of its name
    flow_head: int
    is_small: bool  # bottleneck blocks, no normalisation of the context, and bilinear upsampling


ARCHITECTURES = {
    "small": Architecture(
        stages=(32, 64, 96), matching=128, hidden=96, context=64, radius=3, correlation=(96,), flow=(64, 32),
        motion=82, kernels={"": (3, 3)}, flow_head=128, is_small=True,
    ),
    "large": Architecture(
        stages=(64, 96, 128), matching=256, hidden=128, context=128, radius=4, correlation=(256, 192), flow=(128, 64),
        motion=128, kernels={"1": (1, 5), "2": (5, 1)}, flow_head=256, is_small=False,
    ),
}  # fmt: skip


def _convolution(inputs: int, outputs: int, kernel: int | tuple[int, int], stride: int = 1) -> nn.Conv2d:
    """A convolution that preserves the size, except for its stride."""
    padding = kernel // 2 if isinstance(kernel, int) else (kernel[0] // 2, kernel[1] // 2)
    return nn.Conv2d(inputs, outputs, kernel, stride, padding)


class _ResidualBlock(nn.Module):
    """A residual block: two 3x3 convolutions, or a bottleneck (1x1, 3x3 on a quarter of the channels, 1x1)."""

    def __init__(self, inputs: int, outputs: int, stride: int, norm: Norm, *, bottleneck: bool) -> None:
        super().__init__()
        inner = outputs // 4
        shapes = [(inputs, outputs, 3, stride), (outputs, outputs, 3, 1)]
        if bottleneck:
            shapes = [(inputs, inner, 1, 1), (inner, inner, 3, stride), (inner, outputs, 1, 1)]
        for number, (before, after, kernel, step) in enumerate(shapes, 1):
            self.add_module(f"conv{number}", _convolution(before, after, kernel, step))
            self.add_module(f"norm{number}", norm(after))
        self.count = len(shapes)
        self.downsample: nn.Module = nn.Identity()
        if stride > 1:
            shortcut = norm(outputs)
            self.downsample = nn.Sequential(_convolution(inputs, outputs, 1, stride), shortcut)
            self.add_module(f"norm{self.count + 1}", shortcut)  # stored under both names in the authors' checkpoints

    def forward(self, x: Tensor) -> Tensor:
        y = x
        for number in range(1, self.count + 1):
            y = functional.relu(self.get_submodule(f"norm{number}")(self.get_submodule(f"conv{number}")(y)))
        return functional.relu(self.downsample(x) + y)


class _ImageEncoder(nn.Module):
    """Images (N, 3, H, W) in [-1, 1] to features (N, outputs, H/8, W/8)."""

    def __init__(self, architecture: Architecture, outputs: int, norm: Norm) -> None:
        super().__init__()
        first, second, third = architecture.stages

        def stage(inputs: int, width: int, stride: int) -> nn.Sequential:
            shapes = ((inputs, width, stride), (width, width, 1))
            return nn.Sequential(*(_ResidualBlock(*shape, norm, bottleneck=architecture.is_small) for shape in shapes))

        self.conv1 = _convolution(3, first, 7, 2)
        self.norm1 = norm(first)
        self.layer1 = stage(first, first, 1)
        self.layer2 = stage(first, second, 2)
        self.layer3 = stage(second, third, 2)
        self.conv2 = _convolution(third, outputs, 1)

    def forward(self, images: Tensor) -> Tensor:
        x = functional.relu(self.norm1(self.conv1(images)))
        return self.conv2(self.layer3(self.layer2(self.layer1(x))))


class _MotionEncoder(nn.Module):
    """Encodes correlation and the current flow as motion features."""

    def __init__(self, architecture: Architecture) -> None:
        super().__init__()
        widths, flow = architecture.correlation, architecture.flow
        self.convc1 = _convolution(_LEVELS * (2 * architecture.radius + 1) ** 2, widths[0], 1)
        self.convc2: nn.Module = _convolution(widths[0], widths[1], 3) if len(widths) > 1 else nn.Identity()
        self.convf1 = _convolution(2, flow[0], 7)
        self.convf2 = _convolution(*flow, 3)
        self.conv = _convolution(widths[-1] + flow[-1], architecture.motion - 2, 3)

    def forward(self, flow: Tensor, correlation: Tensor) -> Tensor:
        first = functional.relu(self.convc2(functional.relu(self.convc1(correlation))))
        second = functional.relu(self.convf2(functional.relu(self.convf1(flow))))
        return torch.cat([functional.relu(self.conv(torch.cat([first, second], 1))), flow], 1)


class _RecurrentUnit(nn.Module):
    """Convolutional gated recurrent units in sequence (Eq. 3–6).

    The context is constant over all steps. Its contribution to the gates is computed once (`terms`), and each step adds
    those of the hidden state and the motion.
    """

    def __init__(self, architecture: Architecture) -> None:
        super().__init__()
        self.hidden, self.context = architecture.hidden, architecture.context
        self.kernels = architecture.kernels
        inputs = self.hidden + self.context + architecture.motion
        for suffix, kernel in self.kernels.items():
            for gate in "zrq":
                self.add_module(f"conv{gate}{suffix}", _convolution(inputs, self.hidden, kernel))

    def _gates(self, suffix: str) -> tuple[list[Tensor], list[Tensor], tuple[int, int]]:
        """Weights and biases of the update, reset and proposal gate of a unit, and the padding that keeps the size."""
        gates: list[Any] = [self.get_submodule(f"conv{gate}{suffix}") for gate in "zrq"]
        height, width = self.kernels[suffix]
        return [gate.weight for gate in gates], [gate.bias for gate in gates], (height // 2, width // 2)

    def terms(self, context: Tensor) -> Tensor:
        """The contribution of the context to each gate of each unit, concatenated."""
        found = []
        for suffix in self.kernels:
            weights, biases, padding = self._gates(suffix)
            own = torch.cat(weights)[:, self.hidden : self.hidden + self.context]
            found.append(functional.conv2d(context, own, torch.cat(biases), padding=padding))
        return torch.cat(found, 1)

    def forward(self, hidden: Tensor, motion: Tensor, terms: Tensor) -> Tensor:
        first, last = self.hidden, self.hidden + self.context
        for suffix, own in zip(self.kernels, terms.chunk(len(self.kernels), 1), strict=True):
            weights, _, padding = self._gates(suffix)
            update, reset, proposal = (torch.cat([weight[:, :first], weight[:, last:]], 1) for weight in weights)
            # Update and reset gate share their input: one convolution for both.
            both = functional.conv2d(torch.cat([hidden, motion], 1), torch.cat([update, reset]), padding=padding)
            update, reset = torch.sigmoid(both + own[:, : 2 * first]).chunk(2, 1)
            proposed = functional.conv2d(torch.cat([reset * hidden, motion], 1), proposal, padding=padding)
            hidden = (1 - update) * hidden + update * torch.tanh(proposed + own[:, 2 * first :])
        return hidden


class _UpdateBlock(nn.Module):
    """One refinement step (Sec. 3.3)."""

    def __init__(self, architecture: Architecture) -> None:
        super().__init__()
        hidden, inner = architecture.hidden, architecture.flow_head
        self.encoder = _MotionEncoder(architecture)
        self.gru = _RecurrentUnit(architecture)
        layers = {"conv1": _convolution(hidden, inner, 3), "relu": nn.ReLU(), "conv2": _convolution(inner, 2, 3)}
        self.flow_head = nn.Sequential(OrderedDict(layers))
        if not architecture.is_small:
            self.mask = nn.Sequential(_convolution(hidden, 256, 3), nn.ReLU(), _convolution(256, 9 * _STRIDE**2, 1))

    def forward(self, hidden: Tensor, terms: Tensor, correlation: Tensor, flow: Tensor) -> tuple[Tensor, Tensor]:
        """The next hidden state and the flow update. terms: those of `gru`."""
        hidden = self.gru(hidden, self.encoder(flow, correlation), terms)
        return hidden, self.flow_head(hidden)


class CorrelationVolume:
    """The correlation of each source cell with each target cell, at four scales (Sec. 3.2)."""

    def __init__(self, source: Tensor, target: Tensor, radius: int) -> None:
        self.radius = radius
        # Average pooling of the correlation equals correlation with pooled features, which is cheaper.
        levels = [target]
        while len(levels) < _LEVELS:
            levels.append(functional.avg_pool2d(levels[-1], 2))
        self.sizes = [(level.shape[2], level.shape[3]) for level in levels]
        # All levels are concatenated, followed by one column of zeros for points outside.
        columns = [level.flatten(2) for level in levels] + [torch.zeros_like(target.flatten(2)[..., :1])]
        rows = source.flatten(2).transpose(1, 2) / source.shape[1] ** 0.5
        self.volume = rows @ torch.cat(columns, 2)

    def lookup(self, points: Tensor) -> Tensor:
        """Correlations around points (N, 2, h, w) of the target: (N, levels * (2 radius + 1)^2, h, w).

        Bilinear, 0 outside. All cells around a point share one fractional offset, so a window one cell larger is
        fetched from the grid and four shifted copies of it are blended. Channels are ordered by level, then column,
        then row.
        """
        n, _, h, w = points.shape
        scales = points.new_tensor([0.5**level for level in range(_LEVELS)])
        centres = points.flatten(2).transpose(1, 2)[:, :, None] * scales[:, None]  # (N, h * w, levels, 2)
        corners = centres.floor()
        reach = torch.arange(-self.radius, self.radius + 2, device=points.device, dtype=points.dtype)
        window = self._fetch(corners[..., :1] + reach, corners[..., 1:] + reach)
        x, y = (centres - corners)[..., None].split(1, 3)
        window = torch.lerp(window[..., :-1, :], window[..., 1:, :], x)
        window = torch.lerp(window[..., :-1], window[..., 1:], y)
        return window.reshape(n, h, w, -1).permute(0, 3, 1, 2)

    def _fetch(self, x: Tensor, y: Tensor) -> Tensor:
        """Correlations at integer columns x and rows y, (N, h * w, levels, K): (N, h * w, levels, K, K), x first."""
        height, width = (x.new_tensor(lengths)[:, None] for lengths in zip(*self.sizes, strict=True))
        starts = (height * width).cumsum(0) - height * width
        outside = float(self.volume.shape[2] - 1)
        # Indices are exact in float32 up to 2^24, more cells than fit in memory.
        column = torch.where((x >= 0) & (x < width), x, outside)
        row = torch.where((y >= 0) & (y < height), y * width + starts, outside)
        index = (column[..., :, None] + row[..., None, :]).clamp(max=outside).long()
        return self.volume.gather(2, index.flatten(2)).view(index.shape)


class Features(NamedTuple):
    """The features of images, on a grid of one cell per 8x8 pixels of the padded image."""

    matching: Tensor  # (N, D, h, w) float32, to correlate with another image
    hidden: Tensor  # (N, C, h, w), the initial hidden state when this image is the source of a pair
    terms: Tensor  # (N, C', h, w), the context's contribution to each step, also used for the source only


def _margins(length: int) -> tuple[int, int]:
    """Padding at both ends of a side, so that its length is a multiple of the stride and at least `_SMALLEST`."""
    missing = max(_SMALLEST, (length + _STRIDE - 1) // _STRIDE * _STRIDE) - length
    return missing // 2, missing - missing // 2


class RAFT(nn.Module):
    """RAFT for images of any size (padded at the border, as the authors do for Sintel).

    size: A name in `ARCHITECTURES`.
    """

    def __init__(self, size: str) -> None:
        super().__init__()
        if size not in ARCHITECTURES:
            raise OptionError(f"unknown RAFT size {size!r}; choose from {', '.join(ARCHITECTURES)}")
        architecture = self.architecture = ARCHITECTURES[size]
        self.fnet = _ImageEncoder(architecture, architecture.matching, nn.InstanceNorm2d)
        norm = nn.Identity if architecture.is_small else nn.BatchNorm2d
        self.cnet = _ImageEncoder(architecture, architecture.hidden + architecture.context, norm)
        self.update_block = _UpdateBlock(architecture)

    def forward(self, source: Tensor, target: Tensor, iterations: int = 12) -> Tensor:
        """Flow (N, 2, H, W) in pixels from source to target, both (N, 3, H, W) RGB in [0, 255]."""
        size = (source.shape[2], source.shape[3])
        return self.estimate(self.encode(source), self.encode(target), size, iterations, self.update_block)

    def encode(self, images: Tensor) -> Features:
        """Features of images (N, 3, H, W), RGB in [0, 255]. Raises OptionError for other shapes."""
        if images.ndim != 4 or images.shape[1] != 3 or 0 in images.shape:
            raise OptionError(f"RAFT requires non-empty images (N, 3, H, W), not {tuple(images.shape)}")
        scaled = 2 * (images.float() / 255) - 1
        padded = functional.pad(scaled, (*_margins(images.shape[3]), *_margins(images.shape[2])), mode="replicate")
        hidden, context = self.cnet(padded).split([self.architecture.hidden, self.architecture.context], 1)
        terms = self.update_block.gru.terms(functional.relu(context))
        return Features(self.fnet(padded), torch.tanh(hidden), terms)

    def estimate(
        self, source: Tensors, target: Tensors, size: tuple[int, int], iterations: int, update: Callable[..., Tensors]
    ) -> Tensor:
        """Estimate flow (N, 2, H, W) float32 from the `Features` of two images of this size (H, W).

        update: runs `update_block`, possibly in lower precision. Correlation and flow are always float32, as in the
        authors' code.
        """
        matching, hidden, terms = source
        volume = CorrelationVolume(matching, target[0], self.architecture.radius)
        h, w = matching.shape[2:]
        x, y = (torch.arange(length, device=matching.device).float() for length in (w, h))
        grid = torch.stack([x.expand(h, w), y[:, None].expand(h, w)])
        flow = torch.zeros_like(matching[:, :2])
        for _ in range(iterations):
            hidden, change = update(hidden, terms, volume.lookup(grid + flow), flow)
            flow = flow + change
        (top, _), (left, _) = map(_margins, size)
        return self._upsample(flow, hidden)[:, :, top : top + size[0], left : left + size[1]]

    def _upsample(self, flow: Tensor, hidden: Tensor) -> Tensor:
        """Upsample by 8: bilinear, or as convex combinations of the 3x3 neighbours (Sec. 3.3 and Appendix B)."""
        flow = _STRIDE * flow
        n, _, h, w = flow.shape
        if self.architecture.is_small:
            return functional.interpolate(flow, (_STRIDE * h, _STRIDE * w), mode="bilinear", align_corners=True)
        logits = self.update_block.mask(hidden) / 4
        weights = logits.view(n, 1, 9, _STRIDE**2, h, w).softmax(2)
        around = functional.unfold(flow, 3, padding=1).view(n, 2, 9, 1, h, w)
        return functional.pixel_shuffle((weights * around).sum(2).flatten(1, 2), _STRIDE)


class EncodeStep(nn.Module):
    """`RAFT.encode` for engines: images (N, H, W, 3) uint8 to the three tensors of `Features`."""

    def __init__(self, network: RAFT) -> None:
        super().__init__()
        self.network = network

    def forward(self, images: Tensor) -> tuple[Tensor, ...]:
        return tuple(self.network.encode(images.permute(0, 3, 1, 2)))


_RENAMED = [
    (r"^feature_encoder\.", "fnet."),
    (r"^context_encoder\.", "cnet."),
    (r"^(.net)\.convnormrelu\.0\.", r"\1.conv1."),
    (r"^(.net)\.convnormrelu\.1\.", r"\1.norm1."),
    (r"^(.net)\.conv\.", r"\1.conv2."),
    (r"\.convnormrelu(\d)\.0\.", r".conv\1."),
    (r"\.convnormrelu(\d)\.1\.", r".norm\1."),
    (r"\.motion_encoder\.conv([cf])(?:orr|low)(\d)\.0\.", r".encoder.conv\1\2."),
    (r"\.motion_encoder\.conv\.0\.", ".encoder.conv."),
    (r"\.recurrent_block\.convgru(\d)\.(conv[zrq])\.", r".gru.\2\1."),
    (r"^mask_predictor\.convrelu\.0\.", "update_block.mask.0."),
    (r"^mask_predictor\.conv\.", "update_block.mask.2."),
]
_GATES = {"small": "update_block.gru.convz.weight", "large": "update_block.gru.convz1.weight"}  # only this size has it
_WANTED = "raft-small.pth or raft-things.pth of princeton-vl/RAFT, or the weights of torchvision's RAFT"


def from_torchvision(tensors: Mapping[str, Tensor]) -> dict[str, Tensor]:
    """Rename weights of torchvision's raft_small or raft_large, which are the same networks, to the authors' names."""
    renamed = {}
    for name, tensor in tensors.items():
        for pattern, replacement in _RENAMED:
            name = re.sub(pattern, replacement, name)
        renamed[name] = tensor
        if ".downsample.1." in name:  # stored twice in the authors' checkpoints
            renamed[name.replace(".downsample.1.", ".norm3.")] = tensor
    if not any(".gru.convz2." in name for name in renamed):  # a single unit has no number
        renamed = {re.sub(r"\.gru\.(conv[zrq])1\.", r".gru.\1.", name): tensor for name, tensor in renamed.items()}
    return renamed


def load_raft(tensors: Mapping[str, Tensor], *, origin: str = "the checkpoint") -> RAFT:
    """Create the network for these weights, small or large, for inference on the CPU in float32.

    tensors: a state dict with the authors' keys (minus the 'module.' prefix) or torchvision's. origin: a label for
    error messages. Raises WeightsError if these are not RAFT weights.
    """
    if any(name.startswith("feature_encoder.") for name in tensors):
        tensors = from_torchvision(tensors)
    size = next((size for size, gate in _GATES.items() if gate in tensors), None)
    if size is None:
        raise WeightsError(f"{origin} is not a RAFT checkpoint; give {_WANTED}")
    network = RAFT(size)
    wanted, given = ({(name, value.shape) for name, value in each.items()} for each in (network.state_dict(), tensors))
    if different := sorted({name for name, _ in wanted ^ given}):
        raise WeightsError(
            f"{origin} does not match RAFT {size} as published: {len(different)} tensors are missing, unknown or of a "
            f"different shape, for instance {different[0]}; give {_WANTED}"
        )
    network.load_state_dict(dict(tensors))
    return network.eval()
