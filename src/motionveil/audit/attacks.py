"""Attacks that recover the original from the frames of an output. They try several settings, from weak to strong."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, replace
from functools import cached_property, partial
from itertools import pairwise
from typing import Any

import cv2
import numpy as np

from .. import ops
from .._core.types import Float32Array, UInt8Array
from ..flow import DISFlow

Colour = tuple[int, int, int]  # red, green and blue from 0 to 255
GREY: Colour = (115, 115, 115)  # floor colour for unknown methods
Candidate = tuple[str, UInt8Array]  # description of the settings, and the recovered targets (K, H, W, 3) uint8
Motion = tuple[list[Float32Array], list[Float32Array]]  # flow (h, w, 2) from each frame to the next, and back


@dataclass(frozen=True)
class Evidence:
    """What the attacker has; never the original."""

    frames: UInt8Array  # (T, H, W, 3), the output
    altered: ops.Mask  # (T, H, W), altered pixels; an attacker can tell these from the output
    targets: list[int]  # indices of the K frames to recover, with the help of the others
    opacity: Float32Array | None = None  # (K, H, W) of the targets, for attackers who know the seed
    filling: UInt8Array | None = None  # (K, H, W, 3) of the targets, for attackers who know the seed
    blank: Colour | None = GREY  # floor colour, see `blank_colour`

    @cached_property
    def motion(self) -> Motion:
        """The optical flow of the output."""
        return _motion(self.frames)

    def flattened(self) -> Evidence:
        """A copy with altered areas set to a flat colour. Attacking it gives the baseline score (the floor).

        If there is no such colour, altered areas are blurred so strongly that outlines and faces disappear.
        """
        if self.blank is None:
            side = max(3, round(0.05 * min(self.frames.shape[1:3])))
            plain = np.stack([cv2.blur(frame, (side, side)) for frame in self.frames])
        else:
            plain = np.array(self.blank, np.uint8)
        return replace(self, frames=np.where(self.altered[..., None], plain, self.frames))

    def with_recovery(self, pictures: UInt8Array) -> Evidence:
        """The targets, with the recovered images (K, H, W, 3) in altered areas."""
        altered = self.altered[self.targets]
        frames = np.where(altered[..., None], pictures, self.frames[self.targets])
        return Evidence(frames, altered, list(range(len(frames))), blank=self.blank)


def _motion(frames: UInt8Array) -> Motion:
    estimator = DISFlow()
    pairs = list(pairwise([estimator.prepare(frame) for frame in frames]))
    forward = [ops.to_host(estimator.between(a, b)) for a, b in pairs]
    return forward, [ops.to_host(estimator.between(b, a)) for a, b in pairs]


def _aligned(frames: UInt8Array, motion: Motion, target: int, reach: int | None = None) -> UInt8Array:
    """Align frames to a reference frame by optical flow: up to `reach` on either side, or all."""
    size = (frames.shape[1], frames.shape[2])
    grid = ops.pixel_grid(*size)
    before: list[UInt8Array] = []
    after: list[UInt8Array] = []
    for warped, step, flows in ((before, -1, motion[1][:target][::-1]), (after, 1, motion[0][target:])):
        total: Float32Array | None = None
        for number, flow in enumerate(flows[:reach], 1):
            total = flow if total is None else total + ops.warp(flow, total)
            points = grid + ops.resize_flow(total, size)
            warped.append(ops.sample_image(frames[target + step * number], points, border="replicate"))
    return np.stack([*before[::-1], frames[target], *after])


def _mean(frames: UInt8Array) -> UInt8Array:
    return np.asarray(frames.mean(0, dtype=np.float32) + 0.5, np.uint8)


def _amplified(setting: str, frames: UInt8Array, blank: Colour | None) -> Iterator[Candidate]:
    """Amplify the difference of frames from the mean colour of the noise.

    Once the noise is averaged out, this undoes blending at opacities 1/3, 0.6 and 0.8.
    """
    mean, levels = np.array(blank or GREY), np.arange(256)[:, None]
    for factor in (1.5, 2.5, 5.0):
        table = np.clip(mean + factor * (levels - mean) + 0.5, 0, 255).astype(np.uint8)
        yield f"{setting}, contrast x {factor:g}", np.stack([ops.recoloured(frame, table) for frame in frames])


def average(evidence: Evidence) -> Iterator[Candidate]:
    """Means and medians of increasing numbers of frames, without and with motion compensation."""
    frames, targets = evidence.frames, evidence.targets
    for place in ("in place", "along the motion"):
        moving = place == "along the motion"
        aligned = [_aligned(frames, evidence.motion, target) if moving else frames for target in targets]
        for count, reach in (("3 frames", 1), ("7 frames", 3), ("all frames", len(frames))):
            stacks = [stack[max(0, t - reach) : t + reach + 1] for stack, t in zip(aligned, targets, strict=True)]
            means = np.stack([_mean(stack) for stack in stacks])
            yield f"mean of {count} {place}", means
            if count == "3 frames":
                continue
            yield from _amplified(f"mean of {count} {place}", means, evidence.blank)
            medians = np.stack([stack[0] for stack in stacks])
            for median, stack, altered in zip(medians, stacks, evidence.altered[targets], strict=True):
                median[altered] = np.sort(stack[:, altered], axis=0)[len(stack) // 2]
            yield f"median of {count} {place}", medians


def _gaussian(frame: UInt8Array, sigma: float) -> UInt8Array:
    return np.asarray(cv2.GaussianBlur(frame, (0, 0), sigma), np.uint8)


def _non_local(frame: UInt8Array, strength: float) -> UInt8Array:
    """Non-local means (Buades et al., CVPR 2005), at half the size, since it is slow."""
    height, width = frame.shape[:2]
    half = cv2.resize(frame, (max(1, width // 2), max(1, height // 2)), interpolation=cv2.INTER_AREA)
    clean = cv2.fastNlMeansDenoisingColored(half, None, strength, strength, 5, 11)
    return np.asarray(cv2.resize(clean, (width, height), interpolation=cv2.INTER_CUBIC), np.uint8)


_FILTERS: dict[str, Callable[[UInt8Array], Any]] = {  # from weak to strong
    **{f"gaussian, {sigma} px": partial(_gaussian, sigma=sigma) for sigma in (1, 2, 4, 8, 16, 32)},
    **{f"median, {width} px": partial(cv2.medianBlur, ksize=width) for width in (3, 7, 15)},
    **{
        f"bilateral, {contrast}": partial(cv2.bilateralFilter, d=9, sigmaColor=contrast, sigmaSpace=4)
        for contrast in (40, 120)
    },
    **{f"non-local means, {strength}": partial(_non_local, strength=strength) for strength in (8, 30)},
}


def denoise(evidence: Evidence) -> Iterator[Candidate]:
    """Blind denoising of single frames, of motion-compensated means of 5 frames, and of the mean of all frames."""
    frames, targets = evidence.frames, evidence.targets
    for name, smooth in _FILTERS.items():
        found = np.stack([smooth(frame) for frame in frames[targets]])
        yield name, found
        if name in ("gaussian, 2 px", "gaussian, 4 px", "gaussian, 8 px"):
            yield from _amplified(name, found, evidence.blank)
    means = {
        "5 frames along the motion": [_mean(_aligned(frames, evidence.motion, target, 2)) for target in targets],
        "all frames in place": [_mean(frames)] * len(targets),
    }
    for sigma in (1, 2, 4):
        for which, pictures in means.items():
            name, found = f"mean of {which}, gaussian, {sigma} px", np.stack([_gaussian(p, sigma) for p in pictures])
            yield name, found
            if sigma > 1:
                yield from _amplified(name, found, evidence.blank)


def gaussian_kernel(sigma: float, width: int | None, short_side: int) -> Float32Array:
    """One axis of a Gaussian kernel: (2n + 1,) float32 with sum 1.

    sigma, width: standard deviation and full width in pixels at a short side of 224. short_side: that of the image.
    """
    scale = short_side / 224
    reach = int(np.ceil(((6 * sigma if width is None else width) * scale - 1) / 2))
    kernel = np.exp(-(np.arange(-reach, reach + 1) ** 2) / (2 * (sigma * scale) ** 2))
    return np.asarray(kernel / kernel.sum(), np.float32)


# Noise-to-signal power ratio at one cycle per 16 pixels; grows quadratically with frequency.
_NOISE = (3e-4, 3e-3, 3e-2)


def wiener(picture: Float32Array, kernel: Float32Array, noises: Sequence[float] = _NOISE) -> Iterator[UInt8Array]:
    """Wiener deconvolution (Gonzalez & Woods, Eq. 5.8-6) at several noise levels.

    Assumes that the power spectrum of images falls with the square of the frequency, and that codec and rounding add
    white noise. kernel: see `gaussian_kernel`.
    """
    height, width = picture.shape[:2]
    reach = len(kernel) // 2
    size = [cv2.getOptimalDFTSize(length + 2 * reach) for length in (height, width)]
    margins = [(reach, padded - length - reach) for padded, length in zip(size, (height, width), strict=True)]
    spectrum = np.fft.rfft2(np.pad(picture, [*margins, (0, 0)], mode="symmetric"), axes=(0, 1))
    vertical, horizontal = np.fft.fftfreq(size[0])[:, None], np.fft.rfftfreq(size[1])[:, None]
    offsets = np.arange(-reach, reach + 1)
    down, across = (np.cos(2 * np.pi * frequency * offsets) @ kernel for frequency in (vertical, horizontal))
    transfer = np.outer(down, across).astype(np.float32)[..., None]
    squared = ((vertical**2 + horizontal.T**2) * 16**2).astype(np.float32)[..., None]
    for noise in noises:
        gain = transfer / (transfer**2 + noise * squared)
        gain[0, 0] = 1
        sharp = np.fft.irfft2(spectrum * gain, s=size, axes=(0, 1))[reach : reach + height, reach : reach + width]
        yield np.asarray(np.clip(sharp + 0.5, 0, 255), np.uint8)


def deblur(evidence: Evidence) -> Iterator[Candidate]:
    """Unsharp masking, and Wiener filters for several kernels, since the true one is unknown."""
    targets, altered = evidence.frames[evidence.targets], evidence.altered[evidence.targets]
    for sigma in (2, 5):
        sharp = [cv2.addWeighted(frame, 2.5, cv2.GaussianBlur(frame, (0, 0), sigma), -1.5, 0) for frame in targets]
        yield f"unsharp mask, {sigma} px", np.stack(sharp).astype(np.uint8)
    for deviation, width in ((1.5, None), (10.0, 13), (10.0, 21), (5.5, None), (8.0, None)):
        kernel = gaussian_kernel(deviation, width, min(targets.shape[1:3]))
        filtered = []
        for frame, mask in zip(targets.astype(np.float32), altered, strict=True):
            # Unaltered areas are blurred too, so that the whole frame is blurred by the same kernel.
            blurred = cv2.sepFilter2D(frame, -1, kernel, kernel, borderType=cv2.BORDER_REPLICATE)
            filtered.append(wiener(np.where(mask[..., None], frame, blurred), kernel))
        shape = f"gaussian of {deviation:g} px" + (f" cut off at {width}" if width else "")
        for noise, *pictures in zip(_NOISE, *filtered, strict=True):
            yield f"Wiener, {shape}, noise {noise:g}", np.stack(pictures)


def find_cells(frame: UInt8Array, altered: ops.Mask) -> tuple[int, int]:
    """Detect the number of cells (rows, columns) of a pixelated frame from the edges between them."""
    values = frame.astype(np.float32).sum(2)
    return _count_cells(values, altered), _count_cells(values.T, altered.T)


def _count_cells(values: Float32Array, altered: ops.Mask) -> int:
    """The number of cells along the first axis whose borders contain most of the edges, relative to chance."""
    both = altered[1:] & altered[:-1]
    steps = (np.abs(np.diff(values, axis=0)) * both).sum(1) / np.maximum(both.sum(1), 1)
    length, total = len(values), float(steps.sum())
    best, most = max(1, length // 16), 0.0
    for count in range(length // 40 + 2, length // 3) if total else ():
        borders = np.rint(np.arange(1, count) * length / count).astype(int) - 1
        # A border may fall between two pixels of the downsampled frame.
        near = np.unique(np.clip(np.concatenate([borders, borders + 1]), 0, length - 2))
        score = float(steps[near].sum()) / total - len(near) / (length - 1)
        if score > most:
            best, most = count, score
    return best


def _interpolated(frame: UInt8Array, cells: tuple[int, int]) -> UInt8Array:
    """Interpolate smoothly between cells (rows, columns), so that their averages do not change (back-projection)."""
    shape, size = cells[::-1], (frame.shape[1], frame.shape[0])
    means = cv2.resize(frame.astype(np.float32), shape, interpolation=cv2.INTER_AREA)
    picture = cv2.resize(means, size, interpolation=cv2.INTER_CUBIC)
    for _ in range(2):
        missing = means - cv2.resize(picture, shape, interpolation=cv2.INTER_AREA)
        picture = picture + cv2.resize(missing, size, interpolation=cv2.INTER_CUBIC)
    return np.asarray(np.clip(picture + 0.5, 0, 255), np.uint8)


def depixelate(evidence: Evidence) -> Iterator[Candidate]:
    """Interpolate between cell averages, both per frame and across motion-aligned frames."""
    frames, targets, altered = evidence.frames, evidence.targets, evidence.altered
    height, width = frames.shape[1:3]
    middle = targets[len(targets) // 2]
    grids = {"the grid that was found": find_cells(frames[middle], altered[middle])}
    for cell in (4, 16):  # pixels at a short side of 224
        side = max(1.0, cell * min(height, width) / 224)
        grids[f"cells of {cell} px"] = max(1, round(height / side)), max(1, round(width / side))
    for grid, cells in grids.items():
        smooth = np.stack([_interpolated(frame, cells) for frame in frames])
        yield f"{grid}, one frame", smooth[targets]
        shown = np.where(altered[..., None], smooth, frames)  # unaltered areas stay sharp, which gives better flow
        motion = _motion(shown)
        moving = [_mean(_aligned(shown, motion, target)) for target in targets]
        yield f"{grid}, all frames along the motion", np.stack(moving)
        yield f"{grid}, all frames in place", np.stack([_mean(shown)] * len(targets))


def subtract_noise(evidence: Evidence) -> Iterator[Candidate]:
    """Subtract known noise: solve for pixels up to each of several opacity limits, and interpolate the rest."""
    assert evidence.opacity is not None
    assert evidence.filling is not None
    frames = evidence.frames[evidence.targets]
    yield "as it is", frames
    solved = []
    for frame, filling, opacity in zip(frames, evidence.filling, evidence.opacity, strict=True):
        # Eq. 5, solved for the original: I = (O - S N) / (1 - S).
        picture = (frame - opacity[..., None] * filling) / np.maximum(1 - opacity[..., None], 1e-6)
        solved.append((np.clip(picture, 0, 255) + 0.5).astype(np.uint8))
    for limit in (1 - 1 / 255, 0.95, 0.8, 0.5, 0.02):
        pictures = [
            # Almost covered pixels carry large rounding errors, so their weight is smaller.
            fill_gaps(picture, np.where(opacity < limit, (1 - opacity) ** 2, 0).astype(np.float32))
            for picture, opacity in zip(solved, evidence.opacity, strict=True)
        ]
        yield f"computed below an opacity of {limit:.3g}", np.stack(pictures)


def fill_gaps(picture: UInt8Array, weights: Float32Array) -> UInt8Array:
    """Fill an image (H, W, 3) where `weights` (H, W) are 0, with a weighted mean of the surroundings.

    Normalised convolution (Knutsson & Westin, CVPR 1993), with growing radius until all pixels are filled.
    """
    result = picture.copy()
    missing = weights <= 0
    weighted = (picture * weights[..., None]).astype(np.float32)
    for sigma in (1.5, 6.0, 24.0, 96.0):
        if not missing.any():
            break
        # Wide averages are smooth, so they can be computed at a lower resolution.
        size = max(1, round(picture.shape[1] * 1.5 / sigma)), max(1, round(picture.shape[0] * 1.5 / sigma))
        small = [cv2.resize(values, size, interpolation=cv2.INTER_AREA) for values in (weighted, weights)]
        total, near = (
            cv2.resize(cv2.GaussianBlur(values, (0, 0), 1.5), weights.shape[::-1], interpolation=cv2.INTER_LINEAR)
            for values in small
        )
        filled = missing & (near > 1e-4)
        result[filled] = total[filled] / near[filled, None] + 0.5
        missing &= ~filled
    return result
