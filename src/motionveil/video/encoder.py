"""Writes video files: encodes frames with their exact times, joins encoded parts, and adds audio and tags."""

from __future__ import annotations

import math
import os
from collections.abc import Iterator, Sequence
from contextlib import suppress
from fractions import Fraction
from pathlib import Path
from typing import Any, NamedTuple, TypeAlias, cast

import av
from av.video.stream import VideoStream

from .._core.cores import ordinary_scheduling
from .._core.errors import InputError, OptionError, OutputError
from .._core.types import Colours, UInt8Array, UInt16Array, VideoInfo
from .colour import BT709, BT2020, HLG, LIMITED, PQ, SMPTE170M, YuvConverter, default_matrix
from .container import encrypted_message, file_location, open_container, video_stream
from .decoder import Decoder
from .encoding import CODECS, Container

Packet: TypeAlias = "av.Packet[Any]"


class _VideoFile:
    """An output file, with the audio of one source and the tags of another."""

    def __init__(self, path: Path, info: VideoInfo, container: Container) -> None:
        self._info = info
        self._audio: AudioTracks | None = None
        options = {"fflags": "+bitexact", **container.options}
        self.container = av.open(f"file:{path}", "w", format=container.format, options=options)

    def start(self, audio: str | Path | None, tags: str | Path | None, target: Path) -> list[str]:
        """Write the header, with audio and tags of these files, if given. Returns messages for the user."""
        notices = []
        if tags is not None:
            own = {"major_brand", "minor_version", "compatible_brands", "encoder"}  # the new container writes its own
            with open_container(file_location(tags)) as source:
                kept = {key: value for key, value in source.metadata.items() if key not in own}
            self.container.metadata.update(kept)
            notices.append(f"tags kept: {', '.join(kept) or 'none'}")
        if audio is not None:
            self._audio = AudioTracks(audio, self._info.start, self.container, target)
            notices += self._audio.notices
        with ordinary_scheduling():
            self.container.start_encoding()
        return notices

    def close(self) -> None:
        """Close the files. An unfinished output is unusable."""
        if self._audio is not None:
            self._audio.close()
        with suppress(Exception):  # a full disk fails here again
            self.container.close()


class Encoder(_VideoFile):
    """Encodes frames. ``info.start`` becomes time 0, and the last frame ends where the source ends.

    Each frame is encoded when the next one arrives, because its duration is not known until then. options: for quality
    and speed, see `Encoding.options`. deep: write 10 bits, in the colours given in ``info``.
    """

    def __init__(
        self, path: Path, info: VideoInfo, codec: str, container: Container, options: dict[str, str], *, deep: bool
    ) -> None:
        if codec == "av1":
            os.environ.setdefault("SVT_LOG", "1")  # otherwise SVT-AV1 writes to the terminal
        self._codec = CODECS[codec]
        if min(info.width, info.height) < (least := self._codec.smallest):
            size = f"{info.width}x{info.height}"
            raise OptionError(f"{codec} needs frames of at least {least}x{least}, not {size}: choose h264")
        super().__init__(path, info, container)
        self._time_base = _time_base(info.frame_rate, container.format)
        self._held: av.VideoFrame | None = None
        self._gap = max(round(1 / info.frame_rate / self._time_base), 1)
        self._durations: dict[int, int] = {}  # of the frames inside the encoder, by timestamp
        self._last_packet: Packet | None = None
        self._first_dts: int | None = None
        colours = info.colours if deep else None
        is_wide = colours is not None and (colours.primaries == BT2020 or colours.transfer in (PQ, HLG))
        self.stream = self._add_stream(options, colours, is_wide)
        self._convert = YuvConverter(self.stream.pix_fmt or "", BT2020 if is_wide else None)
        strip = self._codec.strip
        self._strip = None if strip is None else av.BitStreamFilterContext(strip, self.stream)

    def _add_stream(self, options: dict[str, str], colours: Colours | None, is_wide: bool) -> VideoStream:
        info, codec = self._info, self._codec
        stream = cast(
            "VideoStream", self.container.add_stream(codec.encoder, rate=info.frame_rate.limit_denominator(65535))
        )
        stream.width, stream.height = info.width, info.height
        formats = codec.pixel_formats if colours is None else codec.deep_formats or codec.pixel_formats
        stream.pix_fmt = formats[info.width % 2 or info.height % 2]
        context = stream.codec_context
        context.time_base = self._time_base
        options = {**codec.options, **options}
        if colours is not None:
            for name, more in _mastering_options(codec.encoder, colours).items():
                options[name] += f":{more}"
        context.options = options
        context.thread_count = 2  # each thread buffers frames, and the cores are needed elsewhere
        if codec.tag is not None and self.container.format.name in ("mp4", "mov"):
            context.codec_tag = codec.tag
        context.sample_aspect_ratio = info.sample_aspect_ratio.limit_denominator(255)
        if self.container.format.name == "avi":
            context.max_b_frames = 0  # AVI stores no display order
        if stream.pix_fmt.startswith("yuv"):
            matrix = BT709 if default_matrix(info.height) == BT709 else SMPTE170M
            context.color_primaries = context.color_trc = matrix
            context.colorspace = BT2020 if is_wide else matrix
            context.color_range = LIMITED
        if colours is not None and colours.primaries != BT709:
            context.color_primaries, context.color_trc = colours.primaries, colours.transfer
        return stream

    def start(self, audio: str | Path | None, tags: str | Path | None, target: Path) -> list[str]:
        size, notices = f"{self._info.width}x{self._info.height}", []
        if (self.stream.pix_fmt or "").startswith("yuv444p"):
            notices.append(f"the size {size} is odd, so chroma is stored as 4:4:4, which some players reject")
        try:
            return notices + super().start(audio, tags, target)
        except (av.error.ArgumentError, av.error.ExternalError) as error:
            reason = f"{self._codec.encoder} rejects frames of {size} with these settings"
            raise OptionError(f"{reason}: choose another speed, quality or codec") from error

    def write(self, frame: UInt8Array | UInt16Array, time: Fraction) -> None:
        """Add a frame, (H, W, 3) uint8 RGB, or uint16 with `deep`. time: in seconds."""
        tick = round((time - self._info.start) / self._time_base)
        if self._held is not None:
            last = cast(int, self._held.pts)
            tick = max(tick, last + 1)
            self._gap = tick - last
            self._encode_held(self._gap)
        self._held = self._convert(frame)
        self._held.pts = tick
        self._held.time_base = self._time_base

    def _encode_held(self, duration: int) -> None:
        assert self._held is not None
        self._held.duration = duration
        timestamp = cast(int, self._held.pts)
        self._durations[timestamp] = duration
        if self._audio is not None:
            self._audio.copy_until(timestamp * self._time_base)
        self._mux(self.stream.encode(self._held))

    def _mux(self, packets: Sequence[Packet | None]) -> None:
        """Strip packets, and mux them except for the last one. None flushes the filter."""
        for packet in packets:
            if packet is not None and packet.pts is not None:
                packet.duration = self._durations.pop(packet.pts, packet.duration)
            stripped = [packet] if self._strip is None else self._strip.filter(packet)
            for each in cast("list[Packet]", [each for each in stripped if each is not None]):
                if self._last_packet is not None:
                    self._first_dts = self._last_packet.dts if self._first_dts is None else self._first_dts
                    self.container.mux(self._last_packet)
                self._last_packet = each

    def finish(self) -> None:
        """Flush the encoder and complete the file."""
        assert self._held is not None
        last = cast(int, self._held.pts)
        duration = self._gap
        if self._info.duration is not None:
            rest = round((self._info.duration - self._info.start) / self._time_base) - last
            # a longer remainder means that reading stopped before the end
            if 0 < rest <= max(3 * self._gap, round(1 / self._time_base)):
                duration = rest
        self._encode_held(duration)
        self._mux([*self.stream.encode(None), None])
        packet = self._last_packet
        assert packet is not None
        if self._first_dts is None:
            packet.dts = packet.pts  # the only packet; not every encoder sets dts then
        elif self.container.format.name in ("mp4", "mov") and packet.dts is not None:
            # The length of such a track is the sum of its packet durations, and decoding times begin before 0.
            packet.duration = max(packet.duration or 0, last + duration - packet.dts + min(self._first_dts, 0))
        self.container.mux(packet)
        if self._audio is not None:
            self._audio.copy_until((last + duration) * self._time_base)
        self.container.close()


def _mastering_options(encoder: str, colours: Colours) -> dict[str, str]:
    """Encoder options that store the mastering display and light levels in the video."""
    # x265 uses units of 0.00002 and 0.0001 nits
    names = {
        "libx265": ("x265-params", "master-display", "max-cll", 50_000, 10_000, ".0f"),
        "libsvtav1": ("svtav1-params", "mastering-display", "content-light", 1, 1, ".6f"),
    }
    if encoder not in names or (colours.mastering is None and colours.light is None):
        return {}
    option, display, light, xy, nits, digits = names[encoder]
    parts = []
    if colours.mastering is not None:
        scaled = [*(value * xy for value in colours.mastering[:8]), *(value * nits for value in colours.mastering[8:])]
        rx, ry, gx, gy, bx, by, wx, wy, least, most = (format(value, digits) for value in scaled)
        parts.append(f"{display}=G({gx},{gy})B({bx},{by})R({rx},{ry})WP({wx},{wy})L({most},{least})")
    if colours.light is not None:
        parts.append(f"{light}={colours.light[0]},{colours.light[1]}")
    return {option: ":".join(parts)}


def _time_base(frame_rate: Fraction, container: str) -> Fraction:
    """The time base of a container; if it can be chosen, one that is exact for frames, milliseconds and 1/90000 s."""
    if container == "gif":
        return Fraction(1, 100)
    if container == "avi":
        return 1 / frame_rate
    ticks = [math.lcm(frame_rate.numerator, grid) for grid in (90_000, 1000)]
    return Fraction(1, next((each for each in ticks if each <= 1_000_000), 90_000))


class EncodedPart(NamedTuple):
    """A video file that becomes part of another one. time: where it begins there, in seconds."""

    path: Path
    time: Fraction


class Joiner(_VideoFile):
    """Concatenates video files with identical encoder settings, without re-encoding."""

    def __init__(self, path: Path, info: VideoInfo, container: Container, parts: Sequence[EncodedPart]) -> None:
        super().__init__(path, info, container)
        self._parts = parts
        with open_container(file_location(parts[0].path)) as first:
            template = video_stream(first, parts[0].path.name)
            self._headers = template.codec_context.extradata
            self._stream = self.container.add_stream_from_template(template, opaque=True)
            self._stream.codec_context.framerate = info.frame_rate.limit_denominator(65535)
            if container.format in ("mp4", "mov"):  # as in the parts
                self._stream.codec_context.codec_tag = template.codec_context.codec_tag

    def finish(self) -> None:
        """Copy all parts and complete the file."""
        end, last = Fraction(0), None
        for path, time in self._parts:
            with open_container(file_location(path)) as part:
                stream = video_stream(part, path.name)
                if stream.codec_context.extradata != self._headers:  # players use the headers of the first part only
                    raise OutputError("the sections are from different versions of FFmpeg: use one, and omit `resume`")
                assert stream.time_base is not None
                shift = round(time / stream.time_base)
                for packet in part.demux(stream):
                    if not packet.size or packet.pts is None or packet.dts is None:
                        continue
                    packet.pts += shift
                    # Decoding times begin before the first frame, and must not decrease.
                    packet.dts = packet.dts + shift if last is None else max(last + 1, packet.dts + shift)
                    last = packet.dts
                    end = max(end, (packet.pts + (packet.duration or 0)) * stream.time_base)
                    if self._audio is not None:
                        self._audio.copy_until(packet.pts * stream.time_base)
                    packet.stream = self._stream
                    self.container.mux(packet)
        if self._audio is not None:
            self._audio.copy_until(end)
        self.container.close()


_AUDIO_ENCODERS = {"mp4": "aac", "mov": "aac", "matroska": "libopus", "webm": "libopus", "avi": "ac3"}
_BITEXACT = 1 << 23  # AV_CODEC_FLAG_BITEXACT


class AudioTracks:
    """The audio of a file, muxed into another container in sync with the frames.

    Streams are copied where the container can hold them, and re-encoded otherwise. Source time `start` becomes time 0;
    earlier audio is dropped. target: the path of the output, for messages.
    """

    def __init__(self, source: str | Path, start: Fraction, output: av.container.OutputContainer, target: Path) -> None:
        self.notices: list[str] = []
        self._decoder, self._output = Decoder(file_location(source)), output
        self._shift = start + (self._decoder.origin or 0)
        self._copied: dict[int, av.stream.Stream] = {}  # index in the source → stream of the output
        self._encoded: dict[int, _EncodedTrack] = {}
        try:
            for stream in self._decoder.container.streams.audio:
                self._add(stream, source, target.suffix)
        except BaseException:
            self.close()
            raise
        self._packets = self._timed_packets()
        self._next: Packet | None = None

    def _add(self, stream: av.AudioStream, source: str | Path, suffix: str) -> None:
        if cast("av.AudioCodecContext | None", stream.codec_context) is None:
            self.notices.append(f"an audio track of {source} has a codec that FFmpeg does not support: it is dropped")
            return
        kind, encoder = stream.codec_context.name, _AUDIO_ENCODERS.get(self._output.format.name)
        try:
            self._copied[stream.index] = self._output.add_stream_from_template(stream)
        except ValueError as error:
            if encoder is None:
                message = f"{suffix} files cannot hold {kind} audio of {source}: write to .mkv or omit `audio`"
                raise OptionError(message) from error
            self._encoded[stream.index] = _EncodedTrack(self._output, encoder, stream)
            name = encoder.removeprefix("lib")
            self.notices.append(f"{suffix} files cannot hold {kind} audio: it is re-encoded as {name}")

    def copy_until(self, time: Fraction) -> None:
        """Mux audio up to this output time in seconds. The header must have been written."""
        while packet := self._next or next(self._packets, None):
            self._next = packet
            if (packet.pts or 0) * packet.time_base >= time:
                return
            self._output.mux(packet)
            self._next = None

    def _timed_packets(self) -> Iterator[Packet]:
        """Packets that begin within the output, with their output times."""
        lasts: dict[int, Fraction] = {}
        for packet in self._decoder.packets():
            index = packet.stream.index
            if index not in self._copied and index not in self._encoded:
                continue
            if packet.has_sidedata("encryption_info"):
                raise InputError(encrypted_message(self._decoder.location.name))
            if index in self._encoded:
                yield from self._encoded[index].packets(packet, self._shift)
            elif packet.pts is not None and packet.dts is not None:
                ticks = round(self._shift / packet.time_base)
                packet.pts -= ticks
                packet.dts -= ticks
                packet.stream = self._copied[index]
                decoded = packet.dts * packet.time_base
                # Timestamps must be monotonic, so drop late packets from overlapping recordings.
                if packet.pts >= 0 and (index not in lasts or decoded > lasts[index]):
                    lasts[index] = decoded
                    yield packet
        for track in self._encoded.values():
            yield from track.rest()

    def close(self) -> None:
        self._decoder.close()


class _EncodedTrack:
    """An audio track that is re-encoded."""

    def __init__(self, output: av.container.OutputContainer, encoder: str, source: av.AudioStream) -> None:
        rates = av.Codec(encoder, "w").audio_rates
        rate = source.rate if not rates or source.rate in rates else 48_000
        self._stream = cast("av.AudioStream", output.add_stream(encoder, rate=rate))
        self._stream.codec_context.flags |= _BITEXACT
        # Downmix to stereo at most: encoders differ in the multichannel layouts that they accept.
        self._stream.codec_context.layout = "mono" if source.channels == 1 else "stereo"
        self._graph: av.filter.Graph | None = None

    def packets(self, packet: Packet, shift: Fraction) -> Iterator[Packet]:
        """Yield re-encoded packets with their output times. Damaged audio is replaced by silence."""
        try:
            frames = cast("list[av.AudioFrame]", packet.decode())
        except av.error.FFmpegError:
            return
        for frame in frames:
            if self._graph is None:  # cuts audio before time 0, and fills gaps with silence
                self._graph = av.filter.Graph()
                source = self._graph.add_abuffer(
                    sample_rate=frame.sample_rate,
                    format=frame.format.name,
                    layout=frame.layout.name,
                    time_base=Fraction(1, frame.sample_rate),
                )
                fill = self._graph.add("aresample", "async=1:first_pts=0")
                self._graph.link_nodes(source, fill, self._graph.add("abuffersink")).configure()
            if frame.pts is not None and frame.time_base is not None:
                frame.pts = round((frame.pts * frame.time_base - shift) * frame.sample_rate)
                frame.time_base = Fraction(1, frame.sample_rate)
            yield from self._encoded(self._graph, frame)

    def rest(self) -> Iterator[Packet]:
        """Flush the filter and the encoder."""
        if self._graph is not None:
            yield from self._encoded(self._graph, None)
            yield from self._stream.encode(None)

    def _encoded(self, graph: av.filter.Graph, frame: av.AudioFrame | None) -> Iterator[Packet]:
        graph.push(frame)
        while True:
            try:
                filtered = cast("av.AudioFrame", graph.pull())
            except (av.error.BlockingIOError, av.error.EOFError):
                return
            yield from self._stream.encode(filtered)
