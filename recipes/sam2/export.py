"""Writes SAM 2.1 as three ONNX graphs with rounded weights: ``python -m recipes.sam2.export --out DIR``.

Ravi et al., ICLR 2025. For the inputs and outputs, see `motionveil.networks.sam2`. Prompts and object pointers are
left out. The arithmetic stays in floats.
"""

import argparse
import io
import math
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Any

import numpy as np
import onnx
import torch
from onnx import TensorProto, helper, numpy_helper
from torch import Tensor, nn

from motionveil.networks.hub_detector import FILES, folder_of
from motionveil.networks.object_follower import load_video_model
from motionveil.networks.sam2 import DECODER_PATH, ENCODER_PATH, MEMORY_PATH, SIDE

from ..encoder.graph import GraphWriter

HUB_NAME = "facebook/sam2.1-hiera-tiny"
_MEAN, _STD = (0.485, 0.456, 0.406), (0.229, 0.224, 0.225)
_LEVELS = 31  # on either side of 0. Six bits take a byte each, but the wheel compresses them
_GROUP, _SMALL = 192, 4096  # most weights that share a step, and the size of a matrix that is not worth rounding


class _Part(nn.Module):
    """A function of a model's layers, as a module that can be traced."""

    def __init__(self, model: nn.Module, function: Callable[..., Any]) -> None:
        super().__init__()
        self.model, self.function = model, function

    def forward(self, *inputs: Tensor) -> Any:
        return self.function(*inputs)


def graphs(model: Any) -> dict[str, onnx.ModelProto]:
    """The parts of a `transformers.Sam2VideoModel` for inputs of `SIDE` pixels, by the names of their files."""
    image, mask = torch.zeros(1, SIDE, SIDE, 3, dtype=torch.uint8), torch.zeros(1, SIDE, SIDE)
    blank = model.vision_encoder(torch.zeros(1, 3, SIDE, SIDE))
    places = blank.fpn_position_encoding[-1].flatten(2).permute(2, 0, 1)
    stored = model.memory_encoder(blank.fpn_hidden_states[-1], mask[None])[1].flatten(2).permute(2, 0, 1)
    # The last temporal encoding marks a prompted frame, and the first one the previous frame.
    times = torch.cat([stored + model.memory_temporal_positional_encoding[each] for each in (-1, 0)])
    no_prompt = model.prompt_encoder(torch.zeros(1, 1, 1, 2), -torch.ones(1, 1, 1, dtype=torch.int32), None, None)
    positions = model.get_image_wide_positional_embeddings()

    def encode(images: Tensor) -> tuple[Tensor, ...]:
        pixels = (images.float() / 255 - torch.tensor(_MEAN)) / torch.tensor(_STD)
        fine, middle, coarse = model.vision_encoder(pixels.permute(0, 3, 1, 2)).fpn_hidden_states
        return model.mask_decoder.conv_s0(fine), model.mask_decoder.conv_s1(middle), coarse

    def remember(coarse: Tensor, masks: Tensor) -> Any:
        scaled = masks[None] * model.config.sigmoid_scale_for_mem_enc + model.config.sigmoid_bias_for_mem_enc
        return model.memory_encoder(coarse, scaled)[0].flatten(2).transpose(1, 2)

    def decode(fine: Tensor, middle: Tensor, coarse: Tensor, memories: Tensor) -> tuple[Tensor, ...]:
        tokens = model.memory_attention(coarse.flatten(2).permute(2, 0, 1), memories.transpose(0, 1), places, times)
        tokens = tokens.flatten(0, 2).T.reshape(coarse.shape)
        logits, qualities, _, presence = model.mask_decoder(tokens, positions, *no_prompt, True, [fine, middle])
        return logits[0], qualities[0], presence[0]

    features = encode(image)
    parts: dict[Path, tuple[Callable[..., Any], Sequence[Tensor]]] = {
        ENCODER_PATH: (encode, [image]),
        MEMORY_PATH: (remember, [features[-1], mask]),
        DECODER_PATH: (decode, [*features, remember(features[-1], mask).repeat(1, 2, 1)]),
    }
    return {path.name: rounded(traced(_Part(model, part), inputs)) for path, (part, inputs) in parts.items()}


def traced(module: nn.Module, inputs: Sequence[Tensor]) -> onnx.ModelProto:
    """The graph of a module for inputs of these shapes."""
    torch.onnx.export(module.eval(), tuple(inputs), file := io.BytesIO(), opset_version=20, dynamo=False)
    model, names = onnx.load_from_string(file.getvalue()), dict[bytes, str]()
    # Tracing repeats the tables of positions in each layer.
    for node in (each for each in model.graph.node if each.op_type == "Constant"):
        if (name := names.setdefault(node.attribute[0].SerializeToString(), node.output[0])) != node.output[0]:
            node.CopyFrom(helper.make_node("Identity", [name], node.output))
    return model


def rounded(model: onnx.ModelProto) -> onnx.ModelProto:
    """Replace the large matrices of a network by integers and their steps, in place; see `FileSource.compact`."""
    writer, nodes = GraphWriter(), [*model.graph.node]
    factors = {each.input[1] for each in nodes if each.op_type == "MatMul"}
    for constant in [*model.graph.initializer]:
        if (values := numpy_helper.to_array(constant)).size <= _SMALL or values.dtype != np.float32:
            continue
        if constant.name in factors:
            groups = values.T.reshape(-1, math.gcd(len(values), _GROUP))
            steps = (np.abs(groups).max(1, keepdims=True) / _LEVELS).clip(1e-12)
            integers = writer.constant(np.round(groups / steps).astype(np.int8))
            scaled = writer.node("Mul", [writer.node("Cast", [integers], to=TensorProto.FLOAT), writer.constant(steps)])
            rows = writer.node("Reshape", [scaled, writer.constant(np.array(values.T.shape, np.int64))])
            writer.node("Transpose", [rows], perm=[1, 0])
        else:
            writer.constant(values, half=True)
        writer.nodes[-1].output[0] = constant.name
        model.graph.initializer.remove(constant)
    model.graph.ClearField("node")
    model.graph.node.extend([*writer.nodes, *nodes])
    model.graph.initializer.extend(writer.constants)
    return model


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--out", type=Path, required=True)
    folder = parser.parse_args().out
    model = load_video_model(folder_of(HUB_NAME, "model", FILES), SIDE).requires_grad_(False)
    for name, graph in graphs(model).items():
        onnx.save(graph, folder / name)


if __name__ == "__main__":
    main()
