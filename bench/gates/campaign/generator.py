"""A generator of labelled images, 3 % of which have a gross fault of one of six kinds. It logs them to argv[1]."""

import io
import sys
from typing import Any

import numpy as np
from PIL import Image

import hone

SIZE = 96
GAIN = {"dark": 0.25, "day": 1.0}
FAULTS = ("truncated", "blank", "noise", "checkerboard", "banding", "shifted box")


def fault_of(seed: int) -> str | None:
    """Returns the fault that the sample with this seed has, if any."""
    draw = seed % 200
    return FAULTS[draw] if draw < len(FAULTS) else None


def render(seed: int, light: str, fault: str | None) -> dict[str, Any]:
    """Returns the files of a disc on a smooth, random background."""
    rng = np.random.default_rng(seed)
    coarse = Image.fromarray(rng.integers(30, 220, (6, 6, 3), dtype=np.uint8))
    pixels: Any = np.asarray(coarse.resize((SIZE, SIZE), Image.Resampling.BICUBIC), dtype=float)

    y, x = np.mgrid[:SIZE, :SIZE]
    left = int(rng.integers(2, 30))
    top = int(rng.integers(2, 60))
    radius = int(rng.integers(8, 16))
    mask = (x - left - radius) ** 2 + (y - top - radius) ** 2 <= radius**2
    pixels[mask] = rng.integers(30, 220, 3)

    pixels = pixels * GAIN[light] + rng.normal(0, 20 if fault == "noise" else 2, pixels.shape)
    if fault == "blank":
        pixels[:] = 0
    elif fault == "checkerboard":
        pixels += (8 * ((x + y) % 2) - 4)[..., None]
    elif fault == "banding":
        pixels = pixels // 16 * 16
    elif fault == "shifted box":
        left += 30

    png = io.BytesIO()
    Image.fromarray(pixels.round().clip(0, 255).astype(np.uint8)).save(png, "PNG", compress_level=1)
    return {
        "image.png": png.getvalue()[: png.tell() // 2 if fault == "truncated" else None],
        "mask.png": Image.fromarray(mask.astype(np.uint8)),
        "boxes.json": [{"class": "disc", "box": [left, top, 2 * radius + 1, 2 * radius + 1]}],
        "label.json": {"light": light},
    }


@hone.generator(version="1", outputs=["image.png", "mask.png", "boxes.json", "label.json"], deterministic=True)
def make(draft: hone.Draft) -> dict[str, Any]:
    fault = fault_of(draft.seed)
    if fault:
        with open(sys.argv[1], "a") as log:
            log.write(f"{draft.seed} {fault}\n")
    return render(draft.seed, str(draft.scenario["light"]), fault)


if __name__ == "__main__":
    hone.serve(make)
