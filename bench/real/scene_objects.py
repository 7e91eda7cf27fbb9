"""Draws the flat objects of two detection tasks, and their distractors, which have no label."""

import os
from functools import cache
from pathlib import Path

import numpy as np
from numpy.random import Generator
from PIL import Image, ImageDraw, ImageFont, ImageOps

Colour = tuple[int, ...]
CARD = (143, 200)
SIGN = (128, 128)
RED = (200, 35, 40)
BLUE = (25, 80, 180)


@cache
def images(pattern: str) -> list[tuple[str, Image.Image]]:
    """The names and pixels of some images in the benchmark's data folder."""
    return [
        (path.stem, Image.open(path).convert("RGB")) for path in sorted(Path(os.environ["SCENE_DATA"]).glob(pattern))
    ]


@cache
def glyph(letter: str, weight: int) -> Image.Image:
    font = ImageFont.load_default(48)
    ink = Image.new("L", (int(font.getlength(letter)) + 2 * weight, 64))
    ImageDraw.Draw(ink).text((weight, 0), letter, 255, font, stroke_width=weight)
    return ink


def write(image: Image.Image, text: str, box: tuple[int, int, int, int], colour: Colour | str, weight: int) -> None:
    """Stretches a text to fill a box."""
    ink = Image.fromarray(np.hstack([np.asarray(glyph(letter, weight)) for letter in text]))
    left, top, right, bottom = box
    image.paste(colour, box, ink.crop(ink.getbbox()).resize((right - left, bottom - top)))


def any_colour(rng: Generator) -> Colour:
    return tuple(rng.integers(0, 256, 3).tolist())


def shade(colour: Colour, rng: Generator) -> Colour:
    return tuple((rng.integers(-25, 26, 3) + colour).tolist())


def card(rng: Generator) -> tuple[str, Image.Image]:
    faces = images("cards/art/*.png")
    name, face = faces[rng.integers(len(faces))]
    width, height = CARD
    x, y = rng.integers(0, 12, 2).tolist()  # decks differ in their margins
    image = Image.new("RGB", CARD, "white")
    image.paste(face.resize((width - 2 * x, height - 2 * y)), (x, y))

    outline = (0, 0, width - 1, height - 1)
    shape = Image.new("L", CARD)
    ImageDraw.Draw(shape).rounded_rectangle(outline, 9, 255)
    ImageDraw.Draw(image).rounded_rectangle(outline, 9, outline=(150, 150, 150), width=2)
    image.putalpha(shape)
    return name.split("-")[0], image.rotate(rng.choice([0, 180]))


def paper(rng: Generator) -> Image.Image:
    width = int(rng.integers(80, 200))
    image = Image.new("RGB", (width, 200), "white" if rng.random() < 0.6 else any_colour(rng))
    for top in rng.choice(range(10, 180, 24), int(rng.integers(5)), replace=False).tolist():
        text = "".join(rng.choice(list("aeinorstTHM "), 7)) + "e"
        write(image, text, (8, top, width - 8, top + 18), any_colour(rng), weight=0)
    return image.convert("RGBA")


def sign(rng: Generator) -> tuple[str, Image.Image]:
    name = str(rng.choice(["speedlimit", "crosswalk", "stop"]))
    if name == "crosswalk":
        return name, crossing(rng)

    image = Image.new("RGBA", SIGN)
    pen = ImageDraw.Draw(image)
    if name == "speedlimit":
        pen.ellipse((0, 0, 127, 127), "white", shade(RED, rng), int(rng.integers(10, 18)))
        write(image, str(10 * rng.integers(2, 13)), (29, 38, 99, 90), "black", weight=int(rng.integers(1, 3)))
    else:
        pen.regular_polygon((64, 64, 68), 8, fill="white")
        pen.regular_polygon((64, 64, 64), 8, fill=shade(RED, rng))
        write(image, "STOP", (14, 43, 114, 85), "white", weight=1)
    return name, image


def crossing(rng: Generator) -> Image.Image:
    image = Image.new("RGBA", SIGN)
    pen = ImageDraw.Draw(image)
    pen.rectangle((0, 0, 127, 127), shade(BLUE, rng), "white", 3)
    pen.polygon([(64, 12), (118, 110), (10, 110)], "white")

    # A pedestrian on three stripes.
    pen.ellipse((58, 40, 68, 50), "black")
    for limb in ([64, 52, 66, 76, 54, 98], [66, 76, 80, 98], [50, 72, 64, 55, 78, 70]):
        pen.line(limb, "black", 6)
    for left in (30, 58, 86):
        pen.rectangle((left, 96, left + 12, 106), "black")

    if rng.random() < 0.5:
        image = ImageOps.mirror(image)
    if rng.random() < 0.25:
        image = ImageOps.expand(image.resize((100, 100)), 14, (210, 225, 50))
    return image


def other_sign(rng: Generator) -> Image.Image:
    image = Image.new("RGBA", SIGN)
    pen = ImageDraw.Draw(image)
    red = shade(RED, rng)
    blue = shade(BLUE, rng)
    kind = rng.choice(["warning", "order", "direction", "advertisement"])
    if kind == "warning":
        pen.polygon([(64, 6), (127, 118), (0, 118)], "white", red, 12)
    elif kind == "order":
        pen.ellipse((0, 0, 127, 127), blue, red if rng.random() < 0.5 else blue, 13)
    else:
        top = int(rng.integers(36))
        pen.rectangle((0, top, 127, 127 - top), blue if kind == "direction" else any_colour(rng), "white", 3)
    pen.line(rng.integers(40, 95, 6).tolist(), "black" if kind == "warning" else "white", 11)
    return image
