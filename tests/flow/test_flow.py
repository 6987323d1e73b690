"""Flow estimators, and the motion of a stream."""

import sys
from typing import Any

import cv2
import numpy as np
import pytest

from motionveil import imaging
from motionveil._core.errors import DependencyError, OptionError
from motionveil._core.types import Picture, UInt8Array
from motionveil.flow import FLOW_ESTIMATORS, DISFlow, FlowEstimator, RAFTFlow, with_motion
from motionveil.flow.motion import PreparedFrame

from ..conftest import ConstantFlow, clips_of, textured


@pytest.fixture(params=[pytest.param(n, marks=pytest.mark.weights if n == "raft" else ()) for n in FLOW_ESTIMATORS])
def estimator(request: pytest.FixtureRequest) -> FlowEstimator:
    """Every estimator of the table."""
    if request.param != "raft":
        return FLOW_ESTIMATORS[request.param]()
    request.getfixturevalue("one_torch_thread")
    return FLOW_ESTIMATORS["raft"](request.getfixturevalue("weights_dir") / "raft-small.pth")


@pytest.mark.parametrize("motion", [(0.0, 0.0), (3.0, 0.0), (0.0, -2.0), (1.5, 2.5), (0.3, 0.0)])
@pytest.mark.parametrize("size", [(240, 320), (480, 640), (121, 163)])
def test_constant_motion_is_found(
    estimator: FlowEstimator, motion: tuple[float, float], size: tuple[int, int], rng: np.random.Generator
) -> None:
    canvas = textured(size[0] + 40, size[1] + 40, rng)

    def shifted(x: float, y: float) -> np.ndarray[tuple[int, ...], np.dtype[np.uint8]]:
        matrix = np.array([[1, 0, x - 20], [0, 1, y - 20]], np.float32)
        return np.asarray(cv2.warpAffine(canvas, matrix, size[::-1], flags=cv2.INTER_CUBIC), np.uint8)

    flow = imaging.resize_flow(estimator(shifted(0, 0), shifted(*motion)), size)
    middle = flow[size[0] // 4 : -size[0] // 4, size[1] // 4 : -size[1] // 4].reshape(-1, 2)
    # The small RAFT falls short by up to a fifth of a pixel on such textures, in its authors' code too.
    tolerance = 0.3 if isinstance(estimator, RAFTFlow) else 0.15
    assert np.median(middle, axis=0) == pytest.approx(motion, abs=tolerance)


@pytest.mark.parametrize("size", [(1, 1), (3, 40), (17, 5), (40, 24), (64, 64)])
def test_any_size_works(estimator: FlowEstimator, size: tuple[int, int], rng: np.random.Generator) -> None:
    frame = rng.integers(0, 256, (*size, 3), np.uint8)
    flow = estimator(frame, frame)
    assert flow.ndim == 3
    assert flow.shape[2] == 2
    assert flow.dtype == np.float32
    assert np.isfinite(flow).all()


def test_frames_of_two_sizes_are_refused(estimator: FlowEstimator) -> None:
    with pytest.raises(OptionError, match="the same size"):
        estimator(np.zeros((64, 64, 3), np.uint8), np.zeros((64, 72, 3), np.uint8))


def test_raft_without_torch_says_how_to_install_it(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setitem(sys.modules, "torch", None)
    with pytest.raises(DependencyError, match=r"motionveil\[torch\]"):
        RAFTFlow("raft-small.pth")


def test_every_frame_is_prepared_once(rng: np.random.Generator) -> None:
    class Counting(DISFlow):
        prepared = 0

        def prepare(self, frame: Picture) -> PreparedFrame:
            self.prepared += 1
            return super().prepare(frame)

    picture = textured(64, 96, rng)
    frames = np.stack([np.roll(picture, 2 * t, axis=1) for t in range(7)])
    estimator = Counting()
    flows = [f for clip in with_motion(clips_of(frames, [3, 4]), estimator) for f in clip.flow_to_previous or ()]
    assert estimator.prepared == 7
    for now, before, flow in zip(frames[1:], frames, flows[1:], strict=False):
        np.testing.assert_array_equal(flow, DISFlow()(now, before))


@pytest.mark.parametrize("lengths", [[7], [1] * 7, [3, 1, 3]])
def test_motion_does_not_depend_on_clips(lengths: list[int], rng: np.random.Generator) -> None:
    picture = textured(64, 96, rng)
    frames = np.stack([np.roll(picture, 2 * t, axis=1) for t in range(7)])
    flows = [
        f for clip in with_motion(clips_of(frames, lengths), ConstantFlow(2, 0)) for f in clip.flow_to_previous or ()
    ]
    assert flows[0] is None
    assert len(flows) == 7


def flows_of(*frames: UInt8Array) -> list[float | None]:
    """The mean motion in pixels in each frame after the first."""
    (clip,) = with_motion(clips_of(np.stack(frames)), DISFlow())
    flows = (clip.flow_to_previous or ())[1:]
    return [
        None if flow is None else float(abs(imaging.resize_flow(flow, frames[0].shape[:2])).sum(2).mean())
        for flow in flows
    ]


@pytest.mark.parametrize("axes", [(0, 1, 2), (1, 0, 2)], ids=["landscape", "portrait"])
@pytest.mark.parametrize("speed", [0, 1])
def test_a_flash_with_a_rolling_shutter_is_no_cut_and_leaves_the_flow(
    axes: tuple[int, ...], speed: int, rng: np.random.Generator
) -> None:
    view = textured(96, 140, rng) // 3
    frames = np.stack([view[:, speed * t : speed * t + 128] for t in range(5)])
    frames[1, 50:] += 140
    frames[2, :50] += 140
    assert flows_of(*(each.transpose(axes) for each in frames)) == pytest.approx([speed] * 4, abs=0.6)


@pytest.mark.parametrize("inside", [np.s_[14:-14], np.s_[:, 20:-20], np.s_[16:-16, 22:-22]])
def test_shots_that_share_a_border_are_still_cut(inside: Any, rng: np.random.Generator) -> None:
    first = textured(96, 128, rng) // 2
    second = first.copy()
    second[inside] = textured(96, 128, rng)[inside] // 2 + 120
    assert flows_of(first, second) == [None]


def test_a_cut_has_no_flow_and_a_flash_has(rng: np.random.Generator) -> None:
    first, second = textured(96, 128, rng), textured(96, 128, rng)[:, ::-1] // 3
    flash = np.clip(first.astype(int) * 0.8 + 50, 0, 255).astype(np.uint8)
    frames = np.stack([first, first, flash, first, second, second])
    (clip,) = with_motion(clips_of(frames), ConstantFlow(0, 0))
    assert clip.flow_to_previous is not None
    assert [flow is None for flow in clip.flow_to_previous] == [True, False, False, False, True, False]
