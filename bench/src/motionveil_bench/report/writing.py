"""Writes reports: an HTML page, and tables and figures for papers."""

import hashlib
import re
from collections.abc import Iterable, Mapping, Sequence
from contextlib import ExitStack
from datetime import UTC, datetime
from pathlib import Path
from typing import NamedTuple

import motionveil
from motionveil import InputError, OutputError, drawing

from ..adversarial.history import Learned, read_learned
from ..arrays import UInt8Array
from ..files import cannot_write, remove, remove_empty, replacing, sha256_of
from ..pages import embedded, render_page
from ..records import Row
from ..training.history import HISTORY
from . import comparison
from .cautions import cautions
from .figures import Chart, charts, draw
from .names import TEXTS, obfuscator_order
from .study import TWO_FOLD, Study
from .tables import Table, escape_latex
from .two_fold import two_fold_csv, two_fold_tables


class Sheet(NamedTuple):
    """An image (H, W, 3) uint8 RGB with title and caption; see `sheets`."""

    name: str
    title: str
    caption: str
    image: UInt8Array


class Part(NamedTuple):
    """A section of a report."""

    title: str
    text: str
    tables: Sequence[Table]
    charts: Sequence[Chart]
    sheets: Sequence[Sheet]


class Report(NamedTuple):
    """The content of a report. csv: text by file name."""

    parts: Sequence[Part]
    cautions: Sequence[str]
    csv: Mapping[str, str]


PAGE = "report.html"
WRITTEN = "SHA256SUMS"
"""The list of files with their hashes, in the format of `sha256sum -c`. The next report removes files on it that it
does not replace, unless they were modified.
"""


def read_trainings(folder: Path) -> list[Learned]:
    """All finished training runs of learned methods below a folder, in display order.

    Raises InputError if there are none, WeightsError if one is damaged.
    """
    found = [read_learned(path.parent) for path in folder.rglob(HISTORY)]
    if not found:
        raise InputError(
            f"no finished training of a learned method lies in {folder}; give a folder below which there are "
            f"files {HISTORY}"
        )
    return sorted(found, key=lambda each: (obfuscator_order(each.name), each.seed, str(each.folder)))


def make_report(
    rows: Iterable[Row], *, published: bool = True, sheets: Sequence[Sheet] = (), trainings: Sequence[Learned] = ()
) -> Report:
    """Create the report on some rows. Raises InputError if there are none, or impossible ones."""
    study, published_results = Study(rows), comparison.Published(shown=published)
    protocols = [*study.compared, *([comparison.MIXED] if comparison.is_mixed(study) else [])]
    tables = [
        *(comparison.attacker_table(study, attribute) for attribute in study.compared_attributes),
        *comparison.class_tables(study),
        *two_fold_tables(study, published_results),
        comparison.original_table(study, published_results),
        *(comparison.comparison_table(study, protocol, published_results) for protocol in protocols),
        comparison.long_table(study),
        *published_results.tables(),
        comparison.provenance_table(study),
    ]
    figures = charts(study, published_results, trainings)
    parts = []
    for part in TEXTS["parts"]:
        starts = tuple(part["holds"])
        held = (
            [table for table in tables if table.name.startswith(starts) and len(table.cells)],
            [chart for chart in figures if chart.name.startswith(starts)],
            [sheet for sheet in sheets if sheet.name.startswith(starts)],
        )
        if any(held):
            parts.append(Part(part["title"], part.get("text", ""), *held))
    warned = cautions(study, trainings)
    if sheets:
        warned.insert(0, "this report contains pictures of the original: protect it like the original")
    if study.num_repeated:
        warned.append(f"{study.num_repeated} rows were repeated by later ones and left out")
    two_fold = {"two_fold.csv": two_fold_csv(study)} if TWO_FOLD in study.protocols else {}
    return Report(parts, warned, {"pooled.csv": comparison.pooled_csv(study), **two_fold})


def write_report(
    rows: Iterable[Row],
    folder: Path,
    *,
    published: bool = True,
    sheets: Sequence[Sheet] = (),
    trainings: Sequence[Learned] = (),
) -> list[Path]:
    """Write all tables and figures to a folder, all or nothing. Returns the files, the page first.

    Writes report.html (self-contained), report.md, report.tex, tables/*.tex, figures/*.pdf and .png, pooled.csv,
    two_fold.csv if there are such results, and SHA256SUMS. Outdated files of an earlier report are removed.

    Args:
        published: Show published results next to ours.
        sheets: Images for the page.
        trainings: Learned methods whose training curves are drawn.

    Raises:
        InputError: If there are no rows, or impossible ones.
        OutputError: If the folder cannot be written.
    """
    report = make_report(rows, published=published, sheets=sheets, trainings=trainings)
    if folder.exists() and not folder.is_dir():
        raise OutputError(f"{folder} is a file; choose a folder for the report with -o")
    contents = _contents(report)
    sums = (f"{hashlib.sha256(data).hexdigest()}  {name}\n" for name, data in contents.items())
    contents[WRITTEN] = "".join(sums).encode()
    outdated = [path for path in _unchanged(folder) if path.relative_to(folder).as_posix() not in contents]
    try:
        with ExitStack() as stack:  # files are moved into place on exit, the page last
            for name, data in contents.items():
                stack.enter_context(replacing(folder / name)).write_bytes(data)
    except OSError as error:
        raise cannot_write(folder, error) from error
    for path in outdated:
        remove(path)
        remove_empty(path.parent)
    return [folder / name for name in contents]


def _unchanged(folder: Path) -> list[Path]:
    """Files of an earlier report that were not modified."""
    try:
        lines = (folder / WRITTEN).read_text(encoding="utf-8").splitlines()
    except OSError, UnicodeDecodeError:
        return []
    found = []
    for line in lines:
        digest, _, name = line.partition("  ")
        path = folder / name
        is_within = path.resolve().is_relative_to(folder.resolve()) and not path.is_symlink()
        if is_within and sha256_of(path) == digest:
            found.append(path)
    return found


def _contents(report: Report) -> dict[str, bytes]:
    """All files by name."""
    figures, images = dict[str, bytes](), dict[str, tuple[str, int]]()  # data URL, and width in pixels
    for part in report.parts:
        for chart in part.charts:
            files = draw(chart)
            width = re.search(rb'<svg[^>]* width="([0-9.]+)pt"', files["svg"])
            assert width
            # A screen is viewed from further away than paper.
            images[chart.name] = embedded("svg+xml", files.pop("svg")), round(2 * float(width[1]))
            figures |= {f"figures/{chart.name}.{kind}": data for kind, data in files.items()}
        for sheet in part.sheets:
            data = figures[f"figures/{sheet.name}.png"] = drawing.encode_image(sheet.image, ".png")
            images[sheet.name] = embedded("png", data), sheet.image.shape[1]
    created = datetime.now(UTC).isoformat(timespec="seconds")
    page = render_page(
        "benchmark.html.j2", report=report, images=images, created=created, version=motionveil.__version__
    )
    contents = {PAGE: page, "report.md": render_page("report.md.j2", report=report)}
    contents |= {"report.tex": render_page("report.tex.j2", report=report, escape=escape_latex), **report.csv}
    contents |= {f"tables/{table.name}.tex": table.latex for part in report.parts for table in part.tables}
    return {name: text.encode() for name, text in contents.items()} | figures
