"""Experiments in miniature."""

import json
import re
from dataclasses import replace
from pathlib import Path

import pytest
from click.testing import CliRunner

from motionveil_bench.cli.command import command
from motionveil_bench.datasets.procedural import Procedural
from motionveil_bench.learned import load_learned
from motionveil_bench.protocols.experiment_file import read_experiment
from motionveil_bench.protocols.rehearsal import Miniature, rehearsed
from motionveil_bench.protocols.running import Benchmark, Places
from motionveil_bench.records import read_rows
from motionveil_bench.report.cautions import cautions
from motionveil_bench.report.study import Study

from ..datasets import archives
from ..datasets.test_pa_hmdb51 import USUAL, write_all

EXPERIMENTS = Path(__file__).parents[2] / "experiments"
TEXT = """
dataset = "procedural"
seeds = 2
obfuscators = OBFUSCATORS
retrained = ["pixelate_16"]
[tasks]
action = ["x3d_s"]
identity = ["small_bag"]
[learned.learnt]
method = "grl"
utility = "small_r3d"
budgets = ["small_resnet"]
[training]
epochs = 1000
[training.small_bag]
epochs = 500
"""


def test_an_excerpt_tests_few_clips_and_teaches_their_classes(root: Path) -> None:
    excerpt = Miniature(Procedural(root))
    for name in excerpt.tasks:
        split = excerpt.split(name)
        assert len(split.validation) == len(split.test) == 2
        tested = {clip.labels[name] for clip in (*split.validation, *split.test)}
        assert {clip.labels[name] for clip in split.train} == tested
        assert len(split.train) == len(tested)
    assert excerpt.num_folds("action") == 1


@pytest.mark.parametrize("others", [(), pytest.param(("paper",), marks=pytest.mark.slow)])
def test_a_rehearsal_runs_every_part_of_an_experiment_without_weights(
    root: Path, tmp_path: Path, others: tuple[str, ...]
) -> None:
    names = [*others, "learnt"]
    (tmp_path / "long.toml").write_text(TEXT.replace("OBFUSCATORS", json.dumps(names)))
    rows = tmp_path / "rows.jsonl"
    arguments = ["run", str(tmp_path / "long.toml"), "--root", str(root), "--work", str(tmp_path / "work")]
    outcome = CliRunner().invoke(command, [*arguments, "--results", str(rows), "--rehearse"], catch_exceptions=False)
    assert outcome.exit_code == 0, outcome.output
    found = {(row.task, row.obfuscator, row.protocol) for row in read_rows(rows)}
    frozen = {(task, name, "frozen") for task in ("action", "identity") for name in ("original", *names)}
    assert found >= frozen | {(task, "pixelate_16", "retrained") for task in ("action", "identity")}
    assert {row.num_clips for row in read_rows(rows)} == {2}
    assert {row.seed for row in read_rows(rows)} == {0}
    assert cautions(Study(read_rows(rows)))[0].startswith("these figures come from a rehearsal")
    learned = ["learn", *arguments[1:], "-o", str(tmp_path / "learned"), "--rehearse"]
    outcome = CliRunner().invoke(command, learned, catch_exceptions=False)
    assert outcome.exit_code == 0, outcome.output
    load_learned(tmp_path / "learned" / "learnt-0.safetensors")


@pytest.fixture(scope="module", params=["kth", "sbu", "ipn"])
def archive(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> tuple[str, Path]:
    """A dataset of Ilic et al. in the layout of its archive: name and folder."""
    name = request.param
    root = getattr(archives, name)(tmp_path_factory.mktemp(name))
    archives.film(name, root, num_frames=90)
    return name, root


def _rehearsal(file: str, archive: tuple[str, Path], work: Path) -> Benchmark:
    """The rehearsal of an experiment on a dataset, with one network for each task."""
    name, root = archive
    experiment = rehearsed(read_experiment(EXPERIMENTS / f"{file}.toml", dataset=name))
    experiment = replace(experiment, networks={task: names[:1] for task, names in experiment.networks.items()})
    return Benchmark(experiment, Places(root, None, work, work / "rows.jsonl"), threads=1)


PAPER = ("table1", "table2", "figure5", "figure7", "figure8")


@pytest.mark.parametrize("file", PAPER)
def test_experiments_of_the_paper_suit_its_datasets(file: str, archive: tuple[str, Path], tmp_path: Path) -> None:
    _rehearsal(file, archive, tmp_path).check()


@pytest.mark.slow
@pytest.mark.parametrize("file", PAPER)
def test_experiments_of_the_paper_are_rehearsed(file: str, archive: tuple[str, Path], tmp_path: Path) -> None:
    benchmark = _rehearsal(file, archive, tmp_path)
    benchmark.run()
    assert {row.obfuscator for row in read_rows(benchmark.places.results)} == {*benchmark.experiment.every_obfuscator()}


@pytest.mark.slow
@pytest.mark.parametrize("name", ["sbu", "ucf101", "pa_hmdb51"])
def test_experiments_of_adversarial_learning_are_rehearsed(name: str, tmp_path: Path) -> None:
    """With every obfuscator, and the smallest attacker. Those learned on UCF101 are then judged on VISPR."""

    def rehearse(verb: str, dataset: str, root: Path, *more: object) -> None:
        text, file = (EXPERIMENTS / f"tpami_{dataset}.toml").read_text("utf-8"), tmp_path / "files" / "each.toml"
        archives.write(file, re.sub(r"attackers = \[[^]]*]", 'attackers = ["mobilenet_v1_025"]', text))
        rows = tmp_path / f"{dataset}.jsonl"
        more += ("--results", rows) if verb == "run" else ()
        arguments = [verb, file, "--root", root, "--work", tmp_path / "work", "--rehearse", *more]
        outcome = CliRunner().invoke(command, [*map(str, arguments)], catch_exceptions=False)
        assert outcome.exit_code == 0, outcome.output
        if verb == "run":
            assert {row.obfuscator for row in read_rows(rows)} == {*read_experiment(file).every_obfuscator()}

    root, vispr = tmp_path / name, archives.vispr(tmp_path / "vispr")
    archives.film(name, write_all(root, USUAL) if name == "pa_hmdb51" else getattr(archives, name)(root), 100)
    more = () if name == "sbu" else ("--attribute-root", vispr)
    rehearse("run", name, root, *more)
    if name == "ucf101":
        rehearse("learn", name, root, *more, "-o", tmp_path / "learned")
        rehearse("run", "vispr", vispr)
