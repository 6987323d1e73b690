"""The adversarial training loop for f_d, f_T and f_b (Wu et al., TPAMI 2020)."""

import json
import math
import time
from collections.abc import Callable, Iterator, Mapping
from dataclasses import asdict, replace
from pathlib import Path
from typing import Any

import torch
from safetensors.torch import save
from torch import Tensor

from motionveil import OptionError

from ..clips.sampling import TestClips
from ..files import write_file
from ..learned import save_learned
from ..training.fitting import recognition_accuracy, recognition_loss
from ..training.history import HISTORY, Saving, compare, is_finished, read_state, remove_state, write_state
from ..training.settings import random_numbers
from .history import OBFUSCATOR, UTILITY, Learned, LearningProgress, PhaseEnd, Round, Validation, read_learned
from .losses import Data, choose_transforms, contrastive_loss, losses_of, retrieval_accuracy
from .parts import Parts, evaluation_batches
from .settings import Learning, Phase, Stopped


def learn(
    parts: Parts,
    data: Data,
    settings: Learning,
    folder: Path,
    *,
    name: str,
    seed: int,
    about: Mapping[str, Any],
    size: int,
    fit: str,
    on_progress: Callable[[LearningProgress], None] | None = None,
) -> Learned:
    """Train f_d. The folder then contains the obfuscator, the utility network, and the history of all rounds.

    Interrupted training resumes after the last saved phase and ends with the same weights (bit-identical on a CPU).
    Finished training is not repeated. For size, fit and about, see `learned.save_learned`.

    Raises OptionError if the folder contains a different run, or a loss is not a number; WeightsError for damaged
    files.
    """
    given = {"settings": settings.as_record(), "name": name, "seed": seed, "about": about, "size": size, "fit": fit}
    setup = json.loads(json.dumps(given))  # normalise with a JSON round trip
    if is_finished(folder):
        compare(folder, setup, read_learned(folder).setup)
    else:
        _Run(parts, data, settings, seed).to_the_end(folder, setup, on_progress or (lambda progress: None))
    return read_learned(folder)


def seconds_to_learn(parts: Parts, data: Data, settings: Learning) -> float:
    """Estimate the duration of `learn` from one batch of each kind of phase. The parts must not be used afterwards."""
    run = _Run(parts, data, replace(settings, accumulate=1), 0)
    known: dict[tuple[object, ...], float] = {}

    def seconds(phase: Phase) -> float:
        kind = phase.learns, phase.utility, phase.term
        if kind not in known:
            for _ in range(2):  # most of the first step may have been spent on decoding
                begin = time.monotonic()
                run.step(phase)
                known[kind] = (time.monotonic() - begin) * settings.accumulate
                if known[kind] > 2 * settings.accumulate:
                    break
        return known[kind] * phase.steps

    return sum(seconds(phase) for number in range(settings.rounds + 1) for phase in run.phases(number))


class _Run:
    """A training run in progress."""

    def __init__(self, parts: Parts, data: Data, settings: Learning, seed: int) -> None:
        self.parts, self.data, self.settings, self.seed = parts, data, settings, seed
        self.rounds: list[Round] = []
        self.ends: list[PhaseEnd] = []  # for the current round

    def to_the_end(self, folder: Path, setup: dict[str, Any], tell: Callable[[LearningProgress], None]) -> None:
        """Train to completion, resuming if interrupted, and write the results."""
        settings, saving = self.settings, Saving()
        self._restore(folder, setup)
        start, first = time.monotonic(), len(self.rounds)
        for number in range(first, settings.rounds + 1):
            begin = time.monotonic()
            left = (begin - start) / (number - first) * (settings.rounds + 1 - number) if number > first else math.inf
            progress = LearningProgress(number, settings.rounds, "", 0, 0, left)
            if self.rounds:
                last = self.rounds[-1].validation
                attackers = max(last.budget_accuracies, default=None)
                progress = replace(progress, actions=last.utility_accuracy, attackers=attackers)
            if not self.ends:
                if self.is_restarted(number):
                    self.parts.restart()
                if number and settings.of_method.chooses_transforms:
                    choose_transforms(self.parts, self.data.actions, (self.seed, number))
            for index, phase in enumerate(self.phases(number)):
                if index >= len(self.ends):
                    with random_numbers(self.seed, number, index, device=self.parts.device):
                        self.ends.append(self._run(phase, progress, tell))
                    saving(lambda: write_state(folder, setup, self._state()))
            ends, seconds = tuple(self.ends), time.monotonic() - begin
            self.rounds.append(Round(number, self.is_restarted(number), seconds, ends, self._validate()))
            self.ends = []
            saving(lambda: write_state(folder, setup, self._state()))
        self._finish(folder, setup)

    def is_restarted(self, number: int) -> bool:
        """Whether all f_b are reinitialised before this round."""
        every = self.settings.restart_every
        return bool(every and number > 1 and (number - 1) % every == 0)

    def phases(self, number: int) -> list[Phase]:
        """Return the phases of a round; round 0 is the pretraining."""
        settings, degradation = self.settings, self.parts.degradation
        attack = Phase("budget pretraining", frozenset({"budget"}), settings.budget_steps, term="attack")
        phases = list(settings.phases())
        if number == 0:
            identity = Phase("identity", frozenset({"degradation"}), settings.degradation_steps, term="identity")
            utility = Phase("utility pretraining", frozenset({"utility"}), settings.utility_steps, utility=True)
            # Neither a frame difference nor a parameter-free network can learn the identity.
            able = bool(list(degradation.parameters())) and not degradation.needs_previous
            phases = [identity, utility] if able else [utility]
        if settings.privacy_term and number == 0:
            phases.append(attack)
        elif settings.privacy_term and self.is_restarted(number):
            phases.insert(0, attack)
        if number == settings.rounds:
            phases.append(Phase("final", frozenset({"utility"}), settings.final_steps, utility=True))
        return [phase for phase in phases if phase.steps]

    def _run(self, phase: Phase, progress: LearningProgress, tell: Callable[[LearningProgress], None]) -> PhaseEnd:
        found: list[tuple[float, float, float]] = []
        accuracies: list[float] = []
        stopped: Stopped = ""
        while not stopped and len(found) < phase.steps:
            tell(replace(progress, phase=phase.name, step=len(found), steps=phase.steps))
            found.append(self.step(phase))
            if phase.gate and phase.gate.is_due(len(found)):
                on_training = phase.gate.on == "training"
                accuracies.append(found[-1][2] if on_training else self._utility_on_validation()[1])
                stopped = phase.gate.reason_to_stop(accuracies)
        loss, privacy, accuracy = (sum(values) / len(found) for values in zip(*found, strict=True))
        return PhaseEnd(phase.name, len(found), stopped or "steps", loss, privacy, accuracy)

    def step(self, phase: Phase) -> tuple[float, float, float]:
        """Take one optimiser step. Returns the loss, its non-utility term, and the accuracy."""
        count = self.settings.accumulate
        found = []
        with self.parts.training(phase.learns):
            for _ in range(count):
                loss, privacy, accuracy = losses_of(phase, self.parts, self.data, self.settings)
                (loss / count).backward()
                found.append((float(loss.detach()) / count, privacy / count, accuracy / count))
            loss_value, privacy, accuracy = (sum(values) for values in zip(*found, strict=True))
            if not math.isfinite(loss_value):
                raise OptionError(
                    f"the loss is no longer a number in {phase.name}: lower the learning rates, or gamma, which is "
                    f"{self.settings.gamma:g}"
                )
            self.parts.step(phase.learns)
        return loss_value, privacy, accuracy

    @torch.no_grad()
    def _utility_on_validation(self) -> tuple[float, float]:
        """Return loss and accuracy of f_T on the output of f_d."""
        shown = self._shown(self.data.action_validation)
        return _loss_and_accuracy([(self.parts.utility(frames), targets) for frames, targets in shown])

    @torch.no_grad()
    def _validate(self) -> Validation:
        loss, accuracy = self._utility_on_validation()
        budgets, labelled = self.parts.budgets, self.settings.of_method.needs_labels
        if not budgets:
            return Validation(loss, accuracy)
        answers: list[list[tuple[Tensor, Tensor]]] = [[] for _ in budgets]
        # Batch by batch, as all clips may not fit into memory.
        for frames, targets in self._shown(self.data.attribute_validation):
            for budget, found in zip(budgets, answers, strict=True):
                found.append((budget(frames), targets) if labelled else budget.halves(frames))
        measure = _loss_and_accuracy if labelled else _contrast_and_retrieval
        losses, accuracies = zip(*map(measure, answers), strict=True)
        return Validation(loss, accuracy, losses, accuracies)

    def _shown(self, clips: TestClips) -> Iterator[tuple[Tensor, Tensor]]:
        """Return the output of f_d for all clips, and their targets."""
        for batch in evaluation_batches(clips, self.settings.batch_size, self.parts.device):
            yield self.parts.hidden(batch), batch.targets

    def _state(self) -> dict[str, Any]:
        return {
            "rounds": [asdict(each) for each in self.rounds],
            "ends": [asdict(each) for each in self.ends],
            "drawn": [self.data.actions.num_drawn, self.data.attributes.num_drawn],
            **self.parts.state(),
        }

    def _restore(self, folder: Path, setup: dict[str, Any]) -> None:
        state = read_state(folder, setup, {"rounds": list[Round], "ends": list[PhaseEnd]})
        if state is not None:
            self.rounds, self.ends = state["rounds"], state["ends"]
            self.data.actions.num_drawn, self.data.attributes.num_drawn = state["drawn"]
            self.parts.load(state)

    def _finish(self, folder: Path, setup: dict[str, Any]) -> None:
        save_learned(
            folder / OBFUSCATOR,
            self.parts.degradation,
            method=self.settings.method,
            size=setup["size"],
            fit=setup["fit"],
            about={**setup["about"], "name": setup["name"], "learning": setup["settings"]},
        )
        utility = self.parts.utility.network.state_dict()
        write_file(folder / UTILITY, save({name: value.detach().cpu().contiguous() for name, value in utility.items()}))
        record = {**setup, "rounds": [asdict(each) for each in self.rounds]}
        write_file(folder / HISTORY, (json.dumps(record, indent=1) + "\n").encode())
        remove_state(folder)


def _loss_and_accuracy(answers: list[tuple[Tensor, Tensor]]) -> tuple[float, float]:
    logits, targets = (torch.cat(list(each)) for each in zip(*answers, strict=True))
    return float(recognition_loss(logits, targets)), recognition_accuracy(logits, targets)


def _contrast_and_retrieval(pairs: list[tuple[Tensor, Tensor]]) -> tuple[float, float]:
    first, second = (torch.cat(list(half)) for half in zip(*pairs, strict=True))
    return float(contrastive_loss(first, second)), retrieval_accuracy(first, second)
