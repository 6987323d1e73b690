"""Figures. The body is the silhouette itself, inflated and lit, so that it cannot be where nobody is.

Over it go one clean head, and arms and hands where they were seen.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from itertools import pairwise
from typing import NamedTuple

import cv2
import numpy as np

from .._core.types import BODY_PARTS, Float32Array, Silhouette
from ..scene.keypoints import (
    ANKLE,
    BODY,
    ELBOW,
    FINGERS,
    HANDS,
    HEEL,
    HIP,
    INDEX,
    KEYPOINTS,
    KNEE,
    PINKY,
    SHOULDER,
    THUMB,
    TOE,
    VISIBLE,
    WRIST,
    Head,
    reach_of,
    size_of_hand,
    unit,
)
from ..scene.scene import FRINGE, HEAD
from .cloth import Cloth
from .heads import SKIN, ears_of, head_layer, head_of
from .layers import Bone, Layer, Window, blurred, capsules, depth_of, inflated, lit, slopes, tinted

# Colours are muted, as networks take bright figures for toys.
TOPS = (
    (84, 116, 160),
    (160, 88, 80),
    (98, 128, 104),
    (186, 162, 112),
    (126, 106, 142),
    (92, 136, 144),
    (168, 170, 178),
)
TROUSERS = ((62, 76, 104), (62, 62, 68), (72, 82, 96))
_SHOES = (48, 44, 44)
_HAND, _LEG = (1 + BODY_PARTS.index(name) for name in ("hand", "leg"))
_DETAIL = 208  # pixels along the longer side at which a body is shaded, at most


class Outfit(NamedTuple):
    """The colours of a figure's clothes, each (3,) float32 RGB from 0 to 255."""

    top: Float32Array
    trousers: Float32Array


class _Arm(NamedTuple):
    """joints: (4, 3), shoulder, elbow, wrist and knuckles. hand: (21, 3). Opacities are 0 for what was not seen."""

    joints: Float32Array
    thumb: Float32Array
    opacity: float
    hand: Float32Array
    hand_opacity: float


def layers_of(person: Silhouette, outfit: Outfit, cloth: Cloth, scale: float) -> Iterator[Layer]:
    """Draw a figure from back to front, for a picture with `scale` pixels per cell."""
    keypoints = np.zeros((len(KEYPOINTS), 4), np.float32) if person.keypoints is None else person.keypoints
    arms = sorted((_arm(keypoints, side) for side in (0, 1)), key=lambda arm: -arm.joints[2, 2])
    head, reach, skin = head_of(person), reach_of(keypoints), np.array(SKIN, np.float32)
    body = _body(person, keypoints, arms, head, outfit, cloth, scale)
    yield from filter(None, [body and head and _neck(head, body, scale), body])
    if head is not None and person.head is not None:
        yield capsules(ears_of(head), np.float32(0.9) * skin, scale, 96)
    if head is not None:
        yield head_layer(head, scale, cloth.texture, has_face=person.head is not None)
    for arm in arms:
        shoulder, elbow, wrist, knuckles = arm.joints
        if arm.opacity:
            sleeve = capsules([(shoulder, elbow, 0.2 * reach, 0.175 * reach)], outfit.top, scale, 64)
            folds, grain = cloth.sample(sleeve.window)
            fade = (np.hypot(*sleeve.window.offsets(shoulder)) / (0.6 * reach) - 0.4).clip(0, 1)
            dx, dy = slopes(folds)
            light = lit(-dx, -dy, 1.0) + grain
            yield sleeve._replace(colours=tinted(sleeve.colours, light), opacity=fade * np.float32(arm.opacity))
            bones: list[Bone] = [(elbow, wrist, 0.15 * reach, 0.095 * reach)]
            if arm.hand_opacity < 1:
                bones += [
                    (wrist, knuckles, 0.095 * reach, 0.11 * reach),
                    (wrist, arm.thumb, 0.08 * reach, 0.05 * reach),
                ]
            yield capsules(bones, skin, scale, 96)._replace(opacity=arm.opacity)
        if arm.hand_opacity:
            yield capsules(_bones_of(arm.hand), 1.04 * skin, scale, 96)._replace(opacity=arm.hand_opacity)


def _opacity(confidence: float) -> float:
    """Limbs fade, so that none appears at once."""
    return float(np.interp(confidence, (VISIBLE - 0.1, VISIBLE + 0.15), (0, 1)))


def _arm(keypoints: Float32Array, side: int) -> _Arm:
    points, seen, hand = keypoints[:, [0, 1, 3]], keypoints[:, 2], HANDS[side]
    knuckles, found = points[[PINKY + side, INDEX + side]].mean(0), _opacity(seen[hand.start])
    joints = np.vstack([points[[SHOULDER + side, ELBOW + side, WRIST + side]], knuckles])
    shift = found * (points[hand.start, :2] - joints[2, :2])
    joints[2:, :2] += shift
    thumb = points[THUMB + side] + np.append(shift, 0)
    opacity = max(_opacity(seen[WRIST + side]), found * bool(seen[BODY].any()))
    return _Arm(joints, thumb, opacity, points[hand], found)


def _bones_of(hand: Float32Array) -> list[Bone]:
    width = 0.115 * size_of_hand(hand)
    radii = width * np.array([1.9, 1.15, 1.0, 0.92, 0.8])
    fingers = [
        (hand[a], hand[b], radii[n], radii[n + 1]) for each in FINGERS for n, (a, b) in enumerate(pairwise(each))
    ]
    return [*fingers, (hand[2], hand[5], width, width), (hand[1], hand[9], 1.6 * width, 1.3 * width)]


def _body(
    person: Silhouette,
    keypoints: Float32Array,
    arms: Sequence[_Arm],
    head: Head | None,
    outfit: Outfit,
    cloth: Cloth,
    scale: float,
) -> Layer | None:
    """The silhouette without what is drawn over it; None if nothing is left."""
    corners = np.reshape(person.box, (2, 2)).astype(np.float32) - np.array([[0], [1]], np.float32)
    window = Window.around(corners, 0.5, scale, _DETAIL)
    size = float(np.sqrt(person.shares.sum())) * window.scale
    shape, legs, shoes, skin = _shape(person, keypoints, arms, head, window, size)
    if not (shape > 0.5).any():
        return None
    colours, known = np.empty((*window.shape, 3), np.float32), blurred(shape, 0.02 * size) + np.float32(1e-3)
    colours[:] = outfit.top
    for share, colour in ((legs, outfit.trousers), (shoes, _SHOES), (skin, SKIN)):
        if share.any():
            alpha = (depth_of(blurred(share * shape, 0.02 * size) / known) + 0.5).clip(0, 1)
            colours = cv2.blendLinear(
                np.broadcast_to(np.array(colour, np.float32), colours.shape).copy(), colours, alpha, 1 - alpha
            )
    depth, (folds, grain) = depth_of(shape), cloth.sample(window)
    dx, dy = slopes(inflated((depth + 0.5).clip(0, 1)) + folds * (1 - skin))
    light = (lit(-dx, -dy, 1.0) + grain * (1 - skin)) * (
        1 - 0.35 * blurred(_shadows(window, keypoints, arms, head), 0.02 * size)
    )
    return Layer(window, tinted(colours, light), depth)


def _shape(
    person: Silhouette, keypoints: Float32Array, arms: Sequence[_Arm], head: Head | None, window: Window, size: float
) -> tuple[Float32Array, Float32Array, Float32Array, Float32Array]:
    """Maps from 0 to 1 in a window: of body, trousers, shoes and skin. size: of the person, in pixels."""
    matrix = np.column_stack([np.eye(2) * window.scale, window.pixels(np.array(person.box, np.float32))])

    def part(values: Sequence[int]) -> Float32Array:
        shares = person.shares * np.isin(person.parts, values)
        return cv2.warpAffine(shares, matrix, window.shape[::-1], borderMode=cv2.BORDER_REPLICATE)

    whole, has_joints, reach = part(range(FRINGE)), keypoints[BODY, 2].max() >= VISIBLE, reach_of(keypoints)
    shape, legs, shoes, skin = whole.copy(), 0 * whole, 0 * whole, 0 * whole if has_joints else part([_HAND])
    skin *= bool(skin.sum() > 0.2 * whole.sum())  # lesser patches come and go
    if head is not None:
        x, y = window.offsets(np.array(head[:2], np.float32))
        above = (2 * (1.45 - (x * head.down_x + y * head.down_y) / head.radius)).clip(0, 1)
        shape -= part(HEAD) * above * (x * x + y * y < (3 * head.radius) ** 2)
    if has_joints:
        envelope, legs, shoes = _regions(keypoints, window)
        # Between keyframes, the two views of a fast leg do not overlap.
        chains = (keypoints[np.add([HIP, KNEE, ANKLE, TOE], side)] for side in (0, 1))
        bones = window.stroke([each for each in chains if each[:3, 2].min() >= VISIBLE], 0.17 * reach)
        shape = np.maximum(shape, bones * (blurred(whole, 0.03 * size) > 0.1))
        # Bags and wide clothes go, unless the joints explain too little of the silhouette.
        limbs = window.stroke([arm.joints for arm in arms if arm.opacity], 0.35 * reach)
        shape *= envelope if (shape * np.maximum(envelope, limbs)).sum() > 0.6 * shape.sum() else 1
    if keypoints[KNEE : KNEE + 2, 2].max() < VISIBLE:  # the hips are a guess then
        legs = _below_waist(part([_LEG]), whole)
    for arm in (arm for arm in arms if arm.hand_opacity):
        fingers = window.stroke([arm.hand[[*each]] for each in FINGERS], 0.5 * size_of_hand(arm.hand))
        shape = shape * (1 - arm.hand_opacity * fingers * blurred(np.sign(skin), 0.03 * size).round())
    shape = blurred(shape, (0.012 if has_joints else 0.025) * size)
    return _without_crumbs(shape, 0.04 * float(whole.sum())), legs, shoes, skin


def _below_waist(legs: Float32Array, whole: Float32Array) -> Float32Array:
    """Trousers with a straight waist, and as much of a silhouette as the mask of its legs has."""
    top, bottom = cv2.moments(whole - legs), cv2.moments(legs)
    share = bottom["m00"] / (top["m00"] + bottom["m00"] + 1e-6)
    if not 0.12 < share < 0.88:
        return np.full_like(legs, share > 0.5)
    x, y = (bottom[name] / bottom["m00"] - top[name] / top["m00"] for name in ("m10", "m01"))
    along = np.add.outer(y * np.arange(legs.shape[0]), x * np.arange(legs.shape[1]))
    return (along > np.quantile(along[whole >= whole.max() / 2], 1 - share)).astype(np.float32)


def _without_crumbs(shape: Float32Array, least: float) -> Float32Array:
    _, numbers, stats, _ = cv2.connectedComponentsWithStats((shape > 0.3).view(np.uint8))
    return np.asarray(shape * np.append(True, stats[1:, 4] >= least)[numbers], np.float32)


def _regions(keypoints: Float32Array, window: Window) -> tuple[Float32Array, Float32Array, Float32Array]:
    """Masks from the joints: of all that may be body, without the arms that are drawn; of trousers; and of shoes."""
    points, seen, reach = keypoints[:, :2], keypoints[:, 2] >= VISIBLE, reach_of(keypoints)
    shoulders, hips = points[SHOULDER : SHOULDER + 2], points[HIP : HIP + 2]
    torso = np.stack([np.linspace(pair[0], pair[1], 4) for pair in (shoulders, hips)], 1)
    waist = torso[:, :1] + np.array([0, 0.75])[:, None] * np.diff(torso, axis=1)
    arms = [points[np.add([SHOULDER, ELBOW, WRIST, INDEX], side)] for side in (0, 1)]
    lower = [points[np.add([HIP, KNEE, ANKLE, HEEL, TOE], side)] for side in (0, 1)]
    to_top, to_legs = (
        cv2.distanceTransform((1 - window.stroke(lines, 0)).astype(np.uint8), cv2.DIST_L2, 3) / (reach * window.scale)
        for lines in ([*waist, *(arm[:2] for arm in arms)], [hips, *lower])
    )
    trousers = (to_legs < to_top) & (to_legs < 4)
    inner = torso[:, :1] + np.array([0.2, 1])[:, None] * np.diff(torso, axis=1)
    envelope = window.stroke([*inner, *(leg[:2] for leg in lower)], 0.42 * reach) + trousers * (to_legs < 0.3)
    envelope += window.stroke(
        [np.array([shoulders[0], 1.1 * shoulders.mean(0) - 0.1 * hips.mean(0), shoulders[1]])], 0.22 * reach
    )
    envelope += window.stroke([(arm[:1] + arm[:2]) * np.float32(0.5) for arm in arms], 0.24 * reach)
    envelope += window.stroke([arm for side, arm in enumerate(arms) if not seen[WRIST + side]], 0.3 * reach)
    envelope += (to_legs < np.minimum(to_top, 0.7)) * (not seen[[KNEE, KNEE + 1, ANKLE, ANKLE + 1]].all())
    feet = [leg[3:] for side, leg in enumerate(lower) if seen[ANKLE + side]]
    return envelope.clip(0, 1), trousers.astype(np.float32), window.stroke(feet, 0.2 * reach)


def _shadows(window: Window, keypoints: Float32Array, arms: Sequence[_Arm], head: Head | None) -> Float32Array:
    """What arms and heads cast onto the body, and the gap between the legs; from 0 to 1."""
    fall, reach = np.array([0.3, 0.5], np.float32), reach_of(keypoints)
    hip, knee, ankle = (keypoints[joint : joint + 2].mean(0) for joint in (HIP, KNEE, ANKLE))
    shadows = _opacity(knee[2]) * window.stroke([np.array([0.7 * hip + 0.3 * knee, knee, ankle])], 0.04 * reach)
    for arm in arms:
        shadows += arm.opacity * window.stroke([arm.joints[1:, :2] + 0.2 * reach * fall], 0.15 * reach)
    if head is not None:
        shadows += window.stroke([np.array([head[:2]] * 2, np.float32) + 1.2 * head.radius * fall], head.radius)
    return shadows.clip(0, 1)


def _neck(head: Head, body: Layer, scale: float) -> Layer | None:
    """A neck from a head to the body below it; None if there is none."""
    centre, pixels = np.array(head[:2], np.float32), np.argwhere(body.depth[::2, ::2] > 0)[:, ::-1]
    below = centre + head.radius * (2.1 * unit(np.array(head[3:5])) - 0.35 * np.array(head[5:7]))
    points = 2 * pixels / body.window.scale + body.window.origin
    near = points[np.linalg.norm(points - below, axis=1) < 1.2 * head.radius]
    if not len(near):
        return None
    ends = np.append(centre, 0), np.append(centre + 1.05 * ((near.mean(0) + below) / 2 - centre), 0)
    return capsules([(*ends, 0.5 * head.radius, 0.58 * head.radius)], 0.88 * np.array(SKIN, np.float32), scale, 48)
