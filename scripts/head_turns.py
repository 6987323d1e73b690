"""How well the turn of a head is measured, on the photos of Pointing'04 (Gourier, Hall and Crowley, 2004).

    python -m scripts.head_turns DIR

DIR has the folders Person01 to Person15. People were told where to look, and most turned less than that. Tilts beyond
30 degrees are left out. Yaw and pitch in analysis/heads.py were fitted to many of these photos.
"""

import argparse
import re
from pathlib import Path

import cv2
import numpy as np
from tqdm import tqdm

from motionveil.analysis.heads import head_of_face
from motionveil.analysis.landmarks import Finder
from motionveil.networks.landmarks import LandmarkEstimator

_NAME = re.compile(r"person\d{5}([+-](?:0|15|30))([+-]\d+)\.jpg")


def angles_in(photo: Path, estimator: LandmarkEstimator) -> tuple[float, float, float] | None:
    """In degrees, the yaw of a face before and after the detector has corrected it, and its pitch; None if missed."""
    if (image := cv2.imread(str(photo), cv2.IMREAD_COLOR_RGB)) is None:
        return None
    finder = Finder.of(np.asarray(image, np.uint8), estimator)
    if not (faces := finder.faces([])):
        return None
    first = head_of_face(faces[0])
    head = first.towards_profile(finder.yaw_at(first) or 0)
    return np.degrees(first.yaw), np.degrees(head.yaw), np.degrees(np.arcsin(head.ahead_y))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("folder", type=Path)
    folder, estimator = parser.parse_args().folder, LandmarkEstimator()
    names = {path: match for path in sorted(folder.glob("*/*.jpg")) if (match := _NAME.fullmatch(path.name))}
    rows = [(*name.groups(), *angles) for path, name in tqdm(names.items()) if (angles := angles_in(path, estimator))]
    if not rows:
        parser.error(f"{folder} has no photos of Pointing'04")
    tilt, pan, first, yaw, pitch = np.array(rows, float).T * [[-1], [-1], [1], [1], [1]]  # they count up and left
    print(f"{len(rows)} faces in {len(names)} photos; medians in degrees\npan  face network  with the detector")
    for angle in np.unique(abs(pan[pan != 0])):
        before, after = (np.median((each * np.sign(pan))[abs(pan) == angle]) for each in (first, yaw))
        print(f"{angle:3.0f}  {before:12.0f}  {after:17.0f}")
    print(f"mean error: yaw {abs(yaw - pan).mean():.1f}, pitch {abs(pitch - tilt).mean():.1f}")


if __name__ == "__main__":
    main()
