"""motionveil bench"""

from typing import Any

import click

from motionveil import DependencyError
from motionveil.cli.groups import LazyGroup

_DATA, _RUN = f"{__package__}.data", f"{__package__}.run"
_COMMANDS = {  # subcommand → location, short help
    "data": (f"{_DATA}:command", "Check or browse a dataset."),
    "saliency": (f"{_DATA}:saliency_command", "Write saliency maps of a whole dataset."),
    "overlap": (f"{_DATA}:overlap_command", "Measure how much saliency maps overlap."),
    "run": (f"{_RUN}:run_command", "Run or resume an experiment: obfuscate, train, evaluate."),
    "learn": (f"{_RUN}:learn_command", "Train learned obfuscators."),
    "apply": (f"{_RUN}:apply_command", "Obfuscate a video with a learned obfuscator."),
    "search": (f"{_RUN}:search_command", "Search for selective settings that keep actions and hide an attribute."),
    "report": (f"{_RUN}:report_command", "Create tables, figures and an HTML page from results."),
    "networks": (f"{_RUN}:networks_command", "List the networks."),
}


class _BenchGroup(LazyGroup):
    """Subcommands are imported and run here, and need optional packages."""

    def invoke(self, ctx: click.Context) -> Any:
        try:
            return super().invoke(ctx)
        except ImportError as error:
            if (error.name or "").startswith("motionveil"):
                raise
            raise DependencyError(
                f"the benchmark needs {error.name}; install it with: pip install motionveil-bench"
            ) from error


@click.group(
    name="bench", cls=_BenchGroup, subcommands=_COMMANDS, short_help="Benchmark obfuscation methods on datasets."
)
def command() -> None:
    """Benchmark obfuscation methods on datasets, with the same networks, splits and attackers for all."""
