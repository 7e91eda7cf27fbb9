"""Arrays, tensors and labels as the scoring functions read them. Needs numpy.

Other libraries are recognised without importing them: a PyTorch tensor has ``detach``, and a sparse matrix of scipy
has ``tocsr`` and ``toarray``. Embeddings have one of three shapes: (examples, channels); tokens, as (examples, tokens,
channels); or feature maps, as (examples, channels, height, width). Pooling reduces the last two to the first.
"""

from __future__ import annotations

import math
from collections.abc import Callable, Iterator
from typing import Any

import numpy as np
from numpy.ma import MaskedArray
from numpy.typing import NDArray

from .._outcomes.rows import MISSING, plain
from ..errors import log

Floats = NDArray[np.floating[Any]]
Indices = NDArray[np.intp]
Pool = Callable[[Floats, tuple[int, ...]], Any]  # reduces these axes, as numpy.mean does

CHUNK = 1 << 23  # values that are converted and multiplied at a time
HASH_ABOVE_COLUMNS = 8192  # examples.py hashes wider embeddings: their projection matrix would take over 64 MiB
DENSE_LIMIT = 1 << 28  # values of a sparse matrix that may be made dense at once


def array(value: Any) -> NDArray[Any]:
    """A numpy array of an array, a list, a data frame, or a tensor on any device.

    Masked and missing values become NaN, or None among objects.
    """
    if _is_sparse(value) and math.prod(value.shape) > DENSE_LIMIT:
        raise MemoryError(f"a sparse matrix of the shape {value.shape} is too large as labels: pass fewer columns")

    if hasattr(value, "detach"):  # a tensor
        value = value.detach().cpu()
        value = value.to_dense() if hasattr(value, "to_dense") else value
        return np.asarray(value.float() if value.is_floating_point() else value)  # numpy has no bfloat16

    is_list = isinstance(value, (list, tuple))
    if is_list and any(hasattr(item, "detach") or isinstance(item, MaskedArray) for item in value):
        value = [array(item) for item in value]

    values = np.asarray(value.toarray() if hasattr(value, "toarray") else value)
    if isinstance(value, MaskedArray) and value.mask.any():
        is_numeric = values.dtype.kind in "biuf"  # boolean, signed, unsigned or float
        return np.where(value.mask, np.nan if is_numeric else np.array(None), values)

    if values.dtype == object:
        missing = np.vectorize(lambda item: type(item).__name__ in MISSING, [bool])(values)
        return np.where(missing, np.array(None), values)
    return values


def _is_sparse(value: Any) -> bool:
    """Whether the value is a sparse matrix of scipy or PyTorch."""
    return hasattr(value, "tocsr") or (hasattr(value, "detach") and "sparse" in str(getattr(value, "layout", "")))


class Matrix:
    """A matrix with one row per example, read in chunks: a memory map or a GPU tensor is never copied whole."""

    def __init__(self, name: str, value: Any, rows: int | None = None, *, pool: Pool | None = None) -> None:
        """``name`` is the argument's name for errors, and ``rows`` the expected number of rows.

        Without ``pool``, the value must have two dimensions. With it, an example may also be a feature map, which
        ``pool`` reduces, or tokens, which are averaged.
        """
        self.name = name
        self._pool = pool or np.mean
        if pool and isinstance(value, (list, tuple)) and value and hasattr(value[0], "shape"):
            value = [_pooled_example(name, array(item), pool) for item in value]

        try:
            self._value = _indexable(value)
        except ValueError:
            raise ValueError(f"the rows of {name} differ in length: pass a matrix with one row per example") from None

        shape = tuple(self._value.shape)
        if len(shape) < 2 or 0 in shape or (len(shape) > 2 and not pool):
            raise ValueError(f"{name} has the shape {shape}: pass a matrix with one row per example")
        if rows is not None and shape[0] != rows:
            raise ValueError(f"{name} has {shape[0]} rows, but the embeddings have {rows}")

        if len(shape) == 4 and _seems_channels_last(*shape[1:]):
            log.warning(
                "%s has the shape %s, and is read as (examples, channels, height, width): if the last axis has the "
                "channels, move it to the second place",
                name,
                shape,
            )

        self.rows: int = shape[0]
        self.width: int = shape[_channel_axis(shape)]
        self.size: int = math.prod(shape[1:])
        """The values of one example, before pooling."""

    def __getitem__(self, at: Indices) -> Floats:
        """The rows at these positions, pooled and as float32. Raises ValueError unless all values are finite."""
        step = max(1, CHUNK // self.size)
        if len(at) > step:
            return np.concatenate([self[at[start : start + step]] for start in range(0, len(at), step)])

        try:
            rows = _pooled(array(self._select(at)), self._pool)
        except (ValueError, TypeError):
            raise ValueError(f"{self.name} has values that are not numbers") from None

        finite = np.isfinite(rows).all(axis=1)
        if not finite.all():
            raise ValueError(f"row {at[finite.argmin()]} of {self.name} has NaN or infinity")
        return rows

    def entries(self, at: Indices) -> Iterator[tuple[Indices, Indices, Floats]]:
        """The values of some rows that are not 0, in chunks: their positions in ``at``, columns and values.

        A chunk of a single row has one position, which broadcasts against its columns.
        """
        if hasattr(self._value, "tocsr"):  # its cost must not depend on the width
            chunk = self._value[at].tocoo()
            if np.isfinite(chunk.data).all():  # otherwise, the loop below reports the row
                yield chunk.row, chunk.col, chunk.data
                return

        for position in range(len(at)):
            row = self[at[position : position + 1]][0]
            columns = np.flatnonzero(row)
            yield np.array(position), columns, row[columns]

    def _select(self, at: Indices) -> Any:
        if getattr(self._value, "is_sparse", False):  # a sparse tensor cannot be indexed by an array
            return self._value.index_select(0, self._value.indices().new_tensor(at))
        return self._value[at]


def _seems_channels_last(height: int, width: int, channels: int) -> bool:
    """Whether the axes of a feature map are plausible in this order, as in (7, 7, 512) but not in (512, 7, 7)."""
    side = max(height, width)
    return channels > side and (height == width or channels >= 2 * side)


def _indexable(value: Any) -> Any:
    """Converts a matrix to a form from which rows can be selected, without making a sparse one dense."""
    if hasattr(value, "detach"):
        return value.to_sparse_coo().coalesce() if _is_sparse(value) else value
    return value.tocsr() if _is_sparse(value) else array(value)


def _channel_axis(shape: tuple[int, ...]) -> int:
    """Tokens have their channels last, and feature maps have them first, as in PyTorch."""
    return 2 if len(shape) == 3 else 1


def _pooled_example(name: str, example: NDArray[Any], pool: Pool) -> Floats:
    """The embedding of one entry of a list, whose feature maps may differ in size."""
    if example.ndim in (2, 4) and len(example) == 1:  # a batch of one
        example = example[0]
    if example.ndim not in (1, 3):
        raise ValueError(
            f"{name} is a list of arrays of the shape {example.shape}: concatenate a list of batches, or give each "
            "example a vector or a feature map (channels, height, width)"
        )

    embedding: Floats = _pooled(example[None], pool)[0]
    return embedding


def _pooled(values: NDArray[Any], pool: Pool) -> Floats:
    """A row per example: feature maps are reduced by ``pool``, and tokens are averaged."""
    floats: Floats = values.astype(np.float32, copy=False)
    positions = tuple(axis for axis in range(1, floats.ndim) if axis != _channel_axis(floats.shape))
    if positions:
        reduce = pool if len(positions) > 1 else np.mean
        floats = reduce(floats, positions)
    return floats


def unit(rows: Floats) -> Floats:
    """The rows with length 1; zero rows stay zero."""
    scaled: Floats = rows / np.maximum(np.linalg.norm(rows, axis=1, keepdims=True), 1e-30)
    return scaled


def label_array(labels: Any) -> NDArray[Any]:
    """Like :func:`array`, but a list with strings becomes objects: numpy would turn its NaN and -1 into strings."""
    has_text = isinstance(labels, (list, tuple)) and any(isinstance(label, str) for label in labels)
    return np.array(labels, object) if has_text else array(labels)


def classes(name: str, labels: Any, rows: int, known: dict[Any, int]) -> Indices:
    """Class numbers of labels; -1 for None, NaN and negative numbers. New labels are added to ``known``."""
    values = label_array(labels)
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
            raise ValueError(f"{name} has the value {label}, not a class: for regression, pass targets=")
        return known.setdefault(label, len(known))

    return np.array([number(plain(label)) for label in values.tolist()], dtype=np.intp)


def by_class(labels: Indices, count: int) -> list[Indices]:
    """The rows of each of the classes 0 to count - 1, ascending."""
    order = np.argsort(labels, kind="stable")
    starts = np.searchsorted(labels[order], np.arange(count + 1))
    return [order[starts[c] : starts[c + 1]] for c in range(count)]


def percentiles(values: Floats) -> Floats:
    """Ranks between 0 and 1, with mean 0.5; ties share their mean rank."""
    _, inverse, counts = np.unique(values, return_inverse=True, return_counts=True)
    ranks: Floats = ((np.cumsum(counts) - counts / 2) / max(1, len(values)))[inverse]
    return ranks
