"""Notices the signal with which a scheduler announces a preemption."""

from __future__ import annotations

import signal
from collections.abc import Callable
from contextlib import suppress
from types import FrameType
from typing import Any


class Preemption:
    """Watches the signals that the job already handles, until :meth:`stop`. It changes nothing that they do."""

    def __init__(self) -> None:
        self.is_announced = False
        self._handlers: dict[int, Callable[[int, FrameType | None], Any]] = {}
        for name in ("SIGTERM", "SIGUSR1", "SIGUSR2"):
            with suppress(AttributeError, ValueError):  # the system lacks the signal, or this is not the main thread
                number = getattr(signal, name)
                if callable(handler := signal.getsignal(number)):
                    self._handlers[number] = handler
                    signal.signal(number, self._note)

    def _note(self, number: int, frame: FrameType | None) -> None:
        self.is_announced = True
        self._handlers[number](number, frame)

    def stop(self) -> None:
        for number, handler in self._handlers.items():
            if signal.getsignal(number) == self._note:
                signal.signal(number, handler)
