"""Releases of generator.py, with a box around the part: five faulty ones, and harmless ones of any strength.

    hone generator check --space space.yaml --against "python3 releases.py" "python3 releases.py swapped-labels"

Each argument is a change, such as missing-texture or tint:0.05. The changes are also the version.
"""

import random
import sys
from collections.abc import Callable
from types import SimpleNamespace
from typing import Any, cast

import hone
from generator import render
from picture import SIZE, Picture, to_png

FAULTS = ("swapped-labels", "mirrored-boxes", "shifted-boxes", "missing-texture", "ignored-light")

# A filter gets the picture, a pixel's index, its own strength and a source of noise, and returns that pixel.
FILTERS: dict[str, Callable[[Picture, int, float, random.Random], float]] = {
    "tint": lambda p, i, x, _: p[i] + x,
    "gain": lambda p, i, x, _: p[i] * x,
    "gamma": lambda p, i, x, _: float(p[i] ** x),
    "noise": lambda p, i, x, rng: p[i] + rng.gauss(0, x),
    "blur": lambda p, i, x, _: (1 - x) * p[i] + x * (p[max(0, i - 1)] + p[max(0, i - SIZE)]) / 2,
    "shadow": lambda p, i, x, _: p[i] * (1 - x * (i // SIZE) / SIZE),
}

# other-seeds draws other random numbers, and new-key adds a key to the label.
CHANGES = (*FAULTS, *FILTERS, "other-seeds", "new-key")


def make(draft: hone.Draft, changes: dict[str, float]) -> dict[str, Any]:
    """Returns an image, its label and its box."""
    scenario = dict(draft.scenario)
    if "missing-texture" in changes:
        scenario["background"] = "plain"
    if "ignored-light" in changes:
        scenario["light"] = "day"

    seed = f"{draft.seed}/{changes.get('other-seeds')}"
    rng = random.Random(seed)
    picture = render(cast(hone.Draft, SimpleNamespace(scenario=scenario, rng=rng)))
    for name in sorted(FILTERS.keys() & changes.keys()):
        picture = [FILTERS[name](picture, i, changes[name], rng) for i in range(len(picture))]

    label: dict[str, Any] = {"part": scenario["part"]}
    if "swapped-labels" in changes and scenario["light"] == "dusk":
        label["part"] = {"nut": "bolt", "bolt": "nut", "washer": "washer"}[scenario["part"]]
    if "new-key" in changes:
        label["scale"] = changes["new-key"]

    rng = random.Random(seed)  # render draws the centre first
    x = SIZE / 2 + rng.uniform(-0.4, 0.4)
    y = SIZE / 2 + rng.uniform(-0.4, 0.4)
    if "mirrored-boxes" in changes and scenario["hand"] == "holding":
        x = SIZE - x
    if "shifted-boxes" in changes:
        y += 0.4
    radius = 4.6 / scenario["distance"]
    box = [x - radius, y - radius, 2 * radius, 2 * radius]
    return {"image.png": to_png(picture), "label.json": label, "boxes.json": [{"class": label["part"], "box": box}]}


def main() -> None:
    changes = {}
    for argument in sys.argv[1:]:
        name, _, strength = argument.partition(":")
        if name not in CHANGES:
            raise SystemExit(f"releases.py: {name} is none of {', '.join(CHANGES)}")
        changes[name] = float(strength or 1)

    version = "+".join(sys.argv[1:]) or "1"

    @hone.generator(version=version, outputs=["image.png", "label.json", "boxes.json"], deterministic=True)
    def release(draft: hone.Draft) -> dict[str, Any]:
        return make(draft, changes)

    hone.serve(release)


if __name__ == "__main__":
    main()
