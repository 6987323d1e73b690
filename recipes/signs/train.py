"""Train the network that finds signs: ``python -m recipes.signs.train --data DIR --fonts DIR --out DIR``.

DIR holds photographs as `recipes.encoder.data` describes them; words and number plates are drawn onto them. The same
command continues from the last checkpoint.
"""

import argparse
from pathlib import Path
from typing import Any

import cv2
import numpy as np
import torch
from torch import Tensor
from torch.nn import functional

from motionveil.networks.engine import FileSource, load_network, read_checkpoint

from ..encoder.data import IGNORE
from ..encoder.train import pretrained
from .export import build_frozen
from .network import FROZEN, SignNetwork
from .photographs import load_photos
from .scenes import Stream

_WEIGHTS = (1.0, 1.0, 2.0)
"""Of classes: a plate that is taken for a word costs more than a word that is taken for a plate."""
_REPORT, _SAVE = 50, 250
"""Steps between reports, and between checkpoints."""


def losses(found: Tensor, labels: Tensor) -> Tensor:
    """Cross entropy of logits (n, 3, h, w), and how far words and plates overlap with their labels (n, h, w) (Milletari
    et al., V-Net, 2016).
    """
    known = (labels != IGNORE).float()
    target = torch.where(labels == IGNORE, 0, labels).long()
    entropy = functional.cross_entropy(found, target, torch.tensor(_WEIGHTS), reduction="none") * known
    chance = torch.softmax(found, 1) * known[:, None]
    wanted = functional.one_hot(target, found.shape[1]).permute(0, 3, 1, 2).float() * known[:, None]
    shared, all_of = (chance * wanted).sum((0, 2, 3)), (chance + wanted).sum((0, 2, 3))
    overlap = (2 * shared + 20) / (all_of + 20)
    return torch.stack([entropy.sum() / known.sum(), 1 - overlap[1], 1 - overlap[2]])


def train(options: argparse.Namespace) -> None:
    torch.set_num_threads(options.threads)
    torch.set_flush_denormal(True)
    torch.manual_seed(options.seed)
    options.out.mkdir(parents=True, exist_ok=True)
    network: Any = SignNetwork()
    network.load_pretrained(read_checkpoint(pretrained()))
    network = network.to(memory_format=torch.channels_last)
    mean: Any = SignNetwork()
    mean.load_state_dict(network.state_dict())
    for part in (network.stem, *network.blocks[:FROZEN]):
        part.requires_grad_(False)
    trunk = [parameter for name, parameter in network.named_parameters() if name.startswith(("stem", "blocks"))]
    rest = [parameter for name, parameter in network.named_parameters() if not name.startswith(("stem", "blocks"))]
    shares = (0.3, 1.0)
    optimiser = torch.optim.AdamW([{"params": trunk}, {"params": rest}], lr=options.learning_rate, weight_decay=0.02)
    parts: dict[str, Any] = {"network": network, "mean": mean, "optimiser": optimiser}
    step = 0
    checkpoint = options.out / "signs.pt"
    if checkpoint.exists():
        state = torch.load(checkpoint, weights_only=True)
        for name, part in parts.items():
            part.load_state_dict(state[name])
        step = state["step"]
    frozen = load_network(
        FileSource(checkpoint, data=build_frozen(network).SerializeToString()), precision="f32", threads=options.threads
    )
    stream = Stream(load_photos(options.data), options.fonts, batch=options.batch, seed=options.seed + step)
    running = np.zeros(3)
    for images, labels in stream:
        done = step / options.steps
        for group, share in zip(optimiser.param_groups, shares, strict=True):
            warm = min(1.0, (step + 1) / 200)
            group["lr"] = share * options.learning_rate * warm * (0.51 + 0.49 * float(np.cos(np.pi * min(done, 1))))
        features = (torch.from_numpy(each).contiguous(memory_format=torch.channels_last) for each in frozen(images))
        terms = losses(network(*features), torch.from_numpy(labels))
        torch.autograd.backward(2 * terms[0] + 0.5 * (terms[1] + terms[2]))
        torch.nn.utils.clip_grad_norm_(network.parameters(), 2.0)
        optimiser.step()
        optimiser.zero_grad()
        step += 1
        with torch.no_grad():
            for average, value in zip(mean.parameters(), network.parameters(), strict=True):
                average.lerp_(value, 1 - min(0.998, 1 - 10 / (step + 10)))
        running += terms.detach().numpy()
        if step % _REPORT == 0:
            entropy, words, plates = running / _REPORT
            print(f"step {step}  {done:.1%}  entropy {entropy:.3f}  words {words:.3f}  plates {plates:.3f}", flush=True)
            running[:] = 0
        if step % _SAVE == 0 or step == options.steps:
            state = {name: part.state_dict() for name, part in parts.items()} | {"step": step}
            torch.save(state, checkpoint.with_suffix(".tmp"))
            checkpoint.with_suffix(".tmp").replace(checkpoint)
        if step >= options.steps:
            break


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--data", type=Path, required=True)
    parser.add_argument("--fonts", type=Path, required=True, help="folder with TrueType and OpenType fonts")
    parser.add_argument("--out", type=Path, required=True)
    parser.add_argument("--steps", type=int, default=3000)
    parser.add_argument("--batch", type=int, default=6)
    parser.add_argument("--learning-rate", type=float, default=2e-3)
    parser.add_argument("--threads", type=int, default=1)
    parser.add_argument("--seed", type=int, default=0)
    cv2.setNumThreads(1)
    train(parser.parse_args())


if __name__ == "__main__":
    main()
