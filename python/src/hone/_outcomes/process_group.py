"""Coordinates multiprocessing workers that share an evaluation but have no ranks."""

from __future__ import annotations

import hashlib
import multiprocessing
import os
import shutil
import tempfile
import time
from pathlib import Path
from typing import IO

JOIN_WINDOW = 3.0  # seconds allowed for processes that start together to create their runs


class Siblings:
    """The runs of one model version in processes with the same parent, each a file in a shared directory.

    A run locks its file while it is active, and the system releases the lock if its process dies. On finishing, it
    writes its row count there, so the last run knows the counts of all.
    """

    def __init__(self, file: IO[str]) -> None:
        self._file = file
        self._joined_at = time.monotonic()

    @staticmethod
    def join(server: str, model: str) -> Siblings | None:
        """Registers this process with its siblings; None if multiprocessing did not start it."""
        parent = multiprocessing.parent_process()
        if parent is None:
            return None

        try:
            import fcntl

            name = hashlib.sha256(f"{parent.pid} {server} {model}".encode()).hexdigest()[:24]
            folder = Path(tempfile.gettempdir()) / f"hone-{os.getuid()}-{name}"
            folder.mkdir(mode=0o700, exist_ok=True)
            if folder.stat().st_uid != os.getuid():  # another user created it
                return None

            file = (folder / f"{os.getpid()}-{time.monotonic_ns()}").open("w", encoding="utf-8")
            fcntl.flock(file, fcntl.LOCK_EX)
        except (ImportError, OSError):  # no file locks or no directory: this process acts alone
            return None

        return Siblings(file)

    def leave(self) -> None:
        """Withdraws this process without reporting a row count."""
        self._file.close()

    def finish(self, rows: int) -> list[int]:
        """The row counts of all runs if this one is the last to finish; an empty list while others are active."""
        import fcntl

        time.sleep(max(0.0, self._joined_at + JOIN_WINDOW - time.monotonic()))

        folder = Path(self._file.name).parent
        with (folder / "one-at-a-time").open("w", encoding="utf-8") as lock_file:
            fcntl.flock(lock_file, fcntl.LOCK_EX)
            self._file.write(str(rows))
            self._file.close()  # releases the lock

            counts = []
            for run in list(folder.glob("[0-9]*")):
                with run.open(encoding="utf-8") as file:
                    try:
                        fcntl.flock(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
                    except OSError:  # that run is still active
                        return []
                    counts.append(file.read())

            shutil.rmtree(folder, ignore_errors=True)

        return [int(count) for count in counts if count]  # a run that died or left has no count
