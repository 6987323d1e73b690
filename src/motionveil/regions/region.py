"""The region interface, and regions composed of others."""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Iterable, Iterator
from functools import reduce
from itertools import repeat
from typing import NamedTuple, Protocol

import numpy as np

from .. import ops
from .._core.concurrency import fork
from .._core.errors import OptionError
from .._core.types import Clip, DeviceFloats, Part, UInt8Array
from ..detection.templates import things_in


class Region(Protocol):
    """Where to replace pixels. Holds settings only; the state for one video lives in the generator of `stream`.

    A region that also knows which `Part` each cell shows has a method `see`, which yields `Seen`.

    Example:
        ```
        region: Region = Rectangle(0, 0, 200, 80)
        ```
    """

    def stream(self, clips: Iterable[Clip]) -> Iterator[DeviceFloats]:
        """Opacity masks (T, H, W) float32 for each clip (with `flow_to_previous`): 0 keeps pixels, 1 replaces them.

        May read some frames ahead.
        """


class Seen(NamedTuple):
    """The result of a region for a clip: the values for `Clip.opacity`, `Clip.what` and `Clip.shown`."""

    opacity: DeviceFloats
    what: tuple[UInt8Array | None, ...] | None = None
    shown: tuple[frozenset[int], ...] | None = None


def seen(region: Region, clips: Iterable[Clip]) -> Iterator[Seen]:
    """Yield the result of any region for each clip."""
    found: Iterator[Seen] = region.see(clips) if hasattr(region, "see") else map(Seen, region.stream(clips))
    return found


class Things:
    """Labels a whole region with one `Part`. For regions that do not hide people."""

    def __init__(self, region: Region, part: Part = Part.OTHER) -> None:
        self.region, self.part = region, part

    def __repr__(self) -> str:
        return f"Things({self.region!r})"

    def stream(self, clips: Iterable[Clip]) -> Iterator[DeviceFloats]:
        """Opacity (T, H, W) of each clip."""
        return self.region.stream(clips)

    def see(self, clips: Iterable[Clip]) -> Iterator[Seen]:
        """Like `stream`, but also yields `Clip.what`."""
        for opacity in self.region.stream(clips):
            yield Seen(opacity, tuple(things_in(each, self.part) for each in opacity))


class Derived(ABC):
    """A region computed from other regions, its `parts`."""

    parts: tuple[Region, ...]

    def __repr__(self) -> str:
        return f"{type(self).__name__}({', '.join(map(repr, self.parts))})"

    def stream(self, clips: Iterable[Clip]) -> Iterator[DeviceFloats]:
        """Opacity (T, H, W) of each clip; reads as far ahead as the parts do."""
        return (each.opacity for each in self.see(clips))

    @abstractmethod
    def see(self, clips: Iterable[Clip]) -> Iterator[Seen]:
        """Like `stream`, but also yields `Clip.what` and `Clip.shown`."""


def beside(region: Region, clips: Iterable[Clip]) -> Iterator[tuple[Clip, Seen]]:
    """Yield each clip with the result of a region for it."""
    own, given = fork(clips)
    return zip(own, seen(region, given), strict=True)


def everything_in(region: Region) -> list[Region]:
    """A region and all its descendants, parents first."""
    parts = region.parts if isinstance(region, Derived) else ()
    return [region, *(each for part in parts for each in everything_in(part))]


class _Pointwise(Derived):
    """A combination that is computed pixel by pixel."""

    def __init__(self, *parts: Region) -> None:
        if not parts:
            raise OptionError(f"{type(self).__name__} needs at least one region")
        self.parts = parts

    def see(self, clips: Iterable[Clip]) -> Iterator[Seen]:
        for parts in zip(*map(seen, self.parts, fork(clips, len(self.parts))), strict=True):
            whats = zip(*(each.what for each in parts if each.what), strict=True)
            shown = zip(*(each.shown for each in parts if each.shown), strict=True)
            yield Seen(
                self._combined(*(each.opacity for each in parts)),
                tuple(reduce(_merged, each[::-1]) for each in whats) or None,
                tuple(frozenset().union(*each) for each in shown) or None,
            )

    @abstractmethod
    def _combined(self, *maps: DeviceFloats) -> DeviceFloats:
        """Combine the maps of the parts, all (T, H, W) in [0, 1]."""


def _merged(first: UInt8Array | None, other: UInt8Array | None) -> UInt8Array | None:
    """Merge two `Clip.what` entries. The first takes priority and sets the grid."""
    if first is None or other is None:
        return other if first is None else first
    return np.where(first, first, ops.resize_labels(other, (first.shape[0], first.shape[1])))


class Union(_Pointwise):
    """The union of regions: the maximum of their opacities.

    Example:
        ```
        both_edges = Union(Rectangle(0, 0, "10%", "100%"), Rectangle("90%", 0, "10%", "100%"))
        ```
    """

    def _combined(self, *maps: DeviceFloats) -> DeviceFloats:
        return ops.greatest(maps)


class Intersection(_Pointwise):
    """The intersection of regions: the minimum of their opacities.

    Example:
        ```
        people_on_left = Intersection(MaskVideo("people.mp4"), Rectangle(0, 0, "50%", "100%"))
        ```
    """

    def _combined(self, *maps: DeviceFloats) -> DeviceFloats:
        return 1 - ops.greatest([1 - each for each in maps])


class Difference(_Pointwise):
    """A region minus another one: a (1 - b).

    Example:
        ```
        all_but_logo = Difference(WholeFrame(), Rectangle(0, 0, 200, 80))
        ```
    """

    def __init__(self, region: Region, without: Region) -> None:
        super().__init__(region, without)

    def _combined(self, *maps: DeviceFloats) -> DeviceFloats:
        return maps[0] * (1 - maps[1])


class Inverse(_Pointwise):
    """The complement of a region: 1 - a.

    Example:
        ```
        border = Inverse(Rectangle("10%", "10%", "80%", "80%"))
        ```
    """

    def __init__(self, region: Region) -> None:
        super().__init__(region)

    def _combined(self, *maps: DeviceFloats) -> DeviceFloats:
        return 1 - maps[0]


class Strength(_Pointwise):
    """A region whose opacity is multiplied by a factor in (0, 1] (``afd_combine_level`` in the published code).

    For research only: below 1, the original remains visible everywhere, which protects nobody.

    Example:
        ```
        half_opaque = Strength(WholeFrame(), 0.5)
        ```
    """

    def __init__(self, region: Region, factor: float) -> None:
        if not 0 < factor <= 1:
            raise OptionError(f"the strength must be above 0 and at most 1, not {factor:g}")
        super().__init__(region)
        self.factor = factor

    def __repr__(self) -> str:
        return f"Strength({self.parts[0]!r}, {self.factor:g})"

    def _combined(self, *maps: DeviceFloats) -> DeviceFloats:
        return maps[0] * np.float32(self.factor)


class FigureOnGround(Derived):
    """The whole frame, divided into a figure, which is a region, and the ground. Fillers may draw them differently.

    Opacity is 1 everywhere, so missed people are still hidden as part of the ground.

    Example:
        ```
        region = FigureOnGround(MaskVideo("people.mp4"))
        ```
    """

    def __init__(self, figure: Region) -> None:
        self.parts = (figure,)

    def see(self, clips: Iterable[Clip]) -> Iterator[Seen]:
        """Opacity 1, with `Clip.what` limited to the figure. Unknown cells inside it become `Part.OTHER`."""
        for figure in seen(self.parts[0], clips):
            whats = []
            for opacity, what in zip(figure.opacity, figure.what or repeat(None), strict=False):
                labels = 0 if what is None else ops.resize_labels(what, (opacity.shape[0], opacity.shape[1]))
                whats.append(((ops.to_host(opacity) >= 0.5) * np.where(labels, labels, Part.OTHER)).astype(np.uint8))
            yield Seen(0 * figure.opacity + 1, tuple(whats), figure.shown)
