"""Programs, spoken to over pipes as Hone speaks to them."""

import base64
import json
import os
import random
import subprocess
import sys
import textwrap
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import pytest

import hone

SOURCE = str(Path(hone.__file__).parents[1])

DESCRIBE = {"type": "describe", "protocol": 1}


def member(answer: dict[str, Any], name: str) -> bytes:
    """The bytes of a sample's small file, which the program has sent inline."""
    return base64.b64decode(answer["files"][name].removeprefix("data:;base64,"), validate=True)


class Program:
    """A program as a child process."""

    def __init__(self, script: Path, *, buffered: bool = True) -> None:
        environment = {**os.environ, "PYTHONPATH": SOURCE}
        environment.pop("PYTHONUNBUFFERED", None)
        self.errors = script.with_suffix(".log")
        self.process = subprocess.Popen(
            [sys.executable, *([] if buffered else ["-u"]), str(script)],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=self.errors.open("wb"),
            env=environment,
        )

    def ask(self, question: Any) -> None:
        assert self.process.stdin
        line = question if isinstance(question, bytes) else json.dumps(question).encode()
        self.process.stdin.write(line + b"\n")
        self.process.stdin.flush()

    def answer(self) -> dict[str, Any]:
        """The next message, without what depends on timing: requests for more samples, and a unit's duration."""
        assert self.process.stdout
        answer: dict[str, Any] = json.loads(self.process.stdout.readline())
        answer.pop("millis", None)
        return self.answer() if answer["type"] == "more" else answer

    def end(self) -> tuple[int, bytes, str]:
        """Ends its input; its exit status, what else it answered, and what it logged."""
        rest, _ = self.process.communicate(timeout=20)
        return self.process.returncode, rest, self.errors.read_text()


Start = Callable[..., Program]


@pytest.fixture
def start(tmp_path: Path) -> Iterator[Start]:
    programs = []

    def run(text: str, **options: bool) -> Program:
        script = tmp_path / "program.py"
        script.write_text("import hone, os, subprocess, sys\n" + textwrap.dedent(text))
        programs.append(Program(script, **options))
        return programs[-1]

    yield run
    for program in programs:
        program.process.kill()
        program.process.wait()


@pytest.fixture
def unit(tmp_path: Path) -> dict[str, Any]:
    directory = tmp_path / "unit"
    directory.mkdir()
    samples = [
        {"index": 100, "seed": "18446744073709551615", "scenario": {"light": "low", "distance": 2.137},
         "levels": {"distance": "[0,5)"}, "labels": {"visible": "no"}},
        {"index": 101, "seed": "4410288331230711022", "scenario": {"light": "Tag ☀"}},
    ]  # fmt: skip
    return {"type": "unit", "id": "1-0.0-0-100-2", "dir": str(directory), "campaign": "parts-first", "samples": samples}


GENERATOR = """
@hone.generator(version="2.1", outputs=["image.bin", "label.json", "note.txt"], deterministic=True)
def make(draft):
    noise()
    return {
        "image.bin": draft.rng.randbytes(4) + draft.seed.to_bytes(8, "big"),
        "label.json": {"index": draft.index, "light": draft.scenario["light"], "levels": draft.levels,
                       "labels": draft.labels, "campaign": draft.campaign},
        "note.txt": draft.scenario["light"],
    }
def noise():
    print("printed")
    os.system("echo shouted; cat")
    os.write(1, b"written")
    sys.__stdout__.write("dunder"); sys.__stdout__.flush()
    assert sys.stdin.read() == ""
hone.serve(make)
"""


def test_generator(start: Start, unit: dict[str, Any]) -> None:
    program = start("print('loaded')" + GENERATOR)
    program.ask(DESCRIBE)
    assert program.answer() == {
        "type": "description", "protocol": 1, "version": "2.1",
        "outputs": ["image.bin", "label.json", "note.txt"], "deterministic": True,
    }  # fmt: skip
    program.ask(unit)
    for asked in unit["samples"]:
        answer = program.answer()
        assert (answer["type"], answer["index"]) == ("sample", asked["index"])
        contents = {name: member(answer, name) for name in answer["files"]}
        assert sorted(contents) == ["image.bin", "label.json", "note.txt"]
        seed = int(asked["seed"])
        assert contents["image.bin"] == random.Random(seed).randbytes(4) + seed.to_bytes(8, "big")
        assert contents["note.txt"].decode() == asked["scenario"]["light"]
        label = json.loads(contents["label.json"])
        assert label["labels"] == asked.get("labels", {})
        assert (label["index"], label["campaign"]) == (asked["index"], "parts-first")
    assert program.answer() == {"type": "done", "samples": 2}
    status, rest, log = program.end()
    assert (status, rest) == (0, b"")
    for noise in ("loaded", "printed", "shouted", "written", "dunder"):
        assert noise in log


def test_what_is_printed_while_loading_is_no_answer(start: Start) -> None:
    program = start("print('loaded')\n" + textwrap.dedent(failing("pass")))
    program.ask(DESCRIBE)
    assert program.answer()["type"] == "description"
    status, rest, log = program.end()
    assert (status, rest, log) == (0, b"", "loaded\n")


def failing(line: str) -> str:
    return f"""
    @hone.generator(version="1", outputs=["a.json"])
    def make(draft):
        if draft.index == 100: {line}
        return {{"a.json": 1}}
    hone.serve(make)
    """


def test_an_engine_gets_many_drafts_at_once(start: Start, unit: dict[str, Any]) -> None:
    program = start("""
        @hone.generator(version="1", outputs=["a.json"], batch=2)
        def make(drafts):
            return [{"a.json": [draft.index, len(drafts)]} for draft in drafts]
        hone.serve(make)
    """)
    program.ask(unit)
    count = len(unit["samples"])
    made = []
    for _ in range(count):
        answer = program.answer()
        made.append(json.loads(member(answer, "a.json")))
    assert made == [[asked["index"], min(2, count - i + i % 2)] for i, asked in enumerate(unit["samples"])]
    assert program.answer() == {"type": "done", "samples": count}


def test_a_program_tells_what_it_needs(start: Start) -> None:
    text = """
        @hone.generator(version="1", outputs=["a.json"], batch=32, memory=9000,
                        settings={"fidelity": ["draft", "final"], "steps": "20"})
        def make(drafts): return [{"a.json": 1} for _ in drafts]
        hone.serve(make)
    """
    described = {"type": "description", "protocol": 1, "version": "1", "outputs": ["a.json"]}
    settings = {"fidelity": ["draft", "final"], "steps": []}
    program = start(text)
    program.ask(DESCRIBE)
    assert program.answer() == {**described, "batch": 32, "memory": 9000, "settings": settings}


def test_settings_are_the_campaigns_and_else_the_defaults(start: Start, unit: dict[str, Any]) -> None:
    program = start("""
        @hone.generator(version="1", outputs=["a.json"], settings={"fidelity": ["draft", "final"], "steps": "20"})
        def make(draft):
            return {"a.json": dict(draft.settings)}
        hone.serve(make)
    """)
    for given, made in (
        ({}, {"fidelity": "draft", "steps": "20"}),
        ({"settings": {"fidelity": "final"}}, {"fidelity": "final", "steps": "20"}),
    ):
        program.ask({**unit, **given, "samples": unit["samples"][:1]})
        answer = program.answer()
        assert json.loads(member(answer, "a.json")) == made
        assert program.answer()["type"] == "done"


@pytest.mark.parametrize("values", [[], [20], 20, None])
def test_settings_have_text_to_begin_with(values: Any) -> None:
    with pytest.raises(ValueError, match=r"settings\['steps'\] is"):
        hone.generator(version="1", outputs=["a"], settings={"steps": values})


def test_an_engine_returns_one_sample_for_each_draft(start: Start, unit: dict[str, Any]) -> None:
    program = start("""
        @hone.generator(version="1", outputs=["a.json"], batch=8)
        def make(drafts):
            return [{"a.json": 1}]
        hone.serve(make)
    """)
    program.ask(unit)
    assert "1 samples for" in program.answer()["error"]


def test_pictures_are_compressed_while_the_next_is_made(start: Start, unit: dict[str, Any]) -> None:
    """Each image waits for the next sample to begin, so compressing before generating would deadlock."""
    program = start(f"""
        import threading
        begun = [threading.Event() for _ in range({len(unit["samples"]) + 1})]
        begun[-1].set()
        class Picture:
            def __init__(self, at): self.at = at
            def save(self, file, _):
                assert begun[self.at + 1].wait(60)
                file.write(b"picture %d" % self.at)
        made = iter(range(100))
        @hone.generator(version="1", outputs=["image.png"])
        def make(draft):
            at = next(made)
            begun[at].set()
            return {{"image.png": Picture(at)}}
        hone.serve(make)
    """)
    program.ask(unit)
    for at, _ in enumerate(unit["samples"]):
        answer = program.answer()
        assert member(answer, "image.png") == b"picture %d" % at
    assert program.answer()["type"] == "done"


@pytest.mark.parametrize("value", ["'out/7.png'", "[0.5, 0.5]"])
def test_a_picture_is_bytes(start: Start, unit: dict[str, Any], value: str) -> None:
    program = start(failing("pass").replace("a.json", "a.png").replace(": 1}", f": {value}}}"))
    program.ask(unit)
    error = program.answer()["error"]
    assert "a.png is a " in error
    assert "content as bytes" in error


@pytest.mark.parametrize(
    ("line", "says"),
    [
        ("raise ValueError('no lamp')", "ValueError: no lamp (program.py, line 5)"),
        ("int('x')", "ValueError: invalid literal for int() with base 10: 'x' (program.py, line 5)"),
        ("raise KeyError", "KeyError"),
        ("draft.scenario['glove']", "KeyError: \"glove is not one of light, distance; .get('glove')"),
        ("return None", "TypeError: the generator returned None; return a dict of ['a.json']"),
        ("return {}", "ValueError: the sample has no a.json, which is one of outputs=['a.json']"),
        ("return {'a.json': 1, 'b': 2}", "ValueError: the sample has 'b', which is not one of"),
        ("return {'a.json': {1}}", "TypeError: a.json is a set, which is neither bytes nor text nor JSON"),
        ("return {'a.json': float('nan')}", "ValueError: a.json has a number that JSON cannot represent"),
        ("return {'a.json': chr(0xd800)}", "UnicodeEncodeError"),
        ("raise SystemExit(3)", None),
        ("os._exit(3)", None),
    ],
)
def test_an_exception_fails_its_sample(start: Start, unit: dict[str, Any], line: str, says: str | None) -> None:
    program = start(failing(line))
    program.ask(DESCRIBE)
    assert "deterministic" not in program.answer()
    program.ask(unit)
    if says is None:  # it wants to end, so it does
        assert program.end()[:2] == (3, b"")
        return
    answer = program.answer()
    assert (answer["type"], answer["index"]) == ("sample", 100)
    assert answer["error"].startswith(says)
    assert member(program.answer(), "a.json").strip() == b"1"
    assert program.answer() == {"type": "done", "samples": 2}
    status, _, log = program.end()
    assert status == 0
    assert "Traceback" in log


@pytest.mark.parametrize(
    ("question", "says"),
    [
        (b"garbage", "JSONDecodeError"),
        (b"\xff\xfe", "UnicodeDecodeError"),
        (b"[" * 100_000, "RecursionError"),
        (b"7", "None is not a request that a generator supports"),
        ({"type": "judge", "id": "1", "dir": "/", "samples": []}, "'judge' is not a request"),
        ({"type": "describe", "protocol": 2}, "protocol 2 was requested; this package supports 1"),
        ({"type": "unit"}, "KeyError: 'dir'"),
        ({"type": "unit", "dir": "/nowhere", "samples": [{"index": 1, "seed": "1"}]}, "FileNotFoundError"),
        ({"type": "unit", "dir": "/nowhere", "samples": [{"index": 1, "seed": "x"}]}, "ValueError"),
    ],
)
def test_a_question_that_is_none_is_answered_failed(start: Start, question: Any, says: str) -> None:
    program = start("hone.serve(hone.generator(version='1', outputs=['a'])(lambda draft: {'a': bytes(5000)}))")
    program.ask(question)
    answer = program.answer()
    assert answer["type"] == "failed"
    assert says in answer["error"]
    program.ask(DESCRIBE)
    assert program.answer()["type"] == "description"
    assert program.end()[:2] == (0, b"")


def test_an_empty_unit_and_an_empty_line_of_input(start: Start, unit: dict[str, Any]) -> None:
    program = start(failing("pass"))
    program.ask({**unit, "samples": []})
    assert program.answer() == {"type": "done", "samples": 0}
    assert program.end()[:2] == (0, b"")


def test_nobody_listens_any_more(start: Start, unit: dict[str, Any]) -> None:
    program = start(failing("pass"), buffered=False)
    program.ask({**unit, "samples": unit["samples"] * 5000})
    assert program.answer()["type"] == "sample"
    assert program.process.stdout
    program.process.stdout.close()
    assert program.process.wait(20) == 0


GATE = """
@hone.gate(version="1.0", scores=["size"])
def judge(candidate):
    print("judging", candidate.scenario)
    answer = candidate.members["answer.json"].decode()
    assert "answer.json" in candidate.members and list(candidate.members) == ["answer.json"]
    return eval(answer)
hone.serve(judge)
"""


@pytest.mark.parametrize(
    ("returns", "verdict"),
    [
        ("True", {"accepted": True}),
        ("False", {"accepted": False, "reason": "rejected by judge"}),
        ("'blurred'", {"accepted": False, "reason": "blurred"}),
        ("hone.Verdict(True, scores={'size': 3})", {"accepted": True, "scores": {"size": 3.0}}),
        (
            "hone.Verdict(False, 'small', {'size': 0.5})",
            {"accepted": False, "reason": "small", "scores": {"size": 0.5}},
        ),
        ("None", "sample 7: TypeError: the gate returned None; return True, a reason, or a hone.Verdict"),
        ("1", "sample 7: TypeError: the gate returned a int"),
        ("hone.Verdict(True, scores={'other': 1})", "sample 7: ValueError: the score 'other' is not declared"),
        ("hone.Verdict(True, scores={'size': float('inf')})", "sample 7: ValueError: the score size is inf"),
        ("candidate.members['mask.png']", "sample 7: KeyError: 'mask.png'"),
    ],
)
def test_gate(start: Start, tmp_path: Path, returns: str, verdict: dict[str, Any] | str) -> None:
    (tmp_path / "7.answer.json").write_text(returns)
    program = start(GATE)
    program.ask(DESCRIBE)
    assert program.answer() == {"type": "description", "protocol": 1, "version": "1.0", "scores": ["size"]}
    sample = {"index": 7, "scenario": {"light": "low"}, "files": {"answer.json": "7.answer.json"}}
    program.ask({"type": "judge", "id": "7", "dir": str(tmp_path), "samples": [sample]})
    answer = program.answer()
    if isinstance(verdict, str):
        assert answer["type"] == "failed"
        assert answer["error"].startswith(verdict)
    else:
        assert answer == {"type": "verdict", "index": 7, **verdict}
        assert program.answer() == {"type": "done", "samples": 1}
    status, rest, _ = program.end()
    assert (status, rest) == (0, b"")


NEAR = """
@hone.gate(version="1", scores=["known"], parameters={"least": 2, "scale": 1.0, "reference": hone.Reference})
def near(candidate):
    known = [(r.scenario["light"], r.members["a.txt"]) for r in candidate.parameters["reference"]]
    count = known.count((candidate.scenario["light"], candidate.members["a.txt"]))
    least, scale = candidate.parameters["least"], candidate.parameters["scale"]
    return hone.Verdict(count >= least, "rare", {"known": count * scale})
hone.serve(near)
"""


def test_a_gate_gets_parameters_defaults_and_references(start: Start, tmp_path: Path) -> None:
    (tmp_path / "a").write_text("x")
    samples = [{"index": 0, "scenario": {"light": light}, "files": {"a.txt": "a"}} for light in ("low", None)]
    (tmp_path / "samples.ndjson").write_text("".join(json.dumps(s) + "\n" for s in samples))
    program = start(NEAR)
    program.ask(DESCRIBE)
    assert program.answer()["parameters"] == [
        {"name": "least", "type": "integer", "required": False},
        {"name": "scale", "type": "number", "required": False},
        {"name": "reference", "type": "dataset", "required": True},
    ]
    references = {"reference": {"dataset": "real@1", "dir": str(tmp_path)}}
    for given, accepted in (({"least": 1}, True), ({}, False)):
        judge = {"type": "judge", "id": "1", "dir": str(tmp_path), "samples": samples[:1], "references": references}
        program.ask({**judge, "parameters": {"reference": "real@1", **given}})
        verdict = program.answer()
        assert (verdict["accepted"], verdict["scores"]) == (accepted, {"known": 1})
        assert program.answer()["type"] == "done"


BATCHED = """
@hone.gate(version="1", parameters={"returns": "[c.index % 2 == 0 or 'odd' for c in candidates]"}, batch=8)
def batched(candidates):
    return eval(candidates[0].parameters["returns"])
hone.serve(batched)
"""


@pytest.mark.parametrize(
    ("returns", "error"),
    [
        (None, None),
        ("(hone.Verdict(c.index != 5, 'odd' * (c.index == 5)) for c in candidates)", None),
        ("[True]", "1 answers for 3 candidates"),
        ("True", "return a list with an answer for each"),
        ("'bad'", "return a list with an answer for each"),
        ("{4: True, 5: True, 6: True}", "return a list with an answer for each"),
        ("1 / 0", "a batch of 3 samples"),
    ],
)
def test_a_gate_gets_batches(start: Start, tmp_path: Path, returns: str | None, error: str | None) -> None:
    program = start(BATCHED)
    program.ask(DESCRIBE)
    assert program.answer()["batch"] == 8
    judge = {"type": "judge", "id": "1", "dir": str(tmp_path), "samples": [{"index": i} for i in (4, 5, 6)]}
    program.ask({**judge, "parameters": {"returns": returns} if returns else {}})
    if error:
        assert error in program.answer()["error"]
        program.ask(judge)
    answers = [program.answer() for _ in range(4)]
    assert [(a["index"], a.get("reason")) for a in answers[:3]] == [(4, None), (5, "odd"), (6, None)]
    assert answers[3] == {"type": "done", "samples": 3}


def test_a_parameter_needs_a_default_or_a_type() -> None:
    with pytest.raises(ValueError, match=r"parameters\['least'\] is None: give a default"):
        hone.gate(version="1", parameters={"least": None})


def test_decorated_functions_stay_functions() -> None:
    @hone.generator(version="1", outputs=["a"])
    def make(draft: hone.Draft) -> dict[str, bytes]:
        """What it makes."""
        return {"a": draft.rng.randbytes(2)}

    assert make(hone.Draft(index=0, seed=1)) == make(hone.Draft(index=9, seed=1)) != make(hone.Draft(index=0, seed=2))
    assert (make.__name__, make.__doc__) == ("make", "What it makes.")  # type: ignore[attr-defined]


@pytest.mark.parametrize(
    "outputs", [[], ["a", "a"], ["A.png"], ["a..b"], ["../a"], ["a" * 33], [f"m{i}" for i in range(65)]]
)
def test_outputs_that_cannot_be(outputs: list[str]) -> None:
    with pytest.raises(ValueError, match=r"outputs|file's name"):
        hone.generator(version="1", outputs=outputs)


def test_arguments() -> None:
    with pytest.raises(ValueError, match="version"):
        hone.gate(version="")
    with pytest.raises(TypeError, match=r"hone\.serve takes a function decorated by"):
        hone.serve(len)  # type: ignore[arg-type]
