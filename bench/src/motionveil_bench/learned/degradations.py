"""Networks that transform whole frames."""

import inspect
import math
from abc import ABC, abstractmethod
from typing import Annotated, Any, ClassVar, get_type_hints

import torch
from msgspec import Meta
from torch import Tensor, nn
from torch.nn import functional

from motionveil import OptionError

from ..settings import checked

Scalar = bool | int | float | str


class Degradation(nn.Module, ABC):
    """A network that is applied to whole frames (f_d of Wu et al., ECCV 2018).

    Subclasses take their settings as keyword arguments with defaults and pass them to this constructor, which checks
    them against the annotations, and raises OptionError.

    Attributes:
        name: The key in `DEGRADATIONS`.
        needs_previous: Whether it uses the previous frame.
        in_blocks: Whether its output consists of blocks that must stay sharp when it is enlarged.
        settings: The keyword arguments that recreate it; JSON-serialisable.
    """

    name: ClassVar[str]
    needs_previous: ClassVar[bool] = False
    in_blocks: ClassVar[bool] = False

    def __init__(self, **settings: Scalar) -> None:
        super().__init__()
        kinds = get_type_hints(type(self).__init__, include_extras=True)
        self.settings = {name: checked(value, kinds[name], name) for name, value in settings.items()}

    @abstractmethod
    def forward(self, frames: Tensor, previous: Tensor | None = None) -> Tensor:
        """Transform frames (N, 3, T, H, W) float32 RGB in [0, 1] to frames of the same shape and range.

        Args:
            frames: The frames. Results do not depend on other items of the batch.
            previous: For each frame, the previous frame of the video, of the same shape; needed if `needs_previous`.

        Raises:
            OptionError: If `previous` is needed and missing.
        """


def _as_pictures(frames: Tensor) -> Tensor:
    """Reshape clips (N, C, T, H, W) to images (N * T, C, H, W)."""
    return frames.transpose(1, 2).flatten(0, 1)


def _as_clips(pictures: Tensor, count: int) -> Tensor:
    """Reshape images (count * T, C, H, W) to clips (count, C, T, H, W)."""
    return pictures.unflatten(0, (count, -1)).transpose(1, 2)


class PictureDegradation(Degradation):
    """A degradation that processes each frame separately, at sides that are multiples of `multiple`.

    one_channel: output greyscale, with the channel mean repeated three times.
    """

    multiple = 1
    one_channel = False

    def forward(self, frames: Tensor, previous: Tensor | None = None) -> Tensor:
        """See `Degradation.forward`; previous is ignored."""
        pictures = _as_pictures(frames)
        height, width = pictures.shape[-2:]
        # Pad to at least twice the multiple, since instance norm needs maps of more than one cell.
        down, right = (max(2 * self.multiple - side, -side % self.multiple) for side in (height, width))
        if down or right:
            pictures = functional.pad(pictures, (0, right, 0, down), mode="replicate")
        made = self.degraded(pictures)[..., :height, :width]
        if self.one_channel:
            made = made.mean(1, keepdim=True).expand(-1, 3, -1, -1)
        return _as_clips(made, len(frames))

    @abstractmethod
    def degraded(self, pictures: Tensor) -> Tensor:
        """Transform images (N, 3, H, W) float32 RGB in [0, 1]."""


class Transformation(PictureDegradation):
    """Two downsampling layers, residual blocks, and two upsampling layers; the output is a tanh scaled to [0, 1].

    Args:
        width: Channels of the first layer; doubled by each downsampling layer.
        blocks: Number of residual blocks.
        one_channel: Produce grey images.
    """

    name = "transformation"
    multiple = 4

    def __init__(
        self,
        *,
        width: Annotated[int, Meta(ge=1, le=1024)] = 32,
        blocks: Annotated[int, Meta(ge=0, le=64)] = 5,
        one_channel: bool = False,
    ) -> None:
        super().__init__(width=width, blocks=blocks, one_channel=one_channel)
        self.one_channel = one_channel
        self.network = nn.Sequential(
            _convolution(3, width, 9),
            _convolution(width, 2 * width, 3, stride=2),
            _convolution(2 * width, 4 * width, 3, stride=2),
            *(_ResidualBlock(4 * width) for _ in range(blocks)),
            _doubling(4 * width, 2 * width),
            _doubling(2 * width, width),
            nn.Conv2d(width, 3, 9, padding=4, padding_mode="replicate"),
        )

    def degraded(self, pictures: Tensor) -> Tensor:
        return torch.tanh(self.network(pictures)) * 0.5 + 0.5


def _convolution(channels: int, width: int, size: int, *, stride: int = 1) -> nn.Sequential:
    # Zero padding would be a black frame, which instance norm spreads over the whole image. Reflection requires maps
    # larger than half the kernel; replication works at any size. A bias would be cancelled by the norm.
    return nn.Sequential(
        nn.Conv2d(channels, width, size, stride, size // 2, padding_mode="replicate", bias=False),
        nn.InstanceNorm2d(width, affine=True),
        nn.ReLU(),
    )


def _doubling(channels: int, width: int) -> nn.Sequential:
    return nn.Sequential(
        nn.ConvTranspose2d(channels, width, 3, 2, 1, output_padding=1, bias=False),
        nn.InstanceNorm2d(width, affine=True),
        nn.ReLU(),
    )


class _ResidualBlock(nn.Module):
    """Two convolutions with a skip connection, without activation after the sum."""

    def __init__(self, width: int) -> None:
        super().__init__()
        self.first = _convolution(width, width, 3)
        self.second = _convolution(width, width, 3)[:2]

    def forward(self, maps: Tensor) -> Tensor:
        return maps + self.second(self.first(maps))


class UNet(PictureDegradation):
    """Downsamples `depth` times, and upsamples (bilinear) as often, with skip connections at each scale; sigmoid
    output.

    Args:
        width: Channels at the first scale; doubled at each further scale but the last.
        depth: Number of downsampling steps.
        one_channel: Produce grey images.
    """

    name = "unet"

    def __init__(
        self,
        *,
        width: Annotated[int, Meta(ge=1, le=512)] = 32,
        depth: Annotated[int, Meta(ge=1, le=6)] = 4,
        one_channel: bool = False,
    ) -> None:
        super().__init__(width=width, depth=depth, one_channel=one_channel)
        self.one_channel, self.multiple = one_channel, 2**depth
        channels = [width * 2 ** min(level, depth - 1) for level in range(depth + 1)]
        self.first = _pair(3, width)
        self.down = nn.ModuleList(_pair(channels[level], channels[level + 1]) for level in range(depth))
        self.up = nn.ModuleList(_pair(2 * channels[level], channels[max(level - 1, 0)]) for level in range(depth))
        self.last = nn.Conv2d(width, 3, 1)

    def degraded(self, pictures: Tensor) -> Tensor:
        scales = [self.first(pictures)]
        for pair in self.down:
            scales.append(pair(functional.max_pool2d(scales[-1], 2)))
        maps = scales.pop()
        for pair, beside in zip(reversed(self.up), reversed(scales), strict=True):
            larger = functional.interpolate(maps, scale_factor=2, mode="bilinear", align_corners=False)
            maps = pair(torch.cat([beside, larger], 1))
        return torch.sigmoid(self.last(maps))


def _pair(channels: int, width: int) -> nn.Sequential:
    # Published with batch norm, which makes a frame depend on the rest of its batch, and behaves differently in
    # training, which alternates between networks, than on a video: running statistics of one do not fit the other. A
    # group has at least two channels, since maps may be as small as one cell.
    groups = math.gcd(8, max(1, width // 2))
    return nn.Sequential(
        nn.Conv2d(channels, width, 3, padding=1, bias=False),
        nn.GroupNorm(groups, width),
        nn.ReLU(),
        nn.Conv2d(width, width, 3, padding=1, bias=False),
        nn.GroupNorm(groups, width),
        nn.ReLU(),
    )


class BlurDifferenceQuantise(Degradation):
    """BDQ (Kumawat and Nagahara, ECCV 2022): the blurred difference to the previous frame, quantised to few levels.

    Static areas become uniform grey. The sigma (by its logarithm, so that it stays positive) and the positions of the
    steps are learned.

    As in the published code: 4 bits, that is 16 levels and 15 bins, which begin halfway between levels; steps of
    hardness 5; a kernel of 5 pixels with sigma 3. Steps stay soft in evaluation. Unlike the published code: sigma is
    learned, as in the paper; differences are scaled by `reach` instead of their extremes within the whole batch, since
    a frame must not depend on the others; the result is mapped to [0, 1], to be a video, instead of the range of the
    differences.

    Args:
        kernel: Width of the blur in pixels, odd.
        sigma: Initial standard deviation of the blur.
        levels: Number of quantisation levels, one more than the number of bins.
        hardness: Steepness of the steps between levels, in units of a level.
        reach: Brightness difference, in [0, 1], at which the output saturates.
    """

    name = "blur_difference_quantise"
    needs_previous = True

    def __init__(
        self,
        *,
        kernel: Annotated[int, Meta(ge=1, le=99)] = 5,
        sigma: Annotated[float, Meta(gt=0, le=100)] = 3.0,
        levels: Annotated[int, Meta(ge=2, le=256)] = 16,
        hardness: Annotated[float, Meta(gt=0, le=1e6)] = 5.0,
        reach: Annotated[float, Meta(gt=0, le=1)] = 0.5,
    ) -> None:
        super().__init__(kernel=kernel, sigma=sigma, levels=levels, hardness=hardness, reach=reach)
        if kernel % 2 == 0:
            raise OptionError(f"kernel is {kernel}; give an odd number, for instance {kernel + 1}")
        self.kernel, self.levels, self.hardness, self.reach = kernel, levels, hardness, reach
        self.log_sigma = nn.Parameter(torch.tensor(math.log(sigma)))
        self.bins = nn.Parameter(torch.arange(levels - 1, dtype=torch.float32) + 0.5)

    def forward(self, frames: Tensor, previous: Tensor | None = None) -> Tensor:
        """See `Degradation.forward`. Where a frame equals the previous one, the result is about one half."""
        if previous is None or previous.shape != frames.shape:
            raise OptionError(f"{self.name} needs the frame before each one; give previous= with the shape of frames")
        # Blurring is linear: the difference of blurred frames is the blurred difference.
        difference = blurred(_as_pictures(frames - previous), self.log_sigma.exp(), self.kernel)
        scaled = (difference / self.reach + 1) / 2 * (self.levels - 1)
        return _as_clips(soft_quantised(scaled, self.bins, self.hardness) / (self.levels - 1), len(frames))


def blurred(pictures: Tensor, sigma: Tensor, width: int) -> Tensor:
    """Blur images (N, C, H, W) with a Gaussian of this standard deviation, cut off at `width` (odd) pixels."""
    margin = width // 2
    places = torch.arange(width, dtype=torch.float32, device=sigma.device) - margin
    weights = torch.softmax(-(places**2) / (2 * sigma**2), 0).to(pictures.dtype)
    alone = functional.pad(pictures.flatten(0, 1)[:, None], (margin,) * 4, mode="replicate")
    across = functional.conv2d(alone, weights[None, None, None, :])
    return functional.conv2d(across, weights[None, None, :, None])[:, 0].unflatten(0, pictures.shape[:2])


def soft_quantised(values: Tensor, bins: Tensor, hardness: float) -> Tensor:
    """Return the sum of sigmoid(hardness * (value - b)) over the bins b: from 0 to their number, flat between them."""
    made = torch.zeros_like(values)
    for place in bins:
        made = made + torch.sigmoid(hardness * (values - place))
    return made


class LowResolution(Degradation):
    """Extreme low resolution (Ryoo et al., AAAI 2017): downsamples each frame to `size` x `size` mean colours, whatever
    its shape, and enlarges it again in uniform blocks.

    Nothing in it is learned. In training, one of `num_transforms` transforms is applied to each clip at random (from
    torch's generator on the CPU), so that recognition networks see the effect of subpixel shifts (inverse
    super-resolution); in evaluation, frames are not transformed.

    Attributes:
        factor: Alternative to `size`: the downsampling factor for a 224-pixel frame, as published (ELR s = 16, 32, 64).
        transforms: Buffer (num_transforms, 4), see `transformed`; initially the identity, to be set by a trainer.
    """

    name = "low_resolution"
    in_blocks = True
    transforms: Tensor

    def __init__(
        self,
        *,
        size: Annotated[int, Meta(ge=1, le=512)] = 16,
        factor: Annotated[int, Meta(ge=0, le=224)] = 0,
        num_transforms: Annotated[int, Meta(ge=1, le=4096)] = 8,
    ) -> None:
        super().__init__(size=size, factor=factor, num_transforms=num_transforms)
        self.size = max(1, round(224 / factor)) if factor else size
        self.settings = {"size": self.size, "num_transforms": num_transforms}
        self.register_buffer("transforms", torch.zeros(num_transforms, 4))

    def forward(self, frames: Tensor, previous: Tensor | None = None) -> Tensor:
        """See `Degradation.forward`; previous is ignored."""
        if self.training:
            chosen = torch.randint(len(self.transforms), (len(frames),)).to(self.transforms.device)
            frames = transformed(frames, self.transforms[chosen], self.size)
        pictures = _as_pictures(frames)
        rows, columns = (_shares(length, self.size, pictures) for length in pictures.shape[-2:])
        # Like nearest neighbour, but the same position always falls into the same block, whatever the size.
        blocks = functional.interpolate(rows @ pictures @ columns.T, pictures.shape[-2:], mode="nearest-exact")
        return _as_clips(blocks, len(frames))


def _shares(length: int, parts: int, like: Tensor) -> Tensor:
    """Return (parts, length): the weight of each pixel in the mean of each part."""
    begin = torch.arange(parts, dtype=torch.float64, device=like.device)[:, None] * length / parts
    pixel = torch.arange(length, dtype=torch.float64, device=like.device)[None]
    overlap = torch.minimum(begin + length / parts, pixel + 1) - torch.maximum(begin, pixel)
    return (overlap.clamp(min=0) * parts / length).to(like.dtype)


def transformed(frames: Tensor, transforms: Tensor, size: int) -> Tensor:
    """Transform frames (N, 3, T, H, W), each clip by its row (4,) of `transforms`; borders are replicated.

    A row contains: the shift to the right and down, in cells of `size` x `size` over the frame; the logarithm of the
    scale; the rotation in radians, clockwise on the screen; the last two are about the centre. Interpolation is
    bilinear; a row of zeros leaves the clip unchanged, bit for bit.
    """
    count, channels, length, height, width = frames.shape
    shift, log_scale, rotation = transforms[:, :2], transforms[:, 2], transforms[:, 3]
    # affine_grid takes the inverse transform: where each point of the result comes from. Its axes range from -1 to 1
    # along both sides, whatever their lengths, but rotation is defined in pixels.
    cosine, sine = torch.cos(rotation) * torch.exp(-log_scale), torch.sin(rotation) * torch.exp(-log_scale)
    inverse = torch.stack(
        [torch.stack([cosine, sine * height / width], -1), torch.stack([-sine * width / height, cosine], -1)], -2
    )
    begin = -inverse @ (shift * 2 / size)[..., None]
    grid = functional.affine_grid(
        torch.cat([inverse, begin], -1).to(frames.dtype), [count, 1, height, width], align_corners=False
    )
    moved = functional.grid_sample(
        frames.reshape(count, channels * length, height, width), grid, padding_mode="border", align_corners=False
    ).reshape(frames.shape)
    identity = (transforms == 0).all(-1)[:, None, None, None, None]
    return torch.where(identity, frames, moved)


# Networks by name. To add one, write a class and add it here.
DEGRADATIONS: dict[str, type[Degradation]] = {
    each.name: each for each in (Transformation, UNet, BlurDifferenceQuantise, LowResolution)
}


def build_degradation(name: str, /, **settings: Any) -> Degradation:
    """Create an untrained network. Raises OptionError for an unknown name, option or value."""
    if name not in DEGRADATIONS:
        raise OptionError(f"no degradation {name!r}; choose from {', '.join(DEGRADATIONS)}")
    known = inspect.signature(DEGRADATIONS[name]).parameters
    if unknown := [option for option in settings if option not in known]:
        raise OptionError(f"the degradation {name} has no option {unknown[0]}; choose from {', '.join(known)}")
    return DEGRADATIONS[name](**settings)
