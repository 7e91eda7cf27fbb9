"""The classification tasks: handwriting, printed digits, traffic signs, and bank customers' questions."""

import csv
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
from task import FIRST_DEVELOPMENT_SEED, SPACES, Data, Steering, read_arrays, read_mnist, taken

import digits
import hone
from digits import Floats

HANDWRITING = Path(digits.__file__).parent
# The numbers of generated samples.
SAMPLES = 2000
SIGN_SAMPLES = 2150  # 50 of each class
PRINTED_SAMPLES = 1500
# The numbers of real examples from which the arms choose those to label. WIDE_POOL is for the tasks whose factors have
# wide ranges, which steering has to narrow.
POOL = 3000
WIDE_POOL = 1000
QUICK_WIDE_POOL = 50
PRINTED_POOL = 400
# How often a learner sees each sample, rounded up.
SIGN_EPOCHS = 9
BACKBONE_EPOCHS = 3
# By task and number of labels: the real examples' share of a training batch that was best for the baseline in tuning.
SHARES = {
    "mnist": {30: 0.9, 100: 0.9, 300: 0.9, 1000: 0.9},
    "mnist-cnn": {30: 0.6, 100: 0.6, 300: 0.8, 1000: 0.8},
    "mnist-wide": {100: 0.6},
    "signs": {100: 0.35},
    "trdg": {100: 0.35},  # not tuned: no arm has labels,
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
    steering: Steering | None = None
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
    if name.startswith("signs"):
        return _signs(name, data / "gtsrb", seed)
    if name.startswith("trdg"):
        return _printed_digits(name, data / "chars74k-digits.npz", seed)

    pool_size = WIDE_POOL if name == "mnist-wide" else POOL
    if quick and name == "mnist-wide":
        pool_size = QUICK_WIDE_POOL
    task = _handwriting(name, data, pool_size, seed)
    if name == "mnist-wide":
        import wide_digits

        task.space = (SPACES / "handwriting.yaml").read_text()
        task.generator = Path(wide_digits.__file__)
        by_eye = (SPACES / "handwriting-by-eye.yaml").read_text()
        task.steering = Steering(wide_digits.render, digits.features, by_eye)
        task.learner = learners.cnn
    if quick and name != "mnist-cnn":
        task.learner = learners.quick_perceptron  # CI has no PyTorch
    return task


def _handwriting(name: str, data: Path, pool_size: int, seed: int) -> Classification:
    if name == "digits":
        both = digits.handwritten()
        train = taken(both, slice(digits.POOL))
        test = taken(both, slice(digits.POOL, None))
    else:
        train = read_mnist(data / "mnist", "train")
        test = read_mnist(data / "mnist", "t10k")

    (images, labels), test = _pool_and_test(train, test, pool_size, seed)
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


def _signs(name: str, folder: Path, seed: int) -> Classification:
    """The name has "-clean" for the clean generator, and "-resnet" for the pretrained backbone."""
    import signs

    os.environ["SIGN_TEMPLATES"] = str((folder / "Meta").resolve())
    is_clean = "-clean" in name
    is_pretrained = "-resnet" in name
    by_eye = None if is_clean else (SPACES / "signs-by-eye.yaml").read_text()
    pool = _drawn(read_arrays(folder / "pool.npz"), WIDE_POOL, seed)
    return Classification(
        space=(SPACES / ("signs-clean.yaml" if is_clean else "signs.yaml")).read_text(),
        generator=Path(signs.__file__),
        campaign={"samples": SIGN_SAMPLES, "quota_by": "sign"},
        shares=SHARES["signs"],
        reader=partial(_read_images, np.asarray),
        learner=_backbone(pool[0], invert=False) if is_pretrained else learners.sign_cnn,
        seed=seed,
        pool=pool,
        test=read_arrays(folder / ("dev.npz" if seed >= FIRST_DEVELOPMENT_SEED else "test.npz")),
        images=pool[0],
        steering=Steering(signs.render, by_eye=by_eye, epochs=BACKBONE_EPOCHS if is_pretrained else SIGN_EPOCHS),
    )


def _printed_digits(name: str, path: Path, seed: int) -> Classification:
    """All seeds share one split. No photograph is left for a development split, so tuning measures on the pool."""
    import printed_digits

    photographs = read_arrays(path)
    shuffled = _drawn(photographs, len(photographs[1]), seed=0)
    pool = taken(shuffled, slice(PRINTED_POOL))
    by_eye = printed_digits.with_fonts((SPACES / "trdg-by-eye.yaml").read_text()) if name == "trdg-wide" else None
    return Classification(
        space=printed_digits.with_fonts((SPACES / f"{name}.yaml").read_text()),
        generator=Path(printed_digits.__file__),
        campaign={"samples": PRINTED_SAMPLES, "quota_by": "digit"},
        shares=SHARES["trdg"],
        reader=partial(_read_images, np.asarray),
        learner=_backbone(pool[0], invert=True),  # every arm may assume both polarities, as the camera does
        seed=seed,
        pool=pool,
        test=pool if seed >= FIRST_DEVELOPMENT_SEED else taken(shuffled, slice(PRINTED_POOL, None)),
        images=pool[0],
        steering=Steering(
            printed_digits.render, by_eye=by_eye, camera_flags=("--camera-set=invert=on",), epochs=BACKBONE_EPOCHS
        ),
    )


def _backbone(photographs: digits.Images, *, invert: bool) -> learners.Learner:
    import backbone

    return partial(backbone.Classifier, photographs=photographs, invert=invert)


def _banking(folder: Path, cache: Path, seed: int) -> Classification:
    train = _questions(folder / "train.csv")
    test = _questions(folder / "test.csv")
    questions.check_distinct([*train[0], *test[0]])
    encode = questions.Encoder(cache / "sentences.sqlite")

    def read(samples: Iterable[hone.Sample]) -> Data:
        texts, classes = _contents(samples, "text.txt")
        return encode([text.decode() for text in texts]), np.array(classes)

    (texts, labels), test = _pool_and_test(train, test, POOL, seed)
    factors = [{"name": factor, "levels": list(levels)} for factor, levels in questions.FACTORS.items()]
    return Classification(
        space=json.dumps({"name": "questions", "factors": factors}),
        generator=Path(__file__).with_name("write_questions.py"),
        campaign={"samples": SAMPLES, "quota_by": "intent", "gates": [{"media": {"may_repeat": True}}]},
        shares=SHARES["banking77"],
        reader=read,
        learner=learners.logistic,
        seed=seed,
        pool=(encode(texts.tolist()), labels),
        test=(encode(test[0].tolist()), test[1]),
    )


def _pool_and_test(train: Data, test: Data, count: int, seed: int) -> tuple[Data, Data]:
    """A pool of up to count training examples, and the examples to measure on.

    For a development seed, those are other training examples, and the pool leaves at least a third for them.
    """
    if seed < FIRST_DEVELOPMENT_SEED:
        return _drawn(train, count, seed), test
    count = min(count, 2 * len(train[1]) // 3)
    both = _drawn(train, count + len(test[1]), seed)
    return taken(both, slice(count)), taken(both, slice(count, None))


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


def _questions(path: Path) -> Data:
    with path.open(newline="", encoding="utf-8") as file:
        rows = list(csv.DictReader(file))
    return np.array([row["text"] for row in rows]), np.array([questions.INTENTS.index(row["category"]) for row in rows])
