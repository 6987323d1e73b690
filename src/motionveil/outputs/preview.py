"""Previews: a side-by-side video, and a contact sheet."""

from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path

import numpy as np

from .. import drawing, ops
from .._core.types import UInt8Array, VideoInfo
from ..obfuscation.obfuscators import Explained
from ..scene.scene import Doubt
from ..video import Encoding, VideoWriter

_MAX_PANEL = 320  # height in pixels; at most half that of typical videos, so that downsampled frames can be reused


class Preview:
    """Writes a video with input, opacity and output side by side, and draws a contact sheet.

    Both show the original, and need the same protection.

    Args:
        path: The video or image to write, readable by its owner only, with `writer`.
        info: Properties of the source.
        opacity: Whether to include the opacity.
        figures: Whether to show the figures instead of the opacity, which is 1 where whole frames are replaced.
        doubts: Moments to mark with a box, for a second each.
        overwrite: Replace an existing file.
    """

    def __init__(
        self, path: Path, info: VideoInfo, *, opacity: bool, figures: bool, doubts: Sequence[Doubt], overwrite: bool
    ) -> None:
        self._opacity, self._figures, self._doubts = opacity, figures, doubts
        scale = min(1.0, _MAX_PANEL / info.height)
        height, width = (max(2, 2 * round(side * scale / 2)) for side in (info.height, info.width))
        self._size = height, width
        self._moments = drawing.Moments(shown=6, height=min(height, 220))
        info = replace(info, width=(3 if opacity else 2) * width, height=height)
        self.writer = VideoWriter(path, info, encoding=Encoding(overwrite=overwrite), private=True)

    def write(self, explained: Explained) -> None:
        """Write a clip."""
        rows, original = [], explained.original
        for index, pts in enumerate(original.pts):
            before, after = (
                ops.to_host(ops.resize_image(clip.frames[index], self._size))
                for clip in (original, explained.obfuscated)
            )
            panels = {"input": before, "output": after}
            if self._opacity:
                what = None if original.what is None else original.what[index]
                if self._figures and what is not None:
                    covered = ops.resize_map((what > 0).astype(np.float32), self._size)
                else:
                    covered = ops.to_host(ops.resize_map(explained.opacity[index], self._size))
                marked = drawing.overlay(before, covered)
                x, y = self._size[1] / original.frames.shape[2], self._size[0] / original.frames.shape[1]
                for doubt in self._doubts:
                    if abs(pts - doubt.time) <= 0.5:
                        left, top, width, height = doubt.box
                        drawing.outline(marked, (left * x, top * y, width * x, height * y))
                panels = {"input": before, "figure" if self._figures else "opacity": marked, "output": after}
            if self._moments.wants(original.start + index):
                names = [f"{float(pts):.2f} s  input", *list(panels)[1:]]
                self._moments.add(list(zip(names, panels.values(), strict=True)))
            rows.append(drawing.side_by_side(list(panels.values())))
        self.writer.write(replace(original, frames=np.stack(rows), flow_to_previous=None))

    def contact_sheet(self) -> UInt8Array:
        """Draw up to six moments, one row each."""
        return self._moments.draw()
