"""The scores of training samples: likeness, matching and influence. Needs numpy; see :mod:`hone.scores`."""

from __future__ import annotations

import logging
from typing import Any

import numpy as np

from .arrays import Floats, Indices, by_class, percentiles, unit
from .examples import Examples, guess_classes, number_classes
from .matching import Kernel, witness
from .targets import Targets

__all__ = ["Examples", "score"]

log = logging.getLogger("hone")

DAMPING = 0.1  # of the embeddings' second moments, relative to their mean eigenvalue
RIDGE = 0.3  # of the kernel regression
GAP, ENOUGH = 2, 100  # no domain gap: below GAP standard deviations, with at least ENOUGH real examples


def score(
    made: Examples, real: Examples, labels: Any, real_labels: Any, subsample: int, *, targets: Targets | None = None
) -> Floats:
    """See :func:`hone.usefulness`."""
    names = number_classes(made, real, labels, real_labels)
    random = np.random.default_rng(0)
    labelled = np.flatnonzero(real.labels >= 0)
    influence = (
        _influence(made, real, labelled) if made.probabilities and real.probabilities and len(labelled) else None
    )
    weight = 2 * (len(labelled) / real.rows) ** 0.5
    guess_classes(made, real, len(names))
    scores, alone, gaps = np.full(made.rows, 0.5), [], []
    for name, own, others in zip(names, by_class(made.labels, len(names)), by_class(real.labels, len(names))):
        if len(own) and not len(others):
            alone.append(str(name))
        elif len(own):
            fitted = np.sort(random.permutation(len(own))[:subsample])
            examples = real.embeddings(np.sort(random.permutation(others)[:subsample]))
            ranks = percentiles(witness(made.embeddings, own, fitted, examples))
            if targets:  # likeness would favour crowded images, and miss the size of objects
                matched, target_gap = _match_targets(targets, own, others, subsample, random)
                ranks += matched
                gap = max(target_gap, _kernel_gap(made.embeddings(own[fitted]), examples))
            else:
                likeness, gap = _likeness(made, own, fitted, unit(examples))
                ranks += percentiles(likeness)
            gaps += [gap] if len(others) > 1 else []
            if influence is not None:
                ranks += weight * percentiles(influence[own])
            scores[own] = percentiles(ranks)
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


def _match_targets(
    targets: Targets, own: Indices, others: Indices, subsample: int, random: np.random.Generator
) -> tuple[Floats, float]:
    """Ranks the samples by the witness function of their targets, 0.5 if unlabelled. Also returns the targets' gap."""
    ranks, known, others = np.full(len(own), 0.5), targets.made_known[own], others[targets.real_known[others]]
    if known.sum() < 2 or not len(others):
        return ranks, 0
    fitted = np.sort(random.permutation(known.sum())[:subsample])
    real = targets.real[np.sort(random.permutation(others)[:subsample])]
    ranks[known] = percentiles(witness(targets.made.__getitem__, own[known], fitted, real, same_unit=False))
    return ranks, _kernel_gap(targets.made[own[known][fitted]], real, same_unit=False)


def _likeness(made: Examples, own: Indices, fitted: Indices, real: Floats) -> tuple[Floats, float]:
    """How real each sample of a class looks to a kernel ridge regression of real (+1) against synthetic (-1).

    The regression is fitted to the directions ``real`` and to the positions ``fitted`` in ``own``, which get their
    leave-one-out prediction. Also returns the class's domain gap.
    """
    x = np.concatenate([made.directions(own[fitted]), real])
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


def _kernel_gap(made: Floats, real: Floats, *, same_unit: bool = True) -> float:
    gram = Kernel(made, real, same_unit=same_unit).gram()
    return _gap(gram.astype(np.float64), np.repeat([-1.0, 1.0], [len(made), len(real)]))


def _gap(gram: Floats, sides: Floats) -> float:
    """The maximum mean discrepancy of the two sides, in standard deviations of what permuted sides would give."""
    n, s, means = len(sides), sides - sides.mean(), gram.mean(axis=0)
    centred = gram - means - means[:, None] + means.mean()
    np.fill_diagonal(centred, 0)
    expected = -(s @ s) * centred.sum() / (n * (n - 1))
    variance = 2 * np.square(centred).sum() / (n * (n - 1)) * ((s @ s) ** 2 - (s**4).sum())
    return float((s @ centred @ s - expected) / max(variance, 1e-30) ** 0.5)
