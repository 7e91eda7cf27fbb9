"""Measures hone.to_label on pools with out-of-scope examples, and on a pool of 100,000.

A model is trained on 2,000 synthetic samples, gets 100 labels in three batches, and is retrained after each.

The pool is the real examples that may be labelled; one is out of scope if it belongs to none of the classes. An arm is
a way to choose among them. Data is a pair of inputs and labels, and a model's outputs are a pair of embeddings and
class probabilities.
"""

import argparse
import os
import tempfile
import zlib
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from functools import cache
from pathlib import Path
from typing import Any
from unittest.mock import patch

import learners
import numpy as np
import questions
import yaml
from classification import _questions
from task import SPACES, Data, read_mnist, taken

import digits
import hone

QUICK = os.environ.get("BENCH_QUICK") == "1"
SAMPLES = 80 if QUICK else 2000
EFFORT = 0.02 if QUICK else 0.5
BATCHES = (34, 33, 33)
DUPLICATES = 0.27  # shares of a messy pool
OUTLIERS = 0.19
NONE = -1  # the label of an out-of-scope example

Arm = Callable[[Any, int, list[int], list[int]], list[int]]
"""Chooses rows, given the model's outputs, their number, the labelled rows, and those of them that are out of scope."""


@dataclass
class Problem:
    """The data and the learner of one seed."""

    made: Data  # the synthetic samples
    pool: Data
    test: Data
    learner: learners.Learner
    share: float  # the real examples' share of a training batch
    seed: int

    def fit(self, rows: list[int]) -> learners.Predict:
        real = taken(self.pool, [row for row in rows if self.pool[1][row] != NONE])
        return self.learner(self.made, real, learners.Training(self.seed, self.share, effort=EFFORT, weights=None))

    def measure(self, arms: dict[str, Arm]) -> Iterator[tuple[float, float]]:
        """For each arm, the percentage of its labels that were out of scope, and its accuracy."""
        first = self.fit([])
        for arm in arms.values():
            model = first
            labelled: list[int] = []
            outside: list[int] = []
            for n in BATCHES:
                labelled += arm(model(self.pool[0]), n, labelled, outside)
                outside = [row for row in labelled if self.pool[1][row] == NONE]
                model = self.fit(labelled)
            accuracy = np.mean(model(self.test[0])[1].argmax(axis=1) == self.test[1])
            yield 100 * len(outside) / len(labelled), 100 * float(accuracy)


def at_random(outputs: Any, n: int, labelled: list[int], _: list[int]) -> list[int]:
    rows = np.setdiff1d(np.arange(len(outputs[0])), labelled)
    seed = zlib.crc32(outputs[1].tobytes())  # differs for each pool and batch
    return [int(row) for row in np.random.default_rng(seed).choice(rows, n, replace=False)]


def unaware(outputs: Any, n: int, labelled: list[int], _: list[int]) -> list[int]:
    return hone.to_label(outputs[0], outputs[1], n, labelled=labelled)


def aware(outputs: Any, n: int, labelled: list[int], outside: list[int]) -> list[int]:
    return hone.to_label(outputs[0], outputs[1], n, labelled=labelled, out_of_scope=outside)


def among(candidates: int) -> Arm:
    """to_label with another number of candidates."""

    def choose(*arguments: Any) -> list[int]:
        with patch("hone._scores.selection.BLOCK", candidates):
            return unaware(*arguments)

    return choose


@cache
def rendered() -> Data:
    """Digits that are drawn from fonts."""
    random = np.random.default_rng(0)
    factors = yaml.safe_load((SPACES / "fonts.yaml").read_text())["factors"]
    labels = np.arange(SAMPLES) % 10
    images = []
    for seed, label in enumerate(labels):
        scenario = {f["name"]: random.uniform(f["edges"][0], f["edges"][-1]) for f in factors if "edges" in f}
        scenario["digit"] = str(label)
        scenario["font"] = random.choice(factors[1]["levels"])
        scenario["width"] = random.uniform(0.05, 0.5) if label == 1 else random.uniform(0.35, 1.1)
        images.append(digits.render(scenario, seed))
    return digits.features(np.array(images)), labels


@cache
def handwritten(data: Path, split: str) -> Data:
    return read_mnist(data / "mnist", split)


def messy(real: Data, classes: Any, outliers: Any, random: np.random.Generator) -> Data:
    """A pool with classes of 5 to 100 examples, near duplicates of them, and some of the outliers."""
    sizes = np.geomspace(5, 100, len(classes)).round().astype(int)
    by_class = [random.permutation(np.flatnonzero(real[1] == label))[:size] for label, size in zip(classes, sizes)]
    inputs, labels = taken(real, np.concatenate(by_class))
    total = len(labels) / (1 - DUPLICATES - OUTLIERS)

    copied = random.choice(len(labels), round(DUPLICATES * total))
    copies = inputs[copied] + random.normal(0, 0.05 * inputs.std(), inputs[copied].shape).astype(np.float32)
    others = random.permutation(outliers)[: round(OUTLIERS * total)]
    return np.vstack([inputs, copies, others]), np.concatenate([labels, labels[copied], np.full(len(others), NONE)])


def within(data: Data, classes: Any) -> Data:
    return taken(data, np.isin(data[1], classes))


def held_out(made: Data, train: Data, test: Data, count: int, seed: int) -> tuple[Data, Data, Data]:
    """The samples, the pool and the test split of some classes. The other classes are the outliers."""
    random = np.random.default_rng(seed)
    classes = random.permutation(np.unique(made[1]))[:count]
    pool = messy(train, classes, train[0][~np.isin(train[1], classes)], random)
    return within(made, classes), pool, within(test, classes)


def features(images: Data) -> Data:
    return digits.features(images[0]), images[1]


def digits_and_signs(data: Path, seed: int) -> Problem:
    """Handwritten digits, with traffic signs as outliers. The signs are cropped and made grey to match the digits."""
    random = np.random.default_rng(seed)
    signs = np.load(data / "gtsrb/pool.npz")["images"][:, 2:-2, 2:-2].mean(axis=3)
    signs -= signs.min(axis=(1, 2), keepdims=True)
    train = features(taken(handwritten(data, "train"), slice(10_000)))
    pool = messy(train, random.permutation(10), digits.features(signs), random)
    return Problem(rendered(), pool, features(handwritten(data, "t10k")), learners.perceptron, 0.9, seed)


def held_out_digits(data: Path, seed: int) -> Problem:
    train = features(taken(handwritten(data, "train"), slice(10_000)))
    splits = held_out(rendered(), train, features(handwritten(data, "t10k")), 8, seed)
    return Problem(*splits, learners.perceptron, 0.9, seed)


@cache
def embedded_questions(data: Path) -> list[Data]:
    """Synthetic questions, the training split and the test split."""
    random = np.random.default_rng(0)
    encode = questions.Encoder(Path(tempfile.gettempdir()) / "hone-sentences.sqlite")
    labels = np.arange(SAMPLES) % len(questions.INTENTS)
    texts = []
    for label in labels:
        scenario = {factor: random.choice(levels) for factor, levels in questions.FACTORS.items()}
        texts.append(questions.write(scenario | {"intent": questions.FACTORS["intent"][int(label)]}))
    real = [_questions(data / "banking77" / name) for name in ("train.csv", "test.csv")]
    return [(encode(texts), labels), *((encode(split[0].tolist()), split[1]) for split in real)]


def held_out_intents(data: Path, seed: int) -> Problem:
    made, train, test = embedded_questions(data)
    return Problem(*held_out(made, train, test, 20, seed), learners.logistic, 0.35, seed)


def without_outliers(problem: Callable[[Path, int], Problem]) -> Callable[[Path, int], Problem]:
    """The same task with a clean pool, where out_of_scope is needless."""

    def clean(data: Path, seed: int) -> Problem:
        task = problem(data, seed)
        task.pool = taken(task.pool, task.pool[1] != NONE)
        return task

    return clean


def large_pool(data: Path, seed: int) -> Problem:
    """MNIST's training split, and shifted copies of two thirds of it."""
    images, labels = handwritten(data, "train")
    copied = np.random.default_rng(seed).permutation(len(labels))[: 2 * len(labels) // 3]
    shifted = [np.roll(images[rows], shift, (1, 2)) for rows, shift in zip(np.array_split(copied, 2), (1, -1))]
    pool = np.concatenate([images, *shifted]), np.concatenate([labels, labels[copied]])
    return Problem(rendered(), features(pool), features(handwritten(data, "t10k")), learners.perceptron, 0.9, seed)


SCOPE_ARMS: dict[str, Arm] = {"random": at_random, "to_label": unaware, "to_label, out_of_scope": aware}
POOL_ARMS: dict[str, Arm] = {
    "random": at_random,
    "5,000 candidates": unaware,
    "15,000 candidates": among(15_000),
}
TASKS = {
    "digits-and-signs": (digits_and_signs, SCOPE_ARMS),
    "held-out-digits": (held_out_digits, SCOPE_ARMS),
    "held-out-intents": (held_out_intents, SCOPE_ARMS),
    "clean-digits": (without_outliers(held_out_digits), SCOPE_ARMS),
    "clean-intents": (without_outliers(held_out_intents), SCOPE_ARMS),
    "large-pool": (large_pool, POOL_ARMS),
}


def summary(values: Any) -> str:
    """The mean, and its standard error."""
    return f"{values.mean():.1f} ± {values.std(ddof=1) / len(values) ** 0.5:.1f}"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--data", type=Path, required=True, help="the folder with mnist, gtsrb and banking77")
    parser.add_argument("--task", action="append", choices=TASKS)
    parser.add_argument("--first", type=int, default=100, help="the first seed; lower ones were used for tuning")
    parser.add_argument("--seeds", type=int, default=10)
    options = parser.parse_args()

    print("| task | labels | out of scope, % | accuracy, % | difference to the second row |")
    for name in options.task or TASKS:
        problem, arms = TASKS[name]
        seeds = range(options.first, options.first + options.seeds)
        results = np.array([list(problem(options.data, seed).measure(arms)) for seed in seeds])
        for index, arm in enumerate(arms):
            outside, accuracy = results[:, index].T
            # results is indexed by seed, arm and figure, so [:, 1, 1] has the second arm's accuracies.
            cells = name, arm, summary(outside), summary(accuracy), summary(accuracy - results[:, 1, 1])
            print("|", " | ".join(cells), "|", flush=True)


if __name__ == "__main__":
    main()
