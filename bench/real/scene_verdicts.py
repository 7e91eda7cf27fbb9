"""Measures with `hone run` what Hone gains over a public generator's defaults, in whole photographs. See REAL.md."""

import argparse
import json
import os
import shlex
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

import numpy as np
import yaml
from scene_defaults import DEFAULTS
from scene_generator import TASKS
from scenes import LABELS, interval

HERE = Path(__file__).resolve().parent


def command(script: str, *arguments: object) -> str:
    return shlex.join([sys.executable, str(HERE / script), *map(str, arguments)])


def write_labelled(pool: Path, folder: Path, seed: int) -> None:
    """Copies some random photographs of the pool, with their labels."""
    coco = json.loads((pool / "annotations.json").read_text())
    rows = np.random.default_rng(seed).permutation(len(coco["images"]))[:LABELS]
    images = [coco["images"][row] for row in rows]
    chosen = {image["id"] for image in images}
    annotations = [annotation for annotation in coco["annotations"] if annotation["image_id"] in chosen]

    (folder / "images").mkdir(parents=True)
    for image in images:
        shutil.copy(pool / "images" / image["file_name"], folder / "images")
    (folder / "annotations.json").write_text(json.dumps(coco | {"images": images, "annotations": annotations}))


def write_project(project: Path, task: str, seed: int, options: argparse.Namespace) -> None:
    data = options.data.resolve() / task
    write_labelled(data / "pool", project / "labelled", seed)
    (project / "test").symlink_to(data / "test")

    space = yaml.safe_load((HERE / "spaces/scenes-wide.yaml").read_text())
    campaign = {"name": task, "space": space["name"], "generator": "scenes", "seed": seed, "samples": options.samples}
    commands = {
        "generator": command("scene_generator.py"),
        "before": command("scene_defaults.py", options.before) + " {dir} {count} {seed}",
        "train": command("scene_trainer.py") + ' {data} test {seed} "$SCENE_CACHE"',
        "format": "coco",
        "labels": {"folder": "labelled", "alone": False},
        "outcomes": {"held-out": "mAP50 {map50}"},
        "slots": 1,
    }
    for name, document in {"space": space, "campaign": campaign, "hone": commands}.items():
        (project / f"{name}.yaml").write_text(yaml.safe_dump(document))


def run(task: str, seed: int, options: argparse.Namespace) -> dict[str, float]:
    """The mAP of both arms. Each seed is a project of its own, because it has other labelled photographs."""
    with tempfile.TemporaryDirectory() as folder:
        project = Path(folder, "project")
        write_project(project, task, seed, options)
        variables = {"SCENE_TASK": task, "SCENE_DATA": str(options.data.resolve()), "SCENE_CACHE": f"{folder}/cache"}
        arguments = ["run", str(project), "--seeds", "1", "--listen", "127.0.0.1:0", "--output", "json"]
        output = subprocess.check_output([options.hone, *arguments], env=os.environ | variables)

    verdict = json.loads(output)
    assert verdict["before"]["renders"] == verdict["data"]["renders"] == options.samples, verdict
    (result,) = verdict["runs"]
    return {"before": 100 * result["control_value"], "hone": 100 * result["value"], "gain": 100 * result["gain"]}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("tasks", nargs="+", choices=TASKS)
    parser.add_argument("--hone", default="hone", help="the binary")
    parser.add_argument("--data", type=Path, required=True, help="the folder that has the tasks', and backgrounds")
    parser.add_argument("--store", type=Path, required=True, help="a JSON file that keeps finished runs")
    parser.add_argument("--before", choices=DEFAULTS, default="a-nau", help="whose defaults to compare with")
    parser.add_argument("--first", type=int, default=61, help="the first seed")
    parser.add_argument("--seeds", type=int, default=5)
    parser.add_argument("--samples", type=int, default=1000)
    options = parser.parse_args()

    stored = json.loads(options.store.read_text()) if options.store.exists() else {}
    runs: dict[str, list[dict[str, float]]] = {task: [] for task in options.tasks}
    for seed in range(options.first, options.first + options.seeds):
        for task in options.tasks:
            key = f"{task} {seed} {options.samples} {options.before}"
            if key not in stored:
                stored[key] = run(task, seed, options)
                options.store.write_text(json.dumps(stored))
            runs[task].append(stored[key])

    for figure in ("before", "hone", "gain"):
        columns = {task: [result[figure] for result in results] for task, results in runs.items()}
        columns["mean"] = np.mean(list(columns.values()), axis=0).tolist()
        print(f"{figure}:", ", ".join(f"{name} {interval(values)}" for name, values in columns.items()))


if __name__ == "__main__":
    main()
