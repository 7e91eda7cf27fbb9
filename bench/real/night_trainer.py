"""The ordinary scripts of the benchmark night.py. They know nothing of Hone, and train from scratch on a folder.

python night_trainer.py train DATA RESULTS
python night_trainer.py predict MODEL IMAGES RESULTS
"""

from __future__ import annotations

import csv
import sys
from pathlib import Path

import numpy as np
from nightly_model import Array
from photographs_model import Ridge, plain_features
from PIL import Image

SEED = 0


def read_inputs(files: list[Path]) -> Array:
    return plain_features(np.stack([np.asarray(Image.open(file).convert("RGB")) for file in files]))


def load(model: Path) -> tuple[Ridge, list[str]]:
    """Returns a saved model, and its classes."""
    with np.load(model) as saved:
        ridge = Ridge(len(saved["classes"]), SEED)
        ridge.weights = saved["weights"]
        return ridge, saved["classes"].tolist()


def train(data: Path, results: Path) -> None:
    classes = sorted(folder.name for folder in (data / "train").iterdir())
    model = Ridge(len(classes), SEED)
    for number, name in enumerate(classes):
        files = sorted((data / "train" / name).glob("*.png"))
        if files:
            model.add(read_inputs(files), np.full(len(files), number), is_real=False)
    model.fit()
    np.savez(results / "model.npz", weights=model.weights, classes=classes)
    predict(results / "model.npz", data / "val", results)


def predict(model: Path, images: Path, results: Path) -> None:
    ridge, classes = load(model)
    files = sorted(images.glob("*.png")) or sorted(images.glob("*/*.png"))
    with (results / "predictions.csv").open("w", newline="") as file:
        table = csv.writer(file)
        table.writerow(["file", "prediction", "margin"])
        for path, scores in zip(files, ridge.probabilities(read_inputs(files))):
            second, first = np.sort(scores)[-2:]
            table.writerow([path, classes[scores.argmax()], first - second])


if __name__ == "__main__":
    paths = [Path(argument) for argument in sys.argv[2:]]
    if sys.argv[1] == "train":
        train(*paths)
    else:
        predict(*paths)
