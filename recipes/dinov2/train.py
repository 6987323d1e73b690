"""Write the embedded DINOv2, and train its heads: ``python -m recipes.dinov2.train --data DIR``.

The tokens of all views are computed once, which takes most of the time, and are cached in ``--out``.
"""

import argparse
from collections.abc import Iterable, Iterator, Sequence
from functools import partial
from itertools import chain
from pathlib import Path

import numpy as np
import onnx
import torch
from safetensors.numpy import save
from torch import Tensor
from torch.nn import functional
from tqdm import tqdm

from motionveil.networks.dinov2 import (
    CLUTTER_PATH,
    CONTOURS_PATH,
    HEAD_PATH,
    HELD_PATH,
    JOINTS_PATH,
    OWNERS_PATH,
    OWNERS_TOKENS,
    PEOPLE_TOKENS,
    TRUNK_PATH,
)
from motionveil.networks.engine import FileSource, load_network
from motionveil.networks.landmarks import LandmarkEstimator
from motionveil.networks.probes import PROBES_PATH

from ..encoder.data import IGNORE, PERSON, Photo, load_photos
from .adverse import adverse_view, mixed_views
from .clutter import cluttered_views, cut_outs, room_view
from .clutter_head import ClutterHead
from .coco import Annotated, annotated_photos, as_photo
from .contours import contour_views
from .contours_head import ContoursHead
from .everyday import entries, everyday_views, settled
from .groups import group_views
from .head import Head
from .held import held_views
from .held_head import HeldHead
from .joints.head import JointsHead
from .joints.teacher import annotated_bodies, bodies_in
from .joints.views import joint_views
from .muon import Muon
from .owners import chosen_photos, owners_views, things_views, with_outlines, with_owners
from .owners_head import OwnersHead
from .probes import trained_probes
from .trunk import CHANNELS, published_weights, trunk_graph
from .views import View, blurred_view, close_view, random_view

_VIEWS = {
    random_view: {"wild": 3, "street": 1, "indoor": 1, "empty": 2},
    close_view: {"wild": 1, "street": 0, "indoor": 0, "empty": 2},
    blurred_view: {"wild": 0, "street": 2, "indoor": 0, "empty": 0},
}
"""The number of views of each kind per photograph, by its domain."""
_FEWER_VIEWS = _VIEWS | {random_view: {"wild": 2, "street": 1, "indoor": 1, "empty": 1}}  # beside those of `clutter`
_BATCH, _ROOMS, _MIXED, _HELD, _CONTOURS, _JOINTS = 16, 2000, 14_000, 12_000, 12_000, 20_000
_POOR, _ANNOTATED = 4500, 10_000  # views for fine-tuning the heads for held things and for joints
_GROUPS, _REPLAYED = 5500, 300  # the same for owners, and the photographs of its first round that it sees again
_EVERYDAY, _ADVERSE = 14_000, 2000  # views of COCO for the second opinion, and of what it must not forget
_CAUTION = 0.4  # added to the logit of a person, as one who is missed costs more than a false alarm
Sample = tuple[Tensor, Tensor, Tensor]  # tokens (h, w, C), labels (4h, 4w), and the angle


def people_views(photos: Sequence[Photo], empty: Sequence[Photo], *, fewer: bool = False) -> Iterator[View]:
    """The views for `Head`."""
    sources = (
        (kind, photo)
        for kind, counts in (_FEWER_VIEWS if fewer else _VIEWS).items()
        for round_ in range(max(counts.values()))
        for photo in photos
        if round_ < counts[photo.domain]
    )
    return (kind(photo, empty, np.random.default_rng(index)) for index, (kind, photo) in enumerate(sources))


def cache_views(views: Iterable[View], names: tuple[str, ...], folder: Path) -> Iterator[Sample]:
    """Yield each view with the tokens of these names, mapped from a file that is written unless it is there."""
    trunk = load_network(FileSource(TRUNK_PATH, names, dynamic=True))
    folder.mkdir(parents=True, exist_ok=True)
    for index, view in enumerate(tqdm(views, "tokens")):
        if not (path := folder / f"{index}.pt").exists():
            blocks = [functional.layer_norm(torch.tensor(each[0]), (CHANNELS,)) for each in trunk(view.image[None])]
            item = torch.cat(blocks, 2).half(), torch.tensor(view.labels), torch.tensor(view.angle)
            torch.save(item, path.with_suffix(".part"))
            path.with_suffix(".part").rename(path)
        yield torch.load(path, mmap=True)


def without_owners(sample: Sample) -> Sample:
    """A sample of `OwnersHead` as one of `Head`, whose parts and angle are unknown."""
    tokens, who, _ = sample
    return tokens, who.masked_fill((who > 0) & (who != IGNORE), PERSON), torch.tensor(np.nan)


def train(
    head: Head | OwnersHead | ClutterHead | HeldHead | ContoursHead | JointsHead,
    items: Sequence[Sample],
    epochs: int,
    rate: float = 2e-3,
    method: type[Muon | torch.optim.AdamW] = torch.optim.AdamW,
) -> None:
    """Train a head on cached views, in batches of one shape. rate: the highest learning rate."""
    random, batches = np.random.default_rng(0), []
    for _ in range(epochs):
        order = sorted(random.permutation(len(items)), key=lambda index: items[index][1].shape)
        groups = [order[start : start + _BATCH] for start in range(0, len(order), _BATCH)]
        uniform = [group for group in groups if items[group[0]][1].shape == items[group[-1]][1].shape]
        batches += [uniform[index] for index in random.permutation(len(uniform))]
    head.to(memory_format=torch.channels_last)
    optimiser = method(head.parameters(), weight_decay=0.1)
    schedule = torch.optim.lr_scheduler.OneCycleLR(optimiser, rate, total_steps=len(batches), pct_start=0.1)
    for batch in tqdm(batches, "training"):
        tokens, labels, angles = map(torch.stack, zip(*(items[index] for index in batch), strict=True))
        head.loss(tokens.float().permute(0, 3, 1, 2), labels, angles).backward()
        torch.nn.utils.clip_grad_norm_(head.parameters(), np.inf if isinstance(head, Head) else 1.0)
        optimiser.step()
        schedule.step()
        optimiser.zero_grad()


def train_people(photos: Sequence[Photo], empty: Sequence[Photo], cache: Path) -> None:
    """Write `Head`."""
    torch.manual_seed(0)
    samples = [*cache_views(people_views(photos, empty), PEOPLE_TOKENS, cache / "people")]
    train(head := Head(len(PEOPLE_TOKENS)), samples, 3)
    onnx.save(head.graph(PEOPLE_TOKENS), HEAD_PATH)


def fine_tune_people(photos: Sequence[Photo], empty: Sequence[Photo], cache: Path) -> None:
    """Go on training `Head`, with people who are hard to see. photos: see `with_outlines`."""
    views = mixed_views(photos, empty, [*cut_outs(empty[::3], cache / "things")], range(_MIXED))
    torch.manual_seed(0)
    (head := Head(len(PEOPLE_TOKENS))).start_from(HEAD_PATH)
    train(head, [*cache_views(views, PEOPLE_TOKENS, cache / "adverse")], 3, 7e-4)
    onnx.save(head.graph(PEOPLE_TOKENS), HEAD_PATH)


def train_clutter(photos: Sequence[Photo], empty: Sequence[Photo], close_ups: Sequence[Sample], cache: Path) -> None:
    """Write `ClutterHead`, starting from `OwnersHead`. photos: see `with_outlines`. close_ups: those of that head."""
    things = [*cut_outs(empty, cache / "things")]
    views = chain(people_views(photos, empty, fewer=True), cluttered_views(photos, empty, things))
    samples = [*cache_views(views, OWNERS_TOKENS, cache / "clutter"), *map(without_owners, close_ups[::3])]
    torch.manual_seed(0)
    (head := ClutterHead(len(OWNERS_TOKENS))).start_from(OWNERS_PATH)
    train(head, samples, 4)
    # By now it takes whoever blends into a room for furniture.
    rooms = [each for each in empty if each.name.startswith("nyu")]
    outlined = [each for each in photos if each.who is not None]
    hidden = (room_view(outlined, rooms, np.random.default_rng([2, index])) for index in range(_ROOMS))
    train(head, [*samples[::3], *cache_views(hidden, OWNERS_TOKENS, cache / "rooms")], 2, 7e-4)
    head.person.state_dict()["bias"] += _CAUTION
    onnx.save(head.graph(OWNERS_TOKENS), CLUTTER_PATH)


def fine_tune_clutter(photos: Sequence[Photo], empty: Sequence[Photo], root: Path, cache: Path) -> None:
    """Go on training `ClutterHead`, with the everyday scenes of COCO. root: see `entries`."""
    (first := Head(len(PEOPLE_TOKENS))).start_from(HEAD_PATH)
    (head := ClutterHead(len(OWNERS_TOKENS))).start_from(CLUTTER_PATH, head.meaning, head.parts, head.up)
    views = everyday_views(entries(root, "val2017"), entries(root, "train2017"), range(_EVERYDAY))
    cached = cache_views(views, OWNERS_TOKENS, cache / "everyday")
    samples = [(tokens, settled(labels, _logits(first, head, tokens)), angle) for tokens, labels, angle in cached]
    # Few people in COCO lie or tumble.
    street = with_owners((each for each in photos if each.domain == "street"), cache / "who")
    people = [*street, *(each for each in photos if each.domain == "wild")]
    adverse = (adverse_view(people, empty, np.random.default_rng([5, seed])) for seed in range(_ADVERSE))
    torch.manual_seed(0)
    train(head.train(), [*samples, *cache_views(adverse, OWNERS_TOKENS, cache / "lying")], 3, 1.2e-3, Muon)
    head.person.state_dict()["bias"] += _CAUTION
    onnx.save(head.graph(OWNERS_TOKENS), CLUTTER_PATH)


@torch.no_grad()
def _logits(first: Head, second: ClutterHead, tokens: Tensor) -> Tensor:
    """The mean logits (4h, 4w) of a person by two heads, for the tokens of a sample."""
    batch = tokens.float().permute(2, 0, 1)[None]
    both = first.eval()(batch[:, -CHANNELS * len(PEOPLE_TOKENS) :]), second.eval()(batch)
    return torch.stack([cells[0, 0] for cells, _ in both]).mean(0)


def fine_tune_owners(coco: Sequence[Photo], outlined: Sequence[Photo], empty: Sequence[Photo], cache: Path) -> None:
    """Go on training `OwnersHead`, with people who touch. coco: see `as_photo`. outlined: see `with_owners`."""
    street, old = [each for each in outlined if each.domain == "street"], outlined[:_REPLAYED]
    close_ups = chain(owners_views(old[: _REPLAYED // 2], empty), things_views(old, empty[::6]))
    views = chain(group_views([*coco, *street], range(_GROUPS)), close_ups)
    groups = [*cache_views(views, OWNERS_TOKENS, cache / "groups")]
    torch.manual_seed(0)
    owners = OwnersHead(len(OWNERS_TOKENS))
    owners.start_from(OWNERS_PATH, owners.embedding)
    train(owners, groups, 5, 2e-3, Muon)
    onnx.save(owners.graph(OWNERS_TOKENS), OWNERS_PATH)


def train_held(photos: Sequence[Photo], annotated: Sequence[Annotated], cache: Path) -> None:
    """Write `HeldHead`."""
    views = held_views(photos, annotated, range(_HELD), cache / "things")
    samples = [*cache_views(views, PEOPLE_TOKENS, cache / "held")]
    torch.manual_seed(0)
    train(head := HeldHead(len(PEOPLE_TOKENS)), samples, 3, 3e-3, Muon)
    views = held_views(photos, annotated, range(_HELD, _HELD + _POOR), cache / "things", is_poor=True)
    train(head, [*samples, *cache_views(views, PEOPLE_TOKENS, cache / "poor")], 2, method=Muon)
    onnx.save(head.graph(PEOPLE_TOKENS), HELD_PATH)


def train_contours(photos: Sequence[Photo], empty: Sequence[Photo], cache: Path) -> None:
    """Write `ContoursHead`, starting from `OwnersHead`."""
    street, wild = ([each for each in photos if each.domain == name] for name in ("street", "wild"))
    views = contour_views(with_owners([*chosen_photos(wild), *street], cache / "who"), empty, range(_CONTOURS))
    samples = [*cache_views(views, OWNERS_TOKENS, cache / "contours")]
    torch.manual_seed(0)
    (head := ContoursHead(len(OWNERS_TOKENS))).start_from(OWNERS_PATH)
    train(head, samples, 6)
    onnx.save(head.graph(OWNERS_TOKENS), CONTOURS_PATH)


def train_joints(photos: Sequence[Photo], empty: Sequence[Photo], annotated: Sequence[Annotated], cache: Path) -> None:
    """Write `JointsHead`. Half of the indoor photographs are left out, as they all show the same few people."""
    chosen, teacher = (
        [each for index, each in enumerate(photos) if each.domain != "indoor" or index % 2 == 0],
        LandmarkEstimator(),
    )
    bodies = [body for photo in tqdm(chosen, "poses") for body in bodies_in(photo, teacher)]
    samples = [*cache_views(joint_views(bodies, empty, range(_JOINTS)), PEOPLE_TOKENS, cache / "joints")]
    torch.manual_seed(0)
    train(head := JointsHead(len(PEOPLE_TOKENS)), samples, 5, method=Muon)
    # It has learnt the faults of the pose network. But only that has toes, and only puppets are acrobats.
    people = [body for photo in annotated for body in annotated_bodies(photo)]
    views = joint_views(bodies, empty, range(_JOINTS, _JOINTS + _ANNOTATED), people)
    train(head, [*samples[::4], *cache_views(views, PEOPLE_TOKENS, cache / "annotated")], 3, 1.2e-3, Muon)
    onnx.save(head.graph(PEOPLE_TOKENS), JOINTS_PATH)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument(
        "--data", type=Path, required=True, help="with parts/, parts_indoor/, wild/, coco/, persons.json"
    )
    parser.add_argument("--out", type=Path, default=Path("build/dinov2"), help="for the cached tokens, 65 GB")
    parser.add_argument(
        "--only",
        choices=("people", "owners", "clutter", "held", "contours", "joints", "probes"),
        help="train only this",
    )
    arguments = parser.parse_args()
    onnx.save(trunk_graph(published_weights()), TRUNK_PATH)
    photos = load_photos(arguments.data, "train")
    if arguments.only in (None, "probes"):
        PROBES_PATH.write_bytes(save(trained_probes(photos)))
    empty = [photo for photo in photos if photo.domain == "empty"]
    annotated = partial(annotated_photos, arguments.data, "train", arguments.out / "coco")
    if arguments.only in (None, "held"):
        train_held(photos, [*annotated()], arguments.out)
    if arguments.only in (None, "joints"):
        train_joints(photos, empty, [*annotated()], arguments.out)
    if arguments.only == "contours":
        train_contours(photos, empty, arguments.out)
    if arguments.only in ("probes", "held", "joints", "contours"):
        return
    outlined = [*with_owners(tqdm(chosen_photos(photos), "outlines"), arguments.out / "who")]
    by_name = {each.name: with_outlines(each) for each in outlined}
    corrected = [by_name.get(each.name, each) for each in photos]
    if arguments.only in (None, "people"):
        train_people(photos, empty, arguments.out)
        fine_tune_people(corrected, empty, arguments.out)
    if arguments.only == "people":
        return
    views = chain(owners_views(outlined, empty), things_views(outlined, empty))
    close_ups = [*cache_views(views, OWNERS_TOKENS, arguments.out / "owners")]
    if arguments.only != "clutter":
        torch.manual_seed(0)
        train(owners := OwnersHead(len(OWNERS_TOKENS)), close_ups, 5)
        onnx.save(owners.graph(OWNERS_TOKENS), OWNERS_PATH)
    if arguments.only != "owners":
        train_clutter(corrected, empty, close_ups, arguments.out)
        fine_tune_clutter(photos, empty, arguments.data, arguments.out)
    if arguments.only is None:
        train_contours(photos, empty, arguments.out)
    if arguments.only != "clutter":
        fine_tune_owners([*map(as_photo, annotated())], outlined, empty, arguments.out)


if __name__ == "__main__":
    main()
