"""The two-fold evaluation: the strongest of the same attackers, how many they were, and on what they ran."""

import csv
import io
from dataclasses import replace
from pathlib import Path

import pytest

from motionveil_bench.records import Row
from motionveil_bench.report import make_report, write_report, writing
from motionveil_bench.report.cautions import cautions
from motionveil_bench.report.comparison import Published
from motionveil_bench.report.figures import Chart, two_fold_chart
from motionveil_bench.report.study import Recogniser, Study
from motionveil_bench.report.tables import Table
from motionveil_bench.report.two_fold import TwoFoldResults, two_fold_csv, two_fold_tables

from .test_figures import dots_of, lines_of
from .test_tables import check_latex, headings_of, line_of
from .two_fold_rows import CLIPS, COMMON, LEARNED, PRIORS, RATES, multilabel, row, rows


@pytest.fixture(scope="module")
def study() -> Study:
    return Study(rows())


@pytest.fixture(scope="module")
def found(study: Study) -> TwoFoldResults:
    return TwoFoldResults(study, study.attributes[0])


def _tables(given: list[Row], published: Published | None = None) -> list[Table]:
    return two_fold_tables(Study(given), published or Published(shown=False))


def _said(given: list[Row]) -> str:
    return "\n".join(cautions(Study(given)))


def test_the_strongest_is_that_of_attackers_that_ran_on_the_same_trainings(found: TwoFoldResults) -> None:
    group = found.groups["grl"]
    assert (len(group.estimates), group.places) == (11, [(0, 0)])
    recogniser, estimate = group.strongest
    assert (recogniser, estimate.value, estimate.num_clips) == (Recogniser("resnet_v2_50", "frame"), 0.9, CLIPS[0])
    # Small ResNet ran on all folds; of those without the others nothing is taken.
    assert group.estimates[Recogniser(COMMON, "frame")].value == pytest.approx(0.7)
    weaker = [0.9 - 0.05 * number for number in range(10)]
    assert group.mean.value == pytest.approx((sum(weaker) + 0.7) / 11)
    assert group.mean.prior == pytest.approx(PRIORS[0])
    alone = found.groups["bdq"]
    assert ([*alone.estimates], len(alone.places)) == ([Recogniser(COMMON, "frame")], 3)


def test_one_that_is_stronger_elsewhere_does_not_count_as_the_strongest_here() -> None:
    lucky = row("identity", "vit_b_16", "grl", 1.0, 1)
    group = TwoFoldResults(study := Study([*rows(), lucky]), study.attributes[0]).groups["grl"]
    assert group.strongest[1].value == 0.9
    table = two_fold_tables(study, Published())[1]
    assert line_of(table, "ViT-B/16, frame")["GRL"] == "100.0\n†"


def test_those_that_all_met_are_pooled_over_folds_that_share_no_clip(found: TwoFoldResults) -> None:
    assert found.common == (Recogniser(COMMON, "frame"),)
    for name, (_, rate, _) in RATES.items():
        group = found.by(name, found.common)
        assert group is not None
        each = [rate + 0.1 * (fold - 1) for fold in range(3)]
        pooled = sum(value * count for value, count in zip(each, CLIPS, strict=True)) / sum(CLIPS)
        assert group.mean.value == pytest.approx(pooled)
        assert group.mean.num_clips == sum(CLIPS)
        assert group.mean.interval is not None
        assert group.mean.prior == pytest.approx(sum(p * n for p, n in zip(PRIORS, CLIPS, strict=True)) / sum(CLIPS))


def test_folds_that_may_share_clips_are_averaged_without_an_interval() -> None:
    bare = [replace(each, configuration={"data": each.configuration["data"]}) for each in rows()]
    study = Study(bare)
    found = TwoFoldResults(study, study.attributes[0])
    group = found.by("bdq", found.common)
    assert group is not None
    assert group.mean.value == pytest.approx(0.9)
    assert (group.mean.interval, group.mean.num_clips) == (None, max(CLIPS))


def test_that_all_can_be_compared_comes_before_more_trainings_and_these_before_more_attackers() -> None:
    often = [
        row("identity", "vit_b_16", name, 0.5, fold, seed=seed)
        for name in ("grl", "bdq")
        for fold in range(3)
        for seed in range(3)
    ]
    once = [row("identity", network, name, 0.5) for name in RATES for network in ("vit_b_16", "vit_b_32")]
    for more in (often, once):
        study = Study([*rows(), *more])
        assert TwoFoldResults(study, study.attributes[0]).common == (Recogniser(COMMON, "frame"),)


def test_the_table_tells_who_how_many_and_on_what() -> None:
    table, networks = _tables(rows())
    line = line_of(table, "GRL")
    assert line["action ↑: accuracy"].startswith("70.0\n")
    assert line["action ↑: accuracy"].endswith("\nSmall R3D, with the obfuscator")
    strongest = line["all attackers that it met: strongest ↓"].split("\n")
    assert [strongest[0], *strongest[2:]] == ["90.0", "ResNet-50 v2, frame", "(best of 11; 1 training, 40 clips)"]
    assert line["all attackers that it met: prior"] == "5.0"
    common = line["the same for all: Small ResNet: accuracy ↓"].split("\n")
    assert (common[0], common[2]) == ("83.0", "(3 trainings, 200 clips)")
    assert line["the same for all: Small ResNet: prior"] == "7.5"
    assert line_of(table, "BDQ")["all attackers that it met: strongest ↓"].endswith(
        "(the only one; 3 trainings, 200 clips)"
    )
    assert line_of(table, "Preset secure")["action ↑: accuracy"].endswith("Small R3D, retrained")
    assert headings_of(table) == ["Learned methods", "Ours"]
    names = ("ResNet-50 v2, frame", "Inception v1, frame", "MobileNet v1, 0.25, frame")
    assert [line_of(networks, name)["GRL"] for name in names] == ["**90.0**", "85.0", "45.0"]
    assert line_of(networks, "Inception v1, frame")["BDQ"] == "–"
    below = [line_of(networks, name)["GRL"] for name in ("Strongest", "Prior", "Trainings", "Test clips")]
    assert [text.split("\n")[0] for text in below] == ["90.0", "5.0", "1", "40"]


def test_several_that_all_met_have_a_strongest_and_a_mean() -> None:
    given = [each for each in rows() if each.network in ("small_r3d", "resnet_v1_50", "resnet_v2_50")]
    (table, _) = _tables([each for each in given if each.obfuscator in ("grl", "kbeam_8")])
    line = line_of(table, "K-beam K=8")
    cell = line["the same 2 attackers for all: strongest ↓"]
    assert cell.startswith("60.0\n")
    assert "ResNet-50 v2" in cell
    assert line["the same 2 attackers for all: mean ↓"].startswith("52.5")


def test_the_original_counts_however_it_was_judged_but_for_what_was_learned_elsewhere() -> None:
    given = [replace(r, protocol="retrained") if r.obfuscator == "original" else r for r in rows()]
    extra = row("identity", "small_bag", "original", 1.0, protocol="frozen")
    (table, _) = _tables([*given, extra])
    assert line_of(table, "Original")["the same for all: Small ResNet: accuracy ↓"].startswith("88.0")
    assert "Small BagNet" not in table.markdown
    elsewhere = [replace(r, configuration={**r.configuration, "learn_from": "vispr"}) for r in given]
    (table, _) = _tables(elsewhere)
    assert line_of(table, "GRL")["the same for all: Small ResNet: accuracy ↓"].startswith("83.0")
    assert "Original" not in set(table.cells.iloc[:, 0])


def test_attributes_are_told_one_by_one_by_whoever_finds_them_best() -> None:
    table, attributes, networks = _tables(multilabel(), Published())
    line = line_of(table, "Entropy")
    assert line["all attackers that it met: strongest ↓"].startswith("65.0\n")
    assert line["all attackers that it met: prior"] == "45.0"
    entropy = line_of(attributes, "Entropy")
    assert entropy["gender"] == "80.0\nprior 60.0\n(ResNet-50 v1)"
    assert entropy["face"] == "70.0\nprior 30.0\n(MobileNet v1, 1.0)"
    assert line["published, not ours: action / privacy"] == "66.6 / 64.6\nEntropy+"
    assert line_of(table, "Original")["published, not ours: action / privacy"] == "68.9 / 77.3\nRaw video"
    assert "cMAP" in table.caption
    assert line_of(networks, "ResNet-50 v1, frame")["Entropy"] == "60.0"


def test_what_was_published_stands_beside_variants_and_never_beside_another_metric() -> None:
    sbu = [replace(each, dataset="sbu") for each in rows()]
    (table, _) = _tables(sbu, Published())
    printed = {
        "Original": "88.8 / 99.1\nRaw video", "K-beam K=8": "78.7 / 78.5\nK-beam+, K=8",
        "Entropy": "82.2 / 47.7\nEntropy+, M=8", "GRL": "82.8 / 84.3\nGRL+", "BDQ": "–",
    }  # fmt: skip
    for name, expected in printed.items():
        assert line_of(table, name)["published, not ours: action / privacy"] == expected
    ucf = [replace(each, dataset="ucf101", task="gender") if each.task != "action" else each for each in rows()]
    assert not any("published" in str(table.cells.columns) for table in _tables(ucf, Published()))


def test_the_figure_has_a_panel_of_the_most_attackers_and_one_of_the_same(study: Study) -> None:
    chart = two_fold_chart(study, Published())
    assert [title for title, _ in chart.panels] == ["UT-Interaction, strongest of 11", "UT-Interaction, Small ResNet"]
    most, same = dots_of(chart, 0), dots_of(chart, 1)
    assert most == {"GRL": (90, 70), "K-beam K=8": (60, 65), "Entropy": (75, 60)}
    assert len(same) == len(RATES)
    priors = [lines_of(chart, number)["prior of the attribute"][0][0] for number in (0, 1)]
    assert priors == pytest.approx([5, 7.5])
    published = two_fold_chart(Study([replace(each, dataset="sbu") for each in rows()]), Published())
    assert [label for label in dots_of(published, 0) if label.startswith("published")] == [
        "published: Raw video", "published: Entropy+, M=8", "published: K-beam+, K=8", "published: GRL+",
    ]  # fmt: skip
    assert not any(label.startswith("published") for label in dots_of(published, 1))
    few = Study([each for each in rows() if each.network in ("small_r3d", COMMON)])
    assert [title for title, _ in two_fold_chart(few, Published()).panels] == ["UT-Interaction, Small ResNet"]


def test_the_csv_has_the_figures_of_the_table(study: Study) -> None:
    lines = list(csv.DictReader(io.StringIO(two_fold_csv(study))))
    found = {(line["obfuscator"], line["figure"]): line for line in lines}
    strongest = found["grl", "strongest of all that it met"]
    assert (strongest["value"], strongest["network"], strongest["trainings"]) == ("0.900000", "resnet_v2_50", "1")
    assert len(strongest["networks"].split()) == 11
    assert found["grl", "strongest of the same for all"]["clips"] == "200"
    assert found["secure", "action, retrained"]["value"] == "0.650000"
    attributes = list(csv.DictReader(io.StringIO(two_fold_csv(Study(multilabel())))))
    assert [(line["value"], line["prior"]) for line in attributes if line["figure"] == "strongest on gender"] == [
        ("0.900000", "0.600000"), ("0.800000", "0.600000"),
    ]  # fmt: skip


def test_different_attackers_and_trainings_are_told() -> None:
    said = _said(rows())
    assert "compare by those that judged most of them (Small ResNet): GRL, K-beam K=8, Entropy met 11" in said
    assert "BDQ, ELR, Preset secure met 1 (Small ResNet)" in said
    assert "GRL (1 of 3), K-beam K=8 (1 of 3), Entropy (1 of 3)" in said
    assert "fewer seeds or folds" not in said
    assert "different configurations" not in said
    same = [each for each in rows() if each.network in ("small_r3d", COMMON)]
    assert "two-fold:" not in _said(same)
    later = [each for each in same if each.obfuscator != "bdq" or each.fold == 1]
    assert "the same attackers judged other seeds or folds: " in _said(later)
    assert "BDQ on seed 1 fold 1" in _said(later)
    stranger = [replace(r, network="vit_b_16") if (r.obfuscator, r.network) == ("bdq", COMMON) else r for r in same]
    assert "BDQ cannot be compared with the others" in _said(stranger)
    others = [
        replace(r, network="small_two_stream") if (r.obfuscator, r.task) == ("bdq", "action") else r for r in same
    ]
    assert "actions were not recognised by the same networks" in _said(others)


def test_trainings_of_one_seed_and_fold_that_differ_are_told() -> None:
    other = next(r for r in rows() if (r.obfuscator, r.task) == ("bdq", "identity"))
    mixed = [*rows(), replace(other, configuration={**other.configuration, "obfuscation": "another"})]
    assert "rows of different configurations are mixed in ut_interaction, identity, small_resnet" in _said(mixed)


def test_attackers_that_failed_to_learn_are_told() -> None:
    same = [each for each in rows() if each.network in ("small_r3d", COMMON)]
    failed = [replace(r, value=0.06) if (r.obfuscator, r.task) == ("bdq", "identity") else r for r in same]
    assert "failed to learn" not in _said(failed)
    known = [row("identity", "small_bag", "bdq", 0.8, fold, protocol="retrained") for fold in range(3)]
    assert (
        "the unseen attackers of BDQ reach 6.0 %, hardly more than the prior of 7.5 %, though Small BagNet, retrained, "
        "reaches 80.0 %" in _said([*failed, *known])
    )
    assert "failed to learn" not in _said([*failed, *(replace(r, value=0.07) for r in known)])
    stronger = [replace(r, value=0.9, obfuscator="elr") for r in known]
    assert "are stronger than the unseen ones of ELR (90.0 % by Small BagNet, retrained, not 58.0 %)" in _said(
        [*same, *stronger]
    )
    blind = [replace(r, value=0.06) if (r.obfuscator, r.network) == ("original", COMMON) else r for r in same]
    assert "hardly better than the prior on the original: Small ResNet." in _said(blind)


def test_other_tables_leave_it_out_and_the_report_is_whole(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    def draw(chart: Chart) -> dict[str, bytes]:
        return {"pdf": b"%PDF", "png": b"png", "svg": b'<svg width="100.5pt"></svg>'}

    monkeypatch.setattr(writing, "draw", draw)
    both = [*rows(), *(replace(r, protocol="retrained", value=0.3) for r in rows() if r.obfuscator == "secure")]
    for given in (rows(), multilabel(), both, [*both, *multilabel()], [r for r in rows() if r.task == "action"]):
        report = make_report(given)
        assert all(len(table.cells) for part in report.parts for table in part.tables)
        assert all(chart.panels for part in report.parts for chart in part.charts)
        for path in write_report(given, tmp_path / "report"):
            if path.suffix == ".tex":
                check_latex(path.read_text())
    names = {table.name for part in make_report([*both, *multilabel()]).parts for table in part.tables}
    assert names >= {
        "two_fold_ut_interaction_identity",
        "two_fold_classes_pa_hmdb51_attributes",
        "two_fold_networks_pa_hmdb51_attributes",
        "table_2_retrained",
    }
    assert "attackers_pa_hmdb51_attributes" not in names
    assert (tmp_path / "report" / "two_fold.csv").is_file()
    assert {each.obfuscator for each in rows()} >= set(LEARNED)
