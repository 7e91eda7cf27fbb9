"""The frames of frames.py. Each workload repeats a few stored frames, so that only their files cost time.

python workloads.py NAME PHOTOGRAPH    # serves a workload to Hone
"""

from __future__ import annotations

import sys
from collections.abc import Callable, Sequence
from typing import Any

import cv2
import numpy as np

import hone

STORED = 8
BATCHES = {"render": 16, "crop": 256, "grey16": 16, "photo-png": 4, "photo-jpeg": 4}

Columns = dict[str, Any]
"""The arrays of a batch by file name, with the samples along the first axis."""


def colour(photograph: Any, width: int, height: int, rng: np.random.Generator) -> Any:
    """A random part of a photograph, with a sensor's noise."""
    top, left = (rng.integers(side // 4) for side in photograph.shape[:2])
    part = photograph[top : top + 3 * photograph.shape[0] // 4, left : left + 3 * photograph.shape[1] // 4]
    resized = cv2.resize(part, (width, height), interpolation=cv2.INTER_CUBIC)
    return (resized + rng.normal(0, 2, resized.shape)).clip(0, 255).round().astype("uint8")


def render(photograph: Any, rng: np.random.Generator) -> Columns:
    """Colour, a mask and depth, of five spheres."""
    y, x = np.mgrid[:480, :640]
    mask = np.zeros((480, 640), "uint8")
    depth = np.zeros((480, 640), "uint16")
    for number in range(1, 6):
        height = rng.integers(40, 90) ** 2 - (x - rng.integers(640)) ** 2 - (y - rng.integers(480)) ** 2
        mask[height > 0] = number
        depth[height > 0] = 1000 * number - 5 * np.sqrt(height[height > 0])
    return {"image.png": colour(photograph, 640, 480, rng), "parts.png": mask, "depth.png": depth}


def frame(name: str, photograph: Any, rng: np.random.Generator) -> Columns:
    if name == "render":
        return render(photograph, rng)
    if name == "crop":
        return {"image.png": colour(photograph, 96, 96, rng)}
    if name == "grey16":  # 12 bits, as a medical scanner has
        grey = colour(photograph, 512, 512, rng).mean(axis=2)
        return {"image.png": (15 * grey + rng.integers(16, size=grey.shape)).astype("uint16")}
    return {"image.png" if name == "photo-png" else "image.jpg": colour(photograph, 1920, 1080, rng)}


def load(name: str, path: str) -> Callable[[Sequence[int]], Columns]:
    """Returns a function from seeds to a batch. Each seed is written into its image, so that no two are equal."""
    photograph = np.asarray(cv2.imread(path))[..., ::-1].copy()
    rng = np.random.default_rng(0)
    frames = [frame(name, photograph, rng) for _ in range(STORED)]
    stored = {file: np.stack([one[file] for one in frames]) for file in frames[0]}

    def make(seeds: Sequence[int]) -> Columns:
        batch = {file: column[[seed % STORED for seed in seeds]] for file, column in stored.items()}
        images = next(iter(batch.values()))
        bits = np.unpackbits(np.array(seeds, "uint64").view("uint8")).reshape(len(seeds), 1, 64)
        images[:, :2, :64] = 255 * (bits[..., None] if images.ndim == 4 else bits)
        return batch

    return make


if __name__ == "__main__":
    function = load(sys.argv[1], sys.argv[2])
    decorate = hone.generator(version="1", outputs=list(function([0])), batch=BATCHES[sys.argv[1]])
    hone.serve(decorate(lambda drafts: function([draft.seed for draft in drafts])))
