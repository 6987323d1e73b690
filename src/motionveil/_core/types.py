"""Data types shared by all packages."""

from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from enum import IntEnum
from fractions import Fraction
from typing import Any, NamedTuple, Protocol

import numpy as np
import numpy.typing as npt

from .errors import OptionError

UInt8Array = npt.NDArray[np.uint8]
UInt16Array = npt.NDArray[np.uint16]
Float32Array = npt.NDArray[np.float32]

Mask = npt.NDArray[np.bool_]


class Picture(Protocol):
    """An image (H, W, 3) uint8 RGB: an array, or `Planar`. `np.asarray` gives an array in both cases."""

    @property
    def shape(self) -> tuple[int, ...]: ...
    def __getitem__(self, key: Any, /) -> Any: ...
    def __array__(self) -> UInt8Array: ...


class Frames(Picture, Protocol):
    """Frames (T, H, W, 3) uint8 RGB: an array, or `PlanarFrames`."""

    @property
    def dtype(self) -> np.dtype[Any]: ...
    def __len__(self) -> int: ...
    def __iter__(self) -> Iterator[Any]: ...


class Point(NamedTuple):
    """A position (x, y) in a frame, in pixels; pixel centres are at integers."""

    x: float
    y: float


BODY_PARTS = ("hair", "forehead", "eyes", "cheek", "lips", "hand", "arm", "torso", "leg", "other_person")
"""The parts of people that networks tell apart. 'other_person' is neck, nose, chin, hats and scarves."""


class Part(IntEnum):
    """The content of a cell of `Clip.what`."""

    NOTHING = 0  # visible or unknown
    HAIR = 1
    FACE = 2  # with neck, hat and scarf
    HAND = 3
    ARM = 4
    TORSO = 5
    LEG = 6
    OTHER = 7  # anything else to hide: an area, or a match of a user's template
    SIGN = 8  # text or a number plate
    OBJECT = 9  # found by an object detector


class Silhouette(NamedTuple):
    """A hidden person in a frame, on a grid of cells that spans it.

    Attributes:
        number: From 1, unique in the video.
        box: Left, top, right and bottom of the maps below, in cells.
        grid: The (rows, columns) of the whole grid.
        shares: (h, w) float32, how certainly each cell shows them, from 0 to 1.
        parts: (h, w) uint8: from 1, the index of one of `BODY_PARTS`; 0 outside.
        keypoints: See `Detection`.
        head: See `Detection`.
        vagueness: See `Detection`.
        has_arms: False if their real arms stay visible.
        poles: See `Detection`.
        has_trunk: False if their real trunk stays visible.
        props: What is in their hands: the row (5,) of each `Capsule` in cells, and its opacity.
    """

    number: int
    box: tuple[int, int, int, int]
    grid: tuple[int, int]
    shares: Float32Array
    parts: UInt8Array
    keypoints: Float32Array | None = None
    head: Float32Array | None = None
    vagueness: float = 0.0
    has_arms: bool = True
    poles: Float32Array | None = None
    has_trunk: bool = True
    props: tuple[tuple[Float32Array, float], ...] = ()


class Inset(NamedTuple):
    """The picture between black bars: its box in cells, and the rows and columns of the grid of whole frames."""

    left: int
    top: int
    right: int
    bottom: int
    rows: int
    columns: int

    @property
    def size(self) -> tuple[int, int]:
        """Its own rows and columns."""
        return self.bottom - self.top, self.right - self.left

    def slices_in(self, size: tuple[int, ...]) -> tuple[slice, slice]:
        """Its index in a whole frame of any (height, width), with the pixels that it covers only in part."""
        sides = (self.top, self.bottom, size[0], self.rows), (self.left, self.right, size[1], self.columns)
        rows, columns = (slice(start * new // old, -(-stop * new // old)) for start, stop, new, old in sides)
        return rows, columns


@dataclass(frozen=True, eq=False, repr=False)
class Clip:
    """Consecutive frames of a video: the unit of streaming. Results never depend on how a video is divided into clips.

    Attributes:
        frames: (T, H, W, 3) uint8 RGB, upright.
        start: Index of the first frame in the video.
        pts: T presentation times in seconds.
        flow_to_previous: For each frame, the optical flow to the previous frame, (h, w, 2) float32 in pixels of its
            own grid; None for the first frame and after scene cuts. None as a whole until `with_motion` sets it.
        opacity: (T, H, W) float32 in [0, 1], the opacity mask; None until a region sets it.
        what: For each frame, the `Part` that each cell shows, (h, w) uint8 on a grid that spans the frame; None if
            unknown.
        people: For each frame, the people who are hidden; None if they were not looked for.
        plates: For each frame that begins a shot, its background from later frames, see `future_plates`.
        kept: (T, H, W), 1 on objects that stay visible in front of people, and so are no background.
        things: (T, H, W), the opacity of what is hidden apart from people: text, objects, areas. None if nothing is.
        inset: Where the picture is, if the scene says that it has black bars.

    Raises:
        OptionError: If the frames have the wrong shape or dtype, or their count does not match `pts`.
    """

    frames: Frames
    start: int
    pts: tuple[Fraction, ...]
    flow_to_previous: tuple[Float32Array | None, ...] | None = None
    opacity: Float32Array | None = None
    what: tuple[UInt8Array | None, ...] | None = None
    people: tuple[tuple[Silhouette, ...], ...] | None = None
    plates: tuple[UInt8Array | None, ...] | None = None
    kept: Float32Array | None = None
    things: Float32Array | None = None
    inset: Inset | None = None

    def __post_init__(self) -> None:
        if len(self.frames.shape) != 4 or self.frames.shape[3] != 3 or self.frames.dtype != np.uint8:
            raise OptionError(
                f"a clip's frames must be (T, H, W, 3) uint8, not {tuple(self.frames.shape)} {self.frames.dtype}"
            )
        if len(self.pts) != len(self.frames):
            raise OptionError(f"a clip of {len(self.frames)} frames needs as many timestamps, not {len(self.pts)}")

    def __len__(self) -> int:
        return len(self.frames)

    def per_frame(self) -> Iterator[tuple[Picture, Float32Array, UInt8Array | None, Float32Array | None]]:
        """Each frame with its opacity, its entry of `what`, and its flow."""
        assert self.opacity is not None
        unknown = (None,) * len(self)
        return zip(self.frames, self.opacity, self.what or unknown, self.flow_to_previous or unknown, strict=True)


class Region(Protocol):
    """Where to replace pixels. Holds settings only; the state for one video lives in the generator of `stream`."""

    def stream(self, clips: Iterable[Clip]) -> Iterator[Float32Array]:
        """Opacity masks (T, H, W) float32 for each clip (with `flow_to_previous`): 0 keeps pixels, 1 replaces them.

        May read some frames ahead.
        """


class Filler(Protocol):
    """Makes replacement pixels. Holds settings only; the state for one video lives in the generator of `stream`."""

    @property
    def independent(self) -> bool:
        """Whether pixels at opacity 1 reveal nothing about the original but motion and outline."""

    def stream(self, clips: Iterable[Clip]) -> Iterator[Frames]:
        """The filling (T, H, W, 3) uint8 for each clip, which has `flow_to_previous` and `opacity`."""


@dataclass(frozen=True)
class Colours:
    """The colour description of video with more than 8 bits, high dynamic range, or a wide gamut.

    Attributes:
        primaries: ITU-T H.273 code point.
        transfer: ITU-T H.273 code point.
        mastering: Mastering display metadata: x and y of red, green, blue and white, then minimum and maximum nits.
        light: Maximum content light level and maximum frame-average light level, in nits.
    """

    primaries: int
    transfer: int
    mastering: tuple[float, ...] | None = None
    light: tuple[int, int] | None = None


@dataclass(frozen=True)
class VideoInfo:
    """Properties of a source, known before its frames are read. Sizes are those of the upright frames."""

    width: int
    height: int
    frame_rate: Fraction
    """Average frames per second; as requested for images."""
    num_frames: int | None
    """None if unknown (cameras, streams, some containers)."""
    duration: Fraction | None
    """Seconds from time 0 to the end of the last frame; None if unknown."""
    codec: str
    """FFmpeg's name of the video codec, or ``image``."""
    pixel_format: str
    is_image: bool = False
    """True for a single still image."""
    is_live: bool = False
    """True for cameras and network streams, which have no known end and can be read only once."""
    has_audio: bool = False
    sample_aspect_ratio: Fraction = Fraction(1)
    """Pixel aspect ratio (width / height). Frames are not rescaled, so a writer has to pass this on."""
    start: Fraction = Fraction(0)
    """Start of the read window, in seconds; time 0 of the output."""
    colours: Colours | None = None
    """Set for video with more than 8 bits, high dynamic range or a wide gamut; frames are always 8-bit BT.709."""
    is_spherical: bool = False
    """True for 360° video in equirectangular projection, whose left and right edges meet."""

    @property
    def stretch(self) -> float:
        """The `sample_aspect_ratio` to undo for networks; 1 if it is negligible, or beyond that of any camera."""
        aspect = float(self.sample_aspect_ratio)
        return aspect if 1.02 < max(aspect, 1 / aspect) <= 4 else 1.0
