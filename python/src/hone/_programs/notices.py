"""Messages that a program may send at any time about a request: its usage, and that it waits."""

from __future__ import annotations

import operator
import re
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from typing import Any

from ..errors import HoneError

Send = Callable[[dict[str, Any]], None]
"""Sends a message to Hone."""

# The protocol's limits on usage.
NAME = re.compile(r"[A-Za-z][A-Za-z0-9_]{0,62}\Z")
MAX_NAMES = 64
MAX_AMOUNT = 1 << 50

_senders: list[Send] = []


@contextmanager
def sending(say: Send) -> Iterator[None]:
    """Sends notices with ``say``."""
    _senders.append(say)
    try:
        yield
    finally:
        _senders.pop()


def report_usage(request: str, amounts: Mapping[str, object]) -> None:
    """Validates amounts, and sends them if they belong to a request."""
    validated = {name: _amount(name, amount) for name, amount in amounts.items()}
    if len(validated) > MAX_NAMES:
        raise ValueError(f"usage has {len(validated)} names; at most {MAX_NAMES} are allowed")
    if not request or not validated:
        return

    if not _senders:
        raise HoneError("usage can be reported only in the process that called hone.serve, or a fork of it")
    _senders[-1]({"type": "usage", "id": request, "amounts": validated})


def report_waiting(request: str, reason: str) -> None:
    """Tells Hone that a request is rate limited, which restarts its timeout."""
    if request and _senders:
        reason = reason[:500].encode(errors="replace").decode()  # replaces unpaired surrogates
        _senders[-1]({"type": "waiting", "id": request, "reason": reason})


def _amount(name: str, amount: Any) -> int:
    if not NAME.match(name):
        raise ValueError(f"{name!r} is not a name of usage: a letter, then letters, digits or '_', as in input_tokens")

    try:
        integer = operator.index(amount)
    except TypeError:
        integer = -1

    if not 0 <= integer <= MAX_AMOUNT:
        raise ValueError(f"the usage {name} is {amount!r}; report a whole number of 0 or more")
    return integer
