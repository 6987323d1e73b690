"""Decodes the video of a container, including damaged and unusual files."""

from __future__ import annotations

import re
import threading
from collections import deque
from collections.abc import Iterator
from dataclasses import dataclass, field
from fractions import Fraction
from itertools import chain
from typing import Any, TypeAlias, cast

import av
from av.video.codeccontext import VideoCodecContext
from av.video.stream import VideoStream

from .._core.cores import thread_limit
from .._core.errors import InputError
from .._core.interrupts import interrupts
from .bitstreams import DisplayOrientation, coded_size, has_alpha_layer, is_truncated
from .container import Location, encrypted_message, open_container, video_stream

# Containers whose header states a duration; for others, FFmpeg estimates it from the file size
_HAVE_DURATION = {"matroska,webm", "flv", "asf", "mov,mp4,m4a,3gp,3g2,mj2"}
_TS_DISCONT, _NO_TIMESTAMPS = 0x200, 0x80  # AVFMT flags
_MAX_FRAME_RATE = 1000  # higher ones are not plausible
_MAX_FAILURES = 16  # consecutive errors after which reading stops
_ALPHA_DECODERS = {"vp8": "libvpx", "vp9": "libvpx-vp9"}  # FFmpeg's own decoders of these codecs ignore alpha

Packet: TypeAlias = "av.Packet[Any]"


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
            and tick is not None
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
            return Fraction(stream.average_rate or stream.guessed_rate or stream.base_rate or 25)
        if self._frame_rate or self.has_invalid_index:
            return self._frame_rate or Fraction(25)
        declared = stream.codec_context.framerate  # may also be the clock rate of a variable frame rate
        return Fraction(declared if declared and declared <= _MAX_FRAME_RATE else stream.average_rate or 25)

    @property
    def end(self) -> Fraction | None:
        """End of the video according to the container, in seconds after the origin; None if unknown."""
        stream = self.stream
        if self.has_invalid_index:
            return stream.frames / self.frame_rate or None
        if stream.duration is not None and stream.time_base is not None:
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
        assert self.stream.time_base is not None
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
        size, aspect = (frame.width, frame.height), Fraction(self._context.sample_aspect_ratio or 1)
        self._first_shape = self._first_shape or (size, aspect)
        self.aspects[size] = aspect
        stated = self.stream.sample_aspect_ratio
        if (size, aspect) != self._first_shape or stated is None:
            return
        self.aspects[size] = Fraction(stated)
        if self.margins != NO_MARGINS:
            left, right, top, bottom = self.margins
            width, height = self.stream.codec_context.width, self.stream.codec_context.height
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
            frame.time_base = cast(Fraction, self.stream.time_base)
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
            if timestamp is not None and packet.time_base is not None:
                self._read_until = max(self._read_until, (timestamp + (packet.duration or 0)) * packet.time_base)
            if packet.stream.index == self.stream.index:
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
    context = stream.codec_context
    if context.name == "hevc" and has_alpha_layer(context.extradata or b""):
        raise InputError(f"{name} has an HEVC alpha layer, which cannot be read: export it as ProRes 4444")
    if context.name not in _ALPHA_DECODERS or stream.metadata.get("alpha_mode") != "1":
        return context
    return cast(VideoCodecContext, av.CodecContext.create(_ALPHA_DECODERS[context.name], "r"))


NO_MARGINS = (0, 0, 0, 0)
_log_lock = threading.Lock()


def _hidden_margins(stream: VideoStream) -> tuple[int, int, int, int]:
    """The cropping that the container specifies. PyAV does not expose it, but FFmpeg lists it in its description."""
    with _log_lock:  # the level applies to all threads
        level = av.logging.get_level()
        av.logging.set_level(av.logging.INFO)
        try:
            text: str = cast(Any, stream.container).dumps_format()
        finally:
            av.logging.set_level(level)
    own = re.split(rf" Stream #0:{stream.index}\b", text)[-1].partition(" Stream #")[0]
    found = re.search(r"Frame Cropping: (\d+)/(\d+)/(\d+)/(\d+)", own)
    return cast(tuple[int, int, int, int], tuple(map(int, found.groups()))) if found else NO_MARGINS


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
        if not self.is_counted and stamp is not None and frame.time_base is not None:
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
        if packet.time_base is None:
            return
        shift, timestamp = self._shifts[-1], packet.pts if packet.dts is None else packet.dts
        # Sparse streams (subtitles, data) do not show where the clock jumps.
        if packet.stream.type in ("video", "audio") and timestamp is not None:
            duration = (packet.duration or 0) * packet.time_base
            shift = self._shift(packet.stream.index, timestamp * packet.time_base, duration)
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
