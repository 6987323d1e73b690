"""Your own videos, in one folder per class."""

from collections import defaultdict
from collections.abc import Iterable
from pathlib import Path

from motionveil import InputError

from ..records import ACTION, Record, Split, Task
from .annotations import Line, read_lines
from .dataset import AnnotatedDataset, Origin, SplitPart, mirrored_names, rotated, split_by
from .sources import IMAGE_SUFFIXES, VIDEO_SUFFIXES


class ClassFolder(AnnotatedDataset):
    """Any folder with the layout class/video, where a video is a file or a folder of images.

    Task `action`: the name of the folder. Three folds, which test each clip once. Names that differ only in left and
    right, or clockwise and anticlockwise, are mirror images of each other.

    With ``subjects.csv`` (columns video and subject; the video as class/video), splits of `action` never divide a
    subject, which requires at least three subjects per action, and there is a task `identity`, whose folds divide the
    clips of each subject. Without this file, clips of one person may be in training and test; mention that with any
    result.
    """

    name = "class_folder"
    origin = Origin(
        title="A folder of videos of your own",
        url="your own videos",
        licence="yours to know",
        size="any; at least three clips per class",
        layout="""\
            ROOT/
              subjects.csv         (optional; columns video,subject)
              wave/anna_1.mp4 …
              walk/ben_1.mp4 …     (or folders of pictures)""",
    )
    folds = (3, 3)

    def _make_tasks(self) -> Iterable[Task]:
        self._subjects = self._read_subjects()
        folders = sorted(folder for folder in self.root.iterdir() if folder.is_dir() and folder.name[0] not in "._")
        self._videos = {each.name: sorted(path.name for path in each.iterdir() if _is_clip(path)) for each in folders}
        for label, videos in self._videos.items():
            if len(videos) < 3:
                raise InputError(
                    f"{self.root / label} holds {len(videos)} videos; a class needs at least three, "
                    "one each for training, validation and test"
                )
        if len(self._videos) < 2:
            raise InputError(
                f"{self.root} holds {len(self._videos)} folders of videos; give a folder per class, at least two"
            )
        actions = tuple(self._videos)
        yield Task("action", actions, mirrored=mirrored_names(actions))
        if self._subjects:
            yield Task("identity", tuple(sorted(set(self._subjects.values()))))

    def _read_subjects(self) -> dict[str, str]:
        path = self.annotations / "subjects.csv"
        lines = read_lines(path, self._subject_of) if path.exists() else []
        if len(subjects := dict(lines)) < len(lines):
            raise InputError(f"{path} names a video twice; keep one of the lines")
        return subjects

    def _subject_of(self, line: Line) -> tuple[str, str]:
        if not line["subject"]:
            raise ValueError("the subject is empty")
        if not (self.root / line["video"]).exists():
            raise ValueError(f"there is no {line['video']} below {self.root}")
        return line["video"], line["subject"]

    def _read(self) -> Iterable[Record]:
        for label, videos in self._videos.items():
            for video in videos:
                source = f"{label}/{video}"
                if self._subjects and source not in self._subjects:
                    raise InputError(f"{self.annotations / 'subjects.csv'} has no line for {source}; add one")
                subject = self._subjects.get(source, "")
                identity = {"identity": subject} if subject else {}
                yield Record(source, source, {"action": label, **identity}, subject)

    def _split(self, task: str, fold: int) -> Split:
        records = self.records(task)
        if task == ACTION and self._subjects:
            if len(people := set(self._subjects.values())) < 3:
                raise InputError(
                    f"{self.annotations / 'subjects.csv'} names {len(people)} subjects; with fewer than three no split "
                    "of action can keep them apart: add videos of others, or take the file away"
                )
            of_subject = rotated(sorted(people), fold)
            return split_by(records, lambda record: of_subject[record.subject])
        alike = defaultdict[str, list[str]](list)
        for record in records:
            alike[str(record.labels[task])].append(record.name)
        parts: dict[str, SplitPart] = {}
        for names in alike.values():
            parts |= rotated(names, fold)
        return split_by(records, lambda record: parts[record.name])


def _is_clip(path: Path) -> bool:
    """Whether a path is a video file or an image folder, and not hidden."""
    if path.name.startswith("."):
        return False
    if path.is_dir():
        return any(child.suffix.lower() in IMAGE_SUFFIXES for child in path.iterdir())
    return path.suffix.lower() in VIDEO_SUFFIXES
