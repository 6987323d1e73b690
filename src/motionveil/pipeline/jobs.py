"""Jobs of a batch: obfuscation of a file or of a section of a long one, and joining of sections.

The noise of a section does not depend on earlier sections, see `sections.Renewals`. Detection depends on a few seconds
before and after, so these are processed with each section but not written.
"""

from __future__ import annotations

import hashlib
import json
import secrets
import time
import warnings
from collections.abc import Sequence
from contextlib import AbstractContextManager, ExitStack, suppress
from dataclasses import dataclass, field, replace
from fractions import Fraction
from functools import cached_property
from math import ceil, floor
from pathlib import Path
from typing import Any

from .._core.atomic_files import Transaction, locked, read_small_text, remove
from .._core.concurrency import interrupts
from .._core.errors import MotionveilError, OptionError, OutputError
from .._core.sections import DETECTION_LEAD, SECTION
from ..detection.templates import TemplateLibrary
from ..obfuscation.factory import Networks, where_of
from ..obfuscation.obfuscators import Obfuscator
from ..obfuscation.presets import Preset, get_preset
from ..outputs.ledger import mark
from ..outputs.output_paths import checked_side_paths
from ..outputs.run_manifest import (
    file_digest,
    library_versions,
    make_record,
    recipe_of,
    seed_text,
    settings_digest,
)
from ..regions import Doubt, Where, doubt_messages
from ..video import EncodedPart, Encoding, SourceFile, VideoWriter, encoding_of_parts, file_of, source_name
from .obfuscation import Result, obfuscate_video
from .runner import Notices, OnProgress, Section, Window

_FOLDER = ".sections-"
_MAX_CONTEXT = 1.5  # seconds of context that detection may use; more would leave seams between sections
_MIN_EDGE_LENGTH = 0.25  # minimum length of the first and last section, relative to the others
_MIN_FRAME_RATE = 5  # frames per second; with fewer, noise would be renewed too late
_MIN_BYTE_RATE = 2000  # bytes per second; rules out short files without opening them


@dataclass(frozen=True)
class Job:
    """A file to obfuscate, or a section of a long one."""

    source: str | Path | int
    target: Path
    overwrite: bool = False
    section: Section | None = None  # process only this section, with this `encoding`
    encoding: Encoding | None = None  # None uses the batch's encoding
    parts: tuple[EncodedPart, ...] = ()  # all sections of the file, already processed, to join


Outcome = Result | MotionveilError


class TemporaryError(MotionveilError):
    """A retryable failure, not known to be caused by the file or the settings."""


@dataclass(frozen=True)
class BatchSettings:
    """The settings that all files of a batch share, see `obfuscate_video`. Can be pickled."""

    where: Where = field(default_factory=lambda: where_of(None, None))
    preset: Preset = field(default_factory=lambda: get_preset("secure"))
    library: TemplateLibrary | None = None  # None: those of `default_library` on the machine that runs the job
    obfuscator: Obfuscator | None = None
    window: Window = field(default_factory=Window)
    encoding: Encoding = field(default_factory=Encoding)
    preview: bool = False
    record: bool = True
    seed: int | None = None
    section: float | None = SECTION  # section length in seconds; None disables splitting

    def __post_init__(self) -> None:
        if self.section is not None and self.section < DETECTION_LEAD:
            raise OptionError(f"sections need at least {DETECTION_LEAD:g} seconds, not {self.section:g}: choose more")

    def digest(self) -> str | None:
        """The sha256 of everything that determines the results, see `settings_digest`; None if that is unknown."""
        settings = {"window": self.window, "encoding": self.encoding, "seed": seed_text(self.seed)}
        version = library_versions()["motionveil"]
        if self.obfuscator is not None:
            as_record = getattr(self.obfuscator, "as_record", None)
            return as_record and settings_digest(settings, version, obfuscator=as_record())
        masks = [file_digest(Path(path)) for path in self.where.all_masks]
        if None in masks:
            return None
        return settings_digest(settings | recipe_of(self.preset, self.where, self.library), version, masks=masks)

    @cached_property
    def _method(self) -> dict[str, Any]:
        """Options of `obfuscate_video`, with networks that are loaded once for all jobs."""
        if self.obfuscator is not None:
            return {"obfuscator": self.obfuscator}
        networks = Networks(self.preset)
        return {"where": self.where, "networks": networks, "library": self.library, "seed": self.seed}

    def run(self, job: Job, on_progress: OnProgress | None = None) -> Result:
        """Run a job. Raises MotionveilError, see `obfuscate_video`."""
        if job.parts:
            return join_sections(job, self)
        with warnings.catch_warnings():
            if job.section is not None:  # its messages are issued when sections are joined
                warnings.simplefilter("ignore")
            return obfuscate_video(
                job.source, job.target, **self._method, window=self.window, encoding=job.encoding or self.encoding,
                overwrite=job.overwrite, preview=self.preview, record=self.record or job.section is not None,
                section=job.section, on_progress=on_progress,
            )  # fmt: skip

    def attempt(self, job: Job, on_progress: OnProgress | None = None) -> Outcome:
        """Run a job, and return its result or error. Interrupts propagate, even if a library wraps them."""
        try:
            return self.run(job, on_progress)
        except Exception as error:
            if interrupts.received:
                raise KeyboardInterrupt from error
            if isinstance(error, MotionveilError):
                return error
            reason = "not enough memory; try a smaller --size or fewer --jobs"
            if not isinstance(error, MemoryError):
                details = f"{type(error).__name__}: {' '.join(str(error).split()) or 'no details'}"
                reason = f"internal error ({details}); run it alone with -v and --section 0, and report it"
            return TemporaryError(f"{job.source}: {reason}")


def planned_sections(source: str | Path | int, settings: BatchSettings) -> Sequence[Section]:
    """The sections into which a source is divided, at multiples of `settings.section` seconds.

    Returns () if it is short, is not seekable, or cannot be split seamlessly.
    """
    coverage, where, length, path = settings.preset.coverage, settings.where, settings.section, file_of(source)
    if (
        length is None
        or settings.obfuscator is not None
        or settings.preview
        or (where.all_masks or where.keeps_people or where.leave_out or coverage.match_first)
        or max(coverage.hold, coverage.look_back, coverage.keyframe_seconds) > _MAX_CONTEXT
        or (path is None or not path.is_file() or path.stat().st_size < _MIN_BYTE_RATE * length)
    ):
        return ()
    try:
        with settings.window.open(path) as opened:
            info, seeks = opened.info, opened.seeks
    except MotionveilError:  # reading it will report why
        return ()
    if not seeks or info.duration is None or info.frame_rate < _MIN_FRAME_RATE:
        return ()
    first = floor(float(info.start) / length + _MIN_EDGE_LENGTH) + 1
    last = ceil(float(info.duration) / length - _MIN_EDGE_LENGTH)
    inner = [Fraction(length) * number for number in range(first, last)]
    if not inner:
        return ()
    seed = secrets.randbits(128) if settings.seed is None else settings.seed
    return [Section(start, end, length, seed) for start, end in zip([info.start, *inner], [*inner, None], strict=True)]


@dataclass
class Division:
    """A long file that is processed in sections, which are in a hidden folder beside its target."""

    job: Job
    parts: dict[Job, EncodedPart]  # the outputs of the sections, in order
    to_do: list[Job]  # the sections that are not complete
    lock: ExitStack  # prevents other runs from using the sections
    source_mark: str | None  # see `ledger.mark`
    is_open: bool = True

    def joining(self) -> Job:
        """The job that joins the sections."""
        return replace(self.job, parts=tuple(self.parts.values()))

    def close(self) -> None:
        """Keep complete sections for other runs. Later calls do nothing, because the folder may be in use there."""
        if self.is_open:
            self.is_open = False
            self.lock.close()
            if not any(part.path.exists() for part in self.parts.values()):
                remove(next(iter(self.parts)).target.parent)


def divide(job: Job, settings: BatchSettings, *, resume: bool) -> Division | None:
    """Divide a long file into sections. Returns None if it is short, or has to be processed in one piece.

    resume: keep sections that earlier runs completed, from the same file with the same settings. Raises OutputError if
    another run is writing the same file.
    """
    sections = planned_sections(job.source, settings)
    if not sections:
        return None
    # The name of the folder depends on the settings, and on the version of the file.
    key = f"{settings.digest()} {mark(job.source)} {settings.section}"
    folder = job.target.with_name(f".{job.target.name}{_FOLDER}{hashlib.sha256(key.encode()).hexdigest()[:8]}")
    try:
        checked_side_paths(job.target, [job.source], overwrite=job.overwrite, record=settings.record)
        encoding = encoding_of_parts(job.target, settings.encoding)
        if encoding is None:
            return None
        job.target.parent.mkdir(parents=True, exist_ok=True)
        remove_sections(job.target, but=folder if resume else None)
        folder.mkdir(mode=0o700, exist_ok=True)
    except (MotionveilError, OSError):  # processing it in one piece reports the error
        return None
    lock = ExitStack()
    try:
        lock.enter_context(_locked(folder))
    except OutputError as error:
        raise OutputError(
            f"{job.target} is being written by another run: wait for it, or choose another name"
        ) from error
    parts = {}
    for number, section in enumerate(sections):
        part = EncodedPart(folder / f"{number:05}.mp4", section.start - sections[0].start)
        parts[Job(job.source, part.path, overwrite=True, section=section, encoding=encoding)] = part
    return Division(job, parts, [each for each in parts if not each.target.exists()], lock, mark(job.source))


def _locked(folder: Path) -> AbstractContextManager[None]:
    """Lock a folder of sections. Raises OutputError if another run uses them."""
    return locked(folder / "sections", seconds=0)


def remove_sections(target: Path, *, but: Path | None = None) -> None:
    """Delete sections of a file that earlier runs left, except those in the folder `but`."""
    with suppress(OSError):
        for path in list(target.parent.iterdir()):
            if path.name.startswith(f".{target.name}{_FOLDER}") and path != but:
                with suppress(OutputError):  # another run uses them
                    with _locked(path):
                        pass
                    remove(path)


def join_sections(job: Job, settings: BatchSettings) -> Result:
    """Join the sections in `job.parts`, and add audio and tags if requested. For errors, see `obfuscate_video`."""
    began, notices, source, target = time.monotonic(), Notices(), job.source, job.target
    encoding = replace(settings.encoding, overwrite=settings.encoding.overwrite or job.overwrite)
    beside = checked_side_paths(target, [source], overwrite=encoding.overwrite, record=settings.record)
    records = [json.loads(read_small_text(part.path.with_name(f"{part.path.name}.json"))) for part in job.parts]
    doubts = tuple(
        Doubt(Fraction(doubt["time"]).limit_denominator(90_000), tuple(doubt["box"]))
        for each in records
        for doubt in each["doubts"]
    )
    num_frames, seconds = (sum(each[key] for each in records) for key in ("num_frames", "seconds"))
    with Transaction() as outputs:
        source_file = outputs.enter_context(SourceFile(source))
        info = outputs.enter_context(settings.window.open(source)).info
        audio_from = None if isinstance(source, int) else source
        writer = VideoWriter(target, info, encoding=encoding, audio_from=audio_from, parts=job.parts)
        finished = outputs.enter_context(writer).finish()
        notices.add(*dict.fromkeys(text for each in records for text in each["notices"]), *writer.notices)
        notices.add(*doubt_messages(source_name(source), doubts))
        if beside.record is not None:
            digest, changed = source_file.digest()
            notices.add(*filter(None, [changed]))
            first, seed = records[0], seed_text(settings.seed)
            manifest = make_record(
                source=source, digest=digest, target=target, output=finished, templates=first["templates"],
                settings=first["settings"] | {"window": settings.window, "encoding": encoding, "seed": seed},
                found=first["found"], num_frames=num_frames,
                seconds=round(seconds, 3), notices=notices, doubts=doubts, versions=first["versions"],
            )  # fmt: skip
            outputs.write(beside.record, manifest, overwrite=encoding.overwrite)
        outputs.add(target, writer.commit)
        outputs.commit()
    seconds += time.monotonic() - began
    return Result(target, info, num_frames, seconds, tuple(notices), record=beside.record, doubts=doubts)
