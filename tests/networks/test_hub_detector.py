"""Detectors of the hub, here a tiny one with random weights."""

import json
from collections.abc import Callable
from pathlib import Path

import numpy as np
import pytest

from motionveil._core.errors import OptionError, WeightsError
from motionveil.networks.hub_detector import HubDetector

transformers = pytest.importorskip("transformers")
LABELS = {0: "N/A", 1: "person", 2: "car"}
FRAME = np.random.default_rng(0).integers(0, 255, (60, 90, 3), np.uint8)


@pytest.fixture(scope="module")
def folder(tmp_path_factory: pytest.TempPathFactory) -> Path:
    path = tmp_path_factory.mktemp("detector")
    backbone = transformers.ResNetConfig(
        embedding_size=8, hidden_sizes=[8, 8], depths=[1, 1], layer_type="basic", out_features=["stage2"]
    )
    config = transformers.DetrConfig(
        backbone_config=backbone, d_model=16, encoder_layers=1, decoder_layers=1, encoder_attention_heads=2,
        decoder_attention_heads=2, encoder_ffn_dim=16, decoder_ffn_dim=16, num_queries=6, id2label=LABELS,
    )  # fmt: skip
    transformers.AutoModelForObjectDetection.from_config(config).save_pretrained(path)
    normal = {"image_mean": [0.5] * 3, "image_std": [0.5] * 3, "size": {"shortest_edge": 64}}
    (path / "preprocessor_config.json").write_text(json.dumps(normal))
    return path


def test_boxes_are_inside_the_frame(folder: Path) -> None:
    boxes = HubDetector(str(folder), ["Person", "car"])(FRAME, least=0.0)
    assert boxes.shape[1:] == (5,)
    assert len(boxes)
    assert (boxes[:, :2] <= boxes[:, 2:4]).all()
    assert (boxes[:, 2:4] <= [90, 60]).all()
    assert (np.diff(boxes[:, 4]) <= 0).all()
    assert not len(HubDetector(str(folder))(FRAME, least=1.0))


def test_what_is_wrong_is_said(folder: Path, tmp_path: Path) -> None:
    with pytest.raises(OptionError, match="does not know 'dog'; choose from car, n/a, person"):
        HubDetector(str(folder), ["dog"])
    with pytest.raises(WeightsError, match=r"hf download nobody/nothing config\.json"):
        HubDetector("nobody/nothing")
    with pytest.raises(WeightsError, match=r"has no config\.json"):
        HubDetector(str(tmp_path))
    (tmp_path / "config.json").write_text("{")
    for name in ("preprocessor_config.json", "model.safetensors"):
        (tmp_path / name).write_bytes((folder / name).read_bytes())
    with pytest.raises(WeightsError, match="is damaged"):
        HubDetector(str(tmp_path))


@pytest.mark.parametrize(
    ("file", "change", "says"),
    [
        ("model.safetensors", lambda data: data[: len(data) // 2], "its files are damaged"),
        ("config.json", lambda data: data.replace(b'"model_type": "detr"', b'"model_type": "vit"'), "no object det"),
        ("preprocessor_config.json", lambda data: data.replace(b"image_mean", b"mean"), "has no image_mean"),
    ],
)
def test_other_networks_and_damaged_ones(
    folder: Path, tmp_path: Path, file: str, change: Callable[[bytes], bytes], says: str
) -> None:
    for path in folder.iterdir():
        (tmp_path / path.name).write_bytes(path.read_bytes())
    (tmp_path / file).write_bytes(change((folder / file).read_bytes()))
    with pytest.raises(WeightsError, match=says):
        HubDetector(str(tmp_path))(FRAME)


def test_classes_that_the_dataset_lists_but_does_not_show_are_unknown(folder: Path, tmp_path: Path) -> None:
    for path in folder.iterdir():
        (tmp_path / path.name).write_bytes(path.read_bytes())
    config = json.loads((folder / "config.json").read_text())
    names = ["person", "plate", "street sign", "toothbrush"]
    (tmp_path / "config.json").write_text(json.dumps({**config, "id2label": dict(enumerate(names))}))
    with pytest.raises(OptionError, match=r"does not know 'plate'; choose from person, toothbrush$"):
        HubDetector(str(tmp_path), ["plate"])


@pytest.fixture(scope="module")
def words(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """An OWLv2 with random weights, which knows letters."""
    transformers.set_seed(0)  # some random weights saturate all scores
    path = tmp_path_factory.mktemp("words")
    letters = [f"{letter}{end}" for letter in "abcdefghijklmnopqrstuvwxyz" for end in ("", "</w>")]
    vocabulary = {word: number for number, word in enumerate(["!", "<|startoftext|>", "<|endoftext|>", *letters])}
    sizes = {"hidden_size": 16, "intermediate_size": 16, "num_hidden_layers": 1, "num_attention_heads": 2}
    text = {**sizes, "vocab_size": 64, "bos_token_id": 1, "eos_token_id": 2, "pad_token_id": 0}
    config = transformers.Owlv2Config(
        text_config=text, vision_config={**sizes, "image_size": 64, "patch_size": 16}, projection_dim=16
    )
    transformers.AutoModelForZeroShotObjectDetection.from_config(config).save_pretrained(path)
    tokenizer = transformers.CLIPTokenizer(vocab=vocabulary, merges=[], model_max_length=16)
    images = transformers.AutoImageProcessor.from_pretrained
    (path / "preprocessor_config.json").write_text(
        json.dumps({"image_processor_type": "Owlv2ImageProcessor", "size": {"height": 64, "width": 64}})
    )
    transformers.Owlv2Processor(image_processor=images(path), tokenizer=tokenizer).save_pretrained(path)
    return path


def test_words(words: Path) -> None:
    detector = HubDetector(str(words), ["name badge", "licence plate"])
    boxes = detector(FRAME, least=0.0)
    assert boxes.shape[1:] == (5,)
    assert len(boxes)
    assert (boxes[:, 2:4] <= [90, 60]).all()
    assert detector.knows("anything")
    assert not np.array_equal(boxes, detector.for_labels(["dog"])(FRAME, least=0.0))
