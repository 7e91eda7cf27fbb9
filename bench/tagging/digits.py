"""Digits for bench/tagging/tagging.py: printed ones for training, and 1,797 handwritten ones.

The handwritten digits come with scikit-learn, from Alpaydin and Kaynak, "Optical recognition of handwritten digits"
(1998); the fonts come with matplotlib.
"""

import random
from pathlib import Path
from typing import Any

import matplotlib
import numpy as np
from PIL import Image, ImageDraw, ImageFont
from sklearn.datasets import load_digits

SIZE = 8
FINE = 32
"""The side of an image, and of the bitmap that it is downsampled from, in pixels."""
UNLIKE = ("cmex", "cmsy", "cmmi", "STIXNonUni", "STIXSiz", "Display")
"""Fonts without digits."""


def printed(count: int) -> tuple[list[Image.Image], list[int]]:
    """Renders digits in many fonts, slightly rotated and sheared."""
    rng = random.Random(1)
    folder = Path(matplotlib.get_data_path()) / "fonts" / "ttf"
    fonts = [
        ImageFont.truetype(str(path), 64)
        for path in sorted(folder.glob("*.ttf"))
        if not any(part in path.name for part in UNLIKE)
    ]
    labels = [rng.randrange(10) for _ in range(count)]
    return [_scanned(str(digit), rng.choice(fonts), rng) for digit in labels], labels


def _scanned(digit: str, font: Any, chance: random.Random) -> Image.Image:
    sheet = Image.new("L", (160, 160))
    ImageDraw.Draw(sheet).text((80, 80), digit, fill=255, font=font, anchor="mm")
    shear = chance.uniform(-0.3, 0.3)
    sheet = sheet.transform(
        sheet.size, Image.Transform.AFFINE, (1, shear, -80 * shear, 0, 1, 0), Image.Resampling.BILINEAR
    )
    sheet = sheet.rotate(chance.uniform(-15, 15), Image.Resampling.BILINEAR)
    box = sheet.getbbox()

    # Preprocess like the handwritten digits: scale to full height, binarise, and count the pixels per block.
    fine = sheet.crop(box).resize((round(FINE * chance.uniform(0.5, 0.85)), FINE), Image.Resampling.BOX)
    page = Image.new("L", (FINE, FINE))
    page.paste(fine, ((FINE - fine.width) // 2, 0))
    return page.point(lambda value: 255 if value > 127 else 0).resize((SIZE, SIZE), Image.Resampling.BOX).convert("RGB")


def written() -> tuple[list[Image.Image], list[int]]:
    """Returns all handwritten digits and their labels."""
    dataset = load_digits()
    images = [Image.fromarray((page * 15.9).astype(np.uint8)).convert("RGB") for page in dataset.images]
    return images, dataset.target.tolist()
