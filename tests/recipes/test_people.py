"""The fine-tuned DINOv2: its labels lie on the people, it learns, and it is written as it was trained."""

from pathlib import Path

import numpy as np
import pytest

from motionveil.networks import dinov2
from motionveil.networks.engine import FileSource, load_network

torch = pytest.importorskip("torch")
pytest.importorskip("onnx")

from recipes.encoder.data import CLASSES, HEAD, IGNORE, PERSON  # noqa: E402
from recipes.people import network  # noqa: E402
from recipes.people.export import graph_of  # noqa: E402
from recipes.people.labels import MOST, Photos, owners_of, parts_of  # noqa: E402
from recipes.people.losses import allowed_parts, owners_loss, person_losses, scene_losses  # noqa: E402
from recipes.people.shards import SIDE, Record, read_shard, write_shard  # noqa: E402
from recipes.people.views import Viewer, Views  # noqa: E402

LEFT = [
    0.5 + 0.2j,
    0.52 + 0.18j,
    0.54 + 0.2j,
    0.58 + 0.3j,
    0.68 + 0.4j,
    0.78 + 0.5j,
    0.55 + 0.55j,
    0.56 + 0.7j,
    0.56 + 0.85j,
]
JOINTS = torch.tensor([LEFT[0], *(each for joint in LEFT[1:] for each in (joint, 1 - joint.conjugate()))])


def photos() -> Photos:
    """A black photograph, and one of somebody whose left half is red, and whose right half is blue."""
    pixels = torch.zeros(2, 5, SIDE, SIDE, dtype=torch.uint8)
    pixels[1, 0, 30:230, 128:210], pixels[1, 2, 30:230, 46:128], pixels[1, 3, 30:230, 46:210] = 255, 255, 1
    boxes, joints = (torch.zeros(2, MOST, count, dtype=torch.complex64) for count in (2, 17))
    boxes[1, 0], joints[1, 0] = torch.tensor([46 + 30j, 210 + 230j]) / SIDE, JOINTS
    return Photos(pixels, torch.ones(2), torch.ones(2, dtype=torch.bool), boxes, joints, 2 * (joints != 0))


def views_of_people(monkeypatch: pytest.MonkeyPatch) -> Views:
    monkeypatch.setattr("recipes.people.views.degraded", lambda images: images)
    torch.manual_seed(0)
    return Viewer(photos()).people(40, 4)


def test_a_shard_keeps_photographs_and_their_people(tmp_path: Path) -> None:
    image, parts = np.full((SIDE, SIDE, 3), (200, 30, 90), np.uint8), np.zeros((SIDE, SIDE), np.uint8)
    records = [Record(image, 1.5, np.full((count, 55), 0.25, np.float32), count > 0, parts) for count in (2, 0, 1)]
    write_shard(tmp_path / "shard.npz", records)
    for found, record in zip(read_shard(tmp_path / "shard.npz"), records, strict=True):
        assert np.abs(found.image - image.astype(int)).mean() < 3
        assert all(np.all(one == two) for one, two in zip(found[1:], record[1:], strict=True))


def test_holes_and_boxes_without_an_outline_are_not_taught_as_background() -> None:
    logits = torch.full((1, 2, 20, 20), -2.0)
    logits[0, 0, 2:18, 1:9], logits[0, 0, 8:10, 4:6] = 5, -2
    who, are_outlined = owners_of(logits, torch.tensor([[[(0.05, 0.1), (0.45, 0.9)], [(0.7, 0.1), (0.9, 0.9)]]]))
    assert who[0, 9, [2, 4, 11, 16]].tolist() == [1, IGNORE, 0, IGNORE]
    assert are_outlined.tolist() == [[True, False]]


def test_parts_follow_the_bones() -> None:
    who, states = torch.ones(1, 100, 100, dtype=torch.long), torch.full((1, 1, 17), 2)
    parts = parts_of(who, JOINTS[None, None], states, torch.ones(1))[0]
    named = [*map(CLASSES.index, ("arm", "hand", "torso", "leg"))]
    assert parts[[19, 40, 53, 42, 75, 5], [50, 68, 81, 50, 56, 5]].tolist() == [HEAD, *named, PERSON]


def test_joints_and_owners_follow_the_picture_and_a_mirror_exchanges_sides(monkeypatch: pytest.MonkeyPatch) -> None:
    views = views_of_people(monkeypatch)
    places = torch.view_as_real(views.joints[:, None, 7:9])
    colours = torch.nn.functional.grid_sample(views.images, places, align_corners=False)[:, :, 0]
    spine, across = views.joints[:, 0] - views.joints[:, 11:13].mean(1), views.joints[:, 7] - views.joints[:, 8]
    is_plain = (views.states[:, 7:9] == 2).all(1) & (places.abs() < 0.95).all((1, 2, 3))
    assert is_plain.sum() > 20
    assert (colours[is_plain].amax(1) > 0.5).all()
    assert 5 < (colours[is_plain, 0, 0] > 0.5).sum() < is_plain.sum() - 5
    assert ((across / spine).imag[is_plain] > 0).all()  # whoever faces the camera has their left on the right
    assert ((views.ups[:, 0] / spine).real[is_plain] > 0).all()
    brightness = torch.nn.functional.adaptive_avg_pool2d(views.images.amax(1), 32)
    assert ((brightness > 0.5) == (views.who > 0)).float().mean() > 0.97


def test_the_losses_lead_to_the_labels(monkeypatch: pytest.MonkeyPatch) -> None:
    views = Views(*(each[20:24] for each in views_of_people(monkeypatch)))
    shapes = (1, 16, 16), (10, 16, 16), (2, 16, 16), (16, 8, 8), (1, 32, 32), (17, 16, 16), (17, 3)
    outputs = network.Outputs(*(torch.zeros(4, *each, requires_grad=True) for each in shapes))
    optimiser = torch.optim.Adam(outputs, 0.3)
    for _ in range(60):
        losses = person_losses(outputs, views) | scene_losses(outputs, views, allowed_parts())
        optimiser.zero_grad()
        (sum(losses.values()) + owners_loss(outputs.embeddings, views.who)).backward()
        optimiser.step()
    assert torch.equal(outputs.outline[:, 0] > 0, views.who == 1)
    joints = dinov2.joints_in(outputs.heatmaps[0].detach().permute(1, 2, 0).numpy(), outputs.states[0].detach().numpy())
    assert np.abs(2 * joints[:, :2] - 1 - torch.view_as_real(views.joints[0]).numpy()).max() < 0.04
    assert joints[:, 3].min() > 0.9


def test_the_graph_agrees_with_the_network(tmp_path: Path) -> None:
    assert (network.PATCH, network.CELLS) == (dinov2.PATCH, dinov2.CELLS)
    torch.manual_seed(0)
    model, image, prompt = network.PersonNetwork(), torch.randint(255, (1, 28, 42, 3)).byte(), torch.rand(1, 8, 12, 2)
    torch.nn.init.normal_(model.prompt.weight, std=0.3)
    source = FileSource(tmp_path / "people.onnx", dynamic=True, data=graph_of(model).SerializeToString())
    with torch.no_grad():
        *maps, states = model(image.permute(0, 3, 1, 2) / 255, prompt.permute(0, 3, 1, 2))
    expected = [*(each.permute(0, 2, 3, 1) for each in maps), states[None]]
    for one, two in zip(load_network(source)(image.numpy(), prompt.numpy()), expected, strict=True):
        assert np.abs(one - two.numpy()).max() < 0.05 * np.abs(one).max()
