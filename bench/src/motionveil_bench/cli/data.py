"""Commands on datasets: check, show, statistics, and exports of all their clips."""

from pathlib import Path
from typing import Any

import click

from motionveil.cli.bars import make_bar
from motionveil.cli.groups import option_set
from motionveil.cli.options import NAMES, Whole, extractor_of, feature_options
from motionveil.cli.terminal import say, tell
from motionveil.selective.method import TemplateSaliency, selective_method

from ..copies.measuring import dataset_statistics, overlaps, write_maps
from ..datasets import DATASETS, get_dataset
from ..datasets.checking import describe, missing_sources
from ..datasets.page import write_page
from ..datasets.sources import is_pattern

of_dataset = option_set(
    click.argument("name", type=click.Choice(list(DATASETS)), metavar="NAME"),
    click.option("--root", type=click.Path(path_type=Path), required=True, help="Folder with the videos."),
    click.option("--annotations", type=click.Path(path_type=Path),
                 help="Folder with its split files. Default: as in the original archives, below --root."),
)  # fmt: skip


_EPILOG = f"NAME is one of {', '.join(DATASETS)}."


@click.group(name="data")
def command() -> None:
    """Check or browse a dataset."""


@command.command(name="check", epilog=_EPILOG)
@of_dataset
def check_command(name: str, root: Path, annotations: Path | None) -> int:
    """Report missing files and where to get them, and count clips per task and split.

    Exits with 1 if files are missing.
    """
    dataset = get_dataset(name, root, annotations)
    missing = missing_sources(dataset)
    for line in describe(dataset, missing):
        say(line)
    return 1 if missing else 0


@command.command(name="show", epilog=_EPILOG)
@of_dataset
@click.option("-o", "--output", type=click.Path(path_type=Path), required=True, help="HTML file to write.")
@click.option("--task", default="action", show_default=True, help="Task whose labels and splits to use.")
@click.option("--fold", type=Whole(0, 1000), default=0, show_default=True, help="Which of its splits.")
@click.option("--limit", type=Whole(1, 10_000), default=24, show_default=True, help="Number of clips.")
@click.option(
    "--hide", type=NAMES, default="person", show_default=True, help="Templates or groups, separated by commas."
)
@click.option("--overwrite", is_flag=True, help="Overwrite an existing file.")
def show_command(name: str, root: Path, annotations: Path | None, output: Path, **options: Any) -> int:
    """Write an HTML page with some clips of each class and split: frames, flow, saliency, noise, result.

    The page shows originals: protect it like the dataset.
    """
    dataset = get_dataset(name, root, annotations)
    with make_bar(name, unit=" clips") as bar:

        def on_progress(done: int, total: int) -> None:
            bar.total = total
            bar.update(done - bar.n)

        count = write_page(dataset, output, on_progress=on_progress, **options)
    tell(f"{output}  ({count} clips; it shows originals: protect it like the dataset)")
    return 0


@command.command(name="statistics", epilog=_EPILOG)
@of_dataset
def statistics_command(name: str, root: Path, annotations: Path | None) -> int:
    """Measure the colours of a dataset, from which noise is drawn in Eq. 3 of the paper.

    Prints a value for the option `statistics` of fillers.
    """
    videos = [root / source for source in get_dataset(name, root, annotations).sources()]
    found = dataset_statistics(make_bar(name, iterable=videos, unit=" videos"))
    say(f'statistics = "{found}"')
    return 0


_FOLDER = click.Path(path_type=Path, file_okay=False, exists=True)


@click.command(name="saliency", epilog=_EPILOG)
@of_dataset
@click.option("-o", "--output", type=click.Path(path_type=Path), required=True, help="Folder to write.")
@click.option("--hide", type=NAMES, default="attributes", show_default=True, help="Templates or groups.")
@feature_options
def saliency_command(name: str, root: Path, annotations: Path | None, output: Path, **options: Any) -> int:
    """Write saliency maps of all videos of a dataset: OUTPUT/<folder of the video>/<video>/<attribute>/<frame>.png.

    Videos that are complete are skipped.
    """
    region = selective_method(options["hide"], extractor_of(options)).region
    assert isinstance(region, TemplateSaliency)
    sources = get_dataset(name, root, annotations).sources()
    for source in make_bar(name, iterable=sources, unit=" videos"):
        folder = output / (Path(source).parent if is_pattern(source) else Path(source).with_suffix(""))
        if not (folder / "settings.json").exists():
            write_maps(root / source, folder, region.templates, region.extractor)
    tell(output)
    return 0


@click.command(name="overlap")
@click.argument("folder", type=_FOLDER, metavar="MAPS")
@click.argument("other", type=_FOLDER, required=False, metavar="[MAPS]")
def overlap_command(folder: Path, other: Path | None) -> int:
    """Measure how much saliency maps overlap: those of each pair of attributes, or those of each attribute in two
    folders.

    MAPS are folders written by: motionveil bench saliency.
    """
    found = overlaps(folder, other)
    say(f"{'':<26}shared  correlation  frames")
    for each in found:
        name = each.one if other is not None else f"{each.one}, {each.other}"
        say(f"{name:<26}{each.shared:>6.3f}{each.correlation:>13.3f}{each.num_frames:>8}")
    return 0
