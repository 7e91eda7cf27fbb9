"""The generator of the signs tasks: renders one of 43 German traffic signs from its template.

The environment variable SIGN_TEMPLATES names the folder with 0.png to 42.png.
"""

import os
from collections.abc import Mapping
from functools import cache
from pathlib import Path
from typing import Any

import cv2
import numpy as np
from numpy.typing import NDArray

import hone

Scenario = Mapping[str, Any]
Pixels = NDArray[Any]

CANVAS = 48  # the scene is composed at this size
SIDE = 32  # the size of the finished image
# The values of a clean rendering, for the factors that a space lacks.
CLEAN = {
    **dict.fromkeys(("rotation", "shear", "dx", "dy", "haze", "hue", "warmth"), 0),
    **dict.fromkeys(("motion", "noise", "occlusion", "shadow"), 0),
    **dict.fromkeys(("aspect", "exposure", "gamma", "saturation"), 1),
    "size": 0.9,
    "blur": 0.2,
    "resolution": 64,
}

cv2.setNumThreads(0)


def render(scenario: Scenario, seed: int) -> tuple[Pixels, int]:
    """An image for a scenario of spaces/signs.yaml or signs-clean.yaml, and its class."""
    scenario = {**CLEAN, **scenario}
    rng = np.random.default_rng(seed)
    label = int(scenario["sign"].removeprefix("c"))

    sign = _posed(_template(label), scenario)
    # Composite the sign over the background. Its fourth channel is alpha, by which its colours are already multiplied.
    scene = _background(scenario, rng) * (1 - sign[..., 3:]) + sign[..., :3]
    _occlude(scene, scenario, rng)
    _shade(scene, scenario, rng)
    image = _photographed(_recoloured(scene, scenario), scenario, rng)
    return (image.clip(0, 1) * 255 + 0.5).astype(np.uint8), label


@cache
def _template(label: int) -> Pixels:
    """RGB with premultiplied alpha, from 0 to 1."""
    path = Path(os.environ["SIGN_TEMPLATES"], f"{label}.png")
    stored = np.asarray(cv2.imdecode(np.fromfile(path, np.uint8), cv2.IMREAD_UNCHANGED))
    image = stored[..., [2, 1, 0, 3]].astype(np.float32) / 255  # OpenCV's order is BGRA
    image[..., :3] *= image[..., 3:]
    return np.asarray(cv2.resize(image, (CANVAS, CANVAS), interpolation=cv2.INTER_AREA))


def _posed(template: Pixels, scenario: Scenario) -> Pixels:
    """Stretches, shears, rotates and scales the template about its centre, and then shifts it."""
    angle = np.radians(scenario["rotation"])
    rotation = np.array([[np.cos(angle), -np.sin(angle)], [np.sin(angle), np.cos(angle)]])
    shear = np.array([[1, scenario["shear"]], [0, 1]])
    stretch = np.diag([scenario["aspect"] ** 0.5, scenario["aspect"] ** -0.5])
    linear = rotation @ shear @ stretch * scenario["size"]

    centre = np.full(2, (CANVAS - 1) / 2)
    shift = centre + CANVAS * np.array([scenario["dx"], scenario["dy"]]) - linear @ centre
    return np.asarray(cv2.warpAffine(template, np.column_stack([linear, shift]), (CANVAS, CANVAS)))


def _background(scenario: Scenario, rng: np.random.Generator) -> Pixels:
    """A coarse grid of random brightness and colour, enlarged smoothly to the canvas."""
    cells = int(scenario["bg_scale"])
    texture = rng.normal(size=(cells, cells, 1)) + scenario["bg_colour"] * rng.normal(size=(cells, cells, 3))
    tint = 0.4 * scenario["bg_colour"] * rng.normal(size=3)
    coarse = scenario["bg_light"] * np.exp(0.6 * scenario["bg_clutter"] * texture + tint)
    return np.asarray(cv2.resize(coarse.astype(np.float32), (CANVAS, CANVAS)).clip(0, 1.2))


def _occlude(scene: Pixels, scenario: Scenario, rng: np.random.Generator) -> None:
    """Paints a rectangle of a random colour at a random place."""
    width, height = (CANVAS * scenario["occlusion"] * rng.uniform(0.6, 1.4, 2)).astype(int)
    left = rng.integers(0, CANVAS - width + 1)
    top = rng.integers(0, CANVAS - height + 1)
    colour = rng.random() * (1 + scenario["bg_colour"] * rng.uniform(-0.5, 0.5, 3))
    scene[top : top + height, left : left + width] = colour


def _shade(scene: Pixels, scenario: Scenario, rng: np.random.Generator) -> None:
    """Darkens one side of a random line."""
    angle = rng.uniform(0, 2 * np.pi)
    axis = np.linspace(-1, 1, CANVAS)
    distance = np.cos(angle) * axis + np.sin(angle) * axis[:, None] + rng.uniform(-0.7, 0.7)
    scene *= (1 - scenario["shadow"] * (4 * distance).clip(0, 1))[..., None]


def _recoloured(scene: Pixels, scenario: Scenario) -> Pixels:
    """Rotates and scales the colours around the grey axis, and shifts the white balance."""
    angle = np.radians(scenario["hue"])
    # Rodrigues' formula, with grey as the projection onto the axis. rotation acts only on the rest of a colour.
    grey = np.full((3, 3), 1 / 3)
    cross_product = np.array([[0, -1, 1], [1, 0, -1], [-1, 1, 0]])
    rotation = np.cos(angle) * (np.eye(3) - grey) + np.sin(angle) / 3**0.5 * cross_product
    balance = np.diag([1 + scenario["warmth"], 1, 1 - scenario["warmth"]])
    return np.asarray(cv2.transform(scene, balance @ (grey + scenario["saturation"] * rotation)))


def _photographed(scene: Pixels, scenario: Scenario, rng: np.random.Generator) -> Pixels:
    """Applies the effects of the air, the lens and the sensor."""
    image = scene * (1 - scenario["haze"]) + 0.6 * scenario["haze"]
    image = cv2.GaussianBlur(image, (0, 0), 1.5 * scenario["blur"])
    streak = 1 + int(scenario["motion"])
    is_horizontal = rng.random() < 0.7
    image = cv2.blur(image, (streak, 1) if is_horizontal else (1, streak))

    image = (image * scenario["exposure"]).clip(0, 1) ** scenario["gamma"]
    resolution = min(int(scenario["resolution"]), CANVAS)
    image = cv2.resize(image, (resolution, resolution), interpolation=cv2.INTER_AREA)
    image = image + scenario["noise"] * rng.standard_normal(image.shape, np.float32)

    interpolation = cv2.INTER_AREA if resolution > SIDE else cv2.INTER_LINEAR
    return np.asarray(cv2.resize(image, (SIDE, SIDE), interpolation=interpolation))


@hone.generator(version="1", outputs=["image.png", "label.json"], deterministic=True)
def make(draft: hone.Draft) -> dict[str, Any]:
    """An image of the scenario's sign, and its class."""
    image, label = render(draft.scenario, draft.seed)
    return {"image.png": image, "label.json": {"class": label}}


if __name__ == "__main__":
    hone.serve(make)
