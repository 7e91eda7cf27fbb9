"""Distribution matching: which samples bring a set of samples closer to the real examples. Needs numpy."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

import numpy as np

from .arrays import CHUNK, Floats, Indices, array

__all__ = ["read_targets", "witness"]

BANDWIDTH = 0.5  # of the Gaussian kernel, relative to the median squared distance between samples
FLOOR = 0.1  # added to each column's standard deviation, relative to their mean


def witness(read: Callable[[Indices], Floats], rows: Indices, fitted: Indices, real: Floats) -> Floats:
    """For each of the rows, its mean kernel to the real examples minus its mean kernel to the other samples.

    This is the witness function of the maximum mean discrepancy: high where real examples are denser than samples.
    ``fitted`` are the positions in ``rows`` of the subsample that stands for all samples.
    """
    made = read(rows[fitted])
    centre, spread = made.mean(axis=0), made.std(axis=0)
    if not spread.any():
        return np.zeros(len(rows))
    spread += FLOOR * spread.mean()
    both = (np.concatenate([made, real]) - centre) / spread
    norms = np.square(both).sum(axis=1)

    def distances(x: Floats, count: int) -> Floats:
        squared: Floats = x @ both[:count].T
        squared *= -2
        squared += norms[:count]
        squared += np.square(x).sum(axis=1, keepdims=True)
        return np.maximum(squared, 0, out=squared)

    between = distances(both[: len(made)], len(made))
    scale = BANDWIDTH * float(np.median(between[between > 1e-4 * between.max()]))  # of samples that differ
    values, own = np.empty(len(rows)), np.isin(np.arange(len(rows)), fitted)
    step = max(1, CHUNK // max(both.shape))
    for start in range(0, len(rows), step):
        at = slice(start, start + step)
        kernel = distances((read(rows[at]) - centre) / spread, len(both))
        kernel /= -scale
        np.exp(np.maximum(kernel, -60, out=kernel), out=kernel)  # subnormal numbers are slow
        others = (kernel[:, : len(made)].sum(axis=1) - own[at]) / (len(made) - own[at])
        values[at] = kernel[:, len(made) :].mean(axis=1) - others
    return values.round(6)  # equal samples tie, whatever the rounding errors


def read_targets(name: str, value: Any, rows: int) -> tuple[Floats, Indices]:
    """A matrix of targets, and its labelled rows. A NaN in a labelled row becomes the mean of its column."""
    try:
        targets = array(value).astype(np.float64)
    except (ValueError, TypeError):
        raise ValueError(
            f"{name} must be numbers in rows of equal width, with NaN for unlabelled examples: for boxes and "
            "keypoints, pass the targets of hone.match_boxes or hone.match_keypoints"
        ) from None
    if not targets.size or targets.shape[:1] != (rows,):
        raise ValueError(
            f"{name} has the shape {targets.shape}: pass a row for each of the {rows} embeddings, "
            "and a row of NaN for an unlabelled example"
        )
    targets = targets.reshape(rows, -1)
    if (infinite := np.isinf(targets).any(axis=1)).any():
        raise ValueError(
            f"row {infinite.argmax()} of {name} has infinity: use finite numbers, such as log(1 + count) for an image "
            "without objects"
        )
    missing = np.isnan(targets)
    with np.errstate(invalid="ignore"):  # a column without values stays NaN
        means = np.nansum(targets, axis=0) / (~missing).sum(axis=0)
    return np.where(missing, means, targets), np.flatnonzero(~missing.all(axis=1))
