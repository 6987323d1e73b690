"""A region defined by a mask video, a sequence of images, or a single image."""

from collections.abc import Generator, Iterable, Iterator
from contextlib import closing
from itertools import islice, repeat
from pathlib import Path

import numpy as np

from .. import imaging
from .._core.errors import InputError, OptionError
from .._core.types import Clip, Float32Array
from ..video import open_source, source_name

_WHITE, _BLACK = 250, 5  # values beyond these count as 1 and 0, as masks are often compressed lossily
_TABLE = (np.arange(256) / np.float32(255)).astype(np.float32)
_TABLE[_WHITE:], _TABLE[: _BLACK + 1] = 1, 0


class MaskVideo:
    """Masks from a file: the maximum channel of each pixel is its opacity, so that white is hidden.

    Masks of another size are resized to that of the frames.

    Args:
        path: A video, a folder of images or a numbered sequence with one mask per frame, matched by frame number; or
            a single image for all frames.
        skip: Number of masks before the first frame, if only a part of the video is read.
        whole: Whether the video is read to its end, so that surplus masks are an error.

    Raises:
        InputError: If it cannot be read.
        OptionError: While streaming, if there are fewer masks than frames, or (`whole`) more.
    """

    def __init__(self, path: str | Path, *, skip: int = 0, whole: bool = True) -> None:
        with open_source(path) as opened:
            if opened.info.is_live or not opened.rereadable:
                raise InputError(f"a mask must be a file or a folder, not {source_name(path)}")
            self._is_picture, self._size = opened.info.is_image, (opened.info.height, opened.info.width)
        self.path, self.skip, self.whole = path, skip, whole

    def __repr__(self) -> str:
        # Omit the directory: the repr goes into manifests.
        return f"MaskVideo({source_name(self.path)!r})"

    def check_shape(self, height: int, width: int) -> None:
        """Raise OptionError unless it has the aspect ratio of frames of this size, apart from rounding."""
        rows, columns = self._size
        if abs(rows * width - columns * height) > 2 * max(height, width, rows, columns):
            raise OptionError(
                f"the mask {source_name(self.path)} is {columns}x{rows}, which does not fit frames of "
                f"{width}x{height}; give the mask that was made for this video"
            )

    def stream(self, clips: Iterable[Clip]) -> Iterator[Float32Array]:
        """Opacity (T, H, W) of each clip."""
        count = 0
        with closing(self._masks()) as masks:
            for clip in clips:
                height, width = clip.frames.shape[1:3]
                found = list(islice(masks, len(clip)))
                if len(found) < len(clip):
                    raise OptionError(
                        f"the mask {source_name(self.path)} has {self.skip + count + len(found)} frames, fewer than "
                        "the video; give a mask with one frame per video frame, or a single image"
                    )
                count += len(found)
                if found[0].shape == (height + height % 2, width + width % 2):  # encoders pad odd sizes
                    found = [mask[:height, :width] for mask in found]
                yield np.stack([imaging.resize_map(mask, (height, width)) for mask in found])
            if self.whole and not self._is_picture and next(masks, None) is not None:
                raise OptionError(
                    f"the mask {source_name(self.path)} has more frames than the video ({self.skip + count}); "
                    "give a mask with one frame per video frame, or process only the beginning of both with `end`"
                )

    def _masks(self) -> Generator[Float32Array]:
        """Yield the masks (h, w), starting at the first one needed."""
        with open_source(self.path) as opened:
            frames = (_TABLE[frame.max(-1)] for clip in opened for frame in np.asarray(clip.frames))
            yield from repeat(next(frames)) if self._is_picture else islice(frames, self.skip, None)
