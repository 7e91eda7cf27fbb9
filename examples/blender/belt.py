"""The layout of the belt. It depends only on the scenario and the seed, and needs no Blender."""

from __future__ import annotations

import math
from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path
from random import Random
from typing import Any

import hone

Colour = tuple[float, float, float]

SIZES = {"can": (0.066, 0.115), "bottle": (0.071, 0.230), "carton": (0.070, 0.195)}
"""Width and length of each item, in metres."""
HALF = 0.2
"""The maximum distance of an object from the belt's centre line."""
MOST_SCRAPS = {"can": 1, "bottle": 1, "carton": 1, "card": 9, "paper": 9}
"""The maximum number of objects of each kind in one image."""

# The colours (red, green, blue) of an unprinted item, of printed cans and cartons, and of coloured bottles.
PLAIN = (0.80, 0.81, 0.82)
PRINT = ((0.62, 0.03, 0.04), (0.02, 0.16, 0.45), (0.03, 0.32, 0.12), (0.75, 0.28, 0.02), (0.25, 0.05, 0.35))
PLASTIC = ((0.10, 0.50, 0.18), (0.15, 0.42, 0.75), (0.55, 0.27, 0.06))


@dataclass(frozen=True)
class Thing:
    """An object on the belt. Lengths are metres from the centre of the image; angles are radians."""

    kind: str
    at: tuple[float, float, float]
    """Along the belt, across it, and above it."""
    turn: float
    """The rotation about the vertical."""
    colour: Colour
    roll: float = 0.0
    """The rotation about its own x axis, which is applied before the turn."""
    size: tuple[float, float, float] = (1, 1, 1)
    model: Path | None = None
    """The GLB file of its shape; without one it has the usual shape of its kind."""


@dataclass(frozen=True)
class Belt:
    """The scene of one image."""

    item: Thing
    scraps: tuple[Thing, ...]
    distance: float
    """The distance from the camera to the centre of the scene."""
    daylight: float
    lamp: float
    """The power of the lamp beside the camera, in watts."""
    wet: float
    """From 0, dry, to 1."""
    place: float
    """The visible section of the belt, which determines its dust and puddles."""


def lay(scenario: Mapping[str, Any], random: Random, model: hone.Asset | None = None) -> Belt:
    """Places objects on the belt according to the scenario; everything else is random."""
    kind = scenario["item"]
    distance = float(scenario["distance"])
    light = scenario["light"]
    width, length = SIZES[kind]
    if model:
        width = float(model.attributes["width"])
        length = float(model.attributes["length"])

    # How far the item's centre may lie from the image's, along the belt and across it. The field of view grows with the
    # distance; reach keeps nearly all of the item in it.
    reach = 0.23 * distance - 0.45 * length
    across = min(reach, HALF - length / 2)
    item = Thing(
        kind,
        at=(random.uniform(-reach, reach), random.uniform(-across, across), width / 2),
        turn=random.uniform(0, math.tau),
        roll=0 if kind == "carton" else random.uniform(0, math.tau),
        colour=random.choice(PLASTIC if kind == "bottle" else PRINT) if scenario["print"] == "coloured" else PLAIN,
        model=model.path if model else None,
    )

    # Each scrap lies 4 mm above the previous one. Scraps that would lie on the item are left out.
    scraps = [scrap(0.25 * distance, 0.004 * n, random) for n in range(random.randint(0, 8))]
    clear = 0.5 * length + 0.05
    return Belt(
        item=item,
        scraps=tuple(s for s in scraps if math.dist(s.at[:2], item.at[:2]) > clear),
        distance=distance,
        daylight={"day": 1.0, "dusk": 0.3, "night": 0.0}[light] * random.uniform(0.85, 1.15),
        lamp=random.uniform(3.5, 4.5) * distance**2 if light == "night" else 0.0,
        wet=random.uniform(0.8, 1.0) if scenario["belt"] == "wet" else 0.0,
        place=random.uniform(0, 100),
    )


def scrap(reach: float, up: float, random: Random) -> Thing:
    """Returns a piece of cardboard or a ball of paper at a random place, on top of the earlier ones."""
    kind = random.choice(("card", "card", "paper"))
    long = random.uniform(0.03, 0.08)
    shade = random.uniform(0.75, 1.1)
    if kind == "card":
        size = (long, long * random.uniform(0.4, 1), 0.0025)
        red, green, blue = 0.36, 0.22, 0.12  # brown
    else:
        size = (long / 2,) * 3
        red, green, blue = 0.62, 0.60, 0.55  # grey
        up += 0.8 * size[2]  # a ball's origin is its centre

    across = min(reach, HALF - long / 2)
    return Thing(
        kind,
        at=(random.uniform(-reach, reach), random.uniform(-across, across), up),
        turn=random.uniform(0, math.tau),
        size=size,
        colour=(red * shade, green * shade, blue * shade),
    )
