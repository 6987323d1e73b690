"""Write the embedded DINOv2, and train its head: ``python -m recipes.dinov2.train --data DIR``.

The tokens of all views are computed once, which takes most of the time, and are cached in ``--out``.
"""

from __future__ import annotations

import argparse
from collections.abc import Sequence
from pathlib import Path

import numpy as np
import onnx
import torch
from torch.nn import functional
from tqdm import tqdm

from motionveil.networks.dinov2 import HEAD_PATH, PEOPLE_TOKENS, TRUNK_PATH
from motionveil.networks.engine import FileSource, load_network

from ..encoder.data import Photo, load_photos
from .head import Head, loss_of
from .trunk import CHANNELS, published_weights, trunk_graph
from .views import blurred_view, close_view, random_view

_VIEWS = {
    random_view: {"wild": 3, "street": 1, "indoor": 1, "empty": 2},
    close_view: {"wild": 1, "street": 0, "indoor": 0, "empty": 2},
    blurred_view: {"wild": 0, "street": 2, "indoor": 0, "empty": 0},
}
"""The number of views of each kind per photograph, by its domain."""
_BATCH = 16


def cache_views(photos: Sequence[Photo], folder: Path) -> list[Path]:
    """Write the tokens, labels and angle of each view, unless they are there. Returns the files."""
    trunk = load_network(FileSource(TRUNK_PATH, PEOPLE_TOKENS, dynamic=True))
    empty = [photo for photo in photos if photo.domain == "empty"]
    sources = [
        (kind, photo)
        for kind, counts in _VIEWS.items()
        for round_ in range(max(counts.values()))
        for photo in photos
        if round_ < counts[photo.domain]
    ]
    paths = [folder / f"{index}.pt" for index in range(len(sources))]
    folder.mkdir(parents=True, exist_ok=True)
    for index, ((kind, photo), path) in enumerate(zip(tqdm(sources, "tokens"), paths, strict=True)):
        if not path.exists():
            view = kind(photo, empty, np.random.default_rng(index))
            blocks = [functional.layer_norm(torch.tensor(each[0]), (CHANNELS,)) for each in trunk(view.image[None])]
            item = torch.cat(blocks, 2).half(), torch.tensor(view.labels), torch.tensor(view.angle)
            torch.save(item, path.with_suffix(".part"))
            path.with_suffix(".part").rename(path)
    return paths


def trained(paths: Sequence[Path], epochs: int) -> Head:
    """Train a head on cached views, in batches of one shape."""
    torch.manual_seed(0)
    random, items = np.random.default_rng(0), [torch.load(path, mmap=True) for path in paths]
    batches = []
    for _ in range(epochs):
        order = sorted(random.permutation(len(items)), key=lambda index: items[index][1].shape)
        groups = [order[start : start + _BATCH] for start in range(0, len(order), _BATCH)]
        uniform = [group for group in groups if items[group[0]][1].shape == items[group[-1]][1].shape]
        batches += [uniform[index] for index in random.permutation(len(uniform))]
    head: Head = Head(len(PEOPLE_TOKENS)).to(memory_format=torch.channels_last)  # type: ignore[call-overload]
    optimiser = torch.optim.AdamW(head.parameters(), weight_decay=0.1)
    schedule = torch.optim.lr_scheduler.OneCycleLR(optimiser, 2e-3, total_steps=len(batches), pct_start=0.1)
    for batch in tqdm(batches, "training"):
        tokens, labels, angles = map(torch.stack, zip(*(items[index] for index in batch), strict=True))
        cells, up = head(tokens.float().permute(0, 3, 1, 2))
        loss_of(cells, up, labels, angles).backward()
        optimiser.step()
        schedule.step()
        optimiser.zero_grad()
    return head.eval()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--data", type=Path, required=True, help="with parts/, parts_indoor/, wild/, persons.json")
    parser.add_argument("--out", type=Path, default=Path("build/dinov2"), help="for the cached tokens, 7 GB")
    parser.add_argument("--epochs", type=int, default=3)
    arguments = parser.parse_args()
    onnx.save(trunk_graph(published_weights()), TRUNK_PATH)
    paths = cache_views(load_photos(arguments.data, "train"), arguments.out)
    onnx.save(trained(paths, arguments.epochs).graph(PEOPLE_TOKENS), HEAD_PATH)


if __name__ == "__main__":
    main()
