"""A new result for an image replaces all its objects (C22)."""

import itertools
from typing import Any

import pytest

import hone
from servers import Server

FIRST = {"a": ["true:nut:0", "false:nut:1"], "b": ["false:nut:0"], "c": ["true:nut:0"], "d": ["true:nut:0"], "e": [""]}
SECOND = {
    "a": ["true:nut:0", "true:nut:1"],
    "b": [""],
    "c": ["false:nut:0"],
    "d": ["true:nut:0", "true:nut:1", "false:nut:2"],
    "e": ["true:nut:0"],
}
NUMBERS = itertools.count()


def rows_of(result: dict[str, list[str]]) -> list[dict[str, Any]]:
    return [
        {"example": image, "correct": not name.startswith("false"), "scenario": {"light": "day"}}
        | ({"object": name} if name else {})
        for image, names in result.items()
        for name in names
    ]


def stored(server: Server, table: str, line: str) -> dict[str, list[str]]:
    query = f"SELECT example, coalesce(object, '') AS name FROM shapes.{table} WHERE model_line = '{line}'"
    result: dict[str, list[str]] = {}
    for row in server.client.sql(query + " AND eval_set = 'field' ORDER BY example, name LIKE 'false%', name"):
        result.setdefault(row["example"], []).append(row["name"])
    return result


@pytest.mark.parametrize("batch", [1, 3, None])
@pytest.mark.parametrize("first_job", ["killed", "sealed", "dated", "late"])
def test_the_second_job_replaces_the_objects_of_the_first(server: Server, first_job: str, batch: int | None) -> None:
    line = f"replaced-{next(NUMBERS)}"
    options: dict[str, Any] = {"space": "shapes", "model": f"{line}@1", "batch": batch}
    if first_job == "late":
        with hone.Run(server.url, eval_set="test", **options) as run:
            run.log(rows_of({"z": [""]}))
    options |= {"eval_set": "field", "captured_at": "2024-03-04" if first_job == "dated" else None}

    first = hone.Run(server.url, **options)
    first.log(rows_of(FIRST))
    if first_job == "sealed":
        first.seal()
    else:
        first.close()
    with hone.Run(server.url, **options) as second:
        second.log(rows_of(SECOND))

    assert stored(server, "current_outcomes", line) == SECOND
    assert stored(server, "outcomes", line) == (FIRST if first_job == "sealed" else SECOND)  # these steer


@pytest.mark.parametrize("change", ["none", "first row"])
def test_a_named_run_keeps_the_objects_of_its_duplicate_batches(server: Server, change: str) -> None:
    line = f"replaced-{next(NUMBERS)}"
    options: dict[str, Any] = {"space": "shapes", "model": f"{line}@1", "eval_set": "field", "run": "n", "batch": 1}
    rows = rows_of({"d": SECOND["d"]})
    killed = hone.Run(server.url, **options)
    killed.log(rows[:2])
    killed.close()

    rows[0]["correct"] = change == "none"
    with hone.Run(server.url, **options) as restarted:
        restarted.log(rows)
    assert stored(server, "outcomes", line) == {"d": SECOND["d"]}
