"""Selective prediction: the confidence threshold at which, by the checked images, at most 10 % of tags are wrong."""

from __future__ import annotations

import numpy as np
from scipy.stats import beta

from .views import Array

__all__ = ["MOST_WRONG", "threshold"]

MOST_WRONG = 0.1
"""The maximum error rate of the assigned tags."""
MIN_CHECKED = 22
"""The number of error-free checked images that proves this rate. With fewer, a failed test does not end the search."""


def threshold(surety: Array, checked: Array, right: Array) -> float:
    """The minimum confidence for assigning a tag; above 1 if no tag can be assigned.

    Coverage grows by deciles of confidence for as long as the errors among the checked images allow it (Geifman and
    El-Yaniv 2017). ``surety`` is the confidence on all images, ``checked`` that on the checked ones, and ``right``
    marks the checked images that the tagger got right.
    """
    best = 2.0  # above any confidence
    for tenths in range(2, 11):
        cutoff = float(np.quantile(surety, 1 - tenths / 10))
        accepted = checked >= cutoff
        count = int(accepted.sum())
        wrong = int((accepted & (right == 0)).sum())

        # The one-sided 90 % Clopper-Pearson upper bound of the error rate.
        bound = beta.ppf(0.9, wrong + 1, count - wrong) if count > wrong else 1.0
        if bound <= MOST_WRONG:
            best = cutoff
        elif count >= MIN_CHECKED:
            break

    return best
