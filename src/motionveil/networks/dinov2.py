"""The embedded DINOv2-small (Oquab et al., TMLR 2024): descriptors of anything, and a copy that knows people."""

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
TRUNK_PATH, PEOPLE_PATH = ASSETS / "dinov2_small.onnx", ASSETS / "dinov2_people.onnx"  # as published, and fine-tuned
HELD_PATH, HELD_TOKENS = ASSETS / "dinov2_held.onnx", ("tokens_5", "tokens_8", "tokens_11")  # a head, and its inputs
CELLS, FINE_CELLS = 4, 8  # along a patch: in most maps, and in the outlines of things and of one person
_PEAK = 2  # cells around the peak of a heatmap that belong to it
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
        logits: (h, w), those of `PersonMaps.person`.
        embeddings: (h / 2, w / 2, 16). Two cells probably have the same owner if these are less than 1 apart.
    """

    logits: Float32Array
    embeddings: Float32Array


class Individual(NamedTuple):
    """One person in a square of n x n patches.

    Attributes:
        outline: (8n, 8n) float32, the logit that a cell shows them.
        joints: (17, 4) float32, in the order of COCO: x and y from 0 to 1, and the probabilities that the joint is
            there and occluded, and that it is there and visible.
        maps: Of everybody in the square.
    """

    outline: Float32Array
    joints: Float32Array
    maps: PersonMaps


class PersonClassifier:
    """Tells people from things and from each other, in any pose and orientation. threads: see `load_network`."""

    def __init__(self, *, threads: int | None = None) -> None:
        source, load = partial(FileSource, dynamic=True, allows_bf16=True), partial(load_network, threads=threads)
        self._people = load(source(PEOPLE_PATH, compact=True))
        self._trunk = load(source(TRUNK_PATH, HELD_TOKENS, compact=True))
        self._held = load(source(HELD_PATH))
        self._probes = load_file(PROBES_PATH)

    def __call__(self, image: UInt8Array, patches: int) -> PersonMaps:
        """Classify the cells of an image (H, W, 3) uint8 RGB, resized to about this number of patches of 4x4 cells."""
        return self.with_owners(image, patches)[0]

    def with_owners(self, image: UInt8Array, patches: int) -> tuple[PersonMaps, OwnerMaps]:
        """Like a call, but also tells large people from each other."""
        image = _in_patches(image, patches)
        prompt = np.zeros((1, *(side // PATCH * CELLS for side in image.shape[:2]), 2), np.float32)
        person, parts, up, embeddings, *_ = (each[0] for each in self._people(image[None], prompt))
        return _maps_of(person, parts, up), OwnerMaps(person[..., 0], embeddings)

    def individual(self, crop: UInt8Array, masks: Mask) -> Individual:
        """Look at one person in a square crop (H, H, 3) uint8 RGB.

        masks: (4n, 4n, 2), roughly where that person is, and where all others are. The crop gets n x n patches.
        """
        outputs = self._people(_in_patches(crop, (len(masks) // CELLS) ** 2)[None], masks[None].astype(np.float32))
        person, parts, up, _, outline, heatmaps, states = (each[0] for each in outputs)
        return Individual(outline[..., 0], joints_in(heatmaps, states[0]), _maps_of(person, parts, up))

    def things(self, image: UInt8Array, patches: int) -> Float32Array:
        """Like a call, but returns the logits (2h, 2w) of things that people can hold. What they wear is none."""
        tokens = self._trunk(_in_patches(image, patches)[None])
        guide = imaging.resize_image(image, tuple(FINE_CELLS * each for each in tokens[0].shape[1:3])) / np.float32(255)
        background, person, thing = np.moveaxis(self._held(*tokens, guide[None])[0][0], 2, 0)
        return np.asarray(thing - np.logaddexp(background - _HARMLESS, person + _HARMFUL))

    def probe(self, name: Probe, crop: UInt8Array) -> list[float]:
        """The logits of a linear probe for a square crop (n, n, 3) uint8 RGB."""
        tokens = self._trunk(_in_patches(crop, PROBE_PATCHES**2)[None])[-len(PROBE_TOKENS) :]
        return [*map(float, features_of(name, tokens) @ self._probes[name])]


def joints_in(heatmaps: Float32Array, states: Float32Array) -> Float32Array:
    """`Individual.joints` from logits: (n, n, 17) of their places, and (17, 3) of being absent, occluded or visible.

    A joint lies at the centre of its highest peak, and is only as likely as that peak is.
    """
    places = imaging.pixel_grid(side := len(heatmaps), side).reshape(-1, 2)
    shares = _softmax(heatmaps.reshape(side * side, -1).T)
    shares *= abs(places - places[shares.argmax(1), None]).max(2) <= _PEAK
    masses = shares.sum(1, keepdims=True)
    return np.hstack([(shares @ places / masses + 0.5) / side, masses**0.5 * _softmax(states)[:, 1:]], dtype=np.float32)


def _in_patches(image: UInt8Array, patches: int) -> UInt8Array:
    scale = (patches / (image.shape[0] * image.shape[1])) ** 0.5
    rows, columns = (int(np.clip(round(side * scale), 2, patches // 2)) for side in image.shape[:2])
    return imaging.resize_image(image, (rows * PATCH, columns * PATCH))


def _maps_of(person: Float32Array, parts: Float32Array, up: Float32Array) -> PersonMaps:
    return PersonMaps(np.asarray(0.5 + 0.5 * np.tanh(person[..., 0] / 2), np.float32), _softmax(parts), up)


def _softmax(logits: Float32Array) -> Float32Array:
    odds = np.exp(logits - logits.max(-1, keepdims=True))
    return np.asarray(odds / odds.sum(-1, keepdims=True), np.float32)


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
