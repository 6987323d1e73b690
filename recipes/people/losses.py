"""What the network learns from a batch of views."""

import torch
from torch import Tensor
from torch.nn import functional

from ..encoder.data import ATTRIBUTES, IGNORE, MEMBERS, PERSON
from .labels import ANYBODY, MOST
from .network import STEEPNESS, Outputs
from .views import Views

_ANCHORS, _SPREAD = 32, 0.9  # cells that are compared with all others, and the width of a heatmap's peak in cells


def allowed_parts() -> Tensor:
    """(256, 10), the parts that each label stands for."""
    members = [MEMBERS[label if 0 < label <= PERSON else PERSON] for label in range(256)]
    return torch.tensor([[1 + index in each for index in range(len(ATTRIBUTES))] for each in members]).float()


def scene_losses(outputs: Outputs, views: Views, allowed: Tensor) -> dict[str, Tensor]:
    """The terms for everybody in a view. allowed: see `allowed_parts`."""
    who, is_person = views.who[:, ::2, ::2], (views.who > 0) & (views.who != IGNORE)
    # Where somebody may have been overlooked, only background close to a known person counts.
    share = functional.avg_pool2d(is_person[:, None].float(), 2)
    is_near = functional.max_pool2d(share, 3, 1, 1) > 0
    weights = (who != IGNORE)[:, None] * (views.are_complete[:, None, None, None] | is_near).float()
    likelihood = (outputs.parts.softmax(1) * allowed[views.parts[:, ::2, ::2]].permute(0, 3, 1, 2)).sum(1)
    ups = functional.pad(views.ups, (1, 255 - MOST)).gather(1, who.flatten(1)).view_as(who)
    errors = (outputs.up - torch.stack([ups.real, -ups.imag], 1)).square().sum(1)
    return {
        "person": 6 * functional.binary_cross_entropy_with_logits(outputs.person, share, weights),
        "overlap": _dice_loss(outputs.person.sigmoid() * weights, share * weights),
        "parts": -2 * (likelihood + 1e-6).log().mean(),
        "up": (errors * (ups != 0)).mean(),
    }


def owners_loss(embeddings: Tensor, who: Tensor) -> Tensor:
    """Cells of one person get embeddings that are close to each other (Fathi et al., 2017, Eq. 1)."""
    owners, corner = who[:, 1::4, 1::4].flatten(1), who[:, 2::4, 2::4].flatten(1)
    is_known = ((owners > 0) & (owners < ANYBODY) & (owners == corner)).float()
    sizes = is_known.new_zeros(len(who), 256).scatter_add(1, owners, is_known).gather(1, owners)
    weights, points = is_known / (sizes + 16).sqrt(), embeddings.flatten(2).mT
    anchors = ((weights + 1e-9) / torch.empty_like(weights).exponential_()).topk(_ANCHORS).indices
    chosen = points.take_along_dim(anchors[..., None], 1)
    distances = chosen.square().sum(2)[..., None] + points.square().sum(2)[:, None] - 2 * chosen @ points.mT
    is_same = (owners.gather(1, anchors)[..., None] == owners[:, None]).float()
    weights = is_known.gather(1, anchors)[..., None] * weights[:, None]
    pairs = functional.binary_cross_entropy_with_logits(STEEPNESS * (1 - distances), is_same, weights)
    return pairs / (weights.mean() + 1e-9)


def person_losses(outputs: Outputs, views: Views) -> dict[str, Tensor]:
    """The terms for the person in the prompt."""
    own, weights = (each[:, None].float() for each in (views.who == views.own[:, None, None], views.who != IGNORE))
    states = views.states * (torch.view_as_real(views.joints).abs() < 1).all(2)
    steps = torch.arange(side := outputs.heatmaps.shape[2], device=own.device) + 0.5
    x, y = (
        (-((steps - side * (each[..., None] + 1) / 2) ** 2) / (2 * _SPREAD**2)).softmax(2)
        for each in (views.joints.real, views.joints.imag)
    )
    peaks = (x[:, :, None] * y[..., None]).flatten(2)
    places = -(peaks * outputs.heatmaps.flatten(2).log_softmax(2)).sum(2)
    # Small people have no labelled joints at all, which does not mean that none is visible.
    is_labelled = views.states.any(1) | (own.sum((1, 2, 3)) == 0)
    kinds = functional.cross_entropy(outputs.states.mT, states, reduction="none")
    return {
        "outline": 6 * functional.binary_cross_entropy_with_logits(outputs.outline, own, weights),
        "outline overlap": _dice_loss(outputs.outline.sigmoid() * weights, own),
        "joints": 1.5 * (places * (states > 0)).mean(),
        "states": (kinds * is_labelled[:, None]).mean(),
    }


def _dice_loss(found: Tensor, true: Tensor) -> Tensor:
    """By view, so that somebody small counts as much as somebody large."""
    return (1 - (2 * (found * true).sum((1, 2, 3)) + 8) / ((found + true).sum((1, 2, 3)) + 8)).mean()
