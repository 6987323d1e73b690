"""Stand-ins: hidden people are replaced by figures in front of a clean plate."""

from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from functools import partial

import cv2
import numpy as np

from .. import imaging
from .._core.types import BODY_PARTS, Clip, Float32Array, Frames, Mask, Part, Silhouette, UInt8Array
from ..rendering.afterimages import Afterimages
from ..rendering.background import CleanPlate, canvas_of
from ..rendering.cloth import Cloth, draw_texture
from ..rendering.depth import DepthOrder
from ..rendering.dissolve import Dissolve
from ..rendering.figures import COOL_TOPS, TROUSERS, WARM_TOPS, Outfit, layers_of
from ..rendering.focus import Figure, Focus
from ..rendering.forearms import Forearms
from ..rendering.heads import Heads
from ..rendering.layers import Colour
from ..rendering.letterbox import restore_bars
from ..rendering.lighting import Lighting
from ..rendering.outlines import continued_along_bones, continued_behind, with_whole_trunk
from ..rendering.skeleton import draw_skeleton
from ..scene.keypoints import Head
from ..scene.scene import grid_of, has_values

_THING = (112, 116, 122)  # the colour of hidden objects and areas
_RIM = 2  # cells around the cover that resampling mixes with hidden pixels
_CHROMA = 3  # pixels that a hidden colour reaches, as chroma has half the resolution
_Dressed = Sequence[tuple[Silhouette, Outfit]]
_Painter = Callable[[UInt8Array, _Dressed, Mask, Float32Array | None, float], None]  # see `Focus` for the arguments


@dataclass(kw_only=True, eq=False)
class StandIn:
    """Figures that people and networks recognise as people.

    They are drawn from silhouettes (`Clip.people`). Around them is the background: as it was last seen, or else
    continued from the surroundings. Text and number plates are always filled from their surroundings, and objects and
    areas have one colour. Given a scene, nothing depends on hidden pixels.

    Args:
        same_colours: All figures wear the same clothes. Otherwise, their colours are drawn by lot.
        expressions: Eyes and mouth open and close. A mouth can tell words.
        seed: See `MotionNoise`.
    """

    independent = True

    same_colours: bool = False
    expressions: bool = True
    seed: int | None = field(default=None, repr=False)  # the repr goes into manifests

    def stream(self, clips: Iterable[Clip]) -> Iterator[Frames]:
        """The background with figures in the hidden regions of each clip."""
        plate, in_order, outfits, draw = CleanPlate(), DepthOrder(), self._outfits(), self._painter()
        afterimages = Afterimages()
        for clip in clips:
            pictures, filled = [], plate if clip.inset is None else partial(plate.within, clip.inset)
            for index, (frame, opacity, what, flow) in enumerate(clip.per_frame()):
                people = in_order(clip.people[index] if clip.people else (), time := float(clip.pts[index]))
                front = opacity if clip.kept is None else np.maximum(opacity, clip.kept[index])
                hidden = _on_grid(front, grid_of(*opacity.shape) if what is None else what.shape)
                labels = hidden * np.uint8(Part.OTHER) if what is None else what
                canvas = canvas_of(frame, hidden.shape)
                picture = filled(canvas, hidden, flow, clip.plates[index] if clip.plates else None, labels)
                if (things := (labels == Part.OTHER) | (labels == Part.OBJECT)).any():
                    picture[imaging.resize_map(imaging.dilate(things, _RIM).view(np.uint8), picture.shape) > 0] = _THING
                dressed = [(each, _outfit_of(each, outfits)) for each in people]
                draw(picture, dressed, hidden, flow, time)
                if flow is None:  # nothing fades across a cut
                    afterimages = Afterimages()
                if clip.kept is not None:
                    mixed = _on_grid(imaging.dilate(opacity, _CHROMA), hidden.shape)
                    afterimages.remember(canvas, clip.kept[index], mixed, time)
                barred = np.zeros_like(hidden) if clip.things is None else _on_grid(clip.things[index], hidden.shape)
                afterimages.draw(picture, barred, time)
                restore_bars(picture, canvas, hidden)
                pictures.append(imaging.resize_image(picture, frame.shape))
            yield imaging.stack(pictures)

    def _outfits(self) -> list[Outfit]:
        generator = np.random.default_rng(self.seed)
        # Neighbours differ clearly. Cool tops come first, as hands stand out from them.
        tops, trousers = (
            np.stack([generator.permutation(np.array(each)) for each in pair], 1).reshape(-1, 3).tolist()
            for pair in ((COOL_TOPS, WARM_TOPS), TROUSERS)
        )
        outfits = [*map(Outfit, tops * len(trousers), trousers * len(tops), strict=False)]
        return outfits[:1] if self.same_colours else outfits

    def _painter(self) -> _Painter:
        texture, heads = draw_texture(np.random.default_rng(self.seed)), Heads()
        clothes, focus, dissolve, lighting = dict[int, Cloth](), Focus(), Dissolve(), Lighting()
        forearms, tops = Forearms(), dict[int, Colour]()

        def draw(picture: UInt8Array, people: _Dressed, hidden: Mask, flow: Float32Array | None, time: float) -> None:
            nonlocal clothes, tops
            clothes = {each.number: clothes.get(each.number) or Cloth(texture, each) for each, _ in people}
            figures, scale = list[Figure](), len(picture) / len(hidden)
            lighting.measure(picture, time, is_cut=flow is None)
            traced = forearms([each for each, _ in people], time, is_cut=flow is None)
            tops = {arm.owner: tops[arm.owner] for arms in traced for arm in arms if arm.owner in tops}  # out of view
            tops |= {each.number: lighting.top(usual.top, each) for each, usual in people}
            for index, ((seen, usual), arms) in enumerate(zip(people, traced, strict=True), 1):
                person = with_whole_trunk(seen, hidden, (each for each, _ in people[: index - 1]))
                person = continued_behind(person, (each for each, _ in people[index:]))
                person = continued_along_bones(person, (each for each, _ in people if each is not seen))
                own = [arm for each in traced for arm in each if arm.owner == seen.number]
                sleeves = [(arm, tops[arm.owner]) for arm in arms]
                outfit = Outfit(tops[seen.number], lighting.trousers(usual.trousers), sleeves, own)
                (cloth := clothes[person.number]).advance(person, flow, time)
                behind = [Head(*each.head.tolist()) for each, *_ in figures if each.head is not None]
                layers = layers_of(person if self.expressions else _still(person), behind, outfit, cloth, heads, scale)
                figures.append(Figure(person, [*map(lighting.exposed, layers)]))
            focus(picture, figures, hidden, flow, time)
            dissolve(picture, [each.person for each in figures], hidden, flow, time)

        return draw


class Skeleton(StandIn):
    """Thin lines through joints and fingers in place of figures. They hide build as well."""

    def _painter(self) -> _Painter:
        def draw(picture: UInt8Array, people: _Dressed, hidden: Mask, flow: Float32Array | None, time: float) -> None:
            for person, outfit in people:
                draw_skeleton(picture, len(picture) / len(hidden), person, outfit.top)

        return draw


def _outfit_of(person: Silhouette, outfits: Sequence[Outfit]) -> Outfit:
    """All lone hands share the last outfit with a cool top. In two colours, a pair would look like two people."""
    is_hand = has_values(person.parts, (0, 1 + BODY_PARTS.index("hand"))).all()
    return outfits[(-2 if is_hand else person.number - 1) % len(outfits)]


def _still(person: Silhouette) -> Silhouette:
    """Somebody with open eyes and a closed mouth."""
    if person.head is None:
        return person
    head = Head(*person.head.tolist())
    return person._replace(head=np.array(head._replace(eyes=1 if head.eyes >= 0 else -1, mouth=0), np.float32))


def _on_grid(opacity: Float32Array, grid: tuple[int, ...]) -> Mask:
    """The cells that hidden pixels (H, W) have any influence on."""
    # Enlarged by a cell, every hidden pixel reaches one of the samples. In small frames, its colour outruns the rim.
    sides = np.divide(opacity.shape, grid)
    reach = _CHROMA + (np.ptp(sides) > 0.01)  # stretching to square pixels spreads it further
    steps = np.maximum(np.ceil(sides), 2 * np.ceil(reach - _RIM * sides)).astype(int) | 1
    touched = cv2.dilate((opacity > 0).view(np.uint8), np.ones(steps, np.uint8))
    return imaging.dilate(imaging.resize_map(touched, grid) > 0, _RIM)
