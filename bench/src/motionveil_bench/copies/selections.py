"""Obfuscations that an experiment file defines: settings of the selective method, and copies made by other programs."""

import inspect
import json
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Annotated, Any, Literal

from msgspec import Meta

from motionveil import InputError, MotionveilError, OptionError, TemplateLibrary, Where
from motionveil.fillers import make_filler
from motionveil.flow import FLOW_ESTIMATORS
from motionveil.networks.features import FEATURE_EXTRACTORS
from motionveil.selective.templates import built_in_library

from ..datasets.sources import IMAGE_SUFFIXES, VIDEO_SUFFIXES, is_pattern, is_there
from ..settings import TypedSettings, kinds_of, read_settings
from .libraries import check_hidden
from .obfuscations import STAND_IN, Obfuscation
from .presets import Preset, get_preset

Options = Mapping[str, bool | int | float | str]


@dataclass(frozen=True)
class Selection(TypedSettings):
    """A `[selective.NAME]` table in an experiment file. Missing settings default to the preset's."""

    preset: str = "secure"
    hide: tuple[str, ...] = ("person",)  # names of templates and groups
    masks: str = ""  # folder with masks of all sources, which are hidden as well, see `counterpart`
    whole_frame: bool = False
    inverse: bool = False
    cover_held: bool = True
    strength: Annotated[float, Meta(gt=0, le=1)] = 1.0  # opacity multiplier
    opacity: tuple[float, float] | None = None  # saliency at which opacity starts to rise, and at which it is 1
    margin: float | None = None  # for this, `hold` and `combine`, see `Coverage`
    hold: float | None = None
    combine: Literal["max", "mean"] | None = None
    fill: str = ""  # name of a filler
    fill_options: Options = field(default_factory=dict)
    grain: Annotated[float, Meta(ge=1)] | None = None  # this and `statistics` are options of fillers, too
    statistics: str | None = None
    features: str = ""
    feature_options: Options = field(default_factory=dict)
    flow: str = ""
    flow_options: Options = field(default_factory=dict)


def read_selective(
    table: Any, where: str, library: TemplateLibrary | None = None, folder: Path | None = None
) -> Obfuscation:
    """Return the obfuscation that a table describes.

    Args:
        where: The name of the table in error messages.
        library: Templates that it may refer to. Default: the built-in ones.
        folder: Base of relative paths.

    Raises:
        OptionError: For unknown settings and invalid values.
    """
    given = read_settings(Selection, table, where)
    try:
        preset = get_preset(given.preset)
        if preset.filler == STAND_IN:  # comparisons use noise, as in earlier results
            preset = preset.with_filler("motion_noise")
        changed = _changed(preset, given, table)
        masks = ((folder or Path()) / given.masks,) if given.masks else ()
        names = "hide", "whole_frame", "inverse", "cover_held", "strength"
        chosen = Where(masks=masks, **{name: getattr(given, name) for name in names})
        if given.hide:
            check_hidden(given.hide, library or built_in_library())
    except MotionveilError as error:
        raise OptionError(f"{where}: {error}") from error
    # A modified preset gets a new name.
    return Obfuscation(preset if changed == preset else replace(changed, name=f"{preset.name}, changed"), chosen)


def _changed(preset: Preset, given: Selection, table: Mapping[str, Any]) -> Preset:
    """Return the preset with the settings of a table. Raises OptionError for invalid ones."""
    changes: dict[str, Any] = {name: float(table[name]) for name in ("margin", "hold") if name in table}
    if given.combine is not None:
        changes["combine"] = given.combine
    coverage = replace(preset.coverage, **changes)
    if given.opacity is not None:
        coverage = replace(coverage, thresholds=(float(given.opacity[0]), float(given.opacity[1])))
    filling = {**given.fill_options, **{name: table[name] for name in ("grain", "statistics") if name in table}}
    changed = replace(preset, coverage=coverage).with_filler(given.fill or preset.filler, **filling)
    options = changed.filler_options
    if reserved := sorted({"seed"} & set(options)):
        raise OptionError(f"{reserved[0]} is not an option of the filler {changed.filler} here; omit it")
    make_filler(changed.filler, **options)  # checks them
    features, flow = given.features or preset.features, given.flow or preset.flow
    _check_options("features", FEATURE_EXTRACTORS, features, given.feature_options)
    _check_options("flow", FLOW_ESTIMATORS, flow, given.flow_options)
    if given.features or given.feature_options:
        changed = changed.with_features(features, **given.feature_options)
    return changed.with_flow(flow, **given.flow_options)


def _check_options(kind: str, table: Mapping[str, Callable[..., Any]], name: str, options: Options) -> None:
    """Raise OptionError for a name that is not in the table, or for an unknown option."""
    if name not in table:
        raise OptionError(f"unknown {kind} {name!r}; choose from {', '.join(table)}")
    known = inspect.signature(table[name]).parameters
    if unknown := set(options) - set(known):
        raise OptionError(f"the {kind} {name} has no option {min(unknown)}; it has {', '.join(known)}")


def selective_table(name: str, table: Mapping[str, Any]) -> str:
    """Return a table in TOML with its heading, as `read_selective` reads it."""
    # Strings, numbers and lists have the same notation in JSON and TOML.
    lines = [f"{key} = {json.dumps(table[key])}" for key in kinds_of(Selection) if key in table]
    return "\n".join([f"[selective.{name}]", *lines, ""])


@dataclass(frozen=True)
class External(TypedSettings):
    """Obfuscated copies made by an external program. folder: their location, see `counterpart`."""

    folder: str

    def as_record(self) -> dict[str, Any]:
        """Return what is known about how they were made."""
        return {"external": Path(self.folder).name}


def counterpart(folder: Path, source: str) -> Path:
    """Find the file in another folder that belongs to a source: same path, with any suffix of a video or image, or a
    folder of frames.

    The counterpart of ``boxing/a.avi`` is ``boxing/a.avi``, ``boxing/a.mp4`` or the folder ``boxing/a``; that of the
    frames ``s01s02/01/001/rgb*.png`` is the same pattern, the folder ``s01s02/01/001``, or ``s01s02/01/001.mp4``.

    Raises InputError if there is no counterpart.
    """
    suffixes = VIDEO_SUFFIXES | IMAGE_SUFFIXES
    path = Path(source).parent if is_pattern(source) else Path(source)
    stem = (path.with_suffix("") if path.suffix.lower() in suffixes and not is_pattern(source) else path).as_posix()
    for candidate in (source, path.as_posix(), stem, *(f"{stem}{suffix}" for suffix in sorted(suffixes))):
        if is_there(folder, candidate):
            return folder / candidate
    raise InputError(f"{folder} has nothing for {source}; name it {stem} with the suffix of a video")
