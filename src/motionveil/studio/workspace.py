"""The videos of the studio. Each has a folder with its scene, its result, and a copy of it if it was uploaded."""

import json
import re
import secrets
import shutil
import threading
import time
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import CancelledError, ThreadPoolExecutor
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path
from typing import Any

from .._core.atomic_files import hidden_folder, move_into_place, read_small_text, remove, sweep, write_file
from .._core.errors import InputError, MotionveilError, OptionError, OutputError
from .._core.printable import printable
from .._core.types import VideoInfo
from ..pipeline.analysis import analyse
from ..pipeline.networks import Networks
from ..pipeline.obfuscation import obfuscate_video
from ..pipeline.runner import Progress
from ..scene.storage import Scene
from ..video import IMAGE_SUFFIXES, VIDEO_SUFFIXES, Encoding, probe, recognise

_SPARE = 500_000_000  # bytes of the disk that uploads leave free


class MissingError(MotionveilError):
    """A video or one of its files does not exist."""


@dataclass(eq=False)
class Video:
    """A video, and what is being done with it. task: its name, the share that is done, and the seconds left."""

    folder: Path
    name: str
    source: Path
    info: VideoInfo
    task: tuple[str, float, float | None] | None = None
    error: str | None = None
    is_cancelled: bool = False
    _scene: Scene | None = field(default=None, repr=False)

    @property
    def scene_path(self) -> Path:
        return self.folder / "film.scene"

    @property
    def result(self) -> Path:
        """It exists only while it has all edits of the scene."""
        return self.folder / f"result{'.png' if self.info.is_image else '.mp4'}"

    @property
    def scene(self) -> Scene:
        """Raises MissingError until the video is analysed."""
        if self._scene is None and not self.scene_path.exists():
            raise MissingError("the video is still being analysed; wait for it")
        self._scene = self._scene or Scene.open(self.scene_path)
        return self._scene

    def report(self, name: str, share: float, seconds_left: float | None = None) -> None:
        """Record the progress of a task. Raises CancelledError if it is to stop."""
        if self.is_cancelled:
            raise CancelledError
        self.task = name, share, seconds_left

    def message(self, error: Exception) -> str:
        """An error without paths of the workspace."""
        return str(error).replace(str(self.source), self.name).replace(str(self.folder), "")


class Workspace:
    """The videos in a folder. Those that are unchanged for `keep_days` are deleted, unless that is 0."""

    def __init__(self, folder: Path, keep_days: float) -> None:
        self.folder, self.networks, self.videos = folder, Networks(), dict[str, Video]()
        self.seed = secrets.randbits(63)  # so that previews and results agree; it is never stored
        self._queue, self._lock = ThreadPoolExecutor(1), threading.Lock()
        sweep(folder)
        for path in sorted(folder.glob("*/video.json"), key=lambda path: path.stat().st_mtime):
            if (
                keep_days
                and max(each.stat().st_mtime for each in path.parent.iterdir()) < time.time() - 86_400 * keep_days
            ):
                remove(path.parent)
            with suppress(MotionveilError, ValueError, LookupError, TypeError):  # it may hold the only copy of a video
                self._load(path.parent)

    def _load(self, folder: Path) -> Video:
        record = json.loads(read_small_text(folder / "video.json"))
        source = folder / record["source"]
        self.videos[folder.name] = Video(folder, record["name"], source, probe(source))
        return self.videos[folder.name]

    def find(self, identifier: str) -> Video:
        """Raises MissingError if there is no such video."""
        if identifier not in self.videos:
            raise MissingError("this video no longer exists; go back to the list")
        return self.videos[identifier]

    def add_paths(self, paths: Sequence[Path]) -> None:
        """Add files, and the videos in folders, without copying them. Raises InputError if a file is no video."""
        for path in (each.resolve() for each in paths):
            files = (
                sorted(each for each in path.iterdir() if each.is_file() and recognise(each) != "other")
                if path.is_dir()
                else [path]
            )
            for file in (each for each in files if all(each != video.source for video in self.videos.values())):
                with suppress(*[InputError] * path.is_dir()), self._new(file.name) as folder:
                    self._create(folder, file.name, file)

    @contextmanager
    def upload(self, name: str, size: int) -> Iterator[tuple[Path, Callable[[], Video]]]:
        """A path to write a file of so many bytes to, and a function that adds it. Raises OutputError without room."""
        if size > shutil.disk_usage(self.folder).free - _SPARE:
            raise OutputError(f"there is not enough disk space for {size / 1e6:.0f} MB; delete some videos here")
        suffix = Path(name).suffix.lower()
        stored = Path(f"film{suffix if suffix in VIDEO_SUFFIXES | IMAGE_SUFFIXES else '.mp4'}")
        with self._new(name) as folder:
            yield folder / stored, partial(self._create, folder, name, stored)

    @contextmanager
    def _new(self, name: str) -> Iterator[Path]:
        folder = hidden_folder(self.folder / "new")
        try:
            yield folder
        except InputError as error:
            raise InputError(
                re.sub(rf"{re.escape(str(folder))}\S*\w", lambda _: printable(name), str(error))
            ) from error
        finally:
            remove(folder)

    def _create(self, folder: Path, name: str, source: Path) -> Video:
        probe(folder / source)
        record = {"name": printable(re.split(r"[/\\]", name)[-1])[:120].strip() or "video", "source": str(source)}
        write_file(folder / "video.json", json.dumps(record).encode(), private=True)
        move_into_place(folder, target := self.folder / secrets.token_hex(8), overwrite=False, private=True)
        return self._load(target)

    def start(self, video: Video, name: str, work: Callable[[], object], *, at_once: bool = False) -> None:
        """Run a task in the background, after those of other videos unless `at_once`. Each has one at a time."""

        def run() -> None:
            try:
                video.report(name, 0)
                work()
            except CancelledError:
                pass
            except Exception as error:
                video.error = (
                    video.message(error) if isinstance(error, MotionveilError) else f"internal error ({error!r})"
                )
            finally:
                video.task = None

        with self._lock:
            if video.task is not None:
                raise OptionError("this video is busy; wait for it, or cancel that")
            video.task, video.error, video.is_cancelled = ("Waiting", 0, None), None, False
        threading.Thread(target=run, daemon=True).start() if at_once else self._queue.submit(run)

    def analyse(self, video: Video) -> None:
        """Find people and text, unless that was done. An interrupted analysis continues."""
        if not video.scene_path.exists():
            options: dict[str, Any] = {"networks": self.networks, "on_progress": _reporter(video, "Finding people")}
            analyse(video.source, video.scene_path, hide="person,text", **options).close()

    def render(self, video: Video, *, audio: bool) -> None:
        """Create the result, as `motionveil obfuscate --scene` does."""
        self.analyse(video)
        options = {"encoding": Encoding(audio="keep" if audio else "drop", overwrite=True), "seed": self.seed}
        obfuscate_video(
            video.source, video.result, scene=video.scene, on_progress=_reporter(video, "Creating the video"), **options
        )

    def delete(self, video: Video) -> None:
        """Delete the folder of a video, after its task has stopped."""
        video.is_cancelled = True
        while video.task is not None and video.task[0] != "Waiting":
            time.sleep(0.05)
        self.videos.pop(video.folder.name, None)
        remove(video.folder)

    def close(self) -> None:
        """Stop all tasks."""
        for video in self.videos.values():
            video.is_cancelled = True
        self._queue.shutdown(cancel_futures=True)


def _reporter(video: Video, name: str) -> Callable[[Progress], None]:
    return lambda progress: video.report(name, min(1, progress.done / (progress.total or 1e9)), progress.seconds_left)
