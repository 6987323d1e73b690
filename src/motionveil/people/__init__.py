"""People: detection of whole people, pose estimation, and tracking, which gives each person a number."""

from .body import box_of
from .gait import level_gait
from .tracking import KnownPeople, People

__all__ = ["KnownPeople", "People", "box_of", "level_gait"]
