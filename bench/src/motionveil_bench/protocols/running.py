"""Runs experiments: creates copies, trains and evaluates networks, and appends rows. Resumes interrupted runs."""

import math
import time
from collections import defaultdict
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass, replace
from functools import cached_property, partial
from pathlib import Path
from typing import Any

import torch
from filelock import Timeout

from motionveil import InputError, OptionError

from ..adversarial.history import LearningProgress
from ..adversarial.learner import Instance
from ..copies.obfuscations import ORIGINAL
from ..copies.preparation import Preparation
from ..datasets import AnnotatedDataset, get_dataset
from ..models.hub import HUB, row_name
from ..records import ACTION, Row, append_rows, hash_of, lock_of, read_rows
from ..training import is_finished
from .evaluator import Evaluator
from .experiment import Experiment, TrainingRun, Work
from .rehearsal import Miniature


@dataclass(frozen=True)
class Places:
    """Folders and files of a run."""

    root: Path  # of the dataset
    annotations: Path | None  # None for those of the original archives
    work: Path  # for copies and trained networks; may be deleted
    results: Path  # the file of rows
    attribute_root: Path | None = None  # of the dataset that attributes are learned from, if it is another one
    attribute_annotations: Path | None = None


Copy = tuple[Preparation, str, str]  # footage, source, and name of the obfuscator


@dataclass(frozen=True)
class Plan:
    """The remaining work: copies, trainings, evaluations, and learned obfuscators."""

    copies: tuple[Copy, ...]
    trainings: tuple[TrainingRun, ...]
    evaluations: int
    learned: tuple[Instance, ...] = ()


@dataclass(frozen=True)
class Step:
    """Progress: the current activity, and how much of it is done."""

    what: str
    done: int
    total: int
    detail: str = ""


class Benchmark:
    """One experiment on one dataset.

    Several processes may run it at the same time; each skips trainings that another one works on. Raises InputError if
    the dataset is incomplete, OptionError if dataset and experiment do not match.

    Args:
        memory: GiB for decoded clips if the disk is full.
        threads: CPU threads for networks; None for torch's default.
    """

    def __init__(
        self, experiment: Experiment, places: Places, *, memory: float = 3.0, threads: int | None = None
    ) -> None:
        if threads:
            torch.set_num_threads(threads)
        self.places = places
        self.dataset = self._open(experiment, experiment.dataset, places.root, places.annotations)
        self.experiment = experiment.for_tasks(self.dataset.tasks)
        footage = self._attributes = experiment.footage(self.dataset, places.work, memory)
        self.preparation, self.store = footage.preparation, footage.store
        self.preparation.sources = self.sources
        for other in self.experiment.other_datasets():
            if places.attribute_root is None:
                raise OptionError(
                    f"{experiment.name} takes attributes from {other}; say where it is with --attribute-root"
                )
            try:
                dataset = self._open(experiment, other, places.attribute_root, places.attribute_annotations)
            except InputError as error:
                raise InputError(str(error).replace("--annotations", "--attribute-annotations")) from error
            self._attributes = experiment.footage(dataset, places.work, memory)
            self._attributes.preparation.digests = self.preparation.digests  # both use the same file
            self._attributes.preparation.sources = dataset.sources(task for task in dataset.tasks if task != ACTION)
        self.evaluator = Evaluator(self.experiment, footage, self._attributes, places.work)
        self._size = -1
        self._existing: dict[tuple[Any, ...], list[Row]] = {}

    @staticmethod
    def _open(experiment: Experiment, name: str, root: Path, annotations: Path | None) -> AnnotatedDataset:
        dataset = get_dataset(name, root, annotations)
        return Miniature(dataset) if experiment.is_rehearsal else dataset

    @cached_property
    def work(self) -> tuple[Work, ...]:
        """All evaluations."""
        return self.experiment.work({task: self.dataset.num_folds(task) for task in self.experiment.networks})

    @cached_property
    def runs(self) -> tuple[TrainingRun, ...]:
        """All training runs."""
        return tuple(dict.fromkeys(run for run, _, _ in self.work))

    @cached_property
    def sources(self) -> tuple[str, ...]:
        """All files that the splits of these tasks use."""
        return self.dataset.sources(self.experiment.networks)

    def instances(self, obfuscator: str) -> tuple[Instance, ...]:
        """The trainings of a learned obfuscator that are evaluated; the first if none are."""
        first = Instance(obfuscator, 0, (*self.experiment.folds_of(ACTION), 0)[0])
        return self._instances(each for each in self.work if each[1] == obfuscator) or (first,)

    def _instances(self, work: Iterable[Work]) -> tuple[Instance, ...]:
        found = (self.evaluator.instance(run, test_obfuscator) for run, test_obfuscator, _ in work)
        return tuple(dict.fromkeys(instance for instance in found if instance is not None))

    def _copies(self, work: Iterable[Work]) -> list[Copy]:
        """List the copies that these evaluations need: test clips, plus any obfuscated training clips."""
        copies: dict[Copy, None] = {}
        for run, test_obfuscator, protocol in work:
            if test_obfuscator == ORIGINAL:
                continue
            clips = [(self.preparation, self.evaluator.split(run).test)]
            if run.obfuscator == test_obfuscator and not self.experiment.is_with_obfuscator(run, protocol):
                split = self.evaluator.training_split(run)
                where = self._attributes.preparation if run.learn_from else self.preparation
                clips.append((where, (*split.train, *split.validation)))
            name = self.evaluator.copy_name(run, test_obfuscator)
            for where, records in clips:
                copies |= dict.fromkeys((where, source, name) for source in sorted({each.source for each in records}))
        return list(copies)

    def plan(self) -> Plan:
        remaining = [each for name in self.experiment.every_obfuscator() for each in self.remaining(name)]
        trained = dict.fromkeys(
            run for run, _, protocol in remaining if not self.experiment.is_with_obfuscator(run, protocol)
        )
        return Plan(
            tuple(copy for copy in self._copies(remaining) if not copy[0].is_ready(*copy[1:])),
            tuple(run for run in trained if not is_finished(self.evaluator.folder(run))),
            len(remaining),
            tuple(each for each in self._instances(remaining) if not self.evaluator.learner.is_learned(each)),
        )

    def read_sources(self, on_step: Callable[[Step], None]) -> None:
        """Compute the digests of all files. Raises InputError for missing ones."""
        for done, source in enumerate(self.sources):
            on_step(Step("reading files", done, len(self.sources)))
            self.preparation.digest(source)
        self.preparation.digests.save()

    def check(self, on_step: Callable[[Step], None] = lambda step: None) -> None:
        """Check that all weights and sources exist. Raises WeightsError or InputError."""
        self.read_sources(on_step)
        for obfuscator in self.experiment.every_obfuscator():
            remaining = self.remaining(obfuscator)
            if obfuscator in self.experiment.learned:
                for instance in self._instances(remaining):
                    self.evaluator.learner.check(instance)
                    self.evaluator.learner.folder(instance)
            elif not all(where.is_ready(source, name) for where, source, name in self._copies(remaining)):
                self.preparation.check(obfuscator)
        for run in self.runs:
            if run.learn_from:
                if run.obfuscator in self.experiment.learned:
                    self.evaluator.learner.check_moving(run.obfuscator, self.evaluator.training_split(run))
                self.evaluator.configuration(run, run.obfuscator)  # checks every file
        for name, task in dict.fromkeys((run.network, run.task) for run in self.runs):
            if self.experiment.training_of(name).train == "probe":
                self.evaluator.trunk(name)
            elif name in self.experiment.weights or name.startswith(HUB):
                self.evaluator.build(name, task, seed=0)
        self.preparation.digests.save()

    def run(self, on_step: Callable[[Step], None] = lambda step: None) -> None:
        """Do the remaining work. on_step: progress callback. Raises the errors of `check` first."""
        self.check(on_step)
        for obfuscator in self.experiment.every_obfuscator():
            remaining = self.remaining(obfuscator)
            self.learn(self._instances(remaining), on_step)
            self._copy_all(self._copies_with_shared_networks(obfuscator, remaining), on_step)

            def evaluate(work: Work, done: int, total: int = len(remaining)) -> None:
                if not self._is_done(*work):
                    rows = self._equivalent_rows(*work)
                    step = partial(Step, "networks", done, total)
                    rows = rows or self.evaluator.evaluate(*work, lambda text: on_step(step(text)))
                    append_rows(self.places.results, rows)

            # All work on these copies is done together, so that they are read once.
            _process_all(remaining, lambda work: self.evaluator.folder(work[0]), evaluate)

    def learn(
        self,
        instances: Sequence[Instance],
        on_step: Callable[[Step], None],
        on_learned: Callable[[Instance], None] | None = None,
    ) -> None:
        """Train learned obfuscators, and wait for those that another process trains.

        on_learned: called for each trained obfuscator, including cached ones.
        """
        learner = self.evaluator.learner
        wanted = [each for each in instances if on_learned is not None or not learner.is_learned(each)]

        def train(instance: Instance, done: int) -> None:
            def on_progress(progress: LearningProgress) -> None:
                where = f"round {progress.round} of {progress.rounds}, {progress.phase}"
                if progress.actions is not None:
                    where += f", actions {progress.actions:.0%}"
                if progress.attackers is not None:
                    where += f", attackers {progress.attackers:.0%}"
                if math.isfinite(progress.seconds_left):
                    where += f", {progress.seconds_left / 60:.0f} min left"
                on_step(Step("learning", done, len(wanted), f"{instance.name}, seed {instance.seed}: {where}"))

            learner.learn(instance, on_progress)
            if on_learned is not None:
                on_learned(instance)

        _process_all(wanted, learner.folder, train)
        self.preparation.digests.save()

    def _copies_with_shared_networks(self, obfuscator: str, remaining: Sequence[Work]) -> list[Copy]:
        """The copies for the remaining work with an obfuscator.

        If one of them is missing, those of other obfuscators with the same networks are included, so that the networks
        process each frame once.
        """
        copies = self._copies(remaining)
        if obfuscator in self.experiment.learned or all(where.is_ready(*copy) for where, *copy in copies):
            return copies
        key = self.preparation.networks_key(obfuscator)
        for other in self.experiment.every_obfuscator():
            if other not in (obfuscator, *self.experiment.learned) and self.preparation.networks_key(other) == key:
                copies += self._copies(self.remaining(other))
        return copies

    def _copy_all(self, copies: Sequence[Copy], on_step: Callable[[Step], None]) -> None:
        """Create copies, and wait for those that another process creates."""
        by_source: dict[tuple[Preparation, str], list[str]] = {}
        for preparation, source, name in copies:
            by_source.setdefault((preparation, source), []).append(name)
        names = list(dict.fromkeys(name for _, _, name in copies))
        what = f"{names[0]} and {len(names) - 1} more" if len(names) > 1 else "".join(names)
        made = 0

        def copy(place: tuple[Preparation, str], _done: int) -> None:
            nonlocal made
            preparation, source = place
            for name in by_source[place]:
                on_step(Step("obfuscating", made, len(copies), what))
                preparation.prepare(source, name)
                made += 1

        _process_all(list(by_source), lambda place: place[0].cache / place[0].digest(place[1])[:16], copy)
        for preparation, _ in by_source:
            preparation.release()

    def remaining(self, obfuscator: str) -> list[Work]:
        """The evaluations without rows."""
        return [each for each in self.work if each[1] == obfuscator and not self._is_done(*each)]

    def _is_done(self, run: TrainingRun, test_obfuscator: str, protocol: str) -> bool:
        return any(row.protocol == protocol for row in self._rows(run, test_obfuscator, protocol))

    def _equivalent_rows(self, run: TrainingRun, test_obfuscator: str, protocol: str) -> list[Row]:
        """Rows of the same evaluation under another protocol, copied to this one; empty if there are none.

        'retrained' and 'two_fold' differ in the choice of networks only.
        """
        same = {"retrained", "two_fold"} if run.obfuscator == test_obfuscator else {"frozen"}
        if test_obfuscator == ORIGINAL:
            same.add("frozen")
        rows = {row.metric: row for row in self._rows(run, test_obfuscator, protocol) if row.protocol in same}
        return [replace(row, protocol=protocol) for row in rows.values()]

    def _rows(self, run: TrainingRun, test_obfuscator: str, protocol: str) -> list[Row]:
        """Existing rows of an evaluation, under any protocol. The file is read again if it has grown."""
        path = self.places.results
        size = path.stat().st_size if path.exists() else 0
        if size != self._size:
            self._size, self._existing = size, defaultdict(list)
            for row in read_rows(path) if size else ():
                key = row.dataset, row.task, row.network, row.obfuscator, row.seed, row.fold, row.configuration_hash
                self._existing[key].append(row)
        configuration = hash_of(self.evaluator.configuration(run, test_obfuscator, protocol))
        key = run.dataset, run.task, row_name(run.network), test_obfuscator, run.seed, run.fold, configuration
        return self._existing.get(key, [])


def _process_all[Item](items: Sequence[Item], place: Callable[[Item], Path], do: Callable[[Item, int], None]) -> None:
    """Process all items. Items locked by another process are retried later.

    place: returns the lock path of an item. do: called with the item and the number completed.
    """
    remaining, done = list(items), 0
    while remaining:
        waiting = []
        for item in remaining:
            try:
                with lock_of(place(item), wait=False):
                    do(item, done)
                done += 1
            except Timeout:
                waiting.append(item)
        if len(waiting) == len(remaining):
            time.sleep(1.0)
        remaining = waiting
