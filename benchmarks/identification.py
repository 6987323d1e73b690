"""Re-identification: rank-1 recognition of the person in a video among given persons."""

from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any, Literal, NamedTuple, Protocol, cast

import cv2
import numpy as np

from motionveil import ops
from motionveil._core.errors import WeightsError
from motionveil._core.types import Float32Array, UInt8Array
from motionveil.networks.engine import load_network
from motionveil.networks.features import PartsEncoder
from motionveil.selective.templates import GROUPS, built_in_library, saliency_maps

OWN = "the person in the original"
_FACE = ("forehead", "eyes", "cheek", "lips")
_MIN_CROP_SIDE = 12  # minimum side in pixels of a crop; smaller people are not recognisable

CropKind = Literal["face", "person"]
Place = tuple[slice, slice]  # rows and columns of a box in a frame


class Crop(NamedTuple):
    """A crop of a frame that shows a person."""

    picture: UInt8Array  # (h, w, 3) RGB
    mask: Float32Array  # (h, w) in [0, 1], the weights of pixels


class Embedding(Protocol):
    """Maps a crop to a vector of unit length, (D,) float32. name: for reports. crop_kind: the crops that it needs."""

    name: str
    crop_kind: CropKind

    def __call__(self, crop: Crop) -> Float32Array: ...


class FaceEmbedding(Embedding):
    """Local binary patterns at three scales (Ahonen et al., PAMI 2006), and low frequencies of the whole face.

    The patterns describe details independently of lighting; the frequencies survive blur. Masks are not used, as the
    outline of a face would become part of it.
    """

    name = "face"
    crop_kind: CropKind = "face"

    def __call__(self, crop: Crop) -> Float32Array:
        grey = cv2.resize(ops.grey(crop.picture), (96, 96), interpolation=cv2.INTER_AREA)
        grey = cv2.equalizeHist(grey)
        patterns = np.concatenate([_binary_patterns(grey.astype(np.float32), radius) for radius in (1, 2, 4)])
        small = cv2.resize(grey, (48, 48), interpolation=cv2.INTER_AREA).astype(np.float32)
        frequencies = cv2.dct((small - small.mean()) / max(float(small.std()), 1.0))[:12, :12].ravel()
        return _unit(np.concatenate([_unit(patterns), 0.5 * _unit(frequencies)]))


def _binary_patterns(grey: Float32Array, radius: int) -> Float32Array:
    """The histograms of uniform patterns in 6x6 cells."""
    grey = cast(Float32Array, cv2.GaussianBlur(grey, (0, 0), 0.5 * radius))
    centre = grey[radius:-radius, radius:-radius]
    code = np.zeros(centre.shape, np.intp)
    circle = [(-1, -1), (-1, 0), (-1, 1), (0, 1), (1, 1), (1, 0), (1, -1), (0, -1)]
    for bit, (down, right) in enumerate(circle):
        y, x = radius + radius * down, radius + radius * right
        code |= (grey[y : y + centre.shape[0], x : x + centre.shape[1]] >= centre).astype(np.intp) << bit
    # 58 patterns are uniform: they have at most two transitions around the circle. All others count as one.
    bits = (np.arange(256)[:, None] >> np.arange(8)) & 1
    is_uniform = (bits != np.roll(bits, 1, axis=1)).sum(axis=1) <= 2
    pattern = np.where(is_uniform, np.cumsum(is_uniform) - 1, 58)[code]
    rows, columns = (np.arange(length) * 6 // length for length in centre.shape)
    return _histograms(rows[:, None] * 6 + columns, 36, pattern, 59, np.ones(code.shape))


def _histograms(cells: Any, num_cells: int, bins: Any, num_bins: int, weights: Any) -> Float32Array:
    """Square roots of the weighted histograms of all cells, concatenated. cells, bins: per-pixel indices."""
    counts = np.bincount((cells * num_bins + bins).ravel(), weights.ravel(), num_cells * num_bins)
    counts = counts.reshape(num_cells, num_bins)
    return np.asarray(np.sqrt(counts / np.maximum(counts.sum(axis=1, keepdims=True), 1e-6)), np.float32).ravel()


class AppearanceEmbedding(Embedding):
    """Clothes and build: histograms of colours (Lab) and edge directions in horizontal stripes, within the mask."""

    name = "appearance"
    crop_kind: CropKind = "person"

    def __call__(self, crop: Crop) -> Float32Array:
        picture, mask = (cv2.resize(each, (64, 128), interpolation=cv2.INTER_AREA) for each in crop)
        lab = cv2.cvtColor(picture, cv2.COLOR_RGB2LAB).astype(np.float32)
        # Skin and cloth are near the middle of a and b, where bins of equal width would not separate them.
        shades = [lab[..., 0] / 256, *((np.clip((lab[..., i] - 128) / 48, -1, 0.999) + 1) / 2 for i in (1, 2))]
        grey = cv2.GaussianBlur(cv2.cvtColor(picture, cv2.COLOR_RGB2GRAY).astype(np.float32), (0, 0), 1.0)
        along_x, along_y = cv2.Sobel(grey, cv2.CV_32F, 1, 0), cv2.Sobel(grey, cv2.CV_32F, 0, 1)
        direction = (np.arctan2(along_y, along_x) % np.pi / np.pi).astype(np.float32)
        # Ignore edges at the outline, which is not hidden.
        edges = cv2.erode(mask, np.ones((5, 5), np.uint8)) * np.hypot(along_x, along_y)
        stripes = np.repeat(np.arange(8), 16)[:, None]
        channels: list[tuple[Any, int, Any]] = [*((shade, 8, mask) for shade in shades), (direction, 9, edges)]
        parts = [
            _histograms(stripes, 8, np.minimum((values * bins).astype(np.intp), bins - 1), bins, weights)
            for values, bins, weights in channels
        ]
        return _unit(np.concatenate(parts))


class ONNXEmbedding(Embedding):
    """An embedding network in an ONNX file, for images (1, 3, h, w), where (h, w) is `size`.

    RGB values in [0, 1] are normalised as (value - mean) / std. The defaults, for [-1, 1], suit most face networks.

    Raises:
        WeightsError: If the file is missing, not a network, or does not accept such images.
    """

    def __init__(
        self,
        path: str | Path,
        *,
        size: tuple[int, int] = (112, 112),
        mean: Sequence[float] = (0.5, 0.5, 0.5),
        std: Sequence[float] = (0.5, 0.5, 0.5),
        crop_kind: CropKind = "face",
    ) -> None:
        self.name, self.crop_kind, self.size = Path(path).stem, crop_kind, size
        self._mean, self._std = np.array(mean, np.float32), np.array(std, np.float32)
        try:
            self._network = load_network(Path(path), precision="f32")
            self(Crop(np.zeros((*size, 3), np.uint8), np.ones(size, np.float32)))
        except (WeightsError, RuntimeError) as error:
            raise WeightsError(
                f"{path} is not a network that can be run on images of {size[1]}x{size[0]}; "
                "give other ONNX files as `embeddings`"
            ) from error

    def __call__(self, crop: Crop) -> Float32Array:
        picture = cv2.resize(crop.picture, self.size[::-1], interpolation=cv2.INTER_AREA)
        values = (picture.astype(np.float32) / 255 - self._mean) / self._std
        return _unit(np.ravel(self._network(np.ascontiguousarray(values.transpose(2, 0, 1)[None]))[0]))


def _unit(vector: Float32Array) -> Float32Array:
    return cast(Float32Array, (vector / max(float(np.linalg.norm(vector)), 1e-12)).astype(np.float32))


CLASSICAL: tuple[Embedding, ...] = (FaceEmbedding(), AppearanceEmbedding())  # need no weights


class FoundPerson(NamedTuple):
    """The position of the largest person in a frame."""

    mask: Float32Array  # (H, W), 1 on the person
    person: Place
    face: Place | None  # None if it was not found


class PersonFinder:
    """Locates the largest person in a frame, and the face, from body parts that the embedded encoder finds."""

    def __init__(self) -> None:
        self._extractor = PartsEncoder(short_side=288, levels=2)
        self._templates = built_in_library().select(GROUPS["person"])

    def __call__(self, frame: UInt8Array, faces: Float32Array | None = None) -> FoundPerson | None:
        """Locate the largest person in a frame (H, W, 3) RGB; None if nobody is found.

        faces: boxes from a face detector. The largest one that is centred on the person is used. Without them, the face
        is located from its parts.
        """
        maps = saliency_maps(frame, self._templates, self._extractor)
        certain = maps.max(axis=0) >= 0.4  # the preset secure replaces these pixels completely
        mask = _largest_component(certain)
        person = _box_around(mask)
        if person is None:
            return None
        if faces is not None:
            boxes = faces[:, :4].round().clip(0, [frame.shape[1], frame.shape[0]] * 2).astype(int).tolist()
            places = [
                np.s_[top:bottom, left:right]
                for left, top, right, bottom in boxes
                if min(right - left, bottom - top) >= _MIN_CROP_SIDE and mask[(top + bottom) // 2, (left + right) // 2]
            ]
            face = max(places, key=lambda place: mask[place].size, default=None)
        else:
            best = np.array([template.name for template in self._templates])[maps.argmax(axis=0)]
            # Nose and chin, which are in 'other_person', connect the parts of the face.
            head = _largest_component(certain & mask & np.isin(best, (*_FACE, "other_person")))
            face = _box_around(head & np.isin(best, _FACE)) if _box_around(head) else None
        return FoundPerson(mask.astype(np.float32), person, face)


def _largest_component(mask: ops.Mask) -> ops.Mask:
    """The largest connected component of a mask (H, W)."""
    count, labels = ops.pieces(mask)
    return np.asarray(labels == 1 + int(np.bincount(labels.ravel(), minlength=count + 2)[1:].argmax()))


def _box_around(mask: ops.Mask) -> Place | None:
    """The box around a mask (H, W); None if it is too small."""
    left, top, width, height = cv2.boundingRect(mask.astype(np.uint8))
    return None if min(width, height) < _MIN_CROP_SIDE else np.s_[top : top + height, left : left + width]


def identify(
    persons: Mapping[str, Sequence[UInt8Array]],
    original: Sequence[UInt8Array],
    output: Sequence[UInt8Array],
    *,
    recovered: Mapping[str, Sequence[UInt8Array]],
    name: str = OWN,
    faces: Sequence[Float32Array] | None = None,
    embeddings: Sequence[Embedding] = CLASSICAL,
) -> dict[str, Any]:
    """Try to recognise the person in an output among `persons`, with all embeddings.

    Args:
        persons: Images or frames (H, W, 3) uint8 RGB of any size by name.
        original: Frames in order, of one size. The attacker knows the person from the first half, and looks for them in
            the second half.
        output: The same frames of the output.
        recovered: The same frames as recovered by attacks, by name.
        name: Name of the person in the original. Their images in `persons` are added to the gallery.
        faces: Boxes of faces detected in each frame of the original, see `Detector`.
        embeddings: The attackers.

    Returns:
        The field `reidentification` of the report, see docs/audit.md.
    """
    names = list(dict.fromkeys([name, *persons]))
    if len(names) < 2:
        return {"not_run": "give at least one more person with --person NAME=FILE"}
    finder, half = PersonFinder(), len(original) // 2
    places = [finder(frame, None if faces is None else faces[i]) for i, frame in enumerate(original)]
    if not any(places[:half]) or not any(places[half:]):
        return {"not_run": "nobody was found in the original; use a longer part of it"}
    others = {who: (frames, [finder(frame) for frame in frames]) for who, frames in persons.items()}
    rows, blind = {}, []
    for embedding in embeddings:
        gallery = {name: _crops(original[:half], places[:half], embedding)}
        for who, (frames, theirs) in others.items():
            gallery[who] = [*gallery.get(who, []), *_crops(frames, theirs, embedding)]
        fewest = min(len(crops) for crops in gallery.values())
        if not fewest:
            blind.append(embedding.name)  # a person without crops would never be chosen
            continue
        # Persons with more crops would be found more often.
        known = Gallery({who: _sample_evenly(crops, fewest) for who, crops in gallery.items()}, embedding)
        crops = {
            attack: _crops(frames[half:], places[half:], embedding)
            for attack, frames in {"original": original, "output": output, **recovered}.items()
        }
        found = {attack: known.recognise(name, each) for attack, each in crops.items()}
        rows[embedding.name] = {
            "queries": len(crops["output"]),
            "original": found["original"][0],
            "output": found["output"][0],
            "control": found["output"][2],
            "luck": found["output"][1],
            "original_luck": found["original"][1],
            "recovered": {attack: found[attack][0] for attack in recovered},
            "recovered_luck": {attack: found[attack][1] for attack in recovered},
        }
    if not rows:
        return {"not_run": "not every given person has a recognisable face or body; give other images"}
    chance = 1 / len(names)
    return {"persons": names, "chance": chance, "blind": blind, "attacks": list(recovered), "embeddings": rows}


def _crops(frames: Sequence[UInt8Array], found: Sequence[FoundPerson | None], embedding: Embedding) -> list[Crop]:
    """Extract the crops that an embedding needs, skipping frames without one."""
    places = [
        (frame, each.mask, getattr(each, embedding.crop_kind))
        for frame, each in zip(frames, found, strict=True)
        if each is not None
    ]
    return [Crop(frame[place], mask[place]) for frame, mask, place in places if place is not None]


def _sample_evenly(crops: Sequence[Crop], count: int) -> list[Crop]:
    """Select `count` evenly spaced crops."""
    return [crops[i] for i in np.unique(np.linspace(0, len(crops) - 1, count).round().astype(int))]


class Gallery:
    """Crops of known persons by name, with their embeddings."""

    def __init__(self, crops: Mapping[str, Sequence[Crop]], embedding: Embedding) -> None:
        self._embedding = embedding
        self._names = [name for name, theirs in crops.items() for _ in theirs]
        self._vectors = np.stack([embedding(crop) for theirs in crops.values() for crop in theirs])

    def hits(self, name: str, crops: Sequence[Crop]) -> float:
        """Count the crops whose nearest neighbour in the gallery (cosine similarity) is this person.

        Ties count fractionally.
        """
        hits = 0.0
        for crop in crops:
            cosines = self._vectors @ self._embedding(crop)
            nearest = {self._names[i] for i in np.flatnonzero(cosines >= cosines.max() - 1e-6)}
            hits += (name in nearest) / len(nearest)
        return hits

    def recognise(self, name: str, crops: Sequence[Crop]) -> tuple[float | None, float, float | None]:
        """Return the hit rate, its p-value, and the baseline rate for scrambled crops.

        Uninformative crops of one clip are similar and share a nearest neighbour, so that the rate can be anything from
        0 to 1. Only a rate above chance with a p-value of 0.1 or less is recognition. In noise, orientation, brightness
        and colours are exchangeable: the real crops are one draw of many from the same distribution. This gives a
        permutation test.
        """
        if not crops:
            return None, 1.0, None
        rate, chosen = self.hits(name, crops) / len(crops), _sample_evenly(crops, 8)
        hits = self.hits(name, chosen)
        if not hits:
            return rate, 1.0, None  # no significance test needed
        scrambled = [
            self.hits(name, [_scrambled(crop, turns, mirrored, colours) for crop in chosen])
            for turns in (1, 2, 3)  # an unrotated face is still recognisable
            for mirrored in (False, True)
            for colours in range(3)
        ]
        p_value = (1 + sum(each >= hits for each in scrambled)) / (1 + len(scrambled))
        return rate, p_value, sum(scrambled) / (len(scrambled) * len(chosen))


def _scrambled(crop: Crop, turns: int, mirrored: bool, colours: int) -> Crop:
    """Invert a crop, rotate it by quarter turns, optionally mirror it, and permute its colours."""
    picture = np.rot90(crop.picture[:, ::-1] if mirrored else crop.picture, turns)
    picture = 255 - np.roll(picture, colours, axis=2)
    # Quarter turns change the shape, which must match the mask's.
    size = (crop.picture.shape[0], crop.picture.shape[1])
    return crop._replace(picture=ops.resize_image(np.ascontiguousarray(picture), size))
