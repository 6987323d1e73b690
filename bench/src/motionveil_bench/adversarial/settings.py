"""The learned methods, the phases of their training, and its settings."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Annotated, Any, Literal

import msgspec
from msgspec import Meta

from motionveil import OptionError

from ..learned import LowResolution, build_degradation
from ..models import get_network
from ..settings import MOST, Count, CountOrNone, NotNegative, Share, TypedSettings, read_settings

# f_d, which hides; f_T, which recognises actions; f_b, the attackers that it is trained against.
Part = Literal["degradation", "utility", "budget"]

# The non-utility loss term. identity: f_d reproduces its input. attack: each f_b recognises as well as it can.
# reversal: the same, and f_d prevents it. strongest: minus the loss of the strongest f_b. entropy, uniform: the
# confidence of the most confident f_b. contrastive: minus the loss of distinguishing clips.
Term = Literal["", "identity", "attack", "reversal", "strongest", "entropy", "uniform", "contrastive"]

Stopped = Literal["", "steps", "accuracy", "plateau"]


@dataclass(frozen=True)
class Gate:
    """The early-stopping rule of a phase."""

    accuracy: float
    # training: the mean over the last `window` steps, of the worst network if several are trained; validation:
    # evaluated every `window` steps.
    on: Literal["training", "validation"] = "training"
    window: int = 5
    patience: int = 0  # stop after this many steps without validation improvement; 0 to disable

    def is_due(self, step: int) -> bool:
        """Whether an accuracy is needed after this step, counted from 1."""
        return self.on == "training" or step % self.window == 0

    def reason_to_stop(self, accuracies: Sequence[float]) -> Stopped:
        """Return the reason to stop, given the accuracies so far; empty to continue."""
        if self.on == "training":
            recent = accuracies[-self.window :]
            full = len(recent) == self.window
            return "accuracy" if full and sum(recent) / len(recent) >= self.accuracy else ""
        if accuracies[-1] >= self.accuracy:
            return "accuracy"
        since = (len(accuracies) - 1 - accuracies.index(max(accuracies))) * self.window
        return "plateau" if self.patience and since >= self.patience else ""


@dataclass(frozen=True)
class Phase:
    """Steps that train some of the parts with one loss."""

    name: str
    learns: frozenset[Part]  # the others are frozen, in evaluation mode
    steps: int  # at most
    utility: bool = False  # whether the utility loss L_T is included
    term: Term = ""  # weighted by gamma if f_d is trained
    gate: Gate | None = None


@dataclass(frozen=True)
class Method:
    """An entry in `METHODS`."""

    degradation: str  # the default f_d
    terms: tuple[Term, ...]  # possible privacy terms, the default first; empty for methods without any
    # The phases of a round and the parts they train. suppress: f_d hides. attack: f_b catch up, until each is nearly
    # perfect on the training clips, so that f_d never competes with weak ones. use: the actions are recovered, until
    # the validation accuracy is sufficient or no longer improves.
    phases: Mapping[str, tuple[Part, ...]]
    keeps_actions: bool = True  # whether `suppress` includes the utility loss
    needs_labels: bool = True  # whether f_b learns an attribute, rather than to distinguish clips
    num_budgets: int = 1  # the default number of f_b
    chooses_transforms: bool = False  # whether inverse super-resolution selects transforms before each round


_ENTROPY: Mapping[str, tuple[Part, ...]] = {
    "suppress": ("degradation", "utility"), "use": ("utility",), "attack": ("budget",),
}  # fmt: skip
# Learned methods by name: three objectives of Wu et al. (ECCV 2018, TPAMI 2020), BDQ (Kumawat and Nagahara, ECCV 2022),
# SPAct (Dave et al., CVPR 2022), and extreme low resolution (Ryoo et al., AAAI 2017).
METHODS: dict[str, Method] = {
    "grl": Method(
        "transformation", ("reversal",), {"attack": ("budget",), "suppress": ("degradation", "utility", "budget")}
    ),
    "kbeam": Method(
        "transformation",
        ("strongest",),
        {"suppress": ("degradation",), "attack": ("budget",), "use": ("utility", "degradation")},
        keeps_actions=False,
        num_budgets=4,
    ),
    "entropy": Method("transformation", ("uniform", "entropy"), _ENTROPY, num_budgets=4),
    "bdq": Method("blur_difference_quantise", ("entropy", "uniform"), _ENTROPY),
    "spact": Method(
        "unet",
        ("contrastive",),
        {"suppress": ("degradation",), "use": ("utility",), "attack": ("budget",)},
        needs_labels=False,
    ),
    "elr": Method("low_resolution", (), {"use": ("utility",)}, needs_labels=False, chooses_transforms=True),
}


@dataclass(frozen=True)
class Learning(TypedSettings):
    """Training settings for one learned obfuscator. Defaults follow the code of Wu et al. where possible.

    Attributes:
        method: A name in `METHODS`.
        degradation: f_d, a name in `learned.DEGRADATIONS`. Default: the method's.
        degradation_options: Its options.
        utility: f_T, a network for clips without flow.
        budgets: Networks for f_b, used in turn until there are `num_budgets`.
        num_budgets: K of K-beam, M of the ensemble.
        attribute: The privacy task; empty if the dataset has only one.
        attribute_dataset: The dataset of its labels, if not that of the actions.
        term: The privacy term, see `Term`. Default: the method's.
        gamma: Weight of that term.
        up_to_chance: Cap the strongest f_b's loss at chance level. A consistently wrong f_b leaks just as much, and f_d
            would collapse to a single image.
        rounds: Number of rounds of phases.
        restart_every: Number of rounds after which all f_b are reinitialised; 0 for never.
        degradation_steps: Pretraining of f_d to the identity.
        utility_steps: Pretraining of f_T.
        budget_steps: Pretraining of new f_b.
        suppress_steps: Maximum steps of this phase of a round, see `Method`; likewise attack_steps, use_steps.
        attack_accuracy: Training accuracy that ends an attack phase.
        use_accuracy: Validation accuracy that ends a use phase.
        use_patience: Steps without improvement that end a use phase.
        gate_window: Steps between validations, and window of a training accuracy.
        final_steps: Extra f_T steps after f_d has finished training.
        num_frames: Frames per clip for f_T; 0 for the network's own number.
        budget_frames: Frames per clip for f_b, over which logits are averaged.
        batch_size: Clips per batch.
        accumulate: Batches per step.
        degradation_learning_rate: Adam learning rate for f_d; the other networks have matching fields.

    Raises:
        OptionError: For invalid values.
    """

    method: str
    degradation: str = ""
    degradation_options: Mapping[str, Any] = field(default_factory=dict)
    utility: str = "c3d"
    budgets: tuple[str, ...] = ("mobilenet_v1_060",)
    num_budgets: Count = 1
    attribute: str = ""
    attribute_dataset: str = ""
    term: Term = ""
    gamma: NotNegative = 0.5
    up_to_chance: bool = False
    rounds: CountOrNone = 67
    restart_every: CountOrNone = 0
    degradation_steps: CountOrNone = 1000
    utility_steps: CountOrNone = 1000
    budget_steps: CountOrNone = 500
    suppress_steps: Count = 30
    attack_steps: CountOrNone = 200
    use_steps: CountOrNone = 30
    final_steps: CountOrNone = 0
    attack_accuracy: Share = 0.99
    use_accuracy: Share = 0.85
    use_patience: CountOrNone = 10
    gate_window: Count = 5
    num_frames: CountOrNone = 0
    budget_frames: Count = 4
    batch_size: Annotated[int, Meta(ge=2, le=MOST)] = 8
    accumulate: Count = 10
    degradation_learning_rate: NotNegative = 1e-4
    utility_learning_rate: NotNegative = 1e-5
    budget_learning_rate: NotNegative = 1e-2

    def __post_init__(self) -> None:
        super().__post_init__()
        if self.method not in METHODS:
            raise OptionError(f"no learned method {self.method!r}; choose from {', '.join(METHODS)}")
        if self.term and self.term not in self.of_method.terms:
            there = " or ".join(self.of_method.terms) or "none"
            raise OptionError(f"term is {self.term!r}; the method {self.method} fights with {there}")
        if not self.budgets:
            raise OptionError("budgets is empty; name at least one network")
        utility = get_network(self.utility)
        if utility.level != "clip" or utility.flow:
            raise OptionError(
                f"utility is {self.utility}, which sees {'flow' if utility.flow else 'single frames'}; choose a "
                "network for clips that sees pictures alone, so that what hides can be trained through it"
            )
        for name in self.budgets:
            if get_network(name).flow:
                raise OptionError(f"budgets names {name}, which sees flow; choose networks that see pictures alone")
        degradation = build_degradation(self.degradation_name, **self.degradation_options)
        if self.of_method.chooses_transforms != isinstance(degradation, LowResolution):
            raise OptionError(
                f"the method {self.method} does not go with the degradation {self.degradation_name}; "
                "low_resolution and elr belong together"
            )

    @property
    def of_method(self) -> Method:
        return METHODS[self.method]

    @property
    def privacy_term(self) -> Term:
        """The adversarial term of the loss of f_d; empty if there is none, and then no f_b either."""
        return self.term or (*self.of_method.terms, "")[0]

    @property
    def degradation_name(self) -> str:
        """The name of f_d."""
        return self.degradation or self.of_method.degradation

    def budget_name(self, number: int) -> str:
        """Return the network of this f_b."""
        return self.budgets[number % len(self.budgets)]

    def phases(self) -> tuple[Phase, ...]:
        """Return the phases of one round."""
        phases = []
        for name, parts in self.of_method.phases.items():
            learns = frozenset(parts)
            if name == "suppress":
                phase = Phase(name, learns, self.suppress_steps, self.of_method.keeps_actions, self.privacy_term)
            elif name == "attack":
                gate = Gate(self.attack_accuracy, window=self.gate_window)
                phase = Phase(name, learns, self.attack_steps, term="attack", gate=gate)
            else:
                gate = Gate(self.use_accuracy, "validation", self.gate_window, self.use_patience)
                phase = Phase(name, learns, self.use_steps, utility=True, gate=gate)
            phases.append(phase)
        return tuple(phases)

    def as_record(self) -> dict[str, Any]:
        """Return all settings, for JSON and for a hash."""
        record: dict[str, Any] = msgspec.to_builtins(self)
        if not self.up_to_chance:
            del record["up_to_chance"]  # absent from older runs
        return record


def read_learning(name: str, table: Any, where: str) -> Learning:
    """Return settings from a TOML table. `method` defaults to the name. Raises OptionError."""
    given = {"method": name, **table} if isinstance(table, Mapping) else table
    if isinstance(given, Mapping) and given["method"] in [*METHODS]:
        given = {"num_budgets": METHODS[given["method"]].num_budgets, **given}
    return read_settings(Learning, given, where)
