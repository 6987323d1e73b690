"""Inference with OpenVINO: bfloat16 where the CPU and the network allow it. Torch modules are converted.

Compiled networks are kept in a cache: one folder per entry, with a checksum, written atomically.
"""

import contextlib
import hashlib
import logging
import os
import sys
import threading
import warnings
from functools import cache, lru_cache
from importlib import import_module
from importlib.metadata import version
from importlib.util import find_spec
from pathlib import Path
from typing import Any

import numpy as np

from ..._core.atomic_files import remove, temporary_path
from ..._core.concurrency import thread_limit
from ..._core.errors import OptionError, WeightsError
from ..._core.types import Float32Array
from . import FileSource, ModuleSource, cache_folder, require_torch

Inputs = tuple[tuple[tuple[int, ...], str], ...]  # per input: shape without the batch axis (or none), and dtype

_log = logging.getLogger(__name__)
_lock = threading.Lock()  # tracing changes process-wide warning filters, so networks are converted one at a time
_MAX_SHAPES = 4  # number of input shapes for which a network stays compiled
_MAX_KERNELS = 600  # kernel cache size for dynamic networks: about a dozen input shapes at 4 MB each
_COMPILED, _DIGEST = "model.blob", "sha256"  # files of a cache entry
_MAX_BYTES = 2_000_000_000  # size of the cache


def import_openvino() -> Any:
    """Import OpenVINO on first use, as that takes a third of a second, and without its telemetry.

    OpenVINO reports its import to its vendor, unless the telemetry package is missing, in which case it uses a stub.
    That package is therefore blocked from being imported in this process.
    """
    sys.modules.setdefault("openvino_telemetry", None)  # type: ignore[arg-type]
    return import_module("openvino")


class OpenVINONetwork:
    """A network on the CPU.

    OpenVINO runs static shapes faster than dynamic ones, so the network is compiled for each input shape, and the most
    recent ones are kept. Items are processed one at a time, which is as fast on a CPU and takes less memory.
    """

    def __init__(self, source: ModuleSource | FileSource, precision: str, threads: int | None) -> None:
        openvino = import_openvino()
        self._source, self._core = source, openvino.Core()
        self._is_dynamic = isinstance(source, FileSource) and source.dynamic
        if precision == "f16":
            raise OptionError("f16 requires a GPU; on a CPU choose auto, bf16 or f32")
        floats = precision
        if precision == "auto":
            # In bf16, SAM's decoder misjudges its masks, and the pose network's heatmaps are off by a fifth.
            is_allowed = isinstance(source, ModuleSource) or source.allows_bf16
            is_supported = "BF16" in self._core.get_property("CPU", "OPTIMIZATION_CAPABILITIES")
            floats = "bf16" if is_allowed and is_supported else "f32"
        hints: dict[str, Any] = {"INFERENCE_PRECISION_HINT": floats, "PERFORMANCE_HINT": "LATENCY"}
        hints["ENABLE_CPU_PINNING"] = False  # otherwise several processes crowd onto the first cores
        if self._is_dynamic:
            hints["CPU_RUNTIME_CACHE_CAPACITY"] = _MAX_KERNELS
        if isinstance(source, FileSource) and source.compact:
            hints["DYNAMIC_QUANTIZATION_GROUP_SIZE"] = 0  # arithmetic stays in floats on all processors
        if limits := [limit for limit in (threads, thread_limit()) if limit]:
            hints["INFERENCE_NUM_THREADS"] = min(limits)
        self._lock = threading.Lock()
        self._compile = lru_cache(_MAX_SHAPES)(lambda inputs: self._compiled_for(inputs, hints))
        self.digest = source.digest
        self.engine = f"openvino {openvino.get_version().split('-')[0]} CPU {floats}"
        self._entry = f"compiled-{hashlib.sha256(self.digest.encode()).hexdigest()[:16]}"
        # Files in the cache were parsed before, so checking them again would only take time and memory.
        if isinstance(source, FileSource) and not any(cache_folder().glob(f"{self._entry}-*")):
            self._read_file(source)

    def __call__(self, *inputs: Any) -> tuple[Float32Array, ...]:
        """Run on arrays (T, ...), one item at a time. Returns float32 arrays."""
        arrays = [np.ascontiguousarray(np.asarray(array)) for array in inputs]
        shapes = [() if self._is_dynamic else array.shape[1:] for array in arrays]
        with self._lock:
            compiled = self._compile(tuple(zip(shapes, (str(array.dtype) for array in arrays), strict=True)))
        outputs: list[list[Float32Array]] = [[] for _ in compiled.outputs]
        for index in range(len(arrays[0])):
            # Return views of the request's buffers: full-resolution copies would take tens of megabytes.
            request = compiled.create_infer_request()
            request.infer([array[index : index + 1] for array in arrays], share_inputs=True, share_outputs=True)
            for number, found in enumerate(outputs):
                found.append(np.asarray(request.get_output_tensor(number).data, np.float32))
        return tuple(found[0] if len(found) == 1 else np.concatenate(found) for found in outputs)

    def _compiled_for(self, inputs: Inputs, hints: dict[str, Any]) -> Any:
        """Compile the network, or load it from the cache. Entries that are damaged are replaced."""
        device = [self._core.get_property("CPU", name) for name in ("FULL_DEVICE_NAME", "OPTIMIZATION_CAPABILITIES")]
        if isinstance(self._source, FileSource):
            made_of: Any = self._source.outputs, _saturates()
        else:
            code = (str(getattr(find_spec(self._source.module), "origin", "")), __file__)
            made_of = *(_digest_of(Path(path)) for path in code), version("torch"), version("motionveil")
        openvino_version = import_openvino().get_version()
        key = repr((self.digest, made_of, inputs, hints, device, openvino_version)).encode()
        folder = cache_folder() / f"{self._entry}-{hashlib.sha256(key).hexdigest()[:24]}"
        with contextlib.suppress(OSError, RuntimeError):
            if (folder / _DIGEST).read_text() == _digest_of(folder / _COMPILED):
                os.utime(folder)
                return self._core.import_model((folder / _COMPILED).read_bytes(), "CPU", hints)
        compiled = self._core.compile_model(self._model(inputs), "CPU", hints)
        with contextlib.suppress(OSError, RuntimeError):
            _store(folder, compiled.export_model().getvalue())
        return compiled

    def _model(self, inputs: Inputs) -> Any:
        """The uncompiled model for these inputs, with batch size 1."""
        if isinstance(self._source, ModuleSource):
            model = _converted(self._source, inputs)
        else:
            model = self._read_file(self._source)
            if _saturates():
                _limit_weights(model)
            if self._source.compact:
                _group_by_rows(model)
        shapes = (shape or list(model.input(index).partial_shape)[1:] for index, (shape, _) in enumerate(inputs))
        model.reshape({index: [1, *shape] for index, shape in enumerate(shapes)})
        return model

    def _read_file(self, source: FileSource) -> Any:
        path, names = source.path, source.outputs
        try:  # TensorFlow Lite is read from files only
            is_onnx = path.suffix != ".tflite"
            model = self._core.read_model(source.contents(), b"") if is_onnx else self._core.read_model(str(path))
        except RuntimeError as error:
            raise WeightsError(f"{path} is not a network that OpenVINO can read; reinstall motionveil") from error
        if not names:
            return model
        values = {name: value for each in model.get_ops() for value in each.outputs() for name in value.get_names()}
        return import_openvino().Model([values[name] for name in names], model.get_parameters(), path.stem)


def _converted(source: ModuleSource, inputs: Inputs) -> Any:
    """Convert a torch module to an OpenVINO model."""
    torch, openvino = require_torch(), import_openvino()
    shapes = tuple(shape for shape, _ in inputs)
    _log.info("%s: converting the network for this size, once", source.name)
    with _lock, warnings.catch_warnings():
        warnings.simplefilter("ignore")  # those of the export concern developers of the network only
        module = source.build(shapes)
        zeros = tuple(torch.zeros((1, *shape), dtype=getattr(torch, kind)) for shape, kind in inputs)
        with torch.no_grad():
            return openvino.convert_model(torch.export.export(module, zeros))


def _group_by_rows(model: Any) -> None:
    """Give 8-bit matrices and their scales the shape (rows, groups, n), in which OpenVINO does not unpack them."""
    operations = import_module("openvino.opset13")
    for reshape in (each for each in model.get_ops() if each.get_type_name() == "Reshape"):
        scaled = reshape.input_value(0).get_node()
        if scaled.get_type_name() == "Multiply" and scaled.input_value(0).get_node().get_type_name() == "Convert":
            for port in (scaled.input_value(0).get_node().input(0), scaled.input(1)):
                values = port.get_source_output().get_node().data
                grouped = values.reshape(reshape.output(0).shape[0], -1, values.shape[-1])
                port.replace_source_output(operations.constant(grouped).output(0))
    model.validate_nodes_and_infer_types()


# The cache


def _digest_of(path: Path) -> str:
    with path.open("rb") as file:
        return hashlib.file_digest(file, "sha256").hexdigest()


def _store(folder: Path, data: bytes) -> None:
    """Create a cache entry, and delete the least recently used ones if the cache is too large."""
    with temporary_path(folder, folder=True) as working:
        (working / _COMPILED).write_bytes(data)
        (working / _DIGEST).write_text(hashlib.sha256(data).hexdigest())
        if folder.exists():
            remove(folder)
        working.rename(folder)
    total = 0
    entries = [path for path in folder.parent.iterdir() if (path / _DIGEST).is_file()]
    for entry in sorted(entries, key=lambda path: -path.stat().st_mtime):
        total += sum(path.stat().st_size for path in entry.iterdir())
        if total > _MAX_BYTES:
            remove(entry)


# Processors without VNNI multiply 8-bit integers in pairs, and add both products in 16 bits, which saturates for large
# values. OpenVINO uses these instructions regardless, and detection misses people.


@cache
def _saturates() -> bool:
    """Whether 8-bit convolutions overflow on this CPU.

    No property of OpenVINO reports this, so a small convolution is tested.
    """
    openvino, operations, channels = import_openvino(), import_module("openvino.opset13"), 16
    image = operations.parameter([1, channels, 8, 8], np.float32)
    weights = np.full((channels, channels, 1, 1), 127, np.int8)
    product = operations.convolution(
        operations.fake_quantize(image, *map(np.float32, (0, 255, 0, 255)), 256),
        operations.multiply(operations.convert(weights, np.float32), np.ones((channels, 1, 1, 1), np.float32)),
        [1, 1],
        [0, 0],
        [0, 0],
        [1, 1],
    )
    model = openvino.Model([product], [image])
    compiled = openvino.Core().compile_model(model, "CPU", {"INFERENCE_PRECISION_HINT": "f32"})
    brightest = np.full((1, channels, 8, 8), 255, np.float32)
    return bool(compiled([brightest])[0].min() < 0.99 * 127 * 255 * channels)


def _limit_weights(model: Any) -> None:
    """Round the 8-bit weights of a model more coarsely, in place, where their products could saturate.

    Steps become up to twice as large, for each output channel separately. Depthwise convolutions add no pairs.
    """
    operations = import_module("openvino.opset13")
    for scaled in model.get_ops():
        if scaled.get_type_name() != "Multiply":
            continue
        shifted = scaled.input_value(0).get_node()
        converted = shifted.input_value(0).get_node() if shifted.get_type_name() == "Subtract" else shifted
        constant = converted.input_value(0).get_node() if converted.get_type_name() == "Convert" else converted
        if constant.get_type_name() != "Constant" or constant.data.dtype != np.int8 or constant.data.ndim != 4:
            continue
        weights = constant.data.astype(np.float32)
        pairs = weights[:, : weights.shape[1] // 2 * 2].reshape(len(weights), -1, 2, *weights.shape[2:]).sum(2)
        # 128 times the sum of two weights, times the largest input, 255, fits into 16 bits.
        factors = (np.abs(pairs).max((1, 2, 3), initial=0) / 127).clip(1)[:, None, None, None]
        if factors.max() > 1:
            limited = operations.constant(np.round(weights / factors).astype(np.int8))
            converted.input(0).replace_source_output(limited.output(0))
            scaled.input(1).replace_source_output(operations.multiply(scaled.input_value(1), factors).output(0))
