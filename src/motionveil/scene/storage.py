"""The file of a scene: an SQLite database with a description, and one compressed row for each keyframe.

Rows hold JSON and arrays in the format safetensors, so that nothing in a file is ever executed.
"""

import bz2
import hashlib
import json
import os
import sqlite3
import threading
import weakref
import zlib
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import closing, contextmanager
from dataclasses import asdict, dataclass, field
from math import inf
from pathlib import Path
from typing import Any, Self

import cv2
import numpy as np
from safetensors import SafetensorError
from safetensors.numpy import load, save

from .._core.errors import InputError, OutputError
from .._core.types import Inset, Mask, UInt8Array
from .edits import Edit, edited, edited_doubts, edited_tracks
from .keypoints import KEYPOINTS, Head
from .motion import FLOW_STEPS
from .scene import FRINGE, Detection, Doubt, Keyframe, Sighting, Track, has_values

VERSION = 3
_APPLICATION = 0x4D56534E  # marks the database as a scene
_MARKS = (
    "PRAGMA page_size = 1024",
    "PRAGMA auto_vacuum = FULL",
    f"PRAGMA application_id = {_APPLICATION}",
    f"PRAGMA user_version = {VERSION}",
)
_TABLES = (
    "CREATE TABLE keyframes (frame INTEGER PRIMARY KEY, time REAL NOT NULL, data BLOB NOT NULL)",
    "CREATE TABLE records (name TEXT, value TEXT NOT NULL)",
    "CREATE INDEX times ON keyframes (time)",
    "CREATE TABLE edits (number INTEGER PRIMARY KEY, is_undone INTEGER NOT NULL, data BLOB NOT NULL)",
    "CREATE TABLE patches (frame INTEGER, edit INTEGER, data BLOB NOT NULL, PRIMARY KEY (frame, edit)) WITHOUT ROWID",
)
_MAX_ROW = 200_000_000  # bytes of a keyframe after decompression
_MAX_PROP = 1_000  # palms
_DAMAGE = (
    sqlite3.Error,
    zlib.error,
    OSError,  # from bzip2
    cv2.error,
    SafetensorError,
    ValueError,
    LookupError,
    TypeError,
    RecursionError,
    OverflowError,
)
_ARRAYS = {"colours": (1024,), "keypoints": (len(KEYPOINTS), 4), "head": (len(Head._fields),)}
_ARRAYS |= {"doubted": _ARRAYS["keypoints"], "turn": (3,), "discarded": (-1, len(KEYPOINTS), 4), "poles": (-1, 4, 2)}
_ARRAYS |= {"props": (2, 5)}
_ARRAYS |= {"former_head": _ARRAYS["head"]}
_FLAGS = "is_assumed", "is_recognised", "is_hand", "is_glimpse", "is_followed"
_PLAIN = "left", "top", "score", "label", "track", "number", "vagueness", *_FLAGS


@dataclass(frozen=True)
class Description:
    """What a scene was made from.

    Attributes:
        film: The sha256 of the video; None if it has none, as a camera.
        width: Of the frames that were analysed, in pixels.
        height: The same.
        labels: What was looked for, see `Detection.label`, each with the digest of its template, if any.
        settings: All else that determines the result, as JSON-serialisable data.
        inset: The picture, if it has black bars. Until a scene is complete, its keyframes show only that.
    """

    film: str | None
    width: int
    height: int
    labels: Mapping[str, str]
    settings: Mapping[str, Any] = field(default_factory=dict)
    inset: Inset | None = None


class Scene:
    """Who and what is in a video, by keyframe. Keyframes stay on disk. A context manager that closes the file.

    A scene is personal data: it holds silhouettes, joints, motion (of lips too) and colours of clothes, but no pixels.

    Attributes:
        description: What it was made from.
        tracks: The people, by number.
        doubts: The moments to check, the most important first.
        shots: The times at which shots begin, in seconds.
        edits: What a user has changed. It is kept apart from what the networks found, and applied when that is read.
        additions: The areas and masks that edits have added.

    Example:
        ```
        with analyse("film.mp4") as scene:
            times = {number: (track.start, track.end) for number, track in scene.tracks.items()}
        ```
    """

    def __init__(self, database: sqlite3.Connection, name: str, description: Description) -> None:
        self._database, self.name, self.description = database, name, description
        self._lock = threading.RLock()
        weakref.finalize(self, database.close)
        self.tracks: Mapping[int, Track] = {}
        self.doubts: Sequence[Doubt] = ()
        self.shots: Sequence[float] = ()
        self.edits: Sequence[Edit] = ()
        self.additions: Sequence[Track] = ()

    @classmethod
    def open(cls, path: str | Path) -> Self:
        """Open a complete scene. Raises InputError if it is missing, damaged, or of another version."""
        path = Path(path)
        if not path.is_file():
            raise InputError(f"there is no scene {path}; create it with: motionveil analyse FILM -o {path}")
        with _reading(str(path)):
            address = f"{path.resolve().as_uri()}?mode={'rw' if os.access(path, os.W_OK) else 'ro'}"
            scene = cls._read(sqlite3.connect(address, uri=True, check_same_thread=False), str(path))
            if scene._record("sha256") != scene._digest():
                raise ValueError
            scene._load_results()
        return scene

    @classmethod
    def begin(cls, description: Description, path: Path | None = None) -> Self:
        """Begin a scene, or continue an unfinished one with the same description. Raises OutputError.

        path: the file, readable by its owner only. None: a temporary file without a name, which no crash leaves behind.
        """
        name = "the temporary scene" if path is None else str(path)
        with _writing(name):
            if path is not None and (unfinished := cls._unfinished(description, path)) is not None:
                return unfinished
            if path is not None:
                path.unlink(missing_ok=True)
                os.close(os.open(path, os.O_CREAT | os.O_EXCL | os.O_WRONLY, 0o600))
            scene = cls(sqlite3.connect(path or "", check_same_thread=False), name, description)
            scene._database.executescript(";".join([*_MARKS, *_TABLES]))
            with scene._database:
                scene._write_record("description", asdict(description))
        return scene

    @classmethod
    def _unfinished(cls, description: Description, path: Path) -> Self | None:
        if not path.is_file() or path.is_symlink() or description.film is None:
            return None
        try:
            scene = cls._read(sqlite3.connect(path, check_same_thread=False), str(path))
            is_same = scene._record("description") == json.loads(json.dumps(asdict(description)))
            if is_same and scene._record("results") is None and all(scene.keyframes()):
                return scene
            scene.close()
        except (InputError, *_DAMAGE):
            pass
        return None

    @classmethod
    def _read(cls, database: sqlite3.Connection, name: str) -> Self:
        scene = cls(database, name, Description(None, 0, 0, {}))
        database.execute("PRAGMA trusted_schema = OFF")
        (application,), (version,) = (scene._row(f"PRAGMA {mark}") for mark in ("application_id", "user_version"))
        if application == _APPLICATION and version != VERSION:
            raise InputError(f"{name} was written by another version of motionveil; analyse the video again")
        # Views and triggers would be code.
        if application != _APPLICATION or {*database.execute("SELECT sql FROM sqlite_master")} != {*zip(_TABLES)}:
            raise ValueError
        record = scene._record("description")
        scene.description = Description(**{**record, "inset": record.get("inset") and Inset(*record["inset"])})
        return scene

    def keyframes(self, start: float | None = None, *, backwards: bool = False) -> Iterator[Keyframe]:
        """Yield keyframes one by one, forwards or backwards, from the last one at or before `start` seconds."""
        order, step = ("<= ? ORDER BY frame DESC", -1) if backwards else (">= ? ORDER BY frame", 1)
        first = "SELECT frame FROM keyframes WHERE time <= ? ORDER BY time DESC LIMIT 1"
        edits = self.edits
        with _reading(self.name):
            index = -step * inf if start is None else (self._row(first, start) or (0,))[0]
            while row := self._row(f"SELECT frame, data FROM keyframes WHERE frame {order} LIMIT 1", index):
                with self._lock:
                    patches = self._database.execute(
                        "SELECT edit, data FROM patches WHERE frame = ?", row[:1]
                    ).fetchall()
                index = row[0] + step
                yield edited(decoded(*row), edits, {edit: decoded(0, data).detections[0] for edit, data in patches})

    def keyframe_times(self) -> list[float]:
        """The times of all keyframes, in seconds."""
        with self._lock, _reading(self.name):
            return [float(time) for (time,) in self._database.execute("SELECT time FROM keyframes ORDER BY time")]

    def excerpt(self, start: float, end: float) -> bytes:
        """All that is needed to render the frames between two times in seconds, with edits; see `of_excerpt`."""
        with self._lock, _reading(self.name), closing(sqlite3.connect(":memory:")) as copy:
            (first,) = self._row("SELECT coalesce(max(frame), 0) FROM keyframes WHERE time <= ?", start)
            (last,) = self._row("SELECT coalesce(min(frame), ?) FROM keyframes WHERE time >= ?", inf, end)
            copy.executescript(";".join([*_MARKS, *_TABLES]))
            span = "WHERE frame BETWEEN :first AND :last"
            for table, rows in (("keyframes", span), ("patches", span), ("records", ""), ("edits", "")):
                for row in self._database.execute(f"SELECT * FROM {table} {rows}", {"first": first, "last": last}):
                    copy.execute(f"INSERT INTO {table} VALUES ({','.join('?' * len(row))})", row)
            copy.commit()
            return copy.serialize()

    @classmethod
    def of_excerpt(cls, data: bytes) -> Self:
        """Open the result of `excerpt`, in memory."""
        database = sqlite3.connect(":memory:", check_same_thread=False)
        database.deserialize(data)
        scene = cls._read(database, "the scene")
        scene._load_results()
        return scene

    def edit(self, edit: Edit, patches: Mapping[int, Detection] | None = None) -> None:
        """Add an edit, in place of those that were undone. patches: see `Edit`. Raises OutputError."""
        with self._lock, _writing(self.name), self._database:
            number = len(self.edits)
            self._row("DELETE FROM edits WHERE number >= ?", number)
            self._row("DELETE FROM patches WHERE edit >= ?", number)
            self._row("INSERT INTO edits VALUES (?, 0, ?)", number, zlib.compress(json.dumps(asdict(edit)).encode()))
            for index, detection in (patches or {}).items():
                data = encoded(Keyframe(index, (0,), None, np.zeros((1, 1), bool), (detection,)))
                self._row("INSERT INTO patches VALUES (?, ?, ?)", index, number, data)
            self._load_results()

    def undo(self, *, redo: bool = False) -> None:
        """Undo the last edit, or redo the last one that was undone, if there is one."""
        with self._lock, _writing(self.name), self._database:
            self._row("UPDATE edits SET is_undone = ? WHERE number = ?", not redo, len(self.edits) - 1 + redo)
            self._load_results()

    @property
    def choices(self) -> dict[str, Any]:
        """What to hide and how, as far as edits say: attributes of `Where`, `filler` and `expressions`."""
        return {name: value for edit in self.edits for name, value in edit.choices.items()}

    def add(self, keyframes: Iterable[Keyframe]) -> None:
        """Write keyframes, all or none."""
        with _writing(self.name), self._database:
            self._write(keyframes)

    def finish(self, sweeps: Sequence[Iterable[Keyframe]], results: Mapping[str, Sequence[Any]]) -> None:
        """Replace keyframes by those of each sweep in turn, and complete the scene; all or nothing.

        results: `tracks`, `doubts` and `shots`, as lists. They are read after the sweeps.
        """
        with _writing(self.name), self._database:
            for keyframes in sweeps:
                self._write(keyframes, is_final=keyframes is sweeps[-1])
            lists = {name: [asdict(each) for each in results[name]] for name in ("tracks", "doubts")}
            self._write_record("results", {**lists, "shots": results["shots"]})
            self._write_record("sha256", self._digest())
            self._load_results()

    def close(self) -> None:
        """Close the file. A temporary scene is gone then."""
        with self._lock:
            self._database.close()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *error: object) -> None:
        self.close()

    def _row(self, query: str, *values: object) -> Any:
        with self._lock:
            return self._database.execute(query, values).fetchone()

    def _write(self, keyframes: Iterable[Keyframe], *, is_final: bool = False) -> None:
        for each in keyframes:
            self._row("REPLACE INTO keyframes VALUES (?, ?, ?)", each.index, each.time, encoded(each, small=is_final))

    def _record(self, name: str) -> Any:
        row = self._row("SELECT value FROM records WHERE name = ?", name)
        return row and json.loads(row[0])

    def _write_record(self, name: str, value: object) -> None:
        self._row("INSERT INTO records VALUES (?, ?)", name, json.dumps(value))

    def _digest(self) -> str:
        digest = hashlib.sha256(json.dumps([self._record(name) for name in ("description", "results")]).encode())
        for index, time, data in self._database.execute("SELECT frame, time, data FROM keyframes ORDER BY frame"):
            digest.update(f"{index} {time}".encode() + data)
        return digest.hexdigest()

    def _load_results(self) -> None:
        results = self._record("results")
        rows = self._database.execute("SELECT data FROM edits WHERE NOT is_undone ORDER BY number").fetchall()
        self.edits = tuple(Edit(**json.loads(zlib.decompressobj().decompress(data, _MAX_ROW))) for (data,) in rows)
        tracks = edited_tracks([_track(**each) for each in results["tracks"]], self.edits)
        self.tracks, self.additions = (
            {each.number: each for each in tracks if each.number},
            [each for each in tracks if not each.number],
        )
        self.doubts = edited_doubts(
            [Doubt(**{**each, "box": tuple(each["box"])}) for each in results["doubts"]], self.tracks, self.edits
        )
        self.shots = tuple(map(float, results["shots"]))


def _track(spans: Any, best: Any, rivals: Any, lookalikes: Any, **fields: Any) -> Track:
    fields |= {"spans": tuple(map(tuple, spans)), "best": Sighting(best[0], tuple(best[1]))}
    return Track(
        **fields, rivals={int(number): float(time) for number, time in rivals.items()}, lookalikes=tuple(lookalikes)
    )


@contextmanager
def _reading(name: str) -> Iterator[None]:
    try:
        yield
    except _DAMAGE as error:
        raise InputError(f"{name} is not a scene, or is incomplete or damaged; analyse the video again") from error


@contextmanager
def _writing(name: str) -> Iterator[None]:
    try:
        yield
    except (sqlite3.Error, OSError) as error:
        reason = getattr(error, "strerror", None) or error
        raise OutputError(f"{name} cannot be written ({reason}); free some space, or choose another folder") from error


def encoded(keyframe: Keyframe, *, small: bool = False) -> bytes:
    """A keyframe as a row of a scene, without its index. Of its changes, one cell in four is kept.

    small: compress it with bzip2, which saves a fifth of the space, and takes several times as long as zlib.
    """
    arrays: dict[str, Any] = {"changed": np.packbits(keyframe.changed[::2, ::2])}
    if keyframe.unexplained is not None:
        arrays["unexplained"] = np.packbits(keyframe.unexplained[::2, ::2])
    if keyframe.held is not None:
        arrays["held"] = np.packbits(keyframe.held, 2)
    for name in ("faces", "hand_paths", "grasped"):
        if getattr(keyframe, name) is not None:
            arrays[name] = getattr(keyframe, name).astype(np.float16)
    if keyframe.flows is not None:
        # Differences between neighbouring cells compress better.
        steps, zero = np.rint(keyframe.flows * FLOW_STEPS).astype(np.int16), np.int16(0)
        steps = np.diff(np.diff(steps, axis=1, prepend=zero), axis=2, prepend=zero)
        # The sign goes into the lowest bit, so that the high bytes are zeros, and follow each other.
        unsigned = (steps << 1) ^ (steps >> 15)
        arrays["flows"] = np.stack([unsigned, unsigned >> 8]).astype(np.uint8)
    for number, each in enumerate(keyframe.detections):
        arrays[f"cells {number}"] = np.diff(each.cells, axis=0, prepend=np.uint8(0))
        for name in _ARRAYS:
            if getattr(each, name) is not None:
                arrays[f"{name} {number}"] = getattr(each, name).astype(np.float16)
    detections = [{name: getattr(each, name) for name in _PLAIN} for each in keyframe.detections]
    record = json.dumps([keyframe.times, keyframe.grid, keyframe.is_fading, detections, keyframe.is_relit])
    compressor = zlib.compressobj(strategy=zlib.Z_RLE)
    data = save({**arrays, "record": np.frombuffer(record.encode(), np.uint8)})
    return bz2.compress(data) if small else compressor.compress(data) + compressor.flush()


def decoded(index: int, data: bytes) -> Keyframe:
    """The inverse of `encoded`. Raises one of `_DAMAGE` for anything else."""
    decompressor = bz2.BZ2Decompressor() if data[:3] == b"BZh" else zlib.decompressobj()
    arrays = load(decompressor.decompress(data, _MAX_ROW))
    times, (rows, columns), is_fading, records, *is_relit = json.loads(arrays["record"].tobytes())
    changed = _unpacked(arrays["changed"], rows, columns)
    unexplained = _unpacked(arrays["unexplained"], rows, columns) if "unexplained" in arrays else None
    flows, held = arrays.get("flows"), arrays.get("held")
    if held is not None:
        held = np.unpackbits(held.reshape(len(times), rows, -(-columns // 8)), 2, columns).view(bool)
    if flows is not None:
        low, high = flows.reshape(2, len(times), *flows.shape[2:4], 2).astype(np.int32)
        steps = (high << 7 | low >> 1) ^ -(low & 1)
        flows = np.stack([cv2.integral(each.astype(np.float32), sdepth=cv2.CV_32F)[1:, 1:] for each in steps])
        flows /= FLOW_STEPS
    detections = []
    for number, record in enumerate(records):
        cells = arrays[f"cells {number}"].cumsum(0, np.uint8)
        if cells.ndim != 2 or not has_values(cells, range(FRINGE + 1)).all():
            raise ValueError
        names = (name for name in _ARRAYS if f"{name} {number}" in arrays)
        floats: dict[str, Any] = {
            name: arrays[f"{name} {number}"].reshape(_ARRAYS[name]).astype(np.float32) for name in names
        }
        detections.append(Detection(cells=cells, **floats, **record))
        if not 0 <= detections[-1].vagueness <= 1 or not np.isfinite(floats.get("poles", 0)).all():
            raise ValueError
        if not (abs(floats.get("props", np.zeros(1))) < _MAX_PROP).all():
            raise ValueError
    shapes = {"faces": (len(times), -1, len(Head._fields)), "hand_paths": (-1, 1 + len(times), 21, 4)}
    shapes |= {"grasped": (-1, 5)}
    more: dict[str, Any] = {
        name: np.asarray_chkfinite(arrays[name], np.float32).reshape(shapes[name]) for name in shapes if name in arrays
    }
    times, people = tuple(map(float, times)), tuple(detections)
    return Keyframe(index, times, flows, changed, people, bool(is_fading), unexplained, held, any(is_relit), **more)


def _unpacked(bits: UInt8Array, rows: int, columns: int) -> Mask:
    half = -(-rows // 2), -(-columns // 2)
    mask = np.unpackbits(bits)[: half[0] * half[1]].reshape(half)
    return cv2.resize(mask, None, fx=2, fy=2, interpolation=cv2.INTER_NEAREST)[:rows, :columns].view(bool)
