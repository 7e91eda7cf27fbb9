"""Posts and seals model versions from one thread, in their order, and leaves the rest to a later process."""

from __future__ import annotations

import contextlib
import json
import multiprocessing.util
import os
import threading
import time
from collections import deque
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from .._data.provenance import record_training_data
from .._http.retry import pause_after, pauses
from .._http.transport import Transport
from .._outcomes.epochs import names_example
from .._outcomes.model_names import path_of
from .._outcomes.run import FLUSH_TIMEOUT
from ..errors import HoneError, Unavailable, log
from .waiting import WaitingFiles

UNPROCESSABLE = 422

Sets = dict[str, list[dict[str, Any]]]
"""The rows of each evaluation set."""


@dataclass
class Version:
    """The results of a model version, or of one of its epochs."""

    client: Transport
    space: str
    model: str
    task: str
    trained_on: list[str]
    sets: Sets
    epoch: float | None = None
    report: dict[str, Any] | None = None
    """A report of the training, which precedes the seal. One with a state other than running takes the seal's place."""
    file: Path | None = None
    """Its copy for a later process, if one could be written."""

    def fields(self) -> dict[str, Any]:
        """What a later process needs, besides a client with its own credentials."""
        return {name: value for name, value in vars(self).items() if name not in ("client", "file")}

    def post(self) -> None:
        """Makes one attempt, which is safe to repeat. A Run would start a thread, which fails while Python exits."""
        posted = 0
        for number, (eval_set, rows) in enumerate(self.sets.items()):
            figures = [row for row in rows if not names_example(row)]
            examples = [row for row in rows if names_example(row)]
            posted += self._post_rows(eval_set, figures, f"{self.model}-{number}")
            try:
                posted += self._post_rows(eval_set, examples, f"{self.model}-{number}-examples")
            except HoneError as error:
                if error.status != UNPROCESSABLE or not figures:
                    raise
                log.warning(
                    "%s has only figures on %s, because its examples were rejected: %s", self.model, eval_set, error
                )

        path = path_of(self.model)
        if self.report is not None:
            self.client.post(f"{path}/training", {"space": self.space, **self.report}, patience=0)
        if self.epoch is not None or (self.report or {}).get("state", "running") != "running":
            return
        if self.trained_on:
            record_training_data(self.client, self.model, self.trained_on, patience=0)

        sealed = self.client.post(f"{path}/seal", {"rows": posted}, patience=0)
        if sealed.get("rows") == 0 and not sealed.get("warning"):
            log.warning(
                "%s has no outcomes: it has no results of examples, and the space declares none of its figures",
                self.model,
            )
        for line in sealed.get("warning", "").splitlines():
            log.warning("%s: %s", self.model, line)

    def _post_rows(self, eval_set: str, rows: list[dict[str, Any]], key: str) -> int:
        if not rows:
            return 0
        query = {"space": self.space, "model": self.model, "task": self.task, "eval_set": eval_set}
        query = {name: value for name, value in query.items() if value}
        headers = {"Content-Type": "application/json"}
        if self.epoch is None:  # an epoch needs no key, because its last rows count
            headers["Idempotency-Key"] = key
        body = json.dumps(rows if self.epoch is None else [{"epoch": self.epoch, **row} for row in rows]).encode()
        with self.client.stream("POST", "/v1/outcomes", query=query, body=body, headers=headers, patience=0):
            return len(rows)

    def report_loss(self, cause: object) -> None:
        """Says where the rows wait, or else logs them."""
        if self.file is None:
            figures = {name: [row for row in rows if not names_example(row)] for name, rows in self.sets.items()}
            log.warning("%s was not posted: %s. Its figures were %s", self.model, cause, json.dumps(figures))
            return
        later = f"The next callback posts it, and so does: python -m hone.outbox {self.client.server}"
        log.warning("%s was not posted: %s. It waits in %s. %s", self.model, cause, self.file, later)

    def discard_file(self) -> None:
        if self.file:
            with contextlib.suppress(OSError):  # to post it again would change nothing
                self.file.unlink()
        self.file = None


class Outbox:
    """The versions that await posting."""

    def __init__(self) -> None:
        self.reset()

    def reset(self) -> None:
        """Starts empty, as in a forked child, which lacks its parent's thread."""
        self._changed = threading.Condition()
        self._queue: deque[Version] = deque()  # the first is being posted
        self._is_started = False
        self._files = WaitingFiles()
        self._servers: set[str] = set()  # those whose waiting versions are queued

    def put(self, version: Version) -> None:
        """Queues a version, after any that earlier processes have left for its server. It does not wait."""
        server = version.client.server
        with self._changed:
            self._start()
            with contextlib.suppress(OSError):  # the version then waits only in memory
                if server not in self._servers:
                    self._servers.add(server)
                    self._queue += (Version(version.client, **v, file=file) for file, v in self._files.adopt(server))
                version.file = self._files.save(server, version.fields())
            self._queue.append(version)
            self._changed.notify_all()

    def at_exit(self, action: Callable[[], None]) -> None:
        """Calls a function when the process ends, early enough for it to queue a version."""
        with self._changed:
            self._start()
        multiprocessing.util.Finalize(None, action, exitpriority=1)

    def _start(self) -> None:
        if not self._is_started:
            threading.Thread(target=self._post_all, name="hone-callback", daemon=True).start()
            # Unlike atexit, this also runs in a rank that multiprocessing has forked.
            multiprocessing.util.Finalize(None, self.flush, exitpriority=0)
            self._is_started = True

    def flush(self) -> None:
        """Waits while the server makes progress, and reports the versions that remain."""
        with self._changed:
            try:
                while self._queue and self._changed.wait(FLUSH_TIMEOUT):
                    pass
            finally:  # also after Ctrl-C
                for version in self._queue:
                    version.report_loss(f"{version.client.server} did not acknowledge it before the process ended")
                self._files.close()

    def _post_all(self) -> None:
        while True:
            with self._changed:
                self._changed.wait_for(lambda: self._queue)
                version = self._queue[0]

            try:
                _post_through_outages(version)
                version.discard_file()
            except Exception as error:  # later versions still need this thread
                if isinstance(error, HoneError) and error.status not in (401, 403):  # no other token would help
                    version.discard_file()
                version.report_loss(error)

            with self._changed:
                self._queue.popleft()
                self._changed.notify_all()


def _post_through_outages(version: Version) -> None:
    for attempt, pause in enumerate(pauses()):
        try:
            version.post()
            return
        except HoneError as error:
            if not isinstance(error, Unavailable) and error.status < 500:
                raise
            if attempt == 0:
                log.warning("%s; training continues, and %s and later versions wait", error, version.model)
            time.sleep(pause_after(error, pause))


outbox = Outbox()
"""This process's outbox."""

if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=outbox.reset)
