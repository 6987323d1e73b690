"""Stand-ins: hidden people are replaced by figures in front of a clean plate."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from itertools import product

import cv2
import numpy as np

from .. import ops
from .._core.types import Clip, DeviceFrames, Float32Array, Part, Silhouette, UInt8Array
from ..flow import camera_motion
from ..rendering.background import CleanPlate
from ..rendering.figures import TOPS, TROUSERS, Outfit, layers_of
from ..scene.scene import Mask, grid_of, slices
from .filler import Filler

_THING = (112, 116, 122)  # the colour of hidden objects and areas
_RIM = 2  # cells around the cover that resampling mixes with hidden pixels


@dataclass(kw_only=True, eq=False)
class StandIn(Filler):
    """Figures that people and networks recognise as people.

    They are drawn from silhouettes (`Clip.people`). Around them is the background: as it was last seen, or else
    continued from the surroundings. Text and number plates are always filled from their surroundings, and objects and
    areas have one colour. Given a scene, nothing depends on hidden pixels.

    Args:
        same_colours: All figures wear the same clothes. Otherwise, their colours are drawn by lot.
        seed: See `MotionNoise`.

    Example:
        ```
        obfuscate_video("film.mp4", "out.mp4", filler=StandIn(same_colours=True))
        ```
    """

    independent = True

    same_colours: bool = False
    seed: int | None = field(default=None, repr=False)  # the repr goes into manifests

    def stream(self, clips: Iterable[Clip]) -> Iterator[DeviceFrames]:
        """The background with figures in the hidden regions of each clip."""
        plate, outfits = CleanPlate(), self._outfits()
        for clip in clips:
            assert clip.opacity is not None
            unknown, pictures = (None,) * len(clip), []
            each = (
                clip.opacity,
                clip.what or unknown,
                clip.people or ((),) * len(clip),
                clip.flow_to_previous or unknown,
            )
            for frame, opacity, what, people, flow in zip(clip.frames, *each, strict=True):
                grid = people[0].grid if people else grid_of(*frame.shape[:2]) if what is None else what.shape
                hidden = _on_grid(ops.to_host(opacity), grid)
                image = ops.to_host(ops.resize_image(frame, grid))
                camera = None if flow is None else camera_motion(ops.to_host(flow), hidden.astype(np.float32))
                labels = hidden * np.uint8(Part.OTHER) if what is None else ops.resize_labels(what, grid)
                # Text that was missed in earlier frames would stay readable.
                picture = plate(image, hidden, camera, cut=flow is None, forget=labels == Part.SIGN)
                picture = _with_figures(picture, labels, people, outfits)
                pictures.append(ops.resize_image(picture, (frame.shape[0], frame.shape[1])))
            yield ops.stack(pictures)

    def _outfits(self) -> list[Outfit]:
        generator = np.random.default_rng(self.seed)
        tops, trousers = (generator.permutation(np.array(each, np.float32)) for each in (TOPS, TROUSERS))
        outfits = [Outfit(top, lower) for lower, top in product(trousers, tops)]
        return outfits[:1] if self.same_colours else outfits


def _on_grid(opacity: Float32Array, grid: tuple[int, int]) -> Mask:
    """The cells that hidden pixels (H, W) have any influence on."""
    touched = cv2.resize(cv2.compare(opacity, np.zeros(1), cv2.CMP_GT), grid[::-1], interpolation=cv2.INTER_AREA)
    return ops.dilate_mask(touched > 0, _RIM)


def _with_figures(
    picture: UInt8Array, labels: UInt8Array, people: Sequence[Silhouette], outfits: Sequence[Outfit]
) -> UInt8Array:
    """Draw things, and people from back to front, into a copy of a picture (h, w, 3). labels: see `Clip.what`."""
    picture = picture.copy()
    picture[ops.dilate_mask((labels == Part.OTHER) | (labels == Part.OBJECT), _RIM)] = _THING
    for person in sorted(people, key=lambda each: (each.box[3], each.shares.sum())):
        inside = picture[slices(person.box)].astype(np.float32)
        for colours, opacity in layers_of(person, outfits[(person.number - 1) % len(outfits)]):
            inside += opacity[..., None] * (colours - inside)
        picture[slices(person.box)] = ops.as_uint8(inside)
    return picture
