"""The ordinary scripts of the benchmark night.py. They know nothing of Hone, and train from scratch on a folder.

python night_trainer.py BACKBONE train DATA RESULTS
python night_trainer.py BACKBONE predict MODEL IMAGES RESULTS

BACKBONE is ridge, or a file with a frozen network's features of all images. The variable NIGHT_FAULT plants a fault.
"""

import csv
import hashlib
import io
import os
import sys
from collections import Counter
from collections.abc import Sequence
from pathlib import Path
from typing import NamedTuple

import numpy as np
from photographs_features import Array, expanded, plain_features, random_projection
from PIL import Image

FAULTS = ("swapped classes", "lost class", "few files", "shuffled labels")


def digest_of(content: bytes) -> str:
    return hashlib.sha256(content).hexdigest()


class Backbone:
    """Turns images into features. Stored features save time, and are those that the frozen network would compute."""

    def __init__(self, name: str) -> None:
        self.is_stored = name != "ridge"
        if self.is_stored:
            with np.load(name) as stored:
                self._vectors = dict(zip(stored["digests"].tolist(), stored["vectors"]))

    def features(self, images: Sequence[bytes]) -> Array:
        if self.is_stored:
            return np.stack([self._vectors[digest_of(image)] for image in images])
        pixels = np.stack([np.asarray(Image.open(io.BytesIO(image)).convert("RGB")) for image in images])
        return expanded(plain_features(pixels), random_projection(0))

    def train(self, features: Array, labels: Array, copies: Array) -> Head:
        """Fits a ridge regression, which served the script better than cross-entropy did."""
        classes, numbers = np.unique(labels, return_inverse=True)
        shares = (copies / copies.sum()).astype(np.float32)
        targets = 10 * np.eye(len(classes), dtype=np.float32)[numbers]
        mean = shares @ features
        roots = np.sqrt(shares)[:, None]
        centred = (features - mean) * roots

        covariance = centred.T @ centred
        covariance.flat[:: len(covariance) + 1] += 1.5e-3 * covariance.trace() if self.is_stored else 1e-3
        weights = np.linalg.solve(covariance, centred.T @ (targets * roots))
        return Head(classes, weights, shares @ targets - mean @ weights)


class Head(NamedTuple):
    """A linear classifier."""

    classes: Array
    weights: Array
    bias: Array

    @classmethod
    def load(cls, path: Path) -> Head:
        with np.load(path) as saved:
            return cls(**saved)

    def predict(self, features: Array) -> tuple[Array, Array]:
        """Returns each row's class, and the difference between its two highest probabilities."""
        scores = features @ self.weights + self.bias
        odds = np.sort(np.exp(scores - scores.max(axis=1, keepdims=True)), axis=1)
        return self.classes[scores.argmax(axis=1)], (odds[:, -1] - odds[:, -2]) / odds.sum(axis=1)


def with_fault(fault: str, labels: Array, copies: Array) -> tuple[Array, Array]:
    """Returns the labels and the copies of a faulty training."""
    rng = np.random.default_rng(len(labels))
    first, second = rng.choice(np.unique(labels), 2, replace=False)
    if fault == "swapped classes":
        return np.select([labels == first, labels == second], [second, first], labels), copies
    if fault == "lost class":
        return labels, copies * (labels != first)
    if fault == "few files":
        return labels, copies * (rng.random(len(labels)) < 0.03)
    return np.where(rng.random(len(labels)) < 0.8, rng.permutation(labels), labels), copies


def train(backbone: Backbone, data: Path, results: Path) -> None:
    # The copies of an example are hard links, so each example is read once.
    copies: Counter[int] = Counter()
    files = {}
    for folder in sorted((data / "train").iterdir()):
        for entry in os.scandir(folder):
            copies[entry.inode()] += 1
            files[entry.inode()] = entry.path

    paths = [Path(path) for path in files.values()]
    labels = np.array([path.parent.name for path in paths])
    counts = np.array(list(copies.values()))
    if os.environ.get("NIGHT_FAULT"):
        labels, counts = with_fault(os.environ["NIGHT_FAULT"], labels, counts)
    model = backbone.train(backbone.features([path.read_bytes() for path in paths]), labels, counts)

    np.savez(results / "model.npz", **model._asdict())
    predict(backbone, results / "model.npz", data / "val", results)


def predict(backbone: Backbone, model: Path, images: Path, results: Path) -> None:
    files = sorted(images.glob("*.*")) or sorted(images.glob("*/*.*"))
    classes, margins = Head.load(model).predict(backbone.features([file.read_bytes() for file in files]))
    with (results / "predictions.csv").open("w", newline="") as file:
        csv.writer(file).writerows([("file", "prediction", "margin"), *zip(files, classes, margins)])


if __name__ == "__main__":
    paths = [Path(argument) for argument in sys.argv[3:]]
    if sys.argv[2] == "train":
        train(Backbone(sys.argv[1]), *paths)
    else:
        predict(Backbone(sys.argv[1]), *paths)
