"""Trains the learned obfuscators of an experiment, each once, and processes videos with them."""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Any, NamedTuple

import msgspec
import torch

from motionveil import OptionError

from ..clips.sampling import Footage, Sampling, TestClips, TrainingClips
from ..copies.obfuscations import ORIGINAL
from ..copies.preparation import LearnedObfuscation
from ..datasets.sources import is_photograph
from ..learned import DEGRADATIONS, build_degradation
from ..models import Network, build_network, get_network, size_for_timing
from ..records import ACTION, Split, Task, hash_of
from ..training.history import is_finished
from ..training.settings import make_fabric, random_numbers
from .history import OBFUSCATOR, Learned, LearningProgress
from .learning import learn, seconds_to_learn
from .losses import Data
from .parts import Draws, Parts, Recogniser
from .settings import Learning

VERSION = 2  # increase this if the same settings would give a different result


@dataclass(frozen=True)
class Instance:
    """One training run: name of the obfuscator, seed, and fold (modulo the number of folds of each task)."""

    name: str
    seed: int
    fold: int

    def __str__(self) -> str:
        return f"{self.name}@{self.seed}.{self.fold}"


class _Labelled(NamedTuple):
    """A task of a dataset in one fold."""

    footage: Footage
    task: Task
    split: Split


@dataclass
class Learner:
    """The learned obfuscators of one experiment.

    Args:
        settings: Settings by name.
        sampling: Sampling of each utility network, by its name.
        weights: Files of pretrained weights by network.
        weights_digest: Digests of their contents; None for a network with random initialisation.
        actions: The clips.
        others: Clips for attributes from other datasets.
        records: Cached inputs of each training run.
    """

    settings: Mapping[str, Learning]
    sampling: Callable[[str], Sampling]
    weights: Mapping[str, str]
    weights_digest: Callable[[str], str | None]
    actions: Footage
    others: Footage
    work: Path
    records: dict[Instance, dict[str, Any]] = field(default_factory=dict)

    def obfuscation(self, instance: Instance) -> LearnedObfuscation:
        """Return the obfuscator, trained or not."""
        return LearnedObfuscation(self._record(instance), self.folder(instance) / OBFUSCATOR)

    def folder(self, instance: Instance) -> Path:
        """Return its folder, whose name depends on all settings."""
        return self.work / "learned" / f"{instance.name}-{instance.seed}-{hash_of(self._record(instance))}"

    def is_learned(self, instance: Instance) -> bool:
        """Whether its training is finished."""
        return is_finished(self.folder(instance))

    def utility(self, instance: Instance) -> tuple[str, Network, Sampling]:
        """Return the name of the utility network, its input, and its sampling."""
        settings = self.settings[instance.name]
        sampling = self.sampling(settings.utility)
        network = sampling.applied_to(get_network(settings.utility))
        return settings.utility, replace(network, num_frames=settings.num_frames or network.num_frames), sampling

    def learn(self, instance: Instance, tell: Callable[[LearningProgress], None] | None = None) -> Learned:
        """Train the obfuscator if needed. Raises the errors of `check` and `learning.learn`."""
        parts, data = self._set_up(instance)
        settings, attribute = self.settings[instance.name], self._attribute(instance)
        _, network, sampling = self.utility(instance)
        about = {
            "actions": self.actions.dataset.name,
            "attribute": f"{attribute.footage.dataset.name}: {attribute.task.name}",
            "fold": instance.fold,
            "data": self._data(instance),
        }
        return learn(
            parts,
            data,
            settings,
            self.folder(instance),
            name=instance.name,
            seed=instance.seed,
            about=about,
            size=sampling.look(network).size,
            fit=sampling.fit,
            on_progress=tell,
        )

    def seconds(self, instance: Instance) -> float:
        """Estimate the duration of `learn` by timing two clips (downscaled on a CPU)."""
        settings = self.settings[instance.name]
        name, network, sampling = self.utility(instance)
        size = network.size
        if make_fabric().device.type == "cpu":
            size = max(size_for_timing(each, size) for each in (name, *settings.budgets))
        few, small = replace(settings, batch_size=2), replace(sampling, size=size)
        timed = replace(self, settings={instance.name: few}, sampling=lambda _: small, records={})
        return seconds_to_learn(*timed._set_up(instance), few) * (network.size / size) ** 2 * settings.batch_size / 2

    def check(self, instance: Instance) -> None:
        """Raise OptionError for settings that do not suit the data, WeightsError for weights that do not fit."""
        settings = self.settings[instance.name]
        for name in {settings.utility, *settings.budgets} & self.weights.keys():
            build_network(name, 2, checkpoint=self.weights[name])
        if settings.of_method.chooses_transforms and self.sampling(settings.utility).fit != "squash":
            raise OptionError(f"{instance.name}: its cells lie over whole frames; set fit = 'squash' under [sampling]")
        self.check_moving(instance.name, self._attribute(instance).split)

    def check_moving(self, name: str, split: Split) -> None:
        """Raise OptionError if a method that compares frames would process photographs."""
        degradation = self.settings[name].degradation_name
        if DEGRADATIONS[degradation].needs_previous and any(is_photograph(each.source) for each in split.train):
            raise OptionError(f"{name} shows what has changed between frames, of which photographs have nothing")

    def _set_up(self, instance: Instance) -> tuple[Parts, Data]:
        """Return untrained networks and their training clips."""
        self.check(instance)
        settings, device = self.settings[instance.name], make_fabric().device
        name, network, sampling = self.utility(instance)
        action, attribute = self._labelled(instance, self.actions, ACTION), self._attribute(instance)
        labelled = settings.of_method.needs_labels
        budget_frames = settings.budget_frames if labelled else max(2, settings.budget_frames)
        size = sampling.look(network).size
        with random_numbers(instance.seed):
            degradation = build_degradation(settings.degradation_name, **settings.degradation_options)
            utility = Recogniser(name, len(action.task.classes), network.size, self.weights.get(name))

        def clips(part: _Labelled, num_frames: int, seed: int) -> tuple[Draws, TestClips]:
            # f_d processes whole frames, as in the tool; crops are taken from its output.
            whole = replace(sampling, views=1, margin=0.0, size=None)
            shown = unnormalised(network, num_frames, size)
            common = (part.task, shown, whole, part.footage.store, degradation.needs_previous)
            training = TrainingClips(part.split.train, ORIGINAL, *common, seed=instance.seed)
            draws = Draws(training, settings.batch_size, seed, device)
            return draws, TestClips(part.split.validation, ORIGINAL, *common)

        actions, action_validation = clips(action, network.num_frames, instance.seed)
        attributes, attribute_validation = clips(attribute, budget_frames, instance.seed + 1)
        apart = attribute.footage is not self.actions
        data = Data(actions, attributes, action_validation, attribute_validation, apart)
        num_classes = len(attribute.task.classes) if labelled else 0
        parts = Parts(degradation, utility, settings, num_classes, instance.seed, device, network.size, self.weights)
        lengths = {budget_frames if labelled else max(1, budget_frames // 2), *([network.num_frames] * apart)}
        _dry_run(name, utility, network.num_frames, size)
        for number, budget in enumerate(parts.budgets):
            for length in lengths:
                _dry_run(settings.budget_name(number), budget, length, size)
        return parts, data

    def _attribute(self, instance: Instance) -> _Labelled:
        """Return the clips for f_b, and their task."""
        settings = self.settings[instance.name]
        own = settings.attribute_dataset in ("", self.actions.dataset.name)
        footage = self.actions if own else self.others
        tasks = [task for task in footage.dataset.tasks if task != ACTION]
        if settings.attribute in tasks:
            return self._labelled(instance, footage, settings.attribute)
        if settings.attribute or (len(tasks) != 1 and settings.of_method.needs_labels):
            given = f"attribute is {settings.attribute!r}, but" if settings.attribute else "attribute is to be one, as"
            raise OptionError(f"{given} {footage.dataset.name} has {', '.join(tasks) or 'none'}")
        # Without labels, any clips can be used.
        return self._labelled(instance, footage, tasks[0] if len(tasks) == 1 else next(iter(footage.dataset.tasks)))

    @staticmethod
    def _labelled(instance: Instance, footage: Footage, task: str) -> _Labelled:
        dataset = footage.dataset
        return _Labelled(footage, dataset.tasks[task], dataset.split(task, instance.fold % dataset.num_folds(task)))

    def _data(self, instance: Instance) -> list[str]:
        sources = self._labelled(instance, self.actions, ACTION), self._attribute(instance)
        return [footage.digest(split, task.name) for footage, task, split in sources]

    def _record(self, instance: Instance) -> dict[str, Any]:
        if instance not in self.records:
            settings = self.settings[instance.name]
            _, network, sampling = self.utility(instance)
            used = sorted({settings.utility, *settings.budgets})
            self.records[instance] = {
                "version": VERSION,
                "learning": settings.as_record(),
                "sampling": msgspec.to_builtins(sampling),
                "frames": [network.num_frames, network.frame_stride, network.size],
                "weights": [digest for name in used if (digest := self.weights_digest(name))],
                "seed": instance.seed,
                "fold": instance.fold,
                "data": self._data(instance),
            }
        return self.records[instance]


def unnormalised(network: Network, num_frames: int, size: int) -> Network:
    """Return the sampling for f_d, whose output this network processes: the same, but for images in [0, 1]."""
    mean, deviation = (0.0, 0.0, 0.0), (1.0, 1.0, 1.0)
    return replace(network, level="clip", num_frames=num_frames, size=size, flow=False, mean=mean, deviation=deviation)


@torch.no_grad()
def _dry_run(name: str, network: Recogniser, num_frames: int, size: int) -> None:
    """Run a network on an empty clip. Raises OptionError early if it does not support such clips."""
    try:
        network(torch.zeros(1, 3, num_frames, size, size, device=next(network.parameters()).device))
    except (RuntimeError, ValueError, AssertionError, IndexError) as error:
        why = " ".join(str(error).split())[:200]
        raise OptionError(
            f"{name} cannot see clips of {num_frames} frames of {network.size} pixels ({why}); change num_frames, "
            "budget_frames or the size under [sampling]"
        ) from error
