"""The published procedure, re-enacted plainly, against `motionveil selective`, side by side in one run.

    python -m scripts.paper_path VIDEO --raft FILE [--weights FILE]

The re-enactment does what the published code does: for every frame and every template one pass of the whole DINO
ViT-S/8 at stride 4 in float32 on torch, with attention written out; similarities brought to the frame, clamped,
averaged; RAFT on each pair of frames in float32, at the frame's resolution; noise by the first noise frame; blend. Both
sides work on the same frames in memory, with the same four templates and the same weights, on all processors.

Without --weights the weights of dino_vits8 are used where they are installed, otherwise random ones: times are the
same, and saliency errors are those of a network of this shape with random weights.
"""

import argparse
import os
import tempfile
import time
from collections.abc import Iterator
from contextlib import contextmanager
from fractions import Fraction
from pathlib import Path

import numpy as np
import torch
from tests.golden.random_vit import SMALL, random_vit
from torch.nn import functional

import motionveil
from motionveil import imaging
from motionveil._core.types import Float32Array, Point, UInt8Array
from motionveil.flow.raft import RAFTFlow
from motionveil.networks.engine import read_checkpoint
from motionveil.networks.features import ViTEncoder, _lanczos
from motionveil.networks.raft import load_raft
from motionveil.networks.vit import standard_names
from motionveil.networks.weights import find_weights
from motionveil.selective.templates import Template, make_template

SIZE = (640, 480)
POINTS = ((320, 80), (320, 130), (300, 160), (320, 300))  # of four templates
SPREAD, BRANCH = 2.0, 0.5
"""Of random weights: attention is sharper, and tokens differ more, than in a network at its first step."""


class Clock:
    """Seconds by stage."""

    def __init__(self) -> None:
        self.seconds: dict[str, float] = {}

    @contextmanager
    def __call__(self, stage: str) -> Iterator[None]:
        begin = time.perf_counter()
        yield
        self.seconds[stage] = self.seconds.get(stage, 0.0) + time.perf_counter() - begin


class Published:
    """The published procedure, one frame after another."""

    def __init__(self, weights: Path, raft: Path, templates: list[Template], clock: Clock) -> None:
        self.state = {name: value.float() for name, value in standard_names(read_checkpoint(weights)).items()}
        self.raft = load_raft(read_checkpoint(raft))
        self.templates = [torch.from_numpy(template.vector) for template in templates]
        self.clock = clock
        self.noise = np.random.default_rng(0).random((SIZE[1], SIZE[0], 3), np.float32)

    def descriptors(self, frame: UInt8Array, *, fused: bool = False) -> torch.Tensor:
        """Keys (D, h, w) of layer 11: the whole network runs, as the published hook makes it."""
        mean, std = torch.tensor([0.485, 0.456, 0.406]), torch.tensor([0.229, 0.224, 0.225])
        image = (torch.from_numpy(_lanczos(frame, (224, 298))).float() / 255 - mean) / std
        state = self.state
        x = functional.conv2d(
            image.permute(2, 0, 1)[None], state["patch_embed.proj.weight"], state["patch_embed.proj.bias"], 4
        )
        h, w = x.shape[2:]
        x = torch.cat([state["cls_token"], x.flatten(2).transpose(1, 2)], 1)
        square = state["pos_embed"][:, 1:].reshape(1, 28, 28, -1).permute(0, 3, 1, 2)
        positions = functional.interpolate(
            square, scale_factor=((h + 0.1) / 28, (w + 0.1) / 28), mode="bicubic", recompute_scale_factor=False
        )
        x = x + torch.cat([state["pos_embed"][:, :1], positions.flatten(2).transpose(1, 2)], 1)
        for i in range(12):

            def linear(name: str, values: torch.Tensor, i: int = i) -> torch.Tensor:
                return functional.linear(values, state[f"blocks.{i}.{name}.weight"], state[f"blocks.{i}.{name}.bias"])

            def norm(name: str, values: torch.Tensor, i: int = i) -> torch.Tensor:
                weight, bias = state[f"blocks.{i}.{name}.weight"], state[f"blocks.{i}.{name}.bias"]
                return functional.layer_norm(values, (384,), weight, bias, 1e-6)

            q, k, v = linear("attn.qkv", norm("norm1", x)).reshape(1, -1, 3, 6, 64).permute(2, 0, 3, 1, 4)
            if fused:
                attended = functional.scaled_dot_product_attention(q, k, v)
            else:
                attended = ((q @ k.transpose(-2, -1)) * 64**-0.5).softmax(-1) @ v
            x = x + linear("attn.proj", attended.transpose(1, 2).reshape(1, -1, 384))
            x = x + linear("mlp.fc2", functional.gelu(linear("mlp.fc1", norm("norm2", x))))
        keys: torch.Tensor = k[0, :, 1:].permute(2, 0, 1).reshape(384, h, w)
        return keys

    def similarity(self, descriptors: torch.Tensor, template: torch.Tensor) -> Float32Array:
        """The clamped cosine to a template, at the size of the frame."""
        cosine = functional.cosine_similarity(descriptors, template[:, None, None], dim=0)
        big = functional.interpolate(cosine[None, None], (SIZE[1], SIZE[0]), mode="bilinear", align_corners=False)
        return np.asarray(big[0, 0].clamp(0, 1).numpy(), np.float32)

    @torch.inference_mode()
    def saliency(self, frame: UInt8Array, *, passes: bool = True) -> Float32Array:
        """The mean over the templates; passes: one pass of the network for each, as published, or one for all."""
        maps, found = [], None
        for template in self.templates:
            if found is None or passes:
                with self.clock("features"):
                    found = self.descriptors(frame, fused=not passes)
            with self.clock("saliency"):
                maps.append(self.similarity(found, template))
        return np.asarray(np.mean(maps, axis=0), np.float32)

    @torch.inference_mode()
    def obfuscate(self, frame: UInt8Array, before: UInt8Array) -> UInt8Array:
        """One frame of the output."""
        saliency = self.saliency(frame)
        with self.clock("flow"):
            pair = [torch.from_numpy(image.copy()).permute(2, 0, 1)[None].float() for image in (frame, before)]
            flow = self.raft(*pair)[0].permute(1, 2, 0).numpy()
        with self.clock("noise"):
            places = np.rint(imaging.pixel_grid(SIZE[1], SIZE[0]) + flow).astype(int)
            noise = self.noise[places[..., 1].clip(0, SIZE[1] - 1), places[..., 0].clip(0, SIZE[0] - 1)]
        with self.clock("blend"):
            image = frame.astype(np.float32) / 255
            blended: UInt8Array = np.rint((image + saliency[..., None] * (noise - image)) * 255).astype(np.uint8)
        return blended


def load(video: Path, count: int) -> UInt8Array:
    """Consecutive frames from the middle of a clip, at 640x480."""
    with motionveil.open_source(video, size=SIZE) as source:
        frames = [frame for clip in source for frame in np.asarray(clip.frames)]
    start = max(0, (len(frames) - count) // 2)
    return np.stack(frames[start : start + count])


def vit_weights(given: Path | None, folder: Path) -> tuple[Path, str]:
    """The weights to use, and what they are."""
    if given is not None:
        return given, given.name
    try:
        return find_weights("dino_vits8"), "dino_vits8"
    except motionveil.WeightsError:
        torch.save(random_vit(**SMALL, spread=SPREAD, branch=BRANCH), folder / "random.pth")
        os.environ["MOTIONVEIL_CACHE"] = str(folder / "cache")  # random networks are not worth keeping
        return folder / "random.pth", f"random (spread {SPREAD:g}, branch {BRANCH:g})"


def compare(frames: UInt8Array, weights: Path, raft: Path) -> None:
    exact = ViTEncoder("dino_vits8", weights=weights, engine="torch", precision="f32")
    templates = [make_template(f"t{n}", frames[0], Point(*point), exact) for n, point in enumerate(POINTS)]
    names, library = [each.name for each in templates], motionveil.TemplateLibrary(templates)
    ours = motionveil.selective_method(
        names, ViTEncoder("dino_vits8", weights=weights), RAFTFlow(raft), library=library
    )
    clip = motionveil.Clip(frames, 0, tuple(Fraction(index, 30) for index in range(len(frames))))
    published, clock = Published(weights, raft, templates, Clock()), Clock()
    # The first round converts and compiles the networks, and is not counted.
    for timer in (Clock(), clock):
        with timer("published"):
            published.obfuscate(frames[1], frames[0])
        with timer("motionveil"):
            (made,) = ours.explain([clip])
    theirs, own = clock.seconds["published"], clock.seconds["motionveil"] / len(frames)
    error = np.abs(np.asarray(made.original.opacity)[1] - published.saliency(frames[1], passes=False)).mean()
    print(f"seconds per frame: published {theirs:.1f}, motionveil {own:.2f}; {theirs / own:.1f} times as fast")
    print(f"mean difference of the saliency: {error:.4f}")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("video", type=Path)
    parser.add_argument("--raft", type=Path, required=True)
    parser.add_argument("--weights", type=Path)
    parser.add_argument("--frames", type=int, default=8)
    options = parser.parse_args()
    with tempfile.TemporaryDirectory() as folder:
        weights, kind = vit_weights(options.weights, Path(folder))
        print(f"weights: ViT-S/8 {kind}; RAFT {options.raft.name}")
        compare(load(options.video, options.frames), weights, options.raft)


if __name__ == "__main__":
    main()
