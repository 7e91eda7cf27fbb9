"""Measures what results by class gain on 43 traffic signs, over equal shares of the classes.

After each round, a linear model is trained on all samples so far, and its outcomes on validation photographs are
posted. The last model is measured on other photographs.
"""

import argparse
import os
import tempfile
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import cv2
import numpy as np
import signs
import yaml
from numpy.typing import NDArray
from scipy import stats
from service import Service, service
from sklearn.linear_model import LogisticRegression
from task import SPACES, Data, joined, taken

import hone

ROUNDS = 4
SAMPLES = 1720
WORST_CLASSES = 9


@dataclass(frozen=True)
class Arm:
    """The settings of a campaign, and of its training job."""

    policy: str = "hone"
    space: str = "accuracy"
    photographs: int = 1000
    class_weight: str | None = None


ARMS = {
    "the default": Arm(),
    "a verdict on the worst class": Arm(space="worst"),
    "50 validation photographs": Arm(photographs=50),
    "a loss that weights all classes equally": Arm(class_weight="balanced"),
}
VERDICTS = {"accuracy": "correct", "worst": {"worst_of": ["label"]}}


def encode(images: NDArray[Any]) -> NDArray[Any]:
    """Histograms of oriented gradients: 12 directions in each of 7 x 7 cells."""
    grey = np.log(images.mean(axis=3, dtype=np.float32) + 8)
    vertical, horizontal = np.gradient(grey[:, 2:30, 2:30], axis=(1, 2))
    direction = np.round(np.arctan2(vertical, horizontal) * 6 / np.pi) % 12
    magnitude = np.hypot(vertical, horizontal)

    cells = [(magnitude * (direction == d)).reshape(-1, 7, 4, 7, 4).sum(axis=(2, 4)) for d in range(12)]
    histograms = np.stack(cells, axis=3).reshape(len(images), -1)
    return np.asarray(np.sqrt(histograms / (histograms.sum(axis=1, keepdims=True) + 1e-6)))


def photographs(path: Path) -> Data:
    with np.load(path) as file:
        return encode(file["images"]), file["labels"]


def read(samples: list[hone.Sample]) -> Data:
    images = [
        cv2.imdecode(np.frombuffer(sample.members["image.png"], np.uint8), cv2.IMREAD_COLOR) for sample in samples
    ]
    return encode(np.array(images)), np.array([int(str(sample.scenario["sign"])[1:]) for sample in samples])


def train(server: Service, name: str, arm: Arm, seed: int, pool: Data) -> Any:
    """Runs a campaign, and returns its last model."""
    campaign = {
        "name": name,
        "space": arm.space,
        "policy": arm.policy,
        "generator": "signs",
        "seed": seed,
        "samples": SAMPLES,
        "rounds": ROUNDS,
        "quota_by": "sign",
        "learn_from": [{"model_line": name, "eval_set": "validation"}],
    }
    server.run("campaign", "create", "-", document=campaign)
    inputs, labels = taken(pool, np.random.default_rng(seed).permutation(len(pool[1]))[: arm.photographs])

    model = LogisticRegression(C=30, class_weight=arm.class_weight, max_iter=300)
    made = []
    previous = None
    for round in server.client.rounds(name):
        dataset = hone.dataset(round.dataset, client=server.client)
        made.append(read(list(dataset.since(previous))))
        previous = dataset
        model.fit(*joined(*made))

        with round.run(trained_on=round.dataset) as run:
            for example, (label, prediction) in enumerate(zip(labels, model.predict(inputs))):
                run.log(
                    {"example": str(example), "label": f"c{label}", "prediction": f"c{prediction}"},
                    eval_set="validation",
                )
    return model


def measure(model: Any, test: Data) -> NDArray[Any]:
    """The mean recall of the model's worst classes, that of all classes, and the accuracy, in percent."""
    inputs, labels = test
    is_correct = model.predict(inputs) == labels
    recalls = sorted(is_correct[labels == label].mean() for label in np.unique(labels))
    shares: NDArray[np.float64] = np.array([np.mean(recalls[:WORST_CLASSES]), np.mean(recalls), is_correct.mean()])
    return 100 * shares


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--hone", default="hone")
    parser.add_argument("--data", type=Path, required=True, help="the folder that has gtsrb")
    parser.add_argument("--seeds", type=int, default=8)
    options = parser.parse_args()

    os.environ["SIGN_TEMPLATES"] = str((options.data / "gtsrb/Meta").resolve())
    pool = photographs(options.data / "gtsrb/pool.npz")
    test = photographs(options.data / "gtsrb/test.npz")
    space = yaml.safe_load((SPACES / "signs-by-eye.yaml").read_text())

    with (
        tempfile.TemporaryDirectory() as folder,
        service(options.hone, Path(folder), "signs", Path(signs.__file__)) as server,
    ):
        for name, verdict in VERDICTS.items():
            tasks = [{"name": "classify", "verdict": verdict}]
            server.run("space", "put", "-", document={**space, "name": name, "tasks": tasks})

        def results(name: str, arm: Arm) -> NDArray[Any]:
            seeds = range(20, 20 + options.seeds)
            return np.array([measure(train(server, f"{name}-{seed}", arm, seed, pool), test) for seed in seeds])

        control = results("equal", Arm(policy="uniform"))
        print("| | worst fifth | mean of classes | accuracy |\n| --- | --- | --- | --- |")
        print("| equal shares |", *(f"{mean:.1f} % |" for mean in control.mean(axis=0)), flush=True)
        for number, (title, arm) in enumerate(ARMS.items()):
            gains = results(f"arm{number}", arm) - control
            margins = stats.sem(gains) * stats.t.ppf(0.975, options.seeds - 1)
            cells = (f"{mean:+.1f} ± {margin:.1f} |" for mean, margin in zip(gains.mean(axis=0), margins))
            print(f"| {title} |", *cells, flush=True)


if __name__ == "__main__":
    main()
