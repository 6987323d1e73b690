"""Reads TensorFlow's checkpoints without TensorFlow.

The checkpoint NAME is a table, NAME.index, of where each tensor lies in NAME.data-00000-of-00002 and so on (TensorFlow,
core/protobuf/tensor_bundle.proto). Before 2017 it was one file, NAME, a table of the tensors themselves
(core/util/saved_tensor_slice.proto). Tables are those of LevelDB: sorted keys and values in one file
(github.com/google/leveldb, doc/table_format.md). Everything has a checksum, and all are verified.
"""

import math
import re
from collections import defaultdict
from collections.abc import Iterator
from functools import cache
from pathlib import Path
from typing import Any

import numpy as np
import numpy.typing as npt

from motionveil import WeightsError

MAGIC = bytes.fromhex("57fb808b247547db")  # the last bytes of every table
_FILES = re.compile(r"\.(index|meta|data-\d{5}-of-\d{5})$")
# Keyed by TensorFlow dtype (core/framework/types.proto). Tensors of other types, such as text, are left out.
_TYPES = {1: "<f4", 2: "<f8", 3: "<i4", 9: "<i8", 19: "<f2"}

Tensors = Iterator[tuple[str, npt.NDArray[Any]]]
Fields = dict[int, list[Any]]  # values of a protocol buffer by number: int, or bytes (text, packed numbers, a message)


def find_table(path: Path) -> Path | None:
    """Return a TensorFlow checkpoint's table, given its name or any of its files; None if it is not one."""
    index = path.parent / (_FILES.sub("", path.name) + ".index")
    if index.is_file() or _FILES.search(path.name):
        return index
    if path.is_file():
        with path.open("rb") as file:
            file.seek(max(0, path.stat().st_size - len(MAGIC)))
            return path if file.read() == MAGIC else None
    return None


def read_tensorflow(table: Path) -> dict[str, npt.NDArray[Any]]:
    """Read tensors by name. Raises WeightsError if a file is missing or damaged, or has unsupported content."""
    if not table.is_file():
        raise _missing(table)
    try:
        entries = ((key.decode(errors="replace"), _fields(value)) for key, value in _read_table(table.read_bytes()))
        _, header = next(entries)
        old = isinstance(_last(header, 1), bytes)
        return dict(_from_one_file(table, header, entries) if old else _from_shards(table, header, entries))
    except WeightsError:
        raise
    except Exception as error:  # corrupt files can raise anything
        raise WeightsError(f"{table}, or a file beside it, is damaged; download the checkpoint again") from error


def _from_shards(table: Path, header: Fields, entries: Iterator[tuple[str, Fields]]) -> Tensors:
    """Read tensors from separate shard files."""
    if _last(header, 2):
        raise WeightsError(
            f"{table} has its bytes in big-endian order, which is not supported; save it on another machine"
        )
    count = _last(header, 1)
    shards, sizes = [], []
    for number in range(count):
        shards.append(table.with_name(f"{table.stem}.data-{number:05}-of-{count:05}"))
        if not shards[-1].is_file():
            raise _missing(shards[-1])
        sizes.append(shards[-1].stat().st_size)
    left = sum(sizes)
    for name, entry in entries:
        if 7 in entry:
            raise _sliced(table, name)
        if _last(entry, 1) not in _TYPES:
            continue
        kind, shape = np.dtype(_TYPES[_last(entry, 1)]), _shape(_last(entry, 2, b""))
        shard, offset, size = (_last(entry, field) for field in (3, 4, 5))
        left -= size
        # Before allocating, check that tensors fit in their file and do not overlap.
        if size != math.prod(shape) * kind.itemsize or offset + size > sizes[shard] or left < 0:
            raise ValueError(f"{name} does not fit into its file")
        data = np.fromfile(shards[shard], np.uint8, size, offset=offset)
        verify(data, _last(entry, 6))
        yield name, data.view(kind).reshape(shape)


def _from_one_file(table: Path, header: Fields, entries: Iterator[tuple[str, Fields]]) -> Tensors:
    """Read the raw float32 and float64 tensors. Other types only hold counters."""
    shapes = {}
    for saved in map(_fields, _fields(_last(header, 1))[1]):
        name = _last(saved, 1).decode()
        shapes[name] = _shape(_last(saved, 2, b""))
        if len(saved.get(4, [])) > 1:
            raise _sliced(table, name)
    for _, entry in entries:
        tensor = _fields(_last(entry, 2))
        name, values = _last(tensor, 1).decode(), _fields(_last(tensor, 3))
        for field, kind in ((5, "<f4"), (6, "<f8")):
            if field in values:
                yield name, np.frombuffer(_last(values, field), kind).reshape(shapes[name]).copy()


def _missing(path: Path) -> WeightsError:
    return WeightsError(f"{path} does not exist; keep all files of a TensorFlow checkpoint in one folder")


def _sliced(table: Path, name: str) -> WeightsError:
    return WeightsError(f"{table} has {name} in slices, which is not supported; save it without a partitioner")


def _shape(message: bytes) -> list[int]:
    dimensions = _fields(message).get(2, [])
    if len(dimensions) > 32:  # their product could take for ever
        raise ValueError("too many dimensions")
    return [_last(_fields(dimension), 1) for dimension in dimensions]


def _fields(message: bytes) -> Fields:
    """Return the fields of a message (protobuf.dev/programming-guides/encoding)."""
    found, place = defaultdict[int, list[Any]](list), 0
    value: int | bytes
    while place < len(message):
        (tag,), place = _integers(message, 1, place)
        if tag & 7 == 0:
            (value,), place = _integers(message, 1, place)
        elif tag & 7 == 2:
            (length,), place = _integers(message, 1, place)
            value, place = message[place : place + length], place + length
        else:
            length = {1: 8, 5: 4}[tag & 7]
            value, place = int.from_bytes(message[place : place + length], "little"), place + length
        found[tag >> 3].append(value)
    return dict(found)


def _last(fields: Fields, number: int, default: Any = 0) -> Any:
    """Return a non-repeated field. Zero values are omitted on the wire."""
    return fields.get(number, [default])[-1]


def _integers(data: bytes, count: int, place: int = 0) -> tuple[list[int], int]:
    """Read `count` varints. Returns them and the next offset."""
    found = []
    for _ in range(count):
        number = 0
        for shift in range(0, 70, 7):
            byte = data[place]
            place += 1
            number |= (byte & 127) << shift
            if byte < 128:
                break
        found.append(number)
    return found, place


def _read_table(table: bytes) -> Iterator[tuple[bytes, bytes]]:
    """Return keys and values in order. Raises ValueError or IndexError if the table is damaged."""
    if table[-len(MAGIC) :] != MAGIC:
        raise ValueError("not a table, or cut off")
    (_, _, start, size), _ = _integers(table[-48:], 4)
    end = 0
    for _, handle in _read_block(table, start, size):
        (start, size), _ = _integers(handle, 2)
        # Otherwise a small file could reference the same block many times.
        if start < end:
            raise ValueError("blocks out of order")
        end = start + size
        yield from _read_block(table, start, size)


def _read_block(table: bytes, start: int, size: int) -> Iterator[tuple[bytes, bytes]]:
    """Return keys and values. A key is stored as the length of its common prefix with the last one, and the rest."""
    block, checksum = table[start : start + size + 1], table[start + size + 1 : start + size + 5]
    verify(np.frombuffer(block, np.uint8), int.from_bytes(checksum, "little"))
    if block[size]:
        raise ValueError("compressed, which is not supported")
    # The block ends with the positions of complete keys, for binary search, and their number.
    end = size - 4 - 4 * int.from_bytes(block[size - 4 : size], "little")
    key, place = b"", 0
    while place < end:
        (shared, more, length), place = _integers(block, 3, place)
        value = place + more
        key, place = key[:shared] + block[place:value], value + length
        if len(key) > 4096:  # prevents keys that grow with every entry
            raise ValueError("a key is too long")
        yield key, block[value:place]


_LANE = 64
_ALL_ONES = bytes.fromhex("54641f64")  # changes the checksum register from all zeros to all ones, its initial value


def verify(data: npt.NDArray[np.uint8], expected: int) -> None:
    """Raise ValueError unless the data have this checksum: CRC-32C, masked as in LevelDB (util/crc32c.h).

    A loop over bytes would take minutes. CRCs are linear: lanes of 64 bytes are processed in parallel, then combined in
    pairs by xor.
    """
    table, passed = _steps()
    padding = np.zeros(-(len(_ALL_ONES) + len(data)) % _LANE, np.uint8)
    lanes = np.concatenate([padding, np.frombuffer(_ALL_ONES, np.uint8), data]).reshape(-1, _LANE)
    found = np.zeros(len(lanes), np.uint32)
    for column in lanes.T:
        found = table[(found ^ column) & 255] ^ (found >> 8)
    while len(found) > 1:
        found = np.concatenate([np.zeros(len(found) % 2, np.uint32), found])
        found = _pass(found[::2], passed) ^ found[1::2]
        passed = _pass(passed, passed)
    checksum = int(found[0]) ^ 0xFFFFFFFF
    if ((checksum >> 15 | checksum << 17) + 0xA282EAD8) & 0xFFFFFFFF != expected:
        raise ValueError("a checksum is wrong")


def _pass(registers: npt.NDArray[np.uint32], passed: npt.NDArray[np.uint32]) -> npt.NDArray[np.uint32]:
    """Return the register after a number of zero bytes, from the contribution of each of its bits."""
    found = np.zeros_like(registers)
    for bit, value in enumerate(passed):
        found ^= (registers >> bit & 1) * value
    return found


@cache
def _steps() -> tuple[npt.NDArray[np.uint32], npt.NDArray[np.uint32]]:
    """Return the effect of a zero byte on each register below 256, and of a lane of zeros on each bit."""
    bits = np.uint32(1) << np.arange(32, dtype=np.uint32)
    # A zero bit shifts the register, and adds the polynomial if the lowest bit was set.
    passed = bits >> np.uint32(1)
    passed[0] = 0x82F63B78
    for _ in range(3):
        passed = _pass(passed, passed)
    table = _pass(np.arange(256, dtype=np.uint32), passed)
    for _ in range(_LANE.bit_length() - 1):
        passed = _pass(passed, passed)
    return table, passed
