"""The classification tasks: fonts to handwriting, and templates to bank customers' questions."""

from __future__ import annotations

import csv
import gzip
import json
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

import learners
import numpy as np
import questions
from learners import Predict
from task import Data

import digits
import hone
import model
from digits import Floats, Labels

HANDWRITING = Path(digits.__file__).parent
SAMPLES, POOL = 2000, 3000
SHARES = {
    "mnist": {30: 0.9, 100: 0.9, 300: 0.9, 1000: 0.9},
    "mnist-cnn": {30: 0.6, 100: 0.6, 300: 0.8, 1000: 0.8},
    "digits": {30: 0.8, 100: 0.9, 300: 0.9},
    "banking77": {30: 0.015, 100: 0.05, 300: 0.35, 1000: 0.65},
}


@dataclass
class Classification:
    """A task.Task."""

    space: str
    generator: Path
    campaign: Mapping[str, Any]
    shares: Mapping[int, float]
    reader: Callable[[Iterable[hone.Sample]], Data]
    learner: learners.Learner
    seed: int
    pool: Data
    test: Data
    images: digits.Images | None = None
    given: list[int] = field(default_factory=list)
    detailed: Sequence[int] = field(init=False)
    further: Sequence[int] = field(init=False)

    def __post_init__(self) -> None:
        self.detailed = (30, 100) if self.learner is learners.cnn else (0, *self.shares)
        self.further = [count for count in (200, 400, 600, 900, 2000) if count <= len(self.pool[1])]

    def read(self, samples: Iterable[hone.Sample]) -> Data:
        return self.reader(samples)

    def fit(self, made: Data, real: Data, share: float, effort: float, weights: Any = None) -> Predict:
        return self.learner(made, real, learners.Training(self.seed, share, effort, weights))

    def measure(self, model: Predict) -> float:
        return 100 * float(np.mean(model(self.test[0])[1].argmax(axis=1) == self.test[1]))

    def choose(self, model: Predict, n: int, labelled: list[int]) -> list[int]:
        return hone.to_label(*model(self.pool[0]), n, labelled=labelled)

    def score(self, model: Predict, made: Data, labelled: list[int]) -> Any:
        known = np.full(len(self.pool[1]), -1)
        known[labelled] = self.pool[1][labelled]
        return hone.usefulness(*model(made[0]), made[1], *model(self.pool[0]), known)

    def pseudo_label(self, model: Predict, rows: Labels, part: float) -> Data:
        """Sinkhorn scaling first balances the predicted classes."""
        p: Floats = model(self.pool[0][rows])[1].astype(np.float64) + 1e-12
        for _ in range(30):
            p /= p.mean(axis=0)
            p /= p.sum(axis=1, keepdims=True)
        labels, order = p.argmax(axis=1), np.argsort(-p.max(axis=1))
        classes = (order[labels[order] == label] for label in range(p.shape[1]))
        kept = np.concatenate([own[: round(part * len(own))] for own in classes])
        return self.pool[0][rows[kept]], labels[kept]


def load(name: str, data: Path, cache: Path, seed: int) -> Classification:
    """The task mnist, mnist-cnn, digits or banking77. The seed draws the pool from the training split."""

    def drawn(inputs: Any, labels: Labels) -> Data:
        rows = np.random.default_rng(seed).permutation(len(labels))[:POOL]
        return inputs[rows], labels[rows]

    if name == "banking77":
        encode = questions.Encoder(cache)

        def read(samples: Iterable[hone.Sample]) -> Data:
            files = [sample.members for sample in samples]
            classes = np.array([json.loads(members["label.json"])["class"] for members in files])
            return encode([members["text.txt"].decode() for members in files]), classes

        texts = drawn(*_questions(data / name / "train.csv")), _questions(data / name / "test.csv")
        pool, test = ((encode(inputs.tolist()), labels) for inputs, labels in texts)
        factors = [{"name": factor, "levels": list(levels)} for factor, levels in questions.FACTORS.items()]
        space, keys = json.dumps({"name": "questions", "factors": factors}), {"samples": SAMPLES, "quota_by": "intent"}
        generator = Path(__file__).with_name("write_questions.py")
        return Classification(space, generator, keys, SHARES[name], read, learners.logistic, seed, pool, test)
    if name == "digits":
        images, labels = digits.handwritten()
        splits = drawn(images[:900], labels[:900]), (images[900:], labels[900:])
    else:
        splits = drawn(*_mnist(data / "mnist", "train")), _mnist(data / "mnist", "t10k")
    pool, test = ((digits.features(images), labels) for images, labels in splits)
    space, keys = (HANDWRITING / "space.yaml").read_text(), {"samples": SAMPLES, "quota_by": "digit"}
    learner = learners.cnn if name == "mnist-cnn" else learners.perceptron
    return Classification(
        space, HANDWRITING / "generator.py", keys, SHARES[name], model.read, learner, seed, pool, test, splits[0][0]
    )


def _mnist(folder: Path, split: str) -> Data:
    def values(name: str, header: int) -> digits.Images:
        return np.frombuffer(gzip.decompress((folder / f"{split}-{name}-ubyte.gz").read_bytes()), np.uint8, -1, header)

    return values("images-idx3", 16).reshape(-1, 28, 28), values("labels-idx1", 8).astype(np.int64)


def _questions(path: Path) -> Data:
    with path.open(newline="", encoding="utf-8") as file:
        rows = list(csv.DictReader(file))
    return np.array([row["text"] for row in rows]), np.array([questions.INTENTS.index(row["category"]) for row in rows])
