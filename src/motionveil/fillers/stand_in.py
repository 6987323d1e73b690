"""Stand-ins: hidden people are replaced by figures in front of a clean plate."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field
from itertools import product

import cv2
import numpy as np

from .. import ops
from .._core.types import Clip, DeviceFrames, Float32Array, Part, Silhouette, UInt8Array
from ..rendering.background import CleanPlate, canvas_of
from ..rendering.cloth import Cloth, draw_texture
from ..rendering.figures import TOPS, TROUSERS, Outfit, layers_of
from ..rendering.layers import lay
from ..rendering.skeleton import draw_skeleton
from ..scene.keypoints import Head
from ..scene.scene import Mask, grid_of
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
        expressions: Eyes and mouth open and close. A mouth can tell words.
        seed: See `MotionNoise`.

    Example:
        ```
        obfuscate_video("film.mp4", "out.mp4", filler=StandIn(same_colours=True))
        ```
    """

    independent = True

    same_colours: bool = False
    expressions: bool = True
    seed: int | None = field(default=None, repr=False)  # the repr goes into manifests

    def stream(self, clips: Iterable[Clip]) -> Iterator[DeviceFrames]:
        """The background with figures in the hidden regions of each clip."""
        plate, outfits, clothes = CleanPlate(), self._outfits(), dict[int, Cloth]()
        texture = draw_texture(np.random.default_rng(self.seed))
        for clip in clips:
            assert clip.opacity is not None
            unknown, pictures = (None,) * len(clip), []
            each = (clip.opacity, clip.what, clip.people, clip.flow_to_previous, clip.plates)
            for frame, opacity, what, found, flow, future in zip(
                clip.frames, *(unknown if x is None or not len(x) else x for x in each), strict=True
            ):
                people = sorted(found or (), key=lambda each: (each.box[3], each.shares.sum()))
                grid = people[0].grid if people else grid_of(*frame.shape[:2]) if what is None else what.shape
                hidden = _on_grid(ops.to_host(opacity), grid)
                labels = hidden * np.uint8(Part.OTHER) if what is None else ops.resize_labels(what, grid)
                # Text that was missed in earlier frames would stay readable.
                picture = plate(canvas_of(frame), hidden, flow, future, labels == Part.SIGN)
                if (things := (labels == Part.OTHER) | (labels == Part.OBJECT)).any():
                    picture[ops.resize_labels(ops.dilate_mask(things, _RIM).view(np.uint8), picture.shape[:2]) > 0] = (
                        _THING
                    )
                clothes = {each.number: clothes.get(each.number) or Cloth(texture, each) for each in people}
                for person in people:
                    clothes[person.number].advance(person, flow)
                    self._draw(picture, person, outfits[(person.number - 1) % len(outfits)], clothes[person.number])
                pictures.append(ops.resize_image(picture, (frame.shape[0], frame.shape[1])))
            yield ops.stack(pictures)

    def _draw(self, picture: UInt8Array, person: Silhouette, outfit: Outfit, cloth: Cloth) -> None:
        if person.head is not None and not self.expressions:
            person = person._replace(head=np.array(Head(*person.head[:-2]), np.float32))
        scale = len(picture) / person.grid[0]
        for layer in layers_of(person, outfit, cloth, scale):
            lay(picture, scale, layer)

    def _outfits(self) -> list[Outfit]:
        generator = np.random.default_rng(self.seed)
        tops, trousers = (generator.permutation(np.array(each, np.float32)) for each in (TOPS, TROUSERS))
        outfits = [Outfit(top, lower) for lower, top in product(trousers, tops)]
        return outfits[:1] if self.same_colours else outfits


class Skeleton(StandIn):
    """Thin lines through joints and fingers in place of figures. They hide build as well."""

    def _draw(self, picture: UInt8Array, person: Silhouette, outfit: Outfit, cloth: Cloth) -> None:
        draw_skeleton(picture, len(picture) / person.grid[0], person, outfit.top)


def _on_grid(opacity: Float32Array, grid: tuple[int, int]) -> Mask:
    """The cells that hidden pixels (H, W) have any influence on."""
    touched = cv2.resize(cv2.compare(opacity, np.zeros(1), cv2.CMP_GT), grid[::-1], interpolation=cv2.INTER_AREA)
    return ops.dilate_mask(touched > 0, _RIM)
