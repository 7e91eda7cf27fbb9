"""Memory does not grow with a dataset's size, and delivery has no total deadline."""

import contextlib
import gc
import hashlib
import io
import json
import multiprocessing
import os
import pickle
import resource
import tempfile
import threading
import tracemalloc
from array import array
from collections import Counter
from collections.abc import Callable, Iterator
from functools import cache
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest

import hone
from hone._utils.spool import SMALL
from proxy import proxy
from servers import Server


@cache
def version(n: int) -> tuple[bytes, bytes, str]:
    """The manifest and the rows of a version with n samples, and its digest. Rows 2k and 2k + 1 have equal digests."""
    manifest, rows = [{"hone": "manifest/1", "rows": n}], []
    for i in range(n):
        digest = "sha256:" + hashlib.sha256(b"%d" % (i // 2)).hexdigest()
        row = {"round": 1, "component": 0, "index": i, "attempt": 0, "digest": digest}
        manifest.append(row | {"importance_weight": i / n, "split": "train"})
        rows.append(manifest[-1] | {"assets": {"a": "b", "scenario": "c"}, "scenario": {"x": i}})
    text = ndjson(manifest)
    digest = "sha256:" + hashlib.sha256(text).hexdigest()
    return text, ndjson([{"samples": n, "manifest_sha256": digest}, *rows]), digest


def ndjson(rows: list[Any]) -> bytes:
    return "".join(json.dumps(row, separators=(",", ":")) + "\n" for row in rows).encode()


class Canned(hone.Client):
    """Serves a version of any size without a network, and counts the scores that it receives."""

    def __init__(self, n: int, erased: tuple[int, ...] = ()) -> None:
        super().__init__("http://127.0.0.1:9", patience=0)
        self.n, self.erased, self.scores = n, erased, 0
        version(n)

    def get(self, *_: Any) -> Any:
        found = {"name": "d", "version": 1, "campaign": "d", "split": "evaluation"}
        return found | {"manifest_sha256": version(self.n)[2], "erased": {"erasures": [{"rows": self.erased}]}}

    @contextlib.contextmanager
    def stream(self, _: str, path: str, body: bytes = b"", **__: Any) -> Iterator[io.BytesIO]:
        self.scores += body.count(b"\n")
        yield io.BytesIO(b"{}" if body else version(self.n)[path.endswith("rows")])


def scenario(data: hone.Dataset, at: int) -> Any:
    return data._shown.by(data.rows[at : at + 1].numbers()[0])["scenario"]


def test_a_sample_takes_less_than_50_bytes_of_memory(monkeypatch: pytest.MonkeyPatch) -> None:
    """Opening with an erased row, shuffling, reading a scenario and posting scores, all together."""
    monkeypatch.setattr("hone._outcomes.run.SCORES_PER_POST", 2_000)

    def peak(n: int) -> int:
        client, scores = Canned(n, erased=(3,)), array("d", range(n - 1))
        tracemalloc.start()
        try:
            data = hone.dataset("d@1", client=client)
            shuffled = data.shuffle(0)
            assert scenario(shuffled, 77) == {"x": shuffled.rows[77].index}
            run = hone.Run(space="s", model="m@1", client=client, trained_on=())
            run.log_scores(shuffled, scores)
            run.close()
            assert run.posted_scores == client.scores == n - 1
            return tracemalloc.get_traced_memory()[1]
        finally:
            tracemalloc.stop()

    assert (peak(9_000) - peak(5_000)) / 4_000 < 50


def test_since_removes_one_row_for_each_of_the_previous_version() -> None:
    data = hone.dataset("d@1", client=Canned(SMALL + 4)).shuffle(1)
    previous = data.shuffle(2)[:3000]
    left, expected = Counter(row.digest for row in previous.rows), []
    for row in data.rows:
        left[row.digest] -= 1
        expected += [row] if left[row.digest] < 0 else []
    assert list(data.since(previous).rows) == expected
    assert len(data[:10].since(data[:20])) == 0


def test_files_are_closed_with_their_dataset() -> None:
    gc.collect()
    before = len(os.listdir("/dev/fd"))
    small, large = (hone.dataset("d@1", client=Canned(n)) for n in (SMALL, SMALL + 4))
    assert scenario(small, 5) == scenario(large, 5) == {"x": 5}
    assert len(os.listdir("/dev/fd")) == before + 2
    del large
    assert len(os.listdir("/dev/fd")) == before


def test_memory_serves_if_no_directory_is_writable(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    monkeypatch.setattr(tempfile, "tempdir", str(tmp_path / "missing"))
    assert scenario(hone.dataset("d@1", client=Canned(SMALL + 4)), SMALL) == {"x": SMALL}


def test_a_full_disk_names_the_remedy() -> None:
    limits = resource.getrlimit(resource.RLIMIT_FSIZE)
    resource.setrlimit(resource.RLIMIT_FSIZE, (100_000, limits[1]))
    try:
        with pytest.raises(hone.HoneError, match="set TMPDIR"):
            hone.dataset("d@1", client=Canned(SMALL + 4))
    finally:
        resource.setrlimit(resource.RLIMIT_FSIZE, limits)


@pytest.mark.parametrize("method", ["fork", "spawn", "forkserver"])
def test_workers_share_one_download_of_the_scenarios(
    server: Server, monkeypatch: pytest.MonkeyPatch, method: str
) -> None:
    expected = [(s.digest, s.scenario) for s in hone.dataset("made@1", server=server.url).shuffle(1)[:20]]
    monkeypatch.setattr("hone._utils.spool.SMALL", 100)
    downloads = []

    def count(_: int, answer: bytes) -> bytes:
        downloads.extend([1] if b'"rows/1"' in answer else [])
        return answer

    with proxy(server.port, count) as network:
        data = hone.dataset("made@1", server=network.url).shuffle(1)
        context = multiprocessing.get_context(method)
        results = context.Queue()
        workers = [context.Process(target=read, args=(data, data[:20], results)) for _ in range(2)]
        for worker in workers:
            worker.start()
        assert [results.get(timeout=120) for _ in workers] == [expected] * 2
        for worker in workers:
            worker.join()
        assert data[0].scenario == expected[0][1]
    assert len(downloads) == 1
    assert pickle.loads(pickle.dumps(data.rows)) == data.rows


def read(data: hone.Dataset, part: hone.Dataset, results: Any) -> None:
    assert part.rows == data.rows[:20]
    results.put([(s.digest, dict(s.scenario)) for s in data.__getitems__(range(20))])


def test_a_torn_download_of_scenarios_starts_again(server: Server) -> None:
    expected = [s.scenario for s in hone.dataset("made@1", server=server.url)]
    with proxy(server.port, lambda n, answer: answer[: -9_000 if n == 5 else None]) as network:
        samples = list(hone.dataset("made@1", server=network.url))
        assert network.count == 5
        assert [s.scenario for s in samples] == expected
        assert network.count == 7


def test_scores_keep_their_positions_across_chunks_and_posts(server: Server, monkeypatch: pytest.MonkeyPatch) -> None:
    import pandas as pd  # here, because spawned workers import this module

    monkeypatch.setattr("hone._outcomes.run.SCORES_PER_POST", 1_000)
    monkeypatch.setattr("hone._utils.spool.SMALL", 100)
    data = hone.dataset("made@1", server=server.url)
    samples: list[Any] = list(data.rows)
    samples[1100] = "sha256:" + "1" * 64
    scores = pd.Series(map(float, range(1200)), index=[-i / 2 for i in range(1200)])
    run = hone.Run(server.url, space="shapes", model="chunked@1")
    run.log_scores(data[:2], [0, 1])
    run.log_scores(iter(samples), scores)
    scores.iloc[:] = -1  # the run has its own copy
    with pytest.raises(hone.HoneError, match=r"1 of 1202 rows .* score 1103 of the run"):
        run.close()
    query = "select sum(score) as total from shapes.scores where model_line = 'chunked'"
    total = server.client.sql(query)[0]["total"]
    assert total == 0 + 1 + sum(range(1200)) - 1100


class Slow(threading.Condition):
    """A condition with a simulated clock: the server answers one post for each wait, which takes 40 seconds."""

    def __init__(self, run: hone.Run, answers: int) -> None:
        super().__init__()
        self.turns, self.answers, self.now = threading.Semaphore(0), answers, 0.0
        self.run, run._changed, run._post = run, self, lambda _: self.turns.acquire() and None

    def wait_for(self, predicate: Callable[[], bool], timeout: float | None = None) -> bool:
        if timeout is None or threading.current_thread() is self.run._thread:
            return super().wait_for(predicate, timeout)
        end = self.now + timeout
        while not predicate() and self.answers and self.now + 40 <= end:
            self.answers, self.now = self.answers - 1, self.now + 40
            seen = self.run._replies
            self.turns.release()
            assert super().wait_for(lambda: self.run._replies > seen, 60)  # noqa: B023
        return predicate()


def backlog(answers: int, **options: Any) -> SimpleNamespace:
    run = hone.Run("http://127.0.0.1:9", space="s", model="slow@1", trained_on=(), **options)
    clock = Slow(run, answers)
    for _ in range(10):
        run.log_scores(["a", "b"], [0, 1])
    return SimpleNamespace(run=run, clock=clock)


def test_there_is_no_total_deadline_while_posts_are_acknowledged() -> None:
    slow = backlog(answers=10)
    slow.run.close(timeout=60)
    assert (slow.run.posted_scores, slow.clock.now) == (20, 400)


def test_a_server_that_stops_answering_is_unavailable() -> None:
    with pytest.raises(hone.Unavailable, match="and 8 scores"):
        backlog(answers=6).run.close(timeout=60)


def test_outcomes_wait_behind_acknowledged_scores_and_are_not_dropped() -> None:
    run = backlog(answers=13, batch=1, queue=1, block=60).run
    run.log({"example": name, "scenario": {}, "correct": True} for name in "abc")
    run.close()
    assert (run.posted, run.dropped) == (3, 0)


def test_an_interrupted_job_does_not_wait_for_the_whole_queue(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("hone._outcomes.run.FLUSH_TIMEOUT", 100)
    run = backlog(answers=10).run
    with pytest.raises(KeyboardInterrupt), run:
        raise KeyboardInterrupt
    assert run.posted_scores == 4
