"""Interactive single-frame previews, and hit testing for clicks on them."""

import threading
from collections import deque
from contextlib import suppress
from dataclasses import replace
from functools import cached_property, lru_cache, partial
from math import inf
from pathlib import Path

import numpy as np

from .. import drawing, ops
from .._core.errors import InputError, OptionError
from .._core.types import Clip, Float32Array, Point, UInt8Array
from ..networks.features import Detailed, FeatureExtractor, ViTEncoder
from ..obfuscation.methods import build_obfuscator
from ..obfuscation.networks import Networks
from ..obfuscation.obfuscators import Selective
from ..ops import Mask
from ..pipeline.runner import Window, first_frames
from ..pipeline.settings_file import ClickedTemplate, Settings
from ..rendering.areas import Rectangle
from ..rendering.cover import scene_frames
from ..rendering.selection import Pick, subject_at
from ..selective.templates import OBJECT_FEATURES, built_in_library, make_object_template, saliency_maps
from ..video import open_source, probe, read_picture
from .cast import Cast, frame_at, read_cast
from .workspace import Film, Moment, Project, Workspace

_CONTEXT_FRAMES = 1  # earlier frames that are processed too, for motion
_MAX_SIDE = 1600  # pixels of the long side of pictures
_MIN_SALIENCY = 0.5  # saliency of a match

# A person who was missed:
_FAINT = (0.22, 0.17)  # thresholds for faint detections; the first one with a region at the point is used
_HEIGHTS = (0.03, 0.9)  # minimum and maximum height, relative to the frame
_DEFAULT_SIZE = (0.14, 0.36)  # width and height without any detection, relative to the height of the frame
_MARGIN = 0.12  # margin on each side, relative to the person


class Previewer:
    """Renders previews, one at a time. Networks are loaded once. Thread-safe."""

    def __init__(self, workspace: Workspace) -> None:
        self._workspace = workspace
        self._lock = threading.RLock()
        self._networks, self._published = Networks(), lru_cache(1)(Networks)
        self._clips = lru_cache(3)(_clips_until)
        self._preview = lru_cache(4)(self._create_preview)

    def picture(self, project: Project, time: float, view: str, name: str = "") -> bytes:
        """The frame at the given time, as JPEG.

        view: 'original'; 'hidden' marks what is hidden; 'result'; or 'matches' marks those of the template `name`.
        Until the people in the video are known, everybody is hidden.
        """
        with self._lock:
            if view == "matches":
                template = project.settings.library()[name]
                image, extractor = self._frame(project, time), self._networks.extractor_of(template.fingerprint)
                return as_jpeg(drawing.overlay(image, saliency_maps(image, [template], extractor)[0]))
            source, film = self._workspace.source(project), project.film
            if view == "original":
                return as_jpeg(self._clips(source, film, time)[-1].frames[-1])
            cast = read_cast(self._workspace.people_folder(project)) if project.people == "found" else None
            hidden, result = self._preview(source, film, time, project.settings, cast)
            return as_jpeg(hidden if view == "hidden" else result)

    def template(
        self, project: Project, name: str, x: float, y: float, time: float
    ) -> tuple[ClickedTemplate, float, str | None]:
        """Create a template from a point in a frame.

        Returns it with the fraction of the frame that it matches, and the name of the most similar other template.
        """
        with self._lock:
            image, extractor = self._frame(project, time), self._objects
            origin = f"{project.film.name} at {x:g},{y:g}, {time:g} s"
            template = make_object_template(name, image, [Point(x, y)], extractor, origin=origin)
            share = float((saliency_maps(image, [template], extractor)[0] >= _MIN_SALIENCY).mean())
        known = project.settings.library().made_with(extractor.fingerprint)
        others = [(float(each.vector @ template.vector), each.name) for each in known if each.name != name]
        return ClickedTemplate.of(template, x, y, time), share, max(others)[1] if others else None

    def missed_person(self, project: Project, x: float, y: float, time: float) -> tuple[Rectangle, Float32Array | None]:
        """Locate a person who was missed, see `missed_person`."""
        with self._lock:
            extractor = self._networks.extractor(still=project.film.is_image)
            return missed_person(self._frame(project, time), Point(x, y), extractor)

    def false_detection(self, project: Project, x: float, y: float, time: float) -> Pick:
        """The pick that selects the track at a point from its beginning. Raises OptionError if there is none."""
        if project.people != "found":
            raise OptionError("the video is still being analysed; wait until its people are listed")
        scene, film = read_cast(self._workspace.people_folder(project)).scene, project.film
        try:
            frame = frame_at(scene, time + 0.5 / film.frame_rate)
            track = subject_at(Pick(x, y, frame.time), frame, (film.height, film.width)).views[0].track
        except OptionError:
            raise OptionError("nothing is hidden there; click on something that is hidden") from None
        # Between keyframes, a track is there from the frame after the previous one.
        views = ((each.time, view) for each in scene_frames(scene.keyframes()) for view in each.subjects)
        start, first = next((at, subject.views[0]) for at, subject in views if subject.views[0].track == track)
        row, column = np.unravel_index(ops.depth(np.pad(first.cells, 1) > 0).argmax(), np.add(first.cells.shape, 2))
        scale = film.height / frame.grid[0]
        return Pick(float(first.left + column - 0.5) * scale, float(first.top + row - 0.5) * scale, start)

    def moment(self, project: Project, result: Path, moment: Moment) -> bytes:
        """The surroundings of a moment to review as JPEG: original and result side by side."""
        pictures = []
        with self._lock:
            for path in (self._workspace.source(project), result):
                try:  # one frame later, when the change is visible
                    pictures.append(read_picture(path, time=moment.time + 1 / project.film.frame_rate))
                except InputError:
                    pictures.append(read_picture(path, time=moment.time))
        pictures[0] = pictures[0].copy()
        drawing.outline(pictures[0], moment.box)
        return as_jpeg(drawing.side_by_side([drawing.thumbnail(_crop_around(each, moment), 150) for each in pictures]))

    @cached_property
    def _objects(self) -> FeatureExtractor:
        return ViTEncoder(OBJECT_FEATURES)

    def _frame(self, project: Project, time: float) -> UInt8Array:
        return ops.to_host(self._clips(self._workspace.source(project), project.film, time)[-1].frames[-1])

    def _create_preview(
        self, source: Path, film: Film, time: float, settings: Settings, cast: Cast | None
    ) -> tuple[UInt8Array, UInt8Array]:
        clips = self._clips(source, film, time)
        original = clips[-1].frames[-1]
        times = float(clips[0].pts[0]), float(clips[-1].pts[-1])
        if _active(settings, *times).hides_nothing:
            return drawing.overlay(original, np.zeros(original.shape[:2], np.float32)), original
        networks = self._networks if settings.make_preset().tracks_people else self._published(settings.preset)
        with ops.single_threaded():
            *_, last = method_for(source, settings, *times, cast, networks).explain(iter(clips))
        return drawing.overlay(original, ops.to_host(last.opacity[-1])), ops.to_host(last.obfuscated.frames[-1])


def method_for(
    source: Path, settings: Settings, start: float, end: float, cast: Cast | None, networks: Networks | None = None
) -> Selective:
    """The method for a part of a video, in seconds. Until its people are known, everybody is hidden."""
    where = _active(settings, start, end).where()
    if cast is None:
        where = replace(where, keep_people=(), only_people=(), leave_out=())
    # The scene was made with the usual settings. Smaller people are looked for here, unless numbers are needed.
    is_usable = settings.smallest_person is None or where.keeps_people or bool(where.leave_out)
    return build_obfuscator(
        where=where,
        preset=settings.make_preset(),
        scene=cast.scene if cast is not None and is_usable else None,
        library=settings.library(),
        networks=networks,
        seed=settings.seed,
        info=probe(source),
        frames=partial(first_frames, source, Window()),
    )


def _active(settings: Settings, start: float, end: float) -> Settings:
    """Settings with only the areas that are active between these times."""
    areas = (each for each in settings.areas if (each.times[0] or 0) <= end and start < (each.times[1] or inf))
    return replace(settings, areas=tuple(areas))


def _clips_until(path: Path, film: Film, time: float) -> tuple[Clip, ...]:
    """The previous frame and the frame at the given time, as one clip each."""
    if film.is_image:
        with open_source(path) as source:
            return tuple(source)
    step = 1 / film.frame_rate
    # There may be long gaps between frames, or before the first one.
    for begin in (max(0.0, time - (_CONTEXT_FRAMES + 1.5) * step), 0.0):
        with (
            suppress(InputError),
            open_source(path, start=begin or None, end=time + step / 2, clip_length=1) as source,
        ):
            if last := deque(source, maxlen=_CONTEXT_FRAMES + 1):
                return tuple(replace(clip, start=index) for index, clip in enumerate(last))
    with open_source(path, clip_length=1) as source:
        return (next(iter(source)),)


def as_jpeg(picture: UInt8Array) -> bytes:
    """Encode a picture as JPEG, reduced to the size of a screen."""
    longest = max(picture.shape[:2])
    if longest > _MAX_SIDE:
        picture = drawing.thumbnail(picture, max(1, round(picture.shape[0] * _MAX_SIDE / longest)))
    return drawing.encode_image(picture, ".jpg")


def _crop_around(picture: UInt8Array, moment: Moment) -> UInt8Array:
    """Crop a box with its surroundings, if possible with an aspect ratio of 4:3."""
    rows, columns = picture.shape[:2]
    left, top, width, height = moment.box
    high = min(rows, max(height * 2, width * 3 // 2, rows // 3, 8))
    wide = min(columns, max(8, high * 4 // 3))
    first_row = min(max(0, top + height // 2 - high // 2), rows - high)
    first_column = min(max(0, left + width // 2 - wide // 2), columns - wide)
    return picture[first_row : first_row + high, first_column : first_column + wide]


def _component_at(mask: Mask, x: float, y: float) -> Mask | None:
    """The connected part of a mask (H, W) at a point; None if there is none."""
    _, pieces = ops.pieces(mask)
    row, column = (min(max(0, round(at)), side - 1) for at, side in zip((y, x), pieces.shape, strict=True))
    number = pieces[row, column]
    return None if number == 0 else pieces == number


def _box_of(mask: Mask) -> tuple[int, int, int, int]:
    """(left, top, width, height) of a mask (H, W)."""
    rows, columns = np.flatnonzero(mask.any(axis=1)), np.flatnonzero(mask.any(axis=0))
    return int(columns[0]), int(rows[0]), len(columns), len(rows)


def missed_person(
    image: UInt8Array, point: Point, extractor: FeatureExtractor
) -> tuple[Rectangle, Float32Array | None]:
    """Locate a person who was missed around a point of an image.

    Returns a box, and their outline (H, W) in [0, 1]. Without a faint detection, the box has a typical size, and there
    is no outline.
    """
    height, width = image.shape[:2]
    if not (0 <= point.x < width and 0 <= point.y < height):
        raise OptionError("this point is outside the frame")
    closer = extractor.in_detail(height, width) if isinstance(extractor, Detailed) else None
    templates = built_in_library().made_with(extractor.fingerprint).select("person")
    saliency = saliency_maps(image, templates, closer or extractor).max(axis=0)
    wide, high = (share * height for share in _DEFAULT_SIZE)
    left, top, outline = point.x - wide / 2, point.y - high / 2, None
    for least in _FAINT:
        mask = _component_at(saliency > least, *point)
        if mask is None:
            continue
        x, y, columns, rows = _box_of(mask)
        if _HEIGHTS[0] * height <= rows <= _HEIGHTS[1] * height and columns <= 0.6 * width:
            room = _MARGIN * max(columns, rows)
            left, top, wide, high = x - room, y - room, columns + 2 * room, rows + 2 * room
            outline = mask.astype(np.float32)
            break
    right, bottom = min(width, round(left + wide)), min(height, round(top + high))
    left, top = max(0, round(left)), max(0, round(top))
    return Rectangle(left, top, max(4, right - left), max(4, bottom - top)), outline
