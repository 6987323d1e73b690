"""Imports point one way."""

from importlib.metadata import entry_points, version
from pathlib import Path

import pytest
from tests.architecture import check_imports, modules_of, part_of

import motionveil_bench

LAYERS = [
    {"arrays", "files"},
    {"records", "settings"},
    {"pages", "first_frames", "flow_colours"},
    {"datasets", "evaluation", "learned", "models"},
    {"copies"},
    {"clips"},
    {"training"},
    {"adversarial"},
    {"protocols"},
    {"report"},
    {"cli"},
]
"""A module imports from layers above its own in this list, or from its own part."""

ALLOWED = {
    "av": set[str](),
    "openvino": set[str](),
    "click": {"cli"},
    "jinja2": {"pages"},
    "matplotlib": {"report"},
    "pandas": {"report"},
    "optuna": {"protocols"},
    "sqlalchemy": {"protocols"},
    "transformers": {"models"},
    "lightning_fabric": {"adversarial", "training", "protocols"},
}
"""Library → the only parts that may import it."""

MODULES = modules_of(motionveil_bench)


@pytest.mark.parametrize("path", MODULES, ids=lambda path: f"{path.parent.name}/{path.name}")
def test_imports_point_one_way(path: Path) -> None:
    check_imports(path, motionveil_bench, LAYERS, ALLOWED)


def test_the_layers_are_those_that_exist() -> None:
    assert set[str]().union(*LAYERS) == {part_of(path, motionveil_bench) for path in MODULES}


def test_the_distribution_adds_the_commands() -> None:
    assert "bench" in entry_points(group="motionveil.commands").names
    assert version("motionveil-bench") == version("motionveil")
