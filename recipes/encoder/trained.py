"""All networks that are trained together."""

import numpy as np
import torch

from motionveil.networks.features import ENCODER_PATH
from motionveil.networks.segmenter import DETECTOR_PATH
from motionveil.selective.templates import built_in_library

from .data import ATTRIBUTES
from .network import Encoder, Prototypes
from .people import PeopleHead


class Trained(torch.nn.Module):
    """The encoder, its templates, and the detector of people. frozen: see `Encoder`."""

    def __init__(self, frozen: int = 2) -> None:
        super().__init__()
        self.encoder, self.prototypes, self.people = Encoder(frozen=frozen), Prototypes(len(ATTRIBUTES)), PeopleHead()

    def load_embedded(self) -> None:
        """Begin with the networks that ship with motionveil."""
        self.encoder.load_embedded(ENCODER_PATH)
        templates = {template.name: template.vector for template in built_in_library()}
        self.prototypes.weight.data.copy_(torch.from_numpy(np.stack([templates[name] for name in ATTRIBUTES])))
        self.people.load_embedded(DETECTOR_PATH)
