"""Obfuscation of a source into a file."""

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, replace
from fractions import Fraction
from math import ceil
from pathlib import Path
from typing import Any

from .. import drawing, ops
from .._core.atomic_files import Transaction
from .._core.concurrency import fork
from .._core.errors import OptionError
from .._core.sections import SECTION
from .._core.types import Float32Array, UInt16Array, VideoInfo
from ..detection.template_transfer import draw_found
from ..detection.templates import TemplateLibrary
from ..fillers import Filler
from ..flow import DISFlow, FlowEstimator
from ..obfuscation.factory import Choice, Networks, assemble, choose_region, where_of
from ..obfuscation.obfuscators import Explained, Obfuscator, Selective, gpu_of, on_device, on_host
from ..obfuscation.presets import Preset
from ..outputs.output_paths import checked_side_paths
from ..outputs.preview import Preview
from ..outputs.run_manifest import make_record, recipe_of, settings_of, templated_in
from ..people import People
from ..regions import Doubt, Region, Where, doubt_messages, sideways
from ..video import Encoding, Target, VideoWriter, cover, source_name
from .runner import OnProgress, Run, Section, Window

_NEARLY_ALL = 0.95  # mean fraction of the frame above which nearly everything is covered; even close-ups cover less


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
        doubts: Moments to review; see `regions.Doubt`.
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
    library: TemplateLibrary | None = None,
    obfuscator: Obfuscator | None = None,
    networks: Networks | None = None,
    people: People | None = None,
    window: Window | None = None,
    encoding: Encoding | None = None,
    overwrite: bool = False,
    preview: bool = False,
    record: bool = False,
    seed: int | None = None,
    section: Section | None = None,
    on_progress: OnProgress | None = None,
    on_clip: Callable[[Explained], None] | None = None,
) -> Result:
    """Obfuscate a video, image, folder of images, camera or stream, and write the result to `target`.

    Args:
        source: Anything that `open_source` reads.
        target: File or folder. It appears when the result is complete.
        hide: Names of templates and groups. Default: 'person'.
        where: A complete description of the regions, instead of `hide`.
        preset: Settings of the method. Default: 'secure'.
        filler: What to replace pixels with, by its name in `FILLERS` or as an object. Default: the preset's.
        library: Templates to choose from. Default: those of `default_library`.
        obfuscator: Any method of your own, instead of all of the above.
        networks: The networks of a preset, loaded once for several videos, instead of `preset`.
        people: Detects people, instead of those networks; `KnownPeople` if they are known already.
        window: Which part of the source to read.
        encoding: How to encode the result.
        overwrite: Replace an existing target, like `Encoding.overwrite`.
        preview: Also write NAME.preview.* (input, opacity and output side by side) and NAME.sheet.png. Both show the
            original, and are readable only by their owner.
        record: Also write NAME.json with settings, versions and hashes, but never the seed.
        seed: Makes the output reproducible. For experiments only.
        section: Make only this section of the window, to be joined with the others by `join_sections`.
        on_progress: Called after each clip that is written.
        on_clip: Called with each clip that is written, and how it was made. `ops.to_host` turns its frames into arrays.

    Returns:
        The paths that were written, with notices and moments to review.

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
    if overwrite:
        encoding = replace(encoding, overwrite=True)
    sources = [source, *(where.all_masks if where else ())]
    beside = checked_side_paths(target, sources, overwrite=encoding.overwrite, preview=preview, record=record)
    described = (hide, where, preset, filler, library, seed, networks, people)
    if obfuscator is not None and any(setting is not None for setting in described):
        raise OptionError("give either an obfuscator, or what to hide and how, not both")
    # Fillers that are passed as objects may require arrays.
    planar = obfuscator is None and (filler is None or isinstance(filler, str))
    planar = planar and not Target.parse(target).has_full_colour(encoding)
    full_depth = encoding.colours == "keep"
    reading = Run(source, window, section=section, full_depth=full_depth, planar=planar, on_progress=on_progress)
    with reading as run, Transaction() as outputs:
        name, doubts, turns = source_name(source), list[Doubt](), list[int]()
        uses_templates, selected = False, set[int]()  # numbers of people
        if obfuscator is not None:
            method, recipe, choice = obfuscator, dict[str, Any](), Choice(())
        else:
            networks, where = networks or Networks(preset or "secure"), where_of(hide, where)
            uses_templates = where.needs_templates and not (where.inverse or networks.preset.covers_all)
            selected = {*where.keep_people, *where.only_people}
            method, choice = _selective(run, networks, people, window, where, filler, library, seed, doubts, turns)
            recipe = _recipe(networks.preset, filler, where, library) if record else {}
        if choice.missing:
            run.notices.add(
                f"{name}: {', '.join(choice.missing)} could not be found in the first frames and stays visible"
            )
        is_selective = isinstance(method, Selective)
        if full_depth and run.info.colours is not None and not is_selective:
            raise OptionError("methods that change whole frames write 8 bits: omit `colours`")
        side_by_side = None
        if beside.preview is not None:
            figures = isinstance(method, Selective) and method.draws_figures
            side_by_side = Preview(
                beside.preview, run.info, opacity=is_selective, figures=figures, doubts=doubts,
                overwrite=encoding.overwrite,
            )  # fmt: skip
            outputs.enter_context(side_by_side.writer)
        written = replace(encoding, repeatable=encoding.repeatable or seed is not None)
        audio_from = None if isinstance(source, int) else source
        writer = outputs.enter_context(VideoWriter(target, run.info, encoding=written, audio_from=audio_from))
        present, covered = set[int](), list[float]()
        with run.stages:
            try:
                for clip, deep in _clips(run, method):
                    for everybody in clip.original.people or ():
                        present.update(person.number for person in everybody)
                    writer.write(on_host(clip.obfuscated), deep)
                    if uses_templates:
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
            if section is None and (absent := sorted(selected - present)):
                raise OptionError(f"there is no person {absent[0]} in {name}; see who is there with: motionveil people")
            run.notices.add(*writer.notices, *(sideways(name, quarters) for quarters in dict.fromkeys(turns)))
            if covered and sum(covered) > _NEARLY_ALL * len(covered):
                run.notices.add(
                    f"{name}: nearly everything is covered, as what is hidden matches the whole picture; choose other "
                    "features or templates, and look at them with: motionveil saliency"
                )
            if section is None:
                run.notices.add(*doubt_messages(name, doubts))
            else:
                doubts = [doubt for doubt in doubts if doubt.time in section]
            seconds, finished = run.seconds, writer.finish()
            if side_by_side is not None and beside.preview is not None and beside.sheet is not None:
                side_by_side.writer.finish()
                outputs.add(beside.preview, side_by_side.writer.commit)
                sheet = side_by_side.contact_sheet()
                if choice.frames is not None:
                    sheet = drawing.stacked([draw_found(choice.found, choice.frames), sheet])
                png = drawing.encode_image(sheet, ".png")
                outputs.write(beside.sheet, png, overwrite=encoding.overwrite, private=True)  # it shows the original
            if beside.record is not None:
                digest = None
                if section is None:  # hash a long file once, not per section
                    digest, changed = run.source_file.digest(reopened=run.info.codec == "image")
                    run.notices.add(*filter(None, [changed]))
                templates = [template for region in templated_in(method) for template in region.templates]
                manifest = make_record(
                    source=source, digest=digest, target=target, output=finished,
                    templates={template.name: template.fingerprint for template in templates},
                    settings=settings_of(method, window, encoding) | recipe,
                    found=[each.as_record() for each in choice.found], num_frames=run.done,
                    seconds=round(seconds, 3), notices=run.notices, doubts=doubts,
                )  # fmt: skip
                outputs.write(beside.record, manifest, overwrite=encoding.overwrite)
            outputs.add(target, writer.commit)
            outputs.commit()
    return Result(target, run.info, run.done, seconds, tuple(run.notices), *beside, doubts=tuple(doubts))


def _clips(run: Run, method: Obfuscator) -> Iterator[tuple[Explained, UInt16Array | None]]:
    """Obfuscate the source of a run. Yields clips, and their frames with more than 8 bits if `colours` are kept."""
    clips = on_device(run.reader, gpu_of(method))
    if isinstance(method, Selective):
        made = method.explain(clips, stage=run.stages)
    else:
        originals, inputs = fork(run.stages(clips))
        pairs = zip(originals, method.stream(inputs), strict=True)
        made = (Explained(original, obfuscated.frames, obfuscated) for original, obfuscated in pairs)
    if run.section is not None:
        made = run.section.trimmed(made)
    for each in run.stages(made):
        deep = run.reader.set_aside.pop(each.original.start, None)
        if deep is not None and run.info.colours is not None:
            cover(deep, ops.to_host(each.filling), ops.to_host(each.opacity), run.info.colours)
        yield each, deep


def _selective(
    run: Run,
    networks: Networks,
    people: People | None,
    window: Window,
    where: Where,
    filler: str | Filler | None,
    library: TemplateLibrary | None,
    seed: int | None,
    doubts: list[Doubt],
    turns: list[int],
) -> tuple[Selective, Choice]:
    """Build the selective method for the source of a run. Returns it with its templates.

    During the run, moments to review are added to `doubts`, and detected rotations of the video, in clockwise quarter
    turns, to `turns`.
    """
    preset, section = networks.preset, SECTION
    if run.section is not None:
        seed, section = run.section.seed, run.section.length
    region, flow, choice = region_for(
        networks, run.info, where, library, frames=run.first_frames, whole=window.end is None, on_doubt=doubts.append,
        on_turned=turns.append, section=section,
    )  # fmt: skip

    def report(number: int, time: Fraction, box: Float32Array) -> None:
        left, top, right, bottom = (round(float(value)) for value in box)
        message = f"person {number} was found by {preset.detector} alone, at {float(time):.1f} s"
        doubts.append(Doubt(time, (left, top, right - left, bottom - top), message))

    people = people or networks.people(still=run.info.is_image, objects=where.needs_detector)
    people = people.for_video(section=section, on_found=report)
    method = assemble(
        preset, region, flow, filler=filler, seed=seed, section=section, frames=run.first_frames, people=people
    )
    return method, choice


def _recipe(
    preset: Preset, filler: str | Filler | None, where: Where, library: TemplateLibrary | None
) -> dict[str, Any]:
    """What a run manifest records about the selective method, see `recipe_of`."""
    if filler is not None and not isinstance(filler, str):  # an object cannot be recreated from a manifest
        return {"preset": preset.name}
    return recipe_of(preset if filler is None else preset.with_filler(filler), where, library)


def region_for(
    networks: Networks, info: VideoInfo, where: Where, library: TemplateLibrary | None, **options: Any
) -> tuple[Region, FlowEstimator, Choice]:
    """Return the region and the flow estimator for one source, and the templates that were chosen or found.

    options: those of `choose_region`.
    """
    # An image has no motion. The flow estimator is loaded first, as it may be missing, and finding templates is slow.
    flow = DISFlow() if info.is_image else networks.flow
    skip = ceil(info.start * info.frame_rate)
    region, choice = choose_region(where, networks, still=info.is_image, library=library, skip=skip, **options)
    return region, flow, choice
