"""The epochs of the rows that a run logs."""

from __future__ import annotations

import math
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

from ..errors import HoneError, Mistake, log
from .rows import plain

WHOLE_SET = "(whole set)"  # the server's name for the row with the metrics of a whole set


def epoch_number(value: object) -> int | float | None:
    """Converts an epoch to a number; None if it is missing."""
    try:
        number = plain(value)
    except Exception:  # whatever a value's own conversion raises
        number = ""
    if number is None or (isinstance(number, int | float) and not isinstance(number, bool)):
        return number
    problem = f"{value!r} is not a number"
    raise HoneError(problem, mistakes=[Mistake("epoch", problem)])


def with_epoch(line: bytes, epoch: float) -> bytes:
    """Adds the epoch to an encoded row."""
    separator = b"" if line == b"{}" else b","
    return b'{"epoch":%r%s%s' % (epoch, separator, line[1:])


def names_example(row: Mapping[str, Any]) -> bool:
    """Whether a row is the outcome of an example. Otherwise it has the figures of a whole set or of a class."""
    example = row.get("example")
    return row.get("sample") is not None or not (example is None or (isinstance(example, str) and example == WHOLE_SET))


class SingleEpochs:
    """Notices a job that makes a Run for each epoch, and so declares each epoch a finished model."""

    def __init__(self) -> None:
        self._last: dict[str, float] = {}  # by model line
        self._has_warned = False

    def note(self, model: str, lowest: float, highest: float) -> None:
        """Takes the range of a run's epochs."""
        line = model.partition("@")[0]
        previous = self._last.pop(line, math.inf)
        if lowest != highest:
            return

        self._last[line] = highest
        if highest == previous + 1 and not self._has_warned:
            self._has_warned = True
            log.warning(
                "each epoch of %s has a Run of its own, whose seal declares the model finished: "
                "put one `with hone.Run(...)` around the loop over the epochs",
                line,
            )


single_epochs = SingleEpochs()
"""This process's watcher."""


@dataclass
class Progress:
    """How far a run has come on one task and evaluation set."""

    lowest: float = math.inf
    highest: float = -math.inf
    latest: float = math.nan
    """The epoch of the last example or, without examples, of the last figure."""
    first: float | None = None
    """The epoch of the first example."""
    examples: int = 0
    """The number of examples in the latest epoch."""

    def add(self, epoch: float, *, is_example: bool) -> None:
        if epoch != self.latest:
            self.lowest = min(self.lowest, epoch)
            self.highest = max(self.highest, epoch)
            if is_example or self.first is None:
                self.latest = epoch
                self.examples = 0
        if is_example:
            self.first = epoch if self.first is None else self.first
            self.examples += 1
