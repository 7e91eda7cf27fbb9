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
HELD_BACK = 0.3
"""The fraction of samples held out for choosing the penalty and for calibration."""


@dataclass(frozen=True)
class Classifier:
    """Predicts a probability per level for each image."""

    mean: Array
    spread: Array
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
    seen, width = (seen - mean) / spread, seen.shape[1]
    counts = np.ones(len(levels)) if counts is None else counts
    sample_weights = counts / counts.sum()

    def loss(theta: Array) -> tuple[float, Array]:
        weights = theta[: width * count].reshape(width, count)
        bias = theta[width * count :]
        logs = log_softmax(seen @ weights + bias, axis=1)
        delta = np.exp(logs)
        delta[np.arange(len(levels)), levels] -= 1
        delta *= sample_weights[:, None]
        value = -(sample_weights * logs[np.arange(len(levels)), levels]).sum() + penalty / 2 * (weights**2).sum()
        return value, np.concatenate([(seen.T @ delta + penalty * weights).ravel(), delta.sum(axis=0)])

    solution = minimize(loss, np.zeros(width * count + count), jac=True, method="L-BFGS-B", options={"maxiter": 200}).x
    return Classifier(mean, spread, solution[: width * count].reshape(width, count), solution[width * count :])


def train(seen: Array, levels: Levels, count: int, random: np.random.Generator) -> tuple[Classifier, float]:
    """The regression with the lowest held-out loss, calibrated on the held-out samples, and its accuracy on them."""
    order = random.permutation(len(levels))
    held_out, rest = np.split(order, [int(len(order) * HELD_BACK)])
    candidates = [fit(seen[rest], levels[rest], count, penalty) for penalty in PENALTIES]
    calibrated = [_calibrate(model, seen[held_out], levels[held_out]) for model in candidates]
    best = min(calibrated, key=lambda model: _loss(model, seen[held_out], levels[held_out]))
    return best, float((best.chances(seen[held_out]).argmax(axis=1) == levels[held_out]).mean())


def _loss(model: Classifier, features: Array, levels: Levels) -> float:
    return -float(np.log(model.chances(features)[np.arange(len(levels)), levels] + 1e-12).mean())


def _calibrate(model: Classifier, features: Array, levels: Levels) -> Classifier:
    """The classifier with a temperature and a bias per level fitted to held-out samples."""
    scores = model._logits(features)
    rows = np.arange(len(levels))

    def loss(theta: Array) -> tuple[float, Array]:
        logs = log_softmax(scores * np.exp(theta[0]) + theta[1:], axis=1)
        delta = np.exp(logs)
        delta[rows, levels] -= 1
        delta /= len(rows)
        # A small L2 penalty: the bias of a level without held-out samples would be unconstrained.
        value = -logs[rows, levels].mean() + 1e-3 * (theta**2).sum()
        return value, np.concatenate([[(delta * scores).sum() * np.exp(theta[0])], delta.sum(axis=0)]) + 2e-3 * theta

    best = minimize(loss, np.zeros(scores.shape[1] + 1), jac=True, method="L-BFGS-B").x
    scale = np.exp(best[0])
    return Classifier(model.mean, model.spread, model.weights * scale, model.bias * scale + best[1:])
