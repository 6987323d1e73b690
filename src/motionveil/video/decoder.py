"""Reads everything that FFmpeg decodes: video files, cameras, network streams and standard input.

`StreamSource` delivers upright frames of one size. It gets them from a `Decoder`, which copes with damaged files and
unusual timestamps.
"""

import re
import struct
import threading
import warnings
from collections import deque
from collections.abc import Iterator, Sequence
from contextlib import closing
from dataclasses import dataclass, field, replace
from fractions import Fraction
from itertools import chain, groupby, pairwise
from typing import Any, cast

import av
import av.filter
import numpy as np
from av.video.codeccontext import VideoCodecContext
from av.video.stream import VideoStream

from .._core.concurrency import interrupts, thread_limit
from .._core.errors import InputError, OptionError, SourceWarning, TruncatedError, TruncationWarning
from .._core.types import Picture, UInt8Array, UInt16Array, VideoInfo
from .colour import RgbConverter, colours_of, has_alpha, has_unsupported_colours, to_deep, weights_of
from .files import (
    DisplayOrientation,
    Location,
    coded_size,
    encrypted_message,
    has_alpha_layer,
    is_scrambled,
    is_truncated,
    is_video,
    open_container,
    side_data,
    video_stream,
)
from .source import ReadOptions, Source, resized
from .spherical import is_spherical

_STEPS_BACK = (0, 2, 10, 60)  # seconds before the start at which to look for a keyframe that precedes it
_MAX_FILL = 60  # seconds; longer gaps are not filled with repeated frames

Size = tuple[int, int]  # width and height

# Containers whose header states a duration; for others, FFmpeg estimates it from the file size
_HAVE_DURATION = {"matroska,webm", "flv", "asf", "mov,mp4,m4a,3gp,3g2,mj2"}
_TS_DISCONT, _NO_TIMESTAMPS = 0x200, 0x80  # AVFMT flags
_MAX_FRAME_RATE = 1000  # higher rates are implausible
_MAX_FAILURES = 16  # consecutive errors after which reading stops
_ALPHA_DECODERS = {"vp8": "libvpx", "vp9": "libvpx-vp9"}  # FFmpeg's own decoders of these codecs ignore alpha

type Packet = "av.Packet[Any]"


def orientation(matrix: Sequence[int]) -> tuple[bool, bool, bool]:
    """Whether to transpose a frame, and then to mirror it horizontally and vertically, so that it is upright.

    matrix: a display matrix a b u c d v x y w, where x' = ax + cy and y' = bx + dy; rounded to quarter turns.
    """
    a, b, c, d = matrix[0], matrix[1], matrix[3], matrix[4]
    return (True, c < 0, b < 0) if abs(b) + abs(c) > abs(a) + abs(d) else (False, a < 0, d < 0)


class StreamSource(Source):
    """Frames of a container or a device.

    Times are those of the container. They count from the first frame if the clock may start anywhere (MPEG transport
    streams, live sources), or if only decoding times are stored (AVI). Discontinuities are removed. Damaged frames
    are replaced by the last intact one. Frames whose size differs from the first are letterboxed.
    """

    def __init__(self, location: Location, options: ReadOptions) -> None:
        super().__init__(location.name, options)
        self._location = location
        self._cancelled = False
        self._unread: Decoder | None = Decoder(location, options.frame_rate)
        try:
            if options.frame_rate is not None and not self._unread.is_raw:
                raise OptionError(f"{self.name} stores its own timestamps: omit `frame_rate`")
            first, self._rest = _peek(self._unread.frames())
            if first is None and is_scrambled(location):
                raise InputError(encrypted_message(self.name))
            if first is None:
                raise InputError(f"{self.name} contains no decodable frame: check that it plays in other software")
            if has_unsupported_colours(first, self._unread.stream.cctx.codec_tag):
                what = "unsupported colours (ICtCp, or Dolby Vision profile 5)"
                raise InputError(f"{self.name} has {what}: export it as HDR10, HLG or SDR")
            self.info = self._describe(self._unread, first)
            ends = self._unread.timeline is None  # otherwise the end is unknown before everything is read
            self.can_seek = ends and self._unread.origin is not None and not self._unread.is_raw
            if ends and options.start and self.info.duration is not None and options.first >= self.info.duration:
                raise self._no_frames()
        except BaseException:
            self.close()
            raise

    @property
    def rereadable(self) -> bool:
        """False for cameras, streams, pipes and standard input."""
        return self._location.rereadable

    def _describe(self, decoder: Decoder, frame: av.VideoFrame) -> VideoInfo:
        stream, codec = decoder.stream, decoder.stream.cctx.name
        _, self._size, self._aspect = _geometry(decoder, frame)
        width, height = self.options.fit(*self._size)
        videos = sum(is_video(each) for each in decoder.container.streams.video)
        if videos > 1:
            track = f"track {stream.index}, {self._size[0]}x{self._size[1]}"
            self.notices.append(f"{self.name} contains {videos} videos: only that of {track}, is processed")
        # In a GIF whose first frame is opaque, later transparent pixels mark unchanged parts.
        if (
            has_alpha(frame.format)
            and not frame.format.has_palette
            and (codec != "gif" or frame.to_ndarray(format="rgba")[..., 3].min() < 255)
        ):
            self.notices.append(f"{self.name} may have transparent parts: they are composited over black")
        if decoder.is_raw and self.options.frame_rate is None and self._rate_is_guessed(decoder):
            rate = f"{float(decoder.frame_rate):g} frames per second"
            self.notices.append(f"{self.name} specifies no plausible frame rate: assuming {rate}; set `frame_rate`")
        if self.options.planar and not self.options.full_depth and not (width % 2 or height % 2):
            self._planar = None if RgbConverter().planar(frame) is None else weights_of(height)
        aspect = self._aspect
        if aspect != 1 and isinstance(self.options.size, tuple):  # the frame keeps its displayed shape
            aspect *= Fraction(*self._size) / Fraction(width, height)
        return VideoInfo(
            width=width,
            height=height,
            frame_rate=decoder.frame_rate,
            num_frames=None if self.options.is_windowed else stream.frames or None,
            duration=None if self._location.is_live else self.options.limit(decoder.end),
            codec=codec,
            pixel_format=frame.format.name,
            is_live=self._location.is_live,
            has_audio=bool(decoder.container.streams.audio),
            sample_aspect_ratio=aspect,
            start=self.options.first,
            colours=colours_of(frame),
            is_spherical=is_spherical(frame),
        )

    def _rate_is_guessed(self, decoder: Decoder) -> bool:
        """Whether FFmpeg guessed the rate of a raw stream, in which case it changes with FFmpeg's default."""
        if decoder.has_invalid_index or not self._location.rereadable:
            return decoder.has_invalid_index
        other = decoder.frame_rate + 1
        changed = replace(self._location, options={**self._location.options, "framerate": str(other)})
        with closing(Decoder(changed)) as decoder:
            return decoder.frame_rate == other

    def _frames(self) -> Iterator[tuple[Picture, Fraction]]:
        decoder, frames = self._begin()
        with closing(decoder):
            clock, convert, shortfall = decoder.clock(), RgbConverter(), None
            damage: list[tuple[Fraction, Fraction]] = []
            shapes: dict[Size, Fraction] = {}
            last: tuple[av.VideoFrame, Fraction] | None = None
            for frame in _deinterlaced(frames):
                time = clock(frame)
                if last is not None and timestamp_of(frame) in decoder.resumed and not self.options.is_before(time):
                    damage.append((last[1], time))
                    picture, gap = self._picture(decoder, convert, last[0]), time - last[1]
                    for number in range(1, round(gap * decoder.frame_rate) if gap <= _MAX_FILL else 0):
                        between = last[1] + number / decoder.frame_rate
                        if self.options.contains(between):
                            yield picture, between
                last = (frame, time)
                if self.options.is_before(time):
                    continue
                if self.options.is_after(time):
                    break
                _, size, aspect = _geometry(decoder, frame)
                if (size, aspect) != (self._size, self._aspect):
                    shapes.setdefault(size, time)
                yield self._picture(decoder, convert, frame), time
            else:
                shortfall = decoder.shortfall
            if last is not None and not self._cancelled:
                self._report(decoder, last[1], damage, shapes, shortfall)

    def _picture(self, decoder: Decoder, convert: RgbConverter, frame: av.VideoFrame) -> Picture:
        """Convert a frame, rotate it upright, and fit it to the size of the first one."""
        (transpose, flip_x, flip_y), size, aspect = _geometry(decoder, frame)
        is_usual = size == self._size and aspect == self._aspect
        is_whole = not (transpose or flip_x or flip_y) and decoder.margins == NO_MARGINS
        if self._planar is not None and is_usual and is_whole and size == (self.info.width, self.info.height):
            stored = convert.planar(frame)
            if stored is not None:
                return stored
        deep, wanted = None, self.info.colours if self.options.full_depth else None
        own = None if wanted is None else colours_of(frame)
        if wanted and own and (own.primaries, own.transfer) == (wanted.primaries, wanted.transfer):
            deep = convert.deep(frame)
        picture = convert(frame, deep)
        if wanted is not None and deep is None:
            deep = to_deep(picture, wanted)

        def placed[Pixels: (UInt8Array, UInt16Array)](pixels: Pixels) -> Pixels:
            left, right, top, bottom = decoder.margins
            shown = pixels[top : max(top + 1, frame.height - bottom), left : max(left + 1, frame.width - right)]
            upright = shown.swapaxes(0, 1) if transpose else shown
            upright = np.ascontiguousarray(upright[:: -1 if flip_y else 1, :: -1 if flip_x else 1])
            return upright if is_usual else _letterboxed(upright, self._size, aspect / self._aspect)

        self._deep = None if deep is None else placed(deep)
        return placed(picture)

    def _begin(self) -> tuple[Decoder, Iterator[av.VideoFrame]]:
        """A decoder for one pass, and its frames from the first or from a keyframe before the start."""
        if self._unread is not None:
            decoder, frames = self._unread, self._rest
            self._unread = None
        elif self._location.rereadable:
            decoder = Decoder(self._location, self.options.frame_rate)
            frames = decoder.frames()
        else:
            raise InputError(f"{self.name} can be read only once: record it to a file and pass that")
        unseekable = decoder.origin is None or decoder.is_raw or not self._location.rereadable
        if not self.options.start or unseekable:
            return decoder, frames
        # If timestamps may jump, all packets are read from the beginning, so one attempt is sufficient.
        steps = _STEPS_BACK if decoder.timeline is None else _STEPS_BACK[:1]
        if decoder.timeline is not None:
            decoder.close()
            decoder = Decoder(self._location)
        for step in steps:
            first, found = _peek(decoder.seek(Fraction(self.options.start) - step))
            if first is not None and self.options.is_before(decoder.clock()(first)):
                return decoder, found
        decoder.close()
        decoder = Decoder(self._location)
        return decoder, decoder.frames()

    def _report(
        self,
        decoder: Decoder,
        until: Fraction,
        damage: list[tuple[Fraction, Fraction]],
        shapes: dict[Size, Fraction],
        shortfall: str | None,
    ) -> None:
        """Warn about irregularities up to this time, or raise if something is missing in strict mode.

        damage: (start, end) of parts that could not be decoded. shapes: sizes that differ from the first → time of the
        first such frame. shortfall: why the video ended early; None if it did not.
        """
        missing, messages = [], list[tuple[str, type[Warning]]]()
        if damage:
            times = [f"from {float(first):.2f} s to {float(last):.2f} s" for first, last in damage]
            missing.append(f"is damaged: the last intact frame is repeated {_abbreviate(times)}")
        if shortfall is not None:
            total = f" of {decoder.stream.frames}" if decoder.stream.frames else ""
            count = "it" if self.options.is_windowed else f"{decoder.frames_read}{total} frames"
            length = "" if decoder.end is None else f" of {float(decoder.end):.2f} s"
            missing.append(f"{shortfall}: {count} could be read up to {float(until):.2f} s{length}")
        description = f"{self.name} {'; it '.join(missing)}"
        if missing and self.options.strict:
            raise TruncatedError(f"{description}; get a complete copy or omit `strict`")
        jumps = [time - (decoder.origin or 0) for time in decoder.timeline.discontinuities] if decoder.timeline else []
        if jumps := jumps[:1] + [time for before, time in pairwise(jumps) if abs(time - before) > 1]:
            at = _abbreviate([f"{float(time):.2f} s" for time in jumps])
            text = f"{self.name} consists of several recordings, or its clock jumps, at {at}: gaps are closed"
            messages.append((text, SourceWarning))
        if shapes:
            sizes = _abbreviate([f"{wide}x{high} from {float(time):.2f} s" for (wide, high), time in shapes.items()])
            own = f"{self._size[0]}x{self._size[1]}"
            text = f"{self.name} changes its size ({sizes}): those frames are letterboxed to {own}"
            messages.append((text, SourceWarning))
        if missing:
            messages.append((f"{description}; the readable part is used", TruncationWarning))
        for text, kind in messages:
            if text not in self.notices:  # the source may be read again
                self.notices.append(text)
            warnings.warn(text, kind, stacklevel=3)

    def cancel(self) -> None:
        """Wake a thread that waits for a pipe."""
        self._cancelled = True
        self._location.cancel()

    def close(self) -> None:
        if self._unread is not None:
            self._unread.close()
            self._unread = None


def _geometry(decoder: Decoder, frame: av.VideoFrame) -> tuple[tuple[bool, bool, bool], Size, Fraction]:
    """The orientation of a frame, and its size and pixel aspect ratio when it is cropped and upright."""
    # The container's matrix comes first and overrides the stream's, as in players.
    matrix = next((data for data in side_data(frame)[:] if data.type.name == "DISPLAYMATRIX"), None)
    turn = (False, False, False) if matrix is None else orientation(np.frombuffer(bytes(matrix), np.int32).tolist())
    left, right, top, bottom = decoder.margins
    width, height = max(1, frame.width - left - right), max(1, frame.height - top - bottom)
    aspect = decoder.aspects.get((frame.width, frame.height), Fraction(1))
    return (turn, (height, width), 1 / aspect) if turn[0] else (turn, (width, height), aspect)


def _fraction(value: av.AVRational | int) -> Fraction:
    return Fraction(value.numerator, value.denominator)


def _letterboxed[Pixels: (UInt8Array, UInt16Array)](frame: Pixels, size: Size, aspect: Fraction) -> Pixels:
    """Fit a frame into a black one, centred. aspect: its pixel aspect ratio relative to that of the video."""
    width, height = size
    shown = Fraction(frame.shape[1]) * aspect, Fraction(frame.shape[0])
    scale = min(width / shown[0], height / shown[1])
    wide, high = (min(most, max(1, round(length * scale))) for most, length in zip(size, shown, strict=True))
    canvas = np.zeros((height, width, 3), frame.dtype)
    top, left = (height - high) // 2, (width - wide) // 2
    canvas[top : top + high, left : left + wide] = resized(frame, (wide, high))
    return cast(Pixels, canvas)


def _abbreviate(texts: Sequence[str]) -> str:
    return ", ".join(texts[:3]) + (f" and {len(texts) - 3} more times" if len(texts) > 3 else "")


def _peek(frames: Iterator[av.VideoFrame]) -> tuple[av.VideoFrame | None, Iterator[av.VideoFrame]]:
    """Return the first frame, and an iterator over all frames."""
    first = next(frames, None)
    return first, frames if first is None else chain([first], frames)


def _deinterlaced(frames: Iterator[av.VideoFrame]) -> Iterator[av.VideoFrame]:
    """Deinterlace frames that are flagged as interlaced with ``bwdif``. Number and times of frames do not change.

    Nothing is filtered before the first interlaced frame, so that progressive video has no overhead. Where the size or
    format of a stream changes, each part is filtered separately.
    """

    def kind(frame: av.VideoFrame) -> tuple[int, int, str, int, int]:
        return frame.width, frame.height, frame.format.name, frame.colorspace, frame.color_range

    for _, alike in groupby(frames, kind):
        for frame in alike:
            if frame.interlaced_frame:
                yield from _through_bwdif(frame, alike)  # noqa: B031 - it takes all the others
            else:
                yield frame


def _through_bwdif(first: av.VideoFrame, others: Iterator[av.VideoFrame]) -> Iterator[av.VideoFrame]:
    """Filter frames of one size and format, and restore their times."""
    graph = av.filter.Graph()
    source = graph.add_buffer(width=first.width, height=first.height, format=first.format, time_base=first.time_base)
    bwdif = graph.add("bwdif", "mode=send_frame:deint=interlaced")
    graph.link_nodes(source, bwdif, graph.add("buffersink")).configure()
    stamps: deque[tuple[int | None, int | None, av.AVRational]] = deque()
    for frame in chain([first], others, [None]):  # None marks the end
        if frame is not None:
            stamps.append((frame.pts, frame.dts, frame.time_base))
        graph.vpush(frame)
        while True:
            try:
                ready = graph.vpull()
            except av.error.BlockingIOError, av.error.EOFError:
                break
            ready.pts, ready.dts, ready.time_base = stamps.popleft()
            yield ready


def timestamp_of(frame: av.VideoFrame) -> int | None:
    """The timestamp that identifies a frame in its stream: presentation time, or else decoding time."""
    return frame.dts if frame.pts is None else frame.pts


class Decoder:
    """One pass over the video of a container. Raises InputError if it cannot be opened or decoded.

    Args:
        location: What to open.
        frame_rate: Frame rate of a raw stream, which has no timestamps; None for the one that the stream declares.

    Attributes:
        margins: Pixels at the left, right, top and bottom of decoded frames that players crop.
        aspects: (width, height) of decoded frames → their pixel aspect ratio (width by height).
        resumed: Timestamps of the first frames after damage, see `timestamp_of`.
        shortfall: Why the video is incomplete, such as "is damaged"; None if it is complete. Set after the last frame.
        has_invalid_index: Whether the index has thousands of frames per second, as with some surveillance cameras.
        timeline: For containers whose timestamps may start anywhere, and jump; otherwise None.
    """

    def __init__(self, location: Location, frame_rate: Fraction | None = None) -> None:
        self.location = location
        self.container = open_container(location)
        try:
            self.stream = video_stream(self.container, location.name)
            self._context = _decoding_context(self.stream, location.name)
        except BaseException:
            self.container.close()
            raise
        self._context.thread_type = "AUTO"
        self._context.thread_count = thread_limit() or 0
        self.margins = _hidden_margins(self.stream)
        self.aspects: dict[tuple[int, int], Fraction] = {}
        self.frames_read = 0
        self.shortfall: str | None = None
        self.resumed: set[int] = set()
        index, tick = self.stream.index_entries, self.stream.time_base
        self.has_invalid_index = (
            len(index) > 1
            and bool(tick)
            and (index[-1].timestamp - index[0].timestamp) * tick * _MAX_FRAME_RATE < len(index) - 1
        )
        self.timeline = Timeline() if self.container.format.flags & _TS_DISCONT else None
        self._frame_rate = frame_rate
        self._orientation = DisplayOrientation(self._context) if self._context.name in ("h264", "hevc") else None
        self._has_only_dts = self.container.format.name == "avi"
        self._declared = self.stream.frames or None  # number of packets
        if self._declared and "mp4" in self.container.format.name:  # an edit list may exclude some packets of the index
            self._declared = min(self._declared, len(index))
        self._packets = 0
        self._lost_packets = False
        self._read_until = Fraction(0)
        self._first_shape: tuple[tuple[int, int], Fraction] | None = None
        self._coded_size: tuple[int, int] | None = None

    @property
    def is_raw(self) -> bool:
        """Whether timestamps are missing or invalid, so that times are derived from frame numbers."""
        return bool(self.container.format.flags & _NO_TIMESTAMPS) or self.has_invalid_index

    @property
    def frame_rate(self) -> Fraction:
        """Average frames per second; 25 if unknown."""
        stream = self.stream
        if not self.is_raw:
            return _fraction(stream.average_rate or stream.guessed_rate or stream.base_rate or 25)
        if self._frame_rate or self.has_invalid_index:
            return self._frame_rate or Fraction(25)
        declared = stream.cctx.framerate  # may also be the clock rate of a variable frame rate
        return _fraction(declared if declared and declared <= _MAX_FRAME_RATE else stream.average_rate or 25)

    @property
    def end(self) -> Fraction | None:
        """End of the video according to the container, in seconds after the origin; None if unknown."""
        stream = self.stream
        if self.has_invalid_index:
            return stream.frames / self.frame_rate or None
        if stream.duration is not None and stream.time_base:
            return (stream.duration + (stream.start_time or 0)) * stream.time_base - (self.origin or 0)
        if time := re.fullmatch(r"(\d+):(\d+):(\d+\.?\d*)", stream.metadata.get("DURATION", "")):  # Matroska
            return int(time[1]) * 3600 + int(time[2]) * 60 + Fraction(time[3])
        return None if self.container.duration is None else Fraction(self.container.duration, 1_000_000)

    @property
    def origin(self) -> Fraction | None:
        """The container time of time 0; None for that of the first frame."""
        if self.location.is_live or self._has_only_dts:
            return None
        if self.timeline is None:
            return Fraction(0)
        streams = self.container.streams
        return min(
            (s.start_time * s.time_base for s in streams if s.start_time is not None and s.time_base), default=None
        )

    def clock(self) -> Clock:
        """A clock for one pass over the frames."""
        return Clock(1 / self.frame_rate, self.origin, self._has_only_dts, is_counted=self.is_raw)

    def seek(self, time: Fraction) -> Iterator[av.VideoFrame]:
        """Yield frames from a keyframe on, if possible one at or before this time. `origin` must be known."""
        assert self.stream.time_base
        target = max(time, Fraction(0)) + (self.origin or 0)
        self._declared = None  # skipped packets are not counted
        self.frames_read = 0
        if self.timeline is not None:  # the index is unusable where the clock jumps
            return self.frames(self._packets_from(target))
        if self._orientation is not None and not self._packets:  # the orientation may be in the first packet only
            next(self._video_packets(), None)
        self.container.seek(int(target / self.stream.time_base), stream=self.stream)
        if self._context.is_open:  # the container flushes only its own decoder
            self._context.flush_buffers()
        return self.frames()

    def frames(self, packets: Iterator[Packet] | None = None) -> Iterator[av.VideoFrame]:
        """Decode the given packets (default: all), and yield frames in display order.

        After damage, frames are dropped up to the next one that decodes independently, see `resumed`.
        """
        damage = Damage(self.resumed)
        # None marks the end of the stream and flushes the decoder.
        for packet, *following in _with_lookahead(chain(packets or self._video_packets(), [None])):
            # Errors are normal in live streams, and before the first frame: recordings may begin anywhere.
            matters = self.frames_read > 0 and not self.location.is_live
            damage.is_active |= matters and self._lost_packets
            # Errors shortly before a keyframe are normal where recordings were concatenated.
            is_join = any(each is not None and each.is_keyframe for each in following)
            if matters and packet is not None and packet.is_corrupt and not is_join:
                damage.begin_at(packet)
            self._lost_packets = False
            try:
                frames = self._decode(packet)
            except av.error.FFmpegError:
                damage.is_active |= matters
                continue
            for frame in frames:
                if frame.is_corrupt and not self.location.is_live:
                    damage.is_active |= self.frames_read > 0
                    continue
                if not damage.covers(frame):
                    self._record_aspect(frame)
                    self.frames_read += 1
                    yield frame
        if damage.is_active and self.shortfall is None:
            self.shortfall = "is damaged"
        if self.shortfall is None and self._ends_early():
            self.shortfall = "ends early"

    def _record_aspect(self, frame: av.VideoFrame) -> None:
        """Record the pixel aspect ratio for frames of this size. For the first size, that of the container is used."""
        size, aspect = (frame.width, frame.height), _fraction(self._context.sample_aspect_ratio or 1)
        self._first_shape = self._first_shape or (size, aspect)
        self.aspects[size] = aspect
        stated = self.stream.sample_aspect_ratio
        if (size, aspect) != self._first_shape or not stated:
            return
        self.aspects[size] = _fraction(stated)
        if self.margins != NO_MARGINS:
            left, right, top, bottom = self.margins
            width, height = self.stream.cctx.width, self.stream.cctx.height
            # If an MP4 file specifies the displayed size only, FFmpeg wrongly divides it by the size before cropping.
            if stated == Fraction((width - left - right) * height, width * max(1, height - top - bottom)):
                self.aspects[size] = Fraction(1)

    def _decode(self, packet: Packet | None) -> list[av.VideoFrame]:
        """The frames decoded from a packet; at the end, the remaining ones."""
        if packet is None:
            return self._flush()
        if self._context.name != "mpeg2video":
            return self._context.decode(packet)
        # This decoder drops its buffered frame when the size changes.
        size = coded_size(bytes(packet)) if packet.is_keyframe else None
        changes = size is not None and self._coded_size not in (None, size)
        self._coded_size = size or self._coded_size
        frames = self._flush() if changes else []
        if changes:
            self._context.flush_buffers()
        return frames + self._context.decode(packet)

    def _flush(self) -> list[av.VideoFrame]:
        """Flush the decoder, which must be reset before it accepts more packets."""
        frames = self._context.decode(None)
        for frame in frames:
            frame.time_base = self.stream.time_base
        return frames

    def _packets_from(self, time: Fraction) -> Iterator[Packet]:
        """Yield packets from a keyframe well before this container time. Earlier packets are read and dropped."""
        kept: list[list[Packet]] = [[]]
        packets = self._video_packets()
        for packet in packets:
            if packet.is_keyframe:
                kept = [*kept[-2:], []]
            kept[-1].append(packet)
            if packet.dts is not None and packet.dts * packet.time_base > time:
                break
        yield from chain(*kept, packets)

    def _video_packets(self) -> Iterator[Packet]:
        for packet in self.packets():
            timestamp = packet.dts if self._has_only_dts else packet.pts
            if timestamp is not None and packet.time_base:
                self._read_until = max(self._read_until, (timestamp + (packet.duration or 0)) * packet.time_base)
            if packet.stream_index == self.stream.index:
                self._packets += 1
                if packet.has_sidedata("encryption_info"):
                    raise InputError(encrypted_message(self.location.name))
                if self._orientation is not None:
                    self._orientation.mark(packet, len(self.timeline.discontinuities) if self.timeline else 0)
                yield packet

    def packets(self) -> Iterator[Packet]:
        """Yield all non-empty packets in storage order, with continuous times."""
        packets, failures = self.container.demux(), 0
        while failures < _MAX_FAILURES:
            packet, error = None, None
            try:
                packet = next(packets, None)
            except (av.error.FFmpegError, OSError) as caught:
                error = caught
            # FFmpeg reports the end, or an error, if an interrupt arrived while it read from a pipe.
            is_main = threading.current_thread() is threading.main_thread()
            if packet is None and interrupts.received and is_main:
                raise KeyboardInterrupt
            if isinstance(error, av.error.ExitError):
                self.shortfall = "stopped sending"
                return
            if error is not None:
                failures += 1
                self._lost_packets = True
                packets = self.container.demux()
                continue
            if packet is None:
                return
            # The last packet of each stream is empty; the caller decides when to stop, not the decoder.
            if packet.size:
                failures = 0
                if self.timeline is not None:
                    self.timeline.move(packet)
                yield packet
        self.shortfall = "is damaged"

    def _ends_early(self) -> bool:
        """Whether a file that was read without errors is truncated."""
        name, end = self.container.format.name, Fraction(self.container.duration or 0, 1_000_000)
        if self.location.path is not None and is_truncated(name, self.location.path):
            return True
        if self._has_only_dts:  # AVI counts frames that were dropped too
            end = self.stream.frames / self.frame_rate
        elif self._declared is not None:
            return self._packets < self._declared
        elif self.has_invalid_index or name not in _HAVE_DURATION or not end:
            return False
        # headers are rounded, and the last frame's own duration is often unknown
        return self._read_until < end - max(Fraction(1, 4), 3 / self.frame_rate)

    def close(self) -> None:
        self.container.close()


def _decoding_context(stream: VideoStream, name: str) -> VideoCodecContext:
    """The default decoder of a stream, unless that would ignore alpha: hidden parts would become visible."""
    context = stream.cctx
    if context.name == "hevc" and has_alpha_layer(context.extradata or b""):
        raise InputError(f"{name} has an HEVC alpha layer, which cannot be read: export it as ProRes 4444")
    if context.name not in _ALPHA_DECODERS or stream.metadata.get("alpha_mode") != "1":
        return context
    return cast(VideoCodecContext, av.CodecContext.create(_ALPHA_DECODERS[context.name], "r"))


NO_MARGINS = (0, 0, 0, 0)


def _hidden_margins(stream: VideoStream) -> tuple[int, int, int, int]:
    """The cropping that the container specifies: left, right, top, bottom."""
    top, bottom, left, right = struct.unpack_from("<4I", stream.cctx.coded_side_data.get("frame_cropping", bytes(16)))
    return left, right, top, bottom


def _with_lookahead(packets: Iterator[Packet | None]) -> Iterator[tuple[Packet | None, ...]]:
    """Yield each packet with the next two, because parsers report damage up to two packets early."""
    waiting: deque[Packet | None] = deque(maxlen=3)
    for packet in chain(packets, [None, None]):
        waiting.append(packet)
        if len(waiting) == 3:
            yield tuple(waiting)


@dataclass
class Damage:
    """Finds corrupted frames: from the first damaged one up to the next keyframe, which is added to `resumed`.

    Decoders conceal missing data by smearing frames, in which people cannot be detected.
    """

    resumed: set[int]
    is_active: bool = False
    _from: int | None = None
    _to: int | None = None

    def begin_at(self, packet: Packet) -> None:
        """Report a damaged packet. Its frame comes at its presentation time, but later packets may be shown earlier."""
        if packet.dts is None or packet.pts is None:
            self.is_active = True
            return
        self._from = packet.dts if self._from is None else min(self._from, packet.dts)
        self._to = packet.pts if self._to is None else max(self._to, packet.pts)

    def covers(self, frame: av.VideoFrame) -> bool:
        """Whether a frame is corrupted. Call this for each frame, in display order."""
        at = timestamp_of(frame)
        if self._from is not None and at is not None and at >= self._from:
            self.is_active, self._from = True, None
        if self.is_active and frame.key_frame and (self._to is None or at is None or at > self._to):
            self.is_active, self._to = False, None
            if at is not None:
                self.resumed.add(at)
        return self.is_active


@dataclass
class Clock:
    """Assigns a time in seconds to each frame, in display order: exact and strictly increasing."""

    interval: Fraction  # seconds between two frames, for frames without a timestamp
    origin: Fraction | None = Fraction(0)  # container time that becomes zero; None for that of the first frame
    decoding_order: bool = False  # use decoding timestamps, for containers that store no others
    is_counted: bool = False  # ignore all timestamps and count frames
    _last: Fraction | None = field(default=None, init=False)
    _jump: Fraction = field(default=Fraction(0), init=False)

    def __call__(self, frame: av.VideoFrame) -> Fraction:
        """The time of the next frame.

        Where timestamps are out of order, the frame gets half an interval after the previous one. Where they restart,
        as in concatenated recordings, all later times are shifted.
        """
        time: Fraction | None = None
        stamp = frame.dts if self.decoding_order else timestamp_of(frame)
        if not self.is_counted and stamp is not None and frame.time_base:
            time = stamp * frame.time_base
            self.origin = time if self.origin is None else self.origin
            time += self._jump - self.origin
        if self._last is None:
            time = time or Fraction(0)
        elif time is None:
            time = self._last + self.interval
        elif time <= self._last - 1:
            self._jump += self._last + self.interval - time
            time = self._last + self.interval
        elif time <= self._last:
            time = self._last + self.interval / 2
        self._last = time
        return time


_MAX_STEP = Fraction(10)  # maximum seconds between two packets of a stream, as in the ffmpeg program
_MAX_STEP_BACK = Fraction(1, 50)  # tolerance for rounding and muxing


class Timeline:
    """Corrects jumps in the clock of a container. All streams are shifted together, so that audio stays in sync."""

    def __init__(self) -> None:
        self._shifts = [Fraction(0)]  # the last two, as packets of a recording may still follow those of the next
        # By stream: the end, the time and the duration of the last packet
        self._ends: dict[int, Fraction] = {}
        self._lasts: dict[int, Fraction] = {}
        self._steps: dict[int, Fraction] = {}
        self.discontinuities: list[Fraction] = []  # where the clock jumped, in seconds after shifting

    def move(self, packet: Packet) -> None:
        """Shift the times of a packet to the continuous timeline. Takes packets in storage order."""
        if not packet.time_base:
            return
        shift, timestamp = self._shifts[-1], packet.pts if packet.dts is None else packet.dts
        # Sparse streams (subtitles, data) do not show where the clock jumps.
        if packet.stream is not None and packet.stream.type in ("video", "audio") and timestamp is not None:
            duration = (packet.duration or 0) * packet.time_base
            shift = self._shift(packet.stream_index, timestamp * packet.time_base, duration)
        if shift:
            ticks = round(shift / packet.time_base)
            packet.pts = None if packet.pts is None else packet.pts + ticks
            packet.dts = None if packet.dts is None else packet.dts + ticks

    def _shift(self, stream: int, time: Fraction, duration: Fraction) -> Fraction:
        """The seconds to add to the times of a packet. time: when it is decoded. duration: 0 if unknown."""
        shift = next((each for each in reversed(self._shifts) if self._fits(stream, time + each)), None)
        if shift is None:
            end = self._ends.get(stream, max(self._ends.values()))
            shift = end - time
            self.discontinuities.append(end)
            self._shifts = [self._shifts[-1], shift]
        moved = time + shift
        step = duration or moved - self._lasts.get(stream, moved)
        if 0 < step <= _MAX_STEP:
            self._steps[stream] = step
        self._lasts[stream] = max(moved, self._lasts.get(stream, moved))
        self._ends[stream] = max(moved + self._steps.get(stream, Fraction(0)), self._ends.get(stream, moved))
        return shift

    def _fits(self, stream: int, time: Fraction) -> bool:
        """Whether a shifted time plausibly continues a stream."""
        latest = max(self._lasts.values(), default=time)
        first = self._lasts.get(stream, latest - _MAX_STEP) - _MAX_STEP_BACK
        return first < time <= latest + _MAX_STEP
