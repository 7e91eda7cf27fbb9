"""The model: a softmax regression on pixels, in plain Python, trained by stochastic gradient descent."""

from __future__ import annotations

import math
from operator import mul

import hone
from picture import PARTS, SIZE, Picture, from_png

PASSES = 8  # over all samples so far, in each call of train
RATE = 0.15
REAL_SHARE = 0.5  # of the steps, if there are real examples


class Model:
    """One linear score per part, over the pixels and a constant."""

    def __init__(self, real: list[tuple[Picture, int, float]]) -> None:
        self.real = real
        self.weights = [[0.0] * (SIZE * SIZE + 1) for _ in PARTS]
        self.seen: list[tuple[Picture, int, float]] = []

    def chances(self, picture: Picture) -> list[float]:
        """Returns each part's probability."""
        scores = [sum(map(mul, w, picture)) + w[-1] for w in self.weights]
        odds = [math.exp(score - max(scores)) for score in scores]
        return [o / sum(odds) for o in odds]

    def predict(self, picture: Picture) -> int:
        """Returns the most probable part."""
        chances = self.chances(picture)
        return chances.index(max(chances))

    def learn(self, picture: Picture, part: int, step: float) -> None:
        """Takes one gradient descent step on one image."""
        extended = [*picture, 1.0]
        for p, chance in enumerate(self.chances(picture)):
            slope = step * (chance - (p == part))
            self.weights[p] = [w - slope * x for w, x in zip(self.weights[p], extended)]


def centred(picture: Picture) -> Picture:
    """Subtracts the mean brightness."""
    mean = sum(picture) / len(picture)
    return [p - mean for p in picture]


def read(sample: hone.Sample) -> tuple[Picture, int]:
    """Returns a sample's mean-centred image and its class."""
    return centred(from_png(sample.members["image.png"])), PARTS.index(sample.scenario["part"])


def train(model: Model, samples: list[hone.Sample], *, temper: float = 0.0, seed: int = 0) -> None:
    """Adds samples to those that the model has seen, and goes on training on all of them and the real examples.

    ``temper`` is the power of the importance weights: 0 ignores them, and 1 would undo Hone's choice of samples.
    """
    model.seen += [(*read(sample), min(sample.importance_weight, 5.0) ** temper) for sample in samples]
    both = model.seen + model.real
    batches = hone.mixed_batches(model.seen, model.real, 1, len(both), real_share=REAL_SHARE, seed=len(both) + seed)
    for number in range(PASSES):
        for (at,) in batches:
            picture, part, weight = both[at]
            model.learn(picture, part, RATE * weight * (1 - number / PASSES))
