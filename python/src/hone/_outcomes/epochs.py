"""Keeps the results of a training's last epoch, which become those of the finished model."""

from __future__ import annotations

import json
import math
from collections.abc import Callable, Collection, Iterator, Mapping
from dataclasses import dataclass, field
from functools import partial
from typing import Any

from .._utils.spool import Spool
from ..errors import HoneError, Mistake, log
from .rows import plain

WHOLE_SET = "(whole set)"  # the server's name for the row with the metrics of a whole set
ROWS_PER_CHUNK = 10_000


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
class LastEpoch:
    """The latest results on one task and evaluation set, as rows without their epoch."""

    spooled: list[Callable[[], bytes]] = field(default_factory=list)
    """Functions that each read ``ROWS_PER_CHUNK`` rows of examples."""
    lowest: float = math.inf
    highest: float = -math.inf
    """The range of all epochs so far."""
    _epoch: float = -math.inf  # the highest one that has examples
    _lines: list[bytes] = field(default_factory=list)
    _spool: Spool = field(default_factory=Spool)
    _figures: dict[tuple[object, str], tuple[float, object]] = field(default_factory=dict)
    """The epoch and the value of each figure, by label and name."""

    def add(self, epoch: float, line: bytes, *, is_example: bool) -> None:
        if not self.lowest <= epoch <= self.highest:
            self.lowest = min(self.lowest, epoch)
            self.highest = max(self.highest, epoch)
        if is_example:
            self._add_example(epoch, line)
        else:
            self._add_figures(epoch, line)

    def _add_example(self, epoch: float, line: bytes) -> None:
        if epoch > self._epoch:
            self._epoch = epoch
            self._lines = []
            self._spool = Spool()
            self.spooled = []
        if epoch < self._epoch:
            return

        self._lines.append(line)
        if len(self._lines) == ROWS_PER_CHUNK:
            self._spool.expect(ROWS_PER_CHUNK * (len(self.spooled) + 1))
            self.spooled.append(partial(self._spool.read, *self._spool.append(b"\n".join(self._lines) + b"\n")))
            self._lines = []

    def _add_figures(self, epoch: float, line: bytes) -> None:
        figures = json.loads(line)
        label = figures.pop("label", None)
        if label is None:  # a factor of that name
            label = (figures.get("scenario") or {}).get("label")
        for name, value in figures.items():
            key = (label, name)
            if key not in self._figures or epoch >= self._figures[key][0]:
                self._figures[key] = (epoch, value)

    def lines(self, metrics: Collection[str]) -> Iterator[bytes]:
        """The rows that are not spooled. Of the figures, only the space's ``metrics`` can be outcomes."""
        yield from self._lines

        rows: dict[object, dict[str, object]] = {}
        for (label, name), (_, value) in self._figures.items():
            if name in metrics and value is not None:
                rows.setdefault(label, {"example": WHOLE_SET} if label is None else {"label": label})[name] = value
        for row in rows.values():
            yield json.dumps(row).encode()
