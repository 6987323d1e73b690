"""Groups whose subcommands are imported on use."""

from collections.abc import Callable, Mapping
from importlib.metadata import entry_points
from pathlib import Path
from pkgutil import resolve_name
from typing import Any

import click
from click.shell_completion import CompletionItem


class LazyGroup(click.Group):
    """A group whose subcommands are imported on use, so that help and errors appear at once.

    Args:
        subcommands: Name → ("module:function" of the command, one line of help).
        plugins: Group of entry points that add further subcommands. Their modules should import little, because they
            are loaded for the help text.
    """

    def __init__(
        self, *, subcommands: Mapping[str, tuple[str, str]], plugins: str | None = None, **kwargs: Any
    ) -> None:
        self._places = {name: place for name, (place, _) in subcommands.items()}
        if plugins is not None:
            self._places |= {point.name: point.value for point in entry_points(group=plugins)}
        self._help = {name: text for name, (_, text) in subcommands.items()}
        # click uses these names for "did you mean" suggestions.
        super().__init__(commands={name: click.Command(name) for name in self._places}, **kwargs)

    def list_commands(self, ctx: click.Context) -> list[str]:
        return list(self._places)

    def get_command[Command: Callable[..., Any]](self, ctx: click.Context, cmd_name: str) -> click.Command | None:
        return resolve_name(self._places[cmd_name]) if cmd_name in self._places else None

    def resolve_command[Command: Callable[..., Any]](
        self, ctx: click.Context, args: list[str]
    ) -> tuple[str | None, click.Command | None, list[str]]:
        if args[0] not in self._places and Path(args[0]).exists():
            text = f"{args[0]} is a file, no command; to hide who is in it: motionveil obfuscate FILE"
            raise click.UsageError(text, ctx)
        return super().resolve_command(ctx, args)

    def _summaries(self) -> dict[str, str]:
        """Subcommand → one line of help."""
        return {
            name: self._help.get(name) or resolve_name(place).get_short_help_str(100)
            for name, place in self._places.items()
        }

    def format_commands(self, ctx: click.Context, formatter: click.HelpFormatter) -> None:
        with formatter.section("Commands"):
            formatter.write_dl(list(self._summaries().items()))

    def shell_complete(self, ctx: click.Context, incomplete: str) -> list[CompletionItem]:
        named = [CompletionItem(name, help=text) for name, text in self._summaries().items()]
        named = [item for item in named if item.value.startswith(incomplete)]
        return [*named, *click.Command.shell_complete(self, ctx, incomplete)]


def option_set[Command: Callable[..., Any]](*options: Callable[[Any], Any]) -> Callable[[Command], Command]:
    """Create a decorator that adds several options, in the order of the help text."""

    def add(command: Command) -> Command:
        for option in reversed(options):
            command = option(command)
        return command

    return add
