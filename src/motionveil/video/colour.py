"""Conversion between decoded frames, 8-bit BT.709 RGB, and the colours and pixel formats of encoders."""

import struct
from collections.abc import Sequence
from fractions import Fraction
from functools import lru_cache
from typing import Any, cast

import av
import av.filter
import cv2
import numpy as np
import numpy.typing as npt
from av.video.reformatter import Interpolation, VideoReformatter

from .. import imaging
from .._core.planar import Planar, Planes, Weights, rgb_of
from .._core.types import Colours, Float32Array, UInt8Array, UInt16Array
from .files import side_data

# FFmpeg's AVColorSpace, AVColorRange and AVColorTransferCharacteristic (SMPTE ST 2084, ARIB STD-B67)
BT709, BT601, SMPTE170M, BT2020 = 1, 5, 6, 9
LIMITED, FULL = 1, 2
PQ, HLG = 16, 18

# AVColorSpace → number of the same matrix in libswscale. 10: BT.2020 with constant luminance
_MATRICES = {BT709: BT709, 4: 4, 5: BT601, SMPTE170M: BT601, 7: 7, BT2020: BT2020, 10: BT2020}
_WEIGHTS = {BT709: (0.2126, 0.0722), BT601: (0.299, 0.114), BT2020: (0.2627, 0.0593)}  # of red and blue in luma

# x, y of red, green and blue; the white point is D65
_BT709_XY = ((0.640, 0.330), (0.300, 0.600), (0.150, 0.060))
_P3_XY = ((0.680, 0.320), (0.265, 0.690), (0.150, 0.060))
WIDE_PRIMARIES = {9: ((0.708, 0.292), (0.170, 0.797), (0.131, 0.046)), 11: _P3_XY, 12: _P3_XY}
"""FFmpeg's AVColorPrimaries that differ visibly from BT.709 (BT.2020 and P3)."""


def default_matrix(height: int) -> int:
    """The YUV matrix of a video that does not specify one: BT.709 from 720 lines up, BT.601 below."""
    return BT709 if height >= 720 else BT601


def weights_of(height: int) -> Weights:
    """The luma weights of red and blue for the matrix of :func:`default_matrix`."""
    return _WEIGHTS[default_matrix(height)]


class RgbConverter:
    """Converts decoded frames to 8-bit BT.709 RGB of the same size; formats and colours may differ between frames.

    Frames with transparency are composited over black, and HDR is tone-mapped. matrix: the YUV matrix of frames that do
    not specify one; None to choose by height, as for video.
    """

    def __init__(self, matrix: int | None = None) -> None:
        self._reformatter = VideoReformatter()
        self._matrix = matrix
        # without the last two flags, libswscale darkens by up to one level and repeats chroma samples
        self._flags = int(Interpolation.BILINEAR) | int(Interpolation.ACCURATE_RND) | int(Interpolation.FULL_CHR_H_INT)

    def __call__(self, frame: av.VideoFrame, deep: UInt16Array | None = None) -> UInt8Array:
        """Convert a frame to (H, W, 3) uint8. deep: the result of `deep` for this frame, if computed already."""
        transparent, matrix = has_alpha(frame.format), self._matrix_of(frame)
        if frame.color_trc in (PQ, HLG):
            rgb = tone_mapped(self.deep(frame) if deep is None else deep, frame.color_trc)
            return over_black(np.dstack([rgb, self._reformat(frame, "rgba")[..., 3]])) if transparent else rgb
        if transparent:
            rgb = over_black(self._reformat(frame, "rgba"))
        elif frame.format.name in ("yuv420p", "yuvj420p") and matrix in _WEIGHTS:
            rgb = rgb_of(_planes_of(frame), _WEIGHTS[matrix], full=_range_of(frame) == FULL)
        else:
            rgb = self._reformat(frame, "rgb24")
        if frame.color_primaries in WIDE_PRIMARIES:
            linear = cv2.transform(cv2.LUT(rgb, _DISPLAY_LIGHT), _to_bt709(frame.color_primaries))
            rgb = _encoded(linear, _DISPLAY_LEVELS)
        return rgb

    def planar(self, frame: av.VideoFrame) -> Planar | None:
        """The planes of a frame, if it has the pixel format and colours of standard outputs; None otherwise."""
        matrix = self._matrix_of(frame)
        is_standard = (
            frame.format.name == "yuv420p"
            and not (frame.width % 2 or frame.height % 2)
            and matrix == default_matrix(frame.height)
            and _range_of(frame) == LIMITED
            and frame.color_trc not in (PQ, HLG)
            and frame.color_primaries not in WIDE_PRIMARIES
        )
        if not is_standard:
            return None
        data = np.concatenate([plane.ravel() for plane in _planes_of(frame)]).reshape(-1, frame.width)
        return Planar(data, _WEIGHTS[matrix])

    def deep(self, frame: av.VideoFrame) -> UInt16Array:
        """Convert a frame to RGB with its own primaries and transfer: (height, width, 3) uint16."""
        # libswscale's packed 16-bit RGB wraps chroma below neutral to the maximum; planar RGB is correct
        return self._reformat(frame, "gbrp16le")

    def _matrix_of(self, frame: av.VideoFrame) -> int:
        hdr = frame.color_trc in (PQ, HLG)
        return _MATRICES.get(frame.colorspace, BT2020 if hdr else self._matrix or default_matrix(frame.height))

    def _reformat(self, frame: av.VideoFrame, pixel_format: str) -> npt.NDArray[Any]:
        matrix = self._matrix_of(frame)
        converted = self._reformatter.reformat(
            frame,
            frame.width,
            frame.height,
            format=pixel_format,
            src_colorspace=matrix,
            dst_colorspace=matrix,
            src_color_range=_range_of(frame),
            dst_color_range=FULL,
            interpolation=self._flags,
        )
        return cast(npt.NDArray[Any], converted.to_ndarray())


class YuvConverter:
    """Converts frames to the pixel format of an encoder. Frames that have this format are not copied.

    Chroma siting is that of `RgbConverter` and of players, so that colours do not shift sideways when an output is read
    and written again. matrix: BT709, BT601 or BT2020; None for `default_matrix`.
    """

    def __init__(self, pixel_format: str, matrix: int | None = None, *, full: bool = False) -> None:
        self._pixel_format, self._matrix = pixel_format, matrix
        self._range = "full" if full else "limited"
        self._graph: av.filter.Graph | None = None

    def __call__(self, frame: UInt8Array | UInt16Array | Planar) -> av.VideoFrame:
        """Convert a (H, W, 3) uint8 or uint16 RGB frame, or a planar one."""
        if isinstance(frame, Planar):
            weights = _WEIGHTS[self._matrix or default_matrix(frame.shape[0])]
            if (self._pixel_format, self._range, weights) == ("yuv420p", "limited", frame.weights):
                return av.VideoFrame.from_numpy_buffer(_padded(frame.data), format="yuv420p")
            frame = np.asarray(frame)
        if frame.dtype != np.uint8:
            picture = av.VideoFrame.from_ndarray(frame, format="gbrp16le")
        else:
            picture = av.VideoFrame.from_numpy_buffer(_padded(np.asarray(frame, np.uint8)), format="rgb24")
        if self._graph is None:
            self._graph = self._build(picture)
        self._graph.vpush(picture)
        return self._graph.vpull()

    def _build(self, picture: av.VideoFrame) -> av.filter.Graph:
        graph = av.filter.Graph()
        source = graph.add_buffer(
            width=picture.width, height=picture.height, format=picture.format, time_base=Fraction(1, 1000)
        )
        sink = graph.add("buffersink")
        if self._pixel_format == "pal8":  # dithered, with a palette for each frame
            split = graph.add("split")
            generate = graph.add("palettegen", "stats_mode=single:reserve_transparent=0")
            use = graph.add("paletteuse", "new=1:dither=bayer:bayer_scale=3")
            graph.link_nodes(source, split, use, sink)
            split.link_to(generate, 1, 0)
            generate.link_to(use, 0, 1)
            graph.configure()
            return graph
        scale = "flags=bicubic+accurate_rnd+full_chroma_inp"
        if self._pixel_format.startswith("yuv"):
            names = {BT709: "bt709", BT601: "smpte170m", BT2020: "bt2020"}
            matrix = names[self._matrix or default_matrix(picture.height)]
            scale += f":out_range={self._range}:out_chroma_loc=left:out_color_matrix={matrix}"
        convert = graph.add("format", f"pix_fmts={self._pixel_format}")
        graph.link_nodes(source, graph.add("scale", scale), convert, sink).configure()
        return graph


def _planes_of(frame: av.VideoFrame) -> Planes:
    """The planes of a decoded 8-bit 4:2:0 frame, without a copy."""
    y, u, v = (
        np.frombuffer(cast(bytes, plane), np.uint8).reshape(plane.height, plane.line_size)[:, : plane.width]
        for plane in frame.planes
    )
    return y, u, v


def _range_of(frame: av.VideoFrame) -> int:
    """The range of a frame. If it is not specified: limited for YUV, full for all other formats."""
    name = frame.format.name
    limited = name.startswith(("yuv", "nv", "p0", "uyvy")) and "yuvj" not in name
    return frame.color_range or (LIMITED if limited else FULL)


def has_alpha(pixel_format: av.VideoFormat) -> bool:
    """Whether pixels of this format have an alpha channel."""
    return pixel_format.has_palette or any(component.is_alpha for component in pixel_format.components)


def over_black(rgba: UInt8Array) -> UInt8Array:
    """Composite (H, W, 4) pixels with straight alpha over black: (H, W, 3)."""
    alpha = rgba[..., 3:]
    if alpha.min() == 255:
        return np.ascontiguousarray(rgba[..., :3])
    product = rgba[..., :3].astype(np.uint16) * alpha + 128
    return ((product + (product >> 8)) >> 8).astype(np.uint8)  # product / 255, rounded


def colours_of(frame: av.VideoFrame) -> Colours | None:
    """The colour description of a frame; None for 8-bit BT.709, and for formats with alpha."""
    is_hdr = frame.color_trc in (PQ, HLG)
    is_wide = frame.color_primaries in WIDE_PRIMARIES
    if has_alpha(frame.format) or not (is_hdr or is_wide or frame.format.components[0].bits > 8):
        return None
    found = side_data(frame)
    screen, light = (bytes(found.get(k) or b"") for k in ("MASTERING_DISPLAY_METADATA", "CONTENT_LIGHT_LEVEL"))
    mastering = None
    if len(screen) >= 88:  # FFmpeg's AVMasteringDisplayMetadata: fractions, then presence flags
        *numbers, has_primaries, has_luminance = struct.unpack_from("=22i", screen)
        if has_primaries and has_luminance and 0 not in numbers[1::2]:
            mastering = tuple(top / bottom for top, bottom in zip(numbers[::2], numbers[1::2], strict=True))
    return Colours(
        frame.color_primaries if is_wide else BT2020 if is_hdr else BT709,
        frame.color_trc if is_hdr else BT709,
        mastering,
        struct.unpack_from("=II", light) if len(light) >= 8 else None,
    )


def has_unsupported_colours(frame: av.VideoFrame, codec_tag: str) -> bool:
    """Whether a frame is ICtCp, or Dolby Vision profile 5, which has no compatible base layer and no transfer."""
    found = side_data(frame)
    is_dolby = codec_tag.lower() in ("dvh1", "dvhe", "dav1") or any(
        found.get(kind) is not None for kind in ("DOVI_METADATA", "DOVI_RPU_BUFFER")
    )
    return frame.colorspace in (14, 15) or (is_dolby and frame.color_trc in (0, 2))  # 0 and 2: unspecified


def to_xyz(primaries: Sequence[tuple[float, float]]) -> npt.NDArray[np.float64]:
    """(3, 3) matrix from linear RGB of these primaries (white D65) to CIE XYZ with Y = 1 for white."""
    columns = np.array([[x / y, 1, (1 - x - y) / y] for x, y in primaries]).T
    white = np.array([0.3127 / 0.3290, 1, (1 - 0.3127 - 0.3290) / 0.3290])
    return np.asarray(columns * np.linalg.solve(columns, white), np.float64)


@lru_cache
def _to_bt709(primaries: int) -> Float32Array:
    """(3, 3) matrix from linear RGB of `WIDE_PRIMARIES` to linear BT.709."""
    return (np.linalg.inv(to_xyz(_BT709_XY)) @ to_xyz(WIDE_PRIMARIES[primaries])).astype(np.float32)


_DISPLAY_LIGHT = (np.linspace(0, 1, 256) ** 2.4).astype(np.float32)
"""Linear light of the levels of BT.709 video, as displays show them (ITU-R BT.1886)."""
_DISPLAY_LEVELS = np.rint(255 * np.linspace(0, 1, 1 << 12) ** (2 / 2.4)).astype(np.uint8)
"""The inverse: 8-bit levels, in a table for `_encoded`."""


def _encoded[Levels: (UInt8Array, UInt16Array)](linear: npt.NDArray[Any], levels: Levels) -> Levels:
    """Encode linear light, clipped to [0, 1], with a table of levels that is indexed by its square root."""
    place = np.sqrt(np.clip(linear, 0, 1)) * np.float32(len(levels) - 1) + np.float32(0.5)
    return cast(Levels, levels[place.astype(np.uint16)])


_WHITE = np.float32(203)  # nits of diffuse white, ITU-R BT.2408
_PEAK = np.float32(1000)  # nits of the HLG reference display, which map to full white
_BT2020_TO_BT709 = np.array(  # linear light, ITU-R BT.2087
    [[1.6605, -0.5876, -0.0728], [-0.1246, 1.1329, -0.0083], [-0.0182, -0.1006, 1.1187]], np.float32
)
_BT2020_LUMINANCE = np.array([[0.2627, 0.6780, 0.0593]], np.float32)


def pq_to_nits(signal: Float32Array) -> Float32Array:
    """SMPTE ST 2084 EOTF: a signal in [0, 1] to nits on the display."""
    power = np.power(signal, 1 / 78.84375)
    linear = np.maximum(power - 0.8359375, 0) / (18.8515625 - 18.6875 * power)
    return (10000 * np.power(linear, 1 / 0.1593017578125)).astype(np.float32)


def nits_to_pq(nits: Float32Array) -> Float32Array:
    """SMPTE ST 2084 inverse EOTF: nits on the display to a signal in [0, 1]."""
    power = np.power(nits / np.float32(10000), 0.1593017578125)
    signal = ((0.8359375 + 18.8515625 * power) / (1 + 18.6875 * power)) ** 78.84375
    return np.asarray(signal, np.float32)


def hlg_to_scene(signal: Float32Array) -> Float32Array:
    """ARIB STD-B67 inverse OETF: a signal in [0, 1] to linear scene light in [0, 1]."""
    a, b, c = 0.17883277, 0.28466892, 0.55991073
    return np.where(signal <= 0.5, signal**2 / 3, (np.exp((signal - c) / a) + b) / 12).astype(np.float32)


def scene_to_hlg(light: Float32Array) -> Float32Array:
    """ARIB STD-B67 OETF: linear scene light in [0, 1] to a signal in [0, 1]."""
    a, b, c = 0.17883277, 0.28466892, 0.55991073
    high = a * np.log(np.maximum(12 * light - b, 1e-6)) + c
    return np.where(light <= 1 / 12, np.sqrt(3 * light), high).astype(np.float32)


@lru_cache
def _hdr_light(transfer: int) -> Float32Array:
    """Linear light of the 16-bit levels of PQ (1: diffuse white) or HLG (scene light)."""
    signal = np.linspace(0, 1, 1 << 16, dtype=np.float32)
    return hlg_to_scene(signal) if transfer == HLG else pq_to_nits(signal) / _WHITE


def tone_mapped(rgb: UInt16Array, transfer: int) -> UInt8Array:
    """Convert (H, W, 3) uint16 BT.2020 RGB in PQ or HLG to (H, W, 3) uint8 BT.709.

    The brightest channel follows an extended Reinhard curve on which diffuse white (203 nits) keeps three quarters of
    the signal and 1000 nits become full white; the others are scaled with it, which preserves hue.
    """
    linear = _hdr_light(transfer)[rgb]
    if transfer == HLG:  # the system gamma of a 1000 nit display maps scene light to display light
        luminance = cv2.transform(linear, _BT2020_LUMINANCE)
        linear *= np.power(np.maximum(luminance, 1e-6), 0.2)[..., None] * (_PEAK / _WHITE)
    linear = np.maximum(cv2.transform(linear, _BT2020_TO_BT709), 0)
    red, green, blue = cv2.split(linear)
    brightest = cv2.max(cv2.max(red, green), blue)
    gain = (1 + brightest / (_PEAK / _WHITE) ** 2) / (1 + brightest)
    return _encoded(linear * gain[..., None], _DISPLAY_LEVELS)


@lru_cache
def _deep_levels(transfer: int) -> UInt16Array:
    """16-bit levels of a transfer characteristic, in a table for `_encoded`."""
    light = (np.linspace(0, 1, 1 << 14) ** 2).astype(np.float32)
    if transfer == PQ:
        signal = nits_to_pq(light * _WHITE)
    else:
        signal = scene_to_hlg(light) if transfer == HLG else light ** np.float32(1 / 2.4)
    return np.rint(65535 * signal).astype(np.uint16)


def to_deep(frame: UInt8Array, colours: Colours) -> UInt16Array:
    """Convert (H, W, 3) uint8 BT.709 to uint16 in the colours of a video; in HDR, white becomes diffuse white."""
    if colours.primaries not in WIDE_PRIMARIES:
        return frame.astype(np.uint16) * np.uint16(257)
    matrix = np.linalg.inv(_to_bt709(colours.primaries).astype(np.float64)).astype(np.float32)
    linear: Float32Array = np.clip(cv2.transform(_DISPLAY_LIGHT[frame], matrix), 0, 1).astype(np.float32)
    if colours.transfer == HLG:  # scene light that the reference display shows this way
        linear *= _WHITE / _PEAK
        luminance = to_xyz(WIDE_PRIMARIES[colours.primaries])[1:2].astype(np.float32)
        linear *= np.power(np.maximum(cv2.transform(linear, luminance), 1e-6), 1 / 1.2 - 1)[..., None]
    return _encoded(linear, _deep_levels(colours.transfer))


def cover(deep: UInt16Array, filling: UInt8Array, opacity: Float32Array, colours: Colours) -> None:
    """Replace pixels of frames at full depth, in place (Eq. 5). Exact where the opacity is 0 or 1.

    Args:
        deep: (T, H, W, 3) uint16 frames in these colours, overwritten.
        filling: (T, H, W, 3) uint8 BT.709 replacement.
        opacity: (T, H, W) float32 in [0, 1].
    """
    for frame, fill, alpha in zip(deep, filling, opacity, strict=True):
        if not alpha.any():
            continue
        box = imaging.box_of(alpha > 0)
        share = alpha[box][..., None]
        frame[box] = np.rint(frame[box] * (1 - share) + to_deep(fill[box], colours) * share).astype(np.uint16)


def _padded(pixels: UInt8Array) -> UInt8Array:
    """A copy with spare memory behind it. FFmpeg's vector code reads beyond the last pixel, which could crash."""
    copy = np.zeros(pixels.size + 1024, np.uint8)[: pixels.size].reshape(pixels.shape)
    copy[:] = pixels
    return copy
