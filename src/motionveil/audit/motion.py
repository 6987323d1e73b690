"""Measures how much of the original's optical flow is preserved in the output."""

from collections.abc import Iterator, Sequence
from typing import Any

import numpy as np

from .. import ops
from .._core.types import Clip, Float32Array, UInt8Array
from ..flow import DISFlow, FlowEstimator, with_motion
from ..obfuscation.tables import make_filler
from .footage import Excerpt, closed

REFERENCE_FILLERS = ("blur_weak", "blur_strong", "pixelate_16", "solid", "iid_noise", "static_noise")


def motion_kept(
    excerpts: Sequence[Excerpt],
    estimator: FlowEstimator,
    *,
    fillers: Sequence[str] = REFERENCE_FILLERS,
    most_pairs: int | None = None,
) -> dict[str, float | None]:
    """The preserved motion of the output and of reference fillers.

    1 - (mean end-point error / mean motion), over the core of excerpts where the original moves by more than 1 pixel
    per frame: 1 for the same flow as in the original, 0 for a static image, negative if worse. None if fewer than 200
    pixels move. Reference fillers replace the altered area without encoding, so their results are slightly
    optimistic; one filled excerpt is in memory at a time.

    Args:
        excerpts: Excerpts of original and output.
        estimator: Estimates the flow.
        fillers: Names of reference fillers.
        most_pairs: Maximum number of frame pairs per excerpt, evenly spaced; None for all.
    """
    errors = dict.fromkeys(("output", *fillers), 0.0)
    motion, count = 0.0, 0
    for excerpt in excerpts:
        moving: dict[int, tuple[ops.Mask, Float32Array]] = {}  # where a frame moves, and its flow (N, 2) there
        for index, flow in _flows(estimator, excerpt.original, _following(excerpt, most_pairs)):
            moves = excerpt.core[index] & (np.linalg.norm(flow, axis=2) > 1)
            if moves.any():
                moving[index] = moves, flow[moves]
                count += len(flow[moves])
                motion += float(np.linalg.norm(flow[moves], axis=1).sum())
        for filler in errors:
            frames = excerpt.output if filler == "output" else _filled(excerpt, filler)
            for index, flow in _flows(estimator, frames, list(moving)):
                where, wanted = moving[index]
                errors[filler] += float(np.linalg.norm(flow[where] - wanted, axis=1).sum())
    return {name: None if count < 200 else 1 - error / motion for name, error in errors.items()}


def _filled(excerpt: Excerpt, name: str) -> UInt8Array:
    """The excerpt's original with the altered area replaced by a filler."""
    opacity = np.asarray(np.stack([closed(mask) for mask in excerpt.altered]), np.float32)
    clip = Clip(excerpt.original, excerpt.start, excerpt.pts, opacity=opacity)
    (filling,) = make_filler(name, seed=0).stream([clip])
    return ops.stack([ops.blend(*each) for each in zip(excerpt.original, filling, opacity, strict=True)])


def _following(excerpt: Excerpt, most: int | None) -> list[int]:
    """Indices of up to `most` frames that follow another frame of the same scene, evenly spaced."""
    (moving,) = with_motion([Clip(excerpt.original, excerpt.start, excerpt.pts)], DISFlow(preset="ultrafast"))
    indices = [index for index, flow in enumerate(moving.flow_to_previous or ()) if flow is not None]
    if most is None or len(indices) <= most:
        return indices
    return [indices[i] for i in np.linspace(0, len(indices) - 1, most).round().astype(int)]


def _flows(estimator: FlowEstimator, frames: UInt8Array, indices: Sequence[int]) -> Iterator[tuple[int, Float32Array]]:
    """Yield the flow (H, W, 2) from each of these frames to the previous one."""
    prepared: dict[int, Any] = {}
    for index in indices:
        # Each frame is in two pairs; older results are not needed again.
        prepared = {i: prepared[i] if i in prepared else estimator.prepare(frames[i]) for i in (index - 1, index)}
        flow = ops.to_host(estimator.between(prepared[index], prepared[index - 1]))
        yield index, ops.resize_flow(flow, (frames.shape[1], frames.shape[2]))
