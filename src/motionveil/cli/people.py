"""motionveil people"""

from pathlib import Path
from typing import Any

import click

from ..networks.hub_detector import HubDetector
from ..people import People
from ..pipeline.people_list import write_people
from ..video import source_name
from .bars import ProgressBar
from .groups import PanelCommand
from .options import DETECTOR, OVERWRITE, QUIET, source_of, window_of, window_options
from .terminal import say


@click.command(name="people", cls=PanelCommand)
@click.argument("source", type=click.Path(), metavar="IN")
@click.option("-o", "--output", type=click.Path(path_type=Path), help="Image to write. Default: NAME_people.png.")
@OVERWRITE
@DETECTOR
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
    people = None if options["detector"] is None else People(second=HubDetector(options["detector"]))
    with ProgressBar(name, quiet=options["quiet"]) as bar:
        found = write_people(
            given, target, people=people, overwrite=options["overwrite"], window=window_of(options), on_progress=bar
        )
    if options["quiet"]:
        return
    for each in found:
        say(f"person {each.number}: {each.start:.1f} to {each.end:.1f} s")
    say(f"{target}  ({len(found)} people; shows who they are)" if found else f"{target}  (nobody was found)")
