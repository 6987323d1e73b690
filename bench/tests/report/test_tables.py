"""Every table: the right figures in the right places, in every format."""

import re
from dataclasses import replace

import pytest

from motionveil_bench.records import Row
from motionveil_bench.report.comparison import (
    Published,
    attacker_table,
    class_tables,
    comparison_table,
    is_mixed,
    long_table,
    original_table,
    pooled_csv,
    provenance_table,
)
from motionveil_bench.report.pooling import Estimate
from motionveil_bench.report.study import Study
from motionveil_bench.report.tables import Table, escape_latex, percent, points, ranked

from .rows import rows

NAMES = (
    "original",
    "blur_weak",
    "pixelate_4",
    "secure",
    "paper",
    "person_removed",
    "scene_alone",
    "silhouette",
    "odd_name",
)


def _set(found: list[Row], obfuscator: str, task: str, value: float, protocol: str = "frozen") -> list[Row]:
    return [
        replace(row, value=value) if (row.obfuscator, row.task, row.protocol) == (obfuscator, task, protocol) else row
        for row in found
    ]


@pytest.fixture(scope="module")
def study() -> Study:
    found = rows(NAMES[:-1])
    found += [replace(row, obfuscator="odd_name") for row in found if row.obfuscator == "blur_weak"]
    found = _set(_set(found, "secure", "action", 0.9), "secure", "identity", 0.1)
    found = _set(_set(found, "pixelate_4", "action", 0.8), "pixelate_4", "identity", 0.4)
    return Study(found)


def line_of(table: Table, name: str) -> dict[str, str]:
    """The cells of a row by column, `group: column` or `column`."""
    (position, *_) = (place for place, text in enumerate(table.cells.iloc[:, 0]) if text.split("\n")[0] == name)
    return dict(zip(columns_of(table), table.cells.iloc[position], strict=True))


def columns_of(table: Table) -> list[str]:
    return [": ".join(filter(None, column)) for column in table.cells.columns]


def headings_of(table: Table) -> list[str]:
    return [name for name, *rest in table.cells.itertuples(index=False, name=None) if not any(rest)]


def all_tables(study: Study) -> list[Table]:
    known = Published()
    return [
        original_table(study, known), long_table(study),
        *(comparison_table(study, protocol, known) for protocol in study.protocols),
        *(attacker_table(study, attribute) for attribute in study.attributes), *known.tables(),
        provenance_table(study), *class_tables(study),
    ]  # fmt: skip


def test_table_1_has_averages_ranks_sampling_and_what_was_published(study: Study) -> None:
    table = original_table(study, Published())
    assert columns_of(table) == ["Network", "f × r", "KTH: ours", "KTH: published", "UT-Interaction: ours"]
    assert headings_of(table) == ["Actions", "Attributes that should be hidden"]
    lines = [line_of(table, name) for name in ("X3D S, clip", "R2+1D, clip", "Average")]
    texts = [line["KTH: ours"].split("\n")[0] for line in lines]
    figures = [float(text.strip("*_")) for text in texts]
    assert figures[-1] == pytest.approx((figures[0] + figures[1]) / 2, abs=0.06)
    assert [line["f × r"] for line in lines] == ["13×6", "16×4", ""]
    assert sorted(text[:2] for text in texts[:2]) == ["**", "__"]
    assert lines[0]["KTH: published"] == "90.67"
    assert table.cells.iloc[-1, 3] == "91.87"
    without = original_table(Study([r for r in study.rows if r.obfuscator != "original"]), Published())
    assert without.cells.empty


def test_sampling_is_what_the_rows_say(study: Study) -> None:
    told = [replace(r, configuration={"frames": [16, 1, 64]}) for r in study.rows if r.dataset == "kth"]
    assert line_of(original_table(Study(told), Published()), "X3D S, clip")["f × r"] == "16×1"
    spread = [replace(r, configuration={"frames": [16, 1, 64], "sampling": {"spread": True}}) for r in told]
    assert line_of(original_table(Study(spread), Published()), "X3D S, clip")["f × r"] == "16 spread"


def test_table_2_says_how_far_ours_are_above_the_best_other(study: Study) -> None:
    table = comparison_table(study, "frozen", Published())
    secure, other = line_of(table, "Preset secure"), line_of(table, "Pixelate 4×4")
    names = [f"KTH: {name}" for name in ("action ↑", "privacy ↓", "f₀.₅ ↑", "Δ")]
    assert [secure[name] for name in names] == ["**90.0**", "**10.0**", "**0.90**", "+0.20"]
    assert [other[name].strip("_") for name in names] == ["80.0", "40.0", "0.70", ""]
    assert line_of(table, "Original")["KTH: action ↑"][0].isdigit()
    assert line_of(table, "Silhouette")["KTH: privacy ↓"][0].isdigit()
    published = "KTH: published action / privacy / f₀.₅"
    assert other[published] == "83.64 / 59.39 / 0.62"
    assert line_of(table, "odd_name")[published] == "–"
    without = comparison_table(study, "retrained", Published(shown=False))
    assert not any("published" in column for column in columns_of(without))


def test_the_papers_protocol_is_labelled_as_flattering(study: Study) -> None:
    assert not is_mixed(study)
    found = rows(("original", "blur_weak", "secure", "blur_strong"))
    mixed = Study(replace(r, obfuscator=r.obfuscator.replace("blur_strong", "bdq")) for r in found)
    assert is_mixed(mixed)
    table, frozen, retrained = (comparison_table(mixed, p, Published()) for p in ("mixed", "frozen", "retrained"))
    for name, fair in (("Preset secure", frozen), ("BDQ", retrained), ("Blur κ=13 σ=10 (weak)", frozen)):
        action, expected = (line_of(each, name)["KTH: action ↑"].strip("*_") for each in (table, fair))
        assert action == expected
    assert "flatters" in table.title
    assert "flatters" in table.caption
    assert line_of(table, "BDQ")["KTH: published action / privacy / f₀.₅"].startswith("91.11")


def test_the_long_form_has_intervals_and_priors(study: Study) -> None:
    line = line_of(long_table(study), "Preset secure")
    figures = [text.split("\n")[0] for text in line.values()][2:]
    assert figures == ["90.0", "–", "16.7", "216", "10.0", "–", "4.0", "150", "0.90"]
    assert re.fullmatch(r"90.0\n\[\d+\.\d, \d+\.\d\]", line["action ↑: accuracy"])


def test_the_long_form_tells_how_far_folds_and_seeds_are_apart() -> None:
    found = [row for row in rows(["secure"], seeds=(0, 1)) if row.dataset == "kth" and row.protocol == "frozen"]
    found = [replace(row, value=0.5 + 0.1 * row.seed + 0.2 * (row.network == "x3d_s")) for row in found]
    assert line_of(long_table(Study(found)), "Preset secure")["action ↑: range"] == "60.0 – 70.0"
    header, line, *_ = pooled_csv(Study(found)).splitlines()
    told = dict(zip(header.split(","), line.split(","), strict=True))
    assert (told["network"], told["lowest"], told["highest"]) == ("r2plus1d_r50", "0.500000", "0.600000")


def test_the_strongest_attacker_is_named_and_set_against_the_floor() -> None:
    found = [row for row in rows(NAMES[:-1]) if row.dataset == "kth"]
    found = _set(found, "person_removed", "identity", 0.2, "retrained")
    found = _set(found, "scene_alone", "identity", 0.15, "retrained")
    found = _set(found, "secure", "identity", 0.3, "retrained")
    found = [
        replace(row, value=0.35)
        if (row.obfuscator, row.protocol, row.task, row.network) == ("secure", "retrained", "identity", "x3d_s")
        else row
        for row in found
    ]
    study = Study(found)
    table = attacker_table(study, study.attributes[0])
    line, floor = ({name: text.split("\n") for name, text in line_of(table, each).items()}
                   for each in ("Preset secure", "Person removed"))  # fmt: skip
    strongest = line["strongest attacker ↓: retrained"]
    assert (strongest[0], strongest[2]) == ("35.0", "X3D S, clip")
    assert line["strongest, above person removed: retrained"][0] == "+15.0"
    assert line["strongest, above scene alone: retrained"][0] == "+20.0"
    assert line["mean of attackers ↓: retrained"][0] == "31.7"
    assert line["prior"] == ["4.0"]
    assert floor["strongest, above person removed: retrained"] == ["–"]
    assert floor["strongest, above scene alone: retrained"][0] == "+5.0"
    alone = Study([row for row in found if row.obfuscator != "scene_alone"])
    columns = columns_of(attacker_table(alone, alone.attributes[0]))
    assert "strongest, above person removed: retrained" in columns
    assert not any("scene alone" in column for column in columns)
    change = line["action, change from the original: frozen"][0]
    action, original = (study.action("kth", name, "frozen") for name in ("secure", "original"))
    assert action is not None
    assert original is not None
    assert float(change.replace("−", "-")) == pytest.approx(100 * (action.value - original.value), abs=0.051)
    assert headings_of(table) == ["Baselines and other methods", "Ours", "References"]


def test_without_attributes_there_are_actions_alone() -> None:
    study = Study([row for row in rows(NAMES[:3]) if (row.dataset, row.task) == ("kth", "action")])
    table = attacker_table(study, study.attributes[0])
    assert len(columns_of(table)) == 5
    assert all(t.markdown for t in all_tables(study) if len(t.cells))


def test_attributes_are_shown_one_by_one() -> None:
    detail = {"classes": {"gender": {"value": 0.98, "prior": 0.7, "interval": [0.9, 1.0]},
                          "face": {"value": 0.5, "prior": 0.4, "interval": [0.4, 0.6]}}}  # fmt: skip
    base = next(row for row in rows(["blur_weak"]) if row.task == "identity")
    multi = replace(base, dataset="pa_hmdb51", task="attributes", metric="cmap", value=0.74, detail=detail)
    (table,) = class_tables(Study([multi, replace(multi, fold=1, num_clips=3 * multi.num_clips)]))
    assert columns_of(table)[1:] == ["gender", "face"]
    assert [*line_of(table, "Prior").values()][1:] == ["70.0", "40.0"]
    assert [*line_of(table, "Blur κ=13 σ=10 (weak)").values()][1:] == ["98.0", "50.0"]


def test_published_figures_agree_with_themselves() -> None:
    known = Published()
    for _, found in known.original.groupby("kind"):
        values = found.droplevel("kind")
        assert values.loc["average"].to_dict() == pytest.approx(values.drop("average").mean().to_dict(), abs=0.2)
    pairs = known.tradeoffs[known.tradeoffs.f.notna()]
    assert len(pairs) == 3 * 13
    for item in pairs.itertuples():
        assert item.f == pytest.approx((item.action / 100 + 1 - item.privacy / 100) / 2, abs=0.011), item
    assert {item.obfuscator for item in known.of("kth", "frozen")} >= {"original", "paper", "blur_weak"}
    assert len(known.of("sbu_published", metric="top1")) == 4


def test_markdown_has_as_many_cells_in_every_line(study: Study) -> None:
    for table in all_tables(study):
        lines = [line for line in table.markdown.splitlines() if line.startswith("|")]
        assert {len(re.findall(r"(?<!\\)\|", line)) for line in lines} == {len(columns_of(table)) + 1}, table.name


def test_latex_is_balanced(study: Study) -> None:
    for table in all_tables(study):
        check_latex(table.latex)
        body = table.latex[table.latex.index("\\toprule") : table.latex.index("\\bottomrule")]
        for line in body.split("\\\\\n"):
            cells = re.split(r"(?<!\\)&", line)
            spans = [int(n) for n in re.findall(r"\\multicolumn\{(\d+)\}", line)]
            if "&" in line:
                assert len(cells) - len(spans) + sum(spans) == len(columns_of(table)), (table.name, line)


def check_latex(text: str) -> None:
    """Braces and environments close, and nothing is left that LaTeX cannot read."""
    bare = re.sub(r"\\[\\{}%&_#$]", "", text)
    assert bare.count("{") == bare.count("}")
    depth = 0
    for letter in bare:
        depth += (letter == "{") - (letter == "}")
        assert depth >= 0
    opened = []
    for kind, name in re.findall(r"\\(begin|end)\{(\w+\*?)\}", text):
        if kind == "begin":
            opened.append(name)
        else:
            assert opened.pop() == name
    assert not opened
    assert bare.count("$") % 2 == 0
    assert all(ord(letter) < 256 for letter in text), {letter for letter in text if ord(letter) > 255}


def test_special_letters_are_escaped() -> None:
    assert escape_latex("a_b & 5 % #1 f₀.₅ {κ}") == r"a\_b \& 5 \% \#1 f$_{0.5}$ \{$\kappa$\}"
    found = Study(replace(row, obfuscator="a|b*<i>") for row in rows(["blur_weak"]))
    odd = long_table(found)
    assert r"a\|b\*\<i>" in odd.markdown
    assert "a|b*&lt;i&gt;" in odd.html


def test_numbers_are_written_well() -> None:
    assert percent(Estimate(0.1234, (0.1, 0.2)), "by X3D") == "12.3\n[10.0, 20.0]\nby X3D"
    assert points(Estimate(-0.1234, None)) == "−12.3"
    assert points(Estimate(-0.0001, (-0.1, 0.1))) == "+0.0\n[−10.0, +10.0]"
    assert percent(None) == "–"


def test_ties_are_marked_alike() -> None:
    values = dict(enumerate(Estimate(v) for v in (0.901, 0.9011, 0.5, 0.95)))
    cells = ranked({key: percent(value) for key, value in values.items()}, values, [0, 1, 2])
    assert [*cells.values()] == ["**90.1**", "**90.1**", "__50.0__", "95.0"]


def test_the_csv_has_every_pooled_figure(study: Study) -> None:
    lines = pooled_csv(study).splitlines()
    header = lines[0].split(",")
    assert all(len(line.split(",")) == len(header) for line in lines)
    secure = [line for line in lines if line.startswith("kth,identity,top1,secure,frozen,resnet18,frame")]
    assert secure[0].split(",")[7] == "0.100000"
