"""Linear probes of pretrained networks."""

from pathlib import Path

import numpy as np
import pytest
import torch
from safetensors.torch import save_file

from motionveil import OptionError
from motionveil_bench.arrays import Float32Array
from motionveil_bench.clips.frames import FrameStore
from motionveil_bench.models import build_network, get_network, linear_probe, without_head
from motionveil_bench.protocols.experiment_file import read_experiment
from motionveil_bench.protocols.running import Benchmark, Places
from motionveil_bench.records import read_rows

TEXT = """
dataset = "procedural"
obfuscators = ["pixelate_16"]
retrained = ["pixelate_16"]
[tasks]
action = ["{0}"]
identity = ["{0}"]
[training]
train = "probe"
epochs = 60
learning_rate = 1e-2
[sampling]
size = 32
views = 2
"""


@pytest.fixture(scope="module")
def pretrained(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Weights of small_resnet; random features tell these actors apart as well."""
    path = tmp_path_factory.mktemp("weights") / "small_resnet.safetensors"
    torch.manual_seed(0)
    save_file(build_network("small_resnet", 7).state_dict(), path)
    return path


def _benchmark(network: str, weights: str, root: Path, folder: Path) -> Benchmark:
    (folder / "probe.toml").write_text(TEXT.format(network) + weights)
    return Benchmark(
        read_experiment(folder / "probe.toml"), Places(root, None, folder / "work", folder / "rows.jsonl"), threads=1
    )


def test_a_probe_learns_from_features_that_are_computed_once(
    root: Path, pretrained: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(FrameStore, "_may_write", lambda store: True)  # however full the disk is
    benchmark = _benchmark("small_resnet", f'[weights]\nsmall_resnet = "{pretrained}"', root, tmp_path)
    benchmark.run()
    rows = {(row.task, row.obfuscator, row.protocol): row for row in read_rows(tmp_path / "rows.jsonl")
            if row.metric == "top1"}  # fmt: skip
    assert len(rows) == 2 * 4
    identity = rows["identity", "original", "frozen"]
    assert identity.value > identity.prior + 0.3
    assert identity.configuration["training"]["train"] == "probe"
    assert identity.configuration["weights"]
    # One file for each clip under each obfuscator, whoever learns from it or is judged on it.
    features = list((tmp_path / "work").rglob("features-*.npy"))
    assert len(features) == 2 * len(benchmark.sources)
    times = {path: path.stat().st_mtime_ns for path in features}
    (tmp_path / "rows.jsonl").unlink()
    _benchmark("small_resnet", f'[weights]\nsmall_resnet = "{pretrained}"', root, tmp_path).run()
    again = {(row.task, row.obfuscator, row.protocol): row.value for row in read_rows(tmp_path / "rows.jsonl")
             if row.metric == "top1"}  # fmt: skip
    assert again == {key: row.value for key, row in rows.items()}
    assert {path: path.stat().st_mtime_ns for path in (tmp_path / "work").rglob("features-*.npy")} == times


def test_a_probe_starts_from_the_same_weights_whether_its_trunk_was_loaded_before(
    root: Path, pretrained: Path, tmp_path: Path
) -> None:
    benchmark = _benchmark("small_resnet", f'[weights]\nsmall_resnet = "{pretrained}"', root, tmp_path)
    run = benchmark.runs[0]
    first, second = (benchmark.evaluator._module(run).state_dict() for _ in range(2))
    for name, value in first.items():
        torch.testing.assert_close(value, second[name], rtol=0, atol=0)


def test_loader_processes_do_not_get_the_trunk(tmp_path: Path) -> None:
    path = tmp_path / "probe.toml"
    path.write_text(TEXT.format("small_resnet").replace('train = "probe"', 'train = "probe"\nworkers = 2'))
    assert read_experiment(path).training_of("small_resnet").workers == 0


def test_random_weights_are_refused(root: Path, tmp_path: Path) -> None:
    with pytest.raises(OptionError, match="needs pretrained weights"):
        _benchmark("small_resnet", "", root, tmp_path).run()


def test_a_full_disk_keeps_features_in_memory(root: Path, pretrained: Path, tmp_path: Path) -> None:
    benchmark = _benchmark("small_resnet", f'[weights]\nsmall_resnet = "{pretrained}"', root, tmp_path)
    benchmark.store._writes = False
    record, computed = benchmark.dataset.records("action")[0], list[int]()

    def compute() -> Float32Array:
        computed.append(1)
        return np.ones((2, 3), np.float32)

    for _ in range(3):
        np.testing.assert_array_equal(benchmark.store.features(record, "original", "me", compute), np.ones((2, 3)))
    assert len(computed) == 1
    assert not list((tmp_path / "work").rglob("features-*"))


def test_a_single_clip_is_enough_for_a_probe() -> None:
    probe = linear_probe(4, 3).train()
    probe(torch.randn(8, 4))
    assert probe(torch.randn(1, 4)).isfinite().all()


def test_a_trunk_gives_what_the_last_layer_sees() -> None:
    line, frames = get_network("small_resnet"), torch.randn(2, 3, 32, 32)
    module = build_network("small_resnet", 4).eval()
    head, logits = module.get_submodule("head"), module(frames)
    trunk, num_features = without_head(module, line)
    features = trunk(frames)
    assert features.shape == (2, num_features)
    torch.testing.assert_close(head(features), logits)
    with pytest.raises(OptionError, match="set train = 'head'"):
        without_head(build_network("small_two_stream", 4), get_network("small_two_stream"), "small_two_stream")
