"""What a user changes in a scene. Edits are applied in their order to what the networks found, which stays as it is."""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import reduce
from math import inf
from typing import Any, Literal, get_args

from .scene import PERSON, Detection, Doubt, Keyframe, Sighting, Track, joined_spans, united

Kind = Literal["remove", "relabel", "draw", "trust", "dismiss", "choose"]
_CHOICES = {
    "hide": list,
    "keep_people": list,
    "only_people": list,
    "cover_held": bool,
    "filler": str,
    "expressions": bool,
}
_JOINED = 0.25  # seconds between two periods of a track that count as one


@dataclass(frozen=True)
class Edit:
    """One change.

    Attributes:
        kind: ``remove`` deletes a track. ``relabel`` moves it into another, new or not, which splits or merges tracks.
            ``draw`` sets its detections in some keyframes to the patches that are stored with the edit. ``trust``
            overrules all doubt about who somebody is. ``dismiss`` marks moments as checked. ``choose`` sets `choices`.
        track: The track concerned, see `Detection.track`.
        start: The first time concerned, in seconds.
        end: The last one.
        into: For ``relabel``, the other track.
        number: That of the person afterwards, for ``relabel`` and ``draw``.
        label: For ``draw``, see `Detection.label`.
        best: For ``draw``, a time and the four sides of the box then, see `Track.best`.
        choices: See `Scene.choices`.
    """

    kind: Kind
    track: int = 0
    start: float = -inf
    end: float = inf
    into: int = 0
    number: int = 0
    label: str = PERSON
    best: Sequence[float] = (0, 0, 0, 1, 1)
    choices: Mapping[str, Any] = field(default_factory=dict)

    def __post_init__(self) -> None:
        is_known = all(isinstance(value, _CHOICES.get(name, ())) for name, value in self.choices.items())
        if self.kind not in get_args(Kind) or not self.start <= self.end or not is_known:
            raise ValueError(f"invalid edit {self!r:.200}")


def edited(keyframe: Keyframe, edits: Sequence[Edit], patches: Mapping[int, Detection]) -> Keyframe:
    """A keyframe after all edits. patches: those for this keyframe, by the index of their edit."""
    detections = [*keyframe.detections]
    for index, edit in enumerate(edits):
        if edit.track and edit.start <= keyframe.time <= edit.end:
            keys = (edit.track, edit.into) if edit.kind == "relabel" else (edit.track,)
            own = [each for each in detections if each.track in keys]
            if edit.kind == "relabel" and own:
                own = (
                    own
                    if all(each.is_assumed and each.is_glimpse for each in own)
                    else [*map(Detection.without_guesses, own)]
                )
                own = [replace(reduce(united, own), track=edit.into, number=edit.number)]
            elif edit.kind == "draw" and index in patches:
                own = [replace(patches[index], track=edit.track, number=edit.number, label=edit.label)]
            elif edit.kind == "trust":
                own = [replace(each, is_recognised=True) for each in own]
            detections = [each for each in detections if each.track not in keys] + own * (edit.kind != "remove")
    return replace(keyframe, detections=tuple(detections))


def edited_tracks(found: Iterable[Track], edits: Iterable[Edit]) -> list[Track]:
    """The tracks after all edits."""
    tracks = {each.key: each for each in found}
    for edit in edits:
        track = tracks.get(edit.track)
        if edit.kind == "draw":
            time, left, top, right, bottom = edit.best
            best = Sighting(time, (int(left), int(top), int(right), int(bottom)))
            track = track or Track(edit.number, edit.track, (), best, label=edit.label)
            tracks[edit.track] = replace(track, spans=joined_spans([*track.spans, (edit.start, edit.end)], _JOINED))
        elif track is not None and edit.kind == "trust":
            tracks = {key: _without(each, track.number) for key, each in tracks.items()}
        elif track is not None and edit.kind in ("remove", "relabel"):
            tracks[edit.track] = replace(track, spans=_within(track, -inf, edit.start) + _within(track, edit.end, inf))
            if edit.kind == "relabel":
                tracks = _relabelled(tracks, track, edit)
    return [each for each in tracks.values() if each.spans]


def _within(track: Track, start: float, end: float) -> tuple[tuple[float, float], ...]:
    return tuple((max(first, start), min(last, end)) for first, last in track.spans if first < end and start < last)


def _without(track: Track, number: int) -> Track:
    """A track that is not mistaken for somebody; for nobody, if it is their own."""
    rivals = {other: time for other, time in track.rivals.items() if number not in (other, track.number)}
    return replace(
        track, rivals=rivals, lookalikes=tuple(each for each in track.lookalikes if number not in (each, track.number))
    )


def _relabelled(tracks: Mapping[int, Track], track: Track, edit: Edit) -> dict[int, Track]:
    """Add a part of a track to another, which inherits all doubt about who it is."""
    other = tracks.get(edit.into) or replace(track, key=edit.into, number=edit.number, spans=())
    spans = joined_spans([*other.spans, *_within(track, edit.start, edit.end)], _JOINED)
    rivals = {
        number: time
        for number, time in {**track.rivals, **other.rivals}.items()
        if number not in (edit.number, track.number)
    }
    others = {
        key: replace(each, rivals={**each.rivals, edit.number: each.rivals[track.number]})
        if track.number in each.rivals
        else each
        for key, each in tracks.items()
    }
    return others | {edit.into: replace(other, spans=spans, rivals=rivals)}


def edited_doubts(doubts: Iterable[Doubt], tracks: Mapping[int, Track], edits: Sequence[Edit]) -> tuple[Doubt, ...]:
    """The moments that are still to be checked: those at an end of a period of a track that were not dismissed."""

    def is_open(doubt: Doubt) -> bool:
        spans = tracks[doubt.number].spans if doubt.number and doubt.number in tracks else ()
        is_dismissed = any(each.kind == "dismiss" and each.start <= doubt.time <= each.end for each in edits)
        return not is_dismissed and any(doubt.time in span for span in spans)

    return tuple(filter(is_open, doubts))
