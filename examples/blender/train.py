"""A training job: trains the segmenter on each round as it is published, and posts its outcomes.

It can be killed and restarted at any time.
"""

from __future__ import annotations

import io
import os

import numpy as np
from PIL import Image

import hone
from segmenter import SIZE, STEP, Array, Segmenter, look, overlap

GOOD = 0.6
"""The intersection over union that a gripper needs to find the item."""


def read(sample: hone.Sample) -> tuple[Array, Array]:
    """Returns a sample's pixel features, and which of those pixels show the item."""
    image, mask = (Image.open(io.BytesIO(sample.members[name])) for name in ("image.png", "mask.png"))
    seen = np.asarray(image.resize((SIZE, SIZE), Image.Resampling.BOX))
    things = np.asarray(mask.resize((SIZE, SIZE), Image.Resampling.NEAREST))
    return look(seen), (things[::STEP, ::STEP] == 1).ravel()


def train(data: hone.Dataset, seed: int) -> Segmenter:
    """A model of a dataset version, from nothing. Importance weights are tempered, or they would undo the boosts."""
    seen, item, weight = [], [], []
    for sample in data:
        pixels, shown = read(sample)
        seen.append(pixels)
        item.append(shown)
        weight.append(np.full(len(shown), min(sample.importance_weight, 5.0) ** 0.25))
    model = Segmenter(seen[0].shape[1], seed=seed)
    model.learn(np.concatenate(seen), np.concatenate(item), np.concatenate(weight), passes=6, seed=seed)
    return model


def evaluate(model: Segmenter, data: hone.Dataset, run: hone.Run) -> float:
    """Posts the model's outcome on each sample, and returns its success rate."""
    good = 0
    for sample in data:
        seen, item = read(sample)
        shared = overlap(model.chances(seen) > 0.5, item)
        good += shared >= GOOD
        run.log({"sample": sample, "correct": shared >= GOOD, "loss": 1 - shared})
    return good / len(data)


def follow(seed: int) -> None:
    """Trains on each round of the campaign that HONE_CAMPAIGN names, as the round is published."""
    client = hone.Client()
    for round in client.rounds():
        if client.sealed(round.model):
            continue
        data = hone.dataset(round.dataset)
        model = train(data, seed)
        # Leaving the block seals the model version, and the next round is decided.
        with round.run(eval_set=round.eval_dataset) as run:
            found = evaluate(model, hone.dataset(round.eval_dataset), run)
        print(f"round {round.number}: trained on {len(data)} images, finds the item in {found:.0%}")


if __name__ == "__main__":
    try:
        follow(int(os.environ.get("HONE_SEED", "0")))
    except hone.HoneError as error:
        raise SystemExit(f"train.py: {error}") from None
