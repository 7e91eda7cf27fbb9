"""Tells the server from a background thread that this process is alive."""

from __future__ import annotations

import os
import threading
import time
from collections.abc import Callable
from contextlib import suppress

TICK = 1.0  # seconds


class Heartbeat:
    """Calls ``beat`` every ``interval`` seconds, and sooner if it has failed or ``has_news`` returns True."""

    def __init__(self, beat: Callable[[], object], interval: float, has_news: Callable[[], bool] = bool) -> None:
        self._beat = beat
        self._interval = interval
        self._has_news = has_news
        self._stopped = threading.Event()
        self._pid = os.getpid()
        self._thread = threading.Thread(target=self._run, name="hone-heartbeat", daemon=True)
        self._thread.start()

    def _run(self) -> None:
        due = 0.0
        while not self._stopped.is_set():
            with suppress(Exception):  # a heartbeat must never disturb the job
                if time.monotonic() >= due or self._has_news():
                    due = time.monotonic() + 5 * TICK  # in case it fails
                    self._beat()
                    due = time.monotonic() + self._interval
            self._stopped.wait(TICK)

    def stop(self) -> bool:
        """Ends the heartbeats, so that none follows a later request. Returns False if that is not this call's doing."""
        if self._stopped.is_set() or os.getpid() != self._pid:
            return False
        self._stopped.set()
        self._thread.join(TICK)
        return True
