"""A simulated camera, which stands in for your real images.

It is at a new station, where conditions differ from the shares in space.yaml: the light is always low, and the parts
are far away. Hone is never told so: it gets only the training job's scores.
"""

from __future__ import annotations

import random
import sys
from pathlib import Path

import hone
from generator import render
from picture import PARTS, Picture, to_png

STATION = {"light": "low", "background": "plain", "hand": "none"}


def photos(count: int, seed: int) -> list[tuple[Picture, int]]:
    """Returns images and their classes."""
    rng = random.Random(seed)
    taken = []
    for index in range(count):
        part = rng.randrange(len(PARTS))
        scenario = STATION | {"part": PARTS[part], "distance": rng.uniform(1.2, 1.4)}

        picture = render(hone.Draft(index=index, seed=rng.getrandbits(64), scenario=scenario))
        taken.append(([min(1.0, p + rng.gauss(0, 0.02)) for p in picture], part))  # with the sensor's noise
    return taken


if __name__ == "__main__":  # writes the held-out photos for hone import, in one folder for each part
    for number, (photo, label) in enumerate(photos(1000, seed=2)):
        folder = Path(sys.argv[1], PARTS[label])
        folder.mkdir(parents=True, exist_ok=True)
        (folder / f"{number}.png").write_bytes(to_png(photo))
