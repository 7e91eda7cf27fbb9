"""The files of experiment trackers give results. With HONE_TRACKERS, the installed libraries write them anew."""

import json
import os
import shutil
import sqlite3
import subprocess
import sys
from contextlib import closing

import pytest

from parts import FIGURES, SPACE, posted
from servers import ROOT

LOGS = {
    "pytorch": "pytorch/control-1/events*",
    "keras": "keras/control-1",
    "wandb": "wandb/wandb",
    "mlflow": "mlflow/mlflow.db",
    "mlflow_files": "mlflow_files/mlruns",
    "dvclive": "dvclive/dvclive/metrics.json",
}


@pytest.fixture(scope="module")
def logs(tmp_path_factory):
    if not os.environ.get("HONE_TRACKERS"):
        return ROOT / "dataset/files/tracker/testdata"

    folder = tmp_path_factory.mktemp("logs")
    for tracker in LOGS:
        (folder / tracker).mkdir()
        subprocess.run([sys.executable, ROOT / "python/tests/trackers.py", tracker], cwd=folder / tracker, check=True)
    return folder


def push(server, line, path, *flags):
    server.hone("outcomes", "push", str(path), "--space", "parts", "--model", f"{line}@1", "--eval-set", "v", *flags)
    return posted(server, line)["1", "v"]


@pytest.mark.parametrize("tracker", LOGS)
def test_pushing_a_log_posts_its_last_evaluation(parts, logs, tracker):
    assert push(parts, tracker, logs / LOGS[tracker], "--sheet", "val") == FIGURES


def test_keras_logs_its_validation_as_a_run(parts, logs):
    assert push(parts, "fit", logs / "keras/fit/validation", "--rename", "epoch_accuracy=map") == {"(whole set)": 0.75}


def test_a_run_is_chosen_from_mlflows_export(parts, logs):
    flags = ["--sheet", "tags.mlflow.runName=control-1", "--rename", "metrics.val/map=map"]
    assert push(parts, "export", logs / "mlflow/runs.csv", *flags) == FIGURES


def test_the_runs_of_mlflows_database_stay_apart(parts, logs, tmp_path):
    path = shutil.copy(logs / LOGS["mlflow"], tmp_path / "my #1.db")
    with closing(sqlite3.connect(path)) as database, database:
        for run, stage in [("a", "active"), ("b", "deleted")]:
            database.execute("INSERT INTO runs (run_uuid, name, lifecycle_stage) VALUES (?, 'hone-1', ?)", (run, stage))
            resumed = [(run, 0.1, 1000, 9), (run, 0.3, 2000, 5)]
            insert = "INSERT INTO metrics (key, run_uuid, value, timestamp, step) VALUES ('map', ?, ?, ?, ?)"
            database.executemany(insert, resumed)

    assert push(parts, "chosen", path, "--sheet", "run=hone-1") == {"(whole set)": 0.3}
    with pytest.raises(AssertionError, match="it has 2 runs"):
        push(parts, "mixed", path)
    with pytest.raises(AssertionError, match="no finite map"):  # the database has 0 for it
        push(parts, "nan", path, "--sheet", "run=control-1", "--rename", "diverged=map")


@pytest.mark.large
def test_a_project_reads_the_logs_and_what_a_callback_saves_instead_of_posting(parts, logs, tmp_path):
    outcomes = {tracker: path + "#val" for tracker, path in LOGS.items()}
    outcomes["keras"] = "keras/*#run=control-1,val"  # several matches
    outcomes["callback"] = "hone-validation.json"
    settings = {
        "generator": "echo {label} {seed} > {dir}/text.txt",
        "train": f"cp -R '{logs}'/* {{results}} && python3 fake_trainer.py",
        "format": "files",
        "outcomes": outcomes | {"held-out": "hone-held-out.json"},
    }
    (tmp_path / "hone.yaml").write_text(json.dumps(settings))
    (tmp_path / "space.yaml").write_text(SPACE)
    (tmp_path / "campaign.yaml").write_text("{name: logs, space: parts, generator: g, samples: 6, quota_by: label}")
    shutil.copy(ROOT / "python/tests/fake_trainer.py", tmp_path)

    parts.hone("run", str(tmp_path))

    expected = {("1", name): FIGURES for name in outcomes} | {("1", "held-out"): {"(whole set)": 0.5}}
    assert posted(parts, "logs.hone") == expected
    assert not posted(parts, "production")
