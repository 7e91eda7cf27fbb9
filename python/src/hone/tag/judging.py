"""Evaluates one factor on real images: selects a tagger, estimates the shares, and assigns confident tags.

A tagger is a classifier of the factor's levels, trained on generated samples. There is one for each view, a feature
extractor. A checked image is a real image that a person has labelled.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass

import numpy as np

from .certainty import threshold
from .classifier import Classifier, Levels, fit
from .shares import Shares, by_strata, moved
from .views import Array

__all__ = ["LEAST", "NONE", "Factor", "Judged", "doubted", "judge"]

Positions = Levels
"""An array of integers that are positions among the images, and not level indices."""

NONE = "none of these"
"""The answer for an image that shows none of the space's levels."""
UNCLEAR = "cannot tell"
"""The answer for an image in which the factor is not visible. Dropping such images would bias the other shares."""
LEAST = 20
"""The minimum number of checked images for reporting shares."""
RETRAIN_BELOW = 0.8
"""If a smaller fraction of the images is tagged, the tagger is retrained with the checked ones."""
CHECKED_WEIGHT = 10.0
"""In retraining, a checked image counts as this many samples."""
FOLDS = 4
"""The folds of the cross-validation by which a retrained tagger predicts the checked images."""
CLEARLY_BETTER = 3
"""Shares use the retrained tagger only if it gets more than this many additional images right; fewer may be chance."""
MAX_DISAGREEMENT = 0.25
"""A tagger that contradicts a larger fraction of the answers is itself suspect."""


@dataclass(frozen=True)
class Factor:
    """The trained taggers of a factor, with their training data."""

    levels: Sequence[str]
    truth: Levels
    """The level of each sample; -1 where it is none of these."""
    samples: Mapping[str, Array]
    """The features of each sample, by view."""
    taggers: Mapping[str, Classifier]
    """By view."""

    @property
    def trained(self) -> Array:
        """The shares of the levels among the samples."""
        counts = np.bincount(self.truth[self.truth >= 0], minlength=len(self.levels))
        shares: Array = counts / counts.sum()
        return shares


@dataclass(frozen=True)
class Judged:
    """The estimates for one factor on real images."""

    view: str
    """The view of the tagger that is most accurate on the checked images."""
    right: int
    """How many checked images that tagger got right."""
    levels: list[str]
    """The factor's levels, plus NONE and UNCLEAR if the person gave those answers."""
    shares: Shares
    tags: list[str]
    """A level per image, or ``""`` where the tagger is not confident."""


def judge(
    factor: Factor,
    seen: Mapping[str, Array],
    checked: Positions,
    answers: Sequence[str],
    random: np.random.Generator,
) -> Judged:
    """Estimates shares and tags, given the human ``answers`` for the images at the positions ``checked``.

    ``seen`` has the features by view, with a row per image.
    """
    levels = [*factor.levels, *(other for other in (NONE, UNCLEAR) if other in answers)]
    answered_levels = np.array([levels.index(answer) for answer in answers])
    clear = np.array([answer != UNCLEAR for answer in answers])
    clear_rows = checked[clear]
    clear_labels = answered_levels[clear]

    # Choose the view, or feature extractor, whose tagger does best on the answers other than UNCLEAR.
    by_view = {view: tagger.chances(seen[view]) for view, tagger in factor.taggers.items()}
    view = _best_view(by_view, clear_rows, clear_labels)
    probabilities = by_view[view]
    right = int((probabilities.argmax(axis=1)[clear_rows] == clear_labels).sum())

    # The images are stratified by predicted level, and their probabilities adjusted for label shift.
    strata = probabilities.argmax(axis=1)
    adjusted = moved(probabilities, factor.trained)

    # If few images can be tagged, try a tagger that is retrained with the checked images. It replaces the first one for
    # the tags if it tags more, and for the shares if it is clearly more accurate.
    confident, predicted_levels = _confident_tags(probabilities, clear_rows, clear_labels)
    if confident.mean() < RETRAIN_BELOW:
        retrained = _retrain_with_checked(factor, view, seen[view], clear_rows, clear_labels)
        confident_after, levels_after = _confident_tags(retrained, clear_rows, clear_labels)
        if confident_after.mean() > confident.mean():
            confident = confident_after
            predicted_levels = levels_after
        if (retrained.argmax(axis=1)[clear_rows] == clear_labels).sum() > right + CLEARLY_BETTER:
            strata = retrained.argmax(axis=1)
            adjusted = retrained

    # NONE and UNCLEAR get the probability 0.
    padded = np.zeros((len(probabilities), len(levels)))
    padded[:, : probabilities.shape[1]] = adjusted
    shares = by_strata(strata, padded, checked, answered_levels, random)

    # A person's answer overrides the tag of a checked image.
    tag_names = [levels[level] if is_confident else "" for level, is_confident in zip(predicted_levels, confident)]
    for index, answer in zip(checked, answers):
        tag_names[index] = "" if answer == UNCLEAR else answer
    return Judged(view, right, levels, shares, tag_names)


def _best_view(by_view: Mapping[str, Array], checked_rows: Positions, answered_levels: Levels) -> str:
    """The view whose tagger is most accurate, with ties broken by log-likelihood."""

    def score(view: str) -> tuple[int, float]:
        probabilities = by_view[view][checked_rows]
        known = answered_levels < probabilities.shape[1]  # leaves out NONE, for which a tagger has no column
        log_likelihood = np.log(probabilities[known, answered_levels[known]] + 1e-3).sum()
        return int((probabilities.argmax(axis=1) == answered_levels).sum()), float(log_likelihood)

    return max(by_view, key=score)


def _confident_tags(probabilities: Array, checked_rows: Positions, answered_levels: Levels) -> tuple[Array, Levels]:
    """For each image, 1.0 if it is confident enough to tag and else 0.0; and the predicted levels."""
    confidence = probabilities.max(axis=1)
    predicted_levels = probabilities.argmax(axis=1)
    cutoff = threshold(confidence, confidence[checked_rows], predicted_levels[checked_rows] == answered_levels)
    return (confidence >= cutoff).astype(np.float64), predicted_levels


def _retrain_with_checked(factor: Factor, view: str, features: Array, checked_rows: Positions, truth: Levels) -> Array:
    """Probabilities after retraining with the checked images, whose own predictions are cross-validated."""
    # Only the factor's own levels can be trained on, in checked images as in samples.
    known = truth < len(factor.levels)
    checked_rows = checked_rows[known]
    truth = truth[known]
    usable = factor.truth >= 0
    samples = factor.samples[view][usable]

    def retrain(included: Positions) -> Classifier:
        counts = np.concatenate([np.ones(len(samples)), np.full(len(included), CHECKED_WEIGHT)])
        rows = np.concatenate([samples, features[checked_rows[included]]])
        labels = np.concatenate([factor.truth[usable], truth[included]])
        return fit(rows, labels, len(factor.levels), penalty=0.5, counts=counts)

    all_rows = np.arange(len(checked_rows))
    probabilities = retrain(all_rows).chances(features)
    for fold in range(FOLDS):
        held_out = all_rows % FOLDS == fold
        if held_out.any():
            probabilities[checked_rows[held_out]] = retrain(all_rows[~held_out]).chances(
                features[checked_rows[held_out]]
            )
    return probabilities


def doubted(factor: Factor, seen: Mapping[str, Array], answers: Sequence[str], most: int) -> list[int]:
    """The answers to ask again: those that the best tagger finds least likely.

    ``seen`` has a row per answer, and no answer may be UNCLEAR. People get a few percent of their answers wrong,
    which is enough to bias the intervals.
    """
    levels = [*factor.levels, NONE]
    truth = np.array([levels.index(answer) for answer in answers])
    all_rows = np.arange(len(truth))
    by_view = {view: tagger.chances(seen[view]) for view, tagger in factor.taggers.items()}
    probabilities = by_view[_best_view(by_view, all_rows, truth)]

    wrong = probabilities.argmax(axis=1) != truth
    if wrong.mean() > MAX_DISAGREEMENT:
        return []

    # Rank the answers by their probability, relative to that of the predicted level. NONE has the probability 0.
    with_none = np.pad(probabilities, ((0, 0), (0, 1)))
    order = np.argsort(with_none[all_rows, truth] / probabilities.max(axis=1))
    return [int(i) for i in order if wrong[i]][:most]
