"""A job and a campaign that wait for each other say so, or recover."""

import copy
import itertools
import pickle
import shutil
import sys
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from importlib.util import find_spec
from typing import Any

import pytest

import hone
from servers import Server

ROUND = 12
CHECK_INTERVAL = 0.3
numbers = itertools.count()
needs_torch = pytest.mark.skipif(not find_spec("torch"), reason="torch is not installed")

NewServer = Callable[[], Server]


@pytest.fixture(autouse=True)
def _check_often(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("hone._campaigns.client.CHECK_INTERVAL", CHECK_INTERVAL)


@pytest.fixture(scope="module")
def served(new_server: NewServer) -> Server:
    return with_worker(new_server())


def with_worker(server: Server) -> Server:
    server.work()
    return server


def create(server: Server, name: str = "", rounds: int = 2, **keys: Any) -> str:
    """Creates a campaign that learns from the model line of its own name, and returns that name."""
    name = name or f"waiting{next(numbers)}"
    document = {
        "name": name,
        "space": "shapes",
        "policy": "reward",
        "generator": "shapes",
        "samples": rounds * ROUND,
        "rounds": rounds,
        "learn_from": [{"model_line": name}],
    }
    server.client.post("/v1/campaigns", document | keys)
    return name


def post(round: hone.Round, eval_set: str = "test", **options: Any) -> None:
    with round.run(eval_set=eval_set, **options) as run:
        run.log({"example": f"e{options.get('rank')}", "correct": True})


def follow(server: Server, campaign: str, **options: Any) -> list[int]:
    """Runs a job that posts one outcome in each round, and returns the rounds' numbers."""
    seen = []
    for round in server.client.rounds(campaign):
        post(round, **options)
        seen.append(round.number)
    return seen


def seal(server: Server, model: str) -> None:
    with hone.Run(client=server.client, space="shapes", model=model, eval_set="test") as run:
        run.log({"example": "e", "correct": True})


def train(problems: hone.Problems, steps: int | None = None) -> None:
    for problem in itertools.islice(problems, steps):
        problems.report(problem, [0, 1])


def save_snapshot(server: Server) -> None:
    server.hone("cluster", "snapshot", "--to", str(server.directory / "snapshot"))


def restore_snapshot(server: Server) -> None:
    server.kill()
    lake = str(server.directory / "lake")
    data = server.directory / "data"
    shutil.move(data / "lake", lake)
    shutil.rmtree(data)

    server.hone("cluster", "restore", str(server.directory / "snapshot"), "--data", str(data), "--lake", lake)
    server.flags = ("--lake", lake)
    server.start()


def wait_for_warning(caplog: pytest.LogCaptureFixture, text: str) -> None:
    deadline = time.monotonic() + 60
    while text not in caplog.text:
        assert time.monotonic() < deadline, caplog.text
        time.sleep(0.05)


def test_a_job_that_posts_to_none_of_the_campaigns_lines_fails(served: Server) -> None:
    campaign = create(served, learn_from=[{"model_line": "small"}, {"model_line": "large"}])
    with pytest.raises(hone.HoneError, match=f"small and one of large.* posts to model line {campaign}"):
        follow(served, campaign)


def test_a_job_that_evaluates_on_another_campaigns_set_fails(served: Server) -> None:
    other = create(served, rounds=1, evaluation={"target": 10}, learn_from=[{"model_line": "shared"}])
    eval_set = served.client.wait_for_round(other, 1, timeout=60).eval_dataset
    create(served, "shared")
    with pytest.raises(hone.HoneError, match=r"shared@1 is .* another campaign's, by the evaluation set"):
        follow(served, "shared", eval_set=eval_set)


def test_a_job_that_posts_to_another_space_is_warned(served: Server, caplog: pytest.LogCaptureFixture) -> None:
    served.client.post("/v1/spaces", {"name": "other", "factors": [{"name": "side", "levels": {"a": 0.5, "b": 0.5}}]})
    campaign = create(served)
    served.client.wait_for_round(campaign, 1, timeout=60)
    with hone.Run(client=served.client, space="other", model=f"{campaign}@1", eval_set="test") as run:
        run.log({"example": "e", "correct": True})

    with ThreadPoolExecutor() as pool:
        second = pool.submit(served.client.wait_for_round, campaign, 2, timeout=60)
        wait_for_warning(caplog, f"{campaign}@1 is in another space")
        seal(served, f"{campaign}@again")
        assert second.result().number == 2


def test_a_version_that_was_sealed_before_its_round_is_an_error(served: Server) -> None:
    seal(served, "early@1")
    create(served, "early")
    with pytest.raises(hone.HoneError, match="early@1 is sealed, but is older than that round"):
        follow(served, "early")


def test_a_stream_whose_version_is_taken_fails(served: Server) -> None:
    seal(served, "taken@1")
    create(served, "taken")
    with pytest.raises(hone.HoneError, match="use a new campaign name"):
        train(hone.Problems("taken", client=served.client))


def test_a_job_is_warned_once_while_another_job_posts_the_model(
    served: Server, caplog: pytest.LogCaptureFixture
) -> None:
    campaign = create(served, "judged", learn_from=[{"model_line": "judged"}, {"model_line": "judge"}])
    warning = "campaign judged waits for a sealed version of model line judge,"
    with ThreadPoolExecutor() as pool:
        job = pool.submit(follow, served, campaign)
        wait_for_warning(caplog, warning)
        time.sleep(3 * CHECK_INTERVAL)
        seal(served, "judge@1")
        assert job.result() == [1, 2]

    assert caplog.text.count(warning) == 1


def test_a_rank_waits_for_a_slower_rank(served: Server, caplog: pytest.LogCaptureFixture) -> None:
    campaign = create(served)
    with ThreadPoolExecutor() as pool:
        fast = pool.submit(follow, served, campaign, rank=0, ranks=2)
        wait_for_warning(caplog, f"trained on {campaign}@1; {campaign}@1 waits for")
        assert follow(served, campaign, rank=1, ranks=2) == fast.result() == [1, 2]


def test_a_job_may_seal_while_it_waits_for_the_next_round(served: Server, caplog: pytest.LogCaptureFixture) -> None:
    rounds = served.client.rounds(create(served))
    run = next(rounds).run(eval_set="test")
    run.log({"example": "e", "correct": True})
    with ThreadPoolExecutor() as pool:
        second = pool.submit(next, rounds)
        wait_for_warning(caplog, "waits for a sealed version")
        run.seal()
        assert second.result().number == 2


def test_a_job_that_outlives_a_restore_is_told_where_to_restart(new_server: NewServer) -> None:
    server = with_worker(new_server())
    campaign = create(server, rounds=3)
    rounds = server.client.rounds(campaign)
    first = next(rounds)
    save_snapshot(server)
    post(first)
    second = next(rounds)
    post(second)
    restore_snapshot(server)

    with pytest.raises(hone.HoneError, match="restart the job from round 1"):
        second.run()
    with pytest.raises(hone.HoneError, match="restart the job from round 1"):
        next(rounds)
    assert follow(server, campaign) == [1, 2, 3]


@pytest.mark.parametrize("is_downloading", [False, True])
def test_a_stream_that_outlives_a_restore_repeats_the_lost_rounds(
    new_server: NewServer, caplog: pytest.LogCaptureFixture, monkeypatch: pytest.MonkeyPatch, is_downloading: bool
) -> None:
    if is_downloading:  # each problem is requested only when it is taken
        monkeypatch.setattr(sys.modules["hone.dataset"], "BATCH", 1)
        monkeypatch.setattr(hone.Dataset, "__iter__", hone.Dataset._fetch)

    server = with_worker(new_server())
    campaign = create(server, rounds=3)
    with hone.Problems(campaign, client=server.client) as problems:
        train(problems, 1)
        save_snapshot(server)
        train(problems, ROUND)
        restore_snapshot(server)
        train(problems)

    assert f"since round 1 of {campaign}" in caplog.text
    assert problems.state_dict() == {"campaign": campaign, "round": 3, "taken": ROUND}


@pytest.mark.parametrize("send", [lambda stream: pickle.loads(pickle.dumps(stream)), copy.deepcopy])
def test_a_copied_stream_says_that_it_belongs_to_one_process(served: Server, send: Callable[[Any], Any]) -> None:
    problems = hone.Problems(create(served), client=served.client)
    copied = send(problems)
    with pytest.raises(hone.HoneError, match="belongs to one process"):
        next(copied)


def load_in_workers(server: Server, options: Callable[[int], dict[str, int] | None]) -> list[str]:
    """The digests that two DataLoader workers yield. A worker without options opens no stream."""
    loading = pytest.importorskip("torch.utils.data")
    campaign = create(server, rounds=1)

    class Stream(loading.IterableDataset):
        def __iter__(self) -> Iterator[str]:
            chosen = options(loading.get_worker_info().id)
            if chosen is not None:
                yield from (problem.digest for problem in hone.Problems(campaign, client=server.client, **chosen))

    return list(loading.DataLoader(Stream(), batch_size=None, num_workers=2, multiprocessing_context="fork"))


@needs_torch
def test_loader_workers_with_the_same_rank_are_refused(served: Server) -> None:
    with pytest.raises(hone.HoneError, match="each DataLoader worker would get the same problems"):
        load_in_workers(served, lambda _: {"rank": 0, "ranks": 1})


@needs_torch
def test_loader_workers_that_are_ranks_yield_each_problem_once(served: Server) -> None:
    digests = load_in_workers(served, lambda worker: {"rank": worker, "ranks": 2})
    assert len(digests) == len(set(digests)) == ROUND


@needs_torch
def test_the_first_loader_worker_may_read_alone(served: Server) -> None:
    digests = load_in_workers(served, lambda worker: None if worker else {})
    assert len(digests) == len(set(digests)) == ROUND
