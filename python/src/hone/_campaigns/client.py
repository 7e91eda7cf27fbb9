"""The public client, with a method for each common route, and the rounds that it returns."""

from __future__ import annotations

import contextlib
import functools
import json
import os
import time
import uuid
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass
from datetime import date, datetime, timedelta
from typing import IO, Any
from urllib.parse import quote

from .._data.provenance import TrainedOn, record_training_data
from .._http.operations import Progress, operate
from .._http.query_result import Answer, LongAnswer
from .._http.retry import patiently
from .._http.transport import LONG_POLL, STATUS, Transport
from .._outcomes.model_names import path_of
from .._outcomes.rows import as_mapping, encode, is_frame
from .._outcomes.run import Run, SealedRun
from .._utils.ranks import here
from ..dataset import Dataset, Sample
from ..errors import HoneError, Unavailable, log
from .deadlock import RESTART, require_progress
from .importing import import_folder
from .label_queue import answers, request_labels
from .label_requests import ask
from .labels import by_name
from .submission import Sampler, Submission, awaited_scenarios, submitted_samples
from .visit import Visit

__all__ = ["Client", "Round"]

CHECK_INTERVAL = 15.0  # seconds between checks of what a campaign waits for, while a job waits for its round


@dataclass(frozen=True)
class Round:
    """A published round, with the dataset versions to train and to evaluate on.

    >>> Round("parts-first", 2, dataset="parts-first@2", eval_dataset="parts-first.eval@2").dataset
    'parts-first@2'
    """

    campaign: str
    number: int
    """From 1."""
    dataset: str = ""
    """The training version, which holds the rounds up to this one; empty for a campaign that makes none."""
    eval_dataset: str = ""
    """This round's own evaluation version; empty for a campaign that makes none."""
    fixed_dataset: str = ""
    """The evaluation version that all rounds share, and that never steers; empty without ``fixed_evaluation``."""

    # A round also has private state outside its fields, which is read through vars() because it may be unset:
    #   _client  the client that returned the round
    #   _server  that client's address, which replaces it in a pickle or a copy
    #   _opened  whether run() has been called
    #   _run     the latest result of run(), which a pickle or a copy omits
    #   _asked   how many calls of ask() have finished

    @property
    def model(self) -> str:
        """The model version that :meth:`run` posts: ``CAMPAIGN@NUMBER``."""
        return f"{self.campaign}@{self.number}"

    def run(self, *, client: Client | None = None, **options: Any) -> Run:
        """A :class:`Run` for the model that was trained on this round. ``options`` are those of :class:`Run`.

        The campaign must learn from the model line of its own name, as every campaign of ``hone run`` does. If the
        version was sealed before the job restarted, the run discards what is logged. A round has one block: leaving
        it seals the version, so a second one raises :class:`HoneError`.

        The run uses the client that returned the round, unless ``client`` or ``server`` names another. A pickled or
        copied round keeps the ``server`` argument of that client, but no credentials: a checkpoint may be shared.

        >>> with round.run() as run:                                            # doctest: +SKIP
        ...     run.log_scores(data, scores)
        ...     run.log(outcomes, eval_set="held-out")
        """
        client = client or self._client_for(options.get("server"))
        state = client.campaign(self.campaign)
        if state["round"] < self.number:  # the version would be sealed too early to count for its round
            raise HoneError(f"campaign {self.campaign} is not in round {self.number}. {RESTART} {state['round']}")

        space = state["space"].partition("@")[0]
        sealed = client.sealed(self.model)
        if sealed and vars(self).get("_opened"):
            raise HoneError(
                f"{self.model} was sealed when its first `with round.run()` block ended: "
                "log all scores and outcomes of a round in one block"
            )

        object.__setattr__(self, "_opened", True)  # not a field: rounds stay equal, and frozen
        run_class = SealedRun if sealed else Run
        run = run_class(space=space, model=self.model, client=client, **options)
        object.__setattr__(self, "_run", run)
        return run

    def ask(self, examples: Iterable[Any], *, classes: Iterable[Any] | None = None, pool: str = "") -> dict[str, Any]:
        """Asks people to label real examples, waits until all have a label, and returns the labels by name.

        The usual way is :meth:`Client.request_labels`, which does not wait.

        >>> round.ask(["a.png", "b.png"])                                       # doctest: +SKIP
        {'a.png': 'bolt', 'b.png': None}

        ``examples`` are up to 10,000 names, paths, whole numbers or :class:`Sample` objects. The result's keys are
        their names as strings; a sample's is its ``example`` if it was imported, and otherwise its ``digest``.
        ``classes`` default to the levels of the campaign's ``quota_by``; without either, any class is accepted.
        ``pool`` names the imported dataset that has the examples, so that the web UI can show them.

        A label is one of ``classes``, None for "none of these", a list of boxes for :func:`match_boxes`, or a mask for
        :func:`match_masks`: a numpy array with 0 for the background, 1 for the first class, and so on. An image without
        objects has an empty list. Labels belong to the space, so an example that has one is not asked for again.

        The request is stored as ``CAMPAIGN@ROUND``, and this round's further ones as ``CAMPAIGN@ROUND.2`` and so on.
        A restarted job gets the labels of the stored request, in its order, **even if it passes other examples**. So
        take the names from the result. In a distributed job, call this in every rank: all get the request that arrived
        first. The wait has no time limit, and outlasts restarts of the server. :meth:`Client.request_labels` does not
        wait.
        """
        number = vars(self).get("_asked", 0) + 1
        name = self.model if number == 1 else f"{self.model}.{number}"
        client = self._client_for(None)
        labels = {}
        if names := by_name("examples", examples):
            labels = ask(client, client.campaign(self.campaign), self.number, name, names, classes=classes, pool=pool)
        object.__setattr__(self, "_asked", number)  # only now, so that an interrupted call can be repeated
        return labels

    def submitted(self) -> list[Sample | None]:
        """The sample of each scenario that a sampler submitted for this round, in the order of the submission.

        An entry is None if its sample was abandoned or erased. The list is empty if Hone chose the scenarios.

        >>> for trial, sample in zip(trials, round.submitted()):                # doctest: +SKIP
        ...     study.tell(trial, loss(sample) if sample else math.nan)
        """
        return submitted_samples(self._client_for(None), self.campaign, self.number)

    def _client_for(self, server: str | None) -> Client:
        """A client of ``server``, or by default of the server that published the round."""
        if server:
            return Client(server)
        return vars(self).get("_client") or Client(vars(self).get("_server"))

    def __getstate__(self) -> dict[str, Any]:
        state = dict(vars(self))
        state.pop("_run", None)
        client = state.pop("_client", None)
        # An address from the environment is not kept: `hone run` may listen on another port after a restart.
        if client is not None and client._has_explicit_server:
            state["_server"] = client.server
        return state


class Client(Transport):
    """A client of a server or a cluster. It may be shared between threads and processes.

    ``server`` is a URL, or a comma-separated list of a cluster's nodes; the client finds and remembers the leader. It
    defaults to the environment variable ``HONE_SERVER``, then to the token's nodes, then to the server of the project
    that contains the working directory, and outside a project to ``http://127.0.0.1:7070``. Only :meth:`sql` works
    while a project's server is not running; ``hone open`` starts it.

    If no server is reachable or available, a request is retried with jittered exponential backoff for ``patience``
    seconds, and then raises :class:`Unavailable`, which names each server and its error. The default is 30 seconds, or
    five minutes once a server has responded, so that a job survives a server restart. A request that the server rejects
    raises :class:`HoneError`. Proxy environment variables are ignored.

    ``token`` defaults to ``HONE_TOKEN``, then to the contents of ``HONE_TOKEN_FILE``, then to the token that
    ``hone login`` saved, unless that is for another server. A Hone token is all that a secure cluster needs: it lists
    the nodes and pins their CA. Any other token, and a user and password in a URL, are for a proxy, and are sent only
    to the listed servers.

    >>> client = hone.Client()                                    # doctest: +SKIP
    >>> client.status()["role"]                                   # doctest: +SKIP
    'leader'
    """

    def __repr__(self) -> str:
        return f"hone.Client({self.server!r})"

    def status(self) -> dict[str, Any]:
        """The status of the server, its campaigns and its workers.

        >>> [worker["name"] for worker in client.status()["workers"]]          # doctest: +SKIP
        ['gpu-1']
        """
        status: dict[str, Any] = self.get(STATUS)
        return status

    def campaign(self, name: str) -> dict[str, Any]:
        """A campaign with its accounting, as ``hone campaign show`` shows it.

        >>> client.campaign("parts-first")["committed"]                         # doctest: +SKIP
        1500
        """
        campaign: dict[str, Any] = self.get(f"/v1/campaigns/{quote(name, safe='')}")
        return campaign

    def import_folder(self, folder: str | os.PathLike[str], name: str, *, space: str = "", expires: str = "") -> str:
        """Imports a folder of real examples as the next version of a dataset, and returns that version.

        This runs ``hone import``, and so needs the binary. The same content again is no new version. ``space`` defaults
        to the server's only space. With ``expires``, such as ``"30d"``, the version is deleted after that period,
        unless it has label files.

        >>> client.import_folder("camera/2027-01-31", "photographs")            # doctest: +SKIP
        'photographs@31'
        """
        return import_folder(self, folder, {"name": name, "space": space, "expires": expires})

    def experiments(self) -> list[dict[str, Any]]:
        """The experiments, the newest first, each with its state, cost and main figures.

        >>> [(e["experiment"], e["state"]) for e in client.experiments()]       # doctest: +SKIP
        [('parts-2', 'running'), ('parts', 'done')]
        """
        experiments: list[dict[str, Any]] = self.get("/v1/experiments")["experiments"]
        return experiments

    def verdict(self, experiment: str, arm: str = "") -> dict[str, Any]:
        """An arm's comparison with the control, over all finished seeds. The default is the first arm, such as Hone's.

        >>> client.verdict("parts")["conclusion"]                               # doctest: +SKIP
        'better'
        """
        verdict: dict[str, Any] = self.get(f"/v1/experiments/{quote(experiment, safe='')}/verdict", {"arm": arm})
        return verdict

    def prioritise(self, campaign: str, priority: str, *, reason: str = "") -> dict[str, Any]:
        """Sets a campaign's scheduling priority: ``"high"``, ``"normal"`` or ``"low"``.

        >>> client.prioritise("parts-first", "high")["priority"]                # doctest: +SKIP
        'high'
        """
        path = f"/v1/campaigns/{quote(campaign, safe='')}/priority"
        changed: dict[str, Any] = self.post(path, {"priority": priority, "reason": reason})
        return changed

    def set_deadline(
        self, campaign: str, when: datetime | None, *, force: bool = False, reason: str = ""
    ) -> dict[str, Any]:
        """Sets a campaign's deadline, a datetime with a time zone; ``None`` removes it.

        An infeasible deadline raises a :class:`HoneError` that names the earliest feasible one, unless ``force`` is
        set.

        >>> soon = datetime.now(UTC) + timedelta(hours=3)                       # doctest: +SKIP
        >>> client.set_deadline("parts-first", soon)["completion"]["deadline"]  # doctest: +SKIP
        'kept'
        """
        path = f"/v1/campaigns/{quote(campaign, safe='')}/deadline"
        deadline = "none" if when is None else when.isoformat()
        changed: dict[str, Any] = self.post(path, {"deadline": deadline, "force": force, "reason": reason})
        return changed

    def sql(self, query: str) -> Answer:
        """Runs an SQL query over outcomes and samples, and returns a list with one dict per row.

        The query sees every change that the server has acknowledged. ``to_pandas()``, ``to_polars()`` and ``arrow()``
        convert a result of any size to a table, and ``save(path)`` writes it to a file.

        >>> client.sql("select light, avg(correct::int) as accuracy from parts.outcomes group by all")  # doctest: +SKIP
        [{'light': 'low', 'accuracy': 0.61}, {'light': 'day', 'accuracy': 0.93}]
        >>> client.sql("select * from parts.outcomes").to_pandas()              # doctest: +SKIP
        """
        if self._project and not self._project.address():
            return Answer._of_stream(functools.partial(self._project.query, query))

        body = {"query": query}
        table = self.post("/v1/sql", body)

        def fetch(kind: str) -> contextlib.AbstractContextManager[IO[bytes]]:
            headers = {"Content-Type": "application/json", "Accept": kind}
            return self.stream("POST", "/v1/sql", body=json.dumps(body).encode(), headers=headers)

        if table.get("truncated"):
            return LongAnswer([], fetch)
        return Answer((dict(zip(table["columns"], row)) for row in table["rows"]), fetch)

    def observe(
        self,
        space: str,
        rows: Iterable[Mapping[str, Any]],
        *,
        source: str = "",
        start: date | None = None,
        end: date | None = None,
        weight: float = 1.0,
        key: str = "",
    ) -> int:
        """Posts observations from deployment, and returns the number of rows accepted: 0 for a duplicate post.

        A row has a level for each known factor, and a ``count`` if any row stands for several things; rows of one
        ``group``, such as a clip, count as one. ``start`` and ``end`` are dates or datetimes; a source reports each
        window once. A row observed at another time gives it in ``observed_at``. ``weight`` is the inverse sampling
        rate: 10 if one frame in ten was kept. ``rows`` may be a pandas or polars DataFrame.

        >>> client.observe("parts", [{"light": "low", "count": 812}, {"light": "day", "count": 3}])  # doctest: +SKIP
        2
        """
        if is_frame(rows):
            frame: Any = rows
            rows = frame.to_dicts() if hasattr(frame, "to_dicts") else frame.to_dict("records")

        body = b"\n".join(encode(as_mapping(row)) for row in rows) + b"\n"
        query = {"space": space, "source": source, "from": _iso(start), "until": _iso(end), "weight": f"{weight:g}"}
        query = {name: value for name, value in query.items() if value}

        # A post with a window needs no key, because a source reports each window once.
        headers = {"Content-Type": "application/x-ndjson"}
        if key or not (start or end):
            headers["Idempotency-Key"] = key or uuid.uuid4().hex

        with self.stream("POST", "/v1/observations", query=query, body=body, headers=headers) as response:
            accepted: int = json.loads(response.read())["accepted"]
            return accepted

    def request_labels(
        self,
        dataset: Dataset | str,
        examples: Iterable[Any],
        *,
        classes: Iterable[Any],
        random: int = 0,
        expires: timedelta | str = "7d",
        name: str = "",
        boxes: bool = False,
    ) -> dict[str, Any]:
        """Adds examples to the label queue of an imported dataset, and returns the request without waiting.

        ``dataset`` is the version that has the examples: a :class:`Dataset`, or ``NAME@VERSION``. ``examples`` are
        its samples, or their names. ``random`` examples are drawn from the version, to measure an accuracy. The draw
        may pick one of ``examples``, which then counts as random. The request leaves the queue after ``expires``, but a
        later answer is still recorded. A later job gets the labels from :meth:`answers`. With ``boxes``, the answers
        are the boxes of objects, and a class for a whole example is refused.

        The request is stored as ``NAME@VERSION``. A restarted job gets the stored request, **even if it passes other
        examples**. So give a second request for the same version its own ``name``.

        >>> today = hone.dataset("photographs")                                 # doctest: +SKIP
        >>> client.request_labels(today, hardest, classes=range(10), random=2)["open"]  # doctest: +SKIP
        7
        """
        return request_labels(
            self, dataset, examples, classes=classes, random=random, expires=expires, name=name, boxes=boxes
        )

    def answers(self, dataset: str, *, random: bool = False) -> Dataset | None:
        """All examples of a dataset's label queue that have a label so far, or None if there is none yet.

        These are the examples that jobs chose, as a version of ``NAME.answers`` to train on. With ``random``, they are
        those that were drawn at random, as a version of ``NAME.answers.eval`` to evaluate on. A version is published
        only if a label has changed. :func:`answer_of` reads a label.

        >>> for sample in client.answers("photographs") or []:                  # doctest: +SKIP
        ...     learn(sample.members["png"], hone.answer_of(sample, range(10)))
        """
        return answers(self, dataset, random=random)

    def operate(self, what: Mapping[str, Any], *, progress: Progress | None = None) -> dict[str, Any]:
        """Runs a long-running operation (publish, import or collect) by ``POST /v1/operations``, and returns its
        result.

        ``progress`` is called every second with the current state. The operation continues if the caller stops waiting,
        and an identical request attaches to it. After a failover it restarts on the new leader.

        >>> dark = {"name": "dark", "from": "parts-first@2", "where": {"light": "low"}}
        >>> client.operate({"publish": dark}, progress=lambda now: print(now["done"]))["version"]  # doctest: +SKIP
        1
        """
        result = patiently(lambda: operate(self, what, progress), self.patience)
        if isinstance(result, Unavailable):
            raise result
        return result

    def sealed(self, model: str) -> bool:
        """Whether a model version, ``LINE@VERSION``, is sealed: its outcomes are complete.

        >>> client.sealed("detector@7")                                         # doctest: +SKIP
        False
        """
        line, _, version = model.partition("@")
        models = self.get("/v1/models", {"model": model})["models"] or []
        return any(m["model_line"] == line and m["version"] == version and m["sealed"] for m in models)

    def choose(self, model: str) -> None:
        """Makes a sealed version the model of its round, in place of the best. The round then waits for no other trial.

        >>> client.choose("detector@7-small")                                   # doctest: +SKIP
        """
        self.post(f"{path_of(model)}/choose", {})

    def trained(self, model: str, on: TrainedOn, *, patience: float | None = None) -> list[str]:
        """Records the dataset versions that a model version was trained on, and returns all recorded so far.

        A :class:`Run` does this automatically; call it from a training job that does not evaluate.

        >>> client.trained("detector@7", on=["loop@3", "real-train@1"])         # doctest: +SKIP
        ['loop@3', 'real-train@1']
        """
        return record_training_data(self, model, on, patience)

    def impact(self, a: str, b: str, *, line: str = "", eval_set: str = "") -> dict[str, Any]:
        """Compares the models trained on two dataset versions, slice by slice, with confidence intervals.

        ``line`` selects the model line, if several were trained on both, and ``eval_set`` the evaluation set; by
        default Hone prefers a held-out one. If the result's ``origin`` is not ``real``, the first of its ``notes`` has
        the figures on real examples, if there are any. The others list caveats.

        >>> for s in client.impact("loop@3", "loop@4")["slices"]:               # doctest: +SKIP
        ...     if s["differs"]:
        ...         print(s["name"], s["difference"]["expected"])
        light=low -0.21
        """
        name, _, version = a.partition("@")
        path = f"/v1/datasets/{quote(name, safe='')}"
        version = version or str(self.get(path)["datasets"][-1]["version"])

        query = {"with": b, "model": line, "eval_set": eval_set}
        query = {name: value for name, value in query.items() if value}
        impact: dict[str, Any] = self.get(f"{path}/{quote(version, safe='')}/impact", query)
        return impact

    def wait_for_round(self, campaign: str, number: int, *, timeout: float | None = None) -> Round:
        """Waits until a round is published, for ``timeout`` seconds or indefinitely.

        Outages of a server that has responded before are tolerated. Raises :class:`HoneError` on timeout, or if the
        round will never be published because the campaign is closed or finished earlier.

        >>> client.wait_for_round("parts-first", 1).dataset                     # doctest: +SKIP
        'parts-first@1'
        """
        round = self._await_round(campaign, number, timeout)
        if round is None:
            raise HoneError(f"round {number} of campaign {campaign} will never be published: {self._state(campaign)}")
        return round

    def rounds(self, campaign: str | None = None, *, start: int = 1, sampler: Sampler | None = None) -> Iterator[Round]:
        """Every round of a campaign from ``start`` on, each as soon as it is published, until the campaign ends.

        This is the outer loop of a restartable training job:

        >>> for round in client.rounds("parts-first"):                          # doctest: +SKIP
        ...     if not client.sealed(f"detector@{round.number}"):
        ...         model = train(hone.dataset(round.dataset, client=client))

        The next round waits until the job has left the loop's body, which may thus train several models in turn.

        Under ``hone run``, omit ``campaign``: it is taken from ``HONE_CAMPAIGN``. An arm that trains only once gets
        only its last round, which ``HONE_FIRST_ROUND`` names.

        If the campaign's policy has ``strategy: submitted``, ``sampler(count)`` is called before each round, and
        returns ``count`` scenarios: dicts from factor to level or number. It is not called for other policies, or for
        rounds that already have their scenarios. :meth:`Round.submitted` returns their samples.

        After 15 seconds, a warning says what the campaign waits for. If that is a model which the job has already
        posted by :meth:`Round.run`, or has skipped under ``hone run``, a :class:`HoneError` says why it does not count.
        """
        name = os.environ.get("HONE_CAMPAIGN", "") if campaign is None else campaign
        if not name:
            raise HoneError("no campaign is named: start this job with hone run, or pass a campaign to rounds()")

        number = start
        if name == os.environ.get("HONE_CAMPAIGN"):
            number = max(start, int(os.environ.get("HONE_FIRST_ROUND", start)))

        is_only_trainer = campaign is None and here().of == 1  # under `hone run`, in a job of a single process
        finished = f"{name}@{number - 1}" if is_only_trainer else ""
        while (round := self._await_round(name, number, None, finished, sampler)) is not None:
            is_visitor = name != os.environ.get("HONE_CAMPAIGN") and here().number == 0  # a project has no sweeps
            with Visit(self, name, number) if is_visitor else contextlib.nullcontext():
                yield round

            run = vars(round).get("_run")
            has_finished = is_only_trainer or (run and run._reported)
            finished = round.model if has_finished else ""
            number += 1

    def _await_round(
        self, campaign: str, number: int, timeout: float | None, finished: str = "", sampler: Sampler | None = None
    ) -> Round | None:
        """The published round, or None if it will never be published.

        ``finished`` is the job's model version for the previous round, if the job will post no more to it.
        """
        round = self._await_publication(campaign, number, timeout, finished, sampler)
        if round and round.fixed_dataset:
            self.wait_for_round(round.fixed_dataset.removesuffix(".eval@1"), 1, timeout=timeout)
        return round

    def _await_publication(
        self, campaign: str, number: int, timeout: float | None, finished: str, sampler: Sampler | None
    ) -> Round | None:
        """Like :meth:`_await_round`, but the fixed evaluation set may not exist yet."""
        if number < 1:
            raise HoneError(f"invalid round {number}: rounds are numbered from 1")

        Visit.leave_before(campaign, number)
        path = f"/v1/campaigns/{quote(campaign, safe='')}/rounds/{number}"
        deadline = None if timeout is None else time.monotonic() + timeout

        def poll_round(wait: float) -> Round | None:
            """The round, if it is published within ``wait`` seconds."""
            try:
                response = self._get_through_outages(path, {"wait": f"{int(wait * 1000)}ms"}, deadline)
                if response["state"] == "published":
                    dataset = response.get("dataset", "")
                    if campaign == os.environ.get("HONE_CAMPAIGN"):  # with the key before, an arm has other data
                        dataset = os.environ.get("HONE_ARM_DATASET") or dataset
                    fixed = response.get("fixed_dataset", "")
                    round = Round(campaign, number, dataset, response.get("eval_dataset", ""), fixed)
                    object.__setattr__(round, "_client", self)  # not a field: equality and asdict() ignore it
                    return round
            except HoneError as error:
                if error.status != 404:  # a 404 may only mean that the round has not begun
                    raise
            return None

        wait = 0.0  # the first poll returns at once, in case the campaign has ended
        reason = ""  # what the campaign waited for at the previous check
        logged = ""
        submission = Submission(self, campaign, number, sampler) if sampler else None

        # Long-poll for the round. While it is not published, check whether the campaign can still publish it.
        while (published := poll_round(wait)) is None:
            # A 404 here means that there is no such campaign, and propagates to the caller.
            state = self._get_through_outages(f"/v1/campaigns/{quote(campaign, safe='')}", None, deadline)

            if _ends_before(state, number):
                # The round may have been published just before the end, so poll once more. A closed campaign may
                # still be publishing its last round, so that poll waits.
                return poll_round(LONG_POLL / 2 if state["state"] == "closed" else 0.0)

            if deadline is not None and time.monotonic() >= deadline:
                waiting = f"; it waits for {state['waiting']}" if state.get("waiting") else ""
                raise Unavailable(
                    f"round {number} of campaign {campaign} is not published after {timeout:g} s: "
                    f"it is {state['state']} in round {state['round']}{waiting}"
                )

            is_project_job = bool(finished) and campaign == os.environ.get("HONE_CAMPAIGN") and here().of == 1
            if is_project_job and not sampler and awaited_scenarios(state, number):
                raise HoneError(f"campaign {campaign} has the strategy submitted: pass a sampler to rounds()")

            # A reason that lasts from one check to the next is not just a step between rounds.
            if reason and reason == state.get("waiting"):
                require_progress(self, state, number, finished)
                if reason != logged:
                    log.warning("round %d is not published yet: campaign %s waits for %s", number, campaign, reason)
                    logged = reason

            reason = state.get("waiting", "")
            wait = CHECK_INTERVAL
            if deadline is not None:
                wait = min(wait, max(0.0, deadline - time.monotonic()))

            if submission and state["round"] < number:
                submission.submit_when_due(wait)
                wait = 0.0

        return published

    def _state(self, campaign: str) -> str:
        state = self.campaign(campaign)
        of_last = f" of {state['rounds']}" if state["rounds"] else ""
        return f"it is {state['state']} in round {state['round']}{of_last}"


def _ends_before(campaign: dict[str, Any], number: int) -> bool:
    """Whether a campaign has no more work to do for the round of that number."""
    has_round_limit = campaign["rounds"] > 0
    if has_round_limit and number > campaign["rounds"]:
        return True

    is_earlier = campaign["round"] < number
    if campaign["state"] != "closed":
        return is_earlier and campaign["state"] in ("done", "done_short")

    # A campaign that was closed in this round still publishes it, once no sample is pending or in flight.
    # The campaign's own counts and those of its evaluation samples, if it has any, are both checked.
    parts = (campaign, campaign.get("evaluation") or campaign)
    return is_earlier or not any(part["pending"] + part["in_flight"] for part in parts)


def _iso(moment: date | None) -> str:
    """An ISO date, or an ISO datetime with its time zone, which defaults to the local one."""
    if isinstance(moment, datetime):
        return moment.astimezone().isoformat()
    return moment.isoformat() if moment else ""
