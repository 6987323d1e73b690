"""Previews: a video with input, cover and output side by side, and a contact sheet. Both show the original."""

from collections.abc import Sequence
from dataclasses import replace

import numpy as np

from .. import drawing, imaging
from .._core.atomic_files import Transaction
from .._core.types import Clip, UInt8Array, VideoInfo
from ..rendering.compositor import Explained
from ..scene.scene import Doubt
from ..video import Encoding, VideoWriter
from .manifest import SidePaths

_MAX_PANEL = 320  # height in pixels
_MOMENTS = 6  # in the contact sheet


class Preview:
    """Writes both, readable by their owner only, as outputs of a transaction. doubts: are marked for a second each."""

    def __init__(
        self, paths: SidePaths, info: VideoInfo, doubts: Sequence[Doubt], outputs: Transaction, *, overwrite: bool
    ) -> None:
        self._paths, self._doubts, self._outputs, self._overwrite = paths, doubts, outputs, overwrite
        self._scale = min(1.0, _MAX_PANEL / info.height)
        self._size = tuple(max(2, 2 * round(side * self._scale / 2)) for side in (info.height, info.width))
        info = replace(info, width=3 * self._size[1], height=self._size[0], is_spherical=False)
        self._writer = outputs.enter_context(
            VideoWriter(paths.preview, info, encoding=Encoding(overwrite=overwrite), private=True)
        )
        self._moments, self._every = list[tuple[str, UInt8Array]](), 1

    def write(self, explained: Explained) -> None:
        """Write a clip."""
        rows, original = [], explained.original
        for index, time in enumerate(original.pts):
            before, after = (
                imaging.resize_image(clip.frames[index], self._size) for clip in (original, explained.obfuscated)
            )
            opacity = np.ones((1, 1), np.float32) if original.opacity is None else original.opacity[index]
            marked = drawing.overlay(before, imaging.resize_map(opacity, self._size))
            for doubt in (each for each in self._doubts if abs(time - each.time) <= 0.5):
                drawing.outline(marked, np.multiply(doubt.box, self._scale).tolist())
            rows.append(np.hstack([before, marked, after]))
            if (original.start + index) % self._every == 0:
                self._moments.append((f"{float(time):.2f} s: input, cover, output", rows[-1]))
            if len(self._moments) > 2 * _MOMENTS:  # the length of the video may be unknown
                self._moments, self._every = self._moments[::2], 2 * self._every
        self._writer.write(Clip(np.stack(rows), original.start, original.pts))

    def finish(self) -> None:
        """Complete both files."""
        self._writer.finish()
        self._outputs.add(self._paths.preview, self._writer.commit)
        rows = [("", [each]) for each in self._moments[:: -(-len(self._moments) // _MOMENTS)]]
        sheet = drawing.encode_image(drawing.contact_sheet(rows, height=min(self._size[0], 220)), ".png")
        self._outputs.write(self._paths.sheet, sheet, overwrite=self._overwrite, private=True)
