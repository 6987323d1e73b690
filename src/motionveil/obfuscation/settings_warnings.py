"""Warnings about weak settings, with alternatives."""

from collections.abc import Sequence

from ..fillers import GaussianBlur, MeanFill, MotionNoise, Pixelation, Resampling
from ..selective.templates import GROUPS
from ..video import Encoding
from .presets import Preset
from .tables import make_filler

_SAFE = "choose --filler stand_in, or --filler solid where motion does not matter"
_FILLERS: dict[type, str] = {
    GaussianBlur: f"blur can be partly reversed, and networks still recognise faces behind it; {_SAFE}",
    Pixelation: f"pixelation can be partly reversed, more so where people move; {_SAFE}",
    Resampling: f"networks trained on downsampled images still recognise people in them; {_SAFE}",
    MeanFill: f"the mean colour reveals the colour of hair, skin and clothes; {_SAFE}",
}
_FINE_GRAIN = 4.0


def weaknesses(
    preset: Preset,
    *,
    hide: Sequence[str],
    encoding: Encoding | None = None,
    seed: int | None = None,
    strength: float = 1.0,
) -> tuple[str, ...]:
    """List the known weaknesses of settings, a sentence each. The preset `secure` has none.

    hide: names of templates, without groups. strength: see `Where.strength`.
    """
    encoding = encoding or Encoding()
    shows_background, opaque_from = not preset.covers_all, preset.coverage.thresholds[1]
    found = []
    if strength < 1 or (shows_background and (opaque_from >= 1 or not preset.strict)):
        cause = f"the preset {preset.name} leaves" if strength == 1 else f"a strength of {strength:g} leaves"
        found.append(
            f"{cause} part of the original visible and protects nobody; choose --preset secure at full strength"
        )
        if encoding.codec in ("ffv1", "png") or encoding.quality == 0:
            found.append(
                "with lossless encoding, whoever determines the noise can recover the original; choose h264 and "
                "--preset secure"
            )
    elif opaque_from > 0.6 and shows_background:
        found.append(
            f"only saliency of {opaque_from:g} and above is hidden completely; choose lower --thresholds, such as "
            "0.2,0.4"
        )
    options = {key: value for key, value in preset.filler_options.items() if value != "video"}
    filler = make_filler(preset.filler, **options)
    if len(options) < len(preset.filler_options):
        found.append("noise in the colours of the video reveals them; choose other --statistics")
    if not filler.independent:
        plain = f"the filling reveals something about what it replaces; {_SAFE}"
        found.append(next((text for kind, text in _FILLERS.items() if isinstance(filler, kind)), plain))
    if isinstance(filler, MotionNoise) and filler.grain is not None and filler.grain < _FINE_GRAIN and preset.strict:
        found.append(
            f"a grain of {filler.grain:g} pixels preserves hardly any motion after encoding; omit --grain, or "
            f"choose {_FINE_GRAIN:g} or more"
        )
    missing = sorted({*GROUPS["head"]} - {"other_person", *hide})
    if hide and {*hide} <= {*GROUPS["all"]} and missing and shows_background:
        # "May", because heads of tracked people are covered completely, with their hair.
        verb = "may stay" if missing == ["hair"] else "stays" if len(missing) == 1 else "stay"
        found.append(f"{', '.join(missing)} {verb} visible, and faces identify people; choose --hide head or person")
    if preset.strict and not preset.coverage.hold and shows_background:
        found.append("people are visible in frames in which the network misses them; omit --hold")
    if preset.strict and preset.features != "parts":
        found.append(
            f"with other features than parts, the preset {preset.name} tracks nobody and was not evaluated; check "
            "--preview and adjust --thresholds"
        )
    if seed is not None:
        found.append("whoever knows the seed can recover what is not hidden completely; omit --seed")
    return (*found, *_weaknesses_of_encoding(encoding))


def learned_weaknesses(encoding: Encoding) -> tuple[str, ...]:
    """List the weaknesses of learned methods."""
    return (
        "a learned method hides only what its training covered: a network transforms whole frames, without "
        "guarantees about what it leaves visible; check the result, or attack it with --audit",
        *_weaknesses_of_encoding(encoding),
    )


def _weaknesses_of_encoding(encoding: Encoding) -> list[str]:
    voices = ["voices identify speakers; omit --audio keep"] if encoding.audio == "keep" else []
    tags = ["tags may reveal place, time and device; omit --metadata keep"] if encoding.keeps_tags else []
    return voices + tags
