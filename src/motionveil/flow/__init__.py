"""Optical flow estimators, and the motion of a stream."""

from collections.abc import Callable

from .cuts import is_relit
from .motion import DISFlow, FlowEstimator, camera_motion, with_motion
from .raft import RAFTFlow

FLOW_ESTIMATORS: dict[str, Callable[..., FlowEstimator]] = {
    "dis": DISFlow,
    "raft": RAFTFlow,
}
"""Estimators by name. To add one, write a module and add a line here."""
