"""Recognises a service's rate limit in an exception, and waits for it without failing the sample.

An error of the user's function arrives wrapped in Blamed, with the original as its ``__cause__``.
"""

from __future__ import annotations

import math
import random
import re
import time
from collections.abc import Iterable
from contextlib import suppress
from typing import Any

from ..blame import Blamed
from ..errors import _retry_after
from .notices import report_waiting

RATE_LIMIT_STATUSES = (429, 503, 529)
"""Too Many Requests, Service Unavailable, and Anthropic's Overloaded."""
NO_CREDIT = re.compile(r"insufficient_quota|billing_hard_limit_reached|credit balance is too low")
"""How OpenAI and Anthropic say that waiting will not help. Other services use the status 402, Payment Required."""
FIRST_DELAY = 1.0
LONGEST_DELAY = 30.0
"""The bounds of the exponential backoff, in seconds."""
PATIENCE = 1800.0
"""How long a sample is retried, in seconds. Then its request fails, so that another machine can try."""
REPORT_AFTER = 5.0
REPORT_EVERY = 2.0
"""Hone is told of a sample that has been rate limited for this many seconds, and then at this interval."""


class RateLimited(Exception):
    """Raise it in a generator or gate to have the sample retried later, at no cost of an attempt.

    The errors of HTTP clients for status 429, 503 and 529 have the same effect. ``retry_after`` is the least delay, in
    seconds. ``math.inf`` means that a quota is exhausted: the campaign is paused until a user resumes it.

    >>> hone.RateLimited("too many requests", retry_after=20).retry_after
    20
    """

    def __init__(self, reason: str = "", *, retry_after: float = 0.0) -> None:
        super().__init__(reason)
        self.retry_after = retry_after


class Misconfigured(Exception):
    """Raise it in a generator or gate if no call can succeed, as with a wrong key or model name.

    Hone pauses the campaign instead of retrying, and ``hone run`` ends with the message.

    >>> raise hone.Misconfigured("there is no model gpt-0")                     # doctest: +SKIP
    """


class StillLimited(Blamed):
    """A rate limit has outlasted the patience, or a user must act. No sample is at fault."""


def misconfigured(cause: Misconfigured) -> StillLimited:
    """The error that fails a request, with the word by which the server knows the cause."""
    return StillLimited("Misconfigured", str(cause))


def requested_delay(error: object) -> float | None:
    """The delay that a rate limit asks for: 0 if it names none, and infinity if waiting will not help.

    None if neither the error nor a cause is a rate limit.
    """
    for _ in range(8):  # causes may form a cycle
        if not isinstance(error, BaseException):
            break
        if isinstance(error, RateLimited):
            return float(error.retry_after)
        if isinstance(error, Misconfigured):
            return math.inf

        # openai, anthropic, aiohttp and urllib have these on the error; httpx and requests on its response.
        for source in (error, getattr(error, "response", None)):
            values = (getattr(source, name, None) for name in ("status_code", "status", "code"))
            statuses = {value for value in values if isinstance(value, int)}
            if 402 in statuses:
                return math.inf
            if statuses & {400, 403, 429} and NO_CREDIT.search(f"{error} {_body_of(error)}"):
                return math.inf
            if statuses.intersection(RATE_LIMIT_STATUSES):
                return _delay_of(error) or _delay_of(getattr(error, "response", None))

        error = error.__cause__

    return None


def _body_of(error: Any) -> object:
    """The body of an error's response, if the client has it. Peeking leaves urllib's for the next reader."""
    with suppress(Exception):
        return error.response.text if hasattr(error, "response") else error.peek()
    return ""


def _delay_of(source: object) -> float:
    """The seconds in the Retry-After header of an error or a response; 0 if it has none."""
    with suppress(AttributeError):
        header = str(source.headers.get("Retry-After") or "")  # type: ignore[attr-defined]
        with suppress(ValueError):
            return max(0.0, float(header))
        return _retry_after(header)  # the header may also be a date
    return 0.0


class Backoff:
    """The delays between the retries of one call."""

    def __init__(self) -> None:
        self._limited_since: float | None = None
        self._max_delay = FIRST_DELAY
        self.reason = ""
        """The latest rate limit's message."""

    def delay(self, error: Blamed) -> float:
        """How long to wait after a rate limit. Raises :class:`StillLimited` if waiting is of no use."""
        if isinstance(error.__cause__, Misconfigured):
            raise misconfigured(error.__cause__) from error.__cause__
        if requested_delay(error) == math.inf:
            raise StillLimited("API quota exhausted", error.reason) from error.__cause__  # the server knows these words

        now = time.monotonic()
        if self._limited_since is None:
            self._limited_since = now
        self.reason = error.reason

        remaining = self._limited_since + PATIENCE - now
        if remaining <= 0:
            raise StillLimited(f"rate limited for {PATIENCE / 60:g} minutes", error.reason) from error.__cause__

        jittered = self._max_delay * random.SystemRandom().uniform(0.5, 1)  # leaves the function's own generator alone
        self._max_delay = min(2 * self._max_delay, LONGEST_DELAY)
        return min(remaining, max(jittered, requested_delay(error) or 0))

    def lasts(self) -> bool:
        """Whether the rate limit has lasted long enough to be reported."""
        return self._limited_since is not None and time.monotonic() - self._limited_since >= REPORT_AFTER

    def sleep(self, error: Blamed, requests: Iterable[str]) -> None:
        """Blocks for the next delay, and keeps the requests from timing out."""
        until = time.monotonic() + self.delay(error)
        requests = set(requests)
        while (remaining := until - time.monotonic()) > 0:
            if self.lasts():
                for request in requests:
                    report_waiting(request, self.reason)
            time.sleep(min(remaining, REPORT_EVERY))


# Tracebacks then show the public name.
RateLimited.__module__ = "hone"
Misconfigured.__module__ = "hone"
