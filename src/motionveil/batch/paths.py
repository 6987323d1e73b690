"""The paths of outputs."""

import os
from collections.abc import Callable, Sequence
from pathlib import Path

from .._core.errors import OptionError
from ..video import (
    COLOUR_IMAGE_SUFFIXES,
    CONTAINERS,
    HEIF_SUFFIXES,
    IMAGE_SUFFIXES,
    is_animation,
    is_image,
    is_numbered,
    is_pattern,
    meaning_of,
    recognise,
    source_name,
)

NO_VIDEO = "no video or image"  # the most frequent reason for skipping a file
OnSkip = Callable[[Path, str], object]  # called with each file or folder that is skipped, and the reason
Pairs = list[tuple[str | Path | int, Path]]


def output_for(source: str | Path | int, target: str | Path | None, *, many: bool, images: bool = False) -> Path:
    """The output path for one source.

    Without a target, this is NAME_veiled.EXT beside the source. If the target is a folder, ends with / or has no
    extension, or if there are several sources (`many`), it is the source's file name in that folder, unless numbered
    `images` are requested. Formats that cannot be written become MP4, PNG, or (for HEIC and AVIF) JPEG.
    """
    given = Path(str(source))
    folder = given.parent
    if is_pattern(source) or given.is_dir():
        images_in = folder if is_pattern(source) else given
        stem, suffix, folder = images_in.resolve().name or "sequence", ".mp4", images_in.parent
    else:
        stem, suffix = Path(source_name(source)).stem, Path(source_name(source)).suffix
        if is_animation(given):
            suffix = ".mp4"
        elif suffix.lower() in HEIF_SUFFIXES:  # more widely supported
            suffix = ".jpg"
        elif suffix.lower() in IMAGE_SUFFIXES:
            suffix = suffix if suffix.lower() in COLOUR_IMAGE_SUFFIXES else ".png"
        elif suffix.lower() not in CONTAINERS or suffix.lower() == ".avi":  # which cannot store variable frame rates
            suffix = ".png" if is_image(given) else ".mp4"
    # The name of a single image must not be parsed as the pattern of a sequence.
    if suffix.lower() in IMAGE_SUFFIXES and is_numbered(f"{stem}_{suffix}"):
        stem = stem.replace("%", "_")
    if target is None:
        return (folder if folder.is_dir() and meaning_of(source) != "address" else Path()) / f"{stem}_veiled{suffix}"
    place = Path(target)
    if images:
        return place / stem if many else place
    is_folder = place.is_dir() or str(target).endswith(("/", os.sep)) or not (place.suffix or str(target) == "-")
    return place / f"{stem}{suffix}" if many or is_folder else place


def output_folder(sources: Sequence[str | Path | int], target: str | Path | None) -> Path | None:
    """The folder for the outputs of `plan`; None if each is beside its source."""
    if target is not None:
        return Path(target)
    folder = Path(str(sources[0]))
    return folder.parent / f"{folder.resolve().name}_veiled" if len(sources) == 1 and folder.is_dir() else None


def plan(
    sources: Sequence[str | Path | int],
    target: str | Path | None,
    *,
    images: bool = False,
    on_skip: OnSkip | None = None,
) -> Pairs:
    """Pair each source with its output path. A single folder that contains videos is replaced by all files below it.

    target: by default, beside each source. images: write folders of images. on_skip: see `OnSkip`.

    Raises:
        OptionError: If two outputs would have the same path, or one would replace another source.
    """
    if len(sources) == 1 and not isinstance(sources[0], int) and Path(sources[0]).is_dir() and not images:
        folder, root = Path(sources[0]), output_folder(sources, target)
        assert root is not None
        if below := _videos_below(folder, root, on_skip):
            return _plan_tree(folder, below, root)
    many = len(sources) > 1
    if many and target is not None and Path(target).suffix and not Path(target).is_dir():
        raise OptionError(f"{target} is one file for {len(sources)} inputs; give a folder")
    pairs = [(source, output_for(source, target, many=many, images=images)) for source in sources]
    taken = {Path(str(source)).resolve(): source for source in sources if Path(str(source)).exists()}
    planned = set[Path]()
    for source, place in pairs:
        other = taken.setdefault(place.resolve(), source)
        if other != source or place.resolve() in planned:
            raise OptionError(
                f"{source} and {other} would both be written to {place}; run them separately with distinct names"
            )
        planned.add(place.resolve())
    return pairs


def _videos_below(folder: Path, root: Path, on_skip: OnSkip | None) -> list[Path]:
    """Videos and images in a folder and its subfolders, sorted; none if there is no video among them.

    A folder that contains only images is one image sequence. Hidden files, and the output folder `root`, are left out.
    """
    found, skipped = dict[Path, str](), dict[Path, str]()

    def unreadable(error: OSError) -> None:
        skipped[Path(error.filename)] = "a folder that cannot be read"

    for place, folders, names in os.walk(folder, onerror=unreadable):
        here = Path(place)
        folders[:] = sorted(
            name for name in folders if not name.startswith(".") and (here / name).resolve() != root.resolve()
        )
        skipped |= {here / name: "a link to a folder" for name in folders if (here / name).is_symlink()}
        for path in (here / name for name in names if not name.startswith(".")):
            if not path.is_file() and path.exists():
                skipped[path] = "a pipe, socket or device"
            elif (kind := recognise(path)) == "other":
                skipped[path] = NO_VIDEO
            else:
                found[path] = kind
    # Images beside an animation are still one sequence.
    if not any(kind == "video" and path.suffix.lower() != ".gif" for path, kind in found.items()):
        return []
    if on_skip is not None:
        for path in sorted(skipped):
            on_skip(path, skipped[path])
    return sorted(found)


def _plan_tree(folder: Path, files: Sequence[Path], root: Path) -> Pairs:
    """Pair each file below a folder with its output path: the same tree in `root`.

    If several outputs would have the same name, a source with exactly this name keeps it. The others keep their own
    extension too: a.mp4 and a.lrv become a.mp4 and a.lrv.mp4. Case is ignored, as on some file systems.
    """
    if root.suffix and not root.is_dir():
        raise OptionError(f"{root} is one file for {len(files)} inputs; give a folder")
    if root.resolve() == folder.resolve():
        raise OptionError(f"{root} is the input folder; give another folder")
    places = {path: output_for(path, root / path.relative_to(folder).parent, many=True) for path in files}
    taken = set[str]()
    for path in sorted(files, key=lambda path: (places[path].name != path.name, path)):
        name = path.name
        while str(places[path]).casefold() in taken:
            name += places[path].suffix
            places[path] = places[path].with_name(name)
        taken.add(str(places[path]).casefold())
    return list(places.items())
