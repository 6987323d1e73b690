"""The main tuned numbers of keyframes, tracking and refinement."""

from dataclasses import dataclass

INSTANT = 0.42  # seconds: two keyframes at their usual distance
CERTAIN = 0.65  # score from which a silhouette is taken as it is
NOISE = 2.0  # cells by which landmarks tremble
INDISTINCT = 0.125  # score of a shape that may be only part of somebody, or nobody


@dataclass(frozen=True)
class Tuning:
    """Times are in seconds, differences in levels of luma or chroma, and similarities and shares from 0 to 1.

    `python -m scripts.tracking rules` switches each rule off, by one of these numbers, and shows what it is good for.
    """

    # Keyframes
    keyframe_seconds: float = 0.2  # longest time between keyframes while anything moves; half of it for fast limbs
    thorough_seconds: float = 0.8  # longest time between looks of DINOv2 and at full resolution
    unexplained_level: int = 28  # difference from both neighbouring keyframes that makes a frame a keyframe
    unexplained_share: float = 0.02  # share of a frame that, if unexplained, gets a glance as a whole
    large_share: float = 0.01  # share of a frame from which a person who is gone makes it a keyframe
    close_looks: int = 3  # most unexplained places in a frame that get a close look, the largest first
    changed_level: int = 14  # difference by which a place counts as changed
    fading_share: float = 0.02  # of the picture that changes in a dissolve, at least
    fading_purity: float = 0.7  # least share of that which is a mix of the frames before and after

    # Tracking
    least_affinity: float = 0.15  # of a detection with the track that it continues
    missed: float = 0.7  # factor of that affinity for a track that was missed in the last keyframe, or is new in it
    colour_weight: float = 2.0  # exponent of the similarity of colours in the affinity
    colour_memory: float = 0.85  # weight of the past in the colours of a track
    patience: float = 1.0  # for which a track waits, and is looked for closely

    # Refinement
    convincing: float = 0.5  # best score from which a track is a person, and above which they get a figure
    lasting_seconds: float = 0.5  # for which joints and heads must be borne out, to be drawn
    join_seconds: float = 4.0  # longest pause between two pieces of one track, or behind somebody else
    join_speed: float = 1.5  # heights per second between such pieces, unless they overlap; a walker has about 0.8
    same_colours: float = 0.85  # similarity of two pieces of one track
    rival_colours: float = 0.9  # similarity of people from which `other_colours` would not reveal an exchange
    similar_colours: float = 0.7  # similarity of people at different times who may be the same
    other_colours: float = 0.05  # by which a detection must fit another track better, to be in doubt
    merged_share: float = 0.6  # of two people that a detection must show, to be divided between them
    gap_seconds: float = 1.0  # longest gap in a track that is bridged
    unchanged_share: float = 0.5  # of a missed person's place that must be unchanged for them to be still there
    abrupt_share: float = 0.6  # of their place that, if it changes in a single frame, means that they are gone
    hold: float = 0.4  # for which a place stays covered before and after a track, even if it changes
    sliver: float = 0.2  # of a person: they have left if less is seen at an edge, and are hidden if more is overlapped
    border: float = 0.12  # of the picture, in which people may come and go without a moment to check
    look_ahead: float = 0.6  # of sources that can be read only once; smoothing adds 0.4
