"""Exact values, and jobs that choose their own scenarios."""

import json
import os
import shlex
import shutil
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import numpy as np
import pytest

import hone
from servers import ROOT, Server

SPACE = "{name: s, factors: [{name: kind, levels: [a, b]}, {name: size, edges: [0, 5, 10]}]}"
CAMPAIGN = "{name: NAME, space: s, policy: own, generator: echo, gates: [picky], samples: 4, quota_by: kind}"
GENERATOR = """
import hone

@hone.generator(version="1", outputs=["got.json"])
def echo(draft):
    return {"got.json": {**draft.scenario, "seed": draft.seed}}

hone.serve(echo)
"""
GATE = """
import hone, pathlib

@hone.gate(version="1")
def picky(candidate):
    seen = pathlib.Path(__file__).with_name(str(candidate.scenario["size"]))
    is_accepted = seen.exists() and candidate.scenario["size"] != 9
    seen.touch()
    return hone.Verdict(is_accepted, "" if is_accepted else "picky")

hone.serve(picky)
"""


def write(directory: Path, name: str, text: str) -> str:
    (directory / name).write_text(text)
    return str(directory / name)


@pytest.fixture(scope="module")
def served(binary: str, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Server]:
    """A generator that returns its scenario, and a gate that rejects each size once, and 9 always."""
    directory = tmp_path_factory.mktemp("sampler")
    python = shlex.quote(sys.executable)
    with pytest.MonkeyPatch.context() as environment:
        environment.setenv("PYTHONPATH", str(ROOT / "python" / "src"))
        server = Server(binary, directory, "--gate-cmd", f"picky={python} {write(directory, 'gate.py', GATE)}")
        try:
            server.start()
            server.hone("space", "put", write(directory, "space.yaml", SPACE))
            server.hone("policy", "put", write(directory, "own.yaml", "{name: own, strategy: submitted}"))
            server.work("--generator-cmd", f"echo={python} {write(directory, 'echo.py', GENERATOR)}")
            yield server
        finally:
            server.stop()


def create(server: Server, name: str) -> str:
    server.hone("campaign", "create", write(server.directory, "campaign.yaml", CAMPAIGN.replace("NAME", name)))
    return name


def rendered_size(sample: hone.Sample | None) -> float | None:
    return json.loads(sample.members["got.json"])["size"] if sample else None


def test_exact_values_reach_the_generator_and_lineage_but_have_no_weights(
    served: Server, tmp_path: Path, caplog: pytest.LogCaptureFixture
) -> None:
    table = write(tmp_path, "wanted.csv", 'size,kind\n3.14159,a\n10,\n3.14159,a\n"[5,10)",b\n')
    flags = ["--space", "s", "--generator", "echo", "--gates", "picky", "--name", "exact"]
    served.hone("make", *flags, "--scenarios", table, "--to", str(tmp_path / "out"))
    data = hone.dataset("exact@1", client=served.client)
    with hone.Run(space="s", model="m@1", client=served.client) as run:
        run.log([{"sample": sample, "unseen": True, "correct": True} for sample in data], eval_set="exact@1")

    sizes = [rendered_size(sample) for sample in data]
    assert sizes[:3] == [3.14159, 3.14159, 10]
    assert [sample.scenario["size"] for sample in data] == sizes
    assert "size=3.14159: 2 samples" in served.hone("round", "explain", "exact", "1")
    for rows in ("s.samples where campaign = 'exact'", "s.outcomes"):
        found = served.client.sql(f"select size, importance_weight from {rows} order by 1")
        assert found == [{"size": size, "importance_weight": None} for size in sorted(sizes)]

    assert served.client.sql("select distinct deployment from s.gaps") == [{"deployment": None}]
    assert not served.client.sql("from s.outcomes where _source = 'mixture'")
    assert "no random sample" in (tmp_path / "out" / "README.md").read_text()
    assert data.weights() == [1] * 4
    assert "no importance weights" in caplog.text


def test_each_scenario_is_matched_to_its_sample_also_after_a_restart(served: Server) -> None:
    name = create(served, "matched")
    scenarios = [{"size": 0.1}, {"size": 9}, {"size": np.float32(7.5), "kind": "a"}, {"size": 0.1, "kind": "a"}]

    for sampler in (lambda _: scenarios, lambda _: pytest.fail("the round is stored")):
        (round,) = served.client.rounds(name, sampler=sampler)
        assert [rendered_size(sample) for sample in round.submitted()] == [0.1, None, 7.5, 0.1]

    signals = served.client.sql("select distinct signal from components where campaign = 'matched'")
    assert signals == [{"signal": "submitted"}]


def test_an_invalid_scenario_is_named(served: Server) -> None:
    with pytest.raises(hone.HoneError, match=r"scenarios\[3\]\.size"):
        next(served.client.rounds(create(served, "invalid"), sampler=lambda _: [{}, {}, {}, {"size": np.nan}]))


def test_a_job_learns_that_another_one_submitted_first(served: Server) -> None:
    name = create(served, "contested")

    def slow(count: int) -> list[dict[str, float]]:
        next(served.client.rounds(name, sampler=lambda _: [{"size": 1}] * count))
        return [{"size": 2}] * count

    with pytest.raises(hone.HoneError, match="other scenarios than this job's"):
        next(served.client.rounds(name, sampler=slow))


@pytest.mark.large
def test_optuna_gets_a_verdict_beside_hone(binary: str, tmp_path: Path) -> None:
    project = shutil.copytree(ROOT / "examples" / "optuna", tmp_path / "project")
    campaign = project / "campaign.yaml"
    campaign.write_text(campaign.read_text().replace("samples: 240", "samples: 24").replace("rounds: 4", "rounds: 2"))
    environment = {**os.environ, "PATH": f"{Path(sys.executable).parent}{os.pathsep}{os.environ['PATH']}"}

    command = [binary, "run", "--seeds", "1", "--output", "json"]
    ran = subprocess.run(
        command, cwd=project, env=environment, capture_output=True, text=True, timeout=120, check=False
    )

    assert ran.returncode == 0, ran.stderr
    (verdict,) = json.loads(ran.stdout)["further_arms"]
    assert verdict["arm"] == "optuna"
    assert [(entry["signal"], entry["rounds"]) for entry in verdict["steering"]] == [("submitted", [1, 2])]
