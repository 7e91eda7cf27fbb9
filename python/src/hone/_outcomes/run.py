"""Posts outcomes from a training job in the background, without interrupting it."""

from __future__ import annotations

import atexit
import os
import threading
import time
from array import array
from collections.abc import Callable, Iterable, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from datetime import date
from functools import partial
from types import TracebackType
from typing import Any, NamedTuple, Self

from .._data.provenance import TrainedOn, lessons, named, record_training_data
from .._http.transport import Transport
from .._utils.ranks import Ranks, group, process
from .._utils.spool import Spool
from ..dataset import versions_of
from ..errors import HoneError, Mistake, Unavailable, log
from ..posting import Batch, Posting
from .epochs import Progress, epoch_number, names_example, single_epochs, with_epoch
from .frame import epochs_of, lines
from .model_names import check_version, path_of
from .process_group import Siblings
from .rows import as_mapping, encode, is_frame
from .score_rows import Scored, score_chunks, score_line
from .training import Training, description, ending

__all__ = ["Run"]


FLUSH_TIMEOUT = 10.0  # seconds to flush a run that was never closed, and the least patience when sealing
MAX_OPEN_BATCHES = 16  # batches filled at once, one per task and evaluation set
DEFAULT_BATCH = 1_000
MAX_SPOOLED_ROWS = 10_000_000  # of epochs that wait in a temporary file during an outage
RANKS_PATIENCE = 5.0  # seconds after which a rank warns that the others have not finished
TABLE_ROWS_PER_POST = 10_000
SCORES_PER_POST = 50_000  # many, because the server looks their samples up in one scan


class BatchKey(NamedTuple):
    """What all rows of a batch share."""

    task: str
    eval_set: str
    epochs: bool = False
    observes: bool = True


def _capture_fields(captured_at: str | date | None, captured_by: str | None) -> dict[str, object]:
    fields = {"captured_at": captured_at, "captured_by": captured_by}
    return {name: value for name, value in fields.items() if value is not None}


# Posting (hone.posting) owns the queue, its lock _changed, _closed, and the state of errors and rejections.
class Run(Posting):
    """The outcomes and sample scores of one model version, posted in the background.

    >>> with hone.Run(space="parts", model="detector@7", eval_set="parts.eval@7", run="night") as run:  # doctest: +SKIP
    ...     for sample in hone.dataset("parts.eval@7"):
    ...         right, loss = evaluate(sample)
    ...         run.log({"sample": sample, "correct": right, "loss": loss})

    A row is a dict with the fields of an :class:`Outcome`: a ``sample``, or an ``example`` and its ``scenario``;
    ``correct``, or the ``task``'s metrics that determine it; and any optional fields. Scalars of numpy, torch and
    pandas are unwrapped; NaN, NaT and pandas.NA mean unknown. An infinite loss or metric counts as the worst value, and
    so does NaN if nothing else judges the example. :meth:`log_frame` takes a whole table, and :meth:`log_scores` the
    scores of training samples.

    **Log every epoch** by putting the block around the training, and giving each row an ``epoch``. Such a row is an
    example's outcome, or has any numbers, as in ``{"epoch": 3, "accuracy": 0.8}``. These rows form the SQL view
    ``epochs``; they do not steer, and raise no alert. When the block ends, the server makes each evaluation set's last
    epoch the model's outcomes, whichever process has logged it. :meth:`keep` names another epoch, and rows without an
    epoch take its place. A row that is rejected in any other epoch only causes a warning.

    **The block is a training**, for which its round waits. The server records its state, its ``parameters`` and the
    link to its ``tracker``. An exception fails the training. :meth:`close`, ``SystemExit`` and a killed process
    interrupt it, and a Run of the same ``model`` resumes it. Of several versions on one round, the best steers.

    Leaving the block seals the model version: its outcomes are complete, and the campaigns that learn from it proceed.
    Only this step waits for the server and may raise, so save your model before it. It waits as long as the server
    acknowledges posts, and gives up after a minute without one. A block that ends in an exception posts for at most ten
    more seconds, and does not seal.

    **It never interrupts training.** :meth:`log` does not raise and does not wait for the server. A background thread
    posts the rows every second or two; with ``batch``, or in a named ``run``, it waits for that many, or for 1,000. It
    retries with jittered exponential backoff while no server responds. At most ``queue`` rows are buffered. When the
    queue is full, ``log`` applies backpressure. After ``block`` seconds without an acknowledged post it warns once (on
    the logger ``hone``), and from then on drops overflowing rows immediately and counts them in :attr:`dropped`. A row
    that the server rejects affects no other row; the first rejections are logged with their position, column and
    remedy. Dropped and rejected rows raise a :class:`HoneError` only in :meth:`seal` and :meth:`close`; it gives the
    row count with which the rest can be sealed.

    **Every example counts once.** A job may be killed at any row, restarted, and log its examples again: in any order,
    in batches of any size, and even from a retrained model, provided that it is meant as the same version. Duplicates
    are resolved when the version is sealed, and the last row of an example wins. If the version was sealed before the
    restart, the run logs a warning, and results that differ are corrections: they count for alerts, history and
    comparisons, but not for rounds and verdicts. Name the ``run`` if the job logs identical rows each time: they are
    then deduplicated as they are posted.

    **A deployed model posts every day.** ``captured_at`` and ``captured_by`` give the time and the source, such as a
    camera, of the rows that lack these fields. Dated rows count whether or not the version is sealed, so such a job may
    end with :meth:`close`.

    **Labels may come later.** Make another Run of the sealed ``model``, with an ``eval_set`` of a new name. Its rows
    count as they arrive, each example once, and open no round.

    **In a distributed evaluation** each process makes a Run of the same ``model`` and logs its share, and the last one
    seals. The rank and the world size come from torch.distributed, even if it is initialized only inside the block, as
    by Lightning; from the environment of torchrun, srun or mpirun (``RANK`` and ``WORLD_SIZE``, ``SLURM_PROCID`` and
    ``SLURM_STEP_NUM_TASKS`` ...); or from ``rank`` and ``ranks``. Pass ``ranks=1`` if one process evaluates alone; this
    is detected automatically if ``eval_set`` is a Hone dataset and all of it is posted. Processes of multiprocessing
    without ranks find each other if they share a parent.

    **It records what the model was trained on**: the training data that this process has read through :func:`dataset`
    since its last model. Of several synthetic datasets, it records those given to :meth:`log_scores`, or else warns and
    records none. Then, or in a process that only evaluates, pass ``trained_on``: ``"loop@3"``, a :class:`Dataset`,
    several of them, or ``()`` for no Hone dataset.

    **Real examples can describe deployment.** If they are a representative sample of it, and not selected for being
    hard, ``observed_by="field-test"`` also counts them as observations: once for each evaluation set, however many
    models are evaluated on it. Generated samples in the same run are no observations.

    A Run is thread-safe. It belongs to the process that created it: in a forked child ``log`` drops its rows with a
    warning, so create one Run per process.
    """

    def __init__(  # noqa: PLR0915 (it only sets attributes)
        self,
        server: str | None = None,
        *,
        space: str,
        model: str,
        task: str | None = None,
        eval_set: str | None = None,
        run: str | None = None,
        batch: int | None = None,
        queue: int = 100_000,
        block: float = 5.0,
        client: Transport | None = None,
        rank: int | None = None,
        ranks: int | None = None,
        trained_on: TrainedOn | None = None,
        observed_by: str = "",
        captured_at: str | date | None = None,
        captured_by: str | None = None,
        parameters: Mapping[str, Any] | None = None,
        tracker: str = "",
    ) -> None:
        check_version(model)
        merges_batches = batch is None and not run  # a named run must repeat the batches of an earlier process
        batch = DEFAULT_BATCH if batch is None else batch
        if batch < 1 or queue < batch:
            raise ValueError(f"batch={batch} and queue={queue} are invalid: the queue must fit at least one batch")

        super().__init__(
            client or Transport(server), space, model, run or "", process(rank, ranks), observer=observed_by
        )

        # Posting, the base class, has the posting thread's side: ``_queue`` holds the batches that await posting, and
        # ``_changed`` is the reentrant lock and condition that guards it and the counters. A logged row goes into an
        # open batch, which joins the queue when it is full or flushed.
        self.dropped = 0
        """How many rows were not posted because the queue was full."""
        self.refused = 0
        """How many rows were rejected as invalid."""
        self.rows = 0
        """How many rows were logged in total. Of those with an epoch, only the last epoch's count, at the end."""
        self.posted = 0
        """How many rows the server has acknowledged."""
        self.scores = 0
        """How many sample scores were logged; they are no part of :attr:`rows`."""
        self.posted_scores = 0
        """How many sample scores the server has acknowledged."""

        # What the rows describe.
        self._task = task or ""
        self._eval_set = eval_set or ""
        self._default_key = BatchKey(self._task, self._eval_set)
        self._default_capture = _capture_fields(captured_at, captured_by)
        self._trained_on = None if trained_on is None else named(trained_on)
        self._scored_data: list[str] = []  # the dataset versions whose samples were scored

        # Buffering.
        self._batch_size = batch
        self._merges_batches = merges_batches
        self._queue_limit = queue
        self._block_timeout = block
        self._open_batches: dict[BatchKey, Batch] = {}  # the oldest first
        self._spool = Spool()  # the lines of scores
        self._thread: threading.Thread | None = None
        self._log_at_end: list[Callable[[], None]] = []  # each logs the last evaluations of a trainer's callback

        # The training. Rows with an epoch are counted apart, because the request to seal does not include them.
        self._description = description(parameters, tracker)
        self._training: Training | None = None
        self._is_interrupted: Callable[[], bool] = bool  # whether a trainer's callback has seen a preemption
        self._best_epoch: float | None = None
        self._epoch_rows = 0
        self._spooled_epoch_rows = 0
        self._progress: dict[BatchKey, Progress] = {}
        self._logged_sets: set[BatchKey] = set()  # the keys of all batches so far

        self._recorded = False  # whether the training data has been recorded
        self._error: BaseException | None = None  # the exception that has ended the block
        self._sealed = False
        self._reported = False  # whether the server has this run's row count, which a sibling leaves to the last one
        self._warned_of_drop = False
        self._warned_of_fork = False

        # The other processes of the evaluation. Siblings are processes without ranks that share a parent.
        self._pid = os.getpid()  # differs from os.getpid() in a forked child, which has no posting thread
        self._explicit_ranks = (rank, ranks)
        self._in_group = False  # whether torch.distributed has been consulted for the rank
        has_no_rank = rank is None and ranks is None and self._ranks.of == 1
        self._siblings = Siblings.join(self._client.server, model) if has_no_rank else None
        self._detect_process_group()
        if self._description:
            self._begin_training()

    def log(
        self,
        rows: Mapping[str, Any] | Iterable[Mapping[str, Any]],
        *,
        task: str | None = None,
        eval_set: str | None = None,
        captured_at: str | date | None = None,
        captured_by: str | None = None,
        epoch: float | None = None,
    ) -> None:
        """Logs one row or several. The keyword arguments override those of the run; ``epoch`` is for rows without one.

        A row with a ``label`` and metrics of the task, but without an example, has the figures of that class.

        >>> run.log({"sample": sample, "correct": True})                        # doctest: +SKIP
        >>> run.log({"epoch": 3, "accuracy": 0.8, "lr": 0.001})                 # doctest: +SKIP
        >>> run.log({"label": name, "map": ap} for name, ap in by_class.items())  # doctest: +SKIP
        >>> run.log([{"example": "a17", "group": "clip3", "scenario": {"light": "low", "pose": None},
        ...           "correct": False, "loss": 1.2, "origin": "real", "uri": "s3://field/3/a17.png"}],
        ...         eval_set="field@3")                                         # doctest: +SKIP
        """
        key = self._batch_key(task, eval_set)
        self._detect_process_group()
        is_dict = type(rows) is dict  # the usual case, which is spared the slower checks
        if not is_dict and is_frame(rows):
            problem = HoneError("a table is logged by log_frame(table, example='...', scenario=['...'])")
            self._reject_rows(len(rows), problem)  # type: ignore[arg-type]
            return

        capture = self._capture(captured_at, captured_by)
        is_single = is_dict or isinstance(rows, Mapping) or hasattr(rows, "to_dict")  # such as a pandas Series
        for row in (rows,) if is_single else rows:
            if os.getpid() == self._pid:
                self._add_row(row, key, capture, epoch)
            else:
                self._drop_after_fork()

    def log_frame(
        self,
        frame: Any,
        *,
        example: str | None = None,
        scenario: Sequence[str] | Mapping[str, str] = (),
        metrics: Sequence[str] = (),
        label: str | None = None,
        prediction: str | None = None,
        task: str | None = None,
        eval_set: str | None = None,
        captured_at: str | date | None = None,
        captured_by: str | None = None,
        epoch: float | None = None,
    ) -> None:
        """Logs a pandas or polars DataFrame with one row per example.

        ``example`` is the column that names the examples, ``scenario`` lists the factor columns (or maps factors to
        columns), and ``metrics`` the task's metric columns. Columns named like fields of an :class:`Outcome` are
        included, and all others ignored. Like :meth:`log` it does not raise. All rows are buffered until they are
        posted, regardless of ``queue``.

        ``label`` and ``prediction`` are the columns of the true and the predicted class. By default, columns of these
        names are included only if there is neither ``correct`` nor a metric. ``captured_at`` and ``captured_by`` each
        name a column, or else give one value for all rows. Unless the call or the run has them, the columns of these
        names count. So does a column ``epoch``, unless it is a factor or a metric.

        >>> run.log_frame(frame, example="image_id", scenario=["light", "distance"])  # doctest: +SKIP
        """
        if os.getpid() != self._pid:
            self._drop_after_fork()
            return

        key = self._batch_key(task, eval_set)
        self._detect_process_group()
        capture = self._capture(captured_at, captured_by)
        try:
            epochs = epochs_of(frame, scenario, metrics, epoch)
            for rows in lines(
                frame,
                example,
                scenario,
                metrics,
                TABLE_ROWS_PER_POST,
                label=label,
                prediction=prediction,
                capture=capture,
            ):
                with self._changed:
                    if not self._ensure_started(len(rows)):
                        continue
                    if epochs is None:
                        self._enqueue_rows(key, rows)
                        continue
                    for line, number in zip(rows, epochs):
                        self._add_line(line, key, number, is_example=True, bounded=False)
        except Exception as error:  # includes errors from the table's own conversions
            self._reject_rows(max(1, len(frame) if hasattr(frame, "__len__") else 1), error)

    def log_scores(self, samples: Scored, scores: Any) -> None:
        """Logs a score for each training sample, higher being more useful; only ranks matter.

        ``samples`` are a :class:`Dataset` (nothing is fetched), or samples or digests in the order of ``scores``. Once
        the version is sealed, the next round makes more samples like those that scored high. Score all training samples
        anew for each version, or a random part of them; ranks may each log their share, if their scores are comparable.
        Like :meth:`log` it raises nothing: rejected scores, such as NaN, come up in :meth:`seal`.

        Losses are harmful as scores: log them as outcomes, and use the policy ``tail``.

        A sample that is listed several times in one call, as for each of its objects, gets the mean of its scores. A
        later call replaces a sample's score. Both log a warning. Scores wait in a temporary file (``TMPDIR``) of
        about 130 bytes each, and take 8 bytes of memory each until they are posted.

        >>> run.log_scores(data, hone.usefulness(embeddings, real_embeddings=real))  # doctest: +SKIP
        """
        if os.getpid() != self._pid:
            self._drop_after_fork()
            return

        self._detect_process_group()
        try:
            batches, missing, constant = self._spool_scores(samples, scores)
        except Exception as error:  # includes errors from the scores' own conversions
            detail = error.detail if isinstance(error, HoneError) else f"{type(error).__name__}: {error}"
            with self._changed:
                self.scores += 1  # the failed call counts as one rejected score
                self._record_rejection(1, HoneError(f"log_scores: {detail}"), scores=True)
            return

        self._scored_data += versions_of(samples)
        count = sum(len(batch.places) for batch in batches)
        if constant and count > 1:
            log.warning("all %d scores of %s are equal: they will not move the tilt", count, self.model)

        with self._changed:
            first = self.scores
            self.scores += count + len(missing)
            if missing:
                problem = HoneError(f"score {first + missing[0] + 1} of the run is NaN, infinite or None")
                self._record_rejection(len(missing), problem, scores=True)
            if batches and self._ensure_started(0):
                self._queue.extend(replace(batch, first=first) for batch in batches)
                self._changed.notify_all()

    def _spool_scores(self, samples: Scored, scores: Any) -> tuple[list[Batch], Sequence[int], bool]:
        """Batches of the finite scores, the positions of the others, and whether all scores are equal.

        The encoded lines go into the spool, a buffer that moves to a temporary file when it expects many. A batch holds
        only the scores' positions in this call (``places``), and functions that read the lines back (``spooled``).
        """
        batches: list[Batch] = []
        missing = array("Q")
        distinct = set[object]()
        spool = self._spool
        chunk_start = 0

        for rows, values in score_chunks(samples, scores):
            missing.extend(index for index, value in enumerate(values, chunk_start) if value is None)
            if len(distinct) < 2:
                distinct |= set(values) - {None}

            positions = [index for index, value in enumerate(values, chunk_start) if value is not None]
            if positions:
                if not batches or len(batches[-1].places) + len(positions) > SCORES_PER_POST:
                    batches.append(Batch(places=array("Q"), rows=[], task="", eval_set="", scores=True))

                text = b"".join(
                    score_line(rows[index - chunk_start], values[index - chunk_start]) + b"\n" for index in positions
                )
                spool.expect(self.scores + chunk_start)
                batches[-1].places.extend(positions)
                # append returns the offset and length that read takes.
                batches[-1].spooled.append(partial(spool.read, *spool.append(text)))

            chunk_start += len(rows)

        return batches, missing, len(distinct) == 1

    def keep(self, epoch: float) -> None:
        """Names the epoch whose model the job keeps, such as its best checkpoint's. That epoch becomes the outcomes.

        Call it again after a restart. In a distributed job, one rank suffices.

        >>> run.keep(best_epoch)                                                # doctest: +SKIP
        """
        self._best_epoch = epoch_number(epoch)
        self._begin_training()

    def flush(self, timeout: float = 60.0) -> None:
        """Waits until all logged rows are acknowledged or rejected.

        Raises :class:`Unavailable` once the server has answered no post for ``timeout`` seconds, as :meth:`close` and
        :meth:`seal` do. There is no limit on the total time.

        >>> run.flush()                                                         # doctest: +SKIP
        """
        if os.getpid() != self._pid:
            return

        with self._changed:
            while self._open_batches:
                self._enqueue_batch(next(iter(self._open_batches)), bounded=False)

            # With ``extend``, each response of the server restarts the timeout.
            delivered = self._wait(lambda: not self._queue, timeout, extend=self._error is None)
            if not delivered:
                raise Unavailable(
                    f"{self._queued_rows} of {self.rows + self._epoch_rows} rows"
                    + (f" and {self.scores - self.posted_scores} scores" if self.scores else "")
                    + f" of {self.model} were not delivered in {timeout:g} s"
                    + (f": {self._last_error.detail}" if self._last_error else "")
                )

    def close(self, timeout: float = 60.0) -> None:
        """Flushes and stops posting, without sealing: the training is interrupted. Raises if a row was lost.

        >>> run.close()                                                         # doctest: +SKIP
        """
        if os.getpid() != self._pid or self._closed:
            return

        try:
            self._finish_posting(timeout)
        finally:
            if self._siblings:
                self._siblings.leave()
            self._abandon_training(self._error)

        self._record_training_data(FLUSH_TIMEOUT)
        self._raise_if_incomplete()

    def seal(self, rows: int | None = None, *, timeout: float = 60.0) -> None:
        """Flushes, and declares the outcomes of the model version complete, with their number.

        ``rows`` defaults to the number that this run logged; with several ranks, each reports its own number and the
        last one seals. An explicit number is the total of accepted rows over all runs and ranks, regardless of dropped
        or rejected ones. Raises without sealing if a row was not delivered, if the server counts a different number,
        or, without ``rows``, if a row was dropped or rejected.

        >>> run.seal()                                                          # doctest: +SKIP
        """
        if os.getpid() != self._pid or self._sealed:
            return

        patience = max(FLUSH_TIMEOUT, timeout)
        self._detect_process_group()
        siblings = self._siblings
        self._siblings = None

        try:
            if not self._closed:
                self._finish_posting(timeout)
            if rows is None:
                self._raise_if_incomplete()
        except HoneError as error:
            if siblings:
                siblings.leave()
            self._abandon_training(None if isinstance(error, Unavailable) else error)
            raise

        was_sealed = self._end_training(patience)
        self._record_training_data(patience)

        if was_sealed and self._epoch_rows and not self.rows:
            log.warning(
                "%s was already sealed, and keeps its outcomes. Another model needs another version", self.model
            )
        if rows is None and (self._late or (was_sealed and not self.rows)):  # late results need no seal
            if siblings:
                siblings.leave()
            self._sealed = True
            self._reported = True
            return

        # Each share is one report of a row count. Siblings are processes of one job that have no ranks.
        #
        #   rows is given       one report of that total
        #   no siblings         one report of this run's rows, with its rank if there are several
        #   the last sibling    a report for each sibling, as if it were a rank
        #   any other sibling   none
        shares = [self.rows if rows is None else rows]
        ranks = self._ranks
        if siblings and rows is None:
            shares = siblings.finish(self.rows)

        for number, share in enumerate(shares):
            if len(shares) > 1:
                ranks = Ranks(number, len(shares), str(os.getpid()))

            response = self._post_seal(share, ranks if rows is None else None, patience)

        self._sealed = True
        final_examples = sum(last.examples for key, last in self._progress.items() if key not in self._logged_sets)
        self.rows += final_examples
        self.posted += final_examples
        if shares:
            self._reported = True
            self._warn_about_seal(response)

    def _finish_posting(self, timeout: float) -> None:
        """Posts the remaining rows, and stops."""
        try:
            while self._log_at_end and self._error is None and not self._is_interrupted():
                self._log_at_end.pop(0)()
            self.flush(timeout)
        finally:
            self._stop()

    def _begin_training(self) -> None:
        """Starts the heartbeats. A run of a deployed model is no training."""
        if self._training is None and not (self._closed or self._default_capture or isinstance(self, SealedRun)):
            datasets = partial(lessons.so_far, self._eval_set) if self._trained_on is None else self._trained_on.copy
            self._training = Training(self._client, self.space, self.model, self._description, datasets)
            atexit.register(self._at_exit)

    def _end_training(self, patience: float) -> bool:
        """Tells the server what it needs for the seal. Returns whether the version is already sealed."""
        if self._training is None:
            return False
        if self._progress:
            sets = self._progress.values()
            single_epochs.note(self.model, min(last.lowest for last in sets), max(last.highest for last in sets))

        # A server that cannot derive outcomes from epochs lacks this route too, so its error must reach the user.
        fields = {} if self._best_epoch is None else {"best_epoch": self._best_epoch}
        if fields or self._epoch_rows or not self.rows:
            return bool(self._training.end(fields, patience)["sealed"])
        if self._training.stop():
            with suppress(HoneError):
                self._training.end({}, patience)
        return False

    def _abandon_training(self, error: BaseException | None) -> None:
        """Tells the server that the training has failed or is interrupted. Without that, its silence does."""
        if self._training:
            fields = {} if self._best_epoch is None else {"best_epoch": self._best_epoch}
            with suppress(HoneError):
                self._training.end(ending(error) | fields, patience=0)

    def _record_training_data(self, patience: float) -> None:
        """Records what the model was trained on. A failure is logged, and does not prevent sealing."""
        if self._recorded:
            return
        self._recorded = True

        # ``lessons`` tracks the datasets that this process reads. Asking it attributes later reads to the next model.
        # Late results are those of an earlier model, which was not trained on them.
        data = self._trained_on
        if self._corrected or not self._late:
            data = lessons.of(self.model, self._eval_set, self._scored_data, self._trained_on)
        if not data:
            return

        # The caller's client may override ``trained``. A run that was given no client has only a Transport.
        record = getattr(self._client, "trained", partial(record_training_data, self._client))
        try:
            record(self.model, on=data, patience=patience)
        except HoneError as error:
            log.warning("could not record that %s was trained on %s: %s", self.model, ", ".join(data), error)

    def _post_seal(self, rows: int, ranks: Ranks | None, patience: float) -> dict[str, Any]:
        """Posts the row count of one of the ``ranks``, or without them the total."""
        body: dict[str, Any] = {"rows": rows}
        if ranks and ranks.of > 1:
            body.update(rank=ranks.number, ranks=ranks.of, job=ranks.job)
            if ranks.started:  # by the times, the server recognises the ranks of other jobs
                body.update(started_ms=int(ranks.started * 1000), finished_ms=int(time.time() * 1000))
        elif ranks:
            body.update(job=self._process_id)  # the server then drops this run's own repeats too

        try:
            response: dict[str, Any] = self._client.post(f"{path_of(self.model)}/seal", body, patience=patience)
        except HoneError as error:
            self._abandon_training(None if isinstance(error, Unavailable) else error)
            raise
        return response

    def _warn_about_seal(self, sealed: dict[str, Any]) -> None:
        """Warns about sealing results that the user may not have intended."""
        if self._sealed_before:
            log.warning(
                "%s was already sealed with the same examples: nothing of this run was counted again. "
                "Another model needs another version",
                self.model,
            )

        is_empty = sealed.get("sealed") and not (sealed.get("rows") or self.scores)
        if self._epoch_rows and is_empty and not sealed.get("warning"):
            log.warning(
                "%s has a learning curve but no outcomes, so no campaign can learn where it fails: "
                "log a row for each example too, at least in the last epoch",
                self.model,
            )

        waits = sealed.get("waits_for")
        if waits and self._are_ranks_overdue():
            log.warning(
                "%s will be sealed once the other ranks have posted: %s. If only rank %d evaluates, "
                "create its Run with ranks=1",
                self.model,
                waits,
                self._ranks.number,
            )

        part = sealed.get("partial")
        if part:
            log.warning("%s was evaluated on only part of its evaluation set: %s", self.model, part)

        for line in sealed.get("warning", "").splitlines():
            log.warning("%s: %s", self.model, line)

    def _are_ranks_overdue(self) -> bool:
        """Waits briefly for the seal by another rank. Only ranks that a launcher has started end together."""
        deadline = time.monotonic() + (RANKS_PATIENCE if self._explicit_ranks == (None, None) else 0)
        while time.monotonic() < deadline:
            time.sleep(0.1)
            with suppress(HoneError):
                if any(model["sealed"] for model in self._client.get("/v1/models", {"model": self.model})["models"]):
                    return False
        return True

    def __enter__(self) -> Self:
        self._begin_training()
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        if kind is not None or self._is_interrupted():
            self._error = error  # a job that is ending must not wait for a long queue
            try:
                self.close(FLUSH_TIMEOUT)
            except HoneError as close_error:
                log.warning("%s", close_error)
        elif not self._closed:
            self.seal()

    def __repr__(self) -> str:
        name = f" {self.name}" if self.name else ""
        return f"<hone.Run{name} of {self.model}: {self.posted} of {self.rows} rows posted>"

    # Internals that run on the training thread. The posting thread is in the base class, Posting.

    def _detect_process_group(self) -> None:
        """Takes the rank from torch.distributed as soon as it is initialized.

        Lightning starts the other ranks inside ``trainer.test``, after the run was made, and a job may destroy its
        process group before it seals.
        """
        if self._in_group or group() is None or os.getpid() != self._pid:
            return

        with self._changed, suppress(ValueError):  # an explicit rank may be outside the group
            self._in_group = True
            self._ranks = process(*self._explicit_ranks)
            if self._siblings and self._ranks.of > 1:
                self._siblings.leave()
                self._siblings = None

    def _batch_key(self, task: str | None, eval_set: str | None) -> BatchKey:
        """A call's task and evaluation set, which default to those of the run."""
        if task is None and eval_set is None:
            return self._default_key
        return BatchKey(self._task if task is None else task, self._eval_set if eval_set is None else eval_set)

    def _capture(self, captured_at: str | date | None, captured_by: str | None) -> dict[str, object]:
        """A call's capture time and source, as fields of a row. They default to those of the run."""
        if captured_at is None and captured_by is None:
            return self._default_capture
        return self._default_capture | _capture_fields(captured_at, captured_by)

    def _add_row(self, row: object, key: BatchKey, capture: Mapping[str, object], epoch: float | None) -> None:
        number = None
        try:
            fields = as_mapping(row)
            if "epoch" in fields:
                fields = dict(fields)
                stated = fields.pop("epoch")
                epoch = epoch if stated is None else stated
            number = None if epoch is None else epoch_number(epoch)
            line = encode(fields, capture, is_result=True)

            with self._changed:
                self._add_line(line, key, number, is_example=number is None or names_example(fields))
        except Exception as error:  # includes errors from a value's own conversion
            self._reject_rows(1, error, key, number)

    def _add_line(
        self, line: bytes, key: BatchKey, epoch: float | None, *, is_example: bool, bounded: bool = True
    ) -> None:
        """Appends an encoded row to its open batch, with the lock held. If too many are open, the oldest is queued."""
        if epoch is not None:
            progress = self._progress_of(key)
            progress.add(epoch, is_example=is_example)
            line = with_epoch(line, epoch)
            observes = bool(self._observer) and progress.first in (None, epoch)
            if self._observer and not observes and (first := key._replace(epochs=True)) in self._open_batches:
                self._enqueue_batch(first, bounded=bounded)  # the epochs must keep their order
            key = BatchKey(key.task, key.eval_set, epochs=True, observes=observes)

        # While this thread waits for queue space, another may open a batch or close the run.
        while not self._closed and key not in self._open_batches and len(self._open_batches) >= MAX_OPEN_BATCHES:
            self._enqueue_batch(next(iter(self._open_batches)))
        if not self._ensure_started(1):
            return

        batch = self._open_batches.get(key)
        if batch is None:
            batch = Batch([], [], key.task, key.eval_set, epochs=key.epochs, observes=key.observes)
            self._open_batches[key] = batch
            self._logged_sets.add(key)

        batch.rows.append(line)
        if key.epochs:
            batch.places.append(self._epoch_rows)
            self._epoch_rows += 1
        else:
            batch.places.append(self.rows)
            self.rows += 1
        if len(batch.rows) >= self._batch_size:
            self._enqueue_batch(key, bounded=bounded)

    def _progress_of(self, key: BatchKey) -> Progress:
        if key not in self._progress:
            self._progress[key] = Progress()
            self._begin_training()
        return self._progress[key]

    def _enqueue_rows(self, key: BatchKey, rows: list[bytes]) -> None:
        """Queues outcomes as one batch, with the lock held, however full the queue is."""
        self._queue.append(Batch(list(range(self.rows, self.rows + len(rows))), rows, key.task, key.eval_set))
        self._logged_sets.add(key)
        self.rows += len(rows)
        self._queued_rows += len(rows)
        self._changed.notify_all()

    def _on_idle(self) -> None:
        for key in [key for key in self._open_batches if key.epochs or self._merges_batches]:
            self._enqueue_batch(key, bounded=False)

    def _ensure_started(self, rows: int) -> bool:
        """Starts the posting thread on the first rows. Drops the rows and returns False if the run is closed."""
        if self._closed:
            self.rows += rows
            self.dropped += rows
            self._warn_drop("the run is closed")
            return False

        if self._thread is None:  # start now: no thread can be started during interpreter shutdown
            atexit.register(self._at_exit)
            self._thread = threading.Thread(target=self._post_all, name="hone-run", daemon=True)
            self._thread.start()
        return True

    def _reject_rows(
        self, rows: int, cause: Exception, key: BatchKey | None = None, epoch: float | None = None
    ) -> None:
        """Counts rows that cannot be posted, and records their position and the error."""
        error = cause if isinstance(cause, HoneError) else HoneError(f"{type(cause).__name__}: {cause}")
        with self._changed:
            if key and epoch is not None:
                self._progress_of(key).add(epoch, is_example=False)
                self._epoch_rows += 1
                location = f"epoch row {self._epoch_rows} of the run"
            else:
                first = self.rows + 1
                self.rows += rows
                location = f"row {first} of the run" if rows == 1 else f"rows {first} to {self.rows} of the run"

            mistakes = [replace(m, field=f"{location}, column {m.field}") for m in error.mistakes]
            mistakes = mistakes or [Mistake(location, error.detail)]
            epochs = () if epoch is None else (epoch,)
            self._record_rejection(rows, HoneError(str(mistakes[0]), mistakes=mistakes), epochs=epochs)

    def _enqueue_batch(self, key: BatchKey, *, bounded: bool = True) -> None:
        """Queues an open batch. If ``bounded``, waits for queue space, and drops the batch on timeout."""
        batch = self._open_batches.pop(key)

        def full() -> bool:
            return bounded and self._queued_rows + len(batch.rows) > self._queue_limit

        # Once rows have been dropped, the version is incomplete anyway, so training is not held up again.
        if not (self.dropped or (batch.epochs and self._spooled_epoch_rows and self._last_error)):
            self._wait(lambda: not full(), self._block_timeout)

        if batch.epochs and full() and not self._closed and self._spool_epochs(batch):
            return

        if self._closed or full():
            self.dropped += len(batch.rows)
            error = self._last_error
            self._warn_drop(error.detail if error else f"the server is slower than {self._queue_limit} rows")
            return

        self._queue.append(batch)
        self._queued_rows += len(batch.rows)
        self._changed.notify_all()

    def _spool_epochs(self, batch: Batch) -> bool:
        """Queues a batch whose rows wait in a temporary file. Returns False if there is no room for them."""
        if not self._spooled_epoch_rows:
            log.warning("epochs of %s wait in a temporary file, because the server is down or slow", self.model)
        self._spooled_epoch_rows += len(batch.rows)
        if self._spooled_epoch_rows > MAX_SPOOLED_ROWS:
            return False

        self._spool.expect(self._spooled_epoch_rows)
        try:
            read = partial(self._spool.read, *self._spool.append(batch.body()))
        except HoneError:  # the disk is full
            return False
        self._queue.append(replace(batch, places=array("Q", batch.places), rows=[], spooled=[read]))
        self._changed.notify_all()
        return True

    def _warn_drop(self, why: str) -> None:
        if not self._warned_of_drop:
            self._warned_of_drop = True
            log.warning(
                "outcomes of %s are dropped: %s; training continues, but the version cannot be sealed", self.model, why
            )

    def _drop_after_fork(self) -> None:
        self.dropped += 1
        if not self._warned_of_fork:
            self._warned_of_fork = True
            log.warning("outcomes of %s are dropped: the run is another process's; create one in each", self.model)

    def _raise_if_incomplete(self) -> None:
        """Raises if a row or a score was not posted, or was rejected, unless it belongs to an early epoch."""
        latest = [progress.latest for key, progress in self._progress.items() if key not in self._logged_sets]
        finals = latest if self._best_epoch is None else [self._best_epoch]
        first = self._first_rejection or next(filter(None, map(self._rejected_epochs.get, finals)), None)
        if first:
            logged = self.rows + self.scores + self._epoch_rows
            counted = str(self.posted) if self._ranks.of == 1 else "N, as many as all ranks have posted"
            rest = f"; the other {self.posted} count: seal(rows={counted}) seals the version with them alone"
            if self._progress and not self.posted:
                rest = "; seal(rows=0) seals the version with the other rows of its final epoch"
            elif self.scores:
                rest = f"; {self.posted} rows and {self.posted_scores} scores count: seal(rows={counted}) seals them"

            raise HoneError(
                f"{self.refused} of {logged} rows of {self.model} were rejected: {first.detail}"
                + (rest if self.posted or self.posted_scores or self.refused < self._epoch_rows else ""),
                status=first.status,
                mistakes=first.mistakes,
            )

        if self.posted < self.rows or self.dropped:
            lost = max(self.rows - self.posted, self.dropped)
            raise HoneError(
                f"{lost} of {self.rows + self._epoch_rows} rows were not posted ({self.dropped} dropped, "
                "because the server was down or slow); log them all again in a new Run: every example counts once"
            )
        if self.posted_scores < self.scores:
            raise HoneError(f"{self.scores - self.posted_scores} of {self.scores} scores were not posted")

    def _stop(self) -> None:
        """Ends the posting thread, whether or not rows remain."""
        with self._changed:
            self._closed = True
            self._spool = Spool()  # frees the file
            self._changed.notify_all()
        atexit.unregister(self._at_exit)
        if self._thread is not None:
            self._thread.join(1.0)

    def _at_exit(self) -> None:
        """Posts the remaining rows of an unclosed run at interpreter exit, with a short timeout."""
        if os.getpid() != self._pid or self._closed:
            return
        log.warning("the run of %s was neither sealed nor closed; its last rows are posted now", self.model)
        try:
            self.close(FLUSH_TIMEOUT)
        except HoneError as error:
            log.warning("%s", error)


class SealedRun(Run):
    """The run of a version that was sealed before the job restarted. It posts nothing."""

    def log(self, *arguments: Any, **options: Any) -> None:
        """Discards the rows."""

    log_frame = log_scores = log

    def seal(self, rows: int | None = None, *, timeout: float = 60.0) -> None:  # noqa: ARG002
        """Closes the run."""
        lessons.of(self.model, self._eval_set, [], self._trained_on)  # the next model must not inherit these datasets
        self.close(timeout)
        self._reported = True
