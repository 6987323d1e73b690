"""The detector of people: a small network that reads the encoder's features at strides of 8, 16 and 32 pixels.

For every cell it predicts whether somebody is there, whether that is their centre (Zhou et al., *Objects as Points*,
2019), how far the sides of their box are (Tian et al., FCOS, ICCV 2019), and an embedding that all their cells share
(Newell et al., NeurIPS 2017). Box and embedding say whose a cell is. `train` trains it together with the encoder,
and `train_people` alone.
"""

from pathlib import Path

import numpy as np
import onnx
import torch
from onnx import TensorProto, helper
from torch import Tensor, nn
from torch.nn import functional

from motionveil.networks.segmenter import BOX_WEIGHT

from .graph import GraphWriter, written_weights
from .people_crops import MAX_PEOPLE, REACH, STRIDE, Target

WIDTHS = {"near": 40, "middle": 112, "far": 320, "fused": 64}
"""Features of the encoder that the detector reads, at strides of 8, 16, 32 and 8 pixels, and their channels."""
EMBEDDING = 8


class Block(nn.Module):
    """A residual block of a 3x3 and a 1x1 convolution, which begins as the identity."""

    def __init__(self, width: int, inner: int, dilation: int) -> None:
        super().__init__()
        self.spatial = nn.Conv2d(width, inner, 3, padding=dilation, dilation=dilation)
        self.project = nn.Conv2d(inner, width, 1)
        for values in self.project.parameters():
            nn.init.zeros_(values)

    def forward(self, x: Tensor) -> Tensor:
        return torch.add(x, self.project(functional.relu(self.spatial(x))))


class PeopleHead(nn.Module):
    """Heat, four distances, somebody and embedding, (N, 14, h, w) at stride 8, from the features of `WIDTHS`."""

    def __init__(self, width: int = 64, deep: int = 96) -> None:
        super().__init__()
        self.near = nn.Conv2d(WIDTHS["near"] + WIDTHS["fused"], width, 1)
        self.middle = nn.Conv2d(WIDTHS["middle"], deep, 1)
        self.far = nn.Conv2d(WIDTHS["far"], deep, 1)
        self.context = nn.ModuleList([nn.Conv2d(deep, deep, 3, padding=d, dilation=d) for d in (1, 2, 3)])
        self.far_blocks = nn.Sequential(*(Block(deep, 2 * deep, dilation) for dilation in (1, 2)))
        self.middle_blocks = nn.Sequential(*(Block(deep, deep, dilation) for dilation in (1, 2)))
        self.joined = nn.Conv2d(deep, width, 3, padding=1)
        self.out = nn.ModuleList([nn.Conv2d(width, width, 3, padding=1) for _ in range(2)])
        self.heat = nn.Conv2d(width, 1, 1)
        self.sides = nn.Conv2d(width, 4, 1)
        self.owner = nn.Conv2d(width, 1 + EMBEDDING, 1)
        nn.init.constant_(self.heat.bias, -4.0)  # type: ignore[arg-type]
        nn.init.zeros_(self.sides.weight)
        nn.init.normal_(self.owner.weight, std=0.005)

    def load_embedded(self, path: Path) -> None:
        """Take the weights of a network that `graph_of` has written."""
        order = self.far, self.context, self.far_blocks, self.middle, self.middle_blocks, self.joined, self.near
        parts = nn.ModuleList([*order, self.out, self.heat, self.sides, self.owner])
        layers = [layer for layer in parts.modules() if isinstance(layer, nn.Conv2d)]
        for (weight, bias), layer in zip(written_weights(path), layers, strict=True):
            layer.load_state_dict({"weight": weight, "bias": bias})

    def forward(self, near: Tensor, middle: Tensor, far: Tensor, fused: Tensor) -> Tensor:
        x = functional.relu(self.far(far))
        for layer in self.context:
            x = x + functional.relu(layer(x))
        x = functional.interpolate(self.far_blocks(x), scale_factor=2.0, mode="bilinear", align_corners=False)
        x = functional.relu(self.joined(self.middle_blocks(functional.relu(x + self.middle(middle)))))
        x = functional.interpolate(x, scale_factor=2.0, mode="bilinear", align_corners=False)
        x = functional.relu(x + self.near(torch.cat([near, fused], 1)))
        for layer in self.out:
            x = x + functional.relu(layer(x))
        return torch.cat([self.heat(x), self.sides(x), self.owner(x)], 1)


def people_loss(found: Tensor, target: Target) -> dict[str, Tensor]:
    """The losses of the output of `PeopleHead`.

    Heat: quality focal loss (Li et al., NeurIPS 2020), so that scores tell how well boxes fit. Boxes: generalised IoU
    (Rezatofighi et al., CVPR 2019), in all cells of a person. Owner: cross entropy over the people in a crop.
    """
    is_person = target.who > 0
    y, x = (torch.arange(cells) * STRIDE / REACH for cells in found.shape[2:])
    places = torch.stack(torch.meshgrid(x, y, indexing="xy") * 2, -1)
    signs = torch.tensor([-1, -1, 1, 1])
    boxes, true = (
        places + signs * sides.permute(0, 2, 3, 1) for sides in (functional.softplus(found[:, 1:5]), target.sides)
    )
    overlap, generalised = overlaps(boxes, true)
    quality = target.heat * overlap.detach().clamp(0, 1).sqrt()
    focal = functional.binary_cross_entropy_with_logits(found[:, 0], quality, reduction="none")
    focal = focal * (torch.sigmoid(found[:, 0]) - quality) ** 2 * target.heat_weight
    weight = is_person * target.heat_weight * (0.2 + target.heat)
    is_known = target.somebody >= 0
    somebody = functional.binary_cross_entropy_with_logits(found[:, 5][is_known], target.somebody[is_known])
    embeddings = found[:, 6:].permute(0, 2, 3, 1)
    owner = [_owner_loss(*crop) for crop in zip(boxes.detach(), embeddings, target.who, target.heat, strict=True)]
    return {
        "heat": 2 * focal.sum() / (target.heat * target.heat_weight).sum().clamp(min=4),
        "boxes": 1.5 * ((1 - generalised) * weight).sum() / weight.sum().clamp(min=1),
        "somebody": somebody,
        "owner": 0.7 * torch.stack(owner).mean(),
    }


def _owner_loss(boxes: Tensor, embeddings: Tensor, who: Tensor, heat: Tensor) -> Tensor:
    """The cross entropy of whose the cells (h, w, ...) of one crop are, as `networks.segmenter.decoded` decides it."""
    boxes, embeddings, heat, who = (each[who > 0] for each in (boxes, embeddings, heat, who))
    numbers, who, cells = who.unique(return_inverse=True, return_counts=True)
    if len(numbers) < 2:
        return embeddings.sum() * 0
    # A cell near the centre stands for each person, as their peak of the heat will.
    centres = torch.multinomial(functional.one_hot(who, MAX_PEOPLE).T[: len(numbers)] * (heat**3 + 1e-9), 1)[:, 0]
    logits = BOX_WEIGHT * overlaps(boxes[:, None], boxes[centres])[0]
    logits = logits - ((embeddings[:, None] - embeddings[centres]) ** 2).sum(-1)
    weight = cells[who] ** -0.5
    return (functional.cross_entropy(logits, who, reduction="none") * weight).sum() / weight.sum()


def overlaps(first: Tensor, second: Tensor) -> tuple[Tensor, Tensor]:
    """Intersection over union of boxes (..., 4), and its generalised form."""
    least, most = torch.minimum(first, second), torch.maximum(first, second)

    def area(start: Tensor, end: Tensor) -> Tensor:
        sides = (end[..., 2:] - start[..., :2]).clamp(min=0)
        return sides[..., 0] * sides[..., 1]

    shared, hull = area(most, least), area(least, most) + 1e-6
    union = area(first, first) + area(second, second) - shared + 1e-6
    return shared / union, shared / union - (hull - union) / hull


def graph_of(head: PeopleHead) -> onnx.ModelProto:
    """The network for OpenVINO: as `PeopleHead`, with the heat as a probability, and distances in pixels."""
    g = GraphWriter()
    larger = g.constant(np.array([1, 1, 2, 2], np.float32))

    def doubled(x: str) -> str:
        return g.node("Resize", [x, "", larger], mode="linear", coordinate_transformation_mode="half_pixel")

    def added(x: str, layer: nn.Module) -> str:
        return g.node("Add", [x, g.node("Relu", [g.convolution(x, layer)])])

    def through(x: str, blocks: nn.Sequential) -> str:
        for block in blocks:
            x = g.node("Add", [x, g.convolution(g.node("Relu", [g.convolution(x, block.spatial)]), block.project)])
        return x

    x = g.node("Relu", [g.convolution("far", head.far)])
    for layer in head.context:
        x = added(x, layer)
    x = g.node("Relu", [g.node("Add", [doubled(through(x, head.far_blocks)), g.convolution("middle", head.middle)])])
    x = doubled(g.node("Relu", [g.convolution(through(x, head.middle_blocks), head.joined)]))
    near = g.convolution(g.node("Concat", ["near", "fused"], axis=1), head.near)
    x = g.node("Relu", [g.node("Add", [x, near])])
    for layer in head.out:
        x = added(x, layer)
    heat = g.node("Sigmoid", [g.convolution(x, head.heat)])
    sides = g.node("Mul", [g.node("Softplus", [g.convolution(x, head.sides)]), g.constant(np.array(REACH, np.float32))])
    owner = g.convolution(x, head.owner)
    g.nodes.append(helper.make_node("Concat", [heat, sides, owner], ["people"], name="people", axis=1))
    inputs = [
        helper.make_tensor_value_info(name, TensorProto.FLOAT, [1, width, f"{name}_rows", f"{name}_columns"])
        for name, width in WIDTHS.items()
    ]
    output = helper.make_tensor_value_info("people", TensorProto.FLOAT, [1, 6 + EMBEDDING, "rows", "columns"])
    graph = helper.make_graph(g.nodes, "people_detector", inputs, [output], g.constants)
    model = helper.make_model(graph, opset_imports=[helper.make_opsetid("", 18)], ir_version=8, producer_name="")
    onnx.checker.check_model(model)
    return model
