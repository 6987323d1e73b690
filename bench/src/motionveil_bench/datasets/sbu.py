"""SBU Kinect Interaction: eight actions of two people."""

import re
from collections.abc import Iterable

from ..records import ACTION, Record, Split, Task
from .annotations import Line, groups_of, read_lines, span_of
from .dataset import AnnotatedDataset, Origin, split_tested

# Folders 01 to 08.
ACTIONS = (
    "approaching", "departing", "kicking", "pushing", "shaking_hands", "hugging", "exchanging_object", "punching",
)  # fmt: skip
# Unordered actor pairs, numbered as in the lists.
PAIRS = (
    "s01s02", "s01s03", "s01s07", "s02s03", "s02s06", "s02s07", "s03s04", "s03s05", "s03s06", "s02s04", "s04s06",
    "s02s05", "s03s07",
)  # fmt: skip
# The five official folds of the 21 sets; in a set, the first actor acts and the second reacts.
FOLDS = (
    ("s01s02", "s03s04", "s05s02", "s06s04"),
    ("s02s03", "s02s07", "s03s05", "s05s03"),
    ("s01s03", "s01s07", "s07s01", "s07s03"),
    ("s02s01", "s02s06", "s03s02", "s03s06"),
    ("s04s02", "s04s03", "s04s06", "s06s02", "s06s03"),
)
_NAME = re.compile(r"(s\d\ds\d\d)/(0[1-8])/(\d{3})")


class SBU(AnnotatedDataset):
    """SBU Kinect Interaction (Yun et al., 2012): 282 clips, 8 actions, 21 sets of 13 actor pairs of 7 people.

    Read from ``train.txt`` and ``test.txt`` (188 and 94 clips), from the code of Ilic et al. (CVPR 2024).

    Task `action`: folds 0 to 4 are the official ones, split by set, with some training sets held out for validation.
    The same seven people act in all folds. Fold 5 follows the lists, which put clips of the same set in both training
    and test. Task `identity` (one of 13 pairs) has one fold, from the lists, with some training clips of each pair held
    out for validation.
    """

    name = "sbu"
    origin = Origin(
        title="SBU Kinect Interaction, clean version",
        url="https://www3.cs.stonybrook.edu/~kyun/research/kinect_interaction/index.html",
        licence="research use, with reference to Yun et al. (2012)",
        size="282 clips 640x480 at 15 fps, colour and depth",
        layout="""\
            ROOT/
              s01s02/01/001/rgb_000001.png …   (set/action/take; depth pictures may lie beside)
              train.txt, test.txt              (or elsewhere: --annotations)""",
        lists="data/splits/sbu",
    )
    places = ("", "splits", "annotations")
    key_files = ("train.txt",)
    folds = (len(FOLDS) + 1, 1)

    def _make_tasks(self) -> Iterable[Task]:
        return Task("action", ACTIONS), Task("identity", PAIRS)

    def _read(self) -> Iterable[Record]:
        train, test = (read_lines(self.annotations / f"{part}.txt", self._record) for part in ("train", "test"))
        self._tested = {record.name for record in test}
        return [*train, *test]

    def _record(self, line: Line) -> Record:
        one_set, action, _ = groups_of(_NAME, line["name"])
        pair = "".join(sorted((one_set[:3], one_set[3:])))
        if (int(line["person"]), int(line["action"])) != (PAIRS.index(pair), int(action) - 1):
            raise ValueError("person or action are those of another clip")
        labels = {"action": ACTIONS[int(action) - 1], "identity": pair}
        return Record(line["name"], self._frames(line["name"]), labels, one_set, *span_of(line, "t_start", "t_end"))

    def _frames(self, name: str) -> str:
        """Return the frame folder, or a pattern for the RGB frames if it also holds depth maps."""
        folder = self._source(name, f"{name[:6]}/{name}")
        suffixes = [suffix for suffix in ("png", "jpg") if any((self.root / folder).glob(f"rgb*.{suffix}"))]
        return f"{folder}/rgb*.{suffixes[0]}" if suffixes else folder

    def _split(self, task: str, fold: int) -> Split:
        def is_tested(record: Record) -> bool:
            if task == ACTION and fold < len(FOLDS):
                return record.subject in FOLDS[fold]
            return record.name in self._tested

        return split_tested(self.records(task), is_tested, task, 0.1, by_subject=task == ACTION)


class SBUPublished(SBU):
    """SBU as evaluated by Ilic et al. (CVPR 2024): the lists of 188 and 94 clips for both tasks; privacy networks see
    16 frames.

    Inferred from Table 1: 90.43 (ResNet-18) is 85 of 94, 92.55 (MViT) 87 of 94. (87.50 is 77 of 88, 91.11 82 of 90: the
    last batch seems to have been left out for some networks; here all 94 count.) **Clips of one set are in all parts.**
    """

    name = "sbu_published"
    folds = (1, 1)
    views = 16

    def _split(self, task: str, fold: int) -> Split:
        return super()._split(task, len(FOLDS))
