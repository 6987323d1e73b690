"""Pooled results: folds are pooled, seeds and networks averaged, and intervals derived from the numbers of test clips.

Intervals are 95% confidence intervals for test clip sampling. They do not capture variation between training runs,
people or cameras.
"""

from collections.abc import Callable, Hashable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from math import sqrt
from statistics import fmean
from typing import Any

import numpy as np
import numpy.typing as npt

from ..evaluation import Interval, f_lambda, mean_interval
from ..records import Row

_Z = 1.959964  # z-score for a two-sided 95% interval


@dataclass(frozen=True)
class Estimate:
    """A pooled metric.

    trainings: the value by seed and fold. outcomes: how often each test clip was recognised, in [0, 1], by fold and
    hash of its clips; empty if unknown.
    """

    value: float  # in [0, 1]; differences in [-1, 1]
    interval: Interval | None = None  # 95 %; None if unknown
    prior: float | None = None  # the class-prior baseline
    num_clips: float = 0  # number of different test clips (a lower bound if folds overlap)
    counted: bool = True  # whether it is a fraction of these clips, or a mean of such fractions
    trainings: Mapping[tuple[int, int], float] = field(default_factory=dict, compare=False, repr=False)
    outcomes: Mapping[Any, npt.NDArray[np.float64]] = field(default_factory=dict, compare=False, repr=False)

    @property
    def extremes(self) -> Interval | None:
        """The minimum and maximum over training runs; None for a single one."""
        return (min(self.trainings.values()), max(self.trainings.values())) if len(self.trainings) > 1 else None


def wilson(value: float, count: float) -> Interval:
    """The 95 % interval of a fraction observed in `count` independent clips (Wilson, JASA 1927).

    Unlike value ± 2 standard errors, it is valid near 0 and 1 and for few clips, and stays within [0, 1].
    """
    square = _Z * _Z / count
    centre = (value + square / 2) / (1 + square)
    half = _Z / (1 + square) * sqrt(max(0.0, value * (1 - value) / count + square / (4 * count)))
    return min(value, max(0.0, centre - half)), max(value, min(1.0, centre + half))


def grouped[Item, Key: Hashable](items: Iterable[Item], key: Callable[[Item], Key]) -> dict[Key, list[Item]]:
    """Group items by key, in order of appearance."""
    found: dict[Key, list[Item]] = {}
    for item in items:
        found.setdefault(key(item), []).append(item)
    return found


def partitions(rows: Iterable[Row]) -> list[list[list[Row]]]:
    """Rows by fold, in groups of folds that share no test clip, as `configuration["partition"]` says."""
    groups: dict[frozenset[int], list[list[Row]]] = {}
    for fold, found in grouped(rows, lambda row: row.fold).items():
        together = frozenset(found[-1].configuration.get("partition") or ())
        groups.setdefault(together if fold in together else frozenset({fold}), []).append(found)
    return list(groups.values())


def pool(rows: Sequence[Row]) -> Estimate:
    """Pool rows that differ only in seed and fold.

    Seeds of a fold are averaged first, since they use the same clips. Folds that partition the clips are pooled: the
    accuracy is sum(value * clips) / sum(clips), with the interval of the pooled count. Several partitions, or
    overlapping folds, are averaged without an interval, since repeated clips add no evidence. Metrics that are not
    fractions of clips have the interval of a single row, or none.
    """
    groups = partitions(rows)
    clips = [[fmean(row.num_clips for row in fold) for fold in group] for group in groups]

    def pooled(name: str) -> float:
        means = [[fmean(getattr(row, name) for row in fold) for fold in group] for group in groups]
        return fmean(map(fmean, means, clips, strict=False))

    value, total, counted = pooled("value"), max(map(sum, clips)), rows[0].metric == "top1"
    interval, outcomes = rows[0].interval if len(rows) == 1 else None, {}
    if len(groups) > 1:
        interval = None
    elif counted:
        interval, outcomes = wilson(value, total), _outcomes(groups[0])
    return Estimate(
        value, interval, pooled("prior"), total, counted, {(row.seed, row.fold): row.value for row in rows}, outcomes
    )


def _outcomes(folds: Sequence[Sequence[Row]]) -> dict[tuple[int, str], npt.NDArray[np.float64]]:
    """`Estimate.outcomes` of disjoint folds; empty if any row does not have them, or contradicts itself."""
    found = {}
    for rows in folds:
        ((data, num_clips), *others) = {(row.configuration.get("data"), row.num_clips) for row in rows}
        texts = [row.detail.get("correct", "") for row in rows]
        if others or not isinstance(data, str):
            return {}
        if not all(isinstance(text, str) and len(text) == num_clips and set(text) <= {*"01"} for text in texts):
            return {}
        correct = np.array([[letter == "1" for letter in text] for text in texts], np.float64)
        if not np.allclose(correct.mean(1), [row.value for row in rows], rtol=0, atol=1e-6):
            return {}
        found[rows[0].fold, data] = correct.mean(0)
    return found


def average(estimates: Iterable[Estimate]) -> Estimate | None:
    """The mean of several networks evaluated on the same clips; None if there are none.

    Networks make correlated errors on the same clips, so the interval counts each clip once, as if all networks were
    one. It is never too narrow, since a mean of correlated fractions varies at most as much as a single one. Metrics
    that are not fractions of clips have no interval, unless there is only one network.
    """
    every = list(estimates)
    if len(every) < 2:
        return every[0] if every else None
    first = every[0]
    value, count = fmean(each.value for each in every), min(each.num_clips for each in every)
    priors = [each.prior for each in every if each.prior is not None]
    counted = all(each.counted for each in every)
    is_known = counted and count > 0 and all(each.interval is not None for each in every)
    places = [place for place in first.trainings if all(place in each.trainings for each in every)]
    return Estimate(
        value,
        wilson(value, count) if is_known else None,
        fmean(priors) if priors else None,
        count,
        counted,
        {place: fmean(each.trainings[place] for each in every) for place in places},
        {key: np.mean([each.outcomes[key] for each in every], axis=0) for key in first.outcomes}
        if all(_same_clips(first, each) for each in every)
        else {},
    )


def difference(one: Estimate | None, other: Estimate | None) -> Estimate | None:
    """The difference of two estimates; None if either is unknown.

    If results per clip are known for the same clips, the interval is a paired bootstrap. Otherwise, or if no clip
    differs, the estimates are treated as independent, which gives a wider interval than necessary if they are
    positively correlated.
    """
    if one is None or other is None:
        return None
    value = one.value - other.value
    if _same_clips(one, other):
        pairs = [np.concatenate([each.outcomes[key] for key in one.outcomes]) for each in (one, other)]
        if (pairs[0] != pairs[1]).any():
            return Estimate(value, mean_interval(pairs[0] - pairs[1]), None, one.num_clips)
    return _combined(value, (1, one), (-1, other))


def tradeoff(action: Estimate | None, privacy: Estimate | None) -> Estimate | None:
    """f_0.5 of two estimates, treated as independent; None if either is unknown."""
    if action is None or privacy is None:
        return None
    return _combined(f_lambda(action.value, privacy.value), (0.5, action), (-0.5, privacy))


def _same_clips(one: Estimate, other: Estimate) -> bool:
    sizes = [{key: len(found) for key, found in each.outcomes.items()} for each in (one, other)]
    return bool(one.outcomes) and sizes[0] == sizes[1]


def _combined(value: float, *terms: tuple[float, Estimate]) -> Estimate:
    """A weighted sum of independent estimates, with their squared intervals added (Newcombe, Stat. Med. 1998)."""
    reach = [
        sorted(weight * (bound - estimate.value) for bound in estimate.interval)
        for weight, estimate in terms
        if estimate.interval is not None
    ]
    interval = None
    if len(reach) == len(terms):
        interval = value - sqrt(sum(low**2 for low, _ in reach)), value + sqrt(sum(high**2 for _, high in reach))
    return Estimate(value, interval, None, min(estimate.num_clips for _, estimate in terms))
