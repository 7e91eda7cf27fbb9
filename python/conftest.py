"""Fixtures: the binary, test servers, and the names that docstring examples assume."""

import inspect
import os
import re
import shutil
import subprocess
from collections.abc import Callable, Generator, Iterator
from typing import Any
from unittest import mock

import pytest

os.environ.setdefault("OPENBLAS_NUM_THREADS", "1")  # matrices are small, and other tests run in parallel

import hone
from hone._data.provenance import lessons
from hone._http.heartbeat import Heartbeat
from parts import with_space
from servers import ROOT, Server

TRAINING_LIBRARIES = "|".join(
    re.findall(r"^(\w+)==", (ROOT / "python/requirements-clients.txt").read_text(), re.MULTILINE)
)

# The reasons why CI may skip a test: bpy, which is for examples/blender; docstring examples that are marked +SKIP;
# and the training libraries, except in .ci/clients, which installs them.
TRAINING = "" if os.environ.get("HONE_CLIENTS") else f"|{TRAINING_LIBRARIES}"
OPTIONAL = re.compile(rf"\b(bpy{TRAINING})\b|\+SKIP", re.IGNORECASE)


def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    """Leave out the tests above the size HONE_LONG, and in .ci/clients those that .ci/python has run.

    A test that needs the binary is medium, unless it is marked as large.
    """
    size = os.environ.get("HONE_LONG")
    if size in ("small", "medium"):
        items[:] = [item for item in items if not item.get_closest_marker("large")]
    if size == "small":
        items[:] = [item for item in items if "binary" not in getattr(item, "fixturenames", ())]
    if os.environ.get("HONE_CLIENTS") and not os.environ.get("HONE_EXHAUSTIVE"):
        items[:] = filter(may_be_skipped, items)


def may_be_skipped(item: Any) -> bool:
    """Whether a test, or its module as a whole, depends on an optional library."""
    if item.get_closest_marker("skipif") or "logs" in item.fixturenames:  # the installed trackers write the logs
        return True
    imports = rf'importorskip\("({TRAINING_LIBRARIES})"'
    in_module = re.search(rf"^\S.*{imports}", inspect.getsource(item.module), re.MULTILINE)
    return bool(in_module or re.search(imports, inspect.getsource(item.function)))


def pytest_sessionfinish(session: pytest.Session) -> None:
    """Fail a CI run that skipped a test for another reason than a missing optional library."""
    reporter: Any = session.config.pluginmanager.get_plugin("terminalreporter")
    for report in reporter.stats.get("skipped", []) if os.environ.get("CI") else []:
        if not OPTIONAL.search(reason := report.longrepr[2]):
            reporter.write_line(f"\nunexpected skip of {report.nodeid}: {reason}")
            session.exitstatus = pytest.ExitCode.TESTS_FAILED


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(item: pytest.Item) -> Generator[None, pytest.TestReport, pytest.TestReport]:
    """Add the end of each of its servers' logs to the report of a failed test."""
    report = yield
    for name, fixture in getattr(item, "funcargs", {}).items() if report.failed else ():
        if isinstance(fixture, Server) and (fixture.directory / "log").exists():
            lines = (fixture.directory / "log").read_text(errors="replace").splitlines()
            report.sections.append((f"the log of {name}", "\n".join(lines[-50:])))
    return report


@pytest.fixture(autouse=True)
def _names_in_docstrings(doctest_namespace: dict[str, Any]) -> None:
    doctest_namespace["hone"] = hone


@pytest.fixture(autouse=True)
def _forget_training_data() -> None:
    """A test's runs do not record the datasets that other tests read."""
    lessons.__init__()


@pytest.fixture(autouse=True)
def _stop_heartbeats() -> Iterator[None]:
    """A run that a test leaves open does not report the datasets of later tests, or write into their logs."""
    with mock.patch.object(Heartbeat, "__init__", autospec=True, side_effect=Heartbeat.__init__) as started:
        yield
    for call in started.call_args_list:
        call.args[0].stop()


@pytest.fixture(scope="session")
def binary(tmp_path_factory: pytest.TempPathFactory) -> str:
    """The hone binary: HONE_BINARY, or built from this checkout."""
    if named := os.environ.get("HONE_BINARY"):
        return named
    if shutil.which("go") is None:
        pytest.skip("neither HONE_BINARY nor go is there")
    built = str(tmp_path_factory.mktemp("binary") / "hone")
    subprocess.run(["go", "build", "-o", built, "./cmd/hone"], cwd=ROOT, check=True)
    return built


@pytest.fixture(scope="session")
def new_server(binary: str, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Callable[[], Server]]:
    """Starts servers that have the examples' space and policy."""
    servers: list[Server] = []

    def start() -> Server:
        server = Server(binary, tmp_path_factory.mktemp("server"))
        servers.append(server)
        server.start()
        server.hone("space", "put", "examples/shapes/space.yaml")
        server.hone("policy", "put", "examples/policy.yaml")
        return server

    yield start
    for server in servers:
        server.stop()


@pytest.fixture(scope="session")
def server(new_server: Callable[[], Server]) -> Server:
    """A server and a worker, with one round of the campaign "made" published."""
    server = new_server()
    server.work()
    server.campaign("made", line="maker", samples=1200)
    server.client.wait_for_round("made", 1, timeout=60)
    return server


@pytest.fixture(scope="session")
def parts(new_server: Callable[[], Server]) -> Server:
    """A server with the space of the module parts."""
    return with_space(new_server())
