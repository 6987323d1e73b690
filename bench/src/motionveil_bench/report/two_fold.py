"""The two-fold evaluation (Wu et al., TPAMI 2020): obfuscators are frozen, and unseen attackers are trained on their
output.

The strongest of ten attackers is stronger than the strongest of one. Results therefore refer to a set of attackers that
all ran on the same seeds and folds: either all that an obfuscator faced, or those common to every obfuscator.
"""

from collections.abc import Collection, Iterator, Mapping, Sequence
from typing import Any

import pandas as pd

from ..copies.obfuscations import ORIGINAL
from ..records import ACTION, Row
from .comparison import Published, by_class, values_of_classes
from .names import learned_method, obfuscator_name, obfuscator_order, titled
from .pooling import Estimate, average, grouped, pool
from .study import TWO_FOLD, Attribute, Recogniser, Study
from .tables import EMPTY, Line, Table, by_role, percent, plain, table

RowsByNetwork = Mapping[Recogniser, Mapping[tuple[int, int], Row]]  # by network, then by (seed, fold) of its training


class Group:
    """Networks that evaluated an obfuscator, all on the same trainings (`places`: their seeds and folds).

    estimates: the result by network, in display order. strongest: the best network and its result.
    """

    def __init__(self, rows: Mapping[Recogniser, Sequence[Row]], places: Sequence[tuple[int, int]]) -> None:
        self._rows, self.places = rows, places
        self.estimates = {recogniser: pool(found) for recogniser, found in rows.items()}
        self.strongest = max(self.estimates.items(), key=lambda item: item[1].value)
        self.mean = average(self.estimates.values()) or self.strongest[1]

    @property
    def trained_on(self) -> str:
        """How an action network was trained."""
        first = next(iter(self._rows.values()))[0]
        if first.obfuscator == ORIGINAL:
            return "on the original"
        return "with the obfuscator" if "utility" in first.configuration else "retrained"

    def classes(self) -> dict[str, tuple[Recogniser, Estimate]]:
        """For each class of a multi-label task, the attacker that recognises it best, and its result."""
        found: dict[str, tuple[Recogniser, Estimate]] = {}
        for recogniser, rows in self._rows.items():
            for name, estimate in values_of_classes(rows).items():
                if name not in found or estimate.value > found[name][1].value:
                    found[name] = recogniser, estimate
        return found


class TwoFoldResults:
    """All rows of the two-fold evaluation of one attribute of one dataset, with those of the actions.

    The original counts under any protocol, since networks trained on it never see an obfuscator.

    Attributes:
        names: The obfuscators, in display order; empty if there was no such evaluation.
        groups: All attackers of each obfuscator, on the runs that include all (or else most) of them.
        common: The attackers by which most obfuscators can be compared (all of them, if possible), on the most runs.
        most: The largest set of attackers that any obfuscator but the original faced.
    """

    def __init__(self, study: Study, attribute: Attribute) -> None:
        self.attribute = attribute
        self.metric = study.metrics.get(attribute[:2], "top1")
        self.attackers = _cells(study, attribute.dataset, attribute.task)
        self._actions = _cells(study, attribute.dataset, ACTION)
        known = {*self.attackers, *self._actions}
        self.names = sorted(known, key=obfuscator_order) if known - {ORIGINAL} else []
        self.groups = {name: found for name in self.names if (found := _largest_group(self.attackers.get(name, {})))}
        self.common = _common(self.attackers)
        met = [tuple(group.estimates) for name, group in self.groups.items() if name != ORIGINAL]
        self.most = max(met, key=len, default=())

    def by(self, name: str, recognisers: Collection[Recogniser]) -> Group | None:
        """These attackers of an obfuscator, on the runs they share; None if there are none."""
        return _group(self.attackers.get(name, {}), recognisers)

    def action(self, name: str) -> Group | None:
        """Action networks: those that ran for all obfuscators, or else this obfuscator's own."""
        cell = self._actions.get(name, {})
        return _group(cell, _common(self._actions)) or _largest_group(cell)


def two_folds(study: Study) -> list[TwoFoldResults]:
    """One for each attribute evaluated in this way."""
    found = (TwoFoldResults(study, attribute) for attribute in study.attributes)
    return [each for each in found if each.names]


def _group(cell: RowsByNetwork, recognisers: Collection[Recogniser]) -> Group | None:
    """Group networks on the runs they share; None if there are none."""
    if not recognisers or not set(recognisers) <= set(cell):
        return None
    places = sorted(set.intersection(*(set(cell[each]) for each in recognisers)))
    rows = {each: [found[place] for place in places] for each, found in cell.items() if each in recognisers}
    return Group(rows, places) if places else None


def _largest_group(cell: RowsByNetwork) -> Group | None:
    """The largest set of networks that ran on the same seeds and folds; None if there are no rows."""
    places = dict.fromkeys(place for rows in cell.values() for place in rows)
    sets = dict.fromkeys(tuple(each for each in cell if place in cell[each]) for place in places)
    groups = filter(None, (_group(cell, each) for each in sets))
    return max(groups, key=lambda group: (len(group.estimates), len(group.places)), default=None)


def _common(cells: Mapping[str, RowsByNetwork]) -> tuple[Recogniser, ...]:
    """The networks common to the most obfuscators, with ties broken by number of runs.

    None if several obfuscators have no network in common.
    """
    every = sorted({each for cell in cells.values() for each in cell}, key=lambda each: each.order)
    names = {each: frozenset(name for name, cell in cells.items() if each in cell) for each in every}
    sets = grouped(every, lambda each: (names[each], min(len(cells[name][each]) for name in names[each])))
    found = max(sets, key=lambda key: (len(key[0]), key[1], len(sets[key])), default=None)
    return tuple(sets[found]) if found and (len(found[0]) > 1 or len(cells) == 1) else ()


def _cells(study: Study, dataset: str, task: str) -> dict[str, RowsByNetwork]:
    """Rows by obfuscator, network and training. For the original, only networks that evaluated something else too."""
    every = [row for row in study.accuracies if (row.dataset, row.task) == (dataset, task)]
    two_fold = [row for row in every if row.protocol == TWO_FOLD]
    others = {Recogniser(row.network, row.level) for row in two_fold if row.obfuscator != ORIGINAL}
    # Attackers trained on another dataset cannot be compared with those trained on this one.
    elsewhere = any(row.configuration.get("learn_from") for row in two_fold)
    original = [r for r in every if r.obfuscator == ORIGINAL and r.protocol != TWO_FOLD and not elsewhere]
    found: dict[str, dict[Recogniser, dict[tuple[int, int], Row]]] = {}
    for row in (*original, *two_fold):  # if protocols share a run, the last wins
        if (recogniser := Recogniser(row.network, row.level)) in others and row.obfuscator in study.obfuscators:
            found.setdefault(row.obfuscator, {}).setdefault(recogniser, {})[row.seed, row.fold] = row
    return {name: dict(sorted(cell.items(), key=lambda item: item[0].order)) for name, cell in found.items()}


def two_fold_tables(study: Study, published: Published) -> list[Table]:
    """Tables for each attribute: by obfuscator, by label (if multi-label), and attacker by obfuscator."""
    tables = []
    for found in two_folds(study):
        tables.append(_obfuscators(found, published))
        if found.metric == "cmap" and any(group.classes() for group in found.groups.values()):
            tables.append(_classes(found))
        if found.groups:
            tables.append(_networks(found))
    return tables


def _obfuscators(found: TwoFoldResults, published: Published) -> Table:
    items = {item.obfuscator: item for item in published.of(found.attribute.dataset, metric=found.metric)}
    # Variants of a method are next to its published results.
    printed = {name: items.get(name) or items.get(learned_method(name) or name) for name in found.names}
    several = len(found.common) > 1
    same = f"the same {len(found.common)} attackers for all" if several else "the same for all: "
    same += "" if several or not found.common else found.common[0].name
    first = "strongest ↓" if several else "accuracy ↓" if found.metric == "top1" else "cMAP ↓"
    lines: dict[str, Line] = {}
    for name in found.names:
        line = lines[name] = {("action ↑", "accuracy"): EMPTY}
        if action := found.action(name):
            networks = ", ".join(recogniser.name for recogniser in action.estimates)
            line["action ↑", "accuracy"] = percent(action.mean, f"{networks}, {action.trained_on}")
        if any(printed.values()):
            item = printed[name]
            shown = f"{item.action:.1f} / {item.privacy:.1f}\n{item.name}" if item else EMPTY
            line["published, not ours", "action / privacy"] = shown
        if met := found.groups.get(name):
            recogniser, strongest = met.strongest
            count = f"best of {len(met.estimates)}" if len(met.estimates) > 1 else "the only one"
            details = recogniser.title, f"({count}; {_size(met)})"
            line["all attackers that it met", "strongest ↓"] = percent(strongest, *details)
            line["all attackers that it met", "mean ↓"] = percent(met.mean)
            line["all attackers that it met", "prior"] = plain(strongest.prior)
        if common := found.by(name, found.common):
            recogniser, strongest = common.strongest
            line[same, first] = percent(strongest, *([recogniser.name] if several else []), f"({_size(common)})")
            if several:
                line[same, "mean ↓"] = percent(common.mean)
            line[same, "prior"] = plain(strongest.prior)
    what = "accuracy" if found.metric == "top1" else "class-wise mean average precision (cMAP)"
    text = titled("two_fold", attribute=found.attribute.title, metric=what, published=any(printed.values()))
    return table(f"two_fold_{found.attribute.slug}", *text, by_role(lines))


def _size(group: Group) -> str:
    return f"{len(group.places)} training{'s' * (len(group.places) > 1)}, {group.mean.num_clips:g} clips"


def _classes(found: TwoFoldResults) -> Table:
    """Per-label results for multi-label attributes."""

    def shown(attacker: tuple[Recogniser, Estimate]) -> str:
        recogniser, best = attacker
        return percent(best, f"prior {plain(best.prior)}", f"({recogniser.name})")

    lines = {name: by_class(group.classes(), shown) for name, group in found.groups.items()}
    text = titled("two_fold_classes", attribute=found.attribute.title)
    return table(f"two_fold_classes_{found.attribute.slug}", *text, by_role(lines))


def _networks(found: TwoFoldResults) -> Table:
    """Every attacker (row) on every obfuscator (column)."""
    recognisers = sorted({each for cell in found.attackers.values() for each in cell}, key=lambda each: each.order)
    below = ("Strongest", "Mean", "Prior", "Trainings", "Test clips")
    lines: dict[Recogniser | str, Line] = {each: {("Attacker", ""): each.title} for each in recognisers}
    lines |= {title: {("Attacker", ""): title} for title in below}
    for name, group in found.groups.items():
        column = (obfuscator_name(name), "")
        best, mean = group.strongest[1], group.mean
        for each in recognisers:
            if value := group.estimates.get(each):
                mark = "**" * (len(group.estimates) > 1 and value.value == best.value)
                lines[each][column] = f"{mark}{percent(value, interval=False)}{mark}"
            else:
                other = found.by(name, [each])
                lines[each][column] = percent(other.mean if other else None, "†", interval=False)
        values = percent(best), percent(mean), plain(mean.prior), str(len(group.places)), f"{mean.num_clips:g}"
        for title, text in zip(below, values, strict=True):
            lines[title][column] = text
    words = titled("two_fold_networks", attribute=found.attribute.title)
    return table(f"two_fold_networks_{found.attribute.slug}", *words, [*lines.values()])


def two_fold_csv(study: Study) -> str:
    """CSV with one value from the obfuscator tables per line, as fractions in [0, 1]."""
    lines: list[dict[str, Any]] = []
    for found in two_folds(study):
        for name in found.names:
            for figure, group, recogniser, estimate in _figures(found, name):
                low, high = estimate.interval or (None, None)
                lines.append(
                    {
                        "dataset": found.attribute.dataset,
                        "task": found.attribute.task,
                        "metric": found.metric,
                        "obfuscator": name,
                        "figure": figure,
                        "value": estimate.value,
                        "low": low,
                        "high": high,
                        "prior": estimate.prior,
                        "network": recogniser.network if recogniser else "",
                        "networks": " ".join(each.network for each in group.estimates),
                        "trainings": len(group.places),
                        "clips": f"{estimate.num_clips or group.mean.num_clips:g}",
                    }
                )
    return str(pd.DataFrame(lines).to_csv(index=False, float_format="%.6f", lineterminator="\n"))


def _figures(found: TwoFoldResults, name: str) -> Iterator[tuple[str, Group, Recogniser | None, Estimate]]:
    met, common = found.groups.get(name), found.by(name, found.common)
    if action := found.action(name):
        yield f"action, {action.trained_on}", action, None, action.mean
    for kind, group in (("all that it met", met), ("the same for all", common)):
        if group:
            yield f"strongest of {kind}", group, *group.strongest
            yield f"mean of {kind}", group, None, group.mean
    if met:
        for label, best in met.classes().items():
            yield f"strongest on {label}", met, *best
