"""How the embedded encoder is trained and written: labels, losses, and the graph."""

from dataclasses import replace
from pathlib import Path
from typing import Any

import numpy as np
import pytest

from motionveil.networks.engine import FileSource, load_network
from motionveil.networks.segmenter import DETECTOR_PATH, decoded

torch = pytest.importorskip("torch")

from recipes.encoder.data import CLASSES, DOUBTFUL, HEAD, IGNORE, PERSON, make_photo, with_head_boxes, with_persons  # noqa: E402
from recipes.encoder.losses import loss_terms, memberships, overlap_loss  # noqa: E402
from recipes.encoder.network import Encoder, Prototypes, SameConvolution, same_padding  # noqa: E402


def test_a_head_that_labels_had_overlooked_is_one_and_what_is_around_it_is_ignored() -> None:
    labels = np.zeros((60, 80), np.uint8)
    labels[10:30, 10:30] = HEAD
    found = with_head_boxes(labels, "with_mask 10 10 30 30\nwithout_mask 50 20 62 32\n\n")
    assert np.array_equal(found[:, :35], labels[:, :35])
    assert found[26, 56] == HEAD
    assert found[16, 45] == IGNORE
    assert found[50, 56] == 0
    assert labels[26, 56] == 0


def test_photos_know_their_heads_and_where_somebody_may_have_been_overlooked() -> None:
    labels = np.zeros((130, 160), np.uint8)
    labels[10:30, 20:36] = 1
    labels[30:90, 10:50] = 8
    image = np.zeros((130, 160, 3), np.uint8)
    wild = make_photo("a", "wild", image, labels)
    assert wild.heads == ((20.0, 10.0, 16.0, 20.0),)
    assert wild.height == 80
    assert wild.labels[0, 0] == DOUBTFUL
    assert make_photo("a", "empty", image, labels).labels[0, 0] == 0


def test_boxes_of_people_correct_labels() -> None:
    labels = np.full((200, 300), DOUBTFUL, np.uint8)
    labels[50:150, 20:60] = 8  # a person
    labels[20:60, 240:280] = 8  # a cushion
    boxes = np.array([[0.9, 18, 45, 62, 155], [0.9, 120, 60, 160, 160], [0.4, 200, 150, 220, 190]], np.float32)
    found = with_persons(labels, boxes)
    assert (found[50:150, 20:60] == 8).all()
    assert (found[20:60, 240:280] == IGNORE).all()
    assert found[110, 140] == PERSON  # whom the labels had missed
    assert found[62, 122] == IGNORE
    assert found[170, 210] == DOUBTFUL
    assert found[190, 100] == 0
    assert np.array_equal(with_persons(labels, np.repeat(boxes, 20, 0)), labels)


def cosines_of(label: int, value: float = 0.95) -> Any:
    cosines = torch.zeros(1, len(CLASSES) - 1, 8, 8)
    if label:
        cosines[:, label - 1] = value
    return cosines


def total(cosines: Any, label: int, doubtful: float = 1.0) -> float:
    labels = torch.full((1, 16, 16), label, dtype=torch.uint8)
    return float(sum(loss_terms(cosines, labels, doubtful_background=doubtful).values()))


def test_any_part_of_a_head_will_do_where_the_label_knows_no_more() -> None:
    hair, cheek, torso = (CLASSES.index(name) for name in ("hair", "cheek", "torso"))
    assert total(cosines_of(hair), HEAD) < 0.05
    assert total(cosines_of(cheek), HEAD) < 0.05
    assert total(cosines_of(torso), HEAD) > 1
    assert total(cosines_of(torso), PERSON) < 0.05
    assert total(cosines_of(0), PERSON) > 1
    assert total(cosines_of(hair), cheek) > 1


def test_nothing_is_asked_of_what_is_ignored_and_little_of_what_is_doubtful() -> None:
    hair = CLASSES.index("hair")
    assert total(cosines_of(hair), IGNORE) == 0
    cosines = cosines_of(hair)
    cosines[..., 4:] = 0
    labels = torch.zeros(1, 16, 16, dtype=torch.uint8)
    labels[..., :8] = DOUBTFUL
    some, all_of_it = (
        float(loss_terms(cosines, labels, doubtful_background=weight)["cross_entropy"]) for weight in (0.1, 1.0)
    )
    assert some < 0.3 * all_of_it
    assert total(cosines_of(hair), 0, 0.1) == total(cosines_of(hair), 0)
    assert memberships()[HEAD].sum() == 6


def test_overlap_is_that_of_tversky() -> None:
    probability, truth = torch.tensor([[[1.0, 1, 0, 0, 1, 1]]]), torch.tensor([[[1.0, 1, 1, 1, 0, 0]]])
    loss = overlap_loss(probability, truth, torch.ones_like(truth), over=(2,), misses=0.5)
    assert float(loss) == pytest.approx(1 - 3 / (2 + 1 + 1 + 1))


@pytest.mark.parametrize(
    ("kernel", "stride", "padding"), [(3, 1, (1, 1)), (3, 2, (0, 1)), (5, 2, (1, 2)), (1, 1, (0, 0))]
)
def test_padding_is_that_of_tensorflow(kernel: int, stride: int, padding: tuple[int, int]) -> None:
    assert same_padding(kernel, stride) == padding
    assert SameConvolution(3, 4, kernel, stride)(torch.zeros(1, 3, 32, 64)).shape[2:] == (32 // stride, 64 // stride)


def test_templates_stand_at_right_angles() -> None:
    unit = Prototypes(10).unit()
    assert torch.allclose(unit @ unit.T, torch.eye(10), atol=1e-5)


def test_the_graph_that_is_written_is_the_network_that_was_trained(rng: np.random.Generator) -> None:
    onnx = pytest.importorskip("onnx")
    from recipes.encoder.export import build

    torch.manual_seed(0)
    encoder, prototypes = Encoder().eval(), Prototypes(10)
    model = build(encoder, prototypes)
    onnx.checker.check_model(model)
    frames = rng.integers(0, 256, (2, 64, 96, 3), dtype=np.uint8)
    network = load_network(FileSource(Path("encoder.onnx"), data=model.SerializeToString()), precision="f32")
    descriptors, certainty = network(frames)
    with torch.no_grad():
        expected = encoder(torch.from_numpy(frames).permute(0, 3, 1, 2).float())
        cosines = prototypes(expected)
    assert np.allclose(descriptors, expected.permute(0, 2, 3, 1).numpy(), atol=0.01)
    assert np.allclose(certainty, cosines.amax(1).numpy(), atol=0.01)


def test_the_graph_of_integers_says_nearly_the_same_and_is_half_as_large(rng: np.random.Generator) -> None:
    pytest.importorskip("onnx")
    from recipes.encoder.export import build
    from recipes.encoder.rounding import EXACT, rounded

    torch.manual_seed(0)
    encoder, prototypes = Encoder().eval(), Prototypes(10)
    frames = rng.integers(0, 256, (2, 224, 224, 3), dtype=np.uint8)
    exact = build(encoder, prototypes)
    integers = rounded(exact, frames)
    assert sum(node.op_type == "Cast" for node in integers.graph.node) == 1 + EXACT
    assert rounded(integers, frames) == integers
    assert len(integers.SerializeToString()) < 0.6 * len(exact.SerializeToString())
    expected, found = (
        load_network(FileSource(Path("encoder.onnx"), data=each.SerializeToString()), precision="f32")(frames)[0]
        for each in (exact, integers)
    )
    assert 0 < 1 - float((expected * found).sum(-1).mean()) < 0.02


def test_the_detector_that_is_written_is_the_one_that_was_trained(rng: np.random.Generator) -> None:
    pytest.importorskip("onnx")
    from recipes.encoder.people import WIDTHS, PeopleHead, graph_of

    torch.manual_seed(0)
    head = PeopleHead().eval()
    for values in head.parameters():
        if not values.any():  # some layers begin as zero
            torch.nn.init.normal_(values, std=0.05)
    features = [
        rng.standard_normal((1, width, 64 // stride, 96 // stride)).astype(np.float32)
        for width, stride in zip(WIDTHS.values(), (8, 16, 32, 8), strict=True)
    ]
    network = load_network(FileSource(Path("people.onnx"), data=graph_of(head).SerializeToString()), precision="f32")
    (found,) = network(*features)
    with torch.no_grad():
        expected = head(*map(torch.from_numpy, features)).numpy()
    assert np.allclose(found[:, 0], 1 / (1 + np.exp(-expected[:, 0])), atol=0.01)
    assert np.allclose(found[:, 1:5], 64 * np.log1p(np.exp(expected[:, 1:5])), rtol=0.02)
    assert np.allclose(found[:, 5:], expected[:, 5:], atol=0.01)


def test_the_embedded_detector_is_read_as_it_was_written() -> None:
    pytest.importorskip("onnx")
    from recipes.encoder.people import PeopleHead, graph_of

    head = PeopleHead()
    head.load_embedded(DETECTOR_PATH)
    assert graph_of(head).SerializeToString() == DETECTOR_PATH.read_bytes()


def test_average_precision_of_a_detector_on_a_portrait() -> None:
    pytest.importorskip("onnx")
    from recipes.encoder.people import PeopleHead
    from recipes.encoder.train_people import average_precision, described
    from skimage import data

    head, image = PeopleHead(), np.asarray(data.astronaut(), np.uint8)
    head.load_embedded(DETECTOR_PATH)
    boxes = np.array([[1, 20, 15, 365, 511], [1, 400, 0, 440, 100]], np.float32)  # nobody is in the second
    photo = replace(make_photo("portrait", "coco", image, np.zeros(image.shape[:2], np.uint8)), persons=boxes)
    assert average_precision(head, described([photo])) == 0.5


def two_people() -> Any:
    """The target of a crop with two people who overlap, and an uncertain one."""
    from recipes.encoder.people_crops import target

    who = np.zeros((256, 256), np.uint8)
    who[40:208, 40:128], who[64:184, 96:152] = 1, 2
    boxes = np.array([[0.9, 40, 40, 128, 208], [0.9, 96, 64, 152, 184], [0.3, 200, 100, 240, 200]], np.float32)
    return target(boxes, who, np.where(who > 0, PERSON, 0).astype(np.uint8))


def test_crops_of_people_say_whose_cells_are_whose() -> None:
    from recipes.encoder.people_crops import REACH

    found = two_people()
    assert found.who[15, [2, 8, 13, 18, 20]].tolist() == [0, 1, 2, 2, 0]  # the third lies in both boxes
    assert np.argwhere(found.heat == 1).tolist() == [[15, 9], [15, 15]]
    x, y = 13 * 8 + 3.5, 15 * 8 + 3.5
    assert np.allclose(found.sides[:, 15, 13] * REACH, (x - 96, y - 64, 152 - x, 184 - y))
    assert (found.heat_weight[18, 27], found.heat_weight[2, 2]) == (0, 1)


def test_the_right_answer_has_no_loss_and_is_decoded_as_the_same_people() -> None:
    pytest.importorskip("onnx")
    from recipes.encoder.people import people_loss
    from recipes.encoder.people_crops import REACH, Target

    truth = two_people()
    output = np.zeros((14, 32, 32), np.float32)
    output[0], output[1:5], output[5], output[6] = truth.heat, truth.sides, 40 * truth.somebody - 20, 3 * truth.who
    raw = torch.from_numpy(output.copy())[None]
    raw[:, 0], raw[:, 1:5] = torch.logit(raw[:, 0], 1e-6), torch.expm1(raw[:, 1:5].clamp(min=1e-6)).log()
    target = Target(*(torch.from_numpy(each)[None] for each in truth))
    assert max(map(float, people_loss(raw, target).values())) < 0.01
    assert float(people_loss(raw.flip(3), target)["boxes"]) > 0.5
    output[1:5] *= REACH
    found = decoded(output, 0.5)
    np.testing.assert_array_equal(np.tensordot([1, 2], (found[1] * found[2]).round(), 1), truth.who)


def test_joints_name_the_parts_of_a_silhouette_and_crowds_are_ignored() -> None:
    from recipes.encoder.coco import Annotation, part_labels

    joints = np.zeros((17, 3), np.float32)
    joints[[0, 5, 6, 11, 12, 13]] = (50, 20, 2), (35, 45, 2), (65, 45, 2), (40, 105, 2), (60, 105, 2), (40, 150, 2)
    who = np.zeros((200, 200), np.uint8)
    who[8:190, 30:70], who[70:74, 48:52] = 1, 0
    people = [Annotation((30, 8, 70, 190), joints, [], False), Annotation((120, 50, 180, 90), 0 * joints, [], True)]
    labels = part_labels(who, people)
    assert labels[[20, 60, 72, 135, 185], [50, 50, 50, 40, 65]].tolist() == [HEAD, 8, IGNORE, 9, PERSON]
    assert labels[70, [100, 150]].tolist() == [0, IGNORE]


def test_batches_show_parts_and_whole_people_by_turns(rng: np.random.Generator) -> None:
    from recipes.encoder.crops import Mixture
    from recipes.encoder.people_crops import PEOPLE_BATCH, Stream

    photos = []
    for domain in ("street", "indoor", "wild", "coco", "empty"):
        labels = np.zeros((200, 160), np.uint8)
        image = rng.integers(100, 200, (200, 160, 3), dtype=np.uint8)
        boxes = np.zeros((0, 5), np.float32)
        if domain != "empty":
            labels[40:70, 60:90], labels[70:180, 50:100] = 4, 8
            boxes = np.array([[0.9, 50, 40, 100, 180]], np.float32)
        photo = make_photo(domain, domain, image, labels, boxes)
        photos.append(replace(photo, who=(labels > 0).astype(np.uint8)) if domain == "coco" else photo)
    stream = iter(Stream(photos, size=64, batch=3, mixture=Mixture(), hardness={}, seed=1))
    parts, people = next(stream), next(stream)
    assert parts.images.shape == (3, 3, 64, 64)
    assert parts.labels.shape == (3, 32, 32)
    assert parts.people is None
    assert people.people is not None
    assert people.images.shape == (PEOPLE_BATCH, 3, 320, 320)
    assert people.people.heat.shape == (PEOPLE_BATCH, 40, 40)
    assert people.people.heat.max() == 1
    assert {4, 8} & set(people.labels.unique().tolist())
