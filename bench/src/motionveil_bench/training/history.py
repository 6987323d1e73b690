"""The files of a training run: its result, and the checkpoint to resume from."""

import json
import math
import time
from collections.abc import Callable, Mapping
from pathlib import Path
from typing import Any

import msgspec
import torch
from safetensors.torch import load_file
from torch import nn

from motionveil import OptionError, OutputError, WeightsError

from ..files import remove, replacing

HISTORY = "history.json"  # written last; marks the run as finished
_LAST = "last.ckpt"


class Saving:
    """Saves checkpoints, spending at most a tenth of the time on it."""

    def __init__(self) -> None:
        self._ended, self._seconds = -math.inf, 0.0

    def __call__(self, save: Callable[[], None]) -> None:
        start = time.monotonic()
        if start - self._ended >= 10 * self._seconds:
            save()
            self._ended = time.monotonic()
            self._seconds = self._ended - start


def write_state(folder: Path, setup: Mapping[str, Any], state: Mapping[str, Any]) -> None:
    """Store a state of tensors, numbers, strings, lists and dictionaries. setup: the settings that it belongs to."""
    path = folder / _LAST
    try:
        with replacing(path) as temporary:
            torch.save({"told": json.dumps(setup), **state}, temporary)
    except (OSError, RuntimeError) as error:  # torch reports a full disk as RuntimeError
        raise OutputError(f"{path} cannot be written ({error}); choose another place or free some space") from error


def read_state(folder: Path, setup: Mapping[str, Any], kinds: Mapping[str, Any]) -> dict[str, Any] | None:
    """Load a state stored by `write_state`; None if there is none. kinds: types of structured entries.

    Raises:
        WeightsError: If it is damaged.
        OptionError: If it belongs to other settings.
    """
    path = folder / _LAST
    if not path.is_file():
        return None
    try:
        state: dict[str, Any] = torch.load(path, map_location="cpu", weights_only=True)
        before = json.loads(state.pop("told"))
        state |= {name: msgspec.convert(state[name], kind) for name, kind in kinds.items()}
    except Exception as error:  # the reader raises arbitrary errors on damaged files
        raise WeightsError(f"{path} is damaged; remove {folder} and train again") from error
    compare(folder, setup, before)
    return state


def remove_state(folder: Path) -> None:
    """Remove the state, and partial files from a power failure."""
    for path in (folder / _LAST, *folder.glob(f".{_LAST}.part-*")):
        remove(path)


def compare(folder: Path, setup: Mapping[str, Any], before: Mapping[str, Any]) -> None:
    """Raise OptionError if a folder contains a run with different settings."""
    names = [name for name in sorted({*setup, *before}) if setup.get(name) != before.get(name)]
    if names:
        changes = "; ".join(f"{name} was {before.get(name)!r}, is {setup.get(name)!r}" for name in names)
        raise OptionError(f"{folder} holds another training ({changes}); choose another folder, or remove it")


def is_finished(folder: Path) -> bool:
    """Whether a folder contains a finished training run."""
    return (folder / HISTORY).is_file()


def load_trained(network: nn.Module, path: Path) -> None:
    """Load the weights of a finished run into a network, in evaluation mode.

    Raises:
        WeightsError: If they are missing, damaged, or belong to another network.
    """
    try:
        network.load_state_dict(load_file(str(path)))
    except Exception as error:  # safetensors has its own errors
        raise WeightsError(
            f"{path} is missing, damaged or of another network; remove {path.parent} and train again"
        ) from error
    network.eval()
