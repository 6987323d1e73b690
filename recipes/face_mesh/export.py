"""Writes MediaPipe's Attention Mesh as an ONNX graph: ``python -m recipes.face_mesh.export WHEEL --out DIR``.

Grishchenko et al., CVPR Workshops 2020. WHEEL is that of ``mediapipe==0.10.21``. The weights are unchanged.
The original crops lips and eyes out of its features with operators of MediaPipe's own; here, standard ones do that.
For the input and the outputs, see `motionveil.networks.landmarks`.
"""

import argparse
import zipfile
from pathlib import Path
from typing import Any

import numpy as np
import onnx
import tflite
from flatbuffers import flexbuffers
from onnx import TensorProto, helper

from motionveil.networks.landmarks import ATTENTION_PATH, FACE_PIXELS

from ..encoder.graph import GraphWriter

_MEMBER = "mediapipe/modules/face_landmark/face_landmark_with_attention.tflite"
_STRIDE, _CROP = 4, 16  # pixels per cell of the features, and cells along a side of a crop of them
_IRIS = 5  # its landmarks, which are left out


class Converter(GraphWriter):
    """Writes the tensors of a TensorFlow Lite model on demand, with their channels first."""

    def __init__(self, data: bytes) -> None:
        super().__init__()
        self.model = tflite.Model.GetRootAs(data)
        self.graph = self.model.Subgraphs(0)
        operators = map(self.graph.Operators, range(self.graph.OperatorsLength()))
        self.makers = {each.Outputs(0): each for each in operators}
        self.names = {self.graph.Inputs(0): self.node("Transpose", ["image"], perm=[0, 3, 1, 2])}

    def kind(self, operator: Any) -> str:
        code = self.model.OperatorCodes(operator.OpcodeIndex())
        return str(code.CustomCode().decode() if code.CustomCode() else tflite.opcode2name(code.BuiltinCode()))

    def shape(self, tensor: int) -> list[int]:
        return [*map(int, self.graph.Tensors(tensor).ShapeAsNumpy())]

    def weights(self, tensor: int) -> np.ndarray:
        """Those from which a tensor is dequantised."""
        stored = self.graph.Tensors(self.makers[tensor].Inputs(0))
        return np.frombuffer(self.model.Buffers(stored.Buffer()).DataAsNumpy(), np.float16).reshape(self.shape(tensor))

    def floats(self, *values: Any) -> str:
        return self.constant(np.array(values, np.float32))

    def integers(self, *values: Any) -> str:
        return self.constant(np.array(values, np.int64))

    def value(self, tensor: int) -> str:
        if tensor not in self.names:
            self.names[tensor] = self._result(self.makers[tensor])
        return self.names[tensor]

    def _result(self, operator: Any) -> str:
        first, *others = operator.InputsAsNumpy().tolist()
        x, shape = self.value(first), self.shape(operator.Outputs(0))
        match kind := self.kind(operator):
            case "CONV_2D" | "DEPTHWISE_CONV_2D":
                return self._convolution(x, operator, is_depthwise=kind != "CONV_2D")
            case "PRELU":
                return self.node("PRelu", [x, self.constant(self.weights(others[0]).reshape(-1, 1, 1), half=True)])
            case "ADD":
                return self.node("Add", [x, self.value(others[0])])
            case "MAX_POOL_2D":
                return self.node("MaxPool", [x], kernel_shape=[2, 2], strides=[2, 2])
            case "PAD":
                return self.node("Pad", [x, self.integers(0, 0, 0, 0, 0, shape[3] - self.shape(first)[3], 0, 0)])
            case "RESHAPE":
                return self.node("Reshape", [x, self.integers(*shape[1:])])
            case "MUL":  # converts between pixels and cells. Here, all points stay in pixels
                return x
            case "Landmarks2TransformMatrix":
                return self._matrix(x, options_of(operator))
            case "TransformTensorBilinear":
                return self._crop(x, self.value(others[0]), self.shape(first)[1])
            case "TransformLandmarks":
                return self._mapped(self.node("Div", [x, self.floats(_STRIDE)]), self.value(others[0]))
        raise ValueError(f"{kind} is not an operator of Attention Mesh")

    def _convolution(self, x: str, operator: Any, *, is_depthwise: bool) -> str:
        options = (tflite.DepthwiseConv2DOptions if is_depthwise else tflite.Conv2DOptions)()
        options.Init(operator.BuiltinOptions().Bytes, operator.BuiltinOptions().Pos)
        weight = self.weights(operator.Inputs(1)).transpose((3, 0, 1, 2) if is_depthwise else (0, 3, 1, 2))
        inputs = [x, *(self.constant(each, half=True) for each in (weight, self.weights(operator.Inputs(2))))]
        padding = "SAME_UPPER" if options.Padding() == tflite.Padding.SAME else "VALID"
        strides, groups = [options.StrideH(), options.StrideW()], len(weight) if is_depthwise else 1
        return self.node("Conv", inputs, strides=strides, auto_pad=padding, group=groups)

    def _matrix(self, mesh: str, options: dict[str, Any]) -> str:
        """The map (3, 2) from the cells of a crop to the box around some landmarks, which two of them make level."""
        points = self.node("Gather", [mesh, self.integers(0, 1)], axis=1)
        own, left, right = (
            self.node("Gather", [points, self.integers(*np.ravel(options[name]))])
            for name in ("subset_idxs", "left_rotation_idx", "right_rotation_idx")
        )
        across = self.node("Sub", [right, left])
        across = self.node("Div", [across, self.node("ReduceL2", [across])])
        axes = self.node("Concat", [across, self.node("MatMul", [across, self.floats((0, 1), (-1, 0))])], axis=0)
        level = self.node("Gemm", [axes, own], transB=1)
        low, high = (self.node(name, [level], axes=[1]) for name in ("ReduceMin", "ReduceMax"))
        scales = self.floats([options["scale_x"] / _CROP], [options["scale_y"] / _CROP])
        steps = self.node("Mul", [self.node("Sub", [high, low]), scales])
        corner = self.node("Sub", [self.node("Mean", [low, high]), self.node("Mul", [steps, self.floats(_CROP / 2)])])
        rows = [self.node("Mul", [axes, steps]), self.node("Gemm", [corner, axes], transA=1)]
        return self.node("Concat", rows, axis=0)

    def _mapped(self, points: str, matrix: str) -> str:
        with_ones = self.node("Pad", [points, self.integers(0, 0, 0, 1), self.constant(np.array(1, np.float32))])
        return self.node("MatMul", [with_ones, matrix])

    def _crop(self, features: str, matrix: str, side: int) -> str:
        pixels = self._mapped(self.floats(*np.mgrid[:_CROP, :_CROP][::-1].reshape(2, -1).T), matrix)
        grid = self.node("Sub", [self.node("Mul", [pixels, self.floats(2 / _STRIDE / (side - 1))]), self.floats(1)])
        grid = self.node("Reshape", [grid, self.integers(1, _CROP, _CROP, 2)])
        return self.node("GridSample", [features, grid], align_corners=1)


def options_of(operator: Any) -> dict[str, Any]:
    return dict(flexbuffers.Loads(operator.CustomOptionsAsNumpy().tobytes()))


def converted(data: bytes) -> onnx.ModelProto:
    """The network with the finer landmarks of lips and eyes in place of those of the whole face."""
    writer = Converter(data)
    whole, *_, flag = writer.graph.OutputsAsNumpy().tolist()
    mesh = writer.node("Reshape", [writer.value(writer.makers[whole].Inputs(0)), writer.integers(-1, 3)])
    for tensor, operator in writer.makers.items():
        if writer.kind(operator) == "TransformLandmarks" and writer.shape(tensor)[1] > _IRIS:
            matrix = writer.makers[writer.makers[operator.Inputs(1)].Inputs(0)]
            places = [[(each, 0), (each, 1)] for each in options_of(matrix)["subset_idxs"]]
            mesh = writer.node("ScatterND", [mesh, writer.integers(*places), writer.value(tensor)])
    outputs = {writer.node("Unsqueeze", [mesh, writer.integers(0)]): [1, 468, 3], writer.value(flag): [1, 1, 1, 1]}
    inputs, results = (
        [helper.make_tensor_value_info(name, TensorProto.FLOAT, shape) for name, shape in each.items()]
        for each in ({"image": [1, FACE_PIXELS, FACE_PIXELS, 3]}, outputs)
    )
    graph = helper.make_graph(writer.nodes, "attention_mesh", inputs, results, writer.constants)
    return helper.make_model(graph, opset_imports=[helper.make_opsetid("", 17)])


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("wheel", type=Path)
    parser.add_argument("--out", type=Path, required=True)
    options = parser.parse_args()
    with zipfile.ZipFile(options.wheel) as wheel:
        model = converted(wheel.read(_MEMBER))
    onnx.checker.check_model(model, full_check=True)
    onnx.save(model, options.out / ATTENTION_PATH.name)


if __name__ == "__main__":
    main()
