"""Writes PNG files of about 400 KB and two JPEGs, or measures the CPU time that Pillow takes to decode them."""

import io
import json
import sys
import time
from pathlib import Path

import numpy as np
import skimage.data
from PIL import Image


def write(folder: Path) -> None:
    rng = np.random.default_rng(1)
    photo = skimage.data.astronaut()
    y, x = np.mgrid[-1:1:512j, -1:1:512j]

    # Neither black nor white, nor wholly transparent: `blank` stops reading when a channel spans the whole range.
    colour = (photo * 0.96 + 4).astype("uint8")
    alpha = (255 - 250 * np.clip(2 * (np.hypot(x, y) - 0.7), 0, 1)).astype("uint8")
    grey = skimage.data.camera() * 240.0 + 1000 + rng.normal(0, 100, (512, 512))

    images = {"rgb": colour, "rgba": np.dstack([colour, alpha])[:464], "grey16": grey.astype("uint16")}
    for name, pixels in images.items():
        Image.fromarray(pixels).save(folder / f"{name}.png")

    # Little contrast, so that no colour of a decoded pixel is clipped.
    tiled = Image.fromarray(np.tile(photo * 0.7 + 40, (3, 4, 1)).astype("uint8"))
    for name, size in {"small": (640, 480), "large": (1920, 1080)}.items():
        tiled.crop((0, 0, *size)).save(folder / f"{name}.jpg", quality=92)


def measure(file: Path, times: int) -> float:
    content = file.read_bytes()
    Image.open(io.BytesIO(content)).load()
    began = time.process_time()
    for _ in range(times):
        Image.open(io.BytesIO(content)).load()
    return (time.process_time() - began) / times


if __name__ == "__main__":
    if sys.argv[1] == "write":
        write(Path(sys.argv[2]))
    else:
        print(json.dumps([measure(Path(file), int(sys.argv[2])) for file in sys.argv[3:]]))
