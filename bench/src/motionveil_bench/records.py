"""Clips with their labels, and rows of results."""

import hashlib
import json
import subprocess
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import asdict, dataclass, field
from pathlib import Path
from typing import Annotated, Any

import msgspec
from filelock import FileLock
from msgspec import Meta

from motionveil import InputError, OptionError

from .files import read_text

ACTION = "action"  # the task that should still be recognised; all others of a dataset should be hidden
REHEARSAL = "rehearsal"  # marks the configuration of rehearsal rows
LEVELS = ("frame", "clip")
PROTOCOLS = ("frozen", "retrained", "two_fold")
Label = str | tuple[str, ...]  # one class, or zero or more for multi-label tasks
Name = Annotated[str, Meta(max_length=999)]
Number = Annotated[int, Meta(ge=0, lt=10**12)]


@dataclass(frozen=True)
class Task:
    """A classification task."""

    name: str
    classes: tuple[str, ...]
    multilabel: bool = False  # whether several classes may apply at once
    mirrored: Mapping[str, str] = field(default_factory=dict, hash=False)  # throw_left → throw_right in mirrored clips

    def index(self, label: str) -> int:
        """The index of a class. Raises OptionError if the task does not have it."""
        try:
            return self.classes.index(label)
        except ValueError:
            raise OptionError(
                f"the task {self.name} has no class {label!r}; it has {', '.join(self.classes)}"
            ) from None


@dataclass(frozen=True)
class Record:
    """A labelled clip.

    source: the video file, image, folder of frames, or pattern (``s01s02/01/001/rgb*.png``) below the root of the
    dataset, with ``/``.
    """

    name: str  # unique within its dataset
    source: str
    labels: Mapping[str, Label]  # by task
    subject: str = ""  # the person shown, or any other group that splits must not divide; empty if unknown
    start: int = 0  # first frame in the source
    stop: int | None = None  # last frame, exclusive; None for the end

    def classes(self, task: str) -> tuple[str, ...]:
        """The clip's classes for a task: one, or any number if multi-label."""
        label = self.labels[task]
        return (label,) if isinstance(label, str) else label


@dataclass(frozen=True)
class Split:
    """Disjoint sets of clips: for training, for validation, and for testing."""

    train: tuple[Record, ...]
    validation: tuple[Record, ...]
    test: tuple[Record, ...]

    @property
    def parts(self) -> dict[str, tuple[Record, ...]]:
        """All three by name."""
        return {"train": self.train, "validation": self.validation, "test": self.test}


@dataclass(frozen=True)
class Row:
    """One metric of one trained network.

    protocol: 'frozen': the network was trained on original videos; 'retrained': on videos processed by this obfuscator;
    'two_fold': see the learned methods. configuration: everything else that matters; rows are comparable if its hash
    and the commit of the code agree.
    """

    dataset: Name
    task: Name
    network: Name
    level: Name  # 'frame' or 'clip'
    obfuscator: Name
    protocol: Name
    metric: Name  # 'top1', 'top5', 'cmap', 'loss' …
    value: float  # in [0, 1] for rates
    prior: float  # the same metric for a predictor that knows only the class frequencies
    seed: Number
    fold: Number
    num_clips: Number  # test set size
    configuration: Mapping[str, Any]
    interval: tuple[float, float] | None = None  # 95 %, by bootstrap over the test clips
    detail: Mapping[str, Any] = field(default_factory=dict)  # further results, for instance the confusion matrix
    commit: Name = ""

    @property
    def configuration_hash(self) -> str:
        """Hash of the configuration, 12 hexadecimal digits."""
        return hash_of(self.configuration)


def hash_of(value: Any) -> str:
    """A 12-digit hex hash of a JSON value, independent of key order."""
    return hashlib.sha256(json.dumps(value, sort_keys=True).encode()).hexdigest()[:12]


def append_rows(path: Path, rows: Iterable[Row]) -> None:
    """Append rows to a file in one write; several processes may do so at the same time."""
    lines = []
    for row in rows:
        fields = {key: value for key, value in asdict(row).items() if value is not None}
        lines.append(json.dumps({**fields, "configuration_hash": row.configuration_hash}, sort_keys=True) + "\n")
    with lock_of(path), path.open("a+b") as file:
        file.seek(0)
        file.truncate(file.read().rfind(b"\n") + 1)  # a process killed while writing may have left half a line
        file.write("".join(lines).encode())


def read_rows(path: Path) -> list[Row]:
    """Read rows from an untrusted file. Raises InputError, with the line number, for a malformed row."""
    if not path.is_file():
        raise InputError(f"there are no results {path}; make them with: motionveil bench run EXPERIMENT.toml")
    rows = []
    whole, _, _ = read_text(path, most=1_000_000_000).rpartition("\n")  # the rest is an incomplete row
    for number, line in enumerate(whole.split("\n") if whole else [], 1):
        try:
            row = msgspec.json.decode(line, type=Row)
            if odd := [value for value in vars(row).values() if isinstance(value, str) and not value.isprintable()]:
                raise ValueError(f"{odd[0]!r:.60} cannot be printed")
            rows.append(row)
        except (ValueError, RecursionError) as error:
            raise InputError(f"{path}, line {number}, is no row of results ({error}); remove that line") from error
    return rows


def lock_of(path: Path, *, wait: bool = True) -> FileLock:
    """An inter-process lock on a file or folder, which need not exist. Unless `wait` is set, entering it raises Timeout
    if another process holds it.
    """
    path.parent.mkdir(parents=True, exist_ok=True)
    return FileLock(path.with_name(f".{path.name}.lock"), timeout=-1 if wait else 0)


def merged(rows: Sequence[Row]) -> list[Row]:
    """Deduplicate rows by metric, configuration, seed and fold, keeping the last."""
    return list({identity(row): row for row in rows}.values())


def identity(row: Row) -> tuple[Any, ...]:
    """The key that identifies duplicate rows across runs."""
    names = (row.dataset, row.task, row.network, row.level, row.obfuscator, row.protocol, row.metric)
    return (*names, row.seed, row.fold, row.configuration_hash)


def current_commit() -> str:
    """The commit of the running code, with '+' if files were changed; empty outside a checkout."""
    command = ["git", "describe", "--always", "--dirty=+", "--exclude=*"]
    try:
        done = subprocess.run(command, cwd=Path(__file__).parent, capture_output=True, text=True, check=True)
    except OSError, subprocess.CalledProcessError:
        return ""
    return done.stdout.strip()
