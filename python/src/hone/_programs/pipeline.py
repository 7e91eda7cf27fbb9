"""A generator's pipeline: prefetches units, makes samples in batches, and writes files in the background.

A unit is one request of the worker, for several samples. A draft describes a sample that is yet to be made, and a
sample's members are its files. The main thread calls the user's function on batches of drafts. A pool of threads
writes the files, and one more thread sends the responses in order: one for each sample, and a final one for each unit.
"""

from __future__ import annotations

import gc
import math
import os
import re
import sys
import time
import traceback
from collections import deque
from collections.abc import Callable
from concurrent.futures import Future, ThreadPoolExecutor
from dataclasses import dataclass, field
from itertools import groupby
from queue import SimpleQueue
from threading import Condition, Thread
from typing import Any

from ..blame import Misshapen, explained, is_declined
from .notices import Send
from .ratelimit import StillLimited
from .sample_files import Members, SampleFiles, members_of

WRITERS = min(8, os.cpu_count() or 1)
"""How many threads write a generator's files."""
PREFETCH_SECONDS = 0.25
"""The minimum amount of prefetched work, in seconds."""
MAX_PREFETCHED = 512
"""The maximum number of prefetched samples, unless the batch size is larger."""
SWITCH_INTERVAL = 0.0005
"""The GIL switch interval in seconds: how long a writer thread may block the function while the GPU idles. Python's
default is ten times as long.
"""
TASK_SECONDS = 0.002
"""The least time that a writer's task should take. Handing it to a thread costs more than writing a small file."""
FIRST_REGROWTH = 16
"""After this many batches that fit, a reduced batch size is doubled. The number doubles with each reduction."""
MAX_INITIAL_FAILURES = 8
"""The rest of a unit is skipped after this many failed samples without a success."""
OUT_OF_MEMORY = re.compile("out ?of ?memory|MemoryError", re.IGNORECASE)

SampleResults = list[tuple[int, Members | Exception]]
"""For each sample, its index and either the writers of its files or its error."""


@dataclass(eq=False)
class Unit:
    """A unit in progress.

    A sample leaves ``drafts`` when its batch starts, and ``unfinished`` when that batch has been made. At 0, or after
    ``fail``, the unit's final response is queued. The main thread writes every field but ``answered``, which the
    responding thread sets; a failed write can set it while drafts remain, and those are then dropped.
    """

    directory: str
    samples: int
    drafts: deque[Any]
    """The samples not yet started."""
    unfinished: int
    """How many samples are not yet started, or in the current batch."""
    worked: float = 0
    """The working time spent on it, in seconds."""
    has_success: bool = False
    """Whether any of its samples has succeeded."""
    failures: list[Exception] = field(default_factory=list)
    """The errors of its samples before the first success."""
    error: BaseException | None = None
    """Why it cannot be made."""
    answered: bool = False
    """Whether its final response has been sent."""

    def fail(self, error: BaseException) -> None:
        """Abandons the unit."""
        self.error = self.error or error
        self.unfinished = 0
        self.drafts.clear()


@dataclass(frozen=True)
class _Response:
    """A queued response for a unit.

    ``answer`` is the unit's final response, or its error, or the future responses of ``samples`` samples.
    """

    unit: Unit
    answer: Future[list[dict[str, Any]]] | dict[str, Any] | BaseException
    samples: int = 0


def is_out_of_memory(error: Exception) -> bool:
    """Whether an error says that the GPU or the machine has too little memory."""
    return OUT_OF_MEMORY.search(str(error)) is not None


def _without_tensors(error: Exception) -> Exception:
    """Releases the local variables of the failed call, which would otherwise hold memory during the next one."""
    for cause in (error, error.__cause__):
        if cause:
            traceback.clear_frames(cause.__traceback__)
    return error


class Units:
    """Runs a function on the samples of units, while threads write the files and send the responses.

    ``make`` gets a list of up to ``batch`` drafts with equal settings, from several units if one does not fill it, and
    returns a sample or an exception for each. Responses are sent in unit order. More units are requested before the
    current ones finish. ``fn`` is the user's function, by which errors are located, and ``say`` sends a message to the
    worker.
    """

    def __init__(self, fn: Callable[[Any], Any], make: Callable[[list[Any]], list[Any]], batch: int, say: Send) -> None:
        self._fn = fn
        self._make = make
        self._files = SampleFiles(fn)
        self._batch = self._declared_batch = max(1, batch)
        self._regrowth = FIRST_REGROWTH // 2  # the first reduction doubles it
        self._batches_that_fit = 0  # since the batch size has changed
        self._has_reported_memory = False
        self._send = say
        self._units = deque[Unit]()
        self._requested = 0  # samples requested but not yet received
        self._latency = 0.0  # seconds per sample, measured on the last batch
        self._write_time = TASK_SECONDS  # CPU seconds per sample, measured on a writer's last task
        self._pipe_closed = False  # the response pipe has no reader

        self._writers = ThreadPoolExecutor(WRITERS)
        self._responses = SimpleQueue[_Response | None]()
        self._unwritten = 0  # samples made but not written
        self._written = Condition()  # signals a decrease of _unwritten
        self._responder = Thread(target=self._send_responses)

        self._saved_switch_interval = sys.getswitchinterval()
        sys.setswitchinterval(SWITCH_INTERVAL)
        self._responder.start()

    def __bool__(self) -> bool:
        """Whether there is something to make."""
        return not self._pipe_closed and any(unit.drafts for unit in self._units)

    def close(self) -> None:
        """Waits until all responses are sent."""
        self._responses.put(None)
        self._responder.join()
        self._writers.shutdown()
        sys.setswitchinterval(self._saved_switch_interval)

    def add(self, directory: str, drafts: list[Any]) -> None:
        """Queues a unit."""
        self._requested = max(0, self._requested - len(drafts))
        self._units.append(Unit(directory, samples=len(drafts), drafts=deque(drafts), unfinished=len(drafts)))
        self._finish_units()

    def refuse(self, error: Exception) -> None:
        """Queues a failure response to an invalid request, keeping the response order."""
        self._units.append(Unit("", samples=0, drafts=deque(), unfinished=0, error=error))
        self._finish_units()

    def go_on(self) -> None:
        """Makes the next batch of samples."""
        batch = self._take_batch()
        if not batch:
            self._finish_units()
            return

        self._request_more()
        with self._written:  # backpressure: write one batch while making the next; more would only use memory
            self._written.wait_for(lambda: self._unwritten <= self._batch + 2 * WRITERS)
        self._files.await_encoding()

        started = time.monotonic()
        results: dict[Unit, SampleResults] = {}
        self._call(batch, results)
        self._latency = (time.monotonic() - started) / len(batch)
        self._regrow_batch()

        # Charge each unit its share of the time, and hand its samples to the writer threads.
        for unit, entries in groupby(batch, lambda entry: entry[0]):
            count = len(list(entries))
            unit.worked += count * self._latency
            unit.unfinished = max(0, unit.unfinished - count)
            self._submit_writes(unit, results.get(unit, []))
            self._finish_units()

    def _take_batch(self) -> list[tuple[Unit, Any]]:
        """Takes a batch of drafts from the oldest units, each paired with its unit."""
        batch: list[tuple[Unit, Any]] = []
        for unit in self._units:
            if unit.answered:  # a file could not be written, and the unit's error is already sent
                unit.unfinished = 0
                unit.drafts.clear()
            if unit.drafts and batch and unit.drafts[0].settings != batch[0][1].settings:
                break  # a batch must not mix settings
            while unit.drafts and len(batch) < self._batch:
                batch.append((unit, unit.drafts.popleft()))
        return batch

    def _request_more(self) -> None:
        # Keep enough samples queued or requested for PREFETCH_SECONDS seconds of work, and at least one batch.
        samples = min(MAX_PREFETCHED, math.ceil(PREFETCH_SECONDS / self._latency)) if self._latency else 1
        queued = sum(len(unit.drafts) for unit in self._units)
        more = max(self._batch, samples) - queued - self._requested
        if more > 0:
            self._requested += more
            self._send({"type": "more", "samples": more})

    def _regrow_batch(self) -> None:
        """Tries a larger batch again from time to time, since memory may have been short only for a while."""
        self._batches_that_fit += 1
        if self._batch < self._declared_batch and self._batches_that_fit > self._regrowth:
            self._batch = min(2 * self._batch, self._declared_batch)
            self._batches_that_fit = 0

    def _call(self, batch: list[tuple[Unit, Any]], results: dict[Unit, SampleResults]) -> None:
        """Makes a batch, and adds the results to ``results``. If the function raises:

        a lasting rate limit                              every unit of the batch fails
        out of memory in a batch                          it is retried in halves, and later batches are as small
        a misshapen result                                each unit is retried alone; a single one fails
        any other error in a batch                        each sample is retried alone
        any error for one sample                          it is that sample's result
        """
        try:
            samples = self._make([draft for _, draft in batch])
        except StillLimited as error:  # a lasting rate limit, for which no sample is to blame
            for unit, _ in batch:
                unit.fail(error)
            return
        except Exception as error:
            if len(batch) > 1 and is_out_of_memory(error):
                samples = []
            elif len(batch) > 1 or isinstance(error, Misshapen):  # Misshapen: not one result for each draft
                self._retry_in_parts(batch, results, error)
                return
            else:
                samples = [_without_tensors(error)]

        # Only now has the exception released the failed call's tensors.
        if samples:
            self._add_results(batch, samples, results)
        else:
            self._retry_in_halves(batch, results)

    def _add_results(
        self, batch: list[tuple[Unit, Any]], samples: list[Any], results: dict[Unit, SampleResults]
    ) -> None:
        """Adds a sample or an error for each draft of a batch, and fails the units that have no prospect."""
        for (unit, draft), sample in zip(batch, samples):
            if unit.error:
                continue

            members = members_of(self._fn, draft.index, sample)
            if isinstance(members, Exception):
                if not unit.has_success and not is_declined(members):
                    unit.failures.append(members)
            else:
                unit.has_success = True

            results.setdefault(unit, []).append((draft.index, members))

        # Give up on a unit whose first MAX_INITIAL_FAILURES samples all failed, unless it has no others to skip.
        for unit, _ in batch:
            if not unit.has_success and MAX_INITIAL_FAILURES <= len(unit.failures) < unit.samples:
                unit.fail(unit.failures[-1])

    def _retry_in_halves(self, batch: list[tuple[Unit, Any]], results: dict[Unit, SampleResults]) -> None:
        """Makes a batch that has run out of memory in smaller ones, and keeps the size that works."""
        gc.collect()
        earlier_size = self._batch
        self._batch = (len(batch) + 1) // 2
        remaining = batch
        while remaining := [entry for entry in remaining if not entry[0].error]:
            part, remaining = remaining[: self._batch], remaining[self._batch :]
            self._call(part, results)

        indices = {(unit, draft.index) for unit, draft in batch}
        has_oversized_sample = any(
            isinstance(result, Exception) and is_out_of_memory(result) and (unit, index) in indices
            for unit, samples in results.items()
            for index, result in samples
        )
        if has_oversized_sample or any(unit.error for unit, _ in batch):  # the size was not the cause
            self._batch = earlier_size
            return

        self._regrowth *= 2
        self._batches_that_fit = 0
        if not self._has_reported_memory:
            self._has_reported_memory = True
            print(f"out of memory: this process now makes batches of {self._batch} samples", file=sys.stderr)

    def _retry_in_parts(
        self, batch: list[tuple[Unit, Any]], results: dict[Unit, SampleResults], error: Exception
    ) -> None:
        """Isolates the cause of a batch's exception by retrying each sample, or else each unit, separately."""
        if not isinstance(error, Misshapen):
            print(
                f"{error}; trying each alone. Return a sample's exception in its place to avoid that", file=sys.stderr
            )
            parts = [[entry] for entry in batch]
        else:
            parts = [list(entries) for _, entries in groupby(batch, lambda entry: entry[0])]

        if len(parts) == 1:  # there is nothing smaller to retry
            unit, _ = batch[0]
            unit.fail(error)
            return

        for part in parts:
            unit, _ = part[0]
            if not unit.error:
                self._call(part, results)

    def _submit_writes(self, unit: Unit, samples: SampleResults) -> None:
        """Hands samples to the writer threads, and queues their responses."""
        with self._written:
            self._unwritten += len(samples)
        size = math.ceil(TASK_SECONDS / max(self._write_time, 1e-6))
        for start in range(0, len(samples), size):
            task = samples[start : start + size]
            self._responses.put(_Response(unit, self._writers.submit(self._write, unit, task), len(task)))

    def _write(self, unit: Unit, samples: SampleResults) -> list[dict[str, Any]]:
        started = time.thread_time()
        responses = [self._files.write(unit.directory, index, members) for index, members in samples]
        self._write_time = (time.thread_time() - started) / len(samples)
        return responses

    def _finish_units(self) -> None:
        """Queues the final response of each finished unit."""
        while self._units and not self._units[0].unfinished:
            unit = self._units.popleft()
            done = {"type": "done", "samples": unit.samples, "millis": round(1000 * unit.worked)}
            self._responses.put(_Response(unit, unit.error or done))

    def _send_responses(self) -> None:
        """Sends the responses in order, until the program ends."""
        while queued := self._responses.get():
            if not isinstance(queued.answer, Future):
                self._send_response(queued.unit, queued.answer)
                continue
            error = queued.answer.exception()
            for response in [error] if error else queued.answer.result():
                self._send_response(queued.unit, response)
            with self._written:
                self._unwritten -= queued.samples
                self._written.notify()

    def _send_response(self, unit: Unit, response: dict[str, Any] | BaseException) -> None:
        """Sends a response, unless the unit has had its final one. Any response but a sample's is final."""
        if unit.answered:
            return
        if isinstance(response, BaseException):
            response = explained(response)

        unit.answered = response["type"] != "sample"
        try:
            self._send(response)
        except BrokenPipeError:
            self._pipe_closed = True
