"""Small checkpoints that TensorFlow itself writes: one in two files of data, and one in the format before 2017.

    python tests/golden/make_tensorflow_checkpoint.py

Needs tensorflow-cpu (2.22), not motionveil. Writes tensorflow.ckpt.* and tensorflow_old.ckpt beside this file.
`expected` says what is in it.
"""

import importlib
from pathlib import Path
from typing import Any

import numpy as np
from numpy.typing import NDArray

NAME = Path(__file__).parent / "tensorflow.ckpt"
OLD = Path(__file__).parent / "tensorflow_old.ckpt"


def expected() -> dict[str, NDArray[Any]]:
    """Tensors by name. The names begin alike, so that the table tells most of them by their ends."""
    found = {
        f"MobilenetV1/Conv2d_{index}_depthwise/BatchNorm/{name}": np.arange(3, dtype=np.float32) + index + shift
        for index in range(12)
        for shift, name in enumerate(("beta", "gamma", "moving_mean", "moving_variance"))
    }
    return found | {
        "MobilenetV1/Conv2d_0/weights": np.linspace(-1, 1, 54, dtype=np.float32).reshape(3, 3, 3, 2),
        "global_step": np.array(2**40, np.int64),
        "types/double": np.array([[np.pi], [-np.inf]]),
        "types/empty": np.zeros((0, 4), np.float32),
        "types/half": np.array([0.5, -65504], np.float16),
        "types/int": np.array([-(2**31), 7], np.int32),
    }


def main() -> None:
    """Write the files."""
    tensorflow = importlib.import_module("tensorflow")
    tensors = expected()
    parts = []
    for part in range(2):
        names = [name for index, name in enumerate(tensors) if index % 2 == part]
        values = [tensorflow.constant(tensors[name]) for name in names]
        if part:
            names, values = [*names, "types/text"], [*values, tensorflow.constant(["left out"])]
        parts.append(f"{NAME}_part{part}")
        tensorflow.raw_ops.SaveV2(
            prefix=parts[-1], tensor_names=names, shape_and_slices=[""] * len(names), tensors=values
        )
    tensorflow.raw_ops.MergeV2Checkpoints(checkpoint_prefixes=parts, destination_prefix=str(NAME))
    old = {name: value for name, value in tensors.items() if value.size and value.dtype != np.float16}
    tensorflow.raw_ops.Save(filename=str(OLD), tensor_names=list(old), data=list(old.values()))


if __name__ == "__main__":
    main()
