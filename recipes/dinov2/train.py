"""Write the embedded DINOv2, and train what reads it while frozen: ``python -m recipes.dinov2.train --data DIR``.

The tokens of all views are computed once, which takes most of the time, and are cached in ``--out``.
"""

import argparse
from collections.abc import Iterable, Iterator, Sequence
from pathlib import Path

import numpy as np
import onnx
import torch
from safetensors.numpy import save
from torch import Tensor
from torch.nn import functional
from tqdm import tqdm

from motionveil.networks.dinov2 import HELD_PATH, HELD_TOKENS, TRUNK_PATH
from motionveil.networks.engine import FileSource, load_network
from motionveil.networks.probes import PROBES_PATH

from ..encoder.data import Photo, load_photos
from .coco import Annotated, annotated_photos
from .held import held_views
from .held_head import HeldHead
from .muon import Muon
from .probes import trained_probes
from .trunk import CHANNELS, published_weights, trunk_graph
from .views import View

_BATCH, _HELD, _POOR = 16, 12_000, 4500  # views: in a step, in all, and the dim and blurred ones that are added
Sample = tuple[Tensor, Tensor]  # tokens (h, w, C), and labels (8h, 8w, 4)


def cache_views(views: Iterable[View], names: tuple[str, ...], folder: Path) -> Iterator[Sample]:
    """Yield each view with the tokens of these names, mapped from a file that is written unless it is there."""
    trunk = load_network(FileSource(TRUNK_PATH, names, dynamic=True))
    folder.mkdir(parents=True, exist_ok=True)
    for index, view in enumerate(tqdm(views, "tokens")):
        if not (path := folder / f"{index}.pt").exists():
            blocks = [functional.layer_norm(torch.tensor(each[0]), (CHANNELS,)) for each in trunk(view.image[None])]
            item = torch.cat(blocks, 2).half(), torch.tensor(view.labels)
            torch.save(item, path.with_suffix(".part"))
            path.with_suffix(".part").rename(path)
        yield torch.load(path, mmap=True)


def train(head: HeldHead, items: Sequence[Sample], epochs: int, rate: float = 2e-3) -> None:
    """Train a head on cached views, in batches of one shape. rate: the highest learning rate."""
    random, batches = np.random.default_rng(0), []
    for _ in range(epochs):
        order = sorted(random.permutation(len(items)), key=lambda index: items[index][1].shape)
        groups = [order[start : start + _BATCH] for start in range(0, len(order), _BATCH)]
        uniform = [group for group in groups if items[group[0]][1].shape == items[group[-1]][1].shape]
        batches += [uniform[index] for index in random.permutation(len(uniform))]
    head.to(memory_format=torch.channels_last)
    optimiser = Muon(head.parameters(), weight_decay=0.1)
    schedule = torch.optim.lr_scheduler.OneCycleLR(optimiser, rate, total_steps=len(batches), pct_start=0.1)
    for batch in tqdm(batches, "training"):
        tokens, labels = map(torch.stack, zip(*(items[index] for index in batch), strict=True))
        head.loss(tokens.float().permute(0, 3, 1, 2), labels).backward()
        torch.nn.utils.clip_grad_norm_(head.parameters(), 1.0)
        optimiser.step()
        schedule.step()
        optimiser.zero_grad()


def train_held(photos: Sequence[Photo], annotated: Sequence[Annotated], cache: Path) -> None:
    """Write `HeldHead`."""
    views = held_views(photos, annotated, range(_HELD), cache / "things")
    samples = [*cache_views(views, HELD_TOKENS, cache / "held")]
    torch.manual_seed(0)
    train(head := HeldHead(len(HELD_TOKENS)), samples, 3, 3e-3)
    views = held_views(photos, annotated, range(_HELD, _HELD + _POOR), cache / "things", is_poor=True)
    train(head, [*samples, *cache_views(views, HELD_TOKENS, cache / "poor")], 2)
    onnx.save(head.graph(HELD_TOKENS), HELD_PATH)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument(
        "--data", type=Path, required=True, help="with parts/, parts_indoor/, wild/, coco/, persons.json"
    )
    parser.add_argument("--out", type=Path, default=Path("build/dinov2"), help="for the cached tokens")
    parser.add_argument("--only", choices=("held", "probes"), help="train only this")
    arguments = parser.parse_args()
    onnx.save(trunk_graph(published_weights()), TRUNK_PATH)
    photos = load_photos(arguments.data, "train")
    if arguments.only != "held":
        PROBES_PATH.write_bytes(save(trained_probes(photos)))
    if arguments.only != "probes":
        train_held(photos, [*annotated_photos(arguments.data, "train", arguments.out / "coco")], arguments.out)


if __name__ == "__main__":
    main()
