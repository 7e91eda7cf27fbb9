"""C54: a release of a generator is tried before its failures steer."""

import json
import shlex
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

import hone
from servers import ROOT, Server, wait_until

PYTHON = ["env", f"PYTHONPATH={ROOT / 'python/src'}", sys.executable]
RELEASES = shlex.join([*PYTHON, str(ROOT / "examples/python/releases.py")])


class Team:
    """A campaign whose first round was made by version 1 of its generator."""

    def __init__(self, server: Server, keys: str) -> None:
        self.server = server
        server.hone("space", "put", "examples/python/space.yaml")
        server.hone("policy", "put", "examples/python/policy.yaml")
        document = server.directory / "campaign.yaml"
        document.write_text(f"{{name: c, space: parts, policy: parts-careful, generator: parts, seed: 1, {keys}}}")
        self.deploy("")
        server.hone("campaign", "create", str(document))
        server.client.wait_for_round("c", 1)

    def deploy(self, release: str) -> None:
        self.server.stop_workers()
        self.server.work("--generator-cmd", f"parts={RELEASES} {release}")

    def train(self, number: int, fails_at_dusk: bool) -> None:
        with hone.Run(space="parts", model=f"net@{number}", client=self.server.client) as run:
            self.log(run, number, fails_at_dusk)

    def log(self, run: hone.Run, number: int, fails_at_dusk: bool) -> None:
        """Posts a model that fails on one of a round's samples in 50, and perhaps on all at dusk."""
        name = self.server.client.wait_for_round("c", number).eval_dataset
        for i, sample in enumerate(hone.dataset(name, client=self.server.client)):
            failed = i % 50 == 0 or (fails_at_dusk and sample.scenario["light"] == "dusk")
            run.log({"sample": sample, "correct": not failed}, eval_set=name)

    def explain(self, number: int) -> str:
        self.server.client.wait_for_round("c", number)
        return " ".join(self.server.hone("round", "explain", "c", str(number)).split())

    def rows(self, query: str) -> list[list[Any]]:
        return [list(row.values()) for row in json.loads(self.server.hone("sql", query, "--output", "json"))]

    def boosted_at_dusk(self, number: int) -> bool:
        self.server.client.wait_for_round("c", number)
        [[share]] = self.rows(
            "SELECT avg((light = 'dusk')::INT) FROM parts.samples "
            f"WHERE campaign = 'c' AND round = {number} AND split = 'train'"
        )
        return share > 0.33

    def await_alerts(self, want: list[list[str]]) -> None:
        wait_until(
            lambda: self.rows("SELECT slice FROM alerts WHERE rule = 'release' AND ended_at IS NULL"), want.__eq__
        )


@pytest.fixture
def server(binary: str, tmp_path: Path) -> Iterator[Server]:
    server = Server(binary, tmp_path).start()
    yield server
    server.stop()


LOOP = "samples: 1500, rounds: 5, evaluation: {target: 300}, learn_from: [{model_line: net}]"


def test_a_faulty_release_is_named_does_not_steer_and_is_withdrawn(server: Server) -> None:
    team = Team(server, LOOP)
    team.deploy("swapped-labels")
    team.train(1, fails_at_dusk=False)
    team.await_alerts([["light=dusk"]])  # before any model has seen its samples
    team.train(2, fails_at_dusk=True)

    assert "changed from parts@1 to parts@swapped-labels. Hone has compared 200 pairs" in team.explain(3)
    assert "have other labels" in team.explain(3)
    assert not team.boosted_at_dusk(3)
    server.hone("round", "replay", "c", "3")
    [[trial]] = team.rows("SELECT DISTINCT campaign FROM parts.samples WHERE campaign <> 'c'")
    server.hone("round", "replay", trial, "1")

    team.deploy("tint:0.05")
    assert "1200 samples are withdrawn" in server.hone("sample", "withdraw", "--generator", "parts@swapped-labels")
    versions = "SELECT generator, count(*) FROM parts.samples WHERE campaign = 'c' GROUP BY ALL ORDER BY ALL"
    wait_until(lambda: team.rows(versions), [["parts@1", 600], ["parts@tint:0.05", 1200]].__eq__)
    team.await_alerts([])

    team.train(3, fails_at_dusk=False)
    assert "changed from parts@1 to parts@tint:0.05" in team.explain(4)
    assert "faulty" not in team.explain(4)


def test_failures_that_come_with_a_release_steer_only_once_it_is_trusted(server: Server) -> None:
    team = Team(server, LOOP)
    team.deploy("other-seeds")
    team.train(1, fails_at_dusk=False)
    team.train(2, fails_at_dusk=True)

    assert "with light=dusk, successive models fail on" in team.explain(3)
    assert not team.boosted_at_dusk(3)
    team.await_alerts([["light=dusk"]])

    server.hone("campaign", "set", "c", "trust=parts@other-seeds")
    team.await_alerts([])
    team.train(3, fails_at_dusk=True)
    assert team.boosted_at_dusk(4)


def test_a_fixed_set_lets_one_model_be_compared_with_itself(server: Server) -> None:
    team = Team(server, LOOP + ", fixed_evaluation: 300")
    server.client.wait_for_round("c.fixed-set", 1)
    team.deploy("other-seeds")
    team.train(1, fails_at_dusk=False)

    fixed = hone.dataset("c.fixed-set.eval@1", client=server.client)
    with hone.Run(space="parts", model="net@2", client=server.client) as run:
        run.log([{"sample": sample, "correct": True} for sample in fixed], eval_set="c.fixed-set.eval@1")
        team.log(run, 2, fails_at_dusk=True)

    assert "with light=dusk, the model fails on" in team.explain(3)
    assert not team.boosted_at_dusk(3)


def test_a_withdrawal_takes_any_number_of_samples_and_spares_their_replacements(server: Server) -> None:
    Team(server, "samples: 4200, gates: [format]")
    said = server.hone("sample", "withdraw", "--generator", "parts@1")
    assert "4200 samples are withdrawn" in said
    assert "a worker still has parts@1" in said


@pytest.mark.parametrize(
    ("release", "status", "text"),
    [
        ("missing-texture", 1, "with background=metal, the images no longer differ"),
        ("tint:0.05", 0, "200 of 200 images"),
    ],
)
def test_a_release_can_be_checked_beforehand(binary: str, tmp_path: Path, release: str, status: int, text: str) -> None:
    page = tmp_path / "pairs.html"
    flags = ["--space", str(ROOT / "examples/python/space.yaml"), "--against", RELEASES, "--to", str(page)]
    command = [binary, "generator", "check", *flags, f"{RELEASES} {release}"]
    checked = subprocess.run(command, capture_output=True, text=True, check=False)
    assert (checked.returncode, text in checked.stdout) == (status, True), checked.stdout + checked.stderr
    assert page.read_text().count("<img") == 24
