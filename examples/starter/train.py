"""The training script: trains a softmax regression on an image folder, and tests it. It knows nothing of Hone."""

import argparse
import csv
import json
import math
import random
from operator import mul
from pathlib import Path
from statistics import fmean, pstdev

import greyscale

EPOCHS = 8
RATE = 0.003


def features(path: Path) -> list[float]:
    """Returns an image's standardised pixels, and a constant."""
    pixels = greyscale.read(str(path))
    mean = fmean(pixels)
    deviation = pstdev(pixels, mean) or 1
    return [(pixel - mean) / deviation for pixel in pixels] + [1]


def probabilities(weights: dict[str, list[float]], inputs: list[float]) -> dict[str, float]:
    logits = {label: sum(map(mul, row, inputs)) for label, row in weights.items()}
    odds = {label: math.exp(logit - max(logits.values())) for label, logit in logits.items()}
    return {label: odd / sum(odds.values()) for label, odd in odds.items()}


def train(folder: Path, rng: random.Random) -> dict[str, list[float]]:
    """Returns each class's weights, from stochastic gradient descent."""
    examples = [(features(path), path.parent.name) for path in sorted(folder.glob("*/*.png"))]
    weights = {label: [0.0] * len(inputs) for inputs, label in examples}
    for epoch in range(EPOCHS):
        rng.shuffle(examples)
        for inputs, truth in examples:
            for label, probability in probabilities(weights, inputs).items():
                step = RATE * (1 - epoch / EPOCHS) * (probability - (label == truth))
                weights[label] = [weight - step * value for weight, value in zip(weights[label], inputs)]
    return weights


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--data", type=Path, required=True, help="has train/CLASS/*.png and val/CLASS/*.png")
    parser.add_argument("--out", type=Path, required=True, help="the folder for model.json and outcomes.csv")
    parser.add_argument("--seed", type=int, default=0)
    flags = parser.parse_args()

    model = train(flags.data / "train", random.Random(flags.seed))
    (flags.out / "model.json").write_text(json.dumps(model))
    with open(flags.out / "outcomes.csv", "w", newline="") as file:
        table = csv.writer(file)
        table.writerow(["example", "label", "prediction"])
        for image in sorted((flags.data / "val").glob("*/*.png")):
            chances = probabilities(model, features(image))
            table.writerow([image.name, image.parent.name, max(chances, key=chances.__getitem__)])
