"""Tracks the datasets that this process trains on, so that its runs can record them."""

from __future__ import annotations

import logging
import weakref
from collections.abc import Iterable
from typing import Protocol, runtime_checkable

__all__ = ["Lessons", "TrainedOn", "lessons", "named"]

log = logging.getLogger("hone")


@runtime_checkable
class Version(Protocol):
    """A published version of a dataset, as :class:`hone.Dataset` is one."""

    name: str
    version: int


TrainedOn = str | Version | Iterable[str | Version]


def named(data: TrainedOn) -> list[str]:
    """The names of dataset versions. A Dataset yields NAME@VERSION even if it was opened as NAME."""
    if isinstance(data, str):
        return [data]
    if isinstance(data, Version):
        return [f"{data.name}@{data.version}"]
    return [name for one in data for name in named(one)]


class Lessons:
    """Tracks the training data that a process reads, and attributes it to model versions.

    Data read between two models belongs to the second. Reads in DataLoader workers are not visible here; the fallback
    is the version opened since the last model, or still open, if there is exactly one.
    """

    def __init__(self) -> None:
        self._read: dict[str, None] = {}
        self._opened: dict[str, None] = {}
        self._open: weakref.WeakKeyDictionary[object, str] = weakref.WeakKeyDictionary()
        self._last: tuple[str, list[str]] = ("", [])

    def opened(self, name: str, held: object) -> None:
        """Records that a version was opened. It counts as open while ``held`` is alive."""
        self._opened[name] = None
        self._open[held] = name

    def read(self, name: str) -> None:
        """Records that samples of a version were read."""
        self._read[name] = None

    def of(self, model: str, judged_on: str) -> list[str]:
        """The best guess at a model version's training data. Later reads are attributed to the next model."""
        last, before = self._last
        found = list(self._read) or list(self._opened)
        if not found and last != model:
            found = sorted(set(self._open.values()))
        found = [name for name in found if judged_on not in (name, name.partition("@")[0])]
        if not self._read and len(found) > 1:
            log.warning(
                "%s may have been trained on %s: specify which, as in hone.Run(..., trained_on=%r)",
                model,
                " or ".join(found),
                found[0],
            )
            found = []
        self._read, self._opened = {}, {}
        self._last = (model, [*before, *found] if last == model else found)
        return list(dict.fromkeys(self._last[1]))


lessons = Lessons()
"""This process's tracker."""
