"""Programs that call APIs: concurrency, rate limits and usage."""

import email.message
import io
import json
import math
import pickle
import urllib.error
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest

import hone
from hone._programs.ratelimit import requested_delay
from test_program import DESCRIBE, Program, Start, member, start  # noqa: F401

# ruff: noqa: F811

QUICK = """
    import asyncio, threading, urllib.error
    from hone._programs import ratelimit
    ratelimit.FIRST_DELAY = ratelimit.LONGEST_DELAY = ratelimit.REPORT_EVERY = 0.01
    ratelimit.REPORT_AFTER = 0
"""


def request(name: str, directory: Path, *indices: int, kind: str = "unit") -> dict[str, Any]:
    return {"type": kind, "id": name, "dir": str(directory), "samples": [{"index": i, "seed": "1"} for i in indices]}


def until_done(program: Program) -> list[dict[str, Any]]:
    answers = [program.answer()]
    while answers[-1]["type"] not in ("done", "failed"):
        answers.append(program.answer())
    return answers


def test_a_slow_sample_delays_no_other(start: Start, tmp_path: Path) -> None:
    program = start("""
        import asyncio
        last, running, most = asyncio.Event(), set(), []
        @hone.generator(version="1", outputs=["a.json"], concurrency=4)
        async def make(draft):
            running.add(draft.index)
            most.append(len(running))
            if draft.index == 99: last.set()
            await (last.wait() if draft.index == 0 else asyncio.sleep(0.001))
            running.remove(draft.index)
            return {"a.json": max(most)}
        hone.serve(make)
    """)
    program.ask(DESCRIBE)
    assert program.answer()["concurrency"] == 4
    program.ask(request("slow", tmp_path, 0))
    program.ask(request("quick", tmp_path, *range(1, 21)))
    quick = until_done(program)
    assert ({answer["id"] for answer in quick}, len(quick)) == ({"quick"}, 21)
    program.ask(request("last", tmp_path, 99))
    later = until_done(program) + until_done(program)
    assert {answer["id"] for answer in later if answer["type"] == "done"} == {"slow", "last"}
    assert [json.loads(member(answer, "a.json")) for answer in later if answer.get("index") == 0] == [4]
    assert program.end()[:2] == (0, b"")


@pytest.mark.parametrize("make", ["make = meet", "async def make(d): return await asyncio.to_thread(meet, d)"])
def test_blocking_calls_get_a_thread_each(start: Start, tmp_path: Path, make: str) -> None:
    program = start(f"""
        import asyncio, threading
        everyone = threading.Barrier(64, timeout=30)
        def meet(draft): return {{"a.json": everyone.wait()}}
        {make}
        hone.serve(hone.generator(version="1", outputs=["a.json"], concurrency=64)(make))
    """)
    program.ask(request("u", tmp_path, *range(64)))
    assert sum("files" in answer for answer in until_done(program)) == 64


LIMITED = f"""{QUICK}
    tries = {{}}
    def one(sample):
        tries[sample.index] = tries.get(sample.index, 0) + 1
        drawn = sample.rng.random() if hasattr(sample, "rng") else 0
        if sample.index == 1 and tries[1] < TRIES:
            raise urllib.error.HTTPError("url", 429, "Too Many Requests", None, None)
        sample.report_usage(calls=1)
        if sample.index == 2: raise ValueError("cut off")
        return {{"a.json": drawn}}
    async def later(sample): return one(sample)
"""
GENERATORS = ["one, {}", "later, {'concurrency': 2}", "lambda ds: [later(d) for d in ds], {'batch': 3}"]


def limited_generator(start: Start, how: str, setup: str) -> Program:
    serve = "hone.serve(hone.generator(version='1', outputs=['a.json'], **options)(make))"
    return start(f"{LIMITED}\n    {setup}\n    make, options = {how}\n    {serve}")


@pytest.mark.parametrize("how", GENERATORS)
def test_a_rate_limit_costs_no_attempt(start: Start, tmp_path: Path, how: str) -> None:
    program = limited_generator(start, how, "TRIES = 20")
    program.ask(request("u", tmp_path, 0, 1, 2))
    answers = until_done(program)
    assert answers[-1]["type"] == "done"
    assert [answer["index"] for answer in answers if "error" in answer] == [2]
    first, second = (member(answer, "a.json") for answer in answers if "files" in answer)
    assert first == second  # a retry draws the same numbers
    waiting = [answer for answer in answers if answer["type"] == "waiting"]
    assert waiting[0]["id"] == "u"
    assert "429" in waiting[0]["reason"]
    # The failed sample's call is paid for too, and no sample that succeeded is made again.
    assert [a for a in answers if a["type"] == "usage"] == 3 * [{"type": "usage", "id": "u", "amounts": {"calls": 1}}]


@pytest.mark.parametrize("how", GENERATORS)
def test_an_endless_rate_limit_fails_the_unit_and_no_sample(start: Start, tmp_path: Path, how: str) -> None:
    program = limited_generator(start, how, "TRIES, ratelimit.PATIENCE = 10**9, 0.06")
    program.ask(request("u", tmp_path, 0, 1))
    *answers, last = until_done(program)
    assert last["error"].startswith("rate limited for 0.001 minutes: HTTPError: HTTP Error 429")
    assert not any("error" in answer for answer in answers)


@pytest.mark.parametrize("how", GENERATORS)
def test_an_exhausted_quota_fails_the_unit_at_once(start: Start, tmp_path: Path, how: str) -> None:
    program = limited_generator(start, how, "def one(sample): raise hone.RateLimited('no credit', retry_after=1e999)")
    program.ask(request("u", tmp_path, 0, 1))
    (last,) = until_done(program)
    assert last["error"].startswith("API quota exhausted: RateLimited: no credit")


@pytest.mark.parametrize("concurrency", [0, 8])
def test_an_async_gate(start: Start, tmp_path: Path, concurrency: int) -> None:
    program = start(f"""{LIMITED}
    TRIES = 3
    @hone.gate(version="1", concurrency={concurrency}, parameters={{"reason": "dull"}})
    async def judge(candidate):
        one(candidate)
        return candidate.parameters["reason"]
    hone.serve(judge)
    """)
    program.ask(request("7", tmp_path, 1, kind="judge"))
    usage, verdict, done = (answer for answer in until_done(program) if answer["type"] != "waiting")
    assert (usage["id"], verdict["reason"], done["type"]) == ("7", "dull", "done")
    program.ask(request("8", tmp_path, 2, kind="judge"))
    assert until_done(program)[-1]["error"].startswith("sample 2: ValueError: cut off")


def client_error(**attributes: Any) -> Exception:
    error = Exception()
    vars(error).update(attributes)
    return error


def test_the_rate_limits_of_http_clients() -> None:
    headers = email.message.Message()
    headers["Retry-After"] = "7"
    response = SimpleNamespace(status_code=429, headers={"Retry-After": "0.5"})
    wrapped = RuntimeError()
    wrapped.__cause__ = hone.RateLimited(retry_after=3)
    assert requested_delay(urllib.error.HTTPError("url", 429, "", headers, io.BytesIO())) == 7
    assert requested_delay(client_error(status_code=429, response=response)) == 0.5
    assert requested_delay(client_error(response=response)) == 0.5
    assert requested_delay(client_error(status=503, headers={"Retry-After": "soon"})) == 0
    assert requested_delay(wrapped) == 3
    assert requested_delay(client_error(status_code=401)) is None
    assert requested_delay(ValueError("429")) is None


def test_the_exhausted_quotas_of_http_clients() -> None:
    def answered(status: int, text: str) -> float | None:
        return requested_delay(client_error(response=SimpleNamespace(status_code=status, text=text)))

    assert answered(429, '{"error": {"code": "insufficient_quota"}}') == math.inf
    assert answered(400, "Your credit balance is too low") == math.inf
    assert answered(402, "") == math.inf
    assert answered(429, "You exceeded your current quota of requests per minute") == 0
    assert answered(400, "The prompt is too long") is None
    body = io.BufferedReader(io.BytesIO(b"insufficient_quota"))
    error = urllib.error.HTTPError("url", 429, "", email.message.Message(), body)
    assert [requested_delay(error), requested_delay(error)] == [math.inf, math.inf]


@pytest.mark.parametrize("amounts", [{"tokens": -1}, {"tokens": 1.5}, {"tokens": None}, {"input tokens": 1}])
def test_invalid_usage(amounts: dict[str, Any]) -> None:
    with pytest.raises(ValueError, match="tokens"):
        hone.Draft(index=0, seed=0).report_usage(**amounts)


def test_a_draft_can_be_sent_to_another_process() -> None:
    draft = hone.Draft(index=0, seed=0, _request="u")
    assert pickle.loads(pickle.dumps(draft)) == draft


@pytest.mark.parametrize("options", [{"concurrency": -1}, {"concurrency": 10**6}, {"concurrency": 2, "batch": 2}])
def test_invalid_concurrency(options: dict[str, Any]) -> None:
    with pytest.raises(ValueError, match="concurrency"):
        hone.generator(version="1", outputs=["a.txt"], **options)
    with pytest.raises(ValueError, match="concurrency"):
        hone.gate(version="1", **options)
