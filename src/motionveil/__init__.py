"""motionveil hides who is in a video while keeping what they do.

    import motionveil
    motionveil.obfuscate_video("in.mp4", "out.mp4", hide=["head", "hand"])

Heavy modules are imported on first use, so that ``import motionveil`` is fast.
"""

from importlib import import_module

from ._core.errors import DependencyError, InputError, MotionveilError, OptionError, OutputError, WeightsError

# Avoid the slow `typing` import: Ctrl-C during it would print a traceback.
TYPE_CHECKING = False
if TYPE_CHECKING:
    from ._core.types import Clip, Filler
    from ._core.workers import Workers
    from .audit.auditing import audit_video
    from .batch.batch import run_batch
    from .fillers import FILLERS
    from .flow.raft import RAFTFlow
    from .networks.features import ViTEncoder
    from .pipeline.analysis import analyse
    from .pipeline.arrays import obfuscate_frames, obfuscate_image
    from .pipeline.networks import Networks
    from .pipeline.obfuscation import Options, Result, obfuscate_video
    from .pipeline.runner import Window
    from .rendering.areas import Polygon, Rectangle
    from .rendering.selection import Where
    from .scene.exchange import export_tracks
    from .scene.storage import Scene
    from .selective.method import selective_method
    from .selective.templates import TemplateLibrary, make_object_template
    from .settings import Settings
    from .video import Encoding, VideoWriter, open_source, read_picture

    __version__: str

_MODULES = {
    "_core.errors": "DependencyError InputError MotionveilError OptionError OutputError WeightsError",
    "_core.types": "Clip Filler",
    "_core.workers": "Workers",
    "audit.auditing": "audit_video",
    "batch.batch": "run_batch",
    "fillers": "FILLERS",
    "flow.raft": "RAFTFlow",
    "networks.features": "ViTEncoder",
    "pipeline.analysis": "analyse",
    "pipeline.arrays": "obfuscate_frames obfuscate_image",
    "pipeline.networks": "Networks",
    "pipeline.obfuscation": "Options Result obfuscate_video",
    "pipeline.runner": "Window",
    "rendering.areas": "Polygon Rectangle",
    "rendering.selection": "Where",
    "scene.exchange": "export_tracks",
    "scene.storage": "Scene",
    "selective.method": "selective_method",
    "selective.templates": "TemplateLibrary make_object_template",
    "settings": "Settings",
    "video": "Encoding VideoWriter open_source read_picture",
}
_HOME = {name: module for module, names in _MODULES.items() for name in names.split()}
if not TYPE_CHECKING:
    __all__ = sorted(_HOME)


def __getattr__(name: str) -> object:
    if name == "__version__":
        return import_module("importlib.metadata").version("motionveil")
    if name not in _HOME:
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
    return getattr(import_module(f".{_HOME[name]}", __name__), name)


def __dir__() -> list[str]:
    return sorted(_HOME)
