"""A campaign as a stream of problems, for a job that trains continuously.

Round N+1 is decided when model version N is sealed. The stream seals that version part-way through round N, and later
rewards go to version N+1. Sealing depends on how many problems were taken, and never waits for a reward, so a job that
prefetches or loses problems cannot deadlock. Ranks take equally many problems, and so reach a round's end together.
"""

from __future__ import annotations

import logging
import os
import threading
from collections import defaultdict
from collections.abc import Callable, Iterator, Mapping
from concurrent.futures import Future, wait
from itertools import chain, islice
from typing import Any

from ._rewards import Result, RewardRun, numbers
from .client import Client
from .dataset import Dataset
from .errors import HoneError, Unavailable
from .manifest import Row
from .ranks import process
from .rows import plain
from .run import AT_EXIT, FRAME
from .sample import Sample

log = logging.getLogger("hone")

LONG_WAIT = 30.0  # seconds that a job waits for a round before the reason is logged


class Problems:
    """An iterator over a campaign's training samples, which steers the campaign by the rewards that you report.

    >>> with hone.Problems("sums") as problems:                                 # doctest: +SKIP
    ...     for problem in problems:
    ...         problems.report(problem, train_on(problem.members["problem.json"]))

    Each sample comes once, in a fixed, shuffled order, until the campaign ends. Under ``hone run``, omit ``campaign``.

    When the share ``ahead`` of a round remains, the rewards so far are posted in the background, and sealed as a
    version of the campaign's model line. The next round is generated while the job trains on the rest. With
    ``ahead=0``, the job waits for each round, which is then decided from all earlier rewards.

    **In a distributed job** every rank iterates, and gets an equal share of each round; fewer than ``ranks`` problems
    of a round are left out. Ranks are detected as for a :class:`Run`. Pass ``shard=False`` if your trainer reads all
    problems on every rank and divides them itself, or ``ranks=1`` if only one process reads them.

    Iterate in one thread of the process that created the stream. Any of its threads may report.
    """

    def __init__(
        self,
        campaign: str | None = None,
        *,
        client: Client | None = None,
        ahead: float = 0.5,
        shard: bool = True,
        rank: int | None = None,
        ranks: int | None = None,
    ) -> None:
        self._campaign = campaign or os.environ.get("HONE_CAMPAIGN", "")
        if not self._campaign:
            raise HoneError("no campaign is named: start this job with hone run, or pass a campaign")
        if not 0 <= ahead <= 1:
            raise ValueError(f"ahead={ahead} is invalid: pass a share of a round, from 0 to 1")

        self._client = client or Client()
        described = self._client.campaign(self._campaign)
        line, *others = set(described.get("model_lines", [self._campaign]))
        if others:
            raise HoneError(f"campaign {self._campaign} waits for several model lines: keep one in learn_from")

        # Campaigns that share a line tell their versions apart by name.
        self._model_prefix = f"{line}@" if line == self._campaign else f"{line}@{self._campaign}."
        self._space = described["space"].partition("@")[0]
        self._ahead = ahead
        self._shard = shard
        self._given_ranks = (rank, ranks)
        self._pid: int | None = os.getpid()  # None once the stream is closed

        self._round = 1
        self._taken = 0  # problems of the round, by all ranks together
        self._version = 1  # receives the rewards: the round's number, and the next once that version is being sealed
        self._results: dict[Row, Result] = defaultdict(Result)
        self._lock = threading.Lock()  # guards _results
        self._samples: Iterator[Sample] | None = None
        self._sealing: Future[None] | None = None

    def __iter__(self) -> Problems:
        return self

    def __next__(self) -> Sample:
        self._require_open()
        self._samples = self._samples or self._stream()
        try:
            return next(self._samples)
        except BaseException:
            # A generator that has raised would look like the campaign's end. The next call resumes instead.
            self._samples = None
            raise

    def report(self, problem: Sample | Row, rewards: Any = (), **columns: object) -> None:
        """Records the reward of one rollout, or those of several, from before the model trained on the problem.

        ``problem`` is a sample or its ``row``. Reports may come late, in any order, or never; those on one problem are
        combined until a version is sealed. None, NaN and infinite rewards are left out with a warning. ``columns`` are
        other fields of an :class:`Outcome`, such as ``loss``. This method never waits for the server.

        >>> problems.report(problem, [1, 0, None, 1])                           # doctest: +SKIP
        """
        self._require_open()
        row = getattr(problem, "row", problem)
        if not isinstance(row, Row):
            raise TypeError(f"{problem!r} is not a problem: pass one sample of the stream, or its row")

        rewards = numbers(rewards)
        columns = {name: plain(value) for name, value in columns.items()}
        with self._lock:
            result = self._results[row]
            result.rewards += rewards
            result.columns |= columns

    def state_dict(self) -> dict[str, Any]:
        """The position after the last problem taken, for a checkpoint. Ranks in lockstep have the same.

        >>> problems.state_dict()                                               # doctest: +SKIP
        {'campaign': 'sums', 'round': 3, 'taken': 640}
        """
        return {"campaign": self._campaign, "round": self._round, "taken": self._taken}

    def load_state_dict(self, state: Mapping[str, Any]) -> None:
        """Continues from a checkpoint, which may be from another number of ranks.

        >>> problems.load_state_dict(checkpoint["problems"])                    # doctest: +SKIP
        """
        if state["campaign"] != self._campaign:
            raise HoneError(f"the checkpoint is of campaign {state['campaign']}: open that one, or do not load it")
        self._round = state["round"]
        self._taken = state["taken"]
        self._samples = None

    def close(self, timeout: float = 60.0) -> None:
        """Posts the remaining rewards, as leaving the block does. Their version stays open for a resumed job.

        >>> problems.close()                                                    # doctest: +SKIP
        """
        self._pid = None
        self._samples = None
        if self._sealing:
            _finish(self._sealing, timeout)
        if self._results:
            _finish(self._post_results(seal=False), timeout)

    def __enter__(self) -> Problems:
        return self

    def __exit__(self, kind: type[BaseException] | None, *_: object) -> None:
        if kind is None:
            self.close()
            return

        try:
            self.close(AT_EXIT)
        except HoneError as error:  # must not hide the job's own exception
            log.warning("%s", error)

    def _require_open(self) -> None:
        if self._pid != os.getpid():
            raise HoneError("the stream is closed, or another process's: use it in its block, with num_workers=0")

    def _stream(self) -> Iterator[Sample]:
        """Yields this rank's problems from the current position, and seals one version in each round."""
        ranks = process(*self._given_ranks)  # only now: a trainer may have initialized torch.distributed
        shards = ranks.of if self._shard else 1

        def fetch(number: int, taken: int, sealing: Future[None] | None) -> tuple[int, Iterator[Sample]] | None:
            """Waits for a round. Returns its size and this rank's problems, or None if the campaign has ended."""
            if sealing:
                sealing.result()
            if not self._client._await_round(self._campaign, number, None):
                return None

            previous = Dataset(self._client, f"{self._campaign}@{number - 1}") if number > 1 else None
            data = Dataset(self._client, f"{self._campaign}@{number}").since(previous).shuffle(number)
            if len(data) < shards:
                log.warning("round %d has fewer problems than ranks, and is skipped: use larger rounds", number)

            samples = iter(data[taken:].shard(ranks.number % shards, shards, even=True))
            first = list(islice(samples, 1))  # starts the download
            return len(data), chain(first, samples)

        def seal() -> Future[Any]:
            """Starts to seal the round's version, and then to fetch the next round."""
            self._sealing = self._post_results(seal=True)
            self._version += 1
            return _in_background(fetch, self._version, 0, self._sealing)

        fetched = self._await(_in_background(fetch, self._round, self._taken, None))
        self._version = self._round
        while fetched:
            size, samples = fetched
            threshold = size * (1 - self._ahead)
            upcoming = None
            if self._taken > threshold and self._client.sealed(f"{self._model_prefix}{self._round}"):
                # The job resumes behind the point at which it sealed this round's version.
                self._version += 1
                upcoming = _in_background(fetch, self._version, 0, None)

            for sample in samples:
                if not upcoming and self._results and self._taken >= threshold:
                    upcoming = seal()
                self._taken += shards
                yield sample

            fetched = self._await(upcoming or seal())
            if fetched:
                self._round += 1
                self._taken = 0

    def _await(self, upcoming: Future[Any]) -> Any:
        """The result of fetching a round. A long wait is explained once."""
        if wait([upcoming], LONG_WAIT).not_done:
            state = self._client.campaign(self._campaign)
            reason = state.get("halt") or state.get("waiting") or state["state"]
            log.warning("training waits for campaign %s: %s", self._campaign, reason)
        return upcoming.result()

    def _post_results(self, *, seal: bool) -> Future[None]:
        """Hands the results so far to a thread that posts them."""
        with self._lock:
            results = self._results
            self._results = defaultdict(Result)

        model = f"{self._model_prefix}{self._version}"
        data = f"{self._campaign}@{self._round}"
        ranks = process(*self._given_ranks)

        def post() -> None:
            if self._client.sealed(model):
                log.warning("%s is already sealed: the job repeats earlier problems, whose rewards do not steer", model)
                return

            rows = list(filter(None, (result.outcome(row) for row, result in results.items())))
            incomplete = sum(result.is_incomplete() for result in results.values())
            if incomplete:
                log.warning(
                    "%s omits None, NaN or infinite results on %d of %d problems", model, incomplete, len(results)
                )
            if seal and not rows:
                log.warning("%s has no rewards to steer by: call report(), and prefetch less than a round", model)

            run = RewardRun(
                client=self._client,
                space=self._space,
                model=model,
                eval_set=data,
                trained_on=data,
                batch=FRAME,
                queue=FRAME + len(rows),
                rank=ranks.number,
                ranks=ranks.of,
            )
            run.log(rows)
            run.finish(seal=seal, timeout=self._client.patience)

        return _in_background(post)


def _finish(posting: Future[None], timeout: float) -> None:
    """Waits for a post, and raises its error."""
    if wait([posting], timeout).not_done:
        raise Unavailable(f"the last rewards were not delivered in {timeout:g} s")
    posting.result()


def _in_background(function: Callable[..., Any], *arguments: object) -> Future[Any]:
    """Calls a function in a daemon thread. An executor's thread would keep an interrupted job from exiting."""
    future: Future[Any] = Future()

    def call() -> None:
        try:
            future.set_result(function(*arguments))
        except Exception as error:
            future.set_exception(error)

    threading.Thread(target=call, name="hone-problems", daemon=True).start()
    return future
