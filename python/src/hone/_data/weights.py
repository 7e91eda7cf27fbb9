"""The weights of a version whose campaign has ``weights: present``. They replace those of its manifest."""

from __future__ import annotations

import http.client
import struct
import sys
from array import array

from .._http.retry import patiently
from .._http.transport import Transport
from .._utils.spool import Spool
from .bundle import Torn

WEIGHT = struct.Struct("<d")
CHUNK_BYTES = 1 << 20


class PresentWeights:
    """A weight for each row of the manifest, all fetched on first use.

    The spool, which may be shared with other processes, has the weights and then a byte that marks them as complete.
    """

    def __init__(self, client: Transport, path: str, rows: int, spool: Spool | None = None) -> None:
        self._client = client
        self._path = path
        self._size = rows * WEIGHT.size
        self.rows = rows
        self.spool = spool or Spool()
        self.spool.expect(rows)

    def of(self, number: int) -> float:
        """The weight of one row."""
        self._load()
        weight: float = WEIGHT.unpack(self.spool.read(number * WEIGHT.size, WEIGHT.size))[0]
        return weight

    def of_all(self, numbers: list[int]) -> list[float]:
        """The weights of these rows."""
        if len(numbers) * 100 < self.rows:  # so few are faster to read singly
            return list(map(self.of, numbers))

        self._load()
        weights = array("d")
        for start in range(0, self._size, CHUNK_BYTES):
            weights.frombytes(self.spool.read(start, min(CHUNK_BYTES, self._size - start)))
        if sys.byteorder == "big":
            weights.byteswap()
        return list(map(weights.__getitem__, numbers))

    def _is_complete(self) -> bool:
        return bool(self.spool.read(self._size, 1))

    def _load(self) -> None:
        if self._is_complete():
            return
        with self.spool.locked():
            if not self._is_complete():
                patiently(self._download, self._client.patience)

    def _download(self) -> None:
        end = 0
        with self._client.stream("GET", self._path, patience=0) as body:
            try:
                while chunk := body.read(CHUNK_BYTES):
                    end = self.spool.write(end, chunk[: self._size - end])
            except (OSError, http.client.HTTPException) as error:
                raise Torn(f"the response was truncated: {error}") from error

        if end < self._size:
            raise Torn(f"the response was truncated after {end // WEIGHT.size} of {self.rows} weights")
        self.spool.write(end, b"\x01")
