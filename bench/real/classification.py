"""The tasks of the benchmark: a generator, a learner, and real data that steers or only measures."""

from __future__ import annotations

import csv
import gzip
import json
import warnings
from collections.abc import Callable, Iterable
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import numpy as np
import questions
from numpy.typing import NDArray
from sklearn.exceptions import ConvergenceWarning
from sklearn.linear_model import LogisticRegression

import digits
import hone
import model
from digits import Floats, Images, Labels

HANDWRITING = Path(digits.__file__).parent

Predict = Callable[[Floats], tuple[Floats, Floats]]
"""From inputs to embeddings and probabilities."""


@dataclass(frozen=True)
class Task:
    """What a benchmark run needs of a task."""

    space: str
    """The document, of a space that is called handwriting or questions."""
    label: str
    """The factor that is the class."""
    generator: Path
    read: Callable[[Iterable[hone.Sample]], tuple[Floats, Labels]]
    fit: Callable[[Floats, Labels, int, Floats | None], Predict]
    """Trains on inputs and labels, with a seed and optional weights."""
    pool: tuple[Floats, Labels]
    """The real examples from which those that steer, or are trained on, are drawn."""
    scenarios: Callable[[Labels], list[dict[str, Any]]]
    """The known factors of some examples of the pool."""
    rare: NDArray[np.bool_]
    """Which examples of the pool have a rare condition."""
    test: tuple[Floats, Labels]


def load(name: str, data: Path, cache: Path) -> Task:
    """The task mnist, digits or banking77."""
    if name == "banking77":
        return _text(data / name, questions.Encoder(cache))
    if name == "mnist":
        return _handwriting(*_mnist(data / name, "train"), *_mnist(data / name, "t10k"))
    images, labels = digits.handwritten()
    return _handwriting(images[:900], labels[:900], images[900:], labels[900:])


def _mnist(folder: Path, split: str) -> tuple[Images, Labels]:
    def values(name: str, header: int) -> Images:
        return np.frombuffer(gzip.decompress((folder / f"{split}-{name}-ubyte.gz").read_bytes()), np.uint8, -1, header)

    return values("images-idx3", 16).reshape(-1, 28, 28), values("labels-idx1", 8).astype(np.int64)


def _handwriting(images: Images, labels: Labels, test_images: Images, test_labels: Labels) -> Task:
    slant = np.concatenate([digits.measure(part)["slant"] for part in np.array_split(images, 30)])
    return Task(
        space=(HANDWRITING / "space.yaml").read_text(),
        label="digit",
        generator=HANDWRITING / "generator.py",
        read=model.read,
        fit=model.Model,
        pool=(digits.features(images), labels),
        scenarios=lambda at: digits.scenarios(images[at], labels[at]),
        rare=(slant < np.quantile(slant, 0.1)) | (slant > np.quantile(slant, 0.9)),
        test=(digits.features(test_images), test_labels),
    )


def _text(folder: Path, encode: questions.Encoder) -> Task:
    def split(name: str) -> tuple[Floats, Labels]:
        with (folder / f"{name}.csv").open(newline="", encoding="utf-8") as file:
            rows = list(csv.DictReader(file))
        return encode([row["text"] for row in rows]), np.array([questions.INTENTS.index(r["category"]) for r in rows])

    def read(samples: Iterable[hone.Sample]) -> tuple[Floats, Labels]:
        files = [sample.members for sample in samples]
        classes = np.array([json.loads(members["label.json"])["class"] for members in files])
        return encode([members["text.txt"].decode() for members in files]), classes

    inputs, labels = split("train")
    factors = [{"name": name, "levels": list(levels)} for name, levels in questions.FACTORS.items()]
    return Task(
        space=json.dumps({"name": "questions", "factors": factors}),
        label="intent",
        generator=Path(__file__).with_name("write_questions.py"),
        read=read,
        fit=_logistic,
        pool=(inputs, labels),
        scenarios=lambda at: [{"intent": questions.FACTORS["intent"][label]} for label in labels[at]],
        rare=np.isin(labels, np.argsort(np.bincount(labels), kind="stable")[:15]),
        test=split("test"),
    )


def _logistic(inputs: Floats, labels: Labels, _seed: int, weights: Floats | None) -> Predict:
    with warnings.catch_warnings():
        warnings.simplefilter("ignore", ConvergenceWarning)  # the number of iterations is fixed
        head = LogisticRegression(C=30, max_iter=40).fit(inputs, labels, sample_weight=weights)
    return lambda embeddings: (embeddings, head.predict_proba(embeddings))
