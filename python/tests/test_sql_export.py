"""Results of any size leave the server through a file, or through hone slices."""

import json
import os
import subprocess
from collections.abc import Callable
from pathlib import Path

import pytest

import hone
from servers import Server, wait_until

MANY = "SELECT i, md5(i::VARCHAR) AS text FROM range(300000) r(i)"
FAILS_LATE = "SELECT if(i < 400000, md5(i::VARCHAR), error('bad row ' || i)) AS text FROM range(500000) r(i)"
FORMATS = ["csv", "ndjson", "arrow", "parquet"]


def test_a_result_is_saved_whole(server: Server, tmp_path: Path) -> None:
    answer = server.client.sql(MANY)
    answer.save(tmp_path / "rows.csv")
    assert len((tmp_path / "rows.csv").read_text().splitlines()) == 300_001
    with pytest.raises(hone.HoneError, match=r"must end in one of \.parquet"):
        answer.save(tmp_path / "rows.xlsx")


@pytest.mark.parametrize("name", FORMATS)
def test_a_failed_save_says_why_and_keeps_the_earlier_file(server: Server, tmp_path: Path, name: str) -> None:
    path = tmp_path / f"rows.{name}"
    path.write_text("earlier")
    with pytest.raises(hone.HoneError, match="bad row 400000"):
        server.client.sql(FAILS_LATE).save(path)
    assert [file.read_text() for file in tmp_path.iterdir()] == ["earlier"]


def test_a_failed_conversion_says_why(server: Server) -> None:
    pytest.importorskip("pyarrow")
    answer = server.client.sql(FAILS_LATE)
    for convert in (answer.arrow, answer.__len__):
        with pytest.raises(hone.HoneError, match="bad row 400000"):
            convert()


@pytest.mark.parametrize("name", FORMATS)
def test_a_failed_command_says_why_and_leaves_no_rows(server: Server, binary: str, tmp_path: Path, name: str) -> None:
    command = [binary, "sql", "--server", server.url, "--output", name, FAILS_LATE]
    path = tmp_path / "rows"
    path.write_text("earlier")
    with path.open("ab") as file:
        done = subprocess.run(command, stdout=file, stderr=subprocess.PIPE, check=False)
    assert (done.returncode != 0, path.read_text()) == (True, "earlier")
    assert b"bad row 400000" in done.stderr

    piped = subprocess.run(command, capture_output=True, check=False)
    assert piped.stdout.splitlines()[-1].startswith(b"#hone: the result is incomplete: ")


def test_slices_of_a_model_version(server: Server, binary: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("HONE_SERVER", server.url)
    monkeypatch.setenv("PATH", f"{Path(binary).parent}{os.pathsep}{os.environ['PATH']}")
    for version, dark_failures in (("1", 1), ("2", 5)):
        with hone.Run(space="shapes", model=f"sliced@{version}", eval_set="sliced") as run:
            for i in range(600):
                is_dark = i % 7 < 2
                fails = i % 10 < (dark_failures if is_dark else 1)
                scenario = {"light": "low" if is_dark else "day"}
                run.log({"example": f"{i}.png", "scenario": scenario, "label": "a", "prediction": "ab"[fails]})

    assert [found.sql for found in hone.slices("sliced@2")] == ["light = 'low'"]
    command = [binary, "slices", "sliced@2", "--compare", "sliced@1", "--output", "json"]
    regressions = json.loads(subprocess.run(command, capture_output=True, check=True).stdout)
    assert [found["name"] for found in regressions] == ["light=low"]
    with pytest.raises(hone.HoneError, match="sliced@3 is no file, and the server has no outcomes"):
        hone.slices("sliced@3")


def test_json_and_yaml_have_all_rows_or_fail(server: Server, binary: str) -> None:
    query = "SELECT i, -i AS i FROM range(12000) r(i)"
    assert json.loads(server.hone("sql", "--output", "json", query))[11_999:] == [{"i": 11_999, "i_1": -11_999}]
    assert server.hone("sql", "--output", "yaml", query).count("i_1:") == 12_000
    with pytest.raises(hone.HoneError, match="more than 10000 rows"):
        server.client.get("/v1/sql", {"q": query, "format": "json"})

    for name in ("json", "yaml"):
        command = [binary, "sql", "--server", server.url, "--output", name, FAILS_LATE]
        done = subprocess.run(command, capture_output=True, check=False)
        assert (done.returncode != 0, done.stdout) == (True, b"")
        assert b"bad row 400000" in done.stderr


def test_json_lists_all_assets_unless_a_limit_is_set(new_server: Callable[[], Server], tmp_path: Path) -> None:
    server = new_server()
    for number in range(101):
        (tmp_path / f"{number}.txt").write_text(f"the text {number}")
    server.hone("asset", "import", str(tmp_path), "--license", "CC0-1.0")
    assert len(json.loads(server.hone("asset", "list", "--output", "json"))) == 101
    assert len(json.loads(server.hone("asset", "list", "--output", "json", "--limit", "100"))) == 100


def test_an_export_of_outcomes_can_be_pushed_again(new_server: Callable[[], Server], tmp_path: Path) -> None:
    server = new_server()
    levels = ["-10dB", "+10dB", "=x", "'=x", "'tis"]
    (tmp_path / "space.json").write_text(json.dumps({"name": "s", "factors": [{"name": "snr", "levels": levels}]}))
    server.hone("space", "put", str(tmp_path / "space.json"))
    with hone.Run(space="s", model="m@1", client=server.client) as run:
        run.log([{"example": "@" + level, "scenario": {"snr": level}, "correct": True} for level in levels])

    query = "SELECT example, snr, correct FROM s.outcomes WHERE model_version = '{}' ORDER BY example"
    file = tmp_path / "outcomes.csv"
    server.client.sql(query.format(1)).save(file)
    server.hone("outcomes", "push", str(file), "--space", "s", "--model", "m@2")
    assert server.client.sql(query.format(2)) == server.client.sql(query.format(1)) != []


def test_json_lists_the_whole_review_queue(new_server: Callable[[], Server], tmp_path: Path) -> None:
    server = new_server()
    server.work()
    (tmp_path / "campaign.yaml").write_text(
        "{name: queued, space: shapes, generator: shapes, make: [{count: 60}], false_rejections: 0.01, "
        "gates: [{artifacts: {checks: [noise]}}]}"
    )
    server.hone("campaign", "create", str(tmp_path / "campaign.yaml"))
    wait_until(lambda: server.client.campaign("queued")["state"], lambda state: state == "done")
    assert len(json.loads(server.hone("review", "list", "queued", "--output", "json"))["items"]) == 60
