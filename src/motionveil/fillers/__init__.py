"""Fillers: what a region is replaced with. To add one, write a class like `Filler`, and add a line to `FILLERS`."""

import inspect
from collections.abc import Callable
from functools import partial

from .._core.options import create
from .._core.types import Filler
from ..selective.method import IidNoise, StaticNoise, WarpedNoise
from .baselines import GaussianBlur, Inpainting, MeanFill, Pixelation, Resampling, SolidColour
from .noise import FigureAndGround, MotionNoise
from .stand_in import Skeleton, StandIn

FILLERS: dict[str, Callable[..., Filler]] = {
    "stand_in": StandIn,
    "skeleton": Skeleton,
    "motion_noise": MotionNoise,
    "figure_and_ground": FigureAndGround,
    "solid": SolidColour,
    "inpaint": Inpainting,
    "warped_noise": WarpedNoise,
    "iid_noise": IidNoise,
    "static_noise": StaticNoise,
    "blur": GaussianBlur,
    "blur_weak": partial(GaussianBlur, kernel=13),
    "blur_strong": partial(GaussianBlur, kernel=21),
    "pixelate": Pixelation,
    "pixelate_4": partial(Pixelation, cell=4.0),
    "pixelate_16": partial(Pixelation, cell=16.0),
    "mean_fill": MeanFill,
    "resample": Resampling,
}
"""Fillers by name. Names with a suffix are the settings of Ilic et al. (CVPR 2024)."""


def make_filler(name: str, /, *, seed: int | None = None, **options: object) -> Filler:
    """Create a filler by name. Raises OptionError for an unknown name or option."""
    takes_seed = name in FILLERS and "seed" in inspect.signature(FILLERS[name]).parameters
    return create("filler", FILLERS, name, options | ({"seed": seed} if takes_seed else {}))
