"""Renders the training and test images of bench/tagging/tagging.py: the belt of examples/blender, and a shifted domain.

    pip install -r examples/blender/requirements.txt
    PYTHONPATH=python/src:examples/blender python bench/tagging/belts.py belts.npz

The second belt is in a different hall: it has a lower camera, other lamp positions and lighter rubber, and its
images are JPEGs from a cheap sensor.
"""

from __future__ import annotations

import io
import math
import sys
from random import Random
from typing import Any

import numpy as np
from PIL import Image, ImageFilter

import studio
from belt import SIZES, lay
from materials import material

LEVELS = {
    "item": list(SIZES),
    "print": ["coloured", "plain"],
    "light": ["night", "dusk", "day"],
    "belt": ["dry", "wet"],
    "distance": ["near", "far"],
}
SAMPLES = 1000  # images of the first belt, which stand for synthetic samples
REAL = 1200  # images of the second belt, which stand for real photographs
SIDE = 96  # pixels


def rendered(hall: studio.Studio, count: int, seed: int) -> tuple[list[Any], list[list[int]]]:
    """Renders images with uniformly distributed levels; returns them with their level indices by factor."""
    random = Random(seed)
    images = []
    indices = []
    for number in range(count):
        chosen = [random.randrange(len(levels)) for levels in LEVELS.values()]
        scenario: dict[str, Any] = {name: levels[at] for (name, levels), at in zip(LEVELS.items(), chosen)}
        scenario["distance"] = random.uniform(0.7, 0.9) if scenario["distance"] == "near" else random.uniform(0.9, 1.1)
        images.append(hall.shoot(lay(scenario, random), random.getrandbits(31)).image)
        indices.append(chosen)
        if number % 100 == 99:
            print(f"{number + 1} of {count}", file=sys.stderr, flush=True)
    return images, indices


def elsewhere() -> studio.Studio:
    """Returns the scene of the second hall."""
    studio.TILT = math.radians(20)
    hall = studio.Studio(studio.Film(SIDE, rays=16, denoise=False))
    hall.window.location = (1.1, 1.3, 0.9)
    hall.tube.location = (-0.5, -0.4, 1.3)
    hall.scene.view_settings.exposure = 0.5
    hall.scene.view_settings.look = "AgX - Base Contrast"

    colour = next(node for node in material("rubber").node_tree.nodes if node.type == "MIX")
    colour.inputs["A"].default_value = (0.03, 0.04, 0.035, 1)
    colour.inputs["B"].default_value = (0.12, 0.12, 0.1, 1)
    return hall


def photographed(picture: Any, random: np.random.Generator) -> Any:
    """Degrades an image like a cheap camera: with blur, a warm colour cast, noise and JPEG compression."""
    blurred = np.asarray(Image.fromarray(picture).filter(ImageFilter.GaussianBlur(0.6)), dtype=np.float64)
    noisy = blurred * random.normal([1.05, 1.0, 0.92], 0.03) + random.normal(0, 5, picture.shape)
    jpeg = io.BytesIO()
    Image.fromarray(noisy.clip(0, 255).astype(np.uint8)).save(jpeg, "JPEG", quality=75)
    return np.asarray(Image.open(jpeg))


def main() -> None:
    """Writes both sets of images. The arrays `made` and `shown` have the levels of `samples` and of `real`."""
    samples, sample_levels = rendered(studio.Studio(studio.Film(SIDE, rays=8, denoise=False)), SAMPLES, 1)
    real, real_levels = rendered(elsewhere(), REAL, 2)
    random = np.random.default_rng(3)
    np.savez_compressed(
        sys.argv[1],
        samples=np.stack(samples),
        made=np.array(sample_levels),
        real=np.stack([photographed(picture, random) for picture in real]),
        shown=np.array(real_levels),
    )


if __name__ == "__main__":
    main()
