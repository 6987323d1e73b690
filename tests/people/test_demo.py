"""The video of ``make demo`` shows one person, beside a flag and with badges on her suit."""

from pathlib import Path

from examples.demo import make_video

import motionveil


def test_the_demo_has_one_person(tmp_path: Path) -> None:
    make_video(tmp_path / "demo.mp4")
    assert len(motionveil.list_people(tmp_path / "demo.mp4")) == 1
