"""The data without Hone: the usual copy-and-paste augmentation, as a COCO folder.

python3 before.py FOLDER COUNT SEED
"""

import random
import sys
from dataclasses import replace
from pathlib import Path

import numpy as np

from paste import Library, Scenario, render
from reader import Notes
from split import split, write_coco


def draw(usual_objects: int, rng: random.Random) -> Scenario:
    """The parameters of one image: a real background, with about the real number, size and colour of objects."""
    return {
        "background": rng.choice(["photo", "erased"]),
        "objects": max(1, round(usual_objects * rng.uniform(0.5, 1.5))),
        "zoom": rng.uniform(0.8, 1.25),
        "aspect": 1.2,
        "overlap": 0.3,
        "class_mix": 0.5,
        "orientation": "mirrored",
        "outline": rng.choice(["box", "ellipse"]),
        "feather": rng.uniform(0.05, 0.25),
        "blur": rng.uniform(0, 0.5),
        "brightness": rng.uniform(0.85, 1.15),
        "contrast": rng.uniform(0.8, 1.25),
        "saturation": rng.uniform(0.75, 1.3),
    }


def write(folder: Path, count: int, rng: random.Random) -> None:
    real = split(Notes())
    source = real.pool.take(real.library)
    library = Library(source)
    usual_objects = round(len(library.crops) / len(library.photos))

    images, boxes = zip(*(render(draw(usual_objects, rng), rng.getrandbits(32), library) for _ in range(count)))
    write_coco(replace(source, images=np.stack(images), boxes=list(boxes)), folder)


if __name__ == "__main__":
    write(Path(sys.argv[1]), int(sys.argv[2]), random.Random(int(sys.argv[3])))
