"""Retries with jittered exponential backoff, within a time budget."""

from __future__ import annotations

import random
import time
from collections.abc import Callable, Iterator
from typing import TypeVar

from ..errors import HoneError, Unavailable, log

MAX_PAUSE = 5.0  # maximum backoff, in seconds
MAX_ELECTION_PAUSE = 1.0  # maximum backoff while a node responds but knows no leader
# The longest attempt that counts against the retry budget: nodes without a leader hold a request for seconds. A longer
# attempt was a long poll or an upload.
MAX_COUNTED_ATTEMPT = 15.0
WARN_AFTER = 1.0  # seconds of retrying before a warning is logged

T = TypeVar("T")

# Not the global generator of the module random, which a job seeds for reproducibility: retries must not advance it, and
# jobs with equal seeds must not retry in lockstep.
jitter = random.SystemRandom()


def pauses(first: float = 0.1, most: float = MAX_PAUSE) -> Iterator[float]:
    """Backoff delays in seconds: doubled up to a limit, and jittered so that clients do not retry in lockstep."""
    pause = first
    while True:
        yield pause * jitter.uniform(0.5, 1.0)
        pause = min(2 * pause, most)


def pause_after(error: HoneError, pause: float) -> float:
    """The delay after an error: capped if a server responded, as an election ends soon, but at least Retry-After."""
    retry_after = error.retry_after if isinstance(error, Unavailable) else 0.0
    if error.status:
        pause = min(pause, MAX_ELECTION_PAUSE)
    return max(pause, retry_after * jitter.uniform(1.0, 1.125))


def patiently(attempt: Callable[[], T], patience: float) -> T:
    """Calls ``attempt``, and retries on Unavailable for up to ``patience`` seconds after the first failure."""
    spent = 0.0
    warned = False
    for retries, pause in enumerate(pauses()):
        started = time.monotonic()
        try:
            return attempt()
        except Unavailable as error:
            elapsed = time.monotonic() - started
            if retries > 0 and elapsed <= MAX_COUNTED_ATTEMPT:
                spent += elapsed

            remaining = patience - spent
            if remaining <= 0 or error.retry_after > remaining:
                raise

            # The last delay is shortened, so that the last attempt comes at the end of the budget.
            wait = min(pause_after(error, pause), remaining)
            spent += wait
            if spent > WARN_AFTER and not warned:
                log.warning("%s; retrying for %.0f s", error, remaining)
                warned = True

        time.sleep(wait)

    raise AssertionError("the backoff sequence is infinite")
