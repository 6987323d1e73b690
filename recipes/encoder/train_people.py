"""Train the detector of people alone: ``python -m recipes.encoder.train_people --data DIR --out DIR``.

The embedded encoder stays as it is, and runs as it does in the tool, with 8-bit integers. So a crop costs a third of
what it costs in `train`. It is slow on processors without bfloat16.
DIR/people_detector.onnx is written as it goes; ``--start`` continues from such a file.
"""

import argparse
import copy
import time
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Any

import cv2
import numpy as np
import torch
from torch import Tensor, nn

from motionveil import imaging
from motionveil.networks.boxes import box_iou
from motionveil.networks.engine import FileSource, load_network
from motionveil.networks.features import ENCODER_PATH, fitting_size
from motionveil.networks.segmenter import DETECTOR_PATH, FEATURES, SIDE, decoded

from .coco import load_coco
from .crops import Mixture
from .data import SURE, Photo, load_photos
from .network import MULTIPLE
from .people import PeopleHead, graph_of, people_loss
from .people_crops import REACH, Sampler, Target
from .train import average

BATCH = 12
_SMALLEST = 24  # height in pixels of the input below which people are not validated


class Features(torch.utils.data.IterableDataset[tuple[list[Tensor], Target]]):
    """Batches of what the embedded encoder sees in random crops, see `people.WIDTHS`, and who is where."""

    def __init__(self, data: Path, seed: int) -> None:
        self.data, self.seed = data, seed

    def __iter__(self) -> Iterator[tuple[list[Tensor], Target]]:
        cv2.setNumThreads(1)
        photos = load_photos(self.data, "train") + load_coco(self.data, "train")
        encoder, sampler = _encoder(), Sampler(photos, seed=self.seed, mixture=Mixture())
        while True:
            images, _, targets = zip(*(sampler.sample() for _ in range(BATCH)), strict=True)
            features = zip(*(encoder(np.ascontiguousarray(image[None])) for image in images), strict=True)
            target = Target(*(torch.from_numpy(np.stack(part)) for part in zip(*targets, strict=True)))
            yield [_tensor(np.concatenate(each)) for each in features], target


def _encoder() -> Any:
    return load_network(FileSource(ENCODER_PATH, FEATURES, dynamic=True), threads=1)


def _tensor(features: Any) -> Tensor:
    return torch.from_numpy(features).to(torch.bfloat16, memory_format=torch.channels_last)


def described(photos: Sequence[Photo]) -> list[tuple[list[Tensor], Any]]:
    """The features of photographs at the usual size, and their `Photo.persons` in pixels of that size."""
    encoder, found = _encoder(), []
    for photo in photos:
        size = np.array(photo.labels.shape)
        height, width = fitting_size(size[0] * SIDE / size.min(), size[1] * SIDE / size.min(), MULTIPLE)
        features = encoder(imaging.resize_image(photo.images[0], (height, width))[None])
        factors = np.array([1, *[width / size[1], height / size[0]] * 2], np.float32)
        found.append(([_tensor(each) for each in features], photo.persons * factors))
    return found


@torch.inference_mode()
def average_precision(head: PeopleHead, photos: Sequence[tuple[list[Tensor], Any]]) -> float:
    """At an intersection over union of 0.5. Crowds, uncertain and tiny people count neither way."""
    results, count = [], 0
    for features, persons in photos:
        output = head(*(each.float() for each in features))[0]
        output[0], output[1:5] = output[0].sigmoid(), REACH * nn.functional.softplus(output[1:5])
        is_judged = (persons[:, 0] >= SURE) & (persons[:, 4] - persons[:, 2] >= _SMALLEST)
        is_free, count = is_judged.copy(), count + int(is_judged.sum())
        for box in decoded(output.numpy(), 0.05)[0]:
            overlaps = box_iou(box, persons[:, 1:])
            if is_true := (overlaps * is_free).max(initial=0) >= 0.5:
                is_free[(overlaps * is_free).argmax()] = False
            if is_true or not (overlaps[~is_judged] > 0.1).any():
                results.append((box[4], is_true))
    hits = np.array([is_true for _, is_true in sorted(results, reverse=True)], bool)
    return float((hits.cumsum() / np.arange(1, len(hits) + 1))[hits].sum() / count)


def train(options: argparse.Namespace) -> None:
    torch.set_num_threads(1)  # the other core makes crops
    torch.set_flush_denormal(True)
    options.out.mkdir(parents=True, exist_ok=True)
    loader = torch.utils.data.DataLoader(
        Features(options.data, options.seed), batch_size=None, num_workers=1,
        multiprocessing_context="spawn",  # OpenVINO hangs after a fork
    )  # fmt: skip
    batches = iter(loader)
    validation = described(load_coco(options.data, "validation"))
    head = PeopleHead()
    head.load_embedded(options.start)
    channels_last: Any = {"memory_format": torch.channels_last}
    mean = copy.deepcopy(head.to(**channels_last))
    # Muon (Jordan et al., 2024) takes matrices: these share their memory with the weights of the hidden layers.
    hidden = [each for each in head.parameters() if each.ndim == 4 and len(each) >= 32]
    matrices = [nn.Parameter(_matrix(each.data)) for each in hidden]
    rest = [each for each in head.parameters() if not any(each is other for other in hidden)]
    optimisers = [
        torch.optim.Muon(matrices, weight_decay=0.03, adjust_lr_fn="match_rms_adamw"),
        torch.optim.AdamW(rest, weight_decay=0.0),
    ]
    next(batches)  # the photographs are loaded
    begin, reported, losses = time.monotonic(), -1, list[float]()
    for step, (features, target) in enumerate(batches, 1):
        done = (time.monotonic() - begin) / (60 * options.minutes)
        if int(12 * done) > reported:
            reported = int(12 * done)
            (options.out / DETECTOR_PATH.name).write_bytes(graph_of(mean).SerializeToString())
            precision = average_precision(mean, validation)
            print(f"step {step}  {done:.0%}  loss {np.mean(losses or [0]):.3f}  AP {precision:.3f}", flush=True)
            losses.clear()
        if done >= 1:
            break
        with torch.autocast("cpu", torch.bfloat16):
            output = head(*features)
        loss = torch.stack(list(people_loss(output.float(), target).values())).sum()
        head.zero_grad()
        torch.autograd.backward(loss)
        nn.utils.clip_grad_norm_(head.parameters(), 5.0)
        for matrix, weight in zip(matrices, hidden, strict=True):
            assert weight.grad is not None
            matrix.grad = _matrix(weight.grad)
        for optimiser in optimisers:
            optimiser.param_groups[0]["lr"] = options.learning_rate * min(1, step / 100, 1.3 * (1 - done))
            optimiser.step()
        average(mean, head, min(0.997, 1 - 10 / (step + 10)))
        losses.append(float(loss.detach()))


def _matrix(weight: Tensor) -> Tensor:
    """A view (outputs, inputs) of the weights of a convolution, which are stored with channels last."""
    return weight.permute(0, 2, 3, 1).view(len(weight), -1)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--data", type=Path, required=True)
    parser.add_argument("--out", type=Path, required=True)
    parser.add_argument("--start", type=Path, default=DETECTOR_PATH, help="default: the embedded detector")
    parser.add_argument("--minutes", type=float, default=45)
    parser.add_argument("--learning-rate", type=float, default=1.5e-3)
    parser.add_argument("--seed", type=int, default=0)
    train(parser.parse_args())


if __name__ == "__main__":
    main()
