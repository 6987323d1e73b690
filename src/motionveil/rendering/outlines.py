"""Corrects silhouettes by the proportions of a body. In a group, they take in neighbours, and lack what these hide."""

from collections.abc import Iterable, Sequence

import cv2
import numpy as np

from .._core.types import BODY_PARTS, Float32Array, Mask, Silhouette, UInt8Array
from ..imaging import components, dilate, distance_transform
from ..scene.keypoints import UPPER_ARM, Head, direction
from ..scene.motion import grown
from ..scene.scene import Box, Detection, cropped, intersection, slices, united, whole
from .cloth import Waist
from .layers import Stroke, Window, blurred
from .posture import LEG_RADII, posture_of

_TORSO, _LEG = (1 + BODY_PARTS.index(name) for name in ("torso", "leg"))
# Lengths are in radii of a head. Limits come in pairs, so that nothing appears at once.
_DEPTHS = 3.4, 7.0, 14.0  # of the chest, the hips and the ankles of somebody who stands, below the centre of their head
_SLIMMEST, _WIDEST = (1.7, 1.5, 0.9), (2.6, 2.6, 7.0)  # half their width there
_ROUNDING = 0.4  # the blur of an outline without joints
_UPRIGHT = 0.6, 0.85  # cosines of the tilt of a trunk between which these proportions come to hold
_TRUNK, _BELOW = 1.3, (4.5, 6.0)  # half its least width, and depths of the middle of a body from which it must have one
_COLLAR = 1.2  # the depth at which it begins
_CHEST = 1.0, 3.0  # areas of a torso, in squares of that unit, between which it comes to be completed
_SHOULDERS = 2.9, 3.4  # depths of the frame's lower edge between which it ceases to cut a chest off
_HIDDEN = 0.35, 0.55  # see `_hidden_below`: between these, a body comes to go on behind others
_BUST = 7.5, 9.5  # depths of its end between which a body ceases to be a bust
_CLOSE = 0.1, 0.13  # the same for the radius of its head, relative to the short side; a close-up may end with an arm
_FLANK = 1.1 + 0.5j, 1.5 + 1.7j, 2.2 + 2.3j, 14 + 2.5j  # the outline of the widest bust: depth + i half its width
_NEAR = 0.06, 0.09  # radii of a head, relative to the short side, between which its hands come to be found
_LEANING = 0.25, 0.5  # like `_UPRIGHT` for the spine of a bust, which leans further
_SLACK = 14.0  # by which somebody who lies or bends may be wider
_LEGS = 6.0, 10.0  # areas of legs, in squares of that unit, between which they cease to count as hidden
# From where to where a piece beyond a body comes to be drawn: its length in upper arms, that length relative to the
# root of its area, its share of the silhouette, and the share of it that may be a limb.
_FAR, _SLENDER, _LARGE, _LIMB = (0.45, 0.7), (1.0, 1.3), (0.22, 0.32), (0.4, 0.7)
_ARM_AREA = 0.9, 1.3  # areas, in squares of an upper arm, between which a piece comes to be too large for an arm

_HALF_TRUNK, _BEND = (0.3, 0.45), 0.3  # where a trunk in profile ends, and the most that it bends; in upper arms
_PIECE = 0.06  # least share of a silhouette that is joined to the rest behind others; less may be their shoe
_LARGE_TRUNK = 0.2, 0.3  # roots of its area, relative to the short side, between which its parts come to be trusted
_MARGIN = 0.03  # width of the rim of a cover, which is background, relative to the short side
_BRIDGE, _GAP = 0.07, (0.2, 0.35)  # the radius of a bridge, and the gaps between which it ends; in roots of the area


def continued_behind(person: Silhouette, nearer: Iterable[Silhouette]) -> Silhouette:
    """Somebody whose trunk and legs go on behind others. Their figures are slimmer than they are, and leave gaps."""
    nearer, trunk = [*nearer], (person.parts == _TORSO) & (person.shares > 0.5)
    if not (nearer and trunk.any()):
        return person
    outlines = cv2.findContours(trunk.view(np.uint8), cv2.RETR_EXTERNAL, cv2.CHAIN_APPROX_SIMPLE)[0]
    hull = cv2.fillConvexPoly(np.zeros_like(person.parts), cv2.convexHull(max(outlines, key=cv2.contourArea)), _TORSO)
    _join_pieces(hull, person)
    person = _with_hidden(person, person.box, hull, nearer)
    below = person.head is not None and _standing(person, Head(*person.head.tolist()), trunk, nearer)
    return _with_hidden(person, *below, nearer) if below else person


def with_whole_trunk(person: Silhouette, hidden: Mask, farther: Iterable[Silhouette]) -> Silhouette:
    """Somebody close whose trunk has no notches, except where the background or farther people show.

    A silhouette lacks what is in front of it, and a rim around that. Those who have joints get their trunk from these.
    hidden: the cover (rows, columns).
    """
    trunk, side = (person.parts == _TORSO) & (person.shares > 0.5), min(person.grid)
    pieces = components(trunk)
    sizes = np.bincount(pieces[trunk], minlength=1)
    reach = side * np.interp(sizes.max() ** 0.5 / side, _LARGE_TRUNK, (0, _LARGE_TRUNK[0]))
    if not reach or posture_of(person, None, ()).has_joints:
        return person
    hull = cv2.convexHull(cv2.findNonZero((sizes > _PIECE * sizes.max())[pieces].view(np.uint8)))
    is_new = cv2.fillConvexPoly(np.zeros_like(person.parts), hull, 1).view(bool) & (distance_transform(~trunk) < reach)
    is_new &= ~dilate(~hidden, _MARGIN * side)[slices(person.box)]
    for each in farther:
        is_new &= Detection(*each.box[:2], each.parts, 0).within(person.box) == 0
    parts = np.where(is_new & (person.shares <= 0.5), np.uint8(_TORSO), person.parts)
    return person._replace(shares=np.maximum(person.shares, is_new), parts=parts)


def continued_along_bones(person: Silhouette, others: Iterable[Silhouette]) -> Silhouette:
    """Somebody with the trunk and legs that their joints show on other people, whose silhouettes often take these."""
    if not (others := [each for each in others if intersection(each.box, person.box)]):
        return person
    pose = posture_of(person, None, ())
    if not (legs := [pose.slimmest_leg(each) for each in pose.sides if each.seen > 2]):
        return person
    flanks = (pose.spine, *((each.arm[0], each.leg[0]) for each in pose.sides))
    trunk = [pose.stroke([0.85 * top + 0.15 * bottom, bottom], [LEG_RADII[0]] * 2) for top, bottom in flanks]
    box = grown(person.box, round(3 * pose.reach), person.grid) or person.box
    window = Window(complex(*box[:2]), 1, (box[3] - box[1], box[2] - box[0]))
    parts = np.where(window.mask(trunk) > 127, np.uint8(_TORSO), np.uint8(0))
    parts[window.mask(legs) > 127] = _LEG
    body = cropped(parts, box, 0)
    return _with_hidden(person, body.box, body.cells, others) if body else person


def _join_pieces(parts: UInt8Array, person: Silhouette) -> None:
    """Paint into a map (h, w) of parts what leads from the large pieces of somebody to the largest."""
    if (pieces := components(mask := person.shares > 0.5)).max() < 2:
        return
    sizes, depths = np.bincount(pieces[mask]), distance_transform(np.pad(mask, 1))[1:-1, 1:-1]
    own = depths * (pieces == sizes.argmax())
    core = np.argwhere(own > 0.6 * own.max())[:, ::-1]
    for number in np.setdiff1d(np.flatnonzero(sizes > _PIECE * sizes.sum()), sizes.argmax()):
        _, radius, _, (x, y) = cv2.minMaxLoc(depths, (pieces == number).view(np.uint8))
        end = core[np.linalg.norm(core - (x, y), axis=1).argmin()]
        cv2.line(parts, (x, y), end.tolist(), _LEG if person.parts[y, x] == _LEG else _TORSO, round(2 * radius))


def _standing(
    person: Silhouette, head: Head, trunk: Mask, nearer: Sequence[Silhouette]
) -> tuple[Box, UInt8Array] | None:
    """A box, and the parts (h, w) in it of the slimmest body below a head; None unless somebody may well stand so."""
    rows, columns = np.nonzero(trunk)
    down = complex(columns.mean() + person.box[0] - head.x, rows.mean() + person.box[1] - head.y)
    certainty = np.interp(min(head.down_y, direction(down).imag), _UPRIGHT, (0, 1))
    certainty *= np.interp(np.count_nonzero(person.parts == _LEG) / head.radius**2, _LEGS, (1, 0))
    certainty *= np.interp(_hidden_below(person, nearer), _HIDDEN, (0, 1))
    if not (certainty := certainty * np.interp(len(rows) / head.radius**2, (0.5, 1.5), (0, 1))):
        return None
    top, radius = complex(head.x + down.real / 2, head.y), head.radius
    spine = [top + 1j * radius * (_DEPTHS[0] + certainty * (each - _DEPTHS[0])) for each in _DEPTHS]
    body = Stroke(spine, [radius * certainty * each for each in _SLIMMEST])
    corners = np.array([top.real - 2 * radius, top.imag, top.real + 2 * radius, top.imag + (_DEPTHS[2] + 1) * radius])
    left, upper, right, lower = np.r_[np.minimum(corners, person.box)[:2], np.maximum(corners, person.box)[2:]].tolist()
    box = intersection((int(left), int(upper), int(right), int(lower)), whole(person.grid)) or person.box
    window = Window(complex(*box[:2]), 1, (box[3] - box[1], box[2] - box[0]))
    parts = np.where(window.offsets(top)[1] > _DEPTHS[1] * radius, np.uint8(_LEG), np.uint8(_TORSO))
    return box, parts * (window.mask([body]) > 127)


def _hidden_below(person: Silhouette, nearer: Sequence[Silhouette]) -> float:
    """The share of somebody's lower outline that nearer people explain. A table, or a tile in a call, ends a body."""
    mask, (left, top, right, bottom) = person.shares > 0.5, person.box
    others = np.any(
        [Detection(*each.box[:2], each.parts, 0).within((left, top + 2, right, bottom + 2)) for each in nearer], 0
    )
    columns = np.flatnonzero(mask.any(0))
    return float(dilate(others, 2)[-1 - mask[::-1, columns].argmax(0), columns].mean())


def _with_hidden(person: Silhouette, box: Box, more: UInt8Array, nearer: Sequence[Silhouette]) -> Silhouette:
    """Somebody with further parts (h, w) in a box around their own, as far as nearer people hide these."""
    others = [Detection(*each.box[:2], each.parts, 0).within(box) for each in nearer if intersection(each.box, box)]
    if not others or (hidden := cropped(more * dilate(np.any(others, 0), 2), box, 0)) is None:
        return person
    box = united(Detection(*person.box[:2], person.parts, 0), hidden).box
    shares, parts = np.zeros((more := hidden.within(box)).shape, np.float32), np.zeros_like(more)
    shares[slices(person.box, box)], parts[slices(person.box, box)] = person.shares, person.parts
    is_new = (more > 0) & (shares < 1)
    return person._replace(box=box, shares=np.maximum(shares, is_new), parts=np.where(is_new, more, parts))


def add_trunk(shape: UInt8Array, head: Head, legs: float, window: Window) -> None:
    """Paint the slimmest trunk into the mask (h, w) of somebody who stands. legs: their share in it.

    In a hug, the trunk goes to the other person, and the head would float above the legs.
    """
    centre, body = complex(head.x, head.y), cv2.moments(shape)
    down = window.origin + complex(body["m10"], body["m01"]) / (body["m00"] or 1) / window.scale - centre
    evidence = (direction(down).imag, _UPRIGHT), (abs(down) / head.radius, _BELOW), (legs, (0.15, 0.3))
    if certainty := float(np.prod([np.interp(*each, (0, 1)) for each in evidence])):
        spine = [centre + head.radius * each * direction(down) for each in (_COLLAR + _TRUNK, _BELOW[1])]
        window.paint(shape, [Stroke(spine, [_TRUNK * head.radius * certainty] * 2)])


def chest_of(person: Silhouette, head: Head) -> list[Stroke]:
    """The slimmest chest below an upright head, if the parts show one there. Dark or shiny clothes leave it in rags.

    If the frame ends just below the shoulders, the parts miss these, so they are assumed. The head would float.
    """
    centre, trunk = complex(head.x, head.y), cv2.moments(person.shares * (person.parts == _TORSO))
    cut = person.has_arms * float(np.interp((person.grid[0] - head.y) / head.radius, _SHOULDERS, (1, 0)))
    assumed = cut * max(0.0, _CHEST[1] * head.radius**2 - trunk["m00"])
    down = trunk["m00"] * (complex(*person.box[:2]) - centre) + complex(trunk["m10"], trunk["m01"])
    down += assumed * 1j * _DEPTHS[0] * head.radius
    area = (trunk["m00"] + assumed) / head.radius**2
    evidence = [(min(head.down_y, direction(down).imag), _UPRIGHT), (area, _CHEST)]
    evidence.append((min(head.x, person.grid[1] - head.x) / head.radius, (0, _SLIMMEST[1])))  # half a torso leans
    if not (certainty := float(np.prod([np.interp(*each, (0, 1)) for each in evidence]))):
        return []
    # It ends with the silhouette, unless the frame cuts that off.
    beyond = max(0.0, 1 - 4 * (person.grid[0] - person.box[3]) / head.radius) * _BELOW[1]
    end = min(_DEPTHS[1], (person.box[3] - head.y) / head.radius + beyond)
    radius = certainty * min(_SLIMMEST[1], (end - _COLLAR) / 2)
    spine = [centre + head.radius * each * direction(down) for each in (_COLLAR + radius, end - radius)]
    return [Stroke(spine, [radius * head.radius, 0.85 * radius * head.radius])] * (radius > 0)


def fitted_to_head(shape: UInt8Array, head: Head, limbs: UInt8Array, window: Window) -> UInt8Array:
    """A mask (h, w) of a body without joints, rounded, and no wider than its head allows. limbs: a mask that stays."""
    centre, radius = complex(head.x, head.y), head.radius
    near = cv2.moments(cv2.min(shape, window.mask([Stroke([centre] * 2, [_DEPTHS[1] * radius] * 2)])))
    if not near["m00"]:
        return shape
    down = direction(window.origin + complex(near["m10"], near["m01"]) / near["m00"] / window.scale - centre)
    certainty = float(np.interp(down.imag, _UPRIGHT, (0, 1)))
    slack = _SLACK * (1 - certainty) ** 2
    spine = [centre + radius * each * direction(down + 1j) for each in _DEPTHS]
    envelope = window.paint(limbs.copy(), [Stroke(spine, [radius * (each + slack) for each in _WIDEST])])
    rest, area = (shape > 127) & (envelope < 128), cv2.countNonZero(shape)
    loose = missed_limbs(shape, rest, envelope, UPPER_ARM * radius * window.scale, area)
    # A head that is too large would melt arms and legs.
    sigma = certainty * min(_ROUNDING * radius * window.scale, 0.08 * area**0.5)
    body = cv2.max(rounded(cv2.min(shape, envelope | loose), sigma), cv2.min(shape, limbs | loose))
    return rounded(body, sigma / 2)


def as_bust(
    shape: UInt8Array, head: Head, waist: Waist, arms: UInt8Array, window: Window, grid: tuple[int, int]
) -> UInt8Array:
    """A mask (h, w) of a body without joints; in an upright close-up, no more than shoulders and a chest.

    So near, hands are found. What sticks out without one would be a stump.
    arms: the mask of those that end in a hand.
    """
    if head.radius <= _NEAR[0] * min(grid):
        return shape
    evidence = [(head.down_y, _UPRIGHT), (waist.spine.imag, _LEANING), (head.radius / min(grid), _NEAR)]
    # The parts take a dark sleeve for a leg, even if the frame ends above the hips.
    legs = waist.share * np.interp((grid[0] - head.y) / head.radius, (_BELOW[0], _DEPTHS[1]), (0, 1))
    evidence.append((1 - float(legs), (0.8, 0.92)))
    if not (certainty := float(np.prod([np.interp(*each, (0, 1)) for each in evidence]))):
        return shape
    # The shoulders stay level when the chest leans, as the arms pull its centre aside.
    corners, radius = np.r_[_FLANK, np.conj(_FLANK[::-1])], head.radius * window.scale
    outline = complex(head.x, head.y) + head.radius * (corners.real * direction(waist.spine + 2j) + corners.imag)
    window.fill(room := arms.copy(), outline, 255)
    is_near = distance_transform(room < 128) <= _SLACK * (1 - certainty) ** 2 * radius
    return rounded(shape * is_near, certainty * _ROUNDING * radius / 2)


def open_end(shape: UInt8Array, head: Head, legs: float, window: Window, grid: tuple[int, int]) -> Float32Array | None:
    """The opacity (h, w) of a bust, which fades below; None for any other mask (h, w). legs: their share in it.

    The edge of the table or seat in front of it lies under the cover. With a sharp end, it would float.
    """
    depths = window.offsets(complex(head.x, head.y))[1] / head.radius
    end = float(depths[shape.max(1) > 127].max(initial=0))
    evidence = (legs, (0.08, 0.2)), (head.radius / min(grid), _CLOSE), (end, _BUST)
    certainty = np.interp(head.down_y, _UPRIGHT, (0, 1)) * np.prod([np.interp(*each, (1, 0)) for each in evidence])
    if not certainty:
        return None
    radius, beyond = head.radius * window.scale, ~np.maximum.accumulate(shape[::-1])[::-1]
    ends = blurred(cv2.blur(beyond, (1, 2 * int(1.3 * radius) + 1), borderType=cv2.BORDER_REPLICATE), 0.2 * radius)
    lowness = np.minimum(depths - 2, (depths - end + 2.5) / 1.5).clip(0, 1)  # an arm that is held out stays
    return np.asarray(1 - certainty * (ends / 120).clip(0, 1) * lowness, np.float32)


def bend_of_spine(shape: UInt8Array, neck: complex, hips: complex, reach: float, window: Window) -> complex:
    """How far the middle of a spine is from the straight line, in cells, by mean shift across a mask (h, w).

    Joints do not show that a back is round or arched. A backpack bends nothing, as the straight trunk is filled.
    """
    across, bend = 1j * reach * direction(hips - neck), 0.0
    offsets = np.linspace(-1, 1, 41)
    pixels = (
        neck + np.linspace(0.35, 0.65, 4)[:, None] * (hips - neck) + offsets * across - window.origin
    ) * window.scale
    section = cv2.remap(shape, pixels.real.astype(np.float32), pixels.imag.astype(np.float32), cv2.INTER_LINEAR).mean(0)
    for _ in range(4):
        weights = section * np.interp(abs(offsets - bend), _HALF_TRUNK, (1, 0))
        bend = float(np.clip(weights @ offsets / (weights.sum() + 255), -_BEND, _BEND))
    return bend * across


def rounded(shape: UInt8Array, sigma: float) -> UInt8Array:
    """A mask (h, w) without bumps and notches of about this size in pixels."""
    soft = blurred(shape, sigma)
    return np.asarray(cv2.addWeighted(soft, 4, soft, 0, -3 * 128))


def in_one_piece(shape: UInt8Array, size: float, sigma: float) -> UInt8Array:
    """A mask (h, w) whose pieces are joined to the largest, if that is near.

    Silhouettes lack a fast shin or a thin wrist, and the foot or the hand would float.
    size: the root of its area. sigma: the blur of its outline. Both are in pixels.
    """
    pieces = components(shape > 127)
    if pieces.max() < 2:
        return shape
    is_body = pieces == 1 + np.bincount(pieces.ravel())[1:].argmax()
    distances, body = distance_transform(~is_body), np.argwhere(is_body) @ (1j, 1)
    strokes = []
    for piece in (pieces == each for each in np.unique(pieces[~is_body & (shape > 127)])):
        gap, _, place, _ = cv2.minMaxLoc(distances, piece.view(np.uint8))
        radius = min(0.3 * float(piece.sum()) ** 0.5, _BRIDGE * size) * float(np.interp(gap / size, _GAP, (1, 0)))
        start, end = complex(*place), complex(body[abs(body - complex(*place)).argmin()])
        strokes += [Stroke([start, end], [radius] * 2)] * (radius > 1)
    return np.asarray(cv2.max(shape, blurred(Window(0, 1, (len(shape), shape.shape[1])).mask(strokes), sigma)))


def missed_limbs(limbs: UInt8Array, rest: Mask, envelope: UInt8Array, reach: float, area: float = np.inf) -> UInt8Array:
    """The pieces of the rest (h, w) of a shape that reach far, and are slender. Bags and hair do not.

    envelope: the mask of the body that landmarks explain. reach: the length of an upper arm, in pixels.
    limbs: the mask of what may be such a limb. area: that of the shape, if pieces larger than arms count too.
    """
    pieces, distances = components(rest), distance_transform(envelope < 128)
    sizes = np.bincount(pieces.ravel()).clip(1)
    farthest, nearest = np.zeros(len(sizes)), np.full(len(sizes), np.inf)
    np.maximum.at(farthest, pieces[rest], distances[rest])
    np.minimum.at(nearest, pieces[rest], distances[rest])
    # A threshold would make pieces come and go, so they grow.
    shares = np.maximum(np.interp(farthest / sizes**0.5, _SLENDER, (0, 1)), np.interp(sizes / area, _LARGE, (0, 1)))
    if area == np.inf:
        shares *= np.interp(sizes / reach**2, _ARM_AREA, (1, 0))
    shares *= np.interp(np.bincount(pieces.ravel(), limbs.ravel()) / 255 / sizes, _LIMB, (0, 1))
    lengths = farthest * shares * np.interp(farthest / reach, _FAR, (0, 1)) * (nearest < 0.2 * reach)
    return dilate(rest & (distances <= lengths[pieces]), 1) * np.uint8(255)
