"""motionveil audit"""

from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

import click

from .._core.errors import OptionError
from .._core.printable import printable
from ..audit import Attackers, AttackerTraining, Audit, audit_video
from ..audit.detectors import ONNXDetector, PeopleDetector
from ..pipeline.runner import Window
from ..video import source_name
from .bars import make_bar
from .groups import PanelCommand, option_set, panel
from .options import NAMES, OVERWRITE, QUIET, Number, make, source_of, window_of, window_options
from .terminal import say

_attacker = panel("Attackers")
_attacker_options = option_set(
    _attacker("--face-weights", metavar="FILE", help="Weights of YuNet. Default: from the weights folder."),
    _attacker("--detector", "detectors", multiple=True, metavar="FILE|NAME",
              help="Another face detector (ONNX), or a detector of the Hugging Face hub, such as "
              "facebook/detr-resnet-50, which judges whether everybody is covered. Repeatable."),
    _attacker("--train-on", multiple=True, metavar="VIDEO",
              help="Another video, ideally of many, from which an attacker learns to reverse the method. Repeatable."),
    _attacker("--train-seconds", type=Number(1, 1e6), default=180.0, show_default=True,
              help="Training time of that attacker; its baseline takes as long again."),
    _attacker("--flow-weights", metavar="NAME|FILE", help="RAFT weights, for a second measure of the motion kept."),
)  # fmt: skip


def _attackers(options: Mapping[str, Any]) -> Attackers:
    detectors = [
        ONNXDetector(name) if name.endswith(".onnx") else PeopleDetector(name) for name in options["detectors"]
    ]
    training = AttackerTraining(seconds=options["train_seconds"])
    return make(Attackers, options, detectors=detectors, training=training)


@click.command(name="audit", cls=PanelCommand)
@click.argument("original", type=click.Path())
@click.argument("output", type=click.Path())
@click.option("-o", "--output", "directory", required=True, help="Folder for report.html and report.json.")
@click.option("--hide", type=NAMES, help="What was to be hidden. Default: as in OUTPUT.json, otherwise person.")
@click.option("--pictures/--no-pictures", default=True, show_default=True, help="Show the original in the report.")
@OVERWRITE
@window_options
@_attacker_options
@QUIET
def command(original: str, output: str, directory: str, hide: Sequence[str] | None, **options: Any) -> None:
    """Attack an output as an adversary would, and report how much could be recovered.

    OUTPUT was made from ORIGINAL: video files, images, or folders of images. The report shows the original unless
    --no-pictures is given: protect it like the original.
    """
    window = window_of(options)
    if any(isinstance(source_of(source), int) for source in (original, output)):
        raise OptionError("cameras cannot be audited; give files")
    run_audit(
        original, output, directory, hide=hide, attackers=_attackers(options), pictures=options["pictures"],
        overwrite=options["overwrite"], quiet=options["quiet"], window=None if window == Window() else window,
    )  # fmt: skip


def run_audit(original: str | Path, output: str | Path, directory: str | Path, *, quiet: bool, **options: Any) -> Audit:
    """Run `audit_video`, and show progress and verdict on the terminal."""
    name = source_name(output)
    bar = make_bar(name, quiet=quiet, total=100, bar_format="{desc}: {percentage:3.0f}%|{bar}| {elapsed}")

    def show(step: str, share: float) -> None:
        bar.set_description_str(f"{printable(name)}: {step}", refresh=False)
        bar.update(round(100 * share) - bar.n)

    with bar:
        audit = audit_video(original, output, directory, on_progress=show, **options)
    if not quiet:
        say(f"{Path(directory) / 'report.html'}  {audit.report['verdict']['headline']}")
        for reason in audit.report["verdict"]["reasons"]:
            if reason["level"] in ("leak", "weak"):
                say(f"  {reason['level']}: {reason['text']}")
        if audit.pictures:
            say("  the report shows the original: protect it like the original")
    return audit
