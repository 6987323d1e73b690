"""motionveil analyse, people, export, audit, studio and doctor"""

import os
from importlib.util import find_spec
from pathlib import Path
from typing import Any

import click
import numpy as np

from .. import drawing
from .._core.errors import DependencyError
from ..audit.auditing import audit_video
from ..networks.engine import cache_folder, describe_engine
from ..networks.weights import WEIGHTS, locate
from ..pipeline import analysis
from ..pipeline.arrays import obfuscate_image
from ..pipeline.following import FOLLOWER, follow_objects
from ..pipeline.manifest import library_versions
from ..pipeline.methods import Wanted, where_in
from ..pipeline.people import sheet_of
from ..scene.exchange import export_tracks
from ..scene.storage import Scene
from ..selective.templates import default_library, user_library_path
from ..settings import Settings
from ..video import CODECS, check_target, codec_available, source_name
from . import options as shared
from .bars import ProgressBar
from .options import NAMES, PATH, Number, Whole, option
from .terminal import say, tell


@click.command()
@shared.SOURCE
@option("-o", "The scene to write. Default: NAME.scene.", "--output", type=PATH)
@option("--hide", "Also look for plate, text, or your own templates.", type=NAMES)
@shared.OBJECTS
@option("--tracks", "Also take the people in this MOT or COCO file.", type=PATH)
@shared.finding_options
@option(
    "--segmenter",
    "Finds masks in the boxes of --tracks and --detector, such as facebook/sam2.1-hiera-tiny.",
    metavar="NAME",
)
@option(
    "--thresholds",
    "Probability from which a pixel is covered, and from which it is part of a figure. Default: 0.25,0.5.",
    type=shared.PAIR,
)
@option(
    "--hold", "Seconds for which a place stays covered before and after a track. Default: 0.4.", type=Number(0, 3600)
)
@option("--keyframe-every", "Run the networks at least every N frames.", type=Whole(1, 1_000_000))
@shared.OVERWRITE
@shared.window_options
@shared.worker_options
def analyse(source: str, output: Path | None, **options: Any) -> None:
    """Find and track the people in a video once, for any number of runs of: motionveil obfuscate --scene

    An interrupted analysis continues when the command is repeated. A scene holds no pixels, but it is personal data:
    silhouettes, movement and the colours of clothes.
    """
    target = output or shared.beside(source, ".scene")
    given = shared.given(options, "tracks", "overwrite") | {
        "where": where_in(None, **shared.given(options, "hide", "objects"))
    }
    try:
        scene = _analysed(source, target, options, **given, workers=shared.workers_of(options))
    except KeyboardInterrupt:
        if Path(f"{target}{analysis.UNFINISHED}").exists():
            say(f"motionveil: {target}{analysis.UNFINISHED} is kept; the same command continues it", error=True)
        raise
    with scene:
        tell(
            f"{target}  (people: {len(scene.tracks)}, shots: {len(scene.shots)}, moments to check: {len(scene.doubts)})"
        )


def _analysed(source: str, target: Path | None, options: dict[str, Any], **more: Any) -> Scene:
    read, settings, window = shared.source_of(source), shared.make(Settings, options), shared.window_of(options)
    with ProgressBar(source_name(read)) as bar:
        return analysis.analyse(read, target, settings=settings, window=window, on_progress=bar, **more)


@click.command()
@shared.SOURCE
@option("-o", "The image to write. Default: NAME_people.png.", "--output", type=PATH)
@option("--scene", "From analyse or the studio. No network runs.", type=PATH)
@shared.finding_options
@shared.OVERWRITE
@shared.window_options
def people(source: str, output: Path | None, **options: Any) -> None:
    """List the people in a video, with the numbers that --keep-person and --only-person take.

    Writes a picture of each person: protect it like the original.
    """
    target = output or shared.beside(source, "_people.png")
    drawing.encode_image(np.zeros((2, 2, 3), np.uint8), target.suffix)  # checks the format before any slow work
    check_target(target, [source], options["overwrite"])
    with Scene.open(options["scene"]) if options["scene"] else _analysed(source, None, options) as scene:
        analysis.check_scene(scene, source, Wanted.of(where_in(None)))
        drawing.write_image(target, sheet_of(scene, source, shared.window_of(options)), private=True)
        for track in scene.tracks.values():
            tell(f"person {track.number}: {track.start:.1f} to {track.end:.1f} s")
        tell(f"{target}  ({f'{len(scene.tracks)} people; shows who they are' if scene.tracks else 'nobody was found'})")


@click.command()
@shared.SOURCE
@option(
    "--point",
    "On an object, in pixels. It is followed from that time on. Repeatable.",
    "points",
    type=shared.parsed("X,Y[@TIME]", shared.pick_of),
    multiple=True,
    required=True,
)
@option("--until", "Stop following at this time.", type=shared.SECONDS)
@option("-o", "The mask to write. Default: NAME_mask.mp4.", "--output", type=PATH)
@option("--segmenter", f"A SAM 2 network. Default: {FOLLOWER}.", metavar="NAME")
@shared.OVERWRITE
def follow(source: str, output: Path | None, **options: Any) -> None:
    """Follow a ball, a tool or any other object, and write its mask for: motionveil obfuscate --keep-mask"""
    target, read = output or shared.beside(source, "_mask.mp4"), shared.source_of(source)
    with ProgressBar(source_name(read)) as bar:
        count = follow_objects(read, target, on_progress=bar, **shared.given(options, *options))
    tell(f"{target}  (frames with an object: {count})")


@click.command()
@click.argument("scene", type=PATH)
@option("-o", "FILE.csv (keypoints), .txt (MOT), .json (COCO) or .slp (SLEAP).", "--output", type=PATH, required=True)
@shared.OVERWRITE
def export(scene: Path, output: Path, overwrite: bool) -> None:
    """Write the tracks and keypoints of the people in a SCENE, frame by frame."""
    with Scene.open(scene) as opened:
        export_tracks(opened, output, overwrite=overwrite)
    tell(output)


@click.command()
@click.argument("original", type=click.Path())
@click.argument("output", type=click.Path())
@option("-o", "The folder for report.html and report.json. Default: OUTPUT.audit.", "--output", "directory", type=PATH)
@option("--hide", "What should be hidden.", type=NAMES, default="person", show_default=True)
@option("--every", "Seconds between the frames that are checked.", type=Number(0, 1e6), default=0.5, show_default=True)
@shared.finding_options
@shared.OVERWRITE
@shared.window_options
def audit(original: str, output: str, directory: Path | None, **options: Any) -> int:
    """Check whether anybody, any text or any metadata is left in an OUTPUT that was made from an ORIGINAL.

    Exits with 1 if something is.
    """
    directory, settings = directory or Path(f"{output}.audit"), shared.make(Settings, options, thresholds=(0.15, 0.4))
    with ProgressBar(source_name(output)) as bar:
        given = shared.given(options, "hide", "every", "overwrite")
        given["window"] = shared.window_of(options)
        found = audit_video(original, output, directory, settings=settings, on_progress=bar, **given)
    visible = (f"{each.time:.1f} s: {each.what}, {each.share:.0%} unchanged" for each in found.findings[:10])
    for line in (*visible, *found.metadata):
        tell(line)
    verdict = "nothing was found" if found.is_clean else "check it"
    tell(f"{directory / 'report.html'}  ({verdict}; {found.num_frames} frames)")
    return 0 if found.is_clean else 1


@click.command()
@click.argument("paths", type=PATH, nargs=-1, metavar="[FOLDER|FILE]…")
@option("--port", "Default: the last one if it is free, otherwise any.", type=Whole(0, 65535), default=0)
@option("--no-browser", "Only print the address.", is_flag=True)
@option("--workspace", "The folder for uploads, scenes and results.", type=PATH)
@option(
    "--keep-days", "After which they are deleted; 0 for never.", type=Number(0, 36500), default=30.0, show_default=True
)
def studio(paths: tuple[Path, ...], port: int, no_browser: bool, workspace: Path | None, keep_days: float) -> None:
    """Open a page in the browser to choose what to hide, correct what was found, and create the result.

    Everything stays on this computer: the page accepts no connections from others, and loads nothing from elsewhere.
    """
    try:
        from ..studio.server import serve  # slow to import, and optional
    except ModuleNotFoundError as error:
        raise DependencyError(f"the studio needs {error.name}: pip install 'motionveil[studio]'") from error
    serve(paths, port=port, browser=not no_browser, workspace=workspace, keep_days=keep_days, say=say)


@click.command()
def doctor() -> None:
    """Check the installation: versions, networks, codecs and weights. Exits with 2 if obfuscation cannot run."""
    size = sum(path.stat().st_size for path in cache_folder().rglob("*") if path.is_file()) / 1e6
    rows = library_versions() | {
        "processors": str(os.cpu_count()),
        "codecs": ", ".join(filter(codec_available, CODECS)),
        "templates": f"{len(default_library())}, yours in {user_library_path()}",
        "DINO and RAFT": describe_engine() if find_spec("torch") else "need torch: pip install 'motionveil[torch]'",
        "weights": ", ".join(name for name, each in WEIGHTS.items() if locate(each))
        or "none; see: motionveil weights list",
        "compiled networks": f"{size:.0f} MB in {cache_folder()}, safe to delete",
    }
    for name, value in rows.items():
        say(f"{name:<24}{value}")
    obfuscate_image(np.zeros((64, 64, 3), np.uint8))
    say("the embedded networks run")
