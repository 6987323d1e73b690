"""The region interface, and regions composed of others."""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from functools import reduce
from itertools import repeat
from operator import attrgetter
from typing import ClassVar, NamedTuple, Protocol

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
    """A region computed from the opacity of other regions, its `parts`.

    A region that occurs several times (the same object) is streamed once, so that its network runs once.
    """

    parts: tuple[Region, ...]
    begins_with_figure: ClassVar[bool] = False
    """Whether `Clip.what` is limited to the first part: the rest of the region is background."""

    def __repr__(self) -> str:
        return f"{type(self).__name__}({', '.join(map(repr, self.parts))})"

    @abstractmethod
    def derive(self, clips: Iterator[Clip], opacities: Sequence[Iterator[DeviceFloats]]) -> Iterator[DeviceFloats]:
        """Yield the opacity (T, H, W) of each clip. opacities: one iterator per part."""

    def derive_seen(self, clips: Iterator[Clip], opacities: Sequence[Iterator[DeviceFloats]]) -> Iterator[Seen]:
        """Like `derive`, for regions that know more than the opacity."""
        return map(Seen, self.derive(clips, opacities))

    def stream(self, clips: Iterable[Clip]) -> Iterator[DeviceFloats]:
        """Opacity (T, H, W) of each clip; reads as far ahead as the parts do."""
        return (each.opacity for each in self.see(clips))

    def see(self, clips: Iterable[Clip]) -> Iterator[Seen]:
        """Like `stream`, but also yields `Clip.what` and `Clip.shown`, merged from all parts."""
        regions = everything_in(self)
        uses = Counter(id(part) for region in regions if isinstance(region, Derived) for part in region.parts)
        streams: dict[int, list[Iterator[DeviceFloats]]] = {}
        labels = []
        figure: Iterator[DeviceFloats | None] = repeat(None)
        for region, own in zip(reversed(regions), fork(clips, len(regions)), strict=True):
            if isinstance(region, Derived):
                inputs = [streams[id(part)].pop() for part in region.parts]
                if region.begins_with_figure:  # the outermost one wins
                    inputs[0], figure = fork(inputs[0])
                first, second = fork(region.derive_seen(own, inputs))
            else:
                first, second = fork(seen(region, own))
            labels.append(map(attrgetter("what", "shown"), second))
            streams[id(region)] = list(fork(map(attrgetter("opacity"), first), uses[id(region)] or 1))
        for (opacity, *known), inside in zip(zip(streams[id(self)][0], *labels, strict=True), figure, strict=False):
            maps = zip(*(what or repeat(None, len(opacity)) for what, _ in known), strict=True)
            shown = tuple(frozenset().union(*each) for each in zip(*(each for _, each in known if each), strict=True))
            what = tuple(reduce(_merged, each) for each in maps)
            if inside is not None:
                what = tuple(_limited(*each) for each in zip(inside, what, strict=True))
            yield Seen(opacity, what if any(each is not None for each in what) else None, shown or None)


def _merged(first: UInt8Array | None, other: UInt8Array | None) -> UInt8Array | None:
    """Merge two `Clip.what` entries. The first takes priority and sets the grid."""
    if first is None or other is None:
        return other if first is None else first
    return np.where(first, first, ops.resize_labels(other, (first.shape[0], first.shape[1])))


def _limited(figure: DeviceFloats, what: UInt8Array | None) -> UInt8Array:
    """Limit an entry of `Clip.what` to a figure (opacity (H, W)). Unknown cells inside it become `Part.OTHER`."""
    labels = 0 if what is None else ops.resize_labels(what, (figure.shape[0], figure.shape[1]))
    return np.where(ops.to_host(figure) >= 0.5, np.where(labels, labels, Part.OTHER), 0).astype(np.uint8)


def everything_in(region: Region) -> list[Region]:
    """A region and all its descendants, without duplicates, parents first."""
    found: dict[int, Region] = {}

    def visit(one: Region) -> None:
        if id(one) not in found:
            for part in reversed(one.parts if isinstance(one, Derived) else ()):
                visit(part)
            found[id(one)] = one

    visit(region)
    return list(found.values())[::-1]


class _Pointwise(Derived):
    """A combination that is computed pixel by pixel."""

    def __init__(self, *parts: Region) -> None:
        if not parts:
            raise OptionError(f"{type(self).__name__} needs at least one region")
        self.parts = parts

    def derive(self, clips: Iterator[Clip], opacities: Sequence[Iterator[DeviceFloats]]) -> Iterator[DeviceFloats]:
        for _, *maps in zip(clips, *opacities, strict=True):
            yield self._combined(*maps)

    @abstractmethod
    def _combined(self, *maps: DeviceFloats) -> DeviceFloats:
        """Combine the maps of the parts, all (T, H, W) in [0, 1]."""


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

    begins_with_figure = True

    def __init__(self, figure: Region) -> None:
        self.parts = (figure,)

    def derive(self, clips: Iterator[Clip], opacities: Sequence[Iterator[DeviceFloats]]) -> Iterator[DeviceFloats]:
        """Yield opacity 1 for each clip."""
        return (0 * opacity + 1 for _, opacity in zip(clips, *opacities, strict=True))
