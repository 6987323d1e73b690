"""Data types shared by all packages."""

from dataclasses import dataclass
from enum import IntEnum
from fractions import Fraction
from typing import NamedTuple

import numpy as np
import numpy.typing as npt

from .errors import OptionError

# On a GPU, these are torch tensors of the same shape. Frames may also be `ops.Planar`.
UInt8Array = npt.NDArray[np.uint8]
UInt16Array = npt.NDArray[np.uint16]
Float32Array = npt.NDArray[np.float32]


class Point(NamedTuple):
    """A position (x, y) in a frame, in pixels; pixel centres are at integers."""

    x: float
    y: float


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


STRANGER = 0
"""Among the `rivals` of a person: somebody who has no number."""


class Person(NamedTuple):
    """A person in a frame.

    Attributes:
        number: From 1, unique in the video. The same in all frames of a scene, and after a cut back to the same view.
        joints: (33, 4) float32: x, y and z in pixels of the frame, and visibility in [0, 1], 0 for estimated joints.
            Smaller z is nearer to the camera. The 33 joints are those of BlazePose in its order, from the nose to the
            toes.
        outlines: Their visible parts just before and just after this frame: polygons (n, 2), x and y in pixels of the
            frame. Empty if unknown.
        stand_in: (33, 4) float32, joints to draw instead of `joints`; None to draw those.
        has_pose: Whether joints were found. If not, they are those of somebody who stands upright in their box.
        rivals: People with whom they may have been exchanged since they were last recognised: pairs of a number and
            the latest time at which that may have happened, in seconds.
        lookalikes: Numbers of earlier people who may be the same person, for example before a cut.
    """

    number: int
    joints: Float32Array
    outlines: tuple[Float32Array, ...] = ()
    stand_in: Float32Array | None = None
    has_pose: bool = True
    rivals: tuple[tuple[int, float], ...] = ()
    lookalikes: frozenset[int] = frozenset()


@dataclass(frozen=True, repr=False)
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
        people: For each frame, the people found by the person detector; None if it did not run.
        hints: For each frame, that detector's boxes regardless of score, (n, 5) float32: x0, y0, x1, y1 in pixels, and
            the score in [0, 1]. None if it did not run.

    Raises:
        OptionError: If the frames have the wrong shape or dtype, or their count does not match `pts`.
    """

    frames: UInt8Array
    start: int
    pts: tuple[Fraction, ...]
    flow_to_previous: tuple[Float32Array | None, ...] | None = None
    opacity: Float32Array | None = None
    what: tuple[UInt8Array | None, ...] | None = None
    people: tuple[tuple[Person, ...], ...] | None = None
    hints: tuple[Float32Array, ...] | None = None

    def __post_init__(self) -> None:
        # The dtype is compared by name, so that tensors may replace arrays.
        is_uint8 = str(self.frames.dtype) in ("uint8", "torch.uint8")
        if self.frames.ndim != 4 or self.frames.shape[3] != 3 or not is_uint8:
            raise OptionError(
                f"a clip's frames must be (T, H, W, 3) uint8, not {tuple(self.frames.shape)} {self.frames.dtype}"
            )
        if len(self.pts) != len(self.frames):
            raise OptionError(f"a clip of {len(self.frames)} frames needs as many timestamps, not {len(self.pts)}")

    def __len__(self) -> int:
        return len(self.frames)

    def __repr__(self) -> str:
        t, h, w, _ = self.frames.shape
        when = f", {float(self.pts[0]):.3f}–{float(self.pts[-1]):.3f} s" if self.pts else ""
        return f"Clip(frames {self.start}–{self.start + t - 1}, {w}x{h}{when})"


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
