"""Checkpoints that TensorFlow wrote, whole and damaged."""

import shutil
from pathlib import Path

import numpy as np
import pytest

from motionveil import WeightsError
from motionveil_bench.models.tensorflow_checkpoint import MAGIC, read_tensorflow, verify
from motionveil_bench.models.weights import read_tensors

from ..golden.make_tensorflow_checkpoint import NAME, OLD, expected

FILES = [NAME.with_name(NAME.name + end) for end in (".index", ".data-00000-of-00002", ".data-00001-of-00002")]


@pytest.fixture
def copy(tmp_path: Path) -> Path:
    """The name of a checkpoint that may be damaged."""
    for path in (*FILES, OLD):
        shutil.copy(path, tmp_path)
    return tmp_path / NAME.name


def trust_checksums(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("motionveil_bench.models.tensorflow_checkpoint.verify", lambda data, expected: None)


@pytest.mark.parametrize("path", [NAME, *FILES], ids=lambda path: path.name)
def test_every_tensor_is_read(path: Path) -> None:
    found = read_tensors(path)
    assert found.keys() == expected().keys()
    for name, value in expected().items():
        assert found[name].numpy().dtype == value.dtype
        np.testing.assert_array_equal(found[name].numpy(), value, strict=True)


def test_the_format_before_2017_is_read() -> None:
    found = read_tensors(OLD)
    floats = {name: value for name, value in expected().items() if value.size and value.dtype.char in "fd"}
    assert found.keys() == floats.keys()
    for name, value in floats.items():
        np.testing.assert_array_equal(found[name].numpy(), value, strict=True)


@pytest.mark.parametrize("path", [*FILES, OLD], ids=lambda path: path.name)
def test_damaged_files_are_refused_or_read_as_they_were(path: Path, copy: Path) -> None:
    """Some bytes do not matter: the last ones of the table, and those of text, which is left out."""
    data, target = path.read_bytes(), copy.with_name(path.name)
    places = np.random.default_rng(0).integers(0, len(data), 50)
    damaged = [data[:place] for place in places]
    damaged += [data[:place] + bytes([data[place] ^ 1 << place % 8]) + data[place + 1 :] for place in places]
    refused = 0
    for content in damaged:
        target.write_bytes(content)
        try:
            found = read_tensors(target)
        except WeightsError:
            refused += 1
        else:
            assert all(np.array_equal(value.numpy(), expected()[name]) for name, value in found.items())
    assert refused >= 90


def test_damage_that_the_checksums_do_not_show(copy: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Files that somebody made to do harm have the right ones."""
    trust_checksums(monkeypatch)
    generator = np.random.default_rng(0)
    refused = 0
    for path in (FILES[0], OLD):
        data, target = path.read_bytes(), copy.with_name(path.name)
        for _ in range(300):
            broken = bytearray(data)
            for place in generator.integers(0, len(data) - 8, 3):
                broken[place] = generator.integers(256)
            target.write_bytes(broken)
            try:
                read_tensorflow(target)
            except WeightsError:
                refused += 1
    assert refused > 300


def test_missing_files_are_named(copy: Path) -> None:
    shard = copy.with_name(FILES[2].name)
    shard.unlink()
    with pytest.raises(WeightsError, match=r"data-00001-of-00002 does not exist; keep all files"):
        read_tensors(copy)
    copy.with_name(FILES[0].name).unlink()
    with pytest.raises(WeightsError, match=r"ckpt\.index does not exist; keep all files"):
        read_tensors(copy.with_name(FILES[1].name))
    with pytest.raises(WeightsError, match="does not exist; check the path"):
        read_tensors(copy)


def varint(number: int) -> bytes:
    return bytes([number & 127 | 128]) + varint(number >> 7) if number > 127 else bytes([number])


def table(*entries: tuple[bytes, bytes]) -> bytes:
    """A table of one block; checksums are left at zero."""

    def block(entries: tuple[tuple[bytes, bytes], ...]) -> bytes:
        told = [bytes([0]) + varint(len(key)) + varint(len(value)) + key + value for key, value in entries]
        return b"".join(told) + bytes(4) + (1).to_bytes(4, "little")

    data = block(entries)
    index = block(((b"z", varint(0) + varint(len(data))),))
    footer = bytes(2) + varint(len(data) + 5) + varint(len(index))
    return data + bytes(5) + index + bytes(5) + footer.ljust(40, b"\0") + MAGIC


@pytest.mark.parametrize(
    ("entries", "words"),
    [
        ([(b"", b"\x08\x01\x10\x01")], "big-endian"),
        ([(b"", b"\x08\x01"), (b"a", b"\x08\x01\x3a\x00")], "has a in slices"),
        ([(b"", b"\x08" + varint(2**60))], "data-00000-of-1152921504606846976 does not exist"),
        # 2**50 floats, of which the file has none.
        ([(b"", b"\x08\x01"), (b"a", b"\x08\x01\x12\x0a\x12\x08\x08" + varint(2**48))], "a does not fit into its file"),
        (
            [(b"", b"\x08\x01"), (b"a", b"\x08\x01\x28\x04"), (b"b", b"\x08\x01\x28\x04")],
            "b does not fit into its file",
        ),
        ([(b"", b"\x08\x01"), (b"a", b"\x08\x01\x12\x42" + 33 * b"\x12\x00")], "too many dimensions"),
        ([(b"", b"\x08\x01"), (5000 * b"a", b"\x08\x01\x28\x04")], "a key is too long"),
        ([], "StopIteration"),
    ],
    ids=["big-endian", "slices", "shards", "huge", "upon each other", "dimensions", "long name", "empty"],
)
def test_what_is_refused(
    entries: list[tuple[bytes, bytes]], words: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    trust_checksums(monkeypatch)
    (tmp_path / "a.index").write_bytes(table(*entries))
    (tmp_path / "a.data-00000-of-00001").write_bytes(bytes(4))
    with pytest.raises(WeightsError) as caught:
        read_tensors(tmp_path / "a")
    assert words in f"{caught.value} {caught.value.__cause__!r}"


def test_checksums() -> None:
    """The check value of CRC-32C, and the same byte by byte for other lengths."""

    def masked(data: bytes) -> int:
        register = 0xFFFFFFFF
        for byte in data:
            register ^= byte
            for _ in range(8):
                register = register >> 1 ^ (register & 1) * 0x82F63B78
        register ^= 0xFFFFFFFF
        if data == b"123456789":
            assert register == 0xE3069283
        return ((register >> 15 | register << 17) + 0xA282EAD8) & 0xFFFFFFFF

    for data in (b"123456789", *(np.random.default_rng(0).bytes(length) for length in (0, 1, 59, 60, 61, 5000))):
        verify(np.frombuffer(data, np.uint8), masked(data))
        with pytest.raises(ValueError, match="checksum"):
            verify(np.frombuffer(data + b"\0", np.uint8), masked(data))
