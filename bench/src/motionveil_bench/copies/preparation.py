"""Creates obfuscated copies of a dataset's sources, cached by a hash of their inputs and settings."""

import hashlib
import json
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from motionveil import Clip, Encoding, TemplateLibrary, obfuscate_video, open_source
from motionveil.rendering.compositor import Obfuscator

from ..datasets import base_name
from ..datasets.sources import files_of, is_pattern, is_photograph, is_there
from ..files import sha256_of, write_file
from ..learned import LearnedObfuscator, load_learned
from ..records import hash_of, lock_of
from .libraries import Libraries, read_library, spread
from .measuring import dataset_statistics
from .obfuscations import PUBLISHED_ON, Obfuscation, get_obfuscation
from .remembering import RememberingNetworks
from .selections import External, counterpart

# Increase this if the same settings would produce other images, for instance with a new encoder. Older copies are then
# replaced.
VERSION = 42


class Digests:
    """sha256 of files, cached in the file `memory` by path, size and modification time."""

    def __init__(self, memory: Path) -> None:
        self._memory = memory
        self._known: dict[str, str] = {}
        with suppress(OSError, ValueError):  # missing or damaged: computed again
            self._known = json.loads(memory.read_text(encoding="utf-8"))
        self._num_saved = len(self._known)

    def __call__(self, files: Iterable[Path], *, named: bool = True) -> str:
        """Return one digest (hexadecimal) of the contents of files in this order, and of their names if `named`."""
        whole = hashlib.sha256()
        for file in files:
            status = file.stat()
            key = f"{file.resolve()} {status.st_size} {status.st_mtime_ns}"
            if key not in self._known:
                self._known[key] = sha256_of(file) or ""
            whole.update(f"{file.name if named else ''} {self._known[key]}\n".encode())
        return whole.hexdigest()

    def save(self) -> None:
        """Write new digests to the file."""
        if len(self._known) > self._num_saved:
            write_file(self._memory, json.dumps(self._known).encode())
            self._num_saved = len(self._known)


@dataclass(frozen=True)
class LearnedObfuscation:
    """A learned obfuscator of an experiment. record: everything that its training depends on. checkpoint: its file."""

    record: Mapping[str, Any]
    checkpoint: Path

    def as_record(self) -> dict[str, Any]:
        """Return everything that determines its output, known before the training."""
        return dict(self.record)

    @property
    def checkpoint_digests(self) -> tuple[str, ...]:
        """The digest of its file, which changes if it is trained again; empty before the training."""
        digest = sha256_of(self.checkpoint)
        return (digest,) if digest else ()


def _clips_of(source: Path) -> Iterator[Clip]:
    with open_source(source) as reader:
        yield from reader


Made = Obfuscation | LearnedObfuscation | External


class Preparation:
    """Provides the sources of a dataset, original or obfuscated. Several processes may share a cache.

    Args:
        root: Folder of the originals.
        work: Folder of the cache.
        dataset: Name of the dataset.
        substitutes: See `Obfuscation.with_substitutes`.
        own: Obfuscations of the experiment by name.
        library: Templates, see `read_library`.

    Attributes:
        sources: Where to look for templates that an extractor lacks; if empty, in each source separately.
    """

    def __init__(
        self,
        root: Path,
        work: Path,
        *,
        dataset: str = "",
        substitutes: Mapping[str, str] | None = None,
        own: Mapping[str, Made] | None = None,
        library: TemplateLibrary | None = None,
    ) -> None:
        self.root = root
        self.cache = work / "obfuscated"
        self.dataset = dataset
        self.substitutes = dict(substitutes or {})
        self.digests = Digests(work / "digests.json")
        self.own = dict(own or {})
        self.libraries = Libraries(library or read_library(), work / "templates")
        self.sources: Sequence[str] = ()
        self._networks: dict[str, RememberingNetworks | LearnedObfuscator] = {}
        self._digests: dict[str, str] = {}
        self._inputs: dict[str, dict[str, str]] = {}
        self._statistics: dict[tuple[str, ...], str] = {}

    def __getstate__(self) -> dict[str, Any]:
        """Leave out networks, which cannot be sent to loader processes, and are not needed there."""
        return {**self.__dict__, "_networks": {}}

    def obfuscation(self, obfuscator: str) -> Made | None:
        """Return the obfuscation of this name for this dataset; None for `original`."""
        if own := self.own.get(obfuscator):
            return own.with_substitutes(self.substitutes) if isinstance(own, Obfuscation) else own
        statistics = self._measure_colours() if base_name(self.dataset) in PUBLISHED_ON and self.sources else ""
        return get_obfuscation(
            obfuscator, self.substitutes, dataset=self.dataset, statistics=statistics, library=self.libraries.own
        )

    def _measure_colours(self) -> str:
        """Return the colours of some of the dataset's videos."""
        measured = spread(self.sources)
        if measured not in self._statistics:
            videos = [self.root / source for source in measured if is_there(self.root, source)]
            self._statistics[measured] = dataset_statistics(videos) if videos else ""
        return self._statistics[measured]

    def substitutes_of(self, obfuscator: str) -> dict[str, str]:
        """Return the substitute networks that this obfuscator uses."""
        wanted = self.own.get(obfuscator) or get_obfuscation(obfuscator, library=self.libraries.own)
        used = (wanted.preset.features, wanted.preset.flow) if isinstance(wanted, Obfuscation) else ()
        return {name: other for name, other in self.substitutes.items() if name in used}

    def is_ready(self, source: str, obfuscator: str) -> bool:
        """Whether the copy exists or is not needed. Raises InputError if external files are missing."""
        found = self.obfuscation(obfuscator)
        return found is None or self.place(source, obfuscator).exists() or isinstance(found, External)

    def place(self, source: str, obfuscator: str) -> Path:
        """Return the path of a source or of its copy, existing or not. Raises InputError if the source is missing."""
        path = self.root / source
        obfuscation = self.obfuscation(obfuscator)
        if obfuscation is None:
            files_of(path)
            return path
        if isinstance(obfuscation, External):
            return counterpart(Path(obfuscation.folder), source)
        trained = obfuscation.checkpoint_digests if isinstance(obfuscation, LearnedObfuscation) else ()
        inputs = [*trained, *self.inputs_of(obfuscation, source).values()]
        key = hash_of([VERSION, self.digest(source), obfuscation.as_record(), *inputs])
        if is_pattern(path):  # colour frames in a folder with others
            return self.cache / obfuscator / f"{path.parent.name}-{key}.mp4"
        suffix = ".png" if is_photograph(path) else ".mp4"
        return self.cache / obfuscator / f"{path.stem}-{key}{suffix}"

    def prepare(self, source: str, obfuscator: str) -> Path:
        """Return the path of a source under this obfuscator. The copy is created if it is missing."""
        place = self.place(source, obfuscator)
        if not self.is_ready(source, obfuscator):
            with lock_of(place):
                if not place.exists():  # another process may have created it meanwhile
                    found = self.obfuscation(obfuscator)
                    of = found.of if isinstance(found, Obfuscation) else ""
                    given = self.prepare(source, of) if of else self.root / source
                    obfuscate_video(
                        given, place, obfuscator=self.method(obfuscator, source), encoding=Encoding(repeatable=True)
                    )
        return place

    def networks(self, obfuscator: str) -> Any:
        """Return the networks of an obfuscator, or a learned obfuscator. Raises WeightsError if weights are missing."""
        found, key = self.obfuscation(obfuscator), self.networks_key(obfuscator)
        if key not in self._networks:
            assert isinstance(found, Obfuscation | LearnedObfuscation)
            made = found.networks() if isinstance(found, Obfuscation) else load_learned(found.checkpoint)
            self._networks = {key: made}  # only one, to save memory
        return self._networks[key]

    def release(self) -> None:
        """Free the memory of networks. They are loaded again if needed."""
        self._networks = {}

    def networks_key(self, obfuscator: str) -> str:
        """Return a key that is equal for obfuscators that share their networks."""
        found = self.obfuscation(obfuscator)
        return found.networks_key if isinstance(found, Obfuscation) else obfuscator

    def method(self, obfuscator: str, source: str) -> Obfuscator:
        """Return the method for one source. Raises the errors of `Obfuscation.make`."""
        found, networks, library = self.obfuscation(obfuscator), self.networks(obfuscator), self.libraries.own
        if not isinstance(found, Obfuscation):
            return networks
        networks.about(source)
        if searched := self._template_sources(found, source):
            videos = [self.root / each for each in searched]
            library = self.libraries.found(networks.extractor, videos, [self.digest(each) for each in searched])
        masks = [counterpart(Path(folder), source) for folder in found.where.masks]
        given = self.prepare(source, found.of) if found.of else self.root / source
        scene = networks.scene(given, found.where, found.preset, library) if found.needs_scene else None
        return found.make(networks, library, masks, scene, lambda: _clips_of(given))

    def inputs_of(self, obfuscation: Made, source: str = "") -> dict[str, str]:
        """Return hashes of what determines copies in addition to the settings: templates that are not built in, masks,
        copies made by other programs.

        source: one source; empty for all. Raises InputError if files are missing.
        """
        folders = [obfuscation.folder] if isinstance(obfuscation, External) else []
        if isinstance(obfuscation, Obfuscation):
            folders = [str(folder) for folder in obfuscation.where.masks]
        key = hash_of([obfuscation.as_record(), folders, source, *self.sources])
        if key in self._inputs:
            return self._inputs[key]
        found: dict[str, str] = {}
        if folders:
            kind = "copies" if isinstance(obfuscation, External) else "masks"
            sources = [source] if source else self.sources
            files = [counterpart(Path(folder), each) for each in sources for folder in folders]
            found[kind] = hash_of([self._digest(file) for file in files])
        if isinstance(obfuscation, Obfuscation):
            if obfuscation.of and (base := self.obfuscation(obfuscation.of)):
                found["of"] = hash_of([base.as_record(), *self.inputs_of(base, source).values()])
            if weights := obfuscation.weights_files():
                found["weights"] = hash_of([sha256_of(file) for file in weights])
            if obfuscation.detects:
                custom = self.libraries.custom(obfuscation.where.hide)
                contents = [self.digest(each) for each in self._template_sources(obfuscation, source)]
                if custom or contents:
                    found["templates"] = hash_of([custom, contents])
        self._inputs[key] = found
        return found

    def _template_sources(self, obfuscation: Obfuscation, source: str) -> tuple[str, ...]:
        """Return the sources in which templates are searched; empty if none are needed."""
        if not self.libraries.needs_search(obfuscation.where.hide, obfuscation.preset.features):
            return ()
        return spread(self.sources) or ((source,) if source else ())

    def check(self, obfuscator: str) -> None:
        """Load the networks of an obfuscator. Raises WeightsError if weights are missing, InputError if masks are."""
        found = self.obfuscation(obfuscator)
        if found is not None:
            self.inputs_of(found)
        if isinstance(found, Obfuscation) and found.of:
            self.check(found.of)
        if isinstance(found, Obfuscation) and found.detects:
            networks = self.networks(obfuscator)
            _ = networks.extractor, networks.flow

    def digest(self, source: str) -> str:
        """Return the sha256 of a file, or of the names and contents of the frames of a folder or pattern."""
        if source not in self._digests:
            self._digests[source] = self._digest(self.root / source)
        return self._digests[source]

    def _digest(self, path: Path) -> str:
        files = files_of(path)
        return self.digests(files, named=files != [path])
