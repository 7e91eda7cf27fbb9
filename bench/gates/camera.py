"""Measures the CPU time of the camera, against Albumentations with the same effects, on one thread.

    python3 bench/gates/camera.py PHOTOGRAPH

It needs Go and Albumentations. bench/GATES.md has the method and the figures.
"""

import argparse
import itertools
import json
import os
import statistics
import subprocess
import tempfile
import time
from pathlib import Path

os.environ.update(NO_ALBUMENTATIONS_UPDATE="1", OMP_NUM_THREADS="1", OPENBLAS_NUM_THREADS="1")

import albumentations
import cv2
import numpy as np

SETTINGS = {
    "shift_x": 0.05,
    "shift_y": -0.04,
    "mirror": 1,
    "zoom": 1.2,
    "rotation": 17,
    "bloom": -0.4,
    "blur": 0.8,
    "saturation": 0.7,
    "contrast": 0.8,
    "midtones": 1.3,
    "exposure": 0.9,
    "warmth": 0.1,
    "shading": 0.2,
    "noise": 0.02,
    "compression": 30,
}
# Each size has the number of samples in one turn.
SIZES = {(640, 480): 12, (1920, 1080): 3}


def exactly(name: str) -> tuple[float, float]:
    """Returns a setting as a range."""
    return SETTINGS[name], SETTINGS[name]


def pipeline() -> albumentations.Compose:
    """Returns the closest transforms to SETTINGS. They work on 8-bit values."""
    shift = {"x": exactly("shift_x"), "y": exactly("shift_y")}
    quality = 100 - int(SETTINGS["compression"])
    transforms = [
        albumentations.HorizontalFlip(p=1),
        albumentations.Affine(scale=exactly("zoom"), translate_percent=shift, rotate=exactly("rotation"), p=1),
        albumentations.Morphological(scale=(3, 3), operation="erosion", p=1),
        albumentations.GaussianBlur(blur_limit=(7, 7), sigma_limit=exactly("blur"), p=1),
        albumentations.ColorJitter(exactly("exposure"), exactly("contrast"), exactly("saturation"), hue=(0, 0), p=1),
        albumentations.RandomGamma(gamma_limit=(82, 82), p=1),
        albumentations.RGBShift((12, 12), (0, 0), (-12, -12), p=1),
        albumentations.Illumination(intensity_range=exactly("shading"), p=1),
        albumentations.GaussNoise(std_range=exactly("noise"), p=1),
        albumentations.ImageCompression(quality_range=(quality, quality), p=1),
    ]
    return albumentations.Compose(transforms, seed=7)


def write_sample(directory: Path, photograph: str, size: tuple[int, int], suffix: str, has_mask: bool) -> None:
    """Writes the photograph at a size. A small one is tiled, because an enlarged one would compress too easily."""
    width, height = size
    tiled = cv2.copyMakeBorder(cv2.imread(photograph), 0, height, 0, width, cv2.BORDER_REFLECT)
    cv2.imwrite(str(directory / f"image.{suffix}"), tiled[:height, :width])
    if has_mask:
        mask = cv2.circle(np.zeros((height, width), np.uint8), (width // 2, height // 2), height // 4, [1], cv2.FILLED)
        cv2.imwrite(str(directory / "mask.png"), mask)


def time_albumentations(sample: Path, count: int) -> float:
    """Returns the CPU milliseconds per sample."""
    transform = pipeline()
    files = {path: np.fromfile(path, np.uint8) for path in sample.iterdir()}

    start = time.process_time()
    for _ in range(count):
        out = transform(**{path.stem: cv2.imdecode(file, cv2.IMREAD_UNCHANGED) for path, file in files.items()})
        for path in files:
            cv2.imencode(path.suffix, out[path.stem])
    return 1000 * (time.process_time() - start) / count


def time_camera(binary: Path, sample: Path, count: int) -> float:
    """Returns the CPU milliseconds per sample."""
    flags = ["-test.run=^$", "-test.bench=Apply", f"-test.benchtime={count}x"]
    command = [str(binary), *flags, f"-sample={sample}", f"-settings={json.dumps(SETTINGS)}"]
    words = subprocess.check_output(command, env=os.environ | {"GOMAXPROCS": "1"}, text=True).split()
    return float(words[words.index("cpu-ms/op") - 1])


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("photograph")
    parser.add_argument("--turns", type=int, default=5, help="how often the two alternate")
    args = parser.parse_args()
    if not cv2.haveImageReader(args.photograph):
        parser.error(f"{args.photograph} is not a readable image")
    cv2.setNumThreads(1)

    with tempfile.TemporaryDirectory() as directory:
        binary = Path(directory, "camera.test")
        checkout = Path(__file__).resolve().parents[2]
        subprocess.run(["go", "test", "-c", "-o", binary, "./dataset/media/camera"], cwd=checkout, check=True)

        print("| size | files | camera | Albumentations | ratio |\n| --- | --- | --- | --- | --- |")
        for size, (suffix, has_mask) in itertools.product(SIZES, [("png", False), ("png", True), ("jpg", False)]):
            sample = Path(tempfile.mkdtemp(dir=directory))
            write_sample(sample, args.photograph, size, suffix, has_mask)
            count = SIZES[size]
            turns = [
                (time_camera(binary, sample, count), time_albumentations(sample, count)) for _ in range(args.turns)
            ]

            ours, theirs = map(statistics.median, zip(*turns, strict=True))
            files = ", ".join(sorted(path.name for path in sample.iterdir()))
            print(f"| {size[0]} x {size[1]} | {files} | {ours:.0f} ms | {theirs:.0f} ms | {ours / theirs:.2f} |")


if __name__ == "__main__":
    main()
