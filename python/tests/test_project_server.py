"""In a project's folder, a client finds the project's data as the command does."""

import fcntl
import os
from collections.abc import Iterator
from pathlib import Path

import pytest

import hone
from hone._http.nodes import DEFAULT_SERVER
from servers import Server


@pytest.fixture
def project(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """A project with data. The working directory is a folder within it."""
    (tmp_path / ".hone" / "server").mkdir(parents=True)
    (tmp_path / "notebooks").mkdir()
    monkeypatch.chdir(tmp_path / "notebooks")
    monkeypatch.setenv("XDG_CONFIG_HOME", str(tmp_path))
    for name in ("HONE_SERVER", "HONE_TOKEN", "HONE_TOKEN_FILE"):
        monkeypatch.delenv(name, raising=False)
    return tmp_path


@pytest.fixture
def served(project: Path, binary: str) -> Iterator[Server]:
    server = Server(binary, project, "--data", str(project / ".hone" / "server")).start()
    yield server
    server.stop()


@pytest.mark.parametrize(("name", "lock"), [("kept", "kept"), ("served", "served"), ("address", ".")])
def test_an_address_counts_only_while_its_command_runs(project: Path, name: str, lock: str) -> None:
    (project / ".hone" / name).write_text("http://127.0.0.1:9")
    descriptor = os.open(project / ".hone" / lock, os.O_RDONLY)
    fcntl.flock(descriptor, fcntl.LOCK_EX)
    assert hone.Client().server == "http://127.0.0.1:9"

    os.close(descriptor)
    with pytest.raises(hone.Unavailable, match="is not running: start it there with hone open"):
        hone.Client(patience=0).status()


def test_a_named_server_and_a_nearer_project_come_first(project: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    assert hone.Client("n1").server == "http://n1"
    (project / "notebooks" / "hone.yaml").touch()
    assert hone.Client().server == DEFAULT_SERVER
    monkeypatch.chdir(project)
    monkeypatch.setenv("HONE_SERVER", "n2")
    assert hone.Client().server == "http://n2"


def test_the_state_of_another_user_above_the_folder_is_ignored(project: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(os, "geteuid", lambda: project.stat().st_uid + 1)
    assert hone.Client().server == DEFAULT_SERVER


def test_a_query_reads_the_project_with_its_server_and_without(served: Server, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("PATH", str(Path(served.binary).parent), prepend=os.pathsep)
    (served.directory / "space.yaml").write_text("{name: parts, factors: [{name: light, levels: [low]}]}")
    served.hone("space", "put", str(served.directory / "space.yaml"))
    client = hone.Client()
    query = "SELECT count(*) AS n FROM parts.outcomes"
    assert (client.server, client.sql(query)) == (served.url, [{"n": 0}])

    served.kill()
    assert client.sql(query) == [{"n": 0}]
    with pytest.raises(hone.HoneError, match="nothing"):
        client.sql("FROM nothing")
