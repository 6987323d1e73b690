"""Inference with PyTorch, on a GPU if there is one."""

import threading
from functools import lru_cache
from typing import Any

import numpy as np
import torch

from ..._core.types import Float32Array
from . import ModuleSource, Shapes

_MAX_SHAPES = 4  # number of input shapes for which a network is kept
_TYPES = {"f32": torch.float32, "bf16": torch.bfloat16, "f16": torch.float16}


class TorchNetwork:
    """A torch module. All items of a call run as one batch, with fused attention."""

    def __init__(self, source: ModuleSource, precision: str, threads: int | None) -> None:
        on_gpu = torch.cuda.is_available()
        self.device = "cuda" if on_gpu else "cpu"
        if precision == "auto":
            precision = "f32" if not on_gpu else "bf16" if torch.cuda.is_bf16_supported() else "f16"
        self._source, self._type = source, _TYPES[precision]
        self._lock, self._module = threading.Lock(), lru_cache(_MAX_SHAPES)(self._build)
        self.digest = source.digest
        where = torch.cuda.get_device_name(self.device) if on_gpu else "CPU"
        self.engine = f"torch {torch.__version__.split('+')[0]} {where} {precision}"

    def _build(self, shapes: Shapes) -> Any:
        return self._source.build(shapes).to(self.device)

    def __call__(self, *inputs: Any) -> tuple[Float32Array, ...]:
        """Run on arrays (T, ...). Returns float32 arrays."""
        with self._lock:
            module = self._module(tuple(tuple(array.shape[1:]) for array in inputs))
        tensors = [torch.tensor(np.ascontiguousarray(np.asarray(array)), device=self.device) for array in inputs]
        is_lower = self._type != torch.float32
        with torch.inference_mode(), torch.autocast(self.device, self._type if is_lower else None, enabled=is_lower):
            found = module(*tensors)
        values = found if isinstance(found, tuple) else (found,)
        return tuple(value.float().cpu().numpy() for value in values)
