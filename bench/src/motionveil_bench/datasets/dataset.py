"""The interface of datasets: a folder, annotations, tasks and folds."""

import re
from abc import ABC, abstractmethod
from collections import Counter
from collections.abc import Callable, Hashable, Iterable, Mapping, Sequence
from dataclasses import dataclass
from functools import cached_property
from pathlib import Path
from typing import ClassVar, Literal

from motionveil import InputError, OptionError

from ..records import ACTION, Record, Split, Task

SplitPart = Literal["train", "validation", "test", ""]  # the part of a split that a clip is in; empty if it is left out


LISTS = "https://github.com/f-ilic/SelectivePrivacyPreservation"  # code of Ilic et al. (CVPR 2024), with annotations
_OPPOSITE = {"left": "right", "right": "left", "clockwise": "anticlockwise", "anticlockwise": "clockwise"}


@dataclass(frozen=True)
class Origin:
    """Where a dataset comes from, under which licence, how large it is, and the expected folders.

    lists: the folder of the annotation files in `LISTS`, if they are there.
    """

    title: str
    url: str
    licence: str
    size: str
    layout: str
    lists: str = ""


class AnnotatedDataset(ABC):
    """A dataset in its original layout, read from its annotation files. Opens no video. Subclasses define the format.

    Args:
        root: Folder of the videos.
        annotations: Folder of the annotation files. Default: where the original archives have them, below `root`.

    Raises:
        InputError: If annotations are missing or invalid.
    """

    name: ClassVar[str]
    origin: ClassVar[Origin]
    places: ClassVar[tuple[str, ...]] = ("",)  # folders below the root where the annotation files may be
    key_files: ClassVar[tuple[str, ...]] = ("",)  # that folder holds one of these
    folds: ClassVar[tuple[int, int]] = (1, 1)  # fold counts: for `action`, and for each other task
    views: ClassVar[int] = 0  # frames of a test clip over which frame networks average; 0 for the network's own number

    tasks: Mapping[str, Task]

    def __init__(self, root: str | Path, annotations: str | Path | None = None) -> None:
        self.root = Path(root)
        for folder in (self.root, self.root if annotations is None else Path(annotations)):
            if not folder.is_dir():
                raise InputError(f"there is no folder {folder}; {self.name} can be had from {self.origin.url}")
        self.annotations = self._find_annotations() if annotations is None else Path(annotations)
        self.tasks = {task.name: task for task in self._make_tasks()}
        self._clips = tuple(self._read())
        self._check()

    def _find_annotations(self) -> Path:
        for place in self.places:
            if any((self.root / place / file).exists() for file in self.key_files):
                return self.root / place
        fetch = f". To fetch it: git clone {LISTS}; then --annotations {LISTS.rpartition('/')[2]}/{self.origin.lists}"
        raise InputError(
            f"{' or '.join(self.key_files)}, the annotation of {self.name}, is in none of the usual places below "
            f"{self.root} ({', '.join(place or '.' for place in self.places)}); say where with --annotations"
            + (fetch if self.origin.lists else "")
        )

    @abstractmethod
    def _make_tasks(self) -> Iterable[Task]:
        """Return the tasks. Their classes may be read from the annotations."""

    @abstractmethod
    def _read(self) -> Iterable[Record]:
        """Return all clips."""

    @abstractmethod
    def _split(self, task: str, fold: int) -> Split:
        """Return the split of an existing task and fold."""

    def num_folds(self, task: str) -> int:
        """Return the number of folds of a task. Raises OptionError if the dataset does not have it."""
        self.records(task)
        return self.folds[task != ACTION]

    def records(self, task: str) -> tuple[Record, ...]:
        """Return all clips with a label for a task. Raises OptionError if the dataset does not have it."""
        if task not in self.tasks:
            raise OptionError(f"{self.name} has no task {task!r}; it has {', '.join(self.tasks)}")
        return self._records[task]

    def sources(self, tasks: Iterable[str] | None = None) -> tuple[str, ...]:
        """Return the sources of the clips of these tasks, without duplicates. Default: all tasks."""
        wanted = self.tasks if tasks is None else tasks
        return tuple(sorted({record.source for task in wanted for record in self.records(task)}))

    def split(self, task: str, fold: int = 0) -> Split:
        """Return one split of a task, in three disjoint parts.

        Raises:
            OptionError: For an unknown task or fold.
            InputError: If a part is empty, or a tested class has no training clip.
        """
        if not 0 <= fold < self.num_folds(task):
            raise OptionError(f"{self.name} has no fold {fold} for {task}; it has 0 to {self.num_folds(task) - 1}")
        split = self._split(task, fold)
        for part, clips in split.parts.items():
            if not clips:
                raise InputError(f"{self.annotations}: no clip is left for {part} in fold {fold} of {task}; add clips")
        if missing := sorted(_classes_in(split.test, task) - _classes_in(split.train, task)):
            more = f" and {len(missing) - 5} more" if len(missing) > 5 else ""
            raise InputError(
                f"{self.annotations}: in fold {fold} of {task} no training clip shows what is tested as "
                f"{', '.join(missing[:5])}{more}; add such clips (of other people, where folds go by people), or "
                "leave all of them out"
            )
        return split

    def partitions(self, task: str) -> tuple[tuple[int, ...], ...]:
        """Return groups of consecutive folds whose results may be pooled, because no clip is tested twice in a group.

        Raises OptionError if the dataset does not have the task.
        """
        groups: list[tuple[int, ...]] = []
        tested: set[str] = set()
        for fold in range(self.num_folds(task)):
            names = {record.name for record in self._split(task, fold).test}
            if groups and not tested & names:
                groups[-1] += (fold,)
                tested |= names
            else:
                groups.append((fold,))
                tested = names
        return tuple(groups)

    @cached_property
    def _records(self) -> Mapping[str, tuple[Record, ...]]:
        return {task: tuple(clip for clip in self._clips if task in clip.labels) for task in self.tasks}

    def _check(self) -> None:
        twice = [name for name, count in Counter(clip.name for clip in self._clips).items() if count > 1]
        if twice:
            raise InputError(f"{self.annotations}: the clip {twice[0]} occurs twice; keep one of them")
        for task in self.tasks.values():
            found = _classes_in(self._records[task.name], task.name)
            if missing := [name for name in task.classes if name not in found]:
                raise InputError(
                    f"{self.annotations}: no clip is labelled {missing[0]!r} in the task {task.name}; "
                    "take the annotations from the original archive again"
                )

    def _source(self, *candidates: str) -> str:
        """Return the first of these paths that exists below the root, or else the first, to be reported as missing."""
        return next((path for path in candidates if (self.root / path).exists()), candidates[0])


def base_name(dataset: str) -> str:
    """Return the name of the dataset with the same videos: `kth` for `kth_published`."""
    return dataset.removesuffix("_published")


def mirrored_names(classes: Sequence[str]) -> dict[str, str]:
    """Return class pairs that swap when mirrored (left/right, rotation direction), see `Task.mirrored`."""
    sides = re.compile("anticlockwise|clockwise|left|right")
    opposites = {name: sides.sub(lambda found: _OPPOSITE[found[0]], name.lower()) for name in classes}
    own = {name.lower(): name for name in classes}
    return {name: own[other] for name, other in opposites.items() if other != name.lower() and other in own}


def _classes_in(records: Iterable[Record], task: str) -> set[str]:
    return {name for record in records for name in record.classes(task)}


def split_by(records: Sequence[Record], part_of: Callable[[Record], SplitPart]) -> Split:
    """Assign each record to the part that a function returns."""
    parts: dict[str, list[Record]] = {"train": [], "validation": [], "test": [], "": []}
    for record in records:
        parts[part_of(record)].append(record)
    return Split(tuple(parts["train"]), tuple(parts["validation"]), tuple(parts["test"]))


def rotated[Item: Hashable](items: Iterable[Item], fold: int) -> dict[Item, SplitPart]:
    """Assign items to parts such that each item is in the test part of exactly one of three folds.

    Every third item goes to test, and every fifth of the rest to validation.
    """
    distinct = list(dict.fromkeys(items))
    parts: dict[Item, SplitPart] = dict.fromkeys(distinct[fold::3], "test")
    others = [item for item in distinct if item not in parts]
    parts.update({item: "train" if index % 5 else "validation" for index, item in enumerate(others)})
    return parts


def carve(records: Sequence[Record], task: str, share: float, *, by_subject: bool = True) -> frozenset[str]:
    """Choose records to move from training to validation. Returns their names.

    Takes at least this share of each class, in whole subjects (without `by_subject`, in whole clips), those with the
    fewest clips first. At least one subject of each class remains for training.
    """
    groups = {record.name: record.subject if by_subject and record.subject else record.name for record in records}
    sizes = Counter(groups.values())
    of_class: dict[str, Counter[str]] = {}
    for record in records:
        of_class.setdefault(str(record.labels[task]), Counter())[groups[record.name]] += 1
    left = {label: set(counts) for label, counts in of_class.items()}
    for label, counts in of_class.items():
        taken = sum(counts[group] for group in counts.keys() - left[label])
        for group in sorted(left[label], key=lambda group: (sizes[group], group)):
            if taken >= share * counts.total():
                break
            if not any(others == {group} for others in left.values()):
                taken += counts[group]
                for others in left.values():
                    others.discard(group)
    stay = set().union(*left.values())
    return frozenset(name for name, group in groups.items() if group not in stay)


def split_off(
    train: Sequence[Record], test: Sequence[Record], task: str, share: float, *, by_subject: bool = True
) -> Split:
    """Return a split with validation clips held out from training by `carve`."""
    held = carve(train, task, share, by_subject=by_subject)
    rest = tuple(record for record in train if record.name not in held)
    return Split(rest, tuple(record for record in train if record.name in held), tuple(test))


def split_tested(
    records: Sequence[Record], is_tested: Callable[[Record], bool], task: str, share: float, *, by_subject: bool = True
) -> Split:
    """Return a split with test clips chosen by a predicate, and validation clips held out by `carve`."""
    train = [record for record in records if not is_tested(record)]
    return split_off(train, [record for record in records if is_tested(record)], task, share, by_subject=by_subject)
