"""The generator. DETECTION_LIBRARY names the file in which run.py has saved the labelled images to cut from."""

from __future__ import annotations

import os
import pickle
from functools import cache
from pathlib import Path
from typing import Any

import hone
from paste import Library, render


@cache
def library() -> Library:
    return Library(pickle.loads(Path(os.environ["DETECTION_LIBRARY"]).read_bytes()))


@hone.generator(version="1", outputs=["image.png", "boxes.json"], deterministic=True)
def make(draft: hone.Draft) -> dict[str, Any]:
    """An image of the scenario, and its boxes."""
    image, objects = render(draft.scenario, draft.seed, library())
    boxes = [
        {"class": library().classes[label], "box": [left, top, right - left, bottom - top]}
        for (left, top, right, bottom), label in zip(objects["boxes"].tolist(), objects["labels"])
    ]
    return {"image.png": image, "boxes.json": boxes}


if __name__ == "__main__":
    hone.serve(make)
