"""8-bit quantisation of the linear layers of a network, calibrated on examples.

Weights are quantised per output channel, inputs per tensor. Channels of normalised inputs that are much larger than the
others are first balanced against the weights that read them (SmoothQuant: Xiao et al., ICML 2023, Eq. 4, alpha 0.5).
The result is the same network with fake-quantisation nodes, which an engine turns into integer arithmetic.
"""

from collections.abc import Sequence
from typing import Any

import torch
from torch import Tensor, nn
from torch.nn import functional

_TINY = 1e-8


class _Observer:
    """A forward pre-hook that records the range of a layer's inputs, and the maximum magnitude of each channel."""

    low = high = 0.0
    channels: Tensor

    def __call__(self, layer: nn.Module, inputs: tuple[Tensor, ...]) -> None:
        values = inputs[0].detach().flatten(0, -2)
        greatest = values.abs().amax(0)
        self.channels = torch.maximum(getattr(self, "channels", greatest), greatest)
        self.low, self.high = min(self.low, float(values.min())), max(self.high, float(values.max()))


class _QuantisedLinear(nn.Module):
    """A linear layer with input and weights quantised to 256 levels."""

    def __init__(self, layer: nn.Linear, inputs: _Observer) -> None:
        super().__init__()
        self.layer = layer
        self.step = max((inputs.high - inputs.low) / 255, _TINY)
        self.zero = round(-inputs.low / self.step)
        self.steps = nn.Parameter((layer.weight.abs().amax(1) / 127).clamp_min(_TINY), requires_grad=False)
        self.zeros = nn.Buffer(torch.zeros(layer.out_features, dtype=torch.int32))

    def forward(self, values: Tensor) -> Tensor:
        values = torch.fake_quantize_per_tensor_affine(values, self.step, self.zero, 0, 255)
        weight = torch.fake_quantize_per_channel_affine(self.layer.weight, self.steps, self.zeros, 0, -127, 127)
        return functional.linear(values, weight, self.layer.bias)


def _observe(module: nn.Module, examples: Sequence[Any]) -> dict[nn.Linear, _Observer]:
    """Run the examples, one item at a time, and record the inputs of the linear layers."""
    observers = {layer: _Observer() for layer in module.modules() if isinstance(layer, nn.Linear)}
    hooks = [layer.register_forward_pre_hook(observer) for layer, observer in observers.items()]
    for index in range(len(examples[0])):
        module(*(torch.as_tensor(array[index : index + 1]) for array in examples))
    for hook in hooks:
        hook.remove()
    return observers


@torch.no_grad()
def quantised(
    module: nn.Module, examples: Sequence[Any], normalised: Sequence[tuple[nn.LayerNorm, nn.Linear]] = ()
) -> nn.Module:
    """Quantise the linear layers of a module to 8 bits, in place. Returns the module.

    examples: one array per input, with items along the first axis. normalised: see `ModuleSource`.
    """
    observers = _observe(module, examples)
    for normalisation, layer in normalised:
        # Divide the input channels by the factors that the weights are multiplied by: the product is unchanged.
        scale = observers[layer].channels.clamp_min(_TINY) / layer.weight.abs().amax(0).clamp_min(_TINY)
        scale = scale.sqrt().clamp_min(1e-3)
        normalisation.weight.div_(scale)
        normalisation.bias.div_(scale)
        layer.weight.mul_(scale)
    if normalised:
        observers = _observe(module, examples)
    for parent in list(module.modules()):
        for name, child in list(parent.named_children()):
            if isinstance(child, nn.Linear):
                setattr(parent, name, _QuantisedLinear(child, observers[child]))
    return module
