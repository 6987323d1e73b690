"""Display names, order and styles of obfuscators, datasets and networks. Unknown names are shown as they are."""

import tomllib
from collections.abc import Iterable
from typing import Any, Literal

from ..copies.obfuscations import GAIT, ORIGINAL, PERSON_REMOVED, SCENE_ALONE, SILHOUETTE, STAND_IN, TEMPLATE
from ..copies.presets import PRESETS
from ..settings import ASSETS

Role = Literal["original", "baseline", "learned", "ours", "reference"]
IID = "_iid"  # name suffix for obfuscators with i.i.d. noise
FLOORS = {PERSON_REMOVED: "person removed", SCENE_ALONE: "scene alone"}  # baselines without the people
OBFUSCATORS, LEARNED, DATASETS, NETWORKS = (
    tomllib.loads((ASSETS / "names.toml").read_text("utf-8"))[key]
    for key in ("obfuscators", "learned", "datasets", "networks")
)
_COUNTED = {"kbeam": "K", "entropy": "M", "elr": "s"}  # meaning of a learned method's numeric suffix
HEADINGS: dict[Role, str] = {
    "original": "",
    "baseline": "Baselines and other methods",
    "learned": "Learned methods",
    "ours": "Ours",
    "reference": "References",
}
TEXTS: dict[str, Any] = tomllib.loads((ASSETS / "report.toml").read_text("utf-8"))


def titled(kind: str, *, protocol: str = "", **words: object) -> tuple[str, str]:
    """Title and caption for a kind of table or figure, from `report.toml`, formatted with these values.

    An optional sentence is added if the value of the same name is truthy.
    """
    texts, words = TEXTS[kind], {"protocol": TEXTS["protocols"].get(protocol), **words}
    caption = " ".join([texts["caption"], *(texts[name] for name, word in words.items() if name in texts and word)])
    return texts["title"].format(**words), caption.format(**words)


def learned_method(name: str) -> str:
    """The learned method that an obfuscator is, or is a variant of (`kbeam` for `kbeam_8`); empty for others."""
    return next((method for method in LEARNED if name == method or name.startswith(f"{method}_")), "")


def obfuscator_name(name: str) -> str:
    """The display name of an obfuscator; for `template_<name>`, that of the template."""
    if name.startswith(GAIT):
        return f"Silhouettes in {obfuscator_name(name.removeprefix(GAIT))}"
    known, method = (OBFUSCATORS | LEARNED).get(name), learned_method(name)
    if known or not method:
        return known or name.removeprefix(TEMPLATE)
    variant = name.removeprefix(f"{method}_")
    if method in _COUNTED and variant.isdigit():
        return f"{LEARNED[method]} {_COUNTED[method]}={variant}"
    return f"{LEARNED[method]}, {variant.replace('_', ' ')}"


def role(name: str) -> Role:
    """The role of an obfuscator in a comparison; `ours` are the presets and their variants."""
    if name == ORIGINAL:
        return "original"
    if name in (*FLOORS, SILHOUETTE):
        return "reference"
    if learned_method(name):
        return "learned"
    return "ours" if any(name == one or name.startswith(f"{one}_") for one in (STAND_IN, *PRESETS)) else "baseline"


def label_of(name: str) -> str:
    """The name of an obfuscator in figures, which have no headings."""
    return obfuscator_name(name) + (" (ours)" if role(name) == "ours" else "")


def obfuscator_order(name: str) -> tuple[int, int, int, str]:
    """Sort key for obfuscators: by role, then as in `names.toml`, variants by number."""
    known, base = [*OBFUSCATORS, *LEARNED], learned_method(name) or name
    number = name.rpartition("_")[2] if base != name else ""
    return (
        list(HEADINGS).index(role(name)),
        known.index(base) if base in known else len(known),
        int(number) if number.isdecimal() else 0,
        name,
    )


def listed(items: Iterable[str], joint: str = ", ", most: int = 6) -> str:
    """Join names for use in a sentence, summarising any beyond `most` as a count."""
    found = list(items)
    rest = len(found) - most
    return joint.join(found[:most]) + (f"{joint}and {rest} more" if rest > 0 else "")


# Blue: higher is better; red: lower is better, as in the paper. Uses the colour-blind-safe Okabe-Ito palette.
ACTION, PRIVACY = "#0072B2", "#D55E00"
_ROLE_STYLES = {
    "original": ("#000000", "p"),
    "ours": ("#D55E00", "o"),
    "learned": ("#7B5EA7", "h"),
    "reference": ("#777777", "8"),
    "baseline": ("#8C6D46", "H"),
}
_FAMILIES = {
    ("blur", "person_blur"): ("#E69F00", "s"),
    ("pixel", "person_pixel"): ("#56B4E9", "D"),
    ("mean_fill", "solid", "inpaint", "mask"): ("#009E73", "^"),
    ("iid_noise", "static_noise", "motion_noise"): ("#CC79A7", "v"),
}
DASHES: tuple[Any, ...] = (
    "-", (0, (4, 1.5)), (0, (1, 1.2)), (0, (5, 1.2, 1, 1.2)), (0, (2.5, 2.5)), (0, (8, 2)), (0, (5, 1, 1, 1, 1, 1)),
    (0, (1, 3)), (0, (8, 1.2, 3, 1.2)), (0, (3, 3, 1, 3)),
)  # fmt: skip


def styles(names: Iterable[str]) -> dict[str, dict[str, Any]]:
    """Colour, marker, line style and width of each obfuscator, as matplotlib's keywords. Families differ in dashes."""
    found: dict[str, dict[str, Any]] = {}
    for name in names:
        kind = role(name)
        families = [style for starts, style in _FAMILIES.items() if kind == "baseline" and name.startswith(starts)]
        colour, marker = families[0] if families else _ROLE_STYLES[kind]
        count = sum(style["color"] == colour for style in found.values())
        width = 1.8 if kind == "ours" else 1.0
        found[name] = {"color": colour, "marker": marker, "linestyle": DASHES[count % len(DASHES)], "linewidth": width}
    return found
