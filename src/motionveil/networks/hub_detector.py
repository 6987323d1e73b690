"""Object detectors of the Hugging Face hub. They are read from a folder or the hub's cache."""

import json
from collections.abc import Collection, Mapping, Sequence
from copy import copy
from importlib import import_module
from pathlib import Path
from typing import TYPE_CHECKING, Any, Self

import numpy as np
from safetensors import SafetensorError

from .. import imaging
from .._core.errors import DependencyError, OptionError, WeightsError
from .._core.types import Float32Array, Picture, UInt8Array
from .boxes import non_maximum_suppression
from .engine import ModuleSource, load_network
from .weights import weights_sha256

if TYPE_CHECKING:
    from .object_follower import ObjectFollower

FILES = ("config.json", "preprocessor_config.json", "model.safetensors")
_PACKAGES = "a network of the hub needs torch and transformers; install them with: pip install 'motionveil[hub]'"
_SHORT_SIDE = 480  # maximum input short side in pixels; larger is much slower for little extra recall
_SAME = 0.7  # IoU threshold for duplicate boxes
_ZERO_SHOT_GAIN = 2.0  # zero-shot scores run low (0.25 is reliable), so scale them up
_UNUSED_LABELS = (
    "n/a", "street sign", "hat", "shoe", "eye glasses", "plate", "mirror", "window", "desk", "door", "blender",
    "hair brush",
)  # fmt: skip
"""COCO classes with no annotations, which COCO-trained models never detect."""
_MAX_LISTED = 100  # classes in a message


class HubDetector:
    """Detects people or other objects.

    Supports all networks that `AutoModelForObjectDetection` loads and that return boxes: DETR, RT-DETR, D-FINE,
    YOLOS … They are converted to OpenVINO once per frame size, which needs torch and transformers.

    Zero-shot detectors that `AutoModelForZeroShotObjectDetection` loads, such as OWLv2 and Grounding DINO, detect
    whatever the labels describe. They run with torch.

    Args:
        name: A name on the hub, such as ``facebook/detr-resnet-50``, or a folder. Nothing is downloaded.
        labels: Classes to detect; for zero-shot detectors, any words.
        threads: See `load_network`.

    Raises:
        DependencyError: If a package is missing.
        WeightsError: If the files are missing, damaged, or not those of a detector.
        OptionError: If the detector does not know a label.
    """

    def __init__(self, name: str, labels: Collection[str] = ("person",), *, threads: int | None = None) -> None:
        self.name, self.labels = name, tuple(labels)
        folder = folder_of(name, "detector", FILES)
        config, preprocessing = (_read_json(folder / file) for file in FILES[:2])
        self._zero_shot = (
            _load("object_detector", "OpenVocabularyDetector", folder) if "text_config" in config else None
        )
        if self._zero_shot is not None:
            return
        self._numbers = {str(label).lower(): int(number) for number, label in config.get("id2label", {}).items()}
        if {"street sign", "toothbrush"} <= self._numbers.keys():  # COCO
            self._numbers = {label: number for label, number in self._numbers.items() if label not in _UNUSED_LABELS}
        self._check(self.labels)
        self._size: Mapping[str, int] = preprocessing.get("size") or {}
        mean, deviation = preprocessing.get("image_mean"), preprocessing.get("image_std")
        if not preprocessing.get("do_normalize", True):
            mean, deviation = [0.0] * 3, [1.0] * 3
        elif mean is None or deviation is None:
            raise WeightsError(f"{folder / FILES[1]} has no image_mean or image_std; fetch it again")
        source = ModuleSource(
            f"detector-{folder.name}" if Path(name).is_dir() else name.replace("/", "-"),
            ":".join([*(weights_sha256(folder / file) for file in FILES)]),
            "motionveil.networks.object_detector",
            lambda _: _load("object_detector", "ObjectDetector", folder, mean, deviation),
        )
        self._network = load_network(source, engine="openvino", threads=threads)

    def knows(self, label: str) -> bool:
        """Whether it can detect this class."""
        return self._zero_shot is not None or label.lower() in self._numbers

    def for_labels(self, labels: Collection[str]) -> Self:
        """The same network for other classes. Raises OptionError if it does not know one."""
        self._check(labels)
        other = copy(self)
        other.labels = tuple(labels)
        return other

    def _check(self, labels: Collection[str]) -> None:
        if unknown := [label for label in labels if not self.knows(label)]:
            more = ", …" if len(self._numbers) > _MAX_LISTED else ""
            names = ", ".join(sorted(self._numbers)[:_MAX_LISTED])
            raise OptionError(f"{self.name} does not know {unknown[0]!r}; choose from {names}{more}")

    def __call__(self, frame: Picture, least: float = 0.4) -> Float32Array:
        """Detect objects in a frame (H, W, 3) uint8 RGB.

        Returns (n, 5) float32: x0, y0, x1, y1 in pixels, and a score from `least` to 1.
        """
        height, width = frame.shape[:2]
        if self._zero_shot is None:
            short = min(self._size.get("shortest_edge", _SHORT_SIDE), _SHORT_SIDE)
            scale = min(short / min(height, width), 3 * _SHORT_SIDE / max(height, width))
            size = max(32, round(height * scale)), max(32, round(width * scale))
            if "height" in self._size:
                size = self._size["height"], self._size["width"]
            probabilities, corners = self._network(imaging.resize_image(frame, size)[None])
            scores = probabilities[0][:, [self._numbers[label.lower()] for label in self.labels]].max(-1)
            boxes = np.column_stack([corners[0] * np.array([width, height] * 2, np.float32), scores])
        else:
            boxes = self._zero_shot(np.asarray(frame), self.labels)
            boxes[:, 4] = (_ZERO_SHOT_GAIN * boxes[:, 4]).clip(0, 1)
        boxes[:, :4] = boxes[:, :4].clip(0, [width, height] * 2)
        return non_maximum_suppression(boxes[boxes[:, 4] >= least], _SAME)


class HubSegmenter:
    """A network of the hub that finds the mask in a box, such as SAM 2.1. For name and errors, see `HubDetector`."""

    def __init__(self, name: str) -> None:
        self._network = _load("object_detector", "PromptedSegmenter", folder_of(name, "segmenter", FILES[::2]))

    def __call__(self, frame: UInt8Array, boxes: Float32Array) -> Float32Array:
        """The probabilities (n, h, w) of what is in each of the boxes (n, 4), given as fractions of a frame."""
        return np.asarray(self._network(frame, boxes), np.float32)


def load_follower(name: str) -> ObjectFollower:
    """A SAM 2 network of the hub, for videos. For name and errors, see `HubDetector`."""
    follower: ObjectFollower = _load("object_follower", "ObjectFollower", folder_of(name, "segmenter", FILES[::2]))
    return follower


def _load(module: str, kind: str, folder: Path, *options: object) -> Any:
    """Load a network with a class of a module in `models`."""
    try:
        return getattr(import_module(f"motionveil.networks.{module}"), kind)(folder, *options)
    except ImportError as error:
        details = "" if error.name in ("torch", "transformers") else f" ({' '.join(str(error).split())})"
        raise DependencyError(_PACKAGES + details) from error
    except (OSError, ValueError, KeyError, RuntimeError, SafetensorError) as error:
        raise WeightsError(
            f"{folder} holds no {module.replace('_', ' ')} that transformers loads, or its files are damaged; "
            "choose another one, or fetch it again"
        ) from error


def folder_of(name: str, kind: str, files: Sequence[str]) -> Path:
    """Return the folder with the files of a network. Raises WeightsError if any is missing."""
    folder, is_folder, fix = Path(name), Path(name).is_dir(), f"give the folder of a {kind}, or its name on the hub"
    if not is_folder:
        if folder.is_absolute():
            raise WeightsError(f"there is no folder {name}; {fix}")
        try:
            found = import_module("huggingface_hub").try_to_load_from_cache(name, files[0])
        except ImportError as error:
            raise DependencyError(_PACKAGES) from error
        except ValueError:  # not a valid name on the hub
            found = None
        if not isinstance(found, str):
            raise WeightsError(
                f"there is no {kind} {name!r} on this computer; fetch it with: hf download {name} {' '.join(files)}"
            )
        folder = Path(found).parent
    if missing := [file for file in files if not (folder / file).is_file()]:
        fix = fix if is_folder else f"fetch it with: hf download {name} {missing[0]}"
        raise WeightsError(f"{folder} has no {missing[0]}; {fix}")
    return folder


def _read_json(path: Path) -> dict[str, Any]:
    try:
        return dict(json.loads(path.read_text("utf-8")))
    except (OSError, ValueError, TypeError) as error:
        raise WeightsError(f"{path} is damaged; fetch it again") from error
