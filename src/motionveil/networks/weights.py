"""Weights of optional networks, which are not part of the package: table, verification, download and import."""

import hashlib
import json
import os
import re
import shutil
import tomllib
import zipfile
import zlib
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass
from functools import lru_cache
from pathlib import Path
from typing import Any, NamedTuple

import platformdirs

from .._core.atomic_files import PendingFile, move_into_place, temporary_path
from .._core.errors import OutputError, WeightsError

ASSETS = Path(__file__).resolve().parents[1] / "assets"  # the embedded networks
LOCK = "weights.lock.json"  # file beside the weights, for digests that are not published
OnProgress = Callable[[int, int | None], None]
_BLOCK = 1 << 20


@dataclass(frozen=True)
class Weights:
    """Published network weights.

    Attributes:
        name: The name used on the command line.
        network: The architecture.
        description: How they were trained.
        url: Where their authors publish them.
        file: File name in a weights folder.
        licence: SPDX identifier of the licence of the weights.
        data: Training data, with its terms if narrower than the licence.
        source: The paper.
        size: Bytes; exact if the sha256 is known, otherwise within 2 %; 0 if unknown.
        sha256: 64 hexadecimal digits; None if not published.
        member: Path inside the ZIP archive at the URL; None if the URL is the file itself.
    """

    name: str
    network: str
    description: str
    url: str
    file: str
    licence: str
    source: str
    data: str
    size: int
    sha256: str | None = None
    member: str | None = None

    @property
    def megabytes(self) -> str:
        """The size in megabytes, formatted."""
        return f"{self.size / 1e6:.{0 if self.size > 1e6 else 1}f} MB" if self.size else "? MB"

    @property
    def digits(self) -> str:
        """The first digits of the sha256, which torchvision writes into file names; empty if there are none."""
        found = re.search(r"-([0-9a-f]{8})\.pth$", self.file)
        return found[1] if found else ""


def _read_table(path: Path) -> Iterator[Weights]:
    for group in tomllib.loads(path.read_text("utf-8"))["published"]:
        for file in group.pop("files"):
            entry = {"network": file["name"], "size": 0, **group, **file}
            for key in {"url", "member"} & entry.keys():
                entry[key] = entry[key].format(stem=Path(file["file"]).stem, **file)
            yield Weights(**entry)


WEIGHTS: Mapping[str, Weights] = {weights.name: weights for weights in _read_table(ASSETS / "weights.toml")}
"""Weights by name. None are part of the package, and none are downloaded without being requested."""


def get_weights(name: str) -> Weights:
    """The weights with this name. Raises WeightsError if there are none."""
    if name not in WEIGHTS:
        raise WeightsError(f"unknown weights {name!r}; choose from {', '.join(WEIGHTS)}")
    return WEIGHTS[name]


def weights_folders() -> tuple[Path, ...]:
    """The folders that are searched for weights, in order. New files are stored in the first.

    These are MOTIONVEIL_WEIGHTS, if it is set, and a folder in the user's data directory.
    """
    own = Path(platformdirs.user_data_dir("motionveil")) / "weights"
    chosen = os.environ.get("MOTIONVEIL_WEIGHTS")
    return (Path(chosen), own) if chosen else (own,)


def locate(weights: Weights) -> Path | None:
    """The path of installed weights, unverified; None if they are not installed."""
    candidates = (folder / weights.file for folder in weights_folders())
    return next((path for path in candidates if path.is_file()), None)


def find_weights(name: str, path: str | Path | None = None) -> Path:
    """Locate and verify weights. Never uses the network.

    A file under its published name must have the published digest, or the recorded one if none is published; a file
    under another name is accepted as it is.

    Args:
        name: A name in `WEIGHTS`.
        path: A file to use instead of searching `weights_folders`.

    Returns:
        The path of the file.

    Raises:
        WeightsError: If the name is unknown, the file is missing, or verification fails.
    """
    weights = get_weights(name)
    found = locate(weights) if path is None else Path(path)
    if found is None:
        part = f", as {weights.member}" if weights.member else ""
        raise WeightsError(
            f"the weights {name} are not installed: {weights.file} is missing in {weights_folders()[0]}; download it "
            f"with: motionveil weights fetch {name} (published at {weights.url}{part})"
        )
    if not found.is_file():
        raise WeightsError(f"{path} does not exist; check the path, or omit it to search for {name}")
    if found.name == weights.file:
        verify_weights(weights, found)
    return found


# Verification


class Digest(NamedTuple):
    """The sha256 of a file, 64 hexadecimal digits, and its size in bytes."""

    sha256: str
    size: int


def _digest_of(path: Path) -> Digest:
    """The digest of a file, cached until the file changes."""
    state = path.stat()
    return _digest(path.resolve(), state.st_size, state.st_mtime_ns, state.st_ino)


@lru_cache(maxsize=32)
def _digest(path: Path, size: int, *_: int) -> Digest:
    with path.open("rb") as file:
        return Digest(hashlib.file_digest(file, "sha256").hexdigest(), size)


def weights_sha256(path: str | Path) -> str:
    """sha256 of a weights file in hexadecimal, for fingerprints; cached for unmodified files."""
    return _digest_of(Path(path)).sha256


def _read_lock_file(folder: Path) -> dict[str, Digest]:
    """The digests in the lock file of a folder, by file name. Raises WeightsError if it is damaged."""
    path = folder / LOCK
    try:
        entries = json.loads(path.read_bytes())
        return {name: Digest(str(entry["sha256"]), int(entry["size"])) for name, entry in entries.items()}
    except FileNotFoundError:
        return {}
    except (OSError, ValueError, KeyError, TypeError, AttributeError) as error:
        raise WeightsError(
            f"{path} is damaged; remove it, then record the files again with: motionveil weights import FILE"
        ) from error


def _expected_digest(weights: Weights, folder: Path) -> Digest | None:
    """The published digest of weights, otherwise the one recorded in the folder; None if neither exists."""
    return Digest(weights.sha256, weights.size) if weights.sha256 else _read_lock_file(folder).get(weights.file)


def has_expected_size(weights: Weights, path: Path) -> bool:
    """Whether a file in a weights folder has the expected size. Does not read it."""
    expected, size = _expected_digest(weights, path.parent), path.stat().st_size
    return size == expected.size if expected else _is_close_to_published(size, weights)


def _is_close_to_published(size: int, weights: Weights) -> bool:
    """Whether a size is within 2 % of the published one, which may be rounded; True if none is published."""
    return not weights.size or abs(size - weights.size) <= 0.02 * weights.size


def verify_weights(weights: Weights, path: Path) -> bool:
    """Verify a file in a weights folder. False if there is no digest to compare it with.

    Raises:
        WeightsError: If verification fails.
    """
    remedy = f"download it again with: motionveil weights fetch {weights.name} --overwrite"
    return _check(weights, path, path.parent, str(path), remedy)


def _check(weights: Weights, path: Path, folder: Path, name: str, remedy: str) -> bool:
    """Check a file against the published values, or those recorded in a folder. name, remedy: for the message."""
    digest, expected = _digest_of(path), _expected_digest(weights, folder)
    if expected is not None:
        is_right, wanted = digest == expected, f"{expected.size} bytes with sha256 {expected.sha256[:8]}…"
    elif weights.digits:
        is_right, wanted = digest.sha256.startswith(weights.digits), f"sha256 {weights.digits}…"
    else:
        is_right, wanted = _is_close_to_published(digest.size, weights), f"about {weights.size} bytes"
    if is_right:
        return expected is not None
    if expected is not None and not weights.sha256:
        remedy += f", or if you trust it more than the first, remove the entry {weights.file} from {folder / LOCK}"
    raise WeightsError(
        f"{name} is damaged or a different file: {digest.size} bytes with sha256 {digest.sha256[:8]}… instead of "
        f"{wanted}; {remedy}"
    )


# Installation: files are verified and stored atomically


def fetch_weights(
    name: str | Weights, *, overwrite: bool = False, timeout: float = 30.0, on_progress: OnProgress | None = None
) -> Path:
    """Download weights from their publisher. Existing files are kept, unless `overwrite`.

    The file appears in the first of `weights_folders` once it is complete and verified; errors leave nothing behind.
    If no sha256 is published, that of the first download is recorded.

    Args:
        name: A name in `WEIGHTS`, or weights of your own.
        overwrite: Download again.
        timeout: Seconds without a response.
        on_progress: Called with the number of bytes received and the total (None if unknown).

    Returns:
        The path of the file.

    Raises:
        WeightsError: If the server cannot be reached, or the download is truncated or fails verification.
        OutputError: If the file cannot be stored.
    """
    weights = get_weights(name) if isinstance(name, str) else name
    target = weights_folders()[0] / weights.file
    if target.is_file() and not overwrite:
        verify_weights(weights, target)
        return target
    with _temporary_file(target) as temporary:
        with temporary.open("wb") as file:
            file.writelines(_download(weights, timeout, on_progress))
        _store(weights, temporary, target, f"the download from {weights.url}")
    return target


def import_weights(path: str | Path, name: str | None = None, *, overwrite: bool = False) -> Path:
    """Copy weights into the first of `weights_folders`, under their published name.

    Args:
        path: The file, or the archive that contains it. A file that is already in that folder is recorded.
        name: A name in `WEIGHTS`. Default: identified by the file name or sha256.
        overwrite: Replace another file.

    Returns:
        The path of the copy.

    Raises:
        WeightsError: If the file is missing, not recognised, or fails verification.
        OutputError: If another file exists there, or it cannot be stored.
    """
    path = Path(path)
    if not path.is_file():
        raise WeightsError(f"{path} does not exist; check the path")
    weights = get_weights(name) if name is not None else _identify(path)
    target = weights_folders()[0] / weights.file
    if target.is_file() and not overwrite and _digest_of(target) != _digest_of(path):
        raise OutputError(f"{target} already exists; replace it with `overwrite=True`")
    with _temporary_file(target) as temporary:
        shutil.copyfile(path, temporary)
        _store(weights, temporary, target, str(path))
    return target


def _identify(path: Path) -> Weights:
    """Identify weights by their file name, otherwise by sha256."""
    found = [weights for weights in WEIGHTS.values() if weights.file == path.name]
    found += [weights for weights in WEIGHTS.values() if not found and weights.sha256 == _digest_of(path).sha256]
    if not found:
        raise WeightsError(f"{path} is not recognised; identify it with `name`, one of {', '.join(WEIGHTS)}")
    return found[0]


def _store(weights: Weights, temporary: Path, target: Path, origin: str) -> None:
    """Move weights to `target` once they are verified. Record their digest if none is published.

    origin: where they are from, for messages.
    """
    # PyTorch checkpoints are ZIP archives too, so only the member's name distinguishes them.
    if weights.member and zipfile.is_zipfile(temporary):
        try:
            with zipfile.ZipFile(temporary) as archive:
                data = archive.read(weights.member) if weights.member in archive.namelist() else None
        except (OSError, EOFError, zipfile.BadZipFile, zlib.error, NotImplementedError, RuntimeError) as error:
            raise WeightsError(f"{origin} is damaged or cannot be read ({error}); download it again") from error
        if data is not None:
            temporary.write_bytes(data)
    _check(weights, temporary, target.parent, origin, "download it again, or choose another file")
    if weights.sha256:
        move_into_place(temporary, target, overwrite=True)
        return
    entries = {**_read_lock_file(target.parent), target.name: _digest_of(temporary)}
    text = json.dumps({name: entries[name]._asdict() for name in sorted(entries)}, indent=2)
    with PendingFile(target.parent / LOCK, f"{text}\n".encode()) as lock:
        move_into_place(temporary, target, overwrite=True)
        lock.commit()


@contextmanager
def _temporary_file(target: Path) -> Iterator[Path]:
    """A temporary file beside `target`, see `temporary_path`, with errors as OutputError."""
    try:
        with temporary_path(target) as temporary:
            yield temporary
    except OSError as error:
        raise OutputError(
            f"{target} cannot be written ({error.strerror or error}); free some space, or choose another folder with "
            "the environment variable MOTIONVEIL_WEIGHTS"
        ) from error


def _download(weights: Weights, timeout: float, on_progress: OnProgress | None) -> Iterator[bytes]:
    """Download a file in blocks. Raises WeightsError if the URL is not secure, or the download is not complete."""
    import http.client  # slow to import
    import urllib.request
    from urllib.parse import urlsplit

    def check_is_secure(url: str) -> None:
        parts = urlsplit(url)
        is_local = parts.scheme == "http" and parts.hostname in ("127.0.0.1", "::1", "localhost")
        if parts.scheme != "https" and not is_local:
            raise WeightsError(f"{url} is not downloaded, as only https:// is safe; download it yourself and import it")

    class SecureRedirects(urllib.request.HTTPRedirectHandler):
        def redirect_request(self, req: Any, fp: Any, code: int, msg: str, headers: Any, newurl: str) -> Any:
            check_is_secure(newurl)
            return super().redirect_request(req, fp, code, msg, headers, newurl)

    check_is_secure(weights.url)
    request = urllib.request.Request(weights.url, headers={"User-Agent": "motionveil"})
    done = 0
    try:
        with urllib.request.build_opener(SecureRedirects).open(request, timeout=timeout) as reply:
            length = reply.headers.get("Content-Length", "")
            total = int(length) if length.isdigit() else None
            while block := reply.read(_BLOCK):
                yield block
                done += len(block)
                if on_progress is not None:
                    on_progress(done, total)
        if total is None or done == total:
            return
        reason = f"truncated after {done} of {total} bytes"
    except urllib.request.HTTPError as error:
        reason = f"the server responded {error.code}"
    except (OSError, http.client.HTTPException) as error:
        cause = getattr(error, "reason", error)
        reason = getattr(cause, "strerror", None) or str(cause) or type(cause).__name__
    raise WeightsError(
        f"{weights.url} could not be downloaded ({reason}); try again, or download it elsewhere and copy it to "
        f"{weights_folders()[0]} with: motionveil weights import FILE --name {weights.name}"
    )
