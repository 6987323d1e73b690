"""Figures: what is in them, how they are drawn, and their LaTeX."""

from dataclasses import replace
from io import BytesIO
from typing import Any

import matplotlib as mpl
import numpy as np
import pytest
from matplotlib.axes import Axes
from matplotlib.container import BarContainer
from matplotlib.figure import Figure
from PIL import Image

from motionveil_bench.copies.obfuscations import OBFUSCATIONS
from motionveil_bench.copies.presets import PRESETS
from motionveil_bench.datasets import DATASETS
from motionveil_bench.learned import LEARNED_METHODS
from motionveil_bench.models import ATTACKERS, NETWORKS
from motionveil_bench.report import names
from motionveil_bench.report.comparison import Published
from motionveil_bench.report.figures import (
    Chart,
    bars_chart,
    charts,
    confusion_charts,
    draw,
    matrix_of,
    tradeoff_chart,
    weights_chart,
)
from motionveil_bench.report.names import (
    LEARNED,
    OBFUSCATORS,
    learned_method,
    obfuscator_name,
    obfuscator_order,
    role,
    styles,
)
from motionveil_bench.report.study import Study

from .rows import KTH, rows

NAMES = (
    "original",
    "pixelate_4",
    "secure",
    "secure_iid",
    "person_removed",
    "scene_alone",
    "template_hair",
    "template_hand",
)


@pytest.fixture(scope="module")
def study() -> Study:
    return Study(rows(NAMES))


@pytest.fixture(scope="module")
def kth() -> Study:
    return Study([row for row in rows(NAMES) if row.dataset == "kth"])


def _axes(chart: Chart, panel: int) -> Axes:
    axes = Figure().subplots()
    chart.panels[panel][1](axes)
    return axes


def _bars(axes: Axes) -> list[BarContainer]:
    return [bars for bars in axes.containers if isinstance(bars, BarContainer)]


def lines_of(chart: Chart, panel: int) -> dict[str, Any]:
    """x and y of everything that a panel draws as lines or marks, by label."""
    lines = _axes(chart, panel).get_lines()
    return {str(line.get_label()): tuple(np.asarray(line.get_data()).tolist()) for line in lines}


def dots_of(chart: Chart, panel: int) -> dict[str, tuple[float, float]]:
    """x and y of the numbered dots of a panel, in per cent."""
    numbered = {label.partition("  "): places for label, places in lines_of(chart, panel).items()}
    return {
        name: (round(x, 4), round(y, 4))
        for (number, _, name), ((x, *_), (y, *_)) in numbered.items()
        if number.isdigit()
    }


def test_names_and_roles() -> None:
    assert obfuscator_name("blur_weak") == "Blur κ=13 σ=10 (weak)"
    assert obfuscator_name("template_hair") == "hair"
    assert obfuscator_name("new_one") == "new_one"
    assert obfuscator_name("grl") == "GRL"
    assert obfuscator_name("kbeam_8") == "K-beam K=8"
    assert obfuscator_name("entropy_18") == "Entropy M=18"
    assert obfuscator_name("elr_16") == "ELR s=16"
    assert obfuscator_name("grl_no_restart") == "GRL, no restart"
    assert obfuscator_name("grlike") == "grlike"
    assert all(role(name) == "ours" for name in PRESETS)
    assert {role(name) for name in (*LEARNED, *LEARNED_METHODS, "kbeam_8", "spact_long")} == {"learned"}
    assert role("grlike") == "baseline"
    assert {role(name) for name in ("person_removed", "scene_alone", "silhouette")} == {"reference"}
    assert [role(n) for n in ("original", "secure_iid", "securely", "silhouette")] == [
        "original", "ours", "baseline", "reference",
    ]  # fmt: skip
    variants = sorted(["secure", "kbeam_16", "bdq", "kbeam_8", "grl", "kbeam", "solid"], key=obfuscator_order)
    assert variants == ["solid", "grl", "kbeam", "kbeam_8", "kbeam_16", "bdq", "secure"]
    listed = sorted(["silhouette", "new_one", "secure", "blur_weak", "original", "paper"], key=obfuscator_order)
    assert listed == ["original", "blur_weak", "new_one", "paper", "secure", "silhouette"]


def test_names_are_those_of_the_tables() -> None:
    """A misspelt name would be shown as it is, beside a row of dashes."""
    known = Published()
    assert set(names.NETWORKS) <= set(NETWORKS)
    assert set(known.original.index.get_level_values("network")) <= {*NETWORKS, "average"}
    assert set(OBFUSCATORS) <= {*OBFUSCATIONS, "original"}
    assert {name for name in known.tradeoffs.obfuscator if not learned_method(name)} <= {*OBFUSCATORS, ""}
    assert set(ATTACKERS) <= set(names.NETWORKS)
    assert not set(OBFUSCATORS) & set(LEARNED)
    assert set(known.tradeoffs.dataset) <= set(names.DATASETS) <= set(DATASETS)


def test_obfuscators_can_be_told_apart() -> None:
    found = styles(list(OBFUSCATORS))
    assert len({(style["color"], style["linestyle"]) for style in found.values()}) == len(found)


def test_figure_5_has_each_template_and_the_original(study: Study) -> None:
    chart = bars_chart(study, "frozen", "figure_5")
    assert [title for title, _ in chart.panels] == ["KTH", "UT-Interaction"]
    axes = _axes(chart, 0)
    assert [label.get_text() for label in axes.get_xticklabels()] == ["Original", "hair", "hand"]
    heights = {bars.get_label(): [bar.get_height() for bar in bars] for bars in _bars(axes)}
    action = study.action("kth", "template_hand", "frozen")
    privacy = study.privacy(study.attributes[0], "template_hair", "frozen")
    assert action is not None
    assert privacy is not None
    assert heights["action"][2] == pytest.approx(100 * action.value)
    assert heights["privacy"][1] == pytest.approx(100 * privacy.value)


def test_figure_7_begins_with_action_and_ends_with_privacy(study: Study) -> None:
    chart = weights_chart(study, "frozen", Published())
    assert [title for title, _ in chart.panels] == ["KTH", "UT-Interaction", "Mean of the 2"]
    curves = lines_of(chart, 0)
    action = study.action("kth", "secure", "frozen")
    privacy = study.privacy(study.attributes[0], "secure", "frozen")
    assert action is not None
    assert privacy is not None
    assert curves["Preset secure (ours)"] == ([0, 1], pytest.approx([action.value, 1 - privacy.value]))
    assert curves["published: Paper, all networks"][1] == pytest.approx([0.8867, 1 - 0.0546])
    assert not any("i.i.d." in label for label in curves)
    one, other, mean = (lines_of(chart, number)["Preset secure (ours)"][1] for number in range(3))
    assert mean == pytest.approx(np.mean([one, other], axis=0))


def test_figure_7_of_the_paper_mixes_protocols_and_says_whom_that_flatters() -> None:
    learned = [replace(row, obfuscator="bdq") for row in rows(["iid_noise"]) if row.protocol == "retrained"]
    study, known = Study([*rows(["original", "secure"]), *learned]), Published()
    (chart,) = (each for each in charts(study, known) if each.name == "figure_7_mixed")
    assert "flatters" in chart.caption
    curves = lines_of(chart, 0)
    for name, label, protocol in (("secure", "Preset secure (ours)", "frozen"), ("bdq", "BDQ", "retrained")):
        action = study.action("kth", name, protocol)
        assert action is not None
        assert curves[label][1][0] == action.value
    assert {"published: Paper, all networks"} < {label for label in curves if label.startswith("published")}
    assert not any(each.name == "figure_7_mixed" for each in charts(Study(rows(["original", "secure"])), known))


def test_figure_8_sets_pairs_side_by_side(study: Study) -> None:
    axes = _axes(bars_chart(study, "retrained", "figure_8"), 0)
    assert [label.get_text() for label in axes.get_xticklabels()] == ["Preset secure", "Preset secure, i.i.d. noise"]
    action = study.action("kth", "secure_iid", "retrained")
    assert action is not None
    assert _bars(axes)[0][1].get_height() == pytest.approx(100 * action.value)
    assert not bars_chart(Study(rows(["original", "secure"])), "frozen", "figure_8").panels


def test_the_tradeoff_shows_the_strongest_attacker_prior_and_floor(study: Study) -> None:
    chart = tradeoff_chart(study, "retrained", Published(shown=False))
    dots, lines = dots_of(chart, 0), lines_of(chart, 0)
    names = ("secure", "person_removed", "scene_alone")
    attackers = [study.strongest(study.attributes[0], name, "retrained") for name in names]
    secure, *floors = [100 * attacker[1].value for attacker in attackers if attacker]
    assert dots["Preset secure (ours)"][0] == pytest.approx(secure, abs=1e-3)
    shown = [lines[label][0][0] for label in ("prior of the attribute", "person removed", "scene alone")]
    assert shown == pytest.approx([4, *floors])
    assert len(dots) == 6


def test_what_papers_printed_is_not_drawn_where_we_have_nothing(kth: Study) -> None:
    for task in ("action", "identity"):
        alone, known = Study([row for row in kth.rows if row.task == task]), Published()
        assert not weights_chart(alone, "frozen", known).panels
        assert not tradeoff_chart(alone, "frozen", known).panels


def test_published_dots_are_hollow_and_labelled(kth: Study) -> None:
    lines = _axes(tradeoff_chart(kth, "frozen", Published()), 0).get_lines()
    hollow = [str(line.get_label()) for line in lines if line.get_markerfacecolor() == "white"]
    assert len(hollow) == 8
    assert hollow == [str(line.get_label()) for line in lines if "published" in str(line.get_label())]


def test_confusion_is_summed_over_folds_and_shared_out_by_rows() -> None:
    base = rows(["blur_weak"])[0]
    detail = {"classes": ["a", "b"], "confusion": [[3, 1], [0, 0]]}
    one, other = replace(base, detail=detail), replace(base, detail={**detail, "confusion": [[1, 3], [1, 1]]})
    found = matrix_of([one, other], 2)
    assert found is not None
    assert found.tolist() == [[0.5, 0.5], [0.5, 0.5]]
    assert matrix_of([one, replace(base, detail={**detail, "confusion": [[1, 2]]})], 2) is None


def _classes(chart: Chart) -> list[str]:
    return [label.get_text() for label in _axes(chart, 0).get_xticklabels()]


def test_confusion_without_names_of_classes_has_numbers(kth: Study) -> None:
    bare = Study(replace(row, detail={"confusion": row.detail["confusion"]}) for row in kth.rows)
    partly = Study([kth.rows[0], *bare.rows[1:]])
    assert _classes(confusion_charts(partly)[0]) == [*KTH]
    chart = next(chart for chart in confusion_charts(bare) if chart.name == "confusion_kth_action")
    assert _classes(chart) == [*"123456"]
    assert {title.split("\n")[0] for title, _ in chart.panels} >= {"Original", "Preset secure"}
    assert not confusion_charts(Study(replace(row, detail={}) for row in kth.rows))


def test_figures_are_drawn_alike_each_time_and_leave_no_trace(kth: Study) -> None:
    before = dict(mpl.rcParams)
    chart = bars_chart(kth, "frozen", "figure_8")
    first, second = draw(chart), draw(chart)
    assert first == second
    assert dict(mpl.rcParams) == before
    assert first["pdf"].startswith(b"%PDF")
    assert b"<svg" in first["svg"]
    with Image.open(BytesIO(first["png"])) as picture:
        assert picture.width == pytest.approx(3.4 * 200, abs=50)
        drawn = np.asarray(picture.convert("RGB"))
    border = np.concatenate([drawn[0], drawn[-1], drawn[:, 0], drawn[:, -1]])
    assert (border == 255).all(), "something is cut at the rim"


@pytest.mark.parametrize("number", range(3))
def test_nothing_is_cut_where_there_is_much_to_tell(number: int) -> None:
    everything, known = Study(rows()), Published()
    chart = (
        tradeoff_chart(everything, "frozen", known),
        weights_chart(everything, "retrained", known),
        confusion_charts(everything)[0],
    )[number]
    with Image.open(BytesIO(draw(chart)["png"])) as picture:
        drawn = np.asarray(picture.convert("RGB"))
    border = np.concatenate([drawn[0], drawn[-1], drawn[:, 0], drawn[:, -1]])
    assert (border == 255).all(), "something is cut at the rim"
