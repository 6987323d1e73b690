"""Templates, which are reference descriptors of body parts, signs or objects; and their libraries."""

import json
import os
import re
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, cast

import numpy as np
import platformdirs
import safetensors
import safetensors.numpy

from .. import imaging
from .._core.atomic_files import is_missing, locked, write_file
from .._core.errors import OptionError, TemplateError
from .._core.types import BODY_PARTS, Float32Array, Mask, Point, UInt8Array
from ..networks.features import DescriptorGrid, FeatureExtractor
from ..networks.weights import ASSETS
from ..scene.scene import AREA, MANUAL, SIGNS

ATTRIBUTES = BODY_PARTS[:-1]  # from the paper
GROUPS: Mapping[str, tuple[str, ...]] = {
    "face": ("forehead", "eyes", "cheek", "lips", "other_person"),
    "head": ("hair", "forehead", "eyes", "cheek", "lips", "other_person"),
    "person": BODY_PARTS,
    "all": BODY_PARTS,
    "attributes": ATTRIBUTES,
    "ipn": ("cheek", "eyes", "forehead", "hair"),
    "kth": ("torso", "arm", "leg", "hair"),
    "sbu": ("torso", "arm", "leg", "hair"),
    "text": SIGNS,
}
"""Names for several templates. 'other_person' is what no attribute covers: neck, nose, chin, hats and scarves. 'ipn',
'kth' and 'sbu' are those that Ilic et al. (CVPR 2024, Sec. 4.1) use for these datasets.
"""

_RESERVED = ("nothing", "everything", AREA, MANUAL, *GROUPS, *SIGNS)
_FORMAT = "motionveil-templates-1"
_MOST_BYTES, _MOST_TEMPLATES, _MOST_CHANNELS, _MOST_TEXT = 100_000_000, 20_000, 65_536, 500  # limits of a library
_BUILT_IN = BODY_PARTS
BUILT_IN_PATH = ASSETS / "templates.safetensors"
DINOV2_PATH = ASSETS / "dinov2_templates.safetensors"
OBJECT_FEATURES = "dinov2_vits14"  # backbone of `ViTEncoder` for templates of objects
_SAME = 0.5  # minimum cosine between the descriptors of one object, after subtracting the mean of the image
_SHRINKAGE = 2.0  # weight of an isotropic covariance relative to the measured one; with less, the template overfits
_CLEAR = 0.4  # minimum span of a distinctive object; walls and lawns fall below it


@dataclass(frozen=True)
class Template:
    """A reference descriptor. Saliency is the similarity to it.

    Attributes:
        vector: (D,) float32, unit norm.
        fingerprint: Fingerprint of the extractor that made it.
        origin: A description of its source.
        span: The cosines that are mapped to saliency 0 and 1; (0, 1) is Eq. 1 as published.
    """

    name: str
    vector: Float32Array = field(repr=False)
    fingerprint: str
    origin: str
    span: tuple[float, float] = (0.0, 1.0)

    @property
    def is_object(self) -> bool:
        """Whether it was made by `make_object_template`."""
        return self.span != (0, 1)

    def __post_init__(self) -> None:
        # Names are used for folders, and must not shadow a group or a built-in template.
        is_valid = re.fullmatch(r"[A-Za-z0-9_-]{1,60}", self.name)
        name = self.name.casefold()
        is_taken = name in _RESERVED or (name in _BUILT_IN and name != self.name)
        is_sign = self.name in SIGNS and str(self.fingerprint).startswith("signs:")
        if not is_valid or (is_taken and not is_sign):
            raise TemplateError(
                f"invalid template name {self.name!r}; use letters, digits, - and _, and not {', '.join(_RESERVED)} "
                "in any case"
            )
        if self.is_object and self.name in _BUILT_IN:
            raise TemplateError(f"{self.name} is a part of people; choose another name for the object")
        vector, texts = cast(Any, self.vector), cast(tuple[Any, Any], (self.fingerprint, self.origin))
        if not (
            all(isinstance(text, str) and len(text) <= _MOST_TEXT for text in texts)
            and isinstance(vector, np.ndarray)
            and vector.dtype.kind == "f"
            and vector.ndim == 1
            and vector.size <= _MOST_CHANNELS
            and abs(float(np.linalg.norm(vector)) - 1) < 1e-3
            and -1 <= self.span[0] < self.span[1] <= 1
        ):
            raise TemplateError(
                f"template {self.name!r} must be a floating-point unit vector of at most {_MOST_CHANNELS} values, with "
                "a short description and a span of two rising cosines; create it again"
            )


class TemplateLibrary:
    """An ordered collection of templates, with at most one per name and extractor.

    Immutable: `with_templates` and `made_with` return new libraries.
    """

    def __init__(self, templates: Iterable[Template] = ()) -> None:
        self._templates = {(template.name, template.fingerprint): template for template in templates}
        lengths: dict[str, Template] = {}
        for template in self:
            other = lengths.setdefault(template.fingerprint, template)
            if other.vector.size != template.vector.size:
                raise TemplateError(
                    f"templates {other.name!r} and {template.name!r} have {other.vector.size} and "
                    f"{template.vector.size} values although they name the same features; create them again"
                )

    def __iter__(self) -> Iterator[Template]:
        return iter(self._templates.values())

    def __len__(self) -> int:
        return len(self._templates)

    def __contains__(self, name: object) -> bool:
        return any(template.name == name for template in self)

    def __getitem__(self, name: str) -> Template:
        return self.select([name])[0]

    def __repr__(self) -> str:
        return f"TemplateLibrary({', '.join(dict.fromkeys(template.name for template in self))})"

    def made_with(self, fingerprint: str) -> TemplateLibrary:
        """The templates that were made with the extractor of this fingerprint."""
        return TemplateLibrary(template for template in self if template.fingerprint == fingerprint)

    def names(self, names: str | Iterable[str]) -> list[str]:
        """Resolve names and groups (see `GROUPS`), also given as comma-separated text, to unique template names.

        Raises TemplateError for an unknown name.
        """
        known = list(dict.fromkeys(template.name for template in self))
        chosen: dict[str, None] = {}
        for name in names.split(",") if isinstance(names, str) else names:
            wanted = name.strip()
            if wanted not in known and wanted not in GROUPS:
                wanted = wanted.lower()
            for member in GROUPS.get(wanted, (wanted,)):
                if member not in known:
                    raise TemplateError(
                        f"unknown template {member!r}; choose from {', '.join([*known, *GROUPS])}, "
                        f"or create it with: motionveil template add {member} --image IMAGE --point X,Y"
                    )
                chosen[member] = None
        if not chosen:
            raise TemplateError(f"no template given; choose from {', '.join([*known, *GROUPS])}")
        return list(chosen)

    def select(self, names: str | Iterable[str]) -> list[Template]:
        """The templates with these names or groups, see `names`; the first if there are several per name."""
        by_name = {template.name: template for template in reversed(list(self))}
        return [by_name[name] for name in self.names(names)]

    def with_templates(self, templates: Iterable[Template]) -> TemplateLibrary:
        """A copy with more templates. Those with the same name and extractor are replaced."""
        new = TemplateLibrary(templates)
        return TemplateLibrary([*(t for t in self if (t.name, t.fingerprint) not in new._templates), *new])

    def save(self, path: str | Path) -> None:
        """Write a safetensors file with the vectors, and fingerprints and origins as JSON in its header."""
        named = {f"{t.name} {t.fingerprint}": t for t in self}
        fields = ("name", "fingerprint", "origin", "span")
        header = {key: {name: getattr(t, name) for name in fields} for key, t in named.items()}
        tensors = {key: np.ascontiguousarray(t.vector, np.float32) for key, t in named.items()}
        data = safetensors.numpy.save(tensors, {"format": _FORMAT, "templates": json.dumps(header)})
        write_file(Path(path), data)

    @classmethod
    def load(cls, path: str | Path) -> TemplateLibrary:
        """Read a file written by `save`. Raises TemplateError if it is missing or invalid; safe for untrusted files."""
        path = Path(path)
        try:
            if is_missing(path):
                raise TemplateError(f"the template library {path} does not exist; check the path")
            if path.stat().st_size > _MOST_BYTES or not path.is_file():
                raise ValueError
            with safetensors.safe_open(str(path), framework="numpy") as file:
                metadata = file.metadata()
                if metadata["format"] != _FORMAT:
                    raise ValueError
                header = json.loads(metadata["templates"])
                if len(header) > _MOST_TEMPLATES:
                    raise TemplateError(f"more than {_MOST_TEMPLATES} templates; remove some")
                return cls(_read(file, key, entry) for key, entry in header.items())
        except PermissionError as error:
            raise TemplateError(f"the template library {path} cannot be read; check its permissions") from error
        except TemplateError as error:
            raise error if str(path) in str(error) else TemplateError(f"{path}: {error}") from error
        except Exception as error:
            raise TemplateError(
                f"{path} is not a motionveil template library; remove it, and add the templates again"
            ) from error


def _read(file: Any, key: str, entry: Any) -> Template:
    """Create a template from its entry in the header of a library."""
    if len(file.get_slice(key).get_shape()) != 1:  # checked before the values are read
        raise TypeError
    begin, full = entry.get("span", (0.0, 1.0))
    return Template(
        entry.get("name", key), file.get_tensor(key), entry["fingerprint"], entry["origin"], (float(begin), float(full))
    )


def user_library_path() -> Path:
    """The path of the user's library: MOTIONVEIL_TEMPLATES, or in the user's data directory."""
    return Path(
        os.environ.get("MOTIONVEIL_TEMPLATES")
        or Path(platformdirs.user_data_dir("motionveil")) / "templates.safetensors"
    )


def built_in_library() -> TemplateLibrary:
    """The nine attributes of the paper and 'other_person', made with the embedded encoder; and `SIGNS`.

    Example:
        ```
        templates = built_in_library().select(["hair", "hand"])
        ```
    """
    return TemplateLibrary.load(BUILT_IN_PATH)


def dinov2_library() -> TemplateLibrary:
    """The same parts for the embedded DINOv2."""
    return TemplateLibrary.load(DINOV2_PATH)


def default_library() -> TemplateLibrary:
    """The built-in templates, and those of the user. Raises TemplateError if the user's library is damaged.

    Example:
        ```
        templates = default_library().select(["head"])
        ```
    """
    path = user_library_path()
    return built_in_library().with_templates(() if is_missing(path) else TemplateLibrary.load(path))


def change_user_library(change: Callable[[TemplateLibrary], TemplateLibrary]) -> None:
    """Change the user's library, under a lock against lost updates. Raises TemplateError as `TemplateLibrary.load`."""
    path = user_library_path()
    with locked(path):
        changed = change(TemplateLibrary.load(path) if path.exists() else TemplateLibrary())
        built_in_library().with_templates(changed)  # rejects templates that conflict with the built-in ones
        changed.save(path)


def make_template(
    name: str, image: UInt8Array, point: Point, extractor: FeatureExtractor, *, origin: str = ""
) -> Template:
    """Create a template from the descriptor at one point of an image (Sec. 3.1 of Ilic et al.).

    Args:
        name: Name of the template.
        image: (H, W, 3) uint8 RGB.
        point: (x, y) in pixels.
        extractor: Feature extractor.
        origin: A description of its source. Default: the point.

    Raises:
        OptionError: The point is outside the image.
        TemplateError: The name is reserved or invalid.

    Example:
        ```
        template = make_template("elbow", read_picture("film.mp4"), Point(120, 80), PartsEncoder())
        ```
    """
    check_point(point, image)
    grid = extractor(image[None])
    origin = origin or f"point {point.x:g},{point.y:g}"
    return template_of(name, grid.descriptors[0][grid.cell_at(point)], extractor, origin=origin)


def check_point(point: Point, image: UInt8Array) -> None:
    """Raise OptionError for a point outside an image."""
    height, width = image.shape[:2]
    if not (0 <= point.x <= width - 1 and 0 <= point.y <= height - 1):
        raise OptionError(
            f"the point {point.x:g},{point.y:g} is outside the image; "
            f"x ranges from 0 to {width - 1} and y from 0 to {height - 1}"
        )


def template_of(name: str, vector: Float32Array, extractor: FeatureExtractor, *, origin: str) -> Template:
    """Create a template from a nonzero descriptor (D,) of this extractor, which is normalised.

    Raises TemplateError if the number of channels differs from the extractor's, or the name is invalid.
    """
    if vector.shape != (extractor.channels,):
        raise TemplateError(
            f"the descriptor {origin} has {vector.size} channels, but these features have {extractor.channels}; choose "
            "the features, layer and bins that it was made with"
        )
    unit = np.asarray(vector / max(float(np.linalg.norm(vector)), 1e-12), np.float32)
    return Template(name, unit, extractor.fingerprint, origin)


def _segments(grid: DescriptorGrid, points: Sequence[Point], others: Sequence[Point]) -> list[Mask]:
    """For each point, a mask (h, w) of the similar connected cells for which it is the best match."""
    centred = grid.descriptors[0] - grid.descriptors[0].mean((0, 1))
    centred /= np.linalg.norm(centred, axis=-1, keepdims=True).clip(1e-12)
    cosines = {point: centred @ centred[grid.cell_at(point)] for point in (*points, *others)}
    highest_other = np.max([np.full(centred.shape[:2], -1.0), *(cosines[point] for point in others)], 0)
    found = []
    for point in points:
        numbers = imaging.components((cosines[point] >= _SAME) & (cosines[point] > highest_other))
        number = numbers[grid.cell_at(point)]
        found.append((numbers == number) & (number > 0))
    return found


def make_object_template(
    name: str,
    image: UInt8Array,
    points: Sequence[Point],
    extractor: FeatureExtractor,
    *,
    not_points: Sequence[Point] = (),
    origin: str = "",
) -> Template:
    """Create a template of an object that distinguishes it from the rest of an image.

    The object consists of the connected cells around each point that resemble it. The template is the linear
    discriminant between these cells and all others (Fisher, 1936), with shrinkage. Its saliency is 0 for the mean of
    the others, and 1 for the median of the object.

    Args:
        name: Name of the template. See `make_template` for `image` and `origin`.
        points: One or more points (x, y) on the object, in pixels.
        extractor: A feature extractor for any object, such as ``ViTEncoder("dinov2_vits14")``.
        not_points: Negative examples: points the template must not match.

    Raises:
        OptionError: A point is outside the image, or the object does not differ from its surroundings.
        TemplateError: The name is reserved or invalid.

    Example:
        ```
        mug = make_object_template("mug", read_picture("film.mp4"), [Point(120, 80)], ViTEncoder("dinov2_vits14"))
        ```
    """
    for point in (*points, *not_points):
        check_point(point, image)
    grid = extractor(image[None])
    cells = grid.descriptors[0]
    wanted = np.any(_segments(grid, points, not_points), axis=0)
    unwanted = _segments(grid, not_points, points)
    rest = ~np.any([wanted, *unwanted], axis=0)
    if not (wanted.any() and rest.any() and all(each.any() for each in unwanted)):
        raise OptionError(
            "the object cannot be told from what is around it; choose points further apart, or an image that shows "
            "more than the object"
        )
    others = [cells[mask] for mask in (rest, *unwanted)]
    vector = _discriminant(cells[wanted], others)
    begin = max(float(each.mean(0) @ vector) for each in others)
    full = float(np.median(cells[wanted] @ vector))
    if full <= begin:
        raise OptionError("the object cannot be told from what the template must not match; choose other points")
    origin = origin or f"point {' and '.join(f'{point.x:g},{point.y:g}' for point in points)}"
    return Template(name, vector, extractor.fingerprint, origin, span=(begin, full))


def _discriminant(wanted: Float32Array, others: Sequence[Float32Array]) -> Float32Array:
    """The unit vector (D,) that separates descriptors (n, D) from several groups of others, all with equal weight."""
    weights = np.concatenate([np.full(len(each), 1 / len(each)) for each in others])
    together = np.concatenate(others)
    covariance = np.cov(together, rowvar=False, aweights=weights)
    isotropic = np.eye(len(covariance)) * (_SHRINKAGE * np.trace(covariance) / len(covariance) + 1e-9)
    vector = np.linalg.solve(covariance + isotropic, wanted.mean(0) - np.average(together, axis=0, weights=weights))
    return np.asarray(vector / np.linalg.norm(vector), np.float32)


def is_vague(template: Template) -> bool:
    """Whether an object blends into its surroundings, so its template is prone to false matches."""
    return template.is_object and template.span[1] - template.span[0] < _CLEAR


def check_fingerprints(templates: Iterable[Template], extractor: FeatureExtractor) -> None:
    """Raise TemplateError for the first template that was made with another extractor."""
    for template in templates:
        if template.fingerprint != extractor.fingerprint:
            raise TemplateError(
                f"template {template.name!r} was made with {template.fingerprint}, not with {extractor.fingerprint}; "
                f"create it with: motionveil template add {template.name} --image IMAGE --point X,Y --features … "
                "(name, weights hash, layer, facet, stride, bins and short side must agree)"
            )
        if template.vector.size != extractor.channels:
            raise TemplateError(
                f"template {template.name!r} has {template.vector.size} values, but these features have "
                f"{extractor.channels}; create it again"
            )
