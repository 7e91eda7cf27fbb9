"""The Python blocks of docs/analysts.md. test_get_started.py runs its commands and queries."""

import re
import time
from collections.abc import Callable
from typing import Any

import pytest

from servers import ROOT, Server

SAMPLES = 50


def counts_by_light(block: str) -> dict[str, int]:
    """Runs a block on the test server's space, which also has the factor light."""
    scope: dict[str, Any] = {}
    exec(block.replace("signs.", "shapes."), scope)
    return dict(zip(scope["frame"]["light"], scope["frame"]["samples"]))


def test_a_notebook_and_plain_duckdb_agree(new_server: Callable[[], Server], monkeypatch: pytest.MonkeyPatch) -> None:
    for library in ("duckdb", "pandas", "pyarrow"):
        pytest.importorskip(library)
    page = (ROOT / "docs" / "analysts.md").read_text(encoding="utf-8")
    notebook, plain_duckdb = re.findall(r"```python\n(.*?)```", page, re.DOTALL)

    server = new_server()
    server.work()
    server.campaign("made", line="maker", samples=SAMPLES)
    server.client.wait_for_round("made", 1, timeout=60)
    monkeypatch.setenv("HONE_SERVER", server.url)
    served = counts_by_light(notebook)
    assert sum(served.values()) >= SAMPLES

    def lake_agrees() -> bool:
        monkeypatch.chdir(server.directory)
        views = server.directory / "data" / "lake" / "tables.sql"
        return views.exists() and '"_shapes"' in views.read_text() and counts_by_light(plain_duckdb) == served

    # The lake's views lag behind the server.
    deadline = time.monotonic() + 60
    while not lake_agrees():
        assert time.monotonic() < deadline, f"the lake does not have the server's counts, {served}"
        time.sleep(0.5)
