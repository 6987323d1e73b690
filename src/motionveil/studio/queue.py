"""The studio's background tasks. They run one at a time, each in its own process."""

import logging
import secrets
import threading
from collections.abc import Callable
from contextlib import ExitStack, suppress
from dataclasses import replace
from pathlib import Path
from typing import Any, Literal, NamedTuple

from .._core.atomic_files import remove
from .._core.errors import MotionveilError, OptionError
from ..obfuscation.methods import Wanted
from ..pipeline.analysis import analyse
from ..pipeline.obfuscation import obfuscate_video
from ..pipeline.runner import OnProgress, Progress, Window
from ..pipeline.settings_file import Settings
from ..pipeline.worker_process import WorkerDiedError, WorkerProcess
from ..scene.scene import PERSON, Doubt
from ..video import Encoding
from .cast import find_cast, read_cast
from .preview import method_for
from .workspace import FilmRun, MissingError, Moment, Project, RunAudit, Workspace, WorkState, now

_log = logging.getLogger(__name__)
AUDIT = "audit"  # subfolder of a run that holds its audit report
_TIMEOUT = 15.0  # seconds to wait for the end of a cancelled task, which is killed earlier


class Task(NamedTuple):
    """A task: 'video' creates the result of a run, 'audit' audits it, and 'people' finds the people in a video.

    'people' has the lowest priority: other tasks interrupt it, and it restarts after them.
    """

    kind: Literal["video", "audit", "people"]
    project: str  # its id
    run: str = ""  # its id


class Queue:
    """Runs tasks in a thread. Tasks interrupted by a shutdown restart on the next launch.

    Attributes:
        progress: The running task with `done`, `total` (frames), `left` (estimated seconds), `fps`, and the `step` of
            an audit; None if there is none.
    """

    def __init__(self, workspace: Workspace) -> None:
        self._workspace = workspace
        self._waiting: list[Task] = []
        self._running: Task | None = None
        self._process: WorkerProcess[Any] | None = None
        self._interrupted: Literal["", "cancelled", "postponed", "closed"] = ""
        self._closed = False
        self._changed = threading.Condition()
        self.progress: dict[str, Any] | None = None
        for project in reversed(workspace.projects()):
            for run in project.runs:
                if not run.is_over or (run.audit is not None and not run.audit.is_over):
                    self._add(Task("audit" if run.is_over else "video", project.id, run.id))
        self._thread = threading.Thread(target=self._run_tasks, name="motionveil-studio-queue", daemon=True)
        self._thread.start()

    def create_video(self, project_id: str, *, with_preview: bool = False) -> None:
        """Start a run with the current settings of a project."""
        project = self._workspace.find(project_id)
        project.settings.where()
        project.settings.make_preset()
        if any(not run.is_over for run in project.runs):
            raise OptionError("this video is being created already; wait for it, or cancel it")
        self._workspace.source(project)
        run = FilmRun(secrets.token_hex(8), "waiting", now(), project.settings, with_preview)
        self._workspace.change(project_id, lambda old: old.with_run(run))
        self._add(Task("video", project_id, run.id))

    def audit(self, project_id: str, run_id: str) -> None:
        """Audit the result of a run."""
        project, run = self._workspace.find_run(project_id, run_id)
        if run.output is None:
            raise OptionError("there is no result to audit; create the video first")
        if run.audit is None or run.audit.is_over:
            self._workspace.source(project)
            self._add(Task("audit", project_id, run_id))

    def find_people(self, project_id: str) -> None:
        """Queue person detection for a video ahead of other videos, unless it is already done."""
        task = Task("people", project_id)
        with self._changed:
            if self._workspace.find(project_id).people == "found" or task == self._running:
                return
            self._waiting = [*(each for each in self._waiting if each != task), task]
            self._changed.notify_all()

    def _add(self, task: Task) -> None:
        self._record(task, "waiting")
        with self._changed:
            self._waiting.append(task)
            if self._running is not None and self._running.kind == "people":
                self._interrupt("postponed")
            self._changed.notify_all()

    def cancel(self, *tasks: Task) -> None:
        """Cancel tasks, and wait until none of them is running. Their outputs are deleted."""
        for task in tasks:
            with self._changed:
                if task in self._waiting:
                    self._waiting.remove(task)
                    self._record(task, "cancelled")
                elif task == self._running:
                    self._interrupt("cancelled")
                    self._changed.wait_for(lambda task=task: self._running != task, _TIMEOUT)  # type: ignore[misc]

    def cancel_all(self, project_id: str) -> None:
        """Cancel all tasks of a project."""
        running = [] if self._running is None else [self._running]
        self.cancel(*(task for task in (*self._waiting, *running) if task.project == project_id))

    def close(self) -> None:
        """Interrupt the running task, and end the thread."""
        with self._changed:
            self._closed = True
            self._interrupt("closed")
            self._changed.notify_all()
        self._thread.join(_TIMEOUT)

    def _interrupt(self, why: Literal["cancelled", "postponed", "closed"]) -> None:
        if self._interrupted != "cancelled":
            self._interrupted = why
        if self._process is not None:
            self._process.interrupt()

    def _run_tasks(self) -> None:
        while True:
            with self._changed:
                self._changed.wait_for(lambda: self._waiting or self._closed)
                if self._closed:
                    return
                task = next((task for task in self._waiting if task.kind != "people"), self._waiting[-1])
                self._waiting.remove(task)
                self._running, self._interrupted = task, ""
                self.progress = {**task._asdict(), "done": 0, "total": None, "left": None, "fps": 0.0, "step": ""}
            try:
                self._run(task)
            except Exception as error:
                with suppress(MotionveilError):  # the project was deleted, or the disk is full
                    self._handle_error(task, error)
            finally:
                with self._changed:
                    self._running = self.progress = None
                    self._changed.notify_all()

    def _run(self, task: Task) -> None:
        project = self._workspace.find(task.project)
        source, people = self._workspace.source(project), self._workspace.people_folder(project)
        if task.kind == "people":
            self._call(find_cast, source, people)
            self._record(task, "done")
            return
        _, run = self._workspace.find_run(task.project, task.run)
        folder = self._workspace.run_folder(project, task.run)
        self._record(task, "running")
        if task.kind == "audit":
            fields = self._call(audit_result, source, folder / Path(str(run.output)).name, run, folder / AUDIT)
        else:
            folder.mkdir(parents=True, exist_ok=True)
            suffix = source.suffix.lower() if source.suffix.lower() in (".png", ".jpg") else ".png"
            target = folder / f"result{suffix if project.film.is_image else '.mp4'}"
            fields = self._call(create_video, source, target, run, people)
        self._record(task, "done", **fields)

    def _call(self, function: Callable[..., Any], *arguments: Any) -> Any:
        """Call a function in a worker process. Raises WorkerDiedError if it was interrupted or killed."""
        with WorkerProcess(function) as process:
            with self._changed:
                self._process = process
                if self._interrupted:
                    process.interrupt()
            try:
                result = process.call(*arguments, on_progress=self._advance)
            finally:
                with self._changed:
                    self._process = None
        if self._interrupted == "cancelled":
            raise WorkerDiedError
        return result

    def _advance(self, progress: Progress, step: str = "") -> None:
        left, fps = progress.seconds_left, progress.frames_per_second
        news = {"done": progress.done, "total": progress.total, "left": left, "fps": fps, "step": step}
        self.progress = {**(self.progress or {}), **news}

    def _handle_error(self, task: Task, error: Exception) -> None:
        """Record why a task failed, unless it was interrupted on purpose."""
        if isinstance(error, WorkerDiedError):
            if self._interrupted == "cancelled":
                self._record(task, "cancelled")
            elif self._interrupted == "postponed":
                self._waiting.append(task)
            if self._interrupted:  # after a shutdown, the task restarts on the next launch
                return
            error = MotionveilError(f"{error}; try again")
        elif not isinstance(error, MotionveilError):
            _log.exception("a task failed")
        self._record(task, "failed", error=self._workspace.message(task.project, error))

    def _record(self, task: Task, state: WorkState, **fields: Any) -> None:
        """Save the state of a task. Deletes the outputs of a run or audit that is neither running nor complete."""
        if task.kind == "people":
            if state in ("done", "failed"):
                people: Literal["found", "failed"] = "found" if state == "done" else "failed"
                self._workspace.change(task.project, lambda old: replace(old, people=people))
            return

        def changed(project: Project) -> Project:
            run = project.run(task.run)
            if run is None:
                return project
            if task.kind == "audit":
                return project.with_run(replace(run, audit=None if state == "cancelled" else RunAudit(state, **fields)))
            finished = None if state in ("waiting", "running") else now()
            return project.with_run(replace(run, state=state, finished=finished, **fields))

        with suppress(MissingError):
            if state not in ("running", "done"):
                folder = self._workspace.run_folder(self._workspace.find(task.project), task.run)
                remove(folder / AUDIT if task.kind == "audit" else folder)
            self._workspace.change(task.project, changed)


def create_video(source: Path, target: Path, run: FilmRun, people: Path, *, on_progress: OnProgress) -> dict[str, Any]:
    """Create the result of a run. Returns the fields of `FilmRun` that describe it.

    people: the folder of `find_cast`.
    """
    settings, library, preset = run.settings, run.settings.library(), run.settings.make_preset()
    where, scene = settings.where(), None
    wanted = Wanted.of(where, preset, library)
    with ExitStack() as stack:
        if PERSON in wanted.labels:
            find_cast(source, people, on_progress=on_progress)
            scene = read_cast(people).scene
            if wanted.missing_in(scene) or settings.smallest_person is not None:
                analysed = analyse(source, where=where, preset=preset, library=library, on_progress=on_progress)
                scene = stack.enter_context(analysed)
                where = read_cast(people).translated(where, scene)
        result = obfuscate_video(
            source,
            target,
            where=where,
            scene=scene,
            library=library,
            preset=preset,
            encoding=settings.encoding(),
            preview=run.with_preview,
            overwrite=True,  # an orphaned worker may have finished the file
            record=True,
            seed=settings.seed,
            on_progress=on_progress,
        )
    is_same = scene is not None and scene is read_cast(people).scene
    moments = [Moment(each.time, each.box, each.number if is_same else None) for each in result.doubts]
    return {
        "output": target.name, "frames": result.num_frames, "seconds": round(result.seconds, 3),
        "notices": result.notices, "moments": sorted(moments, key=lambda moment: moment.time),
    }  # fmt: skip


def play_section(
    source: Path, target: Path, settings: Settings, start: float, end: float, people: Path | None, *,
    on_progress: OnProgress,
) -> None:  # fmt: skip
    """Create a few seconds of the result. people: the folder of `find_cast`, if that is complete."""
    method = method_for(source, settings, start, end, None if people is None else read_cast(people))
    encoding = Encoding(repeatable=settings.seed is not None)
    window = Window(start or None, end)
    obfuscate_video(source, target, obfuscator=method, window=window, encoding=encoding, on_progress=on_progress)


def audit_result(
    source: Path, target: Path, run: FilmRun, report: Path, *, on_progress: Callable[[Progress, str], None]
) -> dict[str, Any]:
    """Audit the result of a run. Returns the fields of `RunAudit` that describe it.

    report: the folder to write the report to. on_progress: called with the progress and the name of the step.
    """
    # Slow to import, and not needed otherwise.
    from ..audit import KnownMethod, audit_video

    settings = run.settings
    doubts = tuple(Doubt(each.time, each.box) for each in run.moments)
    method = KnownMethod(
        settings.make_preset(), settings.where(), seeded=settings.seed is not None, doubts=doubts,
        library=settings.library(),
    )  # fmt: skip
    audit = audit_video(
        source, target, report, method=method, overwrite=True,
        on_progress=lambda step, share: on_progress(Progress(round(1000 * share), 1000, 0.0), step),
    )  # fmt: skip
    coverage = [
        {"name": name, "mean": part["mean"], "least": part["worst_frame"], "time": part["worst_frame_at_s"]}
        for name, part in audit.report["coverage"].items()
        if part["asked"]
    ]
    return {"level": audit.level, "headline": str(audit.report["verdict"]["headline"]), "coverage": coverage}
