"""The model of the benchmark photographs.py: a ridge regression on random features of gradients and colours."""

import numpy as np
from photographs_features import PLAIN_FEATURES, RANDOM_FEATURES, Array, expanded, random_projection
from scipy import linalg, special

PENALTY = 1e-3
REAL_WEIGHT = 0.25  # of all labelled photographs together, relative to all samples


class Ridge:
    """A classifier whose training set grows. Its inputs are plain features."""

    def __init__(self, classes: int, seed: int) -> None:
        size = PLAIN_FEATURES + RANDOM_FEATURES
        self._projection = random_projection(seed)
        self._one_hot = np.eye(classes, dtype=np.float32)
        self.weights: Array = np.zeros((size, classes), np.float32)
        # These are indexed by is_real. The products are those of the features with the features and the classes.
        self._products = np.zeros((2, size, size + classes), np.float32)
        self._counts = [0, 0]

    def add(self, inputs: Array, labels: Array, *, is_real: bool) -> None:
        """Adds samples, or labelled photographs, to the training set."""
        features = expanded(inputs, self._projection)
        self._products[int(is_real)] += features.T @ np.column_stack([features, self._one_hot[labels]])
        self._counts[int(is_real)] += len(labels)

    def fit(self) -> None:
        """Trains on the whole training set."""
        made, real = (products / max(1, count) for products, count in zip(self._products, self._counts))
        moments = made + REAL_WEIGHT * real
        size = len(moments)
        covariance = moments[:, :size] + PENALTY * np.eye(size, dtype=np.float32)
        self.weights = linalg.cho_solve(linalg.cho_factor(covariance), moments[:, size:])

    def probabilities(self, inputs: Array) -> Array:
        """A row for each input, and a column for each class."""
        return np.asarray(special.softmax(10 * expanded(inputs, self._projection) @ self.weights, axis=1))
