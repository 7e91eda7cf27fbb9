"""Writes six streams for streams.py, from public datasets.

    python bench/streams/prepare.py DATA OUTPUT

DATA has adult-train.csv, and the folders mnist and banking77.
Each model is trained once. No example occurs twice in a stream, or in the model's training data.
"""

from __future__ import annotations

import argparse
import gzip
from pathlib import Path
from typing import Any

import numpy as np
import pandas as pd
from numpy.typing import NDArray
from scipy.ndimage import gaussian_filter
from sklearn.feature_extraction.text import TfidfVectorizer
from sklearn.linear_model import RidgeClassifier
from sklearn.naive_bayes import MultinomialNB
from sklearn.neighbors import NearestCentroid
from sklearn.pipeline import make_pipeline
from sklearn.tree import DecisionTreeClassifier
from statsmodels.datasets import randhie

SEED = 0
ADULT_COLUMNS = {0: "age", 4: "school", 5: "status", 7: "role", 9: "sex", 10: "gain", 12: "hours", 14: "label"}


def nights(count: int, size: int) -> NDArray[Any]:
    return np.repeat(np.arange(1, count + 1), size)


def mnist(data: Path, part: str) -> tuple[NDArray[Any], NDArray[Any]]:
    def read(name: str, header: int) -> NDArray[Any]:
        content = gzip.decompress((data / "mnist" / f"{part}-{name}-ubyte.gz").read_bytes())
        return np.frombuffer(content, np.uint8, offset=header)

    return read("images-idx3", 16).reshape(-1, 784) / np.float32(255), read("labels-idx1", 8)


def income(data: Path, rng: np.random.Generator) -> pd.DataFrame:
    """Only the population changes: on nights 41 to 60, 85 % of the people are married, instead of 45 %."""
    people = pd.read_csv(data / "adult-train.csv", header=None, skipinitialspace=True).rename(columns=ADULT_COLUMNS)
    people = people.sample(frac=1, random_state=rng, ignore_index=True)
    people["married"] = people.status == "Married-civ-spouse"
    features = people[["age", "school", "married", "gain", "hours"]]
    model = DecisionTreeClassifier(max_depth=5, random_state=SEED).fit(features[:3000], people.label[:3000])
    people = people.assign(prediction=model.predict(features))[3000:]

    night = nights(80, 250)
    pools = {married: iter(group.index) for married, group in people.groupby("married")}
    is_married = rng.random(len(night)) < np.where((night > 40) & (night <= 60), 0.85, 0.45)
    rows = people.loc[[next(pools[married]) for married in is_married]]
    return rows[["label", "prediction"]].assign(
        night=night,
        f_status=np.where(rows.married, "married", "single"),
        f_role=rows.role,
        f_sex=rows.sex,
        f_age=pd.cut(rows.age, [0, 30, 50, 100], labels=["young", "middle", "old"]),
    )


def scanners(data: Path, rng: np.random.Generator) -> pd.DataFrame:
    """MNIST in its own order. Scanner c blurs on nights 36 to 50, and scanner a is 2 pixels off from night 66."""
    model = RidgeClassifier(alpha=30).fit(*(array[:4000] for array in mnist(data, "t10k")))
    night = nights(80, 200)
    images, labels = (array[: len(night)] for array in mnist(data, "train"))
    scanner = rng.choice(list("abcd"), len(night))
    blurred, shifted = (scanner == "c") & (night > 35) & (night <= 50), (scanner == "a") & (night > 65)
    images[blurred] = gaussian_filter(images[blurred].reshape(-1, 28, 28), (0, 2.5, 2.5)).reshape(-1, 784)
    images[shifted] = np.roll(images[shifted], 2, axis=1)
    table = pd.DataFrame({"night": night, "label": labels, "prediction": model.predict(images)})
    return table.assign(f_scanner=scanner, f_shift=rng.choice(["early", "late"], len(night)))


def cropped(data: Path, rng: np.random.Generator) -> pd.DataFrame:
    """A weak model, from two images of each digit. From night 41, every image lacks its lowest ten rows."""
    images, labels = mnist(data, "t10k")
    few = np.concatenate([np.flatnonzero(labels == digit)[:2] for digit in range(10)])
    model = NearestCentroid().fit(images[few], labels[few])
    night = nights(70, 150)
    images, labels = (array[-len(night) :] for array in mnist(data, "train"))
    images[night > 40, 18 * 28 :] = 0
    table = pd.DataFrame({"night": night, "label": labels, "prediction": model.predict(images)})
    return table.assign(f_desk=rng.choice(list("abc"), len(night)))


def questions(data: Path, rng: np.random.Generator) -> tuple[pd.DataFrame, pd.DataFrame]:
    """Returns Banking77's smaller part for training, and its larger part as 66 nights."""
    night = nights(66, 150)
    rows = pd.read_csv(data / "banking77/train.csv").sample(len(night), random_state=rng, ignore_index=True)
    channel = rng.choice(["app", "web", "mail"], len(night))
    return pd.read_csv(data / "banking77/test.csv"), rows.assign(night=night, f_channel=channel)


def classify(training: pd.DataFrame, rows: pd.DataFrame) -> pd.DataFrame:
    model = make_pipeline(TfidfVectorizer(), MultinomialNB(alpha=0.1)).fit(training.text, training.category)
    return rows[["night", "f_channel"]].assign(label=rows.category, prediction=model.predict(rows.text))


def truncated(data: Path, rng: np.random.Generator) -> pd.DataFrame:
    """77 classes. On nights 36 to 52, the app cuts each question after 25 characters."""
    training, rows = questions(data, rng)
    is_cut = (rows.f_channel == "app") & rows.night.between(36, 52)
    return classify(training, rows.assign(text=rows.text.mask(is_cut, rows.text.str[:25])))


def redacted(data: Path, rng: np.random.Generator) -> pd.DataFrame:
    """77 classes. From night 41, a privacy filter removes a few words, on which a few classes depend."""
    training, rows = questions(data, rng)
    filtered = rows.text.str.replace(r"(?i)\b(pin|passcode|password|identity)\b", "", regex=True)
    return classify(training, rows.assign(text=rows.text.mask(rows.night > 40, filtered)))


def visits(_data: Path, _rng: np.random.Generator) -> pd.DataFrame:
    """A weak model of who sees a doctor, on the RAND health insurance experiment in its own order."""
    people = randhie.load_pandas().data
    features, labels = people.drop(columns="mdvis"), np.where(people.mdvis > 0, "visit", "home")
    model = DecisionTreeClassifier(max_depth=4, random_state=SEED).fit(features[:2000], labels[:2000])
    table = pd.DataFrame({"label": labels, "prediction": model.predict(features)})
    table["f_plan"] = np.where(people.lncoins > 0, "shared", "free")
    table["f_health"] = np.where(people.hlthg + people.hlthf + people.hlthp > 0, "lower", "excellent")
    return table[2000:20000].assign(night=nights(90, 200))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("data", type=Path)
    parser.add_argument("output", type=Path)
    options = parser.parse_args()
    options.output.mkdir(parents=True, exist_ok=True)
    for stream in (income, scanners, cropped, truncated, redacted, visits):
        table = stream(options.data, np.random.default_rng(SEED))
        table.to_csv(options.output / f"{stream.__name__}.csv.xz", index=False)


if __name__ == "__main__":
    main()
