"""What reads frozen DINOv2 learns, and is written as it was trained."""

from pathlib import Path

import numpy as np
import pytest

from motionveil.networks.engine import FileSource, load_network
from motionveil.networks.landmarks import Square

torch = pytest.importorskip("torch")
pytest.importorskip("onnx")

from recipes.dinov2.coco import FIRST_THING, outlined  # noqa: E402
from recipes.dinov2.held import THING  # noqa: E402
from recipes.dinov2.held_head import HeldHead  # noqa: E402
from recipes.dinov2.probes import Place, fitted, view_of  # noqa: E402
from recipes.dinov2.train import train  # noqa: E402
from recipes.encoder.coco import Annotation  # noqa: E402
from recipes.encoder.data import IGNORE, Photo  # noqa: E402


def test_the_head_for_held_things_tells_them_from_people(tmp_path: Path) -> None:
    torch.manual_seed(0)
    tokens = torch.nn.functional.layer_norm(torch.randn(2, 3, 384), (384,))
    labels = (torch.arange(24) // 8 * THING // 2).repeat(16, 1).byte()
    colours = torch.randint(255, (16, 24, 3), dtype=torch.uint8)
    sample = tokens, torch.dstack([colours, labels])
    train(head := HeldHead(1), [sample] * 4, 120, 0.008)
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
