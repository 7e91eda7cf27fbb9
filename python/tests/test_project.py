"""A project whose training job is a notebook or a script that leaves embeddings."""

import json
import os
import subprocess
import sys
from pathlib import Path

import pytest

import hone
from hone._campaigns import project as project_module


@pytest.fixture
def folder(binary, tmp_path, monkeypatch):
    """A project without a training job. Each sample is the number of its factor."""
    (tmp_path / "bin").mkdir()
    (tmp_path / "bin" / "hone").symlink_to(Path(binary).resolve())
    monkeypatch.setenv("PATH", f"{tmp_path}/bin:{Path(sys.executable).parent}:{os.environ['PATH']}")
    monkeypatch.delenv("HONE_SERVER", raising=False)

    folder = tmp_path / "my task"
    folder.mkdir()
    (folder / "space.yaml").write_text("{name: s, factors: [{name: size, range: [0, 10]}]}")
    (folder / "campaign.yaml").write_text("{name: c, space: s, generator: g, samples: 20, rounds: 2, seed: 7}")
    (folder / "hone.yaml").write_text("generator: printf {size} > {dir}/size.txt\n")
    return folder


def project_in(folder, **options):
    return hone.Project(folder, listen="127.0.0.1:0", **options)


def train(arm):
    right = 80 if arm == "hone" else 60
    for round in hone.Client().rounds():
        with round.run() as run:
            run.log([{"example": n, "correct": n < right} for n in range(100)], eval_set="test")


def test_a_block_trains_every_arm_and_gets_the_verdict(folder):
    jobs = []
    with project_in(folder, seeds=2) as project:
        for arm in project.arms():
            jobs.append((arm, os.environ["HONE_SEED"]))
            (folder / "notebook.ipynb").write_text(json.dumps(jobs))
            if len(jobs) == 3:  # the first seed is finished
                assert [(e["experiment"], e["state"]) for e in hone.Client().experiments()] == [("c", "running")]
                assert hone.Client().verdict("c")["gain"] == pytest.approx(0.2)
            train(arm)

    assert jobs == [("control", "7"), ("hone", "7"), ("control", "8"), ("hone", "8")]
    assert project.result["gain"] == pytest.approx(0.2)
    assert "HONE_SERVER" not in os.environ


def test_an_error_ends_the_run_and_resume_continues_it(folder):
    def fail_in_the_second_arm():
        with project_in(folder) as project:
            for arm in project.arms():
                if arm == "hone":
                    raise KeyboardInterrupt
                train(arm)

    with pytest.raises(KeyboardInterrupt):
        fail_in_the_second_arm()
    assert "HONE_CAMPAIGN" not in os.environ

    arms = []
    with project_in(folder, resume=True) as project:
        for arm in project.arms():
            arms.append(arm)
            train(arm)
    assert arms == ["hone"]
    assert project.result["campaign"] == "c.hone"


def test_a_loop_that_trains_nothing_is_an_error(folder, monkeypatch):
    monkeypatch.setattr(project_module, "GRACE", 0)
    with project_in(folder) as project, pytest.raises(hone.HoneError, match="every round"):
        list(project.arms())


def test_a_failed_run_raises_its_message(folder):
    (folder / "space.yaml").unlink()
    with project_in(folder) as project, pytest.raises(hone.HoneError, match=r"needs campaign\.yaml and space\.yaml"):
        list(project.arms())


EMBEDDING_SCRIPT = """import json, sys, numpy as np
data, out = sys.argv[1:]
rows = [json.loads(line) for line in open(data + "/train.jsonl")]
sizes = np.array([[float(row["size"])] for row in rows])
real = np.random.default_rng(0).uniform(8, 10, (200, 1))
def embed(x):
    return np.hstack([np.cos(x / 4), np.sin(x / 4)])
np.savez(out + "/embeddings.npz", sample=[row["hone"]["key"] for row in rows], embeddings=embed(sizes),
         real_embeddings=embed(real))
json.dump({"size": sizes.mean()}, open(out + "/outcomes.json", "w"), indent=2)
"""


@pytest.mark.large
def test_embeddings_steer_towards_the_real_examples(folder):
    task = "{name: t, metrics: [{name: mean, better: higher}], verdict: {metric: mean, whole_set: true}}"
    (folder / "space.yaml").write_text(f"{{name: s, factors: [{{name: size, range: [0, 10]}}], tasks: [{task}]}}")
    (folder / "campaign.yaml").write_text("{name: c, space: s, generator: g, samples: 600, rounds: 3, seed: 7}")
    (folder / "embed.py").write_text(EMBEDDING_SCRIPT)
    with (folder / "hone.yaml").open("a") as settings:
        settings.write("train: python3 embed.py {data} {results}\nformat: jsonl\nrename: {size: mean}\n")

    command = ["hone", "run", folder, "--listen", "127.0.0.1:0", "--output", "json"]
    done = subprocess.run(command, capture_output=True, text=True, check=False, timeout=600)

    assert done.returncode == 0, done.stderr
    result = json.loads(done.stdout)
    assert result["control_accuracy"] == pytest.approx(5, abs=0.5)
    assert result["gain"] > 0.5


def test_a_training_command_with_placeholders_is_an_error(folder):
    with (folder / "hone.yaml").open("a") as settings:
        settings.write("train: python3 train.py {data} {results}\nformat: jsonl\n")
    with pytest.raises(hone.HoneError, match="placeholders"), project_in(folder):
        pass
