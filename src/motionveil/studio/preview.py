"""Interactive single-frame previews, and hit testing for clicks on them."""

import threading
from collections import deque
from collections.abc import Callable
from contextlib import suppress
from dataclasses import replace
from fractions import Fraction
from functools import lru_cache, partial
from pathlib import Path

import numpy as np

from .. import drawing, ops
from .._core.errors import InputError, OptionError
from .._core.types import Clip, Float32Array, Point, UInt8Array
from ..networks.features import Detailed, FeatureExtractor
from ..detection.templates import built_in_library, make_template, saliency_maps
from ..obfuscation.factory import Networks, assemble
from ..obfuscation.obfuscators import Explained
from ..obfuscation.remembering import RememberingNetworks
from ..ops import Mask
from ..pipeline.obfuscation import region_for
from ..pipeline.runner import Window, first_frames
from ..pipeline.settings_file import ClickedTemplate, Settings
from ..pipeline.shape_following import follow_shape
from ..regions import Pick, Rectangle
from ..video import open_source, read_picture
from .cast import Cast, read_cast
from .workspace import Film, Moment, Project, Workspace

_CONTEXT_FRAMES = 1  # earlier frames that are processed too, for motion
_MAX_SIDE = 1600  # pixels of the long side of pictures
_MIN_OPACITY = 0.3  # opacity of a detection
_MIN_SALIENCY = 0.5  # saliency of a match

# A person who was missed:
_FAINT = (0.22, 0.17)  # thresholds for faint detections; the first one with a region at the point is used
_HEIGHTS = (0.03, 0.9)  # minimum and maximum height, relative to the frame
_DEFAULT_SIZE = (0.14, 0.36)  # width and height without any detection, relative to the height of the frame
_MARGIN = 0.12  # margin on each side, relative to the person

# A false detection:
_STEP, _STEPS = 0.5, 12  # seconds and number of steps to go back to the first detection
_AREA_RATIOS = (0.4, 2.5)  # area of an earlier detection of the same object, relative to the one at the click


class Previewer:
    """Renders previews, one at a time. Networks are loaded once. Thread-safe."""

    def __init__(self, workspace: Workspace) -> None:
        self._workspace = workspace
        self._lock = threading.RLock()
        self._networks = lru_cache(2)(_networks_of)
        self._clips = lru_cache(3)(_clips_until)
        self._preview = lru_cache(4)(self._create_preview)

    def picture(self, project: Project, time: float, view: str, name: str = "") -> bytes:
        """The frame at the given time, as JPEG.

        view: 'original'; 'hidden' marks what is hidden; 'result'; or 'matches' marks those of the template `name`.
        Until the people in the video are known, everybody is hidden.
        """
        with self._lock:
            if view == "matches":
                image, extractor = self._frame_and_extractor(project, time)
                template = project.settings.library().made_with(extractor.fingerprint).select([name])
                return as_jpeg(drawing.overlay(image, saliency_maps(image, template, extractor)[0]))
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
            image, extractor = self._frame_and_extractor(project, time)
            origin = f"{project.film.name} at {x:g},{y:g}, {time:g} s"
            template = make_template(name, image, Point(x, y), extractor, origin=origin)
            share = float((saliency_maps(image, [template], extractor)[0] >= _MIN_SALIENCY).mean())
        known = project.settings.library().made_with(extractor.fingerprint)
        others = [(float(each.vector @ template.vector), each.name) for each in known if each.name != name]
        return ClickedTemplate.of(template, x, y, time), share, max(others)[1] if others else None

    def missed_person(self, project: Project, x: float, y: float, time: float) -> tuple[Rectangle, Float32Array | None]:
        """Locate a person who was missed, see `missed_person`."""
        with self._lock:
            image, extractor = self._frame_and_extractor(project, time)
            if not project.settings.make_preset().strict:
                extractor = Networks("secure").extractor(still=project.film.is_image)
            return missed_person(image, Point(x, y), extractor)

    def false_detection(self, project: Project, x: float, y: float, time: float) -> Pick:
        """Follow a false detection back to its first appearance, see `false_detection`."""
        return false_detection(self._workspace.source(project), x, y, time, partial(self._detected_at, project))

    def _detected_at(self, project: Project, x: float, y: float, time: float) -> Mask | None:
        """The connected detection at a point, (H, W) bool; None if there is none. Drawn areas do not count."""
        settings = replace(project.settings, areas=(), who="everyone", leave_out=(), whole_frame=False)
        if not settings.hide:
            return None
        with self._lock:
            source = self._workspace.source(project)
            found = self._obfuscated(source, self._clips(source, project.film, time), settings)
            return _component_at(ops.to_host(found.opacity[-1]) > _MIN_OPACITY, x, y)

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

    def _frame_and_extractor(self, project: Project, time: float) -> tuple[UInt8Array, FeatureExtractor]:
        """The frame at the given time, and the feature extractor for it."""
        source = self._workspace.source(project)
        last = self._clips(source, project.film, time)[-1]
        networks = self._networks_for(project.settings, (source, last.pts[-1]))
        return last.frames[-1], networks.extractor(still=project.film.is_image, frames=last.frames[-1:])

    def _create_preview(
        self, source: Path, film: Film, time: float, settings: Settings, cast: Cast | None
    ) -> tuple[UInt8Array, UInt8Array]:
        clips = self._clips(source, film, time)
        original = clips[-1].frames[-1]
        settings = _settings_at(settings, clips[0].pts[0], clips[-1].pts[-1])
        if settings.hides_nothing:
            return drawing.overlay(original, ops.zeros(original.shape[:2])), original
        last = self._obfuscated(source, clips, settings, cast)
        return drawing.overlay(original, ops.to_host(last.opacity[-1])), ops.to_host(last.obfuscated.frames[-1])

    def _obfuscated(
        self, source: Path, clips: tuple[Clip, ...], settings: Settings, cast: Cast | None = None
    ) -> Explained:
        """Obfuscate clips. Returns the last one."""
        frames = partial(first_frames, source, Window())
        with open_source(source) as opened:
            info = opened.info
        networks, where = self._networks_for(settings, (source, clips[-1].pts[-1])), settings.where()
        if cast is None:
            where, people = replace(where, keep_people=(), only_people=()), networks.people(still=info.is_image)
        else:
            people = cast.known
        region, flow, _ = region_for(networks, info, where, settings.library(), frames=frames, whole=False)
        method = assemble(settings.make_preset(), region, flow, seed=settings.seed, frames=frames, people=people)
        with ops.single_threaded():
            *_, last = method.explain(iter(clips))
        return last

    def _networks_for(self, settings: Settings, image: object) -> Networks:
        """The networks of a preset. They cache their results for one image."""
        return self._networks(settings.preset, settings.smallest_person).about(image)


def _networks_of(preset: str, smallest_person: float | None) -> RememberingNetworks:
    return RememberingNetworks(Settings(preset=preset, smallest_person=smallest_person).make_preset())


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


def _settings_at(settings: Settings, first: Fraction, last: Fraction) -> Settings:
    """Settings with only the areas and false detections that are active at this time."""
    areas = tuple(
        area
        for area in settings.areas
        if (area.times[0] or 0) <= last and (area.times[1] is None or last < area.times[1])
    )
    leave_out = tuple(
        pick for pick in settings.leave_out if first <= Fraction(pick.time).limit_denominator(1_000_000) <= last
    )
    return replace(settings, areas=areas, leave_out=leave_out)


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


def false_detection(
    path: Path, x: float, y: float, time: float, detected_at: Callable[[float, float, float], Mask | None]
) -> Pick:
    """Follow a false detection at a point back to its first appearance.

    detected_at: returns the detection at (x, y, time) as a mask (H, W), or None.
    """
    mask = detected_at(x, y, time)
    if mask is None:
        raise OptionError("nothing is hidden there; click on something that is hidden")
    best, area = Pick(x, y, time), int(mask.sum())
    left, top, width, height = _box_of(mask)
    way = follow_shape(
        path, Rectangle(left, top, width, height), time, mask=mask.astype(np.float32), seconds=_STEP * _STEPS, work=10
    )
    first = max(0.0, way.times[0] or 0.0, *(doubt for doubt in way.doubts[:1] if doubt < time))
    for earlier in (time - _STEP * step for step in range(1, _STEPS + 1)):
        if earlier < first:
            break
        x0, y0, x1, y1 = way.at(earlier).box()
        place = x0 + (x - left) / width * (x1 - x0), y0 + (y - top) / height * (y1 - y0)
        before = detected_at(*place, earlier)
        if before is None or not _AREA_RATIOS[0] * area <= int(before.sum()) <= _AREA_RATIOS[1] * area:
            break
        best = Pick(round(place[0], 1), round(place[1], 1), earlier)
    return best
