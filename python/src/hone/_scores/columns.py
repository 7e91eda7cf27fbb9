"""Pairs the columns of data frames by name. Needs numpy."""

from __future__ import annotations

from typing import Any

import numpy as np

from ..errors import log
from .arrays import HASH_ABOVE_COLUMNS, array


def column_names(table: Any) -> list[Any]:
    """The column names of a pandas, polars or Arrow table; none for an array."""
    given = getattr(table, "column_names", getattr(table, "columns", ()))
    # Polars and Arrow have only strings as names, so "1" must name the class 1.
    return [int(name) if str(name).isdecimal() else name for name in given]


def are_default(names: list[Any]) -> bool:
    """Whether the names only number the columns, as pandas and polars do for an array."""
    return all(name in (position, f"column_{position}") for position, name in enumerate(names))


def aligned(argument: str, table: Any, names: list[Any]) -> Any:
    """A table with its columns in the order of ``names``. Without names on either side, it is unchanged."""
    actual = column_names(table)
    if len(actual) != len(names) or len(actual) < 2 or actual == names:
        return table
    if len(set(actual)) == len(actual) and set(actual) == set(names):
        return array(table)[:, [actual.index(name) for name in names]]
    if are_default(actual) or are_default(names):
        return table

    # Pairing by position is safe only if no name occurs at different positions on the two sides.
    problem = f"{argument} has the columns {actual[:10]}, but {names[:10]} are expected"
    if any(name != expected and name in names for name, expected in zip(actual, names)):
        raise ValueError(f"{problem}: give both the same names")

    log.warning("%s: they are paired by position", problem)
    return table


def without_empty_columns(first: Any, second: Any) -> tuple[Any, Any, Any]:
    """Two wide sparse matrices without the columns that are 0 in both, and the kept columns' numbers.

    Other tables are unchanged, and the numbers are None.
    """
    if not all(
        hasattr(side, "tocsr") and side.shape[-1] == first.shape[-1] > HASH_ABOVE_COLUMNS for side in (first, second)
    ):
        return first, second, None

    kept = np.union1d(first.nonzero()[1], second.nonzero()[1])
    return first.tocsr()[:, kept], second.tocsr()[:, kept], kept
