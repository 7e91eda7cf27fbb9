"""The data without Hone: random scenes with all models, each condition as often as in deployment.

python3 before.py FOLDER COUNT SEED FIDELITY
"""

from __future__ import annotations

import csv
import json
import sys
from pathlib import Path
from random import Random
from typing import Any

from PIL import Image

import hone
from generator import make

MODELS = Path("models")
SHARES = {
    "item": {"can": 0.40, "bottle": 0.35, "carton": 0.25},
    "print": {"coloured": 0.7, "plain": 0.3},
    "light": {"night": 0.20, "dusk": 0.25, "day": 0.55},
    "belt": {"dry": 0.75, "wet": 0.25},
}


def draw(rng: Random) -> dict[str, Any]:
    conditions = {name: rng.choices(list(shares), list(shares.values()))[0] for name, shares in SHARES.items()}
    return {**conditions, "distance": rng.uniform(0.7, 1.1)}


def write(folder: Path, count: int, rng: Random, fidelity: str) -> None:
    with (MODELS / "assets.csv").open(newline="") as file:
        models = [hone.Asset(row["path"], MODELS / row["path"], attributes=row) for row in csv.DictReader(file)]

    folder.mkdir(parents=True, exist_ok=True)
    for number in range(count):
        scenario = draw(rng)
        fitting = [model for model in models if model.attributes["item"] == scenario["item"]]
        draft = hone.Draft(
            index=number,
            seed=rng.getrandbits(32),
            scenario=scenario,
            settings={"fidelity": fidelity},
            assets={"model": rng.choice(fitting)},
        )
        files: Any = make(draft)

        for name in ("image", "mask", "depth"):
            Image.fromarray(files[f"{name}.png"]).save(folder / f"{name}_{number}.png")
        (folder / f"boxes_{number}.json").write_text(json.dumps(files["boxes.json"]))


if __name__ == "__main__":
    write(Path(sys.argv[1]), int(sys.argv[2]), Random(int(sys.argv[3])), sys.argv[4])
