"""The generator of the task sites: one digit in a font of trdg 1.8.0, at 32 x 32 pixels."""

from collections.abc import Mapping
from functools import cache
from importlib.metadata import distribution
from pathlib import Path
from typing import Any

import cv2
import numpy as np
from numpy.typing import NDArray
from PIL import Image, ImageDraw, ImageFont

import hone

Scenario = Mapping[str, Any]
Pixels = NDArray[Any]

CANVAS = 64  # the digit is drawn at this size
GLYPH_HEIGHT = 44
SIDE = 32  # the size of the finished image

cv2.setNumThreads(0)


def render(scenario: Scenario, seed: int) -> tuple[Pixels, int]:
    """An RGB image for a scenario of spaces/sites.yaml, and its class."""
    rng = np.random.default_rng(seed)
    label = int(scenario["digit"].removeprefix("c"))
    glyphs = _glyphs(label)

    ink = _weighted(glyphs[rng.integers(len(glyphs))], scenario["weight"], rng)
    ink = _posed(ink, scenario, rng)
    image = _photographed(_printed(ink, scenario, rng), scenario, rng)
    return (image.clip(0, 1) * 255 + 0.5).astype(np.uint8), label


@cache
def _glyphs(label: int) -> list[Pixels]:
    """The digit in each font, centred on the canvas. 1 is ink."""
    fonts = Path(str(distribution("trdg").locate_file("trdg/fonts/latin")))
    glyphs = []
    for font in sorted(fonts.glob("*.ttf")):
        page = Image.new("L", (120, 120))
        ImageDraw.Draw(page).text((30, 10), str(label), 255, ImageFont.truetype(str(font), CANVAS))
        box = page.getbbox()
        if box is None:
            continue

        cropped = page.crop(box)
        width = max(1, round(GLYPH_HEIGHT * cropped.width / cropped.height))
        scaled = cropped.resize((width, GLYPH_HEIGHT), Image.Resampling.LANCZOS)
        canvas = Image.new("L", (CANVAS, CANVAS))
        canvas.paste(scaled, (CANVAS // 2 - width // 2, (CANVAS - GLYPH_HEIGHT) // 2))
        glyphs.append(np.asarray(canvas, np.float32) / 255)
    return glyphs


def _weighted(ink: Pixels, weight: float, rng: np.random.Generator) -> Pixels:
    """Thickens or thins the strokes, unless that would erase most of them."""
    side = 1 + int(2 * abs(weight) + rng.random())
    kernel = np.ones((side, side))
    changed = cv2.dilate(ink, kernel) if weight > 0 else cv2.erode(ink, kernel)
    return np.asarray(changed) if changed.sum() > 0.4 * ink.sum() else ink


def _smooth_noise(cells: int, channels: int, rng: np.random.Generator) -> Pixels:
    coarse = rng.standard_normal((cells, cells, channels), np.float32)
    return np.atleast_3d(cv2.resize(coarse, (CANVAS, CANVAS), interpolation=cv2.INTER_CUBIC))


def _posed(ink: Pixels, scenario: Scenario, rng: np.random.Generator) -> Pixels:
    """Stretches, slants, rotates and shifts the glyph, and bends its strokes."""
    angle = np.radians(scenario["rotation"])
    rotation = np.array([[np.cos(angle), -np.sin(angle)], [np.sin(angle), np.cos(angle)]])
    slant = np.array([[scenario["aspect"], -scenario["slant"]], [0, 1]])
    linear = rotation @ slant * scenario["height"] * CANVAS / GLYPH_HEIGHT

    centre = (CANVAS - 1) / 2
    axis = np.arange(CANVAS) - centre
    targets = np.dstack(np.meshgrid(axis, axis)) - CANVAS * np.array([scenario["dx"], scenario["dy"]])
    sources = targets @ np.linalg.inv(linear).T + centre + scenario["wobble"] * _smooth_noise(4, 2, rng)
    sources = sources.astype(np.float32)
    return np.atleast_3d(cv2.remap(ink, sources[..., 0], sources[..., 1], cv2.INTER_LINEAR))


def _printed(ink: Pixels, scenario: Scenario, rng: np.random.Generator) -> Pixels:
    """Colours the ink and the paper. A positive polarity gives light ink on dark paper."""
    tones = ("dark", "light") if scenario["polarity"] > 0 else ("light", "dark")
    paper, pen = (scenario[tone] * (1 + scenario["colour"] * rng.uniform(-1, 1, 3)) for tone in tones)
    clutter = scenario["clutter"] * (scenario["light"] - scenario["dark"]) * _smooth_noise(5, 1, rng)
    return np.asarray(ink * pen + (1 - ink) * (paper + clutter), np.float32)


def _photographed(scene: Pixels, scenario: Scenario, rng: np.random.Generator) -> Pixels:
    """Applies the effects of the lens and the sensor."""
    resolution = min(SIDE, int(scenario["resolution"]))
    image = cv2.GaussianBlur(scene, (0, 0), 2 * scenario["blur"])
    image = cv2.resize(image, (resolution, resolution), interpolation=cv2.INTER_AREA)
    image = image + scenario["noise"] * rng.standard_normal(image.shape, np.float32)
    return np.asarray(cv2.resize(image, (SIDE, SIDE), interpolation=cv2.INTER_CUBIC))


@hone.generator(version="1", outputs=["image.png"], deterministic=True, batch=256)
def make(drafts: list[hone.Draft]) -> list[dict[str, Any]]:
    """An image of each scenario's digit."""
    return [{"image.png": render(draft.scenario, draft.seed)[0]} for draft in drafts]


if __name__ == "__main__":
    hone.serve(make)
