"""Tells cuts from motion and from changes of light, by comparing small grey versions of two frames."""

from enum import Enum, auto

import cv2
import numpy as np

from .. import imaging
from .._core.types import Float32Array, Mask, Picture, UInt8Array
from ..inpainting import inpainted

_THUMBNAIL, _SIGNATURE = (144, 192), (36, 48)
_BLANK = 3.0  # standard deviation in grey levels below which a frame is blank
_BLACK = 14  # the brightest level of a bar
_OTHER_LEVEL, _SIMILAR = 12.0, 0.6  # least mean difference of the signatures at a cut, and their greatest correlation
_PAN, _SAME_VIEW = 6, 0.9  # the largest shift between two signatures in their pixels, and their least correlation then
_SAME_CORNERS = 0.45  # least correlation of the corners of one view in two lights; cuts reach about 0.35
_LIT_CORNERS, _FEW = 0.3, 0.25  # the same in the part that has changed, unless no more of it than this has corners
_LIT_LEVEL, _LIT_SHARE = 14, 0.35  # grey levels by which, and the share of a frame in which, its light then differs
_NOISE, _AROUND = 4, 25  # in a thumbnail: levels by which an overlay may change, and the side of its surroundings


class Transition(Enum):
    """What happens between two frames."""

    MOTION = auto()  # or nothing
    LIGHT = auto()  # a large part of one view becomes brighter or darker
    BLANK = auto()  # the second frame shows nothing
    CUT = auto()


def thumbnail_of(frame: Picture) -> UInt8Array:
    """What is compared of a frame (H, W, 3) uint8 RGB."""
    return imaging.resize_grey(frame, _THUMBNAIL)


def transition_between(before: UInt8Array, now: UInt8Array) -> Transition:
    """Compare the thumbnails of two consecutive frames."""
    pair = _between_bars(before, now)
    one, two = _signatures(pair)
    if two.std() < _BLANK:
        return Transition.BLANK
    if _are_unlike(one, two) and not _is_pan(one, two) and not _have_same_corners(*_without_overlay(pair)[0]):
        return Transition.CUT
    return Transition.LIGHT if _is_relit(pair) else Transition.MOTION


def is_relit(before: Picture, now: Picture) -> bool:
    """Whether two frames (H, W, 3) uint8 RGB show one view, a large part of which is brighter or darker."""
    return _is_relit(_between_bars(thumbnail_of(before), thumbnail_of(now)))


def _between_bars(before: UInt8Array, now: UInt8Array) -> Float32Array:
    """Two thumbnails as a pair (h, w, 2), without the black bars that they share. These make any two shots alike."""
    is_bright = np.maximum(before, now) > _BLACK
    columns = _picture_in(is_bright[_picture_in(is_bright.mean(1))].mean(0))
    rows = _picture_in(is_bright[:, columns].mean(1))
    if rows.start and columns.start:  # with anything around it, it is a screen or a window in a dark room
        is_bright[rows.start - 2 : rows.stop + 2, columns.start - 2 : columns.stop + 2] = False
        if is_bright.any():
            rows = columns = slice(None)
    return np.asarray(cv2.merge([before, now])[rows, columns], np.float32)


def _picture_in(shares: np.ndarray) -> slice:
    """The rows between two bars, given the bright share of each. Unlike the night, bars end in a straight edge."""
    ends = []
    for side in (shares, shares[::-1]):
        edge = int((side > 0.6).argmax())
        ends.append(edge if edge >= 2 and side[edge : edge + 2].max() - side[edge - 2] > 0.5 else 0)
    first, last = ends
    has_bars = first and last and abs(first - last) <= 2 + 0.2 * first and first + last < 0.8 * len(shares)
    return slice(first + 1, -last - 1) if has_bars else slice(None)


def _signatures(pair: Float32Array) -> tuple[Float32Array, Float32Array]:
    """Each picture of a pair, so small and smooth that it hardly changes with motion."""
    small = imaging.smooth(cv2.resize(pair, _SIGNATURE[::-1], interpolation=cv2.INTER_AREA), 1.0)
    return np.asarray(small[..., 0], np.float32), np.asarray(small[..., 1], np.float32)


def _without_overlay(pair: Float32Array) -> tuple[tuple[Float32Array, Float32Array], Mask]:
    """The signatures of a pair without watermarks and titles, and where they have changed.

    An overlay is what stays the same while most of its surroundings change.
    """
    is_other = abs(pair[..., 0] - pair[..., 1]) > _NOISE
    changed = cv2.medianBlur(is_other.view(np.uint8), _AROUND)
    clear = inpainted(pair, ~imaging.dilate((changed > 0) & ~is_other, 1.5), 0.0)
    return _signatures(clear), _signatures(np.dstack([changed] * 2).astype(np.float32))[0] > 0.95


def _are_unlike(one: Float32Array, two: Float32Array) -> bool:
    """Whether two signatures differ strongly, and by more than their exposure."""
    is_other = abs(one - two).mean() >= _OTHER_LEVEL
    return bool(is_other and _correlation(one - one.mean(), two - two.mean()) < _SIMILAR)


def _is_pan(before: Float32Array, now: Float32Array) -> bool:
    """Whether the middle of each of two signatures is found in the other. A plain middle would be found anywhere."""
    pairs = ((one, two[_PAN:-_PAN, _PAN:-_PAN]) for one, two in ((before, now), (now, before)))
    return all(
        middle.std() >= _BLANK and cv2.matchTemplate(other, middle, cv2.TM_CCOEFF_NORMED).max() > _SAME_VIEW
        for other, middle in pairs
    )


def _is_relit(pair: Float32Array) -> bool:
    one, two = _signatures(pair)
    # Where things move, differences of both signs lie side by side, and cancel.
    if (abs(imaging.smooth(one - two, 3.0)) > _LIT_LEVEL).mean() <= _LIT_SHARE:
        return False
    if min(one.std(), two.std()) < _BLANK:  # it may be any view
        return True
    # The corners that agree must not all lie in the unchanged half of a split screen.
    clear, changed = _without_overlay(pair)
    corners = [_corners(each)[changed] for each in clear]
    is_burnt_out = min(np.count_nonzero(abs(each) > 0.5) for each in corners) <= _FEW * changed.sum()
    return _have_same_corners(*clear) and (bool(is_burnt_out) or _correlation(*corners) > _LIT_CORNERS)


def _have_same_corners(before: Float32Array, now: Float32Array) -> bool:
    """Whether two signatures have the same corners. Two shots can share a caption, so the middles must agree too."""
    one, two = _corners(before), _corners(now)
    middle = tuple(slice(side // 4, -side // 4) for side in one.shape)
    return min(_correlation(one, two), _correlation(one[middle], two[middle])) > _SAME_CORNERS


def _corners(signature: Float32Array) -> Float32Array:
    """The mixed derivative with even contrast. It is blind to the band of a flash with a rolling shutter."""
    mixed = np.asarray(cv2.Sobel(signature, -1, 1, 1), np.float32)
    return np.asarray(mixed / np.sqrt(imaging.smooth(mixed**2, 2.0) + 1), np.float32)


def _correlation(one: Float32Array, two: Float32Array) -> float:
    """The cosine of the angle between two arrays; 0 if one is empty or 0."""
    return float((one * two).sum() / (np.linalg.norm(one) * np.linalg.norm(two) + 1e-9))
