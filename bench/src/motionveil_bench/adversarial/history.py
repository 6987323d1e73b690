"""The per-round training history of a learned obfuscator, stored on disk."""

import json
from dataclasses import dataclass
from pathlib import Path
from typing import Annotated, Any

import msgspec

from motionveil import WeightsError

from ..settings import Share
from ..training.history import HISTORY
from .settings import Stopped

# Files of a finished run, stored next to its history.
OBFUSCATOR = "obfuscator.safetensors"
UTILITY = "utility.safetensors"


@dataclass(frozen=True)
class PhaseEnd:
    """Summary of a phase: step count, stop reason, and the mean loss, non-utility loss term and training accuracy (of
    the weakest budget network, f_T, or retrieval).
    """

    name: str
    steps: int
    stopped: Stopped
    loss: float
    privacy_loss: float
    accuracy: float


@dataclass(frozen=True)
class Validation:
    """Validation loss and accuracy of f_T and each f_b on the output of f_d."""

    utility_loss: float
    utility_accuracy: Share
    budget_losses: tuple[float, ...] = ()
    budget_accuracies: tuple[Share, ...] = ()


@dataclass(frozen=True)
class Round:
    """One round; round 0 is the pretraining. restarted: whether all f_b were reinitialised before it."""

    round: int
    restarted: bool
    seconds: float
    phases: tuple[PhaseEnd, ...]
    validation: Validation


@dataclass(frozen=True)
class LearningProgress:
    """Training progress: current round and phase, completed and maximum steps in the phase, ETA in seconds (infinite if
    unknown), and the latest validation accuracies of f_T and the strongest f_b (None before the first round).
    """

    round: int
    rounds: int
    phase: str
    step: int
    steps: int
    seconds_left: float
    actions: float | None = None
    attackers: float | None = None


@dataclass(frozen=True)
class Learned:
    """A finished training run: folder, name in the experiment, seed, settings (see `Learning.as_record`), rounds, and
    the remaining fields of its history.
    """

    folder: Path
    name: str
    seed: int
    settings: dict[str, Any]
    rounds: Annotated[tuple[Round, ...], msgspec.Meta(min_length=1)]
    setup: dict[str, Any]

    @property
    def obfuscator(self) -> Path:
        """The file for `learned.load_learned`."""
        return self.folder / OBFUSCATOR


def read_learned(folder: Path) -> Learned:
    """Load a finished run. Raises WeightsError if it is damaged or missing."""
    path = folder / HISTORY
    try:
        record = msgspec.convert(json.loads(path.read_text("utf-8")), dict[str, Any])
        setup = {name: value for name, value in record.items() if name != "rounds"}
        return msgspec.convert({**record, "folder": folder, "setup": setup}, Learned)
    except (OSError, ValueError) as error:
        raise WeightsError(f"{path} is damaged ({error}); remove {folder} and train again") from error
