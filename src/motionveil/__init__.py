"""motionveil hides who is in a video while keeping what they do.

    import motionveil
    motionveil.obfuscate_video("in.mp4", "out.mp4", hide=["head", "hand"])

Heavy modules are imported on first use, so that ``import motionveil`` is fast.
"""

from importlib import import_module

from ._core.errors import (
    DependencyError,
    InputError,
    MotionveilError,
    OptionError,
    OutputError,
    SourceWarning,
    TemplateError,
    TruncatedError,
    TruncationWarning,
    WeightsError,
)

# Avoid the slow `typing` import: Ctrl-C during it would print a traceback.
TYPE_CHECKING = False
if TYPE_CHECKING:
    from ._core.types import Clip, DeviceFrames, DeviceImage, Point, Region, VideoInfo
    from .audit import Attackers, Audit, audit_video
    from .fillers import (
        FILLERS,
        FigureAndGround,
        Filler,
        GaussianBlur,
        IidNoise,
        Inpainting,
        MeanFill,
        MotionNoise,
        Pixelation,
        Resampling,
        SolidColour,
        StandIn,
        StaticNoise,
    )
    from .flow import FLOW_ESTIMATORS, DISFlow, FlowEstimator, RAFTFlow, with_motion
    from .networks.engine import read_checkpoint
    from .networks.features import FEATURE_EXTRACTORS, DescriptorGrid, FeatureExtractor, PartsEncoder, ViTEncoder
    from .networks.weights import WEIGHTS, Weights, fetch_weights, find_weights
    from .noise import STATISTICS, NoiseField, NoiseStatistics
    from .obfuscation.methods import build_obfuscator
    from .obfuscation.networks import Networks
    from .obfuscation.obfuscators import Explained, Obfuscator, Selective
    from .obfuscation.presets import PRESETS, Preset
    from .obfuscation.tables import make_filler
    from .pipeline.analysis import analyse
    from .pipeline.arrays import obfuscate_frames, obfuscate_image
    from .pipeline.exports import Export, write_export, write_saliency
    from .pipeline.obfuscation import Result, obfuscate_video
    from .pipeline.people_list import Appearance, list_people
    from .pipeline.remembering import RememberingNetworks
    from .pipeline.runner import Progress, Window, first_frames
    from .rendering.areas import Polygon, Rectangle, WholeFrame
    from .rendering.mask_video import MaskVideo
    from .rendering.selection import Pick, Where
    from .scene.storage import Scene
    from .selective.saliency import Coverage, TemplateSaliency
    from .selective.template_transfer import Found, find_templates
    from .selective.templates import (
        Template,
        TemplateLibrary,
        built_in_library,
        default_library,
        make_object_template,
        make_template,
        saliency_maps,
    )
    from .video import Encoding, Source, Video, VideoWriter, open_source, open_video, probe, read_picture

    __version__: str

_LAZY = {
    "_core.types": ("Clip", "DeviceFrames", "DeviceImage", "Point", "Region", "VideoInfo"),
    "audit": ("Attackers", "Audit", "audit_video"),
    "fillers": (
        "FILLERS", "FigureAndGround", "Filler", "GaussianBlur", "IidNoise", "Inpainting", "MeanFill", "MotionNoise",
        "Pixelation", "Resampling", "SolidColour", "StandIn", "StaticNoise",
    ),
    "flow": ("DISFlow", "FLOW_ESTIMATORS", "FlowEstimator", "RAFTFlow", "with_motion"),
    "networks.engine": ("read_checkpoint",),
    "networks.features": ("DescriptorGrid", "FEATURE_EXTRACTORS", "FeatureExtractor", "PartsEncoder", "ViTEncoder"),
    "networks.weights": ("WEIGHTS", "Weights", "fetch_weights", "find_weights"),
    "noise": ("NoiseField", "NoiseStatistics", "STATISTICS"),
    "obfuscation.methods": ("build_obfuscator",),
    "obfuscation.networks": ("Networks",),
    "obfuscation.obfuscators": ("Explained", "Obfuscator", "Selective"),
    "obfuscation.presets": ("PRESETS", "Preset"),
    "pipeline.remembering": ("RememberingNetworks",),
    "obfuscation.tables": ("make_filler",),
    "pipeline.analysis": ("analyse",),
    "pipeline.arrays": ("obfuscate_frames", "obfuscate_image"),
    "pipeline.exports": ("Export", "write_export", "write_saliency"),
    "pipeline.obfuscation": ("Result", "obfuscate_video"),
    "pipeline.people_list": ("Appearance", "list_people"),
    "pipeline.runner": ("Progress", "Window", "first_frames"),
    "rendering.areas": ("Polygon", "Rectangle", "WholeFrame"),
    "rendering.mask_video": ("MaskVideo",),
    "rendering.selection": ("Pick", "Where"),
    "scene.storage": ("Scene",),
    "selective.saliency": ("Coverage", "TemplateSaliency"),
    "selective.template_transfer": ("Found", "find_templates"),
    "selective.templates": (
        "Template", "TemplateLibrary", "built_in_library", "default_library", "make_object_template", "make_template",
        "saliency_maps",
    ),
    "video": ("Encoding", "Source", "Video", "VideoWriter", "open_source", "open_video", "probe", "read_picture"),
}  # fmt: skip
_HOME = {name: module for module, names in _LAZY.items() for name in names}

__all__ = [
    "FEATURE_EXTRACTORS", "FILLERS", "FLOW_ESTIMATORS", "PRESETS", "STATISTICS", "WEIGHTS", "Appearance", "Attackers",
    "Audit", "Clip", "Coverage", "DISFlow", "DependencyError", "DescriptorGrid", "DeviceFrames",
    "DeviceImage", "Encoding", "Explained", "Export", "FeatureExtractor", "FigureAndGround", "Filler", "FlowEstimator",
    "Found", "GaussianBlur", "IidNoise", "Inpainting", "InputError", "MaskVideo", "MeanFill", "MotionNoise",
    "MotionveilError", "Networks", "NoiseField", "NoiseStatistics", "Obfuscator", "OptionError", "OutputError",
    "PartsEncoder", "Pick", "Pixelation", "Point", "Polygon", "Preset", "Progress", "RAFTFlow", "Rectangle", "Region",
    "RememberingNetworks", "Resampling", "Result", "Scene", "Selective", "SolidColour", "Source", "SourceWarning",
    "StandIn", "StaticNoise", "Template", "TemplateError", "TemplateLibrary", "TemplateSaliency", "TruncatedError",
    "TruncationWarning", "ViTEncoder", "Video", "VideoInfo", "VideoWriter", "Weights", "WeightsError", "Where",
    "WholeFrame", "Window", "analyse", "audit_video", "build_obfuscator", "built_in_library", "default_library",
    "fetch_weights", "find_templates", "find_weights", "first_frames", "list_people", "make_filler",
    "make_object_template", "make_template", "obfuscate_frames", "obfuscate_image", "obfuscate_video", "open_source",
    "open_video", "probe", "read_checkpoint", "read_picture", "saliency_maps", "with_motion", "write_export",
    "write_saliency",
]  # fmt: skip


def __getattr__(name: str) -> object:
    if name == "__version__":
        from importlib.metadata import version

        return version("motionveil")
    if name not in _HOME:
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
    value: object = getattr(import_module(f".{_HOME[name]}", __name__), name)
    globals()[name] = value
    return value


def __dir__() -> list[str]:
    return __all__
