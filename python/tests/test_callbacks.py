"""What a callback does with evaluations. test_callback_libraries.py gets them from the real trainers."""

import json
import math
import pickle
import socket
import subprocess
import sys
from pathlib import Path

import pytest

import hone
from fake_trainer import evaluate, train, with_callback
from hone._trainers import destinations, outbox, waiting
from hone._trainers.figures import select
from parts import FIGURES, posted, with_space


@pytest.fixture
def flush(monkeypatch, tmp_path):
    """Does what the end of the process does."""
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "state"))
    monkeypatch.setattr(destinations, "outbox", outbox.Outbox())
    return destinations.outbox.flush


@pytest.mark.parametrize(
    ("figures", "source", "expected"),
    [
        ({"val/acc": 5, "acc": 9, "val/acc_a": 1, "val/acc_b": 2, "val/acc_best": 7}, "acc", {"": 5, "a": 1, "b": 2}),
        ({"test_acc": 5, "test_acc_0": 1, "test_acc_1": 2}, "val_acc", {"": 5, "a": 1, "b": 2}),
        ({"acc": 5, "acc_1": 1, "acc_5": 2}, "acc", {"": 5}),
        ({"map": 5, "map_50": 6, "map_per_class": [-1, 2]}, "map", {"": 5, "b": 2}),
        ({"mean_iou": 5, "iou_a": math.nan, "iou_b": 2}, "mean_iou", {"": 5, "b": 2}),
        ({"recall of a": 1, "recall of all": 2}, "recall of {label}", {"a": 1}),
        ({"f1": [1, 2]}, "f1", {"a": 1, "b": 2}),
    ],
)
def test_the_figures_of_classes_are_found(figures, source, expected):
    rows = select(figures, {source: "m"}, ["a", "b"]).rows()
    assert {row.get("label", ""): row["m"] for row in rows} == expected


@pytest.mark.parametrize(
    ("metrics", "whole", "cause"),
    [
        ({"AP": "map"}, 0.6, "no figure AP: in metrics, name one of mAP50"),
        ({"mAP50": "typo"}, 0.6, "typo"),
        ({"mAP50": "map"}, math.nan, "diverged"),
    ],
)
def test_an_unusable_evaluation_is_reported(parts, flush, caplog, *, metrics, whole, cause):
    evaluate(with_callback(metrics=metrics, space="parts", model="unusable", server=parts.url), whole)
    flush()

    assert "was not posted" in caplog.text
    assert cause in caplog.text
    assert not posted(parts, "unusable")


def curve(server, line):
    query = f"SELECT epoch, value FROM parts.epochs WHERE model_line = '{line}' AND class IS NULL ORDER BY ALL"
    return [(row["epoch"], row["value"]) for row in server.client.sql(query)]


@pytest.mark.parametrize(
    ("line", "last", "best", "finished"),
    [("last", 0.3, None, [0.3]), ("best", 0.3, 0.5, [0.5]), ("diverged", math.nan, None, [])],
)
def test_a_training_is_one_version_with_a_curve(parts, flush, *, line, last, best, finished):
    train(with_callback(space="parts", model=f"{line}-epoch", server=parts.url), [0.1, 0.5, last], best)
    flush()

    assert [figures["(whole set)"] for figures in posted(parts, f"{line}-epoch").values()] == finished
    assert str([float(value) for _, value in curve(parts, f"{line}-epoch")]) == str([0.1, 0.5, last])  # NaN too


def test_a_run_gets_the_curve_of_its_training(parts, flush):
    with hone.Run(parts.url, space="parts", model="curved@1") as run:
        train(with_callback(run=run), [0.1, 0.6])
    flush()

    assert posted(parts, "curved") == {("1", "validation"): FIGURES}
    assert curve(parts, "curved") == [(1, 0.1), (2, 0.6)]


def test_other_data_do_not_count_as_the_validation_set(parts, flush):
    model = with_callback(space="parts", model="sets", server=parts.url, eval_sets={"validation": "field"})
    evaluate(model)
    evaluate(model, examples=50)
    flush()

    assert {eval_set for _, eval_set in posted(parts, "sets")} == {"field"}
    assert {eval_set for _, eval_set in posted(parts, "sets.test")} == {"validation-of-50"}


@pytest.mark.parametrize(
    "tests",
    [
        [(0.6, 120), (0.3, 50)],
        [(0.5, 120), (0.3, 50), (0.6, 120)],  # the first set is tested again
        [(0.8, 20), (0.6, 120), (0.3, 50)],  # the first test has the validation data
    ],
)
def test_of_several_tests_none_counts_until_the_project_names_its_file(tmp_path, monkeypatch, caplog, tests):
    monkeypatch.setenv("HONE_RESULTS", str(tmp_path))
    model = with_callback()
    evaluate(model, 0.8, examples=20, classes=0)
    for whole, examples in tests:
        evaluate(model, whole, "test", examples, classes=0)

    def saved(name):
        return json.loads((tmp_path / f"hone-{name}").read_text())

    assert not (tmp_path / "hone-held-out.json").exists()
    assert saved("held-out-of-120.json") == {"map": 0.6}
    assert {"hone-held-out-of-120.json", "hone-held-out-of-50.json"} <= set(saved("held-out.json.note")["choices"])
    assert "held-out-of-50" in caplog.text


def test_a_job_of_an_experiment_posts_two_tests_under_their_own_names(parts, monkeypatch):
    with hone.Run(parts.url, space="parts", model="twice@1") as run:
        monkeypatch.setenv("HONE_ARM", "hone")
        model = with_callback(run=run)
        evaluate(model, 0.6, "test", 120, classes=0)
        evaluate(model, 0.3, "test", 50, classes=0)

    assert posted(parts, "twice") == {
        ("1", "held-out-of-120"): {"(whole set)": 0.6},
        ("1", "held-out-of-50"): {"(whole set)": 0.3},
    }


@pytest.mark.parametrize("later", ["callback", "command"])
def test_results_outlast_a_process_that_dies_while_the_server_is_down(new_server, flush, monkeypatch, later):
    server = with_space(new_server())
    server.kill()
    monkeypatch.setenv("PYTHONPATH", f"{Path(__file__).parent}:{Path(hone.__file__).parent.parent}")
    training = (
        "import os, sys; from fake_trainer import evaluate, with_callback;"
        "evaluate(with_callback(space='parts', model='died', server=sys.argv[1])); os._exit(0)"
    )
    subprocess.run([sys.executable, "-c", training, server.url], check=True)
    server.start()
    assert not waiting.WaitingFiles().adopt("another-server:7777")

    if later == "callback":
        evaluate(with_callback(space="parts", model="next", server=server.url))
        flush()
    else:
        subprocess.run([sys.executable, "-m", "hone.outbox", server.url], check=True)

    assert list(posted(server, "died").values()) == [FIGURES]
    assert not list(waiting.root().iterdir())


def test_results_outlast_a_hanging_and_a_stopped_server(new_server, flush, monkeypatch, caplog):
    server = with_space(new_server())
    server.kill()
    model = with_callback(space="parts", model="outage", server=server.url)

    with socket.create_server(("127.0.0.1", server.port)) as silent, monkeypatch.context() as patch:
        evaluate(model)
        with silent.accept()[0]:
            evaluate(model)
            patch.setattr(outbox, "FLUSH_TIMEOUT", 0.01)
            flush()
    assert caplog.text.count("before the process ended") == 2
    assert "python -m hone.outbox" in caplog.text

    server.start()
    flush()
    assert list(posted(server, "outage").values()) == [FIGURES, FIGURES]


def test_a_run_gets_the_last_evaluation_of_each_set_also_from_a_copy_of_the_callback(parts, caplog):
    with hone.Run(parts.url, space="parts", model="last@1") as run:
        model = with_callback(run=run)
        model.callbacks = pickle.loads(pickle.dumps(model.callbacks))
        evaluate(model, math.nan)
        evaluate(model)
        evaluate(model, 0.5, "test", classes=0)
    assert posted(parts, "last") == {("1", "validation"): FIGURES, ("1", "held-out"): {"(whole set)": 0.5}}

    evaluate(model)
    assert "the run has ended" in caplog.text


@pytest.mark.parametrize(("values", "cause"), [([], "no evaluation"), ([0.6, math.nan], "diverged")])
def test_a_run_without_a_result_is_not_sealed(parts, values, cause):
    run = hone.Run(parts.url, space="parts", model="none@1")
    model = with_callback(run=run)
    for value in values:
        evaluate(model, value)

    with pytest.raises(hone.HoneError, match=cause):
        run.seal()


def test_wrong_arguments_fail_before_the_training(monkeypatch):
    with pytest.raises(TypeError, match="pass a Trainer"):
        hone.add_callback(object(), {"a": "b"}, space="parts", model="m")
    with pytest.raises(ValueError, match="name a space and a model line"):
        with_callback(model="m")

    monkeypatch.setenv("HONE_ARM", "control")
    with pytest.raises(ValueError, match="one model for each round"):
        with_callback(space="parts", model="m")
