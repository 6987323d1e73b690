"""Experiments: which networks are trained on which clips, and evaluated on which."""

from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from itertools import product
from pathlib import Path
from typing import Annotated, Any

from msgspec import Meta

from motionveil import OptionError, TemplateLibrary
from motionveil.flow import FLOW_ESTIMATORS
from motionveil.networks.features import FEATURE_EXTRACTORS

from ..adversarial.settings import Learning
from ..clips.frames import FrameStore
from ..clips.sampling import Footage, Sampling
from ..copies.libraries import read_library
from ..copies.obfuscations import FLOW_WEIGHTS, GAIT, ORIGINAL, Obfuscation, check_names, get_obfuscation
from ..copies.preparation import Preparation
from ..copies.selections import External
from ..datasets import DATASETS, AnnotatedDataset
from ..models import get_network
from ..records import ACTION
from ..settings import Count, CountOrNone, Share, TypedSettings, check_names_of, checked, kinds_of
from ..training import Training

Seeds = Annotated[int, Meta(ge=1, le=1000)]
PRIVACY = "privacy"  # stands for all tasks of a dataset except the action


@dataclass(frozen=True)
class TrainingRun:
    """One training run: a network learns a task from clips under one obfuscator."""

    dataset: str
    task: str
    network: str
    obfuscator: str
    seed: int = 0
    fold: int = 0
    learn_from: str = ""  # the source dataset, if different


Work = tuple[TrainingRun, str, str]  # an evaluation: the training, the obfuscator, and the protocol


@dataclass(frozen=True)
class TwoFold(TypedSettings):
    """Evaluation by unseen attackers (Wu et al.), each of which is trained on the output of frozen obfuscators."""

    obfuscators: tuple[str, ...]
    attackers: tuple[str, ...]
    seeds: Seeds = 1
    learn_from: str = ""  # the dataset that attackers are trained on, if it is another one (VISPR for PA-HMDB51)


@dataclass(frozen=True)
class SearchSettings(TypedSettings):
    """Settings of a search."""

    action: str  # the network for actions
    attackers: Annotated[tuple[str, ...], Meta(min_length=1)]  # networks for the attribute; the strongest counts
    attribute: str = ""  # the task; may be empty if the dataset has only one besides the action
    seed: CountOrNone = 0  # for training and proposals; also selects the fold
    weight: Share = 0.5  # privacy weight in `f_lambda`
    trials: Count = 12
    start: str = "secure"  # preset of the first trial; all trials use its networks and filler


@dataclass(frozen=True)
class Experiment:
    """The content of an experiment file. Raises OptionError for unknown names and invalid values."""

    name: str  # names the results
    dataset: str
    networks: Mapping[str, tuple[str, ...]]  # by task; `privacy` stands for all tasks except the action
    seeds: int = 1  # number of seeds; seed k uses fold k, modulo the number of folds
    folds: tuple[int, ...] | Mapping[str, Sequence[int]] = ()  # global or per task; if set, each seed uses all
    obfuscators: tuple[str, ...] = (ORIGINAL,)  # evaluated by networks that were trained on original video ('frozen')
    retrained: tuple[str, ...] = ()  # also evaluated by networks that were trained on their output
    two_fold: tuple[TwoFold, ...] = ()
    # Custom obfuscators by name: learned (to be trained), selective, external, and learned checkpoints.
    learned: Mapping[str, Learning] = field(default_factory=dict)
    selective: Mapping[str, Obfuscation] = field(default_factory=dict)
    external: Mapping[str, External] = field(default_factory=dict)
    trained: Mapping[str, str] = field(default_factory=dict)
    library: TemplateLibrary = field(default_factory=read_library, compare=False)
    search: SearchSettings | None = None
    training: Training = field(default_factory=Training)
    sampling: Sampling = field(default_factory=Sampling)
    special: Mapping[str, Mapping[str, Mapping[str, Any]]] = field(default_factory=dict)  # per-network overrides
    substitutes: Mapping[str, str] = field(default_factory=dict)  # see `Obfuscation.with_substitutes`
    weights: Mapping[str, str] = field(default_factory=dict)  # files by network; others start from random weights
    title: str = ""
    is_rehearsal: bool = False  # see `rehearsal.rehearsed`

    def __post_init__(self) -> None:
        checked(self.seeds, Seeds, f"seeds of {self.name}")
        check_names(selective=self.selective, learned=self.learned, external=self.external, trained=self.trained)
        for name in (each.removeprefix(GAIT) for each in self.every_obfuscator()):
            own = (*self.learned, *self.selective, *self.external, *self.trained)
            if name not in own:
                try:
                    get_obfuscation(name, library=self.library)
                except OptionError as error:
                    more = f"; {self.name} has {', '.join(own)} of its own" if own else ""
                    raise OptionError(f"{error}{more}") from None
        others = self.other_datasets()
        if unknown := others - DATASETS.keys():
            raise OptionError(
                f"no dataset {min(unknown)!r} to learn attributes from; choose from {', '.join(DATASETS)}"
            )
        if len(others) > 1:
            raise OptionError(f"{self.name} takes attributes from {' and '.join(sorted(others))}; name one")
        if isinstance(self.folds, Mapping) and (unknown := set(self.folds) - {*self.networks, ACTION, PRIVACY}):
            raise OptionError(f"folds names {min(unknown)}, which is no task of {self.name}; correct the name")
        used = self.every_network()
        for key, names in (("weights", self.weights), ("training. or sampling.", self.special)):
            if unused := set(names) - used:
                raise OptionError(f"{key} names {min(unused)}, which is in no task; correct the name")
        known = {*FEATURE_EXTRACTORS, *FLOW_ESTIMATORS, *FLOW_WEIGHTS}
        if unknown := {*self.substitutes, *self.substitutes.values()} - known:
            raise OptionError(f"substitutes names {min(unknown)}; there are {', '.join(sorted(known))}")
        for name in used:
            get_network(name)
            self.training_of(name)
            self.sampling_of(name)

    def every_network(self) -> set[str]:
        """All networks that are trained."""
        used = {name for names in self.networks.values() for name in names}
        used |= {name for group in self.two_fold for name in group.attackers}
        used |= {name for learning in self.learned.values() for name in (learning.utility, *learning.budgets)}
        if self.search is not None:
            used |= {self.search.action, *self.search.attackers}
        return used

    def every_obfuscator(self) -> tuple[str, ...]:
        """The original, then each other obfuscator once, most work first."""
        attacked = (name for group in self.two_fold for name in group.obfuscators)
        return tuple(dict.fromkeys((ORIGINAL, *self.retrained, *attacked, *self.obfuscators)))

    def other_datasets(self) -> set[str]:
        """Other datasets that attributes are learned from."""
        named = {group.learn_from for group in self.two_fold}
        named |= {learning.attribute_dataset for learning in self.learned.values()}
        return named - {"", self.dataset}

    def only(self, obfuscators: Sequence[str]) -> Experiment:
        """A copy restricted to these obfuscators; unchanged if none are given."""
        if unknown := set(obfuscators) - set(self.every_obfuscator()):
            raise OptionError(f"{self.name} has no {min(unknown)}; it has {', '.join(self.every_obfuscator())}")
        if not obfuscators:
            return self

        def chosen(names: tuple[str, ...]) -> tuple[str, ...]:
            return tuple(name for name in names if name in obfuscators)

        two_fold = tuple(replace(group, obfuscators=chosen(group.obfuscators)) for group in self.two_fold)
        return replace(self, obfuscators=chosen(self.obfuscators), retrained=chosen(self.retrained), two_fold=two_fold)

    def for_tasks(self, tasks: Collection[str]) -> Experiment:
        """A copy for the tasks of a dataset, with `privacy` replaced by all tasks except the action.

        Raises OptionError if there are none, or if the dataset lacks a task.
        """
        networks = {task: names for task, names in self.networks.items() if task != PRIVACY}
        if unknown := set(networks) - set(tasks):
            raise OptionError(f"{self.dataset} has no task {min(unknown)}; it has {', '.join(tasks)}")
        attributes = [task for task in tasks if task != ACTION]
        if PRIVACY in self.networks:
            if not attributes:
                raise OptionError(f"{self.dataset} has no privacy attribute, only {ACTION}; leave tasks.privacy out")
            if both := set(attributes) & set(networks):
                raise OptionError(f"tasks.privacy stands for {', '.join(attributes)}; leave tasks.{min(both)} out")
            networks |= dict.fromkeys(attributes, self.networks[PRIVACY])
        return replace(self, networks=networks)

    def training_of(self, network: str) -> Training:
        training = changed(self.training, self.special.get(network, {}).get("training", {}), f"[training.{network}]")
        # The trunk of a probe would be copied to every loader process.
        return replace(training, workers=0) if training.train == "probe" else training

    def sampling_of(self, network: str) -> Sampling:
        return changed(self.sampling, self.special.get(network, {}).get("sampling", {}), f"[sampling.{network}]")

    def footage(self, dataset: AnnotatedDataset, work: Path, memory: float) -> Footage:
        """A dataset as this experiment samples and obfuscates it. work: folder for copies. memory: see `FrameStore`."""
        preparation = Preparation(
            dataset.root,
            work,
            dataset=dataset.name,
            substitutes=self.substitutes,
            own={**self.selective, **self.external},
            library=self.library,
        )
        return Footage(dataset, preparation, FrameStore(preparation, memory=memory))

    def work(self, num_folds: Mapping[str, int]) -> tuple[Work, ...]:
        """All unique evaluations, by training obfuscator. num_folds: by task."""
        found: dict[Work, None] = {}

        def add(seeds: int, run: TrainingRun, evaluations: Iterable[tuple[str, str]]) -> None:
            for seed, fold in self._pairs(seeds, run.task, num_folds[run.task]):
                one = replace(run, seed=seed, fold=fold)
                found.update(dict.fromkeys((one, *each) for each in evaluations))

        for obfuscator in dict.fromkeys((ORIGINAL, *self.retrained)):
            frozen = dict.fromkeys((ORIGINAL, *self.obfuscators)) if obfuscator == ORIGINAL else ()
            evaluations = [(name, "frozen") for name in frozen] + [(obfuscator, "retrained")] * bool(self.retrained)
            for task, names in self.networks.items():
                # In a rehearsal, every network is trained at least once, and one on every obfuscation.
                for name in names[:1] if self.is_rehearsal and obfuscator != ORIGINAL else names:
                    add(self.seeds, TrainingRun(self.dataset, task, name, obfuscator), evaluations)
        for group in self.two_fold:
            for obfuscator, (task, names) in product(group.obfuscators, self.networks.items()):
                learn_from = group.learn_from if task != ACTION else ""
                if task != ACTION:
                    names = group.attackers
                elif obfuscator in self.learned:  # the network that was trained with it
                    names = (self.learned[obfuscator].utility,)
                for name in names:
                    run = TrainingRun(self.dataset, task, name, obfuscator, learn_from=learn_from)
                    add(group.seeds, run, [(obfuscator, "two_fold")])
        return tuple(found)

    def _pairs(self, seeds: int, task: str, num_folds: int) -> list[tuple[int, int]]:
        """(seed, fold) of each training run for a task."""
        folds = self.folds_of(task)
        if not folds:
            return [(seed, seed % num_folds) for seed in range(seeds)]
        if max(folds) >= num_folds:
            raise OptionError(
                f"{task} of {self.dataset} has the folds 0 to {num_folds - 1}; give those of each task: "
                "folds = { action = [0], privacy = [0] }"
            )
        return [(seed, fold) for fold in folds for seed in range(seeds)]

    def folds_of(self, task: str) -> tuple[int, ...]:
        """The folds that are given for a task; empty if seeds select them."""
        if not isinstance(self.folds, Mapping):
            return self.folds
        return tuple(self.folds.get(task, () if task == ACTION else self.folds.get(PRIVACY, ())))

    def is_with_obfuscator(self, run: TrainingRun, protocol: str) -> bool:
        """Whether the evaluated network is the utility network that was trained together with the obfuscator."""
        return protocol == "two_fold" and run.task == ACTION and run.obfuscator in self.learned


def changed[Changed: TypedSettings](settings: Changed, changes: Mapping[str, Any], where: str) -> Changed:
    """Apply overrides to settings. Raises OptionError, with the location, for unknown keys or invalid values."""
    check_names_of(changes, kinds_of(type(settings)), where)
    try:
        return replace(settings, **changes)
    except OptionError as error:
        raise OptionError(f"{where}: {error}") from None
