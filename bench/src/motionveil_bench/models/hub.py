"""Classifiers from the transformers library, from a local folder or from the user's cache.

Supports its video classifiers, among them VideoMAE (Tong et al., NeurIPS 2022), TimeSformer (Bertasius et al., ICML
2021), ViViT (Arnab et al., ICCV 2021), V-JEPA 2 (Assran et al., 2025) and X-CLIP (Ni et al., ECCV 2022), and all its
image classifiers. Nothing is downloaded, and no code of a checkpoint is executed: weights are safetensors, read with
`local_files_only`.
"""

import importlib
import json
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from functools import partial
from pathlib import Path
from typing import Any

from safetensors import SafetensorError
from torch import Tensor, nn

from motionveil import DependencyError, OptionError, WeightsError

from ..files import sha256_of
from ..records import hash_of
from .network import IMAGENET, Network

HUB = "hub:"  # name prefix, followed by a folder or a Hub model ID

_FRAME_STRIDES = {"timesformer": 32, "vivit": 2}  # as published (not in the configs); 4 for the others
_HEADS = ("classifier.", "model.classifier.", "model.cls_classifier.", "model.distillation_classifier.")


class HubClassifier(nn.Module):
    """Wraps a transformers classifier: clips (N, 3, T, H, W) or frames (N, 3, H, W) to logits.

    Raises OptionError if `num_frames` is set and a clip has a different length.
    """

    def __init__(self, model: Any, num_frames: int | None = None) -> None:
        super().__init__()
        self.model = model
        self.num_frames = num_frames

    def forward(self, inputs: Tensor) -> Tensor:
        if inputs.ndim == 5:
            inputs = inputs.transpose(1, 2)
            if self.num_frames not in (None, inputs.shape[1]):
                raise OptionError(
                    f"this {type(self.model).__name__} takes clips of {self.num_frames} frames, not of"
                    f" {inputs.shape[1]}; sample as many"
                )
        return self.model(**{self.model.main_input_name: inputs}).logits


class VideoFeatures(nn.Module):
    """X-CLIP's video encoder, with a new linear head on its video-text embedding.

    Clips are (N, 3, T, H, W), with the same T as in pretraining.
    """

    def __init__(self, model: Any, num_classes: int) -> None:
        super().__init__()
        for name in [name for name, _ in model.named_children() if name.startswith(("text", "prompts_"))]:
            delattr(model, name)
        self.model = model
        self.classifier = nn.Linear(model.config.projection_dim, num_classes)

    def forward(self, clips: Tensor) -> Tensor:
        found = self.model.get_video_features(clips.transpose(1, 2))
        return self.classifier(getattr(found, "pooler_output", found))  # a tensor in older versions


def hub_network(name: str) -> Network:
    """Load a network from a folder, or by Hub ID from the user's cache. The prefix is optional.

    Its input is read from config.json and preprocessor_config.json. `build` returns the pretrained network; its last
    layer is reinitialised if the class count differs.

    Raises:
        DependencyError: If transformers is not installed.
        WeightsError: If the files are missing.
        OptionError: If it is another kind of network.
    """
    name = name.removeprefix(HUB)
    transformers = _import_transformers()
    config = _load(name, transformers.AutoConfig.from_pretrained)
    video = _is_video(config, transformers)
    if not video and type(config) not in transformers.MODEL_FOR_IMAGE_CLASSIFICATION_MAPPING:
        raise OptionError(f"{name} is a {config.model_type}, which classifies neither videos nor images")
    processing = _read_preprocessing(name, transformers)
    mean, deviation = _normalisation(processing)
    seen = config.vision_config if config.model_type == "xclip" else config
    size = _first(seen, "image_size", "crop_size") or processing.get("crop_size") or processing.get("size") or 224
    common: dict[str, Any] = {"mean": mean, "deviation": deviation, "head": _HEADS, "pretrained": name}
    if not video:
        return Network(partial(_build, name), "frame", _side(size), views=32, **common)
    num_frames, stride = _first(seen, "num_frames", "frames_per_clip"), _FRAME_STRIDES.get(config.model_type, 4)
    return Network(partial(_build, name), "clip", _side(size), num_frames, stride, **common)


def _build(name: str, num_classes: int) -> nn.Module:
    """Return the pretrained network, with a new head if the class count differs.

    Raises WeightsError if there are no safetensors, or they belong to another network.
    """
    transformers = _import_transformers()
    config = _load(name, transformers.AutoConfig.from_pretrained)
    with _quiet(transformers):
        if config.model_type == "xclip":
            whole = _load(name, transformers.AutoModel.from_pretrained, use_safetensors=True)
            return VideoFeatures(whole.float(), num_classes)
        video = _is_video(config, transformers)
        kind = transformers.AutoModelForVideoClassification if video else transformers.AutoModelForImageClassification
        model, report = _load(
            name,
            kind.from_pretrained,
            num_labels=num_classes,
            ignore_mismatched_sizes=True,
            output_loading_info=True,
            use_safetensors=True,
        )
    misfits = [key if isinstance(key, str) else key[0] for key in (*report["missing_keys"], *report["mismatched_keys"])]
    if wrong := [key for key in misfits if key.startswith(f"{model.base_model_prefix}.")]:
        raise WeightsError(
            f"the weights in {name} do not fit its configuration, from {min(wrong)} on; fetch them again"
        )
    # V-JEPA 2 accepts any clip length; the others only take the frame count in their config.
    fixed = video and config.model_type != "vjepa2"
    return HubClassifier(model.float(), getattr(config, "num_frames", None) if fixed else None)


def _is_video(config: Any, transformers: Any) -> bool:
    return config.model_type == "xclip" or type(config) in transformers.MODEL_FOR_VIDEO_CLASSIFICATION_MAPPING


def _import_transformers() -> Any:
    try:
        return importlib.import_module("transformers")
    except ImportError as error:
        raise DependencyError(
            "networks of the hub need transformers; install it with: pip install 'motionveil-bench[hub]'"
        ) from error


def _load(name: str, load: Callable[..., Any], **options: Any) -> Any:
    """Call a transformers loader on local files. Raises WeightsError with download instructions."""
    try:
        return load(name, local_files_only=True, trust_remote_code=False, **options)
    except ImportError as error:  # some networks need further packages, such as timm
        raise DependencyError(f"{name} needs a package that is not installed: {str(error).strip()}") from error
    except (OSError, ValueError, KeyError, RuntimeError, SafetensorError) as error:
        raise WeightsError(
            f"cannot load {name}: give a folder with config.json and model.safetensors, or the name of a network that"
            f" 'hf download {name}' has fetched (motionveil itself fetches nothing)"
        ) from error


def _read_preprocessing(name: str, transformers: Any) -> Mapping[str, Any]:
    """Read preprocessor_config.json, or the newer file for videos; empty if both are missing."""
    for file in ("video_preprocessor_config.json", "preprocessor_config.json"):
        try:
            path = Path(transformers.utils.cached_file(name, file, local_files_only=True))
            return json.loads(path.read_text(encoding="utf-8"))
        except OSError:
            continue
        except ValueError as error:
            raise WeightsError(f"{file} of {name} is damaged; fetch it again") from error
    return {}


def _normalisation(processing: Mapping[str, Any]) -> tuple[tuple[float, ...], tuple[float, ...]]:
    """Return mean and deviation, for pixels in [0, 1], equivalent to rescaling and normalising 8-bit values."""
    scale = 255 * float(processing.get("rescale_factor", 1 / 255)) if processing.get("do_rescale", True) else 255.0
    shift = 1.0 if processing.get("offset", False) else 0.0
    mean, deviation = (0.0,) * 3, (1.0,) * 3
    if processing.get("do_normalize", True):
        mean, deviation = processing.get("image_mean") or IMAGENET[0], processing.get("image_std") or IMAGENET[1]
    return tuple((value + shift) / scale for value in mean), tuple(value / scale for value in deviation)


def _first(config: Any, *names: str) -> Any:
    """Return the first of these settings that a configuration has."""
    return next((value for name in names if (value := getattr(config, name, None))), None)


def _side(size: Any) -> int:
    """Return the side length of a square, in any notation. Raises OptionError for other shapes."""
    if isinstance(size, Mapping):
        size = [value for key, value in size.items() if key in ("height", "width", "shortest_edge")]
    sides = {int(side) for side in (size if isinstance(size, (list, tuple)) else [size])}
    if len(sides) != 1:
        raise OptionError(f"this takes square frames alone, and the network wants {'x'.join(map(str, size))}")
    return sides.pop()


@contextmanager
def _quiet(transformers: Any) -> Iterator[None]:
    """Hide the library's progress bar and its list of newly initialised layers."""
    log = transformers.utils.logging
    bar, level = log.is_progress_bar_enabled(), log.get_verbosity()
    log.disable_progress_bar()
    log.set_verbosity_error()
    try:
        yield
    finally:
        log.set_verbosity(level)
        if bar:
            log.enable_progress_bar()


def row_name(network: str) -> str:
    """Return the name of a network in results; for a folder, only its last part."""
    return HUB + Path(network.removeprefix(HUB)).name if network.startswith(HUB) else network


def hub_digest(network: str) -> str | None:
    """Return a digest of the weights of a network in a folder; None for others."""
    folder = Path(network.removeprefix(HUB))
    if not network.startswith(HUB) or not folder.is_dir():
        return None
    return hash_of([[file.name, sha256_of(file)] for file in sorted(folder.glob("*.safetensors"))])
