"""Templates of body parts for the embedded DINOv2: ``python -m recipes.dinov2.templates --data DIR``.

Each is the mean descriptor of the patches that show mostly this part, as many clicks would give it.
"""

import argparse
from pathlib import Path

import cv2
import numpy as np

from motionveil import TemplateLibrary, ViTEncoder
from motionveil.selective.templates import DINOV2_PATH, OBJECT_FEATURES, template_of

from ..encoder.data import ATTRIBUTES, DOMAINS, load_photo, split_names

_PHOTOS = 12  # of each domain


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--data", type=Path, required=True, help="with parts/ and parts_indoor/")
    data, extractor = parser.parse_args().data, ViTEncoder(OBJECT_FEATURES)
    sums = np.zeros((len(ATTRIBUTES), extractor.channels), np.float32)
    for photo in (
        load_photo(data, each, name) for each in DOMAINS for name in split_names(data, each)["train"][:_PHOTOS]
    ):
        descriptors = extractor(photo.images[0][None]).descriptors[0]
        for index in range(len(ATTRIBUTES)):
            mask = (photo.labels == index + 1).astype(np.float32)
            sums[index] += np.tensordot(
                cv2.resize(mask, descriptors.shape[1::-1], interpolation=cv2.INTER_AREA) ** 4, descriptors, 2
            )
    pairs = zip(ATTRIBUTES, sums, strict=True)
    TemplateLibrary(template_of(name, vector, extractor, origin="built in") for name, vector in pairs).save(DINOV2_PATH)


if __name__ == "__main__":
    main()
