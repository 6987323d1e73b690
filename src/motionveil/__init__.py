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
    from ._core.types import Clip, DeviceFloats, DeviceFrames, DeviceImage, Person, Point, VideoInfo
    from .audit import Attackers, Audit, audit_video
    from .networks.features import FEATURE_EXTRACTORS, DescriptorGrid, FeatureExtractor, PartsEncoder, ViTEncoder
    from .detection.template_transfer import Found, find_templates
    from .detection.templates import (
        Template,
        TemplateLibrary,
        built_in_library,
        default_library,
        make_object_template,
        make_template,
        saliency_maps,
    )  # fmt: skip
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
    from .networks.weights import WEIGHTS, Weights, fetch_weights, find_weights
    from .noise import STATISTICS, NoiseField, NoiseStatistics
    from .obfuscation.factory import Networks, build_obfuscator, make_filler
    from .obfuscation.obfuscators import Explained, Obfuscator, Selective
    from .obfuscation.presets import PRESETS, Preset
    from .obfuscation.remembering import RememberingNetworks
    from .people import KnownPeople, People
    from .pipeline.arrays import obfuscate_frames, obfuscate_image
    from .pipeline.exports import Export, write_export, write_saliency
    from .pipeline.obfuscation import Result, obfuscate_video
    from .pipeline.people_list import Appearance, list_people
    from .pipeline.runner import Progress, Window, first_frames
    from .regions import (
        REGIONS,
        Corrected,
        Coverage,
        Difference,
        Everybody,
        FigureOnGround,
        Intersection,
        Inverse,
        KeptPeople,
        MaskVideo,
        Pick,
        Polygon,
        Rectangle,
        Region,
        Strength,
        TemplateSaliency,
        Union,
        Where,
        WholeFrame,
    )
    from .video import Encoding, Source, Video, VideoWriter, open_source, open_video, probe, read_picture

    __version__: str

_LAZY = {
    "audit": ("Attackers", "Audit", "audit_video"),
    "obfuscation.factory": ("Networks", "build_obfuscator", "make_filler"),
    "pipeline.exports": ("Export", "write_export", "write_saliency"),
    "networks.features": ("FEATURE_EXTRACTORS", "DescriptorGrid", "FeatureExtractor", "PartsEncoder", "ViTEncoder"),
    "fillers": (
        "FILLERS", "FigureAndGround", "Filler", "GaussianBlur", "IidNoise", "Inpainting", "MeanFill", "MotionNoise",
        "Pixelation", "Resampling", "SolidColour", "StandIn", "StaticNoise",
    ),
    "flow": ("FLOW_ESTIMATORS", "DISFlow", "FlowEstimator", "RAFTFlow", "with_motion"),
    "noise": ("STATISTICS", "NoiseField", "NoiseStatistics"),
    "obfuscation.obfuscators": ("Explained", "Obfuscator", "Selective"),
    "pipeline.obfuscation": ("Result", "obfuscate_video"),
    "pipeline.arrays": ("obfuscate_frames", "obfuscate_image"),
    "people": ("KnownPeople", "People"),
    "pipeline.people_list": ("Appearance", "list_people"),
    "pipeline.runner": ("Progress", "Window", "first_frames"),
    "obfuscation.presets": ("PRESETS", "Preset"),
    "obfuscation.remembering": ("RememberingNetworks",),
    "regions": (
        "REGIONS", "Corrected", "Coverage", "Difference", "Everybody", "FigureOnGround", "Intersection", "Inverse",
        "KeptPeople", "MaskVideo", "Pick", "Polygon", "Rectangle", "Region", "Strength", "TemplateSaliency", "Union",
        "Where", "WholeFrame",
    ),
    "detection.templates": (
        "Template",
        "TemplateLibrary",
        "built_in_library",
        "default_library",
        "make_object_template",
        "make_template",
        "saliency_maps",
    ),
    "detection.template_transfer": ("Found", "find_templates"),
    "_core.types": ("Clip", "DeviceFloats", "DeviceFrames", "DeviceImage", "Person", "Point", "VideoInfo"),
    "video": ("Encoding", "Source", "Video", "VideoWriter", "open_source", "open_video", "probe", "read_picture"),
    "networks.engine": ("read_checkpoint",),
    "networks.weights": ("WEIGHTS", "Weights", "fetch_weights", "find_weights"),
}  # fmt: skip
_HOME = {name: module for module, names in _LAZY.items() for name in names}

__all__ = [
    "FEATURE_EXTRACTORS", "FILLERS", "FLOW_ESTIMATORS", "PRESETS", "REGIONS", "STATISTICS", "WEIGHTS", "Appearance",
    "Attackers", "Audit", "Clip", "Corrected", "Coverage", "DISFlow", "DependencyError", "DescriptorGrid",
    "DeviceFloats", "DeviceFrames", "DeviceImage", "Difference", "Encoding", "Everybody", "Explained", "Export",
    "FeatureExtractor", "FigureAndGround", "FigureOnGround", "Filler", "FlowEstimator", "Found", "GaussianBlur",
    "IidNoise", "Inpainting", "InputError", "Intersection", "Inverse", "KeptPeople", "KnownPeople", "MaskVideo",
    "MeanFill", "MotionNoise", "MotionveilError", "Networks", "NoiseField", "NoiseStatistics", "Obfuscator",
    "OptionError", "OutputError", "PartsEncoder", "People", "Person", "Pick", "Pixelation", "Point", "Polygon",
    "Preset", "Progress", "RAFTFlow", "Rectangle", "Region", "RememberingNetworks", "Resampling", "Result", "Selective",
    "SolidColour", "Source", "SourceWarning", "StandIn", "StaticNoise", "Strength", "Template", "TemplateError",
    "TemplateLibrary", "TemplateSaliency", "TruncatedError", "TruncationWarning", "Union", "ViTEncoder", "Video",
    "VideoInfo", "VideoWriter", "Weights", "WeightsError", "Where", "WholeFrame", "Window", "audit_video",
    "build_obfuscator", "built_in_library", "default_library", "fetch_weights", "find_templates", "find_weights",
    "first_frames", "list_people", "make_filler", "make_object_template", "make_template", "obfuscate_frames",
    "obfuscate_image", "obfuscate_video", "open_source", "open_video", "probe", "read_checkpoint", "read_picture",
    "saliency_maps", "with_motion", "write_export", "write_saliency",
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
