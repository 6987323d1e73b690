"""Help, suggestions and shell completion of the command line."""

import ast
import re
import sys
from pathlib import Path

import click
import pytest
from click.shell_completion import ShellComplete

import motionveil
from motionveil.cli import main
from motionveil.cli.commands import analyse, audit
from motionveil.cli.obfuscate import command as obfuscate
from motionveil.cli.root import root
from motionveil.cli.selective import command as selective
from motionveil.cli.terminal import with_options
from motionveil.cli.weights import import_ as import_weights


def complain(monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str], *arguments: str) -> str:
    monkeypatch.setattr(sys, "argv", ["motionveil", *arguments])
    with pytest.raises(SystemExit) as done:
        main()
    assert done.value.code == 2
    return capsys.readouterr().err


def complete(*words: str) -> list[str]:
    """What the shell is offered for the last word."""
    shell = ShellComplete(root, {}, "motionveil", "_MOTIONVEIL_COMPLETE")
    return [
        item.type if item.type != "plain" else item.value for item in shell.get_completions([*words[:-1]], words[-1])
    ]


@pytest.mark.parametrize("group", ["weights", "template"])
def test_a_group_without_a_command_shows_its_help(
    group: str, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    lines = complain(monkeypatch, capsys, group).splitlines()
    assert lines[0].startswith(f"Usage: motionveil {group}")
    assert "Commands:" in lines


def test_a_file_in_place_of_a_command(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str], tmp_path: Path
) -> None:
    video = tmp_path / "party.mp4"
    video.write_bytes(b"")
    assert "motionveil obfuscate FILE" in complain(monkeypatch, capsys, str(video))


@pytest.mark.parametrize(
    ("arguments", "meant"),
    [
        (("obfuscat", "x.mp4"), "'obfuscate'"),
        (("bench", "reprt"), "'report'"),
        (("template", "lst"), "'list'"),
        (("obfuscate", "x.mp4", "--prevew"), "'--preview'"),
        (("obfuscate", "x.mp4", "--smalest-person", "3"), "'--smallest-person'"),
    ],
)
def test_wrong_names_get_a_suggestion(
    arguments: tuple[str, ...], meant: str, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    error = complain(monkeypatch, capsys, *arguments)
    assert "Did you mean" in error
    assert meant in error


def test_completion() -> None:
    assert complete("") == root.list_commands(click.Context(root))
    assert complete("ex") == ["export"]
    assert complete("bench", "r") == ["run", "report"]
    assert complete("obfuscate", "--prev") == ["--preview"]
    assert complete("obfuscate", "--codec", "h2") == ["h264"]
    assert complete("obfuscate", "fi") == ["file"]
    assert complete("obfuscate", "film.mp4", "--mask", "m") == ["file"]
    assert complete("audit", "a") == ["file"]


def test_messages_name_parameters_and_the_command_line_its_options() -> None:
    assert with_options("a.mp4 exists; pass `overwrite=True`") == "a.mp4 exists; pass --overwrite"
    assert with_options('too large; choose `flow="dis"`') == "too large; choose --flow dis"
    assert with_options("a `b`.mp4 is missing") == "a `b`.mp4 is missing"
    used = set()
    for path in Path(motionveil.__file__).parent.rglob("*.py"):
        for node in ast.walk(ast.parse(path.read_text("utf-8"))):
            if isinstance(node, ast.Raise):
                used |= set(re.findall(r"`(\w+)(?:=[^`]*)?`", ast.unparse(node)))
    commands = [obfuscate, analyse, audit, selective, import_weights]
    known = {name for command in commands for parameter in command.params for name in parameter.opts}
    assert {with_options(f"`{name}`").split()[0] for name in used} <= known


def test_help_fits_two_screens() -> None:
    assert len(obfuscate.params) <= 32  # with the sources
    assert len(obfuscate.get_help(click.Context(obfuscate, terminal_width=120)).splitlines()) <= 60
