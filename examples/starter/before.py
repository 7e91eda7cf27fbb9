"""The data without Hone: noisy parts of random size, position and brightness. The ranges cover the photographs."""

import argparse
import random
from pathlib import Path

import greyscale
from render import render

PARTS = ["nut", "washer", "bolt"]
RADIUS = (3.5, 6)
SHIFT = (-4, 4)
LIGHT = (0.2, 0.6)
NOISE = (0, 0.08)


def draw(part: str, rng: random.Random) -> list[list[float]]:
    rows = render(part, rng.uniform(*RADIUS), rng.uniform(*SHIFT), rng.uniform(*LIGHT), rng)
    noise = rng.uniform(*NOISE)
    return [[value + rng.gauss(0, noise) for value in row] for row in rows]


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--out", type=Path, required=True, help="gets a folder for each class")
    parser.add_argument("--count", type=int, default=240)
    parser.add_argument("--seed", type=int, default=0)
    flags = parser.parse_args()

    generator = random.Random(flags.seed)
    for number in range(flags.count):
        folder = flags.out / PARTS[number % len(PARTS)]
        folder.mkdir(parents=True, exist_ok=True)
        greyscale.write(f"{folder}/{number}.png", draw(folder.name, generator))
