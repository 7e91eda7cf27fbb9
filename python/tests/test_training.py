"""Which data a model was trained on: what a run says by itself, and what it is told."""

import gc
import logging
import multiprocessing
import pickle
import zlib
from collections.abc import Callable
from typing import Any

import pytest

import hone
from hone._data.provenance import Lessons
from servers import Server


class Held:
    """What a dataset keeps while it is open."""


def test_a_run_says_what_was_read(server: Server, caplog: pytest.LogCaptureFixture) -> None:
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


def test_a_run_records_its_training_data_through_the_given_client(server: Server) -> None:
    recorded = []

    class Recording(hone.Client):
        def trained(self, model: str, on: Any, **_: Any) -> list[str]:
            recorded.append((model, list(on)))
            return list(on)

    with hone.Run(client=Recording(server.url), space="shapes", model="overridden@1", trained_on="made@1") as run:
        run.log({"sample": hone.dataset("made.eval@1", server=server.url)[0], "correct": True})
    assert recorded == [("overridden@1", ["made@1"])]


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


@pytest.fixture(scope="module")
def experiment(new_server: Callable[[], Server], tmp_path_factory: pytest.TempPathFactory) -> Server:
    """A server with the datasets tilted@1 and control@1, imported real data, and imported synthetic data."""
    server = new_server()
    server.work()
    for name in ("tilted", "control"):
        server.campaign(name, line=name, samples=20)
    for name, origin in (("photos", "real"), ("renders", "synthetic")):
        folder = tmp_path_factory.mktemp(name)
        (folder / "a.txt").write_text(name)
        server.hone("import", str(folder), "--space", "shapes", "--name", name, "--split", "train", "--origin", origin)
    for name in ("tilted", "control"):
        server.client.wait_for_round(name, 1, timeout=60)
    return server


class Job:
    """A process that reads datasets and evaluates models."""

    def __init__(self, server: Server, line: str) -> None:
        self.server, self.line, self.models = server, line, 0

    def open(self, name: str) -> hone.Dataset:
        return hone.dataset(name, server=self.server.url)

    def run(self, scored: Any = None, **more: Any) -> list[str]:
        """Evaluates the next model, and returns the datasets that the server has for it."""
        self.models += 1
        version = f"{self.line}.{self.models}"
        with hone.Run(self.server.url, space="shapes", model=f"job@{version}", **more) as run:
            run.log({"example": "a", "scenario": {"light": "low"}, "correct": True})
            if scored is not None:
                run.log_scores(scored, range(len(scored)))
        models = self.server.client.get("/v1/models")["models"]
        (said,) = (model.get("trained_on", "") for model in models if model["version"] == version)
        return sorted(said.replace(",", " ").split())


@pytest.fixture
def job(experiment: Server, request: pytest.FixtureRequest) -> Job:
    return Job(experiment, str(zlib.crc32(request.node.name.encode())))


@pytest.mark.parametrize("control", ["control@1", "renders@1"])
def test_a_control_without_a_run_is_not_recorded(job: Job, control: str, caplog: pytest.LogCaptureFixture) -> None:
    list(job.open(control))
    list(job.open("tilted@1")[:5])
    assert job.run() == []
    assert (
        f"may have been trained on {control} or tilted@1: specify which, as in hone.Run(..., trained_on=" in caplog.text
    )


def test_a_control_that_names_its_data_leaves_none_for_the_next_model(job: Job) -> None:
    list(job.open("control@1"))
    assert job.run(trained_on="control@1") == ["control@1"]
    list(job.open("tilted@1"))
    assert job.run() == ["tilted@1"]


@pytest.mark.parametrize("form", [lambda data: data, lambda data: data.shuffle(0)[:5], list])
def test_scores_say_which_of_two_campaigns_is_meant(job: Job, form: Any, caplog: pytest.LogCaptureFixture) -> None:
    tilted, control = job.open("tilted@1"), job.open("control@1")
    list(zip(tilted, control))
    assert job.run(form(tilted)) == ["tilted@1"]
    assert job.run(form(control)) == ["control@1"]
    assert not caplog.records


def test_the_second_of_two_interleaved_models_does_not_inherit_the_first_ones_data(
    job: Job, caplog: pytest.LogCaptureFixture
) -> None:
    tilted = job.open("tilted@1")
    list(zip(tilted, job.open("control@1")))
    gc.collect()  # only tilted@1 is still open
    assert job.run(tilted) == ["tilted@1"]
    assert job.run() == []
    assert "may have been trained on control@1 or tilted@1" in caplog.text


def test_synthetic_and_real_data_are_both_recorded(job: Job, caplog: pytest.LogCaptureFixture) -> None:
    tilted = job.open("tilted@1")
    list(job.open("photos@1")), list(tilted)
    assert job.run() == ["photos@1", "tilted@1"]
    list(job.open("control@1")), list(job.open("photos@1")), list(tilted)
    assert job.run(tilted) == ["photos@1", "tilted@1"]
    assert not caplog.records
    list(tilted)  # the job may have kept the photos in memory
    assert job.run() == ["tilted@1"]
    assert "without photos@1, which was not read again" in caplog.text
    assert "trained_on=['tilted@1', 'photos@1']" in caplog.text


@pytest.mark.filterwarnings("ignore:.*fork.*:DeprecationWarning")
@pytest.mark.parametrize("start", ["fork", "spawn"])
def test_what_loader_workers_receive_counts_as_read(job: Job, start: str) -> None:
    def load(*datasets: hone.Dataset) -> None:
        if start == "spawn":
            pickle.dumps(datasets)
        else:
            worker = multiprocessing.get_context("fork").Process(target=len, args=(datasets,))
            worker.start()
            worker.join()

    assert job.open("control@1")[0].split == "train"
    load(job.open("tilted@1"))
    assert job.run() == []
    load(job.open("tilted@1"), job.open("photos@1"))
    assert job.run() == ["photos@1", "tilted@1"]


def test_versions_of_one_dataset(caplog: pytest.LogCaptureFixture) -> None:
    it = Lessons()
    it.read("a@9")
    it.read("a@10")
    assert it.of("m@1", "", scored=["a@9", "a@10"]) == ["a@10"]  # samples that were kept from round to round
    it.read("control@1")
    assert it.of("m@1", "") == ["a@10"]  # a second run of the same model
    it.read("a@9")
    it.read("a@10")
    assert it.of("m@2", "") == []
    assert "m@2 may have been trained on a@9 or a@10" in caplog.text
