"""What the network learns from: photographs with words and number plates, and with what resembles them."""

from collections.abc import Iterator
from pathlib import Path
from typing import Any, NamedTuple

import cv2
import numpy as np
import torch

from ..encoder.crops import CropMaker, Mixture
from ..encoder.data import IGNORE, Photo, UInt8Array
from .lettering import Fonts, word, written
from .photographs import MOUNTS
from .plates import PlateMaker

WORD, PLATE = 1, 2
"""Labels; 0 is neither, and of `IGNORE` nothing is learnt."""
STRIDE = 4
SIZE = 320
"""Side of a crop, in pixels."""
_LEGIBLE = 5
"""Pixels of height below which nobody can read a line."""
_FAINT = 22
"""Least difference of letters from what is behind them, in grey levels; less is not read by anybody."""
Array = np.ndarray[Any, Any]


_KEPT = 600
"""Scenes that are kept. A third of a batch is new: to draw a scene takes as long as to learn from it."""


class Patch(NamedTuple):
    """Something to be pasted. image: (h, w, 4) float32 RGB and opacity in [0, 255]. labels: (h, w) uint8. line: height
    of a line, as a part of h.
    """

    image: Array
    labels: UInt8Array
    line: float = 1.0

    def at(self, height: int, width: int) -> Patch:
        """The same at another size; of lines that are too small to be read, nothing is learnt."""
        method = cv2.INTER_AREA if height < len(self.labels) else cv2.INTER_LINEAR
        labels = np.asarray(cv2.resize(self.labels, (width, height), interpolation=cv2.INTER_NEAREST), np.uint8)
        if self.line * height < _LEGIBLE:
            labels[labels > 0] = IGNORE
        return Patch(cv2.resize(self.image, (width, height), interpolation=method), labels, self.line)


class SceneMaker(CropMaker):
    """Endless random crops of photographs with signs."""

    def __init__(self, photos: list[Photo], fonts: Fonts, *, seed: int) -> None:
        super().__init__([photo for photo in photos if photo.name not in MOUNTS], seed=seed, mixture=Mixture())
        self.fonts, self.plates = fonts, PlateMaker(fonts)
        self.vehicles = [photo for photo in photos if photo.name in MOUNTS]

    def _points_of(self, photo: Photo) -> list[Any]:
        return []  # crops are not aimed at parts of people

    def scene(self, size: int = SIZE) -> tuple[UInt8Array, UInt8Array]:
        """An image (size, size, 3), and what its cells show, (size / 4, size / 4)."""
        image, labels = self._mounted(size) if self.vehicles and self._chance(0.2) else self._view(size)
        if self._chance(0.08):
            image, labels = self._texture(size), np.zeros((size, size), np.uint8)
        canvas = image.astype(np.float32)
        for _ in range(self.generator.integers(0, 3)):
            self._paste(canvas, labels, self._clutter(), self._log_uniform(10, 0.6 * size))
        for _ in range(self.generator.integers(0, 4)):
            self._paste(canvas, labels, self._plate(), self._log_uniform(6, 75))
        for _ in range(self.generator.integers(0, 7)):
            line = self._log_uniform(6, 80 if self._chance(0.85) else 200)
            self._paste(canvas, labels, self._words(canvas, line), line)
        image = np.clip(canvas, 0, 255).astype(np.uint8)
        if self._chance(0.5):
            image = self._tint(image)
        if self._chance(0.12):
            image = self._at_night(image, labels)
        if self._chance(0.5):
            image = self._degrade(image)
        return image, cells_of(labels)

    def _view(self, size: int) -> tuple[UInt8Array, UInt8Array]:
        """A piece of a photograph, near its own resolution."""
        photo = self._photo("empty")
        height, width = photo.labels.shape
        side = int(min(height, width, size * self._log_uniform(0.7, 2.5)))
        x, y = self.generator.integers(0, width - side + 1), self.generator.integers(0, height - side + 1)
        piece, shown = (each[y : y + side, x : x + side] for each in (photo.images[0], photo.labels))
        method = cv2.INTER_AREA if side > size else cv2.INTER_LINEAR
        image = cv2.resize(piece, (size, size), interpolation=method)
        labels = cv2.resize(shown, (size, size), interpolation=cv2.INTER_NEAREST)
        if self._chance(0.3) and not labels.any():  # letters are never mirrored
            image = image[:, ::-1]
        return np.ascontiguousarray(image, np.uint8), np.ascontiguousarray(labels, np.uint8)

    def _words(self, canvas: Array, line: float) -> Patch:
        """Some lines of text: plain ones, on a board, with a shadow or an outline. line: their height in pixels."""
        g = self.generator
        size = int(np.clip(1.3 * line, 14, 96))
        for _ in range(10):
            script, path = self.fonts.draw(g)
            count = 1 if self._chance(0.6) else int(g.integers(2, 6))
            lines = [" ".join(word(g, script) for _ in range(g.integers(1, 5))) for _ in range(count)]
            if self._chance(0.05):  # one below the other
                lines = list(word(g, script))
            try:
                ink, shown = written(lines, path, size, gap=self._uniform(0.1, 0.7), align=float(g.choice([0, 0.5, 1])))
            except OSError:
                continue
            break
        colour = g.uniform(0, 255, 3) if self._chance(0.5) else np.full(3, g.choice([15.0, 240.0]))
        strength = np.arange(256) / 255 * self._uniform(0.7, 1.0)
        table = np.empty((256, 4), np.float32)  # what each amount of ink looks like
        if self._chance(0.5):
            ground = g.uniform(0, 255, 3) if self._chance(0.6) else np.full(3, g.choice([20.0, 245.0]))
            table[:, :3] = ground + strength[:, None] * (apart(colour, ground) - ground)
            table[:, 3] = 255
            image = table[ink]
        else:
            colour = apart(colour, canvas[::16, ::16].mean((0, 1)))
            table[:, :3], table[:, 3] = colour, 255 * strength
            image = table[ink]
            if self._chance(0.3):  # a shadow or an outline
                around = cv2.GaussianBlur(cv2.dilate(ink, np.ones((5, 5), np.uint8)), (0, 0), self._uniform(0.5, 3))
                share = image[..., 3:] / 255
                image[..., :3] = colour * share + (0 if colour.mean() > 128 else 255) * (1 - share)
                image[..., 3] = np.maximum(image[..., 3], around)
        return Patch(image, shown * WORD, size / len(ink))

    def _plate(self, *, bare: bool = False) -> Patch:
        """A number plate, mostly on what may be a car. bare: with nothing around it."""
        g = self.generator
        plate = self.plates(g).astype(np.float32)
        if self._chance(0.5):  # dirt, shadows, glare
            rough = cv2.resize(
                g.normal(0, 1, (int(g.integers(2, 9)), int(g.integers(2, 16)))).astype(np.float32),
                plate.shape[1::-1], interpolation=cv2.INTER_CUBIC,
            )  # fmt: skip
            plate = plate * np.clip(1 + self._uniform(0, 0.35) * rough, 0.2, 1.8)[..., None]
        plate = plate * self._log_uniform(0.45, 1.25) + self._uniform(0, 30)
        height, width = plate.shape[:2]
        above, below, side = (int(height * self._log_uniform(0.12, most)) for most in (1.6, 1.6, 2.5))
        image = np.zeros((above + height + below, width + 2 * side, 4), np.float32)
        if not bare and self._chance(0.75):
            self._draw_car(image, (side, above, width, height), plate.mean((0, 1)))
        frame = int(height * self._uniform(0.02, 0.12))
        if not bare and self._chance(0.5):
            cv2.rectangle(
                image, (side - frame, above - frame), (side + width + frame, above + height + frame),
                (*([self._uniform(10, 200)] * 3), 255.0), -1,
            )  # fmt: skip
        image[above : above + height, side : side + width] = np.dstack([plate, np.full((height, width), 255)])
        labels = np.zeros(image.shape[:2], np.uint8)
        margin = round(0.08 * height)
        labels[above - margin : above + height + margin, side - margin : side + width + margin] = PLATE
        return Patch(image, labels, height / len(image))

    def _draw_car(self, image: Array, plate: tuple[int, int, int, int], colour: Array) -> None:
        """Paint, edges of bumpers, a recess and lamps around a plate (x, y, width, height) of this colour."""
        x, y, width, height = plate
        rows, columns = image.shape[:2]
        paint = self.generator.uniform(10, 240, 3) if self._chance(0.4) else np.full(3, self._log_uniform(12, 245))
        if self._chance(0.3):  # hard to tell from the plate
            paint = np.clip(colour + self.generator.normal(0, 12, 3), 8, 250)
        light = np.interp(np.arange(rows), np.linspace(0, rows, 5), self.generator.uniform(0.5, 1.25, 5))
        image[..., :3] = paint * light[:, None, None]
        image[..., 3] = 255
        for _ in range(self.generator.integers(0, 6)):  # edges
            edge, tall = int(self.generator.integers(rows)), int(self._log_uniform(1, 14))
            image[edge : edge + tall, :, :3] *= self._uniform(0.2, 1.5)
        if self._chance(0.4):  # a grille
            period = int(self._log_uniform(5, 30))
            part = slice(0, y - 4) if self._chance(0.5) else slice(y + height + 4, rows)
            image[part][::period][:, :, :3] *= 0.3
        if self._chance(0.5):
            reach = int(height * self._uniform(0.05, 0.5))
            shade = self._uniform(0.2, 1.1)
            image[max(0, y - reach) : y + height + reach, max(0, x - reach) : x + width + reach, :3] *= shade
        if self._chance(0.5):
            lamp = self.generator.choice(np.array([[190, 20, 25], [235, 235, 225], [230, 120, 20]], np.float32))
            axes = (max(2, int(x * self._uniform(0.2, 0.6))), max(2, int(rows * self._uniform(0.08, 0.3))))
            at = int(self.generator.integers(rows))
            for middle in (x // 3, columns - x // 3):
                cv2.ellipse(image, (middle, at), axes, 0, 0, 360, np.append(lamp, 255.0).tolist(), -1)
        np.clip(image, 0, 255, out=image)
        if self._chance(0.5):
            fade = max(3, min(x, y) // 2 * 2 - 1)
            inside = np.zeros((rows, columns), np.float32)
            inside[fade // 2 : rows - fade // 2, fade // 2 : columns - fade // 2] = 255
            image[..., 3] = cv2.blur(inside, (fade, fade))

    def _clutter(self) -> Patch:
        """What must not be taken for text: bricks, fences, rows of windows, stripes, dots, empty boards."""
        g = self.generator
        height, width = 96, int(96 * self._log_uniform(0.5, 4))
        image = np.empty((height, width, 4), np.float32)
        ground, ink = g.uniform(0, 255, 3), g.uniform(0, 255, 3)
        image[..., :3], image[..., 3] = ground, 255
        kind = int(g.integers(6))
        tall, wide = int(self._log_uniform(6, 40)), int(self._log_uniform(5, 60))
        gap = int(self._log_uniform(1, 0.8 * min(tall, wide)))
        if kind <= 1:  # bricks, windows
            for row, y in enumerate(range(0, height, tall + gap)):
                start = -(wide // 2) * (row % 2) if kind == 0 else 0
                for x in range(start, width, wide + gap):
                    colour = np.clip(ink + g.normal(0, 12), 0, 255).tolist()
                    cv2.rectangle(image, (x, y), (x + wide, y + tall), (*colour, 255.0), -1)
        elif kind == 2:  # a fence
            image[..., 3] = 0
            for x in range(0, width, wide + gap):
                image[:, x : x + gap] = (*ink, 255)
        elif kind == 3:  # stripes
            image[:: max(2, gap)][:, :, :3] = ink
        elif kind == 4:
            for y in range(tall, height, tall + gap):
                for x in range(wide, width, wide + gap):
                    cv2.circle(image, (x, y), max(1, min(tall, wide) // 3), (*ink.tolist(), 255.0), -1)
        return Patch(image, np.zeros((height, width), np.uint8))

    def _paste(self, canvas: Array, labels: UInt8Array, patch: Patch, line: float) -> None:
        """Put a patch where nothing else is, seen from anywhere. line: height of a line in pixels of the canvas."""
        size = canvas.shape[0]
        rows, columns = patch.labels.shape
        scale = line / (patch.line * rows)
        scale = min(scale, 1.1 * size / columns, 1.1 * size / rows)
        height, width = max(3, round(rows * scale)), max(3, round(columns * scale))
        small = patch.at(height, width)
        angle = np.deg2rad(self.generator.normal(0, 7) if self._chance(0.93) else self._uniform(-90, 90))
        turn = np.array([[np.cos(angle), np.sin(angle)], [-np.sin(angle), np.cos(angle)]])
        quad = (corners_of(small) - [width / 2, height / 2]) @ turn
        quad[:, 0] *= self._uniform(0.6, 1.0)
        quad += self.generator.normal(0, 0.05, (4, 2)) * [width * 0.5, height]
        for _ in range(6):
            if self._draw(canvas, labels, small, quad + self.generator.uniform(0.02 * size, 0.98 * size, 2)):
                return

    def _mounted(self, size: int) -> tuple[UInt8Array, UInt8Array]:
        """A piece of a photograph of vehicles, with new plates where theirs are."""
        photo = self.vehicles[self.generator.integers(len(self.vehicles))]
        places = np.array(MOUNTS[photo.name], np.float32)
        aim = places[self.generator.integers(len(places))]
        tall = float(np.linalg.norm(aim[3] - aim[0]))
        height, width = photo.labels.shape
        scale = max(self._log_uniform(7, 60) / tall, 0.6 * size / max(height, width))
        shift = self.generator.uniform(0.1, 0.9, 2) * size - scale * aim.mean(0)
        free = size - scale * np.array([width, height])  # as much of the photograph as there is
        shift = np.clip(shift, np.minimum(free, 0), np.maximum(free, 0))
        matrix = np.column_stack([np.eye(2) * scale, shift])
        level = int(np.clip(np.floor(np.log2(1 / scale)), 0, len(photo.images) - 1))
        inner = np.column_stack([np.eye(2) * scale * 2**level, shift + scale * (2**level - 1) / 2])
        image = cv2.warpAffine(
            photo.images[level], inner, (size, size), flags=cv2.INTER_LINEAR, borderMode=cv2.BORDER_REFLECT
        )
        shown = cv2.warpAffine(photo.labels, matrix, (size, size), flags=cv2.INTER_NEAREST, borderValue=IGNORE)
        labels = np.asarray(shown, np.uint8)
        canvas = image.astype(np.float32)
        for place in places:
            patch = self._plate(bare=True)
            rows, columns = np.nonzero(patch.image[..., 3])
            plate = np.array([[columns.min(), rows.min()], [columns.max(), rows.max()]], np.float32)
            (x0, y0), (x1, y1) = plate
            known = np.array([[x0, y0], [x1, y0], [x1, y1], [x0, y1]], np.float32)
            outwards = cv2.getPerspectiveTransform(known, (place * scale + shift).astype(np.float32))
            quad = cv2.perspectiveTransform(corners_of(patch)[None], outwards)[0]
            reach = np.linalg.norm(quad[1] - quad[0]), np.linalg.norm(quad[3] - quad[0])
            small = patch.at(max(3, round(float(reach[1]))), max(3, round(float(reach[0]))))
            self._draw(canvas, labels, small, quad, anywhere=True)
        return np.clip(canvas, 0, 255).astype(np.uint8), labels

    def _draw(self, canvas: Array, labels: UInt8Array, patch: Patch, quad: Array, *, anywhere: bool = False) -> bool:
        """Draw a patch into these corners (4, 2), unless it would cover another sign. Returns whether it did."""
        size = canvas.shape[0]
        x0, y0 = np.clip(np.floor(quad.min(0)), 0, size).astype(int)
        x1, y1 = np.clip(np.ceil(quad.max(0)) + 1, 0, size).astype(int)
        if x1 - x0 < 2 or y1 - y0 < 2:
            return False
        place = np.s_[y0:y1, x0:x1]
        matrix = cv2.getPerspectiveTransform(corners_of(patch), (quad - [x0, y0]).astype(np.float32))
        placed = cv2.warpPerspective(patch.labels, matrix, (x1 - x0, y1 - y0), flags=cv2.INTER_NEAREST)
        pasted = cv2.warpPerspective(patch.image, matrix, (x1 - x0, y1 - y0), flags=cv2.INTER_LINEAR)
        if not anywhere and labels[place][(placed > 0) | (pasted[..., 3] > 8)].any():
            return False
        before, share = canvas[place], pasted[..., 3:] / 255
        after = before * (1 - share) + pasted[..., :3] * share
        drawn = (pasted[..., 3] > 100) & (placed > 0)
        if drawn.any() and abs(after - before).mean(2)[drawn].mean() < _FAINT:
            placed[placed > 0] = IGNORE
        canvas[place] = after
        labels[place][placed > 0] = placed[placed > 0]
        return True

    def _at_night(self, image: UInt8Array, labels: UInt8Array) -> UInt8Array:
        """Dark, noisy, and plates that shine in headlamps."""
        gain: Array = np.full(labels.shape, self._log_uniform(0.15, 0.5), np.float32)
        if self._chance(0.6):
            gain[labels == PLATE] = self._uniform(0.4, 1.3)
            gain = cv2.GaussianBlur(gain, (0, 0), self._uniform(0.5, 2.5))
        noise = self.generator.standard_normal(image.shape, np.float32) * self._log_uniform(1, 6)
        return np.clip(image * gain[..., None] + noise, 0, 255).astype(np.uint8)


def corners_of(patch: Patch) -> Array:
    """The corners (x, y) of a patch, from the top left one clockwise, (4, 2)."""
    height, width = patch.labels.shape
    return np.array([[0, 0], [width, 0], [width, height], [0, height]], np.float32)


def apart(ink: Array, ground: Array) -> Array:
    """Ink that can be told from its ground."""
    if abs(float(ink.mean()) - float(ground.mean())) >= 45:
        return ink
    return np.clip(ink + (110 if ground.mean() < 128 else -110), 0, 255)


def cells_of(labels: UInt8Array) -> UInt8Array:
    """What each cell of 4 x 4 pixels shows: a sign if it covers a third of it."""
    size = (labels.shape[1] // STRIDE, labels.shape[0] // STRIDE)
    found = np.zeros(size[::-1], np.uint8)
    for label in (IGNORE, WORD, PLATE):
        share = cv2.resize((labels == label).astype(np.float32), size, interpolation=cv2.INTER_AREA)
        found[share >= 0.33] = label
    return found


class Stream(torch.utils.data.IterableDataset[Any]):
    """Batches of images (n, size, size, 3) and labels (n, size / 4, size / 4)."""

    def __init__(self, photos: list[Photo], fonts: Path, *, batch: int, seed: int) -> None:
        self.photos, self.fonts, self.batch, self.seed = photos, fonts, batch, seed

    def __iter__(self) -> Iterator[tuple[UInt8Array, UInt8Array]]:
        cv2.setNumThreads(1)
        maker = SceneMaker(self.photos, Fonts(self.fonts), seed=self.seed)
        known = [maker.scene() for _ in range(self.batch)]
        while True:
            known = (known + [maker.scene() for _ in range(self.batch // 3)])[-_KEPT:]
            drawn = [known[number] for number in maker.generator.integers(0, len(known), self.batch)]
            yield np.stack([image for image, _ in drawn]), np.stack([labels for _, labels in drawn])
