"""Named presets: `secure` (default), `figure_ground` (replaces whole frames, keeps outlines), `paper` (as published),
`paper_fast` (similar, much faster).
"""

from __future__ import annotations

import inspect
from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Any

from .._core.errors import OptionError
from ..analysis.people import THRESHOLDS
from ..analysis.tuning import Tuning
from ..fillers import FILLERS, StandIn
from ..selective.saliency import Coverage


@dataclass(frozen=True)
class Preset:
    """All settings of the selective method; any field may be replaced.

    Attributes:
        name: The name in messages and manifests.
        features: A name in `features.FEATURE_EXTRACTORS`.
        feature_options: Its options.
        still_options: Options that differ for single images.
        coverage: How opacity is computed, see `Coverage`.
        flow: A name in `flow.FLOW_ESTIMATORS`.
        flow_options: Its options.
        filler: A name in `FILLERS`.
        filler_options: Its options; ``statistics="video"`` measures those of the video.
        detector: A second detector of people, and of objects, see `HubDetector`; None for the embedded one alone.
        strict: Enforce privacy: everything requested must be hidden, and noise must reveal nothing but motion.
        on_ground: Whether whole frames are replaced, and the selection is the figure in them.

    Raises:
        OptionError: If `strict` conflicts with other settings.
    """

    name: str
    coverage: Coverage
    features: str = "parts"
    feature_options: Mapping[str, Any] = field(default_factory=dict)
    still_options: Mapping[str, Any] = field(default_factory=dict)
    flow: str = "dis"
    flow_options: Mapping[str, Any] = field(default_factory=dict)
    filler: str = "motion_noise"
    filler_options: Mapping[str, Any] = field(default_factory=dict)
    detector: str | None = None
    strict: bool = False
    on_ground: bool = False

    def __post_init__(self) -> None:
        if self.strict and self.coverage.match_first:
            raise OptionError(
                f"the preset {self.name} does not match templates to the first frame, which may show other people or "
                "nobody; omit `match_first`, or choose the `preset` paper for research"
            )
        if self.strict and self.filler_options.get("statistics") == "video":
            raise OptionError(
                f"the preset {self.name} does not use the colours of the video for noise, as that reveals them; "
                "choose other `statistics`, or the `preset` paper for research"
            )

    @property
    def covers_all(self) -> bool:
        """Whether whole frames are replaced: by `on_ground`, or because the filler also draws the ground."""
        return self.on_ground or getattr(FILLERS.get(self.filler), "draws_ground", False)

    @property
    def tracks_people(self) -> bool:
        """Whether people are hidden according to a scene. Otherwise by the saliency of templates, as published."""
        return self.strict and self.features == "parts"

    def for_still(self) -> Preset:
        """A copy for single images, with `still_options`."""
        return replace(self, feature_options={**self.feature_options, **self.still_options})

    def with_features(self, name: str, **options: Any) -> Preset:
        """A copy with other features. If the name is unchanged, omitted options keep their values.

        `still_options` are reset if any of them is given.
        """
        if name != self.features:
            return replace(self, features=name, feature_options=options, still_options={})
        still = {} if options.keys() & self.still_options.keys() else self.still_options
        return replace(self, feature_options={**self.feature_options, **options}, still_options=still)

    def with_flow(self, name: str, **options: Any) -> Preset:
        """A copy with another flow estimator, like `with_features`."""
        kept = self.flow_options if name == self.flow else {}
        return replace(self, flow=name, flow_options={**kept, **options})

    def with_filler(self, name: str, **options: Any) -> Preset:
        """A copy with another filler, like `with_features`."""
        kept = self.filler_options if name == self.filler else {}
        return replace(self, filler=name, filler_options={**kept, **options})

    def with_options(self, **options: Any) -> Preset:
        """A copy with these filler options. Stand-ins fall back to noise if they do not support an option."""
        wants_noise = self.filler == "stand_in" and not options.keys() <= inspect.signature(StandIn).parameters.keys()
        return self.with_filler("motion_noise" if wants_noise else self.filler, **options)

    def as_record(self) -> dict[str, Any]:
        """The settings as JSON-serialisable data: files without their folders, without measured statistics."""

        def plain(options: Mapping[str, Any]) -> dict[str, Any]:
            named = {key: Path(value).name if key == "weights" else value for key, value in options.items()}
            return {key: value for key, value in named.items() if isinstance(value, str | int | float | None)}

        return {
            **{key: getattr(self, key) for key in ("name", "features", "flow", "filler", "strict")},
            **({"on_ground": True} if self.on_ground else {}),
            **({} if self.detector is None else {"detector": _name_of(self.detector)}),
            "coverage": self.coverage.as_record(),
            **{key: plain(value) for key, value in vars(self).items() if key.endswith("_options")},
        }

    @classmethod
    def from_record(cls, record: Mapping[str, Any]) -> Preset:
        """The inverse of `as_record`. Raises OptionError if the record is invalid."""
        try:
            return cls(**{**record, "coverage": Coverage.from_record(record["coverage"])})
        except (TypeError, KeyError) as error:
            raise OptionError(f"invalid settings for this version of motionveil ({error})") from error


def _name_of(network: str) -> str:
    """A name on the hub as it is; a folder without its place."""
    return Path(network).name if Path(network).is_dir() or Path(network).is_absolute() else network


_PAPER = Preset(
    name="paper",
    coverage=Coverage(combine="mean"),
    features="dino_vits8",
    flow="raft",
    filler_options={"transport": "first_frame", "grain": 1.0, "statistics": "kinetics"},
)
_SECURE = Preset(
    name="secure",
    coverage=Coverage(
        thresholds=THRESHOLDS,
        margin=0.015,
        hold=Tuning.hold,
        keyframe_every=16,
        keyframe_seconds=Tuning.keyframe_seconds,
    ),
    feature_options={"levels": 2},
    still_options={"mirrored": True},
    filler="stand_in",
    strict=True,
)
# Whole frames are replaced, so that missed people are hidden too, and margins are not needed.
_OUTLINES = replace(_SECURE.coverage, margin=0.0)
_FAST = Coverage(combine="mean", keyframe_every=8, keyframe_seconds=1.0, recheck=0.15)
PRESETS = {
    "secure": _SECURE,
    "figure_ground": replace(
        _SECURE, name="figure_ground", coverage=_OUTLINES, filler="figure_and_ground", on_ground=True
    ),
    "paper": _PAPER,
    "paper_fast": replace(_PAPER, name="paper_fast", coverage=_FAST, flow_options={"scale": 0.5}),
}


def get_preset(name: str) -> Preset:
    """The preset with this name. Raises OptionError if there is none."""
    if name not in PRESETS:
        raise OptionError(f"unknown preset {name!r}; choose from {', '.join(PRESETS)}")
    return PRESETS[name]
