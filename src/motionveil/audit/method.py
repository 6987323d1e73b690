"""The method that made an output, for attackers who know it."""

from __future__ import annotations

import json
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field, replace
from fractions import Fraction
from functools import lru_cache, partial
from pathlib import Path
from typing import Any, Self

from .._core.atomic_files import read_small_text
from .._core.errors import OptionError
from .._core.types import Clip
from ..obfuscation.methods import build_obfuscator
from ..obfuscation.networks import Networks
from ..obfuscation.obfuscators import Selective
from ..obfuscation.presets import Preset
from ..obfuscation.tables import make_filler
from ..outputs.output_paths import side_paths
from ..outputs.run_manifest import file_digest
from ..pipeline.analysis import analyse
from ..pipeline.runner import Window, first_frames
from ..rendering.selection import Where
from ..scene.scene import Doubt
from ..selective.templates import TemplateLibrary, default_library

Remake = Callable[[int], Selective]  # recreates the method of an output with this seed


@dataclass(frozen=True)
class KnownMethod:
    """How an output was made: settings, regions, and the part of the original."""

    preset: Preset
    where: Where
    window: Window = field(default_factory=Window)
    seeded: bool = False  # whether the noise used a fixed seed, which an attacker may know
    is_from_manifest: bool = False  # run manifests omit directories from paths
    doubts: tuple[Doubt, ...] = ()  # moments at which the method may have missed somebody
    library: TemplateLibrary | None = None  # the templates of `where`; None for those of `default_library`

    @classmethod
    def of(cls, output: str | Path) -> Self | None:
        """Read the run manifest beside an output. None if there is none, it is invalid, or it belongs to another file.

        Manifests are not trusted: they cannot refer to files elsewhere, and invalid ones are ignored.
        """
        path = side_paths(output, preview=False, record=True).record
        try:
            record = json.loads(read_small_text(Path(str(path))))
            if record["output"]["sha256"] != file_digest(Path(output)):
                return None
            settings = record["settings"]
            preset = Preset.from_record(settings["method"]["preset"])
            where = Where.from_record(settings["method"]["where"])
            options = (preset.feature_options, preset.still_options, preset.flow_options, preset.filler_options)
            weights = [chosen["weights"] for chosen in options if chosen.get("weights") is not None]
            if any(Path(name).name != name or "://" in name for name in map(str, [*weights, *where.all_masks])):
                return None
            window, size = settings["window"], settings["window"]["size"]
            start, end = (None if window[key] is None else float(window[key]) for key in ("start", "end"))
            rate = Fraction(window["image_rate"]).limit_denominator(100_000)
            part = Window(start, end, tuple(size) if isinstance(size, list) else size, rate)
            doubts = tuple(
                Doubt(float(each["time"]), (*map(int, each["box"]),))  # type: ignore[arg-type]
                for each in list(record.get("doubts", ()))[:1000]
                if len(each["box"]) == 4
            )
            seeded = str(settings["seed"]).startswith("given")
            method = cls(preset, where, part, seeded, is_from_manifest=True, doubts=doubts)
            # These raise errors for fillers and templates that cannot be recreated.
            make_filler(preset.filler, **{k: v for k, v in preset.filler_options.items() if v != "video"})
            _ = method.attributes
        except Exception:
            return None
        return method

    @property
    def attributes(self) -> frozenset[str]:
        """Names of the templates to hide."""
        library = self.library or default_library()
        return frozenset(library.names(self.where.hide) if self.where.needs_templates else ())

    @property
    def spares(self) -> bool:
        """Whether some matches were left visible on purpose. The audit cannot tell those from misses."""
        where = self.where
        exceptions = (where.only_in, where.except_areas, where.except_masks, where.leave_out)
        return where.inverse or where.keeps_people or any(exceptions)

    def remake(self, original: str | Path) -> Remake:
        """Recreate the method for this original. Returns a function of the seed.

        Raises:
            MotionveilError: If that is not possible.
        """
        if self.is_from_manifest and self.where.all_masks:
            raise OptionError("the manifest of the output does not contain its masks")
        with self.window.open(original) as reader:
            info = reader.info
        frames = lru_cache(partial(first_frames, original, self.window))
        networks, where, scene = Networks(self.preset), self.where, None
        if where.keep_people or where.only_people:  # otherwise, only the first seconds are analysed
            scene = analyse(original, where=where, library=self.library, networks=networks, window=self.window)
        options: dict[str, Any] = {"library": self.library, "frames": frames, "is_whole": self.window.end is None}
        return lambda seed: build_obfuscator(
            where=where, scene=scene, networks=networks, info=info, seed=seed, **options
        )

    def for_other_videos(self) -> KnownMethod:
        """A copy for other videos, without areas, masks and people of this one."""
        old = self.where
        where = Where(hide=old.hide or ("person",), whole_frame=old.whole_frame, strength=old.strength)
        return replace(self, where=where, window=Window(size=self.window.size, image_rate=self.window.image_rate))


def clips_of(source: str | Path, window: Window) -> Iterator[Clip]:
    """Read the clips of a source from its start."""
    with window.open(source) as reader:
        yield from reader
