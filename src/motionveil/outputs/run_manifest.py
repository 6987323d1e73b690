"""Run manifests, which describe how an output was made, without anything that would help to reverse it."""

import hashlib
import json
import platform
from collections.abc import Mapping, Sequence
from dataclasses import asdict, is_dataclass
from datetime import UTC, datetime
from fractions import Fraction
from importlib.metadata import PackageNotFoundError, version
from pathlib import Path
from typing import Any

import numpy as np

from .._core.atomic_files import read_small_text
from .._core.errors import InputError
from ..obfuscation.obfuscators import Obfuscator, Selective
from ..obfuscation.presets import Preset
from ..rendering.selection import Where
from ..selective.templates import TemplateLibrary, default_library
from ..video import file_of, source_name
from .output_paths import side_paths


def library_versions() -> dict[str, str]:
    """Versions of motionveil, Python and the libraries that determine results."""
    found = {"python": platform.python_version()}
    for name in ("motionveil", "av", "numpy", "opencv-python-headless", "openvino", "torch"):
        try:
            found[name] = version(name)
        except PackageNotFoundError:
            found[name] = "not installed"
    return found


def file_digest(path: Path) -> str | None:
    """The sha256 of a file in hexadecimal; None if the path is not a file."""
    if not path.is_file():
        return None
    with path.open("rb") as file:
        return hashlib.file_digest(file, "sha256").hexdigest()


def source_digest(source: str | Path | int) -> str | None:
    """The sha256 of a source; None if it is not a file (folders, cameras, streams)."""
    path = file_of(source)
    return None if path is None else file_digest(path)


def plain(value: Any) -> Any:
    """Convert a value to JSON-serialisable types: settings to dictionaries, fractions to numbers, paths to text."""
    if is_dataclass(value) and not isinstance(value, type):
        return plain(asdict(value))
    if isinstance(value, Mapping):
        return {str(key): plain(item) for key, item in value.items()}
    if isinstance(value, Sequence) and not isinstance(value, str):
        return [plain(item) for item in value]
    if isinstance(value, Fraction):
        return float(value)
    return str(value) if isinstance(value, Path) else value


def recipe_of(preset: Preset, where: Where, library: TemplateLibrary | None = None) -> dict[str, Any]:
    """The part of a manifest that is needed to recreate a selective method, and to compare it with another one.

    library: the templates of `where`; None for those of `default_library`.
    """
    digest = hashlib.sha256()
    if where.needs_templates:
        library = library or default_library()
        names = set(library.names(where.hide))
        for template in library:
            if template.name in names:
                digest.update(f"{template.name} {template.fingerprint} {template.span} ".encode())
                digest.update(np.ascontiguousarray(template.vector, "<f4").tobytes())
    return {
        "preset": preset.name,
        "method": {"preset": preset.as_record(), "where": where.as_record()},
        "templates_sha256": digest.hexdigest(),
    }


def seed_text(seed: int | None) -> str:
    """The description of the seed in a manifest, which never contains the seed itself."""
    return "drawn by the system, not kept" if seed is None else "given by the user, not kept"


def settings_of(method: Obfuscator, window: Any, encoding: Any) -> dict[str, Any]:
    """Describe a method, window and encoding for a manifest."""
    if not isinstance(method, Selective):
        description = method.as_record() if hasattr(method, "as_record") else repr(method)
        return {"obfuscator": description, "window": window, "encoding": encoding}
    templated = getattr(method.region, "saliency", None) or method.region
    return {
        "preset": None,
        "region": repr(method.region),
        "coverage": getattr(templated, "coverage", None),
        "extractor": repr(getattr(templated, "extractor", None)),
        "flow": repr(method.flow),
        "filler": repr(method.filler),
        "window": window,
        "encoding": encoding,
        "seed": seed_text(getattr(method.filler, "seed", None)),
    }


def make_record(*, source: str | Path | int, digest: str | None, target: Path, output: Path, **more: Any) -> bytes:
    """Create a run manifest as JSON, with further entries, such as `settings`, see `settings_of`.

    It never includes directory names, URL passwords, query strings, or the seed. Names that are not valid Unicode
    are escaped.

    digest: sha256 of the source, see `SourceFile`. target: the final path. output: the current, temporary path.
    """
    record = {
        "created": datetime.now(UTC).isoformat(timespec="seconds"),
        "source": {"name": source_name(source), "sha256": digest},
        "output": {"name": target.name, "sha256": file_digest(output)},
        **plain(more),
        "versions": library_versions(),
    }
    return (json.dumps(record, indent=2, ensure_ascii=False) + "\n").encode("utf-8", "backslashreplace")


def settings_digest(
    settings: Mapping[str, Any], version: str, *, masks: Sequence[str | None] = (), obfuscator: object = None
) -> str:
    """The sha256 of everything that determines a result, except for the source and the seed.

    Args:
        settings: The settings of a manifest: `recipe_of`, window, encoding, and whether there is a seed.
        version: The motionveil version.
        masks: The sha256 of each mask file, which manifests do not contain.
        obfuscator: The record of a learned method.
    """
    names = ("preset", "method", "templates_sha256", "window", "encoding", "seed")
    described = plain({name: settings.get(name) for name in names})
    described["encoding"].pop("overwrite")
    everything = [described, version, plain(masks), plain(obfuscator)]
    return hashlib.sha256(json.dumps(everything, sort_keys=True).encode()).hexdigest()


def recorded_digests(target: Path) -> tuple[str | None, str | None, str | None]:
    """Read the sha256 of settings (see `settings_digest`), source and output from a manifest; None if unknown."""
    path = side_paths(target, preview=False, record=True).record
    try:
        record = json.loads(read_small_text(path)) if path is not None else {}
        settings = settings_digest(record["settings"], record["versions"]["motionveil"])
        return settings, record["source"]["sha256"], record["output"]["sha256"]
    except (InputError, ValueError, KeyError, TypeError, AttributeError, RecursionError):
        return None, None, None
