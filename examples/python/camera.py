"""A simulated camera, which stands in for your real images.

It is at a new station, where conditions differ from the shares in space.yaml: the light is always low, and the parts
are far away. Hone is never told so: it gets only the training job's scores.
"""

from __future__ import annotations

import random

import hone
from generator import render
from picture import PARTS, Picture

STATION = {"light": "low", "background": "plain", "hand": "none"}


def photos(count: int, seed: int) -> list[tuple[Picture, int]]:
    """Returns images and their classes."""
    rng, taken = random.Random(seed), []
    for index in range(count):
        part = rng.randrange(len(PARTS))
        scenario = STATION | {"part": PARTS[part], "distance": rng.uniform(1.2, 1.4)}
        picture = render(hone.Draft(index=index, seed=rng.getrandbits(64), scenario=scenario))
        taken.append(([min(1.0, p + rng.gauss(0, 0.02)) for p in picture], part))  # with the sensor's noise
    return taken
