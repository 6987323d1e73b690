"""Network registry entries, shared layers, and fine-tuning helpers."""

from collections import OrderedDict
from collections.abc import Callable
from dataclasses import dataclass
from typing import Literal

from torch import Tensor, nn
from torch.nn import functional

from motionveil import OptionError

# Normalisation of pretrained networks: mean and standard deviation, RGB in [0, 1].
KINETICS = ((0.45, 0.45, 0.45), (0.225, 0.225, 0.225))
IMAGENET = ((0.485, 0.456, 0.406), (0.229, 0.224, 0.225))


@dataclass(frozen=True)
class Network:
    """An entry in the network registry.

    Clip networks take (N, C, num_frames, size, size), frame networks (N, C, size, size), float32, normalised. Both
    return logits (N, num_classes).

    Attributes:
        build: Creates the module for a number of classes, with random weights.
        num_frames: Frames of a clip, with `frame_stride` between them, as published (f x r).
        views: Number of samples of a test clip whose logits are averaged.
        flow: Whether C is 6: RGB, and the flow to the next frame in Middlebury colours; otherwise 3.
        mean: Input normalisation mean, used with `deviation`.
        head: Prefixes of the layers after the trunk in the state dict. They are skipped if a checkpoint has other
            classes.
        streams: Prefixes of the streams, each of which can start from a checkpoint of a single stream.
        ignored: Prefixes in checkpoints that are not part of the network, such as auxiliary heads.
        pretrained: Name and source of published weights, for users; empty if there are none.
    """

    build: Callable[[int], nn.Module]
    level: Literal["frame", "clip"]
    size: int
    num_frames: int = 1
    frame_stride: int = 1
    views: int = 1
    flow: bool = False
    mean: tuple[float, float, float] = KINETICS[0]
    deviation: tuple[float, float, float] = KINETICS[1]
    head: tuple[str, ...] = ()
    streams: tuple[str, ...] = ()
    ignored: tuple[str, ...] = ()
    pretrained: str = ""


def chain(**parts: nn.Module) -> nn.Sequential:
    """Chain modules, named to match their checkpoint keys."""
    return nn.Sequential(OrderedDict(parts))


class Mean(nn.Module):
    """Global average pooling over space and time: (N, C, ...) -> (N, C)."""

    def forward(self, inputs: Tensor) -> Tensor:
        return inputs.mean(tuple(range(2, inputs.ndim)))


def initialise(module: nn.Module, mode: Literal["fan_in", "fan_out"] = "fan_in") -> nn.Module:
    """Initialise the convolutions of an image network (He et al., ICCV 2015). Returns the same network."""
    for part in module.modules():
        if isinstance(part, nn.Conv2d):
            nn.init.kaiming_normal_(part.weight, mode=mode, nonlinearity="relu")
    return module


# Convolution and pooling with TensorFlow's padding 'SAME', for weights that were trained with it. A stride of s reduces
# n positions to n / s, rounded up. Padding is divided between both sides; if it is odd, the right and lower side get
# more. Torch pads both sides equally, which would shift all features.


def _pad(inputs: Tensor, kernel: int, stride: int, value: float = 0.0) -> Tensor:
    sides = []
    for size in (inputs.shape[3], inputs.shape[2]):
        lacking = max(kernel - (size % stride or stride), 0)
        sides += [lacking // 2, lacking - lacking // 2]
    return functional.pad(inputs, sides, value=value)


class SameConvolution(nn.Conv2d):
    """A convolution without bias, with an odd kernel size."""

    def __init__(self, inputs: int, outputs: int, kernel: int = 1, stride: int = 1, groups: int = 1) -> None:
        # With stride 1, padding is symmetric.
        padding = kernel // 2 if stride == 1 else 0
        super().__init__(inputs, outputs, kernel, stride, padding, groups=groups, bias=False)

    def forward(self, inputs: Tensor) -> Tensor:
        kernel, stride = self.kernel_size[0], self.stride[0]
        return super().forward(inputs if stride == 1 else _pad(inputs, kernel, stride))


class HalvingPool(nn.Module):
    """3x3 max pooling with stride 2."""

    def forward(self, inputs: Tensor) -> Tensor:
        return functional.max_pool2d(_pad(inputs, 3, 2, float("-inf")), 3, 2)


def freeze_trunk(module: nn.Module, network: Network, name: str = "") -> None:
    """Freeze all weights except the head, in place. Raises OptionError if the network has no head."""
    names = [key for key, _ in module.named_parameters() if network.head and key.startswith(network.head)]
    if not names:
        raise OptionError(f"{name or 'this network'} has no head of its own to train; set train = 'all' for it")
    for key, parameter in module.named_parameters():
        parameter.requires_grad_(key in names)


def without_head(module: nn.Module, network: Network, name: str = "") -> tuple[nn.Module, int]:
    """Remove the last layer, in place. Returns the module, which then outputs features (N, D), and D.

    Raises OptionError if more than one linear layer follows the trunk.
    """
    heads = [key for key, _ in module.named_modules() if network.head and f"{key}.".startswith(network.head)]
    head = module.get_submodule(heads[0]) if len(heads) == 1 else None
    if not isinstance(head, nn.Linear):
        raise OptionError(f"{name or 'this network'} does not end in one linear layer; set train = 'head' for it")
    parent, _, child = heads[0].rpartition(".")
    setattr(module.get_submodule(parent), child, nn.Identity())
    return module, head.in_features


class _Standardised(nn.BatchNorm1d):
    """Batch normalisation that uses the running statistics for a single clip."""

    def forward(self, inputs: Tensor) -> Tensor:
        if len(inputs) > 1:
            return super().forward(inputs)
        return functional.batch_norm(inputs, self.running_mean, self.running_var, eps=self.eps)


def linear_probe(num_features: int, num_classes: int) -> nn.Module:
    """Return a linear classifier of normalised features (N, D) (He et al., Masked Autoencoders, CVPR 2022)."""
    return chain(norm=_Standardised(num_features, affine=False), head=nn.Linear(num_features, num_classes))
