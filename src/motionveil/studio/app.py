"""The web application of the studio, without access control (see `guard`)."""

import inspect
import json
from collections.abc import Awaitable, Callable
from functools import partial
from math import isfinite
from pathlib import Path
from typing import Any
from urllib.parse import quote

import numpy as np
from starlette.applications import Starlette
from starlette.concurrency import run_in_threadpool
from starlette.requests import ClientDisconnect, Request
from starlette.responses import FileResponse, JSONResponse, Response
from starlette.routing import Route

from .. import drawing
from .._core.errors import InputError, MotionveilError, OptionError, OutputError
from .._core.types import UInt8Array
from ..pipeline.people import picture_of
from ..scene.exchange import FORMATS, export_tracks
from ..scene.frames import frame_at
from ..scene.scene import SIGNS
from .editing import QUICK, SLOW, Action, picture
from .workspace import MissingError, Video, Workspace

STATIC = Path(__file__).resolve().parent / "static"
_ASSETS = {"index.html": "text/html", "app.js": "text/javascript", "app.css": "text/css", "icon.svg": "image/svg+xml"}
_MAX_JSON, _MAX_HEIGHT = 100_000, 1080  # bytes of a request, and pixels of a picture


class Studio:
    """The endpoints. They run in threads, and get the video, query parameters and the JSON `body` by name."""

    def __init__(self, workspace: Workspace) -> None:
        self._workspace = workspace

    def application(self) -> Starlette:
        """Create the ASGI application."""
        one = "/api/videos/{video}"
        endpoints: list[tuple[str, str, Callable[..., Any]]] = [
            ("GET", "/", partial(FileResponse, STATIC / "index.html")),
            *(
                ("GET", f"/{name}", partial(FileResponse, STATIC / name, media_type=kind))
                for name, kind in _ASSETS.items()
            ),
            ("GET", "/api/videos", lambda: [_summary(each) for each in reversed([*self._workspace.videos.values()])]),
            ("GET", one, _state),
            ("DELETE", one, self._workspace.delete),
            ("POST", f"{one}/scene", self._analyse),
            ("POST", f"{one}/actions", self._act),
            ("POST", f"{one}/result", self._render),
            ("DELETE", f"{one}/task", lambda video: setattr(video, "is_cancelled", True)),
            ("GET", f"{one}/frame", self._frame),
            ("GET", f"{one}/boxes", _boxes),
            ("GET", f"{one}/people/{{number:int}}", _portrait),
            ("GET", f"{one}/files/{{kind}}", _download),
        ]
        routes = [Route(path, self._respond(endpoint), methods=[method]) for method, path, endpoint in endpoints]
        handlers = dict.fromkeys((MotionveilError, OSError), self._handle_error)
        return Starlette(
            routes=[*routes, Route("/api/videos", self._upload, methods=["POST"])], exception_handlers=handlers
        )

    def _respond(self, endpoint: Callable[..., Any]) -> Callable[[Request], Awaitable[Response]]:
        names = () if isinstance(endpoint, partial) else inspect.signature(endpoint).parameters

        async def respond(request: Request) -> Response:
            given: dict[str, Any] = {**request.query_params, **request.path_params}
            if "video" in names:
                given["video"] = self._workspace.find(given["video"])
            if "body" in names:
                given["body"] = await _read_json(request)
            result = await run_in_threadpool(endpoint, **{name: given[name] for name in names if name in given})
            return result if isinstance(result, Response) else JSONResponse(result)

        return respond

    def _handle_error(self, request: Request, error: Exception) -> Response:
        video = self._workspace.videos.get(request.path_params.get("video", ""))
        status = 404 if isinstance(error, MissingError) else 507 if isinstance(error, OutputError | OSError) else 422
        return JSONResponse({"error": video.message(error) if video else str(error)}, status)

    async def _upload(self, request: Request) -> Response:
        """Add the video in the body of a request."""
        size, name = request.headers.get("content-length", ""), request.query_params.get("name", "")
        if not size.isdecimal():
            raise OptionError("the browser did not send the size of the video; try another browser")
        with self._workspace.upload(name, int(size)) as (path, add):
            try:
                with path.open("wb") as file:
                    async for part in request.stream():
                        await run_in_threadpool(file.write, part)
            except ClientDisconnect as error:
                raise InputError("the upload was interrupted; try again") from error
            return JSONResponse(_summary(await run_in_threadpool(add)))

    def _analyse(self, video: Video) -> dict[str, Any]:
        if video.task is None and not video.scene_path.exists():
            self._workspace.start(video, "Finding people", partial(self._workspace.analyse, video))
        return _state(video)

    def _render(self, video: Video, body: dict[str, Any]) -> dict[str, Any]:
        self._workspace.start(
            video, "Creating the video", partial(self._workspace.render, video, audio=body.get("audio") is True)
        )
        return _state(video)

    def _act(self, video: Video, body: dict[str, Any]) -> dict[str, Any]:
        """Edit the scene: {kind}, and the attributes of `Action`."""
        if (kind := body.get("kind")) not in (*QUICK, *SLOW) or video.task is not None:
            raise OptionError("this video is busy; wait for it, or cancel that" if video.task else "unknown action")
        try:
            left, top, right, bottom = (_number(each) for each in body.get("box", (0, 0, 0, 0)))
            time, track, other = (_number(body.get(name, 0)) for name in ("time", "track", "other"))
            action = Action(
                self._workspace,
                video,
                time,
                int(track),
                int(other),
                (left, top, right, bottom),
                dict(body.get("choices", {})),
            )
            video.result.unlink(missing_ok=True)
            self._workspace.start(video, "Following", getattr(action, kind), at_once=True) if kind in SLOW else getattr(
                action, kind
            )()
        except (ValueError, TypeError, AttributeError) as error:
            raise OptionError("this action is invalid; reload the page") from error
        return _state(video)

    def _frame(self, video: Video, time: str = "0", view: str = "original") -> Response:
        return _jpeg(picture(self._workspace, video, _number(time), view), _MAX_HEIGHT)


def _summary(video: Video) -> dict[str, Any]:
    return {
        "id": video.folder.name,
        "name": video.name,
        "task": video.task,
        "error": video.error,
        "hasResult": video.result.exists(),
    }


def _state(video: Video) -> dict[str, Any]:
    """All that the page shows of a video."""
    info = video.info
    state = _summary(video) | {"rate": float(info.frame_rate), "isImage": info.is_image, "hasAudio": info.has_audio}
    if not video.scene_path.exists():
        return state | {"seconds": float(info.duration or 0), "tracks": None}
    scene, size = video.scene, (info.width, info.height) * 2
    tracks = [
        {name: getattr(each, name) for name in ("key", "number", "label", "spans")}
        | {"rivals": sorted({*each.rivals, *each.lookalikes})}
        for each in (*sorted(scene.tracks.values(), key=lambda each: each.number), *scene.additions)
    ]
    doubts = [vars(each) | {"box": np.divide(each.box, size).tolist()} for each in scene.doubts]
    seconds = next(scene.keyframes(backwards=True)).time
    return state | {
        "seconds": seconds,
        "tracks": tracks,
        "doubts": doubts,
        "choices": scene.choices,
        "edits": len(scene.edits),
    }


def _boxes(video: Video, time: str = "0") -> list[dict[str, Any]]:
    """The key and the box of each track in a frame, as fractions of it, the largest first."""
    frame = frame_at(video.scene, _number(time) + 1e-3)
    found = [each for each in frame.subjects if sum(each.weights) >= 0.5 and each.views[0].label not in SIGNS]
    found.sort(key=lambda each: -each.views[0].cells.size)
    return [
        {"key": each.views[0].track, "box": np.divide(each.views[0].box, frame.grid[::-1] * 2).clip(0, 1).tolist()}
        for each in found
    ]


def _portrait(video: Video, number: int) -> Response:
    if number not in video.scene.tracks:
        raise MissingError("there is no such person")
    image = picture_of(video.scene.tracks[number], video.scene, video.source)
    return _jpeg(image[: image.shape[1]], 96)


def _download(video: Video, kind: str) -> Response:
    """The result, the scene, or the tracks in a format."""
    path = {"result": video.result, "scene": video.scene_path}.get(kind)
    if f".{kind}" in FORMATS:
        export_tracks(video.scene, path := video.folder / f"tracks.{kind}", overwrite=True)
    if path is None or not path.exists():
        raise MissingError("this file does not exist; create the video again")
    name = quote(f"{Path(video.name).stem}{'_veiled' * (kind == 'result')}{path.suffix}")
    return FileResponse(path, headers={"Content-Disposition": f"attachment; filename*=utf-8''{name}"})


def _jpeg(image: UInt8Array, height: int) -> Response:
    return Response(
        drawing.encode_image(drawing.thumbnail(image, min(height, len(image))), ".jpg"), media_type="image/jpeg"
    )


def _number(value: Any) -> float:
    try:
        if isfinite(number := float(value)):
            return number
    except ValueError, TypeError, OverflowError:
        pass
    raise OptionError(f"{value!r:.40} is not a number")


async def _read_json(request: Request) -> dict[str, Any]:
    data = b""
    async for part in request.stream():
        if len(data := data + part) > _MAX_JSON:
            raise OptionError("the request is too large")
    try:
        return dict(json.loads(data or b"{}"))
    except (ValueError, TypeError, RecursionError) as error:
        raise OptionError("the request must be a JSON object") from error
