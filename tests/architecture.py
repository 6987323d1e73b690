"""What modules import, for the tests of both packages."""

import ast
from collections.abc import Collection, Mapping, Sequence
from pathlib import Path
from types import ModuleType
from typing import NamedTuple

Layers = Sequence[Collection[str]]


class Import(NamedTuple):
    """An import: the absolute name of the module, the names that are taken from it, and the line."""

    module: str
    names: tuple[str, ...]
    line: int


def modules_of(package: ModuleType) -> list[Path]:
    """All modules of a package but its own ``__init__``."""
    folder = Path(str(package.__file__)).parent
    return sorted(path for path in folder.rglob("*.py") if path != folder / "__init__.py")


def part_of(path: Path, package: ModuleType) -> str:
    """The folder or module directly below the package that a module belongs to."""
    return path.relative_to(Path(str(package.__file__)).parent).parts[0].removesuffix(".py")


def imports_in(path: Path, package: ModuleType) -> list[Import]:
    """Every import in a module, also within functions."""
    parts = path.relative_to(Path(str(package.__file__)).parents[1]).parts[:-1]
    found = []
    for node in ast.walk(ast.parse(path.read_text(encoding="utf-8"))):
        if isinstance(node, ast.Import):
            found += [Import(alias.name, (), node.lineno) for alias in node.names]
        elif isinstance(node, ast.ImportFrom):
            base = parts[: len(parts) - node.level + 1] if node.level else ()
            module = ".".join([*base, *([node.module] if node.module else [])])
            found.append(Import(module, tuple(alias.name for alias in node.names), node.lineno))
    return found


def check_imports(path: Path, package: ModuleType, layers: Layers, allowed: Mapping[str, Collection[str]]) -> None:
    """Fail where a module imports from a layer that is not above its own, or a library that belongs elsewhere.

    layers: the parts of the package, the lowest first. allowed: library → the only parts that may import it.
    """
    rank = {name: index for index, layer in enumerate(layers) for name in layer}
    own = part_of(path, package)
    assert own in rank, f"{own} has no layer: add it to LAYERS"
    for module, names, line in imports_in(path, package):
        top, _, rest = module.partition(".")
        if top == package.__name__:
            for part in [rest.partition(".")[0]] if rest else names:
                assert part == own or part not in rank or rank[part] < rank[own], (
                    f"{path.name}:{line} imports {part}, which is not above it"
                )
        assert own in allowed.get(top, {own}), f"{path.name}:{line} may not import {top}"
