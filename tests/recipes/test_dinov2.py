"""The heads on DINOv2 learn, and are written as they were trained."""

from pathlib import Path

import cv2
import numpy as np
import pytest

from motionveil.networks.engine import FileSource, load_network
from motionveil.networks.landmarks import Square

torch = pytest.importorskip("torch")
pytest.importorskip("onnx")

from recipes.dinov2.adverse import mixed_views  # noqa: E402
from recipes.dinov2.clutter_head import ClutterHead  # noqa: E402
from recipes.dinov2.coco import FIRST_THING, Annotated, as_photo, outlined  # noqa: E402
from recipes.dinov2.groups import group_views  # noqa: E402
from recipes.dinov2.head import Head  # noqa: E402
from recipes.dinov2.held import THING  # noqa: E402
from recipes.dinov2.held_head import HeldHead  # noqa: E402
from recipes.dinov2.joints.teacher import HIDDEN, SEEN, UNKNOWN, annotated_bodies  # noqa: E402
from recipes.dinov2.muon import Muon  # noqa: E402
from recipes.dinov2.owners import ANYBODY  # noqa: E402
from recipes.dinov2.owners_head import OwnersHead  # noqa: E402
from recipes.dinov2.probes import Place, fitted, view_of  # noqa: E402
from recipes.dinov2.train import train  # noqa: E402
from recipes.encoder.coco import Annotation  # noqa: E402
from recipes.encoder.data import IGNORE, PERSON, Photo  # noqa: E402


@pytest.mark.parametrize("kind", [Head, OwnersHead, ClutterHead])
def test_a_head_learns_and_its_graph_agrees_with_it(
    kind: type[Head | OwnersHead | ClutterHead], tmp_path: Path
) -> None:
    torch.manual_seed(0)
    tokens = torch.nn.functional.layer_norm(torch.randn(2, 3, 384), (384,))
    labels = (torch.arange(12) // 4).repeat(8, 1).byte()
    train(head := kind(1), [(tokens, labels, torch.tensor(0.0))], 40)
    source = FileSource(tmp_path / "head.onnx", dynamic=True, data=head.graph(["tokens"]).SerializeToString())
    found = load_network(source)(tokens[None].numpy())
    assert np.array_equal(found[0][0, ..., 0] > 0, labels > 0)
    for one, two in zip(found, head.eval()(tokens.permute(2, 0, 1)[None]), strict=True):
        assert np.abs(one - two.detach().permute(0, 2, 3, 1).numpy()).max() < 0.05 * np.abs(one).max()


def test_the_head_for_held_things_tells_them_from_people(tmp_path: Path) -> None:
    torch.manual_seed(0)
    tokens = torch.nn.functional.layer_norm(torch.randn(2, 3, 384), (384,))
    labels = (torch.arange(24) // 8 * THING // 2).repeat(16, 1).byte()
    colours = torch.randint(255, (16, 24, 3), dtype=torch.uint8)
    sample = tokens, torch.dstack([colours, labels]), torch.tensor(0.0)
    train(head := HeldHead(1), [sample] * 4, 120, 0.008, Muon)
    source = FileSource(tmp_path / "head.onnx", dynamic=True, data=head.graph(["tokens"]).SerializeToString())
    (logits,) = load_network(source)(tokens[None].numpy(), (colours[None] / 255).numpy())
    assert np.array_equal(logits[0].argmax(2), labels * 2 // THING)


def test_a_thing_is_outlined_in_front_of_its_owner_and_tiny_people_are_ignored(monkeypatch: pytest.MonkeyPatch) -> None:
    def logits_in(segmenter: None, image: np.ndarray, boxes: np.ndarray) -> object:
        return torch.tensor(np.multiply.outer([9.0, 1.0], image[..., 0]))

    monkeypatch.setattr("recipes.dinov2.coco.logits_in", logits_in)
    (image := np.zeros((300, 300, 3), np.uint8))[100:200, 100:150] = 1
    boxes = (100, 100, 150, 200), (0, 0, 9, 20), (130, 130, 170, 160)
    *people, thing = (Annotation(each, np.zeros((17, 3), np.float32), [], False) for each in boxes)
    who = outlined(image, people, [thing], lambda: None)
    assert [who[5, 5], *who[140, [99, 100, 149, 150]]] == [IGNORE, 0, 1, FIRST_THING, 0]


def white_person(nose: tuple[int, int]) -> Annotated:
    who, joints = np.zeros((400, 400), np.uint8), np.zeros((17, 3), np.float32)
    who[100:260, 120:170], who[110:120, 170:180], joints[0] = 1, FIRST_THING, (*nose, 2)
    return Annotated(
        "", np.dstack([(who == 1) * np.uint8(255)] * 3), [Annotation((120, 60, 180, 260), joints, [], False)], who
    )


@pytest.mark.parametrize(("nose", "expected"), [((140, 110), [1, 0, 0, 0]), ((140, 70), [ANYBODY, IGNORE, 0, 0])])
def test_a_mask_that_misses_the_joints_teaches_neither_owner_nor_outline(
    nose: tuple[int, int], expected: list[int]
) -> None:
    who = np.array(as_photo(white_person(nose)).who)
    assert [who[200, 140], who[70, 140], who[115, 175], who[5, 5]] == expected


def test_a_pasted_neighbour_has_a_label_of_their_own_that_fits_the_picture() -> None:
    views = [*group_views([as_photo(white_person((140, 110)))], range(12), pasted=1)]
    assert sum({1, ANYBODY - 1} <= {*each.labels.ravel()} for each in views) >= 10
    for image, labels, _ in views:
        grey = cv2.resize(image, labels.shape[::-1], interpolation=cv2.INTER_AREA).mean(2)
        assert abs(np.corrcoef(grey[labels != IGNORE], labels[labels != IGNORE] > 0)[0, 1]) > 0.9


def test_fine_tuning_starts_with_all_outputs_of_a_head(tmp_path: Path) -> None:
    first, second, tokens = OwnersHead(1).eval(), OwnersHead(1).eval(), torch.randn(1, 384, 3, 3)
    (tmp_path / "head.onnx").write_bytes(first.graph(["tokens"]).SerializeToString())
    second.start_from(tmp_path / "head.onnx", second.embedding)
    assert all(torch.allclose(*pair, atol=0.01) for pair in zip(first(tokens), second(tokens), strict=True))


def test_annotated_joints_lack_occluded_arms_and_leave_toes_open() -> None:
    joints = np.array([(each, 5, 1 if each in (7, 8, 9) else 2) for each in range(17)], np.float32)
    image, person = np.ones((20, 20, 3), np.uint8), Annotation((0, 0, 20, 20), joints, [], False)
    (body,) = annotated_bodies(Annotated("", image, [person], image[..., 0]))
    assert body.points[[0, 5, 12, 17]].real.tolist() == [5, 10, 11, 16]
    assert body.states[[2, 3, 4, 5, 20, 22]].tolist() == [HIDDEN, SEEN, HIDDEN, SEEN, UNKNOWN, SEEN]


def test_a_head_starts_with_the_outlines_of_another(tmp_path: Path) -> None:
    first, second, tokens = OwnersHead(1).eval(), ClutterHead(1).eval(), torch.randn(1, 384, 3, 3)
    (tmp_path / "head.onnx").write_bytes(first.graph(["tokens"]).SerializeToString())
    second.start_from(tmp_path / "head.onnx")
    assert torch.allclose(first(tokens)[0], second(tokens)[0][:, :1], atol=2e-3)


def test_fine_tuning_starts_from_the_written_head(tmp_path: Path) -> None:
    first, second, tokens = Head(1).eval(), Head(1).eval(), torch.randn(1, 384, 3, 3)
    (tmp_path / "head.onnx").write_bytes(first.graph(["tokens"]).SerializeToString())
    second.start_from(tmp_path / "head.onnx")
    for one, two in zip(first(tokens), second(tokens), strict=True):
        assert torch.allclose(one, two, atol=2e-3)


def test_a_probe_learns_only_from_the_labels_that_are_known() -> None:
    features = np.column_stack([np.random.default_rng(0).normal(size=(200, 2)), np.ones(200)]).astype(np.float32)
    labels = (features[:, :2] > 0).astype(np.float32)
    labels[40:, 1] = np.nan
    weights = fitted(zip(features, labels, strict=True), (0.001, 0.001))
    assert (((features @ weights > 0) == (features[:, :2] > 0)).mean(0) > 0.9).all()


def test_a_mirrored_head_is_turned_the_other_way() -> None:
    image = np.repeat(np.repeat(np.array([[[40], [220]]], np.uint8), 100, 1), 200, 0).repeat(3, 2)
    photo = Photo("light on the right", "wild", (image,), 0 * image[..., 0], 200)
    place = Place("bust", photo, Square(np.array([100.0, 100.0]), 80), (1, 0.9, 0))
    views = [view_of(place, np.random.default_rng(seed)) for seed in range(40)]
    agree = [(crop[49, 62].sum() > crop[49, 36].sum()) == (labels[1] > 0.5) for crop, labels in views]
    assert np.mean(agree) > 0.8
    assert {(round(float(labels[1]), 1), *labels[::2]) for _, labels in views} == {(0.9, 1, 0), (0.1, 1, 0)}


def test_labels_lie_on_the_people_in_mixed_views() -> None:
    who = np.pad(np.ones((160, 60), np.uint8), ((40, 40), (130, 130)))
    image, boxes = np.dstack([30 + 220 * who] * 3), np.array([[1, 130, 40, 190, 200]], np.float32)
    photos = [Photo("imagenet", each, (image,), who * PERSON, 160, (), boxes, who) for each in ("wild", "street")]
    room, contrasts = Photo("nyu", "empty", (np.full_like(image, 30),), 0 * who, 160), []
    for view in mixed_views(photos, [room], [np.full((9, 9, 4), 30, np.uint8)], range(60)):
        cells = cv2.resize(view.image, view.labels.shape[::-1], interpolation=cv2.INTER_AREA)
        if 0.02 < (view.labels == PERSON).mean() < 0.5:
            contrasts.append(np.percentile(cells[view.labels == PERSON], 20) - np.median(cells[view.labels == 0]))
    assert len(contrasts) > 20
    assert np.percentile(contrasts, 10) > 10
