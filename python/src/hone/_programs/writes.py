"""Tells a worker which files its generator writes, so that it does not take a log or a cache for an edit.

The worker names a record in HONE_WRITE_RECORD, which all workers in its folder read. A path is appended before the file
changes, so no worker can see the change first.
"""

from __future__ import annotations

import os
import sys
from collections import Counter
from contextlib import suppress
from typing import Any

MAX_PATHS = 10_000
MAX_NEW_OF_TYPE = 16  # one new file stands for all of its type in its folder, of which a cache may have millions
WRITING = os.O_WRONLY | os.O_RDWR
CHANGED_ARGUMENTS = {"open": 1, "os.remove": 1, "os.truncate": 1, "os.rename": 2}  # the leading paths of each event


class WriteRecord:
    """Appends paths to a record in the project's folder .hone, except those in ``samples_folder``."""

    def __init__(self, record: str, samples_folder: str) -> None:
        self._record = record
        self._root = os.path.dirname(os.path.dirname(record))
        self._skipped = (os.path.dirname(record) + os.sep, samples_folder + os.sep)
        self._recorded: set[str] = set()
        self._new_files: Counter[tuple[str, str]] = Counter()

    def on_event(self, event: str, arguments: tuple[Any, ...]) -> None:
        """An audit hook. An exception would fail the generator's own operation."""
        if event not in CHANGED_ARGUMENTS:
            return
        with suppress(OSError, TypeError, ValueError):  # for example, the argument is a descriptor
            if event != "open" or arguments[2] & WRITING:
                for path in arguments[: CHANGED_ARGUMENTS[event]]:
                    self._add(os.fsdecode(path))

    def _add(self, given: str) -> None:
        path = os.path.abspath(given)
        is_watched = path.startswith(self._root + os.sep) or given.startswith(os.pardir)
        if not is_watched or path.startswith(self._skipped) or "__pycache__" in path or "\n" in path:
            return
        if path in self._recorded or len(self._recorded) >= MAX_PATHS:
            return
        if not os.path.exists(path):
            kind = (os.path.dirname(path), os.path.splitext(path)[1])
            self._new_files[kind] += 1
            if self._new_files[kind] > MAX_NEW_OF_TYPE:
                return

        os.makedirs(os.path.dirname(self._record), exist_ok=True)
        with open(self._record, "ab") as record:
            record.write(os.fsencode(os.path.relpath(path, self._root)) + b"\n")
        self._recorded.add(path)


def record_writes() -> None:
    """Begins to record, if a worker has started this process."""
    record = os.environ.get("HONE_WRITE_RECORD")
    samples_folder = os.environ.get("HONE_WRITE_RECORD_EXCEPT")
    if record and samples_folder:
        sys.addaudithook(WriteRecord(record, samples_folder).on_event)
