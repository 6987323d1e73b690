"""The stage that detects and tracks people, and a variant that stores its results."""

from __future__ import annotations

import io
import json
import zipfile
from bisect import bisect_right
from collections.abc import Iterable, Iterator, Sequence
from copy import copy
from dataclasses import replace
from fractions import Fraction
from itertools import pairwise
from pathlib import Path
from typing import Self

import numpy as np
import numpy.typing as npt

from .._core.atomic_files import write_file
from .._core.errors import InputError, OptionError
from .._core.sections import SECTION
from .._core.types import Clip, Float32Array, Person
from ..detection.frames import groups_of, per_clip
from .tracking import DETECTION_INTERVAL, Detector, FramePeople, OnFound, PeopleNetworks, PeopleTracker, Pose

_FORMAT = "motionveil-people-5"
_FOREVER = 1e12  # seconds
_TOLERANCE = Fraction(1, 200)  # timestamp tolerance when a frame is re-read, in seconds


class People:
    """Detects and tracks the people in a video, and sets `Clip.people`.

    Holds networks only; one object can process several videos at once.

    Args:
        detector: Detects people. Default: the embedded `PersonDetector`.
        pose: Estimates their poses. Default: the embedded `PoseEstimator`.
        second: An additional detector, such as `HubDetector`, which runs once a second and at cuts.
        still: Single-image mode, which detects smaller people.
    """

    def __init__(
        self,
        detector: Detector | None = None,
        pose: Pose | None = None,
        *,
        second: Detector | None = None,
        still: bool = False,
    ) -> None:
        self._networks = PeopleNetworks(detector, pose, second, still=still)
        self._section = SECTION
        self._on_found: OnFound | None = None
        # For `KnownPeople`; shared with the copies that `for_video` returns.
        self._times: list[Fraction] = []
        self._frames: list[FramePeople] = []

    def for_video(self, *, section: float = SECTION, on_found: OnFound | None = None) -> People:
        """A copy with settings for one video.

        Args:
            section: Length of sections in seconds, see `_core.sections`.
            on_found: See `OnFound`.
        """
        other = copy(self)
        other._section, other._on_found = section, on_found
        return other

    def without_sections(self) -> People:
        """A copy whose numbers last from the first frame to the last, however long a video is."""
        return self.for_video(section=_FOREVER, on_found=self._on_found)

    def stream(self, clips: Iterable[Clip]) -> Iterator[Clip]:
        """Set `people` and `hints` of clips (with `flow_to_previous`). Reads a fifth of a second ahead."""

        def track(clips: Iterable[Clip]) -> Iterator[FramePeople]:
            tracker = PeopleTracker(self._networks, self._on_found)
            for group in groups_of(clips, self._section, seconds=DETECTION_INTERVAL):
                yield from tracker.advance(group)

        for clip, frames in per_clip(clips, track):
            people, hints = zip(*frames, strict=True)
            yield replace(clip, people=people, hints=hints)


class KnownPeople(People):
    """Caches the people found in the first pass over a video, and reuses them in later passes.

    Pass the same object to `list_people` and `obfuscate_video`: both then use the same numbers, and the networks run
    only once. The arguments are those of `People`.

    Example:
        ```
        people = KnownPeople()
        list_people("film.mp4", people=people)
        obfuscate_video("film.mp4", "out.mp4", where=Where(keep_people=(3,)), people=people)
        ```
    """

    def __repr__(self) -> str:
        return f"KnownPeople({len(self._times)} frames)"

    @property
    def is_complete(self) -> bool:
        """Whether the video has been processed."""
        return bool(self._times)

    def stream(self, clips: Iterable[Clip]) -> Iterator[Clip]:
        """Set `people` and `hints` of clips, see `People.stream`.

        Raises OptionError for frames that were not processed the first time.
        """
        if self.is_complete:
            for clip in clips:
                people, hints = zip(*map(self._frame_at, clip.pts), strict=True)
                yield replace(clip, people=people, hints=hints)
            return
        times, frames = list[Fraction](), list[FramePeople]()
        for clip in super().stream(clips):
            times += clip.pts
            frames += map(FramePeople, clip.people or (), clip.hints or ())
            yield clip
        self._times += times
        self._frames += frames

    def at(self, time: Fraction | float) -> tuple[Person, ...]:
        """The people in the frame that is shown at a time in seconds."""
        index = bisect_right(self._times, time + _TOLERANCE) - 1
        return self._frames[index].people if index >= 0 else ()

    def between(self, start: Fraction | float, end: Fraction | float) -> Iterator[tuple[Fraction, tuple[Person, ...]]]:
        """Yield the time of each frame from `start` to `end` (inclusive, in seconds), and the people in it."""
        first, last = bisect_right(self._times, start - _TOLERANCE), bisect_right(self._times, end + _TOLERANCE)
        yield from zip(self._times[first:last], (frame.people for frame in self._frames[first:last]), strict=True)

    def _frame_at(self, time: Fraction) -> FramePeople:
        """The stored result for the frame with exactly this time."""
        index = bisect_right(self._times, time + _TOLERANCE) - 1
        if index < 0 or time - self._times[index] > _TOLERANCE:
            raise OptionError(
                f"it is not known who is in the frame at {float(time):.2f} s; find the people anew, in all of the "
                "part that is processed"
            )
        return self._frames[index]

    def save(self, path: str | Path) -> None:
        """Write the people to a file. It reveals how they move, and is readable only by its owner."""
        people = [person for frame in self._frames for person in frame.people]
        hints, hint_ends, hint_indices = _deduplicated([frame.hints for frame in self._frames], 5)
        outlines, ends, outline_indices = _deduplicated([outline for each in people for outline in each.outlines], 2)
        described = [
            (each.number, [outline_indices[id(outline)] for outline in each.outlines], each.has_pose, each.rivals,
             sorted(each.lookalikes), each.is_recognised)
            for each in people
        ]  # fmt: skip
        data = io.BytesIO()
        np.savez(
            data,
            format=np.array(_FORMAT),
            times=np.array([(time.numerator, time.denominator) for time in self._times], np.int64).reshape(-1, 2),
            counts=np.array([len(frame.people) for frame in self._frames], np.int64),
            hints=hints,
            hint_ends=hint_ends,
            hinted=np.array([hint_indices[id(frame.hints)] for frame in self._frames], np.int64),
            people=np.frombuffer(json.dumps(described, separators=(",", ":")).encode(), np.uint8),
            joints=np.array([person.joints for person in people], np.float32).reshape(-1, 33, 4),
            outlines=outlines,
            ends=ends,
        )
        write_file(Path(path), data.getvalue(), private=True)

    @classmethod
    def load(cls, path: str | Path) -> Self:
        """Read a file written by `save`. Raises InputError if it is invalid."""
        known = cls()
        try:
            with np.load(path, allow_pickle=False) as data:
                if str(data["format"]) != _FORMAT:
                    raise ValueError("another format")
                outlines = np.split(data["outlines"], data["ends"])
                everybody = [
                    Person(
                        number, joints, tuple(outlines[index] for index in shown), None, has_pose,
                        tuple(map(tuple, rivals)), frozenset(lookalikes), is_recognised,
                    )
                    for (number, shown, has_pose, rivals, lookalikes, is_recognised), joints in zip(
                        json.loads(data["people"].tobytes()), data["joints"], strict=True
                    )
                ]  # fmt: skip
                hints = np.split(data["hints"], data["hint_ends"])
                ends = np.cumsum(data["counts"]).tolist()
                known._times += [Fraction(*pair) for pair in data["times"].tolist()]
                for (start, end), index in zip(pairwise([0, *ends]), data["hinted"].tolist(), strict=True):
                    known._frames.append(FramePeople(tuple(everybody[start:end]), hints[index]))
            if not len(known._times) == len(known._frames) or (ends and ends[-1] != len(everybody)):
                raise ValueError("its parts do not fit together")
        except (OSError, ValueError, TypeError, LookupError, EOFError, ZeroDivisionError, zipfile.BadZipFile) as error:
            raise InputError(f"{path} does not tell who is in a video ({error}); find them anew") from error
        return known


def _deduplicated(
    arrays: Sequence[Float32Array], columns: int
) -> tuple[Float32Array, npt.NDArray[np.int64], dict[int, int]]:
    """Concatenate arrays (n, columns), storing those shared between frames only once.

    Returns the rows, the end of each array in them, and the index of each array by its `id`.
    """
    unique = {id(array): array for array in arrays}
    rows = np.concatenate([*unique.values(), np.zeros((0, columns), np.float32)])
    ends = np.cumsum([len(array) for array in unique.values()], dtype=np.int64)
    return rows, ends, {key: index for index, key in enumerate(unique)}
