"""The documentation's code runs, and its links lead somewhere."""

import re
import shlex
from pathlib import Path

import click
import numpy as np
import pytest

import motionveil
from motionveil.cli.root import root

from .conftest import ROOT, textured
from .pipeline.test_obfuscation import write

PAGES = sorted(
    page for pattern in ("*.md", "docs/**/*.md", "bench/*.md", "bench/docs/*.md") for page in ROOT.glob(pattern)
)


BLOCK = re.compile(r"^```(python|py)\n(.*?)^```", re.DOTALL | re.MULTILINE)
"""Blocks of ``py`` need weights or the network, and are not run."""


def _code_in(page: str) -> list[tuple[str, str]]:
    return BLOCK.findall((ROOT / page).read_text("utf-8"))


@pytest.mark.usefixtures("coarse_encoder")
@pytest.mark.filterwarnings("ignore:movement and build")
def test_the_examples_run(tmp_path: Path, monkeypatch: pytest.MonkeyPatch, rng: np.random.Generator) -> None:
    monkeypatch.chdir(tmp_path)
    write(tmp_path / "film.mp4", np.stack([textured(96, 128, rng)] * 8))
    exec("\n".join(code for kind, code in _code_in("docs/python.md") if kind == "python"), {})
    assert {"veiled.mp4", "lines.mp4", "tracks.csv", "green.mp4"} <= {path.name for path in tmp_path.iterdir()}


def test_every_command_is_documented() -> None:
    text = (ROOT / "docs" / "command_line.md").read_text("utf-8")
    assert all(f"motionveil {name}" in text for name in root.list_commands(click.Context(root)))


@pytest.mark.parametrize("page", PAGES, ids=lambda p: p.name)
def test_links_lead_somewhere(page: Path) -> None:
    for target in re.findall(r"\]\(([^)#]+)[^)]*\)", page.read_text("utf-8")):
        if "://" not in target:
            assert (page.parent / target).exists(), target


@pytest.mark.parametrize("page", PAGES, ids=lambda p: p.name)
def test_links_to_headings_lead_to_one(page: Path) -> None:
    for target, heading in re.findall(r"\]\(([^)#:]*)#([^)]+)\)", page.read_text("utf-8")):
        text = ((page.parent / target) if target else page).read_text("utf-8")
        titles = {
            re.sub(r"[^\w\- ]", "", title.lower()).replace(" ", "-") for title in re.findall(r"^#+ (.*)$", text, re.M)
        }
        assert heading in titles, (target, heading)


def _commands_in(page: Path) -> list[str]:
    """The lines of shell blocks that call motionveil."""
    blocks = re.findall(r"^ *```sh\n(.*?)^ *```", page.read_text("utf-8"), re.DOTALL | re.MULTILINE)
    return [line.strip() for block in blocks for line in block.splitlines() if line.strip().startswith("motionveil ")]


@pytest.mark.parametrize("page", [page for page in PAGES if _commands_in(page)], ids=lambda p: p.name)
def test_commands_can_be_called(page: Path) -> None:
    """Every command line in a shell block is understood; it is not run."""
    for line in _commands_in(page):
        arguments = shlex.split(line, comments=True)[1:]
        command: click.Command = root
        context = click.Context(root, info_name="motionveil")
        while isinstance(command, click.Group):
            name, found, arguments = command.resolve_command(context, arguments)
            assert found is not None, line
            command = found
        try:
            command.make_context(name, arguments, parent=context)
        except click.ClickException as error:
            pytest.fail(f"{line}: {error.format_message()}")


def test_the_reference_has_every_public_name() -> None:
    text = (ROOT / "docs" / "reference.md").read_text("utf-8")
    assert sorted(re.findall(r"^::: motionveil\.(\w+)$", text, re.MULTILINE)) == dir(motionveil)


def test_pre_commit_uses_the_tested_ruff() -> None:
    used = set(re.findall(r"ruff==([\d.]+)", (ROOT / ".pre-commit-config.yaml").read_text("utf-8")))
    assert used == set(re.findall(r"^ruff==([\d.]+)", (ROOT / "constraints.txt").read_text("utf-8"), re.MULTILINE))
