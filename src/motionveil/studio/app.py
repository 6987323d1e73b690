"""The web application of the studio, without access control (see `guard`)."""

import asyncio
import inspect
import json
import os
import re
import threading
import zipfile
from collections import Counter
from collections.abc import AsyncIterator, Awaitable, Callable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import partial
from importlib.metadata import version
from pathlib import Path
from typing import Any
from urllib.parse import quote

from starlette.applications import Starlette
from starlette.concurrency import run_in_threadpool
from starlette.exceptions import HTTPException
from starlette.requests import ClientDisconnect, Request
from starlette.responses import FileResponse, JSONResponse, Response, StreamingResponse
from starlette.routing import Route

from .._core.atomic_files import remove
from .._core.errors import MotionveilError, OutputError
from .._core.printable import printable
from ..noise import PALETTES
from ..obfuscation.presets import PRESETS
from ..obfuscation.settings_warnings import weaknesses
from ..pipeline.runner import Progress
from ..pipeline.settings_file import Settings, area_from, area_record
from ..pipeline.shape_following import follow_on, follow_shape
from ..pipeline.worker_process import WorkerProcess
from ..rendering.areas import MovingShape
from ..scene.scene import SIGNS
from ..selective.templates import ATTRIBUTES, GROUPS, default_library
from .cast import read_cast
from .preview import Previewer
from .queue import AUDIT, Queue, Task, play_section
from .workspace import FilmRun, MissingError, Project, Workspace, size_of

STATIC = Path(__file__).resolve().parent / "static"
ASSETS = {"index.html": "text/html", "app.js": "text/javascript", "app.css": "text/css", "icon.svg": "image/svg+xml"}
"""Static file → media type. Explicit, because some systems guess wrong, even for videos."""
_TYPES = {".mp4": "video/mp4", ".m4v": "video/mp4", ".mov": "video/quicktime", ".webm": "video/webm"}
_FILLS = ("stand_in", "motion_noise", "solid", "static_noise", "pixelate", "blur")  # in display order
_MAX_JSON, _MAX_UPLOAD = 1_000_000, 20_000_000_000  # request size limits, in bytes
_PLAYED = 3.0  # length of the playback preview, in seconds
_REPORT_POLICY = (
    "default-src 'none'; style-src 'unsafe-inline'; img-src data:; base-uri 'none'; form-action 'none'; "
    "frame-ancestors 'none'; sandbox"
)
"""Content security policy of audit reports, which are self-contained."""


class Studio:
    """The endpoints.

    Synchronous endpoints run in threads. Arguments are injected by name: the project and run from the path, other path
    and query parameters, and the JSON `body`. A returned project is serialised for the page.

    Args:
        workspace: The projects.
        queue: Runs long tasks.
        others: Local videos that can be opened from the start page.
        is_closing: Returns whether the server is shutting down.
    """

    def __init__(
        self, workspace: Workspace, queue: Queue, others: Sequence[Path], *, is_closing: Callable[[], bool]
    ) -> None:
        self._workspace, self._queue, self._others, self._is_closing = workspace, queue, others, is_closing
        self._previewer = Previewer(workspace)
        self._frame_lock = asyncio.Lock()
        self._played = 0.0  # rendering progress of the playback preview, in [0, 1]

    def application(self) -> Starlette:
        """Create the ASGI application."""
        one, run = "/api/projects/{project}", "/api/projects/{project}/runs/{run}"
        endpoints: list[tuple[str, str, Callable[..., Any]]] = [
            ("GET", "/", partial(self._asset, "index.html")),
            *(("GET", f"/{name}", partial(self._asset, name)) for name in ASSETS),
            ("GET", "/api/options", self._options),
            ("GET", "/api/events", self._events),
            ("GET", "/api/projects", self._list_projects),
            ("POST", "/api/projects", self._upload),
            ("POST", "/api/others/{index:int}", self._open_other),
            ("GET", "/api/results", self._results),
            ("GET", one, lambda project: project),
            ("DELETE", one, self._delete),
            ("PUT", f"{one}/settings", self._set_settings),
            ("POST", f"{one}/apply", self._apply),
            ("GET", f"{one}/frame", self._frame),
            ("POST", f"{one}/areas", self._follow),
            ("POST", f"{one}/false", self._leave_out),
            ("POST", f"{one}/templates", self._make_template),
            ("GET", f"{one}/people", self._list_people),
            ("POST", f"{one}/people", self._find_people),
            ("GET", f"{one}/people/{{number:int}}", self._person),
            ("GET", f"{one}/play", self._play),
            ("GET", f"{one}/film", self._film),
            ("GET", f"{one}/file", self._project_file),
            ("POST", f"{one}/runs", self._start_run),
            ("DELETE", run, self._end_run),
            ("GET", f"{run}/result", self._result),
            ("GET", f"{run}/files/{{kind}}", self._run_file),
            ("GET", f"{run}/audit", self._report),
            ("POST", f"{run}/audit", self._start_audit),
            ("DELETE", f"{run}/audit", self._end_audit),
            ("GET", f"{run}/moments/{{moment:int}}", self._moment),
            ("PUT", f"{run}/moments/{{moment:int}}", self._mark),
        ]
        routes = [Route(path, self._respond(endpoint), methods=[method]) for method, path, endpoint in endpoints]
        handlers = dict.fromkeys((MotionveilError, OSError, HTTPException), self._handle_error)
        return Starlette(routes=routes, exception_handlers=handlers)

    def _respond(self, endpoint: Callable[..., Any]) -> Callable[[Request], Awaitable[Response]]:
        if inspect.iscoroutinefunction(endpoint):
            return endpoint
        names = inspect.signature(endpoint).parameters

        async def respond(request: Request) -> Response:
            given: dict[str, Any] = {**request.query_params, **request.path_params}
            if "run" in names:
                given["project"], given["run"] = self._workspace.find_run(given["project"], given["run"])
            elif "project" in names:
                given["project"] = self._workspace.find(given["project"])
            if "body" in names:
                given["body"] = await _read_json(request)
            result = await run_in_threadpool(endpoint, **{name: given[name] for name in names if name in given})
            if isinstance(result, Response):
                return result
            described = await run_in_threadpool(self._described, result) if isinstance(result, Project) else result
            return JSONResponse(described, 201 if request.method == "POST" else 200)

        return respond

    def _handle_error(self, request: Request, error: Exception) -> Response:
        if isinstance(error, HTTPException):
            text, status = error.detail, error.status_code
        elif isinstance(error, MotionveilError):
            text = self._workspace.message(request.path_params.get("project", ""), error)
            status = 404 if isinstance(error, MissingError) else 507 if isinstance(error, OutputError) else 422
        else:
            reason = getattr(error, "strerror", None) or type(error).__name__
            text, status = f"a file could not be read or written ({reason}); check the disk", 507
        return JSONResponse({"error": text}, status)

    def _described(self, project: Project) -> dict[str, Any]:
        """Serialise a project, with the derived fields that the page needs."""
        record, settings = project.as_record(), project.settings
        for run in record["runs"]:
            run["notices"] = [_without_options(text) for text in run["notices"]]
            run["error"] = run["error"] and _without_options(run["error"])
        record["film"]["path"] = project.film.path and printable(project.film.path)
        record["version"], record["bytes"] = project.version, size_of(self._workspace.folder / project.id)
        record["weaknesses"] = []
        if settings.preset != "secure" or settings.fill != Settings.fill:
            names = settings.library().names(settings.hide) if settings.hide else []
            weak = weaknesses(settings.make_preset(), hide=names, encoding=settings.encoding())
            record["weaknesses"] = [_without_options(text) for text in weak]
        return record

    def _output(self, project: Project, run: FilmRun) -> Path:
        if run.output is None:
            raise MissingError("this run has no result")
        return self._workspace.run_folder(project, run.id) / Path(run.output).name

    def _asset(self, name: str) -> Response:
        return FileResponse(STATIC / name, media_type=ASSETS[name])

    def _options(self) -> dict[str, Any]:
        """The available settings, and information about this studio."""
        names = dict.fromkeys(template.name for template in default_library())
        return {
            "version": version("motionveil"),
            "parts": [*ATTRIBUTES, "other_person"],
            "groups": {name: GROUPS[name] for name in ("person", "head", "face")},
            "signs": SIGNS,
            "own": [name for name in names if name not in (*GROUPS["all"], *SIGNS)],
            "taken": ["nothing", *GROUPS, *SIGNS],
            "presets": list(PRESETS),
            "fills": _FILLS,
            "palettes": list(PALETTES),
            "workspace": {"folder": printable(self._workspace.folder), "keepDays": self._workspace.keep_days},
        }

    async def _events(self, request: Request) -> Response:
        """A stream of server-sent events with the progress of tasks, and the versions of all projects."""

        async def lines() -> AsyncIterator[str]:
            last = ""
            while not self._is_closing():
                versions = {project.id: project.version for project in self._workspace.projects()}
                event = json.dumps({"progress": self._queue.progress, "played": self._played, "versions": versions})
                if event != last:
                    last = event
                    yield f"data: {event}\n\n"
                await asyncio.sleep(0.2)

        return StreamingResponse(lines(), media_type="text/event-stream")

    def _list_projects(self) -> dict[str, Any]:
        """All projects, and local videos that can be opened."""
        projects = self._workspace.projects()
        opened = {project.film.path for project in projects}
        others = [
            {"index": index, "name": printable(path.name)}
            for index, path in enumerate(self._others)
            if str(path.resolve()) not in opened
        ]
        return {"projects": [self._described(project) for project in projects], "others": others}

    async def _upload(self, request: Request) -> Response:
        """Create a project from the video in the request body."""
        size, name = request.headers.get("content-length", ""), request.query_params.get("name", "")
        if not size.isdigit():
            raise HTTPException(411, "the browser did not send the size of the video; try another browser")
        if int(size) == 0:
            raise HTTPException(422, "the file is empty; check that it was copied completely")
        if int(size) > _MAX_UPLOAD:
            raise HTTPException(413, f"the video has more than {_MAX_UPLOAD / 1e9:g} GB; start motionveil studio FILE")
        with self._workspace.temporary_file(name, int(size)) as path:
            try:
                with path.open("wb") as file:
                    async for part in request.stream():
                        await run_in_threadpool(file.write, part)
            except ClientDisconnect as error:
                raise HTTPException(400, "the upload was interrupted; try again") from error
            project = await run_in_threadpool(self._workspace.add, path, name)
        return JSONResponse(self._described(project), 201)

    def _open_other(self, index: int) -> Project:
        """Create a project for a local video."""
        if index >= len(self._others):
            raise MissingError("this video does not exist")
        return self._workspace.add_path(self._others[index])

    def _results(self) -> Response:
        """A ZIP archive with the latest result of every project."""
        files, known = list[tuple[str, Path]](), Counter[str]()
        for project in self._workspace.projects():
            if outputs := [self._output(project, run) for run in project.runs if run.output is not None]:
                name = f"{Path(project.film.name).stem}_veiled"
                known[name.lower()] += 1
                number = f"_{known[name.lower()]}" if known[name.lower()] > 1 else ""
                files.append((f"{name}{number}{outputs[-1].suffix}", outputs[-1]))
        headers = {"Content-Disposition": 'attachment; filename="veiled.zip"'}
        return StreamingResponse(_zipped(files), media_type="application/zip", headers=headers)

    def _delete(self, project: Project) -> Response:
        """Delete a project with its uploaded video and its results, but not a local video."""
        self._queue.cancel_all(project.id)
        self._workspace.delete(project.id)
        return Response(status_code=204)

    def _set_settings(self, project: Project, body: Mapping[str, Any]) -> Project:
        """Replace the settings, unless they were changed in another window: {revision, settings}."""
        settings = Settings.from_record(body.get("settings"))
        settings.library().names(settings.hide or "person")

        def changed(old: Project) -> Project:
            if body.get("revision") != old.revision:
                raise HTTPException(409, "this project was changed in another window; its latest state is shown now")
            return old.with_settings(settings)

        return self._workspace.change(project.id, changed)

    def _apply(self, project: Project) -> dict[str, int]:
        """Copy the settings to all other projects, except for areas, people and corrections."""

        def changed(old: Project) -> Project:
            own = {key: getattr(old.settings, key) for key in ("areas", "who", "people", "leave_out")}
            return old.with_settings(replace(project.settings, **own))

        others = [each.id for each in self._workspace.projects() if each.id != project.id]
        for identifier in others:
            self._workspace.change(identifier, changed)
        return {"changed": len(others)}

    def _project_file(self, project: Project) -> Response:
        """The project file, for `--settings` of the command line and as a record of the review."""
        headers = _download(project, "_project.json")
        return Response(project.as_bytes(), media_type="application/json", headers=headers)

    async def _frame(self, request: Request) -> Response:
        """A frame as JPEG: ?time=SECONDS&view=original|hidden|result, or view=matches&name=TEMPLATE."""
        project, query = self._workspace.find(request.path_params["project"]), request.query_params
        time, view, name = _seconds(query.get("time", "0")), query.get("view", "original"), query.get("name", "")
        if view not in ("original", "hidden", "result", "matches"):
            raise HTTPException(422, "view must be original, hidden, result or matches")
        async with self._frame_lock:
            # The page cancels stale frame requests while the user scrubs.
            if await request.is_disconnected():
                return Response(status_code=204)
            picture = await run_in_threadpool(self._previewer.picture, project, time, view, name)
        return Response(picture, media_type="image/jpeg")

    def _make_template(self, project: Project, body: Mapping[str, Any]) -> dict[str, Any]:
        """Create a template from a point in a frame: {name, x, y, time}. The page adds it to the settings."""
        name = body.get("name")
        if not isinstance(name, str):
            raise HTTPException(422, "a template needs a name")
        template, share, closest = self._previewer.template(project, name, *_numbers(body, "x", "y", "time"))
        return {"template": vars(template), "share": share, "closest": closest}

    def _leave_out(self, project: Project, body: Mapping[str, Any]) -> dict[str, Any]:
        """Mark a false detection at {x, y, time}. The page adds it to the settings."""
        return self._previewer.false_detection(project, *_numbers(body, "x", "y", "time"))._asdict()

    async def _follow(self, request: Request) -> Response:
        """Track what is in an area, {time, area}, or a person who was missed, {time, x, y}.

        Tracking of an area with a path continues from this time. The page adds the result to the settings.
        """
        project, body = self._workspace.find(request.path_params["project"]), await _read_json(request)
        source, (time,), mask = self._workspace.source(project), _numbers(body, "time"), None
        if "area" in body:
            area = area_from(body["area"])
        else:
            x, y = _numbers(body, "x", "y")
            area, mask = await run_in_threadpool(self._previewer.missed_person, project, x, y, time)
        if not project.film.is_image:
            stopped = threading.Event()
            follow: Callable[..., MovingShape] = partial(follow_shape, mask=mask)
            if isinstance(area, MovingShape):
                follow = follow_on
            work = run_in_threadpool(follow, source, area, time, stop=stopped.is_set)
            area = await self._until_done(work, request, stopped.set)
        return JSONResponse(area_record(area), 201)

    async def _play(self, request: Request) -> Response:
        """A few seconds of the result around ?time=SECONDS."""
        project = self._workspace.find(request.path_params["project"])
        source, time = self._workspace.source(project), _seconds(request.query_params.get("time", "0"))
        start = max(0.0, min(time - _PLAYED / 2, (project.film.seconds or time + _PLAYED) - _PLAYED))
        people = self._workspace.people_folder(project) if project.people == "found" else None

        def advance(progress: Progress) -> None:
            self._played = min(1.0, progress.done / max(1.0, _PLAYED * project.film.frame_rate))

        def create() -> bytes:
            with process:
                process.call(source, target, project.settings, start, start + _PLAYED, people, on_progress=advance)
            return target.read_bytes()

        self._played = 0.0
        with self._workspace.temporary_file() as target:
            process = await run_in_threadpool(WorkerProcess, play_section)
            result = await self._until_done(run_in_threadpool(create), request, process.interrupt)
        return Response(result, media_type="video/mp4", headers={"Start": str(start)})

    async def _until_done(self, work: Awaitable[Any], request: Request, stop: Callable[[], object]) -> Any:
        """Await a result. If the browser disconnects, or the server shuts down, call `stop`."""
        task = asyncio.ensure_future(work)
        while not task.done():
            await asyncio.wait([task], timeout=0.3)
            if self._is_closing() or await request.is_disconnected():
                stop()
        return await task

    def _find_people(self, project: Project) -> Response:
        """Start detecting people in a video."""
        self._queue.find_people(project.id)
        return Response(status_code=202)

    def _list_people(self, project: Project, time: str | None = None) -> list[dict[str, Any]]:
        """The people in a video, see `Appearance`; with ?time=SECONDS, their boxes in a frame."""
        if project.people != "found":
            raise MissingError("the people in this video are not known yet")
        cast = read_cast(self._workspace.people_folder(project))
        if time is not None:
            return cast.at(project.film, _seconds(time))
        return [person.as_record() for person in cast.people.values()]

    def _person(self, project: Project, number: int) -> Response:
        """A person's thumbnail."""
        return _file(self._workspace.people_folder(project) / f"{number}.jpg", "there is no such person")

    def _film(self, project: Project) -> Response:
        """The original video, for the player."""
        return _file(self._workspace.source(project), "browsers cannot play folders of images")

    def _start_run(self, project: Project, body: Mapping[str, Any]) -> Project:
        """Start a run: {preview}."""
        self._queue.create_video(project.id, with_preview=body.get("preview") is True)
        return self._workspace.find(project.id)

    def _end_run(self, project: Project, run: FilmRun) -> Project:
        """Cancel a run, or delete its outputs if it has finished."""
        self._queue.cancel(Task("video", project.id, run.id), Task("audit", project.id, run.id))
        if run.is_over:
            self._workspace.change(project.id, lambda old: old.without_run(run.id))
            remove(self._workspace.run_folder(project, run.id))
        return self._workspace.find(project.id)

    def _result(self, project: Project, run: FilmRun, download: str | None = None) -> Response:
        """The result, to play or, with ?download, to save."""
        path = self._output(project, run)
        headers = None if download is None else _download(project, f"_veiled{path.suffix}")
        return _file(path, "this result no longer exists", headers)

    def _run_file(self, project: Project, run: FilmRun, kind: str) -> Response:
        """An additional output of a run: preview, sheet or record."""
        output = self._output(project, run)
        names = {
            "preview": (f"{output.stem}.preview.mp4", "_preview.mp4"),
            "sheet": (f"{output.stem}.sheet.png", "_sheet.png"),
            "record": (f"{output.name}.json", f"_veiled{output.suffix}.json"),
        }
        if kind not in names:
            raise MissingError("the file must be preview, sheet or record")
        name, ending = names[kind]
        missing = "this file was not created; run it again with a preview"
        return _file(output.with_name(name), missing, _download(project, ending))

    def _report(self, project: Project, run: FilmRun) -> Response:
        """The audit report, a self-contained page without scripts."""
        path = self._output(project, run).parent / AUDIT / "report.html"
        return _file(path, "this result was not audited", {"Content-Security-Policy": _REPORT_POLICY})

    def _start_audit(self, project: Project, run: FilmRun) -> Project:
        self._queue.audit(project.id, run.id)
        return self._workspace.find(project.id)

    def _end_audit(self, project: Project, run: FilmRun) -> Project:
        self._queue.cancel(Task("audit", project.id, run.id))
        return self._workspace.find(project.id)

    def _moment(self, project: Project, run: FilmRun, moment: int) -> Response:
        """A moment to review as JPEG: original and result side by side."""
        output = self._output(project, run)
        if moment >= len(run.moments):
            raise MissingError("this moment does not exist")
        return Response(self._previewer.moment(project, output, run.moments[moment]), media_type="image/jpeg")

    def _mark(self, project: Project, run: FilmRun, moment: int, body: Mapping[str, Any]) -> Project:
        """Mark a moment as reviewed: {mark, who}."""
        mark, who = body.get("mark"), printable(body.get("who", ""))
        return self._workspace.change(project.id, lambda old: old.with_mark(run.id, moment, mark, who))


async def _read_json(request: Request) -> dict[str, Any]:
    """Parse the request body as a JSON object. Raises HTTPException if it is invalid or too large."""
    data = b""
    async for part in request.stream():
        data += part
        if len(data) > _MAX_JSON:
            raise HTTPException(413, "the request is too large")
    try:
        body = json.loads(data or b"{}")
    except (ValueError, RecursionError):
        body = None
    if not isinstance(body, dict):
        raise HTTPException(422, "the request must be a JSON object")
    return body


def _numbers(body: Mapping[str, Any], *names: str) -> list[float]:
    """Get numbers from a JSON object. Raises HTTPException if one is missing, or is not a number."""
    numbers: list[Any] = [body.get(name) for name in names]
    if not all(type(number) in (int, float) and -1e9 < number < 1e9 for number in numbers):
        raise HTTPException(422, f"{', '.join(names)} must be numbers")
    return [float(number) for number in numbers]


def _seconds(text: str) -> float:
    """Parse a time. Raises HTTPException if it is invalid."""
    if not re.fullmatch(r"\d{1,6}(\.\d*)?", text):
        raise HTTPException(422, "time must be a number of seconds")
    return float(text)


def _file(path: Path, missing: str, headers: Mapping[str, str] | None = None) -> Response:
    """Return a file response. Raises MissingError with this message if it does not exist."""
    if not path.is_file():
        raise MissingError(missing)
    return FileResponse(path, media_type=_TYPES.get(path.suffix.lower()), headers=headers)


def _download(project: Project, ending: str) -> dict[str, str]:
    """The headers for a download that is named after the video."""
    return {"Content-Disposition": f"attachment; filename*=utf-8''{quote(Path(project.film.name).stem + ending)}"}


def _without_options(text: str) -> str:
    """Strip hints about command-line options from a message."""
    return re.sub(r"; [^;]*--.*", "", text)


def _zipped(files: Sequence[tuple[str, Path]]) -> Iterator[bytes]:
    """Stream a ZIP archive. files: (archive name, path) pairs."""
    reader, writer = os.pipe()

    def write() -> None:
        # The browser may have disconnected.
        with suppress(OSError), os.fdopen(writer, "wb") as target, zipfile.ZipFile(target, "w") as archive:
            for name, path in files:
                archive.write(path, name)

    threading.Thread(target=write, daemon=True).start()
    with os.fdopen(reader, "rb") as archive:
        while data := archive.read(1_000_000):
            yield data
