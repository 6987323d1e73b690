"""The ledger of a batch: the state of each output, and why it failed."""

import os
import sqlite3
from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from datetime import UTC, datetime
from pathlib import Path
from stat import S_ISREG
from typing import Self

from .._core.errors import OutputError
from ..pipeline.manifest import file_digest, recorded_digests
from ..video import file_of

LEDGER = ".motionveil.sqlite"  # file name in the output folder
_VERSION = 1
_TABLE = """
CREATE TABLE IF NOT EXISTS files (
    name TEXT PRIMARY KEY,           -- of the output, relative to the folder
    state TEXT NOT NULL CHECK (state IN ('waiting', 'running', 'done', 'failed')),
    settings TEXT,                   -- sha256 of all settings
    input TEXT, output TEXT,         -- sha256 of both files
    input_mark TEXT, output_mark TEXT, -- size and modification time of both
    attempts INTEGER NOT NULL DEFAULT 0,
    error TEXT,
    began TEXT, ended TEXT
) WITHOUT ROWID
"""


class Ledger:
    """A SQLite file with one row for each output of a batch; a context manager.

    Only one process can open it at a time. It remains valid if the process is killed at any time, and does not contain
    the names of sources. All methods raise OutputError if it cannot be written, is damaged, or is in use.

    folder: the output folder; None keeps the ledger in memory, so resuming relies on manifests alone.
    """

    def __init__(self, folder: Path | None = None) -> None:
        self._path = None if folder is None else folder / LEDGER
        with self._as_output_errors():
            if self._path is not None:
                self._path.parent.mkdir(parents=True, exist_ok=True)
                os.close(os.open(self._path, os.O_RDWR | os.O_CREAT, 0o600))
            self._database = sqlite3.connect(self._path or ":memory:", isolation_level=None, timeout=2)
            self._database.row_factory = sqlite3.Row
            try:
                # An exclusive lock needs no shared memory, which network file systems do not support.
                self._database.execute("PRAGMA locking_mode = EXCLUSIVE")
                self._database.execute("PRAGMA journal_mode = WAL")
                self._database.execute("PRAGMA synchronous = NORMAL")
                (version,) = self._database.execute("PRAGMA user_version").fetchone()
                if version not in (0, _VERSION):
                    raise OutputError(f"{self._path} was written by another version of motionveil; move it away")
                self._database.execute(_TABLE)
                self._database.execute(f"PRAGMA user_version = {_VERSION}")
            except BaseException:
                self._database.close()
                raise

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *error: object) -> None:
        self._database.close()

    def expect(self, outputs: Iterable[Path]) -> None:
        """Add outputs in the state "waiting". Those that are done keep their state."""
        with self._as_output_errors():
            self._database.execute("BEGIN")
            self._database.executemany(
                "INSERT INTO files (name, state) VALUES (?, 'waiting') "
                "ON CONFLICT (name) DO UPDATE SET state = 'waiting' WHERE state != 'done'",
                ((self._name(output),) for output in outputs),
            )
            self._database.execute("COMMIT")

    def begin(self, source: str | Path | int, output: Path, settings: str | None) -> None:
        """Record the start of an attempt. settings: see `Options.digest`."""
        self._run("UPDATE files SET attempts = attempts + 1 WHERE name = ?", self._name(output))
        self._update(
            output,
            state="running",
            settings=settings,
            input_mark=mark(source),
            began=_now(),
            input=None,
            output=None,
            output_mark=None,
            error=None,
            ended=None,
        )

    def complete(self, output: Path) -> None:
        """Record that an output is complete."""
        _, source, made = recorded_digests(output)
        self._update(output, state="done", input=source, output=made, output_mark=mark(output), ended=_now())

    def fail(self, output: Path, error: str) -> None:
        """Record that an attempt has failed."""
        self._update(output, state="failed", error=error, ended=_now())

    def is_complete(self, source: str | Path | int, output: Path, settings: str | None) -> bool:
        """Whether an output was made from this source with these settings, and neither file has changed since.

        The files are compared with the ledger, and then with the manifest. Returns False if unsure.
        """
        marks = mark(source), mark(output)
        if settings is None or None in marks:
            return False
        known = [recorded_digests(output)]
        for row in self._run("SELECT * FROM files WHERE state = 'done' AND name = ?", self._name(output)):
            if (row["settings"], row["input_mark"], row["output_mark"]) == (settings, *marks):
                return True  # without reading the files
            known.append((row["settings"], row["input"], row["output"]))
        digests = file_digest(file_of(source)), file_digest(output)
        if None in digests or (settings, *digests) not in known:
            return False
        values = {"settings": settings, "input": digests[0], "output": digests[1], "error": None, "ended": _now()}
        self._update(output, state="done", input_mark=marks[0], output_mark=marks[1], **values)
        return True

    def _name(self, output: Path) -> str:
        path = output if self._path is None else os.path.relpath(output, self._path.parent)
        return os.fsencode(path).decode("utf-8", "backslashreplace")

    def _update(self, path: Path, /, **values: str | None) -> None:
        """Set columns of an output."""
        columns = ", ".join(f"{column} = ?" for column in values)
        self._run(f"UPDATE files SET {columns} WHERE name = ?", *values.values(), self._name(path))

    def _run(self, statement: str, *values: str | None) -> list[sqlite3.Row]:
        with self._as_output_errors():
            return self._database.execute(statement, values).fetchall()

    @contextmanager
    def _as_output_errors(self) -> Iterator[None]:
        try:
            yield
        except (sqlite3.Error, OSError) as error:
            if "locked" in str(error):
                problem = "is in use by another run into the same folder; wait for it"
            elif isinstance(error, sqlite3.OperationalError | OSError):
                problem = f"cannot be written ({error}); free some space or check the folder, and run it with --resume"
            else:
                problem = (
                    f"is damaged ({error}); remove it, and run it with --resume: results are known by their records"
                )
            raise OutputError(f"{self._path} {problem}") from error


def mark(path: str | Path | int) -> str | None:
    """Size and modification time of a file, to detect changes without reading it; None if it is not a file."""
    try:
        status = Path(str(path)).stat()
    except OSError, ValueError:
        return None
    return f"{status.st_size} {status.st_mtime_ns}" if S_ISREG(status.st_mode) else None


def _now() -> str:
    return datetime.now(UTC).isoformat(timespec="milliseconds")
