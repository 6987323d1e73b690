"""A second look at each body, once it is tracked and outlined. Whatever it moves stays covered, see `adoption`."""

from collections import Counter
from collections.abc import Sequence
from dataclasses import replace
from heapq import nlargest

import numpy as np

from ..._core.types import Float32Array
from ...scene.keypoints import BODY
from ...scene.motion import displacements, flow_at
from ...scene.scene import PERSON, Detection, Keyframe
from ..bodies import Trace
from ..contours import is_distant
from ..landmarks import Finder, shows_legs
from ..plausibility import has_loose_head
from ..verification import Prober, verified
from .adoption import completed_by, with_body, with_former
from .consensus import consensus_on
from .cutouts import cut_out, lacks_pose
from .isolation import outvoted, refitted, with_joints
from .rotation import at_any_angle, may_be_turned, missed_legs

_MOST, _TURNED = 24, 2  # people in a frame who get a second look, and who get one at any angle; the largest first
_SCORE = 0.4, 0.5  # their least score, and that from which their outline is trusted
_TRIES = 4  # after so many searches in vain, only one in so many keyframes has another
_MEMORY = 0.7  # seconds for which lost joints tell where to look
_BRIEF = 0.22  # seconds up to which interpolated joints are better than those of a cut-out
_CELLS = 40, 250  # their least area: for a pose that is judged by their outline, and for one that is not


class SecondLook:
    """Corrects joints, and finds missing ones. Call it once per keyframe of a video."""

    def __init__(self, probe: Prober) -> None:
        self._probe = probe
        self._failures = Counter[int]()  # by track: keyframes in a row without a pose at any angle
        self._last: dict[int, tuple[float, Float32Array]] = {}  # by track: when it last had joints, and its keypoints
        self._posed: dict[int, float] = {}  # by track: when it last needed no `cut_out`

    def __call__(self, keyframe: Keyframe, finder: Finder) -> Keyframe:
        people, expected = [*keyframe.detections], self._expected(keyframe)
        failures, self._failures, searches = self._failures, Counter(), 0
        self._posed = {track: time for track, time in self._posed.items() if keyframe.time - time < _BRIEF}
        likely = (each for each in people if each.score >= _SCORE[0] or each.has_joints or each.track in expected)
        for person in nlargest(_MOST, (each for each in likely if each.label == PERSON), lambda each: each.cells.size):
            others = [each for each in people if each is not person and each.label == PERSON]
            found, last = _isolated(person, finder) or person, expected.get(person.track)
            if _is_large(person):
                focused = finder.focused_on(person, others)
                look, distinctness = consensus_on(found, last, others, focused) if found.has_joints else (None, 0.0)
                found = completed_by(look, person, others) if look else found
                distinctness -= missed_legs(found)
                if searches < _TURNED and may_be_turned(person, last, distinctness, finder.grid):
                    is_due = (count := failures[person.track]) < _TRIES or count % _TRIES == 0
                    if look := at_any_angle(person, last, distinctness, focused) if is_due else None:
                        found = completed_by(look, person, others)
                    searches, self._failures[person.track] = searches + is_due, 0 if look else count + 1
            found = self._checked(found, person, others, finder)
            if not (_is_large(found) and lacks_pose(found, finder.grid)):
                self._posed[person.track] = keyframe.time
            elif last is not None and person.track not in self._posed and (look := cut_out(found, last, finder)):
                found = self._checked(with_body(look, found), found, others, finder)
            people[people.index(person)] = found
        self._last |= {each.track: (keyframe.time, np.array(each.keypoints)) for each in people if each.has_joints}
        return replace(keyframe, detections=tuple(people))

    def _expected(self, keyframe: Keyframe) -> dict[int, Float32Array]:
        """By track, the last keypoints (64, 4) within the shot, moved along the flow."""
        since = np.inf if keyframe.flows is None else keyframe.time - _MEMORY
        self._last = {track: each for track, each in self._last.items() if each[0] >= since}
        if self._last and keyframe.flows is not None:
            flow = displacements(keyframe.flows)[1][0]
            for _, keypoints in self._last.values():
                keypoints[BODY, :2] += flow_at(flow, keypoints[BODY, :2], keyframe.grid)
        return {track: keypoints for track, (_, keypoints) in self._last.items()}

    def _checked(self, found: Detection, person: Detection, others: Sequence[Detection], finder: Finder) -> Detection:
        """Somebody with a new pose, if it fits their head and is no neighbour's; or else with corrected limbs."""
        is_new = found is not person and not has_loose_head(found)
        if is_new and Trace(0, np.array(found.keypoints)[BODY]).is_lost(others):
            return with_former(verified([found], self._probe, finder)[0], person, finder.grid)
        may_be_outvoted = person.has_joints and _is_whole(person) and _is_large(person)
        return outvoted(person, self._probe, finder) if may_be_outvoted else person


def _isolated(person: Detection, finder: Finder) -> Detection | None:
    """Somebody distant or without joints, with those of a look at them alone."""
    if not _is_whole(person):
        return None
    found = refitted(person, finder) if is_distant(person, finder.grid) else None
    return found or (with_joints(person, finder) if _is_large(person) and not person.has_joints else None)


def _is_large(person: Detection) -> bool:
    return int(person.silhouette.sum()) >= _CELLS[1]


def _is_whole(person: Detection) -> bool:
    """For somebody who is seen only in part, the network would make up the rest in what is faded."""
    return person.score >= _SCORE[1] and int(person.silhouette.sum()) >= _CELLS[0] and shows_legs(person)
