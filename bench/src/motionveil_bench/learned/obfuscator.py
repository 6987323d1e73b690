"""Runs a trained network as an obfuscator, and saves and loads it."""

import copy
import json
import warnings
from collections.abc import Iterable, Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Annotated, Any, Literal

import cv2
import msgspec
import numpy as np
import torch
from msgspec import Meta
from safetensors import safe_open
from safetensors.torch import save

from motionveil import Clip, OptionError, WeightsError, imaging

from ..arrays import UInt8Array
from ..files import sha256_of, write_file
from .degradations import Degradation, Scalar, build_degradation

# Method -> how it was trained, in one line.
LEARNED_METHODS: dict[str, str] = {
    "grl": "a network against one attacker, whose gradient is reversed (Wu et al., ECCV 2018)",
    "kbeam": "a network against the strongest of several attackers (Wu et al., TPAMI 2020)",
    "entropy": "a network that makes several attackers unsure (Wu et al., TPAMI 2020)",
    "bdq": "blur, difference to the frame before, few levels (Kumawat and Nagahara, ECCV 2022)",
    "elr": "very few pixels, after inverse super-resolution (Ryoo et al., AAAI 2017)",
    "spact": "a network against contrastive features, without labels of people (Dave et al., CVPR 2022)",
}
_HOW_TO_MAKE = "motionveil bench learn EXPERIMENT.toml --root DIR -o FOLDER"
# How frames are resized to the training resolution. squash: to a square, whatever their shape; crop: by the short side,
# keeping the aspect ratio, for networks that were trained on crops.
Fit = Literal["squash", "crop"]


class LearnedObfuscator:
    """An `Obfuscator` that applies a network to whole frames, at its training resolution.

    The network is fully convolutional and could process any size. At larger sizes it would preserve details that no
    attacker saw in training, so frames are downsampled first, and the result is enlarged: it contains nothing finer.

    Args:
        degradation: The network; it is copied.
        method: A name in `LEARNED_METHODS`.
        size: Training resolution, in pixels.
        fit: How frames are resized to it, see `Fit`.
        about: How it was trained, for manifests.
        device: A torch device name; 'auto' selects a GPU if there is one.
        sha256: Digest of the file that it was loaded from; None if there is none.
    """

    def __init__(
        self,
        degradation: Degradation,
        *,
        method: str,
        size: int,
        fit: Fit,
        about: Mapping[str, Any],
        device: str = "auto",
        sha256: str | None = None,
    ) -> None:
        self.device = ("cuda" if torch.cuda.is_available() else "cpu") if device == "auto" else device
        self.degradation = copy.deepcopy(degradation).to(self.device).eval().requires_grad_(False)
        self.method = method
        self.size = size
        self.fit = fit
        self.about = dict(about)
        self.sha256 = sha256

    def __repr__(self) -> str:
        return f"LearnedObfuscator({self.method}: {self.degradation.name} at {self.size}, {self.fit})"

    def as_record(self) -> dict[str, Any]:
        """Return the description for run manifests."""
        return {
            "method": self.method,
            "degradation": self.degradation.name,
            "settings": self.degradation.settings,
            "size": self.size,
            "fit": self.fit,
            "checkpoint": self.sha256,
            "about": self.about,
        }

    def stream(self, clips: Iterable[Clip]) -> Iterator[Clip]:
        """Return the obfuscated clips, in host memory. The first frame is its own previous frame."""
        previous: torch.Tensor | None = None
        num_frames = 0
        enlarging = cv2.INTER_NEAREST_EXACT if self.degradation.in_blocks else cv2.INTER_LINEAR
        for clip in clips:
            made = []
            # One frame at a time: batched arithmetic may round differently, and results must not depend on how a video
            # is divided into clips.
            for frame in np.asarray(clip.frames):
                small = self._resized(frame)
                if previous is None or previous.shape != small.shape:
                    previous = small
                made.append(cv2.resize(self._degraded(small, previous), frame.shape[1::-1], interpolation=enlarging))
                previous = small
                num_frames += 1
            yield replace(clip, frames=imaging.stack(made), flow_to_previous=None, opacity=None)
        if num_frames == 1 and self.degradation.needs_previous:
            warnings.warn(f"{self.method} compares frames: a single image becomes plain grey", stacklevel=2)

    def _resized(self, frame: UInt8Array) -> torch.Tensor:
        """Return a frame at the training resolution, (1, 3, 1, H, W) float32 in [0, 1]."""
        size = size_for(frame.shape[:2], self.size, self.fit)
        if frame.shape[:2] != size:
            smaller = size[0] <= frame.shape[0] and size[1] <= frame.shape[1]
            frame = cv2.resize(frame, size[::-1], interpolation=cv2.INTER_AREA if smaller else cv2.INTER_LINEAR)
        tensor = torch.from_numpy(np.ascontiguousarray(frame)).to(self.device)
        return tensor.permute(2, 0, 1)[None, :, None].float() / 255

    def _degraded(self, frame: torch.Tensor, previous: torch.Tensor) -> UInt8Array:
        """Return (H, W, 3) uint8 from (1, 3, 1, H, W)."""
        with torch.inference_mode(), _half_of_the_processors():
            made = self.degradation(frame, previous if self.degradation.needs_previous else None)
            rounded = (made[0, :, 0].permute(1, 2, 0).clamp(0, 1) * 255).round().to(torch.uint8)
        return np.ascontiguousarray(rounded.cpu().numpy())


@contextmanager
def _half_of_the_processors() -> Iterator[None]:
    """Limit torch to half of the cores within the block; decoding and encoding need the others."""
    before = torch.get_num_threads()
    torch.set_num_threads(max(1, before // 2))
    try:
        yield
    finally:
        torch.set_num_threads(before)


def size_for(frame: tuple[int, int], size: int, fit: Fit) -> tuple[int, int]:
    """Return (height, width) at which a network processes frames of (height, width)."""
    if fit == "squash":
        return size, size
    scale = size / min(frame)
    return max(1, round(frame[0] * scale)), max(1, round(frame[1] * scale))


_KEY = "motionveil.learned"  # metadata key in the file


@dataclass(frozen=True)
class _Description:
    version: Literal[1]
    method: str
    degradation: str
    settings: dict[str, Scalar]
    size: Annotated[int, Meta(ge=1, le=4096)]
    fit: Fit
    about: dict[str, Any]

    def __post_init__(self) -> None:
        if self.method not in LEARNED_METHODS:
            raise ValueError(f"no learned method {self.method!r}; choose from {', '.join(LEARNED_METHODS)}")


def save_learned(
    path: str | Path, degradation: Degradation, *, method: str, size: int, fit: Fit, about: Mapping[str, Any]
) -> None:
    """Write a trained degradation atomically. An existing file is replaced.

    For method, size, fit and about, see `LearnedObfuscator`; `about` is stored as JSON.

    Raises:
        OptionError: If the arguments are invalid.
        OutputError: If the file cannot be written.
    """
    description = {
        "version": 1,
        "method": method,
        "degradation": degradation.name,
        "settings": degradation.settings,
        "size": size,
        "fit": fit,
        "about": msgspec.to_builtins(about, enc_hook=str),
    }
    try:
        msgspec.convert(description, _Description)
    except msgspec.ValidationError as error:
        raise OptionError(f"this cannot be saved as a learned obfuscator: {error}") from error
    tensors = {name: tensor.detach().cpu().contiguous() for name, tensor in degradation.state_dict().items()}
    # A single entry, as the order of several would differ between files.
    write_file(Path(path), save(tensors, {_KEY: json.dumps(description)}))


def load_learned(path: str | Path, *, method: str | None = None, device: str = "auto") -> LearnedObfuscator:
    """Load an obfuscator from a file written by `save_learned`. The file is not trusted.

    Args:
        path: The file.
        method: The expected method; None to accept any.
        device: Where it runs, see `LearnedObfuscator`.

    Raises:
        WeightsError: If the file is missing, damaged, of another format, or of another method.
    """
    path = Path(path)
    if not path.is_file():
        raise WeightsError(f"there is no file {path}; check the path, or train one with: {_HOW_TO_MAKE}")
    try:
        with safe_open(str(path), framework="pt") as file:
            text = (file.metadata() or {}).get(_KEY)
            tensors = {name: file.get_tensor(name) for name in file.keys()} if text is not None else {}  # noqa: SIM118
    except Exception as error:  # the reader raises arbitrary errors on damaged files
        raise WeightsError(
            f"{path} is damaged or no safetensors file; copy it again, or train one with: {_HOW_TO_MAKE}"
        ) from error
    if text is None:
        raise WeightsError(f"{path} holds no learned obfuscator; give a file that was trained with: {_HOW_TO_MAKE}")
    try:
        description = msgspec.json.decode(text, type=_Description)
        # On the meta device, which allocates no memory: a file may claim to be huge.
        with torch.device("meta"):
            degradation = build_degradation(description.degradation, **description.settings)
        _fill(degradation, tensors)
    except (ValueError, RecursionError, OptionError) as error:
        raise WeightsError(
            f"{path} cannot be used ({error}); install the latest motionveil, or train it again with: {_HOW_TO_MAKE}"
        ) from error
    if method is not None and description.method != method:
        found = description.method
        raise WeightsError(f"{path} holds the method {found}, not {method}")
    return LearnedObfuscator(
        degradation,
        method=description.method,
        size=description.size,
        fit=description.fit,
        about=description.about,
        device=device,
        sha256=sha256_of(path),
    )


def _fill(degradation: Degradation, tensors: dict[str, torch.Tensor]) -> None:
    """Load weights. Raises ValueError if they belong to another network, or are not finite."""
    expected = {name: (tensor.shape, tensor.dtype) for name, tensor in degradation.state_dict().items()}
    found = {name: (tensor.shape, tensor.dtype) for name, tensor in tensors.items()}
    if misfits := {name for name, _ in expected.items() ^ found.items()}:
        raise ValueError(f"it does not fit {degradation.name}: {min(misfits)} is missing, unknown or of another shape")
    if broken := [name for name, tensor in tensors.items() if not torch.isfinite(tensor).all()]:
        raise ValueError(f"it holds numbers that are not finite, for instance in {broken[0]}")
    degradation.load_state_dict(tensors, assign=True)
