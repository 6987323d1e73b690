"""Transfer of templates from one feature extractor to another, by locating them in frames."""

from collections.abc import Sequence

import numpy as np

from motionveil import imaging
from motionveil._core.types import Point, UInt8Array
from motionveil.networks.features import FeatureExtractor
from motionveil.selective.method import saliency_maps
from motionveil.selective.templates import Template, template_of

_MIN_SIMILARITY = 0.8  # minimum cosine similarity of a match


def find_templates(
    templates: Sequence[Template],
    frames: UInt8Array | Sequence[UInt8Array],
    finder: FeatureExtractor,
    extractor: FeatureExtractor,
) -> list[Template]:
    """Take an extractor's descriptor at the best match of each template, as a user would by a click.

    templates: made with `finder`; those that match no frame are left out. frames: (H, W, 3) uint8 RGB, of any videos.
    """
    best: dict[str, tuple[float, float, int, Point]] = {}
    for index, frame in enumerate(frames):
        for template, values in zip(templates, saliency_maps(frame, templates, finder), strict=True):
            # Smoothed, so that the maximum is in the middle of a part and not at its edge.
            middle = imaging.smooth(values, max(1.0, min(values.shape) / 60))
            row, column = np.unravel_index(int(middle.argmax()), middle.shape)
            if values[row, column] >= _MIN_SIMILARITY and middle[row, column] > best.get(template.name, (0.0,))[0]:
                place = Point(float(column), float(row))
                best[template.name] = (float(middle[row, column]), float(values[row, column]), index, place)
    grids = {index: extractor(frames[index][None]) for index in sorted({index for _, _, index, _ in best.values()})}
    found = []
    for template in (template for template in templates if template.name in best):
        _, _, index, point = best[template.name]
        descriptor = grids[index].descriptors[0][grids[index].cell_at(point)]
        found.append(template_of(template.name, descriptor, extractor, origin=f"found by {template.fingerprint}"))
    return found
