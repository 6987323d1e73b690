"""motionveil obfuscate"""

import re
from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import replace
from functools import partial
from importlib.metadata import entry_points
from pathlib import Path
from typing import Any, get_args

import click
from click.core import ParameterSource

from .._core.errors import DependencyError, OptionError
from ..noise import PALETTES, STATISTICS, Transport, statistics_of
from ..obfuscation.obfuscators import Obfuscator
from ..obfuscation.settings_warnings import learned_weaknesses, weaknesses
from ..outputs.output_paths import NO_VIDEO, audit_path, output_folder, plan
from ..pipeline.batch import process_file, run_batch
from ..pipeline.jobs import BatchSettings
from ..pipeline.obfuscation import Result
from ..pipeline.settings_file import read_settings
from ..rendering.areas import Polygon, Rectangle, Shape
from ..rendering.selection import Pick, Where
from ..selective.templates import default_library
from ..video import CODECS, Encoding, file_of, meaning_of, source_name
from . import options as shared
from .bars import BatchBars, ProgressBar
from .groups import PanelCommand, option_set, panel
from .options import NAMES, SECONDS, Number, Whole, finite, parsed
from .terminal import say, say_failures

_ANALYSIS = ("thresholds", "hold", "keyframe_every", "smallest_person", "short_side", "detector")
_LISTED = 8  # skipped files, or their types, in a message
LEARNED_METHODS = entry_points(group="motionveil.methods")
"""Methods that other packages provide: name → `load(path, *, method)`, which returns an obfuscator.

method: the name, or None for the method of the checkpoint.
"""
_HOW_TO_TRAIN = "motionveil bench learn EXPERIMENT.toml --root DIR -o FOLDER"


def _area(text: str) -> Shape:
    place, at, times = text.partition("@")
    kind, _, numbers = place.partition(":")
    lengths = [part.strip() for part in numbers.split(",")]
    start, end = _times(times) if at else (None, None)
    if kind == "rect" and len(lengths) == 4:
        x, y, width, height = lengths
        return Rectangle(x, y, width, height, start, end)
    if kind == "polygon" and len(lengths) >= 6 and len(lengths) % 2 == 0:
        return Polygon(tuple(zip(lengths[::2], lengths[1::2], strict=True)), start=start, end=end)
    expected = "rect:X,Y,W,H or polygon:X,Y,X,Y,X,Y, optionally with @START-END"
    raise ValueError(f"invalid area {text!r}; expected {expected}")


def _times(text: str) -> tuple[float | None, float | None]:
    start, dash, end = text.partition("-")
    try:
        if dash and (start or end):
            return finite(start) if start else None, finite(end) if end else None
    except ValueError:
        pass
    raise ValueError(f"invalid time range {text!r}; expected @START-END in seconds, such as @2-5.5, @2- or @-5.5")


def _person(text: str) -> Pick | int:
    if re.fullmatch("[0-9]{1,9}", text):
        return int(text)
    place, at, time = text.partition("@")
    try:
        x, y = (finite(part) for part in place.split(","))
    except ValueError:
        raise ValueError(f"invalid person {text!r}; expected a number, or X,Y@SECONDS, such as 312,140@2.5") from None
    return Pick(x, y, SECONDS.convert(time, None, None) if at else 0.0)


def _statistics(text: str) -> str:
    """Validate a colour statistics name or value, and return it unchanged."""
    if text != "video":
        statistics_of(text)
    return text


AREA, PERSON = parsed("AREA", _area), parsed("NUMBER|X,Y[@TIME]", _person)

_region, _coverage, _detection, _noise = map(panel, ("Regions", "Coverage", "Detection", "Noise"))
_output, _many, _research = map(panel, ("Output", "Many files", "Research"))
_options = option_set(
    click.option("-o", "--output", type=click.Path(), help="File, or folder. Default: NAME_veiled next to the input."),
    shared.HIDE,
    click.option("--area", "areas", type=AREA, multiple=True,
                 help="Also hide rect:X,Y,W,H or polygon:X,Y,X,Y,X,Y… in pixels or percent, optionally only at "
                 "@START-END in seconds. Repeatable."),
    shared.FILLER,
    click.option("--scene", type=click.Path(path_type=Path), help="From motionveil analyse. No network runs."),
    click.option("--preview", is_flag=True, help="Also write input, opacity and output side by side. Shows the input."),
    click.option("--audit", is_flag=True, help="Then attack it. Writes OUT.audit/report.html, which shows the input."),
    shared.OVERWRITE,
    shared.OBJECTS,
    _region("--mask", "masks", type=click.Path(), multiple=True, help="Also hide the white parts of this mask."),
    _region("--whole-frame", is_flag=True, help="Hide the whole frame."),
    _region("--inverse", is_flag=True, help="Hide everything except what --hide, --area and --mask select."),
    _region("--only-in", type=AREA, multiple=True, help="Hide nothing outside this area. Repeatable."),
    _region("--except-area", "except_areas", type=AREA, multiple=True, help="Leave this area unchanged. Repeatable."),
    _region("--except-mask", "except_masks", type=click.Path(), multiple=True, help="Leave its white parts unchanged."),
    _region("--keep-person", "keep", type=PERSON, multiple=True,
            help="Leave this person visible while they are told apart from others with certainty. Repeatable. For "
            "numbers, see: motionveil people"),
    _region("--only-person", "only_people", type=Whole(1, 10**9), multiple=True, metavar="NUMBER",
            help="Hide nobody but this person, and whoever cannot be told apart from them. Repeatable."),
    shared.PRESET,
    _coverage("--margin", type=Number(0, 1), help="Grow hidden regions by this fraction of the short side."),
    _coverage("--strength", type=Number(0, 100), default=1.0, show_default=True, help="Scale the opacity."),
    shared.tracking_options,
    _detection("--recheck", type=Number(0, 1),
               help="For paper_fast: detect early once motion is lost in this fraction of the frame."),
    shared.MATCH_FIRST,
    panel("Stand-ins")("--same-colours", is_flag=True, default=None, help="Dress all stand-ins alike."),
    _noise("--grain", type=Number(1, 1e5), metavar="PIXELS", help="Grain size of the noise."),
    _noise("--transport", type=click.Choice(get_args(Transport)), help="How the noise moves with the scene."),
    _noise("--palette", type=click.Choice(list(PALETTES)), help="Colours of the noise."),
    _noise("--no-shading", "shading", flag_value=False, type=bool, default=None, help="Do not shade hidden people."),
    _noise("--face-motion", is_flag=True, default=None, help="Follow lips and faces. Speech can be read from it."),
    _noise("--statistics", type=parsed("STATISTICS", _statistics),
           help=f"Colour statistics of the noise: {', '.join(STATISTICS)}, numbers, or video for those of the input."),
    shared.window_options,
    _output("--codec", type=click.Choice(list(CODECS)), help="Default: chosen by the output's extension, else h264."),
    _output("--quality", type=Whole(0, 100), help="Quality, on the codec's own scale. For video, lower is better."),
    _output("--speed", metavar="PRESET", help="Speed preset of the codec, such as veryfast or medium."),
    _output("--audio", type=click.Choice(["drop", "keep"]), default="drop", help="A voice can identify a person."),
    _output("--metadata", type=NAMES, default="drop", metavar="drop|keep[,place][,device]",
            help="Tags can hold places and names. A photo's place and camera are kept only if named."),
    _output("--colours", type=click.Choice(["standard", "keep"]), default="standard", help="keep: HDR and 10 bits."),
    _output("--record/--no-record", default=True, show_default=True, help="Write settings and hashes to OUT.json."),
    _many("--resume", is_flag=True, help="Skip what was completed earlier with the same settings."),
    _many("--jobs", type=Whole(1, 100_000), help="Number of files to process at once."),
    _many("--cluster", metavar="local|ADDRESS", help="Process the files with Ray, on this machine or on a cluster."),
    _many("--retries", type=Whole(0, 100), default=2, show_default=True, help="Further attempts after a crash."),
    shared.feature_options,
    shared.flow_options,
    _research("--settings", type=click.Path(), help="Use the settings of a project file of motionveil studio."),
    _research("--method", type=click.Choice(["selective", *(each.name for each in LEARNED_METHODS)]),
              help="selective: replace regions. The others are learned networks that change whole frames, and need "
              "--checkpoint. Default: selective, or the checkpoint's method."),
    _research("--checkpoint", type=click.Path(), help=f"Made with: {_HOW_TO_TRAIN}"),
    shared.SEED,
    shared.QUIET,
)  # fmt: skip


@click.command(name="obfuscate", cls=PanelCommand)
@click.argument("sources", type=click.Path(), nargs=-1, required=True, metavar="IN…")
@_options
def command(sources: tuple[str, ...], output: str | None, **options: Any) -> int:
    """Replace people, or parts of them, with stand-ins that move as they do.

    IN is a video, an image, a folder of images, a numbered sequence (frames/%06d.png), camera:0, an RTSP or HTTP URL,
    or - for standard input. A folder that holds videos is processed with all folders below it. By default, whole
    persons are hidden.
    """
    quiet, resume = options["quiet"], options["resume"]
    if resume and not options["record"]:
        raise OptionError("--resume needs the manifest of each result; omit --no-record")
    settings = _batch_settings(options)
    read = [shared.source_of(text) for text in sources]
    skipped: dict[Path, str] = {}
    pairs = plan(read, output, images=settings.encoding.codec in ("png", "jpg"), on_skip=skipped.__setitem__)
    if not quiet:
        click.get_current_context().call_on_close(partial(_list_skipped, skipped))
    if options["scene"] is not None and len(pairs) > 1:
        raise OptionError("a scene belongs to one video; name only that, or omit --scene")
    if options["audit"]:
        _check_audits(pairs, overwrite=options["overwrite"])
    _warn(settings)

    def finish(result: Result) -> None:
        if not quiet:
            _summarise(result)
        if options["audit"]:
            _audit(next(source for source, target in pairs if target == result.target), result, settings, quiet=quiet)

    if len(pairs) == 1:
        if options["cluster"] is not None and not quiet:
            say("motionveil: a single file is processed on this machine, not on the cluster", error=True)
        source, target = pairs[0]
        with ProgressBar(source_name(source), quiet=quiet) as bar:
            made = process_file(source, target, settings, resume=resume, on_progress=bar)
        if made is not None:
            finish(made)
        elif not quiet:
            say(f"{target}  (already complete)")
        return 0

    def on_result(result: Result) -> None:
        with bars.paused():
            finish(result)

    with BatchBars(quiet=quiet) as bars:
        batch = run_batch(
            pairs, settings, folder=output_folder(read, output), jobs=options["jobs"],
            cluster=options["cluster"], resume=resume, retries=options["retries"], callbacks=bars, on_result=on_result,
        )  # fmt: skip
    say_failures(batch.failed.values(), len(pairs))
    return 1 if batch.failed else 0


def _batch_settings(options: Mapping[str, Any]) -> BatchSettings:
    """What to hide and how, from all options."""
    encoding = shared.make(Encoding, options, metadata=",".join(options["metadata"]))
    common = partial(shared.make, BatchSettings, options, window=shared.window_of(options))
    if options["scene"] is not None and (others := [name for name in _ANALYSIS if options[name] is not None]):
        raise OptionError(f"--{others[0].replace('_', '-')} has no effect on a scene; give it to: motionveil analyse")
    if options["settings"] is None:
        learned, where, preset = _learned(options), _where(options), shared.preset_of(options)
        return common(obfuscator=learned, where=where, preset=preset, library=default_library(), encoding=encoding)
    if others := _others_given("settings", "seed", "scene"):
        raise OptionError(f"--settings already defines what to hide and how; omit {', '.join(others)}")
    project = read_settings(options["settings"])
    return common(
        where=project.where(), preset=project.make_preset(), library=project.library(),
        encoding=replace(encoding, audio=project.audio),
        seed=project.seed if options["seed"] is None else options["seed"],
    )  # fmt: skip


def _others_given(*names: str) -> list[str]:
    """The obfuscation options given on the command line, except for these."""
    context = click.get_current_context()
    panels = ("Regions", "Coverage", "Detection", "Stand-ins", "Noise", "Feature network", "Optical flow", "Research")
    others = ("hide", "areas", "smallest_person", "filler", "audio", "scene")
    return [
        max(option.opts, key=len)
        for option in context.command.params
        if (option.name in others or getattr(option, "panel", "") in panels)
        and option.name not in names
        and context.get_parameter_source(str(option.name)) is not ParameterSource.DEFAULT
    ]


def _where(options: Mapping[str, Any]) -> Where:
    hide, keep = options["hide"], options["keep"]
    if "nothing" in hide and len(hide) > 1:
        raise OptionError(f"--hide {','.join(hide)}: 'nothing' cannot be combined with other names; omit it, or them")
    return shared.make(
        Where, options, hide=() if hide == ("nothing",) else hide, objects=options["objects"] or (),
        keep=tuple(person for person in keep if isinstance(person, Pick)),
        keep_people=tuple(person for person in keep if isinstance(person, int)),
    )  # fmt: skip


def _learned(options: Mapping[str, Any]) -> Obfuscator | None:
    """The learned obfuscator that --method and --checkpoint name; None for the selective method."""
    method, checkpoint = options["method"], options["checkpoint"]
    if method == "selective" and checkpoint is not None:
        raise OptionError("the selective method takes no checkpoint; omit --checkpoint or --method selective")
    if method == "selective" or (method is None and checkpoint is None):
        return None
    if others := _others_given("method", "checkpoint", "audio"):
        applies, them = ("applies", "it") if len(others) == 1 else ("apply", "them")
        raise OptionError(
            f"{', '.join(others)} {applies} to the selective method only, since learned methods change whole frames; "
            f"leave {them} out, or --method and --checkpoint"
        )
    if checkpoint is None:
        raise OptionError(f"--method {method} needs --checkpoint FILE; train one with: {_HOW_TO_TRAIN}")
    if not LEARNED_METHODS:
        raise DependencyError(
            "learned methods are part of the benchmark; install it with: pip install motionveil-bench"
        )
    load = next(each for each in LEARNED_METHODS if method in (None, each.name)).load()
    learned: Obfuscator = load(checkpoint, method=method)
    return learned


def _warn(settings: BatchSettings) -> None:
    """Warn about settings that protect less than the default, and about people who stay visible."""
    where, encoding = settings.where, settings.encoding
    if settings.obfuscator is not None:
        weak = learned_weaknesses(encoding)
    else:
        hide = (settings.library or default_library()).names(where.hide) if where.needs_templates else ()
        weak = weaknesses(settings.preset, hide=hide, encoding=encoding, seed=settings.seed, strength=where.strength)
    for text in weak:
        say(f"motionveil: warning: {text}", error=True)
    for person in where.keep:
        who = f"the person at {person.x:g},{person.y:g}"
        say(f"motionveil: {who} stays visible while they are clearly apart from others", error=True)


def _check_audits(pairs: Sequence[tuple[str | Path | int, Path]], *, overwrite: bool) -> None:
    """Raise an error early if a result cannot be audited."""
    from ..audit.report import check_place

    for source, target in pairs:
        if meaning_of(source) not in ("file", "pattern"):
            raise OptionError(f"{source_name(source)} can be read only once, so it cannot be audited; omit --audit")
        check_place(audit_path(target), overwrite=overwrite, sources=(str(source), target))


def _audit(source: str | Path | int, result: Result, settings: BatchSettings, *, quiet: bool) -> None:
    # slow to import
    from ..audit import KnownMethod
    from .audit import run_audit

    method = None
    if settings.obfuscator is None:
        method = KnownMethod(
            settings.preset, settings.where, settings.window, settings.seed is not None, doubts=result.doubts,
            library=settings.library,
        )  # fmt: skip
    run_audit(
        file_of(source) or str(source), result.target, audit_path(result.target), method=method, quiet=quiet,
        window=settings.window, overwrite=settings.encoding.overwrite,
    )  # fmt: skip


def _list_skipped(skipped: Mapping[Path, str]) -> None:
    """List a folder's skipped files. Non-video files are listed by type only."""
    for reason in dict.fromkeys(skipped.values()):
        paths = [path for path, why in skipped.items() if why == reason]
        listed = [str(path) for path in paths]
        if reason == NO_VIDEO:
            kinds = Counter(path.suffix.lower() or "without extension" for path in paths)
            listed = [f"{count} {kind}" for kind, count in kinds.most_common()]
        more = f" and {len(listed) - _LISTED} more" if len(listed) > _LISTED else ""
        say(f"motionveil: skipped as {reason}: {', '.join(listed[:_LISTED])}{more}", error=True)


def _summarise(result: Result) -> None:
    frames = "1 image" if result.info.is_image else f"{result.num_frames} frame{'s' * (result.num_frames != 1)}"
    speed = max(result.num_frames, 1e-6) / max(result.seconds, 1e-6)
    rate = f"{speed:.0f} fps" if speed >= 2 else f"{1 / speed:.1f} s per frame"
    say(f"{result.target}  ({frames} in {result.seconds:.1f} s, {rate})")
    if result.preview is not None:
        say(f"{result.preview} and {result.sheet} also show the original: protect them like the original")
