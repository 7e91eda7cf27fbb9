"""A job that trains continuously takes problems from a stream, and reports rewards."""

import itertools
import json
import math
import multiprocessing
from collections.abc import Callable, Iterable
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from itertools import islice
from typing import Any

import numpy as np
import pytest

import hone
from servers import Server

ROUND = 12
numbers = itertools.count()


class Campaign:
    """A new campaign with rounds of ROUND problems."""

    def __init__(self, server: Server, rounds: int = 2, lines: Iterable[str] = ()) -> None:
        self.client = server.client
        self.name = f"stream{next(numbers)}"
        document = {
            "name": self.name,
            "space": "shapes",
            "policy": "reward",
            "generator": "shapes",
            "samples": rounds * ROUND,
            "rounds": rounds,
            "learn_from": [{"model_line": line} for line in lines or [self.name]],
        }
        self.client.post("/v1/campaigns", document)

    def open(self, **options: Any) -> hone.Problems:
        return hone.Problems(self.name, client=self.client, **options)

    def versions(self) -> list[tuple[int, bool]]:
        """The number of rows of each model version, and whether it is sealed."""
        models = self.client.get("/v1/models")["models"]
        return [(model["rows"], model["sealed"]) for model in models if model["model_line"] == self.name]

    def outcomes(self, columns: str) -> dict[str, tuple[Any, ...]]:
        query = f"select example, {columns} from shapes.outcomes where model_line = '{self.name}'"
        rows = self.client.sql(query)
        return {row["example"]: tuple(row.values())[1:] for row in rows}


@pytest.fixture(scope="module")
def served(new_server: Callable[[], Server]) -> Server:
    server = new_server()
    server.work()
    return server


def train(problems: hone.Problems, steps: int | None = None) -> list[str]:
    names = []
    for problem in islice(problems, steps):
        problems.report(problem, [0, 1])
        names.append(problem.example)
    return names


def test_the_next_round_is_generated_while_the_job_trains_on_this_one(served: Server) -> None:
    campaign = Campaign(served)
    with campaign.open() as problems:
        seen = train(problems, ROUND // 2 + 1)
        served.client.wait_for_round(campaign.name, 2, timeout=60)
        seen += train(problems)
        assert train(problems) == []

    assert len(seen) == len(set(seen)) == 2 * ROUND
    assert campaign.versions() == [(6, True), (12, True), (6, False)]


def test_each_round_downloads_only_its_own_rows(served: Server, monkeypatch: pytest.MonkeyPatch) -> None:
    campaign = Campaign(served, rounds=4)
    downloads = []
    stream = campaign.client.stream

    def recording(method, path, **options):
        downloads.append((path.rpartition("/")[2], options.get("query")))
        return stream(method, path, **options)

    monkeypatch.setattr(campaign.client, "stream", recording)
    with campaign.open() as problems:
        for problem in problems:
            problems.report(problem, [len(problem.scenario)])

    assert [query["from"] for kind, query in downloads if kind == "rows"] == ["0", "12", "24", "36"]
    assert [kind for kind, _ in downloads].count("manifest") == 4


def test_without_a_lead_each_version_has_its_whole_round(served: Server) -> None:
    campaign = Campaign(served)
    with campaign.open(ahead=0) as problems:
        train(problems)
        assert train(problems) == []
    assert campaign.versions() == [(12, True), (12, True)]


def test_versions_are_of_the_line_that_the_campaign_learns_from(served: Server) -> None:
    campaign = Campaign(served, rounds=1, lines=["solver"])
    with campaign.open() as problems:
        train(problems)
    assert served.client.sealed(f"solver@{campaign.name}.1")

    with pytest.raises(hone.HoneError, match="several model lines"):
        Campaign(served, lines=["one", "another"]).open()


def test_rollouts_are_summarised_without_those_that_crashed(served: Server, caplog: pytest.LogCaptureFixture) -> None:
    campaign = Campaign(served, rounds=1)
    with campaign.open() as problems:
        graded, single, equal, apart, partly, crashed = islice(problems, 6)
        problems.report(graded, np.array([-1.0, 5.0]))
        problems.report(single, np.float32(0.25))
        problems.report(equal, [0.5] * 3)
        problems.report(apart, True)
        problems.report(apart.row, False)
        problems.report(partly, [1, None, math.nan, -math.inf, 1])
        problems.report(crashed, None)

    assert campaign.outcomes("reward, reward_spread") == {
        graded.example: pytest.approx((2, 3)),
        single.example: (0.25, None),
        equal.example: (0.5, 0),
        apart.example: pytest.approx((0.5, 0.5)),
        partly.example: (1, 0),
    }
    assert "omits 4 None, NaN or infinite rewards" in caplog.text


def test_a_job_that_prefetches_everything_is_warned_and_its_late_rewards_are_kept(
    served: Server, caplog: pytest.LogCaptureFixture
) -> None:
    campaign = Campaign(served)
    with campaign.open() as problems:
        for problem in list(problems):
            problems.report(problem, 1)

    assert campaign.versions() == [(0, True), (0, True), (24, False)]
    assert "no rewards to steer by" in caplog.text


def test_an_invalid_row_is_left_out_but_only_invalid_rows_are_an_error(served: Server) -> None:
    campaign = Campaign(served)
    problems = campaign.open(ahead=0)
    unknown = replace(next(problems).row, digest="sha256:" + "1" * 64)
    problems.report(unknown, 1)
    train(problems, ROUND - 1)
    for _ in islice(problems, ROUND):
        problems.report(unknown, 1)

    with pytest.raises(hone.HoneError, match="no committed sample"):
        next(problems)
    assert campaign.versions()[0] == (11, True)


@pytest.mark.parametrize("steps", [3, 9, ROUND])
def test_a_stopped_job_resumes_without_losing_a_problem_or_a_reward(served: Server, steps: int) -> None:
    campaign = Campaign(served)
    with campaign.open() as problems:
        seen = train(problems, steps)
        checkpoint = json.dumps(problems.state_dict())
    with campaign.open() as problems:
        problems.load_state_dict(json.loads(checkpoint))
        seen += train(problems)

    assert len(seen) == len(set(seen)) == 2 * ROUND
    assert campaign.versions() == [(6, True), (12, True), (6, False)]


def test_an_erasure_does_not_move_a_checkpoint(new_server: Callable[[], Server]) -> None:
    server = new_server()  # the erasure would reach the other tests' equal samples
    server.work()
    campaign = Campaign(server)
    with campaign.open() as problems:
        first = next(problems)
        checkpoint = problems.state_dict()
        following = [next(problems).digest for _ in range(4)]
    server.client.post("/v1/samples/erase", {"digests": [first.digest], "reason": "request"})

    with campaign.open() as problems:
        problems.load_state_dict(checkpoint)
        assert [next(problems).digest for _ in range(4)] == following


def test_an_old_checkpoint_repeats_the_same_problems(served: Server, caplog: pytest.LogCaptureFixture) -> None:
    campaign = Campaign(served)
    killed = campaign.open()
    train(killed, 2)
    checkpoint = killed.state_dict()
    lost = train(killed, ROUND)

    with campaign.open() as problems:
        problems.load_state_dict(checkpoint)
        assert train(problems)[:ROUND] == lost
    assert campaign.versions() == [(6, True), (12, True), (6, False)]
    assert "already sealed" in caplog.text


def test_ranks_divide_the_problems_and_may_resume_in_another_number(served: Server) -> None:
    campaign = Campaign(served)
    with campaign.open() as problems:
        before = train(problems, 2)

    def resume(rank: int) -> list[str]:
        with campaign.open(rank=rank, ranks=3) as share:
            share.load_state_dict(problems.state_dict())
            return train(share)

    with ThreadPoolExecutor(3) as pool:
        shares = list(pool.map(resume, range(3)))
    assert [len(share) for share in shares] == [7, 7, 7]
    assert len(set(before).union(*shares)) == 23
    assert campaign.versions() == [(8, True), (9, True), (6, False)]


def test_training_continues_while_the_server_restarts(served: Server) -> None:
    campaign = Campaign(served, rounds=1)
    with campaign.open() as problems:
        batch = list(islice(problems, ROUND))
        served.kill()
        for problem in batch:
            problems.report(problem, 1)
        with ThreadPoolExecutor() as pool:
            pool.submit(served.start)
            assert train(problems) == []
    assert campaign.versions() == [(12, True)]


def test_misuse_is_rejected(server: Server) -> None:
    with pytest.raises(ValueError, match="from 0 to 1"):
        hone.Problems("made", client=server.client, ahead=50)

    with hone.Problems("made", client=server.client) as problems:
        problem = next(problems)
        with pytest.raises(ValueError, match="timed out"):
            problems.report(problem, "timed out")
        with pytest.raises(TypeError, match="not a problem"):
            problems.report([problem], [1])
        with pytest.raises(hone.HoneError, match="another campaign"):
            problems.load_state_dict({"campaign": "other", "round": 1, "taken": 0})

        loader = multiprocessing.get_context("fork").Process(target=problems.report, args=(problem, 1))
        loader.start()
        loader.join()
        assert loader.exitcode == 1

    with pytest.raises(hone.HoneError, match="closed"):
        problems.report(problem, 1)
