"""A pretrained backbone that is fine-tuned on samples, and then adapted to unlabelled photographs.

It is the stem and the first two stages of ResNet-18, with a linear head on the whole feature map. Only the stem's
convolution is frozen. Images are RGB, with 32 x 32 pixels.
"""

import copy
from collections.abc import Iterable
from typing import Any

import numpy as np
import timm
import torch
from learners import Training
from task import Data, taken
from torch import nn
from torch.nn import functional

from digits import Floats, Images, Labels

NAME = "resnet18.a1_in1k"
FEATURES = 128 * 4 * 4
BATCH = 32
STEPS = 120
SELF_TRAINING_STEPS = 30
RATE = 0.002
CONFIDENT = 0.7  # the share of each predicted class that self-training keeps


class Classifier:
    """Fine-tunes with ordinary augmentation, and then applies AdaBN and one round of self-training.

    AdaBN (Li et al. 2016) replaces the statistics of batch normalisation by those of the photographs. With invert,
    the augmentation also inverts half of the images.
    """

    def __init__(self, made: Data, real: Data, how: Training, *, photographs: Images, invert: bool) -> None:
        self._invert = invert
        torch.manual_seed(how.seed)
        body: Any = timm.create_model(NAME, pretrained=True)
        head = nn.Linear(FEATURES, int(made[1].max()) + 1)
        nn.init.zeros_(head.weight)
        stages = (body.conv1, body.bn1, body.act1, body.maxpool, body.layer1, body.layer2)
        network: Any = nn.Sequential(*stages, nn.BatchNorm2d(128), nn.Flatten(), head)
        body.conv1.requires_grad_(requires_grad=False)
        self._network = network.to(memory_format=torch.channels_last)

        self._train(how.batches(made, real, BATCH, STEPS), RATE)
        self.unadapted = copy.deepcopy(self)
        """The classifier before it saw a photograph."""

        probabilities = self._adapt_statistics(photographs)
        pseudo_labelled = taken((photographs, probabilities.argmax(axis=1)), _most_confident(probabilities))
        adaptation = Training(how.seed, share=0, effort=1, weights=None)
        self._train(adaptation.batches(pseudo_labelled, taken(real, slice(0)), BATCH, SELF_TRAINING_STEPS), RATE / 4)
        self._adapt_statistics(photographs)

    def __call__(self, images: Any) -> tuple[Floats, Floats]:
        """The logits, which serve as embeddings, and the probabilities."""
        self._network.eval()
        with torch.no_grad():
            logits = torch.cat([self._logits(part) for part in _pixels(images).split(128)])
        return logits.numpy(), logits.softmax(dim=1).numpy()

    def _logits(self, pixels: Any) -> Any:
        standardised = (pixels - 0.45) / 0.225  # ImageNet's mean and deviation
        return self._network(standardised.contiguous(memory_format=torch.channels_last))

    def _train(self, batches: Iterable[tuple[Any, Labels, Floats, float]], peak_rate: float) -> None:
        self._network.train()
        optimiser = torch.optim.AdamW(self._network.parameters(), weight_decay=0.05, fused=True)
        for step, (images, labels, _, rate) in enumerate(batches, 1):
            optimiser.param_groups[0]["lr"] = peak_rate * min(rate, step / 10)
            optimiser.zero_grad()
            logits = self._logits(_augmented(_pixels(images), invert=self._invert))
            loss: Any = functional.cross_entropy(logits, torch.tensor(labels), label_smoothing=0.1)
            loss.backward()
            optimiser.step()

    def _adapt_statistics(self, photographs: Images) -> Any:
        """Applies AdaBN in a single batch, and returns the probabilities of that batch."""
        layers = [layer for layer in self._network.modules() if isinstance(layer, nn.BatchNorm2d)]
        for layer in layers:
            layer.momentum = 1
        self._network.train()
        with torch.no_grad():
            return self._logits(_pixels(photographs)).softmax(dim=1).numpy()


def _pixels(images: Images) -> Any:
    """A tensor with the axes (image, channel, y, x), from 0 to 1."""
    return torch.tensor(images).permute(0, 3, 1, 2) / 255


def _augmented(pixels: Any, *, invert: bool) -> Any:
    """Ordinary augmentation: a small rotation, zoom and shift, and jitter of brightness, contrast and saturation."""

    def around(centre: float, distance: float) -> Any:
        return centre + distance * (2 * torch.rand(len(pixels)) - 1)

    angle = around(0, np.radians(10))
    zoom = around(1, 0.1)
    cosine = zoom * angle.cos()
    sine = zoom * angle.sin()
    matrices = torch.stack([cosine, -sine, around(0, 0.125), sine, cosine, around(0, 0.125)], dim=1).view(-1, 2, 3)
    grid = functional.affine_grid(matrices, list(pixels.shape), align_corners=False)
    pixels = functional.grid_sample(pixels, grid, padding_mode="border", align_corners=False)

    if invert:
        pixels = torch.where(torch.rand(len(pixels), 1, 1, 1) < 0.5, 1 - pixels, pixels)
    brightness, contrast, saturation = (around(1, 0.4).view(-1, 1, 1, 1) for _ in range(3))
    pixels = torch.lerp(pixels.mean(dim=1, keepdim=True), pixels, saturation)
    pixels = torch.lerp(pixels.mean(dim=(1, 2, 3), keepdim=True), pixels, contrast)
    return (pixels * brightness).clamp(0, 1)


def _most_confident(probabilities: Floats) -> Labels:
    """The rows with the highest probabilities in each predicted class."""
    order = np.argsort(-probabilities.max(axis=1))
    predicted = probabilities.argmax(axis=1)[order]
    groups = [order[predicted == label] for label in np.unique(predicted)]
    return np.concatenate([rows[: round(CONFIDENT * len(rows))] for rows in groups])
