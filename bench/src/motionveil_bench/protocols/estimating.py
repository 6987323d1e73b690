"""Estimates the duration of an experiment, from measurements on a small part of it."""

import math
import time
from collections import Counter, defaultdict, deque
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from itertools import islice

import torch
from torch import Tensor, nn

from motionveil import Clip, WeightsError, open_source

from ..models import Network, build_network, get_network, size_for_timing
from ..records import hash_of
from ..training import Training, make_fabric
from .running import Benchmark, Plan, Step

_CLIPS, _CLIP = 8, 4  # number of clips that obfuscators are timed on, and of frames per clip
_ENOUGH = 2.0  # time limit per measurement, in seconds


@dataclass(frozen=True)
class TimeEstimate:
    """Remaining work and its estimated single-process time in seconds.

    Counts all training epochs and their validation, ignoring early stopping. Excludes frame loading, test evaluation,
    and copies from learned obfuscators that are not trained yet.
    """

    plan: Plan
    copies: dict[str, float]  # by obfuscator
    trainings: dict[str, float]  # by network
    learned: dict[str, float]  # by learned obfuscator
    untimed: dict[str, str]  # why copies of an obfuscator could not be timed, such as missing weights

    def lines(self) -> Iterator[str]:
        plan = self.plan
        yield f"copies to make: {len(plan.copies)}, {_time(sum(self.copies.values()))}"
        yield from (f"  {name:<20} {_time(seconds)}" for name, seconds in self.copies.items())
        yield from (f"  {name:<20} not timed: {reason}" for name, reason in self.untimed.items())
        early = ", less where patience ends them" if plan.trainings else ""
        yield f"trainings: {len(plan.trainings)}, {_time(sum(self.trainings.values()))}{early}"
        counts = Counter(run.network for run in plan.trainings)
        yield from (f"  {name:<20} {counts[name]:>4} x {_time(s / counts[name])}" for name, s in self.trainings.items())
        if plan.learned:
            yield f"learned obfuscators to train: {len(plan.learned)}, {_time(sum(self.learned.values()))}"
            yield from (f"  {name:<20} {_time(seconds)}" for name, seconds in self.learned.items())
        yield f"trained networks to judge: {plan.evaluations}"


def estimate(benchmark: Benchmark, on_step: Callable[[Step], None] = lambda step: None) -> TimeEstimate:
    """Time some frames of each obfuscator and one step of each network. on_step: progress callback."""
    benchmark.read_sources(on_step)
    plan, experiment = benchmark.plan(), benchmark.experiment
    missing: dict[str, list[str]] = {}
    for where, source, shown in plan.copies:
        if where == benchmark.preparation and shown in experiment.every_obfuscator():  # others are not trained yet
            missing.setdefault(shown, []).append(source)
    timed = (*missing, *(run.network for run in plan.trainings), *(instance.name for instance in plan.learned))
    names = list(dict.fromkeys(timed))

    def timing(name: str) -> str:
        on_step(Step("timing", names.index(name), len(names), name))
        return name

    copies, untimed = dict[str, float](), dict[str, str]()
    for name, sources in missing.items():
        try:
            copies[name] = _seconds_of_copies(benchmark, timing(name), sources)
        except WeightsError as error:
            untimed[name] = str(error)
    trainings: dict[str, float] = defaultdict(float)
    inputs: dict[str, tuple[float, float]] = {}
    probed: dict[str, set[tuple[str, str]]] = {}  # clips by network; the features of each are computed once
    for run in plan.trainings:
        training, sampling = experiment.training_of(run.network), experiment.sampling_of(run.network)
        network = sampling.applied_to(get_network(run.network))
        if run.network not in inputs:
            module = build_network(timing(run.network), len(benchmark.dataset.tasks[run.task].classes))
            small = size_for_timing(run.network, network.size)
            inputs[run.network] = _seconds_of_inputs(module, network, training, small)
        train_seconds, evaluation_seconds = inputs[run.network]
        split, views = benchmark.evaluator.split(run), sampling.views or network.views
        if training.train == "probe":
            clips = {(run.obfuscator, clip.name) for clip in (*split.train, *split.validation)}
            probed.setdefault(run.network, set()).update(clips)
        else:
            seconds = train_seconds * len(split.train) * sampling.samples
            seconds += evaluation_seconds * len(split.validation) * views
            trainings[run.network] += seconds * training.epochs
    for run, shown, _ in (each for name in experiment.every_obfuscator() for each in benchmark.remaining(name)):
        if run.network in probed:  # for other networks, the time for evaluation is negligible
            probed[run.network] |= {(shown, clip.name) for clip in benchmark.evaluator.split(run).test}
    for name, seen in probed.items():
        trainings[name] = inputs[name][1] * len(seen) * (experiment.sampling_of(name).views or get_network(name).views)
    learned: dict[str, float] = {}
    seconds_by_settings: dict[str, float] = {}
    for name, count in Counter(instance.name for instance in plan.learned).items():
        # Options of f_d, such as the factor of ELR, hardly matter.
        key = hash_of({**experiment.learned[name].as_record(), "degradation_options": None})
        if key not in seconds_by_settings:
            timing(name)
            one = next(instance for instance in plan.learned if instance.name == name)
            seconds_by_settings[key] = benchmark.evaluator.learner.seconds(one)
        learned[name] = count * seconds_by_settings[key]
    return TimeEstimate(plan, copies, trainings, learned, untimed)


def _seconds_of_copies(benchmark: Benchmark, obfuscator: str, sources: list[str]) -> float:
    """The time for all these sources, extrapolated from the first frames of one of them."""
    method = benchmark.preparation.method(obfuscator, sources[0])

    def per_frame(num_clips: int) -> tuple[float, float]:
        """Seconds per frame, and in total."""
        begin, read = time.monotonic(), 0

        def first() -> Iterator[Clip]:
            nonlocal read
            with open_source(benchmark.places.root / sources[0], clip_length=_CLIP) as reader:
                for clip in islice(reader, num_clips):
                    read += len(clip)
                    yield clip
                    if time.monotonic() - begin > _ENOUGH:
                        return

        deque(method.stream(first()), maxlen=0)
        seconds = time.monotonic() - begin
        return seconds / max(1, read), seconds

    each, seconds = per_frame(1)  # also initialises the networks
    if seconds < _ENOUGH:
        each, _ = per_frame(_CLIPS)
    lengths = []
    for source in sources[:: max(1, len(sources) // 10)]:
        with open_source(benchmark.places.root / source) as reader:
            lengths.append(reader.info.num_frames or _CLIP * _CLIPS)
    return each * len(sources) * sum(lengths) / len(lengths)


def _seconds_of_inputs(module: nn.Module, network: Network, training: Training, small: int) -> tuple[float, float]:
    """The time to train on one clip or frame, and to evaluate one, on the training device.

    Measured with batch size 1, so it is an upper bound where whole batches are faster. On a CPU, it is measured on
    frames of `small` pixels, and extrapolated in proportion to their area.
    """
    fabric = make_fabric(training.precision)
    module = fabric.setup(module.eval())  # batch norm cannot train on a single input
    learns = training.train != "probe"
    size = small if fabric.device.type == "cpu" else network.size
    time_axis = (network.num_frames,) if network.level == "clip" else ()
    inputs = torch.randn((1, 6 if network.flow else 3, *time_axis, size, size), device=fabric.device)

    def seconds() -> tuple[float, float]:
        begin = time.monotonic()
        with torch.inference_mode(not learns):
            loss: Tensor = module(inputs).float().logsumexp(1).mean()
        loss.item()  # waits for the device, as below
        evaluation = time.monotonic() - begin
        if not learns:
            return 0.0, evaluation
        fabric.backward(loss)
        torch.stack([each.grad.sum() for each in module.parameters() if each.grad is not None]).sum().item()
        return time.monotonic() - begin, evaluation

    begin, found = time.monotonic(), [seconds()]
    while len(found) < 3 and time.monotonic() - begin < _ENOUGH:
        found.append(seconds())
    # Take the minimum: other load on the machine can slow a run a hundredfold.
    train_seconds, evaluation_seconds = (each * (network.size / size) ** 2 for each in min(found))
    return train_seconds, evaluation_seconds


def _time(seconds: float) -> str:
    """Format a duration in the largest unit that gives a value of at least 2."""
    for unit, length in (("days", 86400), ("h", 3600), ("min", 60)):
        if seconds > 2 * length:
            return f"about {math.ceil(seconds / length)} {unit}"
    return f"about {math.ceil(seconds)} s"
