"""Prints as JSON the joints (hands, 21, 2), in pixels, that MediaPipe Hands finds in every second frame of a video.

`scripts.fidelity` runs it in an environment of its own, as ``mediapipe==0.10.21`` needs Python 3.12 or older.
"""

import json
import sys
from collections.abc import Iterator

import cv2


def hands_in(video: str) -> Iterator[list[list[tuple[float, float]]]]:
    from mediapipe.python.solutions.hands import Hands

    capture = cv2.VideoCapture(video)
    with Hands() as estimator:
        while (frame := capture.read()[1]) is not None:
            height, width = frame.shape[:2]
            hands = estimator.process(cv2.cvtColor(frame, cv2.COLOR_BGR2RGB)).multi_hand_landmarks or []
            yield [[(point.x * width, point.y * height) for point in hand.landmark] for hand in hands]
            capture.grab()


if __name__ == "__main__":
    print(json.dumps([*hands_in(sys.argv[1])]))
