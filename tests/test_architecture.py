"""Imports point one way, and every library has its place."""

import ast
import re
import subprocess
import sys
from pathlib import Path

import pytest

import motionveil
import motionveil_bench

from .architecture import check_imports, imports_in, modules_of, part_of

SOURCE = Path(motionveil.__file__).parents[1]

WRITTEN = re.compile(r"(?<![\w.])print\(|click\.s?echo\(|click\.secho\(|sys\.std(out|err)\.write")
LAYERS = [
    {"_core"},
    {"imaging"},
    {"drawing", "inpainting", "networks", "video", "scene"},
    {"flow"},
    {"rendering"},
    {"selective"},
    {"analysis", "fillers"},
    {"settings"},
    {"pipeline"},
    {"audit", "batch", "studio"},
    {"cli"},
    {"__main__"},
]
"""A module imports from layers above its own in this list, or from its own part."""

ALLOWED = {
    "av": {"video"},
    "openvino": {"networks"},
    "PIL": {"video"},
    "simplejpeg": {"video"},
    "click": {"cli"},
    "tqdm": {"cli"},
    "http": {"networks", "studio"},
    "jinja2": {"audit"},
    "socket": {"studio"},
    "starlette": {"studio"},
    "uvicorn": {"studio"},
    "torch": {"networks"},
    "transformers": {"networks"},
    "motionveil_bench": set(),
    "ray": {"_core"},
    "sqlite3": {"batch", "scene"},
    "lap": {"analysis"},
}
"""Library → the only parts that may import it."""


MODULES = modules_of(motionveil)


@pytest.mark.parametrize("path", MODULES, ids=lambda path: str(path.relative_to(SOURCE)))
def test_imports_point_one_way(path: Path) -> None:
    check_imports(path, motionveil, LAYERS, ALLOWED)


def test_the_layers_are_those_that_exist() -> None:
    assert set[str]().union(*LAYERS) == {part_of(path, motionveil) for path in MODULES}


def test_rendering_imports_no_network() -> None:
    for path in (path for path in MODULES if part_of(path, motionveil) in ("scene", "rendering")):
        assert not [each for each in imports_in(path, motionveil) if ".networks" in each.module]


def test_analysis_imports_no_rendering() -> None:
    for path in (path for path in MODULES if part_of(path, motionveil) == "analysis"):
        assert not [each for each in imports_in(path, motionveil) if ".rendering" in each.module]


def test_one_place_writes_to_the_terminal() -> None:
    """Names of files and words in other people's files are escaped there."""
    modules = [*MODULES, *modules_of(motionveil_bench)]
    found = [
        path.relative_to(path.parents[2]).as_posix() for path in modules if WRITTEN.search(path.read_text("utf-8"))
    ]
    assert found == ["motionveil/cli/terminal.py"]


def test_import_is_light() -> None:
    """Importing the package loads no heavy library, and opens nothing."""
    code = (
        "import sys, motionveil; print(*[m for m in ('torch', 'openvino', 'av', 'cv2', 'click') if m in sys.modules])"
    )
    done = subprocess.run([sys.executable, "-c", code], capture_output=True, text=True, check=True)
    assert done.stdout.strip() == ""


def test_everything_can_be_imported_without_torch() -> None:
    """What needs it says so when it is used."""
    code = """
import sys
sys.modules["torch"] = None
from motionveil import *
try:
    ViTEncoder("dino_vits8", weights=sys.executable)
except DependencyError as error:
    print(error)
"""
    done = subprocess.run([sys.executable, "-W", "error", "-c", code], capture_output=True, text=True, check=True)
    assert "pip install 'motionveil[torch]'" in done.stdout
    assert done.stderr == ""


def test_few_public_names() -> None:
    assert len(dir(motionveil)) <= 35
    assert all(getattr(motionveil, name).__doc__ for name in dir(motionveil))


def test_functions_are_short() -> None:
    nodes = ((path.name, node) for path in MODULES for node in ast.walk(ast.parse(path.read_text("utf-8"))))
    functions = [(name, node) for name, node in nodes if isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef)]
    assert not [(name, each.name) for name, each in functions if (each.end_lineno or 0) - each.lineno >= 60]
