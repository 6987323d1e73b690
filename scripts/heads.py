"""Whether heads are covered: ``python -m scripts.heads --data DIR [--scenes DIR] [--heads FILE]``.

The heads of DIR/heads.json were drawn by hand; tests/golden/heads.json has more. A head is covered if 98 % of the
ellipse in its box is. Clips without a scene in the folder of `fidelity` are analysed for a second around each frame.
"""

from __future__ import annotations

import argparse
import json
from pathlib import Path

import cv2
import numpy as np

import motionveil

from .fidelity import cover_at


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--data", type=Path, required=True)
    parser.add_argument("--scenes", type=Path, default=Path())
    parser.add_argument("--heads", type=Path)
    options = parser.parse_args()
    networks, shares = motionveil.Networks(), {"person": list[float](), "head": list[float]()}
    for each in json.loads((options.heads or options.data / "heads.json").read_text("utf-8"))["frames"]:
        clip, index = options.data / "clips" / each["clip"], each["frame"]
        if not each["heads"]:
            continue
        if (file := options.scenes / f"{clip.stem}.scene").exists():
            scene = motionveil.Scene.open(file)
        else:
            with motionveil.open_source(clip, planar=True) as source:
                times = [float(time) for part in source for time in part.pts]
            window = motionveil.Window(max(0, times[index] - 1.001), times[index] + 1)
            scene = motionveil.analyse(clip, networks=networks, window=window)
            index -= sum(time < (window.start or 0) for time in times)
        for hide, found in shares.items():
            cover = cover_at(index, scene, hide)
            for x, y, width, height in (head["box"] for head in each["heads"]):
                ellipse = np.zeros(cover.shape, np.uint8)
                cv2.ellipse(ellipse, ((x + (width - 1) / 2, y + (height - 1) / 2), (width, height), 0), 1, -1)
                found.append(float(cover[ellipse > 0].mean()))
                if found[-1] < 0.98:
                    print(f"{each['clip']}, frame {each['frame']}, {height} pixels, --hide {hide}: {found[-1]:.0%}")
    for hide, found in shares.items():
        print(f"--hide {hide}: {sum(share >= 0.98 for share in found)} of {len(found)} heads are covered")


if __name__ == "__main__":
    main()
