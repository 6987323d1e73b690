"""A declarative description of what to hide, from which the region is built."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from .._core.errors import OptionError
from ..detection.people import Segmenter
from .corrected import Corrected
from .following import Doubt
from .kept_people import KeptPeople, Pick
from .mask_video import MaskVideo
from .region import Difference, FigureOnGround, Intersection, Inverse, Region, Strength, Things, Union
from .shapes import MovingShape, Polygon, Rectangle, Shape, ShapeStep, Stroke, WholeFrame


@dataclass(frozen=True)
class Where:
    """What to hide. Attributes apply in this order.

    Attributes:
        hide: Names of templates and groups; may be empty.
        areas: Shapes to hide as well.
        masks: Masks to hide as well, read by `MaskVideo`.
        objects: Objects to hide as well, by names that the preset's `detector` knows, such as ``("car", "tv")``.
        whole_frame: Hide everything.
        inverse: Hide everything except the above instead.
        only_in: Hide nothing outside these shapes.
        except_areas: Shapes that are never hidden.
        except_masks: Masks that are never hidden.
        keep: People who stay visible, see `KeptPeople`.
        keep_people: People who stay visible, by number; see `Person`.
        only_people: Hide only the people with these numbers, and those whose number is in doubt.
        leave_out: False detections of the templates in `hide`, which stay visible, see `Corrected`.
        strength: See `Strength`.

    Raises:
        OptionError: If nothing would be hidden.

    Example:
        ```
        Where(hide=("head",), areas=(Rectangle(0, 0, "25%", 80),))
        ```
    """

    hide: str | Sequence[str] = ("person",)
    areas: tuple[Shape, ...] = ()
    masks: tuple[str | Path, ...] = ()
    objects: tuple[str, ...] = ()
    whole_frame: bool = False
    inverse: bool = False
    only_in: tuple[Shape, ...] = ()
    except_areas: tuple[Shape, ...] = ()
    except_masks: tuple[str | Path, ...] = ()
    keep: tuple[Pick, ...] = ()
    keep_people: tuple[int, ...] = ()
    only_people: tuple[int, ...] = ()
    leave_out: tuple[Pick, ...] = ()
    strength: float = 1.0

    def __post_init__(self) -> None:
        if isinstance(self.objects, str):
            raise OptionError(f"objects are a tuple of names, such as ({self.objects!r},)")
        if not (self.hide or self.areas or self.masks or self.objects or self.whole_frame):
            raise OptionError(
                "nothing would be hidden; give `hide`, `areas`, `masks`, `objects` or `whole_frame`"
                + (" instead of `inverse`" if self.inverse else "")
            )
        if self.whole_frame and self.inverse:
            raise OptionError("the inverse of the whole frame hides nothing; omit `inverse` or `whole_frame`")
        if not 0 < self.strength <= 1:
            raise OptionError(f"the strength must be above 0 and at most 1, not {self.strength:g}")

    @property
    def needs_templates(self) -> bool:
        """Whether the names in `hide` are needed."""
        return bool(self.hide) and not self.whole_frame

    @property
    def needs_detector(self) -> bool:
        """Whether the names in `objects` are needed."""
        return bool(self.objects) and not self.whole_frame

    @property
    def keeps_people(self) -> bool:
        """Whether some people stay visible, for which the region of all heads is needed."""
        return bool(self.keep or self.keep_people or self.only_people)

    @property
    def all_masks(self) -> tuple[str | Path, ...]:
        """All mask files and folders."""
        return self.masks + self.except_masks

    def region(
        self,
        found: Region | None = None,
        heads: Region | None = None,
        objects: Region | None = None,
        *,
        on_ground: bool = False,
        skip: int = 0,
        whole: bool = True,
        on_doubt: Callable[[Doubt], None] | None = None,
        segmenter: Segmenter | None = None,
    ) -> Region:
        """Build the region.

        Args:
            found: The region of the names in `hide`, see `needs_templates`.
            heads: The region of all heads, see `keeps_people`.
            objects: The region of `objects`, see `needs_detector`.
            on_ground: Whether the selection, or its inverse, is the figure, and all around it is replaced too; see
                `FigureOnGround`.
            skip: Passed to `MaskVideo`, along with `whole`.
            on_doubt: Passed to `KeptPeople`, along with `segmenter`.
        """

        def masked(paths: Sequence[str | Path]) -> list[Region]:
            return [MaskVideo(path, skip=skip, whole=whole) for path in paths]

        if found is not None and self.leave_out:
            # Subtracted from the detections only, so that areas still hide the object.
            found = Corrected(found, *self.leave_out)
        others: list[Region] = [*self.areas, *masked(self.masks)]
        # They only need labels if people are hidden as well.
        hidden = others if found is None else [found, *map(Things, others)]
        hidden += [] if objects is None else [objects]
        region = _any([WholeFrame()] if self.whole_frame else hidden)
        if self.inverse:
            region = Inverse(region)
        if on_ground:
            region = FigureOnGround(region)
        if self.only_in:
            region = Intersection(region, _any(self.only_in))
        kept: list[Region] = [*self.except_areas, *masked(self.except_masks)]
        if self.keeps_people:
            assert heads is not None
            if self.keep or self.keep_people:
                kept.append(
                    KeptPeople(heads, self.keep_people, picks=self.keep, on_doubt=on_doubt, segmenter=segmenter)
                )
            if self.only_people:
                kept.append(KeptPeople(heads, self.only_people, others=True, on_doubt=on_doubt))
        if kept:
            region = Difference(region, _any(kept))
        return region if self.strength == 1 else Strength(region, self.strength)

    def as_record(self) -> dict[str, Any]:
        """A JSON-serialisable description; masks without their folders."""
        record = {key: list(value) if isinstance(value, tuple) else value for key, value in vars(self).items()}
        record |= {key: [_record_of(shape) for shape in record[key]] for key in _AREAS}
        record |= {key: [Path(path).name for path in record[key]] for key in ("masks", "except_masks")}
        return record | {key: [list(pick) for pick in record[key]] for key in _PICKS}

    @classmethod
    def from_record(cls, record: Mapping[str, Any]) -> Where:
        """The inverse of `as_record`; masks are looked up in the working directory.

        Raises OptionError if the record is invalid.
        """
        try:
            given: dict[str, Any] = {key: tuple(v) if isinstance(v, list) else v for key, v in record.items()}
            given |= {key: tuple(_shape_of(shape) for shape in record[key]) for key in _AREAS}
            # Records of older versions have no `leave_out`.
            given |= {key: tuple(Pick(*pick) for pick in record.get(key, ())) for key in _PICKS}
            return cls(**given)
        except (TypeError, KeyError, ValueError) as error:
            raise OptionError(f"invalid region for this version of motionveil ({error})") from error


_AREAS = ("areas", "only_in", "except_areas")
_PICKS = ("keep", "leave_out")
_SHAPES: Mapping[str, Any] = {"rectangle": Rectangle, "polygon": Polygon, "stroke": Stroke}


def _record_of(shape: Shape) -> dict[str, Any]:
    """A shape as JSON-serialisable data."""
    if isinstance(shape, MovingShape):
        moving = {"way": [list(step) for step in shape.way], "doubts": list(shape.doubts), "keys": list(shape.keys)}
        return {**_record_of(shape.shape), **moving}
    return {"shape": type(shape).__name__.lower(), **vars(shape)}


def _shape_of(record: Mapping[str, Any]) -> Shape:
    """The inverse of `_record_of`."""
    options = {key: value for key, value in record.items() if key not in ("shape", "way", "doubts", "keys")}
    if "points" in options:
        options["points"] = tuple((x, y) for x, y in options["points"])
    shape: Rectangle | Polygon | Stroke = _SHAPES[record["shape"]](**options)
    if "way" not in record:
        return shape
    steps = tuple(ShapeStep(*step) for step in record["way"])
    return MovingShape(shape, steps, tuple(record.get("doubts", ())), tuple(record.get("keys", ())))


def _any(regions: Sequence[Region]) -> Region:
    """The union of one or more regions."""
    return regions[0] if len(regions) == 1 else Union(*regions)
