"""docs/reference/recipes.md: a sweep in two ranks, of which one trial is preempted."""

import itertools
import os
import re
import runpy
import signal
import subprocess
import sys
import time
from importlib import import_module
from pathlib import Path

import pytest

import hone
import offline  # noqa: F401
from hone._trainers.examples import Examples
from ranks import launcher

torch = pytest.importorskip("torch")

GUIDE = (Path(__file__).parents[2] / "docs/reference/recipes.md").read_text()
STALLED, GOOD, DIVERGED = "1e-06", "0.003", "10.0"  # the guide's learning rates
STEPS_PER_EPOCH = 10


@pytest.fixture
def sweep(new_server, tmp_path, monkeypatch):
    """A server with the guide's campaign. The guide's files are in the working directory."""
    for name, text in re.findall(r"```\w+\n# (\S+)\n(.*?)```", GUIDE, re.DOTALL):
        (tmp_path / name).write_text(text)
    monkeypatch.syspath_prepend(tmp_path)

    server = new_server()
    server.work()
    server.hone("campaign", "create", str(tmp_path / "sweep.yaml"))
    yield server
    server.stop()


def preempt_at(step):
    """Makes this process get SIGTERM during a step of its optimizer."""
    steps = itertools.count(1)

    def after_step(*_):
        if next(steps) == step:
            os.kill(os.getpid(), signal.SIGTERM)
            time.sleep(4)  # Hugging Face's Trainer reacts after three seconds

    import_module("torch.optim.optimizer").register_optimizer_step_post_hook(after_step)


@pytest.mark.parametrize("library", ["lightning", "transformers"])
def test_the_best_trial_steers_although_it_is_preempted(sweep, tmp_path, monkeypatch, library):
    import_module(library).Trainer  # noqa: B018 (the ranks inherit the import)
    launch = launcher(sweep, tmp_path, monkeypatch)

    def train(number, rate, preempted_at=0):
        def job():
            torch.manual_seed(0)
            preempt_at(preempted_at)
            sys.argv = [f"{library}_trial.py", str(number), rate]
            runpy.run_path(sys.argv[0], run_name="__main__")

        launch(job, ranks=2)

    def column(query):
        return [next(iter(row.values())) for row in sweep.client.sql(query)]

    train(1, DIVERGED)
    train(1, GOOD, preempted_at=2 * STEPS_PER_EPOCH + 5)
    train(1, STALLED)
    assert column("SELECT state FROM models ORDER BY model_version") == ["interrupted", "finished", "finished"]
    assert f"net@1-{GOOD} is interrupted" in " ".join(sweep.hone("campaign", "show", "sweep").split())

    train(1, GOOD)
    train(2, GOOD)

    assert column("SELECT DISTINCT model_version FROM evidence_models WHERE round = 2") == [f"1-{GOOD}"]
    curve = f"FROM shapes.epochs WHERE model_version = '1-{GOOD}' AND metric = 'accuracy' AND eval_set = 'validation'"
    assert column(f"SELECT examples {curve} AND epoch % 1 = 0") == [200] * 4  # a Trainer also evaluates when it stops
    steering = "SELECT avg(correct::INT) FROM shapes.judged WHERE trained_round = 1"
    assert column(f"SELECT arg_max(value, epoch) {curve}") == pytest.approx(column(steering))

    trials = sweep.client.sql(re.search(r"```sql\n(.*?)```", GUIDE, re.DOTALL)[1])
    rates = [(row["trained_round"], float(row["rate"])) for row in trials]
    assert sorted(rates) == [(1, 1e-6), (1, 0.003), (1, 10), (2, 0.003)]
    command = [sweep.binary, "model", "compare", f"net@1-{GOOD}", f"net@2-{GOOD}"]
    compared = subprocess.run(command, capture_output=True, text=True, check=False)
    assert compared.returncode in (0, 7), compared.stderr  # so small a model may have become worse in a class
    assert re.search(r"sweep\.fixed-set\.eval.*everything +200 ", compared.stdout, re.DOTALL)


def test_an_example_is_the_sample_that_its_item_was_read_from(sweep):
    samples = hone.dataset(sweep.client.wait_for_round("sweep", 1).eval_dataset, client=sweep.client)

    class Backwards:
        def __len__(self):
            return len(samples)

        def __getitem__(self, position):
            return samples[-1 - position].scenario["shape"]

    loader = torch.utils.data.DataLoader(torch.utils.data.Subset(Backwards(), range(3, 30, 2)), batch_size=4)
    examples = Examples(lambda batch, _: {"label": batch})
    for batch in loader:
        examples.add(batch, None)

    shapes = {sample.digest: sample.scenario["shape"] for sample in samples}
    rows = examples.rows(examples.gather(), loader, ())
    assert [shapes[row["sample"]] for row in rows] == [row["label"] for row in rows]
    assert len(rows) == 14
