"""Random features of the gradients and colours of small images. A training script imports only numpy for them."""

from typing import Any

import numpy as np
from numpy.typing import NDArray

Array = NDArray[Any]

DIRECTIONS = 8
PLAIN_FEATURES = 6 * 6 * DIRECTIONS + 4 * 4 * 3
RANDOM_FEATURES = 768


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


def random_projection(seed: int) -> Array:
    return np.random.default_rng(seed).standard_normal((PLAIN_FEATURES, RANDOM_FEATURES), np.float32) / 6


def expanded(inputs: Array, projection: Array) -> Array:
    """Plain features, followed by random ones."""
    return np.column_stack([inputs / 2, np.maximum(inputs @ projection, 0) / 3])
