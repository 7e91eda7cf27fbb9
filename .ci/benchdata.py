"""Writes random data in the formats of the public datasets that benchmarks read: benchdata.py DIRECTORY.

With these files, .ci/bench runs the parts that are skipped without the datasets, and downloads nothing.
"""

import gzip
import json
import struct
import sys
from pathlib import Path

import numpy as np
import skimage.data
from PIL import Image

random = np.random.default_rng(0)


def adult(path: Path, rows: int) -> None:
    """Writes UCI Adult's 14 columns and its label, which is hard to predict in one slice."""
    table = random.integers(0, 6, (rows, 14))  # with fewer levels, divexplorer would enumerate long conjunctions
    flipped = random.random(rows) < np.where(table[:, 1] == 0, 0.4, 0.05)
    labels = np.where((table[:, 5] < 3) != flipped, ">50K", "<=50K")
    np.savetxt(path, np.column_stack([table, labels]), fmt="%s", delimiter=",")


def mnist(folder: Path, split: str, count: int) -> None:
    """Writes images of 28 x 28 pixels in ten classes, each a pattern of blocks with noise."""
    labels = random.integers(0, 10, count, np.uint8)
    blocks = random.uniform(50, 200, (10, 7, 7))[labels] + random.normal(0, 25, (count, 7, 7))
    pixels = np.kron(blocks, np.ones((4, 4))).clip(0, 255).astype(np.uint8)

    files = {
        "images-idx3": struct.pack(">4I", 2051, count, 28, 28) + pixels.tobytes(),
        "labels-idx1": struct.pack(">2I", 2049, count) + labels.tobytes(),
    }
    for name, content in files.items():
        (folder / f"{split}-{name}-ubyte.gz").write_bytes(gzip.compress(content, 1))


def banking77(path: Path, rows: int) -> None:
    """Writes sentences of eight words, with a category."""
    texts = (" ".join(f"word{n}" for n in words) for words in random.integers(0, 1000, (rows, 8)))
    path.write_text("text,category\n" + "".join(f"{text},other\n" for text in texts))


def gtsrb(folder: Path, count: int) -> None:
    """Writes a template of each of 43 signs, and photographs of 32 x 32 pixels. All are noise."""
    (folder / "Meta").mkdir(parents=True)
    for sign in range(43):
        Image.fromarray(random.integers(0, 256, (8, 8, 4), np.uint8)).save(folder / f"Meta/{sign}.png")
    for split in ("pool", "dev", "test"):
        images = random.integers(0, 256, (count, 32, 32, 3), np.uint8)
        np.savez(folder / f"{split}.npz", images=images, labels=np.arange(count) % 43)


def detections(folder: Path, count: int) -> None:
    """Writes two trainings of bench/real/scene_detections.py, whose models find each object with a random score."""
    folder.mkdir()
    card = {"class": "ace", "box": [10, 10, 50, 70]}
    for seed in range(2):
        found = [[card | {"score": score}] for score in random.random(count)]
        models = {name: {"test": found, "pool": found} for name in ("sound", "worse", "ruined")}
        training = {"task": "cards", "testSet": "test", "objects": [[card]] * count, "trainedOn": [seed]}
        (folder / f"{seed}.json").write_text(json.dumps(training | models))


if __name__ == "__main__":
    directory = Path(sys.argv[1])
    adult(directory / "adult-train.csv", 2000)
    adult(directory / "adult-test.csv", 1000)
    (directory / "mnist").mkdir()
    mnist(directory / "mnist", "train", 6000)
    banking77(directory / "banking77.csv", 90)
    mnist(directory / "mnist", "t10k", 100)
    gtsrb(directory / "gtsrb", 86)
    detections(directory / "detections", 50)
    Image.fromarray(skimage.data.camera()).save(directory / "photograph.png")  # one class instead of ten
