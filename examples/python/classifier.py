"""The model: a softmax regression on pixels, in plain Python, trained by stochastic gradient descent."""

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
        odds = [math.exp(score - max(scores)) for score in scores]  # the shift prevents an overflow
        return [o / sum(odds) for o in odds]

    def predict(self, picture: Picture) -> int:
        """Returns the most probable part."""
        chances = self.chances(picture)
        return chances.index(max(chances))

    def learn(self, picture: Picture, part: int, step: float) -> None:
        """Takes one gradient descent step on one image."""
        extended = [*picture, 1.0]
        for candidate, chance in enumerate(self.chances(picture)):
            # The gradient of the cross entropy with respect to a score is the probability minus the target, 0 or 1.
            slope = step * (chance - (candidate == part))
            self.weights[candidate] = [w - slope * x for w, x in zip(self.weights[candidate], extended)]


def centred(picture: Picture) -> Picture:
    """Subtracts the mean brightness."""
    mean = sum(picture) / len(picture)
    return [p - mean for p in picture]


def read(sample: hone.Sample) -> tuple[Picture, int]:
    """Returns a sample's mean-centred image and its class."""
    return centred(from_png(sample.members["image.png"])), PARTS.index(sample.scenario["part"])


def train(model: Model, samples: list[hone.Sample], *, temper: float = 0.0) -> None:
    """Adds samples to those that the model has seen, and goes on training on all of them and the real examples.

    ``temper`` is the power of the importance weights: 0 ignores them, and 1 would undo Hone's choice of samples.
    """
    # The cap keeps a few samples with large weights from dominating.
    for sample in samples:
        weight = min(sample.importance_weight, 5.0) ** temper
        model.seen.append((*read(sample), weight))

    # A batch has one index into the examples. The learning rate decays linearly with each pass.
    examples = model.seen + model.real
    batches = hone.mixed_batches(model.seen, model.real, 1, len(examples), real_share=REAL_SHARE, seed=len(examples))
    for number in range(PASSES):
        for (index,) in batches:
            picture, part, weight = examples[index]
            model.learn(picture, part, RATE * weight * (1 - number / PASSES))
