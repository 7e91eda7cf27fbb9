"""Simulates photographs: the parts are small, dim and off centre, and the sensor is noisy.

With a folder as its argument, it writes only one day's photographs there.
"""

import os
import random
import sys

import greyscale
from render import render


def photograph(path: str, part: str, rng: random.Random) -> None:
    rows = render(part, rng.uniform(4, 5), rng.uniform(2.5, 3.5), rng.uniform(0.25, 0.4), rng)
    os.makedirs(os.path.dirname(path), exist_ok=True)
    greyscale.write(path, [[value + rng.gauss(0, 0.05) for value in row] for row in rows])


def write_day(folder: str) -> None:
    generator = random.Random(folder)
    for number, name in enumerate(["nut", "washer", "bolt"] * 50):
        photograph(f"{folder}/{number}.png", name, generator)


def write_project_data() -> None:
    generator = random.Random(0)
    for number, name in enumerate(["nut", "washer", "bolt"] * 250):
        folder = "photos" if number < 150 else f"test/{name}"
        photograph(f"{folder}/{number}.png", name, generator)


if __name__ == "__main__":
    if len(sys.argv) > 1:
        write_day(sys.argv[1])
    else:
        write_project_data()
