"""A silhouette for each person in photographs of COCO: ``python -m recipes.encoder.silhouettes --data DIR``.

DIR/coco holds ``images`` and ``person_keypoints_val2017.json``. For each photograph, DIR/coco/who/NAME.png gets n where
its n-th annotation is visible, and 0 elsewhere. Annotations without polygons are segmented by SAM 2.1 (Ravi et al.,
2024), prompted with their box and joints: hf download facebook/sam2.1-hiera-tiny. Existing files are kept.
"""

import argparse
from collections.abc import Sequence
from pathlib import Path
from typing import Any

import cv2
import numpy as np
import torch
from torch.nn import functional

from .coco import Annotation, annotations_by_photo
from .data import UInt8Array, read_image

_NAME, _SIDE = "facebook/sam2.1-hiera-tiny", 512  # half of its usual input size, which is four times as fast
_PROMPTED = [0, 5, 6, 11, 12, 13, 14]  # nose, shoulders, hips and knees
_POINTS, _PADDING = 10, -10


def load_segmenter() -> Any:
    from transformers import Sam2Config, Sam2Model

    config: Any = Sam2Config.from_pretrained(_NAME)
    config.prompt_encoder_config.image_size = _SIDE
    config.vision_config.backbone_feature_sizes = [[_SIDE // stride] * 2 for stride in (4, 8, 16)]
    return Sam2Model.from_pretrained(_NAME, config=config, dtype=torch.bfloat16).eval()


def prompt_points(person: Annotation, everybody: Sequence[Annotation]) -> list[tuple[float, float, int]]:
    """x, y and 1 for the visible joints of a person, 0 for those of others inside their box; padded."""
    x0, y0, x1, y1 = person.box
    points = [
        (float(x), float(y), int(other is person))
        for other in sorted(everybody, key=lambda each: each is not person)
        for x, y, visibility in other.joints[_PROMPTED]
        if visibility == 2 and x0 <= x <= x1 and y0 <= y <= y1
    ]
    return (points + [(0.0, 0.0, _PADDING)] * _POINTS)[:_POINTS]


@torch.inference_mode()
def segmented(segmenter: Any, image: UInt8Array, people: Sequence[Annotation]) -> UInt8Array:
    """The number of the person in each pixel, (H, W)."""
    height, width = image.shape[:2]
    pixels = cv2.resize(image, (_SIDE, _SIDE), interpolation=cv2.INTER_LINEAR) / 255
    pixels = (pixels - (0.485, 0.456, 0.406)) / (0.229, 0.224, 0.225)
    scale = torch.tensor([_SIDE / width, _SIDE / height])
    points = torch.tensor([prompt_points(person, people) for person in people])
    boxes = torch.tensor([person.box for person in people])
    logits = segmenter(
        pixel_values=torch.from_numpy(pixels).permute(2, 0, 1)[None].bfloat16(),
        input_boxes=(boxes * scale.repeat(2))[None],
        input_points=(points[..., :2] * scale)[None],
        input_labels=points[None, ..., 2].int(),
        multimask_output=False,
    ).pred_masks[0]
    best, who = np.zeros((height, width), np.float32), np.zeros((height, width), np.uint8)
    for number, (person, logit) in enumerate(zip(people, logits, strict=True), 1):
        if not person.is_crowd:
            own = functional.interpolate(logit[None].float(), (height, width), mode="bilinear")[0, 0].numpy()
            inside = person.window
            wins = own[inside] > best[inside]
            who[inside][wins], best[inside][wins] = number, own[inside][wins]
    return who


def drawn(size: tuple[int, ...], people: Sequence[Annotation]) -> UInt8Array:
    """The same from polygons."""
    who = np.zeros(size[:2], np.uint8)
    for number, person in enumerate(people, 1):
        for polygon in person.polygons:
            cv2.fillPoly(who, [np.round(np.reshape(polygon, (-1, 2)) - 0.5).astype(np.int32)], number)
    return who


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--data", type=Path, required=True)
    folder = parser.parse_args().data / "coco"
    (folder / "who").mkdir(exist_ok=True)
    segmenter = None
    for name, people in annotations_by_photo(folder).items():
        path = folder / "who" / f"{name}.png"
        if path.exists():
            continue
        image = read_image(folder / "images" / f"{name}.jpg")
        if all(person.polygons or person.is_crowd for person in people):
            who = drawn(image.shape, people)
        else:
            segmenter = segmenter or load_segmenter()
            who = segmented(segmenter, image, people)
        cv2.imwrite(str(path), who)


if __name__ == "__main__":
    main()
