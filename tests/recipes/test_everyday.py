"""Boxes and joints teach who is a person only where they, or an earlier network, leave no doubt."""

import json
from pathlib import Path

import cv2
import numpy as np
import pytest

torch = pytest.importorskip("torch")
pytest.importorskip("onnx")

from recipes.dinov2.everyday import FIRST_BOX, Entry, entries, everyday_views, labels_of, settled  # noqa: E402
from recipes.encoder.coco import Annotation  # noqa: E402
from recipes.encoder.data import IGNORE, PERSON  # noqa: E402

NO_JOINTS = np.zeros((17, 3), np.float32)


def test_only_polygons_and_visible_bones_are_known_to_be_people() -> None:
    joints = NO_JOINTS.copy()
    joints[[5, 7, 9]] = (20, 10, 2), (20, 50, 2), (20, 90, 1)
    people = [
        Annotation((0, 0, 40, 100), joints, [], False),
        Annotation((60, 0, 100, 100), NO_JOINTS, [[60, 0, 100, 0, 100, 60]], False),
        Annotation((120, 0, 160, 100), NO_JOINTS, [], True),
    ]
    labels = labels_of(Entry(Path(), (200, 100), people))
    assert [*labels[[30, 70], 20]] == [PERSON, FIRST_BOX]
    assert [*labels[30, [50, 65, 95, 140]]] == [0, 0, PERSON, IGNORE]


@pytest.mark.parametrize(("left", "expected"), [(2, PERSON), (0, IGNORE)])
def test_somebody_who_is_missed_is_in_their_box_unless_the_view_cuts_it(left: int, expected: int) -> None:
    labels, logits = torch.zeros(12, 12).byte(), torch.linspace(-6, -1, 12).repeat(12, 1)
    labels[2:10, left:11] = FIRST_BOX
    assert settled(labels, logits)[5, [3, 10]].tolist() == [0, expected]


def test_somebody_whom_the_annotators_overlooked_is_no_background() -> None:
    labels, logits = torch.tensor([[0, 0, PERSON, IGNORE]]).byte(), torch.tensor([[4.0, 1.0, -9.0, -9.0]])
    assert settled(labels, logits).tolist() == [[IGNORE, 0, PERSON, IGNORE]]


def test_labels_lie_on_the_people_in_every_view_of_a_squeezed_photograph(tmp_path: Path) -> None:
    (image := np.zeros((64, 64, 3), np.uint8))[16:48, 16:32] = 255
    cv2.imwrite(str(path := tmp_path / "0.png"), image)
    person = Annotation((100, 50, 200, 150), NO_JOINTS, [[100, 50, 200, 50, 200, 150, 100, 150]], False)
    photos = [Entry(path, (400, 200), [person])]
    cv2.imwrite(str(path := tmp_path / "1.png"), 0 * image)
    views = everyday_views([*photos, Entry(path, (400, 200), [])], photos, range(30))
    grey = [(cv2.resize(each.image.mean(2), each.labels.shape[::-1]), each.labels) for each in views]
    contrasts = [abs(np.median(x[y == PERSON]) - np.median(x[y == 0])) for x, y in grey if {0, PERSON} <= {*y.flat}]
    assert len(contrasts) > 15
    assert min(contrasts) > 30


def test_held_out_photographs_are_not_trained_on(tmp_path: Path) -> None:
    (folder := tmp_path / "coco" / "images").mkdir(parents=True)
    photos = [{"id": each, "file_name": f"{each}.jpg", "width": 4, "height": 3} for each in range(320)]
    for each in photos[:-1]:
        (folder / str(each["file_name"])).touch()
    content = json.dumps({"images": photos, "annotations": []})
    (folder.parent / "person_keypoints_val2017.json").write_text(content, encoding="utf-8")
    one, other = ({each.path for each in entries(tmp_path, "val2017", split)} for split in ("train", "validation"))
    assert (len(one), len(other), len(one | other)) == (19, 300, 319)
