"""scene_defaults.py DEFAULTS FOLDER COUNT SEED writes scenes as a COCO folder, with a public generator's defaults.

The environment variable SCENE_TASK names the task. The values were fixed before any result was seen.
"""

import json
import os
import sys
from pathlib import Path
from typing import Any

import numpy as np
from scene_generator import SIZE, render

UNCHANGED = {"distractors": 0, "perspective": 0, "light": 1, "fade": 0, "blur": 0.2}


def a_nau(task: str, rng: np.random.Generator) -> dict[str, Any]:
    """The defaults of a-nau/synthetic-dataset-generation. Blur stands in for its ways of blending."""
    largest_size = max(SIZE) if task == "cards" else min(SIZE)
    return UNCHANGED | {
        "objects": rng.integers(1, 4, endpoint=True),
        "distractors": rng.integers(2, 4, endpoint=True),
        "size": rng.uniform(0.15, 0.4) * largest_size,
        "rotation": 30,
        "blur": 0.2 * 5 ** rng.random(),
    }


def cocosynth(_task: str, rng: np.random.Generator) -> dict[str, Any]:
    """The defaults of akTwelve/cocosynth at 114e8b85."""
    return UNCHANGED | {
        "objects": rng.integers(1, 3, endpoint=True),
        "size": rng.uniform(0.25, 0.45) * min(SIZE),
        "rotation": 180,
        "light": rng.uniform(0.7, 1.1),
    }


DEFAULTS = {"a-nau": a_nau, "cocosynth": cocosynth}


def main(defaults: str, folder: Path, count: int, seed: int) -> None:
    task = os.environ["SCENE_TASK"]
    rng = np.random.default_rng(seed)
    (folder / "images").mkdir(parents=True)

    images = []
    annotations: list[dict[str, Any]] = []
    classes: dict[str, int] = {}
    for number in range(count):
        sample = render(task, DEFAULTS[defaults](task, rng), rng)
        (folder / f"images/{number}.jpg").write_bytes(sample["image.jpg"])
        images.append({"id": number, "file_name": f"{number}.jpg", "width": SIZE[0], "height": SIZE[1]})
        for box in sample["boxes.json"]:
            label = classes.setdefault(box["class"], len(classes) + 1)
            annotations.append({"id": len(annotations), "image_id": number, "category_id": label, "bbox": box["box"]})

    categories = [{"id": number, "name": name} for name, number in classes.items()]
    coco = {"images": images, "annotations": annotations, "categories": categories}
    (folder / "annotations.json").write_text(json.dumps(coco))


if __name__ == "__main__":
    main(sys.argv[1], Path(sys.argv[2]), int(sys.argv[3]), int(sys.argv[4]))
