"""Figures. The body is the silhouette itself, inflated and lit, so that it cannot be where nobody is.

Over it go one clean head, and arms and hands where they were seen.
"""

from collections.abc import Iterable, Iterator, Sequence
from typing import NamedTuple

import cv2
import numpy as np

from .._core.types import BODY_PARTS, Float32Array, Silhouette, UInt8Array
from ..scene.keypoints import (
    Head,
    direction,
    size_of_hand,
)
from ..scene.scene import FRINGE, HEAD, has_values
from .arms import Sleeved, clothe, hand_of, props_in, sleeve_of, traced_arms
from .cloth import Cloth, Waist
from .forearms import Forearm, is_lone_hand
from .heads import HAIR, SKIN, Heads, skull_of
from .layers import (
    Colour,
    Layer,
    Stroke,
    Window,
    behind,
    blurred,
    inflated,
    lit,
    on_skin,
    slopes,
    with_shadows,
)
from .necks import collar_of, is_head_alone, neck_of
from .outlines import (
    add_trunk,
    as_bust,
    bend_of_spine,
    chest_of,
    fitted_to_head,
    in_one_piece,
    missed_limbs,
    open_end,
    rounded,
)
from .posture import LEG_RADII, Posture, Side, posture_of
from .trousers import add_seam, add_shoe, add_shoes_at_ends, add_trousers, part_legs

# Colours are muted, as networks take bright figures for toys.
COOL_TOPS = ((74, 112, 170), (96, 146, 116), (126, 104, 160), (70, 142, 156), (128, 140, 162))
WARM_TOPS = ((170, 80, 74), (206, 180, 108), (200, 126, 66), (176, 104, 140), (164, 168, 88))
TROUSERS = ((54, 54, 62), (80, 58, 72)), ((52, 64, 104), (70, 94, 124))  # for cool tops, and for warm ones
_HAND, _ARM, _LEG = (1 + BODY_PARTS.index(name) for name in ("hand", "arm", "leg"))
_NEAR = 0.2, 0.35  # roots of areas, relative to the short side, between which dark cloth comes to pass for hair
_DISTANT = 24  # height in cells below which a head is less than three cells wide
_ROUNDING = 0.09  # of the outline of a body with joints, in upper arms
_CALM = 0.06  # more of it for a wholly vague shape without a head, relative to the root of its area
_CHEST = 2.0, 3.5  # radii around a head within which nobody wears trousers: lying, and upright
_DETAIL = 48, 208  # least and most pixels along the longer side at which a body is shaded
_TRUNK = 2.0  # least length of a top whose hem was not seen, in lengths of an upper arm
_LEG_ROOM = 0.42, 0.28, 0.19, 0.18, 0.15  # the largest radii at hip, knee, ankle, heel and toe, in upper arms


class Outfit(NamedTuple):
    """The colours of a figure's clothes.

    Attributes:
        sleeves: The traced forearms that are drawn with it, each with the top of its owner.
        forearms: Those that it owns, with whomever they are drawn.
    """

    top: Colour
    trousers: Colour
    sleeves: Sleeved = ()
    forearms: Sequence[Forearm] = ()


def layers_of(
    person: Silhouette, others: Sequence[Head], outfit: Outfit, cloth: Cloth, heads: Heads, scale: float
) -> Iterator[Layer]:
    """Draw a figure from back to front, for a picture with `scale` pixels per cell. others: heads behind it."""
    head = _distant_head(person, cloth.waist) if person.head is None else skull_of(Head(*person.head.tolist()))
    pose = posture_of(person, head, others)._replace(reach=cloth.reach)
    sides, reach = pose.limbs, pose.reach
    layers = [body := _body(person, pose, outfit, cloth, scale)]
    skull = None
    if head is not None:
        layers.append(skull := heads.layer(head, scale))

    def add(limb: Layer, side: Side) -> None:
        limb = limb if skull is None else behind(limb, skull, side.hidden)
        layers.append(behind(limb, body, side.hidden)._replace(reaching=side.reaching, hidden=side.hidden))

    for side in (each for each in sides if each.opacity):
        add(sleeve_of(side, reach, skull, outfit.top, cloth, scale), side)
        if side.hand is None:
            add(hand_of(side, reach, scale), side)
    hands = [*(each.hand for each in sides if each.opacity), *(each.hand for each in outfit.forearms)]
    layers += props_in([each for each in hands if each is not None], person, scale)
    for side in sides:  # nothing hides fingers that were seen
        if side.hand is not None and side.opacity:
            add(hand_of(side, reach, scale), side)
    layers += traced_arms(outfit.sleeves, cloth, scale)
    return with_shadows(layers, 0.035 * float(np.sqrt(person.shares.sum())))


def _distant_head(person: Silhouette, waist: Waist) -> Head | None:
    """A head without a face on somebody distant who stands. Theirs is too small for the parts to show it."""
    rows, columns = np.nonzero(person.shares > 0.5)
    is_upright = 0.2 < waist.share < 0.9 and direction(waist.axis).imag > 0.7
    if not (is_upright and len(rows) and rows[0] + person.box[1] > 0 and (height := np.ptp(rows) + 1) < _DISTANT):
        return None
    x = columns[rows < rows[0] + 0.25 * height].mean() + person.box[0]
    return Head(float(x), float(rows[0] + person.box[1] + 0.05 * height), float(0.09 * height), 0, 1, 0, 0, -1, -1)


def _body(person: Silhouette, pose: Posture, outfit: Outfit, cloth: Cloth, scale: float) -> Layer:
    """The silhouette without what is drawn over it."""
    corner = complex(*person.box[:2])
    least = [] if pose.sides or pose.head is None else chest_of(person, pose.head)
    window = _window(person, pose, least, scale)
    shift, size = (corner - window.origin) * window.scale, float(np.sqrt(person.shares.sum())) * window.scale
    matrix = np.array([[window.scale, 0, shift.real], [0, window.scale, shift.imag]])

    def part(values: Iterable[int]) -> UInt8Array:
        shares = cv2.convertScaleAbs(person.shares * has_values(person.parts, values), alpha=255)
        return np.asarray(cv2.warpAffine(shares, matrix, window.shape[::-1], borderMode=cv2.BORDER_REPLICATE))

    whole, colours = part(range(1, FRINGE)), cv2.merge([np.full(window.shape, each, np.uint8) for each in outfit.top])
    shape, skin = whole.copy(), np.zeros_like(whole)
    if (head := pose.head) is not None:
        shape = _without_head(shape, part(HEAD), head, pose, window)
    if lacks_legs := all(side.seen < 2 for side in pose.sides):  # the hips are a guess then
        if not is_lone_hand(person):  # the parts take a dark sleeve for a leg
            add_trousers(colours, part([_LEG]), window.paint(whole.copy(), least), cloth.waist, window, outfit[:2])
        if head is not None:  # the parts take a dark shoulder for a leg
            chest = head.radius * float(np.interp(cloth.waist.spine.imag, (0, 0.6), _CHEST))
            window.paint(colours, [Stroke([complex(head.x, head.y)] * 2, [chest] * 2, outfit.top)])
    if pose.sides:
        shape = _fitted(shape, part([_HAND, _ARM] * pose.lacks_arm), pose, window)
        faces = window.mask(Stroke([complex(each.x, each.y)] * 2, [1.1 * each.radius] * 2) for each in pose.others)
        shape = cv2.min(shape, cv2.max(whole, ~faces))  # no limb is added where somebody else's head was seen
        _dress(colours, shape, pose, outfit, window)
    elif is_lone_hand(person):
        skin[:] = 255
        if outfit.sleeves:
            clothe(skin, shape, colours, outfit.sleeves, window)
    elif head is not None:
        add_trunk(window.paint(shape, least), head, cloth.waist.share, window)
        shape = fitted_to_head(shape, head, _arms(head, pose, cloth, window) | part([_LEG]), window)
        arms = window.mask(_arms_with_hands(head, pose, outfit.forearms))
        shape = as_bust(shape, head, cloth.waist, arms, window, person.grid)
    if pose.head is None and not pose.hands:
        colours = _with_hair(colours, part(HEAD), whole, person, size)
    sigma = max(0.6, (0.014 if pose.sides else 0.025 + _CALM * person.vagueness * (pose.head is None)) * size)
    shape = _without_holes(shape, 0.02 * size**2)
    if lacks_legs:
        part_legs(shape, colours, cloth.waist, window, person.grid[1])
    shape = _without_crumbs(blurred(shape, sigma), 0.05 * size**2)
    shape = shape if is_lone_hand(person) else in_one_piece(shape, size, sigma)
    if lacks_legs and not is_lone_hand(person):
        add_shoes_at_ends(colours, shape, cloth.waist, window, person.grid)
    if head is not None:
        neck = blurred(neck_of(head, pose, person, shape, window), sigma)
        shape, skin = cv2.max(shape, neck), cv2.max(skin, neck)
        if is_head_alone(person):  # it wears nothing
            shape, skin = skin, np.full_like(skin, 255)
    light = _light(shape, pose, cloth, window)
    folds = cv2.multiply(cloth.sample(window), _hems(colours, skin, outfit, size), scale=1 / 255)
    pixels = cv2.multiply(blurred(colours, 0.8), cv2.merge([cv2.convertScaleAbs(light * folds)] * 3), scale=1 / 128)
    if skin.any():
        share = ((blurred(skin, 1.0) - np.float32(128)) * np.float32(max(sigma, 1) / 128) + 0.5).clip(0, 1)
        pixels = cv2.blendLinear(cv2.multiply(on_skin(light), (*SKIN, 0), scale=1 / 200), pixels, share, 1 - share)
    may_be_bust = person.has_arms and not pose.sides
    fading = open_end(shape, head, cloth.waist.share, window, person.grid) if head and may_be_bust else None
    return Layer(window, cv2.merge([pixels, shape]), 2.5 * sigma, fading=fading)


def _with_hair(colours: UInt8Array, head: UInt8Array, whole: UInt8Array, person: Silhouette, size: float) -> UInt8Array:
    """A picture (h, w, 3) of a shape without a head, darker where the parts show one."""
    hair = (blurred(head, 0.04 * size) / (blurred(whole, 0.04 * size) + np.float32(1))).clip(0, 0.85)
    hair *= np.float32(np.interp(np.sqrt(person.shares.sum()) / min(person.grid), _NEAR, (1, 0)))
    if person.box[1] <= 0:  # the parts put a little hair on any trunk that the frame cuts off
        hair *= np.float32(np.interp(cv2.mean(hair, whole)[0], (0.3, 0.5), (0, 1)))
    return np.asarray(cv2.blendLinear(np.full_like(colours, HAIR), colours, hair, 1 - hair))


def _without_head(shape: UInt8Array, cells: UInt8Array, head: Head, pose: Posture, window: Window) -> UInt8Array:
    """A mask (h, w) of a silhouette without what the drawn head replaces. cells: the mask of the parts of a head."""
    above = _above_shoulders(head, window)
    # The parts take raised arms for hair.
    window.paint(
        above, (pose.stroke(side.sleeve_ends, [0.21 * max(side.sleeve, side.opacity)] * 2, 0) for side in pose.sides)
    )
    return cv2.subtract(shape, cv2.min(cells, above))


def _arms(head: Head, pose: Posture, cloth: Cloth, window: Window) -> UInt8Array:
    """The mask (h, w) of the room for arms without joints: around their parts, and from each hand to the chest."""
    near = blurred(cloth.arms(window), 0.15 * head.radius * window.scale)
    return window.paint(cv2.convertScaleAbs((8 * near - 1.5).clip(0, 1), alpha=255), _arms_with_hands(head, pose))


def _arms_with_hands(head: Head, pose: Posture, forearms: Iterable[Forearm] = ()) -> Iterator[Stroke]:
    """Yield the room from each hand to the chest: straight, and by way of the elbow of a traced forearm."""
    chest = complex(head.x, head.y + 3 * head.radius)
    for hand in pose.hands:
        yield Stroke([complex(*hand[0, :2]), chest], [size_of_hand(hand) / 2, size_of_hand(hand)])
    for arm in forearms:
        yield Stroke([arm.wrist, arm.end, chest], [arm.palm / 2, arm.palm, 1.5 * arm.palm])


def _window(person: Silhouette, pose: Posture, more: Iterable[Stroke], scale: float) -> Window:
    """That around a silhouette, the legs that were seen and further strokes, as far as these are in the frame."""
    discs = [(each, 0.2 * pose.reach) for side in pose.sides if side.seen > 2 for each in side.leg[1:]]
    discs += (disc for points, radii, _ in more for disc in zip(points, radii, strict=True))
    corners = np.array([centre + way * (1 + 1j) * radius for centre, radius in discs for way in (-1, 1)])
    corners = corners.real.clip(0, person.grid[1] - 1) + 1j * corners.imag.clip(0, person.grid[0] - 1)
    own = complex(*person.box[:2]), complex(*person.box[2:]) - 1 - 1j
    return Window.around([*own, *corners.tolist()], 0.5, scale, _DETAIL)


def _above_shoulders(head: Head, window: Window) -> UInt8Array:
    """The mask of all that lies above shoulders that slope from a head."""
    above, down = np.zeros(window.shape, np.uint8), direction(complex(*head[3:5]))
    for side in (1j, -1j):
        corners = np.array([1.1, 1.2 + side, 4.5 + 8 * side, -6 + 8 * side, -6])
        window.fill(above, complex(head.x, head.y) + head.radius * down * corners, 255)
    return above


def _fitted(shape: UInt8Array, missing: UInt8Array, pose: Posture, window: Window) -> UInt8Array:
    """A silhouette that follows its bones: without bags, hair and forearms, and with a whole trunk and whole limbs.

    missing: the mask of what may be an arm that the joints lack.
    """
    (neck, hips), stroke, reach = pose.spine, pose.stroke, pose.reach * window.scale
    arms = [each.arm for each in pose.sides if each.opacity > 0.5]
    room = [stroke(side.sleeve_ends, (0.23, 0.2) if side.opacity else (0.28, 0.26)) for side in pose.sides]
    room += (stroke(side.leg, _LEG_ROOM if side.seen > 2 else (0.5, *[0.7] * 4)) for side in pose.sides)
    if all(side.seen < 2 for side in pose.sides):  # the hips are a guess then, and the torso may go on
        room.append(stroke([0.7 * neck + 0.3 * hips, hips, 3 * hips - 2 * neck], (0.5, 0.7, 1.6)))
    bend = bend_of_spine(shape, neck, hips, pose.reach, window)
    trunk = window.mask(_trunk(pose, bend))
    forearms = window.mask(stroke(arm, (0.2, 0.35, 0.35, 0.45)) for arm in arms)
    envelope = window.paint(trunk.copy(), room)
    rest = (shape > 127) & ((envelope | forearms) < 128)
    loose = missed_limbs(missing, rest, envelope, reach)
    # A trunk has no holes. Silhouettes lack what somebody holds in front of it.
    core = cv2.min(_hulls(cv2.min(shape, trunk)), window.mask(_trunk(pose, bend, 0.75)))
    collar = window.mask(collar_of(pose))
    core, envelope = cv2.max(core, collar), cv2.max(envelope, collar)
    body = rounded(cv2.max(cv2.min(shape, envelope | loose), core), _ROUNDING * reach)
    body = cv2.max(cv2.min(body, envelope), shape & loose)
    # Silhouettes often lack a fast shin or a waist. If they lack most of both legs, something is in front of these.
    legs = window.mask(pose.slimmest_leg(each) for each in pose.sides if each.seen > 2)
    inner = 0.85 * neck + 0.15 * hips
    joined = window.paint(legs.copy(), [stroke([inner, hips], [LEG_RADII[0]] * 2)] * pose.has_torso)
    body = cv2.max(body, joined if cv2.mean(shape, legs)[0] > 255 / 3 else cv2.min(legs, shape))
    sleeves = (each.sleeve_ends for each in pose.sides if each.opacity > 0.5)
    return window.paint(body, (stroke([inner, 0.8 * one + 0.2 * two, two], (0.18, 0.19, 0.19)) for one, two in sleeves))


def _trunk(pose: Posture, bend: complex, width: float = 1.0) -> Iterator[Stroke]:
    """Yield the strokes of the widest trunk, or of one with a share of its width. bend: see `bend_of_spine`."""
    (one, two), (neck, hips) = pose.sides, pose.spine
    yield pose.stroke([one.arm[0], 1.14 * neck - 0.14 * hips, two.arm[0]], [0.22 * width] * 3)
    # An arm that is drawn would leave a wing under its armpit.
    flanks = ((each.arm[0], each.leg[0], 0.4 - 0.17 * each.opacity, 0.42) for each in pose.sides)
    for top, bottom, chest, seat in (*flanks, (neck, hips, 0.45, 0.45)):
        points = [top + share * (bottom - top) + 4 * share * (1 - share) * bend for share in (0.2, 0.4, 0.6, 0.8, 1)]
        yield pose.stroke(points, np.linspace(chest * width, seat * width, len(points)).tolist())


def _hulls(shape: UInt8Array) -> UInt8Array:
    """The convex hull of each piece of a shape."""
    outlines = cv2.findContours((shape > 127).view(np.uint8), cv2.RETR_EXTERNAL, cv2.CHAIN_APPROX_SIMPLE)[0]
    for each in outlines:
        cv2.fillConvexPoly(shape, cv2.convexHull(each), 255)
    return shape


def _dress(colours: UInt8Array, shape: UInt8Array, pose: Posture, outfit: Outfit, window: Window) -> None:
    """Paint trousers, sleeves and shoes onto a top, given the mask of the body."""
    (neck, hips), strokes = pose.spine, list[Stroke]()
    if any(side.seen >= 2 for side in pose.sides):
        waist, down = 0.88 * hips + 0.12 * neck, pose.reach * direction(hips - neck)
        window.paint(colours, (pose.stroke(side.leg[:3], (0.6, 0.8, 0.8), outfit.trousers) for side in pose.sides))
        window.fill(colours, waist + down * np.array([-3j, 3j, 9 + 9j, 9 - 9j]), outfit.trousers)
        window.fill(
            colours, [waist - 0.8j * down, waist + 0.8j * down, neck + 0.8j * down, neck - 0.8j * down], outfit.top
        )
        for side in pose.sides:
            hip, knee, ankle = side.leg[:3]
            strokes.append(pose.stroke([0.8 * hip + 0.2 * knee, knee, ankle], (0.3, 0.28, 0.2), outfit.trousers))
    else:  # the hips are a guess, but no top is longer than a trunk
        down = pose.reach * direction(hips - neck)
        hem = neck + down * max(_TRUNK, 1.05 * abs(hips - neck) / pose.reach)
        window.fill(colours, hem + down * np.array([-3j, 3j, 9 + 9j, 9 - 9j]), outfit.trousers)
    strokes += (pose.stroke(each.sleeve_ends, (0.2, 0.2), outfit.top) for each in pose.sides if each.sleeve > 0.1)
    window.paint(colours, strokes)
    if all(side.seen > 2 for side in pose.sides):
        add_seam(colours, [side.leg[:3] for side in pose.sides], pose.reach, window)
    for side in (each for each in pose.sides if each.seen > 2):
        add_shoe(colours, shape, side.leg[1:], pose.reach, window)


def _without_holes(shape: UInt8Array, least: float) -> UInt8Array:
    outlines = cv2.findContours((shape > 200).view(np.uint8), cv2.RETR_LIST, cv2.CHAIN_APPROX_SIMPLE)[0]
    holes = [each for each in outlines if 0 < cv2.contourArea(each, oriented=True) < least]
    cv2.drawContours(shape, holes, -1, 255, cv2.FILLED)
    return shape


def _without_crumbs(shape: UInt8Array, least: float) -> UInt8Array:
    outlines = cv2.findContours((shape > 76).view(np.uint8), cv2.RETR_EXTERNAL, cv2.CHAIN_APPROX_SIMPLE)[0]
    cv2.drawContours(shape, [each for each in outlines if cv2.contourArea(each) < least], -1, 0, cv2.FILLED)
    return shape


def _hems(colours: UInt8Array, skin: UInt8Array, outfit: Outfit, size: float) -> UInt8Array:
    """The brightness (h, w) of clothes, 255 for 1: a top has a collar, and shades the trousers that it hangs over."""
    top = ~cv2.transform(cv2.absdiff(colours, (*outfit.top, 0)), np.full((1, 3), 2.0))
    shadow = cv2.subtract(blurred(top, 0.025 * size), top)
    collar = cv2.addWeighted(near := blurred(skin, 0.02 * size), 10, near, 0, -170)
    return np.asarray(cv2.addWeighted(blurred(shadow, 0.8), -0.9, collar, -0.25, 255))


def _light(shape: UInt8Array, pose: Posture, cloth: Cloth, window: Window) -> Float32Array:
    """The brightness of an inflated shape, see `lit`."""
    rows, columns = (max(2, length // 2) for length in window.shape)
    half = Window(window.origin + (0.5 + 0.5j) / window.scale, window.scale / 2, (rows, columns))
    mask = cv2.resize(shape, (columns, rows), interpolation=cv2.INTER_AREA) * np.float32(2 / 255) - 0.5
    height = inflated(mask := mask.clip(0, 1))
    size = float(np.sqrt(mask.sum()))
    if pose.sides:
        limbs = _raised_limbs(pose, half)
    else:  # arms stand out where the parts show them
        limbs = (3 * blurred(cloth.arms(half), 0.04 * size) / (blurred(mask, 0.04 * size) + 0.01) - 1).clip(0, 1)
    dx, dy = slopes(1.3 * height + inflated(limbs * mask))
    shade = 1 - 0.9 * (blurred(limbs, 0.04 * size) - limbs).clip(0)
    return np.asarray(cv2.resize(lit(-dx, -dy, 1.0) * shade, window.shape[::-1]))


def _raised_limbs(pose: Posture, window: Window) -> Float32Array:
    """(h, w), from 0 to 1, how far the sleeves and the nearer leg stand out. They grow out of the trunk."""
    # Without a forearm, a sleeve stays flat and open. A round end would look like a breast.
    limbs = [
        (each.arm[:2], [0.2, 0.18], each.sleeve * (0.4 + 0.6 * each.opacity), 1 - each.opacity) for each in pose.sides
    ]
    limbs += [(each.leg[:3], [0.3, 0.25, 0.18], 1.0, 0.0) for each in pose.sides[1:] if each.seen >= 2]
    raised = np.zeros(window.shape, np.float32)
    for points, radii, strength, openness in limbs:
        (x, y), bone = window.offsets(points[0]), points[1] - points[0]
        along = np.hypot(x, y) / max(abs(bone), 0.6 * pose.reach)
        growth = (2.5 * along - 0.3).clip(0, 1) * (1 - openness * (along - 1).clip(0, 1))
        tube = window.mask([pose.stroke([*points, points[-1] + openness * bone], [*radii, radii[-1]])])
        np.maximum(raised, tube * growth * (strength / 255), out=raised)
    return raised
