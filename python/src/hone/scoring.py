"""Influence and likeness of training samples. Needs numpy; :mod:`hone.scores` has the public functions."""

from __future__ import annotations

import logging
from typing import Any

import numpy as np

from .arrays import Floats, Indices, by_class, classes, percentiles, unit
from .examples import Examples
from .matching import read_targets, witness

__all__ = ["score"]

log = logging.getLogger("hone")

DAMPING = 0.1  # of the embeddings' second moments, relative to their mean eigenvalue
RIDGE = 0.3  # of the kernel regression
GAP, ENOUGH = 2, 100  # no domain gap: below GAP standard deviations, with at least ENOUGH real examples


def score(
    made: Examples, real: Examples, labels: Any, real_labels: Any, subsample: int, targets: Any, real_targets: Any
) -> Floats:
    """See :func:`hone.usefulness`."""
    if made.width != real.width:
        raise ValueError(
            f"embeddings have {made.width} columns and real_embeddings {real.width}: "
            "compute both with the same layer of the same model"
        )
    random = np.random.default_rng(0)
    names = _label(made, real, labels, real_labels)
    if targets is not None:
        (a, own), (b, others) = read_targets("targets", targets, made.rows), read_targets("real_targets", real_targets, real.rows)
        ranks = percentiles(witness(made.embeddings, np.arange(made.rows), np.arange(made.rows), real.embeddings(np.arange(real.rows))))
        if len(others):
            ranks[own] += percentiles(witness(a.__getitem__, own, np.arange(len(own)), b[others])) - 0.5
        return percentiles(ranks)
    labelled = np.flatnonzero(real.labels >= 0)
    influence = (
        _influence(made, real, labelled) if made.probabilities and real.probabilities and len(labelled) else None
    )
    weight = (len(labelled) / real.rows) ** 0.5
    _guess(made, real, len(names))
    scores, alone, gaps = np.full(made.rows, 0.5), [], []
    for name, own, others in zip(names, by_class(made.labels, len(names)), by_class(real.labels, len(names))):
        if len(own) and not len(others):
            alone.append(str(name))
        elif len(own):
            likeness, gap = _likeness(made, own, real, others, subsample=subsample, random=random)
            gaps += [gap] if len(others) > 1 else []
            ranks = percentiles(likeness)
            scores[own] = percentiles(ranks if influence is None else ranks + weight * percentiles(influence[own]))
    # Both tests, as one class with a gap must not drown among many without.
    if real.rows >= ENOUGH and gaps and sum(gaps) < GAP * len(gaps) ** 0.5 and max(gaps) < 3 * GAP:
        log.warning("the training samples are distributed like the real examples, so all score 0.5: a tilt would harm")
        return np.full(made.rows, 0.5)
    if alone:
        log.warning(
            "%d of %d classes have no real example, so all their samples score 0.5: %s",
            len(alone),
            len(names),
            ", ".join(alone[:10]) + (" ..." if len(alone) > 10 else ""),
        )
    return scores


def _label(made: Examples, real: Examples, labels: Any, real_labels: Any) -> list[Any]:
    """Numbers the classes of both sets, and returns their names."""
    if labels is None:
        if real_labels is not None:
            raise ValueError("real_labels need labels of the training samples, too")
        made.labels[:], real.labels[:], made.probabilities = 0, 0, None
        return ["all"]
    widths = {p.width for p in (made.probabilities, real.probabilities) if p}
    if len(widths) > 1:
        raise ValueError(f"probabilities and real_probabilities have different numbers of classes: {sorted(widths)}")
    columns = max(widths, default=0)
    known: dict[Any, int] = {c: c for c in range(columns)}
    made.labels = classes("labels", labels, made.rows, known)
    if made.labels.min() < 0:
        raise ValueError(f"labels[{made.labels.argmin()}] is missing: every training sample needs its class")
    if real_labels is not None:
        real.labels = classes("real_labels", real_labels, real.rows, known)
    if columns and len(known) > columns:
        raise ValueError(
            f"the label {list(known)[columns]!r} is not a column of the probabilities: use 0 to {columns - 1}"
        )
    if real.labels.max() >= 0 and not np.isin(real.labels, made.labels).any():
        raise ValueError("labels and real_labels have no class in common: use the same class names")
    return list(known)


def _guess(made: Examples, real: Examples, count: int) -> None:
    """Gives unlabelled real examples the model's prediction or, without one, the class with the nearest centroid."""
    missing = np.flatnonzero(real.labels < 0)
    if real.probabilities or not len(missing):
        for rows in real.chunks(missing):
            real.labels[rows] = real.predicted(rows).argmax(axis=1)
        return
    centroids = np.zeros((count, made.embeddings(missing[:0]).shape[1]), np.float32)
    for rows in made.chunks(np.arange(made.rows)):
        np.add.at(centroids, made.labels[rows], made.directions(rows))
    centroids = unit(centroids)
    for rows in real.chunks(missing, count):
        real.labels[rows] = (real.directions(rows) @ centroids.T).argmax(axis=1)


def _influence(made: Examples, real: Examples, labelled: Indices) -> Floats:
    """How much a step on each sample lowers the real loss, through the last layer: h' (C + damping)^-1 G r / |r|.

    C has the second moments of the samples' embeddings and G is the gradient of the real loss. Only the direction of
    the residual r counts: its size says how well the sample was memorized, not how useful more like it would be.
    """

    def extended(examples: Examples, rows: Indices) -> Floats:
        return np.pad(examples.embeddings(rows), ((0, 0), (0, 1)), constant_values=1)  # the bias

    everything = np.arange(made.rows)
    moments: Any = sum((h.T @ h).astype(np.float64) for h in (extended(made, r) for r in made.chunks(everything)))
    gradient: Any = sum(extended(real, rows).T @ real.residuals(rows) for rows in real.chunks(labelled))
    moments[np.diag_indices_from(moments)] += DAMPING * np.trace(moments) / len(moments)
    step = np.linalg.solve(moments / made.rows, gradient).astype(np.float32)
    influence = np.empty(made.rows)
    for rows in made.chunks(everything):
        r = made.residuals(rows)
        influence[rows] = (extended(made, rows) @ step * r).sum(axis=1) / np.maximum(np.abs(r).sum(axis=1), 1e-30)
    return influence


def _likeness(
    made: Examples, own: Indices, real: Examples, others: Indices, *, subsample: int, random: np.random.Generator
) -> tuple[Floats, float]:
    """How real each sample of a class looks to a kernel ridge regression of real (+1) against synthetic (-1).

    The regression is fitted to a subsample of each side. Samples in it get their leave-one-out prediction.
    Also returns the class's domain gap.
    """
    fitted = np.sort(random.permutation(len(own))[:subsample])
    x = np.concatenate([made.directions(own[fitted]), real.directions(np.sort(random.permutation(others)[:subsample]))])
    distances = np.maximum(1 - (x @ x.T).astype(np.float64), 0)
    bandwidth = max(float(distances.mean()), 1e-6)
    gram = np.exp(distances / -bandwidth)
    inverse = np.linalg.inv(gram + RIDGE * np.eye(len(x)))
    sides = np.where(np.arange(len(x)) < len(fitted), -1.0, 1.0)
    weights = inverse @ sides
    likeness = np.empty(len(own))
    likeness[fitted] = (sides - weights / np.diag(inverse))[: len(fitted)]
    for at in made.chunks(np.setdiff1d(np.arange(len(own)), fitted), len(x)):
        kernel = made.directions(own[at]) @ x.T
        kernel -= 1
        kernel /= bandwidth
        likeness[at] = np.exp(kernel, out=kernel) @ weights.astype(np.float32)
    return likeness.round(6), _gap(gram, sides)  # equal samples tie, whatever the rounding errors


def _gap(gram: Floats, sides: Floats) -> float:
    """The maximum mean discrepancy of the two sides, in standard deviations of what permuted sides would give."""
    n, s, means = len(sides), sides - sides.mean(), gram.mean(axis=0)
    centred = gram - means - means[:, None] + means.mean()
    np.fill_diagonal(centred, 0)
    expected = -(s @ s) * centred.sum() / (n * (n - 1))
    variance = 2 * np.square(centred).sum() / (n * (n - 1)) * ((s @ s) ** 2 - (s**4).sum())
    return float((s @ centred @ s - expected) / max(variance, 1e-30) ** 0.5)
