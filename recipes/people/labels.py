"""Who is where in each photograph. SAM 2.1 (Ravi et al., 2024) outlines people, and their joints name their parts."""

from collections.abc import Iterable, Sequence
from itertools import batched, groupby
from pathlib import Path
from typing import Any, NamedTuple

import numpy as np
import torch
from torch import Tensor
from torch.nn import functional

from ..encoder.data import CLASSES, DOUBTFUL, HEAD, IGNORE, PERSON
from .shards import SIDE, Record

ANYBODY = 254
"""The owner of pixels that show a person, if it is not known whom."""
MOST = 20
"""People in a photograph."""
MEAN, DEVIATION = (0.485, 0.456, 0.406), (0.229, 0.224, 0.225)
_SAM_SIDE, _PROMPTS, _POINTS, _PADDING = 768, 64, 10, -10
_PROMPTED = [0, 5, 6, 9, 10, 11, 12, 13, 14]  # nose, shoulders, wrists, hips and knees
_HARDLY = 0.12  # share of a box below which its outline is incomplete
_HAND, _ARM, _TORSO, _LEG = map(CLASSES.index, ("hand", "arm", "torso", "leg"))
# Two joints, and the length of a torso relative to their distance. Foreshortening only makes distances shorter.
_PROPORTIONS = (
    (5, 11, 1.0), (6, 12, 1.0), (5, 6, 1.25), (11, 13, 1.1), (12, 14, 1.1), (5, 7, 1.5), (6, 8, 1.5), (1, 2, 7.0),
    (3, 4, 3.0), (0, 3, 3.6), (0, 4, 3.6),
)  # fmt: skip
# Two joints, the radius around the line between them relative to a torso, and its label. From 17: head and hands.
_BONES = (
    (17, 17, 0.24, HEAD), (18, 18, 0.08, _HAND), (19, 19, 0.08, _HAND), (5, 7, 0.1, _ARM), (7, 9, 0.08, _ARM),
    (6, 8, 0.1, _ARM), (8, 10, 0.08, _ARM), (5, 11, 0.16, _TORSO), (6, 12, 0.16, _TORSO), (5, 12, 0.16, _TORSO),
    (6, 11, 0.16, _TORSO), (5, 6, 0.08, _TORSO), (11, 13, 0.17, _LEG), (13, 15, 0.14, _LEG), (12, 14, 0.17, _LEG),
    (14, 16, 0.14, _LEG),
)  # fmt: skip


class Photos(NamedTuple):
    """Labelled photographs. Points are complex numbers x + iy, in heights of their photograph.

    Attributes:
        pixels: (N, 5, 256, 256) uint8: RGB; the owner, from 1, or 0, `ANYBODY` or `IGNORE`; and the part.
        aspects: (N,), see `Record`.
        are_complete: (N,), the same.
        boxes: (N, `MOST`, 2), the corners of each person's box; 0 for those without an outline.
        joints: (N, `MOST`, 17).
        states: The same: 0 unlabelled, 1 occluded, 2 visible.
    """

    pixels: Tensor
    aspects: Tensor
    are_complete: Tensor
    boxes: Tensor
    joints: Tensor
    states: Tensor


def joined(pieces: Iterable[Photos]) -> Photos:
    """All photographs in one."""
    return Photos(*map(torch.cat, zip(*pieces, strict=True)))


def load_segmenter(name: str | Path, device: torch.device) -> Any:
    """SAM 2.1, for a smaller input than usual."""
    from transformers import Sam2Config, Sam2Model

    config: Any = Sam2Config.from_pretrained(name)
    config.prompt_encoder_config.image_size = _SAM_SIDE
    config.vision_config.backbone_feature_sizes = [[_SAM_SIDE // stride] * 2 for stride in (4, 8, 16)]
    model: Any = Sam2Model.from_pretrained(name, config=config, dtype=torch.bfloat16)
    return model.to(device).eval()


@torch.no_grad()
def labelled(records: Sequence[Record], segmenter: Any, device: torch.device) -> Photos:
    """These photographs, in the order of their numbers of people."""
    groups = groupby(sorted(records, key=lambda each: len(each.people)), lambda each: len(each.people))
    batches = (batch for count, group in groups for batch in batched(group, max(1, 2 * _PROMPTS // (1 + count))))
    return joined(_labelled(each, segmenter, device) for each in batches)


def _labelled(records: Sequence[Record], segmenter: Any, device: torch.device) -> Photos:
    fields = (torch.as_tensor(np.stack(each), device=device) for each in zip(*records, strict=True))
    images, aspects, people, are_complete, parts = fields
    images, aspects, people = images.permute(0, 3, 1, 2), aspects.float(), people[:, :MOST]
    corners, joints = people[..., :4].unflatten(2, (2, 2)), people[..., 4:].unflatten(2, (17, 3))
    boxes, points = (torch.complex(x[..., 0] * aspects[:, None, None], x[..., 1]) for x in (corners, joints))
    states, parts = joints[..., 2].long(), parts * (parts != DOUBTFUL)
    who = (parts > 0) * parts.clamp(min=ANYBODY)
    if people.shape[1]:
        who, are_outlined = owners_of(_logits(images, corners, joints, segmenter), corners)
        parts, boxes = parts_of(who, points, states, aspects), boxes * are_outlined[..., None]
    padded = (functional.pad(each, (0, 0, 0, MOST - people.shape[1])) for each in (boxes, points, states))
    return Photos(torch.cat([images, torch.stack([who, parts], 1).byte()], 1), aspects, are_complete, *padded)


def _logits(images: Tensor, corners: Tensor, joints: Tensor, segmenter: Any) -> Tensor:
    """(N, P, 256, 256). SAM is told the box and the visible joints of each person, and those of others in their box."""
    count, prompted = joints.shape[1], joints[:, None, :, _PROMPTED].flatten(2, 3)
    is_own = torch.eye(count, device=images.device).repeat_interleave(len(_PROMPTED), 1)
    is_inside = ((prompted[..., :2] >= corners[:, :, :1]) & (prompted[..., :2] <= corners[:, :, 1:])).all(3)
    ranks = (is_inside & (prompted[..., 2] == 2)) * (1 + is_own)
    ranks, chosen = ranks.topk(min(_POINTS, ranks.shape[2]))
    points = prompted[..., :2].take_along_dim(chosen[..., None], 2)
    pixels = functional.interpolate(normalised(images / 255), (_SAM_SIDE, _SAM_SIDE), mode="bicubic")
    logits = segmenter(
        pixel_values=pixels.bfloat16(),
        input_boxes=_SAM_SIDE * corners.flatten(2),
        input_points=_SAM_SIDE * points,
        input_labels=torch.where(ranks > 0, ranks - 1, _PADDING).int(),
        multimask_output=False,
    ).pred_masks
    return functional.interpolate(logits[:, :, 0].float(), (SIDE, SIDE), mode="bilinear")


def normalised(images: Tensor) -> Tensor:
    """Images (N, 3, H, W) from 0 to 1, as pretrained networks expect them."""
    return torch.stack([(images[:, index] - MEAN[index]) / DEVIATION[index] for index in range(3)], 1)


def owners_of(logits: Tensor, corners: Tensor) -> tuple[Tensor, Tensor]:
    """The owners (N, H, W) given logits (N, P, H, W) and boxes (N, P, 2, 2), and who (N, P) has an outline."""
    steps = (torch.arange(side := logits.shape[2], device=logits.device) + 0.5) / side
    spans = (steps > corners[:, :, 0, :, None] - 1 / side) & (steps < corners[:, :, 1, :, None] + 1 / side)
    is_inside = spans[:, :, 0, None, :] & spans[:, :, 1, :, None]
    best, who = logits.masked_fill(~is_inside, -1).max(1)
    who = (1 + who) * (best > 0)
    masks = who[:, None] == 1 + torch.arange(logits.shape[1], device=logits.device)[:, None, None]
    are_outlined = masks.sum((2, 3)) > _HARDLY * is_inside.sum((2, 3))
    # SAM leaves out patterns on clothes. What somebody surrounds on all four sides is not known to be background.
    counts = [(masks.cumsum(axis, dtype=torch.int16), masks.sum(axis, keepdim=True)) for axis in (2, 3)]
    is_hole = torch.stack([(before > 0) & (before < total) for before, total in counts]).all(0)
    is_hole &= logits > -4
    is_unknown = (is_hole | (is_inside & ~are_outlined[..., None, None])).any(1)
    return who.masked_fill(is_unknown & (who == 0), IGNORE), are_outlined


def torsos_of(joints: Tensor, states: Tensor) -> Tensor:
    """The length (...) of each torso, given joints (..., 17); 0 if they do not tell."""
    lengths = (
        factor * (joints[..., a] - joints[..., b]).abs() * (states[..., a] * states[..., b] > 0)
        for a, b, factor in _PROPORTIONS
    )
    return torch.stack([*lengths]).amax(0)


def parts_of(who: Tensor, joints: Tensor, states: Tensor, aspects: Tensor) -> Tensor:
    """(N, H, W), the label of the nearest bone of each pixel's owner, or `PERSON` where that is not clear."""
    steps = (torch.arange(side := who.shape[1], device=who.device) + 0.5) / side
    places = (steps * aspects[:, None, None] + 1j * steps[:, None]).flatten(1)
    owners, torsos = (who.flatten(1) - 1).clamp(0, joints.shape[1] - 1), torsos_of(joints, states) + 1e-6
    is_known = states > 0
    is_known[..., 9:11] = states[..., 9:11] == 2
    head = (joints * is_known)[..., :5].sum(2, keepdim=True) / is_known[..., :5].sum(2, keepdim=True).clamp(min=1)
    hands = joints[..., 9:11] + 0.14 * torsos[..., None] * (joints[..., 9:11] - joints[..., 7:9]).sgn()
    joints = torch.cat([joints, head, hands], 2)
    is_known = torch.cat(
        [is_known, is_known[..., :5].any(2, keepdim=True), is_known[..., 7:9] & is_known[..., 9:11]], 2
    )
    distances = torch.full((HEAD + 1, *places.shape), torch.inf, device=who.device)
    for a, b, radius, label in _BONES:
        start, end = (joints[..., each].gather(1, owners) for each in (a, b))
        along = ((places - start) / (end - start + 1e-9)).real.clamp(0, 1)
        scale = (radius * torsos * (is_known[..., a] & is_known[..., b])).gather(1, owners)
        distances[label] = distances[label].fmin((places - start - along * (end - start)).abs() / scale)
    (first, second), (labels, _) = distances.topk(2, 0, largest=False)
    labels = torch.where((first < 1.3) & (second > 1.5 * first), labels, PERSON).view_as(who)
    return labels * ((who > 0) & (who != IGNORE))
