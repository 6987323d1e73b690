"""The layout of the maps in which DINOv2 shows the joints of one person. They do not tell left from right.

Each kind of joint has a heatmap, and each kind of bone a part affinity field (Cao et al., CVPR 2017).
"""

from ...scene.keypoints import ANKLE, ELBOW, HIP, KNEE, SHOULDER, TOE, WRIST

SKULL = 22
"""The index of the middle of the head, if it follows the joints of a body once for each side."""
KINDS = (SHOULDER, ELBOW, WRIST, HIP, KNEE, ANKLE, TOE, SKULL)
"""The joints that have a heatmap."""
PARENTS = {SHOULDER: SKULL, ELBOW: SHOULDER, WRIST: ELBOW, HIP: SHOULDER, KNEE: HIP, ANKLE: KNEE, TOE: ANKLE}
"""The bones that have a field, in the same order. It points away from the parent."""
