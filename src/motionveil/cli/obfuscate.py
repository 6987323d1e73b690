"""motionveil obfuscate"""

import re
from collections import Counter
from collections.abc import Mapping
from contextlib import nullcontext
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Any

import click

from .._core.errors import OptionError
from ..batch.batch import run_batch
from ..batch.ledger import Ledger
from ..batch.paths import NO_VIDEO, output_folder, plan
from ..pipeline.manifest import SidePaths
from ..pipeline.methods import Wanted, where_in
from ..pipeline.obfuscation import Options, Result, obfuscate_with
from ..rendering.areas import Polygon, Rectangle, Shape
from ..rendering.selection import Pick
from ..scene.storage import Scene
from ..selective.templates import GROUPS
from ..settings import Settings
from ..video import Encoding, source_name
from . import options as shared
from .bars import BatchBar, ProgressBar
from .options import NAMES, PATH, Number, Whole, finite, option, parsed
from .terminal import is_quiet, say, say_failures, tell

_LISTED = 8  # skipped files, or their types, in a message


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
    try:
        return shared.pick_of(text)
    except ValueError:
        raise ValueError(f"invalid person {text!r}; expected a number, or X,Y@SECONDS, such as 312,140@2.5") from None


@click.command(name="obfuscate")
@click.argument("sources", type=click.Path(), nargs=-1, required=True, metavar="IN…")
@option("-o", "File, or folder. Default: NAME_veiled next to the input.", "--output", type=click.Path())
@option(
    "--hide",
    "person (default), head, face, hair, hand, arm, torso, leg, plate, text, your templates, everything, nothing.",
    type=NAMES,
)
@option(
    "--filler",
    "stand_in (default), skeleton, motion_noise, figure_and_ground, solid, blur, pixelate …",
    type=shared.FILLER,
)
@option("--no-expressions", "Leave the faces of figures still. A mouth can tell words.", is_flag=True)
@option("--cover-held", "Cover what is in front of people too. Otherwise, a ball may stay visible.", is_flag=True)
@option("--scene", "From analyse or the studio. No network runs.", type=PATH)
@option(
    "--keep-person",
    "Leave this person visible. Repeatable.",
    "keep",
    type=parsed("N|X,Y[@TIME]", _person),
    multiple=True,
)
@option("--only-person", "Hide only this person. Repeatable.", "only_people", type=Whole(1, 10**9), multiple=True)
@option(
    "--area",
    "Also hide rect:X,Y,W,H or polygon:X,Y,X,Y,… in pixels or percent, optionally @START-END. Repeatable.",
    "areas",
    type=parsed("AREA", _area),
    multiple=True,
)
@option("--mask", "Also hide the white parts of this image or video.", "masks", type=PATH, multiple=True)
@option(
    "--keep-mask",
    "Leave the objects in this mask visible; see: motionveil follow.",
    "keep_masks",
    type=PATH,
    multiple=True,
)
@shared.OBJECTS
@option("--margin", "Around people, as a fraction of the short side.", type=Number(0, 0.5))
@shared.finding_options
@shared.PREVIEW
@shared.OVERWRITE
@shared.window_options
@shared.encoding_options
@option("--resume", "Skip what was completed with the same settings.", is_flag=True)
@shared.worker_options
@shared.SEED
def command(sources: tuple[str, ...], output: str | None, resume: bool, **given: Any) -> int:
    """Replace people, or parts of them, with figures that move as they do.

    IN is a video, an image, a folder of videos or images, a numbered sequence (frames/%06d.png), camera:0, an RTSP or
    HTTP URL, or - for standard input. OUT.json records how the output was made.
    """
    options, read, skipped = _options(given), [shared.source_of(text) for text in sources], dict[Path, str]()
    pairs = plan(read, output, images=options.encoding.codec in ("png", "jpg"), on_skip=skipped.__setitem__)
    if not is_quiet():
        click.get_current_context().call_on_close(partial(_list_skipped, skipped))
    if len(pairs) == 1:
        run_one(*pairs[0], options, resume=resume)
        return 0
    if options.scene is not None:
        raise OptionError("a scene belongs to one video; name only that, or omit --scene")
    with BatchBar(len(pairs)) as bar:
        report = partial(bar.pause, partial(_summarise, preview=options.preview))
        folder, settings = (
            output_folder(read, output),
            {name: getattr(options, name) for name in Options.__annotations__},
        )
        batch = run_batch(pairs, folder=folder, resume=resume, on_result=report, on_progress=bar, **settings)
    for target in batch.skipped:
        tell(f"{target}  (already complete)")
    say_failures(batch.failed.values(), len(pairs))
    return 1 if batch.failed else 0


def run_one(source: str | Path | int, target: Path, options: Options, *, resume: bool = False) -> None:
    """Obfuscate one source, with a progress bar and a summary."""
    if resume:
        with Ledger() as ledger:
            if ledger.is_complete(source, target, options.digest()):
                return tell(f"{target}  (already complete)")
    # A manifest without its output is a leftover.
    options = replace(options, record=True, overwrite=options.overwrite or (resume and not target.exists()))
    with ProgressBar(source_name(source)) as bar:
        result = obfuscate_with(options, source, target, bar)
    return _summarise(result, preview=options.preview)


def _options(given: Mapping[str, Any]) -> Options:
    """What to hide and how. Warns about settings that protect less than the default."""
    if given["scene"] is not None and (others := shared.given(given, "smallest_person", "detector")):
        raise OptionError(f"`{min(others)}` has no effect on a scene; give it to: motionveil analyse")
    hide, (name, filler_options) = given["hide"], given["filler"] or (None, {})
    if hide and len(hide) > 1 and (special := {"nothing", "everything"} & {*hide}):
        raise OptionError(f"--hide {min(special)} cannot be combined with other names; omit it, or them")
    chosen = {"hide": () if hide in (("nothing",), ("everything",)) else hide, "whole_frame": hide == ("everything",)}
    chosen |= {
        key: tuple(each for each in given["keep"] if isinstance(each, kind)) or None
        for key, kind in (("keep", Pick), ("keep_people", int))
    }
    filler_options |= {"expressions": False} if given["no_expressions"] else {}
    settings = shared.make(Settings, given, filler=name, filler_options=filler_options)
    with nullcontext() if given["scene"] is None else Scene.open(given["scene"]) as scene:
        more = shared.given(given, "areas", "masks", "keep_masks", "objects", "only_people")
        where = where_in(scene, **chosen, **more, cover_held=given["cover_held"] or None)
        encoding, window, workers = (
            shared.make(Encoding, given, overwrite=False),
            shared.window_of(given),
            shared.workers_of(given),
        )
        options = shared.make(
            Options,
            given,
            hide=None,
            filler=None,
            where=where,
            settings=settings,
            encoding=encoding,
            window=window,
            workers=workers,
        )
        is_independent = options.filler_for(where, scene).independent
    parts = {*Wanted.of(where).parts}
    warnings = {
        "this filler can be partly reversed; choose --filler stand_in or solid": not is_independent,
        "parts of the head stay visible, and faces identify people; choose --hide head or person": parts
        and not parts >= {*GROUPS["head"]},
        "the scene says that some people stay visible": where.keeps_people
        and not (given["keep"] or given["only_people"]),
        "a mask that slips can show hands or clothes; watch the result": where.keep_masks,
        "voices identify speakers; omit --audio keep": encoding.audio == "keep",
        "tags may reveal place, time and device; omit --metadata keep": encoding.keeps_tags,
    }
    for text in (text for text, applies in warnings.items() if applies):
        say(f"motionveil: warning: {text}", error=True)
    return options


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


def _summarise(result: Result, *, preview: bool) -> None:
    frames = "1 image" if result.info.is_image else f"{result.num_frames} frame{'s' * (result.num_frames != 1)}"
    tell(f"{result.target}  ({frames} in {result.seconds:.1f} s)")
    if preview:
        paths = SidePaths.of(result.target)
        tell(f"{paths.preview} and {paths.sheet} also show the original: protect them like the original")
