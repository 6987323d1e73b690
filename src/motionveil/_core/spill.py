"""Keeps data on the disk for a while, so that nobody else can read it, not even after a crash."""

import hashlib
import secrets
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from typing import BinaryIO

import numpy as np

from .errors import OutputError


class Spill:
    """A stack of bytes in a file, encrypted with SHAKE-256 as a stream cipher. The key is in memory only."""

    def __init__(self, file: BinaryIO) -> None:
        self._file, self._key, self._count = file, secrets.token_bytes(32), 0
        self._entries: list[tuple[int, int, int]] = []  # offset, length and nonce

    def push(self, data: bytes) -> None:
        self._count += 1
        self._entries.append((self._file.seek(0, 2), len(data), self._count))
        self._file.write(self._ciphered(data, self._count))

    def pop(self) -> bytes:
        offset, length, nonce = self._entries.pop()
        self._file.seek(offset)
        return self._ciphered(self._file.read(length), nonce)

    def _ciphered(self, data: bytes, nonce: int) -> bytes:
        stream = hashlib.shake_256(self._key + nonce.to_bytes(8)).digest(len(data))
        return (np.frombuffer(data, np.uint8) ^ np.frombuffer(stream, np.uint8)).tobytes()


@contextmanager
def spill() -> Iterator[Spill]:
    """A `Spill` in a temporary file that has no name. Raises OutputError if that cannot be written."""
    try:
        with tempfile.TemporaryFile() as file:
            yield Spill(file)
    except OSError as error:
        raise OutputError(
            f"a temporary file cannot be written ({error.strerror}); set TMPDIR to a folder with more space"
        ) from error
