"""The model of the nightly benchmark: a softmax regression on gradient directions and colours."""

from typing import Any

import numpy as np
from numpy.typing import NDArray
from scipy import optimize

Array = NDArray[Any]

CENTRE = np.s_[:, 4:28, 4:28]
PATCHES = 36  # of 4 x 4 pixels
DIRECTIONS = 8
BIAS_INPUT = 0.5


def features(images: Any) -> Array:
    """The gradient directions of each patch, and the colours of 3 x 3 larger patches."""
    pixels = np.asarray(images, np.float32) + 4
    red_and_blue = np.log(pixels[CENTRE][..., ::2] / pixels[CENTRE][..., 1:2])
    colours = red_and_blue.reshape(-1, 3, 8, 3, 8, 2).mean(axis=(2, 4))
    colours -= colours.mean(axis=(1, 2), keepdims=True)
    return np.column_stack([_directions(pixels), colours.reshape(len(pixels), -1) / 2]).astype(np.float32)


def _directions(pixels: Array) -> Array:
    vertical, horizontal = (gradient[CENTRE] for gradient in np.gradient(np.sqrt(pixels.mean(axis=3)), axis=(1, 2)))
    direction = np.arctan2(vertical, horizontal).ravel() * np.float32(4 / np.pi) + DIRECTIONS
    length = np.hypot(horizontal, vertical).ravel()
    patch = np.arange(PATCHES * len(pixels)).reshape(-1, 6, 6).repeat(4, axis=1).repeat(4, axis=2).ravel()

    # Each gradient is divided between the two nearest directions.
    sums = np.zeros(len(pixels) * PATCHES * DIRECTIONS)
    for step, share in enumerate((1 - direction % 1, direction % 1)):
        bins = DIRECTIONS * patch + (direction.astype(int) + step) % DIRECTIONS
        sums += np.bincount(bins, length * share, len(sums))

    histograms = sums.reshape(-1, PATCHES, DIRECTIONS)
    energy = histograms.sum(axis=2, keepdims=True)
    contrast = energy + energy.mean(axis=1, keepdims=True) / 2 + 1e-6
    return np.asarray(np.sqrt(histograms / contrast).reshape(len(pixels), -1))


class Classifier:
    """A softmax regression with a ridge penalty. Each training continues from the last, with 12 steps of L-BFGS."""

    def __init__(self, inputs: int, classes: int) -> None:
        self._matrix: Array = np.zeros((classes, inputs + 1), np.float32)

    def fit(self, inputs: Array, labels: Array, weights: Array) -> None:
        """Trains on weighted samples."""
        x = np.column_stack([inputs, np.full(len(inputs), BIAS_INPUT, np.float32)])
        rows = np.arange(len(x))
        ridge = 0.1 / len(x)
        weights = (weights / weights.sum()).astype(np.float32)
        preconditioner = (0.01 * (x * x).mean(axis=0) + ridge) ** -0.5

        def matrix_of(parameters: Array) -> Any:
            return parameters.reshape(self._matrix.shape).astype(np.float32) * preconditioner

        def loss_and_gradient(parameters: Array) -> tuple[float, Array]:
            matrix = matrix_of(parameters)
            logits = matrix @ x.T
            odds = np.exp(logits - logits.max(axis=0))
            chances = odds / odds.sum(axis=0)
            loss = ridge / 2 * (matrix * matrix).sum() - weights @ np.log(chances[labels, rows] + 1e-30)

            chances[labels, rows] -= 1
            gradient = ((chances * weights) @ x + ridge * matrix) * preconditioner
            return float(loss), gradient.ravel().astype(float)

        start = (self._matrix / preconditioner).ravel().astype(float)
        limits = {"maxiter": 12, "maxcor": 4}
        fitted = optimize.minimize(loss_and_gradient, start, jac=True, method="L-BFGS-B", options=limits)
        self._matrix = matrix_of(fitted.x)

    def predict(self, inputs: Array) -> Array:
        """The most likely class of each row."""
        return np.asarray((inputs @ self._matrix[:, :-1].T + BIAS_INPUT * self._matrix[:, -1]).argmax(axis=1))
