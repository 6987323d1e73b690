"""Trains and evaluates the networks of an experiment, one at a time."""

import re
from collections.abc import Callable
from dataclasses import asdict, replace
from pathlib import Path
from typing import Any

import numpy as np
from torch import nn

from motionveil import OptionError, WeightsError

from ..adversarial.history import UTILITY
from ..adversarial.learner import Instance, Learner
from ..clips.features import ClipFeatures, Trunk
from ..clips.sampling import Footage, Sampling, TestClips, TrainingClips
from ..copies.preparation import LearnedObfuscation
from ..evaluation import evaluate
from ..files import sha256_of
from ..learned import load_learned
from ..models import Network, build_network, freeze_trunk, get_network, linear_probe, without_head
from ..models.hub import HUB, hub_digest, row_name
from ..models.tensorflow_checkpoint import find_table
from ..records import REHEARSAL, Row, Split, current_commit, hash_of
from ..training import (
    Fitted,
    TrainingProgress,
    TrainingSet,
    ViewSet,
    fit,
    load_trained,
    make_fabric,
    predict,
    random_numbers,
)
from .experiment import Experiment, TrainingRun


class Evaluator:
    """Trains networks on the clips that an obfuscator produces, and measures them on test clips.

    footage: the evaluation dataset. attributes: the dataset that attributes are learned from; may be the same. work:
    folder for trained networks. Raises WeightsError if a weights file is missing.
    """

    def __init__(self, experiment: Experiment, footage: Footage, attributes: Footage, work: Path) -> None:
        self.experiment = experiment
        self._footage = footage
        self._attributes = attributes
        self._work = work
        self._digests = {
            name: sha256_of(find_table(Path(file)) or Path(file)) for name, file in experiment.weights.items()
        }
        if missing := [name for name, digest in self._digests.items() if digest is None]:
            files = [f"{experiment.weights[name]} ({get_network(name).pretrained or 'your own'})" for name in missing]
            raise WeightsError(f"there are no weights {', '.join(files)}; correct [weights] of the experiment")
        sampling, weights = experiment.sampling_of, experiment.weights
        self.learner = Learner(experiment.learned, sampling, weights, self._weights_digest, footage, attributes, work)
        self._data: dict[TrainingRun, str] = {}
        self._trunks: dict[str, Trunk] = {}
        for name, file in experiment.trained.items():
            record = {"trained": load_learned(file).as_record()}  # fail early on an invalid checkpoint
            for preparation in (footage.preparation, attributes.preparation):
                preparation.own[name] = LearnedObfuscation(record, Path(file))

    def _weights_digest(self, network: str) -> str | None:
        """Digest of a network's pretrained weights; None if it starts from random ones."""
        return self._digests.get(network) or hub_digest(network)

    def split(self, run: TrainingRun) -> Split:
        """The split for a training run."""
        return self._footage.split(run.task, run.fold)

    def instance(self, run: TrainingRun, test_obfuscator: str) -> Instance | None:
        """The trained instance of the obfuscator that a network is evaluated on; None if it is not learned."""
        if test_obfuscator not in self.experiment.learned:
            return None
        return Instance(test_obfuscator, run.seed, run.fold if self.experiment.folds_of(run.task) else run.seed)

    def copy_name(self, run: TrainingRun, test_obfuscator: str) -> str:
        """The name under which obfuscated copies are stored; learned obfuscators have one per training run."""
        instance = self.instance(run, test_obfuscator)
        if instance is None:
            return test_obfuscator
        for footage in (self._footage, self._attributes):
            footage.preparation.own[str(instance)] = self.learner.obfuscation(instance)
        return str(instance)

    def evaluate(
        self, run: TrainingRun, test_obfuscator: str, protocol: str, report: Callable[[str], None]
    ) -> list[Row]:
        """Train a network if needed, and evaluate it on the test clips."""
        task, split = self._footage.dataset.tasks[run.task], self.split(run)
        training, instance = self.experiment.training_of(run.network), self.instance(run, run.obfuscator)
        if instance and self.experiment.is_with_obfuscator(run, protocol):
            name, network, sampling = self.learner.utility(instance)
            module = self.build(name, run.task, run.seed)
            load_trained(module, self.learner.folder(instance) / UTILITY)
            known_from = split.train
        else:
            network, sampling = self._input_of(run.network)
            (module, _), known_from = self.train(run, report), self.training_split(run).train
        report(f"{_title(run)}: judged on {test_obfuscator}")
        test = TestClips(split.test, self.copy_name(run, test_obfuscator), task, network, sampling, self._footage.store)
        views = test if self.experiment.is_with_obfuscator(run, protocol) else self._test_views(run, test)
        fabric = make_fabric(training.precision)
        logits = predict(module, views, batch_size=training.batch_size, workers=training.workers, fabric=fabric)
        targets, known = (
            np.stack([test.target(record).numpy() for record in records]) for records in (split.test, known_from)
        )
        configuration, commit = self.configuration(run, test_obfuscator, protocol), current_commit()
        return [
            Row(
                dataset=run.dataset,
                task=run.task,
                network=row_name(run.network),
                level=network.level,
                obfuscator=test_obfuscator,
                protocol=protocol,
                seed=run.seed,
                fold=run.fold,
                num_clips=len(split.test),
                configuration=configuration,
                commit=commit,
                **vars(measure),
            )
            for measure in evaluate(logits, targets, task, known)
        ]

    def train(self, run: TrainingRun, report: Callable[[str], None]) -> tuple[nn.Module, Fitted]:
        """Train a network if needed. Returns it with its best weights, and its training history."""
        training, (network, sampling) = self.experiment.training_of(run.network), self._input_of(run.network)
        task, split = self._footage.dataset.tasks[run.task], self.training_split(run)
        common = (task, network, sampling, (self._attributes if run.learn_from else self._footage).store)
        copies = self.copy_name(run, run.obfuscator)

        def on_progress(progress: TrainingProgress) -> None:
            report(f"{_title(run)}: epoch {progress.epoch + 1} of at most {progress.epochs}")

        module = self._module(run)
        clips: TrainingSet = TrainingClips(split.train, copies, *common, seed=run.seed)
        if training.train == "probe":
            views = TestClips(split.train, copies, *common)
            clips = ClipFeatures(views, self.trunk(run.network), learning=True, seed=run.seed)
        validation = self._test_views(run, TestClips(split.validation, copies, *common))
        fabric = make_fabric(training.precision)
        return module, fit(
            module,
            clips,
            validation,
            training,
            self.folder(run),
            seed=run.seed,
            multilabel=task.multilabel,
            fabric=fabric,
            on_progress=on_progress,
        )

    def _input_of(self, name: str) -> tuple[Network, Sampling]:
        """The input of a network, and its sampling."""
        sampling, network = self.experiment.sampling_of(name), get_network(name)
        if network.level == "frame" and self._footage.dataset.views:
            network = replace(network, views=self._footage.dataset.views)
        return sampling.applied_to(network), sampling

    def training_split(self, run: TrainingRun) -> Split:
        """The split whose training clips a network is trained on, possibly of another dataset.

        Raises OptionError if the classes of the datasets differ.
        """
        if not run.learn_from:
            return self.split(run)
        dataset, other = self._footage.dataset, self._attributes.dataset
        if run.task not in other.tasks or other.tasks[run.task].classes != dataset.tasks[run.task].classes:
            raise OptionError(f"{run.learn_from} cannot teach {run.task} of {dataset.name}: its classes are others")
        return self._attributes.split(run.task, run.fold % other.num_folds(run.task))

    def build(self, network: str, task: str, seed: int) -> nn.Module:
        """An untrained network, with pretrained weights, or with random ones that depend on the seed only."""
        num_classes = len(self._footage.dataset.tasks[task].classes)
        with random_numbers(seed):
            return build_network(network, num_classes, checkpoint=self.experiment.weights.get(network))

    def _test_views(self, run: TrainingRun, clips: TestClips) -> ViewSet:
        """Clips for evaluation, as images or as features."""
        probed = self.experiment.training_of(run.network).train == "probe"
        return ClipFeatures(clips, self.trunk(run.network)) if probed else clips

    def _module(self, run: TrainingRun) -> nn.Module:
        """The module to train: a network, its head, or a linear probe."""
        how = self.experiment.training_of(run.network).train
        if how == "probe":
            num_classes = len(self._footage.dataset.tasks[run.task].classes)
            num_features = self.trunk(run.network).num_features  # loading consumes random numbers
            with random_numbers(run.seed):
                return linear_probe(num_features, num_classes)
        module = self.build(run.network, run.task, run.seed)
        if how == "head":
            freeze_trunk(module, get_network(run.network), run.network)
        return module

    def trunk(self, name: str) -> Trunk:
        """The pretrained trunk of a network. Only the latest is kept in memory. Raises OptionError without weights."""
        if name not in self._trunks:
            digest = self._weights_digest(name) or (name if name.startswith(HUB) else None)
            if digest is None:
                raise OptionError(f"a linear probe of {name} needs pretrained weights; name them in [weights]")
            training, network = self.experiment.training_of(name), get_network(name)
            module = build_network(name, 2, checkpoint=self.experiment.weights.get(name))
            trunk, num_features = without_head(module, network, name)
            device = make_fabric(training.precision).device
            self._trunks = {name: Trunk(trunk, num_features, digest, training.batch_size, device)}
        return self._trunks[name]

    def configuration(self, run: TrainingRun, test_obfuscator: str, protocol: str = "") -> dict[str, Any]:
        """Everything that determines a result, other than the fields of its row."""
        instance = self.instance(run, test_obfuscator)
        if instance and self.experiment.is_with_obfuscator(run, protocol):
            _, network, sampling = self.learner.utility(instance)
            training: Any = {"utility": "trained with the obfuscator"}
        else:
            network, sampling = self._input_of(run.network)
            training = {"training": self.experiment.training_of(run.network).as_record()}
        preparation = self._footage.preparation
        copies = preparation.obfuscation(self.copy_name(run, test_obfuscator))
        return {
            "frames": [network.num_frames, network.frame_stride, network.size],
            **training,
            "sampling": sampling.as_record(),
            **({"views": network.views} if self._footage.dataset.views else {}),
            "obfuscation": hash_of(copies.as_record()) if copies else None,
            "substitutes": preparation.substitutes_of(self.copy_name(run, test_obfuscator)),
            **(preparation.inputs_of(copies) if copies else {}),
            "weights": self._weights_digest(run.network),
            "data": self._data_of(run),
            "partition": next(list(group) for group in self._footage.dataset.partitions(run.task) if run.fold in group),
            **({"learn_from": run.learn_from} if run.learn_from else {}),
            **({REHEARSAL: True} if self.experiment.is_rehearsal else {}),
        }

    def _data_of(self, run: TrainingRun) -> str:
        """A hash of the clips of a split, their labels, and the contents of their files."""
        key = replace(run, network="", obfuscator="", seed=0)
        if key not in self._data:
            self._data[key] = self._footage.digest(self.split(run), run.task)
            if run.learn_from:
                self._data[key] = hash_of(
                    [self._data[key], self._attributes.digest(self.training_split(run), run.task)]
                )
        return self._data[key]

    def folder(self, run: TrainingRun) -> Path:
        """The folder of a trained network, whose name depends on everything that determines it."""
        copies = self._footage.preparation.obfuscation(self.copy_name(run, run.obfuscator))
        digests = copies.checkpoint_digests if isinstance(copies, LearnedObfuscation) else ()
        key = hash_of([asdict(run), self.configuration(run, run.obfuscator), *digests])
        name = re.sub(r"[^A-Za-z0-9_]+", "-", f"{run.task}-{row_name(run.network)}-{run.obfuscator}-{run.seed}")
        return self._work / "trained" / f"{name}-{key}"


def _title(run: TrainingRun) -> str:
    return f"{row_name(run.network)} for {run.task} on {run.obfuscator}, seed {run.seed}"
