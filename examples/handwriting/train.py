"""The training job: trains on each round of a campaign, and tells Hone which samples were useful for real digits."""

from __future__ import annotations

from collections.abc import Iterator

import numpy as np

import hone
from digits import Images, Labels, features, handwritten, scenarios
from model import Model, read

STEERING = 900  # real digits that steer the campaign; the other 897 only measure


def follow(client: hone.Client, campaign: str, seed: int) -> Iterator[tuple[int, float]]:
    """Yields the number of training samples and the accuracy on the held-out digits, after each round."""
    images, digits = handwritten()
    real, real_labels = images[:STEERING], digits[:STEERING]
    for round in client.rounds(campaign):
        data = hone.dataset(round.dataset, client=client)
        inputs, labels = read(data)
        model = Model(inputs, labels, seed)  # on synthetic samples alone, and without importance weights
        with hone.Run(space="handwriting", model=f"{campaign}@{round.number}", client=client) as run:
            run.log_scores(data, hone.usefulness(*model(inputs), labels, *model(features(real)), real_labels))
            evaluate(model, real, real_labels, run, "steering")
            accuracy = evaluate(model, images[STEERING:], digits[STEERING:], run, "held-out")
        yield len(data), accuracy


def evaluate(model: Model, images: Images, labels: Labels, run: hone.Run, eval_set: str) -> float:
    """Posts an outcome for each real digit, with the factors that can be measured, and returns the accuracy."""
    correct = model(features(images))[1].argmax(axis=1) == labels
    for number, scenario in enumerate(scenarios(images, labels)):
        run.log({"example": number, "scenario": scenario, "correct": correct[number]}, eval_set=eval_set)
    return float(np.mean(correct))
