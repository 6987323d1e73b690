"""Runs the complete audit: measurements, attacks, verdict, report."""

import json
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import UTC, datetime
from functools import partial
from pathlib import Path
from typing import Any

from .._core.errors import MotionveilError, OptionError, WeightsError
from .._core.printable import printable
from ..flow import DISFlow, FarnebackFlow, FlowEstimator, RAFTFlow
from ..obfuscation.settings_warnings import weaknesses
from ..outputs.run_manifest import file_digest, library_versions, plain
from ..pipeline.runner import Window
from ..selective.templates import GROUPS, default_library
from ..video import probe, source_name
from .container import examine
from .detectors import EVERYBODY, Detector, YuNet
from .footage import PairReader
from .measures import REPLACED, Measures, measure
from .method import KnownMethod, clips_of
from .motion import REFERENCE_FILLERS, motion_kept
from .reconstruction import ATTACKS, AttackerTraining, Case, Recovery, blank_colour, reconstruct, training_excerpts
from .report import Pictures, check_place, doubts_of, pictures_of, write_report
from .verdict import MAX_GAP, judge

OnProgress = Callable[[str, float], None]
"""Called with the name of the current step, and the fraction of it that is done."""


@dataclass(frozen=True)
class Attackers:
    """Models and data available to the attacks.

    Attributes:
        face_weights: YuNet weights; None to look for them in the weights folder.
        detectors: Additional detectors.
        flow_weights: RAFT weights, by name or file, for an additional measure of preserved motion.
        train_on: Training videos for the learned attack.
        training: Its training settings.
    """

    face_weights: str | Path | None = None
    detectors: Sequence[Detector] = ()
    flow_weights: str | Path | None = None
    train_on: Sequence[str | Path] = ()
    training: AttackerTraining = field(default_factory=AttackerTraining)


@dataclass(frozen=True)
class Audit:
    """The result of an audit.

    Attributes:
        report: The content of report.json, see docs/audit.md.
        pictures: Images for the report. They show the original.
    """

    report: Mapping[str, Any]
    pictures: Pictures

    def __repr__(self) -> str:
        return f"Audit({self.level}: {self.report['verdict']['headline']})"

    @property
    def level(self) -> str:
        """ "leak", "weak", "good", or "note" if too little could be measured."""
        return str(self.report["verdict"]["level"])


def audit_video(
    original: str | Path,
    output: str | Path,
    directory: str | Path | None = None,
    *,
    hide: Sequence[str] | None = None,
    method: KnownMethod | None = None,
    window: Window | None = None,
    attackers: Attackers | None = None,
    pictures: bool = True,
    overwrite: bool = False,
    on_progress: OnProgress | None = None,
) -> Audit:
    """Attack an output, compare the results with the original, and report how much was recovered.

    Args:
        original: The original video, image or folder of images.
        output: The output made from it.
        directory: Where to write report.html and report.json; None writes nothing.
        hide: Names of what was to be hidden. Default: from the run manifest beside the output, else 'person'.
        method: How the output was made. Default: from the run manifest. Without either, attacks that require it are
            not run, and the report says so.
        window: The part of the original that the output shows. Default: that of the method.
        attackers: Models and data available to the attacks.
        pictures: Include images in the report; they show the original.
        overwrite: Replace an existing report.
        on_progress: Called with a description of the current step, and the fraction of it that is done.

    Returns:
        The metrics and the verdict.

    Raises:
        OptionError: If original and output do not match, or for invalid settings.
        MotionveilError: If a file cannot be read or the report cannot be written.

    Example:
        ```
        audit = audit_video("film.mp4", "film_veiled.mp4", "report")
        level = audit.level
        ```
    """
    attackers, report_progress = attackers or Attackers(), on_progress or (lambda step, share: None)
    if directory is not None:
        check_place(Path(directory), overwrite=overwrite, sources=(original, output))
    method = method or KnownMethod.of(output)
    window = window or (method.window if method else Window())
    for other in attackers.train_on:
        probe(other)
        if Path(other).resolve() == Path(original).resolve():
            raise OptionError(f"{other} is the original itself; give other videos as `train_on`")
    if hide is not None:
        requested = set(default_library().names(hide))
    else:
        requested = set(method.attributes if method else GROUPS["person"])
    no_faces_reason = "no face was found in the original"
    try:
        face_detector = YuNet(attackers.face_weights)
    except WeightsError:
        if attackers.face_weights is not None:
            raise
        face_detector, no_faces_reason = None, "no face detector weights were given; see --face-weights"
    estimators = _flow_estimators(attackers.flow_weights)
    container = examine(output, original)

    with PairReader(original, output, window) as footage:
        info = footage.info
        measures = measure(
            footage,
            detectors=[*filter(None, [face_detector]), *attackers.detectors],
            requested=requested,
            all_words="word" in requested and not (method and method.spares),
            on_progress=partial(report_progress, "detecting people"),
        )
    recoveries = _reconstruct(measures, original, method, attackers, report_progress)
    report_progress("measuring motion", 0.0)
    motion = {name: motion_kept(measures.excerpts, each, **options) for name, (each, options) in estimators.items()}

    redetection, versions = measures.redetection.figures(), library_versions()
    how = f"{method.preset.name}, {method.preset.filler}" if method else None
    detector = f"YuNet ({face_detector.path.name})" if face_detector else None
    figures = {
        "motionveil": versions["motionveil"],
        "created": datetime.now(UTC).isoformat(timespec="seconds"),
        "original": _file(original),
        "output": {
            **_file(output),
            "frames": measures.num_frames,
            "seconds": round(float(measures.num_frames / info.frame_rate), 3),
            "width": info.width,
            "height": info.height,
        },
        "constants": {"min_coverage": REPLACED, "max_gap": MAX_GAP},
        "hidden_share": measures.altered,
        "coverage": _coverage(measures, requested),
        "coverage_stride": measures.strides[0],
        "coverage_step_s": round(float(measures.strides[0] / info.frame_rate), 4),
        "not_looked_for": sorted(requested - set(measures.coverage.names)),
        "asked_for": sorted(requested),
        "spares": method is not None and method.spares,
        "doubts": [
            {"time": round(float(doubt.time), 3), "box": doubt.box} for doubt in (method.doubts if method else ())
        ],
        "how": how,
        "redetection": {
            "face_detector": detector,
            **redetection,
            "not_run": {} if redetection["face_frames"] else {"faces": no_faces_reason},
        },
        "reading": measures.reading.figures(),
        "reconstruction": {
            name: {"summary": ATTACKS[name].summary, **recovery.figures()} for name, recovery in recoveries.items()
        },
        "motion_kept": {name: kept["output"] for name, kept in motion.items()},
        "motion_kept_otherwise": {
            name: {filler: kept.get(filler) for filler in REFERENCE_FILLERS} for name, kept in motion.items()
        },
        "other_fillers": REFERENCE_FILLERS,
        "container": container,
        "weaknesses": _weaknesses(method),
        "measured": {
            "how the output was made": how or "not known",
            **_describe_measurement(measures, recoveries, detector),
        },
        "versions": versions,
    }
    # JSON does not support NaN.
    report = json.loads(json.dumps(plain(figures)), parse_constant=lambda _: None)
    report["verdict"] = judge(report)
    shown: Pictures = {}
    if pictures:
        doubts = doubts_of(method.doubts if method else (), original, output, window)
        shown = {**pictures_of(measures, recoveries), "doubts": doubts}
    if directory is not None:
        write_report(Path(directory), report, shown, overwrite=overwrite)
    return Audit(report, shown)


def _flow_estimators(raft_weights: str | Path | None) -> dict[str, tuple[FlowEstimator, dict[str, Any]]]:
    """The estimators for preserved motion, with options of `motion_kept`. Slow ones process fewer pairs of frames."""
    estimators: dict[str, tuple[FlowEstimator, dict[str, Any]]] = {
        "dis": (DISFlow(short_side=480, smoothing=0.7), {}),
        "farneback": (FarnebackFlow(), {"most_pairs": 4}),
    }
    if raft_weights is not None:
        options = {"most_pairs": 2, "fillers": ("blur_strong", "solid", "iid_noise")}
        estimators["raft"] = RAFTFlow(str(raft_weights), scale=0.5), options
    return estimators


def _coverage(measures: Measures, requested: set[str]) -> dict[str, dict[str, Any]]:
    """The coverage of all parts that were found, beginning with those that were to be hidden."""
    asked = requested | ({EVERYBODY} if requested >= set(GROUPS["person"]) else set())
    figures = measures.coverage.figures()
    return {
        name: {**figures[name], "asked": name in asked} for name in sorted(figures, key=lambda name: name not in asked)
    }


def _describe_measurement(
    measures: Measures, recoveries: Mapping[str, Recovery], face_detector: str | None
) -> dict[str, str]:
    """Describe which frames were measured, and with which settings."""
    nth = [{1: "single", 2: "second", 3: "third"}.get(stride, f"{stride}th") for stride in measures.strides]
    times = ", ".join(f"{float(excerpt.pts[0]):.2f} s" for excerpt in measures.excerpts)
    return {
        "coverage": f"{measures.coverage.num_examined} frames, every {nth[0]} one",
        "re-detection": f"{measures.redetection.num_examined} frames, every {nth[1]} one; "
        f"faces: {face_detector or 'none'}",
        "attacks": f"{sum(len(each.pts) for each in measures.excerpts)} frames, from {times}" if times else "none",
        "best settings": "; ".join(
            f"{name.replace('_', ' ')}: {each.setting}" for name, each in recoveries.items() if each.setting
        ),
    }


def _file(path: str | Path) -> dict[str, Any]:
    return {"name": printable(source_name(path)), "sha256": file_digest(Path(path))}


def _weaknesses(method: KnownMethod | None) -> Sequence[str]:
    if method is None:
        return []
    hide, seed = sorted(method.attributes), 0 if method.seeded else None
    return weaknesses(method.preset, hide=hide, strength=method.where.strength, seed=seed)


def _reconstruct(
    measures: Measures, original: str | Path, method: KnownMethod | None, attackers: Attackers, on_progress: OnProgress
) -> dict[str, Recovery]:
    """Run the reconstruction attacks. Skipped attacks report a reason instead of metrics."""
    case, others = Case(measures.excerpts, targets=6, attacker_training=attackers.training), attackers.train_on
    if method is not None and measures.excerpts:
        try:
            remake, training = method.remake(original), []
            if others:
                other_method = method.for_other_videos()
                training = training_excerpts(
                    [clips_of(path, other_method.window) for path in others],
                    other_method.remake(others[0]),
                    on_progress=lambda done: on_progress("preparing other videos", done / len(others)),
                )
            clips, blank = partial(clips_of, original, method.window), blank_colour(remake(0).filler)
            case = replace(case, remake=remake, clips=clips, training=training, blank=blank)
        except MotionveilError as error:
            case = replace(case, unknown=str(error))
    return reconstruct(case, on_progress=lambda name, share: on_progress(f"attack: {name.replace('_', ' ')}", share))
