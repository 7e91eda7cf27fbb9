"""Writes the real digits that only measure as images and a table, for hone import."""

import csv
import sys
from pathlib import Path

from PIL import Image

from digits import POOL, RANGES, handwritten, scenarios


def write(folder: Path) -> None:
    """Writes labels.csv, with each image's file, its class, and the factors that can be measured."""
    images, labels = handwritten()
    images = images[POOL:]
    labels = labels[POOL:]

    folder.mkdir(parents=True, exist_ok=True)
    with open(folder / "labels.csv", "w", newline="", encoding="utf-8") as file:
        table = csv.DictWriter(file, ["file", "class", "digit", *RANGES])
        table.writeheader()
        for number, scenario in enumerate(scenarios(images, labels)):
            name = f"digit-{POOL + number}.png"
            Image.fromarray(images[number]).save(folder / name)
            table.writerow({"file": name, "class": labels[number], **scenario})


if __name__ == "__main__":
    write(Path(sys.argv[1]))
