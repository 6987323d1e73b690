"""Close looks teach that a thing is nobody, even if an earlier network was sure of the opposite."""

import json
from pathlib import Path

import cv2
import numpy as np
import pytest

from motionveil.networks.dinov2 import PersonMaps

torch = pytest.importorskip("torch")
pytest.importorskip("onnx")

from recipes.dinov2.everyday import THING, Entry, settled  # noqa: E402
from recipes.dinov2.lookalikes import Subject, confusing, lookalike_views, things_in  # noqa: E402
from recipes.dinov2.views import View  # noqa: E402
from recipes.encoder.coco import Annotation  # noqa: E402
from recipes.encoder.data import IGNORE, PERSON  # noqa: E402

Box = tuple[int, int, int, int]
SMALL, WIDE = (40, 40, 60, 90), (80, 120, 190, 160)


def outlined(box: Box) -> Annotation:
    left, top, right, bottom = box
    polygon = [left, top, right, top, right, bottom, left, bottom]
    return Annotation(box, np.zeros((17, 3), np.float32), [[*map(float, polygon)]], False)


def test_a_thing_is_background_however_much_it_looks_like_somebody() -> None:
    assert settled(torch.tensor([[THING, 0]]).byte(), torch.tensor([[9.0, 9.0]])).tolist() == [[0, IGNORE]]


def test_things_come_only_from_photographs_without_people(tmp_path: Path) -> None:
    (tmp_path / "coco").mkdir()
    annotations = [{"image_id": each, "category_id": 65, "bbox": [10, 20, 30, 40]} for each in (1, 2, 3)]
    content = json.dumps({"annotations": annotations, "categories": [{"id": 65, "name": "bed"}]})
    (tmp_path / "coco" / "instances_train2017.json").write_text(content, encoding="utf-8")
    empty, slept_in = Entry(Path("001.jpg"), (200, 200), []), Entry(Path("002.jpg"), (200, 200), [outlined(WIDE)])
    assert things_in(tmp_path, [empty, slept_in]) == [Subject(empty, (10, 20, 40, 60), "bed")]


def test_labels_lie_on_people_and_things_and_beds_are_turned(tmp_path: Path) -> None:
    image = np.zeros((200, 200, 3), np.uint8)
    for box in SMALL, WIDE:
        cv2.rectangle(image, box[:2], box[2:], (255, 255, 255), cv2.FILLED)
    cv2.imwrite(str(path := tmp_path / "0.png"), image)
    people, empty = [Entry(path, (200, 200), [outlined(SMALL), outlined(WIDE)])], Entry(path, (200, 200), [])
    things = [Subject(empty, SMALL, "bottle"), Subject(empty, WIDE, "bed")]
    views = [*lookalike_views(people, people, things, range(120))]
    for label in PERSON, THING:
        grey = [(cv2.resize(x.image.mean(2), x.labels.shape), x.labels) for x in views if label in x.labels]
        assert len(grey) > 15
        assert min(abs(np.median(x[y == label]) - np.median(x[y == 0])) for x, y in grey) > 25
    beds = [each.labels == THING for each in views if THING in each.labels and len(each.labels) > 36]
    assert {each.any(0).sum() > each.any(1).sum() for each in beds} == {True, False}


def test_most_things_that_are_known_already_are_left_out_but_no_person_is() -> None:
    def view(label: int, level: int) -> View:
        return View(np.full((126, 126, 3), level, np.uint8), np.full((36, 36), label, np.uint8), np.nan)

    def classifier(image: np.ndarray, patches: int) -> PersonMaps:
        return PersonMaps(*[np.full((4 * round(patches**0.5),) * 2, image.mean() / 255, np.float32)] * 3)

    kinds = view(THING, 0), view(THING, 128), view(PERSON, 0)
    assert [len([*confusing([each] * 24, classifier)]) for each in kinds] == [2, 24, 24]
