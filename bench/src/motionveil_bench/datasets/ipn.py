"""IPN Hand: thirteen gestures of fifty people."""

from collections.abc import Iterable, Mapping
from functools import cached_property

from ..records import Record, Split, Task
from .annotations import Line, read_lines, span_of
from .dataset import AnnotatedDataset, Origin, mirrored_names, split_tested

GENDERS = {"M": "man", "W": "woman"}
NON_GESTURE = "D0X"


class IPNHand(AnnotatedDataset):
    """IPN Hand (Benitez-Garcia et al., 2021): 4218 gestures of 13 kinds in 200 videos of 50 people.

    Read from ``classIdx.txt``, ``Annot_trainList.txt``, ``Annot_testList.txt`` (label and frames, from 1, both ends
    included) and ``metadata_train.csv``, ``metadata_test.csv`` (M or W). One clip is one gesture; the 1431 spans
    without one (D0X) are left out, as in Ilic et al. (CVPR 2024).

    Tasks `action` and `gender` use the official split: 37 people for training, 13 for testing. Some training subjects
    of each gender are held out for validation; the splits are subject-disjoint.
    """

    name = "ipn"
    origin = Origin(
        title="IPN Hand",
        url="https://gibranbenitez.github.io/IPN_Hand/",
        licence="CC BY 4.0",
        size="200 videos 640x480, about 800000 frames",
        layout="""\
            ROOT/
              frames/1CM1_1_R_#217/1CM1_1_R_#217_000001.jpg …   (or videos/1CM1_1_R_#217.avi)
              annotations/classIdx.txt, Annot_trainList.txt, metadata_train.csv …""",
        lists="data/splits/ipn",
    )
    places = ("annotations", "", "splits")
    key_files = ("Annot_trainList.txt",)

    def _make_tasks(self) -> Iterable[Task]:
        classes = dict(read_lines(self.annotations / "classIdx.txt", lambda line: (line["label"], line["readable"])))
        self._gestures = {label: name for label, name in classes.items() if label != NON_GESTURE}
        gestures = tuple(self._gestures.values())
        return Task("action", gestures, mirrored=mirrored_names(gestures)), Task("gender", tuple(GENDERS.values()))

    def _read(self) -> Iterable[Record]:
        self._genders: dict[str, str] = {}
        for part in ("train", "test"):
            metadata = self.annotations / f"metadata_{part}.csv"
            genders = dict(read_lines(metadata, lambda line: (line["video"], GENDERS[line["label"]])))
            self._genders |= genders
            self._tested = {_subject_of(video) for video in genders}  # ends up as the test subjects
            clips = read_lines(self.annotations / f"Annot_{part}List.txt", self._record)
            yield from (clip for clip in clips if clip is not None)

    def _record(self, line: Line) -> Record | None:
        video, label = line["video"], line["label"]
        if label == NON_GESTURE:
            return None
        start, stop = span_of(line, "t_start", "t_end")
        labels = {"action": self._gestures[label], "gender": self._genders[video]}
        return Record(f"{video}_{start:06}", self._frames(video), labels, _subject_of(video), start, stop)

    def _frames(self, video: str) -> str:
        return self._source(f"frames/{video}", f"videos/{video}.avi", video, f"{video}.avi")

    def _split(self, task: str, fold: int) -> Split:
        return split_tested(self.records(task), lambda record: record.subject in self._tested, "gender", 0.15)


def _subject_of(video: str) -> str:
    return video.rsplit("_", 2)[0]  # 1CM1_4_R_#229: the fourth person of the first recording


class IPNPublished(IPNHand):
    """IPN Hand as evaluated by Ilic et al. (CVPR 2024): gender is classified per video, on 52 test videos.

    Inferred from Table 1: 88.46 (ResNet-18) is 46 of 52, 94.23 (ViT-B/16) 49 of 52, and metadata_test.csv has 52
    videos. Actions and people are as in `ipn`; the splits are subject-disjoint.
    """

    name = "ipn_published"

    def _read(self) -> Iterable[Record]:
        yield from super()._read()
        for video, gender in self._genders.items():
            yield Record(video, self._frames(video), {"gender": gender}, _subject_of(video))

    @cached_property
    def _records(self) -> Mapping[str, tuple[Record, ...]]:
        whole = [clip for clip in self._clips if "action" not in clip.labels]
        return {"action": tuple(clip for clip in self._clips if "action" in clip.labels), "gender": tuple(whole)}
