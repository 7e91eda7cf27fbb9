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

MIN_IOU = 0.6
"""The intersection over union (IoU) that a gripper needs to find the item, the object to be picked."""


def read(sample: hone.Sample) -> tuple[Array, Array]:
    """Returns a sample's pixel features, and which of those pixels show the item."""
    image, mask = (Image.open(io.BytesIO(sample.members[name])) for name in ("image.png", "mask.png"))
    rgb = np.asarray(image.resize((SIZE, SIZE), Image.Resampling.BOX))
    labels = np.asarray(mask.resize((SIZE, SIZE), Image.Resampling.NEAREST))
    # look() gives a feature vector for every STEP-th pixel in each direction. The mask labels the item 1.
    return look(rgb), (labels[::STEP, ::STEP] == 1).ravel()


def train(data: hone.Dataset, seed: int) -> Segmenter:
    """Trains a new model on a dataset version, starting from random parameters.

    Importance weights are tempered, or they would undo the boosts.
    """
    features = []
    targets = []
    weights = []
    for sample in data:
        sample_features, is_item = read(sample)
        features.append(sample_features)
        targets.append(is_item)
        weights.append(np.full(len(is_item), min(sample.importance_weight, 5.0) ** 0.25))

    model = Segmenter(features[0].shape[1], seed=seed)
    model.learn(np.concatenate(features), np.concatenate(targets), np.concatenate(weights), passes=6, seed=seed)
    return model


def evaluate(model: Segmenter, data: hone.Dataset, run: hone.Run) -> float:
    """Posts the model's outcome on each sample, and returns its success rate."""
    successes = 0
    for sample in data:
        features, is_item = read(sample)
        # chances() gives each pixel's probability of showing the item.
        iou = overlap(model.chances(features) > 0.5, is_item)
        successes += iou >= MIN_IOU
        run.log({"sample": sample, "correct": iou >= MIN_IOU, "loss": 1 - iou})
    return successes / len(data)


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
            success_rate = evaluate(model, hone.dataset(round.eval_dataset), run)
        print(f"round {round.number}: trained on {len(data)} images, finds the item in {success_rate:.0%}")


if __name__ == "__main__":
    try:
        follow(int(os.environ.get("HONE_SEED", "0")))
    except hone.HoneError as error:
        raise SystemExit(f"train.py: {error}") from None
