"""The data without Hone: legible digits in all fonts, with moderate augmentation.

python3 before.py FOLDER COUNT SEED
"""

import json
import random
import sys
from pathlib import Path
from typing import Any

from PIL import Image

from digits import render

HANDWRITTEN = ["caveat", "dancing-script", "indie-flower", "kalam", "permanent-marker", "satisfy", "shadows-into-light"]
PRINTED = ["abeezee", "abel", "alegreya-sans", "amiri", "arimo", "arvo", "quicksand"]


def draw(digit: int, rng: random.Random) -> dict[str, Any]:
    """The parameters of one image. The ranges suit upright digits with a thick stroke, like the real ones."""
    return {
        "digit": str(digit),
        "font": rng.choice(HANDWRITTEN + PRINTED),
        "slant": rng.uniform(-0.3, 0.3),
        "stroke": rng.uniform(2, 4.5),
        "width": rng.uniform(0.2, 0.45) if digit == 1 else rng.uniform(0.45, 0.7),
        "warp": rng.uniform(0.03, 0.14),
        "rotation": rng.uniform(-15, 15),
    }


def write(folder: Path, count: int, rng: random.Random) -> None:
    folder.mkdir(parents=True, exist_ok=True)
    for number in range(count):
        digit = number % 10
        Image.fromarray(render(draw(digit, rng), rng.getrandbits(32))).save(folder / f"image_{number}.png")
        (folder / f"label_{number}.json").write_text(json.dumps({"class": digit}))


if __name__ == "__main__":
    write(Path(sys.argv[1]), int(sys.argv[2]), random.Random(int(sys.argv[3])))
