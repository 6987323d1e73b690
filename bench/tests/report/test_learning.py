"""How learned methods were trained: files, curves, and what is said of them."""

import json
from io import BytesIO
from pathlib import Path
from typing import Any

import numpy as np
import pytest
from click.testing import CliRunner
from PIL import Image

from motionveil import InputError, OptionError, WeightsError
from motionveil_bench.cli.run import report_command as command
from motionveil_bench.records import append_rows
from motionveil_bench.report import make_report, writing
from motionveil_bench.report.cautions import cautions
from motionveil_bench.report.figures import Chart, draw, learning_charts
from motionveil_bench.report.study import Study
from motionveil_bench.report.writing import read_trainings

from .test_figures import lines_of
from .two_fold_rows import rows

ROUNDS = (
    # restarted, why the attack and the use ended, utility accuracy, accuracies of the attackers
    (False, "", "", 0.3, (0.9, 0.8)),
    (False, "accuracy", "plateau", 0.5, (0.6, 0.7)),
    (True, "steps", "accuracy", 0.6, (0.5, 0.2)),
)


def history(name: str = "kbeam_8", seed: int = 0, rounds: Any = ROUNDS, **changes: Any) -> dict[str, Any]:
    told = []
    for number, (restarted, attack, use, accuracy, attackers) in enumerate(rounds):
        phases = [
            {"name": phase, "steps": 30, "stopped": why, "loss": 1.2, "privacy_loss": 1.1, "accuracy": 0.4}
            for phase, why in (("suppress", "steps"), ("attack", attack), ("use", use))
            if why
        ]
        validation = {
            "utility_loss": 2.0 - accuracy, "utility_accuracy": accuracy,
            "budget_losses": [2.9] * len(attackers), "budget_accuracies": list(attackers),
        }  # fmt: skip
        told.append({"round": number, "restarted": restarted, "seconds": 3.2, "phases": phases,
                     "validation": validation})  # fmt: skip
    return {"settings": {"method": "kbeam", "budgets": ["mobilenet_v1_060"]}, "name": name, "seed": seed,
            "rounds": told, **changes}  # fmt: skip


def write(folder: Path, *told: dict[str, Any]) -> Path:
    for each in told:
        place = folder / "learned" / f"{each['name']}-{each['seed']}-abc"
        place.mkdir(parents=True)
        (place / "history.json").write_text(json.dumps(each))
    return folder


def test_trainings_are_found_in_order_and_one_of_each_is_shown(tmp_path: Path) -> None:
    write(tmp_path, history("elr", 2), history("grl", 1), history("grl", 0), history("kbeam_8"))
    found = read_trainings(tmp_path)
    assert [(each.name, each.seed) for each in found] == [("grl", 0), ("grl", 1), ("kbeam_8", 0), ("elr", 2)]
    assert found[0].obfuscator == tmp_path / "learned" / "grl-0-abc" / "obfuscator.safetensors"


def test_what_is_drawn_is_what_the_file_says(tmp_path: Path) -> None:
    (chart,) = learning_charts(read_trainings(write(tmp_path, history(), history(seed=1))))
    assert [title for title, _ in chart.panels] == ["K-beam K=8", "", ""]
    actions, losses, attackers = (lines_of(chart, number) for number in range(3))
    assert actions["actions"] == ([0, 1, 2], pytest.approx([30, 50, 60]))
    assert losses["actions"] == ([0, 1, 2], pytest.approx([1.7, 1.5, 1.4]))
    assert attackers["each attacker"] == ([0, 1, 2], pytest.approx([80, 70, 20]))
    assert attackers["strongest attacker"] == ([0, 1, 2], pytest.approx([90, 70, 50]))
    assert {name: found[0] for name, found in attackers.items() if "phase" in name} == {
        "phase ended: good enough": [1], "phase ended: steps were done": [2],
    }  # fmt: skip
    assert {name: found[0] for name, found in actions.items() if "phase" in name} == {
        "phase ended: good enough": [2], "phase ended: no longer better": [1],
    }  # fmt: skip
    for found in (actions, losses, attackers):
        assert "other trainings" in found
        assert found["attackers begin anew"][0] == [1.5, 1.5]


def test_methods_stand_side_by_side_and_no_figure_is_too_wide(tmp_path: Path) -> None:
    names = ("grl", "kbeam_8", "entropy", "bdq", "elr")
    alone = [(False, "", "steps", 0.4, ()), (False, "", "steps", 0.5, ())]
    write(tmp_path, *(history(name, rounds=alone if name == "elr" else ROUNDS) for name in names))
    charts = learning_charts(read_trainings(tmp_path))
    assert [(chart.name, chart.columns, len(chart.panels)) for chart in charts] == [
        ("learning_1", 3, 9), ("learning_2", 2, 6),
    ]  # fmt: skip
    assert lines_of(charts[1], 5)["strongest attacker"] == ([], [])
    for chart in charts:
        with Image.open(BytesIO(draw(chart)["png"])) as picture:
            drawn = np.asarray(picture.convert("RGB"))
        border = np.concatenate([drawn[0], drawn[-1], drawn[:, 0], drawn[:, -1]])
        assert (border == 255).all(), "something is cut at the rim"
    assert learning_charts([]) == []


def test_a_training_of_one_round_and_one_that_came_apart_are_drawn(tmp_path: Path) -> None:
    apart = history("grl")
    apart["rounds"][1]["validation"]["utility_loss"] = float("nan")
    charts = learning_charts(read_trainings(write(tmp_path, apart, history(rounds=ROUNDS[:1]))))
    assert lines_of(charts[0], 2)["actions"] == ([0, 2], pytest.approx([1.7, 1.4]))
    assert draw(charts[0])["pdf"].startswith(b"%PDF")


@pytest.mark.parametrize(
    ("changes", "why"),
    [
        ({"rounds": []}, "rounds"), ({"rounds": [{"round": 0}]}, "restarted"), ({"seed": None}, "seed"),
        ({"settings": 3}, "settings"), ({"name": 3}, "name"), ({"rounds": 7}, "rounds"),
    ],
)  # fmt: skip
def test_damaged_files_are_refused_with_one_sentence(tmp_path: Path, changes: dict[str, Any], why: str) -> None:
    place = next(write(tmp_path, history()).rglob("history.json"))
    place.write_text(json.dumps({**history(), **changes}))
    with pytest.raises(WeightsError, match=rf"history\.json is damaged .*{why}.*train again$"):
        read_trainings(tmp_path)


def test_what_is_no_history_is_refused(tmp_path: Path) -> None:
    with pytest.raises(InputError, match="no finished training"):
        read_trainings(tmp_path / "none")
    with pytest.raises(InputError, match="no finished training"):
        read_trainings(tmp_path)
    place = next(write(tmp_path, history()).rglob("history.json"))
    for text in ("", "[]", "7", place.read_text()[:-20], place.read_text().replace("0.9", "1.9"), "\xff"):
        place.write_text(text, encoding="latin-1")
        with pytest.raises(WeightsError, match="is damaged"):
            read_trainings(tmp_path)


def test_weak_attackers_and_those_that_are_not_unseen_are_told(tmp_path: Path) -> None:
    study = Study(rows())
    weak = [(*each[:1], "steps", *each[2:]) for each in ROUNDS]
    write(
        tmp_path, history("grl", rounds=weak), history("bdq", settings={"method": "bdq", "budgets": ["small_resnet"]})
    )
    said = [text for text in cautions(study, read_trainings(tmp_path)) if text not in cautions(study)]
    assert len(said) == 2
    assert "in a training of GRL, attackers never reached their target" in said[0]
    assert said[1].startswith("Small ResNet judges BDQ in the two-fold evaluation")


def test_the_page_and_the_command_show_them(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    def nothing(chart: Chart) -> dict[str, bytes]:
        return {"pdf": b"%PDF", "png": b"png", "svg": b'<svg width="100.5pt"></svg>'}

    monkeypatch.setattr(writing, "draw", nothing)
    write(tmp_path / "work", history())
    (trained,) = read_trainings(tmp_path / "work")
    append_rows(tmp_path / "rows.jsonl", rows())
    arguments = [str(tmp_path / "rows.jsonl"), "-o", str(tmp_path / "out"), "--learned", str(tmp_path / "work")]
    done = CliRunner().invoke(command, arguments, standalone_mode=False)
    assert done.exception is None
    assert (tmp_path / "out" / "figures" / "learning.pdf").is_file()
    assert "How learned methods were trained" in (tmp_path / "out" / "report.html").read_text()
    assert not any(chart.name.startswith("learning") for part in make_report(rows()).parts for chart in part.charts)
    append_rows(tmp_path / "others.jsonl", [row for row in rows() if row.obfuscator != trained.name])
    unrelated = CliRunner().invoke(command, [str(tmp_path / "others.jsonl"), *arguments[1:]], standalone_mode=False)
    assert isinstance(unrelated.exception, OptionError)
    failed = CliRunner().invoke(command, [*arguments[:-1], str(tmp_path / "nowhere")], standalone_mode=False)
    assert isinstance(failed.exception, InputError)
