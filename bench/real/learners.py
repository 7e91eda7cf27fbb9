"""The classifiers. Each trains from scratch on hone.mixed_batches, and returns embeddings and probabilities.

A learner takes the generated samples (made) and the labelled real ones (real), each as a pair of inputs and labels.
"""

from collections.abc import Callable, Iterator
from dataclasses import dataclass, replace
from typing import Any

import numpy as np
from task import Data

import hone
from digits import Floats, Labels

Predict = Callable[[Floats], tuple[Floats, Floats]]


@dataclass(frozen=True)
class Training:
    """The settings of one training."""

    seed: int
    share: float
    """The share of real samples in a batch."""
    effort: float
    """A factor on the number of steps."""
    weights: Floats | None
    """The weight of each sample in the loss, the generated ones first. None weights them equally."""

    def batches(self, made: Data, real: Data, size: int, steps: int) -> Iterator[tuple[Floats, Labels, Floats, float]]:
        """Each step's inputs, labels, weights, and learning rate factor, which decays linearly in the second half."""
        inputs, labels = (np.concatenate(parts) for parts in zip(made, real))
        weights = np.ones(len(labels), np.float32) if self.weights is None else self.weights.astype(np.float32)
        steps = round(steps * self.effort)
        batches = hone.mixed_batches(made[1], real[1], size, steps, real_share=self.share, seed=self.seed)
        rows = np.array(list(batches))
        return ((inputs[at], labels[at], weights[at], min(1, 2 - 2 * step / steps)) for step, at in enumerate(rows))


Learner = Callable[[Data, Data, Training], Predict]


def perceptron(made: Data, real: Data, how: Training) -> Predict:
    """196-128-10, by Adam. Unlike scikit-learn's, it has a learning rate schedule, and takes half of the time."""
    random = np.random.default_rng(how.seed)
    shapes = ((196, 128), (1, 128), (128, 10), (1, 10))
    # Glorot's uniform initialisation.
    layers = [(random.uniform(-1, 1, shape) * (6 / sum(shape)) ** 0.5).astype(np.float32) for shape in shapes]
    first, first_bias, second, second_bias = layers
    moments = [np.full((2, *shape), 1e-20, np.float32) for shape in shapes]

    def predict(inputs: Floats) -> tuple[Floats, Floats]:
        hidden = np.maximum(inputs @ first + first_bias, 0)
        return hidden, _softmax(hidden @ second + second_bias)

    for step, (inputs, labels, weights, rate) in enumerate(how.batches(made, real, 100, 600), 1):
        # Backpropagation. The gradient of the cross-entropy by the logits is the probabilities minus the one-hot label.
        hidden, errors = predict(inputs)
        errors[np.arange(len(labels)), labels] -= 1
        errors *= weights[:, None] / len(labels)
        back = errors @ second.T * (hidden > 0)
        gradients = inputs.T @ back, back.sum(axis=0), hidden.T @ errors, errors.sum(axis=0)

        # Adam's update, with weight decay and bias correction. mean and square are the gradient's moving moments.
        for layer, (mean, square), data_gradient in zip(layers, moments, gradients):
            gradient = data_gradient + 1e-4 * layer + 1e-14  # the last term keeps subnormal numbers out
            mean += 0.1 * (gradient - mean)  # noqa: PLW2901
            square += 0.001 * (gradient**2 - square)  # noqa: PLW2901
            layer -= 0.003 * rate * (1 - 0.999**step) ** 0.5 / (1 - 0.9**step) * mean / (np.sqrt(square) + 1e-8)  # noqa: PLW2901
    return predict


def quick_perceptron(made: Data, real: Data, how: Training) -> Predict:
    """Trains for a few steps, to check that a benchmark runs."""
    return perceptron(made, real, replace(how, effort=0.05))


def cnn(made: Data, real: Data, how: Training) -> Predict:
    """Two convolutions with max pooling and a linear layer, on the same 14 x 14 pixels."""
    import torch
    from torch import nn

    torch.manual_seed(how.seed)
    layers = (nn.Conv2d(1, 16, 3), nn.MaxPool2d(2), nn.ReLU(), nn.Conv2d(16, 32, 3), nn.MaxPool2d(2), nn.ReLU())
    body: Any = nn.Sequential(nn.Unflatten(1, (1, 14, 14)), *layers, nn.Flatten())
    body = body.to(memory_format=torch.channels_last)
    head = nn.Linear(128, 10)

    optimiser = torch.optim.AdamW([*body.parameters(), *head.parameters()], fused=True)
    for inputs, labels, weights, rate in how.batches(made, real, 64, 400):
        optimiser.param_groups[0]["lr"] = 0.01 * rate
        optimiser.zero_grad()
        losses = nn.functional.cross_entropy(head(body(torch.tensor(inputs))), torch.tensor(labels), reduction="none")
        loss: Any = (losses * torch.tensor(weights)).mean()
        loss.backward()
        optimiser.step()

    def predict(inputs: Floats) -> tuple[Floats, Floats]:
        with torch.no_grad():
            embeddings = torch.cat([body(part) for part in torch.split(torch.tensor(inputs), 256)])
            return embeddings.numpy(), head(embeddings).softmax(dim=1).numpy()

    return predict


def sign_cnn(made: Data, real: Data, how: Training) -> Predict:
    """Three strided convolutions and two linear layers, on 32 x 32 colour pixels that shift by up to two."""
    import torch
    from torch import nn

    torch.manual_seed(how.seed)
    layers: list[Any] = []
    for before, after, kernel in ((3, 16, 4), (16, 32, 3), (32, 48, 3)):
        layers += [nn.Conv2d(before, after, kernel, 2, 1, bias=False), nn.BatchNorm2d(after), nn.ReLU(inplace=True)]
    body = nn.Sequential(*layers, nn.Flatten(), nn.Linear(768, 96), nn.BatchNorm1d(96), nn.ReLU())
    head = nn.Linear(96, 43)

    def embed(inputs: Floats) -> Any:
        return body(torch.from_numpy(_standardised(inputs)).permute(0, 3, 1, 2))

    rng = np.random.default_rng(how.seed)
    optimiser = torch.optim.AdamW([*body.parameters(), *head.parameters()], weight_decay=0.05, fused=True)
    full_steps = 300
    steps = round(full_steps * how.effort)
    for step, (inputs, labels, _, _) in enumerate(how.batches(made, real, 64, full_steps)):
        # The learning rate rises linearly for 15 % of the steps, and then falls linearly to 0.
        optimiser.param_groups[0]["lr"] = 0.012 * min((step + 1) / 0.15, (steps - step) / 0.85) / steps
        optimiser.zero_grad()
        shifted = np.roll(inputs, tuple(rng.integers(-2, 3, 2)), axis=(1, 2))
        loss: Any = nn.functional.cross_entropy(head(embed(shifted)), torch.tensor(labels), label_smoothing=0.1)
        loss.backward()
        optimiser.step()
    body.eval()

    def predict(inputs: Floats) -> tuple[Floats, Floats]:
        with torch.no_grad():
            embeddings = torch.cat([embed(inputs[start : start + 256]) for start in range(0, len(inputs), 256)])
            return embeddings.numpy(), head(embeddings).softmax(dim=1).numpy()

    return predict


def logistic(made: Data, real: Data, how: Training) -> Predict:
    """Logistic regression on unit-length sentence embeddings, by SGD with momentum."""
    scale = 4  # multiplies the logits, which are small for unit-length inputs
    classes = 77
    coefficients, momentum = np.zeros((2, real[0].shape[1], classes), np.float32)
    for inputs, labels, weights, rate in how.batches(made, real, 256, 150):
        errors = _softmax(scale * (inputs @ coefficients))
        errors[np.arange(len(labels)), labels] -= 1
        momentum *= 0.9
        momentum += inputs.T @ (errors * weights[:, None]) * (scale / len(labels)) + 1e-4 * coefficients
        coefficients -= 2 * rate * momentum
    return lambda inputs: (inputs, _softmax(scale * (inputs @ coefficients)))


def _standardised(images: Floats) -> Floats:
    """Scales each image to mean 0 and a deviation of about 1. The 0.01 keeps a flat image from dividing by zero."""
    pixels: Floats = images.astype(np.float32) / 255
    pixels -= pixels.mean(axis=(1, 2, 3), keepdims=True)
    pixels /= pixels.std(axis=(1, 2, 3), ddof=1, keepdims=True) + 0.01
    return pixels


def _softmax(logits: Floats) -> Floats:
    odds: Floats = np.exp(np.maximum(logits - logits.max(axis=1, keepdims=True), -40))
    odds /= odds.sum(axis=1, keepdims=True)
    return odds
