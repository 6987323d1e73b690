"""Noise of particles that move with the scene: it is never stretched, compressed or torn.

Each particle carries a smooth blob of random brightness. Their sum, divided by its expected standard
deviation, is a Gaussian random field: sparse convolution noise (Lewis, SIGGRAPH 1989), whose points move as in
Lagrangian texture advection (Yu et al., TVCG 2011). Blobs keep their shape whatever the flow. Particles appear where
the scene expands and fade where it contracts, one by one, while all of them keep moving.
"""

from typing import Any

import numpy as np
import numpy.typing as npt

from .. import imaging
from .._core.types import Float32Array, Mask

# Lengths are relative to the standard deviation of a blob, densities to the initial one.
_SPACING = 1.0  # distance between particles
_REACH = 2.5  # distance around the visible region in which there are particles
_MAX_ERROR = 0.5  # maximum error of the new position of a particle
_SPARSE, _DENSE = 0.45, 1.9  # density below which particles are added, and above which they are removed
_MIN_INITIAL = 0.6  # minimum density in the first frame, so that nothing changes in a static scene
_FADE = 6  # number of frames in which a particle appears or fades

Particles = npt.NDArray[Any]  # records of the type that `ParticleField` defines


class ParticleField:
    """A moving Gaussian random field on a grid of this size (height, width); holds the state of one video.

    sigma: the standard deviation of a blob, in pixels of the grid.
    """

    def __init__(self, size: tuple[int, int], sigma: float, generator: np.random.Generator) -> None:
        self.size, self.sigma = size, sigma
        self.generator = generator
        self.spacing = _SPACING * sigma
        self.border = int(np.ceil((_REACH + 0.5) * sigma))
        self.particles: Particles | None = None
        self._record = np.dtype(
            [
                ("place", np.float32, 2),  # x then y, in pixels of the grid
                ("velocity", np.float32, 2),  # the last displacement
                ("value", np.float32),  # standard normal
                ("weight", np.float32),  # in [0, 1], below 1 while a particle appears or fades
                ("leaving", np.bool_),  # whether it is fading
                ("rank", np.float32),  # random in [0, 1]; where there are too many, those of the lowest rank fade
            ]
        )
        rows, columns = (int(np.ceil((length + 2 * self.border) / self.spacing)) for length in self.size)
        self._cells = np.stack(np.meshgrid(np.arange(columns), np.arange(rows)), -1).reshape(-1, 2)
        # At the outer edge, the density is not reliable.
        self._is_inner = np.pad(np.ones((size[0] + 2, size[1] + 2), bool), self.border - 1)

    def advance(self, flow_to_previous: Float32Array | None, opacity: Float32Array | None = None) -> Float32Array:
        """The field (h, w) of the next frame, nearly uniform in [-1, 1].

        flow_to_previous: None after a cut. opacity: (H, W), where the field is visible; None for everywhere.
        """
        visible = np.ones(self.size, bool)
        if opacity is not None:
            visible = imaging.resize_map(opacity, self.size) > 0
        needed = self._active_area(visible)
        if flow_to_previous is None or self.particles is None:
            self.particles = self._new_particles(needed, np.zeros(needed.shape, np.float32), _MIN_INITIAL, weight=1.0)
            for _ in range(8):
                new = self._new_particles(needed, self._density(self.particles), _MIN_INITIAL, weight=1.0)
                self.particles = np.concatenate([self.particles, new])
        else:
            self._move(self.particles, flow_to_previous)
            self.particles = self._rebalance(self.particles, needed, flow_to_previous)
        return self._draw(self.particles)

    def _active_area(self, visible: Mask) -> Mask:
        """Where particles are needed: in and near the visible region, on the grid with its border."""
        padded = np.pad(visible, self.border, mode="edge").astype(np.float32)
        if visible.all():
            return padded > 0
        # Dilation at half the resolution is sufficient.
        half = (-(-padded.shape[0] // 2), -(-padded.shape[1] // 2))
        wide = imaging.dilate(imaging.resize_map(padded, half), _REACH * self.sigma / 2)
        return imaging.resize_map(wide, (padded.shape[0], padded.shape[1])) > 0

    def _move(self, particles: Particles, flow: Float32Array) -> None:
        """Move each particle with the content under it, to the position x with x + flow(x) = its old position.

        There are two initial guesses: the last displacement of the particle, which finds small, fast objects, and the
        flow at its old position, which finds rotations. The better result is used.
        """
        place = particles["place"]
        best, least = self._find_current(flow, place, place + particles["velocity"])
        unsure = least > 0.05
        if unsure.any():
            other, error = self._find_current(flow, place[unsure], place[unsure] - self._flow_at(flow, place[unsure]))
            better = error < least[unsure] - 0.05
            best[unsure] = np.where(better[:, None], other, best[unsure])
            least[unsure] = np.where(better, error, least[unsure])
        particles["velocity"] = best - place
        particles["place"] = best
        # Content without a new position is occluded, so its particles fade faster.
        lost = least > _MAX_ERROR * self.sigma + 0.25 * np.linalg.norm(particles["velocity"], axis=1)
        particles["leaving"] |= lost
        particles["weight"][lost] = particles["weight"][lost].clip(max=0.25)

    def _find_current(
        self, flow: Float32Array, place: Float32Array, start: Float32Array
    ) -> tuple[Float32Array, Float32Array]:
        """The current positions (n, 2) of content that was at `place`, and their errors in pixels (n,).

        Found by fixed-point iteration from `start`.
        """
        found = start
        for _ in range(2):
            found = place - self._flow_at(flow, found)
        return found, np.asarray(np.linalg.norm(found + self._flow_at(flow, found) - place, axis=1), np.float32)

    def _flow_at(self, flow: Float32Array, places: Float32Array) -> Float32Array:
        """The flow at positions (n, 2) of the grid, in its pixels: (n, 2). Bilinear, with border replication."""
        scale = np.array([self.size[1] / flow.shape[1], self.size[0] / flow.shape[0]], np.float32)
        # OpenCV samples at a grid of points, whose sides are below 2^15.
        points = np.zeros((-(-len(places) // 1024) or 1, 1024, 2), np.float32)
        points.reshape(-1, 2)[: len(places)] = (places + 0.5) / scale - 0.5
        return imaging.sample(flow, points).reshape(-1, 2)[: len(places)] * scale

    def _rebalance(self, particles: Particles, needed: Mask, flow: Float32Array) -> Particles:
        """Add particles where there are too few, and fade them where there are too many or none are needed."""
        density = self._density(particles)
        at, there = self._grid_indices(particles["place"])
        inside = needed.ravel()[at] & there
        local_density = np.where(self._is_inner.ravel()[at] & there, density.ravel()[at], 0)
        excess = (local_density - 1.3) / np.maximum(local_density, 1.3) * (local_density > _DENSE)
        particles["leaving"] |= ~inside | (particles["rank"] < excess)
        change = np.where(particles["leaving"], np.float32(-1 / _FADE), np.float32(1 / _FADE))
        weight = particles["weight"] = (particles["weight"] + change).clip(0, 1)
        particles = particles[(weight > 0) & (inside | ~particles["leaving"] | (weight >= 0.5))]
        new = self._new_particles(needed, density, _SPARSE, weight=1 / _FADE)
        new["velocity"] = -self._flow_at(flow, new["place"])
        return np.concatenate([particles, new])

    def _density(self, particles: Particles) -> Float32Array:
        """The density of particles that are not fading, relative to the intended one."""
        staying = np.where(particles["leaving"], 0, self.spacing**2).astype(np.float32)
        return imaging.smooth(self._splat(particles["place"], staying), self.sigma * 0.8)

    def _new_particles(self, needed: Mask, density: Float32Array, least: float, *, weight: float) -> Particles:
        """Draw at most one new particle per cell, where they are needed and the density is below `least`."""
        # The same number of values is drawn for each cell, used or not, so that one cell does not affect others.
        new = np.zeros(len(self._cells), self._record)
        new["place"] = (self._cells + self.generator.random(self._cells.shape)) * self.spacing - self.border - 0.5
        new["value"] = self.generator.standard_normal(len(new), np.float32)
        new["rank"] = self.generator.random(len(new), np.float32)
        new["weight"] = weight
        at, there = self._grid_indices(new["place"])
        return new[there & needed.ravel()[at] & (density.ravel()[at] < least)]

    def _grid_indices(self, places: Float32Array) -> tuple[npt.NDArray[np.int64], Mask]:
        """Flat indices of positions (n, 2) into the grid with its border, and whether they lie inside."""
        height, width = self.size[0] + 2 * self.border, self.size[1] + 2 * self.border
        column, row = np.rint(places + self.border).astype(np.int64).T
        inside = (row >= 0) & (row < height) & (column >= 0) & (column < width)
        return np.where(inside, row * width + column, 0), inside

    def _splat(self, places: Float32Array, values: Float32Array) -> Float32Array:
        """Add values (n,) to the grid with its border, each shared by the four nearest pixels."""
        height, width = self.size[0] + 2 * self.border, self.size[1] + 2 * self.border
        placed = (places + self.border).clip(0, (width - 1.001, height - 1.001))
        corner = placed.astype(np.int64)
        x, y = (placed - corner).T
        index = corner[:, 1] * width + corner[:, 0]
        index = np.concatenate([index, index + 1, index + width, index + width + 1])
        shares = np.concatenate([(1 - x) * (1 - y), x * (1 - y), (1 - x) * y, x * y])
        return np.bincount(index, shares * np.tile(values, 4), height * width).astype(np.float32).reshape(height, width)

    def _draw(self, particles: Particles) -> Float32Array:
        weight, inside = particles["weight"], np.s_[self.border : -self.border, self.border : -self.border]
        field = imaging.smooth(self._splat(particles["place"], particles["value"] * weight), self.sigma)[inside]
        # The square of a Gaussian is a Gaussian, narrower by the square root of 2.
        power = imaging.smooth(self._splat(particles["place"], weight**2), self.sigma / 2**0.5)[inside]
        normal = field / np.sqrt(power / (4 * np.pi * self.sigma**2) + np.float32(1e-9))
        return np.asarray(normal / np.sqrt(normal * normal + np.float32(np.pi / 2)), np.float32)
