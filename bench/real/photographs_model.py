"""The model of the benchmark photographs.py: a ridge regression on random features of gradients and colours."""

from __future__ import annotations

import numpy as np
from nightly_model import Array
from scipy import linalg, special

DIRECTIONS = 8
PLAIN_FEATURES = 6 * 6 * DIRECTIONS + 4 * 4 * 3
RANDOM_FEATURES = 768
PENALTY = 1e-3
REAL_WEIGHT = 0.25  # of all labelled photographs together, relative to all samples


def plain_features(images: Array) -> Array:
    """The gradient directions in 6 x 6 overlapping patches, and the colours of 4 x 4 patches."""
    pixels = images.astype(np.float32) / 255
    pixels -= pixels.mean(axis=(1, 2, 3), keepdims=True)
    pixels /= pixels.std(axis=(1, 2, 3), ddof=1, keepdims=True) + 0.01
    grey = pixels.mean(axis=3)

    vertical, horizontal = (gradient[:, 2:30, 2:30] for gradient in np.gradient(grey, axis=(1, 2)))
    threshold = 0.7 * np.hypot(horizontal, vertical)
    blocks = []
    for angle in np.arange(DIRECTIONS, dtype=np.float32) * 2 * np.pi / DIRECTIONS:
        response = np.maximum(horizontal * np.cos(angle) + vertical * np.sin(angle) - threshold, 0)
        blocks.append(response.reshape(-1, 7, 4, 7, 4).mean(axis=(2, 4)))

    # A patch consists of 2 x 2 blocks.
    grid = np.stack(blocks, axis=1)
    patches = (grid[..., 1:, 1:] + grid[..., 1:, :-1] + grid[..., :-1, 1:] + grid[..., :-1, :-1]) / 4
    energy = patches.sum(axis=1, keepdims=True)
    contrast = energy + energy.mean(axis=(2, 3), keepdims=True) / 2 + 1e-6
    directions = np.sqrt(patches / contrast) - 0.25

    colours = (pixels - grey[..., None]).reshape(-1, 4, 8, 4, 8, 3).mean(axis=(2, 4)) / 4
    return np.column_stack([directions.reshape(len(images), -1), colours.reshape(len(images), -1)])


class Ridge:
    """A classifier whose training set grows. Its inputs are plain features."""

    def __init__(self, classes: int, seed: int) -> None:
        rng = np.random.default_rng(seed)
        size = PLAIN_FEATURES + RANDOM_FEATURES
        self._projection = rng.standard_normal((PLAIN_FEATURES, RANDOM_FEATURES), np.float32) / 6
        self._one_hot = np.eye(classes, dtype=np.float32)
        self.weights: Array = np.zeros((size, classes), np.float32)
        # These are indexed by is_real. The products are those of the features with the features and the classes.
        self._products = np.zeros((2, size, size + classes), np.float32)
        self._counts = [0, 0]

    def _expanded(self, inputs: Array) -> Array:
        return np.column_stack([inputs / 2, np.maximum(inputs @ self._projection, 0) / 3])

    def add(self, inputs: Array, labels: Array, *, is_real: bool) -> None:
        """Adds samples, or labelled photographs, to the training set."""
        features = self._expanded(inputs)
        self._products[int(is_real)] += features.T @ np.column_stack([features, self._one_hot[labels]])
        self._counts[int(is_real)] += len(labels)

    def fit(self, real_share: float | None = None) -> None:
        """Trains on the whole training set. real_share is the weight that repeating the photographs would give them."""
        made, real = (products / max(1, count) for products, count in zip(self._products, self._counts))
        moments = made + REAL_WEIGHT * real
        if real_share and self._counts[True]:
            moments = (1 - real_share) * made + real_share * real
        size = len(moments)
        covariance = moments[:, :size] + PENALTY * np.eye(size, dtype=np.float32)
        self.weights = linalg.cho_solve(linalg.cho_factor(covariance), moments[:, size:])

    def probabilities(self, inputs: Array) -> Array:
        """A row for each input, and a column for each class."""
        return np.asarray(special.softmax(10 * self._expanded(inputs) @ self.weights, axis=1))
