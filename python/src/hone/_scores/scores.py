"""Scores and weights of training samples: how useful each is for real data. These functions need numpy."""

from __future__ import annotations

import math
from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass
from typing import Any

from .._data.sample import Sample

__all__ = ["ScoreCheck", "check_scores", "sample_weights", "usefulness"]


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
    inputs of the model's last layer, ``probabilities`` its softmax outputs, and ``labels`` their column numbers. Pass
    all real examples: entries of ``real_labels`` may be missing (None, NaN or negative), or all of it, and the model's
    prediction is then the class. A class that the model hardly predicts borrows its most likely unlabelled examples.

    For detection, keypoints and regression, pass ``targets`` and ``real_targets``: numeric matrices that describe each
    example's labels, such as those of :func:`match_boxes`. A row of NaN is an unlabelled example, and a single NaN
    counts as its column's mean. Without any labels, pass the embeddings alone.

    >>> hone.usefulness(maps, real_embeddings=real, targets=targets, real_targets=real_targets)  # doctest: +SKIP

    Embeddings may be feature maps (examples, channels, height, width), a list of such maps in different sizes,
    or tokens (examples, tokens, channels); they are averaged over positions.

    Data frames of pandas, polars or Arrow are paired by their column names, and their rows by position. The column
    names of ``probabilities`` may be the labels. Masked and null values count as NaN. Embeddings may be sparse.

    The score is a percentile within the sample's class, of a sum of ranks. *Matching* is how much denser real examples
    are than samples around the sample's embedding, and around its targets. Without targets, *likeness* is how real it
    looks: within its class and, if the domain gap is large, among all real examples. With probabilities, *influence*
    is how much training on it lowers the loss on the labelled real examples. Samples without any target, such as those
    with an empty mask, are ranked among themselves.

    The samples of a class without real examples all score 0.5, with a warning. So do all samples if a two-sample test
    finds no difference between them and at least 100 real examples.

    Inputs are read in chunks, and kernels are fitted to at most ``subsample`` synthetic and as many real examples of a
    class, so time grows linearly and memory is bounded. Raises :class:`ValueError` for inputs that do not fit together.
    """
    from .examples import read_pair
    from .scoring import score
    from .targets import read_targets

    if real_embeddings is None:
        raise ValueError("real_embeddings is required, as in hone.usefulness(embeddings, real_embeddings=...)")
    if subsample < 2:
        raise ValueError(f"subsample={subsample}: at least 2 examples are needed")

    synthetic, real = read_pair(embeddings, probabilities, real_embeddings, real_probabilities)
    target_pair = read_targets(targets, synthetic.rows, real_targets, real.rows)
    return score(synthetic, real, labels, real_labels, subsample, targets=target_pair)


def sample_weights(  # noqa: PLR0917 - the arguments of usefulness
    embeddings: Any,
    probabilities: Any = None,
    labels: Any = None,
    real_embeddings: Any = None,
    real_probabilities: Any = None,
    real_labels: Any = None,
) -> Any:
    """Weights for the training loss of a classifier, if the real examples are unlabelled or may not be trained on.

    >>> weights = hone.sample_weights(*model(inputs), labels, *model(real), real_labels)  # doctest: +SKIP
    >>> model = train(inputs, labels, sample_weight=weights)                            # doctest: +SKIP

    The arguments are those of :func:`usefulness`, from a model that was trained on the samples without weights;
    ``labels`` and ``real_embeddings`` are required. The result has a positive weight for each sample, with mean 1 in
    each class. **If you may train on the labelled real examples, do that instead**, with :func:`mixed_batches`: it
    gains more.

    The weights first match each class's embeddings to the real ones. With real labels, they then lower the real loss of
    a kernel regression that stands in for your model. Both stages take small steps, with a stopping rule: each half of
    the real examples fits weights, and the other half decides when to stop. If no step helps, all weights are 1, with
    a warning.

    Samples are weighted in random blocks of a few thousand, so time grows linearly and memory is bounded. Raises
    :class:`ValueError` for inputs that do not fit together.
    """
    from .examples import number_classes, read_pair
    from .weighting import weigh

    if labels is None or real_embeddings is None:
        raise ValueError("labels and real_embeddings are required: sample_weights serves only classification")
    synthetic, real = read_pair(embeddings, probabilities, real_embeddings, real_probabilities)
    return weigh(synthetic, real, len(number_classes(synthetic, real, labels, real_labels)))


@dataclass(frozen=True)
class ScoreCheck:
    """The result of :func:`check_scores`; true if the scores are useful."""

    wins: int
    """Real examples on which the model of the high-scoring half is better."""
    losses: int
    """Real examples on which the model of the low-scoring half is better."""

    def __bool__(self) -> bool:
        # A sign test: the difference must exceed two standard deviations.
        return self.wins - self.losses > 2 * math.sqrt(self.wins + self.losses)

    def __str__(self) -> str:
        verdict = "useful" if self else "not shown to be useful"
        if ScoreCheck(self.losses, self.wins):  # the same test, with the halves swapped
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

    The server's test shows that factors predict the scores, not that the scores are useful. This check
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

    class_numbers: dict[Any, int] = {}
    numbers = classes("labels", np.zeros(len(values)) if labels is None else labels, len(values), class_numbers)
    groups = by_class(numbers, len(class_numbers))

    # Rank the scores within each class, centred on 0.
    ranks = np.zeros(len(values))
    predicted = np.zeros(len(values))
    for rows in groups:
        ranks[rows] = percentiles(values[rows]) - 0.5

    # Predict the ranks from the factors. Each factor adds the mean rank of its levels, and then the mean of what
    # remains for each pair of a level and a class. ``cell`` has each sample's level or pair as a number. Each mean has
    # 10 further samples of rank 0, which shrinks the effects of rare cells.
    for factor in sorted({name for sample in levels for name in sample}):
        _, level = np.unique([str(sample.get(factor)) for sample in levels], return_inverse=True)
        _, level_and_class = np.unique(level * len(class_numbers) + numbers, return_inverse=True)
        residuals = ranks.copy()
        for cell in (level, level_and_class):
            effects = (np.bincount(cell, residuals) / (np.bincount(cell) + 10))[cell]  # ridge regression
            predicted += effects
            residuals -= effects

    # Split each class at the median prediction, with ties in random order, and compare the two halves' models.
    ties = np.random.default_rng(0).random(len(values))
    ordered = [rows[np.lexsort((ties[rows], predicted[rows]))] for rows in groups]
    low = np.sort(np.concatenate([rows[: len(rows) // 2] for rows in ordered]))
    high = np.sort(np.concatenate([rows[len(rows) - len(rows) // 2 :] for rows in ordered]))

    high_results, low_results = (array(evaluate(half)).astype(float).ravel() for half in (high, low))
    if high_results.shape != low_results.shape or len(high_results) < 2:
        raise ValueError("evaluate must return one value for each real example, not an accuracy")
    return ScoreCheck(wins=int((high_results > low_results).sum()), losses=int((high_results < low_results).sum()))
