"""Estimates level shares with intervals from tagger predictions and a few checked images.

The taggers' probabilities are first adjusted for label shift (Saerens et al. 2002), which is accurate if they transfer
to real images and badly wrong if not. They therefore serve only to stratify the images, and the human labels in each
stratum determine the estimate: post-stratification, as in Little (1993).
"""

from __future__ import annotations

from dataclasses import dataclass

import numpy as np

from .classifier import Levels
from .views import Array

__all__ = ["DRAWS", "Shares", "by_strata", "moved"]

DRAWS = 1500
"""The number of posterior draws from which the intervals are computed."""
PRIOR = 2.0
"""The prior's weight per stratum, in checked images. With more, the intervals of bad taggers are too narrow."""
TAGGER_TRUST = 0.5
"""The fraction of the prior that follows the tagger; the rest is uniform over the levels."""
CHECKED_WEIGHT = 0.8
"""The weight of a checked image in an interval. It is below 1: the same images chose the tagger, and people err."""


@dataclass(frozen=True)
class Shares:
    """The shares of a factor's levels, with 90 % intervals."""

    share: Array
    low: Array
    high: Array

    @property
    def worth(self) -> float:
        """The effective sample size: the number of exact observations that would give the same variance."""
        variance = ((self.high - self.low) / (2 * 1.645)) ** 2
        return float((self.share * (1 - self.share)).sum() / max(variance.sum(), 1e-12))


def moved(chances: Array, trained: Array, rounds: int = 200) -> Array:
    """Adjusts the probabilities ``chances`` for label shift, by expectation-maximisation.

    ``trained`` has the shares of the levels in training. The result fits their shares among these images instead.
    """
    shares = trained.copy()
    adjusted = chances
    for _ in range(rounds):
        adjusted = chances * (shares / np.maximum(trained, 1e-9))
        adjusted /= np.maximum(adjusted.sum(axis=1, keepdims=True), 1e-300)
        previous = shares
        shares = adjusted.mean(axis=0)
        if np.abs(shares - previous).max() < 1e-6:
            break

    return adjusted


def by_strata(strata: Levels, weighed: Array, checked: Levels, levels: Levels, random: np.random.Generator) -> Shares:
    """Estimates the shares of all images from the human labels ``levels`` at the positions ``checked``.

    ``strata`` assigns each image to a stratum, and ``weighed`` has its probabilities, with a column per level.
    """
    count = weighed.shape[1]
    sizes = []
    means = []
    stratum_draws = []

    # Each stratum's level shares have a Dirichlet posterior: a weak prior plus its checked images.
    for stratum in np.unique(strata):
        members = strata == stratum
        counts = np.bincount(levels[members[checked]], minlength=count)
        posterior = PRIOR * (TAGGER_TRUST * weighed[members].mean(axis=0) + (1 - TAGGER_TRUST) / count) + counts
        sizes.append(members.sum())
        means.append(posterior / posterior.sum())
        stratum_draws.append(random.dirichlet(CHECKED_WEIGHT * posterior, DRAWS))

    # The strata's sizes are uncertain too. Each draw weights the strata's shares by a draw of their sizes.
    stratum_weights = random.dirichlet(sizes, DRAWS)
    draws = np.einsum("ds,sdl->dl", stratum_weights, np.stack(stratum_draws))
    low, high = np.quantile(draws, [0.05, 0.95], axis=0)
    share = np.average(means, axis=0, weights=sizes)
    return Shares(share, np.minimum(low, share), np.maximum(high, share))
