"""The motion of the noise in a hidden region."""

import cv2
import numpy as np

from .. import imaging
from .._core.types import Float32Array, Mask
from ..inpainting import inpainted

_RIM = 0.02  # width of the rim of a region, in which flow is partly that of the background, relative to the short side


def hidden_motion(flow: Float32Array, opacity: Float32Array) -> Float32Array:
    """The flow (h, w, 2) of a region (H, W), continued smoothly beyond it, so that noise does not tear there."""
    hidden = imaging.resize_map(opacity, flow.shape)
    core = -imaging.dilate(-hidden, _RIM * min(flow.shape[:2]))
    # Narrow regions consist of a rim only.
    return inpainted(flow, np.maximum(core, np.float32(0.1) * hidden), 0.0)


def with_stiff_heads(flow: Float32Array, heads: Mask) -> Float32Array:
    """Replace the flow (h, w, 2) of each head in a mask (r, c) by a similarity transform, so that lips do not move."""
    numbers, flow = imaging.components(imaging.resize_map(heads.view(np.uint8), flow.shape) > 0), flow.copy()
    for head in (numbers == number for number in range(1, numbers.max() + 1)):
        points = np.argwhere(head)[:, ::-1].astype(np.float32)
        matrix = (
            cv2.estimateAffinePartial2D(points, points + flow[head], method=cv2.LMEDS)[0] if len(points) > 8 else None
        )
        flow[head] = np.median(flow[head], 0) if matrix is None else points @ matrix[:, :2].T + matrix[:, 2] - points
    return flow
