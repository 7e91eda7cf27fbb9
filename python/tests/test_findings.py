"""hone.slices finds failing slices in a table, without a server."""

import os
import random
from pathlib import Path
from typing import Any

import pytest

import hone


@pytest.fixture(autouse=True)
def program_on_path(binary: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    (tmp_path / "hone").symlink_to(binary)
    monkeypatch.setenv("PATH", f"{tmp_path}{os.pathsep}{os.environ['PATH']}")


def evaluations(failing: str = "<b>$x$") -> list[dict[str, Any]]:
    rng = random.Random(1)
    sites = ["dock", "hall", "<b>$x$"] * 300
    return [
        {"id": f"e{i}", "site": site, "correct": rng.random() > (0.6 if site == failing else 0.1)}
        for i, site in enumerate(sites)
    ]


def test_a_list_of_rows() -> None:
    found = hone.slices(evaluations())
    assert [(f.slice, f.n, f.sql) for f in found] == [({"site": "<b>$x$"}, 300, "site = '<b>$x$'")]
    assert not any(example["correct"] for example in found[0].examples)
    assert "<b>" not in found._repr_html_()


def test_a_dataframe_with_an_index() -> None:
    pandas = pytest.importorskip("pandas")
    found = hone.slices(pandas.DataFrame(evaluations("hall")).set_index(["site", "id"]), error="not correct")
    assert found.to_pandas()["name"].tolist() == ["site=hall"]


def test_a_regression() -> None:
    found = hone.slices(evaluations("dock"), compare=evaluations("nowhere"))
    assert [(f.name, f.kind) for f in found] == [("site=dock", "regression")]
    assert found[0].elsewhere < 0.15
    assert found[0].rate > 0.5


def test_the_plot_has_a_bar_for_each_finding() -> None:
    figure = pytest.importorskip("matplotlib.figure").Figure()
    found = hone.slices(evaluations())
    assert [bar.get_width() for bar in found.plot(figure.subplots()).patches] == [found[0].rate]


def test_an_error_names_the_cause() -> None:
    with pytest.raises(hone.HoneError, match="corect"):
        hone.slices(evaluations(), error="not corect")
