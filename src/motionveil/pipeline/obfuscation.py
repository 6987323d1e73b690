"""Obfuscation of a source into a file."""

from collections.abc import Callable, Collection, Iterator, Sequence
from contextlib import ExitStack
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any

from .. import drawing, ops
from .._core.atomic_files import Transaction
from .._core.concurrency import fork
from .._core.errors import OptionError
from .._core.types import UInt16Array, VideoInfo
from ..fillers import Filler
from ..obfuscation.methods import Wanted, build_obfuscator, where_of
from ..obfuscation.networks import Networks
from ..obfuscation.obfuscators import Explained, Obfuscator, Selective
from ..obfuscation.presets import Preset
from ..outputs.output_paths import SidePaths, checked_side_paths
from ..outputs.preview import Preview
from ..outputs.run_manifest import make_record, recipe_of, settings_of
from ..rendering.areas import MovingShape
from ..rendering.selection import Where
from ..scene.scene import Doubt
from ..scene.storage import Scene
from ..selective.template_transfer import Choice, draw_found
from ..selective.templates import Template, TemplateLibrary, built_in_library
from ..video import Encoding, Target, VideoWriter, can_reread, cover, source_name
from .analysis import analysed, check_scene
from .runner import OnProgress, Run, Window

_NEARLY_ALL = 0.95  # mean fraction of the frame above which nearly everything is covered; even close-ups cover less
_ANALYSIS = 0.8  # the share of the progress bar that the first of two passes takes
_LISTED = 5  # moments to check in a message


@dataclass(frozen=True)
class Result:
    """The result of `obfuscate_video`.

    `preview`, `sheet` and `record` are None unless they were requested.

    Attributes:
        target: The path of the output.
        info: Properties of the source.
        num_frames: Number of frames written.
        seconds: Duration of the run.
        notices: Messages for the user, for instance that the source was truncated. Each was also issued as a warning.
        preview: The path of the side-by-side preview.
        sheet: The path of the contact sheet.
        record: The path of the run manifest.
        doubts: Moments to check, the most important first.
    """

    target: Path
    info: VideoInfo
    num_frames: int
    seconds: float
    notices: tuple[str, ...] = ()
    preview: Path | None = None
    sheet: Path | None = None
    record: Path | None = None
    doubts: tuple[Doubt, ...] = ()


def obfuscate_video(
    source: str | Path | int,
    target: str | Path,
    *,
    hide: str | Sequence[str] | None = None,
    where: Where | None = None,
    preset: str | Preset | None = None,
    filler: str | Filler | None = None,
    scene: str | Path | Scene | None = None,
    library: TemplateLibrary | None = None,
    obfuscator: Obfuscator | None = None,
    networks: Networks | None = None,
    window: Window | None = None,
    encoding: Encoding | None = None,
    overwrite: bool = False,
    preview: bool = False,
    record: bool = False,
    seed: int | None = None,
    on_progress: OnProgress | None = None,
    on_clip: Callable[[Explained], None] | None = None,
) -> Result:
    """Obfuscate a video, image, folder of images, camera or stream, and write the result to `target`.

    Files are read twice, to analyse and to render them. Cameras, streams and pipes are analysed a second ahead.

    Args:
        source: Anything that `open_source` reads.
        target: File or folder. It appears when the result is complete.
        hide: Names of templates and groups. Default: 'person'.
        where: A complete description of the regions, instead of `hide`.
        preset: Settings of the method. Default: 'secure'.
        filler: What to replace pixels with, by its name in `FILLERS` or as an object. Default: the preset's.
        scene: The result of `analyse` for this source, or its file. Then no network runs.
        library: Templates to choose from. Default: those of `default_library`.
        obfuscator: Any method of your own, instead of all of the above.
        networks: The networks of a preset, loaded once for several videos, instead of `preset`.
        window: Which part of the source to read.
        encoding: How to encode the result.
        overwrite: Replace an existing target, like `Encoding.overwrite`.
        preview: Also write NAME.preview.* (input, opacity and output side by side) and NAME.sheet.png. Both show the
            original, and are readable only by their owner.
        record: Also write NAME.json with settings, versions and hashes, but never the seed.
        seed: Makes the output reproducible. For experiments only.
        on_progress: Called as the work advances, through both passes.
        on_clip: Called with each clip that is written, and how it was made. `ops.to_host` turns its frames into arrays.

    Returns:
        The paths that were written, with notices and moments to check.

    Raises:
        MotionveilError: If the run is not possible; the message names the fix. Nothing is written.

    An interrupt stops a camera or stream, and keeps what was recorded; in all other cases nothing is written. The
    source is never modified.

    Example:
        ```
        result = obfuscate_video("film.mp4", "veiled.mp4", hide="face")
        fps = result.num_frames / result.seconds
        ```
    """
    target, window, encoding = Path(target), window or Window(), encoding or Encoding()
    encoding = replace(encoding, overwrite=encoding.overwrite or overwrite)
    inputs = [source, *(where.all_masks if where else ()), *([scene] if isinstance(scene, str | Path) else ())]
    beside = checked_side_paths(target, inputs, overwrite=encoding.overwrite, preview=preview, record=record)
    described = (hide, where, preset, filler, scene, library, seed, networks)
    if obfuscator is not None and any(setting is not None for setting in described):
        raise OptionError("give either an obfuscator, or what to hide and how, not both")
    if preset is not None and networks is not None:
        raise OptionError("give either a preset, or networks, which have their own")
    # Fillers that are passed as objects may require arrays.
    planar = obfuscator is None and (filler is None or isinstance(filler, str))
    planar = planar and not Target.parse(target).has_full_colour(encoding)
    reading = Run(source, window, full_depth=encoding.colours == "keep", planar=planar, on_progress=on_progress)
    with reading as run, Transaction() as outputs:
        # The writer comes first, so that it refuses its settings before any slow work.
        written = replace(encoding, repeatable=encoding.repeatable or seed is not None)
        audio_from = None if isinstance(source, int) else source
        writer = outputs.enter_context(VideoWriter(target, run.info, encoding=written, audio_from=audio_from))
        recipe, doubts, used = dict[str, Any](), list[Doubt](), list[Template]()
        if obfuscator is None:
            networks, where = networks or Networks(preset or "secure"), where_of(hide, where)
            wanted = Wanted.of(where, networks.preset, library)
            used = [*map(built_in_library().__getitem__, wanted.parts), *wanted.things]
            known = _scene_for(run, source, window, scene, wanted, networks, outputs)
            obfuscator = build_obfuscator(
                where=where,
                filler=filler,
                scene=known,
                library=library,
                networks=networks,
                seed=seed,
                info=run.info,
                is_whole=window.end is None,
                reread=lambda: iter(outputs.enter_context(window.open(source, planar=True))),
                frames=run.first_frames,
            )
            recipe, doubts = _recipe(networks.preset, filler, where, library), _doubts(known, where, run.info)
        side_by_side = _write(run, obfuscator, writer, beside, doubts, outputs, on_clip, overwrite=encoding.overwrite)
        run.notices.add(*writer.notices, *_notices(source_name(source), run.info, encoding, doubts))
        seconds, finished = run.seconds, writer.finish()
        choice = obfuscator.choice if isinstance(obfuscator, Selective) else Choice(())
        if choice.missing:
            missing = ", ".join(choice.missing)
            run.notices.add(
                f"{source_name(source)}: {missing} could not be found in the first frames and stays visible"
            )
        if side_by_side is not None:
            _finish_preview(side_by_side, beside, choice, outputs, overwrite=encoding.overwrite)
        if beside.record is not None:
            digest, changed = run.source_file.digest(reopened=run.info.codec == "image")
            run.notices.add(*filter(None, [changed]))
            manifest = make_record(
                source=source, digest=digest, target=target, output=finished,
                templates={template.name: template.fingerprint for template in (*choice.templates, *used)},
                settings=settings_of(obfuscator, window, encoding) | recipe,
                found=[each.as_record() for each in choice.found], num_frames=run.done,
                seconds=round(seconds, 3), notices=run.notices, doubts=doubts,
            )  # fmt: skip
            outputs.write(beside.record, manifest, overwrite=encoding.overwrite)
        outputs.add(target, writer.commit)
        outputs.commit()
    return Result(target, run.info, run.done, seconds, tuple(run.notices), *beside, doubts=tuple(doubts))


def _scene_for(
    run: Run,
    source: str | Path | int,
    window: Window,
    given: str | Path | Scene | None,
    wanted: Wanted,
    networks: Networks,
    stack: ExitStack,
) -> Scene | None:
    """The given scene, or a temporary one from a first pass; None if none is needed, or the source is read once."""
    if given is not None:
        scene = given if isinstance(given, Scene) else stack.enter_context(Scene.open(given))
        check_scene(scene, source, wanted)
    elif wanted.labels and can_reread(source) and run.reader.rereadable:
        on_progress = run.share_progress(_ANALYSIS)
        scene = stack.enter_context(analysed(source, None, wanted, networks.preset, networks, window, on_progress))
    else:
        return None
    run.source_file.check()  # a scene must not be applied to a file that has replaced its own
    return scene


def _write(
    run: Run,
    method: Obfuscator,
    writer: VideoWriter,
    beside: SidePaths,
    doubts: Sequence[Doubt],
    outputs: Transaction,
    on_clip: Callable[[Explained], None] | None,
    *,
    overwrite: bool,
) -> Preview | None:
    """Obfuscate and write all frames. Returns the preview, if `beside` names one."""
    selective = method if isinstance(method, Selective) else None
    if run.reader.options.full_depth and run.info.colours is not None and selective is None:
        raise OptionError("methods that change whole frames write 8 bits: omit `colours`")
    side_by_side, covered = None, list[float]()
    if beside.preview is not None:
        figures = selective is not None and selective.draws_figures
        side_by_side = Preview(
            beside.preview, run.info, opacity=selective is not None, figures=figures, doubts=doubts, overwrite=overwrite
        )
        outputs.enter_context(side_by_side.writer)
    with run.stages:
        try:
            for clip, deep in _clips(run, method):
                writer.write(clip.obfuscated, deep)
                if selective is not None and selective.choice.templates and not selective.draws_figures:
                    covered.append(float((ops.to_host(clip.opacity[:, ::8, ::8]) >= 0.5).mean()))
                if side_by_side is not None:
                    side_by_side.write(clip)
                if on_clip is not None:
                    on_clip(clip)
                run.advance(len(clip.obfuscated))
        except KeyboardInterrupt:  # ends the recording of a camera or stream, which is kept
            if not run.info.is_live or not run.done:
                raise
    # The reader has issued its notices as warnings already.
    run.notices += [text for text in run.reader.notices if text not in run.notices]
    if covered and sum(covered) > _NEARLY_ALL * len(covered):
        run.notices.add(
            f"{run.reader.name}: nearly everything is covered, as what is hidden matches the whole picture; choose "
            "other features or templates, and look at them with: motionveil saliency"
        )
    return side_by_side


def _finish_preview(
    preview: Preview, beside: SidePaths, choice: Choice, outputs: Transaction, *, overwrite: bool
) -> None:
    assert beside.preview is not None
    assert beside.sheet is not None
    preview.writer.finish()
    outputs.add(beside.preview, preview.writer.commit)
    sheet = preview.contact_sheet()
    if choice.frames is not None:
        sheet = drawing.stacked([draw_found(choice.found, choice.frames), sheet])
    outputs.write(beside.sheet, drawing.encode_image(sheet, ".png"), overwrite=overwrite, private=True)


def _clips(run: Run, method: Obfuscator) -> Iterator[tuple[Explained, UInt16Array | None]]:
    """Obfuscate the source of a run. Yields clips, and their frames with more than 8 bits if `colours` are kept."""
    if isinstance(method, Selective):
        made = method.explain(run.reader, stage=run.stages)
    else:
        originals, inputs = fork(run.stages(run.reader))
        pairs = zip(originals, method.stream(inputs), strict=True)
        made = (Explained(original, obfuscated.frames, obfuscated) for original, obfuscated in pairs)
    for each in run.stages(made):
        deep = run.reader.set_aside.pop(each.original.start, None)
        if deep is not None and run.info.colours is not None:
            cover(deep, ops.to_host(each.filling), ops.to_host(each.opacity), run.info.colours)
        yield each, deep


def _doubts(scene: Scene | None, where: Where, info: VideoInfo) -> list[Doubt]:
    """The moments to check in the part of the source that is read, except those of people who stay visible."""
    doubts = [each for area in where.areas if isinstance(area, MovingShape) for each in area.as_doubts()]
    if scene is None or where.whole_frame:
        return doubts
    shown: Collection[int] = scene.tracks.keys() - {*where.only_people} if where.only_people else where.keep_people
    x, y = info.width / scene.description.width, info.height / scene.description.height
    for doubt in scene.doubts:
        if doubt.number not in shown and info.start <= doubt.time <= (info.duration or doubt.time):
            left, top, width, height = doubt.box
            doubts.append(replace(doubt, box=(round(left * x), round(top * y), round(width * x), round(height * y))))
    return doubts


def _notices(name: str, info: VideoInfo, encoding: Encoding, doubts: Sequence[Doubt]) -> Iterator[str]:
    if info.has_audio and encoding.audio == "drop":
        yield f"{name}: the sound is dropped, as voices identify people; keep it with --audio keep"
    if doubts:
        moments = ", ".join(f"{doubt.time:.1f} s ({doubt.message})" for doubt in doubts[:_LISTED])
        more = f" and {len(doubts) - _LISTED} more moments" if len(doubts) > _LISTED else ""
        yield f"{name}: check the result around {moments}{more}"


def _recipe(
    preset: Preset, filler: str | Filler | None, where: Where, library: TemplateLibrary | None
) -> dict[str, Any]:
    """What a run manifest records about the selective method, see `recipe_of`."""
    if filler is not None and not isinstance(filler, str):  # an object cannot be recreated from a manifest
        return {"preset": preset.name}
    return recipe_of(preset if filler is None else preset.with_filler(filler), where, library)
