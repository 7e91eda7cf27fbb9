"""A generator: Blender renders an item to be picked from a sorting belt, with its annotations."""

from __future__ import annotations

from functools import lru_cache
from typing import Any

import hone
from belt import lay
from studio import Film, Studio

FIDELITY = {
    "draft": Film(pixels=96, rays=8, denoise=False),
    "rough": Film(pixels=96, rays=1, denoise=False),
    "final": Film(pixels=384, rays=64, denoise=True),
}
"""The render settings for a campaign's ``settings: {fidelity: ...}``."""


@hone.generator(
    version="2",
    outputs=["image.png", "mask.png", "boxes.json", "depth.png"],
    settings={"fidelity": list(FIDELITY)},
)
def make(draft: hone.Draft) -> dict[str, Any]:
    """Renders an image, its instance mask, its boxes, and its depth in millimetres."""
    belt = lay(draft.scenario, draft.rng, draft.assets["model"])
    shot = studio(draft.settings["fidelity"]).shoot(belt, draft.rng.getrandbits(31))

    things = enumerate((belt.item, *belt.scraps), start=1)
    boxes = [
        {"thing": number, "kind": thing.kind, "box": around(shot.instance_mask == number)} for number, thing in things
    ]
    return {
        "image.png": shot.image,
        "mask.png": shot.instance_mask,
        "boxes.json": [box for box in boxes if box["box"]],
        "depth.png": (1000 * shot.depth).round().clip(0, 65535).astype("uint16"),
    }


@lru_cache(maxsize=1)  # Blender has one scene at a time; keep it until a campaign needs another
def studio(fidelity: str) -> Studio:
    return Studio(FIDELITY[fidelity])


def around(pixels: Any) -> list[int]:
    """Returns a mask's bounding box: left, top, right, bottom (the last two exclusive). Empty for an empty mask."""
    down, right = pixels.nonzero()
    return [int(right.min()), int(down.min()), int(right.max()) + 1, int(down.max()) + 1] if len(down) else []


if __name__ == "__main__":
    hone.serve(make)
