"""The generator of scenes: flat objects in perspective, among distractors, on a crop of an unrelated photograph.

The environment variable SCENE_TASK names the task.
"""

import io
import os
from collections.abc import Mapping
from typing import Any

import cv2
import numpy as np
import scene_objects
from numpy.random import Generator
from numpy.typing import NDArray
from PIL import Image, ImageOps

import hone

SIZE = (192, 256)
# For each task: its objects, its distractors, and the share of an object that another may cover.
TASKS = {
    "cards": (scene_objects.card, scene_objects.paper, 0.4),
    "roads": (scene_objects.sign, scene_objects.other_sign, 0.0),
}
PLACEMENT_ATTEMPTS = 4
OVERSAMPLING = 1.3

cv2.setNumThreads(1)


def background(rng: Generator) -> NDArray[Any]:
    photographs = scene_objects.images("backgrounds/*.jpg")
    _, photograph = photographs[rng.integers(len(photographs))]
    largest = min(photograph.width / SIZE[0], photograph.height / SIZE[1])
    extent = np.multiply(SIZE, 0.999 * rng.uniform(0.8 * min(largest, 1), largest))
    left, top = rng.random(2) * (photograph.size - extent)

    crop = photograph.resize(SIZE, Image.Resampling.BILINEAR, (left, top, left + extent[0], top + extent[1]))
    return np.array(ImageOps.mirror(crop) if rng.random() < 0.5 else crop)


def place(art: Image.Image, scenario: Mapping[str, Any], rng: Generator) -> NDArray[Any]:
    """Returns an object as a layer of the scene's size, with premultiplied alpha."""
    scale = OVERSAMPLING * scenario["size"] * rng.uniform(0.8, 1.25) / max(art.size)
    size = (max(4, round(art.width * scale)), max(4, round(art.height * scale)))
    pixels = np.asarray(art.convert("RGBa").resize(size, Image.Resampling.BILINEAR))

    # Distort, rotate and move the corners.
    corners = np.array([[0, 0], [1, 0], [1, 1], [0, 1]]) * size
    distortion = rng.uniform(-1, 1, (4, 2)) * scenario["perspective"] * size
    rotation = cv2.getRotationMatrix2D((0, 0), scenario["rotation"] * rng.uniform(-1, 1), 1 / OVERSAMPLING)[:, :2]
    moved = (corners - corners.mean(axis=0) + distortion) @ rotation
    margin = np.minimum(0.8 * np.abs(moved).max(axis=0), np.divide(SIZE, 2))
    moved += rng.uniform(margin, SIZE - margin)

    # Fading mixes the colours with grey.
    fade = scenario["fade"] * rng.uniform(0.5, 1.2)
    light = scenario["light"] * rng.uniform(0.92, 1.08, 3)
    tone = np.diag([*(light * (1 - fade)), 1])
    tone[:3, 3] = 0.6 * fade * light

    homography = cv2.getPerspectiveTransform(corners.astype(np.float32), moved.astype(np.float32))
    return np.asarray(cv2.warpPerspective(cv2.transform(pixels, tone), homography, SIZE))


def encoded(pixels: NDArray[Any], kind: str) -> bytes:
    file = io.BytesIO()
    Image.fromarray(pixels).save(file, kind, quality=92)
    return file.getvalue()


def render(task: str, scenario: Mapping[str, Any], rng: Generator) -> dict[str, Any]:
    draw_object, draw_distractor, max_overlap = TASKS[task]
    image = background(rng)
    things = [("", draw_distractor(rng)) for _ in range(int(scenario["distractors"]))]
    things += [draw_object(rng) for _ in range(int(scenario["objects"]))]

    mask = np.zeros(image.shape[:2], np.uint8)
    classes: list[str] = []
    for name, art in things:
        for _ in range(PLACEMENT_ATTEMPTS):
            layer = place(art, scenario, rng)
            covered = layer[..., 3] > 127
            if any(covered[mask == number + 1].mean() > max_overlap for number in range(len(classes))):
                continue

            behind = cv2.multiply(image, cv2.merge([255 - layer[..., 3]] * 3), scale=1 / 255)
            image = cv2.add(behind, cv2.cvtColor(layer, cv2.COLOR_RGBA2RGB))
            if name:
                classes.append(name)
                mask[covered] = len(classes)
            break

    boxes = [cv2.boundingRect((mask == number + 1).astype(np.uint8)) for number in range(len(classes))]
    return {
        "image.jpg": encoded(cv2.GaussianBlur(image, (0, 0), scenario["blur"]), "JPEG"),
        "mask.png": encoded(mask, "PNG"),
        "boxes.json": [{"class": name, "box": box} for name, box in zip(classes, boxes)],
    }


@hone.generator(version="1", outputs=["image.jpg", "mask.png", "boxes.json"])
def make(draft: hone.Draft) -> dict[str, Any]:
    return render(os.environ["SCENE_TASK"], draft.scenario, np.random.default_rng(draft.seed))


if __name__ == "__main__":
    hone.serve(make)
