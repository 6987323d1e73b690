"""motionveil analyse"""

from pathlib import Path
from typing import Any

import click

from ..pipeline.analysis import UNFINISHED, analyse
from ..rendering.selection import Where
from ..video import source_name
from . import options as shared
from .bars import ProgressBar
from .groups import PanelCommand
from .terminal import say


@click.command(name="analyse", cls=PanelCommand)
@click.argument("source", type=click.Path(), metavar="IN")
@click.option("-o", "--output", type=click.Path(path_type=Path), help="Scene to write. Default: NAME.scene.")
@click.option("--hide", type=shared.NAMES, default="person", help="Also look for plate, text, or your own templates.")
@shared.OBJECTS
@shared.OVERWRITE
@shared.analysis_options
@shared.window_options
@shared.QUIET
def command(source: str, output: Path | None, **options: Any) -> None:
    """Find and track the people in a video once, for any number of runs of: motionveil obfuscate --scene

    An interrupted analysis continues when the command is repeated. A scene holds no pixels, but it is personal data:
    silhouettes, movement and the colours of clothes.
    """
    given, path = shared.source_of(source), Path(source)
    name = source_name(given)
    target = output or (path.parent if path.exists() else Path()) / f"{Path(name).stem}.scene"
    where, window = Where(options["hide"], objects=options["objects"] or ()), shared.window_of(options)
    try:
        with ProgressBar(name, quiet=options["quiet"]) as bar:
            preset, overwrite = shared.preset_of(options), options["overwrite"]
            scene = analyse(
                given, target, where=where, preset=preset, window=window, overwrite=overwrite, on_progress=bar
            )
    except KeyboardInterrupt:
        if Path(f"{target}{UNFINISHED}").exists():
            say(f"motionveil: {target}{UNFINISHED} is kept; the same command continues it", error=True)
        raise
    with scene:
        counts = {"people": len(scene.tracks), "shots": len(scene.shots), "moments to check": len(scene.doubts)}
    if not options["quiet"]:
        say(f"{target}  ({', '.join(f'{name}: {count}' for name, count in counts.items())})")
