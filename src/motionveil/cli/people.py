"""motionveil people"""

from pathlib import Path
from typing import Any

import click

from ..pipeline.people_list import write_people
from ..video import source_name
from .bars import ProgressBar
from .groups import PanelCommand
from .options import OVERWRITE, QUIET, analysis_options, preset_of, source_of, window_of, window_options
from .terminal import say


@click.command(name="people", cls=PanelCommand)
@click.argument("source", type=click.Path(), metavar="IN")
@click.option("-o", "--output", type=click.Path(path_type=Path), help="Image to write. Default: NAME_people.png.")
@click.option("--scene", type=click.Path(path_type=Path), help="The result of: motionveil analyse. No network runs.")
@OVERWRITE
@analysis_options
@window_options
@QUIET
def command(source: str, output: Path | None, **options: Any) -> None:
    """List the people in a video, with the numbers that --keep-person and --only-person take.

    Writes a picture of each person, and a JSON file beside it. Both show who is in the video: protect them like the
    original.
    """
    given = source_of(source)
    name, path = source_name(given), Path(str(given))
    target = output or (path.parent if path.exists() else Path()) / f"{Path(name).stem}_people.png"
    settings = {"scene": options["scene"], "preset": preset_of(options), "window": window_of(options)}
    with ProgressBar(name, quiet=options["quiet"]) as bar:
        found = write_people(given, target, overwrite=options["overwrite"], on_progress=bar, **settings)
    if options["quiet"]:
        return
    for each in found:
        say(f"person {each.number}: {each.start:.1f} to {each.end:.1f} s")
    say(f"{target}  ({len(found)} people; shows who they are)" if found else f"{target}  (nobody was found)")
