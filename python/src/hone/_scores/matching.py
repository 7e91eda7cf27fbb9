"""Distribution matching: which samples bring a set of samples closer to the real examples. Needs numpy."""

from __future__ import annotations

from collections.abc import Callable

import numpy as np

from .arrays import CHUNK, Floats, Indices, unit

BANDWIDTH = 0.5  # relative to the median squared distance between samples
OVERLAP = 0.25  # the least similarity to the real examples that the witness needs, relative to that among samples
FLOOR = 0.1  # added to each column's standard deviation, relative to their mean
MAX_PROBES = 500  # samples from which a typical distance or similarity is estimated
MIN_EXPONENT = -60  # keeps exp() clear of subnormal numbers, which are slow
OUTLIER_PENALTY = 0.15  # discounts the distance to other samples, so that one that resembles nothing ranks low


class Kernel:
    """A Gaussian kernel between any rows and a fixed set of points: some samples, followed by some real examples.

    Each feature is first standardised by its mean and spread among the samples.
    """

    def __init__(self, made: Floats, real: Floats, *, same_unit: bool = True) -> None:
        """``made`` has a row per sample, and ``real`` one per real example.

        ``same_unit`` says that all columns have one unit, as in an embedding, so that they can share a floor on their
        spread. Without it, a column's floor is at most its own spread, so one with large numbers does not damp others.
        """
        self._rows = np.concatenate([made, real])
        self._centre = made.mean(axis=0)

        # A constant column gets a spread of exactly 0, whatever the rounding error of its standard deviation.
        spread = np.ptp(made, axis=0).astype(bool) * made.std(axis=0)

        # The floor keeps a nearly constant column from dominating the distances.
        floor = FLOOR * spread.mean() or 1
        if not same_unit:
            floor = np.where(np.ptp(self._rows, axis=0), np.minimum(floor, self._rows.std(axis=0)), 1)

        self._std = spread + floor
        self._points = (self._rows - self._centre) / self._std
        self._norms = np.square(self._points).sum(axis=1)

        # The bandwidth comes from the distances between some of the samples and all of them.
        distances = self._distances(made[:: 1 + len(made) // MAX_PROBES])[:, : len(made)]
        nonzero = distances[distances > 1e-3]  # duplicates must not make the bandwidth 0
        self._scale = BANDWIDTH * float(np.median(nonzero)) if len(nonzero) else 1

    def __call__(self, rows: Floats) -> Floats:
        """A row of similarities for each given row."""
        kernel = self.log(rows)
        np.exp(np.clip(kernel, MIN_EXPONENT, 0, out=kernel), out=kernel)
        return kernel

    def log(self, rows: Floats) -> Floats:
        """The logarithms of the similarities, with a row for each given row."""
        exponents = self._distances(rows)
        exponents /= -self._scale
        return exponents

    def gram(self) -> Floats:
        """The similarities among the samples and real examples."""
        return self(self._rows)

    def _distances(self, rows: Floats) -> Floats:
        """Squared distances to the kernel's points, as |a|² - 2 a·b + |b|², computed in place."""
        standardised = (rows - self._centre) / self._std
        squared: Floats = standardised @ self._points.T
        squared *= -2
        squared += self._norms
        squared += np.square(standardised).sum(axis=1, keepdims=True)
        return squared


def witness(
    read: Callable[[Indices], Floats],
    rows: Indices,
    fitted: Indices,
    real: Floats,
    *,
    same_unit: bool = True,
) -> Floats:
    """For each of the rows, its mean kernel to the real examples minus its mean kernel to the other samples.

    This is the witness function of the maximum mean discrepancy: high where real examples are denser than samples.
    ``read`` returns the features of the samples with the given row numbers. The subsample stands for all samples,
    and is given by its positions in ``rows``.

    Far from the real examples, the first term vanishes, and the second would favour every edge of the samples, also the
    farthest one. The value is then the logarithm of the first term.
    """
    synthetic = read(rows[fitted])
    subsample_size = len(fitted)
    kernel = Kernel(synthetic, real, same_unit=same_unit)
    in_subsample = np.isin(np.arange(len(rows)), fitted)

    # The kernel's first columns are the subsample, and the others the real examples.
    # The two are disjoint if the samples are much less similar to the real examples than to each other.
    probe = kernel(synthetic[:: 1 + subsample_size // MAX_PROBES])
    sum_to_others = probe[:, :subsample_size].sum(axis=1).mean() - 1  # less each sample's similarity to itself
    disjoint = probe[:, subsample_size:].mean() < OVERLAP * sum_to_others / max(subsample_size - 1, 1)

    values = np.empty(len(rows))
    step = max(1, CHUNK // max(subsample_size + len(real), real.shape[1]))
    for start in range(0, len(rows), step):
        chunk = slice(start, start + step)
        if disjoint:
            # Log-sum-exp, relative to the nearest real example so that it does not underflow.
            logs = kernel.log(read(rows[chunk]))[:, subsample_size:]
            nearest = logs.max(axis=1)
            values[chunk] = nearest + np.log(np.exp(np.maximum(logs - nearest[:, None], MIN_EXPONENT)).sum(axis=1))
        else:
            similar = kernel(read(rows[chunk]))
            # Subtracting in_subsample removes a sample's similarity to itself, which is 1.
            others = (similar[:, :subsample_size].sum(axis=1) - in_subsample[chunk]) / np.maximum(
                subsample_size - in_subsample[chunk], 1
            )
            values[chunk] = similar[:, subsample_size:].mean(axis=1) - others

    return values.round(6)  # equal samples tie, whatever the rounding errors


def neighbour_contrast(
    read: Callable[[Indices], Floats], count: int, subsample_rows: Indices, real: Floats
) -> tuple[Floats, float]:
    """For each of ``count`` samples, its distance to the nearest samples minus that to the nearest real examples.

    The subsample stands for all samples; it and ``real`` must have at least two rows each. Also returns the separation:
    how well the contrast tells real examples from samples, from 0 to 1 (2 AUC - 1). The first distance is discounted
    by OUTLIER_PENALTY times the separation.
    """
    synthetic = read(subsample_rows)
    directions = _whitened_directions(synthetic, real)
    sample_points = directions(synthetic)
    real_points = directions(real)

    among_samples = np.empty(count)
    to_real = np.empty(count)
    step = max(1, CHUNK // max(len(subsample_rows), *real.shape))
    for start in range(0, count, step):
        rows = np.arange(start, min(count, start + step))
        points = directions(read(rows))
        among_samples[rows] = _neighbour_distance(points, sample_points)
        to_real[rows] = _neighbour_distance(points, real_points)

    # The AUC is the mean share of the samples whose contrast is below a real example's.
    real_contrast = _neighbour_distance(real_points, sample_points) - _neighbour_distance(real_points, real_points)
    sample_contrast = np.sort((among_samples - to_real)[subsample_rows])
    mean_rank = float(np.searchsorted(sample_contrast, real_contrast).mean())
    separation = max(0.0, 2 * mean_rank / len(subsample_rows) - 1)

    contrast = (1 - OUTLIER_PENALTY * separation) * among_samples - to_real
    return contrast.round(4), separation


def _whitened_directions(synthetic: Floats, real: Floats) -> Callable[[Floats], Floats]:
    """A function that shrinks the principal axes, so that they do not hide the others, and scales rows to length 1."""
    both = np.concatenate([synthetic, real])
    _, deviations, axes = np.linalg.svd(both - both.mean(axis=0), full_matrices=False)
    variances = np.square(deviations / max(deviations[0], 1e-30))
    # Each principal component is divided by sqrt(1 + its variance / the mean variance per column), a partial whitening.
    # ``removed`` is the share of the component that this takes away.
    removed = 1 - 1 / np.sqrt(1 + variances * both.shape[1] / max(1, variances.sum()))
    centre = synthetic.mean(axis=0)

    def directions(rows: Floats) -> Floats:
        centred = rows - centre
        return unit(centred - (centred @ axes.T * removed) @ axes)

    return directions


def _neighbour_distance(points: Floats, others: Floats) -> Floats:
    """The mean cosine distance of each point to its nearest others. A point is not its own neighbour."""
    # Average over k = 0.4 √n neighbours, and at least 2. One more is found, in case the nearest is the point itself.
    k = min(len(others) - 1, max(2, round(0.4 * len(others) ** 0.5)))
    nearest = np.sort(np.partition(1 - points @ others.T, k, axis=1)[:, : k + 1], axis=1)
    is_member = nearest[:, 0] < 1e-5  # the nearest one is the point itself
    distances: Floats = np.where(is_member, nearest[:, 1:].mean(axis=1), nearest[:, :-1].mean(axis=1))
    return distances
