"""The network that finds text and number plates."""

import re
import subprocess
from fractions import Fraction
from io import BytesIO
from pathlib import Path
from shutil import which

import numpy as np
import pytest
from PIL import Image, ImageDraw, ImageFont

from motionveil import Settings, Where, Window, obfuscate_video, open_source
from motionveil._core.errors import TemplateError
from motionveil._core.types import Clip, Part, UInt8Array
from motionveil.analysis.people import PeopleFinder
from motionveil.fillers import make_filler
from motionveil.networks.features import SIGNS_PATH, SignsEncoder
from motionveil.pipeline.methods import Wanted, build_obfuscator
from motionveil.scene.scene import SIGNS
from motionveil.selective.method import saliency_maps
from motionveil.selective.templates import GROUPS, Template, built_in_library, check_fingerprints

from ..conftest import textured


@pytest.fixture(scope="module")
def encoder() -> SignsEncoder:
    return SignsEncoder()


def written(image: UInt8Array, text: str, box: tuple[int, int, int, int]) -> UInt8Array:
    """An image with black text on a white board. box: x, y, width, height."""
    x, y, width, height = box
    picture = Image.fromarray(image)
    draw = ImageDraw.Draw(picture)
    draw.rectangle((x, y, x + width, y + height), fill=(240, 240, 235))
    font = ImageFont.load_default(0.7 * height)
    draw.text((x + width / 2, y + height / 2), text, fill=(20, 20, 20), font=font, anchor="mm")
    return np.asarray(picture, np.uint8)


def test_the_file_is_small() -> None:
    assert SIGNS_PATH.stat().st_size < 5_000_000


def test_its_templates_are_built_in(encoder: SignsEncoder) -> None:
    library = built_in_library().made_with(encoder.fingerprint)
    assert tuple(template.name for template in library) == SIGNS == GROUPS["text"]
    check_fingerprints(library, encoder)


@pytest.mark.parametrize("size", [(480, 640), (97, 333), (15, 17), (1300, 1200)])
def test_grids_of_unit_descriptors_cover_the_frame(
    encoder: SignsEncoder, size: tuple[int, int], rng: np.random.Generator
) -> None:
    grid = encoder(textured(*size, rng)[None])
    _, rows, columns, _ = grid.descriptors.shape
    norms = np.linalg.norm(grid.descriptors, axis=-1)
    assert norms.max() < 1.01
    assert np.median(norms) > 0.98  # shorter only where it was interpolated
    assert grid.stride.x * columns == pytest.approx(size[1])
    assert grid.stride.y * rows == pytest.approx(size[0])


@pytest.mark.parametrize("height", [16, 40, 150])
def test_text_of_any_size_is_found_where_it_is(encoder: SignsEncoder, height: int, rng: np.random.Generator) -> None:
    plain = np.full((360, 640, 3), 110, np.uint8) + rng.integers(0, 8, (360, 640, 3), np.uint8)
    box = (60, 100, 4 * height, height)
    image = written(plain, "Hotel 24", box)
    found = saliency_maps(image, built_in_library().select("text"), encoder).max(0)
    middle = found[100 + height // 3 : 100 + 2 * height // 3, 60 + height : 60 + 3 * height]
    assert middle.mean() > 0.6
    assert found[:60].max() < 0.5
    assert found[:, 60 + 5 * height :].mean() < 0.2 if height < 100 else True
    assert saliency_maps(plain, built_in_library().select("text"), encoder).max() < 0.5


def test_the_networks_are_loaded_only_if_they_are_needed(
    rng: np.random.Generator, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(PeopleFinder, "find", None)  # nobody looks for people
    image = written(textured(240, 320, rng) // 4 + 80, "Hotel 24", (40, 60, 160, 40))
    (explained,) = build_obfuscator(Wanted.of(Where("text")), make_filler("solid"), Settings()).explain(
        [Clip(image[None], 0, (Fraction(0),))]
    )
    found = explained.original
    assert found.opacity is not None
    assert (found.opacity[0, 65:95, 60:180] == 1).mean() > 0.95
    assert found.what is not None
    assert found.what[0] is not None
    assert set(np.unique(found.what[0])) == {Part.NOTHING, Part.SIGN}


def test_nobody_else_may_have_these_names() -> None:
    vector = np.eye(3, dtype=np.float32)[0]
    for name in ("plate", "Plate", "text"):
        with pytest.raises(TemplateError, match="plate"):
            Template(name, vector, "parts-encoder:0", "")


def read(frame: UInt8Array) -> str:
    """What Tesseract reads in a frame, letters and digits alone."""
    picture = Image.fromarray(frame).resize((4 * frame.shape[1], 4 * frame.shape[0]), Image.Resampling.BICUBIC)
    file = BytesIO()
    picture.save(file, "png")
    command = ["tesseract", "stdin", "stdout", "--psm", "11"]
    said = subprocess.run(command, input=file.getvalue(), capture_output=True, check=True).stdout.decode()
    return " ".join(re.findall(r"[A-Za-z0-9]{3,}", said))


@pytest.mark.slow
@pytest.mark.data
@pytest.mark.skipif(which("tesseract") is None, reason="this needs Tesseract, the program")
def test_nothing_is_left_to_read(data_dir: Path, tmp_path: Path) -> None:
    source, target = data_dir / "clips" / "v_IceDancing_g01_c01.avi", tmp_path / "veiled.mkv"
    window = Window(start=5.5, end=7.0)
    obfuscate_video(source, target, hide="text", window=window)
    with window.open(source) as original, open_source(target) as output:
        before, after = (np.concatenate([clip.frames for clip in reader])[::12] for reader in (original, output))
    readable = " ".join(map(read, before)).upper()
    assert "OFFICE" in readable
    assert "SEVERE" in readable
    left = " ".join(map(read, after)).upper().split()
    assert not {word for word in left if len(word) >= 4 and word in readable}
