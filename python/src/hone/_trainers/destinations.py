"""Where a callback's evaluations go. All can be pickled, because trainers send callbacks to the ranks they start."""

from __future__ import annotations

import json
import os
import shutil
import tempfile
import time
import uuid
import weakref
import zlib
from collections.abc import Callable
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path
from urllib.parse import quote

from .._http.transport import Transport
from .._outcomes.run import Run, SealedRun
from ..errors import HoneError
from .figures import Evaluation
from .outbox import Sets, Version, outbox
from .sets import HELD_OUT, ROLES, TRAIN, History, Note, Result

TEST_SUFFIX = ".test"


class Destination:
    """Receives evaluations, without waiting for a server. This class discards them."""

    def load(self, history: History) -> History:
        """Returns the history with what other processes and callbacks have saved."""
        return history

    def save(self, history: History) -> None:
        """Takes the last evaluation of each set."""

    def add(self, eval_set: str, evaluation: Evaluation) -> None:
        """Takes an evaluation of the current model."""

    def commit(self, step: int, epoch: float | None, *, is_test: bool) -> None:
        """Declares that the current model has been evaluated on all its sets.

        ``epoch`` is None unless the model is still being trained. A test has no validation set.
        """

    def end_training(self) -> None:
        """Declares that the last epoch's model is the finished one."""

    def at_exit(self, commit: Callable[[], None]) -> None:
        """Takes a function that commits, in case no further evaluation follows."""


@dataclass
class ModelLine(Destination):
    """Makes a sealed version of each finished model, with the learning curve of its training."""

    server: str | None
    space: str
    line: str
    task: str
    trained_on: list[str]
    _sets: Sets = field(default_factory=dict)
    _last_sets: Sets = field(default_factory=dict)  # of the line's last version
    _last_step: int = -1
    _training: str = ""  # the version that the current training leads to
    _last_epochs: dict[str, Sets] = field(default_factory=dict)  # its latest results, by line

    def add(self, eval_set: str, evaluation: Evaluation) -> None:
        for sets in self._last_epochs.values():  # if this model has diverged, no earlier one stands in for it
            sets.pop(eval_set, None)
        self._sets[eval_set] = evaluation.rows()

    def commit(self, step: int, epoch: float | None, *, is_test: bool) -> None:
        sets = self._sets
        if not sets:
            return
        self._sets = {}

        # Any sealed version of the line would begin a round, and a test would hide the validation that steers it.
        line = self.line + TEST_SUFFIX if is_test else self.line
        if epoch is not None:
            self._training = self._training or _new_version()
            self._last_step = step
            self._last_epochs.setdefault(line, {}).update(sets)
            self._post(f"{line}@{self._training}", sets, epoch)
            return

        if not is_test:
            is_further_set = step == self._last_step and sets.keys().isdisjoint(self._last_sets)
            sets = self._last_sets | sets if is_further_set else sets
            self._last_sets = sets
            self._last_step = step

        # A trainer may evaluate its best checkpoint before it ends. That is then the finished model.
        ends_training = self._last_epochs.pop(line, None) is not None
        version = self._training if ends_training else f"{_new_version()}.{step}"
        self._post(f"{line}@{version}", sets)

    def end_training(self) -> None:
        for line, sets in self._last_epochs.items():
            if sets:
                self._post(f"{line}@{self._training}", sets)
        self._last_sets = self._last_epochs.get(self.line, self._last_sets)
        self._last_epochs = {}
        self._training = ""

    def _post(self, model: str, sets: Sets, epoch: float | None = None) -> None:
        outbox.put(Version(Transport(self.server), self.space, model, self.task, self.trained_on, sets, epoch))

    def at_exit(self, commit: Callable[[], None]) -> None:
        outbox.at_exit(commit)


def _new_version() -> str:
    """A resumed or parallel training repeats steps, and the server would keep the earlier results of a version."""
    return f"{time.strftime('%Y%m%d-%H%M%S', time.gmtime())}-{uuid.uuid4().hex[:6]}"


@dataclass
class Folder(Destination):
    """Keeps the history in a file, since several processes may evaluate."""

    folder: Path

    def _file_of(self, history: History) -> Path:
        """Callbacks that name their sets differently share no history."""
        return self.folder / f".hone-sets-{zlib.crc32(json.dumps(history.eval_sets, sort_keys=True).encode())}"

    def load(self, history: History) -> History:
        file = self._file_of(history)
        return History.from_json(file.read_text()) if file.exists() else history

    def save(self, history: History) -> None:
        file = self._file_of(history)
        part = file.with_suffix(f".{os.getpid()}")  # a killed training may be resumed
        part.write_text(history.to_json())
        part.replace(file)


class ResultsFolder(Folder):
    """Keeps the last evaluation of each set as a table in a project's {results}, and its note beside it."""

    def save(self, history: History) -> None:
        self.folder.mkdir(parents=True, exist_ok=True)  # a trainer may have removed it
        files = _files_of(history)
        for name in _files_of(self.load(history)).keys() - files.keys():
            (self.folder / name).unlink(missing_ok=True)

        for name, content in files.items():
            (self.folder / name).write_text(json.dumps(content))
        super().save(history)


def _files_of(history: History) -> dict[str, object]:
    """The contents of a history's tables and notes, by the names of their files."""
    if not history.results:
        return {}
    sets = history.sets()
    in_order = sorted(history.results, key=lambda result: result.order)
    results = {history.renamed(r.numbered): r for r in in_order if r.numbered not in ROLES} | sets.results
    files = {_file_name(name): _table_of(result.evaluation) for name, result in results.items()}

    notes = {name: Note(result.warning) for name, result in results.items() if result.warning}
    if history.renamed(HELD_OUT) not in results:
        problem = f"the trainer has evaluated no test set, only {', '.join(sets.results)}"
        notes[history.renamed(HELD_OUT)] = Note(f"{problem}. {history.remedy(list(sets.results.values()))}")

    for name, note in (notes | sets.notes).items():
        files[_file_name(name) + ".note"] = {
            "warning" if name in results else "problem": note.message,
            "same_as": note.same_as and _file_name(note.same_as),
            "last": note.last and _file_name(note.last),
            "choices": list(map(_file_name, note.choices)),
            "rivals": list(map(_file_name, note.rivals)),
        }
    return files


def _file_name(eval_set: str) -> str:
    return f"hone-{quote(eval_set, safe='@')}.json"


def _table_of(evaluation: Evaluation) -> object:
    if not evaluation.by_class or not evaluation.is_finite():
        return evaluation.whole
    rows = {"all classes": evaluation.whole, **evaluation.by_class}
    return [{"class": label, **metrics} for label, metrics in rows.items() if metrics]


class EndOfRun(Folder):
    """Posts the learning curve of a run's version, and logs the last evaluation of each set when the run ends."""

    def __init__(self, run: Run, task: str) -> None:
        super().__init__(Path(tempfile.mkdtemp(prefix="hone-evaluations-")))
        self._task = task or None
        self._curve = (run._client.server, run.space, run.model, task or run._task)  # a pickle holds no credentials
        self._sets: Sets = {}
        weakref.finalize(run, shutil.rmtree, self.folder, ignore_errors=True)
        run._log_at_end.append(partial(self._log, run))

    def save(self, history: History) -> None:
        if not self.folder.exists():
            raise HoneError("the run has ended: evaluate inside its with block")
        super().save(history)

    def add(self, eval_set: str, evaluation: Evaluation) -> None:
        if evaluation.is_finite():
            self._sets[eval_set] = evaluation.rows()

    def commit(self, step: int, epoch: float | None, *, is_test: bool) -> None:  # noqa: ARG002
        sets = self._sets
        self._sets = {}
        if sets and epoch is not None:
            server, space, model, task = self._curve
            outbox.put(Version(Transport(server), space, model, task, [], sets, epoch))

    def _log(self, run: Run) -> None:
        files = [file for file in self.folder.glob("*") if not file.suffix]
        if not files and run._ranks.number == 0 and not run._log_at_end:  # a later callback may have replaced it
            run._reject_rows(1, HoneError("the trainer reported no evaluation with the callback's metrics"))

        for file in files:
            self._log_history(run, History.from_json(file.read_text()))
        shutil.rmtree(self.folder, ignore_errors=True)

    def _log_history(self, run: Run, history: History) -> None:
        sets = history.sets()
        test = history.renamed(HELD_OUT)

        # An experiment would take its verdict from any set that does not steer.
        if os.environ.get("HONE_ARM"):
            sets.results.pop(TRAIN, None)
            if test in sets.notes and sets.notes[test].choices:
                sets.results = _without_guess(sets.results, {test, *history.eval_sets.values()}, test in sets.results)
            elif test in sets.notes and test not in sets.results:
                run._reject_rows(1, HoneError(sets.notes[test].message))
                return

        for name, result in sorted(sets.results.items()):
            try:
                run.log(result.evaluation.rows(), task=self._task, eval_set=name)
            except HoneError as error:
                run._reject_rows(1, error)


def _without_guess(results: dict[str, Result], named: set[str], has_test: bool) -> dict[str, Result]:
    """The results of a job with several tests. A verdict does not choose among sets whose names begin with held-out-.

    The training must not fail for this, because only a new experiment could correct the script.
    """
    kept = {name: result for name, result in results.items() if name in named or not result.may_be_test}
    if has_test:
        return kept
    prefix = HELD_OUT + "-"
    return kept | {prefix + name.removeprefix(prefix): result for name, result in results.items() if name not in kept}


def end_of(run: Run, task: str) -> Destination:
    """The destination for a run, which may have been sealed before the job restarted."""
    return Destination() if isinstance(run, SealedRun) else EndOfRun(run, task)
