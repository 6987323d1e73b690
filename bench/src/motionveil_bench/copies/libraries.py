"""The templates of a dataset: built-in ones, those of a file, and those found in its videos."""

import logging
from collections.abc import Sequence
from dataclasses import dataclass, field
from functools import lru_cache
from pathlib import Path

from motionveil import OptionError, TemplateLibrary, Window
from motionveil._core.errors import TemplateError
from motionveil.networks.features import FeatureExtractor, PartsEncoder
from motionveil.selective.templates import built_in_library

from ..arrays import UInt8Array
from ..first_frames import first_frames
from ..records import hash_of, lock_of
from .template_transfer import find_templates

_VERSION = 1  # bump this if the same videos would yield different templates
_log = logging.getLogger("motionveil.bench")
_built_in = lru_cache(1)(built_in_library)  # called for every video


def read_library(file: str | Path | None = None) -> TemplateLibrary:
    """Return the built-in templates, overridden by name with those in a file."""
    return built_in_library().with_templates(TemplateLibrary.load(file) if file else ())


def check_hidden(names: Sequence[str], library: TemplateLibrary) -> None:
    """Raise OptionError for names that are neither a template nor a group of this library."""
    try:
        library.names(names)
    except TemplateError as error:
        raise OptionError(
            f"{error}; a library that holds it is named by templates = FILE in the experiment, or by --templates FILE"
        ) from error


def spread(sources: Sequence[str], most: int = 24) -> tuple[str, ...]:
    """Return at most `most` of the sources, evenly spaced."""
    count = min(most, len(sources))
    return tuple(sources[round(place * (len(sources) - 1) / max(1, count - 1))] for place in range(count))


def with_found(library: TemplateLibrary, extractor: FeatureExtractor, frames: Sequence[UInt8Array]) -> TemplateLibrary:
    """Add the templates an extractor lacks, for parts that the embedded encoder finds in the frames.

    frames: (H, W, 3) uint8 RGB, of any sizes.
    """
    finder = PartsEncoder(short_side=768, levels=3)
    there = library.made_with(extractor.fingerprint)
    absent = [template for template in library.made_with(finder.fingerprint) if template.name not in there]
    found = find_templates(absent, frames, finder, extractor) if absent else []
    return library.with_templates(found)


@dataclass
class Libraries:
    """The templates of one dataset, shared by all of its videos."""

    own: TemplateLibrary  # see `read_library`
    folder: Path  # where found templates are cached, for all processes
    _ready: dict[str, TemplateLibrary] = field(default_factory=dict)

    def custom(self, hide: Sequence[str]) -> list[list[str]]:
        """Return name, extractor and digest of those templates that are not built in, for hashes."""
        if not hide:
            return []
        built_in = {(t.name, t.fingerprint): t.vector.tobytes() for t in _built_in()}
        names = self.own.names(hide)
        return sorted(
            [t.name, t.fingerprint, hash_of(t.vector.tobytes().hex())]
            for t in self.own
            if t.name in names and built_in.get((t.name, t.fingerprint)) != t.vector.tobytes()
        )

    def needs_search(self, hide: Sequence[str], features: str) -> bool:
        """Whether templates of these names must be found in videos, because these features have none."""
        if features == "parts" or not hide:
            return False
        built_in = {template.fingerprint for template in _built_in()}
        given = {template.name for template in self.own if template.fingerprint not in built_in}
        return not given.issuperset(self.own.names(hide))

    def found(self, extractor: FeatureExtractor, videos: Sequence[Path], contents: Sequence[str]) -> TemplateLibrary:
        """Return the library plus templates found in the videos. The search is cached.

        contents: digests of the videos.
        """
        key = hash_of([_VERSION, extractor.fingerprint, *contents, *self.custom(["all"])])
        if key not in self._ready:
            path = self.folder / f"{key}.safetensors"
            with lock_of(path):
                if not path.exists():
                    self._find(extractor, videos).save(path)
            self._ready[key] = self.own.with_templates(TemplateLibrary.load(path))
        return self._ready[key]

    def _find(self, extractor: FeatureExtractor, videos: Sequence[Path]) -> TemplateLibrary:
        _log.info("looking for templates in %d videos; the result is kept", len(videos))
        frames: list[UInt8Array] = []
        for video in videos:  # spread over the beginning, since the first frames may be empty
            found = first_frames(video, Window(), seconds=20.0, count=4)
            frames += () if found is None else tuple(found)
        library = with_found(self.own, extractor, frames).made_with(extractor.fingerprint)
        if missing := [name for name in _built_in().names("all") if name not in library]:
            _log.warning("%s: found in none of %d videos, so that nothing hides it", ", ".join(missing), len(videos))
        return library
