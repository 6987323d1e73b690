"""Reads experiments from TOML files."""

import tomllib
from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Annotated, Any

from msgspec import Meta

from motionveil import InputError

from ..adversarial.settings import read_learning
from ..clips.sampling import Sampling
from ..copies.libraries import read_library
from ..copies.selections import External, read_selective
from ..files import read_text
from ..models import published_weights
from ..settings import TypedSettings, read_settings
from ..training import Training
from .experiment import Experiment, SearchSettings, TwoFold, changed

Table = Mapping[str, Any]
Tables = Mapping[str, Table]
Texts = Mapping[str, str]
Folds = tuple[Annotated[int, Meta(ge=0, lt=1000)], ...]


@dataclass(frozen=True)
class _File(TypedSettings):
    """The file schema. learning: shared by all learned obfuscators. training: may have per-network tables."""

    dataset: str
    tasks: Mapping[str, tuple[str, ...]]
    name: str = ""
    title: str = ""
    seeds: int = 1
    folds: Folds | Mapping[str, Folds] = ()
    obfuscators: tuple[str, ...] = ()
    retrained: tuple[str, ...] = ()
    two_fold: tuple[Table, ...] = ()
    learning: Table = field(default_factory=dict)
    learned: Tables = field(default_factory=dict)
    selective: Tables = field(default_factory=dict)
    external: Tables = field(default_factory=dict)
    trained: Texts = field(default_factory=dict)
    search: Table | None = None
    training: Table = field(default_factory=dict)
    sampling: Table = field(default_factory=dict)
    substitutes: Texts = field(default_factory=dict)
    weights: Texts = field(default_factory=dict)
    pretrained: bool = False
    templates: str = ""


def read_experiment(
    path: str | Path, *, dataset: str | None = None, templates: str | Path | None = None, pretrained: bool = False
) -> Experiment:
    """Read an experiment from a TOML file.

    Args:
        dataset: Overrides the dataset in the file.
        templates: Overrides the templates in the file.
        pretrained: Force published weights, where available, for networks without their own weights file.

    Raises:
        InputError: If the file is missing or not valid TOML.
        OptionError: For unknown settings and invalid values.
        TemplateError: If the templates cannot be read.
    """
    path = Path(path)
    if not path.exists():
        raise InputError(f"there is no experiment {path}; those that ship lie in bench/experiments")
    try:
        table = tomllib.loads(read_text(path, most=1_000_000))
    except (ValueError, RecursionError) as error:  # ValueError also for numbers with thousands of digits
        raise InputError(f"{path} is no experiment file ({error})") from error
    file = read_settings(_File, {**table, **({"dataset": dataset} if dataset else {})}, str(path))
    library = read_library(templates or (path.parent / file.templates if file.templates else None))
    common, special = _training_and_sampling(file, path)
    experiment = Experiment(
        name=file.name or path.stem,
        dataset=file.dataset,
        networks=file.tasks,
        seeds=file.seeds,
        folds=file.folds if isinstance(file.folds, Mapping) else tuple(file.folds),
        obfuscators=file.obfuscators,
        retrained=file.retrained,
        two_fold=tuple(read_settings(TwoFold, group, f"[[two_fold]] of {path}") for group in file.two_fold),
        learned={
            name: read_learning(name, {**file.learning, **own}, f"[learned.{name}] of {path}")
            for name, own in file.learned.items()
        },
        selective={
            name: read_selective(own, f"[selective.{name}] of {path}", library, path.parent)
            for name, own in file.selective.items()
        },
        external={
            name: External(str(path.parent / read_settings(External, own, f"[external.{name}] of {path}").folder))
            for name, own in file.external.items()
        },
        library=library,
        trained={name: str(path.parent / other) for name, other in file.trained.items()},
        search=None if file.search is None else read_settings(SearchSettings, file.search, f"[search] of {path}"),
        special=special,
        substitutes=file.substitutes,
        weights={name: str(path.parent / other) for name, other in file.weights.items()},
        title=file.title,
        **common,
    )
    if pretrained or file.pretrained:
        published = published_weights(sorted(experiment.every_network() - set(experiment.weights)))
        return replace(experiment, weights={**experiment.weights, **{name: str(at) for name, at in published.items()}})
    return experiment


def _training_and_sampling(file: _File, path: Path) -> tuple[dict[str, Any], dict[str, dict[str, Table]]]:
    """The settings for all networks, and the tables of single ones."""
    special: dict[str, dict[str, Table]] = {}
    common: dict[str, Any] = {}
    for key, given, start in (("training", file.training, Training()), ("sampling", file.sampling, Sampling())):
        own = {name: value for name, value in given.items() if not isinstance(value, Mapping)}
        common[key] = changed(start, own, f"[{key}] of {path}")
        for name in set(given) - set(own):
            special.setdefault(name, {})[key] = given[name]
    return common, special
