"""Transfer of templates from one feature extractor to another, by locating them in frames."""

from __future__ import annotations

import logging
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from typing import Any

import numpy as np

from .. import drawing, ops
from .._core.errors import OptionError, TemplateError
from .._core.types import Float32Array, Point, UInt8Array
from ..networks.features import FeatureExtractor, PartsEncoder
from .templates import Template, TemplateLibrary, clamped_cosines, default_library, saliency_maps, template_of, to_frame

Frames = Callable[[], UInt8Array | None]
"""Returns frames (T, H, W, 3) spread over the first seconds of a source; None if it can be read only once."""

_log = logging.getLogger(__name__)

_MIN_SIMILARITY = 0.8  # minimum cosine similarity of a match


@dataclass(frozen=True)
class Found:
    """A template's best match in a frame, and the new template sampled there.

    Attributes:
        frame: Index of the frame.
        similarity: Cosine similarity at that point.
        template: The new template.
        matches: Where the new template matches the frame, (H, W) float32 in [0, 1].
    """

    frame: int
    point: Point
    similarity: float
    template: Template
    matches: Float32Array = field(repr=False)

    def as_record(self) -> dict[str, Any]:
        """The entry for a run manifest."""
        place = {"frame": self.frame, "point": list(self.point), "similarity": round(self.similarity, 3)}
        return {"name": self.template.name, **place}


def find_templates(
    templates: Sequence[Template],
    frames: UInt8Array | Sequence[UInt8Array],
    finder: FeatureExtractor,
    extractor: FeatureExtractor,
) -> list[Found]:
    """Transfer templates from one extractor to another: take the other's descriptor at the best match of each template.

    Args:
        templates: Templates made with `finder`.
        frames: Frames (H, W, 3) uint8 RGB, perhaps of several videos; the person should be visible in some of them.
        finder: The extractor that the templates were made with.
        extractor: The extractor to make templates for.

    Returns:
        One entry per template that was found. Templates that match no frame are left out.

    Raises:
        TemplateError: A template was made with an extractor other than `finder`.

    Example:
        ```
        found = find_templates(built_in_library().select(["hand"]), frames, PartsEncoder(), ViTEncoder())
        ```
    """
    best: dict[str, tuple[float, float, int, Point]] = {}
    for index, frame in enumerate(frames):
        for template, values in zip(templates, saliency_maps(frame, templates, finder), strict=True):
            # Smoothed, so that the maximum is in the middle of a part and not at its edge.
            middle = ops.smooth(values, max(1.0, min(values.shape) / 60))
            row, column = np.unravel_index(int(middle.argmax()), middle.shape)
            if values[row, column] >= _MIN_SIMILARITY and middle[row, column] > best.get(template.name, (0.0,))[0]:
                place = Point(float(column), float(row))
                best[template.name] = (float(middle[row, column]), float(values[row, column]), index, place)
    grids = {index: extractor(frames[index][None]) for index in sorted({index for _, _, index, _ in best.values()})}
    found = []
    for template in (template for template in templates if template.name in best):
        _, similarity, index, point = best[template.name]
        grid, (height, width) = grids[index], frames[index].shape[:2]
        origin = f"found at {point.x:g},{point.y:g} by {template.fingerprint}"
        made = template_of(template.name, grid.descriptors[0][grid.cell_at(point)], extractor, origin=origin)
        matches = to_frame(clamped_cosines(grid, [made])[0, 0], grid, (height, width))
        found.append(Found(index, point, similarity, made, matches))
    return found


def not_found(names: Sequence[str], *, strict: bool = False) -> TemplateError:
    """The error for templates that match no frame. strict: whether the preset requires all templates."""
    why = ", and this preset requires all of them" if strict else ""
    return TemplateError(
        f"{', '.join(names)} could not be found in the first frames{why}; start where they are visible, raise the "
        f"resolution, omit them from `hide`, or pick a point with: motionveil template add {names[0]} --image IMAGE "
        "--point X,Y --features …"
    )


def draw_found(found: Sequence[Found], frames: UInt8Array) -> UInt8Array:
    """Draw a contact sheet of where each template was found, and of its matches there. It shows the original frames."""
    rows = []
    for item in found:
        frame = frames[item.frame]
        place = (f"{item.template.name} ({item.similarity:.2f})", drawing.mark_point(frame, item.point))
        rows.append(("", [place, ("matches of the new template", drawing.overlay(frame, item.matches))]))
    return drawing.contact_sheet(rows, height=min(frames.shape[1], 220))


def frames_for(purpose: str, remedy: str, frames: Frames | UInt8Array | None) -> UInt8Array:
    """Return `frames`, calling it first if it is a function. Raises OptionError if there are none.

    purpose, remedy: for the message, what the frames are needed for, and what to do without them.
    """
    found = frames() if callable(frames) else frames
    if found is None:
        raise OptionError(f"{purpose} needs a file that can be read twice (in Python, pass frames=); {remedy}")
    return found


@dataclass(frozen=True)
class Choice:
    """The templates chosen for an extractor.

    Attributes:
        templates: All of them.
        found: Those that were located in `frames`.
        frames: The frames that were searched; None if that was not necessary.
        missing: Names of templates that were not found.
    """

    templates: tuple[Template, ...]
    found: tuple[Found, ...] = ()
    frames: UInt8Array | None = None
    missing: tuple[str, ...] = ()


def choose_templates(
    hide: str | Sequence[str],
    extractor: FeatureExtractor,
    *,
    library: TemplateLibrary | None = None,
    frames: Frames | UInt8Array | None = None,
    strict: bool = False,
) -> Choice:
    """Choose the templates of these names or groups for an extractor.

    Templates that do not exist for the extractor are located in `frames` with the embedded encoder. Missing ones are
    dropped, or an error if `strict`.

    Raises:
        TemplateError: For an unknown name, or if no template is left.
    """
    library = library or default_library()
    names = library.names(hide)
    existing = library.made_with(extractor.fingerprint)
    absent = [name for name in names if name not in existing]
    if not absent:
        return Choice(tuple(existing.select(names)))
    finder = PartsEncoder(short_side=768, levels=3)
    known = library.made_with(finder.fingerprint)
    if unknown := next((name for name in absent if name not in known), None):
        raise TemplateError(
            f"template {unknown!r} was made with {library[unknown].fingerprint}, not with {extractor.fingerprint}; "
            f"create it with these features: motionveil template add {unknown} --image IMAGE --point X,Y"
        )
    searched = frames_for(
        f"finding {', '.join(absent)}",
        "create the templates first, with: motionveil template find NAME --image FILE --features …",
        frames,
    )
    _log.info("looking for %s in the first frames", ", ".join(absent))
    found = find_templates(known.select(absent), searched, finder, extractor)
    for item in found:
        _log.info("%s: at %g,%g of frame %d (%.2f)", item.template.name, *item.point, item.frame, item.similarity)
    new = {item.template.name: item.template for item in found}
    missing = tuple(name for name in absent if name not in new)
    chosen = tuple(new.get(name) or existing[name] for name in names if name not in missing)
    if missing and (strict or not chosen):
        raise not_found(missing, strict=strict)
    return Choice(chosen, tuple(found), searched, missing)
