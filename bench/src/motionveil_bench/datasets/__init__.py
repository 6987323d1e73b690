"""Datasets in their original layouts."""

from pathlib import Path

from motionveil import OptionError

from .class_folder import ClassFolder
from .dataset import AnnotatedDataset, base_name
from .hmdb51 import HMDB51, PAHMDB51
from .ipn import IPNHand, IPNPublished
from .kth import KTH, KTHPublished
from .procedural import Procedural
from .sbu import SBU, SBUPublished
from .ucf101 import UCF5, UCF101
from .ut_interaction import UTInteraction
from .vispr import VISPR

# Datasets by name. To add one, write a module and add a line here.
#
# The `published` variants are the three datasets of Ilic et al. (CVPR 2024), with the paper's evaluation units. The
# paper does not give the sizes of its test sets. They follow from Table 1, whose figures are fractions of them, and
# from the lists of its code. Some of these splits are more lenient than those of `kth`, `ipn` and `sbu`: use them to
# compare with published figures, and the others to judge methods.
DATASETS: dict[str, type[AnnotatedDataset]] = {
    "kth": KTH,
    "ipn": IPNHand,
    "sbu": SBU,
    "kth_published": KTHPublished,
    "ipn_published": IPNPublished,
    "sbu_published": SBUPublished,
    "ut_interaction": UTInteraction,
    "ucf101": UCF101,
    "ucf101_5": UCF5,
    "hmdb51": HMDB51,
    "pa_hmdb51": PAHMDB51,
    "vispr": VISPR,
    "class_folder": ClassFolder,
    "procedural": Procedural,
}


def get_dataset(name: str, root: str | Path, annotations: str | Path | None = None) -> AnnotatedDataset:
    """Open a dataset.

    Args:
        name: A name in `DATASETS`.
        root: Folder of the videos.
        annotations: Folder of the annotation files. Default: as in the original archives, below `root`.

    Raises:
        OptionError: For an unknown name.
        InputError: If annotations are missing or invalid.
    """
    if name not in DATASETS:
        raise OptionError(f"no dataset {name!r}; choose from {', '.join(DATASETS)}")
    return DATASETS[name](root, annotations)
