"""Classification metrics, with a class-prior baseline.

Throughout, logits are (N, C) float; targets are (N,) int class indices, or (N, C) multi-hot for multi-label tasks.
Intervals are 95% percentile bootstrap intervals over test clips (Efron and Tibshirani, 1993, ch. 13), using fixed
resamples. If all clips agree, the interval has zero width, however few there are.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any

import numpy as np
import numpy.typing as npt
import sklearn.metrics
from scipy.special import log_softmax

from motionveil import InputError

from .records import Task

Floats = npt.NDArray[np.floating[Any]]
Integers = npt.NDArray[np.integer[Any]]
Values = npt.NDArray[np.floating[Any]] | npt.NDArray[np.bool_]
Interval = tuple[float, float]
RESAMPLES = 1000
LARGEST_CONFUSION = 60  # maximum class count for storing a confusion matrix


def top_k_correct(logits: Floats, targets: Integers, k: int = 1) -> npt.NDArray[np.bool_]:
    """Whether the target is among the k classes with the highest logits, (N,). Ties go to the first class."""
    ranked = np.argsort(-logits, axis=1, kind="stable")[:, :k]
    return np.asarray((ranked == targets[:, None]).any(1))


def clip_losses(logits: Floats, targets: Integers) -> npt.NDArray[np.float64]:
    """Cross entropy of each clip, (N,), in nats."""
    return np.asarray(-log_softmax(logits.astype(np.float64), axis=1)[np.arange(len(targets)), targets])


def average_precisions(
    scores: Floats, targets: Integers, weights: Floats | Integers | None = None
) -> npt.NDArray[np.float64]:
    """Average precision of each class, (C,); NaN for classes without clips. The mean over the classes is cMAP.

    The sum over ranks of precision times gain in recall, without interpolation; clips of equal score share a rank, as
    in scikit-learn. The weights of the clips may be those of many samples, (..., N), which gives (..., C). Scores only
    need to rank the clips.
    """
    weights = np.ones(len(targets)) if weights is None else weights
    return np.stack([_average_precision(*each, weights) for each in zip(scores.T, targets.T, strict=True)], axis=-1)


def _average_precision(score: Floats, truth: Integers, weights: Floats | Integers) -> npt.NDArray[np.float64]:
    order = np.argsort(-score, kind="stable")
    last_of_rank = np.append(np.flatnonzero(np.diff(score[order])), len(order) - 1)
    seen = weights[..., order].cumsum(-1)[..., last_of_rank]
    found = (weights * truth)[..., order].cumsum(-1)[..., last_of_rank]
    precision = found / np.maximum(seen, 1e-12)  # ranks that were not drawn gain nothing
    gained = np.diff(found, prepend=0, axis=-1)
    total = found[..., -1]
    return np.where(total > 0, (precision * gained).sum(-1) / np.where(total > 0, total, 1), np.nan)


def f_lambda(action: float, privacy: float, weight: float = 0.5) -> float:
    """(1 - weight) * action + weight * (1 - privacy), both in [0, 1]: Eq. 6 of Ilic et al. (CVPR 2024); 1 is best."""
    return (1 - weight) * action + weight * (1 - privacy)


def prior_top_k(train_targets: Integers, targets: Integers, num_classes: int, k: int = 1) -> float:
    """Accuracy of always predicting the k most frequent training classes; ties go to the first."""
    counts = np.bincount(train_targets, minlength=num_classes)
    return float(np.isin(targets, np.argsort(-counts, kind="stable")[:k]).mean())


def prior_loss(train_targets: Integers, targets: Integers, num_classes: int) -> float:
    """Mean cross entropy of predicting the training class frequencies, with add-one smoothing for unseen classes."""
    counts = np.bincount(train_targets, minlength=num_classes) + 1
    return float(-np.log(counts[targets] / counts.sum()).mean())


def percentiles(values: npt.NDArray[np.float64]) -> Interval:
    """The central 95 % of some values, ignoring NaN."""
    low, high = np.nanquantile(values, [(1 - 0.95) / 2, (1 + 0.95) / 2])
    return float(low), float(high)


def mean_interval(values: Values) -> Interval:
    """Confidence interval for the mean of a per-clip value, (N,), such as correctness or loss.

    To compare two obfuscators, pass paired differences, so that clip difficulty cancels out. They differ significantly
    if the interval excludes zero.
    """
    # Clips with the same value are drawn together: correct and incorrect take two counts per sample instead of N.
    found, counts = np.unique(np.asarray(values, np.float64), return_counts=True)
    drawn = np.random.default_rng(0).multinomial(len(values), counts / len(values), size=RESAMPLES)
    return percentiles(drawn @ found / len(values))


@dataclass(frozen=True)
class Measure:
    """A metric and its value, as in `Row`."""

    metric: str
    value: float
    prior: float
    interval: Interval
    detail: Mapping[str, Any] = field(default_factory=dict)


def evaluate(logits: Floats, targets: Integers, task: Task, train_targets: Integers) -> list[Measure]:
    """Compute the metrics of a task, from logits (N, C) on the test clips and the targets of test and training.

    Single label: 'top1', with the confusion matrix and its classes, the classes without test clips, and the correctness
    of each clip ('1' and '0') as detail; 'top5' if there are more than five classes; 'loss'. Several labels: 'cmap',
    the mean average precision over the classes with test clips, with value, prior (the fraction of the test clips) and
    interval of each class, and the names of omitted classes, as detail.

    Raises:
        InputError: If there are no test or training clips, or some logits are not finite.
    """
    for part, labels in (("test", targets), ("training", train_targets)):
        if len(labels) == 0:
            raise InputError(f"there are no {part} clips for the task {task.name}; check the split")
    if not np.isfinite(logits).all():
        raise InputError(f"some logits for the task {task.name} are no numbers; train the network again")
    if task.multilabel:
        return [_cmap(logits, targets, task)]
    num_classes = len(task.classes)
    measures = []
    for k in (1, 5) if num_classes > 5 else (1,):
        correct = top_k_correct(logits, targets, k)
        prior = prior_top_k(train_targets, targets, num_classes, k)
        detail = _confusion(logits, targets, task, correct) if k == 1 else {}
        measures.append(Measure(f"top{k}", float(correct.mean()), prior, mean_interval(correct), detail))
    losses, prior = clip_losses(logits, targets), prior_loss(train_targets, targets, num_classes)
    return [*measures, Measure("loss", float(losses.mean()), prior, mean_interval(losses))]


def _confusion(logits: Floats, targets: Integers, task: Task, correct: Values) -> dict[str, Any]:
    detail: dict[str, Any] = {}
    if len(task.classes) <= LARGEST_CONFUSION:
        counts = sklearn.metrics.confusion_matrix(targets, logits.argmax(1), labels=np.arange(len(task.classes)))
        detail = {"confusion": counts.tolist(), "classes": list(task.classes)}  # rows are the true classes
    detail["correct"] = "".join("1" if each else "0" for each in correct)
    if absent := [name for number, name in enumerate(task.classes) if not (targets == number).any()]:
        detail["absent"] = absent
    return detail


def _cmap(logits: Floats, targets: Integers, task: Task) -> Measure:
    values = average_precisions(logits, targets)
    occurs = ~np.isnan(values)
    if not occurs.any():
        raise InputError(f"no test clip has any class of the task {task.name}; check the annotations, or the split")
    # Bootstrap counts: how often each clip appears in each resample.
    count = len(targets)
    counts = np.random.default_rng(0).multinomial(count, np.full(count, 1 / count), size=RESAMPLES)
    drawn = average_precisions(logits, targets, counts)
    priors = targets.mean(0)
    detail: dict[str, Any] = {
        "classes": {
            name: {"value": float(values[i]), "prior": float(priors[i]), "interval": list(percentiles(drawn[:, i]))}
            for i, name in enumerate(task.classes)
            if occurs[i]
        }
    }
    if not occurs.all():
        detail["absent"] = [name for name, has in zip(task.classes, occurs, strict=True) if not has]
    # a resample that lacks a class gives no value for it
    means = np.nanmean(drawn[~np.isnan(drawn).all(1)], axis=1)
    return Measure("cmap", float(values[occurs].mean()), float(priors[occurs].mean()), percentiles(means), detail)
