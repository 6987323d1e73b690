"""What a click means to whoever corrects a film."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path

import numpy as np
import pytest

from motionveil import analyse
from motionveil._core.errors import OptionError
from motionveil._core.types import Point
from motionveil.networks.features import PartsEncoder
from motionveil.studio.cast import SCENE, find_cast, read_cast
from motionveil.studio.preview import Previewer, missed_person
from motionveil.studio.workspace import Workspace

from ..analysis import world
from ..conftest import textured


def test_where_nobody_is_seen_a_box_of_a_usual_size_is_taken(rng: np.random.Generator) -> None:
    image = np.full((120, 160, 3), 127, np.uint8)
    box, _ = missed_person(image, Point(80, 60), PartsEncoder())
    left, top, right, bottom = box.box()
    assert left < 80 < right
    assert top < 60 < bottom
    # At an edge it stays inside.
    box, _ = missed_person(textured(120, 160, rng), Point(159, 0), PartsEncoder())
    left, top, right, bottom = box.box()
    assert (left >= 0, top, right, bottom <= 120) == (True, 0, 160, True)
    with pytest.raises(OptionError):
        missed_person(image, Point(160, 60), PartsEncoder())


def test_a_false_detection_is_left_out_from_where_it_was_found_first(tmp_path: Path) -> None:
    frames = world.film(40, (world.RED, lambda t: 20 + 2 * t if t >= 9 else None))
    with Workspace.open(tmp_path / "workspace") as workspace:
        project = replace(workspace.add_path(world.written(tmp_path / "film.mkv", frames)), people="found")
        folder, source = workspace.people_folder(project), workspace.source(project)
        analyse(source, folder / SCENE, networks=world.ColourNetworks()).close()
        find_cast(source, folder, on_progress=print)
        pick = Previewer(workspace).false_detection(project, 95.0, 50.0, 1.36)
        assert (pick.time, pick.end) == (0.36, None)
        assert not world.covered(frames, read_cast(folder).scene, leave_out=(pick,)).any()
        with pytest.raises(OptionError, match="nothing is hidden"):
            Previewer(workspace).false_detection(project, 5.0, 5.0, 1.36)
