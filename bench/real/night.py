"""Measures the model that hone night keeps in production, beside cron scripts. See bench/NIGHTLY.md.

Each seed's result is stored, so a repeated command resumes.
"""

from __future__ import annotations

import argparse
import json
import resource
import shlex
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from datetime import date, timedelta
from itertools import islice
from pathlib import Path
from typing import Any

import night_trainer
import numpy as np
import yaml
from nightly import interval
from nightly_model import Array
from photographs import NIGHTLY_LABELS, NIGHTLY_SAMPLES, Run
from photographs_model import Ridge, plain_features
from photographs_tasks import DEPLOYMENTS, Deployment
from PIL import Image
from task import Data, taken

FIRST_DAY = date(2025, 1, 1)
FIXED_EXAMPLES = 500
LABEL_SHARE = 0.4  # Hone's default
TRAINER = shlex.join([sys.executable, night_trainer.__file__])
CRON_ARMS = ("random", "margin", "random, all labels", "margin, all labels")


def run(words: list[str], folder: Path) -> tuple[str, float]:
    """Runs a command, and returns its output and the CPU seconds of all its processes."""
    before = resource.getrusage(resource.RUSAGE_CHILDREN)
    done = subprocess.run(words, cwd=folder, text=True, capture_output=True, check=False)
    if done.returncode:
        raise RuntimeError(f"{shlex.join(words)} failed:\n{done.stderr}")
    after = resource.getrusage(resource.RUSAGE_CHILDREN)
    return done.stdout, after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime


def save(images: Array, paths: list[Path]) -> None:
    for image, path in zip(images, paths):
        path.parent.mkdir(parents=True, exist_ok=True)
        Image.fromarray(image).save(path)


class Nights(Run):
    """The nights of one seed. The even rows of the first test split are the fixed set, and the odd rows measure."""

    def __init__(self, deployment: Deployment, seed: int, options: argparse.Namespace) -> None:
        super().__init__(deployment, seed, options)
        self._classes: list[str] = self._class_factor["levels"]

    def _accuracy(self, model: Ridge, classes: list[str], night: int) -> float:
        inputs, labels = taken(self._tests[night // self._options.nights], np.s_[1::2])
        predicted = np.array(classes)[model.probabilities(inputs).argmax(axis=1)]
        return 100 * float(np.mean(predicted == np.array(self._classes)[labels]))

    def _launch(self, project: Path) -> None:
        """Writes the project, runs its experiment with one seed, and adds the lines of the loop."""
        images, labels = taken(self._deployment.phases[0].test, np.s_[: 2 * FIXED_EXAMPLES : 2])
        save(images, [project / f"test/{self._classes[label]}/{n}.png" for n, label in enumerate(labels)])
        save(self._days[0][0], [project / f"photos/{n}.png" for n in range(len(self._days[0][0]))])

        campaign = {"name": self._deployment.name, "space": self._space_name, "generator": "images", "seed": self._seed}
        campaign |= {"samples": NIGHTLY_SAMPLES, "unit_size": 256, "quota_by": self._class_factor["name"]}
        settings: dict[str, Any] = {
            "generator": shlex.join([sys.executable, str(self._deployment.generator)]),
            "train": TRAINER + " train {data} {results}",
            "format": "imagefolder",
            "validation": "test",
            "outcomes": {"held-out": "predictions.csv"},
            "like": "photos",
        }
        for name, document in {"space": self._space, "campaign": campaign, "hone": settings}.items():
            (project / f"{name}.yaml").write_text(yaml.safe_dump(document))
        run([self._options.hone, "run", "--listen", "127.0.0.1:0"], project)

        settings["nightly"] = {"photographs": "../camera", "samples": NIGHTLY_SAMPLES, "ask": NIGHTLY_LABELS}
        settings["nightly"] |= {"model": "model.npz", "keep": self._options.keep}
        settings["predict"] = TRAINER + " predict {model} {images} {results}"
        (project / "hone.yaml").write_text(yaml.safe_dump(settings))

    def _answer(self, project: Path, night: int) -> None:
        """Labels the requested photographs, by sorting their folder."""
        truth = {image.tobytes(): label for image, label in zip(*self._days[night])}
        for file in list((project / "hone-results/to-label").glob("*.png")):
            label = truth[np.asarray(Image.open(file)).tobytes()]
            file.rename(file.parent / self._classes[label] / file.name)

    def _cron_seconds(self, project: Path, day: Path) -> float:
        """The CPU time of a cron script's night: it renders, trains on a folder of the same size, and predicts."""
        began = time.process_time()
        with tempfile.TemporaryDirectory() as scratch:
            images = np.stack([image for image, _ in islice(self._equal_samples(), NIGHTLY_SAMPLES)])
            save(images, [Path(scratch, f"{n}.png") for n in range(len(images))])
            seconds = time.process_time() - began

            data = project / f"hone-results/{self._deployment.name}-nightly/data"
            commands = (
                [sys.executable, "-c", f"import {self._deployment.generator.stem}"],
                [*shlex.split(TRAINER), "train", str(data), scratch],
                [*shlex.split(TRAINER), "predict", f"{scratch}/model.npz", str(day), scratch],
            )
            return seconds + sum(run(words, self._deployment.generator.parent)[1] for words in commands)

    def with_hone(self, folder: Path) -> Iterator[dict[str, Any]]:
        """Yields the figures of each night."""
        project = folder / "project"
        self._launch(project)
        launched = None
        for night, (images, _) in enumerate(self._days):
            day = (FIRST_DAY + timedelta(night)).isoformat()
            save(images, [folder / f"camera/{day}/{n}.png" for n in range(len(images))])
            words = [self._options.hone, "night", "--date", day, "--listen", "127.0.0.1:0", "--output", "json"]
            output, seconds = run(words, project)
            result = json.loads(output)
            self._answer(project, night)
            if "production" not in result["loop"]:  # a small trial's first model may wait for a person
                print(f"The first model is promoted although it waits: {result['night']['reason']}.", file=sys.stderr)
                run([self._options.hone, "model", "promote", day, "--reason", "the launch"], project)
                result["loop"] = json.loads(run(words, project)[0])["loop"]

            production = night_trainer.load(project / "hone-results/production/model.npz")
            if night < self._options.nights or launched is None:
                launched = production
            ends_phase = (night + 1) % self._options.nights == 0
            yield {
                "hone": self._accuracy(*production, night),
                "launch": self._accuracy(*launched, night),
                "shown": 100 * result["loop"]["figure"]["value"],
                "state": result["night"]["state"],
                "labels": result["night"]["photographs"]["asked_labels"],
                "seconds": seconds,
                "cron_seconds": self._cron_seconds(project, folder / "camera" / day) if ends_phase else None,
            }

    def with_cron(self, arm: str, asked: list[int]) -> Iterator[float]:
        """Yields each night's accuracy, with the trainer's model and Hone's share of labels. Nothing is refused."""
        samples = self._training_set("equal")
        model = Ridge(len(self._classes), night_trainer.SEED)
        labelled: set[bytes] = set()
        answers: Data | None = None
        for night, (images, labels) in enumerate(self._days):
            model.add(*taken(samples, np.s_[night * NIGHTLY_SAMPLES : (night + 1) * NIGHTLY_SAMPLES]), is_real=False)
            if night == 0:  # as many samples as Hone's experiment adds
                model.add(*taken(samples, np.s_[-NIGHTLY_SAMPLES:]), is_real=False)
            if answers is not None:
                model.add(*answers, is_real=True)
            model.fit(real_share=LABEL_SHARE)
            yield self._accuracy(model, self._classes, night)

            rows = np.flatnonzero([image.tobytes() not in labelled for image in images])  # in random order
            if arm.startswith("margin"):
                ranked = np.sort(model.probabilities(plain_features(images[rows])), axis=1)
                rows = rows[np.argsort(ranked[:, -1] - ranked[:, -2])]
            rows = rows[: asked[night] if arm.endswith("all labels") else NIGHTLY_LABELS]
            labelled |= {images[row].tobytes() for row in rows}
            answers = (plain_features(images[rows]), labels[rows])


def measure(deployment: Deployment, seed: int, options: argparse.Namespace) -> list[dict[str, Any]]:
    """Returns a row for each night."""
    path = options.store / f"night-{deployment.name}-seed-{seed}-nights-{options.nights}-keep-{options.keep}.json"
    if not path.exists():
        nights = Nights(deployment, seed, options)
        with tempfile.TemporaryDirectory() as scratch:
            rows = list(nights.with_hone(options.folder or Path(scratch)))
        for arm in CRON_ARMS:
            for row, accuracy in zip(rows, nights.with_cron(arm, [row["labels"] for row in rows])):
                row[arm] = accuracy
        path.write_text(json.dumps(rows))
    return list(json.loads(path.read_text()))


def report(runs: list[list[dict[str, Any]]], first_phase: int) -> None:
    """Prints the accuracies after the first phase, and the cost of the nights."""

    def means(column: str) -> Array:
        return np.array([np.mean([row[column] for row in rows[first_phase:]]) for rows in runs])

    print(f"Hone: {means('hone').mean():.1f} %\n\n| baseline | accuracy | Hone's gain |\n| --- | --- | --- |")
    for arm in ("launch", *CRON_ARMS):
        print(f"| {arm} | {means(arm).mean():.1f} % | {interval(means('hone') - means(arm))} |")

    nights = [row for rows in runs for row in rows]
    later = [row for rows in runs for row in rows[first_phase:]]
    timed = [row for row in nights if row["cron_seconds"]]
    print(f"\nlabels in a run: {sum(row['labels'] for row in nights) / len(runs):.0f}")
    print(f"refused models in a run: {sum(row['state'] == 'refused' for row in nights) / len(runs):.1f}")
    print(f"error of the figure shown: {np.mean([abs(row['shown'] - row['hone']) for row in later]):.1f} points")
    own, cron = (np.mean([row[column] for row in timed]) for column in ("seconds", "cron_seconds"))
    print(f"CPU seconds of a phase's last night: {own:.1f}, against {cron:.1f} for the script; ratio {own / cron:.2f}")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("task", choices=DEPLOYMENTS)
    parser.add_argument("--hone", default="hone", help="the binary, by its name or its absolute path")
    parser.add_argument("--data", type=Path, required=True, help="the folder that has gtsrb, mnist and Chars74K")
    parser.add_argument("--store", type=Path, required=True, help="a folder that keeps the results of one build")
    parser.add_argument("--seeds", type=int, default=4)
    parser.add_argument("--first-seed", type=int, default=11)
    parser.add_argument("--nights", type=int, default=10, help="of each phase")
    parser.add_argument("--keep", type=int, default=90, help="the nights whose samples Hone trains on")
    parser.add_argument("--folder", type=Path, help="an absolute path at which to leave the project of a single seed")
    parser.set_defaults(wide=False)
    options = parser.parse_args()

    options.store.mkdir(parents=True, exist_ok=True)
    deployment = DEPLOYMENTS[options.task](options.data)
    seeds = range(options.first_seed, options.first_seed + options.seeds)
    report([measure(deployment, seed, options) for seed in seeds], options.nights)


if __name__ == "__main__":
    main()
