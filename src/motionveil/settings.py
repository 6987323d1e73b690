"""How people are found, and what replaces them."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any

from ._core.errors import OptionError
from .analysis.people import THRESHOLDS
from .analysis.tuning import Tuning

OF_RENDERING = ("filler", "filler_options", "margin")
"""The settings that a scene does not depend on."""


@dataclass(frozen=True)
class Settings:
    """How people are found, and what replaces them.

    Attributes:
        filler: A name in `FILLERS`. Default: the one chosen in the scene, or ``stand_in``.
        filler_options: Its options.
        margin: Around people, as a fraction of the frame's short side.
        thresholds: The probability from which a pixel is covered, and from which it is part of a figure.
        hold: Seconds for which a place stays covered before and after a track, even if it changes.
        keyframe_every: The largest distance between keyframes, in frames.
        smallest_person: Height in pixels of the smallest people to find. Default: 40, in frames of up to 1080 rows.
        detector: A second detector of people, and of objects: a name on the Hugging Face hub, or a folder.
        segmenter: A network of the hub that finds the masks of those who are only known by a box.

    Raises:
        OptionError: For values out of range.

    Example:
        ```
        obfuscate_video("film.mp4", "out.mp4", settings=Settings(filler="skeleton", smallest_person=20))
        ```
    """

    filler: str | None = None
    filler_options: Mapping[str, Any] = field(default_factory=dict)
    margin: float = 0.015
    thresholds: tuple[float, float] = THRESHOLDS
    hold: float = Tuning.hold
    keyframe_every: int = 16
    smallest_person: float | None = None
    detector: str | None = None
    segmenter: str | None = None

    def __post_init__(self) -> None:
        if not 0 <= self.thresholds[0] < self.thresholds[1] <= 1:
            raise OptionError("the thresholds must be two rising numbers from 0 to 1, such as 0.2,0.4")
        limits = {"margin": (0, 0.5), "hold": (0, 3600), "keyframe_every": (1, 1e6), "smallest_person": (4, 4320)}
        for name, (least, most) in limits.items():
            if (value := getattr(self, name)) is not None and not least <= value <= most:
                raise OptionError(f"`{name}` must be between {least:g} and {most:g}, not {value:g}")
