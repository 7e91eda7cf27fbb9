"""Runs a function on many samples at a time, across requests, and responds for each as soon as it is done.

The function is a user's generator, which makes a sample from a draft, or a gate, which judges a candidate. Hone sends
requests as lines on a pipe (Questions). Each gets a response per sample, and then a final one, "done" or "failed".
Blamed wraps an exception of the user's function.
"""

from __future__ import annotations

import asyncio
import inspect
import time
from collections.abc import Callable, Sequence
from concurrent.futures import Future, ThreadPoolExecutor
from dataclasses import dataclass, field, replace
from threading import Thread
from typing import Any

from ..blame import Blamed, blaming, explained
from . import ratelimit
from .notices import Send, report_waiting
from .ratelimit import Backoff, Misconfigured, StillLimited, misconfigured, requested_delay
from .requests import Questions

PAUSE_DELAY = 10.0
"""The seconds for which a misconfigured function is not called again. Hone retries until it has paused the campaign."""


@dataclass(eq=False)
class Request:
    """A unit to make, or samples to judge."""

    id: str
    samples: Sequence[Any]
    """The function's arguments: drafts or candidates."""
    respond: Callable[[Any, Any], dict[str, Any]]
    """Turns an argument and the function's result or error into a response. If it raises, the request fails."""
    timed: bool = False
    """Whether the final response has the working time."""
    unanswered: int = 0
    """How many samples have no response yet."""
    queued: int = 0
    """How many samples wait for one of the concurrent calls to end."""
    worked: float = 0.0
    """Its share of the time so far, in seconds."""
    backoffs: list[Backoff] = field(default_factory=list)
    """One for each call in progress."""


class Concurrent:
    """Keeps up to ``concurrency`` calls of a function in progress: on one event loop, or in threads if it is not async.

    A rate-limited call is retried, and keeps its place meanwhile, so that the load on the service falls.
    """

    def __init__(self, fn: Callable[[Any], Any], concurrency: int, say: Send) -> None:
        self._fn = fn
        self._concurrency = concurrency
        self._send = say
        self._slots = asyncio.Semaphore(concurrency)
        self._requests: set[Request] = set()
        self._accounted_until = time.monotonic()  # the working time up to here is apportioned to requests
        self._lasting_error: StillLimited | None = None
        self._fails_until = 0.0  # until then, calls fail with _lasting_error

    def run(self, questions: Questions, read: Callable[[bytes], Request | None]) -> None:
        """Handles requests until the input has ended and all are answered. ``read`` answers other lines itself."""
        asyncio.run(self._run(questions, read))

    async def _run(self, questions: Questions, read: Callable[[bytes], Request | None]) -> None:
        loop = asyncio.get_running_loop()
        lines = asyncio.Queue[bytes | None]()

        # The default executor, which asyncio.to_thread uses too, would have at most 32 threads. Each concurrent call
        # may need one, and the spare ones encode responses.
        loop.set_default_executor(ThreadPoolExecutor(self._concurrency + 8))

        def listen() -> None:
            """Passes lines to the event loop. Runs in a thread, because reading blocks."""
            while (line := questions.line()) is not None:
                loop.call_soon_threadsafe(lines.put_nowait, line)
            loop.call_soon_threadsafe(lines.put_nowait, None)

        Thread(target=listen, daemon=True).start()
        reporter = asyncio.create_task(self._report_waiting())
        in_flight: set[asyncio.Task[None]] = set()
        while (line := await lines.get()) is not None:
            request = read(line)
            if request:
                task = asyncio.create_task(self._serve(request))
                in_flight.add(task)
                task.add_done_callback(in_flight.discard)

        if in_flight:
            await asyncio.wait(in_flight)
        reporter.cancel()

    async def _serve(self, request: Request) -> None:
        """Handles all samples of a request, and then sends its final response."""
        self._apportion_time()
        request.unanswered = request.queued = len(request.samples)
        self._requests.add(request)
        tasks = [asyncio.create_task(self._handle_sample(request, sample)) for sample in request.samples]

        try:
            await asyncio.gather(*tasks)
            final: dict[str, Any] = {"type": "done", "samples": len(tasks)}
            if request.timed:
                final["millis"] = round(1000 * request.worked)
        except Exception as error:
            final = explained(error)
        finally:
            for task in tasks:
                task.cancel()
            await asyncio.gather(*tasks, return_exceptions=True)
            self._apportion_time()
            self._requests.remove(request)

        self._send({**final, "id": request.id})

    async def _handle_sample(self, request: Request, sample: Any) -> None:
        """Waits for a free slot, calls the function on one sample, and sends the response."""
        async with self._slots:
            request.queued -= 1
            backoff = Backoff()
            request.backoffs.append(backoff)
            try:
                result = await self._call_with_retry(sample, backoff)
            finally:
                request.backoffs.remove(backoff)

        response = await asyncio.to_thread(request.respond, sample, result)  # encoding an image would block the loop
        self._apportion_time()
        request.unanswered -= 1
        self._send({**response, "id": request.id})

    async def _call_with_retry(self, sample: Any, backoff: Backoff) -> Any:
        """The function's result, or its error if that is not a rate limit."""
        while True:
            if self._lasting_error and time.monotonic() < self._fails_until:
                raise self._lasting_error

            try:
                with blaming(f"sample {sample.index}", self._fn):
                    return await self._call(replace(sample))  # a copy has a fresh rng
            except Blamed as error:
                if requested_delay(error) is None:
                    return error
                if isinstance(error.__cause__, Misconfigured):
                    self._lasting_error = misconfigured(error.__cause__)
                    self._fails_until = time.monotonic() + PAUSE_DELAY
                await asyncio.sleep(backoff.delay(error))

    async def _call(self, sample: Any) -> Any:
        """Calls the function once. It may return its result, a future or awaitable of it, or an exception to raise."""
        is_async = inspect.iscoroutinefunction(self._fn)
        result = self._fn(sample) if is_async else await asyncio.to_thread(self._fn, sample)
        if isinstance(result, Future):
            result = asyncio.wrap_future(result)
        if inspect.isawaitable(result):
            result = await result

        if isinstance(result, Exception):
            raise result
        return result

    def _apportion_time(self) -> None:
        """Divides the time since the last call among the unanswered samples, so that requests' times add up.

        It must be called before each change in the number of unanswered samples.
        """
        now = time.monotonic()
        samples = sum(request.unanswered for request in self._requests)
        if samples:
            for request in self._requests:
                request.worked += (now - self._accounted_until) * request.unanswered / samples
        self._accounted_until = now

    async def _report_waiting(self) -> None:
        """Keeps requests from timing out while they, or the calls that they are queued behind, are rate limited."""
        while True:
            await asyncio.sleep(ratelimit.REPORT_EVERY)

            # The requests with a lasting rate limit. A request that only queues borrows the reason of any of them.
            reasons = {request: b.reason for request in self._requests for b in request.backoffs if b.lasts()}
            if not reasons:
                continue

            for request in self._requests:
                if request in reasons or request.queued:
                    report_waiting(request.id, reasons.get(request) or next(iter(reasons.values())))
