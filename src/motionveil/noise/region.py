"""Motion and shading of the noise in a hidden region, computed from the region's flow and outline."""

from typing import cast

import numpy as np
import numpy.typing as npt

from .. import ops
from .._core.types import Float32Array, Part, UInt8Array

_RIM = 0.02  # width of the rim of a region, in which flow is partly that of the background, relative to the short side
_RIM_WEIGHT = 0.005  # weight of the flow there; above 0 for narrow regions, which consist of a rim only
_MIN_SURROUNDINGS = 0.05  # weight of the extrapolated flow where the measured flow has weight 1

_BLEND = 3.0  # pixels of the flow over which the motion of a head blends into its surroundings
_CORE = 0.35  # minimum depth within a head, relative to its maximum, at which its motion is measured
_SAMPLES = 64  # number of points at which it is measured

_SIDE = 160  # short side in pixels at which relief is computed
_RELIEF_SIGMA = 1.6  # smoothing of the height, in these pixels
_HEAD_HEIGHT = 0.8  # height of heads above the rest of the body, so that a head in front of the body can be seen
_NORMAL_Z = 0.7  # vertical component of surface normals; lower values exaggerate the relief
_LIGHT = (-0.45, -0.65, 0.61)  # direction of the light: from the top left


def hidden_motion(flow: Float32Array, opacity: Float32Array) -> Float32Array:
    """The flow (h, w, 2) of a hidden region, extrapolated smoothly beyond it, so that noise does not tear there.

    opacity: (H, W), where pixels are hidden. The flow within the region is almost unchanged.
    """
    hidden = ops.resize_map(opacity, (flow.shape[0], flow.shape[1]))
    core = -ops.dilate(-hidden, _RIM * min(flow.shape[0], flow.shape[1]))
    weight = cast(Float32Array, core + _RIM_WEIGHT * hidden + 1e-6)
    return _extrapolated(cast(Float32Array, flow * weight[..., None]), weight)


def _extrapolated(weighted: Float32Array, weight: Float32Array) -> Float32Array:
    """Extrapolate values from where their weight is large, by normalised convolution (Knutsson and Westin, CVPR 1993).

    weighted: (h, w, C), the values multiplied by their weights. Where these are small, the result is an average over
    increasingly large neighbourhoods.
    """
    height, width = weight.shape
    if min(height, width) <= 3:
        around = np.zeros(weighted.shape, np.float32) + weighted.sum((0, 1)) / weight.sum()
    else:
        half = (-(-height // 2), -(-width // 2))
        wider = _extrapolated(ops.resize_map(weighted, half), ops.resize_map(weight, half))
        around = ops.smooth(ops.resize_map(wider, (height, width)), 1.0)
    return cast(Float32Array, (weighted + _MIN_SURROUNDINGS * around) / (weight[..., None] + _MIN_SURROUNDINGS))


def with_stiff_heads(flow: Float32Array, heads: Float32Array | None) -> Float32Array:
    """Make the flow of each head rigid.

    This removes motion within faces, such as that of lips, from which speech could be read. Around each head, its
    motion blends into the given flow (h, w, 2).

    heads: (r, c), at least 0.5 on heads, None if there are none. Each connected component is one head.
    """
    if heads is None:
        return flow
    size = (flow.shape[0], flow.shape[1])
    count, numbers = ops.pieces(ops.to_host(ops.resize_map(heads, size)) >= 0.5)
    if not count:
        return flow
    y, x = np.divmod(_core_samples(numbers, count), size[1])
    result = np.array(ops.to_host(flow))
    shift, rotation = _fit_rigid_motion(np.stack([x, y], -1).astype(np.float32), result[y, x])
    distance, rows, columns = ops.nearest(numbers > 0)
    near = distance <= _BLEND
    head = numbers[rows[near], columns[near]] - 1
    down, across = np.nonzero(near)
    rigid = shift[head] + rotation[head, None] * np.stack([-down, across], -1).astype(np.float32)
    result[near] += (1 - distance[near][:, None] / np.float32(_BLEND + 1)) * (rigid - result[near])
    return result


def _core_samples(numbers: ops.Labels, count: int) -> npt.NDArray[np.int64]:
    """Flat indices (count, n) of points well inside each component, because its margin may show background."""
    depth = ops.depth(np.pad(numbers > 0, 1))[1:-1, 1:-1]
    samples = []
    for number in range(1, count + 1):
        inside = np.flatnonzero(numbers == number)
        core = inside[depth.ravel()[inside] >= _CORE * depth.ravel()[inside].max()]
        samples.append(core[np.linspace(0, len(core) - 1, _SAMPLES).astype(np.int64)])
    return np.stack(samples)


def _fit_rigid_motion(places: Float32Array, steps: Float32Array) -> tuple[Float32Array, Float32Array]:
    """Fit a shift (k, 2) and a small rotation (k,) to the steps (k, n, 2) of points (k, n, 2) of k components.

    A point p moves by shift + rotation * (-p.y, p.x). Least squares, reweighted three times by how well each point
    fits, to suppress outliers.
    """
    (x, y), (u, v) = np.moveaxis(places, -1, 0), np.moveaxis(steps, -1, 0)
    shift_x, shift_y, rotation = ops.medians(u), ops.medians(v), np.zeros((len(x), 1), np.float32)
    for _ in range(3):
        error = (u - shift_x + rotation * y) ** 2 + (v - shift_y - rotation * x) ** 2
        weight = 1 / (1 + error / np.maximum(0.0025, 2.25 * ops.medians(error)))
        weight /= weight.sum(1, keepdims=True)
        middle_x, middle_y, middle_u, middle_v = ((weight * each).sum(1, keepdims=True) for each in (x, y, u, v))
        from_x, from_y = x - middle_x, y - middle_y
        # Regularisation against rotations that are determined by few points.
        spread = (weight * (from_x**2 + from_y**2)).sum(1, keepdims=True) + 1
        rotation = (weight * (from_x * (v - middle_v) - from_y * (u - middle_u))).sum(1, keepdims=True) / spread
        shift_x, shift_y = middle_u + rotation * middle_y, middle_v - rotation * middle_x
    return cast(Float32Array, np.concatenate([shift_x, shift_y], 1).astype(np.float32)), rotation[:, 0]


def relief(opacity: Float32Array, heads: Float32Array | None = None) -> Float32Array | None:
    """Shade a hidden region like a soft, matt surface: brightness (h, w) in [-1, 1], None if it has no outline.

    This depends only on the outline, which excludes the edge of the frame. The height of the surface is the square root
    of the distance to the outline (similar to Johnston, *Lumo*, NPAR 2002).

    opacity, heads: at least 0.5 where pixels are hidden, and where they show heads, (H, W) each.
    """
    scale = min(1.0, _SIDE / min(opacity.shape))
    size = (max(1, round(opacity.shape[0] * scale)), max(1, round(opacity.shape[1] * scale)))
    inside = ops.to_host(ops.resize_map(opacity, size)) >= 0.5
    if inside.all() or not inside.any():
        return None
    height = ops.depth(inside) ** 0.5
    if heads is not None:
        of_heads = ops.to_host(ops.resize_map(heads, size)) >= 0.5
        if not of_heads.all():
            height = height + np.float32(_HEAD_HEIGHT) * ops.depth(of_heads) ** 0.5
    down, across = np.gradient(ops.smooth(cast(Float32Array, height), _RELIEF_SIGMA))
    lit = (_NORMAL_Z * _LIGHT[2] - across * _LIGHT[0] - down * _LIGHT[1]) / np.sqrt(across**2 + down**2 + _NORMAL_Z**2)
    return np.asarray(2 * lit.clip(0, 1) - 0.9, np.float32)


def heads_in(what: UInt8Array | None) -> Float32Array | None:
    """A mask of heads, (h, w) float32, given an entry of `Clip.what`; None if there are none."""
    heads = None if what is None else (what == Part.HAIR) | (what == Part.FACE)
    return None if heads is None or not heads.any() else heads.astype(np.float32)
