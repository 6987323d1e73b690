"""Draws chain-link fences, nets, bars and rails onto crops of photographs, and captions and seams that are none."""

from itertools import pairwise, product
from string import ascii_letters, ascii_lowercase, digits
from typing import NamedTuple

import cv2
import numpy as np

from ..dinov2.views import coarse, degraded, streaked
from ..encoder.data import Photo, is_person

SIZE = 224  # of a crop, in pixels
_BARE, _SPLIT, _CAPTIONED = 0.3, 0.08, 0.25  # shares of crops without a fence, of split screens, and with text


class Wires(NamedTuple):
    """Parallel wires or bars, which lie where the phase (H, W) is whole. width: relative to their distance."""

    phase: np.ndarray
    width: float | np.ndarray


class Crop(NamedTuple):
    """image: (n, n, 3) uint8 RGB. fence: (n, n), from 0 to 1, how far it spoils each pixel. people: their mask."""

    image: np.ndarray
    fence: np.ndarray
    people: np.ndarray


def fenced_crop(photo: Photo, random: np.random.Generator) -> Crop:
    """A random crop of a photograph, usually with a fence."""
    is_split = random.random() < _SPLIT
    image, people = (_split_screen if is_split else _crop)(photo, random)
    is_bare = is_split or random.random() < _BARE
    layer = np.zeros((SIZE, SIZE, 4), np.float32) if is_bare else _fence(image.mean((0, 1)), random)
    if random.random() < 0.2:  # whoever stands in front of a fence must not be painted over
        layer *= 1 - cv2.blur(people.astype(np.float32), (2, 2))[..., None]
    image = (image * (1 - layer[..., 3:]) + layer[..., :3]) * random.choice([1, _log_uniform(0.25, 1.4, random)])
    image, fence = image.clip(0, 255).astype(np.uint8), (3 * layer[..., 3] - 0.2).clip(0, 1)
    for _ in range(random.integers(1, 6) if is_split or random.random() < _CAPTIONED else 0):
        colour, opacity = _caption(random)
        image, fence = (image + opacity[..., None] * (colour - image)).astype(np.uint8), fence * (1 - opacity)
    return Crop(degraded(coarse(image, max(1.0, random.uniform(-1, 1.8))), random), fence, people.copy())


def _crop(photo: Photo, random: np.random.Generator) -> tuple[np.ndarray, np.ndarray]:
    """Pixels as float32, and the mask of people."""
    extent = np.array(photo.labels.shape[::-1])
    side = max(2, round(extent.min() * random.uniform(0.3, 1)))
    left, top = random.integers(extent - side + 1)
    window, size = np.s_[top : top + side, left : left + side], (SIZE, SIZE)
    image = cv2.resize(photo.images[0][window], size, interpolation=cv2.INTER_AREA if side > SIZE else cv2.INTER_CUBIC)
    image = cv2.GaussianBlur(image, (0, 0), random.uniform(0.5, 2.5)) if random.random() < 0.1 else image
    labels, flip = cv2.resize(photo.labels[window], size, interpolation=cv2.INTER_NEAREST), random.choice([-1, 1])
    return image[:, ::flip].astype(np.float32), is_person(labels)[:, ::flip]


def _split_screen(photo: Photo, random: np.random.Generator) -> tuple[np.ndarray, np.ndarray]:
    """Like `_crop`, with the tiles of a video call or a wall of cameras, some of them blank."""
    image, people = np.full((SIZE, SIZE, 3), random.uniform(0, 50), np.float32), np.zeros((SIZE, SIZE), bool)
    steps, gap = random.integers(55, 200, 2), max(0, int(random.integers(-4, 5)))
    rows, columns = (sorted({0, *range(random.integers(step), SIZE, step), SIZE}) for step in steps)
    for (top, bottom), (left, right) in product(pairwise(rows), pairwise(columns)):
        if random.random() < 0.8:
            window, (tile, mask) = np.s_[top + gap : bottom, left + gap : right], _crop(photo, random)
            image[window], people[window] = tile[window] * random.uniform(0.7, 1.2, 3), mask[window]
    return image, people


def _caption(random: np.random.Generator) -> tuple[np.ndarray, np.ndarray]:
    """Colours (n, n, 3) from 0 to 255 and opacity (n, n) from 0 to 1 of a line of text, often on a band."""
    alphabet = (
        random.choice(np.array([ascii_lowercase, ascii_letters, ascii_letters.upper(), digits + "::--"])) + "    "
    )
    text, font = "".join(random.choice([*alphabet], random.integers(3, 30))), int(random.choice([0, 2, 3]))
    scale, (left, bottom) = _log_uniform(0.25, 1.3, random), random.integers((-30, 5), (SIZE - 30, SIZE)).tolist()
    letters, band = np.zeros((2, SIZE, SIZE), np.uint8)
    cv2.putText(letters, text, (left, bottom), font, scale, 255, 1 + int(2 * scale * random.random()), cv2.LINE_AA)
    if random.random() < 0.55:
        x, y, width, height = cv2.boundingRect(letters)
        cv2.rectangle(band, (x - 2, y - 2), (x + width + 2, y + height + 2), int(random.integers(130, 256)), -1)
    ink = random.choice(np.array([[255] * 3, [0] * 3, random.uniform(0, 255, 3)]), p=[0.6, 0.2, 0.2])
    share, opacity = letters / np.float32(255), np.maximum(letters, band) / np.float32(255)
    paper = np.where(band > 0, 1 - share, 0)[..., None]
    return ink + paper * (255 * (ink.mean() < 128) - ink), opacity


def _fence(light: np.ndarray, random: np.random.Generator) -> np.ndarray:
    """Colours times opacity, and opacity from 0 to 1, (n, n, 4). light: the mean colour of the scene."""
    u, v = _plane(random)
    wires = (_chain_link, _net, _bars)[random.choice(3, p=[0.35, 0.2, 0.45])](u, v, random)
    is_inside = np.ones(u.shape, bool)
    if random.random() < 0.4:  # a cot or a railing fills only part of a frame
        for axis, least in ((u, 3.0), (v, 0.0)):
            centre, half = random.normal(axis.mean(), axis.std() / 2), least + 2 * axis.std() * random.random()
            is_inside &= abs(axis - centre) < half
        is_inside |= is_inside.mean() < 0.08
    grey = random.choice(
        [random.uniform(5, 70), random.uniform(70, 170), random.uniform(150, 260)], p=[0.4, 0.25, 0.35]
    )
    tint = np.exp(random.normal(0, random.choice([0.04, 0.4], p=[0.75, 0.25]), 3)) * ((light + 9) / (light.mean() + 9))
    colour = (grey * tint).astype(np.float32) * np.exp(_waves(3, 0.3, random) + _waves(70, 0.25, random))[..., None]
    slope, shine = random.normal(0, 0.35), max(0.0, random.uniform(-150, 150)) * (1 + _waves(25, 0.9, random)).clip(0)
    layer = np.zeros((SIZE, SIZE, 4), np.float32)
    for phase, width in wires:
        steepness = np.hypot(*np.gradient(phase)) + 1e-6
        across, half = (phase - np.rint(phase)) / (width / 2), width / 2 / steepness
        alpha = ((half * (1 - abs(across)) + 0.5).clip(0, 1) * np.minimum(1, 2 * half) * is_inside)[..., None]
        across = across.clip(-1, 1)
        highlight = shine * np.exp(-5 * (across - np.sign(slope) * 0.3) ** 2)
        shaded = colour * (1 + slope * across - abs(slope) * across**2)[..., None] + highlight[..., None]
        layer += alpha * (np.dstack([shaded.clip(0, 255), np.ones_like(phase)]) - layer)
    if random.random() < 0.3:
        layer = cv2.GaussianBlur(layer, (0, 0), _log_uniform(0.5, 2.5, random))
    return streaked(layer, random.integers(-2, 3, 2)) if random.random() < 0.05 else layer


def _plane(random: np.random.Generator) -> tuple[np.ndarray, np.ndarray]:
    """The coordinates (n, n) of a fence in perspective, in units of the distance between its wires."""
    y, x = np.mgrid[:SIZE, :SIZE].astype(np.float32) / SIZE - 0.5
    tilt = (random.normal(0, (0.25, 0.12)) * (random.random() < 0.7)).clip(-0.6, 0.6).tolist()
    angle = float(random.choice([random.normal(0, 0.06), np.pi / 2, random.uniform(0, np.pi)], p=[0.65, 0.15, 0.2]))
    cosine, sine, shear = float(np.cos(angle)), float(np.sin(angle)), random.normal(0, 0.08)
    scale = SIZE / _log_uniform(7, 120, random) / (1 + tilt[0] * x + tilt[1] * y)
    x, y = x + _waves(4, 0.008, random), y + shear * x + _waves(4, 0.008, random)
    return scale * (cosine * x + sine * y) + random.random(), scale * (cosine * y - sine * x) + random.random()


def _chain_link(u: np.ndarray, v: np.ndarray, random: np.random.Generator) -> list[Wires]:
    """Wires that bend around each other, and are thicker there."""
    v, bend = v * _log_uniform(0.6, 1.3, random), random.normal(0, 0.015)
    width, knot, phases = _log_uniform(0.04, 0.17, random), random.uniform(0, 1), (u + v, u - v)
    wires = [
        Wires(own + bend * np.sin(2 * np.pi * other), width * (1 + knot * np.cos(np.pi * other) ** 16))
        for own, other in (phases, phases[::-1])
    ]
    if random.random() < 0.5:  # they run side by side for a while
        along = abs(2 * v - np.rint(2 * v)) / random.uniform(0.1, 0.3)
        thickness = width * random.uniform(1, 2) * np.sqrt((1 - along**2).clip(1e-6))
        wires.append(Wires(u + np.rint(2 * v) / 2, thickness))
    return wires + _rails(u, v, width, 0.15, random)


def _net(u: np.ndarray, v: np.ndarray, random: np.random.Generator) -> list[Wires]:
    width, v = _log_uniform(0.03, 0.17, random), v * _log_uniform(0.5, 1.5, random)
    u, v = (each + _waves(12, 0.04, random) for each in (u, v))
    return [Wires(u, width), Wires(v, width), *_rails(u, v, width, 0.15, random)]


def _bars(u: np.ndarray, v: np.ndarray, random: np.random.Generator) -> list[Wires]:
    width = random.uniform(0.06, 0.42)
    return [Wires(u, width), *_rails(v, v, width / 2, 0.35, random)]


def _rails(u: np.ndarray, v: np.ndarray, width: float, chance: float, random: np.random.Generator) -> list[Wires]:
    """Posts and rails, which are thicker than the wires and further apart."""
    distances = random.uniform(3, 14, 2).tolist()
    return [
        Wires(axis / distance + random.random(), min(0.4, width * random.uniform(1.5, 4)) / distance)
        for axis, distance in zip((u, v), distances, strict=True)
        if random.random() < chance
    ]


def _waves(count: int, most: float, random: np.random.Generator) -> np.ndarray:
    """Smooth noise (n, n) float32 with a random deviation."""
    noise = random.standard_normal((count, count), np.float32) * (most * random.random())
    return cv2.resize(noise, (SIZE, SIZE), interpolation=cv2.INTER_CUBIC)


def _log_uniform(low: float, high: float, random: np.random.Generator) -> float:
    return float(np.exp(random.uniform(np.log(low), np.log(high))))
