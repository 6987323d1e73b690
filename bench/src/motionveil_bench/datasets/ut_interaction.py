"""UT-Interaction, segmented: six actions of two people."""

import re
from collections.abc import Iterable
from pathlib import PurePosixPath

from motionveil import InputError

from ..records import ACTION, Record, Split, Task
from .annotations import Line, read_lines
from .dataset import AnnotatedDataset, Origin, SplitPart, rotated, split_by

ACTIONS = ("handshake", "hug", "kick", "point", "punch", "push")  # in the order of the labels 0 to 5 of the archive
# The sequences: 1 to 10 are set 1, 11 to 20 are set 2. Each shows one pair in its own clothes.
PAIRS = tuple(f"seq{number:02}" for number in range(1, 21))
_NAME = re.compile(r"(\d+)_(\d+)_([0-5])")


class UTInteraction(AnnotatedDataset):
    """UT-Interaction (Ryoo and Aggarwal, 2010), the 120 segmented clips: 6 actions, 20 sequences in two sets.

    Read from ``labels.csv`` (columns path, sequence_pair, action), or, where there is none, from the names of the
    original files, ``index_sequence_label.avi``.

    Task `action`: folds 0 to 2 partition the twenty sequences, both sets in each; three of the others are for
    validation. Folds 3 to 22 are the usual leave-one-sequence-out within a set: fold 2 + n tests on sequence n, and
    the one after it in its set is for validation.

    Task `identity`: one of the twenty pairs. Fold k tests on actions k and k + 3, which are unseen in training and
    validation; the three folds test every clip once. Clothing is part of a pair's identity, since the same people
    reappear in different outfits. Crops of `point` show only one person.

    Sequence 6 has no punch and sequence 8 has two (``43_8_4`` and ``44_8_4``). This is not a labelling error: both show
    the black jacket and the red hood of sequence 8, not the striped shirts of sequence 6, and the archive's index,
    which is chronological, has both among the clips of sequence 8. They stay as published.
    """

    name = "ut_interaction"
    origin = Origin(
        title="UT-Interaction, segmented set 1 and set 2",
        url="https://cvrc.ece.utexas.edu/SDHA2010/Human_Interaction.html",
        licence="research use, with reference to Ryoo and Aggarwal (2010)",
        size="30 MB, 120 clips",
        layout="""\
            ROOT/
              labels.csv                                         (optional)
              ut-interaction_segmented_set1/segmented_set1/0_1_4.avi …   (index_sequence_label, any folder)
              ut-interaction_segmented_set2/segmented_set2/0_11_4.avi …""",
    )
    folds = (3 + len(PAIRS), 3)

    def _make_tasks(self) -> Iterable[Task]:
        return Task("action", ACTIONS), Task("identity", PAIRS)

    def _read(self) -> Iterable[Record]:
        labels = self.annotations / "labels.csv"
        return read_lines(labels, _record) if labels.exists() else self._read_names()

    def _read_names(self) -> Iterable[Record]:
        found: dict[tuple[int, int, int], Record] = {}
        for path in self.root.rglob("*.avi"):
            if path.name.startswith("."):
                continue
            match = _NAME.fullmatch(path.stem)
            if match is None or not 1 <= int(match[2]) <= len(PAIRS):
                raise InputError(f"{path} is not named index_sequence_label.avi as in the archive; take it out")
            index, sequence, label = map(int, match.groups())
            labels = {"action": ACTIONS[label], "identity": PAIRS[sequence - 1]}
            source = path.relative_to(self.root).as_posix()
            found[sequence, index, label] = Record(path.stem, source, labels, PAIRS[sequence - 1])
        if not found:
            raise InputError(
                f"{self.root} holds neither labels.csv nor any .avi; unpack the segmented sets from {self.origin.url}"
            )
        return (found[key] for key in sorted(found))

    def partitions(self, task: str) -> tuple[tuple[int, ...], ...]:
        """Return the three folds together; for `action` the sequences of set 1, and those of set 2, too."""
        self.records(task)
        groups = (range(3), range(3, 13), range(13, 23))
        return tuple(tuple(group) for group in (groups if task == ACTION else groups[:1]))

    def _split(self, task: str, fold: int) -> Split:
        by, parts = "identity", dict[str, SplitPart]()
        if task == "identity":
            by, parts = "action", rotated(ACTIONS, fold)
        elif fold < 3:
            parts = rotated(PAIRS, fold)
        else:
            number, one_set = (fold - 3) % 10, PAIRS[:10] if fold < 13 else PAIRS[10:]
            parts = {
                **dict.fromkeys(one_set, "train"),
                one_set[number]: "test",
                one_set[(number + 1) % 10]: "validation",
            }
        return split_by(self.records(task), lambda record: parts.get(str(record.labels[by]), ""))


def _record(line: Line) -> Record:
    path, action, pair = PurePosixPath(line["path"]), line["action"], line["sequence_pair"]
    if action not in ACTIONS or pair not in PAIRS:
        raise ValueError(f"action must be one of {', '.join(ACTIONS)}, sequence_pair one of {PAIRS[0]} to {PAIRS[-1]}")
    return Record(path.stem, str(path), {"action": action, "identity": pair}, pair)
