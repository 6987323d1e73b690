"""Figures, drawn with matplotlib without its global state: those of the CVPR 2024 paper, and others."""

import io
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass
from functools import partial
from itertools import cycle
from math import ceil
from statistics import fmean
from typing import Any

import numpy as np
import numpy.typing as npt
import pandas as pd
from matplotlib import rc_context
from matplotlib.axes import Axes
from matplotlib.colors import to_rgb
from matplotlib.figure import Figure
from matplotlib.ticker import MaxNLocator

from ..adversarial.history import Learned
from ..copies.obfuscations import ORIGINAL, TEMPLATE
from ..records import ACTION, Row
from ..settings import ASSETS
from .comparison import MIXED, Published, Tradeoffs, is_mixed
from .names import ACTION as ACTION_COLOUR
from .names import DASHES, DATASETS, FLOORS, IID, PRIVACY, label_of, obfuscator_name, role, styles, titled
from .pooling import Estimate, grouped
from .study import Study
from .two_fold import two_folds

FORMATS = ("pdf", "png", "svg")
COLUMN = 3.4  # width of a column of the paper, in inches
Plot = Callable[[Axes], None]
Style = Mapping[str, Any]
Bars = Sequence[tuple[str, str, Sequence[Estimate | None]]]  # label, colour, and a value for each obfuscator


@dataclass(frozen=True)
class Chart:
    """One figure."""

    name: str  # file name stem
    title: str
    caption: str
    panels: Sequence[tuple[str, Plot]]  # titles, and functions that draw onto axes
    columns: int = 0  # panels side by side; by default as many as fill rows of at most three
    size: tuple[float, float] = (0, 2.4)  # of a row of panels, in inches; by default one or two columns of a paper wide


def draw(chart: Chart) -> dict[str, bytes]:
    """The figure as PDF, PNG and SVG, by format. The same chart yields the same bytes."""
    count = len(chart.panels)
    columns = chart.columns or (3 if count % 3 == 0 else min(2, count))
    rows, width = ceil(count / columns), chart.size[0] or min(2, columns) * COLUMN
    files, shown = {}, dict[str, Any]()
    with rc_context(fname=ASSETS / "report.mplstyle"):
        figure = Figure(figsize=(width, rows * chart.size[1]), layout="constrained")
        grid = figure.subplots(rows, columns, squeeze=False)
        for axes, (title, plot) in zip(grid.flat, chart.panels, strict=False):
            axes.set_title(title)
            plot(axes)
            handles, labels = axes.get_legend_handles_labels()
            shown |= dict(zip(labels, handles, strict=True))
        for axes in grid.flat[count:]:
            axes.set_axis_off()
        if images := [image for axes in grid.flat for image in axes.images]:
            figure.colorbar(images[0], ax=list(grid.flat), shrink=0.6, aspect=30, label="share of the true class (%)")
        # Sort the shared legend by dot number.
        labels = sorted(shown, key=lambda label: label.partition("  ")[0].rjust(3) if label[0].isdigit() else "~")
        figure.legend(
            [shown[label] for label in labels],
            labels,
            loc="upper center",
            bbox_to_anchor=(0.5, 0),
            ncols=max(1, min(4, int(17 * width / (max(map(len, labels), default=0) + 9)))),
            handlelength=2.4,
            columnspacing=1.4,
            markerscale=0.75,
        )
        figure.draw_without_rendering()  # layout is slower than drawing, so do it once for all formats
        figure.set_layout_engine("none")
        for kind in FORMATS:
            file = io.BytesIO()
            figure.savefig(file, format=kind, metadata={"pdf": {"CreationDate": None}, "svg": {"Date": None}}.get(kind))
            files[kind] = file.getvalue()
    return files


def charts(study: Study, published: Published, trainings: Sequence[Learned] = ()) -> list[Chart]:
    """All figures for which there are enough results."""
    found = []
    for protocol in study.compared:
        found += [
            bars_chart(study, protocol, "figure_5"),
            bars_chart(study, protocol, "figure_8"),
            weights_chart(study, protocol, published),
            tradeoff_chart(study, protocol, published),
        ]
    if is_mixed(study):
        found.append(weights_chart(study, MIXED, published))
    found += [two_fold_chart(study, published), *confusion_charts(study), *learning_charts(trainings)]
    return [chart for chart in found if chart.panels]


def _plot_bars(names: Sequence[str], bars: Bars, prior: float | None, axes: Axes) -> None:
    """Groups of bars with intervals, one group for each obfuscator."""
    places, width = np.arange(len(names)), 0.8 / len(bars)
    for index, (label, colour, values) in enumerate(bars):
        at = places + (index - (len(bars) - 1) / 2) * width
        heights = [100 * value.value if value else 0.0 for value in values]
        errors = np.concatenate([_error_bars(value) for value in values], axis=1)
        axes.bar(at, heights, width * 0.92, label=label, facecolor=colour)
        axes.errorbar(at, heights, errors, fmt="none", ecolor="#222222", elinewidth=0.7, capsize=1.2)
    _plot_prior(prior, axes.axhline)
    shown = [obfuscator_name(name).replace("_", " ") for name in names]
    is_long = sum(map(len, shown)) > 45
    axes.set_xticks(places, shown, rotation=30 if is_long else 0, ha="right" if is_long else "center")
    axes.tick_params(axis="x", length=0)
    axes.set(ylabel="accuracy (%)", ylim=(0, 104))
    axes.grid(axis="y")


def _error_bars(estimate: Estimate | None) -> npt.NDArray[np.float64]:
    """The extent of the interval below and above the value, (2, 1), in per cent; zero if there is none."""
    if estimate is None or estimate.interval is None:
        return np.zeros((2, 1))
    return 100 * np.abs(np.array(estimate.interval) - estimate.value)[:, None]


def _plot_prior(prior: float | None, line: Callable[..., object]) -> None:
    if prior is not None:
        line(100 * prior, color="#777777", linestyle=DASHES[2], linewidth=1, label="prior of the attribute")


def bars_chart(study: Study, protocol: str, kind: str) -> Chart:
    """Action and privacy by obfuscator.

    kind: 'figure_5': with a single template replaced; 'figure_8': with noise that moves with the scene, each followed
    by the same with i.i.d. noise.
    """
    names = [ORIGINAL, *dict.fromkeys(row.obfuscator for row in study.rows if row.obfuscator.startswith(TEMPLATE))]
    if kind == "figure_8":
        names = [each for name in study.obfuscators if name + IID in study.obfuscators for each in (name, name + IID)]
    panels = []
    for attribute in study.hidden:
        privacy = {name: found for name in names if (found := study.privacy(attribute, name, protocol))}
        if kind == "figure_8":
            privacy = {name: found for name, found in privacy.items() if name.removesuffix(IID) + IID in privacy}
        if privacy.keys() - {ORIGINAL}:
            action = [study.action(attribute.dataset, name, protocol) for name in privacy]
            bars = [("action", ACTION_COLOUR, action)] if any(action) else []
            bars.append(("privacy", PRIVACY, [*privacy.values()]))
            panels.append((attribute.title, partial(_plot_bars, [*privacy], bars, study.prior(attribute))))
    width = COLUMN if len(names) <= 12 else 2 * COLUMN
    return Chart(f"{kind}_{protocol}", *titled(kind, protocol=protocol), panels, 1, (width, 2.3))


def _plot_weights(lines: Mapping[str, tuple[Style, float, float]], axes: Axes) -> None:
    """f by weight of privacy, a straight line from the action to 1 − privacy. lines: (style, action, privacy)."""
    for label, (style, action, privacy) in lines.items():
        axes.plot([0, 1], [action, 1 - privacy], label=label, **style)
    axes.set(xlim=(0, 1), ylim=(0, 1.02), xlabel="λ", ylabel="f")
    axes.grid()


def weights_chart(study: Study, protocol: str, published: Published) -> Chart:
    """Fig. 7: f_lambda for all weights of privacy, per attribute and on average. protocol: may also be 'mixed'."""
    every = {attribute: Tradeoffs(study, attribute, protocol) for attribute in study.hidden}
    names = [n for n in study.obfuscators if not n.endswith(IID) and any(found.f[n] for found in every.values())]
    drawn = {name: {**style, "marker": ""} for name, style in styles(names).items()}
    panels: dict[str, dict[str, tuple[Style, float, float]]] = {}
    for attribute, values in every.items():
        lines: dict[str, tuple[Style, float, float]] = {
            label_of(name): (drawn[name], action.value, privacy.value)
            for name in names
            if (action := values.action[name]) and (privacy := values.privacy[name])
        }
        if not lines:
            continue
        panels[attribute.title] = lines
        printed = published.of(attribute.dataset, protocol)
        printed = [item for item in printed if item.protocol == "retrained" or item.obfuscator == "paper"]
        for item, dashes in zip(printed, cycle(DASHES[2:]), strict=False):
            style = {"color": "#8A8A8A", "linestyle": dashes, "linewidth": 0.9}
            lines[f"published: {item.name}"] = (style, item.action / 100, item.privacy / 100)
    means: dict[str, tuple[Style, float, float]] = {}
    for name, label in zip(names, map(label_of, names), strict=True):
        found = [lines[label] for lines in panels.values() if label in lines]
        if len(found) == len(panels) > 1:
            means[label] = (drawn[name], fmean(line[1] for line in found), fmean(line[2] for line in found))
    if means:
        panels[f"Mean of the {len(panels)}"] = means
    any_published = any(label.startswith("published") for lines in panels.values() for label in lines)
    text = titled("figure_7", protocol=protocol, published=any_published, mixed=protocol == MIXED)
    plots = [(title, partial(_plot_weights, lines)) for title, lines in panels.items()]
    return Chart(f"figure_7_{protocol}", *text, plots)


Dots = dict[str, tuple[Estimate, Estimate]]  # (attacker score, action score) by label


def _plot_dots(
    dots: Dots, dot_styles: Mapping[str, Style], prior: float | None, floors: Mapping[str, float], axes: Axes
) -> None:
    """One dot for each obfuscator, with its number among the `looks`. floors: vertical lines."""
    for (label, value), dashes in zip(floors.items(), (DASHES[1], DASHES[3]), strict=False):
        axes.axvline(100 * value, color="#777777", linestyle=dashes, linewidth=1, label=label, zorder=1)
    for label, (privacy, action) in dots.items():
        style, number, x, y = dot_styles[label], [*dot_styles].index(label) + 1, 100 * privacy.value, 100 * action.value
        colour = style["color"]
        axes.errorbar(
            x, y, _error_bars(action), _error_bars(privacy), fmt="none", ecolor=colour, elinewidth=0.8, alpha=0.35
        )
        axes.plot(x, y, **{**style, "linestyle": "none", "markersize": 9, "label": f"{number}  {label}"})
        brightness = np.dot(to_rgb(style.get("markerfacecolor", colour)), (0.299, 0.587, 0.114))
        ink = "#111111" if brightness > 0.55 else "white"
        axes.annotate(str(number), (x, y), ha="center", va="center_baseline", fontsize=5, color=ink)
    _plot_prior(prior, axes.axvline)
    axes.set(xlabel="strongest attacker (%)", ylabel="action accuracy (%)")
    axes.grid()


def _dots_chart(
    kind: str,
    protocol: str,
    names: Iterable[str],
    panels: Sequence[tuple[str, Dots, Sequence[Any], float | None, Mapping[str, float]]],
) -> Chart:
    """Dots have the same number and style in all panels; those of published results are hollow.

    panels: title, dots, published results, prior, and vertical lines.
    """
    drawn = styles(names)
    shown = {label for _, dots, *_ in panels for label in dots}
    dot_styles = {label: style for name, style in drawn.items() if (label := label_of(name)) in shown}
    for _, dots, published, _, _ in panels:
        for item in published:
            style = drawn.get(item.obfuscator, {"color": "#555555", "marker": "h"})
            dot_styles[f"published: {item.name}"] = {**style, "markerfacecolor": "white"}
            dots[f"published: {item.name}"] = Estimate(item.privacy / 100), Estimate(item.action / 100)
    text = titled(kind, protocol=protocol, published=any(published for _, _, published, _, _ in panels))
    plots = [(title, partial(_plot_dots, dots, dot_styles, prior, floors)) for title, dots, _, prior, floors in panels]
    return Chart("_".join(filter(None, (kind, protocol))), *text, plots)


def tradeoff_chart(study: Study, protocol: str, published: Published) -> Chart:
    """Action against the strongest attacker, one dot per obfuscator."""
    panels = []
    for attribute in study.hidden:
        strongest = {name: study.strongest(attribute, name, protocol) for name in study.obfuscators}
        dots: Dots = {
            label_of(name): (attacker[1], action)
            for name, attacker in strongest.items()
            if attacker and (action := study.action(attribute.dataset, name, protocol))
        }
        floors = {title: found[1].value for floor, title in FLOORS.items() if (found := strongest.get(floor))}
        if dots:
            printed = published.of(attribute.dataset, protocol)
            panels.append((attribute.title, dots, printed, study.prior(attribute), floors))
    return _dots_chart("tradeoff", protocol, study.obfuscators, panels)


def two_fold_chart(study: Study, published: Published) -> Chart:
    """Action against the strongest unseen attacker.

    An attribute has two panels if some obfuscators faced more attackers than others: those that faced the most,
    evaluated by all of these, and all obfuscators, evaluated by the same attackers.
    """
    panels = []
    every = [found for found in two_folds(study) if found.attackers]
    for found in every:
        printed = published.of(found.attribute.dataset, metric=found.metric)
        for recognisers in dict.fromkeys([found.most, found.common]):
            groups = {name: group for name in found.names if (group := found.by(name, recognisers))}
            dots: Dots = {
                label_of(name): (group.strongest[1], action.mean)
                for name, group in groups.items()
                if (action := found.action(name))
            }
            if dots:
                who = recognisers[0].name if len(recognisers) == 1 else f"strongest of {len(recognisers)}"
                # From the obfuscator with the most runs; with fewer clips, the prior may differ.
                prior = max((group.mean for group in groups.values()), key=lambda estimate: estimate.num_clips).prior
                panels.append((f"{found.attribute.title}, {who}", dots, printed, prior, dict[str, float]()))
                printed = []
    names = dict.fromkeys(name for found in every for name in found.names)
    return _dots_chart("tradeoff_two_fold", "", names, panels)


def confusion_charts(study: Study) -> list[Chart]:
    """One figure for each task with confusion matrices, of the last protocol that has any, with at most six panels.

    Each panel shows the network with the highest accuracy; for attributes, the strongest attacker.
    """
    # The original, our presets, the references, then as many others as fit.
    roles = {name: role(name) for name in study.obfuscators}
    is_other = {n: kind in ("baseline", "learned") or (kind == "ours" and "_" in n) for n, kind in roles.items()}
    chosen = sorted(is_other, key=is_other.__getitem__)[: max(6, len(is_other) - sum(is_other.values()))]
    found = []
    for (dataset, task), rows in grouped(study.accuracies, lambda row: (row.dataset, row.task)).items():
        classes = _classes(rows)
        for protocol in (*reversed(study.compared), *study.protocols):
            panels: list[tuple[str, Plot]] = []
            for name in sorted(chosen, key=study.obfuscators.index):
                estimates = study.estimates(dataset, task, name, protocol)
                cell = study.cell(dataset, task, name, protocol)
                known = [each for each in cell if all(row.detail.get("confusion") for row in cell[each])]
                best = max(known, key=lambda each: estimates[each].value, default=None)
                if best and (shares := matrix_of(cell[best], len(classes))) is not None:
                    title = f"{obfuscator_name(name)}\n{best.title}"
                    panels.append((title, partial(_plot_matrix, classes, shares, not len(panels) % 3)))
            if any(not title.startswith("Original\n") for title, _ in panels):
                what = "actions" if task == ACTION else task.replace("_", " ")
                text = titled("confusion", protocol=protocol, dataset=DATASETS.get(dataset, dataset), task=what)
                columns = min(3, len(panels))
                size = (2 * COLUMN * columns / 3 + 0.5, 2.9)
                found.append(Chart(f"confusion_{dataset}_{task}", *text, panels[:6], columns, size))
                break
    return found


def _classes(rows: Iterable[Row]) -> list[str]:
    """The names of the classes of a task, from any of its rows; numbers from 1 if none has them."""
    details = [row.detail for row in rows]
    count = max((len(detail["confusion"]) for detail in details if detail.get("confusion")), default=0)
    names = (detail.get("classes") for detail in details)
    return [*map(str, next((n for n in names if isinstance(n, list) and len(n) == count), range(1, count + 1)))]


def matrix_of(rows: Iterable[Row], count: int) -> npt.NDArray[np.float64] | None:
    """The sum of the confusion matrices of rows, normalised per class; None if any is not (count, count) counts."""
    try:
        total = np.sum([np.asarray(row.detail["confusion"], np.float64) for row in rows], axis=0)
    except TypeError, ValueError:
        return None
    if total.shape != (count, count) or not (total >= 0).all():
        return None
    return np.asarray(total / np.maximum(total.sum(axis=1, keepdims=True), 1))


def _plot_matrix(classes: Sequence[str], shares: npt.NDArray[np.float64], labelled: bool, axes: Axes) -> None:
    count = len(classes)
    axes.imshow(100 * shares, cmap="Blues", vmin=0, vmax=100, interpolation="nearest")
    places = range(0, count, ceil(count / 30))
    names = [text if len(text := classes[place]) <= 16 else text[:15] + "…" for place in places]
    size = 6.5 if count <= 13 else 4.5
    axes.set_xticks(places, names, rotation=90, fontsize=size)
    axes.set_yticks(places, names if labelled else [], fontsize=size)
    axes.tick_params(length=0)
    for row, column in np.ndindex(*shares.shape) if count <= 9 else ():
        if (value := 100 * shares[row, column]) >= 0.5:
            ink = "white" if value > 55 else "#222222"
            axes.text(column, row, f"{value:.0f}", ha="center", va="center", fontsize=5.5, color=ink)


_ENDS = {  # why phases end: label, marker, colour, fill
    "accuracy": ("phase ended: good enough", "o", "#009E73", "#009E73"),
    "plateau": ("phase ended: no longer better", "s", "#E69F00", "white"),
    "steps": ("phase ended: steps were done", "o", "#D55E00", "white"),
}


def learning_charts(trainings: Sequence[Learned]) -> list[Chart]:
    """Small multiples, one column per obfuscator: actions (accuracy, loss) and attackers, by round."""
    columns = [*grouped(trainings, lambda training: training.name).values()]
    width = ceil(len(columns) / ceil(len(columns) / 4)) if columns else 1
    parts = [columns[start : start + width] for start in range(0, len(columns), width)]
    return [
        Chart(
            f"learning_{number}" if len(parts) > 1 else "learning",
            *titled("learning", part=f" ({number} of {len(parts)})" * (len(parts) > 1)),
            [
                (obfuscator_name(column[0].name) if what == "action (%)" else "", partial(_plot_training, what, column))
                for what in ("action (%)", "action loss", "attackers (%)")
                for column in part
            ],
            len(part),
            (COLUMN if len(part) == 1 else 2 * COLUMN, 1.35),
        )
        for number, part in enumerate(parts, 1)
    ]


def _plot_training(what: str, trainings: Sequence[Learned], axes: Axes) -> None:
    """Plot one metric by round: the first run in colour, the others in grey."""
    first = trainings[0]
    is_attack = what == "attackers (%)"
    for each in first.rounds:
        if each.restarted:
            axes.axvline(each.round - 0.5, color="#555555", linestyle=":", linewidth=0.8, label="attackers begin anew")
    for training in reversed(trainings):
        validations = pd.DataFrame([each.validation for each in training.rounds], [r.round for r in training.rounds])
        attackers = 100 * validations.budget_accuracies.apply(lambda values: pd.Series(values, dtype=float))
        shown = {
            "action (%)": 100 * validations.utility_accuracy,
            "action loss": validations.utility_loss.replace([np.inf, -np.inf], np.nan),
            "attackers (%)": attackers.max(axis=1),
        }[what].dropna()
        style: dict[str, Any] = {"color": "#B5B5B5", "linewidth": 0.7, "label": "other trainings"}
        if training is first:
            style = {"color": ACTION_COLOUR, "linewidth": 1.4, "label": "actions"}
            if is_attack:
                style |= {"color": PRIVACY, "label": "strongest attacker"}
                for number in attackers if len(attackers.columns) > 1 else ():
                    axes.plot(attackers[number], color="#EDB491", linewidth=0.6, label="each attacker")
            if shown.empty:
                note = "trained without attackers"
                axes.text(0.5, 0.5, note, ha="center", transform=axes.transAxes, color="#777777")
        axes.plot(shown, marker=".", markersize=2, **style)  # markers keep a single-round run visible
    phase = {"action (%)": "use", "attackers (%)": "attack"}.get(what)
    for why, (label, marker, colour, fill) in _ENDS.items():
        ended = [each.round for each in first.rounds if any((p.name, p.stopped) == (phase, why) for p in each.phases)]
        if ended:
            axes.plot(
                ended,
                [106] * len(ended),
                linestyle="",
                marker=marker,
                markersize=3,
                markeredgewidth=0.7,
                color=colour,
                markerfacecolor=fill,
                label=label,
            )
    if phase:
        axes.set(ylim=(0, 112), yticks=(0, 25, 50, 75, 100))
    place = axes.get_subplotspec()
    assert place is not None
    axes.set(ylabel=what if place.is_first_col() else "", xlabel="round" if place.is_last_row() else "")
    last = max(training.rounds[-1].round for training in trainings)
    axes.set_xlim(-0.04 * last - 0.2, 1.04 * last + 0.2)
    axes.xaxis.set_major_locator(MaxNLocator(4, integer=True, min_n_ticks=1))
    axes.grid()
