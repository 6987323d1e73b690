"""The embedded segmenter: a small, fast network that separates upright people, and labels their parts."""

from typing import NamedTuple

import numpy as np
from safetensors.numpy import load_file

from .. import imaging
from .._core.types import BODY_PARTS, Float32Array, UInt8Array
from .boxes import box_iou
from .engine import FileSource, load_network
from .features import ENCODER_PATH, MULTIPLE, fitting_size
from .weights import ASSETS

DETECTOR_PATH = ASSETS / "people_detector.onnx"
FEATURES = ("near", "middle", "far", "fused")  # intermediate outputs of the encoder, with strides 8, 16, 32 and 8
BOX_WEIGHT = 6.0  # weight of the overlap of boxes against the squared distance of embeddings, as in training
SIDE = 320  # usual short side of the input, in pixels
_STRIDE = 8
_LARGE, _STEEPNESS = 200, 8  # root of the area of a box from which a smaller input is better, and how sharply
_SAME = 1.0  # minimum `_affinity` of two peaks of one person
_NOBODY = -2.0  # the affinity with which somebody who was not detected competes for each cell
_FAINT = 0.01  # probability of people below which a cell has no owner


class Segmentation(NamedTuple):
    """The people in an image, by descending score. Maps are float32, on grids that span the image.

    Attributes:
        boxes: (n, 5): x0, y0, x1, y1 in pixels, and a score from 0 to 1.
        shares: (n, h, w), the probability that a cell belongs to each of them, given that it shows a person.
        person: (h, w), the probability that it shows anybody, with or without a box.
        parts: (2 h, 2 w, 10), the cosine with the template of each of `BODY_PARTS`.
    """

    boxes: Float32Array
    shares: Float32Array
    person: Float32Array
    parts: Float32Array


class Segmenter:
    """Detects and segments people. threads: see `load_network`."""

    def __init__(self, *, threads: int | None = None) -> None:
        outputs = (*FEATURES, "descriptors")
        self._encoder = load_network(FileSource(ENCODER_PATH, outputs, dynamic=True), threads=threads)
        self._detector = load_network(FileSource(DETECTOR_PATH, dynamic=True), threads=threads)
        templates = {key.split()[0]: vector for key, vector in load_file(ASSETS / "templates.safetensors").items()}
        self._templates = np.stack([templates[name] for name in BODY_PARTS], 1)

    def __call__(self, image: UInt8Array, least: float, side: int = SIDE, *, close_ups: bool = False) -> Segmentation:
        """Find the people with a score of at least `least` in an image (H, W, 3) uint8 RGB.

        side: the short side of the network's input in pixels; people must be a tenth as tall. close_ups: if there are
        large people, which the network splits into several, look at half of that size too.
        """
        output, parts = self._run(image, side)
        boxes, shares, person = decoded(output, least)
        if close_ups and ((boxes[:, 2:4] - boxes[:, :2]).prod(1) >= _LARGE**2).any():
            coarse, coarse_parts = self._run(image, side // 2)
            boxes, shares, person = decoded(_fused(output, coarse), least)
            parts = np.maximum(parts, (parts + imaging.resize_map(coarse_parts, (len(parts), parts.shape[1]))) / 2)
        limits = np.array(image.shape[1::-1] * 2)
        boxes[:, :4] = (boxes[:, :4] * limits / (output.shape[:0:-1] * 2) / _STRIDE).clip(0, limits)
        return Segmentation(boxes, shares, person, parts)

    def _run(self, image: UInt8Array, side: int) -> tuple[Float32Array, Float32Array]:
        height, width = image.shape[:2]
        scale = min(side / min(height, width), 3 * side / max(height, width))
        resized = imaging.resize_image(image, fitting_size(height * scale, width * scale, MULTIPLE))
        *features, descriptors = self._encoder(resized[None])
        return self._detector(*features)[0][0], descriptors[0] @ self._templates


def _fused(fine: Float32Array, coarse: Float32Array) -> Float32Array:
    """Combine the outputs (14, h, w) for an image and a smaller copy, which counts on large people; see `decoded`.

    Their embeddings are not comparable, and are concatenated: the result has 22 channels.
    """
    factors = np.divide(fine.shape[:0:-1] * 2, coarse.shape[:0:-1] * 2, dtype=np.float32)
    coarse = np.stack([imaging.resize_map(channel, (fine.shape[1], fine.shape[2])) for channel in coarse])
    coarse[1:5] *= factors[:, None, None]
    size = np.prod([(each[1] + each[3]) * (each[2] + each[4]) for each in (fine, coarse)], 0) ** 0.25
    weight = 1 - 1 / (1 + (size / _LARGE) ** _STEEPNESS)
    mean = (1 - weight) * fine[:6] + weight * coarse[:6]
    return np.concatenate([mean, np.sqrt(1 - weight) * fine[6:], np.sqrt(weight) * coarse[6:]])


def decoded(output: Float32Array, least: float) -> tuple[Float32Array, Float32Array, Float32Array]:
    """Decode the output of the detector: `boxes` in pixels of its input, `shares` and `person`, see `Segmentation`.

    output: (14, h, w). For each cell: the score as the centre of a person; the distances to the left, top, right and
    bottom of the box of the person that it shows; the logit that it shows anybody; and an embedding.
    """
    heat, person = output[0], 1 / (1 + np.exp(-output[5].clip(-30, 30)))
    centres = imaging.pixel_grid(*heat.shape) * _STRIDE + (_STRIDE - 1) / 2
    channels = np.moveaxis(output, 0, -1)
    cells = np.concatenate([centres - channels[..., 1:3], centres + channels[..., 3:5], channels[..., 6:]], -1)
    is_peak = (heat >= least) & (heat >= imaging.dilate(heat, 1.0))
    order = np.argsort(-heat[is_peak], kind="stable")
    peaks, scores = cells[is_peak][order], heat[is_peak][order]
    is_kept = np.ones(len(peaks), bool)
    for index, peak in enumerate(peaks):
        if is_kept[index]:
            is_kept[index + 1 :] &= _affinity(peak, peaks[index + 1 :]) < _SAME
    peaks, scores = peaks[is_kept], scores[is_kept]
    shares = np.zeros((len(peaks), *heat.shape), np.float32)
    if len(peaks):
        has_owner = imaging.dilate(person, 1.5) >= _FAINT
        candidates = cells[has_owner]
        weights = np.exp([_affinity(peak, candidates) for peak in peaks])
        shares[:, has_owner] = weights / (weights.sum(0) + np.exp(_NOBODY))
    return np.column_stack([peaks[:, :4], scores]), shares, person


def _affinity(cell: Float32Array, cells: Float32Array) -> Float32Array:
    """The logits (n,) that cells (n, 12) show the same person as another (12,), from their boxes and embeddings."""
    return np.asarray(BOX_WEIGHT * box_iou(cell, cells) - ((cells[:, 4:] - cell[4:]) ** 2).sum(1), np.float32)
