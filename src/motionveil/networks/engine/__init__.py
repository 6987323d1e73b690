"""Inference engines, and reading of network weights. The only package that uses an inference library."""

import hashlib
import os
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from importlib import import_module
from importlib.util import find_spec
from pathlib import Path
from typing import Any, Protocol, Self, cast

import numpy as np
import platformdirs

from ..._core.errors import DependencyError, OptionError, WeightsError
from ..._core.types import Float32Array
from .legacy import MAGIC, read_legacy

Shapes = tuple[tuple[int, ...], ...]  # input shapes, without the batch axis

ENGINES = {
    "openvino": ("openvino", "OpenVINONetwork"),
    "torch": ("torch", "TorchNetwork"),
}
"""Engines: name → (module in this package, class). To add one, write a module and add a line here."""

PRECISIONS = ("auto", "f32", "bf16", "f16")


class InferenceNetwork(Protocol):
    """A network ready to run. One object may be called from several threads."""

    engine: str  # description, for instance "openvino 2026.1 CPU bf16"
    digest: str  # hash of the weights and everything else that defines the network

    def __call__(self, *inputs: Any) -> tuple[Float32Array, ...]:
        """Run on a batch of arrays."""
        ...


@dataclass(frozen=True)
class ModuleSource:
    """A network defined by a torch module."""

    name: str  # for messages
    digest: str  # hash of the weights and all settings
    module: str  # the defining Python module, for instance "motionveil.networks.vit"
    build: Callable[[Shapes], Any]  # creates the torch module for items of these shapes


@dataclass(frozen=True)
class FileSource:
    """A network in an ONNX or TensorFlow Lite file."""

    path: Path
    outputs: tuple[str, ...] = ()  # names of values to return instead of the network's own outputs
    dynamic: bool = False  # compile it once for all input sizes, which runs a little slower
    compact: bool = False  # keep 8-bit matrices as they are in memory, which changes the last digits of results
    allows_bf16: bool = False  # its results were compared with those in f32, and hardly differ
    data: bytes | None = None  # used in place of the file

    @property
    def name(self) -> str:
        return self.path.name

    @property
    def digest(self) -> str:
        return hashlib.sha256(self.contents()).hexdigest()

    def contents(self) -> bytes:
        """Read the file, which is not kept in memory. Raises WeightsError if that fails."""
        if self.data is not None:
            return self.data
        if self.path.exists() and not self.path.is_file():
            raise WeightsError(f"{self.path} is not a file; give a network in ONNX format")
        try:
            return self.path.read_bytes()
        except OSError as error:
            raise WeightsError(f"{self.path} cannot be read ({error.strerror}); reinstall motionveil") from error


def load_network(
    source: Path | ModuleSource | FileSource,
    *,
    engine: str = "auto",
    precision: str = "auto",
    threads: int | None = None,
) -> InferenceNetwork:
    """Load a network on an engine.

    Args:
        source: A file, or a torch module.
        engine: A name in `ENGINES`, or 'auto': torch if it can use a GPU, otherwise OpenVINO.
        precision: 'auto' selects bf16 if the CPU supports it, and a file `allows_bf16`; otherwise f32.
        threads: Number of CPU threads; None for all.

    Raises:
        WeightsError: If the file is missing or not a network.
        OptionError: If the engine does not support the options.
        DependencyError: If a package is missing.
    """
    if engine != "auto" and engine not in ENGINES:
        raise OptionError(f"unknown engine {engine!r}; choose from auto, {', '.join(ENGINES)}")
    if precision not in PRECISIONS:
        raise OptionError(f"unknown precision {precision!r}; choose from {', '.join(PRECISIONS)}")
    if isinstance(source, Path):
        source = FileSource(source)
    if engine == "auto":
        engine = "torch" if isinstance(source, ModuleSource) and has_cuda() else "openvino"
    module, name = ENGINES[engine]
    if module == "torch":
        require_torch()
        if isinstance(source, FileSource):
            raise OptionError(f"{source.name} runs on openvino only; omit `engine`")
    network = getattr(import_module(f"{__package__}.{module}"), name)
    return cast(InferenceNetwork, network(source, precision, threads))


def has_cuda() -> bool:
    """Whether torch is installed and finds a GPU."""
    return find_spec("torch") is not None and bool(import_module("torch").cuda.is_available())


def describe_engine() -> str:
    """Describe the engine that 'auto' selects on this machine for networks defined in torch."""
    if find_spec("torch") is None:
        return "none; torch is required"
    if has_cuda():
        return f"torch on {import_module('torch').cuda.get_device_name()}; or --engine openvino, on the CPU"
    core = import_module(f"{__package__}.openvino").import_openvino().Core()
    kinds = core.get_property("CPU", "OPTIMIZATION_CAPABILITIES")
    floats = "bf16" if "BF16" in kinds else "f32; this CPU has no bf16"
    return f"openvino on {core.get_property('CPU', 'FULL_DEVICE_NAME')} in {floats}"


def cache_folder() -> Path:
    """The folder of compiled networks: MOTIONVEIL_CACHE, or one in the user's cache directory. Safe to delete."""
    return Path(os.environ.get("MOTIONVEIL_CACHE") or Path(platformdirs.user_cache_dir("motionveil")) / "networks")


# Weight files: loaded without executing any code


def require_torch() -> Any:
    """Import torch. Raises DependencyError if it is not installed."""
    try:
        return import_module("torch")
    except ImportError as error:
        raise DependencyError("this needs PyTorch; install it with: pip install 'motionveil[torch]'") from error


def read_checkpoint(path: str | Path) -> dict[str, Any]:
    """Tensors by name (torch, on the CPU) from a .safetensors file or a checkpoint of PyTorch.

    Nested state dicts (teacher, state_dict, …) are unwrapped. If training left prefixes ('module.', 'backbone.'), they
    are removed, and tensors without them are dropped. Pickled code is rejected, never executed.

    Raises:
        WeightsError: If the file is missing, damaged, or not a checkpoint.
        DependencyError: If torch is not installed.

    Example:
        ```
        state_dict = read_checkpoint("dino_deitsmall8_pretrain.pth")
        ```
    """
    torch, found = require_torch(), _read(Path(path))
    for name in ("state_dict", "model", "teacher", "model_state_dict", "model_state"):
        if isinstance(found, Mapping) and isinstance(found.get(name), Mapping):
            found = found[name]
    given = found.items() if isinstance(found, Mapping) else ()
    tensors = {str(name): value for name, value in given if isinstance(value, torch.Tensor)}
    if not tensors:
        raise WeightsError(f"{path} contains no network weights; give a file with a state dict")
    for prefix in ("module.", "backbone."):
        # A full training checkpoint contains heads besides the backbone, which are not needed.
        if any(name.startswith(prefix) for name in tensors):
            tensors = {name.removeprefix(prefix): value for name, value in tensors.items() if name.startswith(prefix)}
    return tensors


def read_vector(path: str | Path) -> Float32Array:
    """Read a descriptor: the only tensor in a file of the published code, flattened to (D,) float32.

    Raises:
        WeightsError: If the file contains anything else.
    """
    torch, found = require_torch(), _read(Path(path))
    if isinstance(found, Mapping) and len(found) == 1:
        found = next(iter(found.values()))
    if not isinstance(found, torch.Tensor) or sum(length > 1 for length in found.shape) != 1:
        raise WeightsError(f"{path} does not contain a single descriptor; give a file written by save_descriptor")
    return np.asarray(found.flatten().float().numpy(), np.float32)


def _read(path: Path) -> Any:
    """The content of a file, with tensors on the CPU; pickled code is rejected."""
    if not path.is_file():
        raise WeightsError(f"{path} does not exist; check the path")
    try:
        with path.open("rb") as file:
            if (head := file.read(len(MAGIC))) == MAGIC:
                return read_legacy(file, require_torch())
        if head[8:9] == b"{":
            return import_module("safetensors.torch").load_file(str(path))
        return require_torch().load(path, map_location="cpu", weights_only=True)
    except Exception as error:  # readers raise arbitrary errors on damaged files
        raise WeightsError(
            f"{path} is damaged, or contains more than weights; download it again, or give a .safetensors file"
        ) from error
