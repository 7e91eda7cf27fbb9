"""The surrogate: a perceptron with two hidden layers, in numpy, because a framework's overhead would dominate."""

import math
from itertools import pairwise
from typing import Any

import numpy as np
from numpy.typing import NDArray

Array = NDArray[Any]

WIDTH = 48
BATCH = 100
EPOCHS = 30
LEARNING_RATE = 0.008


class Model:
    """Maps points of the unit cube to standardised outputs."""

    def __init__(self, inputs: int, outputs: int, seed: int) -> None:
        self.rng = np.random.default_rng(seed)
        self.shapes = [(rows + 1, columns) for rows, columns in pairwise([inputs, WIDTH, WIDTH, outputs])]
        initial = [self.rng.normal(0, rows**-0.5, rows * columns) for rows, columns in self.shapes]
        self.parameters = np.concatenate(initial, dtype=np.float32)
        self.layers = self._split(self.parameters)

    def __call__(self, points: Array) -> Array:
        return self._forward(_centred(points))[-1]

    def errors(self, points: Array, outputs: Array) -> Array:
        """The root mean square of each point's errors."""
        return np.asarray(np.sqrt(np.mean((self(points) - outputs) ** 2, axis=1)))

    def train(self, points: Array, outputs: Array) -> None:
        """Continues to minimise the squared error, with Adam and a learning rate that warms up and falls to zero."""
        inputs = _centred(points)
        outputs = outputs.astype(np.float32)
        order = np.concatenate([self.rng.permutation(len(inputs)) for _ in range(EPOCHS)])
        steps = len(order) // BATCH

        gradient = np.zeros_like(self.parameters)
        layer_gradients = self._split(gradient)
        momentum = np.zeros_like(gradient)
        variance = np.zeros_like(gradient)
        for step in range(1, steps + 1):
            batch = order[(step - 1) * BATCH : step * BATCH]
            self._backward(inputs.take(batch, axis=0), outputs.take(batch, axis=0), layer_gradients)
            momentum += 0.1 * (gradient - momentum)
            variance += 0.01 * (gradient * gradient - variance)
            rate = LEARNING_RATE * min(step / 20, 1 - step / steps) * math.sqrt(1 - 0.99**step)
            self.parameters -= rate * momentum / (np.sqrt(variance) + 1e-8)

    def _split(self, vector: Array) -> list[Array]:
        """A view of the vector for each layer: the weights, with the biases as the last row."""
        ends = np.cumsum([rows * columns for rows, columns in self.shapes])
        return [part.reshape(shape) for part, shape in zip(np.split(vector, ends), self.shapes)]

    def _forward(self, inputs: Array) -> list[Array]:
        activations = [inputs]
        for layer in self.layers:
            sums = activations[-1] @ layer[:-1] + layer[-1]
            activations.append(sums if layer is self.layers[-1] else np.tanh(sums))
        return activations

    def _backward(self, inputs: Array, outputs: Array, gradients: list[Array]) -> None:
        activations = self._forward(inputs)
        delta = activations[-1] - outputs
        for depth in reversed(range(len(self.layers))):
            below = activations[depth]
            gradients[depth][:-1] = below.T @ delta
            gradients[depth][-1] = delta.sum(axis=0)
            if depth:
                delta = (delta @ self.layers[depth][:-1].T) * (1 - below * below)


def _centred(points: Array) -> Array:
    return ((points - 0.5) * math.sqrt(12)).astype(np.float32)
