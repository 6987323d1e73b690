"""motionveil saliency and motionveil export: write intermediate results as files."""

from collections.abc import Callable, Mapping, Sequence
from functools import partial
from pathlib import Path
from typing import Any

import click

from .._core.errors import OutputError
from ..obfuscation.networks import Networks
from ..pipeline.exports import (
    EXPORTS,
    FLOW_FORMATS,
    MAPS,
    Export,
    check_names,
    folder_name,
    has_export,
    has_saliency,
    write_export,
    write_saliency,
)
from ..pipeline.runner import Window
from ..video import source_name
from . import options as shared
from .bars import ProgressBar
from .groups import PanelCommand, option_set
from .options import NAMES, Number
from .terminal import for_each, say

Places = Sequence[tuple[str | int, Path]]
"""Pairs of a source and the parent folder of its results."""

_into_folder = option_set(
    click.option("-o", "--output", type=click.Path(path_type=Path), required=True, help="Output folder."),
    shared.OVERWRITE,
    click.option("--resume", is_flag=True, help="Skip inputs that have results made with the same settings."),
    shared.QUIET,
    shared.MATCH_FIRST,
    shared.feature_options,
)
export_options = option_set(
    click.option("--what", type=NAMES, default=",".join(EXPORTS), show_default=True, help="Steps to write."),
    shared.HIDE,
    shared.PRESET,
    shared.FILLER,
    click.option("--flow-format", type=click.Choice(FLOW_FORMATS), default="flo", show_default=True,
                 help="flo: Middlebury format; npz: NumPy format, smaller."),
    click.option("--flow-range", type=Number(1e-3, 1e5), metavar="PIXELS",
                 help="Motion shown in full colour. Default: the maximum of each frame."),
    _into_folder,
    shared.flow_options,
    shared.SEED,
)  # fmt: skip
saliency_options = option_set(
    click.option("--attributes", type=NAMES, default="attributes", show_default=True, help="Templates or groups."),
    click.option("--video", is_flag=True, help="Also write an overlay video."),
    _into_folder,
)


@click.command(name="export", cls=PanelCommand)
@click.argument("sources", type=click.Path(), nargs=-1, required=True, metavar="IN…")
@export_options
@shared.window_options
def export_command(sources: tuple[str, ...], output: Path, **options: Any) -> int:
    """Write the steps of the method as files: flow, saliency, noise and mask of every frame.

    Writes one file per frame to OUTPUT/<input>/flow, flow_colours, saliency/<attribute>, noise and mask. Saliency,
    masks and the contact sheet reveal what is to be hidden: protect them like the original.
    """
    return write_exports(_places(sources, output), options, shared.window_of(options))


@click.command(name="saliency", cls=PanelCommand)
@click.argument("sources", type=click.Path(), nargs=-1, required=True, metavar="IN…")
@saliency_options
@shared.window_options
def saliency_command(sources: tuple[str, ...], output: Path, **options: Any) -> int:
    """Write saliency maps, a contact sheet, and with --video an overlay video.

    Each frame of each input becomes OUTPUT/<input>/<attribute>/<frame>.png: 8-bit greyscale at the input's size, 255
    where the image matches the template exactly.
    """
    return write_maps(_places(sources, output), options, shared.window_of(options))


def _places(sources: Sequence[str], output: Path) -> Places:
    inputs = [shared.source_of(text) for text in sources]
    check_names(inputs)
    return [(source, output) for source in inputs]


def write_exports(places: Places, options: Mapping[str, Any], window: Window, *, keep_names: bool = False) -> int:
    """Write exports of sources with `export_options`, each to a folder. Returns the exit code."""
    settings = {
        "export": Export(options["what"], options["hide"], options["flow_format"], options["flow_range"]),
        "networks": Networks(shared.preset_of(options)), "window": window, "seed": options["seed"],
    }  # fmt: skip
    return _write(places, options, has_export, partial(write_export, keep_names=keep_names), settings)


def write_maps(places: Places, options: Mapping[str, Any], window: Window, *, keep_names: bool = False) -> int:
    """Write saliency maps of sources with `saliency_options`, each to a folder. Returns the exit code."""
    settings = {
        "attributes": options["attributes"], "match_first": bool(options["match_first"]), "window": window,
        "networks": Networks(shared.preset_of({**options, "match_first": None}, MAPS)),
    }  # fmt: skip
    write = partial(write_saliency, video=options["video"], keep_names=keep_names)
    return _write(places, options, has_saliency, write, settings)


def _write(
    places: Places,
    options: Mapping[str, Any],
    is_there: Callable[..., bool],
    write: Callable[..., object],
    settings: Mapping[str, Any],
) -> int:
    """Write results with these settings, unless --resume is given and `is_there` finds them."""

    def work(place: tuple[str | int, Path]) -> None:
        source, output = place
        target = output / folder_name(source)
        summary = f"{target}  (see {target / 'sheet.png'})"
        if options["resume"] and is_there(source, output, **settings):
            summary = f"{target}  (already exists)"
        elif options["resume"] and target.exists() and not options["overwrite"]:
            raise OutputError(
                f"{target} was made with other settings, or is incomplete; choose another folder, or --overwrite"
            )
        else:
            with ProgressBar(source_name(source), quiet=options["quiet"]) as bar:
                write(source, output, overwrite=options["overwrite"], on_progress=bar, **settings)
        if not options["quiet"]:
            say(summary)

    return for_each(places, work)
