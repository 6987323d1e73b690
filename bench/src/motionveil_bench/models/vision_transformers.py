"""Vision transformers for frames (Dosovitskiy et al., ICLR 2021) and for clips (Fan et al., ICCV 2021).

Parameters have the names and shapes of torchvision and of PyTorchVideo's model zoo, so that their published weights
load. For other sizes or numbers of frames than the published ones, position embeddings are interpolated.
"""

from collections.abc import Callable
from math import isqrt

import torch
from torch import Tensor, nn
from torch.nn import functional

from .network import chain

Grid = tuple[int, int, int]  # patches along time, height and width


def _resized(positions: Tensor, height: int, width: int) -> Tensor:
    """Interpolate the embeddings of a square grid, (1, side * side, D), for another one: (1, height * width, D)."""
    side = isqrt(positions.shape[1])
    if (height, width) == (side, side):
        return positions
    square = positions.transpose(1, 2).unflatten(2, (side, side))
    resized = functional.interpolate(square, (height, width), mode="bicubic", align_corners=False)
    return resized.flatten(2).transpose(1, 2)


class _Block(nn.Module):
    """Self-attention over tokens (N, L, D), followed by an MLP."""

    def __init__(self, channels: int, heads: int) -> None:
        super().__init__()
        self.ln_1 = nn.LayerNorm(channels, eps=1e-6)
        self.self_attention = nn.MultiheadAttention(channels, heads, batch_first=True)
        self.ln_2 = nn.LayerNorm(channels, eps=1e-6)
        # torchvision has no-op dropout layers at indices 2 and 4.
        self.mlp = nn.Sequential(
            nn.Linear(channels, 4 * channels), nn.GELU(), nn.Identity(), nn.Linear(4 * channels, channels)
        )

    def forward(self, tokens: Tensor) -> Tensor:
        normal = self.ln_1(tokens)
        tokens = tokens + self.self_attention(normal, normal, normal, need_weights=False)[0]
        return tokens + self.mlp(self.ln_2(tokens))


class _Encoder(nn.Module):
    """Blocks for tokens (N, 1 + h * w, D), the class token first. side: of the published square grid."""

    def __init__(self, side: int, channels: int, heads: int, depth: int) -> None:
        super().__init__()
        self.pos_embedding = nn.Parameter(torch.empty(1, 1 + side * side, channels).normal_(std=0.02))
        self.layers = chain(**{f"encoder_layer_{index}": _Block(channels, heads) for index in range(depth)})
        self.ln = nn.LayerNorm(channels, eps=1e-6)

    def forward(self, tokens: Tensor, height: int, width: int) -> Tensor:
        first, positions = self.pos_embedding[:, :1], self.pos_embedding[:, 1:]
        return self.ln(self.layers(tokens + torch.cat([first, _resized(positions, height, width)], 1)))


class VisionTransformer(nn.Module):
    """Frames (N, 3, H, W) of at least `patch` pixels to logits (N, num_classes); published for `size` pixels."""

    def __init__(
        self, num_classes: int, patch: int, *, size: int = 224, channels: int = 768, heads: int = 12, depth: int = 12
    ) -> None:
        super().__init__()
        self.conv_proj = nn.Conv2d(3, channels, patch, patch)
        self.class_token = nn.Parameter(torch.zeros(1, 1, channels))
        self.encoder = _Encoder(size // patch, channels, heads, depth)
        self.heads = chain(head=nn.Linear(channels, num_classes))

    def forward(self, frames: Tensor) -> Tensor:
        patches = self.conv_proj(frames)
        tokens = torch.cat([self.class_token.expand(len(frames), -1, -1), patches.flatten(2).transpose(1, 2)], 1)
        return self.heads(self.encoder(tokens, *patches.shape[2:])[:, 0])


_DEPTH = 16
_CHANNELS = 96  # width of the first block and of every head
_SCALES = (1, 3, 14)  # blocks at which the number of heads doubles, and height and width of the queries halve
_KEY_STRIDE = (
    8  # of the keys and values of the first block, in height and width; it halves where the queries' size does
)


class _PositionalEncoding(nn.Module):
    """Patches (N, T * H * W, D) to tokens (N, 1 + T * H * W, D): adds a class token and position embeddings."""

    def __init__(self, channels: int, grid: Grid) -> None:
        super().__init__()
        self.cls_token = nn.Parameter(torch.zeros(1, 1, channels))
        self.pos_embed_spatial = nn.Parameter(torch.zeros(1, grid[1] * grid[2], channels))
        self.pos_embed_temporal = nn.Parameter(torch.zeros(1, grid[0], channels))
        self.pos_embed_class = nn.Parameter(torch.zeros(1, 1, channels))

    def forward(self, patches: Tensor, grid: Grid) -> Tensor:
        space = _resized(self.pos_embed_spatial, *grid[1:])
        time: Tensor = self.pos_embed_temporal
        if grid[0] != time.shape[1]:
            time = functional.interpolate(time.transpose(1, 2), grid[0], mode="linear").transpose(1, 2)
        places = (time[:, :, None] + space[:, None]).flatten(1, 2)
        first = (self.cls_token + self.pos_embed_class).expand(len(patches), -1, -1)
        return torch.cat([first, patches + places], 1)


class _PooledAttention(nn.Module):
    """Attention with keys and values, and if there is a stride also queries, pooled by convolutions.

    forward: tokens (N, 1 + T * H * W, D) and their grid (T, H, W); returns those of the queries.
    """

    def __init__(self, channels: int, heads: int, query_stride: int, key_stride: int) -> None:
        super().__init__()

        def pool(stride: int) -> nn.Conv3d:
            return nn.Conv3d(each, each, 3, (1, stride, stride), 1, groups=each, bias=False)

        self.heads, each = heads, channels // heads
        self.q = nn.Linear(channels, channels)
        self.k = nn.Linear(channels, channels)
        self.v = nn.Linear(channels, channels)
        self.proj = nn.Linear(channels, channels)
        self.pool_q = pool(query_stride) if query_stride > 1 else None
        self.norm_q = nn.LayerNorm(each) if query_stride > 1 else None
        self.pool_k = pool(key_stride)
        self.norm_k = nn.LayerNorm(each)
        self.pool_v = pool(key_stride)
        self.norm_v = nn.LayerNorm(each)

    def forward(self, tokens: Tensor, grid: Grid) -> tuple[Tensor, Grid]:
        queries, keys, values = (
            layer(tokens).unflatten(2, (self.heads, -1)).transpose(1, 2) for layer in (self.q, self.k, self.v)
        )
        keys = self.norm_k(_over_grid(self.pool_k, keys, grid)[0])
        values = self.norm_v(_over_grid(self.pool_v, values, grid)[0])
        if self.pool_q is not None and self.norm_q is not None:
            queries, grid = _over_grid(self.pool_q, queries, grid)
            queries = self.norm_q(queries)
        attended = functional.scaled_dot_product_attention(queries, keys, values)
        return self.proj(attended.transpose(1, 2).flatten(2)), grid


class _MultiscaleBlock(nn.Module):
    """Attention, which may halve the grid, and an MLP, which may change the width."""

    def __init__(self, channels: int, width: int, heads: int, query_stride: int, key_stride: int) -> None:
        super().__init__()
        self.norm1 = nn.LayerNorm(channels, eps=1e-6)
        self.attn = _PooledAttention(channels, heads, query_stride, key_stride)
        self.norm2 = nn.LayerNorm(channels, eps=1e-6)
        self.mlp = chain(fc1=nn.Linear(channels, 4 * channels), gelu=nn.GELU(), fc2=nn.Linear(4 * channels, width))
        self.proj = nn.Linear(channels, width) if channels != width else None
        self.pool_skip = nn.MaxPool3d((1, 3, 3), (1, 2, 2), (0, 1, 1)) if query_stride > 1 else None

    def forward(self, tokens: Tensor, grid: Grid) -> tuple[Tensor, Grid]:
        attended, pooled = self.attn(self.norm1(tokens), grid)
        if self.pool_skip is not None:
            tokens = _over_grid(self.pool_skip, tokens[:, None], grid)[0][:, 0]
        tokens = tokens + attended
        normal = self.norm2(tokens)
        if self.proj is not None:
            tokens = self.proj(normal)
        return tokens + self.mlp(normal), pooled


class MultiscaleTransformer(nn.Module):
    """Clips (N, 3, T, H, W) to logits (N, num_classes); published for `num_frames` frames of `size` pixels."""

    def __init__(self, num_classes: int, *, num_frames: int, size: int) -> None:
        super().__init__()
        self.patch_embed = chain(patch_model=nn.Conv3d(3, _CHANNELS, (3, 7, 7), (2, 4, 4), (1, 3, 3)))
        self.cls_positional_encoding = _PositionalEncoding(_CHANNELS, (num_frames // 2, size // 4, size // 4))
        self.blocks = nn.ModuleList()
        for index in range(_DEPTH):
            # The layers of a block already bring its tokens to the width of the next.
            heads, following = (2 ** sum(scale <= at for scale in _SCALES) for at in (index, index + 1))
            stride = 2 if index in _SCALES else 1
            block = _MultiscaleBlock(_CHANNELS * heads, _CHANNELS * following, heads, stride, _KEY_STRIDE // heads)
            self.blocks.append(block)
        width = _CHANNELS * 2 ** len(_SCALES)
        self.norm_embed = nn.LayerNorm(width, eps=1e-6)
        self.head = chain(dropout=nn.Dropout(0.5), proj=nn.Linear(width, num_classes))
        for name, parameter in self.named_parameters():
            if name.startswith("cls_positional_encoding.") or (parameter.ndim == 2 and name.endswith(".weight")):
                nn.init.trunc_normal_(parameter, std=0.02)

    def forward(self, clips: Tensor) -> Tensor:
        patches = self.patch_embed(clips)
        grid = patches.shape[2:]
        tokens = self.cls_positional_encoding(patches.flatten(2).transpose(1, 2), grid)
        for block in self.blocks:
            tokens, grid = block(tokens, grid)
        return self.head(self.norm_embed(tokens)[:, 0])


def _over_grid(pool: Callable[[Tensor], Tensor], tokens: Tensor, grid: Grid) -> tuple[Tensor, Grid]:
    """Pool the tokens (N, heads, 1 + T * H * W, D) of each head, except the first. Returns them with the new grid."""
    first, rest = tokens[:, :, :1], tokens[:, :, 1:]
    pooled = pool(rest.flatten(0, 1).transpose(1, 2).unflatten(2, grid))
    left = pooled.flatten(2).transpose(1, 2).unflatten(0, tokens.shape[:2])
    time, height, width = pooled.shape[2:]
    return torch.cat([first, left], 2), (time, height, width)
