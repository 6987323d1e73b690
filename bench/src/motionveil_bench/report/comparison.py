"""Tables that compare obfuscators, networks and attackers, published results, and provenance."""

from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import Any

import pandas as pd

from ..copies.obfuscations import ORIGINAL
from ..datasets import base_name
from ..models import NETWORKS
from ..records import ACTION, Row
from ..settings import ASSETS
from .names import DATASETS, FLOORS, TEXTS, listed, obfuscator_name, role, titled
from .pooling import Estimate, average, difference, grouped, pool, tradeoff
from .study import Attribute, Recogniser, Study
from .tables import EMPTY, NAME, Line, Table, by_role, percent, plain, points, ranked, ratio, table

MIXED = "mixed"  # the protocol of Ilic et al.: networks are retrained for learned methods only


class Published:
    """Published results, in per cent, which are never mixed with ours; none unless `shown`.

    Attributes:
        tradeoffs: Pairs of action and privacy, with f_0.5 as printed (NaN if the source has none). `obfuscator` is the
            equivalent one here (empty if there is none), `protocol` is as in `Row`, and `metric` that of privacy.
        original: Top-1 on unmodified video (Table 1 of the CVPR 2024 paper) by dataset, and by kind of task ('action',
            'privacy') and network (or 'average').
    """

    def __init__(self, *, shown: bool = True) -> None:
        tradeoffs = pd.read_csv(ASSETS / "published.csv").fillna({"obfuscator": ""})
        self.tradeoffs = tradeoffs if shown else tradeoffs[:0]
        self.original = pd.read_csv(ASSETS / "published_original.csv", index_col=["kind", "network"])
        if not shown:
            self.original = self.original[[]]

    def of(self, dataset: str, protocol: str = "two_fold", metric: str = "top1") -> list[Any]:
        """The trade-offs for a dataset. protocol: 'mixed' stands for frozen and retrained."""
        found, protocols = self.tradeoffs, ["frozen", "retrained"] if protocol == MIXED else [protocol]
        is_asked = (found.dataset == base_name(dataset)) & found.protocol.isin(protocols) & (found.metric == metric)
        return list(found[is_asked].itertuples())

    def tables(self) -> list[Table]:
        """One table per source."""
        tables = []
        for source, found in self.tradeoffs.groupby("source"):
            lines: dict[str, Line] = {}
            for item in found.itertuples():
                line, dataset = lines.setdefault(item.name, {("Method", ""): item.name}), DATASETS[item.dataset]
                line |= {(dataset, "action ↑"): f"{item.action:.2f}", (dataset, "privacy ↓"): f"{item.privacy:.2f}"}
                if found.f.notna().all():
                    line[dataset, "f₀.₅ ↑"] = f"{item.f:.2f}"
            name = f"published_{source}"
            tables.append(table(name, *titled(name), [*lines.values()]))
        return tables


def attacker_table(study: Study, attribute: Attribute) -> Table:
    """One attribute of one dataset, frozen and retrained side by side, compared with the references that it has."""
    dataset, task, _ = attribute
    floors = [name for name in FLOORS if any(study.strongest(attribute, name, p) for p in study.compared)]
    lines: dict[str, Line] = {}
    for name in study.obfuscators:
        line: Line = {}
        priors = []
        for protocol in study.compared:
            action, original = (study.action(dataset, each, protocol) for each in (name, ORIGINAL))
            line["action accuracy ↑", protocol] = percent(action)
            change = None if name == ORIGINAL else difference(action, original)
            line["action, change from the original", protocol] = points(change)
            if not task:
                continue
            strongest = study.strongest(attribute, name, protocol)
            shown = percent(strongest[1], strongest[0].title) if strongest else EMPTY
            line["strongest attacker ↓", protocol] = shown
            for floor in floors:
                above = None if name == floor else study.gain(attribute, name, protocol, floor)
                line[f"strongest, above {FLOORS[floor]}", protocol] = points(above)
            found = study.estimates(dataset, task, name, protocol).values()
            line["mean of attackers ↓", protocol] = percent(average(found))
            priors += [estimate.prior for estimate in found if estimate.prior is not None]
        if task:
            line["prior", ""] = plain(sum(priors) / len(priors) if priors else None)
        if {*line.values()} != {EMPTY}:
            lines[name] = line
    prior = study.prior(attribute)
    text = titled("attackers", attribute=attribute.title, prior=prior and 100 * prior)
    return table(f"attackers_{attribute.slug}", *text, by_role(lines))


def values_of_classes(rows: Iterable[Row]) -> dict[str, Estimate]:
    """Value and prior of each class of a multi-label task, averaged over rows, weighted by their clips."""
    found: dict[str, list[tuple[float, float, int]]] = {}
    for row in rows:
        classes = row.detail.get("classes")
        for name, item in classes.items() if isinstance(classes, Mapping) else ():
            found.setdefault(name, []).append((item["value"], item["prior"], row.num_clips))
    return {
        name: Estimate(
            sum(value * count for value, _, count in items) / sum(count for *_, count in items),
            prior=sum(prior * count for _, prior, count in items) / sum(count for *_, count in items),
        )
        for name, items in found.items()
    }


def class_tables(study: Study) -> list[Table]:
    """One table for each attribute that is measured by average precision ('cmap') and has results per class."""
    tables = []
    for attribute in study.hidden:
        lines: list[Line] = []
        for protocol in study.compared:
            found: dict[str, dict[str, Estimate]] = {}
            for name in study.obfuscators:
                if strongest := study.strongest(attribute, name, protocol):
                    rows = study.cell(*attribute[:2], name, protocol)[strongest[0]]
                    found[f"{obfuscator_name(name)}\n{strongest[0].title}"] = values_of_classes(rows)
            if any(found.values()):
                lines.append({NAME: protocol.capitalize()})
                lines += [{NAME: name, **by_class(classes, percent)} for name, classes in found.items() if classes]
                priors = next(filter(None, found.values()))
                lines.append({NAME: "Prior", **by_class(priors, lambda estimate: plain(estimate.prior))})
        if lines:
            text = titled("classes", attribute=attribute.title)
            tables.append(table(f"classes_{attribute.slug}", *text, lines))
    return tables


def by_class[Item](values: Mapping[str, Item], shown: Callable[[Item], str]) -> Line:
    """The cells of a line with a column for each class, at most 24."""
    return {(name.replace("_", " "), ""): shown(value) for name, value in [*values.items()][:24]}


class Tradeoffs:
    """Action, privacy and f_0.5 of each obfuscator for one attribute and protocol (or 'mixed'); None if unknown."""

    def __init__(self, study: Study, attribute: Attribute, protocol: str) -> None:
        mixed = {name: "retrained" if role(name) == "learned" else "frozen" for name in study.obfuscators}
        used = mixed if protocol == MIXED else dict.fromkeys(mixed, protocol)
        self.action = {name: study.action(attribute.dataset, name, used[name]) for name in used}
        self.privacy = {name: study.privacy(attribute, name, used[name]) for name in used}
        self.f = {name: tradeoff(self.action[name], self.privacy[name]) for name in used}

    def margin(self, name: str) -> str:
        """The margin in f_0.5 of one of our methods over the best baseline or learned method; empty for others."""
        others = [f for other, f in self.f.items() if role(other) in ("baseline", "learned") and f is not None]
        if role(name) != "ours" or not others or self.f[name] is None:
            return ""
        best = max(others, key=lambda estimate: estimate.value)
        return ratio(difference(self.f[name], best), interval=False, sign=True)


def comparison_table(study: Study, protocol: str, published: Published) -> Table:
    """One protocol (or 'mixed'): action, privacy and f_0.5, and the margin of ours over the best other method."""
    lines: dict[str, Line] = {name: {} for name in study.obfuscators}
    compared = [name for name in lines if role(name) in ("baseline", "learned", "ours")]
    for attribute in study.compared_attributes:
        found, title = Tradeoffs(study, attribute, protocol), attribute.title
        printed = {item.obfuscator: item for item in published.of(attribute.dataset, protocol)}
        action, privacy = (
            ranked({name: percent(each, interval=False) for name, each in values.items()}, values, compared, lowest=low)
            for values, low in ((found.action, False), (found.privacy, True))
        )
        f = ranked({name: ratio(each, interval=False) for name, each in found.f.items()}, found.f, compared)
        for name, line in lines.items():
            line |= {
                (title, "action ↑"): action[name],
                (title, "privacy ↓"): privacy[name],
                (title, "f₀.₅ ↑"): f[name],
                (title, "Δ"): found.margin(name),
            }
            if printed.keys() & lines.keys():
                item = printed.get(name)
                figures = f"{item.action:.2f} / {item.privacy:.2f} / {item.f:.2f}" if item else EMPTY
                line[title, "published action / privacy / f₀.₅"] = figures
    shown = {name: line for name, line in lines.items() if name == ORIGINAL or {*line.values()} - {EMPTY, ""}}
    text = titled("table_2", protocol=protocol, mixed=protocol == MIXED)
    return table(f"table_2_{protocol}", *text, by_role(shown))


def long_table(study: Study) -> Table:
    """All protocols in one table, with intervals, priors, and the range over folds and seeds."""
    lines: list[Line] = []
    for protocol in study.compared:
        count = len(lines)
        for attribute in study.compared_attributes:
            found = Tradeoffs(study, attribute, protocol)
            for name in study.obfuscators:
                line: Line = {NAME: obfuscator_name(name), ("data", ""): attribute.title}
                for title, figure in (("action ↑", found.action[name]), ("privacy ↓", found.privacy[name])):
                    extremes = (figure and figure.extremes) or ()
                    line |= {
                        (title, "accuracy"): percent(figure),
                        (title, "range"): " – ".join(map(plain, extremes)) or EMPTY,
                        (title, "prior"): plain(figure.prior if figure else None),
                        (title, "clips"): f"{figure.num_clips:g}" if figure else EMPTY,
                    }
                if found.action[name] or found.privacy[name]:
                    lines.append({**line, ("f₀.₅ ↑", ""): ratio(found.f[name])})
        if lines[count:]:
            lines.insert(count, {NAME: TEXTS["protocols"][protocol].capitalize()})
    return table("table_2_long", *titled("table_2_long"), lines)


def is_mixed(study: Study) -> bool:
    """Whether there are rows for the mixed protocol: learned methods, retrained, and others, frozen."""
    return {("learned", "retrained"), ("ours", "frozen")} <= {(role(r.obfuscator), r.protocol) for r in study.rows}


def original_table(study: Study, published: Published) -> Table:
    """Top-1 accuracy of all networks on original video, actions first."""
    lines: list[Line] = []
    for heading, kind in (("Actions", "action"), ("Attributes that should be hidden", "privacy")):
        columns = {
            attribute: study.estimates(
                attribute.dataset, ACTION if kind == "action" else attribute.task, ORIGINAL, study.protocols[0]
            )
            for attribute in study.attributes
        }
        recognisers = sorted({each for found in columns.values() for each in found}, key=lambda each: each.order)
        rows: dict[Recogniser | None, Line] = {
            each: {("Network", ""): each.title, ("f × r", ""): _sampling(study, each.network)} for each in recognisers
        }
        rows[None] = {("Network", ""): "Average", ("f × r", ""): ""}
        for attribute, found in columns.items():
            values = {each: found.get(each) for each in recognisers}
            cells = ranked({each: percent(value) for each, value in values.items()}, values, recognisers)
            for each, line in rows.items():
                line[attribute.title, "ours"] = cells[each] if each else percent(average(found.values()))
                if base_name(attribute.dataset) in published.original:
                    printed = published.original[base_name(attribute.dataset)]
                    value = printed.get((kind, each.network if each else "average"))
                    line[attribute.title, "published"] = plain(value, "{:.2f}", 1)
        if recognisers:
            lines += [{("Network", ""): heading}, *rows.values()]
    return table("table_1", *titled("table_1"), lines)


def _sampling(study: Study, name: str) -> str:
    """f × r according to the rows, or else to the table of networks; a dash if both lack the network."""
    settings = next((row.configuration for row in study.rows if row.network == name), {})
    frames, sampling = settings.get("frames"), settings.get("sampling")
    if isinstance(frames, Sequence) and len(frames) > 1:
        spread = isinstance(sampling, Mapping) and sampling.get("spread") and frames[0] > 1
        return f"{frames[0]} spread" if spread else f"{frames[0]}×{frames[1]}"
    network = NETWORKS.get(name)
    return EMPTY if network is None else f"{network.num_frames}×{network.frame_stride}"


def provenance_table(study: Study) -> Table:
    """For each task: numbers of rows, networks, obfuscators, seeds, folds and clips; configurations and commits."""
    lines: list[Line] = []
    for (dataset, task), rows in grouped(study.accuracies, lambda row: (row.dataset, row.task)).items():
        line = {
            ("Data", ""): f"{dataset}, {task}",
            ("metric", ""): rows[0].metric,
            ("number of", "rows"): f"{len(rows)}",
        }
        for name in ("network", "obfuscator", "seed", "fold"):
            line["number of", f"{name}s"] = str(len({getattr(row, name) for row in rows}))
        line["number of", "test clips"] = f"{pool(rows).num_clips:g}"
        for name, title in (("configuration_hash", "configurations"), ("commit", "commits")):
            line[title, ""] = listed(_all(rows, name), most=4)
        lines.append(line)
    return table("provenance", *titled("provenance"), lines)


def pooled_csv(study: Study) -> str:
    """CSV with one pooled result per line, as fractions in [0, 1]."""
    lines: list[dict[str, Any]] = []
    for key in dict.fromkeys((row.dataset, row.task, row.obfuscator, row.protocol) for row in study.accuracies):
        dataset, task, obfuscator, protocol = key
        for recogniser, rows in study.cell(*key).items():
            estimate = study.estimates(*key)[recogniser]
            low, high = estimate.interval or (None, None)
            lowest, highest = estimate.extremes or (estimate.value, estimate.value)
            lines.append(
                {
                    "dataset": dataset,
                    "task": task,
                    "metric": rows[0].metric,
                    "obfuscator": obfuscator,
                    "protocol": protocol,
                    **recogniser._asdict(),
                    "value": estimate.value,
                    "low": low,
                    "high": high,
                    "prior": estimate.prior,
                    "clips": f"{estimate.num_clips:g}",
                    "seeds": len({r.seed for r in rows}),
                    "folds": len({r.fold for r in rows}),
                    "lowest": lowest,
                    "highest": highest,
                    "configurations": " ".join(_all(rows, "configuration_hash")),
                    "commits": " ".join(_all(rows, "commit")),
                }
            )
    return str(pd.DataFrame(lines).to_csv(index=False, float_format="%.6f", lineterminator="\n"))


def _all(rows: Iterable[Row], field: str) -> list[str]:
    return sorted({getattr(row, field) for row in rows} - {""})
