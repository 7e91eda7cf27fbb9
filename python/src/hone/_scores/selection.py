"""Greedy coverage of the uncertain real examples. Needs numpy; :mod:`hone._scores.labelling` has the public function.

The objective is weighted facility location: the sum, over examples, of the uncertainty times the kernel similarity to
the nearest labelled example. It is submodular, so an example's gain only falls as others are chosen.

The pool is all real examples, and a row is one of them. ``known`` lists the rows that a person has answered, and
``outside`` those of them that were declared out of scope, or is None if the caller uses no scope.

    gain(row) = own_value[row] * sum over rows r of weights[r] * max(0, kernel(row, r) - covered[r])

_merge_duplicates, _sample and _choose change ``weights`` in place, and _choose also ``own_value``.
"""

from __future__ import annotations

import heapq
import operator
from collections.abc import Callable, Iterator, Mapping, Set
from typing import Any

import numpy as np

from ..errors import log
from .arrays import Floats, Indices, array, unit
from .examples import WIDEST, Examples

BLOCK = 5000  # candidates whose kernel matrix is in memory at once
CANDIDATES_PER_CHOICE = 16  # but at least one block of them
BANDWIDTH = 0.5  # of the kernel, relative to the mean cosine distance
FLOOR = 1e-3  # added to every weight, relative to their mean: certain examples are still covered, last
SKETCH_DIMENSIONS = 24  # dimensions of the random projection by which candidates are split into blocks
GAINS_PER_REFRESH = 32  # gains that are recomputed at a time
FEW_DIMENSIONS = 16  # embeddings with fewer dimensions are compared by their length too
UNCERTAIN_SHARE = 0.5  # the least confident share of the pool, whose prior probability of being in scope is below 1
MAX_ANSWERS = 2000  # labelled rows to which the scope is fitted; their kernel matrix is inverted
RIDGE = 0.1  # the regularisation of that fit


def select(
    embeddings: Any, probabilities: Any, n: Any, labelled: Any, uncertainty: Any, *, outside: Any = None
) -> list[int]:
    """See :func:`hone.to_label`."""
    pool = Examples("", embeddings, probabilities, np.max)  # a mean would hide small objects
    known = _rows("labelled", labelled, pool.rows)
    if outside is not None:
        outside = _rows("out_of_scope", outside, pool.rows)
        known = np.union1d(known, outside)

    unlabelled = np.setdiff1d(np.arange(pool.rows), known, assume_unique=True)
    if not hasattr(n, "__index__") or isinstance(n, bool) or n < 0:
        raise ValueError(f"n={n!r}: pass how many examples to choose, as a whole number")

    n = operator.index(n)
    if n > len(unlabelled):
        raise ValueError(f"n={n}, but only {len(unlabelled)} of the {pool.rows} examples are unlabelled")

    weights = _weights(pool, uncertainty, unlabelled)
    centre = pool.centre()

    # In detection, the value of a label is proportional to the uncertain objects in the labelled image itself.
    # Callers pass that as ``uncertainty``.
    own_value = np.ones(pool.rows) if uncertainty is None else weights.copy()

    distinct = _merge_duplicates(pool, known, weights)
    count = min(n, len(distinct))
    chosen = []
    if count:
        chosen = _choose(pool, centre, distinct, known, count, weights=weights, own_value=own_value, outside=outside)

    if count < n:
        log.warning(
            "%d of the %d chosen examples have the same embedding as a labelled or chosen one: ask for fewer, or use "
            "a layer that tells them apart",
            n - count,
            n,
        )
        chosen += np.setdiff1d(unlabelled, distinct)[: n - count].tolist()

    return chosen


def _direction_function(pool: Examples, centre: Floats, probe: Indices) -> Callable[[Indices], Floats]:
    """A function from rows to the vectors that the kernel compares. ``probe`` is a random subset of the rows."""
    # In few dimensions the angle alone carries too little information. An extra constant coordinate makes the angle
    # depend on the length too.
    lift = 0.0
    if pool.width < FEW_DIMENSIONS:
        lift = float(np.sqrt(np.square(pool.embeddings(probe) - centre).sum(axis=1).mean()))

    def directions(rows: Indices) -> Floats:
        """Unit vectors. With probabilities, examples are similar only if the model also gives them similar classes."""
        vectors: Floats = pool.embeddings(rows) - centre
        if lift:
            vectors = np.pad(vectors, ((0, 0), (0, 1)), constant_values=lift)
        vectors = unit(vectors)
        if pool.probabilities:
            vectors = unit(np.hstack([vectors, np.sqrt(pool.predicted(rows))]))
        return vectors

    return directions


def _choose(
    pool: Examples,
    centre: Floats,
    rows: Indices,
    known: Indices,
    n: int,
    *,
    weights: Floats,
    own_value: Floats,
    outside: Any,
) -> list[int]:
    """The ``n`` rows with the highest marginal gains, by greedy selection within each block of candidates."""
    # Draw the candidates, and up to 1,000 rows from which to estimate the spread of the embeddings.
    random = np.random.default_rng(len(known))
    candidates = _sample(rows, weights, max(BLOCK, CANDIDATES_PER_CHOICE * n), random)
    probe = np.sort(random.choice(pool.rows, min(pool.rows, 1000), replace=False))

    directions = _direction_function(pool, centre, probe)

    # The mean cosine between pairs of unit vectors is the squared length of their mean.
    mean_direction = directions(probe).mean(axis=0)
    mean_distance = max(1 - float(mean_direction @ mean_direction), 1e-3)
    # With probabilities, the embedding is only half of each direction, so the bandwidth is halved.
    bandwidth = BANDWIDTH / (2 if pool.probabilities else 1) * mean_distance

    if outside is not None:
        answered = random.permutation(known)[:MAX_ANSWERS]
        in_scope = _in_scope(pool, directions, candidates, answered, outside=outside, bandwidth=bandwidth)
        weights[candidates] *= in_scope
        own_value[candidates] *= in_scope

    # A min-heap of the n highest gains so far, as (gain, -rank in its block, row): of equal gains, the earlier wins.
    best: list[tuple[float, int, int]] = []

    # Within each block, start from how well the labelled rows cover each candidate, and then select greedily. A block's
    # gains only fall, so it is left at the first gain that does not enter the heap.
    for block, region_labelled in _blocks(pool, directions, candidates, known, random):
        vectors = directions(block)
        nearest = np.full(len(block), -np.inf, np.float32)
        for part in pool.chunks(region_labelled, len(block)):
            nearest = np.maximum(nearest, (vectors @ directions(part).T).max(axis=1))

        kernel = _kernel(vectors @ vectors.T, bandwidth)
        covered = _kernel(nearest, bandwidth)
        gains = _greedy(kernel, covered, weights[block].astype(np.float32), own_value[block])
        for rank, (gain, index) in enumerate(gains):
            entry = (gain, -rank, int(block[index]))
            if len(best) < n:
                heapq.heappush(best, entry)
            elif heapq.heappushpop(best, entry) is entry:
                break

    return [row for _, _, row in sorted(best, reverse=True)]


def _in_scope(
    pool: Examples,
    directions: Callable[[Indices], Floats],
    rows: Indices,
    known: Indices,
    *,
    outside: Indices,
    bandwidth: float,
) -> Floats:
    """Estimates each row's probability of being in scope, by kernel ridge regression on the answers for ``known``."""
    # The first batch has no answers to learn from. So the prior follows the rank of the highest class probability,
    # which tends to be low for out-of-distribution examples (Hendrycks and Gimpel, ICLR 2017).
    prior: Floats = np.ones(pool.rows)
    if pool.probabilities:
        confidence = np.concatenate([pool.predicted(part).max(axis=1) for part in pool.chunks(np.arange(pool.rows))])
        ranks = np.searchsorted(np.sort(confidence), confidence, side="right")
        prior = np.minimum(ranks / (UNCERTAIN_SHARE * pool.rows), 1)

    estimate = prior[rows]
    if len(known):
        vectors = directions(known)
        is_in_scope = ~np.isin(known, outside)
        residuals = is_in_scope - prior[known]
        gram = _kernel(vectors @ vectors.T, bandwidth)
        coefficients = np.linalg.solve(gram + RIDGE * np.eye(len(gram)), residuals)

        parts = pool.chunks(rows, len(vectors))
        kernels = (_kernel(directions(part) @ vectors.T, bandwidth) for part in parts)
        estimate += np.concatenate([kernel @ coefficients for kernel in kernels])

    return estimate.clip(0.01, 1)  # no example is ruled out


def _rows(name: str, labelled: Any, rows: int) -> Indices:
    """The sorted rows that the argument ``name`` lists."""
    if labelled is None:
        return np.arange(0)
    if isinstance(labelled, (Set, Mapping, Iterator)):
        labelled = list(labelled)

    values = array(labelled)
    if values.dtype == bool and values.shape == (rows,):
        return np.flatnonzero(values)

    is_integer = values.dtype.kind in "iu" or (values.dtype.kind == "f" and (values == values.round()).all())
    if values.size and (values.ndim != 1 or not is_integer):
        raise ValueError(f"{name} must be a list of row numbers, or a boolean for each of the {rows} examples")

    outside = values[(values < 0) | (values >= rows)]
    if len(outside):
        raise ValueError(
            f"{name} has the row {outside[0]}, but the embeddings have the rows 0 to {rows - 1}: pass the embeddings "
            "of all real examples, labelled or not"
        )

    unique, counts = np.unique(values.astype(np.intp), return_counts=True)
    repeated = unique[counts > 1]
    if len(repeated):
        raise ValueError(f"{name} has the row {repeated[0]} more than once: pass row numbers, not labels, each once")
    return unique


def _weights(pool: Examples, uncertainty: Any, unlabelled: Indices) -> Floats:
    """Each example's uncertainty, scaled to a mean of about 1 among the unlabelled ones."""
    weights: Floats = np.ones(pool.rows)
    if uncertainty is not None:
        weights = array(uncertainty).astype(np.float64)
        if weights.shape not in ((pool.rows,), (pool.rows, 1)):
            raise ValueError(f"uncertainty has the shape {weights.shape}: pass a number for each of {pool.rows} rows")
        weights = weights.ravel()

        invalid = ~(np.isfinite(weights) & (weights >= 0))
        if invalid.any():
            i = invalid.argmax()
            raise ValueError(f"uncertainty[{i}] is {weights[i]}: pass finite numbers from 0, which means certain")

    if pool.probabilities:
        predicted = np.empty(pool.rows, np.intp)
        for rows in pool.chunks(np.arange(pool.rows)):
            probabilities = pool.predicted(rows)
            # The uncertainty is 1 minus the difference of the two highest probabilities.
            top = np.partition(probabilities, -2, axis=1)
            weights[rows] *= np.maximum(1 - top[:, -1], 0) + top[:, -2]
            predicted[rows] = probabilities.argmax(axis=1)
        pool.warn_of_one_class(predicted)

    if not len(unlabelled):
        return weights

    mean = weights[unlabelled].mean()
    if not mean:
        log.warning("no unlabelled example is uncertain, so they are chosen by their embeddings alone")
    return weights / (mean or 1) + FLOOR


def _merge_duplicates(pool: Examples, known: Indices, weights: Floats) -> Indices:
    """The first row of each embedding that no labelled row has. It gets the sum of the weights of all its rows."""
    # Hash each embedding's bits with random odd multipliers, to group equal rows without holding all of them in memory.
    factors = np.random.default_rng(0).integers(0, 1 << 63, min(pool.width, WIDEST), np.uint64) * 2 + 1
    hashes = [pool.embeddings(rows).view(np.uint32) @ factors for rows in pool.chunks(np.arange(pool.rows))]

    # ``group`` numbers each row's embedding, and ``first`` has the first row of each group.
    _, first, group = np.unique(np.concatenate(hashes), return_index=True, return_inverse=True)
    weights[first] = np.bincount(group, weights)
    return np.sort(np.delete(first, group[known]))


def _sample(rows: Indices, weights: Floats, count: int, random: np.random.Generator) -> Indices:
    """Priority sampling of ``count`` rows. Raises the weights so that the sample's sums estimate those of all rows."""
    if len(rows) <= count:
        return rows

    priorities = weights[rows] / (1 - random.random(len(rows)))
    order = np.argsort(-priorities, kind="stable")

    # The threshold is the highest priority that is left out. Lower weights are raised to it.
    np.maximum(weights, priorities[order[count]], out=weights)
    return np.sort(rows[order[:count]])


def _blocks(
    pool: Examples,
    directions: Callable[[Indices], Floats],
    candidates: Indices,
    known: Indices,
    random: np.random.Generator,
) -> Iterator[tuple[Indices, Indices]]:
    """Splits the candidates into regions of at most BLOCK; yields each with the labelled rows of its region."""
    if len(candidates) <= BLOCK:
        yield candidates, known
        return

    rows = np.concatenate([candidates, known])
    projection = random.standard_normal((directions(rows[:1]).shape[1], SKETCH_DIMENSIONS), np.float32)
    sketch = np.concatenate([directions(part) @ projection for part in pool.chunks(rows)])

    # A region has ascending positions in ``rows``, so its ``count`` candidates precede its labelled rows.
    regions = [np.arange(len(rows))]
    while regions:
        region = regions.pop()
        count = int(np.searchsorted(region, len(candidates)))
        if count <= BLOCK:
            yield rows[region[:count]], rows[region[count:]]
            continue

        # Halve the region at the candidates' median along their first principal component.
        subsample = sketch[region[: count : 1 + count // BLOCK]]
        _, components = np.linalg.eigh(np.cov(subsample.T))
        projected = sketch[region] @ components[:, -1]
        low = projected < np.median(projected[:count])
        if not low[:count].any():  # most candidates have the same direction
            low = np.arange(len(region)) % 2 == 0
        regions += [region[low], region[~low]]


def _kernel(cosines: Floats, bandwidth: float) -> Floats:
    """Converts cosines to similarities in place."""
    cosines -= 1
    cosines /= bandwidth
    np.exp(cosines, out=cosines)
    return cosines


def _greedy(kernel: Floats, covered: Floats, weights: Floats, own_value: Floats) -> Iterator[tuple[float, int]]:
    """Yields the gain and position of each candidate, by lazy greedy selection. ``own_value`` multiplies the gains.

    ``kernel`` has the similarities among the candidates, and ``covered`` each one's to its nearest labelled example.
    """

    def gains(index: Indices) -> Floats:
        found: Floats = np.maximum(kernel[index] - covered, 0) @ weights * own_value[index]
        return found

    np.fill_diagonal(kernel, 1)  # also for an example at the centre, which has no direction
    all_rows = np.arange(len(kernel))

    # ``bounds`` holds each candidate's last computed gain. Gains only fall, so it is an upper bound, and only the
    # highest stale ones need recomputing. ``fresh`` marks those that are exact; a chosen candidate has the bound -1.
    bounds = np.concatenate([gains(index) for index in np.array_split(all_rows, 1 + len(kernel) // GAINS_PER_REFRESH)])
    fresh = np.ones(len(kernel), bool)

    for _ in all_rows:
        while not fresh[best := int(bounds.argmax())]:
            stale = np.argsort(np.where(fresh, 1, -bounds), kind="stable")[:GAINS_PER_REFRESH]
            stale = stale[~fresh[stale]]
            bounds[stale] = gains(stale)
            fresh[stale] = True

        yield float(bounds[best]), best
        covered = np.maximum(covered, kernel[best])
        bounds[best] = -1
        fresh[:] = bounds <= 0  # a gain of 0 cannot fall further; all others may have
