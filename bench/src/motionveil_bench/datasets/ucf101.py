"""UCF101, and a five-class subset that humans can recognise from motion alone."""

import re
from collections.abc import Iterable
from pathlib import PurePosixPath
from typing import ClassVar

from motionveil import InputError

from ..records import Record, Split, Task
from .annotations import Line, groups_of, read_lines
from .dataset import AnnotatedDataset, Origin, split_tested

_NAME = re.compile(r"(\w+)/(v_\w+_g\d\d)_c\d\d\.avi")


class UCF101(AnnotatedDataset):
    """UCF101 (Soomro et al., 2012): 13320 clips, 101 actions.

    Read from ``classInd.txt``, ``trainlist01.txt`` and ``testlist01.txt`` to ``testlist03.txt``; all other clips are
    training data. Task `action`, three official folds: clips of one group (gNN of a class, cut from one video) never
    cross splits. Some training groups of each class are held out for validation.
    """

    name = "ucf101"
    origin = Origin(
        title="UCF101 and its 'Train/Test Splits for Action Recognition'",
        url="https://www.crcv.ucf.edu/data/UCF101.php",
        licence="research use, with reference to Soomro, Zamir and Shah (2012); videos from YouTube",
        size="6.5 GB, 13320 videos 320x240",
        layout="""\
            ROOT/
              ApplyEyeMakeup/v_ApplyEyeMakeup_g01_c01.avi …     (or folders of frames; may lie in UCF-101/)
              ucfTrainTestlist/classInd.txt, trainlist01.txt …   (or elsewhere: --annotations)""",
    )
    places = ("", "ucfTrainTestlist", "splits", "annotations")
    key_files = ("classInd.txt",)
    chosen: ClassVar[tuple[str, ...]] = ()  # the classes that are used; empty for all
    required_lists: ClassVar[int] = 3  # number of splits that must exist

    def _make_tasks(self) -> Iterable[Task]:
        classes = read_lines(self.annotations / "classInd.txt", lambda line: line["name"], ("number", "name"))
        return (Task("action", self.chosen or tuple(classes)),)

    def _read(self) -> Iterable[Record]:
        clips: dict[str, Record] = {}
        for file, columns in (("trainlist01.txt", ("path", "number")), ("testlist01.txt", ("path",))):
            clips |= {record.name: record for record in read_lines(self.annotations / file, self._record, columns)}
        self._tested = []
        for number in range(1, 4):
            path = self.annotations / f"testlist{number:02}.txt"
            if number > self.required_lists and not path.exists():
                break
            self._tested.append(set(read_lines(path, lambda line: PurePosixPath(line["path"]).stem, ("path",))))
            if unknown := self._tested[-1] - clips.keys():
                raise InputError(f"{path} has {min(unknown)}, which is not in split 1; take the original files")
        return [clips[name] for name in sorted(clips) if clips[name].labels["action"] in self.tasks["action"].classes]

    def _record(self, line: Line) -> Record:
        path = line["path"]
        action, group = groups_of(_NAME, path)
        folder = path.removesuffix(".avi")
        source = self._source(path, f"UCF-101/{path}", folder, f"UCF-101/{folder}")
        return Record(PurePosixPath(folder).name, source, {"action": action}, group)

    def num_folds(self, task: str) -> int:
        """Return the number of lists. Raises OptionError if the dataset does not have the task."""
        self.records(task)
        return len(self._tested)

    def _split(self, task: str, fold: int) -> Split:
        return split_tested(self.records(task), lambda record: record.name in self._tested[fold], task, 0.15)


class UCF5(UCF101):
    """The five UCF101 classes from the human study by Ilic et al. (ECCV 2022, "Is Appearance Free Action Recognition
    Possible?"; their code names them), recognised from motion alone nearly as well as from video.

    Read from the UCF101 lists, filtered to these classes. Only the first split is required.
    """

    name = "ucf101_5"
    chosen = ("JumpingJack", "Lunges", "PullUps", "PushUps", "Swing")
    required_lists = 1
