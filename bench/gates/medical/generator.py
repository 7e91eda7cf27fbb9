"""Serves scans.py as a generator."""

import json

import scans

import hone


@hone.generator(version="1", outputs=["image.png", "label.json"])
def generate(draft: hone.Draft) -> dict[str, bytes]:
    label = {"finding": draft.scenario["finding"], "seed": draft.seed}
    return {"image.png": scans.draw(draft.seed), "label.json": json.dumps(label).encode()}


if __name__ == "__main__":
    hone.serve(generate)
