"""People who are found once are known from then on."""

from __future__ import annotations

import stat
from fractions import Fraction
from pathlib import Path

import numpy as np
import pytest

from motionveil._core.errors import InputError, OptionError
from motionveil.people import KnownPeople

from .test_tracks import RATE, World


def test_networks_run_once_and_the_file_tells_the_same(tmp_path: Path) -> None:
    world = World(lambda t: 60 + 2 * t, lambda t: 300 if t > 12 else None)
    known = KnownPeople(world.detect, world.pose)
    assert not known.is_complete
    first = list(known.for_video(section=600).stream(world.frames(40)))
    world.ways = ()  # who looks again finds nobody
    known.save(tmp_path / "people.npz")
    assert stat.S_IMODE((tmp_path / "people.npz").stat().st_mode) == 0o600
    for again in (known, KnownPeople.load(tmp_path / "people.npz")):
        assert again.is_complete
        # Clips may be divided otherwise, and begin later.
        second = [frame for clip in again.stream(world.frames(40, clip=9)) for frame in clip.people or ()]
        for before, now in zip([frame for clip in first for frame in clip.people or ()], second, strict=True):
            assert [person.number for person in before] == [person.number for person in now]
            for one, other in zip(before, now, strict=True):
                np.testing.assert_array_equal(one.joints, other.joints)
                for outline, same in zip(one.outlines, other.outlines, strict=True):
                    np.testing.assert_array_equal(outline, same)
                assert one[3:] == other[3:]
                assert len(one.outlines) > 0
        assert [person.number for person in again.at(39.4 / RATE)] == [1, 2]
        assert again.at(-1) == ()
        assert [time for time, _ in again.between(0.5, 0.6)] == [
            Fraction(10, RATE),
            Fraction(11, RATE),
            Fraction(12, RATE),
        ]


def test_doubts_about_who_is_who_are_saved(tmp_path: Path) -> None:
    world = World(lambda t: 200 if t < 80 else 50, lambda t: 200 + 4 * max(0, abs(t - 35) - 10) if t < 80 else None)
    known = KnownPeople(world.detect, world.pose)
    list(known.stream(world.frames(90, cuts=[80])))
    known.save(tmp_path / "people.npz")
    loaded = KnownPeople.load(tmp_path / "people.npz")
    assert loaded.at(3.5)[0].rivals == known.at(3.5)[0].rivals != ()
    assert loaded.at(4.2)[0].lookalikes == {1, 2}


def test_frames_in_which_nobody_looked_are_refused() -> None:
    world = World(lambda t: 60)
    known = KnownPeople(world.detect, world.pose)
    list(known.stream(world.frames(20)))
    with pytest.raises(OptionError, match="find the people anew"):
        list(known.stream(world.frames(30)))


def test_a_search_that_was_broken_off_counts_for_nothing() -> None:
    world = World(lambda t: 60)
    known = KnownPeople(world.detect, world.pose)
    next(iter(known.stream(world.frames(20))))
    assert not known.is_complete


@pytest.mark.parametrize("damage", ["empty", "text", "cut", "other"])
def test_files_that_are_none(tmp_path: Path, damage: str) -> None:
    world, path = World(lambda t: 60), tmp_path / "people.npz"
    known = KnownPeople(world.detect, world.pose)
    list(known.stream(world.frames(20)))
    known.save(path)
    if damage == "other":
        np.savez(path, a=np.zeros(3))
    else:
        path.write_bytes({"empty": b"", "text": b"people", "cut": path.read_bytes()[:-900]}[damage])
    with pytest.raises(InputError, match="find them anew"):
        KnownPeople.load(path)
