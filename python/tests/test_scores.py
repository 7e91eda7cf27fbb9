"""Posting sample scores, and the round that follows them, against a real server."""

import math
from collections.abc import Callable
from dataclasses import replace
from typing import Any

import pytest

import hone
from proxy import proxy
from servers import Server


def made(server: Server) -> hone.Dataset:
    return hone.dataset("made@1", client=server.client)


def stored(server: Server, line: str) -> list[float]:
    query = f"select score from shapes.scores where model_line = '{line}' order by score"
    return [row["score"] for row in server.client.sql(query)]


def test_scores_alone_seal_a_version(server: Server) -> None:
    with hone.Run(server.url, space="shapes", model="scored@1") as run:
        run.log_scores(made(server), range(1200))
    assert (run.rows, run.scores, run.posted_scores) == (0, 1200, 1200)
    assert server.client.sealed("scored@1")
    assert stored(server, "scored") == list(range(1200))


def test_a_job_that_starts_again_replaces_its_scores(server: Server) -> None:
    rows = list(made(server).rows)[:50]
    first = hone.Run(server.url, space="shapes", model="rescored@1")
    first.log_scores(rows[:30], [-1.0 - i for i in range(30)])
    first.close()
    with hone.Run(server.url, space="shapes", model="rescored@1") as run:
        run.log_scores(rows[::-1], range(50))
    assert stored(server, "rescored") == list(range(50))


def test_scores_of_a_samples_objects_are_averaged(server: Server, caplog: pytest.LogCaptureFixture) -> None:
    a, b = list(made(server).rows)[:2]
    with hone.Run(server.url, space="shapes", model="objects@1") as run:
        run.log_scores([a, b, a], [1, 7, 4])
    assert stored(server, "objects") == [2.5, 7]
    assert "scores of objects@1: 1 of 2 samples have several different scores" in caplog.text
    assert "several posts" not in caplog.text


def test_a_later_call_replaces_a_score_with_a_warning(server: Server, caplog: pytest.LogCaptureFixture) -> None:
    a, b = list(made(server).rows)[:2]
    with hone.Run(server.url, space="shapes", model="later@1") as run:
        run.log_scores([a, b], [1, 7])
        run.log_scores([a, b], [4, 7])
    assert stored(server, "later") == [4, 7]
    assert "later@1: 1 sample was scored differently in several posts" in caplog.text


def test_samples_with_equal_bytes_cause_no_warning(server: Server, caplog: pytest.LogCaptureFixture) -> None:
    row = next(iter(made(server).rows))
    same = [replace(row, index=index) for index in range(3)]
    with hone.Run(server.url, space="shapes", model="equal@1") as run:
        run.log_scores(same[:2], [1, 2])
        run.log_scores(same[2:], [5])
    assert stored(server, "equal") == [1.5, 1.5, 5]
    assert "scored differently" not in caplog.text
    assert "different scores" not in caplog.text


def test_ranks_post_their_shares(server: Server) -> None:
    digests = [row.digest for row in made(server).rows][:90]
    for rank in range(3):
        assert not server.client.sealed("shared@1")
        with hone.Run(server.url, space="shapes", model="shared@1", rank=rank, ranks=3) as run:
            run.log_scores(digests[rank::3], range(rank, 90, 3))
    assert server.client.sealed("shared@1")
    assert stored(server, "shared") == list(range(90))


def test_scores_whose_answers_get_lost_count_once(server: Server) -> None:
    rows = list(made(server).rows)
    with proxy(server.port, lambda n, answer: b"" if n % 2 == 0 else answer) as network:
        with hone.Run(network.url, space="shapes", model="retried@1") as run:
            for start in range(0, 30, 10):
                run.log_scores(rows[start : start + 10], range(start, start + 10))
        assert network.count >= 8
    assert stored(server, "retried") == list(range(30))


@pytest.mark.parametrize("bad", [math.nan, math.inf, None])
def test_a_score_that_is_no_number_stops_the_seal_and_loses_no_other(server: Server, bad: Any) -> None:
    run = hone.Run(server.url, space="shapes", model=f"is-{str(bad).lower()}@1")
    run.log_scores(list(made(server).rows)[:3], [1.0, bad, 3.0])
    with pytest.raises(hone.HoneError, match=r"score 2 of the run is NaN.*2 scores count: seal\(rows=0\)"):
        run.seal()
    assert not server.client.sealed(run.model)
    run.seal(rows=0)
    assert stored(server, run.model.removesuffix("@1")) == [1, 3]


def test_scores_of_other_samples_are_rejected(server: Server) -> None:
    evaluation = list(hone.dataset("made.eval@1", client=server.client).rows)
    cases: list[tuple[Any, Any, str]] = [
        (made(server), [1, 2], "2 scores for 1200 samples"),
        (evaluation[:2], [1, 2], "evaluation"),
        (["sha256:" + "1" * 64], [1], "no committed sample"),
        (list(made(server).rows)[:1], ["high"], "number"),
    ]
    for samples, scores, says in cases:
        with pytest.raises(hone.HoneError, match=says), hone.Run(server.url, space="shapes", model="others@1") as run:
            run.log_scores(samples, scores)
    assert stored(server, "others") == []


def test_the_next_round_follows_the_scores_across_a_crash(
    new_server: Callable[[], Server], caplog: pytest.LogCaptureFixture
) -> None:
    server = new_server()
    server.work()
    server.campaign("tilted", line="net", samples=1800, rounds=3)

    def train(number: int, score: Callable[[hone.Sample], float]) -> float:
        """Returns the share of low light among the round's new samples."""
        round = server.client.wait_for_round("tilted", number, timeout=60)
        samples = [s for s in hone.dataset(round.dataset, client=server.client) if s.row.round == number]
        with hone.Run(server.url, space="shapes", model=f"net@{number}") as run:
            run.log_scores(samples, map(score, samples))
            run.flush()
            if number == 1:
                server.kill()
                server.start()
        return [s.scenario["light"] for s in samples].count("low") / len(samples)

    first = train(1, lambda s: s.scenario["light"] == "low")
    second = train(2, lambda _: 0.5)
    third = train(3, lambda _: 0.5)
    assert second > 2 * first
    assert third == pytest.approx(second, abs=0.03)  # equal scores keep the tilt
    assert "light=low" in server.hone("round", "explain", "tilted", "2")
    assert "equal" in server.hone("round", "explain", "tilted", "3")
    assert "all 600 scores of net@2 are equal" in caplog.text
    server.hone("round", "replay", "tilted", "2")


def test_losses_as_scores_get_a_warning(server: Server, caplog: pytest.LogCaptureFixture) -> None:
    data = made(server)[:200]
    with hone.Run(server.url, space="shapes", model="loss-scores@1") as run:
        run.log_scores(data, [1 / rank for rank in range(1, 201)])
    assert "policy tail" in caplog.text
