"""Attackers that ask who it is: they must succeed on originals, and fail where nothing is left."""

from __future__ import annotations

import csv
import json
from collections.abc import Mapping, Sequence
from pathlib import Path

import cv2
import numpy as np
import pytest
from benchmarks.identification import (
    CLASSICAL,
    Crop,
    Embedding,
    FaceEmbedding,
    FoundPerson,
    Gallery,
    ONNXEmbedding,
    PersonFinder,
    _crops,
    identify,
)

import motionveil
from motionveil._core.errors import WeightsError
from motionveil._core.types import Float32Array, UInt8Array
from motionveil.networks.features import ENCODER_PATH

from ..conftest import textured


@pytest.fixture
def people() -> dict[str, list[UInt8Array]]:
    """Four persons in other colours and patterns, twelve slightly different pictures of each."""
    made: dict[str, list[UInt8Array]] = {}
    for seed, name in enumerate("ABCD"):
        rng = np.random.default_rng(seed)
        face = textured(90, 70, rng) // 2 + rng.integers(0, 128, 3, np.uint8)
        noise = rng.integers(-8, 9, (12, *face.shape))
        moved = [np.roll(face, (t % 3 - 1, t % 2), (0, 1)) for t in range(12)]
        made[name] = [np.clip(picture + n, 0, 255).astype(np.uint8) for picture, n in zip(moved, noise, strict=True)]
    return made


def crop_of(picture: UInt8Array) -> Crop:
    return Crop(picture, np.ones(picture.shape[:2], np.float32))


def rank1(gallery: Mapping[str, Sequence[Crop]], queries: Mapping[str, Sequence[Crop]], embedding: Embedding) -> float:
    """The share of queries whose nearest crop in the gallery shows the same person."""
    known = Gallery(gallery, embedding)
    hits = sum(known.hits(name, crops) for name, crops in queries.items())
    return hits / sum(len(crops) for crops in queries.values())


@pytest.fixture
def everywhere(monkeypatch: pytest.MonkeyPatch) -> None:
    """The person, and the face, fill the frame but for a rim."""

    def find(frame: UInt8Array, faces: Float32Array | None = None) -> FoundPerson | None:
        inner = np.s_[2:-2, 2:-2]
        return FoundPerson(np.ones(frame.shape[:2], np.float32), inner, inner) if frame.any() else None

    monkeypatch.setattr("benchmarks.identification.PersonFinder", lambda: find)


@pytest.mark.parametrize("embedding", CLASSICAL, ids=lambda e: e.name)
def test_persons_are_told_apart(people: dict[str, list[UInt8Array]], embedding: Embedding) -> None:
    crops = {name: [crop_of(picture) for picture in pictures] for name, pictures in people.items()}
    vector = embedding(crops["A"][0])
    assert vector.dtype == np.float32
    assert np.linalg.norm(vector) == pytest.approx(1, abs=1e-5)
    gallery, queries = ({name: crops[name][part] for name in crops} for part in (slice(6), slice(6, None)))
    assert rank1(gallery, queries, embedding) == 1


@pytest.mark.parametrize("embedding", CLASSICAL, ids=lambda e: e.name)
def test_noise_is_nobody(people: dict[str, list[UInt8Array]], embedding: Embedding, rng: np.random.Generator) -> None:
    """Noise that knows nothing of the person is attributed by chance: 1/4, with all names asked equally often."""
    gallery = {name: [crop_of(picture) for picture in pictures] for name, pictures in people.items()}
    queries = {name: [crop_of(textured(90, 70, rng)) for _ in range(50)] for name in people}
    assert rank1(gallery, queries, embedding) == pytest.approx(0.25, abs=0.1)


def test_ties_share_the_hit() -> None:
    grey = crop_of(np.full((40, 40, 3), 90, np.uint8))
    known = Gallery({"A": [grey, grey], "B": [grey]}, FaceEmbedding())
    assert [known.hits(name, [grey]) for name in "ABC"] == [0.5, 0.5, 0]


def test_appearance_looks_inside_the_mask_only(people: dict[str, list[UInt8Array]]) -> None:
    mask = np.zeros((90, 70), np.float32)
    mask[:, 20:50] = 1
    one, other = people["A"][0], people["A"][0].copy()
    other[:, :10] = people["B"][0][:, :10]
    other[:, 60:] = 0
    _, appearance = CLASSICAL
    np.testing.assert_allclose(appearance(Crop(one, mask)), appearance(Crop(other, mask)), atol=1e-6)
    assert np.abs(appearance(crop_of(one)) - appearance(crop_of(other))).max() > 0.01


@pytest.mark.usefixtures("everywhere")
def test_identify(people: dict[str, list[UInt8Array]], rng: np.random.Generator) -> None:
    original = people.pop("A")
    noise = [textured(90, 70, rng) for _ in original]
    blurred = [cv2.GaussianBlur(frame, (0, 0), 1.0).astype(np.uint8) for frame in original]
    found = identify(people, original, noise, recovered={"deblurring": blurred}, name="A")
    assert found["persons"] == ["A", "B", "C", "D"]
    assert found["chance"] == 0.25
    assert list(found["embeddings"]) == ["face", "appearance"]
    for row in found["embeddings"].values():
        assert row["original"] == row["recovered"]["deblurring"] == 1
        assert row["output"] == 0 or row["luck"] > 0.05
        assert row["queries"] == 6
    kept = identify(people, original, original, recovered={}, name="A")
    assert all(row["output"] == 1 and row["control"] <= 0.6 for row in kept["embeddings"].values())
    json.dumps(found)


@pytest.mark.usefixtures("everywhere")
def test_luck_is_told_from_recognition(people: dict[str, list[UInt8Array]]) -> None:
    """One still picture of noise is attributed to one person for good; a person is recognised however it is asked."""
    original = people.pop("A")[:6]

    def face(output: list[UInt8Array]) -> dict[str, float]:
        found = identify(people, original, output, recovered={}, name="A", embeddings=[FaceEmbedding()])
        return dict(found["embeddings"]["face"])

    lucky = [face([textured(90, 70, np.random.default_rng(100 + seed))] * len(original)) for seed in range(8)]
    assert {row["output"] for row in lucky} <= {0, 1}
    assert np.mean([row["luck"] <= 0.1 for row in lucky]) <= 0.25
    assert face(original)["luck"] <= min(row["luck"] for row in lucky)


@pytest.mark.usefixtures("everywhere")
def test_without_other_persons_nothing_is_claimed(people: dict[str, list[UInt8Array]]) -> None:
    frames = people["A"]
    empty = [np.zeros_like(frame) for frame in frames]
    for persons, original, reason in (
        ({}, frames, "give at least one more person with --person NAME=FILE"),
        ({"A": frames}, frames, "give at least one more person with --person NAME=FILE"),
        ({"B": frames}, empty, "nobody was found in the original; use a longer part of it"),
        ({"B": empty}, frames, "not every given person has a recognisable face or body; give other images"),
    ):
        assert identify(persons, original, frames, recovered={}, name="A") == {"not_run": reason}


def test_a_network_as_embedding(tmp_path: Path, people: dict[str, list[UInt8Array]]) -> None:
    onnx = pytest.importorskip("onnx", reason="this needs onnx: pip install onnx")
    helper = onnx.helper
    # A network that gives back the mean of every colour.
    graph = helper.make_graph(
        [helper.make_node("GlobalAveragePool", ["x"], ["y"])],
        "means",
        [helper.make_tensor_value_info("x", onnx.TensorProto.FLOAT, ["n", 3, 32, 24])],
        [helper.make_tensor_value_info("y", onnx.TensorProto.FLOAT, ["n", 3, 1, 1])],
    )
    path = tmp_path / "means.onnx"
    path.write_bytes(
        helper.make_model(graph, opset_imports=[helper.make_opsetid("", 13)], ir_version=8).SerializeToString()
    )
    network = ONNXEmbedding(path, size=(32, 24), crop_kind="person")
    pictures = [people[name][0] for name in "AB"]
    expected = np.stack([p.reshape(-1, 3).mean(axis=0) / 127.5 - 1 for p in pictures])
    expected /= np.linalg.norm(expected, axis=1, keepdims=True)
    np.testing.assert_allclose([network(crop_of(picture)) for picture in pictures], expected, atol=0.05)
    assert (network.name, network.crop_kind) == ("means", "person")
    (tmp_path / "text.onnx").write_text("hello")
    for wrong in (tmp_path / "missing.onnx", tmp_path / "text.onnx", ENCODER_PATH):
        with pytest.raises(WeightsError, match=r"not a network that can be run on images of 112x112; .*`embeddings`"):
            ONNXEmbedding(wrong)


def test_the_person_is_found_on_a_photograph() -> None:
    data = pytest.importorskip("skimage.data", reason="this needs scikit-image: pip install scikit-image")
    photo = np.asarray(data.astronaut(), np.uint8)
    found = PersonFinder()(photo)
    assert found is not None
    assert found.face is not None
    # Her face lies about (175-275, 60-180); she fills the left two thirds of the picture.
    (rows, columns), mask = found.face, found.mask
    assert 150 < columns.start < 215
    assert 235 < columns.stop < 300
    assert 20 < rows.start < 130
    assert 140 < rows.stop < 220
    assert mask[400, 200] == 1
    assert mask[60, 480] == 0
    # Of a detector's boxes the largest on a person is taken.
    boxes = np.array([(170, 60, 270, 180, 1), (200, 90, 220, 110, 1), (0, 0, 300, 20, 1)], np.float32)
    for given, face in ((boxes, np.s_[60:180, 170:270]), (boxes[:0], None)):
        with_boxes = PersonFinder()(photo, given)
        assert with_boxes is not None
        assert with_boxes.face == face


@pytest.mark.data
def test_orl_faces_are_recognised(data_dir: Path) -> None:
    """40 people, 5 pictures known and 5 asked of each; Ahonen et al. (2006) report as much for such patterns."""
    folders = sorted(path for path in (data_dir / "faces_orl").glob("s*") if path.is_dir())
    if not folders:
        pytest.skip("no faces_orl in the test data")
    pictures = {
        path.name: [crop_of(motionveil.read_picture(path / f"{number}.pgm")) for number in range(1, 11)]
        for path in folders
    }
    gallery, queries = ({name: pictures[name][part] for name in pictures} for part in (slice(5), slice(5, None)))
    assert rank1(gallery, queries, FaceEmbedding()) >= 0.9


@pytest.mark.data
@pytest.mark.slow
def test_signers_are_recognised_in_other_clips(data_dir: Path) -> None:
    """Five people in 20 clips: every clip is asked for among all others; chance is 0.2."""
    with (data_dir / "clips" / "asl" / "labels.csv").open() as file:
        people = {row["file"]: row["person"] for row in csv.DictReader(file)}
    finder = PersonFinder()
    places: dict[str, list[tuple[UInt8Array, FoundPerson]]] = {}
    for file_name in people:
        with motionveil.open_source(data_dir / "clips" / "asl" / file_name) as source:
            frames = [frame for clip in source for frame in clip.frames]
        chosen = [frames[i] for i in np.linspace(0, len(frames) - 1, 4).astype(int)]
        places[file_name] = [(frame, place) for frame in chosen if (place := finder(frame)) is not None]
    for embedding in CLASSICAL:
        crops = {
            name: _crops([frame for frame, _ in found], [place for _, place in found], embedding)
            for name, found in places.items()
        }
        hits = 0.0
        for clip, person in people.items():
            gallery: dict[str, list[Crop]] = {}
            for other, who in people.items():
                if other != clip:
                    gallery.setdefault(who, []).extend(crops[other])
            hits += Gallery(gallery, embedding).hits(person, crops[clip])
        asked = sum(len(found) for found in crops.values())
        assert asked >= 60
        assert hits / asked >= 0.8
