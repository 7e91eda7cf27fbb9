"""The training job: trains on each round of a campaign, chooses real digits to label, and scores the samples."""

from __future__ import annotations

from collections.abc import Iterator

import numpy as np

import hone
from digits import Images, Labels, features, handwritten, scenarios
from model import Model, read

POOL = 900  # real digits that may be labelled; the other 897 only measure
ROUNDS = 4


def follow(
    client: hone.Client, campaign: str, budget: int, seed: int, steered: bool
) -> Iterator[tuple[int, int, float]]:
    """Yields the numbers of samples and of real labels, and the accuracy on the held-out digits, after each round."""
    images, digits = handwritten()
    pool = features(images[:POOL])
    known = np.full(POOL, -1)  # the labels so far
    for round in client.rounds(campaign):
        data = hone.dataset(round.dataset, client=client)
        inputs, labels = read(data)
        labelled = np.flatnonzero(known >= 0)
        model = Model((inputs, labels), (pool[labelled], known[labelled]), seed)
        with hone.Run(space="handwriting", model=f"{campaign}@{round.number}", client=client) as run:
            accuracy = evaluate(model, images[POOL:], digits[POOL:], run)
            if round.number < ROUNDS:
                total = budget * round.number // (ROUNDS - 1)
                if steered:
                    rows = hone.to_label(*model(pool), total - len(labelled), labelled=labelled)
                else:
                    rows = np.random.default_rng(seed).permutation(POOL)[:total].tolist()
                known[rows] = digits[rows]  # here, people would label them
                if steered:
                    run.log_scores(data, hone.usefulness(*model(inputs), labels, *model(pool), known))
        yield len(data), len(labelled), accuracy


def evaluate(model: Model, images: Images, labels: Labels, run: hone.Run) -> float:
    """Posts an outcome for each held-out digit, with the factors that can be measured, and returns the accuracy."""
    correct = model(features(images))[1].argmax(axis=1) == labels
    for number, scenario in enumerate(scenarios(images, labels)):
        run.log({"example": number, "scenario": scenario, "correct": correct[number]}, eval_set="held-out")
    return float(np.mean(correct))
