"""Reads checkpoints from before PyTorch 1.6, such as RAFT's. PyTorch itself loads them only by running their code.

Such a file has five pickles (a magic number, a version, the platform, the content, and the keys of its storages), and
then each storage: the number of its elements in 8 bytes, and these.
"""

import pickle
import struct
from collections import OrderedDict
from io import BufferedReader
from types import ModuleType
from typing import Any, NamedTuple, override

MAGIC = b"\x80\x02\x8a\x0a" + 0x1950A86A20F9469CFC6C.to_bytes(10, "little") + b"."  # the first pickle
_TYPES = {
    "DoubleStorage": "float64",
    "FloatStorage": "float32",
    "HalfStorage": "float16",
    "LongStorage": "int64",
    "IntStorage": "int32",
    "ByteStorage": "uint8",
    "BoolStorage": "bool",
}


class _View(NamedTuple):
    """Stands for a tensor until its storage has been read. Offset and strides count elements."""

    key: str
    offset: int
    shape: tuple[int, ...]
    strides: tuple[int, ...]


class _Unpickler(pickle.Unpickler):
    """Builds plain data and `_View` only. It imports nothing, and notes the type of each storage by its key."""

    def __init__(self, file: BufferedReader, types: dict[str, str]) -> None:
        super().__init__(file, encoding="latin1")
        self._types = types

    @override
    def find_class(self, module: str, name: str) -> Any:
        match module, name:
            case "collections", "OrderedDict":
                return OrderedDict
            case "torch._utils", "_rebuild_tensor" | "_rebuild_tensor_v2":
                return lambda *arguments: _View(*arguments[:4])
            case "torch._utils", "_rebuild_parameter":
                return lambda view, *_: view
            case "torch", _ if name in _TYPES:
                return _TYPES[name]
        raise pickle.UnpicklingError(f"{module}.{name} is not a tensor")

    @override
    def persistent_load(self, identifier: Any) -> str:
        match identifier:
            case "storage", str(kind), str(key), _, _, None if kind in _TYPES.values():
                self._types[key] = kind
                return key
        raise pickle.UnpicklingError("unknown kind of storage")


def read_legacy(file: BufferedReader, torch: ModuleType) -> Any:
    """The content of a file that begins with `MAGIC`, with tensors on the CPU. Raises any error if it is damaged."""
    types, storages, end = dict[str, str](), dict[str, Any](), file.seek(0, 2)
    file.seek(len(MAGIC))
    _, _, content, keys = (_Unpickler(file, types).load() for _ in range(4))
    for key in keys:
        dtype = getattr(torch, types[key])
        size = struct.unpack("<Q", file.read(8))[0] * dtype.itemsize
        if size > end - file.tell():
            raise EOFError
        storages[key] = torch.empty(size, dtype=torch.uint8).view(dtype)
        file.readinto(storages[key].numpy())

    def resolved(value: Any) -> Any:
        if isinstance(value, _View):  # `as_strided` checks the bounds
            return storages[value.key].as_strided(value.shape, value.strides, value.offset)
        return {name: resolved(each) for name, each in value.items()} if isinstance(value, dict) else value

    return resolved(content)
