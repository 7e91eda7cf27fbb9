"""Runs Python functions as generators and gates, which exchange JSON lines on the standard streams."""

from __future__ import annotations

import functools
import math
import random
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence, Set
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Any, cast

from ._data.bundle import MAX_MEMBERS, MEMBER_NAME
from ._data.serialize import kind, single
from ._programs import notices
from ._programs.asset import Asset, assets_of
from ._programs.concurrency import Request
from ._programs.normalize import checked, each
from ._programs.notices import Send
from ._programs.pipeline import Units
from ._programs.protocol import Program, parse_request, serve_standard_streams
from ._programs.ratelimit import Backoff, requested_delay
from ._programs.requests import Questions
from ._programs.sample_files import SampleFiles, members_of
from ._programs.writes import record_writes
from ._utils.keys import Known
from .blame import Blamed, Misshapen, blaming, explained

__all__ = ["Candidate", "Check", "Draft", "Gate", "Generator", "Reference", "Verdict", "gate", "generator", "serve"]

# Hone starts the user's script as a child process. It writes one JSON request per line to standard input: "describe",
# and then "unit" for a generator or "judge" for a gate. The program responds with one line per sample, followed by
# "done" or "failed". The decorators wrap the user's function in a Generator or a Gate, and serve() runs its request
# loop. Generators batch and write files through pipeline.py; with concurrency, both kinds use concurrency.py instead.
#
# A unit is the samples of one request, and Questions is the reader of request lines. blaming() wraps an exception of
# the user's function in Blamed, which names the sample, and explained() turns an exception into a "failed" message.
# The Waiter awaits what an async function returns, and passes other values on. requested_delay() is None unless a
# result is a rate limit.

MAX_CONCURRENCY = 4096

record_writes()  # on import, because a generator may open its log long before it calls serve()


@dataclass(frozen=True)
class Draft:
    """A sample to be made: the argument of a generator function.

    Make one yourself to call the function in a test:

    >>> draft = hone.Draft(index=0, seed=7, scenario={"light": "low", "distance": 2.1})
    >>> draft.scenario["light"], draft.rng.random() == hone.Draft(index=1, seed=7).rng.random()
    ('low', True)
    """

    index: int
    """The sample's index in its component; different indices have different seeds."""
    seed: int
    """Everything random in the sample comes from this 64-bit number, and from nothing else."""
    scenario: Mapping[str, Any] = field(default_factory=dict)
    """One value per factor: a level's name, or a number. A conditional factor that is absent is left out."""
    levels: Mapping[str, str] = field(default_factory=dict)
    """The bin of each numeric factor, by the factor's name."""
    labels: Mapping[str, str] = field(default_factory=dict)
    """The space's derived labels."""
    campaign: str = ""
    """The name of the sample's campaign."""
    settings: Mapping[str, str] = field(default_factory=dict)
    """The generator's ``settings``: the campaign's values, and defaults for the rest."""
    assets: Mapping[str, Asset] = field(default_factory=dict)
    """The asset that each factor has drawn, by the factor's name."""
    _request: str = field(default="", repr=False, compare=False)

    def report_usage(self, **amounts: int) -> None:
        """Adds to the campaign's usage of an outside service, which its ``price`` can price.

        Call it right after each paid call: the usage counts even if the sample then fails or is rejected.

        >>> hone.Draft(index=0, seed=7).report_usage(calls=1, input_tokens=412, output_tokens=96)
        """
        notices.report_usage(self._request, amounts)

    @functools.cached_property
    def rng(self) -> random.Random:
        """A random number generator seeded with ``seed``."""
        return random.Random(self.seed)


@dataclass(frozen=True)
class Candidate:
    """A sample to be judged: the argument of a gate function.

    >>> hone.Candidate(index=0, members={"label.json": b"3"}).members["label.json"]
    b'3'
    """

    index: int
    scenario: Mapping[str, Any] = field(default_factory=dict)
    """One value per factor: a level's name, or a number. A conditional factor that is absent is left out."""
    levels: Mapping[str, str] = field(default_factory=dict)
    """The bin of each numeric factor, by the factor's name."""
    labels: Mapping[str, str] = field(default_factory=dict)
    """The space's derived labels."""
    members: Mapping[str, bytes] = field(default_factory=dict)
    """The sample's files by name; each is read on access."""
    parameters: Mapping[str, Any] = field(default_factory=dict)
    """The gate's ``parameters``: the campaign's values, and defaults for the rest."""
    _request: str = field(default="", repr=False, compare=False)

    def report_usage(self, **amounts: int) -> None:
        """Like :meth:`Draft.report_usage`. The campaign lists a gate's usage as ``GATE.NAME``."""
        notices.report_usage(self._request, amounts)


@dataclass(frozen=True)
class Reference:
    """A dataset version that a gate's parameter names. Iterate over it to read its samples from a local copy.

    It is hashable, so a function under ``functools.cache`` loads each reference once per process.
    """

    dataset: str
    """``NAME@VERSION``"""
    directory: Path
    """The local copy. Do not modify it."""

    def __iter__(self) -> Iterator[Candidate]:
        with open(self.directory / "samples.ndjson", "rb") as lines:
            for line in lines:
                yield _candidate(parse_request(line), self.directory, {})


@dataclass(frozen=True)
class Verdict:
    """A gate's decision, with scores that are recorded whether or not the sample is accepted.

    >>> hone.Verdict(False, "blurred: sharpness 0.03, at least 0.1 is needed", {"sharpness": 0.03}).accepted
    False
    """

    accepted: bool
    reason: str = ""
    """Why the sample is rejected, in a human-readable phrase."""
    scores: Mapping[str, float] = field(default_factory=dict)


@dataclass(frozen=True)
class Check:
    """A gate's score whose threshold Hone calibrates. A higher score is worse."""

    name: str
    problem: str = ""
    """Begins the reason for a rejection, such as "the image is blurred"."""
    floor: float | None = None
    """The lowest threshold that calibration may set."""
    flag: str = ""
    """If set, a sample above the threshold is accepted with this score set to 1, such as ``suspected_label``."""


class Generator(Program):
    """A function that makes samples; see :func:`generator`. It can still be called directly."""

    asked = "unit"
    """The message type of its work requests."""

    def __init__(
        self,
        fn: Callable[[Any], Any],
        description: dict[str, Any],
        batch: int = 0,
        memory: int = 0,
        settings: Mapping[str, str | Sequence[str]] | None = None,
        *,
        concurrency: int = 0,
    ) -> None:
        super().__init__(fn, description, concurrency)
        self._batch = batch
        self._memory = memory
        self._files = SampleFiles(fn)

        # A setting is a list of choices that begins with the default, or only a default.
        settings = settings or {}
        self._choices = {name: [] if isinstance(values, str) else list(values) for name, values in settings.items()}
        self._defaults = {name: values if isinstance(values, str) else values[0] for name, values in settings.items()}

    def _description_response(self) -> dict[str, Any]:
        optional = {"batch": self._batch, "memory": self._memory, "settings": self._choices}
        return {**self.description, **{name: value for name, value in optional.items() if value}}

    def __call__(self, draft: Any) -> Any:
        return self._fn(draft)

    def _handle_requests(self, requests: Questions, send: Send) -> None:
        # The pipeline is true while it has drafts to make, and go_on() makes the next batch of them.
        pipeline = Units(self._fn, self._generate, self._batch, send)
        try:
            while True:
                # Read requests until there is something to make, and then those that have already arrived.
                while not pipeline or requests.ready():
                    line = requests.line()
                    if line is None:
                        break

                    try:
                        request = parse_request(line)
                        if request.get("type") == self.asked:
                            pipeline.add(request["dir"], self._drafts(request))
                        else:
                            self._describe(request, send)
                    except Exception as error:
                        pipeline.refuse(error)

                if not pipeline:  # the input has ended
                    return
                pipeline.go_on()
        finally:
            pipeline.close()

    def _drafts(self, unit: dict[str, Any]) -> list[Draft]:
        settings = {**self._defaults, **(unit.get("settings") or {})}
        return [_draft(sample, unit, settings) for sample in unit["samples"]]

    def _concurrent_request(self, request: dict[str, Any]) -> Request:
        directory = request["dir"]

        def respond(draft: Draft, result: Any) -> dict[str, Any]:
            members = members_of(self._fn, draft.index, self._result_or_error(draft, result))
            self._files.await_encoding()
            return self._files.write(directory, draft.index, members)

        return Request(request["id"], self._drafts(request), respond, timed=True)

    def _generate(self, drafts: list[Draft]) -> list[Mapping[str, Any] | Blamed]:
        """Like ``_attempt``, but retries the drafts that are rate limited."""
        samples: dict[int, Mapping[str, Any] | Blamed] = {}
        backoff = Backoff()
        remaining = list(range(len(drafts)))
        while True:
            try:
                is_retry = bool(samples)  # a retry gets copies of the drafts, which have a fresh rng
                batch = [replace(drafts[i]) for i in remaining] if is_retry else drafts
                samples.update(zip(remaining, self._attempt(list(batch))))
            except Blamed as error:
                # If the call failed for all drafts, and not for a rate limit, the caller isolates the cause. Otherwise
                # the error counts for the drafts of this call.
                if len(remaining) == len(drafts) and requested_delay(error) is None:
                    raise
                samples.update(dict.fromkeys(remaining, error))

            remaining = [i for i in remaining if requested_delay(samples[i]) is not None]
            if not remaining:
                return [samples[i] for i in range(len(drafts))]
            backoff.sleep(cast("Blamed", samples[remaining[0]]), (draft._request for draft in drafts))

    def _attempt(self, drafts: list[Draft]) -> list[Mapping[str, Any] | Blamed]:
        """Calls the function on drafts, and returns a sample or an error for each."""
        outputs = self.description["outputs"]
        if not self._batch:
            with blaming(f"sample {drafts[0].index}", self._fn):
                return [checked(self._waiter.one(self(drafts[0])), outputs)]

        subject = f"samples {drafts[0].index} to {drafts[-1].index}"
        with blaming(subject, self._fn):
            returned = self._waiter.one(self(drafts))
            if isinstance(returned, Iterator):  # a lazy iterator does its work only now
                returned = list(returned)

        with blaming(subject, self._fn, Misshapen):
            results = self._waiter.each(each(returned, [draft.index for draft in drafts], outputs))
        return [self._result_or_error(draft, result) for draft, result in zip(drafts, results)]

    def _result_or_error(self, draft: Draft, result: Any) -> Mapping[str, Any] | Blamed:
        """The result if it has exactly the declared outputs, and otherwise the error, which is returned, not raised."""
        try:
            with blaming(f"sample {draft.index}", self._fn):
                return checked(result, self.description["outputs"])
        except Blamed as error:
            return error


class Gate(Program):
    """A function that judges samples; see :func:`gate`. It can still be called directly."""

    asked = "judge"
    """The message type of its work requests."""

    def __init__(
        self,
        fn: Callable[[Any], Any],
        description: dict[str, Any],
        defaults: Mapping[str, Any] | None = None,
        batch: int = 0,
        concurrency: int = 0,
    ) -> None:
        super().__init__(fn, description, concurrency)
        self._defaults = dict(defaults or {})
        self._batch = batch

    def _description_response(self) -> dict[str, Any]:
        if self._batch:
            return {**self.description, "batch": self._batch}
        return self.description

    def __call__(self, candidate: Any) -> Any:
        if self._batch:
            return self._fn(list(map(self._with_defaults, candidate)))
        return self._fn(self._with_defaults(candidate))

    def _with_defaults(self, candidate: Candidate) -> Candidate:
        """The candidate with the defaults of the parameters that it lacks."""
        if not self._defaults:
            return candidate
        return replace(candidate, parameters={**self._defaults, **candidate.parameters})

    def _handle_requests(self, requests: Questions, send: Send) -> None:
        while (line := requests.line()) is not None:
            try:
                request = parse_request(line)
                if request.get("type") == self.asked:
                    self._judge_unit(request, send)
                else:
                    self._describe(request, send)
            except BrokenPipeError:
                raise
            except Exception as error:
                send(explained(error))

    def _candidates(self, unit: dict[str, Any]) -> list[Candidate]:
        parameters = {**self._defaults, **(unit.get("parameters") or {})}
        for name, reference in (unit.get("references") or {}).items():
            parameters[name] = Reference(reference["dataset"], Path(reference["dir"]))
        return [_candidate(sample, Path(unit["dir"]), parameters, unit.get("id", "")) for sample in unit["samples"]]

    def _concurrent_request(self, request: dict[str, Any]) -> Request:
        return Request(request["id"], self._candidates(request), self._response)

    def _judge_unit(self, unit: dict[str, Any], send: Send) -> None:
        """Sends a verdict for each sample, and then "done". For a batch function, the whole unit is one batch."""
        candidates = self._candidates(unit)
        batches = [candidates] if self._batch else [[candidate] for candidate in candidates]
        for batch in batches:
            for candidate, result in zip(batch, self._call_with_retry(batch)):
                send(self._response(candidate, result))
        send({"type": "done", "samples": len(candidates)})

    def _response(self, candidate: Candidate, result: object) -> dict[str, Any]:
        """The "verdict" message for what the function returned. If that is an error, raises it."""
        if isinstance(result, Blamed):
            raise result

        with blaming(f"sample {candidate.index}", self._fn):
            verdict = self._verdict(result)

        response = {"type": "verdict", "index": candidate.index, "accepted": verdict.accepted}
        if verdict.reason:
            response["reason"] = verdict.reason
        if verdict.scores:
            response["scores"] = verdict.scores
        return response

    def _call_with_retry(self, candidates: list[Candidate]) -> list[Any]:
        """Like ``_call``, but retries while the function is rate limited."""
        backoff = Backoff()
        while True:
            try:
                return self._call(candidates)
            except Blamed as error:
                if requested_delay(error) is None:
                    raise
                backoff.sleep(error, (candidate._request for candidate in candidates))

    def _call(self, candidates: list[Candidate]) -> list[Any]:
        """Calls the function on a batch or a single candidate, and returns its result for each candidate."""
        subject = f"a batch of {len(candidates)} samples" if len(candidates) > 1 else f"sample {candidates[0].index}"
        with blaming(subject, self._fn):
            if not self._batch:
                return [self._waiter.one(self(candidates[0]))]

            returned = self._waiter.one(self(candidates))
            if isinstance(returned, (str, bytes, Mapping, Set)) or not isinstance(returned, Iterable):
                raise TypeError(f"the gate returned {kind(returned)}; return a list with an answer for each candidate")

            results = list(returned)
            if len(results) != len(candidates):
                raise ValueError(f"{len(results)} answers for {len(candidates)} candidates; return one for each")

        return results

    def _verdict(self, result: object) -> Verdict:
        """Converts what the function returned to a validated Verdict."""
        result = single(result)
        if isinstance(result, bool):
            result = Verdict(result)
        elif isinstance(result, str):
            result = Verdict(False, result)
        elif not isinstance(result, Verdict):
            raise TypeError(f"the gate returned {kind(result)}; return True, a reason, or a hone.Verdict")

        scores = {}
        for name, value in result.scores.items():
            if name not in self.description["scores"]:
                raise ValueError(f"the score {name!r} is not declared: add it to @hone.gate(scores=[...])")
            scores[name] = float(value)
            if not math.isfinite(scores[name]):
                raise ValueError(f"the score {name} is {scores[name]}; scores are finite numbers")

        accepted = bool(result.accepted)
        reason = result.reason
        if not accepted and not reason:
            reason = f"rejected by {getattr(self, '__name__', 'the gate')}"
        return Verdict(accepted, reason, scores)


class _Files(Mapping[str, bytes]):
    """A sample's members, each read on access."""

    def __init__(self, directory: Path, files: Mapping[str, str]) -> None:
        self._directory = directory
        self._files = files

    def __getitem__(self, name: str) -> bytes:
        return (self._directory / self._files[name]).read_bytes()

    def __contains__(self, name: object) -> bool:
        return name in self._files

    def __iter__(self) -> Iterator[str]:
        return iter(self._files)

    def __len__(self) -> int:
        return len(self._files)


def generator(
    *,
    version: str,
    outputs: Sequence[str],
    deterministic: bool = False,
    batch: int = 0,
    memory: int = 0,
    settings: Mapping[str, str | Sequence[str]] | None = None,
    concurrency: int = 0,
    restart_after: int = 0,
) -> Callable[[Callable[[Any], Any]], Generator]:
    """Turns a function of one :class:`Draft` into a generator, to be run by :func:`serve`.

    The function returns the sample's files by name. ``bytes`` are written unchanged and a ``str`` as UTF-8. An image
    such as ``image.png`` may also be a PIL image, an array or a tensor, and ``depth.npy`` an array or a tensor.
    A file such as ``label.json`` may be any value that JSON has. None, a list or a mapping for a file of another format
    fails the sample.

    ``version`` identifies the code and everything it loads: change it when the same seed would give different bytes.
    ``outputs`` are the names of the files that every sample has. ``deterministic`` promises that equal seeds give equal
    bytes on any machine. ``memory`` is the GPU memory that the program needs, in MiB. With ``restart_after``, no
    process makes more than that many samples, which contains a leak. Tests can still call the function directly.

    >>> @hone.generator(version="1", outputs=["image.pgm", "label.json"], deterministic=True)
    ... def make(draft):
    ...     gray = draft.rng.randrange(128) + (0 if draft.scenario["light"] == "low" else 128)
    ...     return {"image.pgm": b"P5 1 1 255 " + bytes([gray]), "label.json": {"light": draft.scenario["light"]}}
    >>> make(hone.Draft(index=0, seed=7, scenario={"light": "low"}))["label.json"]
    {'light': 'low'}

    With ``batch``, the function gets a list of up to that many drafts, and returns one sample for each, in order. A
    sample must not depend on the others in its batch:

    >>> @hone.generator(version="1", outputs=["label.json"], batch=32)
    ... def make_all(drafts):
    ...     return [{"label.json": draft.seed} for draft in drafts]

    An exception costs its sample an attempt, and the other samples count. The function may be an ``async def``. In the
    list returned for a batch, a sample may be an exception, a coroutine or a future; these are awaited concurrently and
    fail independently. If the function itself raises for a batch, it is retried with each draft alone.

    With ``concurrency``, each process keeps that many calls in progress, and starts another as soon as one ends. An
    ``async def`` runs on one event loop, and a plain function in threads. That suits a function that calls an API:

    >>> @hone.generator(version="1", outputs=["text.txt"], concurrency=64)
    ... async def write(draft):
    ...     answer = await ask(draft.scenario)
    ...     draft.report_usage(calls=1, output_tokens=answer.tokens)
    ...     return {"text.txt": answer.text}

    ``settings`` declares what a campaign may set, as in ``settings: {fidelity: final}`` in its document. Each maps to a
    list of allowed values, the default first, or to a single default, in which case any string is allowed:

    >>> @hone.generator(version="1", outputs=["label.json"], settings={"fidelity": ["draft", "final"], "steps": "20"})
    ... def make_finely(draft):
    ...     return {"label.json": [draft.settings["fidelity"], int(draft.settings["steps"])]}
    """
    if batch < 0:
        raise ValueError(f"batch={batch}: expected the number of drafts per call")
    if not isinstance(memory, int) or memory < 0:
        raise ValueError(f"memory={memory!r}: expected a whole number of MiB, as in memory=12000")
    if not isinstance(restart_after, int) or restart_after < 0:
        raise ValueError(f"restart_after={restart_after!r}: expected a number of samples, as in restart_after=500")

    _check_concurrency(concurrency, batch)
    _check_version(version)
    outputs = list(outputs)
    for name in outputs:
        if not MEMBER_NAME.match(name):
            raise ValueError(f"{name!r} is not a file's name: lower-case words joined by dots, as in image.png")

    if not outputs or len(outputs) > MAX_MEMBERS or len(set(outputs)) < len(outputs):
        raise ValueError(f"outputs are 1 to {MAX_MEMBERS} distinct names, got {outputs}")

    description: dict[str, Any] = {"version": version, "outputs": outputs}
    if deterministic:
        description["deterministic"] = True
    if restart_after:
        description["restart_after"] = restart_after

    for name, values in (settings or {}).items():
        is_text = isinstance(values, (str, list, tuple)) and all(isinstance(value, str) for value in values)
        if not is_text or values == []:
            raise ValueError(f"settings[{name!r}] is {values!r}: give its default as a string, or a list of strings")

    return lambda fn: Generator(fn, description, batch, memory, settings, concurrency=concurrency)


def gate(
    *,
    version: str,
    scores: Sequence[str] = (),
    parameters: Mapping[str, Any] | None = None,
    batch: int = 0,
    checks: Sequence[Check] = (),
    fit_share: float = 0.0,
    concurrency: int = 0,
) -> Callable[[Callable[[Any], Any]], Gate]:
    """Turns a function of one :class:`Candidate` into a gate, to be run by :func:`serve`.

    The function returns True to accept the sample; False or a human-readable reason to reject it; or a :class:`Verdict`
    with scores, whose names are declared in ``scores``. The same sample must always get the same judgement,
    regardless of earlier samples.

    >>> @hone.gate(version="1", scores=["bytes"])
    ... def not_empty(candidate):
    ...     size = len(candidate.members["image.png"])
    ...     return hone.Verdict(size > 0, "the image is empty", {"bytes": size})
    >>> not_empty(hone.Candidate(index=0, members={"image.png": b""})).accepted
    False

    ``parameters`` declares what a campaign may set, as in ``gates: [{not_small: {least: 64}}]``. Each maps to its
    default, or to a type if the campaign must set it: ``float``, ``int``, ``bool``, ``str``, ``list``, ``dict``, or
    :class:`Reference` for a dataset.

    >>> @hone.gate(version="1", parameters={"least": 16, "member": str})
    ... def not_small(candidate):
    ...     return len(candidate.members[candidate.parameters["member"]]) >= candidate.parameters["least"]
    >>> not_small(hone.Candidate(index=0, members={"a.txt": b"short"}, parameters={"member": "a.txt"}))
    False

    With ``batch``, the function gets a list of up to that many candidates, and returns one answer for each, in order.
    An answer must not depend on the other candidates. If the function raises, Hone retries each candidate alone.

    >>> @hone.gate(version="1", batch=32)
    ... def all_labelled(candidates):
    ...     return ["label.json" in candidate.members or "no label" for candidate in candidates]
    >>> all_labelled([hone.Candidate(index=0, members={"label.json": b"1"}), hone.Candidate(index=1)])
    [True, 'no label']

    The function may be an ``async def``. With ``concurrency``, each process judges that many samples at a time, as in
    :func:`generator`.

    With ``checks`` instead of ``scores``, the function accepts every sample that it can score, and Hone rejects those
    above a calibrated threshold. The gate needs a :class:`Reference` parameter named ``reference``: the function can
    read ``fit_share`` of that dataset, and Hone has it score the rest.
    """
    if not isinstance(batch, int) or batch < 0:
        raise ValueError(f"batch={batch!r}: it is how many candidates the function takes at once, as in batch=32")

    _check_concurrency(concurrency, batch)
    _check_version(version)
    description: dict[str, Any] = {"version": version, "scores": list(scores)}
    if checks:
        description["scores"] += [check.name for check in checks]
        description["checks"] = [{k: v for k, v in vars(check).items() if v not in (None, "")} for check in checks]

    if fit_share:
        description["fit_share"] = fit_share
    if parameters:
        description["parameters"] = [_parameter_declaration(name, value) for name, value in parameters.items()]

    defaults = {name: value for name, value in (parameters or {}).items() if not isinstance(value, type)}
    return lambda fn: Gate(fn, description, defaults, batch, concurrency)


_PARAMETER_TYPES: dict[type, str] = {
    float: "number",
    int: "integer",
    bool: "boolean",
    str: "string",
    list: "list",
    dict: "object",
    Reference: "dataset",
}


def _parameter_declaration(name: str, value: object) -> dict[str, Any]:
    """The declaration of a parameter, given its default or its type."""
    value_type = value if isinstance(value, type) else type(value)
    if value_type not in _PARAMETER_TYPES:
        types = ", ".join(t.__name__ for t in _PARAMETER_TYPES)
        raise ValueError(f"parameters[{name!r}] is {value!r}: give a default, or one of the types {types}")
    return {"name": name, "type": _PARAMETER_TYPES[value_type], "required": isinstance(value, type)}


def _candidate(sample: dict[str, Any], directory: Path, parameters: Mapping[str, Any], request: str = "") -> Candidate:
    return Candidate(
        index=sample["index"],
        scenario=Known(sample.get("scenario") or {}),
        levels=sample.get("levels") or {},
        labels=sample.get("labels") or {},
        members=_Files(directory, sample.get("files") or {}),
        parameters=parameters,
        _request=request,
    )


def serve(program: Generator | Gate) -> None:
    """Runs a generator or gate as the program that Hone starts, until standard input ends.

    Meanwhile, all output of the function, its libraries and its child processes is redirected to standard error, since
    the protocol needs standard input and output. An exception fails the sample with its message and prints its
    traceback to standard error; the program continues with the next sample.

    >>> if __name__ == "__main__":                                              # doctest: +SKIP
    ...     hone.serve(make)
    """
    if not isinstance(program, (Generator, Gate)):
        raise TypeError(f"hone.serve takes a function decorated by @hone.generator or @hone.gate, not {kind(program)}")
    serve_standard_streams(program)


def _draft(sample: dict[str, Any], unit: dict[str, Any], settings: Mapping[str, str]) -> Draft:
    return Draft(
        index=sample["index"],
        seed=int(sample["seed"]),
        scenario=Known(sample.get("scenario") or {}),
        levels=sample.get("levels") or {},
        labels=sample.get("labels") or {},
        campaign=unit.get("campaign", ""),
        settings=settings,
        assets=assets_of(sample),
        _request=unit.get("id", ""),
    )


def _check_concurrency(concurrency: object, batch: int) -> None:
    if not isinstance(concurrency, int) or not 0 <= concurrency <= MAX_CONCURRENCY:
        raise ValueError(
            f"concurrency={concurrency!r}: expected the number of calls at a time, up to {MAX_CONCURRENCY}"
        )
    if concurrency and batch:
        raise ValueError("a function takes a batch, or one sample with concurrency: leave batch or concurrency out")


def _check_version(version: object) -> None:
    if not isinstance(version, str) or not version:
        raise ValueError(f"a version is a non-empty string, as in version='1.0', not {version!r}")
