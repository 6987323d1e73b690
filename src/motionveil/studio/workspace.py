"""Projects (a video with its settings, runs and reviews) and their storage on disk."""

from __future__ import annotations

import json
import os
import re
import secrets
import shutil
import threading
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import asdict, dataclass, field, replace
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any, Literal

import platformdirs

from .._core.atomic_files import hidden_folder, locked, move_into_place, read_small_text, remove, sweep, write_file
from .._core.errors import InputError, MotionveilError, OptionError, OutputError
from .._core.printable import printable
from ..pipeline.settings_file import PROJECT_FORMAT, Settings
from ..video import IMAGE_SUFFIXES, VIDEO_SUFFIXES, probe, recognise, source_name

PROJECT_FILE = "project.json"
_SPARE = 500_000_000  # disk space to keep free, in bytes
WorkState = Literal["waiting", "running", "done", "failed", "cancelled"]


@dataclass(frozen=True)
class Film:
    """The source of a project, a video or an image."""

    name: str  # to display; never used as a path
    stored: str | None  # file name in the folder of the project, for uploads
    path: str | None  # path of a local video, which is not copied
    size: int  # bytes
    width: int
    height: int
    frame_rate: float
    seconds: float | None  # None if unknown
    is_image: bool
    has_audio: bool

    @classmethod
    def read(cls, path: Path, *, name: str, size: int, is_upload: bool) -> Film:
        """Describe a file or a folder of images. Raises InputError if it is not a video or image."""
        info = probe(path)
        if info.is_live:
            raise InputError(f"{name} is a camera or stream; the studio opens files only")
        seconds = None if info.duration is None else float(info.duration)
        if seconds is None and info.num_frames is not None and not info.is_image:
            seconds = info.num_frames / float(info.frame_rate)
        stored, local = (path.name, None) if is_upload else (None, str(path))
        return cls(
            name, stored, local, size, info.width, info.height, float(info.frame_rate), seconds, info.is_image,
            info.has_audio,
        )  # fmt: skip


@dataclass(frozen=True)
class Moment:
    """A moment to review, see `Doubt`."""

    time: float  # seconds
    box: tuple[int, int, int, int]  # left, top, width, height
    person: int | None = None  # the number of the person concerned, if known


class _Work:
    state: WorkState

    @property
    def is_over(self) -> bool:
        """Whether it has ended, successfully or not."""
        return self.state not in ("waiting", "running")


@dataclass(frozen=True)
class RunAudit(_Work):
    """The audit of a result."""

    state: WorkState
    level: str | None = None  # verdict level, see `audit.Audit`
    headline: str | None = None
    coverage: Sequence[
        Mapping[str, Any]
    ] = ()  # name of each attribute, mean and minimum fraction replaced, and its time
    error: str | None = None


@dataclass(frozen=True)
class FilmRun(_Work):
    """A run, which creates a result."""

    id: str
    state: WorkState
    created: str
    settings: Settings  # snapshot of the project's settings at the start
    with_preview: bool = False
    finished: str | None = None
    output: str | None = None  # file name in the folder of the run
    frames: int = 0
    seconds: float = 0.0
    notices: Sequence[str] = ()
    moments: Sequence[Moment] = ()
    audit: RunAudit | None = None
    error: str | None = None


@dataclass(frozen=True)
class Mark:
    """A reviewer's decision on a moment."""

    run: str
    moment: int  # its index in the run
    time: float
    mark: Literal["fine", "fixed"]
    who: str
    when: str


@dataclass(frozen=True)
class Project:
    """A project."""

    id: str
    created: str
    changed: str
    film: Film
    settings: Settings = field(default_factory=Settings)
    runs: Sequence[FilmRun] = ()
    marks: Sequence[Mark] = ()
    revision: int = 0  # incremented on each settings change
    people: Literal["unknown", "found", "failed"] = "unknown"  # whether its people have been detected, see `cast`

    @property
    def version(self) -> str:
        """A value that changes on every update."""
        return f"{self.changed} {self.people}"

    def run(self, identifier: str) -> FilmRun | None:
        return next((run for run in self.runs if run.id == identifier), None)

    def with_settings(self, settings: Settings) -> Project:
        return replace(self, settings=settings, revision=self.revision + 1, changed=now())

    def with_run(self, run: FilmRun) -> Project:
        """Add a run, or replace the one with the same id."""
        runs = {each.id: each for each in (*self.runs, run)}
        return replace(self, runs=list(runs.values()), changed=now())

    def without_run(self, identifier: str) -> Project:
        """Remove a run and its review."""
        runs = [run for run in self.runs if run.id != identifier]
        return replace(self, runs=runs, marks=[mark for mark in self.marks if mark.run != identifier], changed=now())

    def with_mark(self, run_id: str, moment: int, mark: Any, who: str) -> Project:
        """Mark a moment as reviewed: 'fine' or 'fixed'. None removes the mark."""
        run = self.run(run_id)
        if run is None or not 0 <= moment < len(run.moments):
            raise OptionError("this moment does not exist; reload the page")
        if mark not in ("fine", "fixed", None):
            raise OptionError("the mark must be fine or fixed")
        marks = [each for each in self.marks if (each.run, each.moment) != (run_id, moment)]
        if mark is not None:
            marks.append(Mark(run_id, moment, run.moments[moment].time, mark, who.strip()[:200], now()))
        return replace(self, marks=marks, changed=now())

    def as_record(self) -> dict[str, Any]:
        """The contents of the project file, as JSON-serialisable data."""
        record = asdict(self)
        record["settings"] = self.settings.as_record()
        for each, run in zip(record["runs"], self.runs, strict=True):
            each["settings"] = run.settings.as_record()
        return {"format": PROJECT_FORMAT, **record}

    def as_bytes(self) -> bytes:
        return (json.dumps(self.as_record(), indent=2, ensure_ascii=False) + "\n").encode("utf-8", "backslashreplace")

    @classmethod
    def from_record(cls, record: Mapping[str, Any]) -> Project:
        """Create a project from the result of `as_record`. Raises various errors if the record is damaged."""
        fields = {
            **record,
            "film": Film(**record["film"]),
            "settings": Settings.from_record(record["settings"]),
            "runs": [_run(run) for run in record["runs"]],
            "marks": [Mark(**mark) for mark in record["marks"]],
        }
        if fields.pop("format") != PROJECT_FORMAT:
            raise OptionError("this project was not saved by this version of motionveil studio; create it again")
        return cls(**fields)


def _run(record: Mapping[str, Any]) -> FilmRun:
    moments = [Moment(**{**moment, "box": tuple(moment["box"])}) for moment in record["moments"]]
    audit = RunAudit(**record["audit"]) if record.get("audit") else None
    return FilmRun(
        **{**record, "settings": Settings.from_record(record["settings"]), "moments": moments, "audit": audit}
    )


def now() -> str:
    """The current time in ISO format, UTC."""
    return datetime.now(UTC).isoformat()


class MissingError(MotionveilError):
    """A project, run or file does not exist."""


class Workspace:
    """The projects in a folder. Changes are saved before they are visible. Thread-safe.

    Projects are deleted `keep_days` after their last change; 0 keeps them forever.
    """

    def __init__(self, folder: Path, keep_days: float) -> None:
        self.folder, self.keep_days = folder, keep_days
        self._lock = threading.RLock()
        self._projects: dict[str, Project] = {}
        for path in folder.glob(f"*/{PROJECT_FILE}"):
            # Damaged projects are kept: they may contain the only copy of a video.
            with suppress(Exception):
                project = Project.from_record(json.loads(read_small_text(path)))
                if project.id == path.parent.name:
                    self._projects[project.id] = project
        oldest = (datetime.now(UTC) - timedelta(days=keep_days)).isoformat()
        for project in self.projects():
            if keep_days and project.changed < oldest:
                self.delete(project.id)

    @classmethod
    @contextmanager
    def open(cls, folder: Path | None = None, *, keep_days: float = 30) -> Iterator[Workspace]:
        """Open a workspace, by default that of this user. It is locked until the end of the block.

        Raises:
            OutputError: If another studio uses it, or it cannot be written.
        """
        folder = folder or Path(platformdirs.user_data_dir("motionveil")) / "studio"
        with ExitStack() as stack:
            try:
                folder.mkdir(parents=True, exist_ok=True, mode=0o700)
                stack.enter_context(locked(folder / "studio", seconds=1))
            except OSError as error:
                raise OutputError(
                    f"{folder} cannot be written ({error.strerror}); choose another --workspace"
                ) from error
            except OutputError as error:
                raise OutputError(
                    f"another motionveil studio uses {folder}; close it, or choose another --workspace"
                ) from error
            sweep(folder)
            yield cls(folder, keep_days)

    def projects(self) -> list[Project]:
        """All projects, most recently changed first."""
        with self._lock:
            return sorted(self._projects.values(), key=lambda project: project.changed, reverse=True)

    def find(self, identifier: str) -> Project:
        """Get a project. Raises MissingError if it does not exist."""
        with self._lock:
            if identifier not in self._projects:
                raise MissingError("this project no longer exists; go back to the list")
            return self._projects[identifier]

    def find_run(self, identifier: str, run_id: str) -> tuple[Project, FilmRun]:
        """Get a project and one of its runs. Raises MissingError if one of them does not exist."""
        project = self.find(identifier)
        run = project.run(run_id)
        if run is None:
            raise MissingError("this run no longer exists")
        return project, run

    def change(self, identifier: str, changed: Callable[[Project], Project]) -> Project:
        """Apply a function to a project and save the result. On error, the project is unchanged."""
        with self._lock:
            project = changed(self.find(identifier))
            try:
                write_file(self.folder / identifier / PROJECT_FILE, project.as_bytes(), private=True)
            except OutputError as error:
                why = getattr(error.__cause__, "strerror", None) or "the disk is not writable"
                raise OutputError(f"the project cannot be saved ({why}); free some disk space") from error
            self._projects[identifier] = project
            return project

    def source(self, project: Project) -> Path:
        """The path of a project's video. Raises InputError if it was moved or deleted."""
        path = self._source(project)
        if not path.exists():
            raise InputError(f"{project.film.name} was moved or deleted; open it again")
        return path

    def _source(self, project: Project) -> Path:
        return Path(project.film.path or self.folder / project.id / str(project.film.stored))

    def run_folder(self, project: Project, run: str) -> Path:
        """The folder for the outputs of a run."""
        return self.folder / project.id / "runs" / run

    def people_folder(self, project: Project) -> Path:
        """The folder for the people in the video, see `cast`."""
        return self.folder / project.id / "people"

    def message(self, identifier: str, error: Exception) -> str:
        """Format an error, replacing workspace paths with the video's name."""
        project = self._projects.get(identifier)
        if project is None:
            return str(error)
        source, folder = self._source(project), re.escape(str(self.folder / project.id))
        text = str(error).replace(str(source), source.name).replace(source.name, project.film.name)
        return re.sub(rf"{folder}[^\s:;,]*", "the result", text)

    @contextmanager
    def temporary_file(self, name: str = "", size: int = 0) -> Iterator[Path]:
        """A path for an upload, in a hidden folder that is deleted after the block unless `add` is called.

        Raises:
            OutputError: If there is no space for a file of this size in bytes.
        """
        left = max(0, shutil.disk_usage(self.folder).free - _SPARE)
        if size > left:
            raise OutputError(
                f"there is not enough disk space: the video needs {size / 1e6:.0f} MB, and {left / 1e6:.0f} MB are "
                "free; delete some videos here or other files"
            )
        folder, suffix = hidden_folder(self.folder / "upload"), Path(name).suffix.lower()
        try:
            yield folder / f"film{suffix if suffix in VIDEO_SUFFIXES | IMAGE_SUFFIXES else '.mp4'}"
        finally:
            remove(folder)

    def add(self, upload: Path, name: str) -> Project:
        """Create a project for an upload, see `temporary_file`."""
        name = _display_name(name)
        try:
            film = Film.read(upload, name=name, size=upload.stat().st_size, is_upload=True)
        except MotionveilError as error:
            raise InputError(str(error).replace(str(upload), name).replace(upload.name, name)) from error
        return self._create(film, upload.parent)

    def add_path(self, path: Path) -> Project:
        """Create a project for a local video without copying it, or get the existing one."""
        path = path.resolve()
        for project in self.projects():
            if project.film.path == str(path):
                return project
        film = Film.read(path, name=_display_name(source_name(path)), size=size_of(path), is_upload=False)
        return self._create(film, hidden_folder(self.folder / "upload"))

    def _create(self, film: Film, folder: Path) -> Project:
        project = Project(id=secrets.token_hex(8), created=now(), changed=now(), film=film)
        write_file(folder / PROJECT_FILE, project.as_bytes(), private=True)
        with self._lock:
            move_into_place(folder, self.folder / project.id, overwrite=False, private=True)
            self._projects[project.id] = project
        return project

    def delete(self, identifier: str) -> None:
        """Delete a project with its uploaded video and its results. Raises MissingError if it does not exist."""
        with self._lock:
            self.find(identifier)
            del self._projects[identifier]
            remove(self.folder / identifier)


def find_videos(paths: Sequence[Path]) -> tuple[list[Path], list[Path]]:
    """Split paths into files, and the videos and images in folders. Raises InputError if a path does not exist."""
    named, inside = [], []
    for place in paths:
        if place.is_dir():
            files = (path for path in place.iterdir() if path.is_file() and not path.name.startswith("."))
            inside += sorted(path for path in files if recognise(path) != "other")
        elif place.is_file():
            named.append(place)
        else:
            raise InputError(f"{place} does not exist: check the name and the folder")
    return named, inside


def size_of(path: Path) -> int:
    """The size in bytes of a file, or of all files in a folder, some of which may disappear meanwhile."""
    if path.is_file():
        return path.stat().st_size
    size = 0
    for folder, _, names in os.walk(path):
        for name in names:
            with suppress(FileNotFoundError):
                size += (Path(folder) / name).stat().st_size
    return size


def _display_name(name: str) -> str:
    """A file name without folders and control characters."""
    return printable(re.split(r"[/\\]", name)[-1])[:120].strip() or "video"
