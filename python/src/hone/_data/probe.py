"""Finds out which sample an item of a user's dataset is made from, without fetching the sample.

A wrapper may reorder, filter or concatenate datasets, so an item's position says nothing. A probe asks the wrapper for
the item, and interrupts it at its first read from a :class:`Dataset`.
"""

from __future__ import annotations

from collections.abc import Sequence
from contextvars import ContextVar
from typing import Any

opened: set[str] = set()
"""The versions that this process has had. Without any, no probe is needed, which would load another dataset's item."""

_is_probing = ContextVar("is_probing", default=False)


class _Read(BaseException):
    """Interrupts a wrapper. It is no Exception, because a wrapper may skip the items that it cannot load."""


def intercept(dataset: object, places: Sequence[int]) -> None:
    """A dataset calls this before it fetches samples by position."""
    if _is_probing.get():
        raise _Read(dataset, places[0])


def has_opened(text: str) -> bool:
    """Whether the name of an opened version contains a text."""
    return any(text in name for name in list(opened))


def source_of(items: Any, position: int) -> tuple[Any, int] | None:
    """The dataset and the position from which an item is read, or None if it is not read from one."""
    token = _is_probing.set(True)
    try:
        items[position]
    except _Read as read:
        return read.args[0], read.args[1]
    except Exception:  # a stream has no positions
        return None
    finally:
        _is_probing.reset(token)
    return None
