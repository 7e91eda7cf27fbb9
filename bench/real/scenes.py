"""Measures what samples, steering and 20 labels gain for detection in whole photographs. See REAL.md."""

import argparse
import contextlib
import io
import json
import os
import tempfile
from collections.abc import Sequence
from pathlib import Path
from typing import Any

import numpy as np
import scene_generator
from PIL import Image
from pycocotools.coco import COCO
from pycocotools.cocoeval import COCOeval
from scene_detector import BATCH, IGNORED, STEPS, Detector, Example, Scene, augment, encode
from scipy import stats
from service import service

import hone

LABELS = 20
LABEL_SHARE = 0.4  # the default of a project's key labels
LABEL_VIEWS = 10
# For each arm: its samples, and whether it has labels.
ARMS = {
    "labels": (None, True),
    "unsteered": ("unsteered", False),
    "hone": ("hone", False),
    "unsteered+labels": ("unsteered", True),
    "hone+labels": ("hone", True),
}
COMPARISONS = [
    ("unsteered+labels", "labels"),
    ("unsteered+labels", "unsteered"),
    ("hone", "unsteered"),
    ("hone+labels", "unsteered+labels"),
]


def open_coco(folder: Path) -> Any:
    with contextlib.redirect_stdout(io.StringIO()):
        return COCO(folder / "annotations.json")


def classes_of(coco: Any) -> list[str]:
    return [category["name"] for category in coco.cats.values()]


def read_scenes(folder: Path, classes: list[str]) -> list[Scene]:
    coco = open_coco(folder)
    scenes = []
    for number, image in coco.imgs.items():
        boxes = []
        for annotation in coco.imgToAnns[number]:
            x, y, width, height = annotation["bbox"]
            label = classes.index(coco.cats[annotation["category_id"]]["name"])
            boxes.append([x, y, x + width, y + height, IGNORED if annotation.get("iscrowd") else label])
        pixels = np.asarray(Image.open(folder / "images" / image["file_name"]).convert("RGB"))
        scenes.append(Scene(pixels, np.reshape(boxes, (-1, 5))))
    return scenes


def measure(detector: Detector, truth: Any, test: list[Example]) -> float:
    """The mAP at an IoU of 0.5 on the test set, in percent, by pycocotools."""
    categories = list(truth.cats)
    rows = []
    for image, example in zip(truth.imgs, test):
        for left, top, right, bottom, label, score in detector.detect(example):
            rows.append([image, left, top, right - left, bottom - top, score, categories[int(label)]])
    if not rows:
        return 0

    with contextlib.redirect_stdout(io.StringIO()):
        evaluation = COCOeval(truth, truth.loadRes(np.array(rows)), "bbox")
        evaluation.params.iouThrs = np.array([0.5])
        evaluation.params.maxDets = [100]
        evaluation.params.areaRng = [[0, np.inf]]
        evaluation.evaluate()
        evaluation.accumulate()
    return 100 * float(evaluation.eval["precision"].mean())


class Task:
    """The photographs of a task: a pool to steer by and to label, and a test set."""

    def __init__(self, name: str, options: argparse.Namespace) -> None:
        self.name = name
        self.options = options
        self.folder = options.data.resolve() / name
        self.truth = open_coco(self.folder / "test")
        self.classes = classes_of(self.truth)
        self.pool = read_scenes(self.folder / "pool", self.classes)
        self.test = encode(read_scenes(self.folder / "test", self.classes), len(self.classes), options.fine_tune)

    def examples(self, scenes: Sequence[Scene], seed: int) -> list[Example]:
        rng = np.random.default_rng(seed)
        return encode([augment(scene, rng) for scene in scenes], len(self.classes), self.options.fine_tune)

    def labelled(self, seed: int) -> list[Example]:
        rows = np.random.default_rng(seed).permutation(len(self.pool))[:LABELS]
        return self.examples([self.pool[row] for row in rows] * LABEL_VIEWS, seed)

    def generate(self, kind: str, seed: int) -> list[Example]:
        os.environ["SCENE_TASK"] = self.name
        flags = ["-n", str(self.options.samples), "--seed", str(seed), "--format", "coco", "--order", "made"]
        if kind == "hone":
            flags += ["--like", str(self.folder / "pool/images"), "--camera"]

        with (
            tempfile.TemporaryDirectory() as folder,
            service(self.options.hone, Path(folder), "scenes", Path(scene_generator.__file__)) as server,
        ):
            server.run("space", "put", str(Path(__file__).with_name("spaces") / f"{self.name}.yaml"))
            server.run("make", "--generator", "scenes", "--yes", "--to", f"{folder}/export", *flags)
            return self.examples(read_scenes(Path(folder, "export"), self.classes), seed)

    def train(self, samples: list[Example], real: list[Example], seed: int) -> Detector:
        examples = samples + real
        batches = hone.mixed_batches(len(samples), len(real), BATCH, STEPS, real_share=LABEL_SHARE, seed=seed)
        return Detector(
            ([examples[row] for row in rows] for rows in batches), len(self.classes), seed, self.options.fine_tune
        )

    def run_seed(self, seed: int, arms: list[str]) -> dict[str, float]:
        real = self.labelled(seed) if any(ARMS[arm][1] for arm in arms) else []
        samples: dict[str | None, list[Example]] = {None: []}
        results = {}
        for arm in arms:
            kind, has_labels = ARMS[arm]
            if kind and kind not in samples:
                samples[kind] = self.generate(kind, seed)
            results[arm] = measure(self.train(samples[kind], real if has_labels else [], seed), self.truth, self.test)
        return results


def interval(values: list[float]) -> str:
    if len(values) < 2:
        return f"{values[0]:.1f}"
    return f"{np.mean(values):.1f} ± {stats.sem(values) * stats.t.ppf(0.975, len(values) - 1):.1f}"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("task", choices=scene_generator.TASKS)
    parser.add_argument("--hone", default="hone", help="the binary")
    parser.add_argument("--data", type=Path, required=True, help="the folder that has the task's, and backgrounds")
    parser.add_argument("--store", type=Path, required=True, help="a JSON file that keeps finished runs")
    parser.add_argument("--arms", nargs="+", choices=ARMS, default=list(ARMS))
    parser.add_argument("--first", type=int, default=10, help="the first seed")
    parser.add_argument("--seeds", type=int, default=10)
    parser.add_argument("--samples", type=int, default=1000)
    parser.add_argument("--fine-tune", action="store_true", help="also train the backbone's last three stages")
    options = parser.parse_args()
    os.environ["SCENE_DATA"] = str(options.data.resolve())

    task = Task(options.task, options)
    stored = json.loads(options.store.read_text()) if options.store.exists() else {}
    runs = []
    for seed in range(options.first, options.first + options.seeds):
        run = stored.setdefault(f"{task.name} {seed} {options.samples} {options.fine_tune}", {})
        run.update(task.run_seed(seed, [arm for arm in options.arms if arm not in run]))
        options.store.write_text(json.dumps(stored))
        runs.append(run)

    for arm in options.arms:
        print(f"{arm}: {interval([run[arm] for run in runs])}")
    for arm, other in COMPARISONS:
        if arm in options.arms and other in options.arms:
            print(f"{arm}, over {other}: {interval([run[arm] - run[other] for run in runs])}")


if __name__ == "__main__":
    main()
