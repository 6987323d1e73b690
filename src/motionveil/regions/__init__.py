"""Regions: where to obfuscate. Each yields an opacity mask for each frame."""

from collections.abc import Callable

from .corrected import Corrected
from .following import Doubt, doubt_messages
from .kept_people import KeptPeople, Pick, may_be_visible
from .mask_video import MaskVideo
from .objects import Objects
from .people import Everybody, HeadSaliency
from .region import (
    Difference,
    FigureOnGround,
    Intersection,
    Inverse,
    Region,
    Strength,
    Things,
    Union,
    everything_in,
    seen,
)
from .shapes import MovingShape, Polygon, Rectangle, Shape, ShapeStep, Stroke, WholeFrame
from .template_saliency import Coverage, TemplateSaliency, sideways
from .where import Where

REGIONS: dict[str, Callable[..., Region]] = {
    "templates": TemplateSaliency,
    "whole_frame": WholeFrame,
    "rectangle": Rectangle,
    "polygon": Polygon,
    "stroke": Stroke,
    "moving_shape": MovingShape,
    "mask": MaskVideo,
    "objects": Objects,
    "union": Union,
    "intersection": Intersection,
    "difference": Difference,
    "inverse": Inverse,
    "strength": Strength,
    "figure_on_ground": FigureOnGround,
    "corrected": Corrected,
}
"""Regions by name. To add one, write a module and add a line here."""
