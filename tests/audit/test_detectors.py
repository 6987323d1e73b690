"""Detectors: what they give, and files that are none."""

from __future__ import annotations

from pathlib import Path

import numpy as np
import pytest

from motionveil._core.errors import WeightsError
from motionveil.audit.detectors import ONNXDetector, YuNet
from motionveil.networks.features import ENCODER_PATH

from ..conftest import ROOT

GOLDEN = ROOT / "tests" / "golden"
WHITE = np.full((64, 128, 3), 255, np.uint8)
SEEN = (32, 64)


def test_rows_of_boxes() -> None:
    detector = ONNXDetector(GOLDEN / "detector_rows.onnx", kind="person", size=SEEN, threshold=0.2)
    # Frames are twice as large as what the network sees.
    assert detector(WHITE).tolist() == [[16, 8, 48, 40, 1], [80, 16, 112, 48, 0.25]]
    np.testing.assert_allclose(detector(WHITE // 2), [[16, 8, 48, 40, 127 / 255]])
    assert detector(WHITE // 20).shape == (0, 5)


def test_only_some_classes() -> None:
    (found,) = ONNXDetector(GOLDEN / "detector_rows.onnx", size=SEEN, threshold=0.2, classes=[4])(WHITE)
    assert found[:4].tolist() == [80, 16, 112, 48]


def test_boxes_as_yolo_has_them() -> None:
    found = ONNXDetector(GOLDEN / "detector_yolo.onnx", size=SEEN)(WHITE)
    assert found.round(3).tolist() == np.array([[16, 8, 48, 40, 1], [80, 16, 112, 48, 0.8]], np.float32).tolist()


def test_frames_of_another_shape_are_padded() -> None:
    (found,) = ONNXDetector(GOLDEN / "detector_rows.onnx", size=SEEN)(WHITE[:, :64])
    np.testing.assert_allclose(found, [16, 8, 48, 40, (1 + 114 / 255) / 2], atol=1e-5)  # half of what it sees is grey


def test_files_that_are_no_detector(tmp_path: Path) -> None:
    text = tmp_path / "text.onnx"
    text.write_text("hello")
    with pytest.raises(WeightsError, match="does not exist"):
        ONNXDetector(tmp_path / "none.onnx")
    with pytest.raises(WeightsError, match=r"text\.onnx is not a network that can be run; .*`detectors`") as caught:
        ONNXDetector(text)
    assert "reinstall" not in str(caught.value)
    with pytest.raises(WeightsError, match="output of shape"):
        ONNXDetector(GOLDEN / "detector_none.onnx", size=SEEN)
    with pytest.raises(WeightsError, match="does not accept images"):
        ONNXDetector(ENCODER_PATH)
    with pytest.raises(WeightsError, match="is not YuNet"):
        YuNet(text)
    with pytest.raises(WeightsError, match="is not YuNet"):
        YuNet(ENCODER_PATH)
    with pytest.raises(WeightsError, match="is not YuNet"):
        YuNet(GOLDEN / "detector_rows.onnx")


def test_yunet_is_looked_for_among_the_weights(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("MOTIONVEIL_WEIGHTS", str(tmp_path))
    monkeypatch.setattr("platformdirs.user_data_dir", lambda name: str(tmp_path / name))
    with pytest.raises(WeightsError, match="motionveil weights fetch yunet"):
        YuNet()


@pytest.mark.weights
def test_yunet_finds_a_face(weights_dir: Path, capfd: pytest.CaptureFixture[str]) -> None:
    astronaut = np.asarray(pytest.importorskip("skimage.data").astronaut(), np.uint8)
    detector = YuNet(weights_dir / "yunet_n_640_640.onnx")
    ((left, top, right, bottom, score),) = detector(astronaut)
    assert len(detector(np.zeros_like(astronaut))) == 0
    assert score > 0.8
    assert 160 < left < 200
    assert 60 < top < 110
    assert 80 < right - left < 130
    assert 100 < bottom - top < 170
    assert capfd.readouterr() == ("", "")
