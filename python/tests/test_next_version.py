"""A job downloads only what the next version of a dataset appends, and sees what a new job would see."""

import itertools
import os
import pickle
from collections.abc import Callable
from typing import Any

import pytest

import hone
from proxy import proxy
from servers import Server

ROUND = 20
patiences = itertools.count(100)


def content(data: hone.Dataset) -> list[Any]:
    return [(sample.row, dict(sample.scenario)) for sample in data]


def in_a_new_job(server: Server, name: str) -> list[Any]:
    """Clients with different settings share nothing."""
    return content(hone.dataset(name, client=hone.Client(server.url, patience=next(patiences))))


def finish(server: Server, round: Any) -> None:
    with hone.Run(
        server.url, space="shapes", model=f"grower@{round.number}", eval_set=round.eval_dataset, trained_on=()
    ) as run:
        run.log({"sample": s, "correct": True} for s in hone.dataset(round.eval_dataset, server=server.url))


@pytest.fixture
def growing(new_server: Callable[[], Server], monkeypatch: pytest.MonkeyPatch) -> Server:
    monkeypatch.setattr("hone._utils.spool.SMALL", ROUND)  # the second version moves the spools to files
    server = new_server()
    server.work()
    server.campaign("grown", line="grower", samples=5 * ROUND, rounds=5)
    return server


def test_only_new_rows_are_downloaded_unless_one_was_erased(growing: Server) -> None:
    downloads = []

    def count(_: int, answer: bytes) -> bytes:
        if b'"manifest/1"' in answer or b'"rows/1"' in answer:
            downloads.append(answer.count(b'{"round":'))
        return answer

    with proxy(growing.port, count) as network:
        for round in growing.client.rounds("grown"):
            data = hone.dataset(round.dataset, server=network.url)
            assert content(data) == in_a_new_job(growing, round.dataset)
            assert pickle.loads(pickle.dumps(data.rows)) == data.rows
            if round.number == 3:
                growing.hone("sample", "erase", data.rows[3].digest, "--reason", "request 7", "--yes")
            finish(growing, round)
            del data
        assert downloads[::2] == downloads[1::2] == [ROUND, ROUND, ROUND, 4 * ROUND, ROUND]

        erased = hone.dataset("grown@3", server=network.url)
        assert erased.erased == 1
        assert content(erased) == in_a_new_job(growing, "grown@3")


def test_versions_that_share_their_files_stay_correct(growing: Server) -> None:
    for round in growing.client.rounds("grown"):
        finish(growing, round)
    expected = in_a_new_job(growing, "grown@5")
    faults: list[Callable[[bytes], bytes]] = []

    def damage(_: int, answer: bytes) -> bytes:
        return faults.pop()(answer) if faults and b"Hone-Appended" in answer else answer

    with proxy(growing.port, damage) as network:
        # A truncated download is repeated, and a version may be left out.
        faults.append(lambda answer: answer[:-500])
        first, second, fourth = (hone.dataset(f"grown@{n}", server=network.url) for n in (1, 2, 4))
        assert not faults

        # A loader's process fetches some of the scenarios.
        child = os.fork()
        if child == 0:
            try:
                content(second)
            finally:
                os._exit(0)
        os.waitpid(child, 0)
        for data in (fourth, first, second):
            assert content(data) == expected[: data.version * ROUND]
        assert content(fourth.since(first)) == expected[ROUND : 4 * ROUND]
        assert len(first.since(fourth)) == 0

        faults.append(lambda answer: answer.replace(b'"attempt":0', b'"attempt":1', 1))
        with pytest.raises(hone.HoneError, match="but the version says"):
            hone.dataset("grown@5", server=network.url)

        hone.dataset("grown@2", server=network.url)
        growing.hone("dataset", "delete", "grown@2", "--reason", "request 8", "--yes")
        assert content(hone.dataset("grown@5", server=network.url)) == expected
