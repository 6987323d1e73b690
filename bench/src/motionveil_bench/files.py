"""Atomic writes, reading of untrusted files, and digests."""

import hashlib
import os
import secrets
import shutil
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

from motionveil import InputError, OutputError


def hidden_name(path: Path) -> Path:
    """An unused, hidden temporary name next to a path."""
    return path.with_name(f".{path.name}.part-{secrets.token_hex(4)}")


@contextmanager
def replacing(path: Path) -> Iterator[Path]:
    """Yield a temporary path for a file or folder that replaces `path` when the block exits.

    On error, it is removed along with any folders created for it, and `path` is left untouched.
    Raises OutputError for a device, pipe or socket, which renaming would destroy.
    """
    if path.exists() and not path.is_dir() and (not path.is_file() or path.parent.resolve() == Path("/dev")):
        raise OutputError(f"{path} is a device or pipe; write to a file instead")
    created = [folder for folder in path.parents if not folder.exists()]
    path.parent.mkdir(parents=True, exist_ok=True)
    temporary = hidden_name(path)
    try:
        yield temporary
        if temporary.is_dir():
            shutil.rmtree(path, ignore_errors=True)
        else:
            with temporary.open("r+b") as file:
                os.fsync(file.fileno())  # otherwise, a power failure may leave an empty file under the final name
        temporary.replace(path)
    finally:
        remove(temporary)
        for folder in created:
            remove_empty(folder)


def remove(path: Path) -> None:
    """Remove a file or folder, if possible."""
    if path.is_dir() and not path.is_symlink():
        shutil.rmtree(path, ignore_errors=True)
    else:
        with suppress(OSError):
            path.unlink(missing_ok=True)


def remove_empty(folder: Path) -> None:
    """Remove a folder if it is empty."""
    with suppress(OSError):
        folder.rmdir()


def write_file(path: Path, data: bytes, *, private: bool = False) -> None:
    """Write a file, creating parent folders. private: owner-only access. Raises OutputError on failure."""
    try:
        with replacing(path) as temporary:
            temporary.touch(0o600 if private else 0o666)
            temporary.write_bytes(data)
    except OSError as error:
        raise cannot_write(path, error) from error


def check_folder(folder: Path) -> None:
    """Fail early with OutputError if a folder cannot be created or written to."""
    above = next(place for place in (folder.absolute(), *folder.absolute().parents) if place.exists())
    if not above.is_dir():
        raise OutputError(f"{above} is a file; choose a folder")
    if not os.access(above, os.W_OK | os.X_OK):
        raise OutputError(f"the folder {above} is not writable; choose another one")


def read_text(path: Path, *, most: int) -> str:
    """Read an untrusted UTF-8 file. Raises InputError if it is invalid or larger than `most` bytes."""
    if not path.is_file():
        raise InputError(f"{path} {'is not a file' if path.exists() else 'does not exist'}; give a file")
    if path.stat().st_size > most:
        raise InputError(f"{path} is larger than {most // 1_000_000} MB; give a file of the expected type")
    try:
        return path.read_text("utf-8")
    except (OSError, UnicodeDecodeError) as error:
        raise InputError(f"{path} cannot be read as UTF-8 text; check the file and its permissions") from error


def sha256_of(path: Path) -> str | None:
    """sha256 of a file in hexadecimal; None if there is no such file."""
    if not path.is_file():
        return None
    with path.open("rb") as file:
        return hashlib.file_digest(file, "sha256").hexdigest()


def cannot_write(path: Path, error: OSError) -> OutputError:
    """The error to raise for an unwritable path."""
    return OutputError(f"{path} cannot be written ({error.strerror}); choose another path or free some space")
