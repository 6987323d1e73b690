"""A rehearsal runs all parts of an experiment in miniature, to find errors before a long run."""

from collections.abc import Iterable, Mapping
from dataclasses import replace
from typing import Any

from motionveil.networks.features import FEATURE_EXTRACTORS

from ..datasets import AnnotatedDataset
from ..models import get_network
from ..models.hub import HUB
from ..records import Record, Split, Task
from .experiment import Experiment

_SUBSTITUTES = {**dict.fromkeys(FEATURE_EXTRACTORS, "parts"), "raft": "dis"}  # which need no weights
_SMALL: Mapping[str, Mapping[str, Any]] = {
    "training": {"epochs": 1, "batch_size": 4, "accumulate": 1, "warmup_epochs": 0},
    "sampling": {"samples": 1, "views": 1, "size": 64},
}
_SHORT: Mapping[str, Any] = dict.fromkeys(
    ("rounds", "degradation_steps", "utility_steps", "budget_steps", "suppress_steps", "attack_steps", "use_steps"), 1
)


def rehearsed(experiment: Experiment) -> Experiment:
    """The same experiment with a few clips of the first fold, one epoch and small frames. Its results are meaningless.

    All networks are still trained on original video and evaluate every obfuscation, and for each task, one is trained
    on every obfuscation. Networks of obfuscators that need weights are replaced by the embedded encoder and DIS.
    """
    special = {
        network: {part: {**settings, **_SMALL[part]} for part, settings in own.items()}
        for network, own in experiment.special.items()
    }
    for network in experiment.every_network():
        if network.startswith(HUB):  # fixed input size
            size = experiment.sampling_of(network).applied_to(get_network(network)).size
            special.setdefault(network, {}).setdefault("sampling", {})["size"] = size
    return replace(
        experiment,
        name=f"{experiment.name}_rehearsal",
        seeds=1,
        folds=(),
        two_fold=tuple(replace(group, seeds=1) for group in experiment.two_fold),
        learned={
            name: replace(learning, **_SHORT, final_steps=0, batch_size=2, accumulate=1)
            for name, learning in experiment.learned.items()
        },
        training=replace(experiment.training, **_SMALL["training"]),
        sampling=replace(experiment.sampling, **_SMALL["sampling"]),
        special=special,
        substitutes={**_SUBSTITUTES, **experiment.substitutes},
        is_rehearsal=True,
    )


class Miniature(AnnotatedDataset):
    """A few clips of a dataset in one fold: for each task `tested` clips each for validation and test, and one training
    clip of each of their classes.
    """

    def __init__(self, dataset: AnnotatedDataset, tested: int = 2) -> None:
        self.name, self.origin, self.views = dataset.name, dataset.origin, dataset.views  # type: ignore[misc]
        self._dataset, self._tested = dataset, tested
        super().__init__(dataset.root, dataset.annotations)

    def _make_tasks(self) -> Iterable[Task]:
        return self._dataset.tasks.values()

    def _check(self) -> None:
        """No-op: classes are missing on purpose, and the complete dataset was checked."""

    def _read(self) -> Iterable[Record]:
        splits = [self._split(task, 0) for task in self.tasks]
        return {clip.name: clip for split in splits for part in split.parts.values() for clip in part}.values()

    def _split(self, task: str, fold: int) -> Split:
        whole, train = self._dataset.split(task, fold), dict[str, Record]()
        validation, test = whole.validation[: self._tested], whole.test[: self._tested]
        wanted = {name for clip in (*validation, *test) for name in clip.classes(task)}
        for clip in whole.train:
            for name in wanted.intersection(clip.classes(task)):
                train.setdefault(name, clip)
        return Split(tuple({clip.name: clip for clip in train.values()}.values()), validation, test)
