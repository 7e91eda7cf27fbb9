"""Chooses the real examples to label. The function needs numpy."""

from __future__ import annotations

from typing import Any


def to_label(
    embeddings: Any,
    probabilities: Any,
    n: int,
    *,
    labelled: Any = None,
    uncertainty: Any = None,
    out_of_scope: Any = None,
) -> list[int]:
    """Returns the rows of the ``n`` unlabelled real examples that are most worth labelling, the best first.

    >>> hone.to_label([[1, 0], [1, 0], [0, 1], [0, 1]], None, 1, labelled=[0])
    [2]

    ``embeddings`` and ``probabilities`` are as for :func:`usefulness`, with a row for each real example, labelled or
    not; feature maps are pooled by their maximum. ``labelled`` has the rows that are labelled already, or a boolean for
    each row. Label in about three batches, and retrain between them:

    >>> labelled += hone.to_label(*model(real), 30, labelled=labelled)                  # doctest: +SKIP

    Each choice is the example that is most similar to uncertain examples that no labelled or chosen example represents
    yet. An example's uncertainty is 1 minus the difference of its two highest probabilities. For detection and
    regression, pass None as ``probabilities``, and optionally a non-negative ``uncertainty`` for each example, such as
    that of :func:`match_boxes`; it also scales the gain of choosing that example. If both are given, they are
    multiplied. With neither, the choice covers all examples evenly. The objective is that of Uncertainty Herding (Bae
    et al., ICLR 2025).

    If the pool may have examples of none of the classes, pass ``out_of_scope`` from the first batch on: the rows whose
    answer was "none of these", at first an empty list. They count as labelled. Examples that resemble them are then
    avoided, as are those in which the model has the least confidence, unless similar ones were labelled with a class.

    The chosen examples are not a random sample, so do not measure accuracy on them.

    The result is deterministic. Inputs are read in chunks, and the choice is made among 5,000 candidates, or 16 times
    ``n`` if that is more, drawn in proportion to their uncertainty. Raises :class:`ValueError` for inputs that do not
    fit together, and warns on the logger ``hone`` if the model predicts a single class or duplicates had to be chosen.
    """
    from .selection import select

    return select(embeddings, probabilities, n, labelled, uncertainty, outside=out_of_scope)
