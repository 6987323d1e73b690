"""Fine-tune DINOv2: ``python -m recipes.people.train SHARDS --out DIR``. It is meant for a GPU with 60 GB or more."""

import argparse
import time
from collections import defaultdict
from itertools import count
from pathlib import Path

import torch
from safetensors.torch import load_file, save_file

from .labels import Photos, joined, labelled, load_segmenter
from .losses import allowed_parts, owners_loss, person_losses, scene_losses
from .network import TAPS, PersonNetwork
from .shards import read_shard
from .views import Viewer

_PATCHES = 14, 9, 14, 12, 14  # along the side of a view of one person
_GRIDS = (16, 28), (9, 9), (11, 20), (18, 24), (13, 13), (20, 12)  # of the views of scenes
_RATE, _DECAY, _WARM_UP = 4e-4, 0.85, 0.03  # the last block's learning rate, its factor by block, and a share of time


def optimiser_for(network: PersonNetwork) -> torch.optim.Optimizer:
    """AdamW, with learning rates that fall towards the input (Clark et al., 2020). Each group notes its "peak"."""
    groups = defaultdict[tuple[float, bool], list[torch.Tensor]](list)
    for name, parameter in network.named_parameters():
        kind, *rest = name.split(".")
        depth = TAPS[-1] - int(rest[1]) if kind == "encoder" else 1 + TAPS[-1]
        rate = _RATE * (_DECAY**depth if kind in ("embeddings", "encoder") else 1 if kind == "prompt" else 3)
        groups[rate, parameter.ndim > 1 and kind != "embeddings"].append(parameter)
    settings = [
        {"params": each, "peak": rate, "weight_decay": 0.05 * decays} for (rate, decays), each in groups.items()
    ]
    return torch.optim.AdamW(settings, betas=(0.9, 0.98), fused=True)


def train(network: PersonNetwork, photos: Photos, seconds: float, tokens: int) -> None:
    """Train for some time. Each step has about so many tokens of single people, and as many of scenes."""
    viewer, optimiser, device = Viewer(photos), optimiser_for(network), photos.pixels.device
    allowed, start, totals = allowed_parts().to(device), time.monotonic(), defaultdict[str, torch.Tensor | int](int)
    for step in count(1):
        start = time.monotonic() if step == 2 else start  # the first one compiles
        if (progress := (time.monotonic() - start) / seconds) >= 1:
            return
        for group in optimiser.param_groups:
            group["lr"] = group["peak"] * min(progress / _WARM_UP, 1, (1 - progress) / 0.7)
        side, grid = _PATCHES[step % len(_PATCHES)], _GRIDS[step % len(_GRIDS)]
        people, scenes = viewer.people(tokens // side**2, side), viewer.scenes(tokens // (grid[0] * grid[1]), grid)
        with torch.autocast(device.type, torch.bfloat16, device.type == "cuda"):
            prompted, plain = network(people.images, people.prompts), network(scenes.images, scenes.prompts)
        losses = person_losses(prompted, people) | scene_losses(plain, scenes, allowed)
        losses["owners"] = owners_loss(plain.embeddings, scenes.who)
        losses["prompted scene"] = 0.3 * torch.stack([*scene_losses(prompted, people, allowed).values()]).sum()
        torch.stack([*losses.values()]).sum().backward()
        torch.nn.utils.clip_grad_norm_(network.parameters(), 1.0)
        optimiser.step()
        optimiser.zero_grad()
        for name, loss in losses.items():
            totals[name] += loss.detach()
        if step % 150 == 0:
            print(step, f"{progress:.0%}", *(f"{name} {totals.pop(name) / 150:.3f}" for name in losses), flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("shards", type=Path, help="the folder of recipes.people.pack")
    parser.add_argument("--out", type=Path, required=True, help="for the weights, and the labelled photographs")
    parser.add_argument("--trunk", type=Path, required=True, help="model.safetensors of facebook/dinov2-small")
    parser.add_argument("--segmenter", default="facebook/sam2.1-hiera-tiny")
    parser.add_argument("--minutes", type=float, default=17, help="of training; 0 only labels")
    parser.add_argument("--tokens", type=int, default=32_000)
    options, device = parser.parse_args(), torch.device("cuda" if torch.cuda.is_available() else "cpu")
    options.out.mkdir(parents=True, exist_ok=True)
    segmenter, files = load_segmenter(options.segmenter, device), list[Path]()
    for shard in sorted(options.shards.glob("*.npz")):
        files.append(options.out / f"{shard.stem}.pt")
        if not files[-1].exists():
            torch.save([*labelled(read_shard(shard), segmenter, device)], part := files[-1].with_suffix(".part"))
            part.rename(files[-1])
    if options.minutes:
        torch.manual_seed(0)
        (network := PersonNetwork()).start_from(load_file(options.trunk))
        for block in network.to(device).encoder["layer"].children() if device.type == "cuda" else ():
            block.compile(dynamic=True)
        photos = joined(Photos(*torch.load(each, device)) for each in files)
        train(network, photos, 60 * options.minutes, options.tokens)
        save_file({key: each.half() for key, each in network.state_dict().items()}, options.out / "people.safetensors")


if __name__ == "__main__":
    main()
