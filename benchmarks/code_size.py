"""The source files that one call of `obfuscate_video` enters with the default settings, and the lines of source.

    python benchmarks/code_size.py VIDEO

Code that runs while a module is imported is not counted. The first two seconds are obfuscated; nothing is kept.
"""

from __future__ import annotations

import argparse
import sys
import tempfile
import threading
from collections import Counter
from pathlib import Path
from types import CodeType, FrameType

import motionveil

TOOL = Path(motionveil.__file__).parent
BENCHMARK = Path(__file__).parents[1] / "bench" / "src"


def is_importing(frame: FrameType | None) -> bool:
    while frame is not None and not frame.f_code.co_filename.startswith("<frozen importlib"):
        frame = frame.f_back
    return frame is not None


def entered(video: Path) -> Counter[str]:
    """The number of functions that are entered, by file."""
    obfuscate, window = motionveil.obfuscate_video, motionveil.Window(end=2)
    functions, prefix = set[CodeType](), str(TOOL)

    def record(frame: FrameType, event: str, argument: object) -> None:
        code = frame.f_code
        if event == "call" and code not in functions and code.co_filename.startswith(prefix):
            functions.update([] if is_importing(frame) else [code])

    with tempfile.TemporaryDirectory() as folder:
        threading.setprofile(record)
        sys.setprofile(record)
        try:
            obfuscate(video, Path(folder) / "out.mp4", window=window)
        finally:
            sys.setprofile(None)
            threading.setprofile(None)
    return Counter(Path(code.co_filename).relative_to(TOOL).as_posix() for code in functions)


def lines_in(folder: Path) -> int:
    return sum(len(path.read_bytes().splitlines()) for path in folder.rglob("*.py"))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("video", type=Path)
    files = entered(parser.parse_args().video)
    for name, count in sorted(files.items()):
        print(f"{count:4} {name}")
    print(f"{files.total()} functions in {len(files)} files")
    print(f"{lines_in(TOOL)} lines in the tool, {lines_in(BENCHMARK)} in the benchmark")


if __name__ == "__main__":
    main()
