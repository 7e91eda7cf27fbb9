"""Normalizes a generator function's return value to one sample per draft."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any

from .._data.serialize import kind, rows


def checked(sample: object, outputs: Sequence[str]) -> Mapping[str, Any]:
    """Checks that a sample has exactly the declared outputs. If it is an exception, raises it."""
    if isinstance(sample, Exception):
        raise sample
    if not isinstance(sample, Mapping):
        raise TypeError(f"the generator returned {kind(sample)}; return a dict of {outputs}")

    missing = [name for name in outputs if name not in sample]
    extra = [name for name in sample if name not in outputs]
    if missing:
        raise ValueError(f"the sample has no {missing[0]}, which is one of outputs={outputs}")
    if extra:
        raise ValueError(f"the sample has {extra[0]!r}, which is not one of outputs={outputs}: add it there")
    return sample


def each(returned: Any, indices: Sequence[int], outputs: Sequence[str]) -> list[Any]:
    """Splits the value returned for a batch into one sample per index.

    The value is a list in index order; a dict keyed by index, in any order; or a dict keyed by output name with one
    entry per sample, as a model returns a batch of images.

    >>> each({8: {"a": 1}, 7: {"a": 2}}, [7, 8], ["a"]) == each({"a": [2, 1]}, [7, 8], ["a"]) == [{"a": 2}, {"a": 1}]
    True
    """
    is_by_output = isinstance(returned, Mapping) and returned and all(isinstance(key, str) for key in returned)
    if is_by_output:
        columns = {name: rows(name, column, len(indices)) for name, column in checked(returned, outputs).items()}
        return [dict(zip(columns, sample)) for sample in zip(*columns.values())]

    if isinstance(returned, Mapping):
        missing = [index for index in indices if index not in returned]
        extra = [key for key in returned if key not in indices]
        if missing or extra:
            what = f"there is none for {missing[0]}" if missing else f"{extra[0]!r} is not the index of a draft"
            raise ValueError(f"{len(returned)} samples for {len(indices)} drafts: {what}")
        return [returned[index] for index in indices]

    try:
        samples = list(returned)
    except TypeError:
        raise TypeError(
            f"the generator returned {kind(returned)}; return a list with a sample for each draft"
        ) from None

    if len(samples) != len(indices):
        raise ValueError(
            f"{len(samples)} samples for {len(indices)} drafts; return one for each, in their order, "
            "or {draft.index: sample}: then the error names the missing one"
        )

    return samples
