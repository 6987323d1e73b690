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
from ..fillers import FILLERS, StandIn
from ..regions import Coverage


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
        segmenter: SAM 2 for people who stay visible, see `load_segmenter`; None for the embedded detector.
        strict: Enforce privacy: everything requested must be hidden, and noise must reveal nothing but motion.
        on_ground: Whether whole frames are replaced, and the selection is the figure in them, see
            `regions.FigureOnGround`.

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
    segmenter: str | None = None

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
            **{  # names on the hub as they are; folders without their place
                key: Path(name).name if Path(name).is_dir() or Path(name).is_absolute() else name
                for key in ("detector", "segmenter")
                if (name := getattr(self, key))
            },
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
        combine="max", thresholds=(0.25, 0.37), sure=0.7, head_gain=1.7, margin=0.01, head_margin=0.15, hold=1.0,
        look_back=0.5, keyframe_every=9, keyframe_seconds=0.3, surprise=0.001, sweep_seconds=4.0,
    ),
    feature_options={"short_side": 448, "levels": 2},
    still_options={"mirrored": True},
    filler="stand_in",
    strict=True,
)  # fmt: skip
# Whole frames are replaced, so that missed people are hidden too. Margins are not needed, and outlines should be exact.
_OUTLINES = Coverage(
    combine="max", thresholds=(0.2, 0.4), sure=0.64, head_gain=1.6, keyframe_every=2, keyframe_seconds=0.2,
    between="mixed", surprise=0.001,
)  # fmt: skip
_FAST = Coverage(combine="mean", keyframe_every=8, keyframe_seconds=1.0, between="mixed", recheck=0.15)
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
