"""Passes Python's audit events to handlers. A hook slows every event and cannot be removed, so there is one."""

from __future__ import annotations

import sys

TYPE_CHECKING = False
if TYPE_CHECKING:
    from typing import Any

handlers: dict[str, Any] = {}


def dispatch(event: str, arguments: tuple[Any, ...], handlers: dict[str, Any] = handlers) -> None:
    """The default keeps the handlers while the interpreter unloads this module."""
    if event in handlers:
        try:
            handlers[event](*arguments)
        except Exception:
            return  # it would fail the script's own operation


sys.addaudithook(dispatch)
