"""The generator of the trdg tasks: one digit from TextRecognitionDataGenerator 1.8.0, scaled to 32 x 32 pixels."""

import contextlib
import io
import json
import random
from collections.abc import Mapping
from pathlib import Path
from typing import Any

import cv2
import numpy as np
import yaml
from numpy.typing import NDArray
from PIL import Image, ImageFont

import hone

with contextlib.redirect_stdout(io.StringIO()):  # trdg reports that it cannot write by hand without TensorFlow
    from trdg import computer_text_generator, data_generator

PACKAGE = Path(data_generator.__file__).parent
FONTS = PACKAGE / "fonts" / "latin"
SIDE = 32
# In the order of trdg's numbers for them.
BACKGROUNDS = ("noise", "white", "quasicrystal", "image")
DISTORTIONS = ("none", "sine", "cosine", "random")
# The defaults of trdg's GeneratorFromStrings, for the factors that a space lacks.
DEFAULTS = {
    "skew": 0,
    "blur": 0,
    "background": "noise",
    "distortion": "none",
    "margin_x": 5,
    "margin_y": 5,
    "fit": "loose",
    "ink": 0x28,
    "ink_spread": 0,
    "stroke": 0,
}


def _text_height(font: ImageFont.FreeTypeFont, text: str) -> int:
    """Replaces trdg's only call of FreeTypeFont.getsize, which Pillow 10 removed."""
    return int(font.getbbox(text)[3])


computer_text_generator.get_text_height = _text_height
cv2.setNumThreads(0)


def with_fonts(space: str) -> str:
    """Adds the factor font to a space's document."""
    document = yaml.safe_load(space)
    document["factors"].append({"name": "font", "levels": sorted(path.stem for path in FONTS.glob("*.ttf"))})
    return json.dumps(document)


def render(scenario: Mapping[str, Any], seed: int) -> tuple[NDArray[Any], int]:
    """An RGB image for a scenario of spaces/trdg.yaml or trdg-wide.yaml, and its class."""
    random.seed(seed)
    cv2.setRNGSeed(seed % 2**31)
    options = {**DEFAULTS, **scenario}

    # trdg returns no image if the ink is too like the background. On white, only the faintest strokes fail.
    with contextlib.redirect_stdout(io.StringIO()):
        on_white = options | {"background": "white"}
        image = _generate(options) or _generate(on_white) or _generate(options | DEFAULTS)
    return np.asarray(image.resize((SIDE, SIDE), Image.Resampling.BILINEAR)), int(scenario["digit"])


def _generate(options: Mapping[str, Any]) -> Any:
    greys = np.clip([options["ink"] - options["ink_spread"], options["ink"] + options["ink_spread"]], 0, 255)
    colours = ",".join("#" + 3 * f"{round(grey):02x}" for grey in greys)
    return data_generator.FakeTextDataGenerator.generate(
        index=0,
        text=options["digit"],
        font=str(FONTS / f"{options['font']}.ttf"),
        out_dir=None,
        size=SIDE,
        extension=None,
        skewing_angle=round(options["skew"]) % 360,  # trdg needs an integer that is not negative
        random_skew=False,
        blur=options["blur"],
        random_blur=False,
        background_type=BACKGROUNDS.index(options["background"]),
        distorsion_type=DISTORTIONS.index(options["distortion"]),
        distorsion_orientation=0,
        is_handwritten=False,
        name_format=0,
        width=-1,
        alignment=1,
        text_color=colours,
        orientation=0,
        space_width=1.0,
        character_spacing=0,
        margins=(round(options["margin_y"]), round(options["margin_x"])) * 2,
        fit=options["fit"] == "tight",
        output_mask=False,
        word_split=False,
        image_dir=str(PACKAGE / "images"),
        stroke_width=int(options["stroke"]),
        stroke_fill=colours,
    )


@hone.generator(version="1", outputs=["image.png", "label.json"], deterministic=True)
def make(draft: hone.Draft) -> dict[str, Any]:
    """An image of the scenario's digit, and its class."""
    image, label = render(draft.scenario, draft.seed)
    return {"image.png": image, "label.json": {"class": label}}


if __name__ == "__main__":
    hone.serve(make)
