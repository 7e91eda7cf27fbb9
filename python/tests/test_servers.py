import json
import pickle
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import closing
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from types import SimpleNamespace
from typing import Any

import pytest

import hone
from hone._http import retry
from hone._http.nodes import DEFAULT_SERVER, MAX_LEARNT, Servers, redirected


class Cluster:
    """Some nodes, of which one may lead; the others name it."""

    def __init__(self, size: int) -> None:
        self.leader: int | None = None
        self.asked: list[list[str]] = [[] for _ in range(size)]
        self.received: list[bytes] = []
        self.credentials: list[tuple[int, str]] = []
        self.silent = threading.Event()  # set: the leader of the beginning says nothing
        self.limit = 1 << 30  # bytes of a body, as a proxy has it
        self.slow = 0.0  # seconds that the first node takes for a POST
        self.over = threading.Event()
        self._nodes = [self._node(number) for number in range(size)]
        self.urls = [f"http://127.0.0.1:{node.server_port}" for node in self._nodes]

    def _node(self, number: int) -> ThreadingHTTPServer:
        cluster = self

        class Node(BaseHTTPRequestHandler):
            protocol_version = "HTTP/1.1"

            def handle_expect_100(self) -> bool:
                if cluster.leader == number:  # who does not lead does not want the body
                    self.send_response_only(100)
                    self.end_headers()
                return True

            def answer(self) -> None:
                cluster.asked[number].append(f"{self.command} {self.path}")
                cluster.credentials.append((number, self.headers.get("Authorization") or ""))
                status, location, body = 200, "", b'{"node": "n%d"}' % number
                if cluster.leader is None:
                    status, body = 503, b"there is no leader"
                elif cluster.leader != number:
                    status, location, body = 307, cluster.urls[cluster.leader] + self.path, b""
                else:
                    content = self.rfile.read(int(self.headers.get("Content-Length") or 0))
                    if len(content) > cluster.limit:
                        self.send_error(413)
                        return
                    cluster.received.append(content)
                    if number == 0 and cluster.silent.is_set():
                        cluster.over.wait()
                        return
                    if number == 0 and self.command == "POST":
                        time.sleep(cluster.slow)
                self.send_response(status)
                self.send_header("Content-Length", str(len(body)))
                if location:
                    self.send_header("Location", location)
                self.end_headers()
                if self.command != "HEAD":
                    self.wfile.write(body)

            do_GET = do_POST = do_HEAD = answer  # noqa: N815

            def log_message(self, *_: Any) -> None:
                pass

        server = ThreadingHTTPServer(("127.0.0.1", 0), Node)
        server.daemon_threads = True
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        return server

    def kill(self, number: int) -> None:
        self._nodes[number].shutdown()
        self._nodes[number].server_close()

    def close(self) -> None:
        self.over.set()
        for number in range(len(self._nodes)):
            self.kill(number)

    def client(self, *numbers: int, patience: float = 0.0) -> hone.Client:
        return hone.Client(",".join(self.urls[number] for number in numbers), patience=patience)

    def counts(self) -> list[int]:
        counted = [len(asked) for asked in self.asked]
        self.asked = [[] for _ in counted]
        return counted


@pytest.fixture
def cluster() -> Iterator[Cluster]:
    with closing(Cluster(3)) as nodes:
        yield nodes


def test_the_list() -> None:
    for given, want in (
        ("", (DEFAULT_SERVER,)),
        (" , ", (DEFAULT_SERVER,)),
        ("n1:7070", ("http://n1:7070",)),
        ("http://n1/hone/", ("http://n1/hone",)),
        ("n1, https://n2:1/,,n1", ("http://n1", "https://n2:1")),
        ("[::1]:7070", ("http://[::1]:7070",)),
        ("https://ann:secret@n1:1/hone", ("https://n1:1/hone",)),
    ):
        assert Servers(given).turn() == want
    for given in ("ftp://n1", "n1,http://", "http://n1?x=1", "n1:port", "n1:99999", "n1#x"):
        with pytest.raises(hone.HoneError, match="is not a server's URL"):
            hone.Client(given)


def test_the_turn() -> None:
    servers = Servers("a,b,c")
    steps: list[tuple[Callable[[str], None], str, str]] = [
        (servers.answered, "b", "bca"),
        (servers.failed, "a", "bca"),
        (servers.failed, "b", "cab"),
        (servers.answered, "x", "xcab"),
        (servers.answered, "a", "abxc"),
        (servers.failed, "x", "abc"),
        (servers.failed, "x", "abc"),
    ]
    for step, server, want in steps:
        step(f"http://{server}")
        assert "".join(url.removeprefix("http://") for url in servers.turn()) == want
    for number in range(3 * MAX_LEARNT):
        servers.answered(f"http://x{number}")
    assert len(servers.turn()) == 3 + MAX_LEARNT
    assert servers.turn()[0] == f"http://x{3 * MAX_LEARNT - 1}"
    assert pickle.loads(pickle.dumps(hone.Client("a,b"))).server == "http://a,http://b"


def test_where_a_redirect_leads() -> None:
    assert redirected("http://n1/base", "/v1/x?y=1", "http://n2:1/v1/x?y=1") == "http://n2:1"
    assert redirected("http://n1", "/v1/x", "//n2/hone/v1/x") == "http://n2/hone"
    for location, why in (
        ("https://n2/v1/x", "another scheme"),
        ("ws://n2/v1/x", "another scheme"),
        ("http://n2/v1/y", "a different path or query"),
        ("http://n2/v1/x?y=1", "a different path or query"),
        ("http://u:p@n2/v1/x", "not a valid URL"),
        ("http://n2:99999/v1/x", "not a valid URL"),
        ("", "not a valid URL"),
    ):
        with pytest.raises(hone.Unavailable, match=why):
            redirected("http://n1", "/v1/x", location)


@pytest.mark.parametrize("given", [(0,), (0, 1, 2)])
def test_the_leader_is_followed_and_remembered(cluster: Cluster, given: tuple[int, ...]) -> None:
    cluster.leader = 2
    client = cluster.client(*given)
    for _ in range(3):
        assert client.post("/v1/sql", {"query": "q"})["node"] == "n2"
    assert cluster.counts() == [1, 0, 3]
    assert cluster.received == [b'{"query": "q"}'] * 3
    cluster.leader = None
    with pytest.raises(hone.Unavailable, match="there is no leader") as error:
        client.status()
    assert all(url in str(error.value) for url in cluster.urls if given == (0, 1, 2))
    client.patience = 10.0
    elected = threading.Timer(0.3, lambda: setattr(cluster, "leader", 1))
    elected.start()
    assert client.status() == {"node": "n1"}
    cluster.counts()
    client.status()
    assert cluster.counts() == [0, 1, 0]


def test_a_dead_leader(cluster: Cluster) -> None:
    cluster.leader = 0
    client = cluster.client(0, 1, 2)
    client.status()
    cluster.kill(0)
    with pytest.raises(hone.Unavailable) as error:
        client.status()
    for url, why in zip(cluster.urls, ("refused", f"names {cluster.urls[0]}", f"names {cluster.urls[0]}")):
        assert f"{url}: " in str(error.value)
        assert why in str(error.value)
    cluster.leader = 1
    assert client.status() == {"node": "n1"}
    cluster.kill(1)
    cluster.kill(2)
    with pytest.raises(hone.Unavailable, match="hone serve starts one"):
        client.status()


def test_a_silent_leader(cluster: Cluster, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("hone._http.request.FIRST_LEADER_CHECK", 0.1)
    monkeypatch.setattr("hone._http.request.LEADER_CHECK_INTERVAL", 0.1)
    cluster.leader = 0
    cluster.silent.set()
    client = cluster.client(0, 1, 2)
    deposed = threading.Timer(1.0, lambda: setattr(cluster, "leader", 2))
    began = time.monotonic()
    deposed.start()
    assert client.post("/v1/sql", {"query": "q"}) == {"node": "n2"}
    assert time.monotonic() - began >= 1.0  # as long as it leads it is waited for
    assert [asked for asked in cluster.asked[0] if asked != "HEAD /v1/status"] == ["POST /v1/sql"]


def test_a_busy_leader_of_two_names(cluster: Cluster, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("hone._http.request.FIRST_LEADER_CHECK", 0.1)
    monkeypatch.setattr("hone._http.request.LEADER_CHECK_INTERVAL", 0.1)
    monkeypatch.setattr("hone._http.transport.SELF_TIMEOUT", 60)  # the leader is busy, and not paused
    cluster.leader, cluster.slow = 0, 1.0
    client = hone.Client(f"{cluster.urls[0].replace('127.0.0.1', 'localhost')},{cluster.urls[1]}")
    assert client.post("/v1/sql", {"query": "q"}) == {"node": "n0"}
    assert [asked for asked in cluster.asked[0] if asked != "HEAD /v1/status"] == ["POST /v1/sql"]
    assert len(cluster.asked[0]) > 1


def test_redirects_end(cluster: Cluster) -> None:
    cluster.leader = 1
    cluster.urls[1] = cluster.urls[0]  # it is said to be node 0, which says the same
    with pytest.raises(hone.Unavailable, match="names"):
        cluster.client(0).status()
    assert cluster.counts() == [1, 0, 0]


def test_a_large_body_goes_to_the_leader_alone(cluster: Cluster) -> None:
    cluster.leader = 1
    client = cluster.client(0)
    for _ in range(2):
        client.post("/v1/sql", {"query": "q" * 5_000_000})
    assert cluster.counts() == [1, 2, 0]
    assert [len(body) > 5_000_000 for body in cluster.received] == [True, True]


def test_credentials_go_to_the_servers_that_were_named(cluster: Cluster, monkeypatch: pytest.MonkeyPatch) -> None:
    cluster.leader = 1
    monkeypatch.setenv("HONE_TOKEN", "t\n")
    with_user = cluster.urls[0].replace("//", "//ann:se%2Ccret@")
    basic = "Basic YW5uOnNlLGNyZXQ="
    for named, want in (
        (cluster.urls[0], ["Bearer t", ""]),
        (with_user, [basic, ""]),
        (f"{with_user},{cluster.urls[1]}", [basic, "Bearer t"]),
    ):
        client = hone.Client(named, patience=0)
        assert client.status() == {"node": "n1"}
        assert cluster.credentials == [(0, want[0]), (1, want[1])]
        assert "ann" not in repr(client)
        cluster.credentials = []
    for wrong in ("http://ann:secret@", "http://ann:se,cret@n1", "http://ann:se/cret@n1", "ftp://ann:secret@n1"):
        with pytest.raises(hone.HoneError, match="%2C") as refused:
            hone.Client(wrong)
        assert "cret" not in str(refused.value)


def test_outcomes_count_over_an_election(cluster: Cluster) -> None:
    with hone.Run(space="s", model="m@1", batch=10, client=cluster.client(0, 1, 2)) as run:
        run.log([{"example": str(n), "scenario": {}, "correct": True} for n in range(95)])
        cluster.leader = 2
        run.flush(10)
        cluster.leader = 0
        run.log({"example": "last", "scenario": {}, "correct": True})
    assert run.posted == 96
    assert sum(body.count(b"\n") for body in cluster.received) == 96


def test_batches_become_as_small_as_a_proxy_wants_them(cluster: Cluster) -> None:
    cluster.leader, cluster.limit = 0, 200
    rows = [{"example": str(n), "scenario": {}, "correct": True} for n in range(50)]
    rows[30]["example"] = "long" * 100
    run = hone.Run(space="s", model="m@1", client=cluster.client(0))
    run.log(rows)
    with pytest.raises(hone.HoneError, match="client_max_body_size"):
        run.close()
    assert (run.posted, run.refused) == (49, 1)
    posted = [json.loads(line)["example"] for body in cluster.received for line in body.splitlines() if b"exa" in line]
    assert posted == [row["example"] for row in rows if row != rows[30]]


@pytest.mark.parametrize(
    ("held", "answered", "least", "most"),
    [([0.0], 0, 10, 10), ([6.0], 0, 12, 20), ([60.0, 40.0, 0.0], 4, 100, 110)],
    ids=["nobody is there", "nobody leads", "a wait breaks off twice"],
)
def test_patience(monkeypatch: pytest.MonkeyPatch, held: list[float], answered: int, least: float, most: float) -> None:
    now, tries = 0.0, 0

    def sleep(seconds: float) -> None:
        nonlocal now
        now += seconds

    monkeypatch.setattr("hone._http.retry.time", SimpleNamespace(monotonic=lambda: now, sleep=sleep))

    def attempt() -> int:
        nonlocal tries
        sleep(held[min(tries, len(held) - 1)])
        tries += 1
        if tries == answered:
            return tries
        raise hone.Unavailable("no leader", status=503)

    if answered:
        assert retry.patiently(attempt, 10) == answered
    else:
        with pytest.raises(hone.Unavailable):
            retry.patiently(attempt, 10)
    assert least <= round(now, 6) <= most
