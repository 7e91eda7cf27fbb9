"""Writes valid and faulty crops of photographs, scores them with cleanvision, and prints their descriptions as JSON.

Usage: recall.py FOLDER SEED REFERENCES VALID FAULTY [PHOTOGRAPH...]
The counts are per class and slice, or per class and fault. Each photograph is a class; the default is scikit-image's.
"""

import contextlib
import io
import json
import sys
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import numpy as np
import skimage.data
from cleanvision import Imagelab
from PIL import Image
from scipy.ndimage import gaussian_filter, rotate

Pixels = np.typing.NDArray[Any]
Change = Callable[[Pixels, np.random.Generator], Pixels]

SIDE = 64
# A crop is cut with a margin, so that it can be rotated.
MARGIN = 16
PHOTOGRAPHS = [
    "astronaut",
    "brick",
    "camera",
    "chelsea",
    "coffee",
    "coins",
    "grass",
    "immunohistochemistry",
    "moon",
    "rocket",
]
# The issue types for which cleanvision scores each crop.
SCORES = ["blurry", "dark", "light", "low_information"]


def noise(sigma: float) -> Change:
    return lambda image, rng: image + rng.normal(0, sigma, image.shape)


def checkerboard(amplitude: int) -> Change:
    signs = 1 - 2 * (np.indices((SIDE, SIDE)).sum(axis=0) % 2)
    return lambda image, _: image + amplitude * signs[..., None]


def banding(levels: int) -> Change:
    step = 255 / (levels - 1)
    return lambda image, _: np.round(image / step) * step


def patch(side: int, sigma: float) -> Change:
    """Copies a square from (y, x) to a place (v, u) that does not overlap it, and adds noise to the copy."""

    def copy(image: Pixels, rng: np.random.Generator) -> Pixels:
        while True:
            (y, x), (v, u) = rng.integers(0, SIDE - side + 1, (2, 2))
            if max(abs(y - v), abs(x - u)) >= side:
                break
        out = image.copy()
        out[v : v + side, u : u + side] = noise(sigma)(image[y : y + side, x : x + side], rng)
        return out

    return copy


# A slice is a legitimate condition, which a gate should pass. A fault is a defect, which it should reject.
SLICES: dict[str, Change] = {
    "plain": lambda image, _: image,
    "dark": lambda image, rng: noise(2)(0.15 * image, rng),
    "saturated": lambda image, _: 2.5 * image,
    "foggy": lambda image, _: 170 + 0.25 * image,
    "tilted": lambda image, rng: rotate(image, rng.uniform(20, 40), reshape=False, order=1),
}
FAULTS: dict[str, Change] = {
    **{f"noise-{sigma}": noise(sigma) for sigma in (2, 4, 8)},
    **{f"checkerboard-{amplitude}": checkerboard(amplitude) for amplitude in (1, 2)},
    **{f"banding-{levels}": banding(levels) for levels in (16, 32, 64)},
    "patch-12": patch(12, 0),
    "patch-16": patch(16, 0),
    "patch-16-noisy": patch(16, 1),
    "blur-2": lambda image, _: gaussian_filter(image, (2, 2, 0)),
}


def crop(photograph: Pixels, condition: str, fault: str, rng: np.random.Generator) -> Image.Image:
    """Cuts a random square, and applies a slice's condition and then the fault, unless that is empty."""
    whole = SIDE + 2 * MARGIN
    y, x = (rng.integers(0, size - whole + 1) for size in photograph.shape[:2])
    image = SLICES[condition](photograph[y : y + whole, x : x + whole], rng)
    image = image[MARGIN:-MARGIN, MARGIN:-MARGIN].clip(0, 255)
    if fault:
        image = FAULTS[fault](image, rng)
    return Image.fromarray(image.round().clip(0, 255).astype("uint8").squeeze())


def groups(references: int, valid: int, faulty: int) -> Iterator[tuple[str, str, bool, int]]:
    """Yields slice, fault, whether the crops are references, and their number per class.

    References are valid crops on which a gate is calibrated; the others test it.
    """
    for condition in SLICES:
        yield condition, "", True, references
        yield condition, "", False, valid
        for fault in FAULTS if condition == "plain" else ["noise-8"]:
            yield condition, fault, False, faulty


def main() -> None:
    folder = Path(sys.argv[1])
    seed, *counts = map(int, sys.argv[2:6])
    rng = np.random.default_rng(seed)

    crops: list[dict[str, Any]] = []
    photographs = {file: np.asarray(Image.open(file).convert("RGB")) for file in sys.argv[6:]}
    if not photographs:
        photographs = {name: getattr(skimage.data, name)() for name in PHOTOGRAPHS}
    for name, pixels in photographs.items():
        photograph = np.atleast_3d(pixels).astype("float64")
        if min(photograph.shape[:2]) < SIDE + 2 * MARGIN:
            sys.exit(f"{name} is too small: a photograph needs {SIDE + 2 * MARGIN} pixels on each side")
        for condition, fault, reference, count in groups(*counts):
            for _ in range(count):
                file = str(folder / f"{len(crops)}.png")
                crop(photograph, condition, fault, rng).save(file, compress_level=1)
                crops.append({"file": file, "class": name, "slice": condition, "fault": fault, "reference": reference})

    # cleanvision is calibrated on the plain references only.
    scored = [c for c in crops if c["slice"] == "plain" or not c["reference"]]
    with contextlib.redirect_stdout(sys.stderr), contextlib.redirect_stderr(io.StringIO()):  # the progress bar
        lab = Imagelab(filepaths=[c["file"] for c in scored], verbose=False)
        lab.find_issues({name: {} for name in SCORES}, n_jobs=1, verbose=False)

    issues = lab.issues.to_dict("index")
    for c in scored:
        c["scores"] = [float(issues[c["file"]][f"{name}_score"]) for name in SCORES]
        c["flagged"] = any(issues[c["file"]][f"is_{name}_issue"] for name in SCORES)
    json.dump(crops, sys.stdout)


if __name__ == "__main__":
    main()
