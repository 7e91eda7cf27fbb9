"""Where a callback's evaluations go. All can be pickled, because trainers send callbacks to the ranks they start."""

from __future__ import annotations

import json
import shutil
import tempfile
import time
import uuid
import weakref
from dataclasses import asdict, dataclass, field
from functools import partial
from pathlib import Path
from typing import Any
from urllib.parse import quote, unquote

from .._http.transport import Transport
from .._outcomes.run import Run, SealedRun
from ..errors import HoneError
from .figures import Evaluation
from .outbox import Version, outbox

TEST_SUFFIX = ".test"


class Destination:
    """Receives evaluations, without waiting for a server. This class discards them."""

    def add(self, eval_set: str, evaluation: Evaluation) -> None:
        """Takes an evaluation of the current model."""

    def commit(self, step: int, *, is_test: bool) -> None:
        """Declares that the current model has been evaluated on all its sets. A test has no validation set."""


@dataclass
class ModelLine(Destination):
    """Makes a sealed version of each evaluated model."""

    server: str | None
    space: str
    line: str
    task: str
    trained_on: list[str]
    _sets: dict[str, list[dict[str, Any]]] = field(default_factory=dict)

    def add(self, eval_set: str, evaluation: Evaluation) -> None:
        self._sets[eval_set] = evaluation.rows()

    def commit(self, step: int, *, is_test: bool) -> None:
        sets = self._sets
        if not sets:
            return
        self._sets = {}

        # Any sealed version of the line would begin a round, and a test would hide the validation that steers it.
        line = self.line + TEST_SUFFIX if is_test else self.line

        # A resumed or parallel training repeats steps, and the server would keep the earlier results of a version.
        model = f"{line}@{time.strftime('%Y%m%d-%H%M%S', time.gmtime())}-{uuid.uuid4().hex[:6]}.{step}"
        outbox.put(Version(Transport(self.server), self.space, model, self.task, self.trained_on, sets))


@dataclass
class ResultsFolder(Destination):
    """Keeps the last evaluation of each set as a table in a project's {results}."""

    folder: Path

    def add(self, eval_set: str, evaluation: Evaluation) -> None:
        table: object = evaluation.whole
        if evaluation.by_class and evaluation.is_finite():
            rows = {"all classes": evaluation.whole, **evaluation.by_class}
            table = [{"class": label, **metrics} for label, metrics in rows.items() if metrics]

        self.folder.mkdir(parents=True, exist_ok=True)  # a trainer may have removed it
        (self.folder / f"hone-{quote(eval_set, safe='@')}.json").write_text(json.dumps(table))


class EndOfRun(Destination):
    """Logs the last evaluation of each set when a run ends. Files carry them, since another process may evaluate."""

    def __init__(self, run: Run, task: str) -> None:
        self._task = task or None
        self._folder = Path(tempfile.mkdtemp(prefix="hone-evaluations-"))
        weakref.finalize(run, shutil.rmtree, self._folder, ignore_errors=True)
        run._log_at_end.append(partial(self._log, run))

    def add(self, eval_set: str, evaluation: Evaluation) -> None:
        if not self._folder.exists():
            raise HoneError("the run has ended: evaluate inside its with block")
        (self._folder / quote(eval_set, safe="")).write_text(json.dumps(asdict(evaluation)))

    def _log(self, run: Run) -> None:
        files = sorted(self._folder.glob("*"))
        if not files and run._ranks.number == 0 and not run._log_at_end:  # a later callback may have replaced it
            run._reject_rows(1, HoneError("the trainer reported no evaluation with the callback's metrics"))

        for file in files:
            try:
                rows = Evaluation(**json.loads(file.read_bytes())).rows()
                run.log(rows, task=self._task, eval_set=unquote(file.name))
            except (HoneError, ValueError) as error:  # a full disk leaves a part of a file
                run._reject_rows(1, error)
        shutil.rmtree(self._folder, ignore_errors=True)


def end_of(run: Run, task: str) -> Destination:
    """The destination for a run, which may have been sealed before the job restarted."""
    return Destination() if isinstance(run, SealedRun) else EndOfRun(run, task)
