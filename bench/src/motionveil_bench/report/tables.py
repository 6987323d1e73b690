"""Text tables and their output formats."""

import html
from collections.abc import Callable, Collection, Mapping
from dataclasses import dataclass
from itertools import pairwise
from typing import Any

import pandas as pd

from .names import HEADINGS, obfuscator_name, role
from .pooling import Estimate

EMPTY = "–"
Line = dict[tuple[str, str], str]
"""One table row: text keyed by (group heading, column heading), or (column heading, "") if ungrouped.

The first line of a text is the value, `**like this**` if it is the best of its column and `__like this__` if it is the
second best; others are shown smaller.
"""
NAME = ("Obfuscator", "")


@dataclass(frozen=True)
class Table:
    """One table. name: its file name. cells: text as in `Line`, with row names in the first column."""

    name: str
    title: str
    caption: str
    cells: pd.DataFrame

    @property
    def html(self) -> str:
        """The table without title and caption."""
        shown = _shown(self.cells, html.escape, "<strong>{}</strong>", "<u>{}</u>", "<em>{}</em>", _small_html)
        return str(shown.to_html(index=False, escape=False, border=0, justify="unset"))

    @property
    def markdown(self) -> str:
        """The table with title and caption."""
        shown = _shown(self.cells, _escape_markdown, "**{}**", "<u>{}</u>", "*{}*", " ".join)
        heads = [" ".join(filter(None, column)) if isinstance(column, tuple) else column for column in shown.columns]
        rules = ["---", *["---:"] * (len(heads) - 1)]
        lines = ["| " + " | ".join(line) + " |" for line in [heads, rules, *shown.itertuples(index=False, name=None)]]
        return "\n".join([f"### {self.title}", "", self.caption, "", *lines, ""])

    @property
    def latex(self) -> str:
        """A floating table; requires the packages booktabs, adjustbox and makecell."""
        heading = r"\midrule \rlap{{\textit{{{}}}}}"
        shown = _shown(self.cells, escape_latex, r"\textbf{{{}}}", r"\underline{{{}}}", heading, _small_latex)
        groups = [column[0] if isinstance(column, tuple) else "" for column in shown.columns]
        gaps = ["r" if one == other else r"@{\hskip 1.2em}r" for one, other in pairwise(groups)]
        tabular = shown.to_latex(index=False, escape=False, multicolumn_format="c", column_format="l" + "".join(gaps))
        tabular = tabular.replace("\\midrule\n\\midrule", "\\midrule\n")  # where a heading is the first line
        return (
            "\\begin{table*}\n\\centering\\footnotesize\\setlength{\\tabcolsep}{4pt}\n"
            f"\\caption{{\\textbf{{{escape_latex(self.title)}}} {escape_latex(self.caption)}}}\n"
            f"\\label{{tab:{self.name}}}\n"
            f"\\begin{{adjustbox}}{{max width=\\textwidth}}\n{tabular}\\end{{adjustbox}}\n\\end{{table*}}\n"
        )


def _shown(
    cells: pd.DataFrame,
    escape: Callable[[str], str],
    best: str,
    second: str,
    heading: str,
    small: Callable[[list[str]], str],
) -> pd.DataFrame:
    """The cells in a format. best, second, heading: patterns. small: joins the value and its details."""

    def shown(text: str) -> str:
        value, *details = text.split("\n")
        pattern = {"**": best, "__": second}.get(value[:2] if value[:2] == value[-2:] else "", "{}")
        inner = value if pattern == "{}" else value[2:-2]
        return small([pattern.format(escape(inner)), *map(escape, details)])

    found = cells.map(shown)
    is_heading = cells.iloc[:, 1:].eq("").all(axis=1)
    found.iloc[:, 0] = found.iloc[:, 0].where(~is_heading, found.iloc[:, 0].map(heading.format))
    heads = [(escape(group), escape(column)) if column else ("", escape(group)) for group, column in cells.columns]
    is_flat = not any(group for group, _ in heads)
    return found.set_axis([column for _, column in heads] if is_flat else pd.MultiIndex.from_tuples(heads), axis=1)


def _small_html(lines: list[str]) -> str:
    return lines[0] + "".join(f"<small>{line}</small>" for line in lines[1:])


def _small_latex(lines: list[str]) -> str:
    return lines[0] if len(lines) == 1 else r"\makecell[tr]{" + r"\\ \scriptsize ".join(lines) + "}"


def _escape_markdown(text: str) -> str:
    return " ".join(text.translate({ord(letter): f"\\{letter}" for letter in "\\|*_`<"}).split())


_LATEX = str.maketrans({
    "\\": r"\textbackslash{}", "&": r"\&", "%": r"\%", "$": r"\$", "#": r"\#", "_": r"\_", "{": r"\{", "}": r"\}",
    "~": r"\textasciitilde{}", "^": r"\textasciicircum{}", "κ": r"$\kappa$", "σ": r"$\sigma$", "λ": r"$\lambda$",
    "Δ": r"$\Delta$", "×": r"$\times$", "↑": r"$\uparrow$", "↓": r"$\downarrow$", "−": r"$-$", "±": r"$\pm$",
    "·": r"$\cdot$", "–": "--", "†": r"$\dagger$", "…": r"\dots{}", "≤": r"$\leq$", "≥": r"$\geq$", "<": r"$<$",
    ">": r"$>$", "₀": "$_{0", "₅": "5}$",
})  # fmt: skip


def escape_latex(text: str) -> str:
    """Escape text for LaTeX."""
    return text.translate(_LATEX)


def table(name: str, title: str, caption: str, lines: list[Line]) -> Table:
    """A table of lines. Cells that a line lacks get a dash; a line with a name only is a heading.

    Columns of one group are put together.
    """
    columns = dict.fromkeys(column for line in lines for column in line)
    rows = [{**dict.fromkeys(columns, EMPTY if len(line) > 1 else ""), **line} for line in lines]
    cells = pd.DataFrame.from_dict(dict(enumerate(rows)), orient="index")
    return Table(name, title, caption, cells[cells.columns.get_level_values(0).unique()])


def by_role(lines: Mapping[str, Line]) -> list[Line]:
    """Lines of obfuscators with their names, under a heading for each role."""
    found: list[Line] = []
    for kind, heading in HEADINGS.items():
        names = [name for name in lines if role(name) == kind]
        found += [{NAME: heading}] if names and heading else []
        found += [{NAME: obfuscator_name(name), **lines[name]} for name in names]
    return found


def percent(estimate: Estimate | None, *details: str, interval: bool = True) -> str:
    """A fraction in per cent, with its interval and further details."""
    return _cell(estimate, "{:.1f}", 100, interval, *details)


def points(estimate: Estimate | None) -> str:
    """A difference of two fractions in percentage points, with sign and interval."""
    return _cell(estimate, "{:+.1f}", 100, True)


def ratio(estimate: Estimate | None, *, interval: bool = True, sign: bool = False) -> str:
    """A value in [0, 1] with two decimals."""
    return _cell(estimate, "{:+.2f}" if sign else "{:.2f}", 1, interval)


def plain(value: float | None, pattern: str = "{:.1f}", scale: float = 100) -> str:
    """Format a number with a true minus sign and no negative zero; a dash if it is missing."""
    if value is None:
        return EMPTY
    text = pattern.format(value * scale)
    if not text.strip("+-0."):
        text = text.replace("-", "+" if "+" in pattern else "")
    return text.replace("-", "−")


def _cell(estimate: Estimate | None, pattern: str, scale: float, interval: bool, *details: str) -> str:
    if estimate is None:
        return EMPTY
    bounds = [plain(bound, pattern, scale) for bound in (estimate.interval if interval else None) or ()]
    return "\n".join([plain(estimate.value, pattern, scale), *([f"[{', '.join(bounds)}]"] if bounds else []), *details])


def ranked(
    cells: Mapping[Any, str], values: Mapping[Any, Estimate | None], compared: Collection[Any], *, lowest: bool = False
) -> dict[Any, str]:
    """Mark the best and second best of a column's `compared` rows. Values that print the same are tied."""
    known = [key for key in compared if values[key] is not None]
    known.sort(key=lambda key: values[key].value, reverse=not lowest)  # type: ignore[union-attr]
    order = list(dict.fromkeys(cells[key].split("\n")[0] for key in known))
    marks = dict(zip(order, ("**", "__"), strict=False)) if len(order) > 1 else {}

    def marked(text: str) -> str:
        value, *details = text.split("\n")
        mark = marks.get(value, "")
        return "\n".join([mark + value + mark, *details])

    return {key: marked(text) if key in compared else text for key, text in cells.items()}
