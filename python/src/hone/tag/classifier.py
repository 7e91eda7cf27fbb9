"""The tagger of one factor on one view: logistic regression with calibrated probabilities."""

from __future__ import annotations

from dataclasses import dataclass

import numpy as np
import numpy.typing as npt
from scipy.optimize import minimize
from scipy.special import log_softmax

from .views import Array

__all__ = ["Classifier", "Levels", "fit", "train"]

# A view is a feature extractor (see views.py). In this module, ``seen`` is its features, with a row per image, and
# ``count`` the number of levels.
Levels = npt.NDArray[np.int64]
"""The level index of each image."""

PENALTIES = (0.05, 0.5, 5.0)
"""Candidate L2 penalties: weights of half the sum of squared coefficients, relative to the mean loss.
The best is kept.
"""
HELD_OUT = 0.3
"""The fraction of samples held out for choosing the penalty and for calibration."""


@dataclass(frozen=True)
class Classifier:
    """Predicts a probability per level for each image."""

    mean: Array
    spread: Array
    """The mean and the standard deviation of each feature, by which features are standardised."""
    weights: Array
    """One row per feature of the view, one column per level."""
    bias: Array

    def chances(self, seen: Array) -> Array:
        """Probabilities, with one row per image and one column per level; each row sums to 1."""
        chances: Array = np.exp(log_softmax(self._logits(seen), axis=1))
        return chances

    def _logits(self, features: Array) -> Array:
        return ((features - self.mean) / self.spread) @ self.weights + self.bias


def fit(seen: Array, levels: Levels, count: int, penalty: float, counts: Array | None = None) -> Classifier:
    """Fits a regularized logistic regression; ``counts`` are sample weights."""
    mean = seen.mean(axis=0)
    spread = seen.std(axis=0)
    spread = np.where(spread > 1e-9, spread, 1.0)
    seen = (seen - mean) / spread
    width = seen.shape[1]

    rows = np.arange(len(levels))
    counts = np.ones(len(levels)) if counts is None else counts
    sample_weights = counts / counts.sum()

    def unpack(theta: Array) -> tuple[Array, Array]:
        """Splits the optimiser's vector into the weights and the bias."""
        return theta[: width * count].reshape(width, count), theta[width * count :]

    def loss(theta: Array) -> tuple[float, Array]:
        """The penalised cross entropy, and its gradient."""
        weights, bias = unpack(theta)
        log_probabilities = log_softmax(seen @ weights + bias, axis=1)
        value = -(sample_weights * log_probabilities[rows, levels]).sum() + penalty / 2 * (weights**2).sum()

        logit_gradient = np.exp(log_probabilities)
        logit_gradient[rows, levels] -= 1
        logit_gradient *= sample_weights[:, None]
        weight_gradient = seen.T @ logit_gradient + penalty * weights
        return value, np.concatenate([weight_gradient.ravel(), logit_gradient.sum(axis=0)])

    solution = minimize(loss, np.zeros(width * count + count), jac=True, method="L-BFGS-B", options={"maxiter": 200}).x
    return Classifier(mean, spread, *unpack(solution))


def train(seen: Array, levels: Levels, count: int, random: np.random.Generator) -> tuple[Classifier, float]:
    """The regression with the lowest held-out loss, calibrated on the held-out samples, and its accuracy on them."""
    order = random.permutation(len(levels))
    held_out, rest = np.split(order, [int(len(order) * HELD_OUT)])
    candidates = [fit(seen[rest], levels[rest], count, penalty) for penalty in PENALTIES]

    features = seen[held_out]
    truth = levels[held_out]
    calibrated = [_calibrate(model, features, truth) for model in candidates]
    best = min(calibrated, key=lambda model: _loss(model, features, truth))
    return best, float((best.chances(features).argmax(axis=1) == truth).mean())


def _loss(model: Classifier, features: Array, levels: Levels) -> float:
    return -float(np.log(model.chances(features)[np.arange(len(levels)), levels] + 1e-12).mean())


def _calibrate(model: Classifier, features: Array, levels: Levels) -> Classifier:
    """The classifier with a temperature and a bias per level fitted to held-out samples."""
    scores = model._logits(features)
    rows = np.arange(len(levels))

    def loss(theta: Array) -> tuple[float, Array]:
        """The cross entropy and its gradient. ``theta`` has the logarithm of the scale, and then the biases."""
        log_probabilities = log_softmax(scores * np.exp(theta[0]) + theta[1:], axis=1)
        # A small L2 penalty: the bias of a level without held-out samples would be unconstrained.
        value = -log_probabilities[rows, levels].mean() + 1e-3 * (theta**2).sum()

        logit_gradient = np.exp(log_probabilities)
        logit_gradient[rows, levels] -= 1
        logit_gradient /= len(rows)
        scale_gradient = (logit_gradient * scores).sum() * np.exp(theta[0])
        return value, np.concatenate([[scale_gradient], logit_gradient.sum(axis=0)]) + 2e-3 * theta

    best = minimize(loss, np.zeros(scores.shape[1] + 1), jac=True, method="L-BFGS-B").x
    scale = np.exp(best[0])
    return Classifier(model.mean, model.spread, model.weights * scale, model.bias * scale + best[1:])
