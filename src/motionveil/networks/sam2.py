"""The embedded SAM 2.1 (Ravi et al., ICLR 2025): finds the mask of an object again in a later frame."""

from typing import NamedTuple

import numpy as np

from .. import imaging
from .._core.types import Float32Array, UInt8Array
from .engine import FileSource, load_network
from .weights import ASSETS

ENCODER_PATH, MEMORY_PATH, DECODER_PATH = (ASSETS / f"sam2_{each}.onnx" for each in ("encoder", "memory", "decoder"))
SIDE = 256  # of the input in pixels. It was published for 1024 and whole frames; here, it sees one person
Features = tuple[Float32Array, ...]  # of an image, with strides of 4, 8 and 16 pixels


class Prediction(NamedTuple):
    """An object in an image. logits: (64, 64), spanning it. quality: their estimated IoU; 0 if the object is absent."""

    logits: Float32Array
    quality: float


class MaskTracker:
    """SAM 2 with a memory of two frames. It holds no state. threads: see `load_network`."""

    def __init__(self, *, threads: int | None = None) -> None:
        self._encoder = load_network(FileSource(ENCODER_PATH, compact=True, allows_bf16=True), threads=threads)
        self._memory, self._decoder = (load_network(each, threads=threads) for each in (MEMORY_PATH, DECODER_PATH))

    def encode(self, image: UInt8Array) -> Features:
        """The features of an image (H, W, 3) uint8 RGB."""
        return self._encoder(imaging.resize_image(image, (SIDE, SIDE))[None])

    def remember(self, features: Features, mask: Float32Array) -> Float32Array:
        """The memory (1, 256, 64) of an object in an image. mask: (h, w) from 0 to 1, spanning that image."""
        return self._memory(features[-1], imaging.resize_map(mask, (SIDE, SIDE))[None])[0]

    def predict(self, features: Features, known: Float32Array, recent: Float32Array) -> Prediction:
        """Find an object in an image, given the memories of a view that is surely right and of the latest one."""
        logits, qualities, presence = (each[0] for each in self._decoder(*features, np.hstack([known, recent])))
        return Prediction(logits[qualities.argmax()], float(qualities.max() * (presence[0] > 0)))
