"""Weights of training samples, with a stopping rule. Needs numpy; :mod:`hone.scores` has the public function."""

from __future__ import annotations

import logging
from collections.abc import Callable, Iterator

import numpy as np

from .arrays import Floats, Indices, by_class, percentiles
from .examples import Examples, guess_classes
from .matching import Kernel

__all__ = ["weigh"]

log = logging.getLogger("hone")

BLOCK, PER_CLASS = 3000, 30  # samples that are weighted together: at least this many, in all and for each class
REAL = 3000  # the most real examples that a block uses
MATCHING = 8, 1.0  # the most steps, and the range of the log weights' change in one step
INFLUENCE = 12, 1.4
FEATURES = 512  # random Fourier features of the kernel regression
RIDGE = 1 / 2000  # for each sample
SHARPNESS = 8  # turns the regression's outputs into logits

Evaluate = Callable[[Floats, Indices, Indices], tuple[Floats, float]]
"""From weights and two sets of real examples: each sample's value for the first set, and the loss on the second."""


def weigh(made: Examples, real: Examples, count: int) -> Floats:
    """See :func:`hone.sample_weights`. ``count`` is the number of classes."""
    if real.rows < 2:
        raise ValueError("the stopping rule needs at least 2 real examples")
    labelled = real.labels >= 0
    guess_classes(made, real, count)
    random, weights = np.random.default_rng(0), np.ones(made.rows)
    for block in np.array_split(random.permutation(made.rows), max(1, made.rows // max(BLOCK, PER_CLASS * count))):
        rows = random.permutation(real.rows)
        rows = rows[np.argsort(~labelled[rows], kind="stable")[:REAL]]  # the labelled ones first
        own, other = (made.embeddings(block), made.labels[block]), (real.embeddings(rows), real.labels[rows])
        groups = [group for group in by_class(own[1], count) if len(group)]
        found = _fit(_matching(*own, *other, count), weights[block], groups, other[1], MATCHING)
        if (known := int(labelled[rows].sum())) >= 2:
            influence = _influence(*own, other[0][:known], other[1][:known], count)
            found = _fit(influence, found, groups, other[1][:known], INFLUENCE)
        weights[block] = found
    if np.allclose(weights, 1):
        log.warning("no weights bring the samples closer to held-out real examples, so all weights are 1")
    return weights


def _fit(
    evaluate: Evaluate, start: Floats, groups: list[Indices], labels: Indices, schedule: tuple[int, float]
) -> Floats:
    """Each half of the real examples fits weights; returns their mean at the step with the lowest held-out loss."""
    steps, rate = schedule

    def path(fitted: Indices, held_out: Indices) -> Iterator[tuple[float, Floats]]:
        weights = start
        for _ in range(steps + 1):
            values, loss = evaluate(weights, fitted, held_out)
            yield loss, weights
            weights = weights.copy()
            for rows in groups:
                weights[rows] *= np.exp(rate * (percentiles(values[rows]) - 0.5))
                weights[rows] /= weights[rows].mean()

    order = np.argsort(labels, kind="stable")  # so that both halves have each class
    halves = order[::2], order[1::2]
    (_, first), (_, second) = min(zip(path(*halves), path(*halves[::-1])), key=lambda step: step[0][0] + step[1][0])
    return (first + second) / 2


def _matching(made: Floats, labels: Indices, real: Floats, real_labels: Indices, count: int) -> Evaluate:
    """The loss is the squared maximum mean discrepancy within classes, and a sample's value its witness function."""
    classes = [
        (own, others, Kernel(made[own], real[others])(made[own]))
        for own, others in zip(by_class(labels, count), by_class(real_labels, count))
        if len(own) > 1 and len(others) > 1
    ]

    def evaluate(weights: Floats, fitted: Indices, held_out: Indices) -> tuple[Floats, float]:
        values, loss = np.zeros(len(made)), 0.0
        for own, others, kernel in classes:
            w = weights[own] / len(own)
            among = kernel[:, : len(own)] @ w
            to_fitted, to_held_out = (
                kernel[:, len(own) :][:, np.isin(others, half)].mean(axis=1) for half in (fitted, held_out)
            )
            values[own] = to_fitted - (among - w) / (1 - w)
            loss += len(others) * float(w @ (among - 2 * to_held_out))
        return values, loss

    return evaluate


def _influence(made: Floats, labels: Indices, real: Floats, real_labels: Indices, count: int) -> Evaluate:
    """The loss is the log loss of a weighted ridge regression, and a sample's value its influence on that loss."""
    random, centre = np.random.default_rng(0), made.mean(axis=0)
    bandwidth = max(float(np.sqrt(made.var(axis=0).sum())), 1e-30)
    frequencies = random.standard_normal((made.shape[1], FEATURES), np.float32) / bandwidth
    phases = 2 * np.pi * random.random(FEATURES, np.float32)
    x, real_x = (np.cos((side - centre) @ frequencies + phases) * (2 / FEATURES) ** 0.5 for side in (made, real))
    y, real_y = (np.equal.outer(side, np.arange(count)).astype(np.float32) for side in (labels, real_labels))

    def evaluate(weights: Floats, fitted: Indices, held_out: Indices) -> tuple[Floats, float]:
        root = np.sqrt(weights, dtype=np.float32)[:, None]
        scaled = x * root
        inverse = np.linalg.inv(scaled.T @ scaled + RIDGE * len(x) * np.eye(FEATURES, dtype=np.float32))
        coefficients = inverse @ (scaled.T @ (y * root))
        logits = SHARPNESS * real_x @ coefficients
        p = np.exp(logits - logits.max(axis=1, keepdims=True))
        p /= p.sum(axis=1, keepdims=True)
        step = inverse @ (real_x[fitted].T @ (real_y - p)[fitted])
        values = (x @ step * (y - x @ coefficients)).sum(axis=1)
        return values, float(-np.log(p[held_out, real_labels[held_out]] + 1e-9).sum())

    return evaluate
