"""A token is all that a client of a secure cluster needs (C34)."""

import base64
import os
import pickle
import ssl
import subprocess
import time
import zlib
from collections.abc import Iterator
from pathlib import Path

import pytest

import hone
from hone._http import tokens
from hone._http.nodes import Servers
from servers import Server

# The same as in api/token_test.go.
EXAMPLE = (
    "hone1_AAECAwAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAEDAxMjM0NTY3ODlhYmNkZWYCBAAAAAAAAAAAAAAAAAAAAAAAAA"
    "AAAAAAAAAAAAAAAAAFAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAGh0dHBzOi8vbjE6NzA3MCxodHRwczovL1s6OjFdOjcwODBZffDH"
)


def test_the_encoding_is_that_of_go() -> None:
    pins = (b"\4".ljust(32, b"\0"), b"\5".ljust(32, b"\0"))
    assert tokens.parse(EXAMPLE) == tokens.Token(("https://n1:7070", "https://[::1]:7080"), pins)
    assert tokens.parse("for a proxy") is None
    for end in range(len(tokens.PREFIX), len(EXAMPLE)):
        with pytest.raises(hone.HoneError, match="truncated or mistyped"):
            tokens.parse(EXAMPLE[:end])


def test_the_token_of_hone_login_is_only_for_its_servers(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    for name in ("HONE_SERVER", "HONE_TOKEN", "HONE_TOKEN_FILE"):
        monkeypatch.delenv(name, raising=False)
    monkeypatch.setenv("XDG_CONFIG_HOME", str(tmp_path))
    assert hone.Client().made_of()[2] == ""
    (tmp_path / "hone").mkdir()
    (tmp_path / "hone/token").write_text(EXAMPLE + "\n")
    for server, want in {"": EXAMPLE, "n1:7070": EXAMPLE, "https://n1:7070/": EXAMPLE, "n1:7070,other": ""}.items():
        assert hone.Client(server).made_of()[2] == want
    monkeypatch.setenv("HONE_TOKEN", "for a proxy")
    assert hone.Client().made_of()[2] == "for a proxy"


def test_where_a_token_is_sent() -> None:
    servers = Servers("n1:7070, proxy", EXAMPLE)
    assert servers.turn() == ("https://n1:7070", "https://proxy")
    assert [servers.trust(f"https://{host}").public for host in ("n1:7070", "proxy", "n9")] == [False, True, False]
    assert (servers.credentials("https://n9"), servers.credentials("http://n9")) == (f"Bearer {EXAMPLE}", "")
    with pytest.raises(hone.HoneError, match="would receive the token unencrypted"):
        Servers("http://n1:7070", EXAMPLE)


def test_the_token_file(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.delenv("HONE_SERVER", raising=False)
    monkeypatch.delenv("HONE_TOKEN", raising=False)
    monkeypatch.setenv("HONE_TOKEN_FILE", str(tmp_path / "token"))
    with pytest.raises(hone.HoneError, match=r"HONE_TOKEN_FILE: .*No such file"):
        hone.Client()
    (tmp_path / "token").write_text(EXAMPLE + "\n")
    assert hone.Client().server == "https://n1:7070,https://[::1]:7080"


class Cluster:
    """A secure leader and a follower."""

    def __init__(self, binary: str, directory: Path) -> None:
        self.binary, self.directory = binary, directory
        self.ca = self.hone("", "cluster", "ca", "--create", str(directory / "ca.key"))
        self.nodes = [Server(binary, directory), Server(binary, directory)]

    def start(self) -> None:
        for i, node in enumerate(self.nodes):
            flags = [f"--node=n{i}", f"--data={self.directory}/n{i}", f"--lake={self.directory}/lake"]
            flags += [f"--listen=127.0.0.1:{node.port}", "--peer-listen=127.0.0.1:0", f"--ca={self.directory}/ca.key"]
            node._serving = node._spawn("serve", *flags, *[f"--join=127.0.0.1:{self.nodes[0].port}"] * i)
        file, deadline = self.directory / "n0" / "operator.token", time.monotonic() + 120
        while not (file.exists() and (token := tokens.parse(file.read_text().strip())) and len(token.servers) == 2):
            assert time.monotonic() < deadline, (self.directory / "log").read_text()
            time.sleep(0.05)
        self.operator = file.read_text()

    def hone(self, token: str, *arguments: str) -> str:
        environment = {**os.environ, "HONE_SERVER": "", "HONE_TOKEN": token}
        return subprocess.check_output([self.binary, *arguments], env=environment, text=True).strip()


@pytest.fixture(scope="module")
def cluster(binary: str, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Cluster]:
    cluster = Cluster(binary, tmp_path_factory.mktemp("secure"))
    try:
        cluster.start()
        yield cluster
    finally:
        for node in cluster.nodes:
            node.stop()


def test_a_token_follows_a_redirect_to_the_leader(cluster: Cluster) -> None:
    client = hone.Client(f"localhost:{cluster.nodes[1].port}", token=cluster.operator)
    assert client.status()["role"] == "leader"
    assert client.sql(f"select length('{'x' * 70_000}') n") == [{"n": 70_000}]  # sent after 100 Continue
    assert pickle.loads(pickle.dumps(client)).status()["role"] == "leader"


def test_a_wrong_pin_is_not_retried(cluster: Cluster) -> None:
    token = tokens.parse(cluster.operator.strip())
    assert token
    raw = base64.urlsafe_b64decode(cluster.operator.strip().removeprefix(tokens.PREFIX) + "==")[:-4]
    raw = raw.replace(token.pins[0], bytes(32))
    wrong = tokens.PREFIX + base64.urlsafe_b64encode(raw + zlib.crc32(raw).to_bytes(4, "big")).decode()
    with pytest.raises(hone.HoneError, match="not from the CA that the token pins") as raised:
        hone.Client(",".join(token.servers), token=wrong, patience=3600).status()
    assert not isinstance(raised.value, hone.Unavailable)


def test_no_token_and_a_revoked_one(cluster: Cluster) -> None:
    leader = f"127.0.0.1:{cluster.nodes[0].port}"
    for scheme in ("http", "https"):
        with pytest.raises(hone.HoneError, match="set HONE_TOKEN or HONE_TOKEN_FILE"):
            hone.Client(f"{scheme}://{leader}", token="").status()
    client = hone.Client(leader, token=cluster.hone(cluster.operator, "token", "create", "job", "--role", "trainer"))
    client.status()
    cluster.hone(cluster.operator, "token", "revoke", "job")
    with pytest.raises(hone.HoneError, match="revoked"):
        client.status()


def test_nothing_can_be_appended_to_a_pinned_certificate(cluster: Cluster) -> None:
    der, token = ssl.PEM_cert_to_DER_cert(cluster.ca), tokens.parse(cluster.operator.strip())
    assert token
    assert (tokens._pin(der), tokens._pin(der + der), tokens._pin(der[:-1])) == (token.pins[0], b"", b"")
