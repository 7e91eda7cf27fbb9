"""Decides which of a training's evaluations are those of the validation set and of the test set.

The argument ``eval_sets`` decides first, then the trainer's names, then the data. A position or a size only numbers the
other sets. A later evaluation can change the decision.
"""

from __future__ import annotations

import itertools
import json
from dataclasses import asdict, dataclass, field
from typing import Any

from .data import Data
from .figures import Evaluation

TRAIN = "train"
VALIDATION = "validation"
HELD_OUT = "held-out"
ROLES = (VALIDATION, HELD_OUT)


@dataclass
class Result:
    """The last evaluation on some data."""

    name: str
    """The trainer's name for the set, or else the same as ``numbered`` without a size."""
    numbered: str
    """The set's name by position and size, such as held-out-1 or validation-of-500."""
    data: Data
    evaluation: Evaluation
    may_be_test: bool = False
    is_named: bool = False
    step: int = 0
    warning: str = ""
    label: str = ""
    """A unique name, which is none of the ROLES."""
    order: int = 0


@dataclass
class Note:
    """Says why a set has no result, or a doubtful one. The other fields have names of sets, for `hone run`."""

    message: str
    same_as: str = ""
    """A set with the same data and figures. If it steers, this one gives no verdict."""
    last: str = ""
    """The set that has this name by position and size. It counts if the project also names all the ``rivals``."""
    rivals: list[str] = field(default_factory=list)
    choices: list[str] = field(default_factory=list)
    """The tests of which any may be the set."""


@dataclass
class Sets:
    """Results and notes, by the names of their sets."""

    results: dict[str, Result] = field(default_factory=dict)
    notes: dict[str, Note] = field(default_factory=dict)


@dataclass
class History:
    """What a training has evaluated."""

    eval_sets: dict[str, str]
    results: list[Result] = field(default_factory=list)
    known: dict[str, str] = field(default_factory=dict)
    """The names of the trainer's own sets, by their digests."""

    def to_json(self) -> str:
        return json.dumps(asdict(self))

    @classmethod
    def from_json(cls, text: str) -> History:
        fields: dict[str, Any] = json.loads(text)
        for result in fields["results"]:
            result.update(data=Data(*result["data"]), evaluation=Evaluation(**result["evaluation"]))
        fields["results"] = [Result(**result) for result in fields["results"]]
        return cls(**fields)

    def add(self, new: Result) -> None:
        """Adds a result, in place of any earlier one of its set."""
        is_unnamed = not new.is_named and new.name.startswith(ROLES)
        if is_unnamed and self._known_as(new) == TRAIN:
            new.name = TRAIN
            new.may_be_test = False
        new.order = 1 + max((result.order for result in self.results), default=0)

        for position, old in enumerate(self.results):
            is_by_data = new.may_be_test or (new.name == VALIDATION and not self._are_trainers_validation(old, new))
            # Streams have no digest, but one model has other figures only on other data.
            is_other_stream = not new.data.digest and old.step == new.step and old.evaluation != new.evaluation
            has_same_data = old.data == new.data and not (new.may_be_test and is_other_stream)
            if (old.name, old.numbered) == (new.name, new.numbered) and (has_same_data or not is_by_data):
                new.label = old.label
                self.results[position] = new
                return

        new.label = self._new_label(new)
        self.results.append(new)

    def _new_label(self, result: Result) -> str:
        label = result.numbered if result.numbered.startswith(f"{result.name}-of-") else result.name
        if label in ROLES:
            label += f"-of-{result.data.size}" if result.data.size else "-0"
        taken = {other.label for other in self.results}
        labels = itertools.chain([label], (f"{label}-{number}" for number in itertools.count(2)))
        return next(label for label in labels if label not in taken)

    def _known_as(self, result: Result) -> str:
        return self.known.get(result.data.digest, "")

    def _are_trainers_validation(self, *results: Result) -> bool:
        return all(self._known_as(result) == VALIDATION for result in results)

    def renamed(self, name: str) -> str:
        return self.eval_sets.get(name, name)

    def _declared(self, result: Result) -> str:
        """The name that eval_sets gives to this very result, or an empty string."""
        names = (name for name in (result.label, result.numbered) if name in self.eval_sets and name not in ROLES)
        return self.eval_sets.get(next(names, ""), "")

    def sets(self) -> Sets:
        """Names the results."""
        in_order = sorted(self.results, key=lambda result: result.order)
        sets = Sets({self._declared(result) or result.label: result for result in in_order})
        self._choose_validation(sets)
        self._choose_test(sets)
        for role in ROLES:
            self._note_exchange(sets, role)
        return sets

    def _assign(self, sets: Sets, role: str, result: Result) -> None:
        for other in self.results:
            is_same = other is result or (other.name, other.data) == (result.name, result.data)
            if is_same and other.label.startswith(ROLES):
                sets.results.pop(other.label, None)
        sets.results[self.renamed(role)] = result

    def _choose_validation(self, sets: Sets) -> None:
        """Trainers also call it validation if they are given the test data, which must not steer."""
        name = self.renamed(VALIDATION)
        free = [result for result in self.results if not self._declared(result) and not result.may_be_test]
        candidates = [result for result in free if result.name == VALIDATION]
        further = [result for result in free if result.numbered.startswith(VALIDATION) and result.name != TRAIN]
        if name in sets.results or not (candidates or further):
            return

        chosen = _latest(list(filter(self._are_trainers_validation, candidates)) or (candidates or further)[:1])
        self._assign(sets, VALIDATION, chosen)

        last = _latest([chosen, *(result for result in candidates if result.numbered == VALIDATION)])
        if last.data != chosen.data:
            message = f"the last validation had other data than {name}, so its set is {last.label}"
            sets.notes[name] = Note(f"{message}. {self.remedy([last])}", last=last.label)

    def _choose_test(self, sets: Sets) -> None:
        name = self.renamed(HELD_OUT)
        tests = [result for result in self.results if result.may_be_test and not self._declared(result)]
        named = [result for result in tests if result.is_named and result.name == HELD_OUT]
        unseen = [result for result in tests if self._known_as(result) in ("", HELD_OUT)]
        candidates = named or unseen or tests
        is_declared = any(new == name for old, new in self.eval_sets.items() if old not in ROLES)
        if is_declared or not candidates:
            return

        if len({result.data.digest or result.label for result in candidates}) > 1:
            self._choose_only_new_test(sets, candidates)
            return

        chosen = _latest(candidates)
        self._assign(sets, HELD_OUT, chosen)
        if not named and tests[0] not in candidates and self._known_as(tests[0]) != TRAIN:
            # A script may also watch its test set during training, and then predict further data.
            message = f"the first test had the data of the set {self._known_as(tests[0])}, so the next one counts"
            sets.notes[name] = Note(f"{message}. {self.remedy([chosen, tests[0]])}")
        elif self._known_as(chosen) not in ("", HELD_OUT):
            # The figures must agree too: a test may select other examples from the same loader, as nodes of a graph.
            other = self.renamed(self._known_as(chosen))
            is_same = other in sets.results and sets.results[other].evaluation == chosen.evaluation
            sets.notes[name] = Note(f"the test had the data of the set {other}", same_as=other if is_same else "")

    def _choose_only_new_test(self, sets: Sets, tests: list[Result]) -> None:
        """Of tests on different data, chooses one only if the others repeat known sets. Each keeps its label."""
        name = self.renamed(HELD_OUT)
        by_position = next((result.label for result in reversed(tests) if result.numbered == HELD_OUT), "")
        rivals = [r.label if r.numbered == HELD_OUT else r.numbered for r in tests if r.label != by_position]
        note = sets.notes[name] = Note("", last=by_position, rivals=rivals)

        validation = sets.results.get(self.renamed(VALIDATION))
        unseen = [r for r in tests if self._known_as(r) in ("", HELD_OUT) and not _may_have_same_data(r, validation)]
        if not unseen:
            labels = ", ".join(result.label for result in tests)
            note.message = f"the tests {labels} seem to have the data of other sets. {self.remedy(tests)}"
            return

        note.choices = [result.label for result in unseen]
        first = unseen[0]
        repeats = [result for result in unseen if first.data.digest and result.data == first.data]
        if all(result is first or result in repeats for result in unseen):
            sets.results[name] = _latest([first, *repeats])
            return

        labels = ", ".join(result.label for result in unseen)
        note.message = f"each of the tests {labels} may be {name}. {self.remedy(unseen)}"

    def _note_exchange(self, sets: Sets, role: str) -> None:
        """A project that names a role's set by its number, such as held-out-1, means the other one by the role."""
        name = self.renamed(role)
        chosen = sets.results.get(name)
        if name in sets.notes and sets.notes[name].choices:
            return
        displaced = [other for other, result in sets.results.items() if result.numbered == role]
        if chosen and chosen.numbered not in ROLES and not self._declared(chosen) and displaced:
            note = sets.notes.setdefault(name, Note(""))
            note.last = displaced[-1]
            note.rivals = [chosen.numbered]

    def remedy(self, results: list[Result]) -> str:
        """Says how to declare one of some results the test."""
        choices = " or ".join(f"eval_sets={json.dumps({r.label: self.renamed(HELD_OUT)})}" for r in results)
        return f"To name the test, pass {choices} to hone.add_callback"


def _may_have_same_data(result: Result, other: Result | None) -> bool:
    """Streams have no digest, so equal figures must suffice for them."""
    if other is None:
        return False
    if result.data.digest and other.data.digest:
        return result.data == other.data
    return result.evaluation == other.evaluation


def _latest(results: list[Result]) -> Result:
    return max(results, key=lambda result: result.order)
