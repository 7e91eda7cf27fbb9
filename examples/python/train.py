"""The training job that `hone run` starts: it trains on each round, scores the samples, and tests on held-out photos.

With a campaign as its argument, it runs failures.py instead, which learns from failures on generated samples.
"""

from __future__ import annotations

import math
import os
import sys
from statistics import median

import failures
import hone
from camera import photos
from classifier import Model, centred, read, train
from picture import PARTS, Picture


def main() -> None:
    pool = [centred(picture) for picture, _ in photos(200, seed=1)]  # their labels are not used
    held_out = [(sample, *read(sample)) for sample in hone.dataset("parts-test")]  # imported by hone.yaml

    for round in hone.Client().rounds():
        data = hone.dataset(round.dataset)  # the samples of all rounds so far
        samples = list(data)
        model = Model([])
        train(model, samples, seed=int(os.environ["HONE_SEED"]))

        outcomes = [
            {"sample": sample, "label": PARTS[part], "prediction": PARTS[model.predict(picture)]}
            for sample, picture, part in held_out
        ]
        correct = [outcome["label"] == outcome["prediction"] for outcome in outcomes]

        with round.run() as run:  # when the block ends, Hone decides the next round
            run.log_scores(data, likeness([read(sample) for sample in samples], pool))
            run.log(outcomes, eval_set="held-out")
        print(f"{len(data)} samples: accuracy {sum(correct) / len(correct):.1%}")


def likeness(samples: list[tuple[Picture, int]], pool: list[Picture]) -> list[float]:
    """Scores how near each sample is to a photo, relative to its class. With numpy, use hone.usefulness instead."""
    distances = [(min(math.dist(picture, photo) for photo in pool), part) for picture, part in samples]
    typical = {}
    for part in {part for _, part in samples}:
        typical[part] = median(distance for distance, other in distances if other == part)
    return [typical[part] - distance for distance, part in distances]


if __name__ == "__main__":
    if sys.argv[1:]:
        failures.main()
    else:
        main()
