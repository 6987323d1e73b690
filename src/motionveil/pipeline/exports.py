"""Exports with one file per frame: saliency maps, and other intermediate results."""

import json
import os
import re
import struct
import zipfile
from collections import Counter
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass, replace
from math import prod
from pathlib import Path
from typing import Any, Literal

import numpy as np

from .. import drawing, ops
from .._core.atomic_files import move_into_place, read_small_text, temporary_path
from .._core.errors import InputError, OptionError, OutputError
from .._core.types import Clip, DeviceFrames, Float32Array, UInt8Array
from ..flow import DISFlow, FlowEstimator, with_motion
from ..networks.features import FeatureExtractor
from ..obfuscation.methods import DEFAULT_HIDE, build_obfuscator
from ..obfuscation.networks import Networks
from ..obfuscation.obfuscators import Selective
from ..obfuscation.presets import PRESETS
from ..outputs.run_manifest import plain, seed_text, source_digest
from ..selective.template_transfer import Choice, choose_templates
from ..selective.templates import Template, TemplateLibrary, background, matched, saliency_maps
from ..video import VideoWriter, images_in, images_matching, is_pattern, source_name
from .runner import OnProgress, Run, Window

EXPORTS = ("flow", "saliency", "noise", "mask")
FLOW_FORMATS = ("flo", "npz")
MAPS = replace(
    PRESETS["secure"].with_features("parts", short_side=384, levels=3), still_options={"short_side": 768, "levels": 3}
)
"""The default settings of `write_saliency`: the embedded encoder at a higher resolution than for video."""
_SETTINGS, _SHEET, _OVERLAY = "settings.json", "sheet.png", "overlay.mp4"
_VAGUE = 0.5  # minimum saliency of the background at which the preset `paper` covers it visibly


@dataclass(frozen=True)
class Export:
    """What to export, and how.

    Attributes:
        what: Names from `EXPORTS`.
        hide: Templates and groups whose saliency is written, and for which mask and noise are computed.
        flow_format: 'flo' (Middlebury) or 'npz' (compressed, one array named flow).
        flow_range: Motion in pixels that is shown in full colour; None uses the maximum of each frame.
    """

    what: Sequence[str] = EXPORTS
    hide: str | Sequence[str] = DEFAULT_HIDE
    flow_format: Literal["flo", "npz"] = "flo"
    flow_range: float | None = None

    def __post_init__(self) -> None:
        unknown = [name for name in self.what if name not in EXPORTS]
        if unknown or not self.what:
            problem = f"{unknown[0]!r} cannot be exported" if unknown else "nothing to export"
            raise OptionError(f"{problem}; choose from {', '.join(EXPORTS)}")
        if self.flow_format not in FLOW_FORMATS:
            raise OptionError(f"unknown flow format {self.flow_format!r}; choose from {', '.join(FLOW_FORMATS)}")
        if self.flow_range is not None and not self.flow_range > 0:
            raise OptionError(f"the flow range must be above 0 pixels, not {self.flow_range:g}")

    def settings(
        self, source: str | Path | int, networks: Networks, window: Window, seed: int | None
    ) -> dict[str, Any]:
        """The settings that determine the results. Without the seed, as it would reproduce the noise."""
        colours = "largest of every frame" if self.flow_range is None else f"{self.flow_range:g} pixels"
        return {
            "source": source_digest(source),
            "what": [name for name in EXPORTS if name in self.what],
            "hide": self.hide.split(",") if isinstance(self.hide, str) else list(self.hide),
            "flow": {"format": self.flow_format, "full colour": colours, "direction": "to the frame before"},
            "preset": networks.preset.as_record(),
            "window": window,
            "seed": seed_text(seed),
        }


def write_export(
    source: str | Path | int,
    directory: str | Path,
    *,
    export: Export | None = None,
    networks: Networks | None = None,
    library: TemplateLibrary | None = None,
    window: Window | None = None,
    seed: int | None = None,
    keep_names: bool = False,
    overwrite: bool = False,
    on_progress: OnProgress | None = None,
) -> Path:
    """Write intermediate results of the method for every frame.

    All images have the size of the frame; files are numbered by frame, with six digits from 000000.

    * flow/*.flo or *.npz: (H, W, 2) float32, from each frame to the previous one, in pixels, x right and y down. Zero
      at the first frame and after cuts, which NAME/settings.json lists. flow_colours/*.png shows it in Middlebury's
      colours.
    * saliency/<attribute>/*.png: 8-bit greyscale, 255 for a cosine similarity of 1, computed for every frame.
    * noise/*.png: output of the filler. mask/*.png: opacity, 8-bit greyscale, 255 where pixels are replaced completely.
    * sheet.png: a contact sheet, which shows the original.

    Mask and noise belong to one run: `obfuscate_video` draws different noise unless both are given the same seed.

    Args:
        source: Anything that `open_source` reads.
        directory: Folder in which NAME, the file name of the source without its extension, is created.
        export: What to export. Default: everything.
        networks: Networks to use. Default: those of the preset secure.
        library: Templates to choose from. Default: those of `default_library`.
        window: Which part of the source to read.
        seed: As in `build_obfuscator`.
        keep_names: Keep the original file names of an image folder or sequence.
        overwrite: Replace an existing export.
        on_progress: Called after each clip.

    Returns:
        The folder `directory`/NAME.

    Raises:
        MotionveilError: The message says what to do. Nothing is written.

    Example:
        ```
        folder = write_export("film.mp4", "exports", export=Export(what=["flow", "mask"]))
        ```
    """
    export, networks, window = export or Export(), networks or Networks(), window or Window()
    folders = "flow|flow_colours|saliency/[^/]+|noise|mask"
    with _results(source, directory, window, "an export", folders, keep_names, overwrite, on_progress) as results:
        run, without_flow = results.run, list[int]()
        results.settings = {**export.settings(source, networks, window, seed), "without_flow": without_flow}
        flow = DISFlow() if run.info.is_image else networks.flow  # an image has no motion
        extractor, method = None, None
        templates: Sequence[Template] = ()
        if set(export.what) != {"flow"}:
            extractor, choice = results.choose(networks, export.hide, library, strict=networks.preset.strict)
            templates = choice.templates if "saliency" in export.what else ()
            if {"noise", "mask"} & set(export.what):
                method = build_obfuscator(
                    hide=[template.name for template in choice.templates], networks=networks,
                    library=TemplateLibrary(choice.templates), extractor=extractor, flow=flow, seed=seed,
                    frames=run.first_frames,
                )  # fmt: skip
        with run.stages:
            for clip, filling in run.stages(_steps(run, method, flow if "flow" in export.what else None)):
                if networks.preset.coverage.match_first and extractor is not None and not run.done:
                    templates = matched(templates, extractor(clip.frames[:1]))
                for index, frame in enumerate(ops.to_host(clip.frames)):
                    number, images, flows = clip.start + index, dict[str, UInt8Array](), clip.flow_to_previous
                    if flows is not None and flows[index] is None:
                        without_flow.append(number)
                    if flows is not None and "flow" in export.what:
                        motion = np.zeros((*frame.shape[:2], 2), np.float32)
                        if (known := flows[index]) is not None:
                            motion = ops.resize_flow(ops.to_host(known), frame.shape[:2])
                        path = results.path("flow", number, f".{export.flow_format}")
                        path.parent.mkdir(exist_ok=True)
                        if export.flow_format == "flo":
                            path.write_bytes(flo_bytes(motion))
                        else:
                            np.savez_compressed(path, flow=motion)
                        images["flow_colours"] = drawing.flow_colours(motion, largest=export.flow_range)
                    if templates and extractor is not None:
                        maps = saliency_maps(frame, templates, extractor)
                        for template, values in zip(templates, maps, strict=True):
                            images[f"saliency/{template.name}"] = _grey(values)
                    if "noise" in export.what and filling is not None:
                        images["noise"] = filling[index]
                    if "mask" in export.what and clip.opacity is not None:
                        images["mask"] = _grey(clip.opacity[index])
                    results.write(number, images)
                    results.show(clip, index, ((Path(name).name.replace("_", " "), images[name]) for name in images))
                run.advance(len(clip))
    return results.target


def _steps(
    run: Run, method: Selective | None, flow: FlowEstimator | None
) -> Iterator[tuple[Clip, DeviceFrames | None]]:
    """Yield clips and their fillings. Without a method, there is no filling, and only flow is computed, if needed."""
    if method is not None:
        for explained in method.explain(run.reader, stage=run.stages):
            yield explained.original, explained.filling
    else:
        for clip in run.reader if flow is None else with_motion(run.stages(run.reader), flow):
            yield clip, None


def has_export(
    source: str | Path | int,
    directory: str | Path,
    *,
    export: Export,
    networks: Networks,
    window: Window,
    seed: int | None = None,
) -> bool:
    """Whether `write_export` has completed with the same settings."""
    return _made_with(Path(directory) / folder_name(source), export.settings(source, networks, window, seed))


def write_saliency(
    source: str | Path | int,
    directory: str | Path,
    *,
    attributes: Sequence[str] = ("attributes",),
    library: TemplateLibrary | None = None,
    networks: Networks | None = None,
    window: Window | None = None,
    video: bool = False,
    match_first: bool = False,
    keep_names: bool = False,
    overwrite: bool = False,
    on_progress: OnProgress | None = None,
) -> Path:
    """Write saliency maps of every attribute and frame.

    Writes 8-bit greyscale images NAME/<attribute>/<frame>.png at the size of the frame (255 where the cosine similarity
    is 1, frames numbered with six digits from 000000), a contact sheet NAME/sheet.png, NAME/settings.json, and with
    `video` an overlay NAME/overlay.mp4 of the maximum over all maps. NAME is the file name of the source without its
    extension. Sheet and overlay have a legend, and show only saliency above the median of the first frame.

    Args:
        source: Anything that `open_source` reads.
        directory: Folder in which NAME is created.
        attributes: Names of templates and groups.
        library, window, keep_names, overwrite, on_progress: See `write_export`, also for the result and the errors.
        networks: Networks to use. Default: `MAPS`.
        video: Also write the overlay.
        match_first: Replace each template by its best match in the first frame, see `templates.matched`.

    Example:
        ```
        folder = write_saliency("film.mp4", "maps", attributes=["hair"])
        ```
    """
    window, networks = window or Window(), networks or Networks(MAPS)
    with _results(source, directory, window, "maps", "[^/]+", keep_names, overwrite, on_progress) as results:
        run = results.run
        results.settings = _settings_of_maps(source, attributes, networks, window, match_first)
        extractor, choice = results.choose(networks, attributes, library)
        templates: Sequence[Template] = choice.templates
        begins: list[float] = []  # for each template, the `background` of the first frame
        with ExitStack() as stack:
            overlay = None
            if video:
                overlay = stack.enter_context(VideoWriter(results.folder / _OVERLAY, run.info, private=True))
            stack.enter_context(run.stages)
            for clip in run.stages(run.reader):
                if match_first and not run.done:
                    templates = matched(templates, extractor(clip.frames[:1]))
                overlays = []
                for index, frame in enumerate(ops.to_host(clip.frames)):
                    maps = saliency_maps(frame, templates, extractor)
                    begins = begins or [background(values) for values in maps]
                    named = list(zip((template.name for template in templates), maps, begins, strict=True))
                    results.write(clip.start + index, {name: _grey(values) for name, values, _ in named})
                    results.show(clip, index, ((name, drawing.overlay(frame, m, begin=b)) for name, m, b in named))
                    overlays.append(drawing.overlay(frame, maps.max(axis=0), begin=max(begins)))
                if overlay is not None:
                    overlay.write(Clip(np.stack(overlays), clip.start, clip.pts))
                run.advance(len(clip))
        if vague := [each.name for each, begin in zip(templates, begins, strict=True) if begin >= _VAGUE]:
            run.notices.add(
                f"{results.target.name}: most of the picture matches {', '.join(vague)} with {_VAGUE:g} or more, so "
                "that the preset paper would cover it all; choose other features, or another layer or facet"
            )
    return results.target


def has_saliency(
    source: str | Path | int,
    directory: str | Path,
    *,
    attributes: Sequence[str],
    networks: Networks,
    window: Window,
    match_first: bool = False,
) -> bool:
    """Whether `write_saliency` has completed with the same settings."""
    settings = _settings_of_maps(source, attributes, networks, window, match_first)
    return _made_with(Path(directory) / folder_name(source), settings)


def _settings_of_maps(
    source: str | Path | int, attributes: Sequence[str], networks: Networks, window: Window, match_first: bool
) -> dict[str, Any]:
    """The settings that determine the results of `write_saliency`."""
    preset = networks.preset
    chosen = {"attributes": attributes, "features": preset.features, "options": preset.feature_options}
    return {"source": source_digest(source), **chosen, "match_first": match_first, "window": window}


class _Results:
    """A result folder while it is written."""

    def __init__(self, run: Run, folder: Path, target: Path, names: Sequence[str]) -> None:
        self.run, self.folder, self.target = run, folder, target
        self.settings: Mapping[str, Any] = {}
        self.sheet = drawing.Moments()
        self._names = names

    def choose(
        self, networks: Networks, names: str | Sequence[str], library: TemplateLibrary | None, *, strict: bool = False
    ) -> tuple[FeatureExtractor, Choice]:
        """The feature extractor for the source, and the templates with these names."""
        frames = self.run.first_frames
        extractor = networks.extractor(still=self.run.info.is_image)
        choice = choose_templates(names, extractor, library=library, frames=frames, strict=strict)
        if choice.missing:
            missing = ", ".join(choice.missing)
            self.run.notices.add(f"{self.target.name}: {missing} could not be found in the first frames")
        return extractor, choice

    def path(self, name: str, number: int, suffix: str) -> Path:
        """The path of a result for a frame."""
        return self.folder / name / f"{self._names[number] if self._names else f'{number:06d}'}{suffix}"

    def write(self, number: int, images: Mapping[str, UInt8Array]) -> None:
        """Write images for a frame, each to the folder of its name."""
        for name, image in images.items():
            drawing.write_image(self.path(name, number, ".png"), image)

    def show(self, clip: Clip, index: int, images: Iterable[tuple[str, UInt8Array]]) -> None:
        """Add a frame and images with captions to the contact sheet, if the frame is one of those in it."""
        if self.sheet.wants(clip.start + index):
            tiles = [(f"{float(clip.pts[index]):.2f} s", clip.frames[index]), *images]
            self.sheet.add([(text, image if image.ndim == 3 else np.dstack([image] * 3)) for text, image in tiles])


@contextmanager
def _results(
    source: str | Path | int,
    directory: str | Path,
    window: Window,
    kind: str,
    folders: str,
    keep_names: bool,
    overwrite: bool,
    on_progress: OnProgress | None,
) -> Iterator[_Results]:
    """Open a source, and a folder for its results, which appears at the end of the block.

    kind: the name of the results in messages. folders: a regular expression for the folders with one file per frame.
    """
    target, path, names = Path(directory) / folder_name(source), Path(str(source)), tuple[str, ...]()
    if keep_names and (path.is_dir() or is_pattern(source)):
        names = tuple(image.stem for image in (images_in(path) if path.is_dir() else images_matching(str(source))))
        names = names if len(set(names)) == len(names) else ()
    place, path = target.resolve(), path.resolve()
    if path.exists() and (place == path or place in path.parents or (path.is_dir() and path in place.parents)):
        raise OutputError(f"{target} is the input, or one contains the other; choose another folder")
    if target.exists() and not overwrite:
        raise OutputError(f"{target} already exists; choose another folder, or pass `overwrite=True`")

    # Only files created by motionveil are ever removed.
    frame = "|".join([r"\d{6,}", *map(re.escape, names)])
    ours = re.compile(rf"{_SETTINGS}|{_SHEET}|{_OVERLAY}|({folders})/({frame})\.(png|flo|npz)")
    for path in [target] if target.is_file() else target.rglob("*"):
        if path.is_symlink() or not (path.is_dir() or ours.fullmatch(path.relative_to(target).as_posix())):
            raise OutputError(f"{target} contains other files than {kind} ({path.name}); choose another folder")
    with Run(source, window, on_progress=on_progress) as run:
        try:
            with temporary_path(target, folder=True) as folder:
                results = _Results(run, folder, target, names)
                yield results
                drawing.write_image(folder / _SHEET, results.sheet.draw(), private=True)
                digest, _ = run.source_file.digest(reopened=True)
                settings = plain({**results.settings, "source": digest, "frames": run.done})
                (folder / _SETTINGS).write_text(json.dumps(settings, indent=2) + "\n")
                move_into_place(folder, target, overwrite=overwrite)
        except OSError as error:
            reason = error.strerror or str(error)
            raise OutputError(f"{target} cannot be written ({reason}); choose another folder or free space") from error


def folder_name(source: str | Path | int) -> str:
    """The name of a source's result folder: its file name without the extension."""
    path = Path(str(source))
    if is_pattern(source) or path.is_dir():
        return (path.parent if is_pattern(source) else path).resolve().name or "sequence"
    return Path(source_name(source)).stem


def check_names(sources: Sequence[str | Path | int]) -> None:
    """Raise OptionError if the results of two sources would share a folder."""
    for name, count in Counter(map(folder_name, sources)).items():
        if count > 1:
            raise OptionError(f"{count} inputs are named {name}; run them separately into different folders")


def _made_with(target: Path, settings: Mapping[str, Any]) -> bool:
    """Whether a folder contains results with these settings, and a complete file for each frame."""
    # Compare as JSON, where tuples become lists.
    wanted = json.loads(json.dumps(plain(settings)))
    try:
        saved = json.loads(read_small_text(target / _SETTINGS))
        if not isinstance(saved, dict) or any(saved.get(key) != value for key, value in wanted.items()):
            return False
        for folder, _, names in os.walk(target):
            files = [Path(folder, name) for name in names]
            if Path(folder) == target or not files:
                continue
            if len(files) != saved.get("frames") or not all(map(_is_complete, files)):
                return False
    except (InputError, ValueError, RecursionError, OSError):
        return False
    return True


def _is_complete(path: Path) -> bool:
    """Whether a .png, .flo or .npz file is complete, judged by its beginning and end."""
    data = path.read_bytes()
    if path.suffix == ".png":
        return data.startswith(b"\x89PNG") and data.endswith(b"IEND\xaeB`\x82")
    if path.suffix == ".flo":
        return len(data) >= 12 and len(data) == 12 + 8 * prod(int.from_bytes(data[i : i + 4], "little") for i in (4, 8))
    return zipfile.is_zipfile(path)


def _grey(values: Float32Array) -> UInt8Array:
    """Convert values in [0, 1] to 8-bit greyscale."""
    return np.rint(values * 255).astype(np.uint8)


def flo_bytes(flow: Float32Array) -> bytes:
    """Encode flow (H, W, 2) as a .flo file of the Middlebury benchmark: magic number, size, x and y of each pixel."""
    height, width = flow.shape[:2]
    return struct.pack("<fii", 202021.25, width, height) + np.ascontiguousarray(flow, "<f4").tobytes()
