"""Write the embedded DINOv2, and train its heads: ``python -m recipes.dinov2.train --data DIR``.

The tokens of all views are computed once, which takes most of the time, and are cached in ``--out``.
"""

from __future__ import annotations

import argparse
from collections.abc import Iterable, Iterator, Sequence
from itertools import chain
from pathlib import Path

import numpy as np
import onnx
import torch
from torch.nn import functional
from tqdm import tqdm

from motionveil.networks.dinov2 import HEAD_PATH, OWNERS_PATH, OWNERS_TOKENS, PEOPLE_TOKENS, TRUNK_PATH
from motionveil.networks.engine import FileSource, load_network

from ..encoder.data import Photo, load_photos
from .head import Head
from .owners import chosen_photos, owners_views, things_views, with_owners
from .owners_head import OwnersHead
from .trunk import CHANNELS, published_weights, trunk_graph
from .views import View, blurred_view, close_view, random_view

_VIEWS = {
    random_view: {"wild": 3, "street": 1, "indoor": 1, "empty": 2},
    close_view: {"wild": 1, "street": 0, "indoor": 0, "empty": 2},
    blurred_view: {"wild": 0, "street": 2, "indoor": 0, "empty": 0},
}
"""The number of views of each kind per photograph, by its domain."""
_BATCH = 16


def people_views(photos: Sequence[Photo], empty: Sequence[Photo]) -> Iterator[View]:
    """The views for `Head`."""
    sources = (
        (kind, photo)
        for kind, counts in _VIEWS.items()
        for round_ in range(max(counts.values()))
        for photo in photos
        if round_ < counts[photo.domain]
    )
    return (kind(photo, empty, np.random.default_rng(index)) for index, (kind, photo) in enumerate(sources))


def cache_views(views: Iterable[View], names: tuple[str, ...], folder: Path) -> Iterator[Path]:
    """Write the tokens of these names, the labels and the angle of each view, unless they are there. Yields files."""
    trunk = load_network(FileSource(TRUNK_PATH, names, dynamic=True))
    folder.mkdir(parents=True, exist_ok=True)
    for index, view in enumerate(tqdm(views, "tokens")):
        if not (path := folder / f"{index}.pt").exists():
            blocks = [functional.layer_norm(torch.tensor(each[0]), (CHANNELS,)) for each in trunk(view.image[None])]
            item = torch.cat(blocks, 2).half(), torch.tensor(view.labels), torch.tensor(view.angle)
            torch.save(item, path.with_suffix(".part"))
            path.with_suffix(".part").rename(path)
        yield path


def train(head: Head | OwnersHead, paths: Iterable[Path], epochs: int, *, clipping: float = np.inf) -> None:
    """Train a head on cached views, in batches of one shape. clipping: the largest norm of a gradient."""
    random, items = np.random.default_rng(0), [torch.load(path, mmap=True) for path in paths]
    batches = []
    for _ in range(epochs):
        order = sorted(random.permutation(len(items)), key=lambda index: items[index][1].shape)
        groups = [order[start : start + _BATCH] for start in range(0, len(order), _BATCH)]
        uniform = [group for group in groups if items[group[0]][1].shape == items[group[-1]][1].shape]
        batches += [uniform[index] for index in random.permutation(len(uniform))]
    head.to(memory_format=torch.channels_last)  # type: ignore[call-overload]
    optimiser = torch.optim.AdamW(head.parameters(), weight_decay=0.1)
    schedule = torch.optim.lr_scheduler.OneCycleLR(optimiser, 2e-3, total_steps=len(batches), pct_start=0.1)
    for batch in tqdm(batches, "training"):
        tokens, labels, angles = map(torch.stack, zip(*(items[index] for index in batch), strict=True))
        head.loss(tokens.float().permute(0, 3, 1, 2), labels, angles).backward()
        torch.nn.utils.clip_grad_norm_(head.parameters(), clipping)
        optimiser.step()
        schedule.step()
        optimiser.zero_grad()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--data", type=Path, required=True, help="with parts/, parts_indoor/, wild/, persons.json")
    parser.add_argument("--out", type=Path, default=Path("build/dinov2"), help="for the cached tokens, 14 GB")
    parser.add_argument("--only", choices=("people", "owners"), help="train only this head")
    arguments = parser.parse_args()
    onnx.save(trunk_graph(published_weights()), TRUNK_PATH)
    photos = load_photos(arguments.data, "train")
    empty = [photo for photo in photos if photo.domain == "empty"]
    if arguments.only != "owners":
        torch.manual_seed(0)
        paths = cache_views(people_views(photos, empty), PEOPLE_TOKENS, arguments.out / "people")
        train(people := Head(len(PEOPLE_TOKENS)), paths, 3)
        onnx.save(people.graph(PEOPLE_TOKENS), HEAD_PATH)
    if arguments.only != "people":
        photos = [*with_owners(tqdm(chosen_photos(photos), "outlines"), arguments.out / "who")]
        torch.manual_seed(0)
        views = chain(owners_views(photos, empty), things_views(photos, empty))
        paths = cache_views(views, OWNERS_TOKENS, arguments.out / "owners")
        train(owners := OwnersHead(len(OWNERS_TOKENS)), paths, 5, clipping=1.0)
        onnx.save(owners.graph(OWNERS_TOKENS), OWNERS_PATH)


if __name__ == "__main__":
    main()
