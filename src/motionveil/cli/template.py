"""motionveil template"""

from pathlib import Path
from typing import Any

import click
import numpy as np

from .. import drawing, imaging
from .._core.errors import OptionError, TemplateError
from .._core.types import Point, UInt8Array
from ..networks.engine import read_vector
from ..pipeline.networks import Networks
from ..selective import templates
from ..selective.method import saliency_maps
from ..selective.templates import GROUPS, TemplateLibrary, change_user_library, default_library
from ..video import can_reread, check_target, probe, read_picture
from . import options as shared
from .options import PAIR, PATH, SECONDS, option
from .terminal import say

_TOO_MUCH = 0.25  # share of an image from which a template matches too much
_TIME = option("--time", "The time in a video.", type=SECONDS, default=0.0, metavar="SECONDS")


@click.group(name="template")
def command() -> None:
    """Create and manage templates of what to hide."""


@command.command()
@click.argument("name")
@option("--image", "An image or video that shows it.", type=PATH)
@_TIME
@option(
    "--point", "A pixel on it, from the top left corner. Repeatable.", "points", type=PAIR, metavar="X,Y", multiple=True
)
@option("--not-point", "A pixel on what it must not match.", "not_points", type=PAIR, metavar="X,Y", multiple=True)
@option("--descriptor", "Instead: a descriptor of the published code.", type=PATH)
@shared.OVERWRITE
@shared.feature_options
def add(name: str, image: Path | None, descriptor: Path | None, overwrite: bool, **options: Any) -> None:
    """Create a template from points in an image.

    With DINOv2, it tells an object from the rest of the image. For parts of people, and with other --features, it is
    the descriptor at one point, as published.
    """
    points, not_points = ([Point(*point) for point in options[key]] for key in ("points", "not_points"))
    if (descriptor is None) == (image is None) or (image is None) == bool(points):
        raise OptionError(
            "give --image and --point X,Y, or --descriptor alone; to click instead, use: motionveil studio"
        )
    is_object = options["features"].startswith("dinov2") and name not in GROUPS["all"]
    if not is_object and (len(points) > 1 or not_points):
        raise OptionError("such a template has one --point and no --not-point; omit the others")
    extractor, picture = shared.extractor_of(options), None
    if image is not None:
        picture, (points, not_points) = _as_analysed(image, options["time"], points, not_points)
    if name in default_library().made_with(extractor.fingerprint) and not overwrite:
        raise TemplateError(f"a template named {name!r} already exists; choose another name, or pass --overwrite")
    origin = Path(str(image or descriptor)).name
    if picture is None:
        template = templates.template_of(name, read_vector(str(descriptor)), extractor, origin=origin)
    elif is_object:
        template = templates.make_object_template(
            name, picture, points, extractor, not_points=not_points, origin=origin
        )
    else:
        template = templates.make_template(name, picture, points[0], extractor, origin=origin)
    change_user_library(lambda own: own.with_templates([template]))
    say(f"added {name} to {templates.user_library_path()}; see what it matches with: motionveil template show")
    if picture is not None and is_object:
        share = float((saliency_maps(picture, [template], extractor)[0] >= 0.5).mean())
        if share > _TOO_MUCH or templates.is_vague(template):
            remedy = (
                "add more points, and --not-point on what is not meant. Walls and floors are better hidden with --area"
            )
            say(
                f"motionveil: warning: {name} may hide much else (it matches {share:.0%} of this image); {remedy}",
                error=True,
            )


def _as_analysed(image: Path, time: float, *groups: list[Point]) -> tuple[UInt8Array, list[list[Point]]]:
    """A frame with square pixels, as templates are matched in it, and points of the file in it."""
    stored = read_picture(image, time=time)
    for point in (point for group in groups for point in group):
        templates.check_point(point, stored)
    picture = np.asarray(imaging.with_square_pixels(stored, probe(image).stretch if can_reread(image) else 1))
    down, across = np.divide(picture.shape[:2], stored.shape[:2]).tolist()
    return picture, [[Point(x * across, y * down) for x, y in group] for group in groups]


@command.command("list")
def list_() -> None:
    """List all templates and groups."""
    for template in default_library():
        say(f"{template.name:<16}{template.fingerprint.split(':')[0]:<24}{template.origin}")
    for group, members in GROUPS.items():
        say(f"{group:<16}{'group':<24}{', '.join(members)}")


@command.command()
@click.argument("name")
@option("--image", "The image or video to search.", type=PATH, required=True)
@_TIME
@option("-o", "Default: NAME.png.", "--output", type=PATH)
@shared.OVERWRITE
def show(name: str, image: Path, time: float, output: Path | None, overwrite: bool) -> None:
    """Show where a template, or each of a group, matches an image."""
    output, library, networks = output or Path(f"{name}.png"), default_library(), Networks()
    check_target(output, [image], overwrite)
    picture, tiles = _as_analysed(image, time)[0], []
    for template in (each for each in library if each.name in library.names([name])):
        saliency = saliency_maps(picture, [template], networks.extractor_of(template.fingerprint))[0]
        tiles.append((f"{template.name}: at most {saliency.max():.2f}", drawing.overlay(picture, saliency)))
    rows = [("", tiles[start : start + 3]) for start in range(0, len(tiles), 3)]
    drawing.write_image(output, drawing.contact_sheet(rows, height=min(len(picture), 480)), private=True)
    say(output)


@command.command()
@click.argument("name")
def remove(name: str) -> None:
    """Remove your templates of this name."""

    def without(own: TemplateLibrary) -> TemplateLibrary:
        if name not in own:
            raise TemplateError(f"you have no template named {name!r}; list them with: motionveil template list")
        return TemplateLibrary(each for each in own if each.name != name)

    change_user_library(without)
    say(f"removed {name}")
