"""The model: a small neural network in numpy that segments the item to be picked."""

from __future__ import annotations

from typing import Any

import numpy as np
from numpy.typing import NDArray

Array = NDArray[Any]

STEP = 2
"""The stride between classified pixels, in both directions."""
SIZE = 96
"""The side of an input image, in pixels."""

REACH = (1, 3, 7)
"""A pixel's features are the means of nine squares for each of these half widths."""


def look(image: Array) -> Array:
    """Returns a row of brightness-normalised features for every STEP-th pixel.

    They are the pixel's colour and, for each REACH, the mean colours of a 3 x 3 grid of squares centred on it.
    """
    light = np.sqrt(image.astype(np.float32) / 255)
    light = (light - light.mean()) / (light.std() + 0.02)  # the offset keeps a flat image finite
    height, width, _ = light.shape

    seen = [light[::STEP, ::STEP]]
    for reach in REACH:
        # A summed-area table gives the mean of every square from four entries.
        edge = 2 * reach + reach + 1  # padding: an outer square's offset, its half width, and one for the table
        sums = np.pad(light, ((edge, edge), (edge, edge), (0, 0)), mode="edge").cumsum(0).cumsum(1)
        side = 2 * reach + 1
        means = (sums[side:, side:] - sums[:-side, side:] - sums[side:, :-side] + sums[:-side, :-side]) / side**2

        # means[i] is the square centred on pixel i + reach + 1 of the padded image
        for down in (-2 * reach, 0, 2 * reach):
            for right in (-2 * reach, 0, 2 * reach):
                top = edge - reach - 1 + down
                left = edge - reach - 1 + right
                seen.append(means[top : top + height : STEP, left : left + width : STEP])
    rows: Array = np.concatenate(seen, axis=2).reshape(-1, 3 * len(seen))
    return rows


class Segmenter:
    """Two layers that map a pixel's features to the probability that it shows the item."""

    def __init__(self, inputs: int, hidden: int = 48, seed: int = 0) -> None:
        random = np.random.default_rng(seed)
        # The hidden layer's weights and biases, and then the output's.
        self.layers = [
            random.normal(0, np.sqrt(2 / inputs), (inputs, hidden)).astype(np.float32),
            np.zeros(hidden, np.float32),
            random.normal(0, np.sqrt(1 / hidden), hidden).astype(np.float32),
            np.zeros(1, np.float32),
        ]

    def chances(self, seen: Array) -> Array:
        """Returns the probability of each pixel, from the features that look returns."""
        first, bias, second, offset = self.layers
        chances: Array = 1 / (1 + np.exp(-(np.maximum(seen @ first + bias, 0) @ second + offset)))
        return chances

    def learn(self, seen: Array, item: Array, weight: Array, passes: int, seed: int = 0) -> None:
        """Minimises the weighted cross entropy with Adam.

        For each pixel, ``seen`` has its features, ``item`` whether it shows the item, and ``weight`` its weight.
        """
        random = np.random.default_rng(seed)
        means = [np.zeros_like(layer) for layer in self.layers]
        squares = [np.zeros_like(layer) for layer in self.layers]
        item = item.astype(np.float32)
        weight = weight.astype(np.float32)

        batch = 512
        step = 0
        steps = passes * (len(seen) // batch)
        for _ in range(passes):
            order = random.permutation(len(seen))
            for start in range(0, len(seen) - batch + 1, batch):
                step += 1
                rate = 0.004 * (1 - step / (steps + 1))  # the learning rate falls linearly towards 0
                rows = order[start : start + batch]
                x = seen[rows]

                # The forward pass, and then the gradient of each array in self.layers.
                hidden = np.maximum(x @ self.layers[0] + self.layers[1], 0)
                chance = 1 / (1 + np.exp(-(hidden @ self.layers[2] + self.layers[3])))
                slope = weight[rows] * (chance - item[rows]) / batch
                back = np.outer(slope, self.layers[2]) * (hidden > 0)
                slopes = [x.T @ back, back.sum(0), hidden.T @ slope, slope.sum(keepdims=True)]

                # Adam's update, with bias correction.
                for i, gradient in enumerate(slopes):
                    means[i] = 0.9 * means[i] + 0.1 * gradient
                    squares[i] = 0.99 * squares[i] + 0.01 * gradient**2
                    mean = means[i] / (1 - 0.9**step)
                    square = squares[i] / (1 - 0.99**step)
                    self.layers[i] -= rate * mean / (np.sqrt(square) + 1e-8)


def overlap(found: Array, item: Array) -> float:
    """Intersection over union."""
    either = np.logical_or(found, item).sum()
    return float(np.logical_and(found, item).sum() / either) if either else 1.0
