"""The scores of training samples: likeness, matching and influence. Needs numpy; see :mod:`hone._scores.scores`.

A sample's score is its percentile, within its class, by a weighted sum of its percentiles in these measures:

- Matching: real examples are denser than samples around its embedding (the witness function).
- Likeness: a regression of real against synthetic takes it for real.
- The pooled ranks: it is nearer to real examples than to other samples, regardless of classes.
- Influence: training on it would lower the loss on the labelled real examples.

Targets are numbers that describe each example's labels, such as the sizes of its objects. If they are given, matching
on them replaces likeness and the pooled ranks. ``subsample`` bounds the examples of each side to which a measure is
fitted, and ``fitted`` holds the positions of the chosen samples. The domain gap is how much the distribution of the
samples differs from that of the real examples, in standard deviations: see _gap.
"""

from __future__ import annotations

import math
from typing import Any

import numpy as np

from ..errors import log
from .arrays import CHUNK, Floats, Indices, by_class, percentiles, unit
from .examples import Examples, class_affinity, number_classes
from .matching import Kernel, neighbour_contrast, witness
from .targets import Targets

DAMPING = 0.1  # of the embeddings' second moments, relative to their mean eigenvalue
RIDGE = 0.3  # of the kernel regression
MIN_GAP = 2  # a domain gap of fewer standard deviations counts as none
MIN_SINGLE_GAP = 6  # a gap this large in one class counts, whatever the others have
MAX_FILLED_CLASS = 10  # a class borrows real examples only if it has fewer
MIN_POOLED_ROWS = 20  # of each side, for the comparison across classes
ENOUGH_REAL = 100  # with fewer real examples, the absence of a gap cannot be shown
POOLED_WEIGHT = 3  # the weight of the comparison across classes, if it tells all real examples from samples
BORROWED_SHARE = 0.25  # the least number of real examples of a class, relative to an equal share of the unlabelled ones


def score(
    made: Examples,
    real: Examples,
    labels: Any,
    real_labels: Any,
    subsample: int,
    *,
    targets: Targets | None = None,
) -> Floats:
    """See :func:`hone.usefulness`."""
    names = number_classes(made, real, labels, real_labels)
    random = np.random.default_rng(0)
    labelled = np.flatnonzero(real.labels >= 0)  # before the other labels are guessed
    influence = None
    if made.probabilities and real.probabilities and len(labelled):
        influence = _influence(made, real, labelled)
    influence_weight = 2 * (len(labelled) / real.rows) ** 0.5  # lower if few real examples are labelled

    real_by_class = _guess_and_group_real(made, real, len(names))
    pooled = np.zeros(made.rows) if targets else _pooled_ranks(made, real, subsample)
    empty: Any = np.zeros(made.rows, bool)  # marks the samples without objects
    if targets and targets.made_empty is not None:
        empty = targets.made_empty

    scores = np.full(made.rows, 0.5)
    classes_without_real = []
    gaps = []

    # Within each class, add up the percentiles of matching, of likeness or the targets' matching, and of influence.
    for name, rows, real_rows in zip(names, by_class(made.labels, len(names)), real_by_class):
        if not len(rows):
            continue
        if not len(real_rows):
            classes_without_real.append(str(name))
            continue

        fitted = np.sort(random.permutation(len(rows))[:subsample])
        real_embeddings = real.embeddings(np.sort(random.permutation(real_rows)[:subsample]))
        ranks = percentiles(witness(made.embeddings, rows, fitted, real_embeddings))

        if targets:  # likeness would favour crowded images, and miss the size of objects
            matched, target_gap = _match_targets(targets, rows, real_rows, subsample, random)
            ranks += matched
            gap = max(target_gap, _kernel_gap(made.embeddings(rows[fitted]), real_embeddings))
        else:
            likeness, gap = _likeness(made, rows, fitted, unit(real_embeddings))
            ranks += percentiles(likeness) + pooled[rows]

        if len(real_rows) > 1:
            gaps.append(gap)
        if influence is not None:
            ranks += influence_weight * percentiles(influence[rows])

        # Most real images may be empty, and empty samples must not outrank those with objects: rank them separately.
        for part in (empty[rows], ~empty[rows]):
            scores[rows[part]] = percentiles(ranks[part])

    # Test both the sum and the maximum, so that many classes without a gap cannot hide one class with a gap.
    # The gaps are z-scores, so the standard deviation of their sum is the square root of their number.
    has_no_gap = gaps and sum(gaps) < MIN_GAP * len(gaps) ** 0.5 and max(gaps) < MIN_SINGLE_GAP
    if has_no_gap and real.rows >= ENOUGH_REAL:
        log.warning("the training samples are distributed like the real examples, so all score 0.5: a tilt would harm")
        return np.full(made.rows, 0.5)

    if classes_without_real:
        log.warning(
            "%d of %d classes have no real example, so all their samples score 0.5: %s",
            len(classes_without_real),
            len(names),
            ", ".join(classes_without_real[:10]) + (" ..." if len(classes_without_real) > 10 else ""),
        )

    return scores


def _guess_and_group_real(synthetic: Examples, real: Examples, class_count: int) -> list[Indices]:
    """The real examples that stand for each class. Writes the guessed classes into ``real.labels``.

    A weak model neglects some classes. Its probabilities are therefore divided by their means, and a class that still
    has too few examples borrows the unlabelled ones that are most likely to be its own.
    """
    unlabelled = np.flatnonzero(real.labels < 0)
    if not len(unlabelled):
        return by_class(real.labels, class_count)

    # Guess each unlabelled example's class. The classes' mean affinities come from a random subset, the candidates.
    candidates = np.sort(np.random.default_rng(0).permutation(unlabelled)[: max(1, CHUNK // class_count)])
    affinity = class_affinity(synthetic, real, class_count)
    affinities = np.concatenate([affinity(rows) for rows in real.chunks(candidates, class_count)])
    mean_affinity = affinities.mean(axis=0) + 1e-12 if real.probabilities else 1
    for rows in real.chunks(unlabelled, class_count):
        real.labels[rows] = (affinity(rows) / mean_affinity).argmax(axis=1)

    # Fill up each class that has too few examples. A borrowed example stays in its own class too.
    members = by_class(real.labels, class_count)
    wanted = min(MAX_FILLED_CLASS, math.ceil(BORROWED_SHARE * len(unlabelled) / class_count))
    for label, own in enumerate(members):
        if len(own) < wanted:
            likeliest = np.argsort(-affinities[:, label], kind="stable")[:wanted]
            members[label] = np.union1d(own, candidates[likeliest])
    return members


def _pooled_ranks(synthetic: Examples, real: Examples, subsample: int) -> Floats:
    """Weighted ranks from a comparison with all real examples, regardless of their classes.

    The weight is high only if the domain gap is so large that the guessed classes are likely to be wrong.
    """
    if min(synthetic.rows, real.rows) < MIN_POOLED_ROWS:
        return np.zeros(synthetic.rows)

    random = np.random.default_rng(0)
    fitted = np.sort(random.permutation(synthetic.rows)[:subsample])
    real_embeddings = real.embeddings(np.sort(random.permutation(real.rows)[:subsample]))
    contrast, separation = neighbour_contrast(synthetic.embeddings, synthetic.rows, fitted, real_embeddings)

    # The separation says how well the contrast tells real examples from samples, from 0 (chance) to 1 (perfectly).
    return POOLED_WEIGHT * separation**8 * percentiles(contrast)  # negligible below a separation of about 0.7


def _influence(synthetic: Examples, real: Examples, labelled: Indices) -> Floats:
    """How much a step on each sample lowers the real loss, through the last layer: h' (C + damping)^-1 G r / |r|.

    h is the sample's embedding, C has the second moments of the samples' embeddings, and G is the gradient of the real
    loss. r is the sample's one-hot label minus its probabilities. Only its direction counts: its size says how well the
    sample was memorized, not how useful more like it would be.
    """

    def with_bias(examples: Examples, rows: Indices) -> Floats:
        return np.pad(examples.embeddings(rows), ((0, 0), (0, 1)), constant_values=1)

    all_rows = np.arange(synthetic.rows)
    inputs = (with_bias(synthetic, rows) for rows in synthetic.chunks(all_rows))
    moments: Any = sum((h.T @ h).astype(np.float64) for h in inputs)
    moments[np.diag_indices_from(moments)] += DAMPING * np.trace(moments) / len(moments)

    gradient: Any = sum(with_bias(real, rows).T @ real.residuals(rows) for rows in real.chunks(labelled))
    step = np.linalg.solve(moments / synthetic.rows, gradient).astype(np.float32)

    influence = np.empty(synthetic.rows)
    for rows in synthetic.chunks(all_rows):
        residuals = synthetic.residuals(rows)
        norms = np.maximum(np.abs(residuals).sum(axis=1), 1e-30)
        influence[rows] = (with_bias(synthetic, rows) @ step * residuals).sum(axis=1) / norms
    return influence


def _match_targets(
    targets: Targets, rows: Indices, real_rows: Indices, subsample: int, random: np.random.Generator
) -> tuple[Floats, float]:
    """Ranks the samples by the witness function of their targets, 0.5 if unlabelled. Also returns the targets' gap."""
    ranks = np.full(len(rows), 0.5)
    known = targets.made_known[rows]
    real_rows = real_rows[targets.real_known[real_rows]]
    if known.sum() < 2 or not len(real_rows):
        return ranks, 0

    fitted = np.sort(random.permutation(known.sum())[:subsample])
    real = targets.real[np.sort(random.permutation(real_rows)[:subsample])]
    ranks[known] = percentiles(witness(targets.made.__getitem__, rows[known], fitted, real, same_unit=False))
    return ranks, _kernel_gap(targets.made[rows[known][fitted]], real, same_unit=False)


def _likeness(synthetic: Examples, rows: Indices, fitted: Indices, real_directions: Floats) -> tuple[Floats, float]:
    """How real each sample of a class looks to a kernel ridge regression of real (+1) against synthetic (-1).

    The regression is fitted to ``real_directions`` and to the positions ``fitted`` in ``rows``, which get their
    leave-one-out prediction. Also returns the class's domain gap.
    """
    points = np.concatenate([synthetic.directions(rows[fitted]), real_directions])
    distances = np.maximum(1 - (points @ points.T).astype(np.float64), 0)
    bandwidth = max(float(distances.mean()), 1e-6)
    gram = np.exp(distances / -bandwidth)

    inverse = np.linalg.inv(gram + RIDGE * np.eye(len(points)))
    sides = np.where(np.arange(len(points)) < len(fitted), -1.0, 1.0)
    weights = inverse @ sides

    # The leave-one-out prediction of a kernel ridge regression has this closed form.
    likeness = np.empty(len(rows))
    likeness[fitted] = (sides - weights / np.diag(inverse))[: len(fitted)]

    # The other samples get the ordinary prediction.
    for chunk in synthetic.chunks(np.setdiff1d(np.arange(len(rows)), fitted), len(points)):
        kernel = synthetic.directions(rows[chunk]) @ points.T
        kernel -= 1
        kernel /= bandwidth
        likeness[chunk] = np.exp(kernel, out=kernel) @ weights.astype(np.float32)

    return likeness.round(6), _gap(gram, sides)  # equal samples tie, whatever the rounding errors


def _kernel_gap(synthetic: Floats, real: Floats, *, same_unit: bool = True) -> float:
    """The domain gap under the kernel that matching uses."""
    gram = Kernel(synthetic, real, same_unit=same_unit).gram()
    return _gap(gram.astype(np.float64), np.repeat([-1.0, 1.0], [len(synthetic), len(real)]))


def _gap(gram: Floats, sides: Floats) -> float:
    """The maximum mean discrepancy of the two sides, in standard deviations of what permuted sides would give."""
    # The statistic is s' K s, where s has the centred sides and K is the centred Gram matrix without its diagonal.
    n = len(sides)
    s = sides - sides.mean()
    means = gram.mean(axis=0)
    centred = gram - means - means[:, None] + means.mean()
    np.fill_diagonal(centred, 0)

    # The statistic's mean and variance over permutations of the sides.
    expected = -(s @ s) * centred.sum() / (n * (n - 1))
    variance = 2 * np.square(centred).sum() / (n * (n - 1)) * ((s @ s) ** 2 - (s**4).sum())
    return float((s @ centred @ s - expected) / max(variance, 1e-30) ** 0.5)
