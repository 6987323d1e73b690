"""The obfuscations that tables compare, by the names that results use."""

import re
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any

import numpy as np

from motionveil import Clip, OptionError, Rectangle, Scene, TemplateLibrary, Where, imaging
from motionveil._core.types import Region
from motionveil.fillers import make_filler
from motionveil.fillers.noise import MotionNoise
from motionveil.networks.weights import WEIGHTS
from motionveil.pipeline.manifest import plain
from motionveil.pipeline.methods import Wanted, build_obfuscator
from motionveil.rendering.compositor import Compositor
from motionveil.rendering.selection import Selection
from motionveil.selective.method import TemplateSaliency, WarpedNoise
from motionveil.selective.templates import built_in_library, check_fingerprints

from ..arrays import Float32Array, UInt8Array
from ..datasets import base_name
from .libraries import check_hidden
from .presets import PRESETS, Coverage, Preset
from .remembering import RememberingNetworks

ORIGINAL = "original"
SCENE_ALONE = "scene_alone"
PERSON_REMOVED = "person_removed"
SILHOUETTE = "silhouette"
STAND_IN = "stand_in"
TEMPLATE = "template_"  # `template_hair` hides hair only, as in Fig. 5 of Ilic et al.
# `gait_secure`: silhouettes extracted from `secure` copies, which is all a gait attacker sees.
GAIT = "gait_"
FLOW_WEIGHTS = tuple(name for name, weights in WEIGHTS.items() if weights.network.startswith("raft"))  # for RAFT
PUBLISHED_ON = ("ipn", "kth", "sbu")  # the datasets of Ilic et al.


@dataclass(eq=False)
class Silhouette:
    """White inside a region, black outside: what its shape and motion reveal, and nothing else."""

    region: Region
    independent = True

    def stream(self, clips: Iterable[Clip]) -> Iterator[UInt8Array]:
        for opacity in self.region.stream(clips):
            shape = np.where(opacity[..., None] >= 0.5, 255, 0).astype(np.uint8)
            yield np.repeat(shape, 3, axis=-1)


@dataclass(eq=False)
class Throughout:
    """The union of a region over time, applied to every frame. Reads the whole video first."""

    region: Region

    def stream(self, clips: Iterable[Clip]) -> Iterator[Float32Array]:
        """Return the opacity (T, H, W) of each clip, the same in all frames."""
        lengths: list[int] = []
        union: Float32Array | None = None
        for opacity in self.region.stream(clips):
            highest = opacity.max(0)
            union = highest if union is None else np.maximum(union, highest)
            lengths.append(len(opacity))
        for length in lengths:
            assert union is not None
            yield np.repeat(union[None], length, 0)


@dataclass(frozen=True)
class Saliency:
    """Saliency as opacity, between the thresholds of a coverage and with its margin."""

    region: TemplateSaliency
    coverage: Coverage

    def stream(self, clips: Iterable[Clip]) -> Iterator[Float32Array]:
        begin, full = self.coverage.thresholds
        for saliency in self.region.stream(clips):
            opacity = ((saliency - begin) / (full - begin)).clip(0, 1)
            yield np.stack([imaging.dilate(each, self.coverage.margin * min(each.shape)) for each in opacity])


@dataclass(frozen=True)
class Obfuscation:
    """One row of the table: what is replaced, and with what.

    Attributes:
        silhouette: Draw the region in white on black instead of filling it.
        throughout: Cover all frames where any frame of the clip is covered.
        of: Name of another obfuscation, whose copies are the input.
    """

    preset: Preset
    where: Where
    silhouette: bool = False
    throughout: bool = False
    of: str = ""

    def as_record(self) -> dict[str, Any]:
        """Return all settings, JSON-serialisable."""
        return {
            "preset": self.preset.as_record(),
            "where": plain(self.where),
            **{name: getattr(self, name) for name in ("silhouette", "throughout", "of") if getattr(self, name)},
        }

    def with_substitutes(self, substitutes: Mapping[str, str]) -> Obfuscation:
        """Replace networks whose weights are missing; an entry of `FLOW_WEIGHTS` stands for other weights only."""
        preset = self.preset
        if preset.features in substitutes:
            preset = preset.with_features(substitutes[preset.features])
        other = substitutes.get(preset.flow, preset.flow)
        if other in FLOW_WEIGHTS:
            preset = preset.with_flow(preset.flow, weights=other)
        elif other != preset.flow:
            preset = replace(preset, flow=other, flow_options={})
        return replace(self, preset=preset)

    def for_dataset(self, dataset: str, statistics: str = "") -> Obfuscation:
        """Return the variant that Ilic et al. use for this dataset.

        IPN uses different templates, KTH computes flow on 4x upscaled frames, and noise uses the dataset's colours.

        statistics: Those of the dataset (Eq. 3), see `statistics_of`; empty for those of Kinetics.
        """
        name, where, preset = base_name(dataset), self.where, self.preset
        if where == _KTH and name == "ipn":
            where = _IPN
        if preset.flow == "raft" and name == "kth":
            preset = preset.with_flow("raft", scale=4.0 * preset.flow_options.get("scale", 1.0))
        if statistics and preset.filler_options.get("statistics") == "kinetics" and not preset.strict:
            preset = preset.with_filler(preset.filler, statistics=statistics)
        return replace(self, where=where, preset=preset)

    @property
    def detects(self) -> bool:
        """Whether it needs a detection network."""
        return self.where.needs_templates

    @property
    def needs_scene(self) -> bool:
        """Whether it hides according to a scene, see `motionveil.analyse`."""
        return self.detects and self.preset.tracks_people

    def weights_files(self) -> list[Path]:
        """Return the weights files that the settings refer to; `as_record` contains only their names."""
        given = (options.get("weights") for options in (self.preset.feature_options, self.preset.flow_options))
        return [Path(each) for each in given if isinstance(each, str | Path) and Path(each).is_file()]

    @property
    def networks_key(self) -> str:
        """Equal for obfuscations that can share their networks."""
        preset = self.preset
        options = preset.feature_options, preset.flow_options
        return repr((preset.features, preset.flow, *(sorted(each.items()) for each in options)))

    def networks(self) -> RememberingNetworks:
        """Return the networks, which load lazily and cache their results for one video."""
        return RememberingNetworks(self.preset)

    def make(
        self,
        networks: RememberingNetworks,
        library: TemplateLibrary | None = None,
        masks: Sequence[Path] = (),
        scene: Scene | None = None,
        reread: Callable[[], Iterator[Clip]] | None = None,
    ) -> Compositor:
        """Build the method for one source.

        Parts for which the library has no template of this extractor stay visible. Presets that protect people raise an
        error instead.

        Args:
            networks: See `networks`; may be those of another obfuscation with the same `networks_key`.
            library: Default: the built-in templates.
            masks: Masks of this source, see `selections.Selection`.
            scene: That of this source, if `needs_scene`. Without one, frames are analysed as they come.
            reread: Reads the source a second time, for the clean plate.

        Raises:
            WeightsError: If weights are missing.
            TemplateError: For unknown templates.
        """
        built_in, preset = built_in_library(), self.preset
        library, saliency = library or built_in, None
        where = replace(self.where, masks=tuple(masks)) if masks else self.where
        wanted = Wanted.of(where, library)
        if where.needs_templates and not self.needs_scene:
            fitting, names = library.made_with(networks.extractor.fingerprint), library.names(where.hide)
            hide = [name for name in names if name in fitting or name not in built_in or preset.strict]
            templates, wanted = [(fitting if name in fitting else library)[name] for name in hide], Wanted(where)
            check_fingerprints(templates, networks.extractor)
            saliency = (
                Saliency(TemplateSaliency(networks.extractor, templates, preset.coverage.combine), preset.coverage)
                if hide
                else None
            )
        filler = make_filler(preset.filler, **preset.filler_options)
        method = build_obfuscator(
            wanted, filler, preset.coverage.settings(), scene=scene, networks=networks.embedded, reread=reread
        )
        assert isinstance(method.region, Selection)
        moves = isinstance(filler, MotionNoise) or type(filler) is WarpedNoise
        method = Compositor(replace(method.region, saliency=saliency), filler, networks.flow if moves else None)
        if self.throughout:
            return Compositor(Throughout(method.region), method.filler, method.flow)
        if self.silhouette:
            return Compositor(Rectangle(0, 0, "100%", "100%"), Silhouette(method.region), None)
        return method


def _secure(filler: str, **options: Any) -> Preset:
    return replace(PRESETS["secure"], name=f"secure, {filler}").with_filler(filler, **options)


_PERSON = Where(hide=("person",), cover_held=True)  # a ball would give away the action, also in the controls
_FACE = Where(hide=("face",))
_WHOLE = Where(hide=(), whole_frame=True)
# The selections of Ilic et al.: for KTH and SBU, and for IPN.
_KTH, _IPN = Where(hide=("kth",)), Where(hide=("ipn",))
_SECURE = PRESETS["secure"]
# A wide margin, so that nothing of a person remains.
_WIDE = replace(_SECURE.coverage, margin=0.04)

# Obfuscations by name. `original` stands for none, `template_<name>` hides one template with the preset `paper`, and
# `gait_<name>` shows the silhouettes in copies made with another one.
OBFUSCATIONS: dict[str, Obfuscation] = {
    # Ilic et al., Sec. 4.1: whole frames, and people in the mean colour of what they cover.
    "blur_weak": Obfuscation(_secure("blur_weak"), _WHOLE),
    "blur_strong": Obfuscation(_secure("blur_strong"), _WHOLE),
    "pixelate_4": Obfuscation(_secure("pixelate_4"), _WHOLE),
    "pixelate_16": Obfuscation(_secure("pixelate_16"), _WHOLE),
    "mean_fill": Obfuscation(_secure("mean_fill"), _PERSON),
    # Other fillers for the same regions.
    "solid": Obfuscation(_secure("solid"), _PERSON),
    "inpaint": Obfuscation(_secure("inpaint"), _PERSON),
    "person_blur": Obfuscation(_secure("blur_strong"), _PERSON),
    "person_pixelate": Obfuscation(_secure("pixelate_16"), _PERSON),
    # The empirical obfuscations that learned ones are compared with (Wu et al., TPAMI 2020; Dave et al., CVPR 2022):
    # people or faces in black, faces blurred, and whole frames downsampled by repeatedly halving 112 pixels.
    "person_black": Obfuscation(_secure("solid", colour="#000000"), _PERSON),
    "face_black": Obfuscation(_secure("solid", colour="#000000"), _FACE),
    "face_blur": Obfuscation(_secure("blur_strong"), _FACE),
    "downsample_2": Obfuscation(_secure("resample", short_side=56), _WHOLE),
    "downsample_4": Obfuscation(_secure("resample", short_side=28), _WHOLE),
    "downsample_8": Obfuscation(_secure("resample", short_side=14), _WHOLE),
    "downsample_16": Obfuscation(_secure("resample", short_side=7), _WHOLE),
    # Whole frames of noise: appearance-free video (Ilic et al., ECCV 2022), and noise without motion.
    "motion_noise": Obfuscation(_secure("motion_noise"), _WHOLE),
    "iid_noise": Obfuscation(_secure("iid_noise"), _WHOLE),
    "static_noise": Obfuscation(_secure("static_noise"), _WHOLE),
    # The presets (`secure` as it was with noise), and Fig. 8: the same with i.i.d. noise.
    "secure": Obfuscation(_SECURE.with_filler("motion_noise"), _PERSON),
    STAND_IN: Obfuscation(_SECURE, Where()),
    "skeleton": Obfuscation(_secure("skeleton"), Where()),
    "figure_ground": Obfuscation(PRESETS["figure_ground"], _PERSON),
    "secure_iid": Obfuscation(_secure("iid_noise", statistics="wide"), _PERSON),
    "paper": Obfuscation(PRESETS["paper"], _KTH),
    "paper_max": Obfuscation(
        replace(PRESETS["paper"], name="paper, max", coverage=replace(PRESETS["paper"].coverage, combine="max")), _KTH),
    "paper_iid": Obfuscation(PRESETS["paper"].with_filler("iid_noise", statistics="kinetics"), _KTH),
    # What else identifies people: the background alone, with everybody cut out of all frames; the background with
    # moving outlines, with people cut out of each frame; and shape alone.
    SCENE_ALONE: Obfuscation(replace(_secure("solid"), coverage=_WIDE), _PERSON, throughout=True),
    PERSON_REMOVED: Obfuscation(replace(_secure("solid"), coverage=_WIDE), _PERSON),
    SILHOUETTE: Obfuscation(_SECURE, _PERSON, silhouette=True),
}  # fmt: skip


def get_obfuscation(
    name: str,
    substitutes: Mapping[str, str] | None = None,
    *,
    dataset: str = "",
    statistics: str = "",
    library: TemplateLibrary | None = None,
) -> Obfuscation | None:
    """Return the obfuscation of this name; None for `original`. Raises OptionError for an unknown name.

    Args:
        substitutes: See `Obfuscation.with_substitutes`.
        dataset: See `Obfuscation.for_dataset`, also for `statistics`.
        library: Templates that `template_NAME` may refer to. Default: the built-in ones.
    """
    if name == ORIGINAL:
        return None
    if name.startswith(TEMPLATE):
        found = Obfuscation(PRESETS["paper"], Where(hide=(name.removeprefix(TEMPLATE),)))
        check_hidden(found.where.hide, library or built_in_library())
    elif name.startswith(GAIT):
        found = replace(OBFUSCATIONS[SILHOUETTE], of=name.removeprefix(GAIT))
    elif name in OBFUSCATIONS:
        found = OBFUSCATIONS[name]
    else:
        names = ", ".join((ORIGINAL, *OBFUSCATIONS, f"{TEMPLATE}NAME", f"{GAIT}NAME"))
        raise OptionError(f"no obfuscation {name!r}; choose from {names}")
    return found.with_substitutes(substitutes or {}).for_dataset(dataset, statistics)


def check_names(**tables: Collection[str]) -> None:
    """Raise OptionError if a custom obfuscation in an experiment file has an invalid or duplicate name."""
    seen: set[str] = set()
    for table, names in tables.items():
        for name in names:
            if not re.fullmatch(r"[A-Za-z0-9_-]{1,60}", name):
                raise OptionError(f"[{table}.{name}] cannot be named so; use letters, digits, - and _")
            if name in (ORIGINAL, *OBFUSCATIONS, *seen) or name.startswith((TEMPLATE, GAIT)):
                raise OptionError(f"[{table}.{name}] has the name of another obfuscation; choose another name")
            seen.add(name)
