"""One sample's exception costs that sample alone, where the worker knows of that."""

import json
import os
import subprocess
import sys
import textwrap
from pathlib import Path
from typing import Any

import pytest

import hone
from test_program import member

ONE = """
import asyncio, hone
from concurrent.futures import ThreadPoolExecutor
pool = ThreadPoolExecutor(4)
def one(draft):
    print("called")
    if draft.index in BAD: raise ValueError("cut off")
    return {"a.json": draft.index}
async def later(draft):
    LOOPS.add(asyncio.get_running_loop())
    assert len(LOOPS) == 1
    return one(draft)
LOOPS = set()
"""


def run(tmp_path: Path, make: str, batch: int, bad: Any, count: int = 20) -> tuple[list[dict[str, Any]], int]:
    """The answers to a unit, and how often one was tried."""
    script = tmp_path / "program.py"
    serve = f"hone.serve(hone.generator(version='1', outputs=['a.json'], batch={batch})(make))"
    script.write_text(f"{ONE}\nBAD = {bad!r}\n{textwrap.dedent(make)}\n{serve}")
    unit = {"type": "unit", "dir": str(tmp_path), "samples": [{"index": i, "seed": "1"} for i in range(count)]}
    environment = {**os.environ, "PYTHONPATH": str(Path(hone.__file__).parents[1])}
    done = subprocess.run(
        [sys.executable, script],
        input=json.dumps(unit),
        env=environment,
        capture_output=True,
        text=True,
        timeout=60,
        check=True,
    )
    messages = map(json.loads, done.stdout.splitlines())
    return [message for message in messages if message["type"] != "more"], done.stderr.count("called")


@pytest.mark.parametrize(
    ("make", "batch", "calls"),
    [
        ("make = one", 0, 20),
        ("make = later", 0, 20),
        ("def make(ds): return [later(d) for d in ds]", 8, 20),
        ("def make(ds): return {d.index: pool.submit(one, d) for d in ds}", 8, 20),
        ("async def make(ds): return await asyncio.gather(*map(later, ds), return_exceptions=True)", 8, 20),
        ("def make(ds): return [one(d) for d in ds]", 8, 20 + 4),  # 0 to 3 are made twice
        ("def make(ds): return map(one, ds)", 8, 20 + 4),
    ],
)
def test_only_the_sample_fails(tmp_path: Path, make: str, batch: int, calls: int) -> None:
    answers, called = run(tmp_path, make, batch, [3])
    assert answers.pop()["type"] == "done"
    assert answers.pop(3) == {"type": "sample", "index": 3, "error": "ValueError: cut off (program.py, line 7)"}
    made = [json.loads(member(answer, "a.json")) for answer in answers]
    assert (made, called) == ([i for i in range(20) if i != 3], calls)


@pytest.mark.parametrize("value", ["None", "{}", "{'a.json': float('nan')}", "{'a.json': chr(0xd800)}"])
def test_a_sample_that_cannot_be_written_fails_alone(tmp_path: Path, value: str) -> None:
    answers, _ = run(tmp_path, f"def make(d): return {value} if d.index == 3 else one(d)", 0, [])
    assert [answer.get("index") for answer in answers if "error" in answer] == [3]
    assert answers[-1]["type"] == "done"


def test_the_samples_of_a_batch_are_awaited_together(tmp_path: Path) -> None:
    make = """
        last = asyncio.Event()
        async def wait(d):
            if d.index == 19: last.set()
            await last.wait()
            return one(d)
        def make(ds): return [wait(d) for d in ds]
    """
    assert len(run(tmp_path, make, 20, [])[0]) == 21


@pytest.mark.parametrize(
    ("make", "batch", "bad", "calls"),
    [
        ("make = one", 0, range(20), 8),  # nothing works
        ("def make(ds): return [one(d) for d in ds]", 16, range(20), 1 + 8),
        ("def make(ds): return [one(ds[0])]", 8, [], 1),  # no sample's fault
        ("def make(ds): one(ds[0]); raise RuntimeError('CUDA out of memory')", 4, [], 2 * 7),
    ],
)
def test_the_unit_fails(tmp_path: Path, make: str, batch: int, bad: Any, calls: int) -> None:
    answers, called = run(tmp_path, make, batch, bad)
    assert (answers.pop()["type"], called) == ("failed", calls)
    assert any("error" in answer for answer in answers) == (calls >= 8)


def test_a_batch_that_does_not_fit_is_halved(tmp_path: Path) -> None:
    make = """
        import weakref
        class Tensor: pass
        tensors = weakref.WeakSet()
        def make(ds):
            print("called")
            tensor = Tensor()
            tensors.add(tensor)
            if len(ds) > 3 or len(tensors) > 1: raise RuntimeError("CUDA out of memory")
            return [{"a.json": d.index} for d in ds]
    """
    answers, calls = run(tmp_path, make, 12, [])
    assert answers.pop()["type"] == "done"
    assert [answer["index"] for answer in answers if "files" in answer] == list(range(20))
    assert calls == 2 + 7  # the sizes 12 and 6, and then batches of 3


SIZES = """
    def make(ds):
        print("called")
        if {is_too_large}: raise RuntimeError("CUDA out of memory")
        return [{{"a.json": len(ds)}} for d in ds]
"""


def test_a_sample_that_does_not_fit_fails_alone_and_the_batch_size_recovers(tmp_path: Path) -> None:
    answers, _ = run(tmp_path, SIZES.format(is_too_large="any(d.index == 2 for d in ds)"), 4, [])
    assert answers.pop()["type"] == "done"
    assert [answer["index"] for answer in answers if "error" in answer] == [2]
    assert {member(answer, "a.json") for answer in answers[4:]} == {b"4"}


def test_a_batch_grows_again_when_there_is_memory(tmp_path: Path) -> None:
    answers, _ = run(tmp_path, SIZES.format(is_too_large="len(ds) > 2 and ds[0].index == 0"), 4, [], count=60)
    sizes = [member(answer, "a.json") for answer in answers[:-1]]
    assert (sizes[:30], sizes[-20:]) == ([b"2"] * 30, [b"4"] * 20)
