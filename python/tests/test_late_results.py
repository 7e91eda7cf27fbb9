"""Labels that arrive after a model version was sealed."""

from datetime import date
from typing import Any

import pandas as pd
import pytest

import hone
from servers import Server


def examples(count: int, *, correct: bool = True) -> list[dict[str, Any]]:
    return [{"example": f"frame-{i}.png", "scenario": {"light": "day"}, "correct": correct} for i in range(count)]


def select(server: Server, query: str) -> list[tuple[Any, ...]]:
    return [tuple(row.values()) for row in server.client.sql(query)]


def test_late_runs_count_each_example_once_and_leave_sealed_sets_closed(server: Server) -> None:
    def evaluate(eval_set: str, rows: list[dict[str, Any]]) -> None:
        with hone.Run(server.url, space="shapes", model="audited@1", eval_set=eval_set, batch=4) as run:
            run.log(rows)

    evaluate("test", examples(3))
    list(hone.dataset("made@1", server=server.url)[:1])  # the training data of the job's next model
    evaluate("audit", examples(10))
    evaluate("audit", examples(6, correct=False))
    with pytest.raises(hone.HoneError, match="audited@1 is sealed"):
        evaluate("test", examples(4))

    counts = "SELECT eval_set, count(*), count_if(correct)::INT FROM shapes.outcomes WHERE model_line = 'audited'"
    assert select(server, counts + " GROUP BY ALL ORDER BY ALL") == [("audit", 10, 4), ("test", 3, 3)]
    assert select(server, "SELECT outcomes, trained_on FROM models WHERE model_line = 'audited'") == [(13, [])]


def test_each_set_is_observed_once_and_samples_are_not(server: Server) -> None:
    sample = next(iter(hone.dataset("made.eval@1", server=server.url)))
    for version in 1, 2:
        with hone.Run(server.url, space="shapes", model=f"watcher@{version}", observed_by="gate") as run:
            run.log(examples(5, correct=version == 1), eval_set="monday")
            run.log(examples(5), eval_set="tuesday")
            run.log({"sample": sample, "correct": True}, eval_set="made.eval@1")

    observed = "SELECT sum(things)::INT FROM shapes.observed WHERE source = 'gate' AND factor = 'light'"
    assert select(server, observed) == [(10,)]


def test_daily_runs_of_one_version_are_dated_and_corrected(server: Server) -> None:
    def daily_run(day: int) -> hone.Run:
        return hone.Run(server.url, space="shapes", model="deployed@1", run="daily", captured_at=date(2024, 3, day))

    for day in 4, 5:
        with daily_run(day) as run:
            run.log(examples(3), captured_by="east")
    with daily_run(4) as run:
        run.log(examples(1, correct=False), captured_by="east")
    with daily_run(6) as run:
        frame = pd.DataFrame({"id": ["a"], "correct": [True], "camera": ["west"], "captured_at": ["dawn"]})
        run.log_frame(frame, example="id", captured_by="camera")

    counts = "SELECT day(captured_at), captured_by, count_if(correct)::INT FROM shapes.current_outcomes"
    found = select(server, counts + " WHERE model_line = 'deployed' GROUP BY ALL ORDER BY ALL")
    assert found == [(4, "east", 2), (5, "east", 3), (6, "west", 1)]


def test_the_capture_columns_of_a_frame_count(server: Server) -> None:
    for day, correct in (4, False), (5, True):
        captured = {"captured_at": [pd.Timestamp(2024, 3, day)], "captured_by": ["west"]}
        with hone.Run(server.url, space="shapes", model="framed@1") as run:
            run.log_frame(pd.DataFrame({"id": ["a"], "correct": [correct], **captured}), example="id")

    rows = "SELECT day(captured_at), captured_by, correct FROM shapes.current_outcomes WHERE model_line = 'framed'"
    assert select(server, rows + " ORDER BY ALL") == [(4, "west", False), (5, "west", True)]
