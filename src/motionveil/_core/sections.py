"""The sections of a long video, which can be processed in parallel, or resumed after an interruption.

The result must equal that of a single pass. Therefore all state that depends on earlier frames is reset shortly before
each section, in a single pass too.
"""

from fractions import Fraction

import numpy as np

SECTION = 600.0  # seconds
DETECTION_LEAD, NOISE_LEAD = 4.0, 2.0
"""Seconds before a section at which detection, and then the noise that depends on it, are reset."""


class Sections:
    """Finds the frames at which state is reset; holds the state of one video. length, lead: in seconds."""

    def __init__(self, length: float, lead: float) -> None:
        self._length, self._lead = Fraction(length), Fraction(lead)
        self._number: int | None = None

    def begins(self, time: Fraction) -> int | None:
        """Return the section number at its reset frame, `lead` seconds ahead of it; None for other frames."""
        before, self._number = self._number, max(0, int((time + self._lead) // self._length))
        return None if before == self._number else self._number


class Renewals:
    """The random generators of one video: `first`, and another for each later section.

    Args:
        seed: Seeds all generators. None draws from the operating system's entropy.
        section: Length of a section in seconds.
    """

    def __init__(self, seed: int | None, section: float = SECTION) -> None:
        self._seed = np.random.SeedSequence(seed)
        self._sections = Sections(section, NOISE_LEAD)
        self.first = np.random.default_rng(self._seed)

    def at(self, time: Fraction) -> np.random.Generator | None:
        """Return a new generator at each section boundary, otherwise None."""
        number = self._sections.begins(time)
        if not number:
            return None
        return np.random.default_rng(np.random.SeedSequence(self._seed.entropy, spawn_key=(number,)))
