"""Draws retinas with masks, or eyes with the pupil's centre: dense_generator.py TASK (SCENARIOS | FOLDER COUNT SEED).

The first form renders the rows of Hone's CSV file. The second is the arm `before`, which draws uniformly from RANGES.
"""

import csv
import json
import sys
from pathlib import Path
from typing import Any

import cv2
import numpy as np
from numpy.random import Generator, default_rng
from numpy.typing import NDArray

Array = NDArray[Any]
Scenario = dict[str, float]

SIDE = 96
Y, X = np.mgrid[:SIDE, :SIDE] + 0.5  # the centres of the pixels
# A language model chose these ranges from twelve real images of each task, before any result.
RANGES: dict[str, dict[str, tuple[float, float]]] = {
    "vessels": {
        "trunks": (1, 4), "width": (2, 8), "bend": (0.03, 0.12), "branching": (0.01, 0.04), "contrast": (0.1, 0.35),
        "fading": (0.3, 0.7), "reflex": (0, 0.6), "red": (110, 255), "green": (0.25, 0.5), "blue": (0, 0.12),
        "shading": (0.03, 0.15), "mottle": (0.01, 0.05), "mottle_size": (4, 14), "patches": (0, 0.25),
        "blur": (0.5, 1.2), "noise": (1, 4),
    },
    "pupils": {
        "pupil": (7, 15), "iris": (24, 36), "squash": (0.75, 1), "opening": (14, 34), "skin": (35, 80),
        "sclera": (0.7, 1.2), "iris_tone": (0.4, 0.7), "pupil_tone": (0.3, 0.7), "lashes": (0, 30),
        "lid_shadow": (0.1, 0.5), "glint": (1.2, 3), "glint_offset": (0, 20), "shading": (0.05, 0.2),
        "texture": (0.01, 0.06), "blur": (0.6, 1.5), "noise": (0.5, 2.5),
    },
}  # fmt: skip


def blurred(image: Array, sigma: float) -> Array:
    return np.asarray(cv2.GaussianBlur(image, (0, 0), sigma))


def clouds(rng: Generator, size: float) -> Array:
    """Noise of unit variance, whose spots are about `size` pixels wide."""
    coarse = rng.standard_normal((int(SIDE / size) + 3,) * 2)
    field = cv2.resize(coarse, None, fx=size, fy=size, interpolation=cv2.INTER_CUBIC)[:SIDE, :SIDE]
    return np.asarray((field - field.mean()) / field.std())


def bell(offset: Array) -> Array:
    return np.asarray(np.exp(-np.minimum(offset**2, 30)))


def vessel_tree(rng: Generator, s: Scenario) -> list[tuple[float, Array]]:
    """The width and the points of each vessel, from the thinnest to the widest."""
    pending = []
    for angle in rng.uniform(0, 2 * np.pi, round(s["trunks"])):
        start = SIDE * (rng.uniform(0.2, 0.8, 2) - 0.6 * np.array([np.cos(angle), np.sin(angle)]))
        pending.append((start, angle, s["width"] * rng.uniform(0.6, 1.2), 50))

    vessels: list[tuple[float, Array]] = []
    while pending and len(vessels) < 30:
        start, angle, width, steps = pending.pop(0)
        angles = angle + np.cumsum(np.convolve(rng.normal(0, s["bend"], steps), [0.8] * 3, "same"))
        points = start + 3 * np.cumsum(np.column_stack([np.cos(angles), np.sin(angles)]), axis=0)
        vessels.append((width, points))
        for fork in np.flatnonzero(rng.random(steps) < 1.5 * s["branching"]) if width > 1.5 else []:
            heading = angles[fork] + rng.choice([-1, 1]) * rng.uniform(0.5, 1.4)
            pending.append((points[fork], heading, max(1, width * rng.uniform(0.3, 0.8)), int(rng.integers(8, 30))))
    return sorted(vessels, key=lambda vessel: vessel[0])


def retina(rng: Generator, s: Scenario, folder: Path, suffix: str) -> Array:
    """Writes the vessels' mask, and returns the image in OpenCV's order of channels."""
    layers = np.zeros((3, 2 * SIDE, 2 * SIDE), np.uint8)  # twice the size, for smooth edges
    for width, points in vessel_tree(rng, s):
        strokes = [(255, width + 0.3), (min(255, int(150 * (width / 5) ** s["fading"])), width + 0.3)]
        if width > 3.5:  # a wide vessel reflects light along its middle
            strokes.append((int(150 * rng.uniform(0.3, 1)), width / 4))
        for layer, (value, size) in zip(layers, strokes):
            cv2.polylines(layer, [(32 * points).astype(np.int32)], False, value, max(1, round(2 * size) - 1), shift=4)
    cover, depth, reflex = layers.reshape(3, SIDE, 2, SIDE, 2).mean(axis=(2, 4))
    cv2.imwrite(str(folder / f"mask{suffix}.png"), 255 * (cover >= 127).astype(np.uint8))

    shade = np.clip(s["contrast"] * (depth - s["reflex"] * reflex) / 150 * (1 + 0.2 * clouds(rng, 24)), -0.2, 0.9)
    mottle = clouds(rng, s["mottle_size"]) + 0.5 * clouds(rng, max(1.2, s["mottle_size"] / 3))
    patches = blurred(np.clip(clouds(rng, 14) - 1, 0, 1), 1)
    light = s["red"] * (1 + s["shading"] * clouds(rng, 70) + s["mottle"] * mottle + s["patches"] * patches)
    return np.dstack([s["blue"] * light * (1 - shade), s["green"] * light * (1 - shade), light * (1 - shade / 2)])


def eyeball(rng: Generator, s: Scenario, x: float, y: float, turn: float) -> Array:
    """The sclera, the iris and the pupil, as fractions of the skin's brightness."""

    def disc(radius: float, softness: float, left: float, top: float) -> Array:
        along = (X - left) * np.cos(turn) + (Y - top) * np.sin(turn)
        across = (Y - top) * np.cos(turn) - (X - left) * np.sin(turn)
        return np.asarray(np.clip(0.5 + (radius - np.hypot(along / s["squash"], across)) / softness, 0, 1))

    iris = disc(max(s["iris"], 1.3 * s["pupil"]), 4, rng.normal(x, 1.2), rng.normal(y, 1.2))
    pupil = disc(s["pupil"], 1, x, y)
    image = (1 - iris) * s["sclera"] + iris * s["iris_tone"] * (1 + s["texture"] * clouds(rng, 4))
    return np.asarray((1 - pupil) * image + pupil * s["iris_tone"] * s["pupil_tone"])


def with_lids(rng: Generator, s: Scenario, image: Array, x: float, y: float) -> Array:
    """Adds the lids, their shadow and crease, and the lashes."""
    offset = X - rng.normal(x, 10)
    corner_line = y + rng.uniform(-0.2, 0.5) * s["opening"] + rng.normal(0, 0.08) * offset
    arch = s["opening"] * (1 - (offset / rng.uniform(50, 75)) ** 2)
    upper = corner_line - 1.1 * arch
    inside = np.clip(0.5 + (Y - upper) / 2, 0, 1) * np.clip(0.5 + (corner_line + 0.8 * arch - Y) / 3, 0, 1)
    image = inside * image + (1 - inside) * (1 + s["texture"] * (clouds(rng, 3) + clouds(rng, 10)))
    image *= 1 - s["lid_shadow"] * bell((Y - upper) / rng.uniform(3, 8))
    image *= 1 - s["lid_shadow"] / 2 * bell((Y - upper + rng.uniform(10, 22)) / 2.5)

    lashes = np.zeros((SIDE, SIDE), np.uint8)
    for column in rng.integers(SIDE, size=round(s["lashes"])):
        root = np.array([column, upper[0, column]])
        angle = rng.normal(offset[0, column] / 60, 0.25)
        tip = root + rng.uniform(5, 20) * np.array([np.sin(angle), -np.cos(angle)])
        cv2.line(lashes, root.astype(int), tip.astype(int), int(rng.uniform(60, 160)), 1, cv2.LINE_AA)
    return np.asarray(image * (1 - blurred(lashes / 255, 0.6)))


def eye(rng: Generator, s: Scenario, folder: Path, suffix: str) -> Array:
    """Writes the pupil's box and centre, and returns an infrared image."""
    x, y = rng.uniform(26, 70, 2)
    turn = rng.uniform(0, np.pi)
    width = 2 * s["pupil"] * np.hypot(s["squash"] * np.cos(turn), np.sin(turn))
    height = 2 * s["pupil"] * np.hypot(s["squash"] * np.sin(turn), np.cos(turn))
    box = [x - width / 2, y - height / 2, width, height]
    (folder / f"boxes{suffix}.json").write_text(json.dumps([{"class": "pupil", "box": box}]))
    (folder / f"keypoints{suffix}.json").write_text(json.dumps([{"class": "pupil", "points": {"centre": [x, y]}}]))

    image = with_lids(rng, s, eyeball(rng, s, x, y, turn), x, y)
    image *= s["skin"] * np.clip(1 + s["shading"] * clouds(rng, 60), 0.2, 3)
    for glint in range(rng.choice([1, 1, 2, 3])):
        angle = rng.normal(np.pi / 2, 1)
        distance = rng.uniform(10, 45) if glint else s["glint_offset"]
        size = s["glint"] * (rng.uniform(0.3, 1) if glint else 1)
        offset = np.hypot(X - x - distance * np.cos(angle), Y - y - distance * np.sin(angle))
        image += 600 / (1 + 2 * glint) * bell(offset / size)
    return image[..., None]


def render(task: str, rng: Generator, scenario: Scenario, folder: Path, suffix: str = "") -> None:
    clean = {"vessels": retina, "pupils": eye}[task](rng, scenario, folder, suffix)
    image = np.atleast_3d(blurred(clean, scenario["blur"])) + rng.normal(0, scenario["noise"], (SIDE, SIDE, 1))
    cv2.imwrite(str(folder / f"image{suffix}.png"), image.round().clip(0, 255).astype(np.uint8))


def main(task: str, path: str, count: str = "", seed: str = "") -> None:
    cv2.setNumThreads(0)
    if not count:
        for row in csv.DictReader(Path(path).read_text().splitlines()):
            scenario = {name: float(row[name]) for name in RANGES[task]}
            render(task, default_rng(int(row["seed"])), scenario, Path(row["dir"]))
        return

    for index in range(int(count)):
        rng = default_rng([int(seed), index])
        scenario = {name: rng.uniform(*ends) for name, ends in RANGES[task].items()}
        render(task, rng, scenario, Path(path), f"_{index:04}")


if __name__ == "__main__":
    main(*sys.argv[1:])
