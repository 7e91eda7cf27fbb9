"""A set of examples as a model sees them: embeddings, probabilities and labels. Needs numpy."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import Any

import numpy as np

from ..errors import log
from .arrays import CHUNK, HASH_ABOVE_COLUMNS, Floats, Indices, Matrix, Pool, array, classes, unit
from .columns import aligned, column_names

WIDEST = 2048  # wider embeddings are projected at random, which bounds the d x d matrix of influence
SOFTMAX_TOLERANCE = 0.05  # how far the sum of a row of probabilities may be from 1
MIN_ROWS_TO_WARN = 10  # that they all have the same predicted class
HASHES = 4  # the sums to which each hashed column is added, so that two columns hardly ever share all


class Hashed:
    """A wide matrix, projected to WIDEST columns by adding each column to a few of them with random signs."""

    def __init__(self, matrix: Matrix) -> None:
        self._matrix = matrix
        self.name = matrix.name
        self.width = WIDEST
        # A slot from WIDEST on stands for the negative sign.
        self._slots = np.random.default_rng(0).integers(2 * WIDEST, size=(HASHES, matrix.width), dtype=np.int16)

    def __getitem__(self, at: Indices) -> Floats:
        sums = np.zeros((len(at), 2 * WIDEST), np.float32)
        for rows, columns, values in self._matrix.entries(at):
            for slots in self._slots:
                np.add.at(sums, (rows, slots[columns]), values / HASHES**0.5)
        return sums[:, :WIDEST] - sums[:, WIDEST:]


class Examples:
    """Synthetic or real examples: embeddings, and the model's probabilities and the labels where known."""

    def __init__(self, prefix: str, embeddings: Any, probabilities: Any, pool: Pool = np.mean) -> None:
        """``prefix`` is "" or "real_", and completes the names of the user's arguments in error messages."""
        matrix = Matrix(prefix + "embeddings", embeddings, pool=pool)
        self.rows = matrix.rows
        self.width = matrix.width

        # Embeddings keep up to WIDEST columns. Wider ones are projected to that, by a matrix or by hashing.
        self._embeddings = Hashed(matrix) if self.width > HASH_ABOVE_COLUMNS else matrix
        self.projection: Floats | None = None
        if self._embeddings.width > WIDEST:
            self.projection = np.random.default_rng(0).standard_normal((self.width, WIDEST), np.float32) / WIDEST**0.5

        self.probabilities: Matrix | None = None
        if probabilities is not None:
            if _has_one_column(probabilities):
                positive = array(probabilities).astype(np.float64)  # the probability of class 1 of two
                probabilities = np.column_stack([1 - positive, positive])
            self.probabilities = Matrix(prefix + "probabilities", probabilities, self.rows)

        self.labels: Indices = np.full(self.rows, -1, dtype=np.intp)  # class numbers; -1 is unlabelled
        self.class_names = column_names(probabilities)

    def chunks(self, rows: Indices, width: int = 0) -> Iterator[Indices]:
        """Splits rows so that their embeddings, probabilities and ``width`` more columns take bounded memory."""
        classes = self.probabilities.width if self.probabilities else 0
        size = max(1, CHUNK // max(self._embeddings.width, width, classes))
        return (rows[start : start + size] for start in range(0, len(rows), size))

    def embeddings(self, rows: Indices) -> Floats:
        """The embeddings of some rows."""
        return self._embeddings[rows] if self.projection is None else self._embeddings[rows] @ self.projection

    def directions(self, rows: Indices) -> Floats:
        """The embeddings of some rows, scaled to length 1."""
        return unit(self.embeddings(rows))

    def centre(self) -> Floats:
        """The mean embedding. Reads every row, and raises if there are several and all are the same."""
        first = self._embeddings[np.arange(1)]
        total = np.zeros(first.size)
        varies = self.rows == 1
        for rows in self.chunks(np.arange(self.rows)):
            chunk = self._embeddings[rows]
            total += chunk.sum(axis=0, dtype=np.float64)
            varies = varies or bool((chunk != first).any())

        if not varies:
            raise ValueError(
                f"all {self.rows} rows of {self._embeddings.name} are identical, so they tell no example from another: "
                "check the model's inputs, or use an earlier layer or a pretrained encoder"
            )

        mean: Floats = (total / self.rows).astype(np.float32)
        return mean if self.projection is None else mean @ self.projection

    def predicted(self, rows: Indices) -> Floats:
        """The probabilities of some rows. Raises if they are not those of a softmax."""
        assert self.probabilities is not None
        probabilities = self.probabilities[rows]
        if probabilities.min() < 0 or np.abs(probabilities.sum(axis=1) - 1).max() > SOFTMAX_TOLERANCE:
            raise ValueError(
                f"the rows of {self.probabilities.name} do not sum to 1 or have negative values: apply softmax to "
                "logits; for regression, detection and multi-label tasks, pass None instead, with targets= for "
                "usefulness or uncertainty= for to_label"
            )

        return probabilities

    def warn_of_one_class(self, predicted: Indices) -> None:
        """Warns if the model gives many examples all the same class."""
        if self.probabilities and len(predicted) >= MIN_ROWS_TO_WARN and (predicted == predicted[0]).all():
            log.warning(
                "the model predicts the one class %d for all %d rows of %s, so they say little: unless the other "
                "classes are that rare, check the model and its inputs, or pass None instead",
                predicted[0],
                len(predicted),
                self.probabilities.name,
            )

    def residuals(self, rows: Indices) -> Floats:
        """onehot(label) - probabilities: the negative gradient of the cross entropy by the logits."""
        residuals = -self.predicted(rows)
        label_cells = (np.arange(len(rows)), self.labels[rows])
        residuals[label_cells] = 0
        residuals[label_cells] = -residuals.sum(axis=1)  # 1 - probability would round to 0 for a confident model
        return residuals


def _has_one_column(value: Any) -> bool:
    shape = value.shape if hasattr(value, "shape") else array(value[:1]).shape
    return tuple(shape[1:]) in ((), (1,))


def read_pair(embeddings: Any, probabilities: Any, real_embeddings: Any, real_probabilities: Any) -> list[Examples]:
    """The samples and the real examples, with their columns in the same order."""
    return [
        Examples("", embeddings, probabilities),
        Examples(
            "real_",
            aligned("real_embeddings", real_embeddings, column_names(embeddings)),
            aligned("real_probabilities", real_probabilities, column_names(probabilities)),
        ),
    ]


def number_classes(made: Examples, real: Examples, labels: Any, real_labels: Any) -> list[Any]:
    """Validates both sets, sets their ``labels`` to class numbers, and returns the names of the classes."""
    if made.width != real.width:
        raise ValueError(
            f"embeddings have {made.width} columns and real_embeddings {real.width}: "
            "compute both with the same layer of the same model"
        )

    widths = {side.probabilities.width for side in (made, real) if side.probabilities}
    if len(widths) > 1:
        raise ValueError(f"probabilities and real_probabilities have different numbers of classes: {sorted(widths)}")

    for side in (made, real):
        side.centre()  # raises for identical embeddings
        if side.probabilities:  # raises for logits and regression outputs
            predicted = [side.predicted(rows).argmax(axis=1) for rows in side.chunks(np.arange(side.rows))]
            side.warn_of_one_class(np.concatenate(predicted))

    if labels is None:
        if real_labels is not None:
            raise ValueError("real_labels need labels of the training samples, too")
        if made.probabilities or real.probabilities:
            log.warning("probabilities are not used without the samples' labels: pass labels too, or None for both")

        # Without labels, all examples form one class.
        made.labels[:] = 0
        real.labels[:] = 0
        made.probabilities = None  # turns influence off, which needs those of both sides
        return ["all"]

    return _number_labels(made, real, labels, real_labels, max(widths, default=0))


def _number_labels(synthetic: Examples, real: Examples, labels: Any, real_labels: Any, columns: int) -> list[Any]:
    """Sets both sides' class numbers, and returns the classes. ``columns`` is the width of the probabilities, or 0."""
    # With probabilities, the classes are their columns: by name if all labels are column names, and else by number.
    # Without them, the classes are numbered as they occur.
    names = synthetic.class_names or real.class_names
    real_labels = aligned("real_labels", real_labels, names or column_names(labels))  # these may be one-hot
    labels = aligned("labels", labels, names)
    one_hot = any(len(getattr(side, "shape", ())) == 2 and side.shape[1] > 1 for side in (labels, real_labels))

    # Number the labels by the names and, if one is not among them, start again with the numbers. classes() adds
    # each label that it does not find to known:
    #
    #   column names  columns  labels    known
    #   cat, dog      2        dog, cat  cat: 0, dog: 1
    #   cat, dog      2        1, 0      0: 0, 1: 1
    #   none          0        dog, cat  dog: 0, cat: 1
    for keys in ([] if one_hot else names, range(columns)):
        known = {key: number for number, key in enumerate(keys)}
        synthetic.labels = classes("labels", labels, synthetic.rows, known)
        if real_labels is not None:
            real.labels = classes("real_labels", real_labels, real.rows, known)
        if len(known) == len(keys):  # every label was among the keys
            break

    if synthetic.labels.min() < 0:
        raise ValueError(f"labels[{synthetic.labels.argmin()}] is missing: every training sample needs its class")
    if columns and len(known) > columns:
        raise ValueError(
            f"the label {list(known)[columns]!r} is not a column of the probabilities: use 0 to {columns - 1}"
        )
    if real.labels.max() >= 0 and not np.isin(real.labels, synthetic.labels).any():
        raise ValueError("labels and real_labels have no class in common: use the same class names")
    return list(known)


def guess_classes(made: Examples, real: Examples, count: int) -> None:
    """Gives unlabelled real examples the model's prediction or, without one, the class with the nearest centroid."""
    missing = np.flatnonzero(real.labels < 0)
    if len(missing):
        affinity = class_affinity(made, real, count)
        for rows in real.chunks(missing, count):
            real.labels[rows] = affinity(rows).argmax(axis=1)


def class_affinity(synthetic: Examples, real: Examples, class_count: int) -> Callable[[Indices], Floats]:
    """A function from real rows to their probabilities or, without those, their cosines to the classes' centroids."""
    if real.probabilities:
        return real.predicted

    centroids: Floats = np.zeros((class_count, min(synthetic.width, WIDEST)), np.float32)
    for rows in synthetic.chunks(np.arange(synthetic.rows)):
        np.add.at(centroids, synthetic.labels[rows], synthetic.directions(rows))

    directions = unit(centroids)
    return lambda rows: real.directions(rows) @ directions.T
