"""Tracks go out as CSV, MOT, COCO keypoints or SLEAP, and come in as MOT or COCO."""

import csv
import json
import warnings
from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator
from importlib import import_module
from pathlib import Path
from typing import Any, NamedTuple

import numpy as np
import numpy.typing as npt

from .._core.atomic_files import check_replaceable, move_into_place, temporary_path
from .._core.errors import DependencyError, InputError, OptionError, OutputError
from .._core.types import Float32Array
from .frames import scene_frames
from .keypoints import KEYPOINTS, VISIBLE
from .scene import PERSON
from .storage import Scene

NAMES = ("head", *KEYPOINTS)
"""The keypoints of exports."""


class Row(NamedTuple):
    """Somebody in a frame, in pixels. box: left, top, width, height. points: (65, 3), x, y and confidence or 0."""

    frame: int
    time: float
    person: int
    score: float
    box: list[float]
    points: npt.NDArray[np.float64]


def rows_of(scene: Scene) -> Iterator[Row]:
    """Yield everybody who has a number, frame by frame. Frames count from 0, at the first that was analysed."""
    for index, frame in enumerate(scene_frames(scene.keyframes())):
        scale = np.array([scene.description.width / frame.grid[1], scene.description.height / frame.grid[0]])
        for subject in sorted(frame.subjects, key=lambda each: each.views[0].number):
            view, shape = subject.views[0], subject.silhouette(frame.grid, range(1, len(KEYPOINTS)))
            if view.label == PERSON and view.number and sum(subject.weights) >= 0.5:
                points, corners = (
                    np.zeros((len(NAMES), 3)),
                    np.reshape(view.box, (2, 2)).clip(0, frame.grid[::-1]) * scale,
                )
                if shape is not None and shape.head is not None:
                    points[0] = *shape.head[:2], 1
                if shape is not None and shape.keypoints is not None:
                    points[1:] = shape.keypoints[:, :3]
                points[:, :2] = (points[:, :2] + 0.5) * scale - 0.5
                points = points.round(2) * (points[:, 2:].round(2) > 0)
                box = np.append(corners[0], corners[1] - corners[0]).round(2).tolist()
                yield Row(index, round(frame.time, 6), view.number, round(view.score, 3), box, points)


def _write_csv(scene: Scene, path: Path) -> None:
    with path.open("w", newline="", encoding="utf-8") as file:
        table = csv.writer(file)
        table.writerow(["frame", "time", "person", "keypoint", "x", "y", "confidence"])
        for row in rows_of(scene):
            table.writerows(
                [*row[:3], name, *point] for name, point in zip(NAMES, row.points.tolist(), strict=True) if point[2]
            )


def _write_mot(scene: Scene, path: Path) -> None:
    with path.open("w", newline="", encoding="utf-8") as file:
        csv.writer(file).writerows(
            [row.frame + 1, row.person, *row.box, row.score, -1, -1, -1] for row in rows_of(scene)
        )


def _write_coco(scene: Scene, path: Path) -> None:
    size, count = (
        {"width": scene.description.width, "height": scene.description.height},
        next(scene.keyframes(backwards=True)).index + 1,
    )
    images = [{"id": index + 1, "file_name": f"{index:06}.png", **size} for index in range(count)]
    categories = [{"id": 1, "name": PERSON, "keypoints": NAMES, "skeleton": []}]
    with path.open("w", encoding="utf-8") as file:
        file.write(
            f'{{"info": {{}}, "images": {json.dumps(images)}, "categories": {json.dumps(categories)}, "annotations": ['
        )
        for number, row in enumerate(rows_of(scene), 1):
            points = [[x, y, 2 if seen >= VISIBLE else int(seen > 0)] for x, y, seen in row.points.tolist()]
            record: dict[str, Any] = {
                "id": number,
                "image_id": row.frame + 1,
                "category_id": 1,
                "track_id": row.person,
                "iscrowd": 0,
            }
            record |= {"bbox": row.box, "area": round(row.box[2] * row.box[3], 2), "score": row.score}
            record |= {
                "keypoints": [each for point in points for each in point],
                "num_keypoints": int(np.count_nonzero(row.points[:, 2])),
            }
            file.write("," * (number > 1) + json.dumps(record))
        file.write("]}\n")


def _write_sleap(scene: Scene, path: Path) -> None:
    try:
        sleap = import_module("sleap_io")
    except ImportError as error:
        raise DependencyError("SLEAP files need sleap-io: pip install 'motionveil[sleap]'") from error
    skeleton, video = sleap.Skeleton([*NAMES]), sleap.Video("video.mp4", open_backend=False)
    tracks, frames = (
        {number: sleap.Track(f"person {number}") for number in scene.tracks},
        defaultdict[int, list[Any]](list),
    )
    for row in (row for row in rows_of(scene) if row.points.any()):
        points = np.where(row.points[:, 2:] > 0, row.points[:, :2], np.nan)
        track = tracks.setdefault(row.person, sleap.Track(f"person {row.person}"))
        frames[row.frame].append(
            sleap.PredictedInstance.from_numpy(points, skeleton, row.points[:, 2], row.score, track)
        )
    labelled = [sleap.LabeledFrame(video, index, instances) for index, instances in frames.items()]
    sleap.save_slp(sleap.Labels(labelled, [video], [skeleton], [*tracks.values()]), str(path), verbose=False)


FORMATS: dict[str, Callable[[Scene, Path], None]] = {
    ".csv": _write_csv,
    ".txt": _write_mot,
    ".json": _write_coco,
    ".slp": _write_sleap,
}
"""Writers by extension."""


def export_tracks(scene: Scene, target: str | Path, *, overwrite: bool = False) -> None:
    """Write the people of a scene, frame by frame, in pixels. The file is readable by its owner only.

    The extension selects the format: ``.csv`` (frame, time, person, keypoint, x, y, confidence), ``.txt`` (MOT boxes,
    frames from 1), ``.json`` (COCO keypoints) or ``.slp`` (SLEAP). Warns that movement can identify people.

    Raises:
        MotionveilError: For another extension, or if the file exists or cannot be written.
    """
    target = Path(target)
    if target.suffix.lower() not in FORMATS:
        raise OptionError(f"tracks cannot be written as {target.name}; choose one of {', '.join(FORMATS)}")
    if target.is_dir():
        raise OutputError(f"{target} is a folder; choose another name")
    check_replaceable(target, overwrite=overwrite)
    try:
        with temporary_path(target, folder=True) as folder:
            FORMATS[target.suffix.lower()](scene, folder / target.name)
            (folder / target.name).chmod(0o600)
            move_into_place(folder / target.name, target, overwrite=overwrite, private=True)
    except OSError as error:
        raise OutputError(f"{target} cannot be written ({error.strerror}); choose another folder") from error
    warnings.warn("movement and build can identify people; protect the tracks like personal data", stacklevel=2)


def read_tracks(path: Path, width: int, height: int, last: int | None) -> dict[int, Float32Array]:
    """The boxes (n, 5) of people in a MOT or COCO file, by frame from 0: left, top, right, bottom and score.

    last: the index of the video's last frame, if known. Raises InputError if the file is broken or does not fit.
    """
    if not path.is_file():  # a device or pipe may never end
        raise InputError(f"{path} is not a file; give one in the format MOT or COCO")
    try:
        text = path.read_text("utf-8-sig")
    except (OSError, ValueError) as error:
        raise InputError(f"{path} cannot be read as text; give a file in the format MOT or COCO") from error
    boxes = defaultdict[int, list[list[float]]](list)
    for place, values in _coco_boxes(path, text, width, height) if text.lstrip()[:1] in "{[" else _mot_boxes(text):
        try:
            frame, x, y, across, down = numbers = np.array(values, float)
            if not np.isfinite(numbers).all() or frame % 1 or frame < 0 or min(across, down) <= 0:
                raise ValueError
        except ValueError, TypeError, OverflowError:
            raise InputError(
                f"{path}, {place}: expected a frame, and a box with a positive size; mend or remove it"
            ) from None
        if x >= width or y >= height or x + across <= 0 or y + down <= 0 or (last is not None and frame > last):
            raise InputError(
                f"{path}, {place}: the box is outside this video of {width}x{height}; give the file of this video"
            )
        boxes[int(frame)].append([x, y, x + across, y + down, 1.0])
    if not boxes:
        raise InputError(f"{path} has no boxes of people; give a file in the format MOT or COCO")
    return {frame: np.array(each, np.float32).clip(-1e6, 1e6) for frame, each in boxes.items()}


def _mot_boxes(text: str) -> Iterator[tuple[str, list[Any]]]:
    for number, line in enumerate(text.splitlines(), 1):
        if fields := line.replace(",", " ").split():
            yield f"line {number}", [int(fields[0]) - 1 if fields[0].isdecimal() else "?", *fields[2:6]]


def _coco_boxes(path: Path, text: str, width: int, height: int) -> Iterable[tuple[str, list[Any]]]:
    """Images are the frames, in the order of their identifiers, or as numbered in their names."""
    try:
        data = json.loads(text)
        images = sorted(data["images"], key=lambda each: each["id"])
        if any((each.get("width", width), each.get("height", height)) != (width, height) for each in images):
            raise InputError(f"the images of {path} are not {width}x{height}; give the file of this video")
        digits = [
            "".join(filter(str.isdecimal, Path(each.get("file_name", "")).stem.rpartition("_")[2])) for each in images
        ]
        frames = {each["id"]: int(digits[index]) if all(digits) else index for index, each in enumerate(images)}
        people = {each["id"] for each in data["categories"] if each["name"].lower() in (PERSON, "pedestrian", "people")}
        found = enumerate(data["annotations"], 1)
        return [
            (f"annotation {n}", [frames.get(each["image_id"]), *each["bbox"]])
            for n, each in found
            if each["category_id"] in people
        ]
    except json.JSONDecodeError as error:
        raise InputError(f"{path}, line {error.lineno}: invalid JSON ({error.msg}); export it again") from error
    except (LookupError, TypeError, AttributeError, RecursionError) as error:
        raise InputError(f"{path} is not in the format COCO ({error!r:.60}); export it again") from error
