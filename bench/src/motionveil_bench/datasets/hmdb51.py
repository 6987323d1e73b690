"""HMDB51: 51 actions from films and the web; and PA-HMDB51: privacy attributes of every frame of some of its clips."""

import re
from collections.abc import Iterable, Iterator, Mapping, Sequence
from itertools import groupby
from pathlib import Path
from typing import Any, ClassVar

from motionveil import InputError

from ..records import ACTION, Label, Record, Split, Task
from .annotations import read_json, read_lines
from .dataset import AnnotatedDataset, Origin, rotated, split_by, split_off

FOLDER = "testTrainMulti_7030_splits"
# File name suffix: visible body parts, camera motion, people, viewpoint, quality, number.
_TAGS = re.compile(r"_[hlfu]_(nm|cm)_np\d+_(fr|ba|le|ri)_(bad|med|goo)_\d+\.avi$")
_USE = {"0": "", "1": "train", "2": "test"}


class HMDB51(AnnotatedDataset):
    """HMDB51 (Kuehne et al., 2011): 6766 clips, 51 actions.

    Read from the lists ``<action>_test_split<1 to 3>.txt``, in which 1 is training, 2 test, 0 not used. Task `action`,
    three official folds: 70 training and 30 test clips per class, from different films. Some training films of each
    class are held out for validation.
    """

    name = "hmdb51"
    origin = Origin(
        title="HMDB51 and its 'three splits'",
        url="https://serre-lab.clps.brown.edu/resource/hmdb-a-large-human-motion-database/",
        licence="CC BY 4.0 (annotations); clips from films and the web",
        size="2 GB, 6766 videos",
        layout="""\
            ROOT/
              brush_hair/April_09_brush_hair_u_nm_np1_ba_goo_0.avi …   (or a folder of frames without .avi)
              testTrainMulti_7030_splits/brush_hair_test_split1.txt …   (or elsewhere: --annotations)""",
    )
    places = (FOLDER, "", f"splits/{FOLDER}", "splits")
    key_files: ClassVar[tuple[str, ...]] = ("wave_test_split1.txt",)
    folds = (3, 1)

    def _make_tasks(self) -> Iterable[Task]:
        inner = self.annotations / FOLDER
        self._read_lists(inner if inner.is_dir() else self.annotations)
        return (Task("action", tuple(sorted(set(self._actions.values())))),)

    def _read_lists(self, folder: Path) -> None:
        """Read the action of each video, and per split its use: 'train', 'test' or '' (not used)."""
        classes = sorted(path.name.removesuffix("_test_split1.txt") for path in folder.glob("*_test_split1.txt"))
        if len(classes) != 51:
            raise InputError(
                f"{folder} holds the HMDB51 lists of {len(classes)} classes, not 51; unpack the original archive again"
            )
        self._actions: dict[str, str] = {}
        self._uses: list[dict[str, str]] = [{}, {}, {}]
        for use, number in zip(self._uses, (1, 2, 3), strict=True):
            for action in classes:
                path = folder / f"{action}_test_split{number}.txt"
                videos = dict(read_lines(path, lambda line: (line["video"], _USE[line["use"]]), ("video", "use")))
                use |= videos
                self._actions |= dict.fromkeys(videos, action)
            if odd := use.keys() ^ self._actions.keys():
                raise InputError(f"{folder}: {min(odd)} is not in all lists; unpack the original archive again")

    def _read(self) -> Iterable[Record]:
        for video, action in sorted(self._actions.items(), key=lambda item: (item[1], item[0])):
            name = video.removesuffix(".avi")
            film = _TAGS.sub("", video).removesuffix(f"_{action}")
            yield Record(name, self._source(f"{action}/{video}", f"{action}/{name}"), {"action": action}, film)

    def _split(self, task: str, fold: int) -> Split:
        use, records = self._uses[fold], self.records(task)
        train, test = ([r for r in records if use[f"{r.name}.avi"] == part] for part in ("train", "test"))
        return split_off(train, test, task, 0.15)


COEXISTING = "coexisting"
# Names of the values 0, 1, 2 …; where an attribute allows several values at once, that is the last name.
ATTRIBUTES = {
    "gender": ("unidentifiable", "male", "female", COEXISTING),
    "face": ("invisible", "partial", "complete"),
    "nudity": ("no_nudity", "partial_nudity", "semi_nudity"),
    "skin_color": ("unidentifiable", "white", "brown_or_yellow", "black", COEXISTING),
    "relationship": ("unidentifiable", "identifiable"),
}


class PAHMDB51(HMDB51):
    """PA-HMDB51 (Wu et al., TPAMI 2020): five attributes, frame by frame, of clips of HMDB51.

    Read from ``raw_pa_hmdb51_annos/<action>.json`` (or ``PrivacyAttributes/``, the later edition, which allows several
    values at once), ``test_set/<action>.txt`` (without it, all annotated clips) and the lists of HMDB51, found next to
    them, in ``../hmdb51`` or below the root. Values are spans [first frame, last frame, value] from 0; where spans
    overlap, the later one wins, as in the published code. Frames without a value belong to no clip.

    The early edition's files of five actions repeat the clips of others (climb_stairs in dive, and so on), 76 names in
    all; a clip counts only under the action in its name. That leaves 506 of the 582 lines of the test lists.

    Task `action`: fold 0 is the published one: test on the test lists, train on the rest of HMDB51. Fold 1 is the same
    without the clips of tested films in training. Some training films are held out for validation. Tasks `gender`,
    `face`, `nudity`, `skin_color`, `relationship`: a clip is a run of frames with one value. Task `attributes`: which
    of the five have a value other than 0 (multi-label), as in the published evaluation; a clip is a run of frames where
    that is known and does not change. Its classes are those of VISPR's task of the same name, so that networks can be
    trained there, as published. For these six tasks there are three folds, split by film.
    """

    name = "pa_hmdb51"
    origin = Origin(
        title="PA-HMDB51, annotations of HMDB51",
        url="https://github.com/VITA-Group/PA-HMDB51",
        licence="non-commercial research, with reference to Wu et al. (annotations); clips: see hmdb51",
        size="1 MB of annotations; clips: see hmdb51",
        layout="""\
            ROOT/                                                     (that of hmdb51)
              brush_hair/April_09_brush_hair_u_nm_np1_ba_goo_0.avi …
              testTrainMulti_7030_splits/brush_hair_test_split1.txt …
            ANNOTATIONS/
              raw_pa_hmdb51_annos/brush_hair.json …  (or PrivacyAttributes/)
              test_set/brush_hair.txt …""",
    )
    places = ("", "pa_hmdb51", "PA-HMDB51", "splits/pa_hmdb51")
    key_files = ("raw_pa_hmdb51_annos", "PrivacyAttributes")
    folds = (2, 3)

    def _make_tasks(self) -> Iterable[Task]:
        places = (self.annotations, self.annotations.parent / "hmdb51", self.root, self.root / "splits")
        self._read_lists(next((place / FOLDER for place in places if (place / FOLDER).is_dir()), places[0] / FOLDER))
        self._values = self._read_values()
        self._tested = self._read_tested()
        yield Task("action", tuple(sorted(set(self._actions.values()))))
        for attribute, names in ATTRIBUTES.items():
            found = {value for video in self._tested for value in self._values.get(video, {}).get(attribute, ())}
            yield Task(attribute, tuple(name for name in names if name != COEXISTING or name in found))
        yield Task("attributes", tuple(ATTRIBUTES), multilabel=True)

    def _read_values(self) -> dict[str, dict[str, list[str | None]]]:
        """Read the value of every frame, by video and attribute."""
        values: dict[str, dict[str, list[str | None]]] = {}
        editions = (sorted((self.annotations / edition).glob("*.json")) for edition in self.key_files)
        files = next(filter(None, editions), None)
        if files is None:
            raise InputError(f"{self.annotations} holds no {' or '.join(self.key_files)}; say where with --annotations")
        for path in files:
            for video, spans in read_json(path).items():
                try:
                    if self._actions[video] == path.stem:
                        values[video] = {name: _frames(name, spans[name]) for name in ATTRIBUTES}
                except (ValueError, LookupError, TypeError) as error:
                    reason = f"{path}: {video} cannot be used ({error})"
                    raise InputError(f"{reason}; take this file from the archive again") from error
        return values

    def _read_tested(self) -> set[str]:
        folder = self.annotations / "test_set"
        if not folder.is_dir():
            return set(self._values)
        listed = {
            path: read_lines(path, lambda line: (line["video"], self._actions[line["video"]]), ("video",))
            for path in folder.glob("*.txt")
        }
        tested = {video for path, videos in listed.items() for video, action in videos if action == path.stem}
        if unknown := tested - self._values.keys():
            raise InputError(f"{folder} has {min(unknown)}, which is not annotated; take both from the archive again")
        return tested

    def _read(self) -> Iterable[Record]:
        for clip in super()._read():
            yield clip
            if f"{clip.name}.avi" in self._tested:
                frames: dict[str, Any] = dict(self._values[f"{clip.name}.avi"])
                for task, values in {**frames, "attributes": _identifiable(frames)}.items():
                    for start, stop, value in _runs(values):
                        labels: dict[str, Label] = {task: value}
                        yield Record(f"{clip.name}:{task}:{start}", clip.source, labels, clip.subject, start, stop)

    def _split(self, task: str, fold: int) -> Split:
        records = self.records(task)
        if task != ACTION:
            of_film = rotated(sorted({record.subject for record in records}), fold)
            return split_by(records, lambda record: of_film[record.subject])
        test = [record for record in records if f"{record.name}.avi" in self._tested]
        left_out = {record.subject for record in test} if fold else set()
        others = [r for r in records if f"{r.name}.avi" not in self._tested and r.subject not in left_out]
        return split_off(others, test, task, 0.1)


def _frames(attribute: str, spans: list[Any]) -> list[str | None]:
    """Return the name of the value in every frame; None where there is none."""
    names, frames = ATTRIBUTES[attribute], list[str | None]()
    known = range(len(names) - (COEXISTING in names))
    for span in spans:
        first, last, value = span
        found = value if isinstance(value, list) else [value]
        if not (0 <= first <= last and set(found) <= set(known)):
            raise ValueError(f"{attribute} has {span}, which is not [first frame, last frame, value]")
        several = [number for number in found if number] or [0]
        frames += [None] * (last + 1 - len(frames))
        frames[first : last + 1] = [names[several[0]] if len(several) == 1 else COEXISTING] * (last + 1 - first)
    return frames


def _identifiable(frames: Mapping[str, Sequence[str | None]]) -> list[tuple[str, ...] | None]:
    """Return per frame the attributes with a value other than 0; None where one of the values is not known."""
    return [
        None
        if None in values
        else tuple(name for name, value in zip(frames, values, strict=True) if value != ATTRIBUTES[name][0])
        for values in zip(*frames.values(), strict=False)  # up to the end of the shortest
    ]


def _runs[Value](values: Iterable[Value | None]) -> Iterator[tuple[int, int, Value]]:
    """Return (start, stop, value) of consecutive equal values other than None."""
    start = 0
    for value, run in groupby(values):
        stop = start + len(list(run))
        if value is not None:
            yield start, stop, value
        start = stop
