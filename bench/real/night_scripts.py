"""The baselines of the benchmark night.py: cron scripts that label by the smallest margin, and deploy every model."""

from collections.abc import Sequence
from dataclasses import dataclass

import numpy as np
from night_trainer import Backbone, Head
from night_worlds import Photograph, World
from photographs_features import Array

# The shares of the answers and of the model's own guesses in the training folder. On the tuning seeds, the
# answers' share 0.5 served the script better than 0.4 or 0.6.
MARGIN_SHARES = (0.5, 0.0)
SELF_TRAINING_SHARES = (0.4, 0.2)
RECENT_DAYS = 14


class Features:
    """The backbone's features of images, each computed once."""

    def __init__(self, backbone: Backbone) -> None:
        self.backbone = backbone
        self._known: dict[bytes, Array] = {}

    def of(self, photographs: Sequence[Photograph]) -> Array:
        new = list({content for content, _ in photographs} - self._known.keys())
        if new:
            self._known.update(zip(new, self.backbone.features(new)))
        return np.stack([self._known[content] for content, _ in photographs])

    def are_right(self, model: Head, photographs: Sequence[Photograph]) -> Array:
        """Whether a model classifies each photograph correctly."""
        return np.asarray(model.predict(self.of(photographs))[0] == [label for _, label in photographs])


@dataclass
class Scripts:
    """Scripts that have the same trainer as Hone, and on each night the very samples that Hone has trained on."""

    world: World
    features: Features
    samples: list[list[Photograph]]
    delay: int  # the nights until a question is answered

    def evenly(self, total: float) -> list[int]:
        """Spreads a number of labels over the nights."""
        return list(np.diff(np.linspace(0, total, len(self.world.days) + 1).round().astype(int)))

    def play(self, counts: Sequence[int], *, self_trains: bool = False) -> list[float]:
        """Returns each night's accuracy, if the nights ask for these numbers of labels."""
        asked: dict[Photograph, int] = {}
        model = None
        accuracies = []
        for night, day in enumerate(self.world.days):
            answers = [photograph for photograph, when in asked.items() if when + self.delay <= night]
            guesses: list[Photograph] = self._surer_half(model, night, set(answers)) if self_trains and model else []
            model = self._train(self.samples[night], answers, guesses)
            accuracies.append(100 * float(self.features.are_right(model, self.world.tests[night]).mean()))

            _, margins = model.predict(self.features.of(day))
            unasked = [day[row] for row in margins.argsort() if day[row] not in asked]
            asked |= dict.fromkeys(unasked[: counts[night]], night)
        return accuracies

    def _surer_half(self, model: Head, night: int, answered: set[Photograph]) -> list[Photograph]:
        """The recent photographs of each class of which the last model is surer, under that model's classes."""
        days = self.world.days[max(0, night + 1 - RECENT_DAYS) : night + 1]
        recent = list(dict.fromkeys(photograph for day in days for photograph in day if photograph not in answered))
        classes, margins = model.predict(self.features.of(recent))
        medians = {name: np.median(margins[classes == name]) for name in set(classes)}
        return [
            Photograph(p.content, name) for p, name, margin in zip(recent, classes, margins) if margin >= medians[name]
        ]

    def _train(self, samples: list[Photograph], answers: list[Photograph], guesses: list[Photograph]) -> Head:
        shares = SELF_TRAINING_SHARES if guesses else MARGIN_SHARES
        copies = [np.ones(len(samples))]
        for part, share in zip((answers, guesses), shares):
            total = len(samples) * share / (1 - sum(shares))
            copies.append(np.full(len(part), max(1, total / max(1, len(part)))))

        examples = samples + answers + guesses
        labels = np.array([label for _, label in examples])
        return self.features.backbone.train(self.features.of(examples), labels, np.concatenate(copies))
