"""Jobs of a batch: the obfuscation of one file each."""

from __future__ import annotations

from dataclasses import dataclass, field
from functools import cached_property
from pathlib import Path
from typing import Any

from .._core.concurrency import interrupts
from .._core.errors import MotionveilError
from ..obfuscation.methods import where_of
from ..obfuscation.networks import Networks
from ..obfuscation.obfuscators import Obfuscator
from ..obfuscation.presets import Preset, get_preset
from ..outputs.run_manifest import (
    file_digest,
    library_versions,
    recipe_of,
    seed_text,
    settings_digest,
)
from ..rendering.selection import Where
from ..selective.templates import TemplateLibrary
from ..video import Encoding
from .obfuscation import Result, obfuscate_video
from .runner import OnProgress, Window


@dataclass(frozen=True)
class Job:
    """A file to obfuscate."""

    source: str | Path | int
    target: Path
    overwrite: bool = False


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
    scene: Path | None = None  # for a batch of one file

    def digest(self) -> str | None:
        """The sha256 of everything that determines the results, see `settings_digest`; None if that is unknown."""
        settings = {"window": self.window, "encoding": self.encoding, "seed": seed_text(self.seed)}
        version = library_versions()["motionveil"]
        if self.obfuscator is not None:
            as_record = getattr(self.obfuscator, "as_record", None)
            return as_record and settings_digest(settings, version, obfuscator=as_record())
        masks = [file_digest(Path(path)) for path in (*self.where.all_masks, *filter(None, [self.scene]))]
        if None in masks:
            return None
        return settings_digest(settings | recipe_of(self.preset, self.where, self.library), version, masks=masks)

    @cached_property
    def _method(self) -> dict[str, Any]:
        """Options of `obfuscate_video`, with networks that are loaded once for all jobs."""
        if self.obfuscator is not None:
            return {"obfuscator": self.obfuscator}
        networks = Networks(self.preset)
        return {
            "where": self.where,
            "networks": networks,
            "library": self.library,
            "seed": self.seed,
            "scene": self.scene,
        }

    def run(self, job: Job, on_progress: OnProgress | None = None) -> Result:
        """Run a job. Raises MotionveilError, see `obfuscate_video`."""
        options = {"window": self.window, "encoding": self.encoding, "preview": self.preview, "record": self.record}
        return obfuscate_video(
            job.source, job.target, **(self._method | options), overwrite=job.overwrite, on_progress=on_progress
        )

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
                reason = f"internal error ({details}); run it alone with -v, and report it"
            return TemporaryError(f"{job.source}: {reason}")
