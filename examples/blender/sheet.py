"""Draws the figure for the example's page from the generator's output, without Hone.

python3 sheet.py pictures.jpg
"""

from __future__ import annotations

import sys
from random import Random

import numpy as np
from PIL import Image

from belt import lay
from studio import Film, Shot, Studio

SHOWN = [
    ("can", "coloured", "day", "wet", 0.75),
    ("bottle", "coloured", "day", "dry", 0.85),
    ("carton", "coloured", "dusk", "wet", 0.95),
    ("bottle", "plain", "night", "wet", 0.9),
]
FACTORS = ("item", "print", "light", "belt", "distance")
SIDE = 256


def rows(shot: Shot) -> list[Image.Image]:
    """Returns the image, the instance mask and the depth map, to be stacked vertically."""
    colours = np.array([(28, 32, 38), (255, 120, 30), *((70 + 16 * n, 100 + 14 * n, 150 + 6 * n) for n in range(8))])
    near = 1 - (shot.depth - shot.depth.min()) / np.ptp(shot.depth)
    return [Image.fromarray(layer.astype("uint8")) for layer in (shot.image, colours[shot.instance_mask], 255 * near)]


def main() -> None:
    studio = Studio(Film(SIDE, rays=64, denoise=True))
    sheet = Image.new("RGB", (SIDE * len(SHOWN), SIDE * 3))
    for column, scenario in enumerate(SHOWN):
        shot = studio.shoot(lay(dict(zip(FACTORS, scenario)), Random(column)), seed=1)
        for row, layer in enumerate(rows(shot)):
            sheet.paste(layer, (column * SIDE, row * SIDE))
    sheet.save(sys.argv[1], quality=85)


if __name__ == "__main__":
    main()
