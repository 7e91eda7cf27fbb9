"""A training job: learns from every round as it is published, and posts what it gets wrong.

    python3 examples/python/train.py parts-first

The learner is a softmax regression on pixels, in plain Python, trained by stochastic gradient descent. It tests each
new sample before it trains on it, so evaluation needs almost no samples of its own. Put your own model in the place of
Model, and keep main.

It may be killed at any row and started again: versions that are sealed are left alone, and each example counts once, as
it was logged last.
"""

from __future__ import annotations

import argparse
import math
from operator import mul

import hone
from picture import PARTS, SIZE, Picture, from_png

CHUNKS = 5  # of a round: each is tested, then trained on
PASSES = 8  # over all samples so far, after each chunk
RATE = 0.15
REAL_SHARE = 0.5  # of the steps, if there are real examples
TEMPER = 0.25  # the power of the importance weights: 1 would undo the boosts, 0 costs some mean accuracy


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

    def learn(self, picture: Picture, part: int, step: float) -> None:
        """Takes one gradient descent step on one image."""
        extended = [*picture, 1.0]
        for p, chance in enumerate(self.chances(picture)):
            slope = step * (chance - (p == part))
            self.weights[p] = [w - slope * x for w, x in zip(self.weights[p], extended)]


def read(sample: hone.Sample) -> tuple[Picture, int]:
    """Returns a sample's mean-centred image and its class."""
    picture = from_png(sample.members["image.png"])
    mean = sum(picture) / len(picture)
    return [p - mean for p in picture], PARTS.index(sample.scenario["part"])


def train(model: Model, samples: list[hone.Sample]) -> None:
    """Adds samples to those that the model has seen, and goes on training on all of them and the real examples."""
    model.seen += [(*read(sample), min(sample.importance_weight, 5.0) ** TEMPER) for sample in samples]
    both = model.seen + model.real
    batches = hone.mixed_batches(model.seen, model.real, 1, len(both), real_share=REAL_SHARE, seed=len(both))
    for number in range(PASSES):
        for (at,) in batches:
            picture, part, weight = both[at]
            model.learn(picture, part, RATE * weight * (1 - number / PASSES))


def evaluate(model: Model, samples: list[hone.Sample]) -> list[dict[str, object]]:
    """How the model does on each sample, as outcomes."""
    outcomes: list[dict[str, object]] = []
    for sample in samples:
        picture, part = read(sample)
        chances = model.chances(picture)
        loss = -math.log(max(chances[part], 1e-12))
        outcomes.append({"sample": sample, "correct": chances[part] == max(chances), "loss": loss})
    return outcomes


def test_then_train(model: Model, samples: list[hone.Sample]) -> list[dict[str, object]]:
    """Trains on new samples, chunk by chunk, and returns the outcomes from before the model had seen each."""
    outcomes: list[dict[str, object]] = []
    for chunk in range(min(CHUNKS, len(samples))):
        if model.seen:
            outcomes += [{**outcome, "unseen": True} for outcome in evaluate(model, samples[chunk::CHUNKS])]
        train(model, samples[chunk::CHUNKS])
    return outcomes


def main() -> None:
    arguments = argparse.ArgumentParser(description="Trains on a campaign's rounds until it ends.")
    arguments.add_argument("campaign")
    arguments.add_argument("--line", default="parts-classifier", help="the model line that the campaign learns from")
    arguments.add_argument("--real", metavar="DATASET", help="imported real examples, to train on as well")
    given = arguments.parse_args()
    try:
        follow(given.campaign, given.line, given.real)
    except hone.HoneError as error:  # the message is enough, as for an unknown campaign or an unreachable server
        raise SystemExit(f"train.py: {error}") from None
    except KeyboardInterrupt:  # an unsealed version is trained again after a restart
        raise SystemExit(130) from None


def follow(campaign: str, line: str, real_name: str | None) -> None:
    """Trains on each round of the campaign as it is published."""
    client = hone.Client()  # connects to HONE_SERVER
    space = client.campaign(campaign)["space"].partition("@")[0]
    real = [hone.dataset(real_name, client=client)] if real_name else []
    model = Model([(*read(example), 1.0) for examples in real for example in examples])
    previous = None
    for round in client.rounds(campaign):
        data = hone.dataset(round.dataset, client=client)  # it holds the earlier rounds, too
        unseen, previous = test_then_train(model, list(data.since(previous))), data
        version = f"{line}@{campaign}.{round.number}"  # another campaign may train the same line
        if client.sealed(version):
            continue
        exam = evaluate(model, list(hone.dataset(round.eval_dataset, client=client)) if round.eval_dataset else [])
        # Leaving the block seals the version, and the next round is decided.
        with hone.Run(space=space, model=version, trained_on=[data, *real], client=client) as run:
            run.log(unseen, eval_set=round.dataset)
            run.log(exam, eval_set=round.eval_dataset)
        correct = [bool(outcome["correct"]) for outcome in unseen + exam]
        accuracy = sum(correct) / max(1, len(correct))
        print(f"round {round.number}: {len(data)} samples, accuracy {accuracy:.3f} on {len(correct)} tests", flush=True)


if __name__ == "__main__":
    main()
