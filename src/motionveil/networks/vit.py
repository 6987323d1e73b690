"""Vision transformers as extractors of dense descriptors (Amir et al., 2021; DINO: Caron et al., ICCV 2021).

One implementation for every ViT with DINO's parameter names: ViT-S and ViT-B with any patch size, supervised or
self-supervised, and DINOv2, which adds LayerScale and optional register tokens.
"""

from collections import OrderedDict
from collections.abc import Mapping
from dataclasses import dataclass
from math import isqrt, sqrt
from typing import Literal, Self, get_args

import torch
from torch import Tensor, nn
from torch.nn import functional

from .._core.errors import OptionError, WeightsError

State = Mapping[str, Tensor]
Facet = Literal["key", "query", "value", "token"]
BINS = 17  # length of a binned descriptor relative to a plain one
HEAD_CHANNELS = 64  # channels per head of ViT-Ti, S, B and L; larger networks differ
_WIDEST = 1024


@dataclass(frozen=True)
class ViTShape:
    """The architecture of a state dict."""

    patch: int  # size in pixels
    channels: int
    depth: int  # number of blocks
    grid: int  # side of the square grid of position embeddings
    registers: int = 0  # number of register tokens
    scaled: bool = False  # whether blocks use LayerScale

    @classmethod
    def of(cls, state: State) -> Self:
        """Infer the architecture from a state dict. Raises WeightsError if it does not belong to a ViT."""
        try:
            channels, _, patch, _ = state["patch_embed.proj.weight"].shape
            grid = round(sqrt(state["pos_embed"].shape[1] - 1))
            depth = 1 + max(int(name.split(".")[1]) for name in state if name.startswith("blocks."))
            is_vit = {"cls_token", "patch_embed.proj.bias", "blocks.0.attn.qkv.bias"} <= state.keys()
        except KeyError, ValueError, IndexError:
            is_vit = False
        if not is_vit or channels % HEAD_CHANNELS or channels > _WIDEST:
            raise WeightsError("the checkpoint is not a vision transformer; give a DINO or ViT checkpoint")
        registers = state["register_tokens"].shape[1] if "register_tokens" in state else 0
        return cls(patch, channels, depth, grid, registers, "blocks.0.ls1.gamma" in state)


_HEADS = ("head", "fc_norm", "mask_token", "pooler")
_HUGGING_FACE = {  # replacements, applied in this order
    "embeddings.position_embeddings": "pos_embed",
    "embeddings.patch_embeddings.projection": "patch_embed.proj",
    "embeddings.": "",
    "encoder.layer.": "blocks.",
    "attention.output.dense": "attn.proj",
    "layernorm_before": "norm1",
    "layernorm_after": "norm2",
    "intermediate.dense": "mlp.fc1",
    "output.dense": "mlp.fc2",
    "layer_scale1.lambda1": "ls1.gamma",
    "layer_scale2.lambda1": "ls2.gamma",
    "layernorm.": "norm.",
}


def standard_names(state: State) -> dict[str, Tensor]:
    """Rename a state dict of facebook, timm or Hugging Face to DINO's names, without its heads."""
    if any(name.startswith(("vit.", "dinov2.")) for name in state):
        state = {name.split(".", 1)[1]: value for name, value in state.items() if name.startswith(("vit.", "dinov2."))}
    if "embeddings.cls_token" in state:
        state = _from_hugging_face(state)
    renamed = {name.replace("reg_token", "register_tokens"): value for name, value in state.items()}
    positions = renamed.get("pos_embed")
    if positions is not None and isqrt(positions.shape[1]) ** 2 == positions.shape[1]:
        # With registers, timm omits the position of the class token, which is 0.
        renamed["pos_embed"] = torch.cat([torch.zeros_like(positions[:, :1]), positions], 1)
    return {name: value for name, value in renamed.items() if not name.startswith(_HEADS)}


def _from_hugging_face(state: State) -> dict[str, Tensor]:
    """Rename to DINO's names, and merge query, key and value, which are separate layers there."""
    found: dict[str, Tensor] = {}
    for name, value in state.items():
        for old, new in _HUGGING_FACE.items():
            name = name.replace(old, new)
        found[name] = value
    for name in [name for name in found if ".attention.attention.query." in name]:
        names = [name.replace("query", part) for part in ("query", "key", "value")]
        if all(part in found for part in names):
            merged = torch.cat([found.pop(part) for part in names])
            found[name.replace("attention.attention.query", "attn.qkv")] = merged
    return found


class _Attention(nn.Module):
    def __init__(self, channels: int) -> None:
        super().__init__()
        self.qkv = nn.Linear(channels, 3 * channels)
        self.proj = nn.Linear(channels, channels)

    def forward(self, tokens: Tensor) -> Tensor:
        batch, count, channels = tokens.shape
        split = self.qkv(tokens).reshape(batch, count, 3, -1, HEAD_CHANNELS).permute(2, 0, 3, 1, 4)
        attended = functional.scaled_dot_product_attention(split[0], split[1], split[2])
        return self.proj(attended.transpose(1, 2).reshape(batch, count, channels))


class _Scale(nn.Module):
    """LayerScale of DINOv2."""

    def __init__(self, channels: int) -> None:
        super().__init__()
        self.gamma = nn.Parameter(torch.ones(channels))

    def forward(self, tokens: Tensor) -> Tensor:
        return tokens * self.gamma


class _TransformerBlock(nn.Module):
    def __init__(self, channels: int, *, scaled: bool) -> None:
        super().__init__()
        self.norm1 = nn.LayerNorm(channels, eps=1e-6)
        self.attn = _Attention(channels)
        self.norm2 = nn.LayerNorm(channels, eps=1e-6)
        layers = {"fc1": nn.Linear(channels, 4 * channels), "gelu": nn.GELU(), "fc2": nn.Linear(4 * channels, channels)}
        self.mlp = nn.Sequential(OrderedDict(layers))
        self.ls1, self.ls2 = (_Scale(channels) if scaled else nn.Identity() for _ in range(2))

    def forward(self, tokens: Tensor) -> Tensor:
        tokens = tokens + self.ls1(self.attn(self.norm1(tokens)))
        return tokens + self.ls2(self.mlp(self.norm2(tokens)))


class DescriptorTransformer(nn.Module):
    """The descriptors of one facet of one layer, for images of one size; later layers are not built.

    Channels are ordered as in the published extractor, heads fastest, so that descriptors are interchangeable.

    Args:
        state: Weights with DINO's names (see `standard_names`).
        size: (height, width) of the images.
        layer: 0-based.
        facet: 'key', 'query' or 'value' of that layer's attention, or 'token', the layer's output.
        stride: Stride of the patches, a divisor of their size; below it, patches overlap.
        bins: Concatenate a neighbourhood of 17 bins to each descriptor (Amir et al., Sec. 4).
        mean, std: Normalisation per channel, in [0, 1].

    Raises:
        WeightsError: If the weights do not match.
        OptionError: For settings that the network does not support.
    """

    def __init__(
        self,
        state: State,
        *,
        size: tuple[int, int],
        layer: int = 11,
        facet: Facet = "key",
        stride: int = 4,
        bins: bool = False,
        mean: tuple[float, float, float],
        std: tuple[float, float, float],
    ) -> None:
        super().__init__()
        shape = ViTShape.of(state)
        check_settings(shape, layer=layer, facet=facet, stride=stride)
        if min(size) < shape.patch:
            raise OptionError(f"images of {size[1]}x{size[0]} are smaller than one patch of {shape.patch} pixels")
        self.grid = ((size[0] - shape.patch) // stride + 1, (size[1] - shape.patch) // stride + 1)
        self.bins = bins
        channels, is_token = shape.channels, facet == "token"
        self.proj = nn.Conv2d(3, channels, shape.patch, stride)
        self.blocks = nn.ModuleList(
            _TransformerBlock(channels, scaled=shape.scaled) for _ in range(layer + 1 if is_token else layer)
        )
        self.norm = nn.Identity() if is_token else nn.LayerNorm(channels, eps=1e-6)
        self.facet = nn.Identity() if is_token else nn.Linear(channels, channels)
        # Position embeddings for this size, and tokens common to all images, are computed once.
        positions = _interpolate_positions(state["pos_embed"].float(), size, self.grid)
        common = [state["cls_token"].float() + positions[:, :1]]
        if shape.registers:
            common.append(state["register_tokens"].float())
        self.positions, self.prefix = nn.Parameter(positions[:, 1:]), nn.Parameter(torch.cat(common, 1))
        self.mean, self.std = (nn.Parameter(255 * torch.tensor(each).reshape(1, 3, 1, 1)) for each in (mean, std))
        weights: dict[str, Tensor] = dict(self.named_parameters(recurse=False))
        weights |= {
            name: value
            for name, value in state.items()
            if name.startswith("blocks.") and int(name.split(".")[1]) < len(self.blocks)
        }
        try:
            for part in ("weight", "bias"):
                weights[f"proj.{part}"] = state[f"patch_embed.proj.{part}"]
                if not is_token:
                    index = ("query", "key", "value").index(facet)
                    order = torch.arange(channels).reshape(-1, HEAD_CHANNELS).T.flatten()
                    weights[f"norm.{part}"] = state[f"blocks.{layer}.norm1.{part}"]
                    weights[f"facet.{part}"] = state[f"blocks.{layer}.attn.qkv.{part}"].chunk(3)[index][order]
            self.load_state_dict(weights)
        except (KeyError, RuntimeError) as error:
            known = "ViT-S or ViT-B, DINO or DINOv2"
            raise WeightsError(f"the weights are not those of a supported ViT ({known})") from error
        self.requires_grad_(False).eval()

    def describe(self, images: Tensor) -> Tensor:
        """Descriptors (N, h, w, D) of normalised images (N, 3, H, W), not scaled to unit length."""
        patches = self.proj(images).flatten(2).transpose(1, 2) + self.positions
        tokens = torch.cat([self.prefix.expand(patches.shape[0], -1, -1), patches], 1)
        for block in self.blocks:
            tokens = block(tokens)
        found: Tensor = self.facet(self.norm(tokens))
        found = found[:, self.prefix.shape[1] :].reshape(found.shape[0], *self.grid, -1)
        return _with_bins(found) if self.bins else found

    def forward(self, images: Tensor) -> Tensor:
        """Descriptors (N, h, w, D) of unit length for uint8 RGB images (N, H, W, 3)."""
        pixels = (images.to(self.mean.dtype).permute(0, 3, 1, 2) - self.mean) / self.std
        return functional.normalize(self.describe(pixels), dim=-1)


def check_settings(shape: ViTShape, *, layer: int, facet: str, stride: int) -> None:
    """Raise OptionError for a layer, facet or stride that this network does not have."""
    if not 0 <= layer < shape.depth:
        raise OptionError(f"this network has layers 0 to {shape.depth - 1}, not {layer}")
    if facet not in get_args(Facet):
        raise OptionError(f"unknown facet {facet!r}; choose from {', '.join(get_args(Facet))}")
    if stride < 1 or shape.patch % stride:
        divisors = [str(n) for n in range(1, shape.patch + 1) if shape.patch % n == 0]
        raise OptionError(f"a stride of {stride} does not divide the patch; choose from {', '.join(divisors)}")


def _interpolate_positions(embedding: Tensor, size: tuple[int, int], grid: tuple[int, int]) -> Tensor:
    """Position embeddings (1, 1 + h * w, D) interpolated to another grid: bicubic, with DINO's 0.1 in the scale."""
    side = round(sqrt(embedding.shape[1] - 1))
    if grid == (side, side) and size[0] == size[1]:
        return embedding
    square = embedding[:, 1:].reshape(1, side, side, -1).permute(0, 3, 1, 2)
    # The 0.1 prevents rounding the size down, and shifts the samples; required to match the published network.
    scale = tuple((length + 0.1) / side for length in grid)
    resized = functional.interpolate(
        square, scale_factor=scale, mode="bicubic", align_corners=False, recompute_scale_factor=False
    )
    return torch.cat([embedding[:, :1], resized.flatten(2).transpose(1, 2)], 1)


def _with_bins(descriptors: Tensor) -> Tensor:
    """Log-binned descriptors (N, h, w, 17 D) from (N, h, w, D).

    They consist of the cell itself, and of averages over 3^k by 3^k cells at the eight positions 3^k cells away, for k
    = 0 and 1; replicated beyond the border.
    """
    maps = descriptors.permute(0, 3, 1, 2)
    height, width = maps.shape[2:]
    found = []
    for reach in (1, 3):
        average = functional.avg_pool2d(maps, reach, 1, reach // 2, count_include_pad=False)
        padded = functional.pad(average, (reach,) * 4, mode="replicate")
        for y in range(0, 2 * reach + 1, reach):
            for x in range(0, 2 * reach + 1, reach):
                if reach == 1 or (y, x) != (reach, reach):
                    found.append(padded[:, :, y : y + height, x : x + width])
    return torch.cat(found, 1).permute(0, 2, 3, 1)
