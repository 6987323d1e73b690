"""Write what was trained and the templates: ``python -m recipes.encoder.export --checkpoint FILE --data DIR``.

The encoder is written node by node: batch norm is folded into the convolutions, and pixels come in as they are,
(1, H, W, 3) uint8, so that whoever runs the file has nothing to normalise. The second output is the greatest cosine of
every descriptor to any of the templates.

Most convolutions then work on 8-bit integers, see `rounding`; the others have weights of 16 bits.
"""

import argparse
import hashlib
from collections.abc import Mapping
from pathlib import Path
from typing import Any

import numpy as np
import onnx
import torch
from onnx import TensorProto, helper

from motionveil.networks.segmenter import DETECTOR_PATH
from motionveil.scene.scene import SIGNS
from motionveil.selective.templates import Template, TemplateLibrary

from .data import ATTRIBUTES
from .graph import GraphWriter
from .network import LEVELS
from .people import WIDTHS, graph_of
from .rounding import examples, rounded
from .trained import Trained

ASSETS = Path(__file__).resolve().parents[2] / "src" / "motionveil" / "assets"


def build(encoder: Any, prototypes: Any) -> onnx.ModelProto:
    """The network as a graph."""
    g = GraphWriter()
    x = g.node("Transpose", [g.node("Cast", ["images"], to=TensorProto.FLOAT)], perm=[0, 3, 1, 2])
    x = g.node("Sub", [x, g.constant(np.array(127, np.float32))])
    x = g.node("Div", [x, g.constant(np.array(128, np.float32))])
    x = g.relu6(g.convolution(x, encoder.stem))
    features = []
    for number, block in enumerate(encoder.blocks, 1):
        x = g.residual(x, block)
        if number in LEVELS:
            features.append(x)
    fused = [x := g.convolution(features[-1], encoder.lateral[-1])]
    scales = g.constant(np.array([1, 1, 2, 2], np.float32))
    for level in range(len(encoder.fuse) - 1, -1, -1):
        x = g.node(
            "Resize", [x, "", scales], mode="linear", coordinate_transformation_mode="half_pixel",
        )  # fmt: skip
        x = g.node("Add", [g.convolution(features[level], encoder.lateral[level]), x])
        for layers in encoder.fuse[level]:
            x = g.block(x, layers)
        fused.append(x)
    x = g.convolution(x, encoder.head)
    axis = g.constant(np.array([1], np.int64))
    norm = g.node("ReduceL2", [x, axis], keepdims=1)
    norm = g.node("Max", [norm, g.constant(np.array(1e-12, np.float32))])
    unit = g.node("Div", [x, norm])
    g.nodes.append(helper.make_node("Transpose", [unit], ["descriptors"], name="descriptors", perm=[0, 2, 3, 1]))
    # Cosines as a convolution, and only the greatest divided by the norm: faster than a product of matrices.
    templates = g.constant(prototypes.unit().detach().numpy()[:, :, None, None].copy())
    greatest = g.node("ReduceMax", [g.node("Conv", [x, templates], kernel_shape=[1, 1]), axis], keepdims=1)
    cosine = g.node("Div", [greatest, norm])
    g.nodes.append(helper.make_node("Squeeze", [cosine, axis], ["certainty"], name="certainty"))
    read = dict(zip((*features[1:], fused[-2]), WIDTHS, strict=True))
    for node in g.nodes:
        for values in (node.input, node.output):
            values[:] = [read.get(value, value) for value in values]
    graph = helper.make_graph(
        g.nodes,
        "parts_encoder",
        [helper.make_tensor_value_info("images", TensorProto.UINT8, ["frames", "height", "width", 3])],
        [
            helper.make_tensor_value_info("descriptors", TensorProto.FLOAT, ["frames", "rows", "columns", 64]),
            helper.make_tensor_value_info("certainty", TensorProto.FLOAT, ["frames", "rows", "columns"]),
        ],
        g.constants,
    )
    model = helper.make_model(graph, opset_imports=[helper.make_opsetid("", 18)], ir_version=8, producer_name="")
    onnx.checker.check_model(model)
    return model


def ship(model: onnx.ModelProto, templates: Mapping[str, np.ndarray], folder: Path) -> str:
    """Write a network and its templates, (64,) each by name. Returns its size and fingerprint."""
    data = model.SerializeToString()
    fingerprint = f"parts-encoder:{hashlib.sha256(data).hexdigest()[:16]}"
    folder.mkdir(parents=True, exist_ok=True)
    (folder / "parts_encoder.onnx").write_bytes(data)
    library = TemplateLibrary(
        Template(name, vector, fingerprint, "learned with the encoder") for name, vector in templates.items()
    )
    path = folder / "templates.safetensors"  # which also holds those of signs
    others = [template for template in TemplateLibrary.load(path) if template.name in SIGNS] if path.exists() else []
    library.with_templates(others).save(path)
    return f"{len(data) / 1e6:.1f} MB, {fingerprint}"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--checkpoint", type=Path, required=True)
    parser.add_argument("--data", type=Path, required=True, help="holds the photographs that it was trained on")
    parser.add_argument("--out", type=Path, default=ASSETS)
    options = parser.parse_args()
    state = torch.load(options.checkpoint, weights_only=True, map_location="cpu")
    networks = Trained()
    networks.load_state_dict(state["mean"])
    networks.eval()
    templates = dict(zip(ATTRIBUTES, networks.prototypes.unit().detach().numpy(), strict=True))
    made = rounded(build(networks.encoder, networks.prototypes), examples(options.data))
    print(f"{ship(made, templates, options.out)}, from step {state['step']}")
    (options.out / DETECTOR_PATH.name).write_bytes(graph_of(networks.people).SerializeToString())


if __name__ == "__main__":
    main()
