"""Batches of random views, made on the device: turned, cut off, and behind other people and things."""

import math
from typing import NamedTuple

import torch
from torch import Tensor
from torch.nn import functional

from ..encoder.data import IGNORE
from .degradation import chance, degraded, noise, rough_masks, uniform
from .labels import ANYBODY, MOST, Photos
from .network import CELLS, PATCH

_PASTED, _OCCLUDED, _NOBODY = 0.2, 0.15, 0.03  # shares of a batch with a neighbour, a thing, and a mask on nobody
_SMALLEST = 0.15  # length of somebody who gets a view of their own, in heights of their photograph
PASTED = MOST + 1
"""The owner of a pasted neighbour."""


class Views(NamedTuple):
    """N views of h x w patches. Points are complex numbers x + iy, from -1 to 1 across the view.

    Attributes:
        images: (N, 3, 14h, 14w) from 0 to 1.
        who: (N, 8h, 8w), see `Photos.pixels`.
        parts: The same.
        are_complete: (N,), see `Photos`.
        ups: (N, `MOST`), the direction from each person's hips to their shoulders; 0 if it is not known.
        own: (N,), the owner at whom the view is aimed.
        joints: (N, 17), theirs.
        states: (N, 17), see `Photos`.
        prompts: (N, 2, 4h, 4w), rough masks of them and of all others; 0 in views of scenes.
    """

    images: Tensor
    who: Tensor
    parts: Tensor
    are_complete: Tensor
    ups: Tensor
    own: Tensor
    joints: Tensor
    states: Tensor
    prompts: Tensor


class Viewer:
    """Draws views of some photographs, with the random generator of PyTorch."""

    def __init__(self, photos: Photos) -> None:
        self._photos, sides = photos, torch.view_as_real(photos.boxes[..., 1] - photos.boxes[..., 0])
        self._lengths = sides.amax(2)
        is_empty = photos.are_complete & (photos.pixels[:, 3].amax((1, 2)) == 0)
        # Large people show more detail, and those with joints teach more.
        odds = (self._lengths > _SMALLEST) * self._lengths.clamp(max=0.5) * (0.4 + photos.states.any(2))
        has_parts = ~photos.are_complete & (self._lengths.amax(1) == 0)
        kinds = {"people": odds.flatten(), "empty": is_empty, "scenes": 1.0 + has_parts + is_empty / 2}
        self._bounds = {kind: each.double().cumsum(0) for kind, each in kinds.items()}

    def people(self, count: int, patches: int) -> Views:
        """Square views of one person each, with their prompts."""
        views = self._cluttered(self._around(count, (patches, patches), 0))
        prompts = rough_masks(*(functional.avg_pool2d(each[:, None].float(), 2) for each in _masks(views)))
        nobody = slice(count - max(1, round(_NOBODY * count)), count)  # a mask alone must not give a body
        views.images[nobody] = self._texture(len(views.own[nobody]), (patches, patches))
        views.who[nobody], views.parts[nobody], views.are_complete[nobody] = 0, 0, True
        views.joints[nobody], views.states[nobody] = 0, 0
        return views._replace(images=degraded(views.images), prompts=prompts)

    def scenes(self, count: int, grid: tuple[int, int]) -> Views:
        """Views of whole photographs, of any piece of them, and of the surroundings of somebody."""
        photos, like = self._photos, (index := self._drawn("scenes", count)).float()
        person = (self._lengths[index] * uniform(self._lengths[index], 0.2, 1)).argmax(1)
        aspects, length, stretch = photos.aspects[index], self._lengths[index, person], grid[1] / grid[0]
        whole = (aspects / stretch).clamp(max=1) / 2  # half the height of the largest view that fits
        closest = 0.13 if grid[0] * grid[1] < 200 else 0.3
        half = whole * torch.where(chance(like, 0.5), uniform(like, 0.8, 1.25), closest ** uniform(like, 0, 1))
        centres = torch.complex(
            aspects / 2 + uniform(like, -1, 1) * (aspects / 2 - half * stretch),
            0.5 + uniform(like, -1, 1) * (0.5 - half),
        )
        is_aimed = chance(like, 0.5 if closest < 0.2 else 0.25) & (length > 0)
        half = torch.where(is_aimed, (length * uniform(like, -1.5, 0.4).exp()).clamp(0.4 * closest, 0.6), half)
        aim = photos.boxes[index, person].mean(1) + 0.25 * length * torch.randn_like(centres)
        views = self._warped(index, person, torch.where(is_aimed, aim, centres), half, grid, is_mirrored_out=True)
        views = self._cluttered(views)
        return views._replace(images=degraded(views.images), states=torch.zeros_like(views.states))

    def _drawn(self, kind: str, count: int) -> Tensor:
        bounds = self._bounds[kind]
        return torch.searchsorted(bounds, bounds[-1] * uniform(bounds.new_empty(count), 1e-9, 1))

    def _around(self, count: int, grid: tuple[int, int], aside: float) -> Views:
        """Views of somebody each, or of a part of them. aside: their usual distance from the middle, in lengths."""
        index, person = (drawn := self._drawn("people", count)) // MOST, drawn % MOST
        length, centres = self._lengths[index, person], self._photos.boxes[index, person].mean(1)
        is_part = chance(length, 0.1)
        half = length / 2 * torch.where(is_part, uniform(length, 0.5, 1.1), uniform(length, 1.1, 1.7))
        centres += length * (torch.randn_like(centres) * (0.07 + 0.15 * is_part) + aside * torch.randn_like(length))
        return self._warped(index, person, centres, half, grid, is_mirrored_out=False)

    def _texture(self, count: int, grid: tuple[int, int]) -> Tensor:
        like = (index := self._drawn("empty", count)).float()
        centres = torch.complex(self._photos.aspects[index] * uniform(like, 0.3, 0.7), uniform(like, 0.3, 0.7))
        return self._warped(index, 0 * index, centres, uniform(like, 0.05, 0.45), grid, is_mirrored_out=True).images

    def _warped(
        self, index: Tensor, person: Tensor, centres: Tensor, half: Tensor, grid: tuple[int, int], is_mirrored_out: bool
    ) -> Views:
        """Views with these centres and half heights. Beyond its edge, a photograph is mirrored or black."""
        photos, kind, pixels = self._photos, uniform(half, 0, 1), self._photos.pixels[index]
        angles = torch.randn_like(half) * (0.06 * (kind > 0.4) + 0.4 * (kind > 0.65) + 9 * (kind > 0.82))
        down, is_flipped = torch.polar(half, angles) * 1j, chance(half, 0.5)
        across = down / 1j * grid[1] / grid[0] * uniform(half, -0.15, 0.15).exp() * (1 - 2 * is_flipped)
        axes = torch.view_as_real(torch.stack([across, down, centres], 1)).mT
        matrices = 2 * axes / torch.stack([photos.aspects[index], torch.ones_like(half)], 1)[..., None]
        matrices[..., 2] -= 1

        def sampled(values: Tensor, side: int, mode: str) -> Tensor:
            rows, columns = ((2 * torch.arange(side * n, device=half.device) + 1) / (side * n) - 1 for n in grid)
            x, y, offset = matrices[:, None, None].unbind(4)
            places = offset + x * columns[:, None] + y * rows[:, None, None]
            return functional.grid_sample(
                values.float(), places, mode, "reflection" if is_mirrored_out else "zeros", False
            )

        detail = 2 if max(grid) < 12 else 1  # against aliasing
        images = functional.avg_pool2d(sampled(pixels[:, :3], detail * PATCH, "bilinear"), detail) / 255
        who, parts = sampled(pixels[:, 3:], 2 * CELLS, "nearest").long().unbind(1)
        if is_mirrored_out:  # a mirror image is a person, but not the same one
            who = torch.where(_is_outside(matrices, who.shape[1:]) & (who > 0), who.clamp(min=ANYBODY), who)
        offsets = photos.joints[index] - centres[:, None, None]
        points = torch.complex(*((offsets / axis[:, None, None]).real for axis in (across, down)))
        states = photos.states[index]
        shoulders, has_hips = points[..., 5:7].mean(2), (states[..., 11:13] > 0).all(2)
        spines = torch.where(has_hips, shoulders - points[..., 11:13].mean(2), points[..., 0] - shoulders)
        ups = torch.complex(spines.real * grid[1] / grid[0], spines.imag).sgn()
        ups *= (states[..., 5:7] > 0).all(2) & (has_hips | (states[..., 0] > 0))
        joints, states = (each[torch.arange(len(index), device=index.device), person] for each in (points, states))
        joints, states = (torch.where(is_flipped[:, None], _mirrored(each), each) for each in (joints, states))
        prompts = images.new_zeros(len(index), 2, CELLS * grid[0], CELLS * grid[1])
        return Views(images, who, parts, photos.are_complete[index], ups, person + 1, joints, states, prompts)

    def _cluttered(self, views: Views) -> Views:
        """Paste neighbours into the first views, and bars, tables and blankets into the next."""
        grid = views.images.shape[2] // PATCH, views.images.shape[3] // PATCH
        first, last = (math.ceil(share * len(views.own)) for share in (_PASTED, _PASTED + _OCCLUDED))
        own, others = _masks(views)
        neighbours = self._around(first, grid, 0.35)
        theirs = _masks(neighbours)[0]
        is_behind = chance(theirs[:, :1, :1].float(), 0.5) | _hides_most(theirs, own[:first])
        _paste(views, slice(first), neighbours.images, theirs & ~(own[:first] & is_behind), PASTED, neighbours.parts)
        thing = _things(views.who[first:last].float())
        thing &= ~_hides_most(thing, (own | others)[first:last])
        _paste(views, slice(first, last), self._texture(last - first, grid), thing, 0, 0 * views.parts[first:last])
        return views


def _mirrored(joints: Tensor) -> Tensor:
    return torch.cat([joints[:, :1], joints[:, 1:].unflatten(1, (8, 2)).flip(2).flatten(1)], 1)


def _is_outside(matrices: Tensor, shape: tuple[int, ...]) -> Tensor:
    return (functional.affine_grid(matrices, [len(matrices), 1, *shape], False).abs() > 1).any(3)


def _masks(views: Views) -> tuple[Tensor, Tensor]:
    """Those of the person at whom each view is aimed, and of all others."""
    own = views.who == views.own[:, None, None]
    return own, (views.who > 0) & (views.who != IGNORE) & ~own


def _hides_most(front: Tensor, back: Tensor) -> Tensor:
    return (front & back).sum((1, 2), keepdim=True) > 0.55 * back.sum((1, 2), keepdim=True)


def _things(like: Tensor) -> Tensor:
    """Masks (N, H, W) of a straight bar, a row of bars, or a blob each."""
    one, (rows, columns) = like[:, :1, :1], (torch.linspace(-1, 1, n, device=like.device) for n in like.shape[1:])
    angles = math.pi / 2 * chance(one, 0.5) + 0.3 * torch.randn_like(one)
    along = angles.cos() * columns + angles.sin() * rows[:, None] + uniform(one, -0.6, 0.6)
    period = torch.where(is_row := chance(one, 0.3), uniform(one, 0.15, 0.6), 4)
    bars = along % period < torch.where(is_row, period * uniform(one, 0.1, 0.25), uniform(one, -3.2, -1).exp())
    return torch.where(chance(one, 0.6), bars, noise(like[:, None], 4)[:, 0] > 0.6)


def _paste(views: Views, some: slice, images: Tensor, mask: Tensor, owner: int, parts: Tensor) -> None:
    opacity = functional.interpolate(mask[:, None].float(), images.shape[2:], mode="bilinear")
    views.images[some] += opacity * (images - views.images[some])
    views.who[some], views.parts[some] = views.who[some].masked_fill(mask, owner), parts.where(mask, views.parts[some])
    places = torch.view_as_real(views.joints[some])[:, None]
    is_hidden = functional.grid_sample(opacity, places, align_corners=False)[:, 0, 0] > 0.5
    views.states[some] = torch.where(is_hidden, views.states[some].clamp(max=1), views.states[some])
