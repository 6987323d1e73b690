"""Networks that keep their results."""

from typing import Any

import numpy as np

from motionveil._core.types import UInt8Array
from motionveil.obfuscation.networks import Networks
from motionveil.obfuscation.presets import PRESETS
from motionveil.pipeline.remembering import RememberingNetworks, ResultCache


def _frames(count: int = 3, size: tuple[int, int] = (120, 160)) -> UInt8Array:
    return np.random.default_rng(0).integers(0, 256, (count, *size, 3), np.uint8)


def test_results_are_those_of_the_networks_and_are_computed_once() -> None:
    frames, plain = _frames(), Networks(PRESETS["secure"])
    networks = RememberingNetworks(PRESETS["secure"])
    first = networks.extractor()(frames[:1])
    flow = networks.flow(frames[1], frames[0])
    np.testing.assert_array_equal(first.descriptors, plain.extractor()(frames[:1]).descriptors)
    np.testing.assert_array_equal(flow, plain.flow(frames[1], frames[0]))
    assert not np.array_equal(flow, networks.flow(frames[0], frames[1]))

    assert networks.extractor()(frames[:1].copy()) is first
    assert networks.flow(frames[1].copy(), frames[0]) is flow
    assert networks.extractor()(frames[1:2]) is not first


def test_a_closer_look_is_kept_apart() -> None:
    networks = RememberingNetworks(PRESETS["secure"])
    frames = _frames(1, (720, 1280))
    extractor: Any = networks.extractor()
    closer = extractor.in_detail(720, 1280)
    assert closer is extractor.in_detail(720, 1280)
    assert closer(frames).descriptors.shape[1] > extractor(frames).descriptors.shape[1]


def test_the_first_results_stay_until_they_are_forgotten() -> None:
    cache, computed = ResultCache(100), list[str]()

    def compute(key: str) -> UInt8Array:
        computed.append(key)
        return np.zeros(40, np.uint8)

    def recall(key: str) -> None:
        cache.get_or_compute(key, lambda: compute(key))

    for key in "abcabc":  # there is no room for c
        recall(key)
    assert computed == list("abcc")
    cache.forget()
    recall("a")
    assert computed == list("abcca")


def test_another_subject_is_looked_at_anew() -> None:
    networks, frames = RememberingNetworks(PRESETS["secure"]), _frames(1)
    first = networks.about("a").extractor()(frames)
    assert networks.about("a").extractor()(frames) is first
    assert networks.about("b").extractor()(frames) is not first


def test_alike_frames_of_other_shapes_are_told_apart() -> None:
    networks = RememberingNetworks(PRESETS["secure"])
    wide, high = (networks.extractor()(np.zeros((1, *size, 3), np.uint8)) for size in ((96, 160), (160, 96)))
    assert wide.descriptors.shape[1:3] == high.descriptors.shape[2:0:-1]
