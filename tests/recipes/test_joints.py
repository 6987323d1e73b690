"""The head for joints learns its targets, and these are parsed into the pose from which they were made."""

from pathlib import Path

import numpy as np
import pytest

from motionveil.analysis.poses.parsing import JointMaps, limbs_in, trunk_in
from motionveil.networks.engine import FileSource, load_network
from motionveil.networks.landmarks import Square
from motionveil.scene.keypoints import HIP, SHOULDER

torch = pytest.importorskip("torch")
pytest.importorskip("onnx")

from recipes.dinov2.joints.head import JointsHead  # noqa: E402
from recipes.dinov2.joints.teacher import SEEN  # noqa: E402
from recipes.dinov2.joints.views import GUIDE, targets_of  # noqa: E402
from recipes.dinov2.muon import Muon  # noqa: E402
from recipes.dinov2.train import train  # noqa: E402


def test_a_learnt_pose_is_parsed_from_the_written_graph(tmp_path: Path) -> None:
    arms = [25 + 11j, 19 + 11j, 30 + 9j, 16 + 16j, *[33 + 4j, 12 + 20j] * 4]
    legs = [24 + 22j, 20 + 22j, 31 + 26j, 18 + 30j, *[30 + 34j, 16 + 38j] * 2, 33 + 35j, 13 + 39j]
    points = np.array([*arms, *legs, 22 + 6j, 22 + 6j])
    targets = targets_of(points, np.full(24, SEEN), 6, np.ones((44, 44), bool))
    labels = np.rint(254 * np.dstack([guide := np.random.default_rng(0).random((44, 44, GUIDE), np.float32), targets]))
    torch.manual_seed(0)
    tokens = torch.nn.functional.layer_norm(torch.randn(11, 11, 384), (384,))
    train(head := JointsHead(1), [(tokens, torch.tensor(labels).byte(), torch.tensor(0.0))], 80, 2e-2, Muon)
    source = FileSource(tmp_path / "head.onnx", dynamic=True, data=head.graph(["tokens"]).SerializeToString())
    values = load_network(source)(tokens[None].numpy(), guide[None])[0][0].copy()
    values[..., :8] = 1 / (1 + np.exp(-values[..., :8]))
    trunk = trunk_in(maps := JointMaps(values, Square(np.full(2, 21.5), 44)))
    for root, starts in (SHOULDER, trunk.shoulders), (HIP, trunk.hips):
        limbs, _ = limbs_in(maps, root, np.tile(starts, (3, 1)).T, np.zeros(2, np.float32), 6)
        assert abs(limbs.T.ravel() - points[root : root + 6]).max() < 1
