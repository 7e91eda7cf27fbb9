"""Fixtures of the tests that `just orchestrators` runs."""

import os
import socket
from collections.abc import Iterator

import pytest

from processes import Processes

FALLBACK_TUNNELS = {"tunl0", "sit0", "ip6tnl0", "gre0", "gretap0", "erspan0"}
"""Unconfigured interfaces that kernel modules add to every network namespace."""


@pytest.fixture(scope="session", autouse=True)
def isolated() -> None:
    """Refuses to run on the machine's own network, and removes the settings of the user's own clusters."""
    if [name for _, name in socket.if_nameindex() if name not in FALLBACK_TUNNELS] != ["lo"]:
        pytest.exit("these tests need a network with only loopback: run `just orchestrators`", returncode=2)
    for name in list(os.environ):
        if name.startswith(("HONE_", "AWS_", "RAY_", "KUBE", "HELM_")) or name.lower().endswith("_proxy"):
            del os.environ[name]


@pytest.fixture(scope="module")
def processes(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Processes]:
    started = Processes(tmp_path_factory.mktemp("run"))
    yield started
    started.kill()
