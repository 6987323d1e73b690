"""Follows objects through a video from a point on each, with SAM 2 (Ravi et al., 2024)."""

from collections.abc import Callable, Sequence
from itertools import count
from pathlib import Path
from typing import Any

import numpy as np
import torch
import transformers

from .._core.types import Float32Array, UInt8Array
from .object_detector import sam_pixels, silence_logging

_SIDE = 512  # of the input in pixels. The published 1024 is several times as slow
_MEMORY = 2  # frames that are remembered besides that of the point


def load_video_model(folder: Path, side: int) -> Any:
    """SAM 2 for square inputs with this side in pixels; see `ObjectFollower`."""
    silence_logging()
    if "sam2_video" not in (folder / "config.json").read_text("utf-8"):
        raise ValueError("not SAM 2 for video")
    config = transformers.Sam2VideoConfig.from_pretrained(folder, local_files_only=True)
    config.image_size = config.prompt_encoder_config.image_size = side
    config.memory_attention_rope_feat_sizes = [side // 16] * 2
    config.vision_config.backbone_feature_sizes = [[side // stride] * 2 for stride in (4, 8, 16)]
    model, report = transformers.Sam2VideoModel.from_pretrained(
        folder, config=config, local_files_only=True, use_safetensors=True, output_loading_info=True
    )
    if report["missing_keys"]:  # they would be random
        raise ValueError("weights are missing")
    return model


class ObjectFollower:
    """SAM 2 with its memory. folder: has config.json and model.safetensors. Raises ValueError for other networks."""

    def __init__(self, folder: Path) -> None:
        self._model = load_video_model(folder, _SIDE)

    def begin(self) -> Callable[[UInt8Array, Sequence[tuple[float, float]]], Float32Array]:
        """Returns what maps each frame of one video in turn to the logits (h, w) of the objects in it.

        It takes a frame (H, W, 3) uint8 RGB, and a point (x, y) from 0 to 1 on each new object; at least one at first.
        """
        session, indices = transformers.Sam2VideoInferenceSession(dtype=torch.float32), count()

        def follow(frame: UInt8Array, points: Sequence[tuple[float, float]]) -> Float32Array:
            index = next(indices)
            for point in points:
                number = session.obj_id_to_idx(session.get_obj_num())
                prompt = {"point_coords": _SIDE * torch.tensor([[[point]]]), "point_labels": torch.ones(1, 1, 1).int()}
                session.add_point_inputs(number, index, prompt)
                session.obj_with_new_inputs.append(number)
            found = self._model(session, frame_idx=index, frame=sam_pixels(frame, _SIDE))
            # The session would keep every frame and every result.
            session.processed_frames.clear()
            for number, outputs in session.output_dict_per_obj.items():
                outputs["non_cond_frame_outputs"].pop(index - _MEMORY, None)
                session.frames_tracked_per_obj[number].clear()
            return np.asarray(found.pred_masks[:, 0].amax(0), np.float32)

        return follow
