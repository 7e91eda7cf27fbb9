"""A one-line progress indicator on standard error."""

from __future__ import annotations

import sys
import time
from collections.abc import Iterable, Iterator
from types import TracebackType
from typing import Self, TypeVar

__all__ = ["Progress"]

T = TypeVar("T")
FIRST_UPDATE = 1.0  # seconds before progress is first shown
UPDATE_INTERVAL = 0.2  # seconds


class Progress:
    """Shows ``600 of 2000 samples read`` while active, if standard error is a terminal."""

    def __init__(self, what: str, total: int) -> None:
        self._label = what
        self._total = total
        self._started = self._last_update = time.monotonic()
        self._shown = False

    def at(self, number: int) -> None:
        """Reports that ``number`` items are done."""
        now = time.monotonic()
        is_due = now - self._started > FIRST_UPDATE and now - self._last_update > UPDATE_INTERVAL
        if is_due and sys.stderr.isatty():
            self._last_update = now
            self._shown = True
            print(f"\r{number} of {self._total} {self._label}", end="", file=sys.stderr, flush=True)

    def each(self, things: Iterable[T]) -> Iterator[T]:
        """Yields the items, reporting progress after each."""
        for number, item in enumerate(things, 1):
            yield item
            self.at(number)

    def __enter__(self) -> Self:
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        if self._shown:
            print("\r\033[K", end="", file=sys.stderr, flush=True)  # erases the line
