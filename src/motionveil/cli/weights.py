"""motionveil weights"""

from pathlib import Path

import click

from .._core.errors import WeightsError
from ..networks.weights import (
    WEIGHTS,
    Weights,
    fetch_weights,
    get_weights,
    has_expected_size,
    import_weights,
    locate,
    verify_weights,
    weights_folders,
)
from .bars import make_bar
from .options import OVERWRITE
from .terminal import for_each, say, tell


@click.group(name="weights")
def command() -> None:
    """Download and verify weights of optional networks. Nothing is downloaded unless you ask for it."""


@command.command("list")
def list_() -> None:
    """List all weights: licence, size, and whether they are present (judged by file size; see verify)."""
    for weights in WEIGHTS.values():
        path = locate(weights)
        state = "absent" if path is None else "present" if has_expected_size(weights, path) else "mismatch"
        what = f"{weights.name:<24}{weights.licence:<14}{weights.megabytes:>7}"
        say(f"{what}  {state:<10}{path or weights.description}")
    say("These licences cover the weights. Their training data has terms of its own:")
    for data in dict.fromkeys(weights.data for weights in WEIGHTS.values()):
        say(f"  {data}: {', '.join(weights.name for weights in WEIGHTS.values() if weights.data == data)}")


@command.command()
@click.argument("names", nargs=-1, required=True, metavar="NAME…")
@OVERWRITE
def fetch(names: tuple[str, ...], overwrite: bool) -> int:
    """Download weights from where their authors publish them."""

    def work(weights: Weights) -> None:
        bar = make_bar(weights.name, unit="B", unit_scale=True)

        def show(done: int, total: int | None) -> None:
            bar.total = total
            bar.update(done - bar.n)

        with bar:
            path = fetch_weights(weights, overwrite=overwrite, on_progress=show)
        tell(f"{path}  ({weights.licence}; trained on {weights.data})")

    return for_each([get_weights(name) for name in names], work)


@command.command("import")
@click.argument("file", type=click.Path(path_type=Path))
@click.option("--name", help="Name of the weights. Default: determined from the file name or sha256.")
@OVERWRITE
def import_(file: Path, name: str | None, overwrite: bool) -> None:
    """Verify a file, and copy it into the weights folder."""
    say(import_weights(file, name, overwrite=overwrite))


@command.command()
@click.argument("names", nargs=-1, metavar="[NAME…]")
def verify(names: tuple[str, ...]) -> int:
    """Verify checksums of the named weights, or of all that are present. Exits with 2 on a mismatch."""
    chosen = [get_weights(name) for name in names] or [weights for weights in WEIGHTS.values() if locate(weights)]
    if not chosen:
        say(f"no weights in {weights_folders()[0]}; list available ones with: motionveil weights list")

    def work(weights: Weights) -> None:
        path = locate(weights)
        if path is None:
            raise WeightsError(f"{weights.name} is missing; fetch it with: motionveil weights fetch {weights.name}")
        if not verify_weights(weights, path):
            state = "no known sha256; record it with: motionveil weights import"
        elif weights.sha256:
            state = "matches the published sha256"
        else:
            state = "unchanged since download; no sha256 was published"
        say(f"{weights.name:<24}{state}  {path}")

    return for_each(chosen, work)
