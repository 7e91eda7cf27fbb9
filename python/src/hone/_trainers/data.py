"""Recognises the data of a loader. It loads no example, which could draw random numbers or open a worker's files."""

from __future__ import annotations

import hashlib
import weakref
from collections.abc import Mapping
from contextlib import suppress
from pathlib import PurePath
from typing import Any, NamedTuple

ITEMS_PER_SEQUENCE = 12
MAX_VALUES = 10_000

_digests: dict[int, str] = {}  # by a living dataset's ID, because its caches and counters change


class Data(NamedTuple):
    """A number of examples, and their digest. The defaults mean that they are unknown."""

    size: int | None = None
    digest: str = ""


def data_of(loader: Any, source: object = None) -> Data:
    """The data of a loader. ``source``, such as their path, identifies them instead of the dataset's attributes."""
    size, digest = data_in(getattr(loader, "dataset", None), source)
    sampler = getattr(loader, "sampler", None)
    subset = sampler if isinstance(sampler, list | tuple | range) else getattr(sampler, "indices", None)
    return Data(size, digest + _digest(subset) if digest and subset is not None else digest)


def data_in(dataset: Any, source: object = None) -> Data:
    """Like data_of, for a dataset."""
    try:
        size = len(dataset)
    except (TypeError, NotImplementedError):  # a stream
        return Data()

    source = source or getattr(dataset, "_fingerprint", None)  # the library datasets has its own
    digest = _digest(source) if source else _digests.get(id(dataset)) or _digest(dataset)
    with suppress(TypeError):  # a list has no weak references
        if id(dataset) not in _digests:
            weakref.finalize(dataset, _digests.pop, id(dataset), None)
            _digests[id(dataset)] = digest
    return Data(size, f"{size} {digest}")


def _digest(root: object) -> str:
    """Digests the values that an object holds, the nearest first."""
    digest = hashlib.sha256()
    values = [root]
    for value in values:
        is_plain = isinstance(value, str | bytes | int | float | PurePath)
        digest.update(ascii(value if is_plain else type(value).__name__).encode())
        if not is_plain and len(values) < MAX_VALUES:
            with suppress(Exception):  # the value is opaque
                values += _parts(value)
    return digest.hexdigest()[:16]


def _parts(value: Any) -> list[Any]:
    """The attributes of an object, or some items of a collection."""
    library = type(value).__module__.partition(".")[0]
    is_array = library in ("numpy", "torch") and hasattr(value, "ndim")
    if is_array and value.ndim == 0:
        return [value.item()]
    if library == "pandas":
        return [value.iloc[_positions(len(value))].to_numpy().tolist()]
    if isinstance(value, Mapping):
        return [list(value), list(value.values())]
    if is_array or isinstance(value, list | tuple | range):
        return [value[position] for position in _positions(len(value))]

    attributes = {name: part for name, part in vars(value).items() if "cache" not in name}
    return [attributes["_fingerprint"]] if "_fingerprint" in attributes else list(attributes.values())


def _positions(length: int) -> list[int]:
    return sorted({length * part // ITEMS_PER_SEQUENCE for part in range(ITEMS_PER_SEQUENCE) if length})
