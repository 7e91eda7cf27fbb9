"""Trains a digit classifier on rendered fonts and a few real labels, with Hone and without, and tests it."""

from __future__ import annotations

import argparse
import os
import shutil
import sys
import tempfile
from pathlib import Path

import hone

HERE = Path(__file__).resolve().parent
ARMS = ("hone", "uniform")  # each is a strategy, a policy, a campaign and a model line


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seed", type=int, default=0)
    parser.add_argument("--labels", type=int, default=30, help="real labels of each arm, 0 to 900 (default: 30)")
    parser.add_argument("--samples", type=int, default=2000, help="training samples of each arm (default: 2000)")
    parser.add_argument("--report", default="handwriting.html", help="where the report goes (default: %(default)s)")
    parser.add_argument("--hone", help="the hone binary (default: beside this Python, or on the PATH)")
    given = parser.parse_args()
    if not 0 <= given.labels <= 900:
        parser.error("--labels must be from 0 to 900, the size of the pool")
    program = given.hone or shutil.which("hone", path=str(Path(sys.executable).parent)) or shutil.which("hone")
    if program is None:
        raise SystemExit("run.py: the hone binary is not installed: run pip install . in the repository's root")
    os.environ.setdefault("OMP_NUM_THREADS", "1")  # the matrices are small: more threads only contend with the server
    try:
        compare(program, given.seed, given.labels, given.samples, given.report)
    except ImportError as error:
        raise SystemExit(f"run.py: {error}: pip install -r {HERE / 'requirements.txt'}") from None
    except hone.HoneError as error:
        raise SystemExit(f"run.py: {error}") from None


def compare(program: str, seed: int, labels: int, samples: int, report: str) -> None:
    """Runs both campaigns, prints their accuracy round by round, and writes the report."""
    from digits import centre_line
    from service import service
    from train import ROUNDS, follow

    centre_line("arimo", "0")  # a missing package fails here, and not in the worker
    with tempfile.TemporaryDirectory() as folder, service(program, Path(folder), "digits", HERE / "generator.py") as s:
        s.run("space", "put", str(HERE / "space.yaml"))
        for arm in ARMS:
            s.run("policy", "put", "-", document={"name": arm, "strategy": arm})
            campaign = {"name": arm, "space": "handwriting", "policy": arm, "generator": "digits", "seed": seed}
            campaign |= {"samples": samples, "rounds": ROUNDS, "quota_by": "digit"}
            campaign |= {"learn_from": [{"model_line": arm, "eval_set": "pool"}]}  # and not from "held-out"
            s.run("campaign", "create", "-", document=campaign)
        print("Accuracy on 897 held-out handwritten digits. The baseline has uniform samples and random labels.\n")
        print("samples  labels    hone  baseline")
        arms = (follow(s.client, arm, labels, seed, steered=arm == "hone") for arm in ARMS)
        for (count, labelled, ours), (_, _, control) in zip(*arms):
            print(f"{count:7,}  {labelled:6}  {ours:6.1%}  {control:8.1%}", flush=True)
        print("\nThe held-out digits steer nothing, so the campaign decided from the sample scores alone:")
        print("\n" + s.run("round", "explain", "hone", str(ROUNDS)))
        s.run("report", "hone", "--control", "uniform", "--exam", "held-out", "--to", report)
    print("One seed is noisy: try others with --seed.")
    print(f"Hone: {ours:.1%}. Baseline: {control:.1%}. The report is {report}")


if __name__ == "__main__":
    main()
