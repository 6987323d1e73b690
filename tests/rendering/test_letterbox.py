"""Black bars stay black where the cover reaches into them."""

import numpy as np
import pytest

from motionveil.rendering.letterbox import restore_bars


@pytest.mark.parametrize("axis", [0, 1])
@pytest.mark.parametrize(("bright", "rows"), [(slice(20, 100), 40), (slice(20, 120), 0), (slice(0), 0)])
def test_only_a_pair_of_bars_is_continued(axis: int, bright: slice, rows: int) -> None:
    frame, hidden = np.zeros((120, 160, 3), np.uint8), np.zeros((120, 160), bool)
    frame[bright], frame[:, 60:100], hidden[:, 60:100] = 90, 255, True  # what is hidden must not count
    picture = np.full_like(frame, 200)
    restore_bars(picture.swapaxes(0, axis), frame.swapaxes(0, axis), hidden.swapaxes(0, axis))
    assert (picture[:, 80, 0] == 0).sum() == rows
    assert picture[20:100].all()
