"""Whether results are true to their originals: ``python -m scripts.fidelity --data DIR -o DIR [CLIP …]``.

DIR/judge/fidelity has, for five frames of each clip in its clips.txt, a mask of each person (0 nobody, 255 doubtful),
and the boxes of people and objects. Each clip is analysed, and rendered with default settings.

* People exposed: less than 90 % of their mask is covered.
* Scene changed: pixels that differ by more than 20 levels, and lie more than 3 % of the short side away from people.
* Flicker: pixels that jump from one frame to the next, although optical flow explains the original there.
* With ``--detector``: people and objects that DETR finds again in the result, and people that it finds there alone.
* With ``--fingers PYTHON``, on the clips of DIR/clips/asl instead: finger joints that MediaPipe Hands finds again in
  the result, within a fifth of the hand's size of where it finds them in the original. PYTHON is the interpreter of
  an environment with Python 3.12 and ``mediapipe==0.10.21``.

``--degrade`` first makes the clips dim; dim with a lamp in view; grey and flat; noisy; foggy; veiled by the glare of
the sun; lit by a spotlight, by sodium lamps or by blue stage light; green as through night vision; or it draws a net or
bars over them. Use an output folder for each. Scenes and results that are in it already are used again.
"""

import argparse
import json
import subprocess
import zlib
from collections import Counter
from collections.abc import Callable, Collection, Iterator
from fractions import Fraction
from itertools import pairwise
from pathlib import Path
from typing import Any, NamedTuple

import av
import cv2
import numpy as np

import motionveil
from motionveil._core.types import UInt8Array
from motionveil.fillers.baselines import SolidColour
from motionveil.imaging import differs, dilate, resize_image
from motionveil.networks.boxes import box_iou
from motionveil.pipeline.methods import Wanted, build_obfuscator
from motionveil.scene.motion import warped

NEAR, VISIBLE, SURE, DOUBTFUL = 0.03, 20, 0.85, 0.4
WORN = ("backpack", "handbag", "tie")  # these identify people, and should go
Boxes = list[dict[str, Any]]  # label, score and box of each
Video = Iterator[UInt8Array]
# From a frame (H, W, 3) RGB, its luma (H, W, 1) and noise (H, W, 1) of unit variance.
DEGRADATIONS: dict[str, Callable[[np.ndarray, np.ndarray, np.ndarray], np.ndarray]] = {
    "dim": lambda frame, grey, noise: 0.22 * frame + noise,
    "lamp": lambda frame, grey, noise: cv2.circle(
        0.22 * frame + noise, (0, 0), min(grey.shape[:2]) // 4, [250] * 3, -1
    ),
    "grey": lambda frame, grey, noise: 0.45 * grey + 70 + 3 * noise,
    "noisy": lambda frame, grey, noise: 0.6 * frame + 10 * grain(noise),
    "fog": lambda frame, grey, noise: 0.3 * frame + 150 + noise,
    "glare": lambda frame, grey, noise: frame + 0.85 * beam(grey, 0.6, 0.2) * (np.r_[255, 245, 220] - frame) + noise,
    "spotlight": lambda frame, grey, noise: frame * beam(grey, 0.5, 0.5) ** 2 + noise,
    "sodium": lambda frame, grey, noise: grey * (1.0, 0.6, 0.12) + noise,
    "blue": lambda frame, grey, noise: frame * (0.18, 0.25, 1.0) + noise,
    "green": lambda frame, grey, noise: (grey + 3 * noise) * (0.25, 1.0, 0.25),
    "net": lambda frame, grey, noise: np.where(lines(grey, 20, 0.1, 1) | lines(grey, 20, 0.1, -1), 170, frame),
    "bars": lambda frame, grey, noise: np.where(lines(grey, 9, 0.18, 0), (215, 210, 200), frame),
}


def grain(noise: np.ndarray) -> np.ndarray:
    """From white noise (H, W, 1), coloured noise (H, W, 3) of unit variance, as coarse as after demosaicing."""
    coarse = cv2.GaussianBlur(np.dstack([noise, noise[::-1], noise[:, ::-1]]), (0, 0), 0.8)
    return np.asarray(coarse / coarse.std())


def beam(image: np.ndarray, x: float, y: float) -> np.ndarray:
    """From 0 to 1, the light (H, W, 1) around a point, which is relative to the width and the height."""
    (rows, columns), size = np.ogrid[: image.shape[0], : image.shape[1]], 0.4 * max(image.shape[:2])
    distances = np.hypot(columns - x * image.shape[1], rows - y * image.shape[0]).astype(np.float32)
    return np.asarray(np.exp(-((distances / size) ** 2)))[..., None]


def lines(image: np.ndarray, count: int, width: float, slant: int) -> np.ndarray:
    """The mask (H, W, 1) of parallel lines, `count` of them along the short side. width: relative to their distance."""
    rows, columns = np.ogrid[: image.shape[0], : image.shape[1]]
    return np.asarray((columns + slant * rows) * count / min(image.shape[:2]) % 1 < width)[..., None]


class Reference(NamedTuple):
    """What is in a frame. labels: (H, W)."""

    labels: UInt8Array
    boxes: Boxes

    def people(self) -> Iterator[np.ndarray]:
        """The masks of those who are large enough to be judged, without their outermost pixels."""
        for number in set(np.unique(self.labels).tolist()) - {0, 255}:
            person = cv2.erode((self.labels == number).astype(np.uint8), np.ones((3, 3), np.uint8)) > 0
            if person.sum() >= 50:
                yield person

    def scene(self) -> np.ndarray:
        """The mask of what is away from people."""
        near = (self.labels > 0).astype(np.uint8)
        for each in self.boxes:
            if each["label"] == "person" and each["score"] < SURE:
                left, top, right, bottom = map(int, each["box"])
                cv2.rectangle(near, (left, top), (right, bottom), 1, -1)
        return np.asarray(cv2.distanceTransform(1 - near, cv2.DIST_L2, 3) > NEAR * min(self.labels.shape))


def clips_in(data: Path, names: Collection[str] = ()) -> list[Path]:
    """The labelled clips; only those with these stems, if any are given."""
    clips = [data / line for line in (data / "judge" / "fidelity" / "clips.txt").read_text("utf-8").split()]
    return [clip for clip in clips if not names or clip.stem in names]


def references_of(data: Path, clip: Path) -> dict[int, Reference]:
    """The labels of a clip, by frame."""
    folder = data / "judge" / "fidelity" / clip.stem
    boxes = json.loads((folder / "boxes.json").read_text("utf-8"))
    labels = {index: np.asarray(cv2.imread(str(folder / f"{index}.png"), 0), np.uint8) for index in boxes}
    return {int(index): Reference(labels[index], boxes[index]) for index in boxes}


def frames_at(video: Path, indices: Collection[int]) -> dict[int, UInt8Array]:
    """Frames (H, W, 3) RGB by their numbers, from a reader that is not motionveil's."""
    capture, frames = cv2.VideoCapture(str(video)), {}
    for index in range(max(indices) + 1):
        if capture.grab() and index in indices:
            frames[index] = np.ascontiguousarray(capture.retrieve()[1][..., ::-1], np.uint8)
    return frames


def flicker_of(original: Video, result: Video) -> float:
    """The mean share of a frame that jumps by more than 24 levels in a result, and by 12 at most in its original."""
    estimator, shares = cv2.DISOpticalFlow.create(cv2.DISOPTICAL_FLOW_PRESET_FAST), []
    estimator.setFinestScale(1)
    for before, now in pairwise(zip(original, result, strict=False)):
        one, two = (cv2.cvtColor(each[0], cv2.COLOR_BGR2GRAY) for each in (now, before))
        flow = np.asarray(estimator.calc(one, two, np.empty(0)), np.float32)
        true, shown = (
            [differs(new, warped(old, flow), level), differs(new, old, level)]
            for new, old, level in zip(now, before, (12, 24), strict=True)
        )
        is_cut = (jumps := np.all(true, 0)).mean() > 0.15
        shares.append(0.0 if is_cut else (np.all(shown, 0) & ~dilate(jumps, 1.5)).mean())
    return float(np.mean(shares))


def small_frames(video: Path) -> Video:
    """The frames (h, w, 3) BGR of a video, with a short side of 180 pixels."""
    capture = cv2.VideoCapture(str(video))
    while (frame := capture.read()[1]) is not None:
        scale = 180 / min(frame.shape[:2])
        yield resize_image(np.asarray(frame, np.uint8), (round(scale * len(frame)), round(scale * frame.shape[1])))


def degraded_frame(frame: UInt8Array, kind: str, random: np.random.Generator) -> UInt8Array:
    """A frame (H, W, 3) RGB as a poor camera would have taken it. kind: see `DEGRADATIONS`."""
    noise, grey = random.standard_normal(frame.shape[:2], np.float32), cv2.cvtColor(frame, cv2.COLOR_RGB2GRAY)
    pixels = np.broadcast_to(DEGRADATIONS[kind](frame, grey[..., None], noise[..., None]), frame.shape)
    return np.asarray(np.rint(pixels.clip(0, 255)), np.uint8)


def degraded(clip: Path, kind: str, folder: Path) -> Path:
    """A copy of a clip in a folder, see `degraded_frame`."""
    if (copy := folder / f"{clip.stem}.mp4").exists():
        return copy
    folder.mkdir(parents=True, exist_ok=True)
    capture, random = cv2.VideoCapture(str(clip)), np.random.default_rng(0)
    rate = Fraction(capture.get(cv2.CAP_PROP_FPS)).limit_denominator(1001)
    with av.open(copy.with_suffix(".part"), "w", format="mp4") as output:
        stream = output.add_stream("h264", rate, {"crf": "21", "preset": "veryfast"})
        stream.cctx.height, stream.cctx.width = frames_at(clip, [0])[0].shape[:2]
        while (frame := capture.read()[1]) is not None:
            pixels = degraded_frame(np.ascontiguousarray(frame[..., ::-1], np.uint8), kind, random)
            output.mux(stream.encode(av.VideoFrame.from_ndarray(np.ascontiguousarray(pixels[..., ::-1]), "bgr24")))
        output.mux(stream.encode())
    return copy.with_suffix(".part").rename(copy)


def load_detector(name: str) -> Callable[[UInt8Array], Boxes]:
    """DETR at a short side of 480 pixels, as for the references."""
    import torch

    from motionveil.networks.hub_detector import FILES, folder_of
    from motionveil.networks.object_detector import load_model

    model = load_model(folder_of(name, "detector", FILES)).eval()

    def detect(frame: UInt8Array) -> Boxes:
        height, width = frame.shape[:2]
        scale = min(480 / min(height, width), 860 / max(height, width))
        pixels = torch.tensor((frame / 255 - (0.485, 0.456, 0.406)) / (0.229, 0.224, 0.225)).float().permute(2, 0, 1)
        size = round(height * scale), round(width * scale)
        with torch.inference_mode():
            output = model(torch.nn.functional.interpolate(pixels[None], size, mode="bilinear", antialias=True))
        scores, labels = output.logits[0].softmax(-1)[:, :-1].max(-1)
        centres, sides = output.pred_boxes[0].split(2, -1)
        boxes = torch.cat([centres - sides / 2, centres + sides / 2], -1) * torch.tensor([width, height] * 2)
        found = zip(scores.tolist(), labels.tolist(), boxes.tolist(), strict=True)
        return [{"label": model.config.id2label[n], "score": s, "box": box} for s, n, box in found if s > DOUBTFUL]

    return detect


def count(counts: Counter[str], name: str, value: Any) -> None:
    counts.update({name: value, f"of {name}": 1})


def judge_boxes(counts: Counter[str], expected: Boxes, found: Boxes) -> None:
    def is_among(each: dict[str, Any], others: Boxes) -> bool:
        boxes = np.array([other["box"] for other in others if other["label"] == each["label"]], np.float32)
        return bool(box_iou(np.array(each["box"], np.float32), boxes.reshape(-1, 4)).max(initial=0) > 0.5)

    for each in expected:
        if each["score"] >= SURE and each["label"] not in WORN:
            count(counts, f"{'people' if each['label'] == 'person' else 'objects'} found again", is_among(each, found))
    for each in found:
        if each["label"] == "person" and each["score"] >= SURE:
            count(counts, "people invented", not is_among(each, expected))


def cover_at(index: int, scene: motionveil.Scene, hide: str) -> np.ndarray:
    """The mask (H, W) of what is covered in the frame of this number."""
    time = next(each.times[index - each.index - 1] for each in scene.keyframes() if each.index >= index)
    frame = np.zeros((1, scene.description.height, scene.description.width, 3), np.uint8)
    method = build_obfuscator(Wanted.of(motionveil.Where(hide)), SolidColour(), motionveil.Settings(), scene=scene)
    return np.asarray(next(method.region.stream([motionveil.Clip(frame, index, (Fraction(time),))]))[0]) > 0


def seed_of(clip: Path) -> int:
    """Colours move the detector's results as much as most changes do, so each clip always gets the same ones."""
    return zlib.crc32(clip.stem.encode())


def judge_clip(clip: Path, options: argparse.Namespace, networks: motionveil.Networks, detect: Any) -> Counter[str]:
    references, counts = references_of(options.data, clip), Counter[str]()
    file, result = options.output / f"{clip.stem}.scene", options.output / "default" / f"{clip.stem}.mp4"
    with motionveil.Scene.open(file) if file.exists() else motionveil.analyse(clip, file, networks=networks) as scene:
        for index, reference in references.items():
            is_covered = cover_at(index, scene, "person")
            for person in reference.people():
                count(counts, "people exposed", int(is_covered[person].mean() < 0.9))
        if options.cover_only:
            return counts
        if not result.exists():
            motionveil.obfuscate_video(clip, result, scene=scene, seed=seed_of(clip))
    count(counts, "flicker", flicker_of(small_frames(clip), small_frames(result)))
    originals, results = frames_at(clip, references), frames_at(result, references)
    for index, reference in references.items():
        changed = cv2.absdiff(cv2.blur(originals[index], (3, 3)), cv2.blur(results[index], (3, 3))).max(2) > VISIBLE
        if (background := reference.scene()).mean() > 0.05:
            count(counts, "scene changed", changed[background].mean())
        if detect:
            judge_boxes(counts, reference.boxes, detect(results[index]))
    return counts


def judge_fingers(clip: Path, options: argparse.Namespace, networks: motionveil.Networks) -> Counter[str]:
    def hands_in(video: Path) -> Iterator[np.ndarray]:
        output = subprocess.check_output([options.fingers, Path(__file__).with_name("hand_joints.py"), video])
        return (np.reshape(points, (-1, 21, 2)) for points in json.loads(output))

    result, counts = options.output / "default" / f"{clip.stem}.mp4", Counter[str]()
    if not result.exists():
        motionveil.obfuscate_video(clip, result, networks=networks, seed=seed_of(clip))
    for expected, found in zip(hands_in(clip), hands_in(result), strict=True):
        for hand in expected:
            is_near = np.linalg.norm(found - hand, axis=2) <= 0.2 * np.ptp(hand, axis=0).max()
            count(counts, "finger joints found again", is_near.mean(1).max(initial=0))
    return counts


def line(name: str, counts: Counter[str]) -> str:
    names = [key[3:] for key in sorted(counts) if key.startswith("of ")]
    shares = (f"{key} {100 * counts[key] / counts['of ' + key]:.2f} % of {counts['of ' + key]}" for key in names)
    return f"{name[:21]:22}{'; '.join(shares)}"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("clips", nargs="*", help="names without their extensions; default: all")
    parser.add_argument("--data", type=Path, required=True)
    parser.add_argument("-o", "--output", type=Path, required=True)
    parser.add_argument("--detector", nargs="?", const="facebook/detr-resnet-50")
    parser.add_argument("--cover-only", action="store_true", help="do not render; count the exposed people only")
    parser.add_argument("--fingers", metavar="PYTHON")
    parser.add_argument("--degrade", choices=DEGRADATIONS)
    options, networks, total = parser.parse_args(), motionveil.Networks(), Counter[str]()
    detect = options.detector and load_detector(options.detector)
    signs = sorted((options.data / "clips" / "asl").glob("*.mkv"))
    for original in signs if options.fingers else clips_in(options.data, options.clips):
        clip = degraded(original, options.degrade, options.output / options.degrade) if options.degrade else original
        counts = (
            judge_fingers(clip, options, networks) if options.fingers else judge_clip(clip, options, networks, detect)
        )
        print(line(clip.stem, counts), flush=True)
        total.update(counts)
    print(line("all", total))


if __name__ == "__main__":
    main()
