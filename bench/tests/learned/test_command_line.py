"""Learned methods from the command line."""

import json
import re
from pathlib import Path

import numpy as np
import pytest
from tests.cli.test_commands import Run, complaint, run
from tests.conftest import clips_of, textured
from tests.pipeline.test_obfuscation import read, write

from motionveil_bench.learned import load_learned, save_learned

from .sample import small

__all__ = ["run"]
pytestmark = pytest.mark.usefixtures("one_torch_thread")


@pytest.fixture
def film(tmp_path: Path, rng: np.random.Generator) -> Path:
    picture = textured(48, 64, rng)
    return write(tmp_path / "in.mkv", np.stack([np.roll(picture, t, axis=1) for t in range(6)]), codec="ffv1")


@pytest.fixture
def checkpoint(tmp_path: Path) -> Path:
    path = tmp_path / "grl.safetensors"
    save_learned(path, small("transformation"), method="grl", size=24, fit="crop", about={"seed": 5})
    return path


def test_a_video(run: Run, film: Path, checkpoint: Path, tmp_path: Path) -> None:
    code, _, err = run("bench", "apply", checkpoint, film, "-o", tmp_path / "out")
    assert code == 0, err
    assert "hides only what its training covered" in err
    learned = load_learned(checkpoint, device="cpu")
    expected = np.concatenate([clip.frames for clip in learned.stream(clips_of(read(film)[0]))])
    assert np.abs(read(tmp_path / "out")[0].astype(int) - expected).max() <= 1
    told = json.loads((tmp_path / "out.json").read_text())["settings"]["obfuscator"]
    assert (told["method"], told["checkpoint"], told["about"]) == ("grl", learned.sha256, {"seed": 5})


def test_a_damaged_checkpoint(run: Run, film: Path, checkpoint: Path, tmp_path: Path) -> None:
    checkpoint.write_bytes(checkpoint.read_bytes()[:-10])
    assert "damaged" in complaint(run("bench", "apply", checkpoint, film, "-o", tmp_path / "out.mkv"))
    assert not (tmp_path / "out.mkv").exists()


def test_the_code_in_the_documentation_runs(film: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    film.rename("film.mp4")
    page = Path(__file__).parents[2] / "docs" / "learned.md"
    blocks = re.findall(r"^```python\n(.*?)^```", page.read_text("utf-8"), re.DOTALL | re.MULTILINE)
    assert blocks
    for block in blocks:
        exec(compile(block, page.name, "exec"), {})
    assert read(Path("learned.mp4"))[0].shape[0] == 6
