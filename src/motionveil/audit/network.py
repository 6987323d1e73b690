"""A small network that learns to invert a method from pairs of output and original."""

import time
from collections.abc import Callable, Sequence
from itertools import pairwise

import numpy as np
import torch
from torch import Tensor, nn
from torch.nn import functional as F

from .. import ops
from .._core.types import UInt8Array
from .reconstruction import AttackerTraining


def as_input(frames: UInt8Array, altered: ops.Mask, index: int) -> UInt8Array:
    """The input of the network, (10, h, w) uint8: a frame between its neighbours in RGB, and where it was altered.

    At the ends, the frame replaces the missing neighbour.
    """
    triple = frames[[max(0, index - 1), index, min(len(frames) - 1, index + 1)]]
    channels = np.moveaxis(triple, 3, 1).reshape(9, *altered.shape[1:])
    return np.concatenate([channels, altered[index][None].astype(np.uint8) * 255])


def _block(inputs: int, outputs: int) -> nn.Sequential:
    first, second = nn.Conv2d(inputs, outputs, 3, padding=1), nn.Conv2d(outputs, outputs, 3, padding=1)
    return nn.Sequential(first, nn.LeakyReLU(0.1), second, nn.LeakyReLU(0.1))


class InversionUNet(nn.Module):
    """A small U-Net (Ronneberger et al., MICCAI 2015): (n, 10, h, w) in [-1, 1] to images (n, 3, h, w).

    For speed, it processes blocks of 2x2 pixels. Its last channel blends input and prediction, so that it can both
    deblur and replace noise.
    """

    def __init__(self, width: int) -> None:
        super().__init__()
        widths = [width, 2 * width, 3 * width, 4 * width]
        self.down = nn.ModuleList([_block(a, b) for a, b in pairwise([4 * 10, *widths])])
        self.up = nn.ModuleList([_block(a + b, a) for a, b in pairwise(widths)])
        self.last = nn.Conv2d(width, 16, 1)

    def forward(self, x: Tensor) -> Tensor:
        height, width = x.shape[2:]
        x = inputs = F.pad(x, (0, width % 2, 0, height % 2), mode="replicate")
        x = F.pixel_unshuffle(x, 2)
        skips: list[Tensor] = []
        for block in self.down:
            x = block(F.avg_pool2d(x, 2) if skips else x)
            skips.append(x)
        for block, skip in zip(reversed(self.up), reversed(skips[:-1]), strict=True):
            x = block(torch.cat([skip, F.interpolate(x, skip.shape[2:], mode="bilinear")], 1))
        out = F.pixel_shuffle(self.last(x), 2)
        picture = out[:, :3] + torch.sigmoid(out[:, 3:]) * inputs[:, 3:6]
        return picture[:, :, :height, :width]


def _scaled(values: UInt8Array) -> Tensor:
    return torch.from_numpy(values).float() / 127.5 - 1


def train(
    examples: Sequence[tuple[UInt8Array, UInt8Array]], training: AttackerTraining, on_progress: Callable[[float], None]
) -> tuple[InversionUNet, int]:
    """Train a network on inputs (see `as_input`) and originals (h, w, 3). Returns it with the number of steps.

    Reproducible for the same settings and examples, if `seconds` is None or was not reached.
    """
    with torch.random.fork_rng(devices=[]):
        torch.manual_seed(training.seed)
        network = InversionUNet(training.width)
    generator = np.random.default_rng(training.seed)
    optimiser = torch.optim.AdamW(network.parameters(), training.learning_rate)
    begin, step, share = time.monotonic(), 0, 0.0
    while share < 1:
        for group in optimiser.param_groups:
            group["lr"] = training.learning_rate * min(1.0, (step + 1) / 20) * (0.5 + 0.5 * np.cos(np.pi * share))
        picked = generator.integers(len(examples), size=training.batch)
        batch = [_crop(*examples[int(index)], training.crop, generator) for index in picked]
        inputs, targets = (_scaled(np.stack(parts)) for parts in zip(*batch, strict=True))
        # Unaltered areas count a little too, since the image continues beyond an outline.
        weights = 0.05 + 0.95 * (inputs[:, 9:] > 0).float()
        loss = (weights * (network(inputs) - targets) ** 2).sum() / weights.sum()
        optimiser.zero_grad()
        loss.backward()
        nn.utils.clip_grad_norm_(network.parameters(), 1.0)
        optimiser.step()
        step += 1
        share = step / training.steps
        if training.seconds is not None:
            share = max(share, (time.monotonic() - begin) / training.seconds)
        on_progress(min(1.0, share))
    return network.eval(), step


def _crop(
    inputs: UInt8Array, original: UInt8Array, size: int, generator: np.random.Generator
) -> tuple[UInt8Array, UInt8Array]:
    """A random crop containing altered pixels, if any. Flipped with probability 0.5."""
    height, width = original.shape[:2]
    rows, columns = np.nonzero(inputs[9])
    pick = generator.integers(max(1, len(rows)))
    centre = (rows[pick], columns[pick]) if len(rows) else (height // 2, width // 2)
    shift = generator.integers(-size // 4, size // 4 + 1, 2)
    top, left = (
        int(np.clip(c + s - size // 2, 0, max(0, length - size)))
        for c, s, length in zip(centre, shift, (height, width), strict=True)
    )
    inputs = inputs[:, top : top + size, left : left + size]
    target = np.moveaxis(original[top : top + size, left : left + size], 2, 0)
    padding = [(0, 0), (0, max(0, size - height)), (0, max(0, size - width))]
    step = -1 if generator.random() < 0.5 else 1
    return np.pad(inputs, padding)[..., ::step], np.pad(target, padding, mode="edge")[..., ::step]


def restore(network: InversionUNet, inputs: UInt8Array) -> UInt8Array:
    """Apply the network to an input, see `as_input`. Returns (h, w, 3) uint8."""
    with torch.inference_mode():
        picture = network(_scaled(inputs)[None])[0]
    values = ((picture + 1) * 127.5 + 0.5).clamp(0, 255).numpy()
    return np.ascontiguousarray(np.moveaxis(values, 0, 2)).astype(np.uint8)
