"""Sleeves, and the hands that come out of them. All sleeves are long: a misshapen one is less alarming than flesh."""

from collections.abc import Iterator, Sequence

import cv2
import numpy as np

from .._core.types import Float32Array, Silhouette, UInt8Array
from ..imaging import components, dilate
from ..scene.keypoints import FINGERS, Capsule, direction, middle_of_hand, size_of_hand
from .cloth import Cloth
from .forearms import Forearm
from .hands import as_points, tubes_of
from .heads import SKIN
from .layers import Colour, Layer, Stroke, Window, behind
from .posture import Side
from .tubes import Ball, Tube, outline, solid

_LIGHTER = 1.06  # brightness of a sleeve relative to the trunk, from which it must stand out
_PALM = 0.4  # its length in upper arms
_FINE, _COARSE = (48, 192), (16, 56)  # see `Window.around`: for a hand with fingers, and for one without
_WEDGE = 0.7 + 0.3j, 0.7 - 0.3j, 4 - 1.5j, 4 + 1.5j  # where a silhouette stays around a forearm, in palms
_PROP = 96, 208, 224  # plainly artificial: a dark stick would suggest a knife, and a white one a cigarette
Sleeved = Sequence[tuple[Forearm, Colour]]


def sleeve_of(side: Side, reach: float, head: Layer | None, top: Colour, cloth: Cloth, scale: float) -> Layer:
    """A sleeve that grows out of the shoulder. For the arguments, see `Posture` and `layers_of`."""
    shoulder, elbow, wrist, _ = side.arm
    # What a forearm lacks of its length points at the camera.
    depth = 0.2 * reach + 0.5 * max(0.0, (0.85 * reach) ** 2 - abs(wrist - elbow) ** 2) ** 0.5
    start, cuff = 0.8 * shoulder + 0.2 * elbow, 0.75 * wrist + 0.25 * elbow
    balls = (start, 1.5, 0.195), (elbow, 1, 0.175), (0.7 * elbow + 0.3 * wrist, 0.7, 0.17), (cuff, 0.25, 0.14)
    arm = [Ball(place, share * depth, radius * reach) for place, share, radius in balls]
    layer = _sleeve(arm, (elbow, wrist, reach), top, cloth, scale)
    x, y = layer.window.offsets(shoulder)
    upper = layer._replace(fading=(np.hypot(x, y) * np.float32(3 / reach) - 0.8).clip(0, 1))
    upper = upper if head is None else behind(upper, head, 1 - side.nearness)
    fading = np.maximum(np.array(upper.fading), outline([arm[1:]], layer.window), dtype=np.float32)
    return layer._replace(opacity=side.opacity, fading=fading)


def hand_of(side: Side, reach: float, scale: float) -> Layer:
    """The hand and wrist that come out of that sleeve."""
    _, elbow, wrist, _ = side.arm
    hand, sides = (side.mitten.tubes(), _COARSE) if side.hand is None else (tubes_of(side.hand), _FINE)
    return _hand(hand, wrist, wrist + 0.18 * (elbow - wrist), reach, scale, sides)._replace(opacity=side.opacity)


def props_in(hands: Sequence[Float32Array], person: Silhouette, scale: float) -> Iterator[Layer]:
    """Yield those of somebody's props that are in one of the hands (21, 4) that are drawn. Others would float."""
    for capsule, opacity in ((Capsule.of(row), opacity) for row, opacity in person.props):
        if any(abs(capsule.centre - middle_of_hand(x)) < abs(capsule.half) + size_of_hand(x) for x in hands):
            tube = [Ball(each, 0, capsule.radius) for each in capsule.ends]
            yield solid([tube], _PROP, scale, _FINE)._replace(opacity=opacity)


def traced_arms(arms: Sleeved, cloth: Cloth, scale: float) -> Iterator[Layer]:
    """Yield the sleeves of forearms, which fade into what is behind them, and then their hands."""
    for (_, wrist, back, length, palm, _), top in (each for each in arms if each[0].has_sleeve):
        end = Ball(wrist + length * back, 0.1 * length, 0.33 * palm + 0.05 * length)
        tube = [end, Ball(wrist + 0.52 * palm * back, 0, 0.35 * palm)]
        layer = _sleeve(tube, (wrist + back, wrist, palm / _PALM), top, cloth, scale)
        yield layer._replace(fading=(_ahead(layer.window, end.centre, -back) / (0.7 * palm)).clip(0, 1))
    for (hand, wrist, back, length, palm, _), _ in arms:
        fist = [Ball(wrist, 0, 0.25 * palm), Ball(wrist - 0.65 * palm * back, 0, 0.42 * palm)]
        cuff = wrist + min(0.35 * palm, length + 0.1) * back
        yield _hand([fist] if hand is None else tubes_of(hand), wrist, cuff, palm / _PALM, scale, _FINE)


def clothe(skin: UInt8Array, shape: UInt8Array, colours: UInt8Array, arms: Sleeved, window: Window) -> None:
    """Turn skin (h, w) that is joined to traced arms into their sleeves, and take from a shape what they replace."""
    if not any(arm.has_sleeve for arm, _ in arms):
        found = ((arm.hand, arm.palm) for arm, _ in arms if arm.hand is not None)
        fingers = (Stroke(as_points(hand[[*each]]), [0.5 * palm] * 5) for hand, palm in found for each in FINGERS)
        shape &= ~(skin & window.mask(fingers))
        return
    hands = window.mask(Stroke([arm.wrist, arm.wrist - arm.palm * arm.back], [0.4 * arm.palm] * 2) for arm, _ in arms)
    joined = _touching(cv2.min(skin, shape), hands)
    replaced = window.mask(Stroke([arm.wrist - 0.7 * arm.palm * arm.back] * 2, [2.3 * arm.palm] * 2) for arm, _ in arms)
    ends = np.argmin([np.hypot(*window.offsets(arm.end)) for arm, _ in arms], 0)
    cv2.copyTo(np.array([top for _, top in arms], np.uint8)[ends], joined, colours)
    wedges = np.zeros_like(shape)
    for arm, _ in arms:
        window.fill(wedges, arm.wrist + arm.palm * arm.back * np.array(_WEDGE), 255)
    rest = shape & joined & (wedges | ~replaced)
    shape &= ~joined | (rest & _touching(rest, wedges))
    skin &= ~joined


def _touching(shape: UInt8Array, seeds: UInt8Array) -> UInt8Array:
    """The mask (h, w) of those pieces of a shape that meet another mask, with their soft rims."""
    pieces = components(shape > 30)
    return np.asarray(dilate(np.isin(pieces, np.setdiff1d(pieces[seeds > 0], 0)), 2) * np.uint8(255))


def _sleeve(tube: Tube, bone: tuple[complex, complex, float], top: Colour, cloth: Cloth, scale: float) -> Layer:
    """A tube of cloth. bone: see `Cloth.on_sleeve`."""
    layer = solid([tube], [_LIGHTER * each for each in top], scale, (24, 96))
    folds = cloth.on_sleeve(layer.window, *bone)
    factors = cv2.merge([folds] * 3 + [np.full_like(folds, 128)])
    return layer._replace(pixels=cv2.multiply(layer.pixels, factors, scale=1 / 128))


def _hand(hand: list[Tube], wrist: complex, cuff: complex, reach: float, scale: float, sides: tuple[int, int]) -> Layer:
    layer = solid([[Ball(cuff, 0.06 * reach, 0.115 * reach), Ball(wrist, 0, 0.1 * reach)], *hand], SKIN, scale, sides)
    beyond = 0.5 + (_ahead(layer.window, cuff, direction(wrist - cuff)) + 0.04 * reach) * layer.window.scale / 1.5
    return layer._replace(fading=np.maximum(beyond.clip(0, 1), outline(hand, layer.window), dtype=np.float32))


def _ahead(window: Window, point: complex, way: complex) -> Float32Array:
    """(h, w), how many cells each pixel lies beyond a point, along a unit vector."""
    x, y = window.offsets(point)
    return np.asarray(x * way.real + y * way.imag, np.float32)
