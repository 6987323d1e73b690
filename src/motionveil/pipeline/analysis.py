"""Analysis of a source into a scene."""

from __future__ import annotations

import hashlib
from collections.abc import Sequence
from contextlib import ExitStack
from dataclasses import asdict, replace
from importlib.metadata import version
from pathlib import Path

from .._core.atomic_files import check_folder, locked, move_into_place, remove
from .._core.errors import InputError, OptionError, OutputError
from ..analysis.analyser import refine
from ..obfuscation.methods import Wanted, where_of
from ..obfuscation.networks import Networks
from ..obfuscation.presets import Preset
from ..outputs.run_manifest import file_digest, plain
from ..rendering.selection import Where
from ..scene.scene import OBJECT, PERSON
from ..scene.storage import Description, Scene
from ..selective.templates import TemplateLibrary
from ..video import can_reread, file_of, images_in, images_matching, is_pattern, source_name
from .runner import OnProgress, Run, Window

UNFINISHED = ".unfinished"  # appended to the name of a scene until it is complete


def analyse(
    source: str | Path | int,
    target: str | Path | None = None,
    *,
    hide: str | Sequence[str] | None = None,
    where: Where | None = None,
    preset: str | Preset | None = None,
    library: TemplateLibrary | None = None,
    networks: Networks | None = None,
    window: Window | None = None,
    overwrite: bool = False,
    on_progress: OnProgress | None = None,
) -> Scene:
    """Find and track the people in a video, and whatever else is to be hidden. Returns the open scene.

    Args:
        source: A video, an image, or a folder or sequence of images.
        target: The file to write, readable by its owner only. Until it is complete, it has the suffix .unfinished, and
            the same call continues it. None: a temporary scene, which is gone when it is closed.
        hide: What else to look for: plate, text, or your own templates.
        where: The same as a complete description, which may name `objects`.
        preset: Settings. Default: those of `networks`, or 'secure'.
        library: Templates to choose from. Default: those of `default_library`.
        networks: Loaded networks.
        window: Which part of the source to read.
        overwrite: Replace an existing target.
        on_progress: Called about once per second of video.

    Raises:
        MotionveilError: If the source cannot be read, or the target cannot be written; the message names the fix.

    Example:
        ```
        with analyse("film.mp4", "film.scene") as scene:
            obfuscate_video("film.mp4", "heads.mp4", hide="head", scene=scene)
        ```
    """
    networks = networks or Networks(preset or "secure")
    settings = Networks(preset).preset if preset else networks.preset
    wanted = Wanted.of(where_of(hide, where), settings, library)
    if not can_reread(source):
        raise OptionError(f"{source_name(source)} can be read only once, so it cannot be analysed; record it first")
    wanted, window = replace(wanted, parts=wanted.parts or [PERSON]), window or Window()
    if target is None:
        return analysed(source, None, wanted, settings, networks, window, on_progress)
    target = Path(target)
    unfinished = target.with_name(target.name + UNFINISHED)
    _check_target(target, source, overwrite=overwrite)
    try:
        with locked(target, seconds=0), ExitStack() as stack:
            stack.callback(remove, target.with_name(f".{target.name}.lock"))
            try:
                analysed(source, unfinished, wanted, settings, networks, window, on_progress).close()
            except InputError:  # it would fail again
                remove(unfinished)
                raise
            move_into_place(unfinished, target, overwrite=overwrite, private=True)
    except OSError as error:
        raise OutputError(f"{target} cannot be written ({error.strerror}); choose another folder") from error
    return Scene.open(target)


def _check_target(target: Path, source: str | Path | int, *, overwrite: bool) -> None:
    path = file_of(source)
    for each in (target, target.with_name(target.name + UNFINISHED)):
        if each.exists() and (each.is_dir() or (path is not None and path.exists() and each.samefile(path))):
            raise OutputError(f"{each} is a folder, or the input itself; choose another name")
    if target.exists() and not overwrite:
        raise OutputError(f"{target} already exists: choose another name or pass `overwrite=True`")
    check_folder(target.absolute().parent)


def analysed(
    source: str | Path | int,
    path: Path | None,
    wanted: Wanted,
    preset: Preset,
    networks: Networks,
    window: Window,
    on_progress: OnProgress | None = None,
) -> Scene:
    """Analyse a source for what is wanted, into the file of `Scene.begin`. For the other arguments, see `analyse`."""
    analyser = networks.analyser(wanted.labels, wanted.things, preset)
    with Run(source, window, planar=True, on_progress=on_progress) as run, ExitStack() as on_error:
        settings = {"preset": preset.as_record(), "window": asdict(window), "version": version("motionveil")}
        description = Description(film_digest(source), run.info.width, run.info.height, wanted.labels, plain(settings))
        scene = on_error.enter_context(Scene.begin(description, path))
        with run.stages:
            analyser = replace(analyser, wraps=run.info.is_spherical)
            for done in analyser.record(run.stages(run.reader), scene):
                run.advance(done - run.done)
        refine(scene, analyser.tuning)
        run.source_file.check()
        on_error.pop_all()
    return scene


def film_digest(source: str | Path | int) -> str | None:
    """The sha256 of a file, or of all images of a folder or sequence; None for other sources."""
    path = file_of(source)
    if is_pattern(source) or (path is not None and path.is_dir()):
        images = images_matching(str(source)) if is_pattern(source) else images_in(Path(str(source)))
        return hashlib.sha256(" ".join(str(file_digest(each)) for each in images).encode()).hexdigest()
    return None if path is None else file_digest(path)


def check_scene(scene: Scene, source: str | Path | int, wanted: Wanted) -> None:
    """Raise InputError if a scene is that of another video, and OptionError if it lacks something that is wanted."""
    if not can_reread(source) or scene.description.film != film_digest(source):
        raise InputError(f"{scene.name} is not the scene of {source_name(source)}; analyse this video first")
    if missing := wanted.missing_in(scene):
        name = "text" if missing[0] == "word" else missing[0].removeprefix(OBJECT)
        option = "--objects" if missing[0].startswith(OBJECT) else "--hide"
        raise OptionError(f"{scene.name} does not say where {name} is; analyse the video again with {option} {name}")
