"""motionveil doctor"""

import os
import timeit
from importlib.util import find_spec

import click
import numpy as np

from .._core.errors import MotionveilError
from ..networks.engine import cache_folder, describe_engine
from ..networks.features import PartsEncoder
from ..networks.weights import WEIGHTS, locate
from ..outputs.run_manifest import library_versions
from ..selective.templates import built_in_library, default_library, user_library_path
from ..video import CODECS, codec_available
from .terminal import say


@click.command(name="doctor")
def command() -> int:
    """Check the installation: versions, engines, codecs and weights. Exits with 2 if obfuscation cannot run."""
    rows: dict[str, object] = {**library_versions(), "processors": os.cpu_count()}
    problem = ""
    try:
        encoder = PartsEncoder(short_side=320)
        frame = np.random.default_rng(0).integers(0, 256, (1, 480, 640, 3), np.uint8)
        seconds = min(timeit.repeat(lambda: encoder(frame), number=1, repeat=6))
        rows["encoder"] = f"{encoder.network.engine}, {1000 * seconds:.1f} ms per 640x480 frame"
        rows["templates"] = f"{len(default_library())}, yours in {user_library_path()}"
        if {template.fingerprint for template in built_in_library().select("person")} != {encoder.fingerprint}:
            problem = "the built-in templates belong to another encoder; reinstall motionveil"
    except MotionveilError as error:
        problem = str(error)
    available = [name for name in CODECS if codec_available(name)]
    rows["codecs"] = ", ".join(available)
    if missing := [name for name in CODECS if name not in available]:
        rows["codecs missing"] = f"{', '.join(missing)}; another build of PyAV may provide them"
    if find_spec("torch") is None:
        rows["torch"] = "missing; for DINO and RAFT: pip install 'motionveil[torch]'"
    rows["DINO and RAFT run on"] = describe_engine()
    size = sum(path.stat().st_size for path in cache_folder().rglob("*") if path.is_file()) / 1e6
    rows["networks"] = f"{size:.0f} MB in {cache_folder()}, safe to delete"
    here = [weights.name for weights in WEIGHTS.values() if locate(weights)]
    rows["weights"] = ", ".join(here) or "none; only optional networks need them: motionveil weights list"
    rows["network"] = "never used by motionveil on its own; no telemetry"
    for name, value in rows.items():
        say(f"{name:<24}{value}")
    if problem:
        say(f"problem: {problem}")
    return 2 if problem else 0
