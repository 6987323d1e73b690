"""Transfer of templates from one feature extractor to another, by locating them in frames."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, field
from typing import Any

import numpy as np

from .. import drawing, ops
from .._core.errors import TemplateError
from .._core.types import Float32Array, Point, UInt8Array
from ..networks.features import FeatureExtractor
from .templates import Template, clamped_cosines, saliency_maps, template_of, to_frame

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
