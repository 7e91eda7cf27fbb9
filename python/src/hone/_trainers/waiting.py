"""Keeps each model version in a file until the server has acknowledged it.

Each process has a folder, which it locks. A folder without a lock was left by a process that has ended.
"""

from __future__ import annotations

import contextlib
import json
import os
import sys
import tempfile
import time
import uuid
from pathlib import Path
from typing import IO, Any

LOCK = "lock"


def root() -> Path:
    """The folder of all processes of this user."""
    return Path(os.environ.get("XDG_STATE_HOME") or os.path.expanduser("~/.local/state"), "hone", "outbox")


def _lock(folder: Path) -> IO[bytes] | None:
    """Returns the open file that holds a folder's lock, or None if another process holds it."""
    file = open(folder / LOCK, "ab")  # noqa: SIM115 (the caller keeps it open)
    if sys.platform != "win32":
        import fcntl

        try:
            fcntl.flock(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            file.close()
            return None
        except OSError:  # without locks, two processes may post one version, which the server stores once
            pass
    return file


def _release(folder: Path, lock: IO[bytes]) -> None:
    """Unlocks a folder, and removes it unless it has versions."""
    lock.close()
    with contextlib.suppress(OSError):
        if [file.name for file in folder.iterdir()] == [LOCK]:
            (folder / LOCK).unlink()
            folder.rmdir()


class WaitingFiles:
    """The files of one process."""

    def __init__(self) -> None:
        self._own: tuple[Path, IO[bytes]] | None = None

    def _folder(self) -> Path:
        if self._own is None:
            root().mkdir(mode=0o700, parents=True, exist_ok=True)
            # Other processes skip a hidden folder, so none can take it before it is locked.
            hidden = Path(tempfile.mkdtemp(prefix=".", dir=root()))
            lock = _lock(hidden)
            assert lock is not None
            self._own = hidden.rename(root() / uuid.uuid4().hex), lock
        return self._own[0]

    def save(self, server: str, fields: dict[str, Any]) -> Path:
        """Writes a version, under a name that sorts by time. Raises OSError if there is no place for it."""
        file = self._folder() / f"{time.time_ns():020d}-{uuid.uuid4().hex[:6]}.json"
        part = file.with_suffix(".part")
        part.write_text(json.dumps({"server": server, "version": fields}))
        return part.replace(file)

    def adopt(self, server: str) -> list[tuple[Path, dict[str, Any]]]:
        """Takes over the versions that ended processes have left for a server, and returns them, the oldest first."""
        adopted = []
        for folder in root().glob("[!.]*"):
            with contextlib.suppress(OSError):  # another process has removed the folder
                if lock := _lock(folder):
                    try:
                        adopted += self._take(folder, server)
                    finally:
                        _release(folder, lock)
        return sorted(adopted, key=lambda version: version[0].name)

    def _take(self, folder: Path, server: str) -> list[tuple[Path, dict[str, Any]]]:
        taken = []
        for file in list(folder.glob("*.json")):
            with contextlib.suppress(OSError, ValueError, KeyError):  # a damaged file stays for its user
                saved = json.loads(file.read_text())
                if saved["server"] == server:
                    taken.append((file.replace(self._folder() / file.name), saved["version"]))
        return taken

    def close(self) -> None:
        """Leaves the remaining versions to other processes."""
        if self._own:
            _release(*self._own)
        self._own = None
