"""DINOv2-small (Oquab et al., TMLR 2024) with a mask as a prompt, and a small convolutional decoder."""

from collections.abc import Mapping
from typing import NamedTuple

import torch
from torch import Tensor, nn
from torch.nn import functional

from .labels import normalised

PATCH, CELLS, CHANNELS, JOINTS = 14, 4, 384, 17
TAPS = 3, 7, 11
"""The blocks that the decoder reads."""
SIZES = 1, 10, 2, 16, 4, JOINTS
"""The channels of each of the first `Outputs`, before any are pooled or shuffled."""
STEEPNESS = 4.0
"""The logit that two cells have one owner is this times 1 minus the squared distance of their embeddings."""
_HEADS, _POSITIONS, _WIDTHS = 6, 37, (128, 64)


class Outputs(NamedTuple):
    """For h x w patches. The last three are of the person in the prompt. All but `up` and `embeddings` are logits.

    Attributes:
        person: (N, 1, 4h, 4w).
        parts: (N, 10, 4h, 4w).
        up: (N, 2, 4h, 4w), the sine and cosine of the clockwise angle of a trunk.
        embeddings: (N, 16, 2h, 2w), near each other within one person.
        outline: (N, 1, 8h, 8w).
        heatmaps: (N, 17, 4h, 4w), over the places of each of COCO's joints.
        states: (N, 17, 3), that a joint is not to be found, occluded or visible.
    """

    person: Tensor
    parts: Tensor
    up: Tensor
    embeddings: Tensor
    outline: Tensor
    heatmaps: Tensor
    states: Tensor


class Block(nn.Module):
    """A block of the trunk, with the names of Hugging Face."""

    def __init__(self) -> None:
        super().__init__()
        self.norm1, self.norm2 = nn.LayerNorm(CHANNELS, 1e-6), nn.LayerNorm(CHANNELS, 1e-6)
        facets = nn.ModuleDict({name: nn.Linear(CHANNELS, CHANNELS) for name in ("query", "key", "value")})
        self.attention = nn.ModuleDict(
            {"attention": facets, "output": nn.ModuleDict({"dense": nn.Linear(CHANNELS, CHANNELS)})}
        )
        self.mlp = nn.ModuleDict({"fc1": nn.Linear(CHANNELS, 4 * CHANNELS), "fc2": nn.Linear(4 * CHANNELS, CHANNELS)})
        self.layer_scale1, self.layer_scale2 = (nn.ParameterDict({"lambda1": torch.ones(CHANNELS)}) for _ in range(2))

    def forward(self, x: Tensor) -> Tensor:
        layers = [*self.attention["attention"].children()]
        weight, bias = (torch.cat([getattr(each, name) for each in layers]) for name in ("weight", "bias"))
        facets = functional.linear(self.norm1(x), weight, bias).unflatten(2, (3, _HEADS, -1)).permute(2, 0, 3, 1, 4)
        mixed = functional.scaled_dot_product_attention(*facets.unbind()).transpose(1, 2).flatten(2)
        x = x + self.layer_scale1["lambda1"] * self.attention.get_submodule("output.dense")(mixed)
        return x + self.layer_scale2["lambda1"] * self.mlp["fc2"](functional.gelu(self.mlp["fc1"](self.norm2(x))))


class PersonNetwork(nn.Module):
    """Maps images (N, 3, 14h, 14w) from 0 to 1, and prompts (N, 2, 4h, 4w), to `Outputs`. See `Views`."""

    def __init__(self) -> None:
        super().__init__()
        self.embeddings = nn.Module()
        self.embeddings.cls_token = nn.Parameter(torch.zeros(1, 1, CHANNELS))
        self.embeddings.position_embeddings = nn.Parameter(torch.zeros(1, 1 + _POSITIONS**2, CHANNELS))
        self.embeddings.patch_embeddings = nn.ModuleDict({"projection": nn.Conv2d(3, CHANNELS, PATCH, PATCH)})
        self.encoder = nn.ModuleDict({"layer": nn.ModuleList(Block() for _ in range(1 + TAPS[-1]))})
        self.prompt = nn.Conv2d(2, CHANNELS, CELLS, CELLS, bias=False)
        nn.init.normal_(self.prompt.weight, std=0.001)
        inputs = len(TAPS) * CHANNELS, _WIDTHS[0]
        self.enlarge = nn.ModuleList(nn.Conv2d(old, 4 * new, 1) for old, new in zip(inputs, _WIDTHS, strict=True))
        self.refine = nn.ModuleList(nn.Conv2d(width, width, 3, padding=1) for width in _WIDTHS)
        self.maps, self.states = nn.Conv2d(_WIDTHS[1], sum(SIZES), 1), nn.Linear(CHANNELS, 3 * JOINTS)

    def start_from(self, published: Mapping[str, Tensor]) -> None:
        """Take the weights of the trunk from those of its authors."""
        own = self.state_dict()
        self.load_state_dict(own | {key: published[key] for key in own if key.startswith(("embeddings", "encoder"))})

    def forward(self, images: Tensor, prompts: Tensor) -> Outputs:
        x = self.get_submodule("embeddings.patch_embeddings.projection")(normalised(images)) + self.prompt(prompts)
        first, others = self.get_parameter("embeddings.position_embeddings").split([1, _POSITIONS**2], 1)
        grid, square = x.shape[2:], others.mT.unflatten(2, (_POSITIONS, _POSITIONS))
        x = (x + functional.interpolate(square, grid, mode="bicubic")).flatten(2).mT
        x, taps = torch.cat([(self.get_parameter("embeddings.cls_token") + first).expand(len(x), -1, -1), x], 1), []
        for index, block in enumerate(self.encoder["layer"].children()):
            x = block(x)
            taps += [functional.layer_norm(x, (CHANNELS,))] if index in TAPS else []
        x = torch.cat([each[:, 1:] for each in taps], 2).unflatten(1, grid).permute(0, 3, 1, 2)
        for enlarge, refine in zip(self.enlarge, self.refine, strict=True):
            x = functional.gelu(functional.pixel_shuffle(enlarge(x), 2))
            x = x + functional.gelu(refine(x))
        person, parts, up, embeddings, outline, heatmaps = self.maps(x).float().split(SIZES, 1)
        embeddings, outline = functional.avg_pool2d(embeddings, 2) / STEEPNESS, functional.pixel_shuffle(outline, 2)
        states = self.states(taps[-1][:, 0]).float().unflatten(1, (JOINTS, 3))
        return Outputs(person, parts, up, embeddings, outline, heatmaps, states)
