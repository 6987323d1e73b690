"""Run manifests, which describe how an output was made, without anything that would help to reverse it."""

import hashlib
import json
import platform
from collections.abc import Mapping, Sequence
from dataclasses import fields, is_dataclass
from datetime import UTC, datetime
from fractions import Fraction
from importlib.metadata import version
from pathlib import Path
from typing import Any, NamedTuple

from .._core.atomic_files import read_small_text
from .._core.errors import InputError
from ..video import CONTAINERS, IMAGE_SUFFIXES, Target, source_name


class SidePaths(NamedTuple):
    """The files beside an output."""

    preview: Path
    sheet: Path
    manifest: Path

    @classmethod
    def of(cls, target: str | Path) -> SidePaths:
        """Those of an output."""
        path = Target.parse(target).path
        kind = path.suffix.lower()
        suffix = ".png" if kind in IMAGE_SUFFIXES else path.suffix if kind in CONTAINERS and kind != ".gif" else ".mp4"
        return cls(
            *map(path.with_name, (f"{path.stem}.preview{suffix}", f"{path.stem}.sheet.png", f"{path.name}.json"))
        )


def library_versions() -> dict[str, str]:
    """Versions of motionveil, Python and the libraries that determine results."""
    names = ("motionveil", "av", "numpy", "opencv-python-headless", "openvino")
    return {"python": platform.python_version(), **{name: version(name) for name in names}}


def file_digest(path: Path | None) -> str | None:
    """The sha256 of a file in hexadecimal; None if the path is not a file."""
    if path is None or not path.is_file():
        return None
    with path.open("rb") as file:
        return hashlib.file_digest(file, "sha256").hexdigest()


def plain(value: Any) -> Any:
    """A value as JSON-serialisable data: without seeds, the folders of files, and the contents of other objects."""
    if hasattr(value, "as_record"):
        return plain(value.as_record())
    if is_dataclass(value):
        names = (each.name for each in fields(value) if each.repr and each.name != "overwrite")
        return {"kind": type(value).__name__, **{name: plain(getattr(value, name)) for name in names}}
    if isinstance(value, Mapping):
        return {str(key): plain(item) for key, item in value.items()}
    if isinstance(value, str | Path):
        return Path(value).name if isinstance(value, Path) or Path(value).is_absolute() else value
    if isinstance(value, Sequence):
        return [plain(item) for item in value]
    if value is None or isinstance(value, int | float | Fraction):
        return float(value) if isinstance(value, Fraction) else value
    return getattr(value, "fingerprint", type(value).__name__)


def make_manifest(source: str | Path | int, digest: str | None, target: Path, output: Path, **more: Any) -> bytes:
    """A manifest as JSON, with further entries. digest: of the source. output: where the target is at present."""
    record = {
        "created": datetime.now(UTC).isoformat(timespec="seconds"),
        "source": {"name": source_name(source), "sha256": digest},
        "output": {"name": target.name, "sha256": file_digest(output)},
        **plain(more),
        "versions": library_versions(),
    }
    return (json.dumps(record, indent=2, ensure_ascii=False) + "\n").encode("utf-8", "backslashreplace")


def recorded_digests(target: Path) -> tuple[str | None, str | None, str | None]:
    """The sha256 of settings, source and output in the manifest of an output; None if unknown."""
    try:
        record = json.loads(read_small_text(SidePaths.of(target).manifest))
        return record["settings_sha256"], record["source"]["sha256"], record["output"]["sha256"]
    except InputError, ValueError, KeyError, TypeError, RecursionError:
        return None, None, None
