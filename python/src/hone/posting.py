"""Posts batches of rows to the server from a background thread."""

from __future__ import annotations

import hashlib
import http.client
import io
import json
import re
import threading
import uuid
from collections import Counter, deque
from collections.abc import Callable, Collection, MutableSequence
from dataclasses import dataclass, field, replace
from itertools import chain
from typing import IO

from ._http.retry import pause_after, pauses
from ._http.transport import Transport
from ._utils.ranks import Ranks
from .errors import HoneError, Mistake, Unavailable, log

LOGGED_REJECTIONS = 3  # rejections that are logged
IDLE_SECONDS = 2.0  # without a batch to post, after which incomplete batches may be posted
LINGER_SECONDS = 1.0  # for which a batch waits for others, because each post costs the server as much as 1,000 rows
MAX_MERGED_ROWS = 50_000
TOO_LARGE = 413  # from the server, or a proxy in front of it
_CLOSED = HoneError("the run was closed")  # returned by _post in place of a rejection


@dataclass
class Batch:
    """Rows that are posted together, once."""

    places: MutableSequence[int]
    """The position of each row in the run, counted from ``first``."""
    rows: list[bytes]
    task: str
    eval_set: str
    scores: bool = False
    """Whether the rows are sample scores, and not outcomes."""
    epochs: bool = False
    """Whether the rows have an epoch."""
    observes: bool = True
    """Whether the run's observer applies. Only the first epoch is observed, because all have the same examples."""
    first: int = 0
    spooled: list[Callable[[], bytes]] = field(default_factory=list)
    """In place of ``rows``: functions that each read several lines from a spool, which is temporary storage."""

    @property
    def row_name(self) -> str:
        """What a message calls one of the rows. Each kind is numbered on its own."""
        return "score" if self.scores else "epoch row" if self.epochs else "row"

    def kind(self) -> tuple[object, ...]:
        """What the rows of one post must share."""
        return self.task, self.eval_set, self.row_name, self.observes

    def body(self) -> bytes:
        """The rows as NDJSON."""
        text = io.BytesIO()
        text.writelines(chain((row + b"\n" for row in self.rows), (read() for read in self.spooled)))
        return text.getvalue()

    def cut(self, start: int, end: int | None) -> Batch:
        """A slice of a batch whose rows are in memory, and not spooled."""
        return replace(self, places=self.places[start:end], rows=self.rows[start:end])


class Posting:
    """Posts batches in order from a thread, retrying until each is accepted or rejected.

    This is the base of :class:`hone.Run`, which fills the queue, starts the thread and initialises the counts below.
    ``name`` is the run's name, or empty, and ``ranks`` identifies this process among those of a distributed job.
    """

    # The numbers of accepted outcomes, accepted scores, and rejected rows.
    posted: int
    posted_scores: int
    refused: int
    _merges_batches = False  # whether a batch waits for later ones, and is posted with them

    def __init__(
        self, client: Transport, space: str, model: str, name: str, ranks: Ranks, *, observer: str = ""
    ) -> None:
        self.space = space
        self.model = model
        self.name = name
        self._client = client
        self._ranks = ranks
        self._observer = observer

        # _changed guards the queue and the counts. A batch stays in the queue until all its parts have been answered.
        self._changed = threading.Condition(threading.RLock())
        self._queue: deque[Batch] = deque()
        self._queued_rows = 0  # rows in the queue
        self._waiting_threads = 0  # those that wait for the queue
        self._replies = 0  # posts that the server has acknowledged or rejected
        self._body_counts: Counter[str] = Counter()  # the number of posted batches, by content digest
        self._process_id = uuid.uuid4().hex
        self._job = self._process_id  # its rows of an example replace the objects that earlier jobs have posted
        self._object_digests: dict[tuple[str, str], bytes] = {}  # of all batches with objects, by task and set
        self._closed = False

        self._sealed_before = False  # whether the server has said that the version is already sealed
        self._late = False  # whether it has accepted rows as late results of a sealed version
        self._corrected = False  # whether it has accepted corrections, as from a job that restarted after its seal
        self._warned: set[str] = set()
        self._rejections = 0
        self._first_rejection: HoneError | None = None
        self._rejected_epochs: dict[float, HoneError] = {}  # the first rejection in each; only the final ones matter
        self._last_error: HoneError | None = None  # the error of the last attempt to post, if it will be retried

    def _post_all(self) -> None:
        """The posting thread's loop, which ends when the run is closed."""
        while True:
            with self._changed:
                while not self._changed.wait_for(lambda: self._queue or self._closed, IDLE_SECONDS):
                    self._on_idle()
                if self._merges_batches:
                    self._changed.wait_for(self._must_post, LINGER_SECONDS)
                    self._merge_first_batches()
                if self._closed:
                    return
                batch = self._queue[0]

            if not self._post_in_parts(batch):
                return

    def _must_post(self) -> bool:
        return self._closed or self._waiting_threads > 0 or self._queued_rows >= MAX_MERGED_ROWS

    def _merge_first_batches(self) -> None:
        """Extends the first batch by the later ones of its kind, so that their rows keep their order."""
        if not self._queue or not self._queue[0].rows:
            return

        first = self._queue.popleft()
        merged = replace(first, places=list(first.places), rows=list(first.rows))
        others: deque[Batch] = deque()
        while self._queue:
            batch = self._queue[0]
            is_same_kind = batch.kind() == merged.kind()
            if is_same_kind and (batch.spooled or len(merged.rows) + len(batch.rows) > MAX_MERGED_ROWS):
                break
            self._queue.popleft()
            if is_same_kind:
                merged.places.extend(batch.places)
                merged.rows += batch.rows
            else:
                others.append(batch)

        self._queue.extendleft(reversed([merged, *others]))

    def _on_idle(self) -> None:
        """Is called, with the lock held, when nothing has been queued for a while."""

    def _post_in_parts(self, batch: Batch) -> bool:
        """Posts the first batch of the queue, and removes it. Returns False if the run is closed meanwhile.

        A part that is too large is halved, and one with invalid rows is posted again without them. Both need the rows
        in memory, so a rejected part is first read from its spool.
        """
        pending = [batch]
        while pending:
            part = pending.pop()
            rejection = self._post(part)
            if rejection is _CLOSED:
                return False
            if rejection and part.spooled:
                part = replace(part, rows=part.body().splitlines(), spooled=[])

            with self._changed:
                if rejection is None and part.scores:
                    self.posted_scores += len(part.places)
                elif rejection is None:
                    self.posted += 0 if part.epochs else len(part.places)
                elif rejection.status == TOO_LARGE and len(part.rows) > 1:
                    half = len(part.rows) // 2
                    pending += [part.cut(half, None), part.cut(0, half)]
                else:
                    remainder = self._drop_invalid_rows(part, rejection)
                    if remainder.rows:
                        pending.append(remainder)

                if not pending:
                    self._queue.popleft()
                    self._queued_rows -= len(batch.rows)  # spooled rows do not count

                self._replies += 1
                self._changed.notify_all()

        return True

    def _wait(self, done: Callable[[], bool], timeout: float, *, extend: bool = True) -> bool:
        """Waits for ``done``, with the lock held. If ``extend``, each response of the server restarts the timeout."""

        def has_progress() -> bool:
            return done() or (extend and seen != self._replies)

        if done():
            return True

        self._waiting_threads += 1
        self._changed.notify_all()
        try:
            seen = self._replies
            while self._changed.wait_for(has_progress, timeout) and not done():
                seen = self._replies
        finally:
            self._waiting_threads -= 1
        return done()

    def _drop_invalid_rows(self, batch: Batch, error: HoneError) -> Batch:
        """The rejected batch without its invalid rows; empty if the error names no rows."""
        invalid = set(error.rows) & set(range(1, len(batch.rows) + 1))  # the server counts rows from 1
        rejected = [batch.rows[number - 1] for number in invalid] or batch.rows
        epochs = {json.loads(row)["epoch"] for row in rejected} if batch.epochs else set()
        self._record_rejection(len(rejected), _with_run_positions(error, batch), scores=batch.scores, epochs=epochs)
        kept = [i for i in range(len(batch.rows)) if invalid and i + 1 not in invalid]
        return replace(batch, places=[batch.places[i] for i in kept], rows=[batch.rows[i] for i in kept])

    def _post(self, batch: Batch) -> HoneError | None:
        """Posts a batch, with retries. Returns None if it is accepted, its rejection, or _CLOSED if the run closes."""
        query = {"space": self.space, "model": self.model, "run": self.name, "task": batch.task}
        query |= {
            "eval_set": batch.eval_set,
            "observed_by": self._observer if batch.observes and not batch.scores else "",
        }
        query = {name: value for name, value in query.items() if value}

        row_kind = "scores" if batch.scores else "outcomes"
        path = f"/v1/{row_kind}"
        body = batch.body()
        headers = {"Content-Type": "application/x-ndjson", "Idempotency-Key": self._idempotency_key(batch, body)}
        if self._job:
            headers["Hone-Job"] = self._job
        if batch.epochs and self._ranks.number:
            headers["Hone-Rank"] = str(self._ranks.number)

        # patience=0 turns the client's own retries off. This loop retries instead, so that closing can interrupt it.
        for pause in pauses():
            try:
                with self._client.stream("POST", path, query=query, body=body, headers=headers, patience=0) as response:
                    self._read_response(response, row_kind)
                self._last_error = None
                return None
            except HoneError as error:
                if not isinstance(error, Unavailable) and error.status < 500:
                    return error
                self._last_error = error
                wait = pause_after(error, pause)
            except Exception as error:  # a bug here must not kill the thread: close() would wait in vain
                return HoneError(f"a batch was not posted: {type(error).__name__}: {error}")

            with self._changed:
                if self._changed.wait_for(lambda: self._closed, wait):
                    return _CLOSED

        raise AssertionError("the backoff sequence is infinite")

    def _read_response(self, response: IO[bytes], row_kind: str) -> None:
        """Reads a response's body, unless that is lost. The status alone acknowledges the rows."""
        try:
            posted = dict(json.loads(response.read(1 << 16)))
        except (OSError, http.client.HTTPException, ValueError, TypeError):
            return

        if self.name and posted.get("duplicate_of") and not posted.get("sealed"):
            self._job = ""  # the later batches continue those of an earlier process
        self._sealed_before = self._sealed_before or bool(posted.get("sealed"))
        self._late = self._late or bool(posted.get("late"))
        self._corrected = self._corrected or bool(posted.get("corrected"))
        for line in str(posted.get("warning", "")).splitlines():
            kind = re.sub(r"^[\d of]+", "", line)  # drops leading counts, such as "3 of 500 "
            if kind not in self._warned:  # log each kind once, ignoring its counts
                self._warned.add(kind)
                log.warning("%s of %s: %s", row_kind, self.model, line)

    def _idempotency_key(self, batch: Batch, body: bytes) -> str:
        """The idempotency key: unique to this process, except in a named run, where equal rows get equal keys.

        A new evaluation must count even if its rows equal those of an earlier process, because another process may have
        posted different ones in between. Naming a run declares that all its processes log the same rows.
        """
        content = ""  # in an unnamed run, the count below is thus a sequence number
        if self.name:
            # An example's objects may span batches. A duplicate after a changed batch would leave its result partial.
            if b'"object":' in body and not batch.epochs:
                rows = (batch.task, batch.eval_set)
                body = hashlib.sha256(self._object_digests.get(rows, b"") + body).digest()
                self._object_digests[rows] = body
            content = hashlib.sha256(f"{batch.task}\n{batch.eval_set}\n".encode() + body).hexdigest()[:32]

        # The count gives equal batches of one process different keys, so that the server keeps them all.
        self._body_counts[content] += 1
        prefix = f"rank-{self._ranks.number}-{content}" if self.name else self._process_id
        return f"{prefix}-{self._body_counts[content]}"

    def _record_rejection(
        self, rows: int, error: HoneError, *, scores: bool = False, epochs: Collection[float] = ()
    ) -> None:
        self.refused += rows
        self._rejections += 1
        for epoch in epochs:
            self._rejected_epochs.setdefault(epoch, error)
        if not epochs:
            self._first_rejection = self._first_rejection or error
        if self._rejections <= LOGGED_REJECTIONS:
            row_kind = "scores" if scores else "outcomes"
            log.warning("%d %s of %s were rejected: %s", rows, row_kind, self.model, error.detail)

        if self._rejections == LOGGED_REJECTIONS:
            log.warning("further rejected outcomes of %s are counted but not logged", self.model)


def _with_run_positions(error: HoneError, batch: Batch) -> HoneError:
    """The batch's error, with each mistake renumbered to its row in the run and quoting that row."""

    def renumber(mistake: Mistake) -> Mistake:
        # The field of a mistake in a row is "row N", optionally followed by a comma and the column.
        row, comma, column = mistake.field.partition(",")
        word, _, number = row.partition(" ")
        if word != "row" or not number.isdecimal() or not 1 <= int(number) <= len(batch.rows):
            return mistake

        index = int(number) - 1
        text = batch.rows[index].decode()
        shown = text if len(text) <= 200 else text[:200] + "..."
        where = f"{batch.row_name} {batch.first + batch.places[index] + 1} of the run"
        return replace(mistake, field=f"{where}{comma}{column}", problem=f"{mistake.problem} in {shown}")

    mistakes = [renumber(mistake) for mistake in error.mistakes]
    detail = error.detail
    if error.rows and mistakes:
        more = len(error.rows) - 1
        detail = str(mistakes[0]) + (f"; and {more} more rows of its batch" if more else "")
    return HoneError(detail, status=error.status, mistakes=mistakes)
