"""The rows of a study, pooled, and queried by topic."""

from collections.abc import Iterable
from functools import cached_property
from typing import NamedTuple

from motionveil import InputError

from ..copies.obfuscations import ORIGINAL, TEMPLATE
from ..records import ACTION, LEVELS, PROTOCOLS, Row, merged
from .names import DATASETS, NETWORKS, obfuscator_order
from .pooling import Estimate, average, difference, pool

TWO_FOLD = "two_fold"
METRICS = ("top1", "cmap")  # in order of preference


class Recogniser(NamedTuple):
    """A network, and whether it sees single frames or clips."""

    network: str
    level: str

    @property
    def name(self) -> str:
        """The display name of the network."""
        return NETWORKS.get(self.network, self.network)

    @property
    def title(self) -> str:
        """Name and level."""
        return f"{self.name}, {self.level}"

    @property
    def order(self) -> tuple[int, str, str]:
        """Sort key: as in `names.toml`, then by name."""
        known = list(NETWORKS)
        return known.index(self.network) if self.network in known else len(known), *self


class Attribute(NamedTuple):
    """A task of a dataset that should be hidden; `task` is empty if the dataset has only actions."""

    dataset: str
    task: str
    title: str

    @property
    def slug(self) -> str:
        """For use in file names."""
        return "_".join(filter(None, (self.dataset, self.task)))


class Study:
    """Result rows; later duplicates replace earlier ones.

    Rows of `original` count for every protocol, since frozen and retrained are the same for it. Raises InputError if
    there are no rows, or impossible ones.
    """

    def __init__(self, rows: Iterable[Row]) -> None:
        given = list(rows)
        for row in given:
            _check(row)
        self.rows = merged(given)
        self.num_repeated = len(given) - len(self.rows)
        found = {(row.dataset, row.task, row.metric) for row in self.rows}
        self.metrics = {
            (dataset, task): metric
            for metric in reversed(METRICS)
            for dataset, task, measured in found
            if measured == metric
        }
        self.accuracies = [row for row in self.rows if self.metrics.get((row.dataset, row.task)) == row.metric]
        if not self.accuracies:
            raise InputError("there are no rows of accuracies to report; make them with: motionveil bench run")
        self._cells: dict[tuple[str, str, str, str], dict[Recogniser, list[Row]]] = {}
        for row in self.accuracies:
            cell = self._cells.setdefault((row.dataset, row.task, row.obfuscator, row.protocol), {})
            cell.setdefault(Recogniser(row.network, row.level), []).append(row)
        self._estimates: dict[tuple[str, str, str, str], dict[Recogniser, Estimate]] = {}

    @cached_property
    def protocols(self) -> tuple[str, ...]:
        """Protocols with results on anything but the original; all protocols if there are none."""
        found = {row.protocol for row in self.rows if row.obfuscator != ORIGINAL}
        return tuple(p for p in PROTOCOLS if p in (found or {row.protocol for row in self.rows}))

    @cached_property
    def compared(self) -> tuple[str, ...]:
        """Protocols in which all networks evaluate all obfuscators: all but the two-fold evaluation."""
        return tuple(protocol for protocol in self.protocols if protocol != TWO_FOLD)

    @cached_property
    def obfuscators(self) -> tuple[str, ...]:
        """Obfuscators without single templates, in display order."""
        return obfuscators_of(self.rows)

    @cached_property
    def attributes(self) -> tuple[Attribute, ...]:
        """One for each task that should be hidden, and one for a dataset without any."""
        found = []
        for dataset in dict.fromkeys(row.dataset for row in self.rows):
            tasks = list(dict.fromkeys(r.task for r in self.rows if r.dataset == dataset and r.task != ACTION))
            for task in tasks or [""]:
                detail = f" ({task.replace('_', ' ')})" if len(tasks) > 1 else ""
                found.append(Attribute(dataset, task, DATASETS.get(dataset, dataset) + detail))
        return tuple(found)

    @cached_property
    def compared_attributes(self) -> tuple[Attribute, ...]:
        """All attributes but those of datasets that were only used in a two-fold evaluation."""
        known = {(row.dataset, row.protocol == TWO_FOLD) for row in self.rows if row.obfuscator != ORIGINAL}
        return tuple(a for a in self.attributes if (a.dataset, True) not in known or (a.dataset, False) in known)

    @cached_property
    def hidden(self) -> tuple[Attribute, ...]:
        """`compared_attributes` without the placeholders for action-only datasets."""
        return tuple(attribute for attribute in self.compared_attributes if attribute.task)

    def cell(self, dataset: str, task: str, obfuscator: str, protocol: str) -> dict[Recogniser, list[Row]]:
        """Rows by network, in display order. Empty if there are none."""
        choices = [protocol, *PROTOCOLS] if obfuscator == ORIGINAL else [protocol]
        cells = (self._cells.get((dataset, task, obfuscator, choice)) for choice in choices)
        found = next(filter(None, cells), {})
        return {each: found[each] for each in sorted(found, key=lambda each: each.order)}

    def estimates(self, dataset: str, task: str, obfuscator: str, protocol: str) -> dict[Recogniser, Estimate]:
        """Pooled results by network. If rows differ only in configuration, the last wins."""
        key = (dataset, task, obfuscator, protocol)
        if key not in self._estimates:
            self._estimates[key] = {
                recogniser: pool(list({(row.seed, row.fold): row for row in rows}.values()))
                for recogniser, rows in self.cell(*key).items()
            }
        return self._estimates[key]

    def action(self, dataset: str, obfuscator: str, protocol: str) -> Estimate | None:
        """Action accuracy, averaged over clip networks, as in the paper (over all if there are none)."""
        return self._mean("clip", dataset, ACTION, obfuscator, protocol)

    def privacy(self, attribute: Attribute, obfuscator: str, protocol: str) -> Estimate | None:
        """Accuracy on an attribute, averaged over frame networks, as in the paper (or over all)."""
        return self._mean("frame", attribute.dataset, attribute.task, obfuscator, protocol)

    def _mean(self, level: str, *key: str) -> Estimate | None:
        found = self.estimates(*key)
        chosen = [estimate for recogniser, estimate in found.items() if recogniser.level == level]
        return average(chosen or found.values())

    def strongest(self, attribute: Attribute, obfuscator: str, protocol: str) -> tuple[Recogniser, Estimate] | None:
        """The attacker with the highest pooled score, over networks and levels."""
        found = self.estimates(attribute.dataset, attribute.task, obfuscator, protocol)
        return max(found.items(), key=lambda item: item[1].value, default=None)

    def gain(self, attribute: Attribute, obfuscator: str, protocol: str, reference: str) -> Estimate | None:
        """The advantage of the strongest attacker over the strongest one on a reference."""
        one, other = (self.strongest(attribute, name, protocol) for name in (obfuscator, reference))
        return difference(one and one[1], other and other[1])

    def prior(self, attribute: Attribute) -> float | None:
        """The class-prior baseline accuracy for an attribute, over all rows."""
        rows = [row for row in self.accuracies if (row.dataset, row.task) == attribute[:2]]
        return pool(rows).prior if rows else None


def obfuscators_of(rows: Iterable[Row]) -> tuple[str, ...]:
    """Obfuscators without single templates, in display order."""
    return tuple(sorted({r.obfuscator for r in rows if not r.obfuscator.startswith(TEMPLATE)}, key=obfuscator_order))


def _check(row: Row) -> None:
    """Raise InputError for an impossible row."""
    where = f"the row {row.dataset}, {row.task}, {row.network}, {row.obfuscator}, {row.protocol}, fold {row.fold}"
    if row.level not in LEVELS or row.protocol not in PROTOCOLS:
        raise InputError(
            f"{where} has the level {row.level!r}; levels are {', '.join(LEVELS)}, protocols {', '.join(PROTOCOLS)}"
        )
    if row.metric in METRICS and not (0 <= row.value <= 1 and 0 <= row.prior <= 1 and row.num_clips > 0):
        raise InputError(
            f"{where} says {row.metric} {row.value} of {row.num_clips} clips with the prior {row.prior}; "
            "rates lie in [0, 1] and need clips; remove that row"
        )
