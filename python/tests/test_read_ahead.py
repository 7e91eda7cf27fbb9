"""A dataset prefetches the batches of a loader that reads it in order."""

import multiprocessing
import pickle
import random
import threading
import time
from collections.abc import Sequence

import pytest

import hone
from hone._data.bundle import sample_digest
from proxy import proxy
from servers import Server


def unchanged(_: int, answer: bytes) -> bytes:
    return answer


def read(data: hone.Dataset, places: Sequence[int]) -> None:
    """Reads a batch as a DataLoader does, and checks that it has the samples at those places."""
    assert [sample.row for sample in data.__getitems__(places)] == [data.rows[place] for place in places]


def read_in_order(data: hone.Dataset, size: int, stop: int, *, worker: int = 0, workers: int = 1) -> None:
    for start in range(worker * size, stop, workers * size):
        read(data, range(start, min(start + size, stop)))


def prefetching_threads() -> set[threading.Thread]:
    return {thread for thread in threading.enumerate() if thread.name == "hone-dataset"}


@pytest.mark.parametrize(("size", "worker", "workers", "requests"), [(7, 0, 1, 5), (16, 2, 3, 3), (1, 1, 4, 3)])
def test_batches_in_order_share_requests(server: Server, size: int, worker: int, workers: int, requests: int) -> None:
    with proxy(server.port, unchanged) as network:
        data = hone.dataset("made@1", server=network.url).shuffle(3)
        before = network.count
        read_in_order(data, size, len(data), worker=worker, workers=workers)
        assert network.count - before == requests  # two batches show the pattern, and a request has 512 samples


def test_random_batches_are_not_prefetched(server: Server) -> None:
    rng = random.Random(1)
    with proxy(server.port, unchanged) as network:
        data = hone.dataset("made@1", server=network.url)
        before = network.count
        for _ in range(20):
            read(data, rng.sample(range(len(data)), 4))
        assert network.count - before == 20


@pytest.mark.parametrize("places", [range(4), range(12, 16), range(16, 18), range(16, 24), [17, 16, 18, 19], [-1], []])
def test_a_batch_may_leave_the_pattern(server: Server, places: Sequence[int]) -> None:
    data = hone.dataset("made@1", client=server.client)
    read_in_order(data, 4, 16)
    read(data, places)
    read_in_order(data, 4, 32)


def test_a_batch_beyond_the_end_is_an_error(server: Server) -> None:
    data = hone.dataset("made@1", client=server.client)[:18]
    read_in_order(data, 4, 16)
    with pytest.raises(IndexError):
        data.__getitems__(range(16, 20))


def test_a_failed_batch_can_be_read_again(server: Server) -> None:
    is_down = threading.Event()
    with proxy(server.port, lambda _, answer: b"" if is_down.is_set() else answer) as network:
        data = hone.dataset("made@1", client=hone.Client(network.url, patience=0))
        read_in_order(data, 4, 8)
        is_down.set()
        with pytest.raises(hone.Unavailable):
            read(data, range(8, 12))

        is_down.clear()
        read(data, range(8, 12))
        read(data, range(12, 16))


def test_only_about_one_batch_is_prefetched(server: Server, monkeypatch: pytest.MonkeyPatch) -> None:
    received: list[object] = []
    verify = sample_digest
    namespace = hone.dataset.__globals__  # the function hides its module
    monkeypatch.setitem(namespace, "sample_digest", lambda members: received.append(members) or verify(members))

    data = hone.dataset("made@1", client=server.client)
    read_in_order(data, 10, 30)
    time.sleep(0.3)
    assert len(received) <= 41  # one more waits for room in the buffer


def test_prefetching_ends_with_its_dataset(server: Server) -> None:
    of_other_tests = prefetching_threads()  # a traceback keeps a dataset until the next garbage collection
    data = hone.dataset("made@1", client=server.client)
    read_in_order(data, 4, 16)
    (thread,) = prefetching_threads() - of_other_tests

    del data

    thread.join(30)
    assert not thread.is_alive()


def test_other_processes_continue_without_the_prefetched_samples(server: Server) -> None:
    data = hone.dataset("made@1", client=server.client)
    read_in_order(data, 4, 16)
    read(pickle.loads(pickle.dumps(data)), range(16, 20))

    child = multiprocessing.get_context("fork").Process(target=read, args=(data, range(16, 20)))
    child.start()
    child.join()
    assert child.exitcode == 0
    read(data, range(16, 20))
