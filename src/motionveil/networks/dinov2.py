"""The embedded DINOv2-small (Oquab et al., TMLR 2024): descriptors of anything, and heads that recognise people."""

from functools import partial
from typing import Any, NamedTuple

import numpy as np
from safetensors.numpy import load_file

from .. import imaging
from .._core.errors import OptionError
from .._core.types import Float32Array, Mask, UInt8Array
from .engine import FileSource, InferenceNetwork, load_network
from .probes import PROBE_PATCHES, PROBE_TOKENS, PROBES_PATH, Probe, features_of
from .weights import ASSETS

NAME, PATCH, BLOCKS = "dinov2_vits14", 14, 12
TRUNK_PATH, HEAD_PATH = ASSETS / "dinov2_small.onnx", ASSETS / "dinov2_people.onnx"
PEOPLE_TOKENS = ("tokens_5", "tokens_8", "tokens_11")  # the outputs of the trunk that the head reads
OWNERS_PATH, OWNERS_TOKENS = ASSETS / "dinov2_owners.onnx", ("tokens_2", *PEOPLE_TOKENS)  # the same for close-ups
CLUTTER_PATH = ASSETS / "dinov2_clutter.onnx"  # a second opinion on people, from the same tokens
CONTOURS_PATH = ASSETS / "dinov2_contours.onnx"  # the outline of one person, from the same tokens and a rough mask
JOINTS_PATH = ASSETS / "dinov2_joints.onnx"  # their joints, from `PEOPLE_TOKENS` and that mask
HELD_PATH = ASSETS / "dinov2_held.onnx"  # the things that people hold, from `PEOPLE_TOKENS` and colours
FINE_CELLS = 8  # along a patch, in the outlines of things and of one person
CONTOUR_PIXELS, CONTOUR_CELLS = 9 * PATCH, 9 * FINE_CELLS  # along a side of the crop of a person, and of its masks
JOINT_PIXELS, JOINT_CELLS, _HEATMAPS = 11 * PATCH, 11 * 4, 8  # the same for joints, and their kinds
_CLUTTER = 0.75  # weight of the second opinion, which has learnt from far more photographs
_HARMLESS, _HARMFUL = 1.0, 0.5  # logits by which it is to take some background for a thing, and some of a person


class PersonMaps(NamedTuple):
    """What DINOv2 sees in an image, on a grid (h, w) that spans it. All are float32.

    Attributes:
        person: (h, w), the probability that a cell shows a person.
        parts: (h, w, 10), the probability of each of `BODY_PARTS`, given that it does.
        up: (h, w, 2), the sine and cosine of the angle by which that person is turned clockwise; shorter if uncertain.
    """

    person: Float32Array
    parts: Float32Array
    up: Float32Array


class OwnerMaps(NamedTuple):
    """Who is who among the large people in an image. All are float32, on grids that span it.

    Attributes:
        logits: (h, w), of a person. Outlines are finer than those of `PersonMaps`, but small people may be missing.
        embeddings: (h / 2, w / 2, 16). Two cells probably have the same owner if these are less than 1 apart.
    """

    logits: Float32Array
    embeddings: Float32Array


class PersonClassifier:
    """Tells people from things, in any pose and orientation. threads: see `load_network`."""

    def __init__(self, *, threads: int | None = None) -> None:
        source, load = partial(FileSource, dynamic=True, allows_bf16=True), partial(load_network, threads=threads)
        self._trunk = load(source(TRUNK_PATH, OWNERS_TOKENS, compact=True))
        self._head = load(source(HEAD_PATH))
        self._clutter = load(source(CLUTTER_PATH))
        self._owners = load(source(OWNERS_PATH))
        self._held = load(source(HELD_PATH))
        self._contours = load(source(CONTOURS_PATH))
        self._joints = load(source(JOINTS_PATH))
        self._probes = load_file(PROBES_PATH)

    def __call__(self, image: UInt8Array, patches: int) -> PersonMaps:
        """Classify the cells of an image (H, W, 3) uint8 RGB, resized to about this number of patches of 4x4 cells."""
        return self._maps(self._tokens(image, patches))

    def with_owners(self, image: UInt8Array, patches: int) -> tuple[PersonMaps, OwnerMaps]:
        """Like a call, but also tells large people from each other."""
        logits, embeddings = self._owners(*(tokens := self._tokens(image, patches)))
        return self._maps(tokens), OwnerMaps(logits[0, ..., 0], embeddings[0])

    def things(self, image: UInt8Array, patches: int) -> Float32Array:
        """Like a call, but returns the logits (2h, 2w) of things that people can hold. What they wear is none."""
        tokens = self._tokens(image, patches)[-len(PEOPLE_TOKENS) :]
        guide = imaging.resize_image(image, tuple(FINE_CELLS * each for each in tokens[0].shape[1:3])) / np.float32(255)
        background, person, thing = np.moveaxis(self._held(*tokens, guide[None])[0][0], 2, 0)
        return np.asarray(thing - np.logaddexp(background - _HARMLESS, person + _HARMFUL))

    def contour(self, crop: UInt8Array, masks: Mask) -> tuple[Float32Array, PersonMaps]:
        """The logits (72, 72) of one person in a square crop (n, n, 3) uint8 RGB, and the maps of the crop.

        masks: (72, 72, 2), roughly where that person is, and where all others are.
        """
        tokens = self._trunk((image := imaging.resize_image(crop, (CONTOUR_PIXELS,) * 2))[None])
        guide = np.dstack([imaging.resize_image(image, masks.shape) / np.float32(255), masks])
        return self._contours(*tokens, guide[None])[0][0, ..., 0], self._maps(tokens)

    def joints(self, crop: UInt8Array, masks: Mask) -> Float32Array:
        """The maps (44, 44, 22) of one person: heatmaps from 0 to 1, and fields. See `poses.affinity` and `contour`."""
        tokens = self._trunk((image := imaging.resize_image(crop, (JOINT_PIXELS,) * 2))[None])[-len(PEOPLE_TOKENS) :]
        guide = np.dstack([imaging.resize_image(each, (JOINT_CELLS,) * 2) for each in (image, masks * np.uint8(255))])
        logits, fields = np.split(self._joints(*tokens, guide[None] / np.float32(255))[0][0], [_HEATMAPS], 2)
        return np.dstack([0.5 + 0.5 * np.tanh(logits / 2), fields])

    def probe(self, name: Probe, crop: UInt8Array) -> list[float]:
        """The logits of a linear probe for a square crop (n, n, 3) uint8 RGB."""
        tokens = self._tokens(crop, PROBE_PATCHES**2)[-len(PROBE_TOKENS) :]
        return [*map(float, features_of(name, tokens) @ self._probes[name])]

    def _tokens(self, image: UInt8Array, patches: int) -> tuple[Any, ...]:
        scale = (patches / (image.shape[0] * image.shape[1])) ** 0.5
        rows, columns = (int(np.clip(round(side * scale), 2, patches // 2)) for side in image.shape[:2])
        return self._trunk(imaging.resize_image(image, (rows * PATCH, columns * PATCH))[None])

    def _maps(self, tokens: tuple[Any, ...]) -> PersonMaps:
        logits, up = (each[0] for each in self._head(*tokens[-len(PEOPLE_TOKENS) :]))
        # The two heads err in different places. With the other outputs of the second, those who lie lose their heads.
        person = (1 - _CLUTTER) * logits[..., 0] + _CLUTTER * self._clutter(*tokens)[0][0, ..., 0]
        odds = np.exp(np.dstack([person, logits[..., 1:]]).clip(-30, 30))
        parts = np.asarray(odds[..., 1:] / odds[..., 1:].sum(2, keepdims=True), np.float32)
        return PersonMaps(odds[..., 0] / (1 + odds[..., 0]), parts, imaging.resize_map(up, (len(odds), odds.shape[1])))


class _Descriptors:
    """The tokens of one block, scaled to unit length."""

    def __init__(self, network: InferenceNetwork) -> None:
        self._network, self.engine, self.digest = network, network.engine, network.digest

    def __call__(self, *inputs: Any) -> tuple[Any, ...]:
        (tokens,) = self._network(*inputs)
        return (tokens / ((tokens**2).sum(-1) ** 0.5)[..., None],)


def load_descriptors(layer: int, *, precision: str = "auto", threads: int | None = None) -> InferenceNetwork:
    """The network from images (T, H, W, 3) uint8 RGB to unit descriptors (T, H // 14, W // 14, 384) of a layer.

    Raises OptionError for a layer outside 0 to 11. For the other arguments, see `load_network`.
    """
    if not 0 <= layer < BLOCKS:
        raise OptionError(f"this network has layers 0 to {BLOCKS - 1}, not {layer}")
    source = FileSource(TRUNK_PATH, (f"tokens_{layer}",), dynamic=True, allows_bf16=True)
    return _Descriptors(load_network(source, precision=precision, threads=threads))
