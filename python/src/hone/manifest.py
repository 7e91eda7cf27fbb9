"""The manifest of a dataset version: a line per sample, without its bytes."""

from __future__ import annotations

import hashlib
import http.client
import json
import random
from array import array
from collections.abc import Iterable, Iterator, MutableSequence, Sequence
from dataclasses import dataclass
from typing import IO, overload

from .bundle import Torn
from .errors import HoneError

__all__ = ["Row", "Rows", "lines", "read_manifest"]

DIGEST = "sha256:"


@dataclass(frozen=True, slots=True)
class Row:
    """A line of a dataset's manifest: what is known of a sample without its bytes.

    >>> dataset.rows[0].importance_weight                                       # doctest: +SKIP
    0.84
    """

    round: int
    component: int
    """Of the round's mixture, within its split."""
    index: int
    attempt: int
    digest: str
    """Of the sample's content: ``sha256:`` and 64 hex digits."""
    importance_weight: float
    """The sample's density in the target distribution divided by its density in the mixture."""
    split: str
    """``train``, ``probe`` or ``evaluation``."""


class Rows(Sequence[Row]):
    """The rows of a version, or a reordered subset of them.

    Storage is columnar, about 65 bytes per row: as objects, ten million rows would take 3 GB in every process.
    """

    def __init__(self) -> None:
        self._round, self._component, self._attempt = array("I"), array("I"), array("I")
        self._index, self._weight, self._split = array("Q"), array("d"), array("B")
        self._digest = bytearray()
        self._splits: list[str] = []
        self._order: Sequence[int] = range(0)
        self._numbers: Sequence[int] = range(0)  # the manifest row numbers, which differ from positions in a subset

    def append(self, row: Row) -> None:
        """Appends a row. Valid only before any selection."""
        digest = bytes.fromhex(row.digest.removeprefix(DIGEST))
        if len(digest) != hashlib.sha256().digest_size or not row.digest.startswith(DIGEST):
            raise ValueError(f"{row.digest!r} is not a digest")
        if row.split not in self._splits:
            self._splits.append(row.split)
        self._digest += digest
        self._round.append(row.round)
        self._component.append(row.component)
        self._attempt.append(row.attempt)
        self._index.append(row.index)
        self._weight.append(row.importance_weight)
        self._split.append(self._splits.index(row.split))
        self._order = self._numbers = range(len(self._round))

    def __len__(self) -> int:
        return len(self._order)

    @overload
    def __getitem__(self, at: int) -> Row: ...
    @overload
    def __getitem__(self, at: slice) -> Rows: ...
    def __getitem__(self, at: int | slice) -> Row | Rows:
        if isinstance(at, slice):
            return self._ordered(self._order[at])
        i = self._order[at]
        return Row(
            round=self._round[i],
            component=self._component[i],
            index=self._index[i],
            attempt=self._attempt[i],
            digest=DIGEST + self._digest[32 * i : 32 * i + 32].hex(),
            importance_weight=self._weight[i],
            split=self._splits[self._split[i]],
        )

    def __eq__(self, other: object) -> bool:
        return isinstance(other, Rows) and len(self) == len(other) and all(map(Row.__eq__, self, other))

    __hash__ = None  # type: ignore[assignment]

    def __getstate__(self) -> dict[str, object]:
        """Pickles only the selected rows."""
        own = self
        if self._order != range(len(self._round)):
            own = Rows()
            for row in self:
                own.append(row)
            own._numbers = array("I", self.numbers())
        return own.__dict__

    def numbers(self) -> list[int]:
        """The number of each row in the manifest, from 0."""
        return [self._numbers[i] for i in self._order]

    def weights(self) -> list[float]:
        """The importance weight of each row."""
        return [self._weight[i] for i in self._order]

    def picked(self, places: Iterable[int]) -> Rows:
        """The rows at these positions, in the given order."""
        return self._ordered(array("I", [self._order[place] for place in places]))

    def shuffled(self, seed: int) -> Rows:
        """The same rows in an order determined by the seed."""
        order: MutableSequence[int] = array("I", self._order)
        random.Random(seed).shuffle(order)
        return self._ordered(order)

    def _ordered(self, order: Sequence[int]) -> Rows:
        other = object.__new__(Rows)
        other.__dict__.update(self.__dict__, _order=order)
        return other


def lines(body: IO[bytes]) -> Iterator[bytes]:
    """The complete lines of a body, up to its end or truncation."""
    try:
        while (line := body.readline()).endswith(b"\n"):
            yield line
    except (OSError, http.client.HTTPException) as error:
        raise Torn(f"the response was truncated: {error}") from error


def read_manifest(body: IO[bytes]) -> tuple[str, Rows]:
    """The digest of a manifest's bytes, and its rows. Raises Torn if it is truncated."""
    hashed = hashlib.sha256()
    rows = Rows()
    promised = -1
    for number, line in enumerate(lines(body)):
        hashed.update(line)
        try:
            document = json.loads(line)
            if number > 0:
                rows.append(Row(**document))
            elif document["hone"] != "manifest/1":
                raise ValueError(f"{document['hone']!r} is not a format that this package reads")
            else:
                promised = int(document["rows"])
        except (ValueError, TypeError, KeyError, RecursionError) as error:
            raise HoneError(f"line {number + 1} is not a valid manifest line: {error}") from error
    if len(rows) < promised or promised < 0:
        raise Torn(f"the response was truncated after {len(rows)} of {max(promised, 0)} rows")
    return "sha256:" + hashed.hexdigest(), rows
