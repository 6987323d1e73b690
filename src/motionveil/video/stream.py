"""Reads everything that FFmpeg decodes: video files, cameras, network streams, standard input."""

from __future__ import annotations

import warnings
from collections import deque
from collections.abc import Iterator, Sequence
from contextlib import closing
from dataclasses import replace
from fractions import Fraction
from itertools import chain, groupby, pairwise
from typing import cast

import av
import numpy as np

from .._core.errors import InputError, OptionError, SourceWarning, TruncatedError, TruncationWarning
from .._core.types import UInt8Array, VideoInfo
from .colour import RgbConverter, colours_of, has_alpha, has_unsupported_colours, to_deep, weights_of
from .container import Location, encrypted_message, is_scrambled, is_video, side_data
from .decoder import NO_MARGINS, Decoder, timestamp_of
from .source import Pixels, ReadOptions, Source, resized

_STEPS_BACK = (0, 2, 10, 60)  # seconds before the start at which to look for a keyframe that precedes it
_MAX_FILL = 60  # seconds; longer gaps are not filled with repeated frames

Size = tuple[int, int]  # width and height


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
            if has_unsupported_colours(first, self._unread.stream.codec_context.codec_tag):
                what = "unsupported colours (ICtCp, or Dolby Vision profile 5)"
                raise InputError(f"{self.name} has {what}: export it as HDR10, HLG or SDR")
            self.info = self._describe(self._unread, first)
            ends = self._unread.timeline is None  # otherwise the end is unknown before everything is read
            if ends and options.start and self.info.duration is not None and options.first >= self.info.duration:
                raise self._no_frames()
        except BaseException:
            self.close()
            raise

    @property
    def rereadable(self) -> bool:
        """False for cameras, streams, pipes and standard input."""
        return self._location.rereadable

    @property
    def seeks(self) -> bool:
        return self._seeks

    def _describe(self, decoder: Decoder, frame: av.VideoFrame) -> VideoInfo:
        stream, codec = decoder.stream, decoder.stream.codec_context.name
        self._seeks = self.rereadable and not decoder.is_raw and decoder.timeline is None and decoder.origin is not None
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
        )

    def _rate_is_guessed(self, decoder: Decoder) -> bool:
        """Whether the rate of a raw stream is FFmpeg's default: whether it changes with that default."""
        if decoder.has_invalid_index or not self._location.rereadable:
            return decoder.has_invalid_index
        other = decoder.frame_rate + 1
        changed = replace(self._location, options={**self._location.options, "framerate": str(other)})
        with closing(Decoder(changed)) as decoder:
            return decoder.frame_rate == other

    def _frames(self) -> Iterator[tuple[UInt8Array, Fraction]]:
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

    def _picture(self, decoder: Decoder, convert: RgbConverter, frame: av.VideoFrame) -> UInt8Array:
        """Convert a frame: upright, and in the size of the first one."""
        (transpose, flip_x, flip_y), size, aspect = _geometry(decoder, frame)
        is_usual = size == self._size and aspect == self._aspect
        is_whole = not (transpose or flip_x or flip_y) and decoder.margins == NO_MARGINS
        if self._planar is not None and is_usual and is_whole and size == (self.info.width, self.info.height):
            stored = convert.planar(frame)
            if stored is not None:
                return cast("UInt8Array", stored)
        deep, wanted = None, self.info.colours if self.options.full_depth else None
        own = None if wanted is None else colours_of(frame)
        if wanted and own and (own.primaries, own.transfer) == (wanted.primaries, wanted.transfer):
            deep = convert.deep(frame)
        picture = convert(frame, deep)
        if wanted is not None and deep is None:
            deep = to_deep(picture, wanted)

        def placed(pixels: Pixels) -> Pixels:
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


def _letterboxed(frame: Pixels, size: Size, aspect: Fraction) -> Pixels:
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
    stamps: deque[tuple[int | None, int | None, Fraction | None]] = deque()
    for frame in chain([first], others, [None]):  # None marks the end
        if frame is not None:
            stamps.append((frame.pts, frame.dts, frame.time_base))
        graph.vpush(frame)
        while True:
            try:
                ready = graph.vpull()
            except (av.error.BlockingIOError, av.error.EOFError):
                break
            ready.pts, ready.dts, time_base = stamps.popleft()
            ready.time_base = cast(Fraction, time_base)
            yield ready
