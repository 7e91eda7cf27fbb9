"""Where a callback's evaluations go. All can be pickled, because trainers send callbacks to the ranks they start."""

from __future__ import annotations

import json
import os
import shutil
import sys
import tempfile
import time
import uuid
import weakref
import zlib
from collections.abc import Callable
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path
from typing import Any, ClassVar
from urllib.parse import quote

from .._data.provenance import lessons
from .._http.transport import Transport
from .._outcomes.run import Run, SealedRun
from .._outcomes.training import Training, ending
from ..errors import HoneError, log
from .figures import Evaluation
from .outbox import Sets, Version, outbox
from .sets import HELD_OUT, ROLES, TRAIN, History, Note, Result

TEST_SUFFIX = ".test"
# The files by which a copy of a callback, in another process, tells a run about its training.
INTERRUPTED = "training.interrupted"
RESUMED = "training.resumed"


class Destination:
    """Receives evaluations, without waiting for a server. This class discards them."""

    takes_examples = False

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

    def begin_training(self, resumed: str) -> str:
        """Returns the model version of a training that begins. ``resumed`` is that of a checkpoint, or empty."""
        return resumed

    def keep(self, epoch: float) -> bool:  # noqa: ARG002
        """Names the epoch of the finished model. Returns False if its evaluations must be added again instead."""
        return False

    def end_training(self) -> None:
        """Declares that the last epoch's model is the finished one."""

    def abandon_training(self, error: BaseException | str | None) -> None:
        """Declares that the training has failed, or is interrupted."""

    def at_exit(self, commit: Callable[[], None]) -> None:
        """Takes a function that commits, in case no further evaluation follows."""


@dataclass
class ModelLine(Destination):
    """Makes a sealed version of each finished model, with the learning curve of its training."""

    takes_examples = True

    server: str | None
    space: str
    line: str
    version: str
    """The user's name for the version of the first training, or empty."""
    task: str
    trained_on: list[str] | None
    description: dict[str, Any]
    _evaluations: dict[str, Evaluation] = field(default_factory=dict)
    _last_sets: Sets = field(default_factory=dict)  # of the line's last version
    _last_step: int = -1
    _data: list[str] = field(default_factory=list)  # the training data of the last model
    _finished: ClassVar[set[str]] = set()  # the models of this process, whose seals may still be on their way

    # The current training.
    _training: str = ""  # the version that it leads to
    _open_lines: set[str] = field(default_factory=set)  # those in which that version awaits its seal
    _diverged: dict[str, bool] = field(default_factory=dict)  # whether the last evaluation has, by set
    _is_resumed: bool = False  # whether its version is that of a checkpoint
    _best_epoch: float | None = None
    _record: Training | None = None

    def __getstate__(self) -> dict[str, Any]:
        return vars(self) | {"_record": None}

    def begin_training(self, resumed: str) -> str:
        self.abandon_training(None)
        line, _, resumed = ("" if resumed in self._finished else resumed).partition("@")
        resumed = resumed if line == self.line else ""
        self._is_resumed = bool(resumed) and not self.version
        self._training = self.version or resumed or _new_version()
        self._open_lines = {self.line} if resumed or self.version else set()  # it may have no epoch left
        self.version = ""
        self._last_sets = {}
        datasets = partial(lessons.so_far, "") if self.trained_on is None else self.trained_on.copy
        model = f"{self.line}@{self._training}"
        self._record = Training(Transport(self.server), self.space, model, self.description, datasets)
        outbox.at_exit(self._abandon_at_exit)
        return model

    def add(self, eval_set: str, evaluation: Evaluation) -> None:
        self._evaluations[eval_set] = evaluation

    def commit(self, step: int, epoch: float | None, *, is_test: bool) -> None:
        evaluations = self._evaluations
        self._evaluations = {}
        if not evaluations:
            return

        # Any sealed version of the line would begin a round, and a test would hide the validation that steers it.
        line = self.line + TEST_SUFFIX if is_test else self.line
        if epoch is not None:
            sets = {name: [*evaluation.figures(), *evaluation.examples] for name, evaluation in evaluations.items()}
            repeats_finished = self._is_resumed and self._record and self._record.is_sealed  # from an early checkpoint
            if repeats_finished or not self._training:
                self.begin_training("")
            self._post(f"{line}@{self._training}", sets, epoch)
            self._open_lines.add(line)
            self._last_step = step
            if not is_test:
                self._last_sets |= {name: rows for name, rows in sets.items() if evaluations[name].is_finite()}
                self._diverged |= {name: not evaluation.is_finite() for name, evaluation in evaluations.items()}
            return

        sets = {name: evaluation.rows() for name, evaluation in evaluations.items()}
        if not is_test:
            is_further_set = step == self._last_step and sets.keys().isdisjoint(self._last_sets)
            sets = self._last_sets | sets if is_further_set else sets
            self._last_sets = sets
            self._last_step = step

        # A trainer may evaluate its best checkpoint before it ends. That is then the finished model.
        if line in self._open_lines:
            self._finish(line, sets)
        else:
            self._post(f"{line}@{self.version or f'{_new_version()}.{step}'}", sets)

    def keep(self, epoch: float) -> bool:
        self._best_epoch = epoch
        self._diverged = {}
        return True

    def end_training(self) -> None:
        if any(self._diverged.values()) and self.line in self._open_lines:
            self.abandon_training("its last metrics are not finite: it may have diverged")
            log.warning("the last metrics of %s are not finite, so its training counts as failed", self.line)
        for line in sorted(self._open_lines):
            self._finish(line, {})
        self.abandon_training("it has ended without an evaluation")

    def abandon_training(self, error: BaseException | str | None) -> None:
        if self._record:
            self._post(f"{self.line}@{self._training}", {}, report=self._record.stop() | ending(error))
        self._record = None
        self._training = ""
        self._open_lines = set()
        self._diverged = {}
        self._best_epoch = None

    def _abandon_at_exit(self) -> None:
        self.abandon_training(getattr(sys, "last_value", None))  # Hugging Face has no hook for an exception

    def _finish(self, line: str, sets: Sets) -> None:
        """Seals the training's version. The server takes the outcomes that ``sets`` lacks from the epochs."""
        report = {} if self._best_epoch is None or line != self.line else {"best_epoch": self._best_epoch}
        if self._record and line == self.line:
            report |= self._record.stop()
            self._record = None
        self._open_lines.discard(line)
        self._finished.add(f"{line}@{self._training}")
        self._post(f"{line}@{self._training}", sets, report=report)

    def _post(self, model: str, sets: Sets, epoch: float | None = None, report: dict[str, Any] | None = None) -> None:
        is_trained_now = epoch is None and model == f"{self.line}@{self._training}"
        if is_trained_now or (epoch is None and not self._data):
            self._data = lessons.of(model, "", said=self.trained_on)
        outbox.put(Version(Transport(self.server), self.space, model, self.task, self._data, sets, epoch, report))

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
        self.takes_examples = not os.environ.get("HONE_ARM")  # an experiment's verdict is that of the figures
        self._task = task or None
        self._curve = (run._client.server, run.space, run.model, task or run._task)  # a pickle holds no credentials
        self._sets: Sets = {}
        weakref.finalize(run, shutil.rmtree, self.folder, ignore_errors=True)
        run._log_at_end.append(partial(self._log, run))
        run._is_interrupted = (self.folder / INTERRUPTED).exists

    def save(self, history: History) -> None:
        if not self.folder.exists():
            raise HoneError("the run has ended: evaluate inside its with block")
        super().save(history)

    def add(self, eval_set: str, evaluation: Evaluation) -> None:
        self._sets[eval_set] = [*evaluation.figures(), *evaluation.examples]

    def begin_training(self, resumed: str) -> str:
        (self.folder / INTERRUPTED).unlink(missing_ok=True)
        if resumed == self._curve[2]:
            (self.folder / RESUMED).touch()
        return self._curve[2]

    def abandon_training(self, error: BaseException | str | None) -> None:
        if error is None and self.folder.exists():  # an exception reaches the run's block
            (self.folder / INTERRUPTED).touch()

    def commit(self, step: int, epoch: float | None, *, is_test: bool) -> None:  # noqa: ARG002
        sets = self._sets
        self._sets = {}
        if sets and epoch is not None:
            server, space, model, task = self._curve
            outbox.put(Version(Transport(server), space, model, task, [], sets, epoch))

    def _log(self, run: Run) -> None:
        files = [file for file in self.folder.glob("*") if not file.suffix]
        has_epochs = (self.folder / RESUMED).exists()  # of an earlier process, from which the server takes the last
        is_replaced = bool(run._log_at_end)  # by a later callback
        if not (files or has_epochs or is_replaced) and run._ranks.number == 0:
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
