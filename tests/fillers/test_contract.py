"""What every filler must hold."""

from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace

import numpy as np
import pytest

from motionveil import FILLERS, Settings, Where
from motionveil._core.types import UInt8Array
from motionveil.fillers import make_filler
from motionveil.pipeline.methods import Wanted, build_obfuscator
from motionveil.rendering.compositor import Compositor

from ..analysis.world import RED, film, pixels_of, scene_of
from ..conftest import clips_of

pytestmark = pytest.mark.parametrize("name", FILLERS)


@pytest.fixture(scope="module")
def frames() -> UInt8Array:
    return film(10, (RED, lambda t: 40 + 3 * t))


def method_of(name: str, frames: UInt8Array, seed: int | None = 5) -> Compositor:
    return build_obfuscator(Wanted.of(Where()), make_filler(name, seed=seed), Settings(), scene=scene_of(frames))


def result_of(method: Compositor, frames: UInt8Array, lengths: list[int] | None = None) -> UInt8Array:
    return np.concatenate([np.asarray(clip.frames) for clip in method.stream(clips_of(frames, lengths))])


def test_clip_lengths_and_other_videos_do_not_matter(name: str, frames: UInt8Array) -> None:
    method = method_of(name, frames)
    with ThreadPoolExecutor(2) as pool:
        first, second = pool.map(lambda lengths: result_of(method, frames, lengths), ([1] * 10, [4, 1, 5]))
    assert np.array_equal(first, second)


def test_only_the_cover_changes(name: str, frames: UInt8Array) -> None:
    (made,) = method_of(name, frames).explain(clips_of(frames))
    opacity, result = np.asarray(made.original.opacity), np.asarray(made.obfuscated.frames)
    assert (opacity[pixels_of(frames, RED)] == 1).all()
    assert np.array_equal(result[opacity == 0], frames[opacity == 0])
    assert np.array_equal(result[opacity == 1], np.asarray(made.filling)[opacity == 1])


def test_independent_fillers_ignore_what_they_cover(name: str, frames: UInt8Array) -> None:
    method = method_of(name, frames)
    (made,) = method.explain(clips_of(frames))
    core = np.asarray(made.original.opacity) == 1
    other = replace(made.original, frames=np.where(core[..., None], 255 - frames, frames))
    first, second = (np.asarray(next(method.filler.stream([clip])))[core] for clip in (made.original, other))
    assert np.array_equal(first, second) == method.filler.independent


def test_noise_is_new_without_a_seed(name: str, frames: UInt8Array) -> None:
    if hasattr(make_filler(name), "seed") and name != "skeleton":
        first, second = (result_of(method_of(name, frames, None), frames) for _ in range(2))
        assert not np.array_equal(first, second)
