"""Rasterises the polygons and brush strokes that ``hone label import`` stores. Needs numpy."""

from __future__ import annotations

from itertools import islice
from typing import Any

import numpy as np
from numpy.typing import NDArray


def mask(regions: list[dict[str, Any]], values: dict[str, int]) -> NDArray[Any]:
    """An array (height, width) in which each region has the value of its class. Later regions cover earlier ones."""
    width, height = regions[0]["size"]
    pixels = np.zeros((height, width), np.min_scalar_type(len(values)))
    for region in regions:
        value = values[region["class"]]
        if "polygon" in region:
            pixels[_inside(region["polygon"], width, height)] = value
        else:
            alpha = _decode(region["label_studio_rle"]).reshape(height, width, 4)[..., 3]
            pixels[alpha > 127] = value  # the edges of strokes are antialiased

    return pixels


def _inside(points: list[list[float]], width: int, height: int) -> NDArray[np.bool_]:
    """The pixels whose centres are in a polygon, by the even-odd rule."""
    inside = np.zeros((height, width), bool)
    centres_y = np.arange(height)[:, None] + 0.5

    # In each row that an edge crosses, flip the pixels to the left of the crossing.
    for (x0, y0), (x1, y1) in zip(points, points[1:] + points):
        rows = np.flatnonzero((y0 <= centres_y) != (y1 <= centres_y))
        crossings = x0 + (centres_y[rows] - y0) * (x1 - x0) / (y1 - y0)
        inside[rows] ^= np.arange(width) + 0.5 < crossings

    return inside


def _decode(rle: list[int]) -> NDArray[np.uint8]:
    """Decodes Label Studio's run-length encoding of RGBA pixels.

    Its header has the number of values, their size in bits, and the four sizes that a run's length may have. Each run
    has a bit that says whether its values are equal, the choice of a size, its length, and then one or all values.
    """
    bits = iter("".join(f"{byte:08b}" for byte in rle))

    def read(count: int) -> int:
        return int("".join(islice(bits, count)), 2)

    total = read(32)
    value_bits = read(5) + 1
    length_bits = [read(4) + 1 for _ in range(4)]

    values = bytearray()
    while len(values) < total:
        repeats = read(1)
        length = read(length_bits[read(2)]) + 1
        if repeats:
            values += bytes([read(value_bits)]) * length
        else:
            values.extend(read(value_bits) for _ in range(length))

    return np.frombuffer(values, np.uint8)
