"""Train the network that finds fences: ``python -m recipes.fences.train --data DIR --out FILE``."""

import argparse
from collections.abc import Iterator, Sequence
from pathlib import Path

import cv2
import numpy as np
import onnx
import torch
from torch.nn import functional
from tqdm import tqdm

from ..dinov2.muon import Muon
from ..encoder.data import Photo, load_photos
from .drawing import Crop, fenced_crop
from .network import FenceNetwork

_BATCH, _RATE = 12, 8e-3
_PEOPLE = 2.0  # added to the weight of their pixels: a thin arm must not pass for a bar
_WITH_FENCES = "buildings_scenes", "fence"  # in the names of photographs that would teach it to ignore real ones


class Crops(torch.utils.data.Dataset[Crop]):
    """The results of `fenced_crop`, by seed."""

    def __init__(self, photos: Sequence[Photo]) -> None:
        self.photos = photos

    def __getitem__(self, seed: int) -> Crop:
        random = np.random.default_rng(seed)
        return fenced_crop(self.photos[int(random.integers(len(self.photos)))], random)


def train(network: FenceNetwork, photos: Sequence[Photo], steps: int) -> Iterator[float]:
    """Yield the loss after each step."""
    optimiser = Muon(network.parameters(), weight_decay=0.05)
    # A fork shares the photos instead of copying them.
    batches = torch.utils.data.DataLoader(
        Crops(photos), _BATCH, sampler=range(steps * _BATCH), num_workers=1, multiprocessing_context="fork"
    )
    has_bfloat16 = bool(torch.cpu.get_capabilities().get("avx512_bf16"))
    for step, (images, targets, people) in enumerate(batches):
        optimiser.param_groups[0]["lr"] = _RATE * min((step + 1) / 50, 1, 1.4 * (1 - step / steps))
        with torch.autocast("cpu", torch.bfloat16, has_bfloat16):
            logits = network(images.permute(0, 3, 1, 2).float())
        loss = functional.binary_cross_entropy_with_logits(logits.float(), targets, 1 + people * _PEOPLE)
        loss.backward()
        optimiser.step()
        optimiser.zero_grad()
        yield loss.item()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--data", type=Path, required=True, help="with parts/, parts_indoor/, wild/, persons.json")
    parser.add_argument("--out", type=Path, required=True, help="the ONNX file, which is written as it goes")
    parser.add_argument("--steps", type=int, default=28_000)
    arguments = parser.parse_args()
    cv2.setNumThreads(1)
    torch.set_num_threads(1)  # the other core draws fences
    torch.manual_seed(0)
    photos = [each for each in load_photos(arguments.data, "train") if not any(n in each.name for n in _WITH_FENCES)]
    photos = [each for index, each in enumerate(photos) if each.domain != "indoor" or index % 6 == 0]  # one office
    network = FenceNetwork().to(memory_format=torch.channels_last)
    losses = []
    for step, loss in enumerate(tqdm(train(network, photos, arguments.steps), total=arguments.steps, mininterval=5), 1):
        losses.append(loss)
        if step % 500 == 0 or step == arguments.steps:
            onnx.save(network.graph(), arguments.out)
            tqdm.write(f"step {step}: loss {np.mean(losses[-500:]):.4f}")


if __name__ == "__main__":
    main()
