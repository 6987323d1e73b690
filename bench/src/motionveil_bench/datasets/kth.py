"""KTH: six actions of 25 people."""

import re
from collections.abc import Iterable, Mapping
from pathlib import PurePosixPath

from ..records import ACTION, Record, Split, Task
from .annotations import Line, groups_of, read_lines, span_of
from .dataset import AnnotatedDataset, Origin, SplitPart, split_by, split_off

ACTIONS = ("boxing", "handclapping", "handwaving", "jogging", "running", "walking")
PEOPLE = tuple(f"person{number:02}" for number in range(1, 26))
# Official training and validation subjects; the other nine are the test set.
TRAINING = (11, 12, 13, 14, 15, 16, 17, 18)
VALIDATION = (19, 20, 21, 23, 24, 25, 1, 4)
MISSING = "person13_handclapping_d3"  # not in the archive; lists that include it repeat the times of d2
_NAME = re.compile(r"(person\d\d)_([a-z]+)_(d[1-4])")


class KTH(AnnotatedDataset):
    """KTH actions (Schüldt et al., 2004): 2391 sequences in 599 videos, 6 actions, 25 people, 4 settings.

    Read from ``sequences.csv`` (the times of up to four sequences per video, as in the publisher's 00sequences.txt) and
    ``metadata.csv`` (training or test, per video, for the identity), both from the code of Ilic et al. (CVPR 2024). One
    clip is one sequence, since the scene may be empty between sequences. Sequences of some videos overlap by a few
    frames, as published; none reaches into another video.

    Task `action` uses the official split by subject: 8 for training, 8 for validation, 9 for testing. Task `identity`
    has one fold: metadata.csv lists one test video per person and action. One of the other three is held out for
    validation, rotating through the settings (a lone video stays in training).
    """

    name = "kth"
    origin = Origin(
        title="KTH actions",
        url="https://www.csc.kth.se/cvap/actions/",
        licence="research use, with reference to Schüldt, Laptev and Caputo (2004)",
        size="1.1 GB, 599 videos, 160x120",
        layout="""\
            ROOT/
              boxing/person01_boxing_d1_uncomp.avi …   (or folders of frames; the six folders may be missing)
              sequences.csv, metadata.csv              (or elsewhere: --annotations)""",
        lists="data/splits/kth",
    )
    places = ("", "splits", "annotations")
    key_files = ("sequences.csv",)

    def _make_tasks(self) -> Iterable[Task]:
        return Task("action", ACTIONS), Task("identity", PEOPLE)

    def _read(self) -> Iterable[Record]:
        self._is_tested = dict(
            read_lines(
                self.annotations / "metadata.csv",
                lambda line: (line["video"].removesuffix("_uncomp"), {"train": False, "test": True}[line["set"]]),
            )
        )
        for clips in read_lines(self.annotations / "sequences.csv", self._records_of, ends_early=True):
            yield from clips

    def _records_of(self, line: Line) -> list[Record]:
        """Return the clips of one video."""
        video = line["name"]
        person, action, _ = groups_of(_NAME, video)
        if video == MISSING:
            return []
        if video not in self._is_tested:
            raise ValueError(f"{video} is not in metadata.csv")
        stem, labels = f"{video}_uncomp", {"action": action, "identity": person}
        source = self._source(f"{action}/{stem}.avi", f"{stem}.avi", f"{action}/{stem}", stem)
        return [Record(name, source, labels, person, *span) for name, span in self._spans_of(line).items()]

    def _spans_of(self, line: Line) -> Mapping[str, tuple[int, int | None]]:
        """Return start and stop of the clips of one video by name."""
        return {
            f"{line['name']}_{number}": span_of(line, f"s{number}_start", f"s{number}_end")
            for number in range(1, 5)
            if line.get(f"s{number}_start")
        }

    def _split(self, task: str, fold: int) -> Split:
        return split_by(self.records(task), _part_of_person if task == ACTION else self._part_of_video)

    def _part_of_video(self, record: Record) -> SplitPart:
        video = PurePosixPath(record.source).name.partition("_uncomp")[0]
        if self._is_tested[video]:
            return "test"
        stem, setting = video[:-1], int(video[-1])
        training = [n for n in range(1, 5) if not self._is_tested.get(f"{stem}{n}", True) and f"{stem}{n}" != MISSING]
        turn = PEOPLE.index(record.subject) + ACTIONS.index(str(record.labels["action"]))
        return "validation" if training != [setting] and setting == training[turn % len(training)] else "train"


def _part_of_person(record: Record) -> SplitPart:
    number = int(record.subject.removeprefix("person"))
    return "train" if number in TRAINING else "validation" if number in VALIDATION else "test"


class KTHPublished(KTH):
    """KTH by whole videos, as in Ilic et al. (CVPR 2024): 300 test videos for actions, 150 for identity.

    Inferred from Table 1: 89.67 (I3D) is 269 of 300, 88.33 (CSN) 265 of 300; 87.33 (ResNet-18) is 131 of 150, and
    metadata.csv has 150 test videos. The paper does not say which 300, only that all 25 people appear in both training
    and test. Here, two settings per person and action are used for training and validation, and the other two for
    testing. **The same people are in all splits**, so actions are easier than in `kth`.
    """

    name = "kth_published"

    def _spans_of(self, line: Line) -> Mapping[str, tuple[int, int | None]]:
        return {line["name"]: (0, None)}

    def _split(self, task: str, fold: int) -> Split:
        split = split_by(self.records(task), self._part_of_video)
        if task != ACTION:
            return split
        return split_off(split.train, (*split.validation, *split.test), task, 0.2, by_subject=False)
