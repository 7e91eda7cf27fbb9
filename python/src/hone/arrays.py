"""Arrays, tensors and labels as the scoring functions read them. Needs numpy."""

from __future__ import annotations

from typing import Any

import numpy as np
from numpy.typing import NDArray

from .rows import plain

__all__ = ["CHUNK", "Floats", "Indices", "Matrix", "array", "by_class", "classes", "percentiles"]

Floats = NDArray[np.floating[Any]]
Indices = NDArray[np.intp]

CHUNK = 1 << 23  # values that are converted and multiplied at a time


def array(value: Any) -> NDArray[Any]:
    """A numpy array of an array, a list, a data frame, or a tensor on any device."""
    if hasattr(value, "detach"):
        value = value.detach().cpu()
        return np.asarray(value.float() if value.is_floating_point() else value)  # numpy has no bfloat16
    return np.asarray(value.toarray() if hasattr(value, "toarray") else value)


class Matrix:
    """A matrix with one row per example, read in chunks: a memory map or a GPU tensor is never copied whole."""

    def __init__(self, name: str, value: Any, rows: int | None = None) -> None:
        self.name = name
        self._value = value if hasattr(value, "detach") or hasattr(value, "tocsr") else np.asarray(value)
        shape = tuple(self._value.shape)
        if len(shape) != 2 or 0 in shape:
            raise ValueError(f"{name} has the shape {shape}: pass a matrix with one row per example")
        if rows is not None and shape[0] != rows:
            raise ValueError(f"{name} has {shape[0]} rows, but the embeddings have {rows}")
        self.rows: int = shape[0]
        self.width: int = shape[1]

    def __getitem__(self, at: Indices) -> Floats:
        rows: Floats = array(self._value[at]).astype(np.float32, copy=False)
        finite = np.isfinite(rows).all(axis=1)
        if not finite.all():
            raise ValueError(f"row {at[finite.argmin()]} of {self.name} has NaN or infinity")
        return rows


def classes(name: str, labels: Any, rows: int, known: dict[Any, int]) -> Indices:
    """Class numbers of labels; -1 for None, NaN and negative numbers. New labels are added to ``known``."""
    values = array(labels)
    if values.ndim == 2 and values.shape[1] == 1:
        values = values[:, 0]
    elif values.ndim == 2 and values.dtype != object and np.allclose(values.sum(axis=1), 1):  # one-hot
        values = values.argmax(axis=1)
    if values.shape != (rows,):
        raise ValueError(f"{name} has the shape {values.shape}: pass one class for each of the {rows} examples")

    def number(label: Any) -> int:
        if label is None or (isinstance(label, (int, float)) and label < 0):
            return -1
        if isinstance(label, float) and not label.is_integer():
            raise ValueError(f"{name} has the value {label}, not a class: for regression, pass only embeddings")
        return known.setdefault(label, len(known))

    return np.array([number(plain(label)) for label in values.tolist()], dtype=np.intp)


def by_class(labels: Indices, count: int) -> list[Indices]:
    """The rows of each of the classes 0 to count - 1, ascending."""
    order = np.argsort(labels, kind="stable")
    ends = np.searchsorted(labels[order], np.arange(count + 1))
    return [order[ends[c] : ends[c + 1]] for c in range(count)]


def percentiles(values: Floats) -> Floats:
    """Ranks between 0 and 1, with mean 0.5; ties share their mean rank."""
    _, at, counts = np.unique(values, return_inverse=True, return_counts=True)
    ranks: Floats = ((np.cumsum(counts) - counts / 2) / max(1, len(values)))[at]
    return ranks
