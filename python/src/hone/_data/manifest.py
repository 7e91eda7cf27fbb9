"""The manifest of a dataset version: a line per sample, without its bytes.

Rows are stored as packed records in a spool: a byte buffer that moves to a temporary file if it is large. Slicing,
picking and shuffling share the spool, and only select records from it. Torn is the error for a truncated response.
"""

from __future__ import annotations

import hashlib
import http.client
import json
import random
import struct
from array import array
from collections import Counter
from collections.abc import Iterable, Iterator, MutableSequence, Sequence
from dataclasses import asdict, dataclass
from itertools import compress, islice
from operator import itemgetter
from typing import IO, Any, overload

from .._utils.spool import Spool
from ..errors import HoneError
from .bundle import Torn

DIGEST_PREFIX = "sha256:"
RECORD = struct.Struct("<IIQI32sdB")  # the fields of a Row, with the digest's bytes and the split's number
CHUNK = 1000  # rows that are decoded, read or written together
PASSES = 8  # passes of a comparison by digest; each holds that share of the digests in memory

_sample_identity = itemgetter("round", "component", "index", "attempt")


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
    """The sample's density in the target distribution divided by its density in the mixture of its own round."""
    split: str
    """``train``, ``probe`` or ``evaluation``."""


class Rows(Sequence[Row]):
    """The rows of a version, or a reordered subset of them.

    A row is a record of 61 bytes in a :class:`Spool`. A reordered subset keeps 4 bytes per row in memory.
    """

    def __init__(self) -> None:
        self._spool = Spool()
        self._splits: dict[str, int] = {}  # the number that stands for each split in a record
        # Row i is the record at position _order[i] of the spool, and row _numbers[_order[i]] of the manifest. Pickling
        # a subset copies only its records.
        #
        #   rows.picked([7, 2])   _order = [7, 2]   _numbers = [0, 1, 2, ...]
        #   after pickling        _order = [0, 1]   _numbers = [7, 2]
        self._order: Sequence[int] = range(0)
        self._numbers: Sequence[int] = range(0)

    def append(self, row: Row) -> None:
        """Appends a row. Valid only before any selection."""
        self._extend([asdict(row)])

    def _extend(self, rows: list[dict[str, Any]]) -> None:
        records = []
        for row in rows:
            digest = bytes.fromhex(row["digest"][len(DIGEST_PREFIX) :])
            if len(digest) != 32 or not row["digest"].startswith(DIGEST_PREFIX):
                raise ValueError(f"{row['digest']!r} is not a digest")
            split = self._splits.setdefault(row["split"], len(self._splits))
            records.append(RECORD.pack(*_sample_identity(row), digest, row["importance_weight"], split))

        self._spool.write(len(self) * RECORD.size, b"".join(records))
        self._order = self._numbers = range(len(self._order) + len(rows))

    def _records(self) -> Iterator[tuple[Any, ...]]:
        """Yields each row as an unpacked RECORD, which is cheaper than a Row."""
        order = self._order
        size = RECORD.size
        # Consecutive rows are read a chunk at a time, and reordered ones singly.
        step = CHUNK if isinstance(order, range) and order.step == 1 else 1
        for index in range(0, len(order), step):
            count = min(step, len(order) - index)
            yield from RECORD.iter_unpack(self._spool.read(order[index] * size, count * size))

    def _digests(self) -> Iterator[bytes]:
        return map(itemgetter(4), self._records())  # the fifth field of a Row

    def __iter__(self) -> Iterator[Row]:
        splits = list(self._splits)
        for round, component, index, attempt, digest, weight, split in self._records():
            yield Row(round, component, index, attempt, DIGEST_PREFIX + digest.hex(), weight, splits[split])

    def __len__(self) -> int:
        return len(self._order)

    @overload
    def __getitem__(self, at: int) -> Row: ...
    @overload
    def __getitem__(self, at: slice) -> Rows: ...
    def __getitem__(self, at: int | slice) -> Row | Rows:
        if isinstance(at, slice):
            return self._with_order(self._order[at])
        return next(iter(self._with_order([self._order[at]])))

    def __eq__(self, other: object) -> bool:
        return isinstance(other, Rows) and len(self) == len(other) and all(map(Row.__eq__, self, other))

    __hash__ = None  # type: ignore[assignment]

    def __getstate__(self) -> dict[str, object]:
        """Pickles only the selected rows, unless the receiver can share the file."""
        if self._spool.inheritable():
            return self.__dict__

        spool = Spool()
        for record in self._records():
            spool.append(RECORD.pack(*record))

        numbers = self._numbers
        if self._order != range(len(numbers)):
            numbers = array("I", map(numbers.__getitem__, self._order))
        return self.__dict__ | {"_spool": spool, "_order": range(len(self)), "_numbers": numbers}

    def numbers(self) -> list[int]:
        """The number of each row in the manifest, from 0."""
        return [self._numbers[i] for i in self._order]

    def weights(self) -> list[float]:
        """The importance weight of each row."""
        return [weight for _, _, _, _, _, weight, _ in self._records()]

    def picked(self, places: Iterable[int]) -> Rows:
        """The rows at these positions, in the given order."""
        return self._with_order(array("I", map(self._order.__getitem__, places)))

    def _starts_with(self, others: Rows) -> bool:
        """Whether the first rows have the digests of ``others``. Versions that share a spool are not read."""
        if self._spool is others._spool and self._order[: len(others)] == others._order:
            return True
        return len(others) <= len(self) and all(other.digest == own.digest for other, own in zip(others, self))

    def without(self, others: Rows) -> Rows:
        """The rows that remain if each of ``others`` removes the first row with its digest."""
        kept = bytearray(len(self))

        # To bound memory, each pass handles only the digests whose first byte falls into its part.
        for part in range(PASSES):
            unmatched = Counter(digest for digest in others._digests() if digest[0] % PASSES == part)
            for position, digest in enumerate(self._digests()):
                if digest[0] % PASSES != part:
                    continue
                if unmatched[digest]:
                    unmatched[digest] -= 1
                else:
                    kept[position] = True

        return self.picked(compress(range(len(self)), kept))

    def shuffled(self, seed: int) -> Rows:
        """The same rows in an order determined by the seed."""
        order: MutableSequence[int] = array("I", self._order)
        random.Random(seed).shuffle(order)
        return self._with_order(order)

    def _with_order(self, order: Sequence[int]) -> Rows:
        """A shallow copy that selects these records of the same spool."""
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


def read_manifest(body: IO[bytes], base: Rows | None = None) -> tuple[str, Rows]:
    """The digest of a manifest's bytes, and its rows. Raises Torn if it is truncated.

    The rows follow those of ``base``, and share its spool. No other version may have been appended to ``base`` there.
    """
    rows = base[:] if base else Rows()  # a copy, so that base keeps its length
    hasher = hashlib.sha256()
    source = lines(body)
    has_header = False
    expected = 0  # rows, including those of base

    while chunk := list(islice(source, CHUNK if has_header else 1)):
        hasher.update(b"".join(chunk))
        try:
            documents = json.loads(b"[%s]" % b",".join(chunk))  # one call is three times faster than one per line
            if len(documents) != len(chunk):
                raise ValueError("a line must have one JSON object")

            if has_header:
                rows._extend(documents)
            elif documents[0]["hone"] != "manifest/1":
                raise ValueError(f"{documents[0]['hone']!r} is not a format that this package reads")
            else:
                expected = len(rows) + int(documents[0]["rows"])
                has_header = expected >= 0
                rows._spool.expect(expected)
        except (ValueError, TypeError, KeyError, RecursionError, struct.error) as error:
            # Lines count from 1 and the first is the header, so the line after n rows is n + 2.
            where = f"one of lines {len(rows) + 2} to {len(rows) + 1 + len(chunk)}" if has_header else "line 1"
            raise HoneError(f"{where} is not a valid manifest line: {error}") from error

    if len(rows) < expected or not has_header:
        raise Torn(f"the response was truncated after {len(rows)} of {max(expected, 0)} rows")
    return DIGEST_PREFIX + hasher.hexdigest(), rows
