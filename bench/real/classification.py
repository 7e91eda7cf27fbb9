"""The classification tasks: handwriting, traffic signs, and bank customers' questions."""

from __future__ import annotations

import csv
import gzip
import io
import json
import os
from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path
from typing import Any

import learners
import numpy as np
import questions
from learners import Predict
from PIL import Image
from task import SPACES, Data, Wide, taken

import digits
import hone
from digits import Floats

HANDWRITING = Path(digits.__file__).parent
# The numbers of generated samples.
SAMPLES = 2000
SIGN_SAMPLES = 2150  # 50 of each class
# The numbers of real examples from which the arms choose those to label. WIDE_POOL is for the tasks whose factors have
# wide ranges, which steering has to narrow.
POOL = 3000
WIDE_POOL = 1000
# By task and number of labels: the real examples' share of a training batch that was best for the baseline in tuning.
SHARES = {
    "mnist": {30: 0.9, 100: 0.9, 300: 0.9, 1000: 0.9},
    "mnist-cnn": {30: 0.6, 100: 0.6, 300: 0.8, 1000: 0.8},
    "mnist-wide": {100: 0.6},
    "signs": {100: 0.35},
    "digits": {30: 0.8, 100: 0.9, 300: 0.9},
    "banking77": {30: 0.015, 100: 0.05, 300: 0.35, 1000: 0.65},
}


@dataclass
class Classification:
    """Implements the protocol task.Task, which documents the fields and methods.

    Data is a pair of inputs and labels; made is generated data. A model maps inputs to embeddings and probabilities.
    """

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
    wide: Wide | None = None
    scores_need_model: bool = True

    def read(self, samples: Iterable[hone.Sample]) -> Data:
        return self.reader(samples)

    def fit(self, made: Data, real: Data, share: float, effort: float, weights: Any = None) -> Predict:
        return self.learner(made, real, learners.Training(self.seed, share, effort, weights))

    def measure(self, model: Predict) -> float:
        return 100 * float(np.mean(model(self.test[0])[1].argmax(axis=1) == self.test[1]))

    def choose(self, model: Predict, n: int, labelled: list[int]) -> list[int]:
        return hone.to_label(*model(self.pool[0]), n, labelled=labelled)

    def score(self, model: Predict, made: Data, labelled: list[int]) -> Any:
        known = np.full(len(self.pool[1]), -1)  # -1 marks an unlabelled example
        known[labelled] = self.pool[1][labelled]
        return hone.usefulness(*model(made[0]), made[1], *model(self.pool[0]), known)


def load(name: str, data: Path, cache: Path, seed: int, quick: bool) -> Classification:
    """The task of that name. The seed draws the pool from the training split."""
    if name == "banking77":
        return _banking(data / name, cache, seed)
    if name == "signs":
        return _signs(data / "gtsrb", seed)

    task = _handwriting(name, data, seed)
    if name == "mnist-wide":
        import wide_digits

        task.space = (SPACES / "handwriting.yaml").read_text()
        task.generator = Path(wide_digits.__file__)
        task.wide = Wide((SPACES / "handwriting-by-eye.yaml").read_text(), wide_digits.render, digits.features)
        task.learner = learners.perceptron if quick else learners.cnn  # CI has no PyTorch
    return task


def _handwriting(name: str, data: Path, seed: int) -> Classification:
    if name == "digits":
        both = digits.handwritten()
        train = taken(both, slice(digits.POOL))
        test = taken(both, slice(digits.POOL, None))
    else:
        train = _mnist(data / "mnist", "train")
        test = _mnist(data / "mnist", "t10k")

    images, labels = _drawn(train, WIDE_POOL if name == "mnist-wide" else POOL, seed)
    return Classification(
        space=(SPACES / "fonts.yaml").read_text(),
        generator=HANDWRITING / "generator.py",
        campaign={"samples": SAMPLES, "quota_by": "digit"},
        shares=SHARES[name],
        reader=partial(_read_images, digits.features),
        learner=learners.cnn if name == "mnist-cnn" else learners.perceptron,
        seed=seed,
        pool=(digits.features(images), labels),
        test=(digits.features(test[0]), test[1]),
        images=images,
    )


def _signs(folder: Path, seed: int) -> Classification:
    import signs

    os.environ["SIGN_TEMPLATES"] = str((folder / "Meta").resolve())
    train = np.load(folder / "pool.npz")
    test = np.load(folder / "test.npz")
    images, labels = _drawn((train["images"], train["labels"]), WIDE_POOL, seed)
    return Classification(
        space=(SPACES / "signs.yaml").read_text(),
        generator=Path(signs.__file__),
        campaign={"samples": SIGN_SAMPLES, "quota_by": "sign"},
        shares=SHARES["signs"],
        reader=partial(_read_images, _standardised),
        learner=learners.sign_cnn,
        seed=seed,
        pool=(_standardised(images), labels),
        test=(_standardised(test["images"]), test["labels"]),
        images=images,
        wide=Wide((SPACES / "signs-by-eye.yaml").read_text(), signs.render, _standardised),
    )


def _banking(folder: Path, cache: Path, seed: int) -> Classification:
    train = _questions(folder / "train.csv")
    test = _questions(folder / "test.csv")
    questions.check_distinct([*train[0], *test[0]])
    encode = questions.Encoder(cache / "sentences.sqlite")

    def read(samples: Iterable[hone.Sample]) -> Data:
        texts, classes = _contents(samples, "text.txt")
        return encode([text.decode() for text in texts]), np.array(classes)

    texts, labels = _drawn(train, POOL, seed)
    factors = [{"name": factor, "levels": list(levels)} for factor, levels in questions.FACTORS.items()]
    return Classification(
        space=json.dumps({"name": "questions", "factors": factors}),
        generator=Path(__file__).with_name("write_questions.py"),
        campaign={"samples": SAMPLES, "quota_by": "intent"},
        shares=SHARES["banking77"],
        reader=read,
        learner=learners.logistic,
        seed=seed,
        pool=(encode(texts.tolist()), labels),
        test=(encode(test[0].tolist()), test[1]),
    )


def _drawn(data: Data, count: int, seed: int) -> Data:
    """A random subset of count examples."""
    return taken(data, np.random.default_rng(seed).permutation(len(data[1]))[:count])


def _contents(samples: Iterable[hone.Sample], member: str) -> tuple[list[bytes], list[int]]:
    """One member of each sample, and the classes."""
    files = [sample.members for sample in samples]
    return [members[member] for members in files], [json.loads(members["label.json"])["class"] for members in files]


def _read_images(encode: Callable[[digits.Images], Floats], samples: Iterable[hone.Sample]) -> Data:
    files, classes = _contents(samples, "image.png")
    images = [np.asarray(Image.open(io.BytesIO(file))) for file in files]
    return encode(np.array(images)), np.array(classes)


def _standardised(images: digits.Images) -> Floats:
    """Scales each image to mean 0 and a deviation of about 1. The 0.01 keeps a flat image from dividing by zero."""
    pixels: Floats = images.astype(np.float32) / 255
    pixels -= pixels.mean(axis=(1, 2, 3), keepdims=True)
    pixels /= pixels.std(axis=(1, 2, 3), ddof=1, keepdims=True) + 0.01
    return pixels


def _mnist(folder: Path, split: str) -> Data:
    """Reads a split from MNIST's IDX files, which have a header of 16 or 8 bytes and then one byte per value."""

    def values(name: str, header: int) -> digits.Images:
        return np.frombuffer(gzip.decompress((folder / f"{split}-{name}-ubyte.gz").read_bytes()), np.uint8, -1, header)

    return values("images-idx3", 16).reshape(-1, 28, 28), values("labels-idx1", 8).astype(np.int64)


def _questions(path: Path) -> Data:
    with path.open(newline="", encoding="utf-8") as file:
        rows = list(csv.DictReader(file))
    return np.array([row["text"] for row in rows]), np.array([questions.INTENTS.index(row["category"]) for row in rows])
