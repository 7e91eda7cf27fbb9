"""Reads Hone's requests to a program, line by line."""

from __future__ import annotations

import os
import select
from collections import deque


class Questions:
    """The lines of a pipe, with a non-blocking check for the next one.

    ``pipe`` and ``answers`` are the file descriptors of the requests and of the responses. The input ends when the
    first closes, or when the second loses its reader.
    """

    def __init__(self, pipe: int, answers: int) -> None:
        self._pipe = pipe
        self._lines = deque[bytes]()
        self._partial_line = b""
        self._eof = False

        self._poll = select.poll()
        self._poll.register(pipe, select.POLLIN)
        self._poll.register(answers, 0)  # reports only hang-ups and errors

    def ready(self) -> bool:
        """Whether a line, or the end of input, is available without blocking."""
        while not (self._lines or self._eof) and self._read(wait=False):
            pass
        return bool(self._lines) or self._eof

    def line(self) -> bytes | None:
        """Blocks for the next line; None at the end of input."""
        while not (self._lines or self._eof):
            self._read(wait=True)
        return self._lines.popleft() if self._lines else None

    def _read(self, *, wait: bool) -> bool:
        """Reads the available input; False if there is none."""
        ready = [pipe for pipe, _ in self._poll.poll(None if wait else 0)]
        if not ready:
            return False

        chunk = os.read(self._pipe, 1 << 20) if self._pipe in ready else b""
        self._eof = not chunk
        if chunk and b"\n" not in chunk:
            self._partial_line += chunk
            return True

        *lines, self._partial_line = (self._partial_line + chunk).split(b"\n")
        self._lines.extend(lines)
        if self._eof and self._partial_line:
            self._lines.append(self._partial_line)
        return True
