"""The generator of the task bccd-clean: that of examples/detection, with constant framing and appearance.

The environment variable DETECTION_LIBRARY names the pickled images that it cuts from.
"""

import os
import pickle
from collections.abc import Mapping
from functools import cache
from pathlib import Path
from typing import Any

import hone
import images
import paste

# The values that leave the cells as they were photographed, for the factors that a space lacks.
CLEAN = {"zoom": 1, "aspect": 1, "orientation": "upright", "blur": 0, "brightness": 1, "contrast": 1, "saturation": 1}


@cache
def _library() -> paste.Library:
    return paste.Library(pickle.loads(Path(os.environ["DETECTION_LIBRARY"]).read_bytes()))


def render(scenario: Mapping[str, Any], seed: int) -> tuple[images.Pixels, images.Boxes]:
    """An image of the scenario, and its objects."""
    return paste.render({**CLEAN, **scenario}, seed, _library())


@hone.generator(version="1", outputs=["image.png", "boxes.json"], deterministic=True)
def make(draft: hone.Draft) -> dict[str, Any]:
    """An image of the scenario, and its boxes."""
    image, objects = render(draft.scenario, draft.seed)
    return {"image.png": image, "boxes.json": images.as_json(objects, _library().classes)}


if __name__ == "__main__":
    hone.serve(make)
