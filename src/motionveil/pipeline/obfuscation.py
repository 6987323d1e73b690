"""Obfuscation of a source into a file."""

import hashlib
import json
import secrets
from collections.abc import Iterator, Sequence
from contextlib import ExitStack
from dataclasses import dataclass, field, replace
from functools import cached_property
from importlib.metadata import version
from itertools import takewhile
from math import ceil
from pathlib import Path
from typing import Any

import numpy as np

from .._core.atomic_files import Transaction
from .._core.concurrency import fork
from .._core.errors import OptionError
from .._core.types import Filler, VideoInfo
from .._core.workers import Workers, connected
from ..rendering.compositor import Compositor, Explained, Obfuscator
from ..rendering.mask_video import MaskVideo
from ..rendering.selection import Where
from ..scene.scene import Doubt
from ..scene.storage import Scene
from ..selective.templates import TemplateLibrary
from ..settings import Settings
from ..video import Encoding, Target, VideoWriter, can_reread, check_target, cover, source_name
from .analysis import Analysis, check_scene
from .manifest import SidePaths, file_digest, make_manifest, plain
from .methods import Wanted, build_obfuscator, check_keep_masks, filler_for, where_in
from .networks import Networks
from .preview import Preview
from .runner import OnProgress, Run, Window
from .segments import Segments, seams_of

_ANALYSIS = 0.75  # the share of the progress bar that the first of two passes takes
_LISTED = 5  # moments to check in a message


@dataclass(frozen=True)
class Result:
    """The result of `obfuscate_video`.

    Attributes:
        target: The path of the output.
        info: Properties of the source.
        num_frames: The number of frames written.
        seconds: The duration of the run.
        notices: Messages for the user. Each was also issued as a warning.
        doubts: Moments to check, the most important first.
    """

    target: Path
    info: VideoInfo
    num_frames: int
    seconds: float
    notices: tuple[str, ...] = ()
    doubts: tuple[Doubt, ...] = ()


@dataclass(frozen=True, kw_only=True)
class Options:
    """The keyword arguments of `obfuscate_video` and `run_batch`.

    Attributes:
        hide: Names of templates and groups. Default: what is chosen in the scene, or ``person``.
        where: A complete description of what to hide, instead of `hide`.
        settings: How people are found, and what replaces them.
        filler: A name in `FILLERS`, or a filler of your own, instead of that of `settings`.
        scene: The result of `analyse` for this source, or its file. Then no network runs.
        library: Templates to choose from. Default: the built-in ones and the user's.
        obfuscator: A whole method, such as `selective_method`, instead of all of the above.
        networks: Networks that are loaded already.
        window: Which part of the source to read.
        encoding: How to encode the result.
        workers: Analyse and render parts of the video side by side.
        overwrite: Replace an existing target.
        preview: Also write NAME.preview.* and NAME.sheet.png. Both show the original.
        record: Also write NAME.json with settings, versions and hashes, but never the seed.
        seed: Makes the output reproducible. For experiments only.
    """

    hide: str | Sequence[str] | None = None
    where: Where | None = None
    settings: Settings = field(default_factory=Settings)
    filler: str | Filler | None = None
    scene: str | Path | Scene | None = field(default=None, repr=False)
    library: TemplateLibrary | None = field(default=None, repr=False)
    obfuscator: Obfuscator | None = None
    networks: Networks | None = field(default=None, repr=False)
    window: Window = field(default_factory=Window)
    encoding: Encoding = field(default_factory=Encoding)
    workers: Workers | None = field(default=None, repr=False)
    overwrite: bool = False
    preview: bool = False
    record: bool = field(default=False, repr=False)
    seed: int | None = field(default=None, repr=False)

    def __post_init__(self) -> None:
        if self.where is not None and self.hide is not None:
            raise OptionError("give either hide or where, which includes the names to hide")
        if self.obfuscator is not None and any(
            each is not None for each in (self.hide, self.where, self.filler, self.scene)
        ):
            raise OptionError("give either an obfuscator, or what to hide and how, not both")

    @cached_property
    def loaded(self) -> Networks:
        """The networks, which are kept for all videos with these options."""
        return self.networks or Networks()

    @property
    def files(self) -> list[Path]:
        """The masks and the scene that are read."""
        scene = [self.scene] if isinstance(self.scene, str | Path) else []
        return [Path(each) for each in (*((*self.where.masks, *self.where.keep_masks) if self.where else ()), *scene)]

    def digest(self) -> str | None:
        """The sha256 of all that determines a result, except for the source and the seed; None if that is unknown."""
        files = [file_digest(path) for path in self.files]
        is_opaque = (
            self.obfuscator is not None or isinstance(self.scene, Scene) or not isinstance(self.filler, str | None)
        )
        if is_opaque or None in files:
            return None
        labels = Wanted.of(self.where or where_in(None, hide=self.hide), self.library).labels
        everything = [plain(self), labels, files, self.seed is None, version("motionveil")]
        return hashlib.sha256(json.dumps(everything).encode()).hexdigest()

    def filler_for(self, where: Where, scene: Scene | None) -> Filler:
        """The filler. Raises OptionError for an unknown name or option."""
        if not isinstance(self.filler, str | None):
            return self.filler
        return filler_for(replace(self.settings, filler=self.filler or self.settings.filler), where, scene, self.seed)


def obfuscate_video(
    source: str | Path | int, target: str | Path, *, on_progress: OnProgress | None = None, **options: Any
) -> Result:
    """Obfuscate a video, image, folder of images, camera or stream.

    Files are analysed first, and then rendered. Cameras, streams and pipes are analysed a second ahead; an interrupt
    ends them, and keeps what was recorded. The source is never modified.

    Args:
        source: Anything that `open_source` reads.
        target: A file or folder. It appears when the result is complete.
        on_progress: Called as the work advances, through both passes.
        options: See `Options`.

    Raises:
        MotionveilError: If the run is not possible; the message names the fix. Nothing is written.

    Example:
        ```
        obfuscate_video("film.mp4", "veiled.mp4", hide=["head", "hand"])
        ```
    """
    return obfuscate_with(Options(**options), source, Path(target), on_progress)


def obfuscate_with(options: Options, source: str | Path | int, target: Path, on_progress: OnProgress | None) -> Result:
    """See `obfuscate_video`."""
    overwrite, beside = options.overwrite or options.encoding.overwrite, SidePaths.of(target)
    encoding = replace(
        options.encoding, overwrite=overwrite, repeatable=options.encoding.repeatable or options.seed is not None
    )
    for path in (target, *beside[:2] * options.preview, *beside[2:] * options.record):
        check_target(path, [source, *options.files], overwrite)
    # Methods and fillers of others may need arrays.
    is_ours = options.obfuscator is None and isinstance(options.filler, str | None)
    planar, is_deep = is_ours and not Target.parse(target).has_full_colour(encoding), encoding.colours == "keep"
    with (
        Run(source, options.window, full_depth=is_deep, planar=planar, on_progress=on_progress) as run,
        Transaction() as outputs,
    ):
        # The writer comes first, so that it refuses its settings before any slow work.
        audio_from = None if isinstance(source, int) else source
        writer = outputs.enter_context(VideoWriter(target, run.info, encoding=encoding, audio_from=audio_from))
        outputs.enter_context(connected(options.workers))  # once for both passes
        if options.obfuscator:
            method, doubts, seams = options.obfuscator, [], []
        else:
            wanted, scene = _scene(options, source, run, outputs)
            method = _method(options, source, wanted, scene, run.info, outputs)
            doubts = [] if scene is None or wanted.where.whole_frame else [*_doubts(scene, wanted.where, run.info)]
            is_shared = (
                options.workers and is_ours and not options.preview and Target.parse(target).takes_segments(encoding)
            )
            seams = seams_of(scene, wanted.where, options.window, run.info) if scene and is_shared else []
        preview = Preview(beside, run.info, doubts, outputs, overwrite=overwrite) if options.preview else None
        if seams and scene and options.workers:
            # Workers share a seed, so that figures keep their clothes.
            seeded = replace(options, seed=secrets.randbits(128)) if options.seed is None else options
            filler = seeded.filler_for(wanted.where, scene)
            segments = Segments(source, wanted, filler, options.settings, options.window, run.info, target, encoding)
            segments.write(scene, seams, options.workers, run, writer)
        else:
            _write(run, method, writer, preview)
        run.notices.add(*writer.notices, *_notices(source_name(source), run.info, encoding, doubts))
        seconds, finished = run.seconds, writer.finish()
        if preview is not None:
            preview.finish()
        if options.record:
            digest, changed = run.source_file.digest(reopened=run.info.codec == "image")
            run.notices.add(*filter(None, [changed]))
            entries: dict[str, Any] = {
                "settings": options,
                "settings_sha256": options.digest(),
                "has_seed": options.seed is not None,
            }
            entries |= {"num_frames": run.done, "seconds": round(seconds, 3), "notices": run.notices, "doubts": doubts}
            outputs.write(
                beside.manifest, make_manifest(source, digest, target, finished, **entries), overwrite=overwrite
            )
        outputs.add(target, writer.commit)
        outputs.commit()
    return Result(target, run.info, run.done, seconds, tuple(run.notices), tuple(doubts))


def _scene(options: Options, source: str | Path | int, run: Run, stack: ExitStack) -> tuple[Wanted, Scene | None]:
    """What to find in a source, and the scene that is given, or else that of a first pass if there can be one."""
    scene, window = options.scene, options.window
    scene = stack.enter_context(Scene.open(scene)) if isinstance(scene, str | Path) else scene
    wanted = Wanted.of(options.where or where_in(scene, hide=options.hide), options.library)
    check_keep_masks(wanted, options.filler_for(wanted.where, scene))  # refuses options before any slow work
    for path in (*wanted.where.masks, *wanted.where.keep_masks):
        mask = MaskVideo(path)  # likewise
        if path in wanted.where.keep_masks:
            mask.check_shape(run.info.height, run.info.width)
    if wanted.where.keep_masks and window.frame_rate is not None:
        raise OptionError("masks of objects are matched frame by frame; omit `frame_rate`")
    if scene is not None:
        check_scene(scene, source, wanted)
    elif wanted.labels and can_reread(source) and run.reader.rereadable:
        analysis = Analysis(source, wanted, options.settings, window)
        scene = stack.enter_context(analysis.run(None, options.loaded, options.workers, run.share_progress(_ANALYSIS)))
    if scene is not None:
        run.source_file.check()  # a scene must not be applied to a file that has replaced its own
    return wanted, scene


def _method(
    options: Options, source: str | Path | int, wanted: Wanted, scene: Scene | None, info: VideoInfo, stack: ExitStack
) -> Obfuscator:
    return build_obfuscator(
        wanted,
        options.filler_for(wanted.where, scene),
        options.settings,
        scene=scene,
        networks=options.loaded,
        info=info,
        skip=_frames_before(source, options.window, info) if wanted.where.masks or wanted.where.keep_masks else 0,
        is_whole=options.window.end is None,
        reread=lambda: iter(stack.enter_context(options.window.open(source, planar=True))),
    )


def _frames_before(source: str | Path | int, window: Window, info: VideoInfo) -> int:
    """The number of frames before a window. They are counted where possible, as a frame rate can vary."""
    if not (window.start and can_reread(source)):
        return ceil(info.start * info.frame_rate)
    with window.open(source) as part, replace(window, start=None).open(source, planar=True) as whole:
        first = next(iter(part)).pts[0]
        return sum(1 for _ in takewhile(first.__gt__, (time for clip in whole for time in clip.pts)))


def _write(run: Run, method: Obfuscator, writer: VideoWriter, preview: Preview | None) -> None:
    """Obfuscate and write all frames."""
    colours = run.info.colours if run.reader.options.full_depth else None
    if colours is not None and not isinstance(method, Compositor):
        raise OptionError("methods that change whole frames write 8 bits: omit `colours`")
    with run.stages:
        if isinstance(method, Compositor):
            made = method.explain(run.reader, run.stages)
        else:
            originals, inputs = fork(run.stages(run.reader))
            made = (Explained(one, two.frames, two) for one, two in zip(originals, method.stream(inputs), strict=True))
        try:
            for clip in run.stages(made):
                deep = run.reader.set_aside.pop(clip.original.start, None)
                if deep is not None and colours is not None and clip.original.opacity is not None:
                    cover(deep, np.asarray(clip.filling), clip.original.opacity, colours)
                writer.write(clip.obfuscated, deep)
                if preview is not None:
                    preview.write(clip)
                run.advance(len(clip.obfuscated))
        except KeyboardInterrupt:  # ends the recording of a camera or stream, which is kept
            if not run.info.is_live or not run.done:
                raise
    # The reader has issued its notices as warnings already.
    run.notices += [text for text in run.reader.notices if text not in run.notices]


def _doubts(scene: Scene, where: Where, info: VideoInfo) -> Iterator[Doubt]:
    """The moments to check in the part of the source that is read, except those of people who stay visible."""
    shown = scene.tracks.keys() - {*where.only_people} if where.only_people else where.keep_people
    x, y = info.width / scene.description.width, info.height / scene.description.height
    for doubt in scene.doubts:
        if doubt.number not in shown and info.start <= doubt.time <= (info.duration or doubt.time):
            left, top, width, height = doubt.box
            yield replace(doubt, box=(round(left * x), round(top * y), round(width * x), round(height * y)))


def _notices(name: str, info: VideoInfo, encoding: Encoding, doubts: Sequence[Doubt]) -> Iterator[str]:
    if info.has_audio and encoding.audio == "drop":
        yield f"{name}: the sound is dropped, as voices identify people; keep it with --audio keep"
    if doubts:
        moments = ", ".join(f"{doubt.time:.1f} s ({doubt.message})" for doubt in doubts[:_LISTED])
        more = f" and {len(doubts) - _LISTED} more moments" if len(doubts) > _LISTED else ""
        yield f"{name}: check the result around {moments}{more}"
