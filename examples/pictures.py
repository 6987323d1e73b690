"""The pictures of the documentation: ``python examples/pictures.py CLIPS`` after ``make demo``.

CLIPS is a folder with the clips named below; THIRD_PARTY.md says where they are from.
"""

from __future__ import annotations

import sys
from pathlib import Path

import numpy as np
import numpy.typing as npt
from PIL import Image

import motionveil
from motionveil import drawing
from motionveil.pipeline.methods import build_obfuscator

IMAGES = Path(__file__).resolve().parent.parent / "docs" / "images"
FILM, BEGIN, END = "pexels_gym.mp4", 8.0, 11.6
Frames = list[npt.NDArray[np.uint8]]


def before_and_after(path: Path, start: float, end: float, size: int) -> tuple[Frames, Frames]:
    """The frames of a part of a video, and what `secure` makes of them."""
    method = build_obfuscator(seed=1)
    with motionveil.open_source(path, start=start or None, end=end, size=size) as source:
        found = list(method.explain(source))
    return (
        [np.asarray(frame) for each in found for frame in each.original.frames],
        [np.asarray(frame) for each in found for frame in each.obfuscated.frames],
    )


def main() -> None:
    """Write the picture of the demo, and a short film before and after."""
    sheet = motionveil.read_picture("demo/astronaut_veiled.sheet.png")
    drawing.write_image(IMAGES / "demo.jpg", sheet[: sheet.shape[0] // 2])
    clips = Path(sys.argv[1])
    pairs = zip(*before_and_after(clips / FILM, BEGIN, END, 360), strict=True)
    first, *rest = [Image.fromarray(np.vstack(pair)).resize((560, 630)) for pair in list(pairs)[::2]]
    first.save(IMAGES / "stand_ins.webp", save_all=True, append_images=rest, duration=80, loop=0, quality=45, method=6)


if __name__ == "__main__":
    main()
