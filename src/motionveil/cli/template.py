"""motionveil template"""

import sys
from collections.abc import Iterable
from contextlib import suppress
from pathlib import Path
from typing import Any

import click
import numpy as np

from .. import drawing
from .._core.errors import OptionError, OutputError, TemplateError
from .._core.types import Point, UInt8Array
from ..analysis.things import TEMPLATE_THRESHOLDS
from ..networks.engine import read_vector
from ..networks.features import FeatureExtractor, PartsEncoder, ViTEncoder
from ..obfuscation.networks import Networks
from ..obfuscation.presets import get_preset
from ..pipeline.runner import Window, first_frames
from ..selective.template_transfer import choose_templates, draw_found
from ..selective.templates import (
    GROUPS,
    OBJECT_FEATURES,
    Template,
    TemplateLibrary,
    background,
    built_in_library,
    change_user_library,
    default_library,
    is_vague,
    make_object_template,
    make_template,
    saliency_maps,
    template_of,
    user_library_path,
)
from ..video import read_picture
from .options import NAMES, PAIR, SECONDS, feature_options, preset_of
from .terminal import say

_TOO_MUCH = 0.25  # a template that matches this fraction of an image is too broad
_IMAGE = click.option("--image", type=click.Path(path_type=Path), required=True, help="Image or video to search.")
_TIME = click.option(
    "--time", type=SECONDS, default=0.0, metavar="SECONDS", help="Time in the video. Default: its first frame."
)


@click.group(name="template")
def command() -> None:
    """Create and manage templates of what to hide."""


def _features(template: Template) -> str:
    """The name of the feature extractor of a template."""
    return template.fingerprint.split(":")[0].removesuffix("-encoder")


def _described(templates: Iterable[Template]) -> str:
    return ", ".join(f"{template.name} for {_features(template)}" for template in templates)


def _user_library() -> TemplateLibrary:
    path = user_library_path()
    return TemplateLibrary.load(path) if path.exists() else TemplateLibrary()


def _extractor(options: dict[str, Any]) -> FeatureExtractor:
    """The extractor of `feature_options`, by default at full resolution."""
    full = get_preset("secure").with_features("parts", short_side=768, levels=3)
    return Networks(preset_of(options, full)).extractor(still=True)


def _check_absent(path: Path, overwrite: bool) -> None:
    if path.exists() and not overwrite:
        raise OutputError(f"{path} exists; choose another name, or allow it with --overwrite")


@command.command()
@click.argument("name")
@click.option("--image", type=click.Path(path_type=Path), help="Image or video that shows it.")
@_TIME
@click.option(
    "--point",
    "points",
    type=PAIR,
    metavar="X,Y",
    multiple=True,
    help="A pixel on it. Default: click on it. Repeatable.",
)
@click.option(
    "--not-point", "not_points", type=PAIR, metavar="X,Y", multiple=True, help="A pixel on what it must not match."
)
@click.option("--descriptor", type=click.Path(path_type=Path), help="Instead: a descriptor of the published code.")
@click.option("--overwrite", is_flag=True, help="Overwrite a template of this name.")
@feature_options
def add(name: str, image: Path | None, descriptor: Path | None, overwrite: bool, **options: Any) -> None:
    """Create a template of an object from points in an image, or from a descriptor of the published code.

    By default, the embedded DINOv2 finds objects. With other --features, the template is
    the descriptor at one point, as published.
    """
    points, not_points = ([Point(*point) for point in options[name]] for name in ("points", "not_points"))
    if (descriptor is None) == (image is None) or (descriptor is not None and (points or not_points)):
        raise OptionError("give --image and --point, or --descriptor alone")
    picture = None if image is None else read_picture(image, time=options["time"])
    if picture is not None:
        options["features"] = options["features"] or OBJECT_FEATURES
    of_object = str(options["features"]).startswith("dinov2")
    if not of_object and (len(points) > 1 or not_points):
        raise OptionError("omit --features: with others than DINOv2, a template has one --point and no --not-point")
    extractor = _extractor(options)
    known = default_library().made_with(extractor.fingerprint)
    if name in known and not overwrite:
        raise TemplateError(
            f"a template named {name!r} already exists; choose another name, or allow it with --overwrite"
        )
    if descriptor is not None:
        template = template_of(name, read_vector(descriptor), extractor, origin=descriptor.name)
    else:
        assert image is not None
        assert picture is not None
        on_it = points or [_pick_point(picture, image.name)]
        origin = f"{image.name} at {' and '.join(f'{point.x:g},{point.y:g}' for point in on_it)}"
        if of_object:
            template = make_object_template(name, picture, on_it, extractor, not_points=not_points, origin=origin)
        else:
            template = make_template(name, picture, on_it[0], extractor, origin=origin)
    change_user_library(lambda own: own.with_template(template))
    say(f"added {name} to {user_library_path()}")
    cosines = [(float(other.vector @ template.vector), other.name) for other in known if other.name != name]
    if cosines:
        cosine, closest = max(cosines)
        say(f"closest other template: {closest} (cosine {cosine:.2f})")
    if picture is None:
        return
    share = float((saliency_maps(picture, [template], extractor)[0] >= 0.5).mean())
    if share > _TOO_MUCH or is_vague(template):
        remedy = "give more points, and --not-point on what is not meant" if of_object else "omit --features"
        say(
            f"motionveil: warning: {name} may hide much else: it hardly differs from the rest of this image, or "
            f"matches too much of it ({share:.0%}); {remedy}. Walls, floors and the like are better hidden with --area",
            error=True,
        )
    moment = f" --time {options['time']:g}" if options["time"] else ""
    say(f"check where it matches: motionveil template show {name} --image {image}{moment}")


def _pick_point(picture: UInt8Array, name: str) -> Point:
    """Let the user pick a point in the browser. Raises OptionError without a terminal or the studio."""
    if sys.stdin.isatty():  # a script would wait forever
        with suppress(ImportError):
            from ..studio.server import pick_point  # slow to import, and optional

            return pick_point(picture, say=say)
    raise OptionError(
        f"where in {name} is it? Give --point X,Y: a pixel on it, counted from the top left corner, as image viewers "
        "show it. To click on it instead, use a terminal, and pip install 'motionveil[studio]'"
    )


@command.command()
@click.argument("names", type=NAMES)
@_IMAGE
@click.option("-o", "--output", type=click.Path(path_type=Path), default="found.png", help="Image of the matches.")
@click.option("--overwrite", is_flag=True, help="Overwrite templates of these names, and an existing image.")
@feature_options
def find(names: tuple[str, ...], image: Path, output: Path, overwrite: bool, **options: Any) -> None:
    """Transfer templates to another feature network, by locating them in an image or video.

    NAMES are templates or groups of the embedded encoder. It locates each of them in the first seconds; the other
    network's descriptor at that point becomes the new template.
    """
    _check_absent(output, overwrite)
    frames, library = first_frames(str(image), Window()), default_library()
    extractor = _extractor(options)
    if extractor.fingerprint == PartsEncoder().fingerprint:
        raise OptionError("choose the features to create templates for, such as: --features dino_vits8")
    known = library.made_with(extractor.fingerprint)
    if (there := [name for name in library.names(names) if name in known]) and not overwrite:
        raise TemplateError(f"{', '.join(there)} already exists for these features; allow it with --overwrite")
    others = TemplateLibrary(template for template in library if template.fingerprint != extractor.fingerprint)
    choice = choose_templates(names, extractor, library=others, frames=frames)
    assert choice.frames is not None
    drawing.write_image(output, draw_found(choice.found, choice.frames), private=True)
    change_user_library(lambda own: own.with_templates(choice.templates))
    if choice.missing:
        say(f"motionveil: warning: not found: {', '.join(choice.missing)}", error=True)
    say(f"added {_described(choice.templates)}; see {output}, which shows the original")


@command.command("list")
def list_() -> None:
    """List all templates and groups."""
    mine = {(template.name, template.fingerprint) for template in _user_library()}
    for template in default_library():
        kind = "yours" if (template.name, template.fingerprint) in mine else "built in"
        say(f"{template.name:<16}{kind:<10}{_features(template):<24}{template.origin}")
    for group, members in GROUPS.items():
        say(f"{group:<16}{'group':<34}{', '.join(members)}")


@command.command()
@click.argument("name")
@_IMAGE
@_TIME
@click.option("-o", "--output", type=click.Path(path_type=Path), help="Default: NAME.png.")
@click.option("--overwrite", is_flag=True, help="Overwrite an existing image.")
@feature_options
def show(name: str, image: Path, time: float, output: Path | None, overwrite: bool, **options: Any) -> None:
    """Show where a template matches an image."""
    output = output or Path(f"{name}.png")
    _check_absent(output, overwrite)
    picture = read_picture(image, time=time)
    objects = [] if any(options.values()) else default_library().objects(default_library().names([name]))
    extractor = ViTEncoder.of(objects[0].fingerprint) if objects else _extractor(options)
    best = saliency_maps(picture, choose_templates([name], extractor).templates, extractor).max(axis=0)
    row, column = np.unravel_index(int(best.argmax()), best.shape)
    shown = drawing.mark_point(drawing.overlay(picture, best, begin=background(best)), Point(float(column), float(row)))
    tiles = [("input", picture), (f"{name}: max {best.max():.2f}", shown)]
    drawing.write_image(output, drawing.contact_sheet([("", tiles)], height=min(len(picture), 480)), private=True)
    share = (best >= 0.5).mean()
    say(f"{output}  (maximum similarity {best.max():.2f} at {column},{row}; at least 0.5 in {share:.1%} of the image)")
    if objects and best.max() < TEMPLATE_THRESHOLDS[1]:
        say(
            f"motionveil: warning: {name} would not be hidden in this image, which takes a similarity of "
            f"{TEMPLATE_THRESHOLDS[1]:g}; if it is there, add another template from this image, and hide both",
            error=True,
        )


@command.command()
@click.argument("name")
@click.option("--features", help="Only the template for these features, as shown by list.")
def remove(name: str, features: str | None) -> None:
    """Remove your templates of this name."""

    def kept(own: TemplateLibrary) -> TemplateLibrary:
        return TemplateLibrary(t for t in own if t.name != name or features not in (None, _features(t)))

    own, which = _user_library(), f" for {features}" if features else ""
    if len(kept(own)) == len(own):
        if not features and name in built_in_library():
            raise TemplateError(f"{name!r} is built in and cannot be removed; omit it from --hide instead")
        raise TemplateError(f"you have no template named {name!r}{which}; list them with: motionveil template list")
    change_user_library(kept)
    say(f"removed {name}{which}")


@command.command("import")
@click.argument("file", type=click.Path(path_type=Path))
@click.option("--overwrite", is_flag=True, help="Overwrite templates of the same names.")
def import_(file: Path, overwrite: bool) -> None:
    """Import templates from a file written by export."""
    known = {(template.name, template.fingerprint): template for template in default_library()}
    new = []
    for template in TemplateLibrary.load(file):
        there = known.get((template.name, template.fingerprint))
        if there is not None and np.array_equal(there.vector, template.vector):
            continue
        if there is not None and not overwrite:
            raise TemplateError(f"{_described([template])} already exists; allow it with --overwrite")
        new.append(template)
    change_user_library(lambda own: own.with_templates(new))
    say(f"imported {_described(new)}" if new else "all templates already exist")


@command.command()
@click.argument("file", type=click.Path(path_type=Path))
@click.argument("names", nargs=-1)
@click.option("--overwrite", is_flag=True, help="Overwrite an existing file.")
def export(file: Path, names: tuple[str, ...], overwrite: bool) -> None:
    """Export templates to a file: those named, or all of yours.

    Your own templates take precedence over built-in ones of the same name.
    """
    _check_absent(file, overwrite)
    own = _user_library()
    chosen = list(own)
    if names:
        wanted = default_library().names(names)
        others = [template for template in built_in_library() if template.name not in own]
        chosen = [template for template in (*own, *others) if template.name in wanted]
    if not chosen:
        raise TemplateError(
            "you have no templates yet; name built-in ones, or create one with: motionveil template add"
        )
    TemplateLibrary(chosen).save(file)
    say(f"{file}  ({_described(chosen)})")
