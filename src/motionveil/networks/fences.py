"""The embedded U-Net that finds the wires and bars of fences, nets and rails."""

from .. import imaging
from .._core.types import Float32Array, Picture
from .engine import FileSource, load_network
from .features import MULTIPLE, fitting_size
from .weights import ASSETS

FENCES_PATH = ASSETS / "fences.onnx"
_SIDE = 384  # the greatest short side of the input, in pixels


class FenceSegmenter:
    """Finds regular patterns of thin lines, whether they are a fence or a tiled floor. threads: see `load_network`."""

    def __init__(self, *, threads: int | None = None) -> None:
        self._network = load_network(FileSource(FENCES_PATH, dynamic=True), threads=threads)

    def __call__(self, image: Picture) -> Float32Array:
        """The probability (h, w) of a wire or a bar, on a grid that spans an image (H, W, 3) uint8 RGB."""
        height, width = image.shape[:2]
        scale = min(1, _SIDE / min(height, width), 3 * _SIDE / max(height, width))
        resized = imaging.resize_image(image, fitting_size(height * scale, width * scale, MULTIPLE))
        return self._network(resized[None])[0][0, 0]
