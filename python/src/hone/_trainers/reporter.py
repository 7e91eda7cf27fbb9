"""Passes a trainer's figures to a destination, under the names of their sets."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field
from typing import Any

from .._utils.ranks import here
from ..errors import HoneError, log
from .data import Data
from .destinations import Destination
from .examples import REMEDY, Examples, Results
from .figures import select
from .sets import HELD_OUT, TRAIN, VALIDATION, History, Result


@contextmanager
def never_raising(subject: str = "an evaluation") -> Iterator[None]:
    try:
        yield
    except Exception as error:  # includes errors from another version of a library
        log.warning("%s was not posted: %s", subject, error)


@dataclass
class Reporter:
    """See :func:`hone.add_callback` for the fields."""

    destination: Destination
    metrics: dict[str, str]
    classes: list[str]
    history: History
    results: Results | None = None
    _declared: dict[str, str] = field(default_factory=dict)  # this trainer's part of History.known
    _inferred_sizes: dict[str, int | None] = field(default_factory=dict)
    _first_sizes: dict[str, int] = field(default_factory=dict)
    _uncommitted: list[Result] = field(default_factory=list)
    _warnings: set[str] = field(default_factory=set)
    _is_confirmed: bool = False  # whether the examples' results have once agreed with the trainer's figures

    def declare(self, name: str, data: Data) -> None:
        """Notes one of the trainer's own sets. Of several names for the same data, validation or the first counts."""
        if data.digest and (name == VALIDATION or data.digest not in self._declared):
            self._declared[data.digest] = name

    def infer(self, name: str, data: Data, *, may_be_train: bool = False) -> bool:
        """Declares a set that is evaluated during training, unless it is the training data, or has changed its size."""
        is_train = self._declared.get(data.digest) == TRAIN and not may_be_train
        if is_train or self._inferred_sizes.setdefault(name, data.size) != data.size:
            return False
        self.declare(name, data)
        return True

    def numbered(self, name: str, size: int | None) -> str:
        """Adds a size to a name, if it had another one at first."""
        return name if size is None or self._first_sizes.setdefault(name, size) == size else f"{name}-of-{size}"

    def can_read(self, figures: Mapping[str, Any]) -> bool:
        try:
            select(figures, self.metrics, self.classes)
        except HoneError:
            return False
        return True

    def new_examples(self) -> Examples | None:
        """A collection for the batches of an evaluation, unless the destination takes only figures."""
        return Examples(self.results) if self.destination.takes_examples else None

    def outcomes(
        self, examples: Examples | None, loader: Any, figures: Mapping[str, Any], classes: Sequence[str] = ()
    ) -> list[dict[str, Any]]:
        """The result of each example, or none. Every rank must call this."""
        if examples is None:
            return []
        try:
            parts = examples.gather()
            rows = examples.rows(parts, loader, self.classes or classes)
            if rows and not self._is_confirmed:
                examples.confirm(parts, figures)
                self._is_confirmed = True
            return rows
        except Exception as error:  # includes errors from another version of a library
            if "examples" not in self._warnings and here().number == 0:
                self._warnings.add("examples")
                log.warning("the results of single examples were not posted: %s", error)
            return []

    def add(
        self,
        figures: Mapping[str, Any],
        classes: Sequence[str] = (),
        examples: Sequence[dict[str, Any]] = (),
        **fields: Any,
    ) -> None:
        """Adds an evaluation. ``classes`` are those that the trainer knows, and ``fields`` those of a Result."""
        with never_raising(f"an evaluation on {fields['name']}"):
            result = Result(evaluation=select(figures, self.metrics, self.classes or classes), **fields)
            result.evaluation.examples = list(examples)
            if not (self.metrics or examples):
                raise HoneError(f"it has no results of examples. {REMEDY}, or name the trainer's figures in metrics")
            with self._editing_history() as history:
                history.add(result)
            self._uncommitted.append(result)

    def warn_of_validation(self, warning: str) -> None:
        """Attaches a warning to the validation set's result, until the next one."""
        with never_raising(), self._editing_history() as history:
            if result := history.sets().results.get(history.renamed(VALIDATION)):
                result.warning = warning

    @contextmanager
    def _editing_history(self) -> Iterator[History]:
        self.history = self.destination.load(self.history)
        self.history.known.update(self._declared)
        yield self.history
        self.destination.save(self.history)

    def commit(self, step: int, epoch: float | None = None) -> None:
        """Declares that the current model has been evaluated on all its sets. It has an epoch while it is trained."""
        results = self._uncommitted
        self._uncommitted = []
        sets = self.history.sets()
        for note in sets.notes.values():
            if note.message and note.message not in self._warnings:
                self._warnings.add(note.message)
                log.warning("%s", note.message)

        has_validation = False
        for name, result in sets.results.items():
            if result in results:
                with never_raising(f"an evaluation on {name}"):
                    self.destination.add(name, result.evaluation)
                    has_validation |= name == self.history.renamed(VALIDATION) or _is_further_validation(result)

        with never_raising():
            self.destination.commit(step, epoch, is_test=not has_validation or all(map(_is_of_a_test, results)))

    def begin_training(self, resumed: str = "") -> str:
        """Returns the name of the training's version, for its checkpoints."""
        with never_raising("the training"):
            return self.destination.begin_training(resumed)
        return ""

    def end_training(self) -> None:
        with never_raising("the finished model"):
            self.destination.end_training()

    def abandon_training(self, error: BaseException | None = None) -> None:
        with never_raising("the end of the training"):
            self.destination.abandon_training(error)


def _is_of_a_test(result: Result) -> bool:
    return result.numbered.startswith(HELD_OUT)


def _is_further_validation(result: Result) -> bool:
    has_other_size = result.numbered.endswith(f"-of-{result.data.size}")
    return not (result.may_be_test or has_other_size or result.name in (TRAIN, VALIDATION))
