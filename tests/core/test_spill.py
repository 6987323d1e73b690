"""What is kept on the disk for a while."""

import io
import tempfile
from pathlib import Path

import pytest

from motionveil._core.errors import OutputError
from motionveil._core.spill import Spill, spill


def test_it_comes_back_in_reverse_order() -> None:
    with spill() as stack:
        stack.push(b"one")
        stack.push(b"")
        assert stack.pop() == b""
        stack.push(b"three")
        assert [stack.pop(), stack.pop()] == [b"three", b"one"]


def test_the_same_data_never_looks_the_same_in_the_file() -> None:
    file, secret = io.BytesIO(), bytes(64)
    for stack in (Spill(file), Spill(file)):
        stack.push(secret)
        stack.pop()
        stack.push(secret)
    assert len({secret, *(file.getvalue()[start : start + 64] for start in range(0, 256, 64))}) == 5


def test_a_folder_that_cannot_be_written_gets_a_sentence(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(tempfile, "tempdir", str(tmp_path / "gone"))
    with pytest.raises(OutputError, match="set TMPDIR"), spill():
        pass
