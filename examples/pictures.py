"""The pictures of the documentation: ``python examples/pictures.py VIDEO [SCENE]``.

They show pexels_gym.mp4; THIRD_PARTY.md says where it is from.
"""

import sys
import tempfile
from pathlib import Path

import numpy as np
from demo import write_steps
from PIL import Image

import motionveil
from motionveil import drawing

IMAGES = Path(__file__).resolve().parent.parent / "docs" / "images"
FILM, STILL = motionveil.Window(8.0, 11.6, size=540), motionveil.Window(9.0, 9.5, size=540)
FILLERS = ("stand_in", "skeleton", "motion_noise", "figure_and_ground", "solid", "inpaint", "blur", "pixelate")


def frames_of(path: Path, window: motionveil.Window) -> list[np.ndarray]:
    """The frames in a part of a video."""
    with window.open(path) as video:
        return [np.asarray(frame) for clip in video for frame in clip.frames]


def rendered(source: Path, scene: motionveil.Scene, window: motionveil.Window, filler: str) -> list[np.ndarray]:
    """The same with a filler."""
    with tempfile.TemporaryDirectory() as folder:
        result = motionveil.obfuscate_video(
            source, f"{folder}/a.mp4", scene=scene, window=window, filler=filler, seed=1
        )
        return frames_of(result.target, motionveil.Window())


def main(source: Path, scene: motionveil.Scene) -> None:
    """Write a short film before and after, a sheet of fillers, and the steps of the published method."""
    pairs = [*zip(frames_of(source, FILM), rendered(source, scene, FILM, "stand_in"), strict=True)]
    first, *rest = (Image.fromarray(drawing.thumbnail(np.hstack(pair), 338)) for pair in pairs[::2])
    first.save(IMAGES / "stand_ins.webp", save_all=True, append_images=rest, duration=80, loop=0, quality=55)
    tiles = [(name, rendered(source, scene, STILL, name)[-1]) for name in FILLERS]
    drawing.write_image(IMAGES / "fillers.jpg", drawing.contact_sheet([("", tiles[:4]), ("", tiles[4:])], height=225))
    write_steps(source, IMAGES / "steps.jpg", STILL)


if __name__ == "__main__":
    main(Path(sys.argv[1]), motionveil.Scene.open(sys.argv[2]) if sys.argv[2:] else motionveil.analyse(sys.argv[1]))
