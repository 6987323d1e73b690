"""Searches for settings of the selective method that preserve actions and hide an attribute.

Each trial is evaluated like an obfuscator in a benchmark, by networks that are trained on its output. Test clips are
never used. Accuracies are those on the validation clips, which also select the weights, so they are slightly
optimistic, for all trials alike. Evaluate the result on test clips, in an experiment of its own.
"""

import json
from collections.abc import Callable, Mapping, Sequence
from dataclasses import asdict, dataclass, replace
from functools import partial
from typing import Any

import numpy as np
import torch
from filelock import Timeout

from motionveil import DependencyError, OptionError

from ..copies.obfuscations import ORIGINAL
from ..copies.preparation import VERSION as COPIES
from ..copies.presets import Preset, get_preset
from ..copies.selections import read_selective, selective_table
from ..datasets import get_dataset
from ..evaluation import f_lambda
from ..files import write_file
from ..records import ACTION, current_commit, hash_of, lock_of
from .evaluator import Evaluator
from .experiment import Experiment, TrainingRun
from .running import Places, Step

VERSION = 3  # bump this when a change affects proposals or results
FOUND = "searched"
HIDEABLE = ("hair", "forehead", "eyes", "cheek", "lips", "hand", "arm", "torso", "leg", "other_person")
RANGES: Mapping[str, tuple[float, float, float]] = {
    # minimum, maximum, step; begin and width: the lower threshold, and the distance to the upper one
    "begin": (0.05, 0.5, 0.01),
    "width": (0.05, 0.4, 0.01),
    "margin": (0.0, 0.05, 0.005),
    "hold": (0.0, 2.0, 0.2),
    "grain": (4.0, 12.0, 0.5),  # pixels
}


def start_parameters(preset: Preset) -> dict[str, Any]:
    """The parameters of a preset that hides people. Raises OptionError if they are outside of the searched range."""
    coverage, filling = preset.coverage, preset.filler_options
    found = {
        **{f"hide_{name}": True for name in HIDEABLE},
        "begin": coverage.thresholds[0],
        "width": round(coverage.thresholds[1] - coverage.thresholds[0], 6),
        "margin": coverage.margin,
        "hold": coverage.hold,
        "grain": filling.get("grain", 6.0),  # the automatic grain is 6 at a short side of 240
    }
    for name, (least, greatest, _) in RANGES.items():
        if not least <= found[name] <= greatest:
            raise OptionError(
                f"start of [search] is {preset.name}, whose {name} of {found[name]:g} lies outside what is searched, "
                f"{least:g} to {greatest:g}; choose secure"
            )
    return found


def table_of(parameters: Mapping[str, Any], preset: str) -> dict[str, Any] | None:
    """The table for `selections.read_selective` with these parameters; None if they hide nothing."""
    hide = [name for name in HIDEABLE if parameters[f"hide_{name}"]]
    if not hide:
        return None
    # Rounded, because steps add up to 0.22999999999999998.
    value = {name: round(float(parameters[name]), 6) for name in RANGES}
    return {
        "preset": preset,
        "hide": hide,
        "opacity": [value["begin"], round(value["begin"] + value["width"], 6)],
        **{name: value[name] for name in ("margin", "hold", "grain")},
    }


@dataclass(frozen=True)
class Trial:
    """One tested setting, with accuracies in [0, 1] on the validation clips."""

    number: int  # from 0, the start of the search
    settings: Mapping[str, Any]  # its table
    action: float
    attackers: Mapping[str, float]
    objective: float  # `f_lambda` of the action and the strongest attacker

    @property
    def attacker(self) -> float:
        """The accuracy of the strongest attacker."""
        return max(self.attackers.values())

    def __str__(self) -> str:
        return f"actions {100 * self.action:.1f} %, strongest attacker {100 * self.attacker:.1f} %"


def dominates(one: Trial, other: Trial) -> bool:
    """Whether a trial is at least as good in actions and against the strongest attacker, and better in one of them."""
    differs = (one.action, one.attacker) != (other.action, other.attacker)
    return one.action >= other.action and one.attacker <= other.attacker and differs


def best_trial(trials: Sequence[Trial]) -> Trial:
    """The trial with the highest objective; ties go to the first."""
    return max(trials, key=lambda trial: trial.objective)


def verdict(trials: Sequence[Trial]) -> str:
    """One sentence on whether the best trial dominates the first one."""
    start, best = trials[0], best_trial(trials)
    if best.number == start.number:
        return f"none of {len(trials)} trials is better than the start on the validation clips ({start})"
    says = "dominates" if dominates(best, start) else "does not dominate"
    return (
        f"trial {best.number}, the best of {len(trials)}, {says} the start on the validation clips "
        f"({best}; start: {start})"
    )


def snippet(trials: Sequence[Trial], experiment: str) -> str:
    """The best trial as a table for experiment files, named `searched`."""
    return (
        f"# Searched by {experiment}: {verdict(trials)}.\n"
        "# For experiments, not for release: people may be seen where that told the attackers of the search nothing.\n"
    ) + selective_table(FOUND, best_trial(trials).settings)


class Search:
    """The search of one experiment on one dataset, with the arguments and errors of `running.Benchmark`.

    places: `work` contains copies, trainings and the study; `results` has one line of JSON per trial. Raises
    DependencyError if Optuna is not installed.
    """

    def __init__(
        self, experiment: Experiment, places: Places, *, memory: float = 3.0, threads: int | None = None
    ) -> None:
        if experiment.search is None:
            raise OptionError(f"{experiment.name} has no search; write [search] with action and attackers")
        if threads:
            torch.set_num_threads(threads)
        self.experiment, self.places, self.settings = experiment, places, experiment.search
        self._start = start_parameters(get_preset(self.settings.start))
        try:
            import optuna
        except ImportError as error:
            raise DependencyError(
                "the search needs optuna; install it with: pip install 'motionveil-bench[search]'"
            ) from error
        optuna.logging.set_verbosity(optuna.logging.WARNING)
        self._optuna = optuna
        dataset = get_dataset(experiment.dataset, places.root, places.annotations)
        if ACTION not in dataset.tasks:
            raise OptionError(f"{dataset.name} has no task {ACTION}; search on a dataset that has")
        others = [task for task in dataset.tasks if task != ACTION]
        self.attribute = self.settings.attribute or (others[0] if len(others) == 1 else "")
        if self.attribute not in others:
            has = ", ".join(others) or "none"
            raise OptionError(f"attribute of [search] is {self.attribute!r}, but {dataset.name} has {has}")
        if any(dataset.tasks[task].multilabel for task in (ACTION, self.attribute)):
            raise OptionError(f"{self.attribute} of {dataset.name} has several labels at once; search against another")
        self._dataset = dataset
        footage = replace(experiment.footage(dataset, places.work, memory), without_test=True)
        self.preparation = footage.preparation
        self.evaluator = Evaluator(experiment, footage, footage, places.work)
        splits = [self.evaluator.split(run) for run in self.runs(ORIGINAL)]
        clips = [record for split in splits for record in (*split.train, *split.validation)]
        self.preparation.sources = tuple(sorted({record.source for record in clips}))

    def runs(self, obfuscator: str) -> tuple[TrainingRun, ...]:
        """The training runs of a trial: the action first, then each attacker."""
        seed, name = self.settings.seed, self.experiment.dataset
        return tuple(
            TrainingRun(name, task, network, obfuscator, seed, seed % self._dataset.num_folds(task))
            for task, networks in ((ACTION, (self.settings.action,)), (self.attribute, self.settings.attackers))
            for network in networks
        )

    def key(self) -> str:
        """A hash of everything that trials and their results depend on, except their number."""
        settings = {name: value for name, value in asdict(self.settings).items() if name != "trials"}
        start = read_selective({"preset": self.settings.start}, "start")
        start = start.with_substitutes(self.experiment.substitutes)
        version = self._optuna.__version__
        searched = [VERSION, COPIES, version, HIDEABLE, dict(RANGES), settings, start.as_record()]
        judged = [[run.task, self.evaluator.configuration(run, ORIGINAL)] for run in self.runs(ORIGINAL)]
        return hash_of([searched, *self.preparation.inputs_of(start).values(), judged])

    def run(self, trials: int | None = None, on_step: Callable[[Step], None] = lambda step: None) -> list[Trial]:
        """Run until there are this many trials, by default the number in the experiment. Returns all.

        An interrupted search resumes, and repeats the interrupted trial with the same settings. Raises OptionError if
        another process runs the search, WeightsError if weights are missing.
        """
        total = self.settings.trials if trials is None else trials
        key = self.key()
        self.preparation.digests.save()
        path = self.places.work / "search" / f"{self.experiment.name}-{key}.db"
        states = self._optuna.trial.TrialState
        try:
            with lock_of(path, wait=False):
                from sqlalchemy import URL  # a dependency of Optuna

                study = self._optuna.create_study(
                    storage=str(URL.create("sqlite", database=str(path))),
                    study_name="search",
                    direction="maximize",
                    load_if_exists=True,
                )
                for trial in study.get_trials(deepcopy=False, states=(states.RUNNING,)):
                    study.tell(trial.number, state=states.FAIL)
                while True:
                    found = study.get_trials(deepcopy=False, states=(states.COMPLETE,))
                    done = [Trial(number, **trial.user_attrs["result"]) for number, trial in enumerate(found)]
                    if done:
                        self._write(done, key)
                    if len(done) >= total:
                        return done
                    self._try_next(study, partial(Step, "trials", len(done), total), on_step)
        except Timeout:
            raise OptionError(f"another process makes this search in {path}; wait for it, or end it") from None

    def _try_next(self, study: Any, step: Callable[[str], Step], on_step: Callable[[Step], None]) -> None:
        """Propose settings, and score them.

        The same seed proposes the same settings after the same results, whether or not the search was interrupted.
        """
        states, distributions = self._optuna.trial.TrialState, self._optuna.distributions
        decided = len(study.get_trials(deepcopy=False, states=(states.COMPLETE, states.PRUNED)))
        if not decided and not study.get_trials(deepcopy=False, states=(states.WAITING,)):
            study.enqueue_trial(self._start)
        # Use a fresh sampler per trial, so that there is no sampler state to store.
        seed = int(np.random.SeedSequence([self.settings.seed, decided]).generate_state(1)[0])
        study.sampler = self._optuna.samplers.TPESampler(seed=seed, n_startup_trials=4)
        trial = study.ask(
            {
                **{f"hide_{name}": distributions.CategoricalDistribution([True, False]) for name in HIDEABLE},
                **{
                    name: distributions.FloatDistribution(*limits[:2], step=limits[2])
                    for name, limits in RANGES.items()
                },
            }
        )
        # The first trial is the unchanged preset, whose grain depends on the frame size.
        start = self.settings.start
        table = table_of(trial.params, start) if decided else {"preset": start}
        if table is None:  # does not count as a trial, and another one is proposed
            study.tell(trial, state=states.PRUNED)
            return
        action, attackers = self.score(table, lambda text: on_step(step(text)))
        objective = f_lambda(action, max(attackers.values()), self.settings.weight)
        # Stored before the trial is completed, so that each completed trial has its results.
        result = {"settings": table, "action": action, "attackers": attackers, "objective": objective}
        trial.set_user_attr("result", result)
        study.tell(trial, objective)

    def score(self, table: Mapping[str, Any], report: Callable[[str], None]) -> tuple[float, dict[str, float]]:
        """Accuracy of actions, and of each attacker, on the validation clips under these settings."""
        obfuscation = read_selective(table, f"[selective.{FOUND}]", self.preparation.libraries.own)
        name = f"{FOUND}-{hash_of(obfuscation.as_record())}"  # trials with the same settings share everything
        self.preparation.own[name] = obfuscation
        self.preparation.check(name)
        for number, source in enumerate(self.preparation.sources):
            report(f"obfuscating, {number} of {len(self.preparation.sources)}")
            self.preparation.prepare(source, name)
        action, *attackers = (self.evaluator.train(run, report)[1].best.validation_accuracy for run in self.runs(name))
        return action, dict(zip(self.settings.attackers, attackers, strict=True))

    def _write(self, trials: Sequence[Trial], key: str) -> None:
        """Write all trials as JSON Lines."""
        common = {
            "search": key,
            "experiment": self.experiment.name,
            "dataset": self.experiment.dataset,
            "attribute": self.attribute,
            "seed": self.settings.seed,
            "weight": self.settings.weight,
            "commit": current_commit(),
        }
        lines = []
        for trial in trials:
            more = {"attacker": trial.attacker, "dominates_start": dominates(trial, trials[0])}
            lines.append(json.dumps({**common, **asdict(trial), **more}, sort_keys=True) + "\n")
        write_file(self.places.results, "".join(lines).encode())
