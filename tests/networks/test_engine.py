"""Engines: torch modules converted and kept; and what they refuse."""

import os
import subprocess
import sys
import warnings
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from dataclasses import replace
from pathlib import Path
from typing import Any

import numpy as np
import pytest
import torch
from torch import nn

from motionveil import imaging
from motionveil._core.errors import DependencyError, OptionError, WeightsError
from motionveil._core.types import Float32Array
from motionveil.networks.engine import ENGINES, FileSource, ModuleSource, load_network, read_checkpoint, read_vector
from motionveil.networks.engine.openvino import import_openvino
from motionveil.networks.features import ENCODER_PATH, ViTEncoder
from motionveil.networks.vit import DescriptorTransformer

from ..golden.random_vit import NARROW, random_vit

SIZE = (64, 88)


class Built:
    """Counts how often a module was built."""

    def __init__(self, digest: str) -> None:
        self.count = 0
        self.source = ModuleSource("narrow", digest, "motionveil.networks.vit", self.build)

    def build(self, shapes: tuple[tuple[int, ...], ...]) -> nn.Module:
        self.count += 1
        return DescriptorTransformer(
            random_vit(**NARROW, spread=2),
            size=(shapes[0][0], shapes[0][1]), stride=8, mean=(0.5, 0.5, 0.5), std=(0.5, 0.5, 0.5),
        )  # fmt: skip


@pytest.fixture
def images(rng: np.random.Generator) -> Any:
    coarse = rng.integers(0, 256, (3, SIZE[0] // 8, SIZE[1] // 8, 3), np.uint8)
    return np.repeat(np.repeat(coarse, 8, 1), 8, 2)


@pytest.fixture
def exact(images: Any) -> Float32Array:
    return load_network(Built("exact").source, engine="torch", precision="f32")(images)[0]


def cosines(first: Float32Array, second: Float32Array) -> Float32Array:
    """Saliency of some cells as templates, by both."""
    templates = first[0, 2:6:2, 3].reshape(-1, first.shape[-1])
    return np.asarray(np.abs(np.clip(second @ templates.T, 0, 1) - np.clip(first @ templates.T, 0, 1)))


@pytest.mark.parametrize(("precision", "tolerance"), [("f32", 1e-5), ("bf16", 0.005)])
def test_saliency_of_openvino_equals_that_of_torch(
    precision: str, tolerance: float, images: Any, exact: Float32Array
) -> None:
    network = load_network(Built(precision).source, engine="openvino", precision=precision)
    found = network(images)[0]
    assert precision in network.engine
    assert found.shape == exact.shape == (3, 8, 11, 128)
    assert cosines(exact, found).mean() <= tolerance


def test_a_file_runs_in_f32_unless_it_allows_bf16(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(import_openvino().Core, "get_property", lambda *_: ["FP32", "BF16"])
    assert load_network(ENCODER_PATH).engine.endswith("f32")
    assert load_network(FileSource(ENCODER_PATH, allows_bf16=True)).engine.endswith("bf16")
    assert load_network(ENCODER_PATH, precision="bf16").engine.endswith("bf16")


def test_converted_networks_are_kept(images: Any, monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    monkeypatch.setenv("MOTIONVEIL_CACHE", str(tmp_path))
    first, second = Built("kept"), Built("kept")
    expected = load_network(first.source, engine="openvino", precision="f32")(images)[0]
    assert first.count == 1
    (kept,) = tmp_path.iterdir()
    again = load_network(second.source, engine="openvino", precision="f32")(images)[0]
    assert second.count == 0
    np.testing.assert_array_equal(again, expected)
    # What is damaged, if only by a bit, is made again; other weights are another network.
    data = bytearray((kept / "model.blob").read_bytes())
    data[len(data) // 2] ^= 1
    for name, content in (("model.blob", bytes(data)), ("model.blob", b"no network"), ("sha256", b"")):
        (kept / name).write_bytes(content)
        third = Built("kept")
        found = load_network(third.source, engine="openvino", precision="f32")(images)[0]
        np.testing.assert_array_equal(found, expected)
        assert third.count == 1
    other = Built("other weights")
    load_network(other.source, engine="openvino", precision="f32")(images)
    assert other.count == 1
    assert not [path for path in tmp_path.iterdir() if path.name.startswith(".")]


_WITHOUT_VNNI = """
import sys, numpy as np
from motionveil.networks.features import ENCODER_PATH
from motionveil.networks.engine import load_network
network = load_network(ENCODER_PATH, engine="openvino", precision="f32")
np.save(sys.argv[2], network(np.load(sys.argv[1]))[1])
"""


@pytest.mark.parametrize("instructions", ["DEFAULT", "AVX2"])
def test_eight_bits_give_the_same_on_every_processor(tmp_path: Path, instructions: str) -> None:
    photo = np.asarray(pytest.importorskip("skimage.data").astronaut(), np.uint8)
    # Processors without VNNI cut off large sums; cosines were wrong by up to 0.38 there, and people were missed.
    image = imaging.resize_image(photo, (256, 256))[None]
    np.save(tmp_path / "image.npy", image)
    paths = [str(tmp_path / name) for name in ("image.npy", "found.npy")]
    environment = {**os.environ, "ONEDNN_MAX_CPU_ISA": instructions, "MOTIONVEIL_CACHE": str(tmp_path)}
    subprocess.run([sys.executable, "-c", _WITHOUT_VNNI, *paths], env=environment, check=True)
    model = import_openvino().Core().read_model(ENCODER_PATH)
    model.reshape([1, *image.shape[1:]])
    floats = (
        import_openvino()
        .Core()
        .compile_model(model, "CPU", {"LP_TRANSFORMS_MODE": "NO", "INFERENCE_PRECISION_HINT": "f32"})
    )
    difference = np.abs(np.load(tmp_path / "found.npy") - floats([image])[1])
    assert difference.mean() < 0.005
    assert difference.max() < 0.1


def test_compiled_networks_are_kept(rng: np.random.Generator, monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    monkeypatch.setenv("MOTIONVEIL_CACHE", str(tmp_path))
    frame = rng.integers(0, 256, (1, 64, 96, 3), np.uint8)

    def run() -> Float32Array:
        return load_network(FileSource(ENCODER_PATH), engine="openvino")(frame)[0]

    expected = run()
    (kept,) = tmp_path.iterdir()
    blob = (kept / "model.blob").read_bytes()
    monkeypatch.setattr("motionveil.networks.engine.openvino._store", lambda *_: pytest.fail("compiled again"))
    np.testing.assert_array_equal(run(), expected)
    monkeypatch.undo()
    monkeypatch.setenv("MOTIONVEIL_CACHE", str(tmp_path))
    for damaged in (blob[: len(blob) // 2], b"", bytes([blob[0] ^ 1]) + blob[1:]):
        (kept / "model.blob").write_bytes(damaged)
        np.testing.assert_array_equal(run(), expected)
        assert (kept / "model.blob").read_bytes() != damaged


def test_other_code_is_another_network(images: Any, monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    monkeypatch.setenv("MOTIONVEIL_CACHE", str(tmp_path / "cache"))
    monkeypatch.syspath_prepend(tmp_path)
    built = Built("code")
    source = replace(built.source, module="some_network")
    for count, code in ((1, "a = 1"), (1, "a = 1"), (2, "a = 2")):
        (tmp_path / "some_network.py").write_text(code)
        load_network(source, engine="openvino", precision="f32")(images)
        assert built.count == count


@pytest.mark.slow
def test_the_cache_does_not_grow_for_ever(images: Any, monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    monkeypatch.setenv("MOTIONVEIL_CACHE", str(tmp_path))
    monkeypatch.setattr("motionveil.networks.engine.openvino._MAX_BYTES", 25_000_000)  # three of these networks

    def names() -> set[str]:
        return {path.name for path in tmp_path.iterdir()}

    kept = []
    for index in range(5):
        before = names()
        load_network(Built(f"cache {index}").source, engine="openvino", precision="f32")(images)
        kept += sorted(names() - before)
        for age, name in enumerate(reversed(kept)):
            if name in names():
                os.utime(tmp_path / name, (1e9 - age, 1e9 - age))
    size = sum(path.stat().st_size for path in tmp_path.rglob("*"))
    assert 1 <= len(names()) < 5
    assert size <= 25_000_000
    assert kept[-1] in names()


def test_converting_in_several_threads_leaves_warnings_alone(images: Any) -> None:
    before = list(warnings.filters)
    with ThreadPoolExecutor(3) as pool:
        networks = [load_network(Built(f"thread {i}").source, engine="openvino", precision="f32") for i in range(3)]
        found = list(pool.map(lambda network: network(images)[0], networks))
    assert all(np.array_equal(values, found[0]) for values in found)
    assert list(warnings.filters) == before


def test_a_cache_that_cannot_be_written_is_done_without(
    images: Any, monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    (tmp_path / "file").write_text("")
    monkeypatch.setenv("MOTIONVEIL_CACHE", str(tmp_path / "file"))
    built = Built("nowhere")
    network = load_network(built.source, engine="openvino", precision="f32")
    assert np.isfinite(network(images)[0]).all()
    assert built.count == 1


@pytest.mark.parametrize(
    ("options", "words"),
    [
        ({"engine": "abacus"}, ", ".join(ENGINES)),
        ({"precision": "f8"}, "unknown precision 'f8'"),
        ({"precision": "f16", "engine": "openvino"}, "requires a GPU"),
    ],
)
def test_what_an_engine_cannot_do(options: dict[str, Any], words: str) -> None:
    with pytest.raises(OptionError, match=words):
        load_network(Built("refused").source, **options)


def test_onnx_files_run_on_openvino_only() -> None:
    with pytest.raises(OptionError, match="runs on openvino only"):
        load_network(ENCODER_PATH, engine="torch")


def test_without_torch_the_line_that_installs_it(monkeypatch: pytest.MonkeyPatch, random_vit_file: Path) -> None:
    monkeypatch.setitem(sys.modules, "torch", None)
    for work in (lambda: read_checkpoint(random_vit_file), lambda: ViTEncoder(weights=random_vit_file)):
        with pytest.raises(DependencyError, match=r"pip install 'motionveil\[torch\]'"):
            work()


class Trap:
    """Runs code where it is unpickled."""

    def __init__(self, path: Path) -> None:
        self.path = path

    def __reduce__(self) -> tuple[Any, ...]:
        return Path.touch, (self.path,)


@pytest.mark.parametrize("is_zipped", [True, False])
def test_checkpoints_are_not_run(tmp_path: Path, is_zipped: bool) -> None:
    state = {"weight": torch.zeros(3), "trap": Trap(tmp_path / "sprung")}
    torch.save(state, tmp_path / "trap.pth", _use_new_zipfile_serialization=is_zipped)
    with pytest.raises(WeightsError, match="contains more than weights"):
        read_checkpoint(tmp_path / "trap.pth")
    assert not (tmp_path / "sprung").exists()


def test_checkpoints_from_before_pytorch_1_6_are_read(tmp_path: Path) -> None:
    whole, path = torch.arange(24.0).reshape(4, 6), tmp_path / "old.pth"
    state = torch.nn.BatchNorm1d(2).state_dict() | {"view": whole[1:, ::2].T, "whole": torch.nn.Parameter(whole)}
    state |= {"half": whole.half(), "empty": torch.zeros(0)}
    torch.save({"model_state": state, "epoch": 3}, path, _use_new_zipfile_serialization=False)
    torch.testing.assert_close(read_checkpoint(path), dict(state), rtol=0, atol=0)
    data = path.read_bytes()
    too_long = data.replace(b"K\x04K\x06\x86", b"K\x05K\x06\x86")
    torch.save({"empty": torch.zeros(0)}, path, _use_new_zipfile_serialization=False)
    for broken in (too_long, data[:15], data[:200], data[:-1], path.read_bytes()[:-1]):
        path.write_bytes(broken)
        with pytest.raises(WeightsError, match="is damaged"):
            read_checkpoint(path)


def test_damaged_files_are_one_sentence(tmp_path: Path, random_vit_file: Path) -> None:
    data = random_vit_file.read_bytes()
    path = tmp_path / "damaged.pth"
    generator = np.random.default_rng(0)
    for _ in range(40):
        broken = bytearray(data)
        for place in generator.integers(0, 4000, 30):
            broken[-place] ^= 255
        path.write_bytes(broken)
        with suppress(WeightsError):
            read_checkpoint(path)


def test_wrappers_and_prefixes_are_taken_off(tmp_path: Path) -> None:
    from safetensors.torch import save_file

    plain = {"a.weight": torch.arange(3.0), "b.bias": torch.ones(2)}
    prefixed = {f"module.backbone.{name}": value for name, value in plain.items()}
    prefixed["module.head.mlp.weight"] = torch.zeros(2)
    torch.save({"teacher": prefixed, "epoch": 3}, tmp_path / "a.pth")
    save_file(plain, tmp_path / "a.safetensors")
    for name in ("a.pth", "a.safetensors"):
        found = read_checkpoint(tmp_path / name)
        assert found.keys() == plain.keys()
        assert all(torch.equal(found[key], plain[key]) for key in plain)


def test_one_descriptor_in_a_file(tmp_path: Path) -> None:
    torch.save(torch.arange(5.0).reshape(1, 1, 1, 5), tmp_path / "mouth.pt")
    np.testing.assert_array_equal(read_vector(tmp_path / "mouth.pt"), np.arange(5))
    torch.save({"a": torch.zeros(3), "b": torch.zeros(3)}, tmp_path / "two.pt")
    torch.save(torch.zeros(3, 4), tmp_path / "matrix.pt")
    for name in ("two.pt", "matrix.pt"):
        with pytest.raises(WeightsError, match="does not contain a single descriptor"):
            read_vector(tmp_path / name)
