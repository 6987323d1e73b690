"""The video of ``make demo`` shows one person, beside a flag and with badges on her suit."""

import runpy
from pathlib import Path

import motionveil


def test_the_demo_has_one_person(tmp_path: Path) -> None:
    demo = runpy.run_path(str(Path(__file__).parents[2] / "examples" / "demo.py"))
    demo["make_video"](tmp_path / "demo.mp4")
    assert len(motionveil.list_people(tmp_path / "demo.mp4")) == 1
