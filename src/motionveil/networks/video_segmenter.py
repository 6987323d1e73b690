"""SAM 2 of the transformers library, which follows silhouettes in video (Ravi et al., *Segment Anything in Images and
Videos*, 2024).
"""

from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import torch
import transformers

from .. import ops
from .._core.types import Float32Array, UInt8Array
from .object_detector import silence_logging

_MEAN, _DEVIATION = (0.485, 0.456, 0.406), (0.229, 0.224, 0.225)
_REMEMBERED = 3  # latest frames in a memory, besides the first
_CORNERS, _INSIDE = (2, 3), 1  # labels of the points of a prompt


@dataclass(eq=False)
class Memory:
    """What the network remembers of one person, and the number of frames that it has seen of them."""

    session: Any
    frames: int = 0


class VideoSegmenter:
    """See `detection.people.Segmenter`. Runs on a GPU if there is one.

    folder: has config.json and model.safetensors. side: input size in pixels, a multiple of 32. The network was trained
    at 1024, which takes five times as long as 512. Raises ValueError for other networks.
    """

    def __init__(self, folder: Path, side: int) -> None:
        silence_logging()
        config: Any = transformers.AutoConfig.from_pretrained(folder)
        if config.model_type != "sam2_video":
            raise ValueError(config.model_type)
        config.image_size = config.prompt_encoder_config.image_size = self._side = side
        config.vision_config.backbone_feature_sizes = [[side // stride] * 2 for stride in (4, 8, 16)]
        config.memory_attention_rope_feat_sizes = [side // 16] * 2
        has_gpu = torch.cuda.is_available()
        capabilities: Any = getattr(torch.cpu, "get_capabilities", dict)()  # missing in older versions
        has_bfloat16 = torch.cuda.is_bf16_supported() if has_gpu else capabilities.get("avx512_bf16")
        self._model, found = transformers.Sam2VideoModel.from_pretrained(
            folder, config=config, dtype=torch.bfloat16 if has_bfloat16 else torch.float32, use_safetensors=True,
            output_loading_info=True,
        )  # fmt: skip
        if found["missing_keys"]:
            raise ValueError("weights are missing")
        self._model.to("cuda" if has_gpu else "cpu").eval()

    def start(self, points: Float32Array) -> Memory:
        """See `Segmenter.start`."""
        prompt = {
            "point_coords": torch.tensor(points * self._side).float()[None, None],
            "point_labels": torch.tensor([[[*_CORNERS, *[_INSIDE] * (len(points) - 2)]]]),
        }
        devices = [self._model.device] * 3
        session: Any = transformers.Sam2VideoInferenceSession(None, None, None, *devices, dtype=self._model.dtype)
        session.add_point_inputs(session.obj_id_to_idx(1), 0, prompt)
        session.obj_with_new_inputs = [1]
        return Memory(session)

    @torch.inference_mode()
    def __call__(self, frame: UInt8Array, memories: Sequence[Memory]) -> list[Float32Array]:
        """Advance memories to the next frame (H, W, 3) uint8 RGB. Returns logits, (side / 4, side / 4) each."""
        pixels = (ops.resize_image(frame, (self._side, self._side)) / 255 - _MEAN) / _DEVIATION
        image, features, found = torch.from_numpy(pixels).permute(2, 0, 1), None, []
        for memory in memories:
            session, index = memory.session, memory.frames
            if features is not None:  # the frame is encoded once for everybody
                session.cache.cache_vision_features(index, features)
            logits = self._model(session, index, image).pred_masks[0, 0]
            found.append(logits.float().cpu().numpy())
            features = session.cache.get_vision_features(index)
            # Sessions would keep all frames.
            session.processed_frames.pop(index - 1, None)
            session.frames_tracked_per_obj[0].pop(index - 1, None)
            session.output_dict_per_obj[0]["non_cond_frame_outputs"].pop(index - _REMEMBERED, None)
            memory.frames += 1
        return found
