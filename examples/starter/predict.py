"""Applies a model to a folder of images. It knows nothing of Hone."""

import argparse
import csv
import json
from pathlib import Path

from train import features, probabilities

if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--model", type=Path, required=True)
    parser.add_argument("--images", type=Path, required=True)
    parser.add_argument("--out", type=Path, required=True, help="the folder for predictions.csv")
    flags = parser.parse_args()

    model = json.loads(flags.model.read_text())
    with open(flags.out / "predictions.csv", "w", newline="") as file:
        table = csv.writer(file)
        table.writerow(["file", "prediction", "margin"])
        for image in sorted(flags.images.glob("*.png")):
            chances = probabilities(model, features(image))
            second, first = sorted(chances, key=chances.__getitem__)[-2:]
            table.writerow([image.name, first, chances[first] - chances[second]])
