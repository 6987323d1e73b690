"""FFmpeg reads beyond the last pixel, so it must not be given the memory of an array."""

import subprocess
import sys
from pathlib import Path

import pytest

BEFORE_A_GUARD_PAGE = """
import ctypes, mmap, sys
from fractions import Fraction
import numpy as np
from motionveil import Clip, VideoWriter
from motionveil._core.types import VideoInfo

END = 64 * mmap.PAGESIZE
memory = np.frombuffer(mmap.mmap(-1, END + mmap.PAGESIZE), np.uint8)
assert ctypes.CDLL(None).mprotect(ctypes.c_void_p(memory.ctypes.data + END), mmap.PAGESIZE, 0) == 0
for width in range(66, 82, 2):
    frames = memory[END - 64 * width * 3 : END].reshape(1, 64, width, 3)
    info = VideoInfo(width, 64, Fraction(25), 1, None, "h264", "yuv420p")
    with VideoWriter(f"{sys.argv[1]}/{width}.mp4", info) as writer:
        writer.write(Clip(frames, 0, (Fraction(0),)))
"""


@pytest.mark.skipif(sys.platform == "win32", reason="needs mprotect")
def test_a_frame_may_end_where_memory_ends(tmp_path: Path) -> None:
    assert subprocess.run([sys.executable, "-c", BEFORE_A_GUARD_PAGE, tmp_path], check=False).returncode == 0
