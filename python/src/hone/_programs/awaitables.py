"""Resolves pending results: coroutines and futures."""

from __future__ import annotations

import asyncio
import inspect
from collections.abc import Awaitable, Sequence
from concurrent.futures import Future
from typing import Any


class Waiter:
    """Waits for results, all on one event loop: a client's connections are bound to the loop that opened them."""

    def __init__(self) -> None:
        self._loop: asyncio.AbstractEventLoop | None = None

    def one(self, value: Any) -> Any:
        """The result of an awaitable or a future; any other value as it is."""
        if isinstance(value, Future):
            return value.result()
        return self._run(value) if inspect.isawaitable(value) else value

    def each(self, values: Sequence[Any]) -> list[Any]:
        """Awaits all values concurrently, and returns their results. The result of a failed value is its exception."""
        if not any(isinstance(value, Future) or inspect.isawaitable(value) for value in values):
            return list(values)

        async def result(value: Any) -> Any:
            if isinstance(value, Future):
                value = asyncio.wrap_future(value)
            return await value if inspect.isawaitable(value) else value

        async def gather() -> list[Any]:
            return await asyncio.gather(*map(result, values), return_exceptions=True)

        return list(self._run(gather()))

    def close(self) -> None:
        """Closes the event loop, if one was needed."""
        if self._loop:
            self._loop.close()

    def _run(self, awaitable: Awaitable[Any]) -> Any:
        self._loop = self._loop or asyncio.new_event_loop()
        return self._loop.run_until_complete(awaitable)
