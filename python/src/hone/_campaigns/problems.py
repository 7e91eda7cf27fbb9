"""A campaign as a stream of problems, for a job that trains continuously.

Round N+1 is decided when model version N is sealed. The stream seals that version part-way through round N, and later
rewards go to version N+1. Sealing depends on how many problems were taken, and never waits for a reward, so a job that
prefetches or loses problems cannot deadlock. Ranks take equally many problems, and so reach a round's end together.

A problem is a training sample, and a rollout is one attempt of the model at it. To seal a version is to declare its
outcomes complete. A rank is one process of a distributed job.
"""

from __future__ import annotations

import math
import os
import sys
from collections.abc import Callable, Iterator
from concurrent.futures import Future, wait
from contextlib import suppress
from itertools import chain, cycle, islice, zip_longest
from threading import Lock, Thread
from typing import Any, Self

from .._data.manifest import Row, Rows
from .._outcomes.run import TABLE_ROWS_PER_POST, Run
from .._utils.ranks import here, process
from ..dataset import Dataset, Sample
from ..errors import HoneError, log
from .client import Client
from .deadlock import Deadlock

CONFLICT = 409  # the HTTP status of a seal whose row count differs from the server's
LONG_WAIT = 30  # seconds that a job waits for a round before the reason is logged

Rewards = dict[Row, dict[str, list[float]]]
"""The rewards of each problem's rollouts, by part."""
Task = Future[Any]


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

    Iterate in one thread of the process that created the stream. Any of its threads may report. A second
    ``DataLoader`` worker cannot open it, and a pickled copy cannot be used.

    If the server is restored to an earlier round, the stream warns and continues from the start of that round.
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
        campaign = campaign or os.getenv("HONE_CAMPAIGN")
        if not campaign:
            raise HoneError("pass a campaign, or start this job with hone run")
        if not 0 <= ahead <= 1:
            raise ValueError("ahead must be from 0 to 1")

        if shard:
            _require_own_share(rank, ranks)

        self._client = client or Client()
        details = self._client.campaign(campaign)
        line, *others = set(details.get("model_lines", [campaign]))
        if others:
            raise HoneError("the campaign has several model lines: keep one in learn_from")

        # Campaigns that share a line tell their versions apart by name.
        self._model_prefix = f"{line}@" if line == campaign else f"{line}@{campaign}."
        self._campaign = campaign
        self._space = details["space"].partition("@")[0]
        self._ahead = ahead
        self._shard = shard
        self._rank_arguments = (rank, ranks)
        self._pid = os.getpid()
        self._closed = False

        # The position in the campaign. Version N is sealed early, so that round N + 1 is made while the rest of round N
        # is taken. With rounds of 100 problems and ahead=0.5:
        #
        #   problems taken   _round   _version
        #   1 to 50          1        1
        #   51 to 100        1        2          version 1 is being sealed, and round 2 fetched
        #   101 to 150       2        2
        self._round = 1
        self._taken = 0  # problems of the round, by all ranks together
        self._version = 1  # receives the rewards: the round's number, and the next once that version is being sealed

        self._rewards: Rewards = {}
        self._lock = Lock()  # guards _rewards
        self._samples: Iterator[Sample] | None = None
        self._posting: Task | None = None  # the latest task that posts rewards and seals their version

    def __iter__(self) -> Self:
        return self

    def __next__(self) -> Sample:
        self._require_open()
        was_streaming = self._samples is not None
        self._samples = self._samples or self._stream()
        try:
            return next(self._samples)
        except StopIteration:
            raise
        except Deadlock as deadlock:
            self._samples = None
            if not deadlock.repeat_from:
                raise
            self._rewind(deadlock.repeat_from)
            return next(self)
        except BaseException as error:
            # A generator that has raised would look like the campaign's end. The next call resumes instead.
            self._samples = None

            # A server that was restored during a download lacks the round. Opening the round again finds that out.
            if was_streaming and isinstance(error, HoneError) and error.status == 404:
                return next(self)
            raise

    def report(self, problem: Sample | Row, rewards: Any, *, part: str = "") -> None:
        """Records the reward of one rollout, or a list, array or tensor of them, from before training on the problem.

        ``problem`` is a sample or its ``row``. Reports may come late, in any order, or never; those on one problem are
        combined until a version is sealed. None, NaN and infinite rewards are left out with a warning.
        This method never waits for the server.

        With several reward functions, give each a ``part`` of its own. A rollout's reward is then the sum of its parts,
        which must report a problem's rollouts in the same order.

        >>> problems.report(problem, [1, 0, None, 1])                           # doctest: +SKIP
        """
        self._require_open()
        row = getattr(problem, "row", problem)
        if not isinstance(row, Row):
            raise TypeError("not a problem: pass one sample, or its row")

        if hasattr(rewards, "tolist"):
            rewards = rewards.tolist()
        if not isinstance(rewards, list | tuple):
            rewards = [rewards]

        rewards = [math.nan if reward is None else float(reward) for reward in rewards]
        with self._lock:
            self._rewards.setdefault(row, {}).setdefault(part, []).extend(rewards)

    def state_dict(self) -> dict[str, Any]:
        """The position after the last problem taken, for a checkpoint. Ranks in lockstep have the same.

        >>> problems.state_dict()                                               # doctest: +SKIP
        {'campaign': 'sums', 'round': 3, 'taken': 640}
        """
        return {"campaign": self._campaign, "round": self._round, "taken": self._taken}

    def load_state_dict(self, state: dict[str, Any]) -> None:
        """Continues from a checkpoint, which may be from another number of ranks.

        >>> problems.load_state_dict(checkpoint["problems"])                    # doctest: +SKIP
        """
        if state["campaign"] != self._campaign:
            raise HoneError("the checkpoint is of another campaign")
        self._round = state["round"]
        self._taken = state["taken"]
        self._samples = None

    def close(self) -> None:
        """Posts the remaining rewards. Their version stays open, so that a resumed job can add to it.

        Leaving the block does this, except by an exception: a failed job does not wait for the server.

        >>> problems.close()                                                    # doctest: +SKIP
        """
        self._closed = True
        if self._posting:
            self._posting.result()
        if self._rewards:
            self._post(seal=False).result()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, kind: object, *_: object) -> None:
        if not kind:
            self.close()

    def __getstate__(self) -> dict[str, Any]:
        # A copy raises when it is used. Pickling itself must work: Hugging Face's datasets hashes a generator that way.
        return vars(self) | {"_pid": 0, "_lock": None, "_rewards": {}, "_samples": None, "_posting": None}

    def _rewind(self, number: int) -> None:
        """Returns to the start of a round. Unposted rewards are dropped, because the server may lack their samples."""
        log.warning("the server has lost the job's work since round %d of %s: repeating it", number, self._campaign)
        self._round = number
        self._taken = 0
        with self._lock:
            self._rewards = {}

    def _require_open(self) -> None:
        if self._closed or self._pid != os.getpid():
            raise HoneError(
                "the stream is closed, or in another process: use it in its block, with num_workers=0. "
                "It belongs to one process: send problems to the others, and have them return the rewards"
            )

    def _stream(self) -> Iterator[Sample]:
        """Yields this rank's problems from the current position, and seals one version in each round."""
        client = self._client
        campaign = self._campaign
        own_rank = process(*self._rank_arguments)  # only now: a trainer may have initialized torch.distributed
        shards = own_rank.of if self._shard else 1  # ``of`` is the number of ranks
        opened: dict[int, Dataset] = {}  # the latest round's version: opening it again would download all its rows

        def fetch(number: int, taken: int, sealing: Task | None) -> object:
            """Waits for a round. Returns its size and this rank's problems, or None if the campaign has ended."""
            if sealing:
                sealing.result()
            published = client._await_round(campaign, number, None, self._model_prefix + str(number - 1))
            if not published:
                return None

            previous = opened.pop(number - 1, None)
            if previous is None and number > 1:
                previous = Dataset(client, f"{campaign}@{number - 1}")
            opened[number] = Dataset(client, published.dataset)

            data = _new_problems(opened[number], previous, number)
            own_shard = data[taken:].shard(own_rank.number % shards, shards, even=True)

            samples = iter(own_shard)
            first = list(islice(samples, 1))  # starts the download
            return len(data), chain(first, samples)

        def seal_and_prefetch() -> Task:
            """Starts to seal the round's version, and then to fetch the next round."""
            self._posting = self._post(seal=True)
            self._version += 1
            return _in_background(fetch, self._version, 0, self._posting)

        def receive(fetching: Task) -> Any:
            """Waits for the result of fetch. A long wait is explained once."""
            if wait([fetching], LONG_WAIT).not_done:
                log.warning("training waits for the next round: see `hone campaign show %s`", campaign)
            return fetching.result()

        self._version = self._round
        fetched = receive(_in_background(fetch, self._round, self._taken, None))
        while fetched:
            size, samples = fetched
            threshold = size * (1 - self._ahead)  # the version is sealed once this many problems are taken
            upcoming = None  # the task that fetches the next round

            # A job may resume after the point at which it sealed the version. This then only moves on to the next.
            if self._taken > threshold and client.sealed(self._model_prefix + str(self._round)):
                upcoming = seal_and_prefetch()

            for sample in samples:
                if not upcoming and self._rewards and self._taken >= threshold:
                    upcoming = seal_and_prefetch()
                self._taken += shards  # each shard takes one problem
                yield sample

            fetched = receive(upcoming or seal_and_prefetch())
            if fetched:
                self._round += 1
                self._taken = 0

    def _post(self, seal: bool) -> Task:
        """Hands the rewards so far to a thread that posts them."""
        with self._lock:
            rewards = self._rewards
            self._rewards = {}

        data = f"{self._campaign}@{self._round}"
        ranks = process(*self._rank_arguments)
        run = _RewardRun(
            client=self._client,
            space=self._space,
            model=self._model_prefix + str(self._version),
            eval_set=data,
            trained_on=data,
            batch=TABLE_ROWS_PER_POST,
            queue=TABLE_ROWS_PER_POST + len(rewards),  # room for every outcome, beyond one batch
            rank=ranks.number,
            ranks=ranks.of,
        )
        return _in_background(run.deliver, rewards, seal)


class _RewardRun(Run):
    """A run that seals whichever rows the server has. Rewards are a statistical sample, so any may be lost."""

    _client: Client

    def deliver(self, rewards: Rewards, seal: bool) -> None:
        """Posts an outcome for each problem that has a finite reward, and optionally seals the version."""
        self._deliver(rewards, seal)
        if seal and not self.posted:  # the stream needs its next round, even if that learns nothing
            with suppress(HoneError):  # another rank has yet to seal it
                self._client.choose(self.model)

    def _deliver(self, rewards: Rewards, seal: bool) -> None:
        model = self.model
        client = self._client
        if client.sealed(model):
            if rewards:
                log.warning("%s is already sealed: its rewards from this launch do not steer", model)
            return

        # A restored server may lack the round. Its version would be sealed too early to count, so the stream rewinds.
        if not _exists(client, self._eval_set):
            return

        missing = 0
        for row, parts in rewards.items():
            rollouts = [list(filter(math.isfinite, each)) for each in zip_longest(*parts.values(), fillvalue=math.nan)]
            missing += rollouts.count([])
            sums = [sum(finite) for finite in rollouts if finite]
            if sums:
                self.log(_outcome(row, sums))

        if missing:
            log.warning("%s omits %d None, NaN or infinite rewards", model, missing)
        if not self.rows:
            log.warning("%s has no rewards to steer by: report them sooner, or use larger rounds", model)

        try:
            self.close(client.patience)
            if seal:
                self.seal()
        except HoneError as error:
            if error.status != CONFLICT:
                raise

            # The counts differ if rows were rejected, an earlier launch posted some, or ranks shared a problem.
            # Seal again, with the number of rows that the server has.
            for version in client.get("/v1/models", {"model": model})["models"]:
                if seal and model == "{model_line}@{version}".format_map(version):
                    self.seal(version["rows"])

    def _raise_if_incomplete(self) -> None:
        """Raises only if every row was rejected. Other rejections have been logged."""
        if not self.posted:
            super()._raise_if_incomplete()

    def _warn_about_seal(self, sealed: object) -> None:
        """Does not warn: waiting for other ranks and covering part of a dataset are both normal here."""


def _exists(client: Client, dataset: str) -> bool:
    """Whether the server has a dataset version, ``NAME@VERSION``."""
    try:
        client.get("/v1/datasets/" + dataset.replace("@", "/"))
    except HoneError as error:
        if error.status != 404:
            raise
        return False
    return True


def _require_own_share(rank: int | None, ranks: int | None) -> None:
    """Raises in a DataLoader's further workers, unless the caller has made each worker one of the ``ranks``."""
    loading = sys.modules.get("torch.utils.data")
    worker: Any = loading and loading.get_worker_info()
    is_further_worker = worker and worker.id > 0
    if is_further_worker and process(rank, ranks).of < here().of * worker.num_workers:
        raise HoneError("each DataLoader worker would get the same problems: open the stream with num_workers=0")


def _new_problems(data: Dataset, previous: Dataset | None, seed: int) -> Dataset:
    """The samples that ``previous`` lacks, shuffled. An erasure moves none of them, so checkpoints stay valid."""

    # An erasure removes samples from a published version. Rows._order lists a selection's rows by their numbers, so
    # selecting the whole range brings the erased ones back, and the shuffle is the same as before the erasure.
    def with_erased(version: Dataset) -> Rows:
        return version.rows._with_order(range(len(version) + version.erased))

    rows = with_erased(data)
    if previous is not None:
        earlier = with_erased(previous)
        is_extension = rows._starts_with(earlier)
        rows = rows[len(earlier) :] if is_extension else rows.without(earlier)

    rows = rows.shuffled(seed)

    # Another problem of the round takes the place of an erased one.
    if data.erased:
        remaining = set(rows._order).intersection(data.rows._order)
        substitutes = cycle(sorted(remaining))
        order = rows._order if remaining else ()
        rows = rows._with_order([row if row in remaining else next(substitutes) for row in order])

    return data._with_rows(rows)


def _outcome(row: Row, rewards: list[float]) -> dict[str, object]:
    """The outcome row of a problem's rollouts."""
    count = len(rewards)
    # Equal rewards must have no spread, whatever the rounding error of their sum.
    mean = sum(rewards) / count if len(set(rewards)) > 1 else rewards[0]
    # The population standard deviation.
    spread = math.dist(rewards, [mean] * count) / math.sqrt(count) if count > 1 else None

    # An outcome needs only the sample's row, not its content. "unseen" says that the model had not trained on it yet.
    return {"sample": Sample("", {}, row), "unseen": True, "reward": mean, "reward_spread": spread}


def _in_background(function: Callable[..., Any], *arguments: object) -> Task:
    """Calls a function in a daemon thread. An executor's thread would keep an interrupted job from exiting."""
    task = Task()

    def call() -> None:
        try:
            task.set_result(function(*arguments))
        except Exception as error:
            task.set_exception(error)

    Thread(target=call, daemon=True).start()
    return task
