"""Temporary storage for what grows with a dataset: its manifest, its scenarios, and scores that wait to be posted."""

from __future__ import annotations

import contextlib
import os
import tempfile
import threading
import weakref
from collections.abc import Iterator
from multiprocessing import context, reduction
from typing import Any

from ..errors import HoneError

SMALL = 4096  # rows that stay in memory, so that a job may keep any number of small versions open


class Spool:
    """Bytes in memory, or in an unnamed temporary file that this process shares with its children.

    The file is read with pread, so its pages belong to the kernel's page cache, which can evict them, and not to the
    process. Processes and threads share no file position.
    """

    def __init__(self, data: bytes | bytearray = b"", inherited: Any = None) -> None:
        self._memory = bytearray(data)
        self._file = -1  # the file descriptor, once the bytes have moved to a file
        self._lock = threading.RLock()
        self._end = len(data)
        if inherited:  # the parent process's file descriptor: see __reduce__
            self._adopt_file(inherited.detach())

    def __reduce__(self) -> tuple[type[Spool], tuple[Any, ...]]:
        """Pickles a handle to the file for a child process that is being started, and otherwise a copy of the bytes."""
        if self.inheritable():
            return Spool, (b"", reduction.DupFd(self._file))
        return Spool, (self.read(0, self._end),)

    def inheritable(self) -> bool:
        """Whether this thread is pickling for a new process of multiprocessing, which can be given the file."""
        return self._file >= 0 and context.get_spawning_popen() is not None

    def expect(self, rows: int) -> None:
        """Moves to a file if there will be many rows. Stays in memory if no temporary directory is writable."""
        with self._lock, contextlib.suppress(OSError):
            if self._file < 0 and rows > SMALL and hasattr(os, "pread"):
                with tempfile.TemporaryFile(prefix="hone-") as file:
                    file.write(self._memory)
                    file.flush()
                    file.seek(0)  # lockf locks from here
                    self._adopt_file(os.dup(file.fileno()))

    def read(self, at: int, size: int) -> bytes:
        """Up to ``size`` bytes, which must be less than 2 GiB."""
        if self._file < 0:
            return bytes(self._memory[at : at + size])
        return os.pread(self._file, size, at)

    def write(self, at: int, data: bytes) -> int:
        """Writes at any position, and returns the position after the data."""
        end = at + len(data)
        with self._lock:
            self._end = max(self._end, end)
            if self._file < 0:
                self._memory += bytes(self._end - len(self._memory))
                self._memory[at:end] = data
                return end

            try:
                while data:
                    written = os.pwrite(self._file, data, end - len(data))
                    data = data[written:]
            except OSError as error:
                raise HoneError(
                    f"cannot write a temporary file in {tempfile.gettempdir()}: {error.strerror}; "
                    "free some space, or set TMPDIR to a larger disk"
                ) from error

            return end

    def append(self, data: bytes) -> tuple[int, int]:
        """Writes after all that this process has written, and returns the arguments of :meth:`read`."""
        with self._lock:
            start = self._end
            self.write(start, data)
            return start, len(data)

    @contextlib.contextmanager
    def locked(self) -> Iterator[None]:
        """Excludes other threads, and the processes that share the file."""
        with self._lock, contextlib.ExitStack() as stack:
            if self._file >= 0:
                with contextlib.suppress(OSError):  # without file locks, each process writes the same bytes
                    os.lockf(self._file, os.F_LOCK, 0)
                    stack.callback(os.lockf, self._file, os.F_ULOCK, 0)
            yield

    def _adopt_file(self, file: int) -> None:
        """Uses a file descriptor from now on, and closes it when the spool is collected, but not at exit."""
        self._file = file
        weakref.finalize(self, os.close, file).atexit = False  # a run posts its last scores at exit
