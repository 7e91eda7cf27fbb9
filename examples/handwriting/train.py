"""The training job: trains on each round of a campaign, chooses real digits to label, and scores the samples."""

import argparse
import os

import numpy as np

import hone
from digits import POOL, Labels, features, handwritten
from model import Data, Model, read

ROUNDS = 4


def follow(budget: int, seed: int, steered: bool) -> None:
    """Trains a model on each round. The control labels random digits of each class, and its policy ignores scores."""
    images, digits = handwritten()
    pool = features(images[:POOL])
    held_out = hone.dataset("handwritten")  # imported by the setup in hone.yaml
    test_samples = list(held_out)
    test = read(test_samples)
    known = np.full(POOL, -1)  # the labels so far; -1 for a digit that has none

    for round in hone.Client().rounds():
        data = hone.dataset(round.dataset)
        inputs, labels = read(data)
        if not steered:  # random labels need no earlier model, so the control can skip to its last round
            rows = balanced_order(digits[:POOL], seed)[: allowed(budget, round.number - 1)]
            known[rows] = digits[rows]
        labelled = np.flatnonzero(known >= 0)
        model = Model((inputs, labels), (pool[labelled], known[labelled]), seed)

        with round.run(eval_set=f"{held_out.name}@{held_out.version}") as run:
            accuracy = evaluate(model, test_samples, test, run)

            if steered:
                rows = hone.to_label(*model(pool), allowed(budget, round.number) - len(labelled), labelled=labelled)
                known[rows] = digits[rows]  # here, people would label them

                # Each call of the model gives two arguments: the embeddings and the probabilities.
                scores = hone.usefulness(*model(inputs), labels, *model(pool), known)
                run.log_scores(data, scores)
        print(f"{len(data):,} samples, {len(labelled)} labels: accuracy {accuracy:.1%}")


def balanced_order(digits: Labels, seed: int) -> list[int]:
    """The rows in a random order, in which the classes take turns. Finding them costs the control no labels."""
    rows = np.random.default_rng(seed).permutation(len(digits))
    turns = [np.sum(digits[rows[:position]] == digits[row]) for position, row in enumerate(rows)]
    return [int(row) for row in rows[np.argsort(turns, kind="stable")]]


def allowed(budget: int, rounds: int) -> int:
    """The labels that may exist after some rounds. The budget is spent before the last round trains."""
    return min(budget, budget * rounds // (ROUNDS - 1))


def evaluate(model: Model, samples: list[hone.Sample], test: Data, run: hone.Run) -> float:
    """Posts an outcome for each held-out digit, and returns the accuracy."""
    inputs, labels = test
    probabilities = model(inputs)[1]
    predictions = probabilities.argmax(axis=1)
    losses = -np.log(probabilities[np.arange(len(labels)), labels].clip(1e-9))

    for sample, label, prediction, loss in zip(samples, labels, predictions, losses):
        run.log({"sample": sample, "label": label, "prediction": prediction, "loss": loss})
    return float(np.mean(predictions == labels))


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--labels", type=int, default=30, help=f"real labels, 0 to {POOL} (default: %(default)s)")
    wanted = parser.parse_args().labels
    if not 0 <= wanted <= POOL:
        parser.error(f"--labels must be from 0 to {POOL}, the size of the pool")

    is_control = os.environ.get("HONE_ARM") in ("before", "control")
    follow(wanted, int(os.environ.get("HONE_SEED", "0")), steered=not is_control)
