"""Which data a model was trained on: what a run says by itself, and what it is told."""

from __future__ import annotations

import gc
import logging

import pytest

import hone
from hone.training import Lessons, lessons
from servers import Server


class Held:
    """What a dataset keeps while it is open."""


def test_a_run_says_what_was_read(server: Server, caplog: pytest.LogCaptureFixture) -> None:
    lessons.of("before@1", "")  # what other tests read
    caplog.clear()

    def run(model: str, **more: object) -> str:
        with hone.Run(server.url, space="shapes", model=model, eval_set="made.eval", **more) as run:  # type: ignore[arg-type]
            for sample in hone.dataset("made.eval@1", server=server.url)[:40]:
                run.log({"sample": sample, "correct": True})
        models = server.client.get("/v1/models")["models"]
        (found,) = (m for m in models if f"{m['model_line']}@{m['version']}" == model)
        assert found["sealed"]
        said: str = found.get("trained_on", "")
        return said

    data = hone.dataset("made", server=server.url)
    assert data[0].split == "train"
    assert run("taught@1") == "made@1"
    assert run("taught@2", trained_on=data) == "made@1"
    assert run("taught@3", trained_on=()) == ""
    assert not caplog.records
    assert run("taught@4", trained_on="made@77") == ""  # the model is sealed all the same
    assert "could not record that taught@4 was trained on made@77: dataset: there is no dataset made@77" in caplog.text
    assert server.client.trained("taught@4", on=["made@1", data]) == ["made@1"]

    assert run("taught@5", trained_on="made.eval@1") == "made.eval@1"
    impact = server.client.impact("made", "made.eval@1")
    assert (impact["paired"], impact["models"]) == (True, [["taught@1", "taught@2", "taught@4"], ["taught@5"]])
    assert impact["everything"]["difference"]["expected"] == 0


def test_what_is_read_between_two_models_is_the_second_ones() -> None:
    it, a, b = Lessons(), Held(), Held()
    it.opened("a@1", a)
    it.opened("b@1", b)
    it.read("a@1")
    assert it.of("m@1", "") == ["a@1"]
    assert it.of("m@1", "another set") == ["a@1"]  # a second run of the same version
    it.read("b@1")
    assert it.of("m@2", "") == ["b@1"]
    it.read("b@1")
    assert it.of("m@3", "b") == []  # it was judged on that


def test_what_other_processes_read_is_what_is_open(caplog: pytest.LogCaptureFixture) -> None:
    caplog.set_level(logging.WARNING, "hone")
    it, a = Lessons(), Held()
    it.opened("a@1", a)
    assert [it.of(f"m@{seed}", "") for seed in range(3)] == [["a@1"]] * 3
    b = Held()
    it.opened("b@1", b)
    assert it.of("m@4", "") == ["b@1"]
    assert not caplog.records
    assert it.of("m@5", "") == []
    assert "m@5 may have been trained on a@1 or b@1: specify which" in caplog.text
    del a
    gc.collect()
    assert it.of("m@6", "") == ["b@1"]
