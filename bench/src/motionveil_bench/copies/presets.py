"""Named settings of both methods, in one form that experiments can vary and record."""

from collections.abc import Mapping
from dataclasses import asdict, dataclass, field, replace
from pathlib import Path
from typing import Any, Literal

from motionveil import OptionError, Settings


@dataclass(frozen=True)
class Coverage:
    """What turns the output of networks into opacity. For `margin` and `hold`, see `Settings`.

    Attributes:
        combine: For the published method, see `TemplateSaliency`.
        thresholds: See `Settings`. For the published method: the saliency from which opacity rises, and where it is 1.
    """

    combine: Literal["max", "mean"] = "max"
    thresholds: tuple[float, float] = (0.0, 1.0)
    margin: float = 0.0
    hold: float = 0.0

    def __post_init__(self) -> None:
        self.settings()

    def settings(self) -> Settings:
        """The settings of the tool. Raises OptionError for values out of range."""
        return Settings(thresholds=self.thresholds, margin=self.margin, hold=self.hold)


@dataclass(frozen=True)
class Preset:
    """Names in the tool's tables of features, flow and fillers, each with its options.

    strict: whether everything that is named must be hidden; with the features 'parts', according to a scene.
    """

    name: str
    coverage: Coverage
    features: str = "parts"
    feature_options: Mapping[str, Any] = field(default_factory=dict)
    flow: str = "dis"
    flow_options: Mapping[str, Any] = field(default_factory=dict)
    filler: str = "motion_noise"
    filler_options: Mapping[str, Any] = field(default_factory=dict)
    strict: bool = False

    @property
    def tracks_people(self) -> bool:
        """Whether people are hidden according to a scene. Otherwise by the saliency of templates, as published."""
        return self.strict and self.features == "parts"

    def with_features(self, name: str, **options: Any) -> Preset:
        """A copy with other features. If the name is unchanged, omitted options keep their values."""
        kept = self.feature_options if name == self.features else {}
        return replace(self, features=name, feature_options={**kept, **options})

    def with_flow(self, name: str, **options: Any) -> Preset:
        """A copy with another flow estimator, like `with_features`."""
        kept = self.flow_options if name == self.flow else {}
        return replace(self, flow=name, flow_options={**kept, **options})

    def with_filler(self, name: str, **options: Any) -> Preset:
        """A copy with another filler, like `with_features`."""
        kept = self.filler_options if name == self.filler else {}
        return replace(self, filler=name, filler_options={**kept, **options})

    def as_record(self) -> dict[str, Any]:
        """The settings as JSON-serialisable data: files without their folders, without measured statistics."""

        def plain(options: Mapping[str, Any]) -> dict[str, Any]:
            named = {key: Path(value).name if key == "weights" else value for key, value in options.items()}
            return {key: value for key, value in named.items() if isinstance(value, str | int | float | None)}

        return {
            **{key: getattr(self, key) for key in ("name", "features", "flow", "filler", "strict")},
            "coverage": asdict(self.coverage) | {"thresholds": [*self.coverage.thresholds]},
            **{key: plain(value) for key, value in vars(self).items() if key.endswith("_options")},
        }


_SECURE = Preset(
    "secure", Coverage("max", Settings.thresholds, Settings.margin, Settings.hold), filler="stand_in", strict=True
)
PRESETS = {
    "secure": _SECURE,
    "figure_ground": replace(_SECURE, name="figure_ground", filler="figure_and_ground"),
    "paper": Preset(
        "paper",
        Coverage("mean"),
        "dino_vits8",
        flow="raft",
        filler="warped_noise",
        filler_options={"statistics": "kinetics"},
    ),
}


def get_preset(name: str) -> Preset:
    """The preset with this name. Raises OptionError if there is none."""
    if name not in PRESETS:
        raise OptionError(f"unknown preset {name!r}; choose from {', '.join(PRESETS)}")
    return PRESETS[name]
