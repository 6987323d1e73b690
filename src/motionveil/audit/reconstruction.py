"""Runs attacks on excerpts and compares each with its baseline on a flat colour (the floor)."""

from __future__ import annotations

import os
import tempfile
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field, replace
from fractions import Fraction
from functools import cached_property, partial
from itertools import takewhile
from math import log10
from pathlib import Path
from typing import Any, NamedTuple

import cv2
import numpy as np

from .. import ops
from .._core.errors import DependencyError, MotionveilError, OptionError
from .._core.types import Clip, Float32Array, UInt8Array, VideoInfo
from ..fillers import Filler, StandIn
from ..obfuscation.obfuscators import Selective
from ..video import VideoWriter, open_source
from . import attacks
from .attacks import GREY, Candidate, Colour, Evidence
from .footage import Excerpt, resized, shrunk_size
from .method import Remake

# Frames are downsampled to this before attacks. Faces and clothes are recognisable, and finer detail only lowers PSNR.
SHORT_SIDE = 320
_TRAINED_SIDE = 160
_WITHIN = 10  # excerpts must end within this many seconds if the method has to be rerun from the start

OnProgress = Callable[[float], None]  # called with the fraction complete


class Scene(NamedTuple):
    """An excerpt as used by an attack, with K target frames."""

    evidence: Evidence  # what the attacker has
    floor: Evidence  # baseline evidence, see `Evidence.flattened`
    original: UInt8Array  # (K, H, W, 3), for the evaluation only
    output: UInt8Array  # (K, H, W, 3)
    core: ops.Mask  # (K, H, W), where recoveries are evaluated
    indices: tuple[int, ...]  # frame numbers of the targets in the video


@dataclass(frozen=True)
class AttackerTraining:
    """Training settings for the attacker and its baseline. Reproducible if `seconds` is None."""

    steps: int = 600
    seconds: float | None = 180.0  # maximum training time
    width: int = 24  # channels of the first layer
    crop: int = 96  # side of the training crops in pixels
    batch: int = 8  # crops per step
    learning_rate: float = 2e-3  # initial value
    seed: int = 0  # for initialisation and crop order


@dataclass(frozen=True)
class Case:
    """All data for attacks and their evaluation."""

    excerpts: Sequence[Excerpt]
    targets: int = 4  # number of frames to recover per excerpt
    blank: Colour | None = GREY  # floor colour, see `blank_colour`
    remake: Remake | None = None  # the method, for attacks that run it again
    clips: Callable[[], Iterable[Clip]] | None = None  # reads the original from its start, for the same attacks
    training: Sequence[Excerpt] = ()  # of other videos, see `training_excerpts`
    attacker_training: AttackerTraining = field(default_factory=AttackerTraining)
    unknown: str = "the settings of the output are unknown, so it cannot be recreated"  # why there is no `remake`

    @cached_property
    def scenes(self) -> list[Scene]:
        """The excerpts at the size for most attacks."""
        return self.scenes_at(SHORT_SIDE)

    def scenes_at(self, short_side: int) -> list[Scene]:
        """The excerpts at this short side, with evenly spaced targets. Raises OptionError if there is no core."""
        scenes = []
        for excerpt in self.excerpts:
            small = excerpt.shrunk(short_side)
            length = len(small.original)
            number = min(self.targets, length)
            chosen = [int(index) for index in (np.arange(number) + 0.5) * length / number]
            evidence = Evidence(small.output, small.altered, chosen, blank=self.blank)
            parts = (small.original[chosen], small.output[chosen], small.core[chosen])
            scenes.append(Scene(evidence, evidence.flattened(), *parts, tuple(small.start + i for i in chosen)))
        if not any(scene.core.any() for scene in scenes):
            raise OptionError("no area is replaced completely, so there is no core to recover")
        return scenes


def _recoloured(case: Case, on_progress: OnProgress) -> list[Scene]:
    """Fit an affine colour map to the original by least squares: an upper bound for any attacker.

    On a single colour, the fit yields the mean colour of the core, which is the floor.
    """

    def fitted(evidence: Evidence, scene: Scene) -> Evidence:
        frames = evidence.frames[evidence.targets]
        if not scene.core.any():
            return evidence.with_recovery(frames)
        colours = np.concatenate([frames, np.ones_like(frames[..., :1])], axis=-1).astype(np.float64)
        fit, *_ = np.linalg.lstsq(colours[scene.core], scene.original[scene.core].astype(np.float64), rcond=1e-9)
        return evidence.with_recovery(np.clip(colours @ fit + 0.5, 0, 255).astype(np.uint8))

    return [
        scene._replace(evidence=fitted(scene.evidence, scene), floor=fitted(scene.floor, scene))
        for scene in case.scenes
    ]


def _rerun(case: Case, on_progress: OnProgress, *, encode: bool = False) -> list[Scene]:
    """Run the method on the excerpts again, with a known seed, so that all terms of the blend are known.

    Without encoding, this is the worst case. With it, only noise and opacity are known, and the evaluation includes the
    outline of people, where the original may show through.
    """
    remake, clips = case.remake, case.clips
    if remake is None or clips is None:
        raise OptionError(case.unknown)
    if encode:
        cores = [each.core if each.people is None else each.people & each.altered for each in case.excerpts]
        excerpts = [replace(each, core=core) for each, core in zip(case.excerpts, cores, strict=True)]
        case = replace(case, excerpts=excerpts)
    scenes = []
    for excerpt, scene in zip(case.excerpts, case.scenes, strict=True):
        step = excerpt.pts[1] - excerpt.pts[0] if len(excerpt.pts) > 1 else 0
        if excerpt.pts[-1] - excerpt.pts[0] + excerpt.start * step <= _WITHIN:
            scenes.append(scene)
    if not any(scene.core.any() for scene in scenes):
        raise OptionError(f"no replaced area can be judged in the first {_WITHIN} seconds")
    wanted = {index for scene in scenes for index in scene.indices}
    end = max(wanted) + 1
    frames = {}
    for index, _, _, *parts in _explained(remake(1), clips(), end):
        if index in wanted:
            frames[index] = [part.copy() for part in parts]
        on_progress(min(1.0, (index + 1) / end))
    if wanted - frames.keys():
        raise OptionError("the original ends before the output does")
    for number, scene in enumerate(scenes):
        made, filling, opacity = (np.stack(parts) for parts in zip(*(frames[i] for i in scene.indices), strict=True))
        # Noise can be subtracted at full size only. Everything else is downsampled.
        seen = encoded(made) if encode else made
        evidence = Evidence(seen, opacity > 0, list(range(len(made))), opacity, filling, case.blank)
        output = resized(made, shrunk_size(made.shape[1:3], SHORT_SIDE))
        scenes[number] = scene._replace(evidence=evidence, floor=evidence.flattened(), output=output)
    return scenes


def _explained(method: Selective, clips: Iterable[Clip], end: int) -> Iterator[tuple[Any, ...]]:
    """Run a method on the frames before `end`. Yields index, time, original, output, filling and opacity of each."""
    for each in method.explain(takewhile(lambda clip: clip.start < end, clips)):
        clip = each.original
        frames = zip(clip.pts, clip.frames, each.obfuscated.frames, each.filling, each.opacity, strict=True)
        yield from ((index, *frame) for index, frame in enumerate(frames, clip.start))


def encoded(frames: UInt8Array) -> UInt8Array:
    """Encode and decode frames (T, H, W, 3) with default settings."""
    count, height, width = frames.shape[:3]
    # Encoders require even sides.
    wide = np.pad(frames, [(0, 0), (0, height % 2), (0, width % 2), (0, 0)], mode="edge")
    info = VideoInfo(wide.shape[2], wide.shape[1], Fraction(25), count, Fraction(count, 25), "h264", "yuv420p")
    with tempfile.TemporaryDirectory() as folder:
        path = Path(folder) / "released.mp4"
        with VideoWriter(path, info) as writer:
            writer.write(Clip(wide, 0, tuple(Fraction(t, 25) for t in range(count))))
        with open_source(path) as source:
            return np.concatenate([clip.frames for clip in source])[:, :height, :width]


def _restored(case: Case, on_progress: OnProgress) -> list[Scene]:
    """Restore the targets with a small U-Net, trained on pairs of obfuscated and original frames of other videos.

    It learns the method and what people look like, but not this person. The floor is trained on the same examples in
    the same order from the same initialisation, with a single colour in altered areas.
    """
    scenes = case.scenes_at(_TRAINED_SIDE)
    if not case.training:
        reason = "no other videos were given to train on, with --train-on"
        raise OptionError(reason if case.remake else case.unknown)
    try:
        from . import network
    except ImportError as error:
        raise DependencyError("it needs torch: pip install 'motionveil[torch]'") from error
    examples, floor_examples = [], []
    for excerpt in case.training:
        if excerpt.altered[1].any():
            floor = Evidence(excerpt.output, excerpt.altered, [], blank=case.blank).flattened()
            examples.append((network.as_input(excerpt.output, excerpt.altered, 1), excerpt.original[1]))
            floor_examples.append((network.as_input(floor.frames, excerpt.altered, 1), excerpt.original[1]))
    if not examples:
        raise OptionError("nothing was replaced in the other videos, so there is nothing to learn from")
    attacker, steps = network.train(examples, case.attacker_training, lambda share: on_progress(share / 2))
    # The floor trains for exactly as many steps.
    training = replace(case.attacker_training, steps=steps, seconds=None)
    floor_attacker, _ = network.train(floor_examples, training, lambda share: on_progress(0.5 + share / 2))

    def restored(evidence: Evidence, trained: network.InversionUNet) -> Evidence:
        inputs = [network.as_input(evidence.frames, evidence.altered, target) for target in evidence.targets]
        return evidence.with_recovery(np.stack([network.restore(trained, each) for each in inputs]))

    return [
        scene._replace(evidence=restored(scene.evidence, attacker), floor=restored(scene.floor, floor_attacker))
        for scene in scenes
    ]


def training_excerpts(
    videos: Iterable[Iterable[Clip]],
    remake: Remake,
    *,
    frames: int = 90,
    every: int = 8,
    on_progress: Callable[[int], None] = lambda done: None,
) -> list[Excerpt]:
    """Create training data for the trained attacker: other videos, obfuscated by the same method with other seeds.

    Returns three consecutive frames per `every` frames. on_progress: called with the number of processed videos.
    """
    excerpts = []
    for number, clips in enumerate(videos):
        recent: list[tuple[Any, ...]] = []
        for frame in _explained(remake(1000 + number), clips, frames):
            if frame[0] % every < 3:
                recent.append(frame)
            if len(recent) == 3:
                indices, pts, original, output, _, opacity = zip(*recent, strict=True)
                alpha = np.stack(opacity)
                excerpt = Excerpt(indices[0], pts, np.stack(original), np.stack(output), alpha > 0, alpha >= 1)
                excerpts.append(excerpt.shrunk(_TRAINED_SIDE))
                recent = []
        on_progress(number + 1)
    return excerpts


Recover = Callable[[Evidence], Iterator[Candidate]]  # yields the same settings in the same order for any evidence


class Attack(NamedTuple):
    """A reconstruction attack. prepare: creates its scenes; raises a MotionveilError if something is missing."""

    summary: str  # one sentence for non-technical readers
    recover: Recover
    prepare: Callable[[Case, OnProgress], list[Scene]] = lambda case, _: case.scenes


def _keep(setting: str) -> Recover:
    """Pass the evidence through; any recovery happens in `Attack.prepare`."""
    return lambda evidence: iter([(setting, evidence.frames[evidence.targets])])


ATTACKS: Mapping[str, Attack] = {
    "none": Attack("The unmodified output, as a reference for the attacks.", _keep("as it is")),
    "recolouring": Attack(
        "Inverts colour changes, such as negatives, with the best possible fit.", _keep("affine"), _recoloured
    ),
    "known_seed": Attack(
        "With the seed of the noise, subtracts it wherever the original shows through.", attacks.subtract_noise, _rerun
    ),
    "known_noise": Attack(
        "Reads the noise where it is at full strength, and subtracts it where people are half covered.",
        attacks.subtract_noise,
        partial(_rerun, encode=True),
    ),
    "temporal_averaging": Attack(
        "Averages neighbouring frames along the motion, so that changing noise cancels out.", attacks.average
    ),
    "denoising": Attack("Applies noise filters of increasing strength to frames and to their means.", attacks.denoise),
    "deblurring": Attack("Estimates the blur and inverts it, like sharpening an out-of-focus photo.", attacks.deblur),
    "depixelation": Attack(
        "Detects the pixelation grid and interpolates between its cells, also from other frames.", attacks.depixelate
    ),
    "trained_network": Attack(
        "A neural network trained on other videos under the same method guesses the original.",
        _keep("network"),
        _restored,
    ),
}
"""Attacks by name, in order of execution. To add one, write a function and add a line here."""


def blank_colour(filler: Filler) -> Colour | None:
    """The colour of the floor for a filler: its mean colour if it is independent of the original, otherwise `GREY`.

    Noise that happens to be as bright as the original is closer to it than grey, without revealing anything. The same
    applies to stand-ins, which look like anybody in the same place. No single colour corresponds to them, so the result
    is None.
    """
    if isinstance(filler, StandIn):
        return None
    if not filler.independent:
        return GREY
    opacity = np.zeros((1, 240, 320), np.float32)
    cv2.ellipse(opacity[0], (160, 120), (53, 80), 0, 0, 360, (1.0,), -1)
    frames = np.full((1, 240, 320, 3), GREY, np.uint8)
    filling = next(iter(filler.stream([Clip(frames, 0, (Fraction(0),), flow_to_previous=(None,), opacity=opacity)])))
    red, green, blue = filling[opacity > 0].mean(0).round().astype(int).tolist()
    return red, green, blue


class RecoveredFrames(NamedTuple):
    """Recovered frames of one excerpt, see `Scene`."""

    indices: tuple[int, ...]
    original: UInt8Array
    output: UInt8Array
    recovered: UInt8Array  # outside altered areas, it shows the output
    floor_recovered: UInt8Array  # the same attack's result on the baseline
    core: ops.Mask

    @property
    def box(self) -> tuple[slice, slice]:
        """Rows and columns of a box around the core of all frames."""
        left, top, width, height = cv2.boundingRect(np.any(self.core, axis=0).astype(np.uint8))
        down, across = (height - 1) // 10 + 2, (width - 1) // 10 + 2
        return np.s_[max(0, top - down) : top + height + down, max(0, left - across) : left + width + across]


@dataclass(frozen=True)
class Recovery:
    """An attack's best reconstruction of the core, and its baseline (the floor)."""

    psnr: float = float("nan")  # in dB, over all core pixels of all excerpts
    floor_psnr: float = float("nan")
    ssim: float = float("nan")
    floor_ssim: float = float("nan")
    setting: str = ""
    floor_setting: str = ""
    moments: tuple[RecoveredFrames, ...] = ()
    not_run: str | None = None  # why the attack was skipped

    @property
    def gain(self) -> float:
        """PSNR above the floor in dB. About 0 or less if nothing was recovered."""
        return self.psnr - self.floor_psnr

    def figures(self) -> dict[str, Any]:
        """Report metrics."""
        names = ["psnr", "floor_psnr", "gain", "ssim", "floor_ssim"]
        names += ["setting", "floor_setting"] if self.not_run is None else ["not_run"]
        return {name: getattr(self, name) for name in names}


def reconstruct(
    case: Case,
    names: Sequence[str] = tuple(ATTACKS),
    on_progress: Callable[[str, float], None] = lambda name, share: None,
) -> dict[str, Recovery]:
    """Run attacks on excerpts, and measure how much of the core they recover.

    on_progress: called with the name of an attack and the fraction done, from several threads.
    """

    def run(name: str) -> Recovery:
        on_progress(name, 0.0)
        try:
            recovery = evaluate(ATTACKS[name].recover, ATTACKS[name].prepare(case, partial(on_progress, name)))
        except MotionveilError as reason:
            recovery = Recovery(not_run=str(reason))
        on_progress(name, 1.0)
        return recovery

    try:
        _ = case.scenes  # fill the cache before the threads race for it
    except OptionError as reason:
        return dict.fromkeys(names, Recovery(not_run=str(reason)))
    # Filters run concurrently, one per core; training uses all cores.
    quick = [name for name in names if name != "trained_network"]
    with ops.single_threaded(), ThreadPoolExecutor(os.cpu_count() or 1) as pool:
        found = dict(zip(quick, pool.map(run, quick), strict=True))
    return {name: found[name] if name in found else run(name) for name in names}


def evaluate(recover: Recover, scenes: Sequence[Scene]) -> Recovery:
    """Evaluate an attack and its floor, each with the best settings."""
    value, setting, frames = _best(recover, [scene.evidence for scene in scenes], scenes)
    floor, floor_setting, floor_frames = _best(recover, [scene.floor for scene in scenes], scenes)
    moments = tuple(
        RecoveredFrames(scene.indices, scene.original, scene.output, found, flat, scene.core)
        for scene, found, flat in zip(scenes, frames, floor_frames, strict=True)
    )
    similarity = ssim((each.original, each.recovered, each.core) for each in moments)
    floor_similarity = ssim((each.original, each.floor_recovered, each.core) for each in moments)
    return Recovery(value, floor, similarity, floor_similarity, setting, floor_setting, moments)


def _best(
    recover: Recover, evidences: Sequence[Evidence], scenes: Sequence[Scene]
) -> tuple[float, str, list[UInt8Array]]:
    """Find the settings that recover most over all scenes. Returns PSNR, settings and images.

    Settings are chosen against the ground truth, which favours the attacker.
    """
    best: tuple[float, str, list[UInt8Array]] | None = None
    # All excerpts advance in parallel, so that only the best frames are kept.
    for candidates in zip(*map(recover, evidences), strict=True):
        pictures = [
            resized(evidence.with_recovery(frames).frames, (scene.core.shape[1], scene.core.shape[2]))
            for (_, frames), evidence, scene in zip(candidates, evidences, scenes, strict=True)
        ]
        value = psnr((scene.original, picture, scene.core) for scene, picture in zip(scenes, pictures, strict=True))
        if best is None or value > best[0]:
            best = value, candidates[0][0], pictures
    assert best is not None
    return best


Compared = tuple[UInt8Array, UInt8Array, ops.Mask]  # images (K, H, W, 3), and where they are compared, (K, H, W)


def psnr(pictures: Iterable[Compared]) -> float:
    """Peak signal-to-noise ratio in dB over all compared pixels, at most 100; NaN if there are none."""
    errors = np.concatenate([(a[where].astype(np.float32) - b[where]).ravel() for a, b, where in pictures])
    total = float(np.sum(errors**2, dtype=np.float64))
    if not total:
        return 100.0 if errors.size else float("nan")
    return min(100.0, 10 * log10(255**2 * errors.size / total))


def ssim(pictures: Iterable[Compared]) -> float:
    """Mean structural similarity over all compared pixels; NaN if there are none.

    Wang et al., IEEE TIP 2004, with their Gaussian window (standard deviation 1.5, 11 pixels), averaged over the
    channels.
    """

    def mean(values: Float32Array) -> Float32Array:
        return np.asarray(cv2.GaussianBlur(values, (11, 11), 1.5, borderType=cv2.BORDER_REFLECT), np.float32)

    found = []
    for first, second, where in pictures:
        for x, y, mask in zip(first.astype(np.float32), second.astype(np.float32), where, strict=True):
            mean_x, mean_y = mean(x), mean(y)
            variance_x, variance_y = mean(x * x) - mean_x**2, mean(y * y) - mean_y**2
            covariance = mean(x * y) - mean_x * mean_y
            c1, c2 = (0.01 * 255) ** 2, (0.03 * 255) ** 2
            similarity = (2 * mean_x * mean_y + c1) * (2 * covariance + c2)
            similarity /= (mean_x**2 + mean_y**2 + c1) * (variance_x + variance_y + c2)
            found.append(similarity.mean(2)[mask])
    return float(np.concatenate(found).mean()) if any(map(len, found)) else float("nan")
