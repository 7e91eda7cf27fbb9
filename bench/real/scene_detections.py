"""Trains detectors, damages copies of them, and writes the detections of each for `bench detectors`. See NIGHTLY.md."""

import argparse
import copy
import json
import math
import os
from collections.abc import Sequence
from pathlib import Path
from typing import Any

import cv2
import numpy as np
import scene_generator
import torch
import yaml
from scene_detector import BATCH, STEPS, Detector, Example, Scene, augment, encode
from scenes import LABEL_SHARE, LABEL_VIEWS, LABELS, classes_of, measure, open_coco, read_scenes

import hone

RENDERS = 1200
SAMPLES = 1000  # of the renders, for each seed: two nights also share most of their samples
RUINOUS_NOISE = 5
MODERATE_LOSS = 10  # in points of mAP50


def draw(factor: dict[str, Any], rng: np.random.Generator) -> float:
    low, high = factor["range"]
    if factor.get("kind") == "integer":
        return int(rng.integers(low, high, endpoint=True))
    if factor.get("scale") == "log":
        return math.exp(rng.uniform(math.log(low), math.log(high)))
    return float(rng.uniform(low, high))


def render(task: str, classes: list[str]) -> list[Scene]:
    """Unsteered samples of the task's space."""
    factors = yaml.safe_load((Path(__file__).with_name("spaces") / f"{task}.yaml").read_text())["factors"]
    rng = np.random.default_rng(0)
    scenes = []
    for _ in range(RENDERS):
        sample = scene_generator.render(task, {factor["name"]: draw(factor, rng) for factor in factors}, rng)
        pixels = cv2.imdecode(np.frombuffer(sample["image.jpg"], np.uint8), cv2.IMREAD_COLOR_RGB)
        boxes = []
        for labelled in sample["boxes.json"]:
            x, y, width, height = labelled["box"]
            boxes.append([x, y, x + width, y + height, classes.index(labelled["class"])])
        scenes.append(Scene(np.asarray(pixels), np.reshape(boxes, (-1, 5))))
    return scenes


def damaged(detector: Detector, noise: float, seed: int) -> Detector:
    """A copy with noise in the first layers of its head, in standard deviations of their weights."""
    torch.manual_seed(seed)
    result = copy.deepcopy(detector)
    for layer in result.laterals:
        layer.weight.data += noise * layer.weight.data.std() * torch.randn_like(layer.weight)
    return result


def worsened(detector: Detector, truth: Any, test: list[Example], seed: int) -> Detector:
    """A copy that has lost about MODERATE_LOSS, by a bisection of the noise."""
    wanted = measure(detector, truth, test) - MODERATE_LOSS
    low = 0.0
    high = 2.0
    for _ in range(7):
        noise = (low + high) / 2
        result = damaged(detector, noise, seed)
        excess = measure(result, truth, test) - wanted
        if abs(excess) < 1:
            break
        if excess > 0:
            low = noise
        else:
            high = noise
    return result


def box(x: float, y: float, width: float, height: float) -> list[float]:
    return [round(value, 2) for value in (x, y, width, height)]


class Task:
    """The samples and the two sets of photographs of a task, as the outputs of the frozen layers."""

    def __init__(self, options: argparse.Namespace) -> None:
        self.options = options
        folders = {name: options.data / options.task / name for name in ("pool", "test")}
        self.truths = {name: open_coco(folder) for name, folder in folders.items()}
        self.classes = classes_of(self.truths["test"])
        self.scenes = {name: read_scenes(folder, self.classes) for name, folder in folders.items()}
        self.photographs = {name: self.encode(scenes) for name, scenes in self.scenes.items()}

        rng = np.random.default_rng(0)
        self.renders = self.encode([augment(scene, rng) for scene in render(options.task, self.classes)])

    def encode(self, scenes: Sequence[Scene]) -> list[Example]:
        with torch.autocast("cpu", enabled=self.options.bfloat16):
            return encode(scenes, len(self.classes), fine_tunes=False)

    def train(self, labelled: list[Scene], seed: int) -> Detector:
        rng = np.random.default_rng(seed)
        examples = [self.renders[row] for row in rng.permutation(RENDERS)[:SAMPLES]]
        examples += self.encode([augment(scene, rng) for scene in labelled * LABEL_VIEWS])
        real = len(examples) - SAMPLES
        order = hone.mixed_batches(SAMPLES, real, BATCH, STEPS, real_share=LABEL_SHARE, seed=seed)
        batches = ([examples[row] for row in rows] for rows in order)
        return Detector(batches, len(self.classes), seed, fine_tunes=False)

    def objects(self, name: str) -> list[list[dict[str, Any]]]:
        truth = self.truths[name]
        return [
            [
                {"class": truth.cats[a["category_id"]]["name"], "box": box(*a["bbox"]), "crowd": bool(a.get("iscrowd"))}
                for a in truth.imgToAnns[image]
            ]
            for image in truth.imgs
        ]

    def detections(self, detector: Detector, examples: list[Example]) -> list[list[dict[str, Any]]]:
        return [
            [
                {"class": self.classes[int(label)], "box": box(x, y, right - x, bottom - y), "score": score}
                for x, y, right, bottom, label, score in detector.detect(example).tolist()
            ]
            for example in examples
        ]

    def run_seed(self, seed: int) -> dict[str, Any]:
        """The file of a seed. Odd seeds exchange the pool and the test set."""
        pool_name, test_name = ("test", "pool") if seed % 2 else ("pool", "test")
        rows = np.random.default_rng(seed).permutation(len(self.scenes[pool_name]))[:LABELS].tolist()
        detector = self.train([self.scenes[pool_name][row] for row in rows], seed)
        pool = self.photographs[pool_name]
        test = self.photographs[test_name]

        models = {
            "sound": detector,
            "worse": worsened(detector, self.truths[test_name], test, seed),
            "ruined": damaged(detector, RUINOUS_NOISE, seed),
        }
        print(seed, {name: round(measure(model, self.truths[test_name], test), 1) for name, model in models.items()})
        return {
            "task": self.options.task,
            "testSet": test_name,
            "objects": self.objects(test_name),
            "trainedOn": rows,
        } | {
            name: {"test": self.detections(model, test), "pool": self.detections(model, pool)}
            for name, model in models.items()
        }


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("task", choices=scene_generator.TASKS)
    parser.add_argument("--data", type=Path, required=True, help="the folder that has the task's, and backgrounds")
    parser.add_argument("--store", type=Path, required=True, help="the folder that gets a file for each seed")
    parser.add_argument("--seeds", type=int, nargs="+", default=range(1, 9))
    parser.add_argument("--bfloat16", action="store_true", help="compute the backbone in that type, which is faster")
    options = parser.parse_args()
    os.environ["SCENE_DATA"] = str(options.data.resolve())

    task = Task(options)
    options.store.mkdir(parents=True, exist_ok=True)
    for seed in options.seeds:
        path = options.store / f"{options.task}-{seed}.json"
        if not path.exists():
            path.write_text(json.dumps(task.run_seed(seed)))


if __name__ == "__main__":
    main()
