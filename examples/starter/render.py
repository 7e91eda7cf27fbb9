"""The generator: draws one machine part. It knows nothing of Hone."""

import argparse
import math
import os
import random

import greyscale

SIZE = 16
"""The side of an image, in pixels."""


def render(part: str, radius: float, shift: float, light: float, rng: random.Random) -> list[list[float]]:
    """Returns the rows of an image, with brightnesses from 0 to 1."""
    background = rng.uniform(0.1, 0.2)
    centre_x = SIZE / 2 + shift
    centre_y = SIZE / 2 + rng.uniform(-0.5, 0.5)

    def shade(x: int, y: int) -> float:
        return background + light * covers(part, (x + 0.5 - centre_x) / radius, (y + 0.5 - centre_y) / radius)

    return [[shade(x, y) for x in range(SIZE)] for y in range(SIZE)]


def covers(part: str, x: float, y: float) -> bool:
    """Whether a part of radius 1 covers the point at this offset from its centre."""
    distance = math.hypot(x, y)
    if part == "washer":  # a ring
        return 0.4 <= distance <= 1
    if part == "nut":  # a square with a hole
        return distance >= 0.4 and max(abs(x), abs(y)) <= 0.85
    return distance <= 0.6 or (abs(x) <= 0.3 and 0 <= y <= 1)  # a head on a shaft


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--out", required=True, help="the folder for the image")
    parser.add_argument("--seed", type=int, default=0)
    parser.add_argument("--part", default="nut")
    parser.add_argument("--radius", type=float, default=6)
    parser.add_argument("--shift", type=float, default=0)
    parser.add_argument("--light", type=float, default=0.5)
    flags = parser.parse_args()

    image = render(flags.part, flags.radius, flags.shift, flags.light, random.Random(flags.seed))
    greyscale.write(os.path.join(flags.out, "image.png"), image)
