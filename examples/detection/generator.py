"""The generator: composes an image from the objects of a few labelled images."""

import os
import pickle
from functools import cache
from pathlib import Path
from typing import Any

import hone
from images import as_json
from paste import Library, render
from reader import Notes
from split import split


@cache
def library() -> Library:
    """The images to cut from. A benchmark with its own split pickles them into the file DETECTION_LIBRARY."""
    path = os.environ.get("DETECTION_LIBRARY")
    if path:
        return Library(pickle.loads(Path(path).read_bytes()))
    real = split(Notes())
    return Library(real.pool.take(real.library))


@hone.generator(version="1", outputs=["image.png", "boxes.json"], deterministic=True)
def make(draft: hone.Draft) -> dict[str, Any]:
    """An image of the scenario, and its boxes."""
    image, objects = render(draft.scenario, draft.seed, library())
    return {"image.png": image, "boxes.json": as_json(objects, library().classes)}


if __name__ == "__main__":
    hone.serve(make)
