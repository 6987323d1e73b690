"""Object detectors of the transformers library: DETR (Carion et al., ECCV 2020), RT-DETR, D-FINE …"""

import re
from collections.abc import Sequence
from pathlib import Path
from typing import Any

import torch
import transformers
from safetensors.torch import load_file
from torch import Tensor, nn

from .._core.errors import WeightsError
from .._core.types import Float32Array, UInt8Array

_DEPTHS = {"resnet50": [3, 4, 6, 3], "resnet101": [3, 4, 23, 3]}
_LAYERS = {"conv": "convolution", "bn": "normalization"}
_RENAMED = (
    (r"conv_encoder\.model", "model"),
    (r"model\.(conv|bn)1\.", lambda m: f"model.embedder.embedder.{_LAYERS[m[1]]}."),
    (r"layer(\d)\.(\d+)\.(conv|bn)(\d)", lambda m: f"{_stage(m)}.layer.{int(m[4]) - 1}.{_LAYERS[m[3]]}"),
    (r"layer(\d)\.(\d+)\.downsample\.0", lambda m: f"{_stage(m)}.shortcut.convolution"),
    (r"layer(\d)\.(\d+)\.downsample\.1", lambda m: f"{_stage(m)}.shortcut.normalization"),
)
"""Layer names of a ResNet: pattern in timm → name in transformers."""


def _stage(found: re.Match[str]) -> str:
    return f"encoder.stages.{int(found[1]) - 1}.layers.{found[2]}"


class ObjectDetector(nn.Module):
    """Detects objects in images (N, H, W, 3) uint8 RGB: class probabilities (N, Q, C) and boxes (N, Q, 4).

    Boxes are x0, y0, x1, y1 in [0, 1] of the image. folder: has config.json and model.safetensors. mean, deviation:
    normalisation of red, green and blue, in [0, 1]. Raises WeightsError if the weights do not fit the configuration.
    """

    def __init__(self, folder: Path, mean: Sequence[float], deviation: Sequence[float]) -> None:
        super().__init__()
        self.model = load_model(folder)
        self.mean, self.deviation = (255 * torch.tensor(each)[:, None, None] for each in (mean, deviation))

    def forward(self, images: Tensor) -> tuple[Tensor, Tensor]:
        pixels = (images.permute(0, 3, 1, 2).float() - self.mean) / self.deviation
        found = self.model(pixel_values=pixels)
        has_no_object = found.logits.shape[-1] > len(self.model.config.id2label)  # the last class means no object
        scores = found.logits.softmax(-1)[..., :-1] if has_no_object else found.logits.sigmoid()
        middle, size = found.pred_boxes[..., :2], found.pred_boxes[..., 2:]
        return scores, torch.cat([middle - size / 2, middle + size / 2], -1)


class OpenVocabularyDetector:
    """Open-vocabulary detectors: OWLv2 (Minderer et al., NeurIPS 2023), Grounding DINO (Liu et al., ECCV 2024) …

    folder: contains the weights, configuration and tokenizer.
    """

    def __init__(self, folder: Path) -> None:
        silence_logging()
        self._processor: Any = transformers.AutoProcessor.from_pretrained(folder)
        network: Any = transformers.AutoModelForZeroShotObjectDetection
        self._model = network.from_pretrained(folder, use_safetensors=True).float().eval()

    def __call__(self, image: UInt8Array, labels: Sequence[str]) -> Float32Array:
        """Boxes (n, 5) float32 of an image (H, W, 3) uint8 RGB: x0, y0, x1, y1 in pixels, and a score in [0, 1]."""
        given = self._processor(images=image, text=[list(labels)], return_tensors="pt")
        with torch.inference_mode():
            found = self._model(**given)
        (boxes,) = self._processor.post_process_grounded_object_detection(
            found, threshold=0.0, target_sizes=[image.shape[:2]]
        )
        return torch.column_stack([boxes["boxes"], boxes["scores"]]).float().numpy()


def silence_logging() -> None:
    """Keep warnings and progress bars of transformers off the terminal."""
    log = transformers.utils.logging
    log.set_verbosity_error()
    log.disable_progress_bar()


def load_model(folder: Path) -> Any:
    """Load a detector of transformers from a folder, without pickle."""
    config = transformers.AutoConfig.from_pretrained(folder)
    state: dict[str, Tensor] = {}
    given: Any = getattr(config, "backbone_config", None)
    if getattr(given, "model_type", None) == "timm_backbone" and given.backbone in _DEPTHS:
        # Use the ResNet of transformers, which needs neither timm nor torchvision.
        kept = {key: value for key, value in config.to_dict().items() if "backbone" not in key and key != "dilation"}
        options: dict[str, Any] = {"out_features": ["stage4"], "depths": _DEPTHS[given.backbone]}
        config = type(config)(**kept, backbone_config=transformers.ResNetConfig(**options))
        for name, values in load_file(folder / "model.safetensors").items():
            if "backbone" in name:
                for pattern, new in _RENAMED:
                    name = re.sub(pattern, new, name)
                state[name] = values
    silence_logging()
    model = transformers.AutoModelForObjectDetection.from_pretrained(folder, config=config, use_safetensors=True)
    missing = [name for name in model.load_state_dict(state, strict=False).missing_keys if "backbone" in name]
    if state and [name for name in missing if "num_batches" not in name]:
        raise WeightsError(f"the weights in {folder} do not fit its configuration; fetch them again")
    return model.float().eval()


def sam_pixels(frame: UInt8Array, side: int) -> Tensor:
    """A frame (H, W, 3) uint8 RGB as the input (1, 3, side, side) of SAM."""
    pixels = (torch.tensor(frame) / 255 - torch.tensor([0.485, 0.456, 0.406])) / torch.tensor([0.229, 0.224, 0.225])
    return nn.functional.interpolate(pixels.permute(2, 0, 1)[None], (side, side), mode="bilinear", antialias=True)


class PromptedSegmenter:
    """SAM or SAM 2 (Ravi et al., 2024) on single frames, see `HubSegmenter`."""

    def __init__(self, folder: Path) -> None:
        silence_logging()
        is_second = "sam2" in (folder / "config.json").read_text("utf-8")
        kind = transformers.Sam2Model if is_second else transformers.SamModel
        self._model = kind.from_pretrained(folder, local_files_only=True, use_safetensors=True).eval()

    def __call__(self, frame: UInt8Array, boxes: Float32Array) -> Tensor:
        pixels = sam_pixels(frame, 1024)
        with torch.inference_mode():
            found = self._model(pixels, input_boxes=1024 * torch.tensor(boxes)[None], multimask_output=False)
        return found.pred_masks[0, :, 0].sigmoid()
