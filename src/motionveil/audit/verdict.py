"""The verdict of an audit: findings, what was not measured, and what cannot be measured."""

from collections.abc import Iterator, Mapping
from typing import Any, Literal

from ..scene.scene import SIGNS
from .measures import REPLACED

Level = Literal["leak", "weak", "good", "note"]  # reveals identity, may reveal it, an attack failed, or neither
Reason = tuple[Level, str]

MAX_GAP = 0.1  # seconds that coverage may stay below `REPLACED`
MAX_GAIN = 1.0  # an attack that gains at most this many dB has failed
_MAX_LEARNED_GAIN = 3.0  # for trained networks: two baselines differ by up to 2.7 dB on one clip
_LEAK = 3.0  # minimum gain in dB that reveals identity; twice as much for trained networks
_MIN_WORST = 0.5  # minimum fraction that must be covered in each frame: one frame is enough to recognise a person

_HEADLINES: dict[Level, str] = {  # by level, the most severe first
    "leak": "This video should not be released as it is.",
    "weak": "This video has weak spots: check them before releasing it.",
    "good": "None of the attacks recovered anything.",
    "note": "No problems were found, but too little was measured for a verdict.",
}
_LIMITS = (
    "Shape, posture, gait and motion are kept by design, and people can be recognised by them.",
    "Places, objects, clothes and people that were not to be hidden stay visible, and can identify people.",
    "What should be covered was located by motionveil's own encoder, at a higher resolution than for the output; "
    "people whom it does not find are missing from these figures. Watch the video.",
    "Stronger attackers, or attackers with more information than those run here, exist or will exist. A low figure "
    "only means that these attacks have failed.",
)


def judge(report: Mapping[str, Any]) -> dict[str, Any]:
    """Judge a report's metrics. Never claims more than was measured.

    Returns:
        The field `verdict` of the report, see docs/audit.md. Its level is that of the most severe reason.
    """
    reasons = sorted(_reasons(report), key=lambda reason: list(_HEADLINES).index(reason[0]))
    level = reasons[0][0] if reasons else "note"
    # A positive verdict requires attacks and detection of people: by coverage, and by a second opinion where the
    # encoder still detects them.
    second_opinion = report["redetection"]["face_rate"] is not None
    is_seen = (report["redetection"]["person_rate"] or 0) > 0.5
    if level == "good" and not (
        _requested(report) and any(_attacks(report)) and (second_opinion or report["how"] or not is_seen)
    ):
        level = "note"
    return {
        "level": level,
        "headline": _HEADLINES[level],
        "reasons": [{"level": level, "text": text} for level, text in reasons],
        "not_measured": list(_not_measured(report)),
        "limits": list(_LIMITS),
    }


def _requested(report: Mapping[str, Any]) -> dict[str, Any]:
    """Coverage of the requested attributes that occur in the original."""
    return {name: row for name, row in report["coverage"].items() if row["asked"]}


def _attacks(report: Mapping[str, Any]) -> Iterator[str]:
    """Names of the attacks that were run."""
    return (name for name, row in report["reconstruction"].items() if row["psnr"] is not None and name != "none")


def _reasons(report: Mapping[str, Any]) -> Iterator[Reason]:
    digest = report["output"]["sha256"]
    if digest is not None and digest == report["original"]["sha256"]:
        yield "leak", "the output is identical to the original."
    elif report["hidden_share"] < 0.0005:
        yield "leak", "the output hardly differs from the original."
    yield from _coverage(report)

    found = report["redetection"]
    rate = found["face_rate"]
    if rate is not None:
        frames = f"{rate:.1%} of the {found['face_frames']} frames in which the original shows any"
        yield "leak" if rate > 0.01 else "good", f"faces were redetected in {frames}."
    elif "faces" in found["not_run"]:
        yield "note", f"face detection was not run, or found no faces: {found['not_run']['faces']}."
    if found["person_rate"] is not None:
        yield "note", f"in {found['person_rate']:.0%} of the frames a network still detects people by their shape."

    rate, frames, hidden = report["reading"]["rate"], report["reading"]["frames"], report["asked_for"]
    if rate:
        # Words may stay readable behind or beside people.
        level: Level = "leak" if not hidden or set(SIGNS) & set(hidden) else "weak"
        yield level, f"words that were replaced in the original can still be read in {rate:.0%} of {frames} frames."
    elif rate is not None:
        yield "good", f"no hidden word can be read in any of {frames} frames."
    yield from _reconstruction(report)

    revealing = [finding["text"] for finding in report["container"]["findings"] if finding["level"] == "reveals"]
    for text in revealing:
        yield "leak", f"{text}."
    if not revealing:
        yield "good", "the file contains nothing besides its frames that reveals people, places or devices."

    motion = {name: value for name, value in report["motion_kept"].items() if value is not None}
    if motion:
        text = ", ".join(f"{value:.2f} by {name}" for name, value in motion.items())
        little = "; networks that use optical flow will have little information" if max(motion.values()) < 0.3 else ""
        yield "note", f"motion preserved (1 is all of it): {text}{little}."


def _coverage(report: Mapping[str, Any]) -> Iterator[Reason]:
    good = {}
    for name, row in _requested(report).items():
        worst, gap, at = row["worst_frame"], row["longest_gap_s"], f"at {row['worst_frame_at_s']:.2f} s"
        # In a single frame, noise occasionally resembles something small.
        brief = gap < 1.5 * report["coverage_step_s"] and worst >= _MIN_WORST
        if not brief and (gap > MAX_GAP or worst < _MIN_WORST):
            # Areas left visible on purpose count as uncovered here.
            yield (
                "weak" if report["spares"] else "leak",
                f"{name}: less than {REPLACED:.0%} was covered for {gap:.2f} s in a row; in the worst frame ({at}), "
                f"{worst:.0%} was.",
            )
        elif not brief and worst < REPLACED:
            yield "weak", f"{name}: only {worst:.0%} was covered in the worst frame, {at}."
        else:
            good[_words(name)] = worst
    if good:
        much = "all" if min(good.values()) > 0.9995 else f"at least {min(good.values()):.1%}"
        when = "in every frame" if report["coverage_stride"] == 1 else "in all examined frames"
        yield "good", f"{', '.join(good)}: {much} of what motionveil's own network found was changed, {when}."


def _reconstruction(report: Mapping[str, Any]) -> Iterator[Reason]:
    failed, output_gain = {}, 0.0
    shown = report["reconstruction"].get("none")
    if shown and shown["psnr"] is not None and shown["gain"] > MAX_GAIN:
        output_gain = shown["gain"]
        yield (
            "leak" if output_gain > _LEAK else "weak",
            f"the unmodified output is {output_gain:.1f} dB closer to the original than a picture without information.",
        )
    for name in _attacks(report):
        row = report["reconstruction"][name]
        gain = row["psnr"] - row["floor_psnr"]
        most, leak = (_MAX_LEARNED_GAIN, 2 * _LEAK) if name == "trained_network" else (MAX_GAIN, _LEAK)
        if gain <= most:
            failed[_words(name)] = gain
        elif gain > output_gain + 0.5:
            yield (
                "leak" if gain > leak else "weak",
                f"{_words(name)} reached {row['psnr']:.1f} dB, {gain:.1f} dB more than the same attack on a "
                "picture without information.",
            )
    if failed:
        much = f"at most {max(failed.values()):+.1f} dB"
        yield "good", f"{', '.join(failed)}: no closer to the original than without information ({much})."


def _not_measured(report: Mapping[str, Any]) -> Iterator[str]:
    if not report["asked_for"]:
        yield "coverage: nothing but areas was to be hidden, which the encoder cannot look for"
    elif not _requested(report):
        yield "coverage: nothing that was to be hidden was found in the original"
    if report["not_looked_for"]:
        yield f"coverage of {', '.join(report['not_looked_for'])}: the audit cannot detect these"
    if report["spares"]:
        yield "what was to stay visible, separately from what was to be hidden: it counts as uncovered"
    for what, reason in report["redetection"]["not_run"].items():
        yield f"{what}: {reason}"
    if report["reading"]["rate"] is None:
        yield f"reading: {report['reading']['not_run']}"
    for name, row in report["reconstruction"].items():
        if row["psnr"] is None:
            yield f"{_words(name)}: {row['not_run']}"
    for name, value in report["motion_kept"].items():
        if value is None:
            yield f"motion by {name}: hardly anything moves where the video was replaced"


def _words(name: str) -> str:
    return name.replace("_", " ")
