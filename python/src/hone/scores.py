"""Scores of training samples: how useful each is for real data. These functions need numpy."""

from __future__ import annotations

import math
from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass
from typing import Any

from .sample import Sample

__all__ = ["ScoreCheck", "check_scores", "usefulness"]


def usefulness(  # noqa: PLR0917 - three arrays for each side
    embeddings: Any,
    probabilities: Any = None,
    labels: Any = None,
    real_embeddings: Any = None,
    real_probabilities: Any = None,
    real_labels: Any = None,
    *,
    targets: Any = None,
    real_targets: Any = None,
    subsample: int = 1_500,
) -> Any:
    """Scores each training sample between 0 and 1 by how useful it is for the real examples.

    >>> run.log_scores(samples, hone.usefulness(embeddings, probabilities, labels,      # doctest: +SKIP
    ...                                         real_embeddings, real_probabilities, real_labels))

    Arguments are numpy arrays or tensors with one row per training sample, or per real example. ``embeddings`` are the
    inputs of the model's last layer, ``probabilities`` its softmax outputs, and ``labels`` their column numbers.

    The score is a percentile within the sample's class, of the sum of two ranks: *influence*, by how much training on
    the sample lowers the loss on the labelled real examples, and *likeness*, how real the sample looks. Entries of
    ``real_labels`` may be missing (None, NaN or negative), or all of it; the model's prediction is then the class.
    Without real labels or probabilities, the score is likeness alone. With embeddings alone, all samples are one class,
    which serves detection, segmentation and regression:

    >>> hone.usefulness(embeddings, real_embeddings=real_embeddings)                    # doctest: +SKIP

    The samples of a class without real examples all score 0.5, with a warning. So do all samples if a two-sample test
    finds no difference between them and at least 100 real examples.

    Inputs are read in chunks, and likeness is fitted to at most ``subsample`` synthetic and as many real examples of a
    class, so time grows linearly and memory is bounded. Raises :class:`ValueError` for inputs that do not fit together.
    """
    from .examples import Examples
    from .scoring import score

    if real_embeddings is None:
        raise ValueError("real_embeddings is required, as in hone.usefulness(embeddings, real_embeddings=...)")
    if subsample < 2:
        raise ValueError(f"subsample={subsample}: at least 2 examples are needed")
    made, real = Examples("", embeddings, probabilities), Examples("real_", real_embeddings, real_probabilities)
    return score(made, real, labels, real_labels, subsample, targets, real_targets)


@dataclass(frozen=True)
class ScoreCheck:
    """The result of :func:`check_scores`; true if the scores are useful."""

    wins: int
    """Real examples on which the model of the high-scoring half is better."""
    losses: int
    """Real examples on which the model of the low-scoring half is better."""

    def __bool__(self) -> bool:
        return self.wins - self.losses > 2 * math.sqrt(self.wins + self.losses)

    def __str__(self) -> str:
        verdict = "useful" if self else "not shown to be useful"
        if ScoreCheck(self.losses, self.wins):
            verdict = "harmful, perhaps with the wrong sign"
        return f"the scores are {verdict}: the high half wins on {self.wins} real examples and loses on {self.losses}"


def check_scores(
    samples: Iterable[Sample | Mapping[str, Any]],
    scores: Any,
    evaluate: Callable[[Any], Any],
    labels: Any = None,
) -> ScoreCheck:
    """Tests whether tilting by your own scores would help, at the cost of two trainings on half of the samples.

    >>> if check := hone.check_scores(samples, scores, train_and_test, labels):         # doctest: +SKIP
    ...     run.log_scores(samples, scores)

    The server's permutation test shows that factors predict the scores, not that the scores are useful. This check
    splits each class at the median of what the samples' factors predict, and calls ``evaluate`` with the positions of
    each half. ``evaluate`` trains a model on those samples and returns, for each real example, whether the model is
    right, or a number that is higher where it is better. A sign test compares the two.

    ``samples`` are those of a dataset, or mappings from factor to level.
    """
    import numpy as np

    from .arrays import array, by_class, classes, percentiles

    levels = [{**s.scenario, **s.levels} if isinstance(s, Sample) else s for s in samples]
    values = array(scores).astype(float).ravel()
    if len(values) != len(levels) or not np.isfinite(values).all():
        raise ValueError(f"pass one finite score for each of the {len(levels)} samples")
    known: dict[Any, int] = {}
    numbers = classes("labels", np.zeros(len(values)) if labels is None else labels, len(values), known)
    groups = by_class(numbers, len(known))
    ranks, predicted = np.zeros(len(values)), np.zeros(len(values))
    for rows in groups:
        ranks[rows] = percentiles(values[rows]) - 0.5
    for factor in sorted({name for sample in levels for name in sample}):
        level = np.unique([str(sample.get(factor)) for sample in levels], return_inverse=True)[1]
        residuals = ranks.copy()
        for cell in (level, np.unique(level * len(known) + numbers, return_inverse=True)[1]):
            effects = (np.bincount(cell, residuals) / (np.bincount(cell) + 10))[cell]  # ridge regression
            predicted += effects
            residuals -= effects
    ties = np.random.default_rng(0).random(len(values))
    ordered = [rows[np.lexsort((ties[rows], predicted[rows]))] for rows in groups]
    low = np.sort(np.concatenate([rows[: len(rows) // 2] for rows in ordered]))
    high = np.sort(np.concatenate([rows[len(rows) - len(rows) // 2 :] for rows in ordered]))
    better, worse = (array(evaluate(half)).astype(float).ravel() for half in (high, low))
    if better.shape != worse.shape or len(better) < 2:
        raise ValueError("evaluate must return one value for each real example, not an accuracy")
    return ScoreCheck(int((better > worse).sum()), int((better < worse).sum()))
