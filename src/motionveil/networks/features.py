"""Feature extractors: networks that compute dense descriptors of frames."""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from functools import partial
from importlib import import_module
from pathlib import Path
from typing import Any, Literal, Protocol

import numpy as np

from .. import imaging
from .._core.errors import OptionError, WeightsError
from .._core.types import Float32Array, Frames, Picture, Point, UInt8Array
from . import dinov2
from .engine import FileSource, InferenceNetwork, ModuleSource, load_network, read_checkpoint, require_torch
from .weights import ASSETS, WEIGHTS, find_weights, weights_sha256

ENCODER_PATH, SIGNS_PATH = ASSETS / "parts_encoder.onnx", ASSETS / "signs_encoder.onnx"
MULTIPLE = 32  # the parts encoder halves its input five times
_COARSE, _FINE = 0.2, 0.15  # confidence thresholds for detections of a coarse level, and for confirming them
_CONFIRMED = 0.25  # minimum fraction of the cells of a coarse detection that the finer level must confirm
_SIGNS_MULTIPLE, _SIGNS_LARGEST = 16, 1080  # signs encoder input: size multiple, maximum short side
_REDUCTIONS, _MIN_REDUCED = (2, 4), 160  # extra scales for large letters, and their minimum short side
_TEXT, _PLATE = 0.5, 0.1  # probability thresholds for text, and for relabelling a text region as a number plate
_MAX_ASPECT = 4  # maximum aspect ratio of frames that vision transformers process at the configured short side


@dataclass(frozen=True)
class DescriptorGrid:
    """A grid of dense descriptors for several frames.

    Attributes:
        descriptors: (T, h, w, D) float32 with L2 norm 1 along the last axis. Averages over several scales are shorter
            where the scales disagree, which lowers every cosine.
        stride: (x, y) distance of neighbouring cells, in pixels of the frame.
        offset: (x, y) centre of the first cell, with pixel centres at integers.
    """

    descriptors: Float32Array = field(repr=False)
    stride: Point
    offset: Point

    def cell_at(self, point: Point) -> tuple[int, int]:
        """(row, column) of the cell nearest to `point`, which is in frame pixels."""
        rows, columns = self.descriptors.shape[1:3]
        row = round((point.y - self.offset.y) / self.stride.y)
        column = round((point.x - self.offset.x) / self.stride.x)
        return min(max(row, 0), rows - 1), min(max(column, 0), columns - 1)


def _covering(frames: Frames, descriptors: Float32Array) -> DescriptorGrid:
    """Return a grid of these descriptors whose cells cover the whole frame."""
    stride = Point(frames.shape[2] / descriptors.shape[2], frames.shape[1] / descriptors.shape[1])
    return DescriptorGrid(descriptors, stride, Point((stride.x - 1) / 2, (stride.y - 1) / 2))


class FeatureExtractor(Protocol):
    """A network that computes dense descriptors. Must be safe to use for several videos at once."""

    @property
    def fingerprint(self) -> str:
        """Identifies the network, weights and all settings that must agree for descriptors to be comparable."""

    @property
    def channels(self) -> int:
        """Length D of a descriptor."""

    def __call__(self, frames: Frames) -> DescriptorGrid:
        """Compute descriptors of (T, H, W, 3) uint8 RGB frames."""


def fitting_size(height: float, width: float, multiple: int) -> tuple[int, int]:
    """Round a size to multiples of a number of pixels, at least one. Returns (height, width)."""
    return max(multiple, round(height / multiple) * multiple), max(multiple, round(width / multiple) * multiple)


def _resized(frames: Frames, size: tuple[int, ...], resize: Callable[..., Picture] = imaging.resize_image) -> Frames:
    return imaging.stack([resize(frame, (size[0], size[1])) for frame in frames])


def _lanczos(frame: Picture, size: tuple[int, int]) -> UInt8Array:
    """Resize a frame by Lanczos resampling as the published code does with Pillow: rows first, rounded in between."""
    values = np.asarray(frame).astype(np.float32)
    for axis, pattern in ((1, "xw,hwc->hxc"), (0, "yh,hxc->yxc")):
        length, target = values.shape[axis], size[axis]
        centres = (np.arange(target) + 0.5) * length / target
        distance = (np.arange(length)[None] + 0.5 - centres[:, None]) / max(1.0, length / target)
        weights = np.where(np.abs(distance) < 3, np.sinc(distance) * np.sinc(distance / 3), 0)
        weights = (weights / weights.sum(1, keepdims=True)).astype(np.float32)
        values = np.floor(np.einsum(pattern, weights, values, optimize=True) + 0.5).clip(0, 255)
    return values.astype(np.uint8)


class PartsEncoder:
    """The embedded encoder: 64-d descriptors of human body parts, on any CPU.

    Their cosine similarity to templates of the same body part is near 1, and near 0 to others.

    Args:
        short_side: Short side in pixels to which frames are resized. Larger values detect smaller people and cost more.
        levels: Number of pyramid levels, each half the size of the one before. Coarse levels recognise whole bodies,
            fine ones faces. Each cell keeps the descriptor of the most confident level.
    """

    def __init__(self, *, short_side: int = 320, levels: int = 1) -> None:
        if levels < 1 or short_side >> (levels - 1) < MULTIPLE:
            raise OptionError(
                f"a short side of {short_side} pixels is too small for {levels} levels; choose a larger one"
            )
        self.short_side, self.levels, self.channels = short_side, levels, 64
        self.network = load_network(FileSource(ENCODER_PATH, dynamic=True))
        self.fingerprint = f"parts-encoder:{self.network.digest[:16]}"

    def input_size(self, height: int, width: int, level: int = 0) -> tuple[int, int]:
        """(height, width) of the network's input: multiples of 32, with the aspect ratio kept within one step.

        Frames with an extreme aspect ratio are made smaller to bound the cost.
        """
        scale = min(
            (self.short_side >> level) / min(height, width), (4 * self.short_side >> level) / max(height, width)
        )
        return fitting_size(height * scale, width * scale, MULTIPLE)

    def __call__(self, frames: Frames) -> DescriptorGrid:
        """Compute descriptors (T, h, w, 64) of (T, H, W, 3) uint8 RGB frames; cells are 4x4 input pixels."""
        sizes = (self.input_size(frames.shape[1], frames.shape[2], level) for level in range(self.levels))
        images, *smaller = (_resized(frames, size) for size in sizes)
        levels = [self.network(each)[:2] for each in smaller]
        descriptors, certainty = self.network(images)[:2]
        cells = (descriptors.shape[1], descriptors.shape[2])
        for level in levels:
            for index, (coarse, coarse_certainty) in enumerate(zip(*level, strict=True)):
                coarse_certainty = confirmed(imaging.resize_map(coarse_certainty, cells), certainty[index])
                is_better = coarse_certainty > certainty[index]
                descriptors[index][is_better] = imaging.resize_map(coarse, cells)[is_better]
                certainty[index] = np.maximum.reduce([certainty[index], coarse_certainty])
        return _covering(frames, descriptors)


def confirmed(coarse: Float32Array, fine: Float32Array) -> Float32Array:
    """Reject detections of a coarse pyramid level that the finer level does not confirm.

    Coarse levels mistake walls and streets for close-ups of bodies. The finer level detects at least parts of a real
    body.

    Args:
        coarse: Confidence map of the coarse level, (h, w).
        fine: Confidence map of the finer level, on the same grid.

    Returns:
        `coarse`, with -1 outside confirmed detections.
    """
    numbers = imaging.components(coarse >= _COARSE)
    cells, count = numbers.ravel(), numbers.max()
    num_confirmed = np.bincount(cells, (fine >= _FINE).ravel(), count + 1)
    keep = num_confirmed >= _CONFIRMED * np.bincount(cells, minlength=count + 1)
    keep[0] = False
    kept = keep[numbers].astype(np.float32)
    return coarse * kept + (kept - 1)


class SignsEncoder:
    """The embedded network that finds text and number plates.

    A descriptor holds the square roots of the probabilities that a cell shows no text, a word, or a number plate. It is
    therefore a unit vector, and its cosine with the template of a word is the root of that probability.

    threads: see `engine.load_network`.
    """

    def __init__(self, *, threads: int | None = None) -> None:
        self.network: InferenceNetwork = load_network(SIGNS_PATH, threads=threads)
        self.channels = 3
        self.fingerprint = f"signs:{self.network.digest[:16]}"

    def __call__(self, frames: Frames) -> DescriptorGrid:
        """Compute descriptors (T, h, w, 3) of (T, H, W, 3) uint8 RGB frames; cells are 4 x 4 pixels of the input."""
        height, width = frames.shape[1:3]
        scale = min(1.0, _SIGNS_LARGEST / min(height, width), 4 * _SIGNS_LARGEST / max(height, width))

        def run(scale: float) -> Float32Array:
            return self.network(_resized(frames, fitting_size(height * scale, width * scale, _SIGNS_MULTIPLE)))[0]

        descriptors = run(scale)
        cells = (descriptors.shape[1], descriptors.shape[2])
        for factor in _REDUCTIONS:
            if scale * min(height, width) < factor * _MIN_REDUCED:
                break
            for fine, coarse in zip(descriptors, run(scale / factor), strict=True):
                resized, text = imaging.resize_map(coarse, cells), 1 - fine[..., 0] ** 2
                is_better = confirmed(1 - resized[..., 0] ** 2, text) > text
                fine[is_better] = resized[is_better]
        for each in descriptors:
            _merge_plates(each)
        return _covering(frames, descriptors)


def _merge_plates(descriptors: Float32Array) -> None:
    """Relabel each connected piece of text as a number plate if any of its cells may be one. Changes `descriptors`.

    Grey plates on cars of the same colour are often classified as words, but rarely over their whole length.
    """
    text, plate = 1 - descriptors[..., 0] ** 2, descriptors[..., 2] ** 2
    numbers = imaging.components(text >= _TEXT)
    is_plate = np.isin(numbers, numbers[plate >= _PLATE]) & (numbers > 0)
    if is_plate.any():
        descriptors[..., 1][is_plate] = 0
        descriptors[..., 2][is_plate] = np.sqrt(text[is_plate].clip(0, 1))


BACKBONES = {
    "dino_vits8": (8, 384),
    "dino_vits16": (16, 384),
    "dino_vitb8": (8, 768),
    "dino_vitb16": (16, 768),
    "dinov2_vits14": (14, 384),
    "dinov2_vitb14": (14, 768),
    "vit_small_patch8_224": (8, 384),
    "vit_small_patch16_224": (16, 384),
    "vit_base_patch8_224": (8, 768),
    "vit_base_patch16_224": (16, 768),
}
"""Patch size in pixels and channel count for the published backbones and DINOv2. Register new ones here and in
`weights.WEIGHTS`.
"""


class ViTEncoder:
    """Descriptors from one facet of one layer of a vision transformer (DINO).

    The defaults are those of Ilic et al. (CVPR 2024).

    Args:
        backbone: A name in `BACKBONES`.
        weights: A checkpoint file; None to locate it with `find_weights`. The tokens of ``dinov2_vits14`` at its own
            stride need none, and no torch: that network is embedded.
        layer: 0-based; None for the last.
        facet: ``key``, ``query``, ``value`` or ``token``. Default: key, or token for DINOv2, whose keys hardly differ
            within a frame.
        stride: Stride of the patches, a divisor of the patch size. Default: half the patch size; for DINOv2, all of it.
        short_side: Short side in pixels to which frames are resized (Lanczos). Default: 224, or 448 for DINOv2.
        bins: Log-binned descriptors, which are 17 times as long (Amir et al., 2021).
        placement: ``frame`` spreads the cells over the whole frame, as in the published code; ``patches`` puts each
            cell at the centre of its patch. They differ by up to half a patch near the border.
        engine: Passed to `engine.load_network`, along with `precision` and `threads`.

    Raises:
        OptionError: For an unknown backbone or invalid settings.
        WeightsError: If the weights are missing, damaged, or belong to another network.
    """

    def __init__(
        self,
        backbone: str = "dino_vits8",
        *,
        weights: str | Path | None = None,
        layer: int | None = None,
        facet: str | None = None,
        stride: int | None = None,
        short_side: int | None = None,
        bins: bool = False,
        placement: Literal["frame", "patches"] = "frame",
        engine: str = "auto",
        precision: str = "auto",
        threads: int | None = None,
    ) -> None:
        if backbone not in BACKBONES:
            raise OptionError(f"unknown backbone {backbone!r}; choose from {', '.join(BACKBONES)}")
        self.backbone, self.bins, self.placement = backbone, bins, placement
        is_second = backbone.startswith("dinov2")
        self.facet = facet or ("token" if is_second else "key")
        self.short_side = (448 if is_second else 224) if short_side is None else short_side
        runs_embedded = engine in ("auto", "openvino") and stride in (None, dinov2.PATCH)
        if runs_embedded and (backbone, weights, self.facet, bins) == (dinov2.NAME, None, "token", False):
            self.layer = dinov2.BLOCKS - 1 if layer is None else layer
            self.patch, self.stride, self.channels = dinov2.PATCH, dinov2.PATCH, BACKBONES[backbone][1]
            self.network = dinov2.load_descriptors(self.layer, precision=precision, threads=threads)
            digest = str(WEIGHTS[backbone].sha256)  # descriptors of the embedded copy match those of the original
        else:
            path = find_weights(backbone, weights)
            source, digest = self._source(path, layer, stride), weights_sha256(path)
            self.network = load_network(source, engine=engine, precision=precision, threads=threads)
        if self.short_side < self.patch:
            raise OptionError(
                f"a short side of {self.short_side} pixels is smaller than one patch ({self.patch}); choose a "
                "larger one"
            )
        self.fingerprint = f"{backbone}:{digest[:16]}:{self._details}:{self.short_side}"

    @property
    def _details(self) -> str:
        return f"{self.layer}:{self.facet}:{self.stride}:{int(self.bins)}"

    def _source(self, path: Path, layer: int | None, stride: int | None) -> ModuleSource:
        """Read a checkpoint, and complete the settings that depend on its architecture."""
        require_torch()
        vit, backbone = import_module("motionveil.networks.vit"), self.backbone
        state = vit.standard_names(read_checkpoint(path))
        try:
            shape = vit.ViTShape.of(state)
        except WeightsError as error:
            raise WeightsError(f"{path} is not a vision transformer checkpoint; give a DINO or ViT one") from error
        # Treat unknown sizes as custom networks.
        matching = [name for name, size in BACKBONES.items() if size == (shape.patch, shape.channels)]
        if matching and backbone not in matching:
            raise WeightsError(
                f"{path} holds a network with patches of {shape.patch} pixels and {shape.channels} channels, not "
                f"{backbone}; choose `features` {' or '.join(matching)}"
            )
        self.patch, self.layer = int(shape.patch), shape.depth - 1 if layer is None else layer
        self.stride = self.patch // (1 if backbone.startswith("dinov2") else 2) if stride is None else stride
        self.channels = shape.channels * (vit.BINS if self.bins else 1)
        vit.check_settings(shape, layer=self.layer, facet=self.facet, stride=self.stride)
        mean, std = (0.485, 0.456, 0.406), (0.229, 0.224, 0.225)  # ImageNet
        if backbone.startswith("vit_"):
            mean = std = (0.5, 0.5, 0.5)

        def build(shapes: tuple[tuple[int, ...], ...]) -> Any:
            settings = {name: getattr(self, name) for name in ("layer", "facet", "stride", "bins")}
            return vit.DescriptorTransformer(state, size=shapes[0][:2], mean=mean, std=std, **settings)

        digest = f"{weights_sha256(path)}:{self._details}:{mean}:{std}"
        return ModuleSource(backbone, digest, "motionveil.networks.vit", build)

    @classmethod
    def of(cls, fingerprint: str, *, threads: int | None = None) -> ViTEncoder:
        """Create the encoder with this fingerprint from installed weights.

        Raises:
            WeightsError: If the weights are missing, unknown, or have changed.
            OptionError: If it is not the fingerprint of a vision transformer.
        """
        try:
            backbone, digest, layer, facet, stride, bins, short_side = fingerprint.split(":")
            settings: dict[str, Any] = {"layer": int(layer), "stride": int(stride), "short_side": int(short_side)}
        except ValueError as error:
            raise OptionError(f"{fingerprint[:60]} is no vision transformer; create the template again") from error
        is_published = backbone in WEIGHTS and str(WEIGHTS[backbone].sha256).startswith(digest)
        weights = None if is_published else find_weights(backbone)
        encoder = cls(backbone, weights=weights, facet=facet, bins=bins == "1", threads=threads, **settings)
        if encoder.fingerprint != fingerprint:
            raise WeightsError(
                f"the installed weights {backbone} are not those that the template was made with ({digest}); create it "
                "again"
            )
        return encoder

    def input_size(self, height: int, width: int) -> tuple[int, int]:
        """(height, width) of the network's input: the configured short side, the other rounded down.

        Frames with an extreme aspect ratio are made smaller to bound the cost.
        """
        short, long = sorted((height, width))
        if long > _MAX_ASPECT * short:
            longer = _MAX_ASPECT * self.short_side
            size = max(self.patch, int(longer * short / long)), longer
        else:
            size = self.short_side, int(self.short_side * long / short)
        return size if height <= width else (size[1], size[0])

    def __call__(self, frames: Frames) -> DescriptorGrid:
        """Compute descriptors (T, h, w, D) of (T, H, W, 3) uint8 RGB frames."""
        height, width = frames.shape[1:3]
        size = self.input_size(height, width)
        (descriptors,) = self.network(_resized(frames, size, _lanczos))
        if self.placement == "frame":
            return _covering(frames, descriptors)
        scale = Point(width / size[1], height / size[0])
        stride = Point(scale.x * self.stride, scale.y * self.stride)
        return DescriptorGrid(descriptors, stride, Point(*(each * self.patch / 2 - 0.5 for each in scale)))


FEATURE_EXTRACTORS: Mapping[str, Callable[..., FeatureExtractor]] = {
    "parts": PartsEncoder,
    **{name: partial(ViTEncoder, name) for name in BACKBONES},
}
"""Feature extractors by name. To add one, write a class and add a line here."""
