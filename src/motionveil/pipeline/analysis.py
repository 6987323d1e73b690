"""Analysis of a source into a scene."""

import hashlib
import itertools
from collections.abc import Iterable, Iterator, Sequence
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass, replace
from importlib.metadata import version
from math import ceil
from pathlib import Path

from .._core.atomic_files import check_folder, check_replaceable, locked, move_into_place, remove
from .._core.concurrency import Stages
from .._core.errors import InputError, OptionError, OutputError
from .._core.types import Clip, Inset, Picture
from ..analysis.analyser import Analyser, refine
from ..analysis.bars import inset_of
from ..analysis.foreground import Footage
from ..analysis.keyframes import Frame
from ..analysis.sources import Annotated
from ..imaging import square_size
from ..rendering.selection import Where
from ..scene.exchange import read_tracks
from ..scene.scene import OBJECT, PERSON, grid_of
from ..scene.storage import Description, Scene
from ..selective.templates import TemplateLibrary
from ..settings import OF_RENDERING, Settings
from ..video import can_reread, file_of, images_in, images_matching, is_pattern, source_name
from .manifest import file_digest, plain
from .methods import Wanted, where_in
from .networks import Networks
from .rereading import frames_at
from .runner import OnProgress, Progress, Run, Window
from .stretches import Workers, record, record_side_by_side

UNFINISHED = ".unfinished"  # appended to the name of a scene until it is complete
_BARS = 0.02  # share of the time that the search for bars takes, if there are any
_REREADING = 0.08  # and the search for those who were lost


def analyse(
    source: str | Path | int,
    target: str | Path | None = None,
    *,
    hide: str | Sequence[str] | None = None,
    where: Where | None = None,
    settings: Settings | None = None,
    tracks: str | Path | None = None,
    library: TemplateLibrary | None = None,
    networks: Networks | None = None,
    window: Window | None = None,
    workers: Workers | None = None,
    overwrite: bool = False,
    on_progress: OnProgress | None = None,
) -> Scene:
    """Find and track the people in a video, and whatever else is to be hidden. Returns the open scene.

    Args:
        source: A video, an image, or a folder or sequence of images.
        target: The file to write, readable by its owner only. Until it is complete, it has the suffix .unfinished, and
            the same call continues it. None: a temporary scene, which is gone when it is closed.
        hide: What else to look for: plate, text, or your own templates.
        where: The same as a complete description, which may name `objects`.
        settings: How people are found.
        tracks: A file in the format MOT or COCO with more people.
        library: Templates to choose from. Default: the built-in ones and the user's.
        networks: Loaded networks.
        window: Which part of the source to read.
        workers: Analyse stretches of the video side by side.
        overwrite: Replace an existing target.
        on_progress: Called as the work advances.

    Raises:
        MotionveilError: If the source cannot be read, or the target cannot be written; the message names the fix.

    Example:
        ```
        with analyse("film.mp4", "film.scene") as scene:
            obfuscate_video("film.mp4", "heads.mp4", hide="head", scene=scene)
        ```
    """
    wanted = Wanted.of(where or where_in(None, hide=hide), library)
    if not can_reread(source):
        raise OptionError(f"{source_name(source)} can be read only once, so it cannot be analysed; record it first")
    wanted = replace(wanted, parts=wanted.parts or [PERSON])
    job = Analysis(source, wanted, settings or Settings(), window or Window(), None if tracks is None else Path(tracks))
    if target is None:
        return job.run(None, networks, workers, on_progress)
    _check_target(Path(target), source, overwrite=overwrite)
    with _unfinished(Path(target), overwrite=overwrite) as path:
        job.run(path, networks, workers, on_progress).close()
    return Scene.open(target)


@contextmanager
def _unfinished(target: Path, *, overwrite: bool) -> Iterator[Path]:
    """The path to write a scene to. It becomes the target at the end, and is kept if the analysis can be continued."""
    path = Path(f"{target}{UNFINISHED}")
    try:
        with locked(target, seconds=0), ExitStack() as stack:
            stack.callback(remove, target.with_name(f".{target.name}.lock"))
            try:
                yield path
            except InputError:  # it would fail again
                remove(path)
                raise
            move_into_place(path, target, overwrite=overwrite, private=True)
    except OSError as error:
        raise OutputError(f"{target} cannot be written ({error.strerror}); choose another folder") from error


def _check_target(target: Path, source: str | Path | int, *, overwrite: bool) -> None:
    path = file_of(source)
    for each in (target, Path(f"{target}{UNFINISHED}")):
        if each.exists() and (each.is_dir() or (path is not None and path.exists() and each.samefile(path))):
            raise OutputError(f"{each} is a folder, or the input itself; choose another name")
    check_replaceable(target, overwrite=overwrite)
    check_folder(target.absolute().parent)


@dataclass(frozen=True)
class Analysis:
    """All that determines a scene; see `analyse`."""

    source: str | Path | int
    wanted: Wanted
    settings: Settings
    window: Window
    tracks: Path | None = None

    def run(
        self, path: Path | None, networks: Networks | None, workers: Workers | None, on_progress: OnProgress | None
    ) -> Scene:
        """Analyse the source into the file of `Scene.begin`."""
        analyser = (networks or Networks()).analyser(self.wanted.labels, self.wanted.things, self.settings)
        with Run(self.source, self.window, planar=True, on_progress=on_progress) as run, ExitStack() as on_error:
            info = run.info
            if self.tracks is not None:
                if self.window.size is not None:
                    raise OptionError("the boxes of `tracks` are in pixels of the whole video; omit `size`")
                boxes = read_tracks(self.tracks, info.width, info.height, None if self.window.end else run.last_frame)
                first = ceil(info.start * info.frame_rate)
                annotated = Annotated({n - first: each for n, each in boxes.items()}, (info.height, info.width))
                analyser = replace(analyser, sources=[*analyser.sources, annotated])
            made_with = {name: value for name, value in vars(self.settings).items() if name not in OF_RENDERING}
            made_with |= {
                "window": self.window,
                "tracks": self.tracks and file_digest(self.tracks),
                "stretch": info.stretch,
                "version": version("motionveil"),
            }
            description = Description(
                film_digest(self.source),
                info.width,
                info.height,
                self.wanted.labels,
                plain(made_with),
                self._inset(run),
            )
            scene = on_error.enter_context(Scene.begin(description, path))
            with run.stages:
                if workers is not None and self.tracks is None and info.duration is not None and not info.is_image:
                    steps = record_side_by_side(
                        self.source, self.wanted, self.settings, self.window, info, scene, workers
                    )
                else:
                    steps = record(analyser.for_video(info), run.stages(run.reader), scene)
                for done in steps:
                    run.advance(round((1 - _REREADING) * done) - run.done)
            self._refine(scene, replace(analyser.for_video(info), inset=description.inset), run)
            run.source_file.check()
            on_error.pop_all()
        return scene

    def _refine(self, scene: Scene, analyser: Analyser, run: Run) -> None:
        """Complete a scene, and the progress."""
        count, start = next(scene.keyframes(backwards=True)).index + 1, run.done
        read, stages = itertools.count(1), Stages()

        def frames(times: Sequence[float]) -> Iterator[Frame | None]:
            for frame in stages(frames_at(times, self.source, self.window, analyser)):
                run.advance(start + (count - start) * next(read) // (2 * len(times)) - run.done)
                yield frame

        people = analyser.people if analyser.landmarks and count > 1 else None
        with stages:
            refine(scene, analyser.tuning, Footage(frames, people.turned_opinion) if people else None)
        run.advance(count - run.done)

    def _inset(self, run: Run) -> Inset | None:
        """The picture between black bars. This takes a pass of its own, which ends at the first frame without any."""
        if self.tracks is not None or run.info.is_spherical:  # they refer to whole frames
            return None

        def frames(clips: Iterable[Clip]) -> Iterator[Picture]:
            for clip in clips:
                yield from clip.frames
                run.share_progress(_BARS)(Progress(clip.start + len(clip), run.total, 0.0))

        with self.window.open(self.source, planar=True) as reader:
            return inset_of(frames(reader), grid_of(*square_size((run.info.height, run.info.width), run.info.stretch)))


def film_digest(source: str | Path | int) -> str | None:
    """The sha256 of a file, or of all images of a folder or sequence; None for other sources."""
    path = file_of(source)
    if is_pattern(source) or (path is not None and path.is_dir()):
        images = images_matching(str(source)) if is_pattern(source) else images_in(Path(str(source)))
        return hashlib.sha256(" ".join(str(file_digest(each)) for each in images).encode()).hexdigest()
    return None if path is None else file_digest(path)


def check_scene(scene: Scene, source: str | Path | int, wanted: Wanted) -> None:
    """Raise InputError if a scene is that of another video, and OptionError if it lacks something that is wanted."""
    if not can_reread(source) or scene.description.film != film_digest(source):
        raise InputError(f"{scene.name} is not the scene of {source_name(source)}; analyse this video first")
    if missing := wanted.missing_in(scene):
        name = "text" if missing[0] == "word" else missing[0].removeprefix(OBJECT)
        option = "--objects" if missing[0].startswith(OBJECT) else "--hide"
        raise OptionError(f"{scene.name} does not say where {name} is; analyse the video again with {option} {name}")
