"""Measures with `hone run` what Hone gains on real segmentation and keypoints. See REAL.md."""

import argparse
import json
import shlex
import subprocess
import sys
from pathlib import Path
from typing import Any

import numpy as np
import yaml
from dense_generator import RANGES
from scipy import stats

METRICS = {"vessels": {"name": "dice", "better": "higher"}, "pupils": {"name": "distance", "better": "lower"}}
KEYS = {
    "vessels": {"format": "files", "outcomes": {"held-out": "predictions/*.png"}},
    "pupils": {"format": "coco", "outcomes": {"held-out": "points.csv"}},
}
UPPER_LIMITS = {"red": 255, "squash": 1}


def widened(name: str, low: float, high: float) -> dict[str, Any]:
    """A factor whose range has grown by a quarter at both ends, as with `hone init --from`."""
    margin = (high - low) / 4
    ends = [max(low - margin, low / 2), min(high + margin, UPPER_LIMITS.get(name, np.inf))]
    return {"name": name, "range": [round(end, 4) for end in ends]}


def write_project(options: argparse.Namespace) -> None:
    task = options.task
    data = options.data.resolve() / task
    generator, trainer = (
        shlex.join([sys.executable, str(Path(__file__).resolve().with_name(script)), task])
        for script in ("dense_generator.py", "dense_trainer.py")
    )

    space = {
        "name": task,
        "factors": [widened(name, *ends) for name, ends in RANGES[task].items()],
        "tasks": [{"name": task, "metrics": [METRICS[task]], "verdict": METRICS[task]["name"]}],
    }
    campaign = {"name": task, "space": task, "generator": task, "seed": options.first, "samples": options.samples}
    settings = {
        "generator": generator + " {scenarios}",
        "before": generator + " {dir} {count} {seed}",
        "train": trainer + " {data} {results} {seed} " + str(options.steps),
        "like": str(data / "pool/images"),
        "objects": False,  # the labels of the pool are not used
        "validation": str(data / "test"),
        "slots": 1,
        **KEYS[task],
    }
    if options.camera:
        settings |= {"camera": True, "arms": {"plain": {"camera": False}}}

    options.project.mkdir(parents=True, exist_ok=True)
    for name, document in {"space": space, "campaign": campaign, "hone": settings}.items():
        (options.project / f"{name}.yaml").write_text(yaml.safe_dump(document))


def interval(values: list[float]) -> str:
    half = stats.sem(values) * stats.t.ppf(0.975, len(values) - 1) if len(values) > 1 else np.inf
    return f"{np.mean(values):.2f} ± {half:.2f}"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("task", choices=RANGES)
    parser.add_argument("--hone", default="hone", help="the binary")
    parser.add_argument("--data", type=Path, required=True, help="the folder that has the task's")
    parser.add_argument("--project", type=Path, required=True, help="a folder for the project, which resumes")
    parser.add_argument("--camera", action="store_true", help="measure Hone both with and without its camera")
    parser.add_argument("--first", type=int, default=21, help="the campaign's seed")
    parser.add_argument("--seeds", type=int, default=5)
    parser.add_argument("--samples", type=int, default=300)
    parser.add_argument("--steps", type=int, default=600)
    options = parser.parse_args()

    write_project(options)
    arguments = ["run", options.project, "--seeds", str(options.seeds), "--listen", "127.0.0.1:0", "--output", "json"]
    verdict = json.loads(subprocess.check_output([options.hone, *arguments]))

    unit = 100 if options.task == "vessels" else 1  # Dice in per cent, or pixels
    names = ["like and camera", "like"] if options.camera else ["like"]
    print("before:", interval([unit * run["control_value"] for run in verdict["runs"]]))
    for name, arm in zip(names, [verdict, *verdict.get("further_arms", [])]):
        values = interval([unit * run["value"] for run in arm["runs"]])
        differences = interval([unit * (run["value"] - run["control_value"]) for run in arm["runs"]])
        print(f"{name}: {values}, minus before: {differences}, verdict: {arm['conclusion']}")


if __name__ == "__main__":
    main()
