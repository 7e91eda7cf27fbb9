"""Learns to read a digit from DATA/labels.txt, and writes its outcomes on DATA/val."""

import argparse
from pathlib import Path

import numpy as np
from numpy.typing import NDArray
from PIL import Image, ImageOps
from sklearn.ensemble import ExtraTreesClassifier

SIDE = 12


def pixels(path: Path) -> NDArray[np.float32]:
    """A small grey copy of an image, at full contrast."""
    image = ImageOps.autocontrast(Image.open(path).convert("L").resize((SIDE, SIDE), Image.Resampling.BILINEAR))
    return np.asarray(image, np.float32).ravel()


def read(folder: Path) -> dict[str, str]:
    """The text of each image."""
    return dict(line.split("\t") for line in (folder / "labels.txt").read_text().splitlines())


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("data", type=Path)
    parser.add_argument("results", type=Path)
    parser.add_argument("--seed", type=int, default=0)
    args = parser.parse_args()

    samples = read(args.data)
    model = ExtraTreesClassifier(200, random_state=args.seed)
    model.fit([pixels(args.data / name) for name in samples], list(samples.values()))

    test = read(args.data / "val")
    predictions = model.predict([pixels(args.data / "val" / name) for name in test])
    rows = [f"{name},{predicted == text}\n" for (name, text), predicted in zip(test.items(), predictions)]
    (args.results / "outcomes.csv").write_text("example,correct\n" + "".join(rows))


if __name__ == "__main__":
    main()
