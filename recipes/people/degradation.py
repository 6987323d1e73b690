"""The faults of cheap cameras, and those of the masks that the network is prompted with."""

import math

import torch
from torch import Tensor
from torch.nn import functional

_BLURRED, _KERNEL = 0.35, 11  # share of a batch, and pixels


def uniform(like: Tensor, low: float, high: float) -> Tensor:
    """Random numbers in the shape of a tensor."""
    return torch.empty_like(like).uniform_(low, high)


def chance(like: Tensor, probability: float) -> Tensor:
    """Random truth values in the shape of a tensor."""
    return torch.rand_like(like) < probability


def noise(like: Tensor, cells: int) -> Tensor:
    """Smooth noise (N, 1, H, W), with so many independent values along a side."""
    values = torch.randn(len(like), 1, cells, cells, device=like.device)
    return functional.interpolate(values, like.shape[2:], mode="bilinear")


def degraded(images: Tensor) -> Tensor:
    """Images (N, 3, H, W) from 0 to 1, of which some are grey, dim, hazy, tinted, blurred or noisy."""
    one, three, grey = images[:, :1, :1, :1], images[:, :, :1, :1], images.mean(1, keepdim=True)
    images = grey.lerp(images, uniform(one, 0.5, 1.3) * chance(one, 0.85)).clamp(1e-3, 1)
    images = images ** (0.25 * torch.randn_like(one)).exp()
    images *= (torch.randn_like(three) * (0.06 + 0.3 * chance(one, 0.1))).exp()
    images *= (noise(images, 3) * 0.5 * chance(one, 0.2) + uniform(one, -1.6, 0.4) * chance(one, 0.25)).exp()
    images = images.lerp(uniform(one, 0.2, 0.9), uniform(one, 0, 0.65) * chance(one, 0.15))
    some = torch.rand(len(images), device=images.device).argsort()[: math.ceil(_BLURRED * len(images))]
    images[some] = _blurred(images[some])
    return (images + torch.randn_like(grey) * uniform(one, 0, 0.05) * chance(one, 0.3)).clamp(0, 1)


def _blurred(images: Tensor) -> Tensor:
    """Out of focus, or streaked by motion."""
    one, steps = images[:, 0, :1, :1], torch.arange(_KERNEL, device=images.device) - _KERNEL // 2
    offsets = (steps + 1j * steps[:, None]) * torch.polar(torch.ones_like(one), uniform(one, 0, math.pi))
    width = uniform(one, -0.9, 0.7).exp()
    kernels = (-((offsets.real / (width + uniform(one, -3, 4).relu())) ** 2 + (offsets.imag / width) ** 2) / 2).exp()
    padded = functional.pad(images.transpose(0, 1), [_KERNEL // 2] * 4, "replicate")
    kernels = (kernels / kernels.sum((1, 2), keepdim=True))[:, None]
    return functional.conv2d(padded, kernels, groups=len(images)).transpose(0, 1)


def rough_masks(own: Tensor, others: Tensor) -> Tensor:
    """(N, 2, H, W) from masks (N, 1, H, W): without thin limbs, cut short, or spilled onto what is near."""
    one, steps = own[:, :, :1, :1], torch.linspace(-1, 1, own.shape[2], device=own.device)
    angles = torch.where(chance(one, 0.5), math.pi / 2, uniform(one, 0, 2 * math.pi))
    along = angles.cos() * steps + angles.sin() * steps[:, None] + 0.07 * noise(own, 5)
    mask = own * ((along < uniform(one, 0, 0.7)) | chance(one, 0.7)) * ((noise(own, 6) < 0.6) | chance(one, 0.75))
    mask = torch.where(mask.sum((2, 3), keepdim=True) < 0.3 * own.sum((2, 3), keepdim=True), own, mask)
    reach = noise(own, 4) * torch.where(others > 0, 0.8, uniform(one, 0, 0.45)) * chance(one, 0.5)
    mask = mask.maximum((_smoothed(own, 11) > (0.55 - reach).clamp(min=0.03)) * (reach > 0))
    field = _smoothed(mask, 3).lerp(_smoothed(mask, 5), uniform(one, 0, 1)).lerp(mask, chance(one, 0.25).float())
    mask = field * (1 + uniform(one, 0, 0.35) * noise(own, 8)) > uniform(one, 0.3, 0.65)
    taken = own * (_smoothed(others, 9) > (0.6 - 0.5 * noise(own, 4)).clamp(min=0.05))
    theirs = _smoothed(others + taken, 3) * (1 + 0.3 * noise(own, 6)) > 0.5
    return torch.cat([mask & ~((taken > 0) & theirs & chance(one, 0.5)), theirs & ~mask & chance(one, 0.8)], 1).float()


def _smoothed(maps: Tensor, side: int) -> Tensor:
    return functional.avg_pool2d(functional.avg_pool2d(maps, side, 1, side // 2), 3, 1, 1)
