"""Measures the accuracy of hone.tag's shares and tags, on images whose factors are all known.

    pip install numpy scipy pillow scikit-learn matplotlib torch transformers
    PYTHONPATH=python/src:examples/python python bench/tagging.py 40 belts.npz

Taggers are trained on samples and tested on images from a shifted domain. Parts are drawn by the starter's renderer,
and by other code with another camera: either slightly blurred, or also noisy and unevenly lit. Digits are printed
and handwritten. Belts are rendered by Blender in two halls; run belts.py first. Test sets of up to 1,000 "real"
images are drawn with one level more frequent than the others. A simulated user labels 50 images of each set, makes
occasional errors, and reviews the labels that Hone flags. The labelled images are excluded from the tags'
statistics.
"""

from __future__ import annotations

import random
import sys
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from itertools import chain
from types import SimpleNamespace
from typing import Any

import numpy as np
from PIL import Image, ImageDraw, ImageFilter

from generator import LIGHT, render
from hone.tag.classifier import train
from hone.tag.encoder import DEFAULT
from hone.tag.folder import views
from hone.tag.judging import Factor, doubted, judge
from hone.tag.views import Array, features
from picture import PARTS, SIZE

SET = 1000
"""The most images in a test set."""
CHECKED = 50
"""The images of each set that the simulated user labels."""
ERRORS = (0, 0.05, 0.1)
"""The simulated user's error rates."""
SETS = int(sys.argv[1]) if len(sys.argv) > 1 else 40
"""The number of test sets per factor and error rate."""
FREQUENT = {2: 0.8, 3: 0.6, 10: 0.25}
"""The share of the most frequent level, by the number of levels."""
BELT = ("item", "print", "light", "belt", "distance")

Scene = dict[str, Any]


def scene(chance: random.Random) -> Scene:
    """Draws levels uniformly; skewed test sets are subsampled later."""
    near = chance.random() < 0.5
    return {
        "part": chance.choice(PARTS),
        "light": chance.choice(list(LIGHT)),
        "background": chance.choice(["plain", "metal"]),
        "hand": chance.choice(["none", "holding"]),
        "hand_side": chance.choice(["left", "right"]),
        "distance": chance.uniform(0.9, 1.1) if near else chance.uniform(1.1, 1.3),
    }


def rendered(shown: Scene, chance: random.Random) -> Image.Image:
    """Renders a scene with the starter's generator."""
    draft: Any = SimpleNamespace(scenario=shown, rng=chance)
    return gray(np.array(render(draft), dtype=np.float64).reshape(SIZE, SIZE))


def photographed(shown: Scene, chance: random.Random, *, far: bool) -> Image.Image:
    """Renders a scene at high resolution with different code, and downsamples it like another camera."""
    # far selects the larger domain shift; it is unrelated to the factor distance.
    side = 8 * SIZE
    radius = 8 * 4.6 / shown["distance"] * (1.1 if far else 1.0)
    x = side / 2 + chance.uniform(-8, 8) * (1 if far else 0.5)
    y = side / 2 + chance.uniform(-4, 4)
    down, right = np.mgrid[:side, :side]

    # The background.
    light = np.full((side, side), 0.34 if far else 0.2)
    if shown["background"] == "metal":
        lines = np.repeat([chance.uniform(0, 0.1) for _ in range(side // 8)], 8)
        light += lines[:, None] * (0.8 if far else 1.0)
    if far:
        light += np.linspace(-0.08, 0.08, side) * chance.choice([-1, 1])

    # The part, the glare on metal, and the hand.
    turned = chance.uniform(0, 6) if far else 0.0
    light += shape(shown["part"], side, x, y, radius=radius, turned=turned) * LIGHT[shown["light"]]
    if shown["background"] == "metal" and shown["light"] == "low":
        glint = 1 - ((right - x) ** 2 + (down - y) ** 2) / 384
        light += chance.uniform(0.5, 1.1) * glint.clip(0, 1)
    if shown["hand"] == "holding":
        offset = (right - x) / 8 * (1 if shown["hand_side"] == "right" else -1)
        light[offset > 3.2] = 0.45

    # The camera: blur, downsampling, noise, and with far a gamma curve.
    image = gray(light).filter(ImageFilter.GaussianBlur(5 if far else 3)).resize((SIZE, SIZE), Image.Resampling.BOX)
    noise = np.random.default_rng(chance.getrandbits(32)).normal(0, 0.05 if far else 0.03, (SIZE, SIZE))
    brightness = np.asarray(image.convert("L")) / 255
    return gray((0.85 * brightness**0.8 if far else brightness) + noise)


def shape(part: str, side: int, x: float, y: float, *, radius: float, turned: float) -> Array:
    """Returns the part's mask."""
    mask = Image.new("1", (side, side))
    pen = ImageDraw.Draw(mask)

    def disc(size: float, fill: int) -> None:
        pen.ellipse((x - size, y - size, x + size, y + size), fill=fill)

    if part == "bolt":
        disc(0.55 * radius, 1)
        pen.rectangle((x - 0.25 * radius, y, x + 0.25 * radius, y + radius), fill=1)
        return np.asarray(mask, dtype=np.float64)
    if part == "washer":
        disc(radius, 1)
    else:
        pen.regular_polygon((x, y, 0.92 * radius), 6, rotation=round(60 * turned), fill=1)
    disc(0.4 * radius, 0)
    return np.asarray(mask, dtype=np.float64)


def gray(brightness: Array) -> Image.Image:
    return Image.fromarray((255 * brightness.clip(0, 1)).astype(np.uint8)).convert("RGB")


@dataclass(frozen=True)
class Pair:
    """Training samples, and real images of the same domain."""

    name: str
    levels: dict[str, list[str]]
    samples: list[Image.Image]
    made: Array
    """Level indices, with a row per sample and a column per factor."""
    real: list[Image.Image]
    shown: Array  # like made, for the real images
    encoders: tuple[str, ...] = ()


def drawn(*, far: bool) -> Pair:
    """Returns parts drawn by two different renderers."""
    levels = {
        "part": list(PARTS),
        "light": list(LIGHT),
        "background": ["plain", "metal"],
        "distance": ["near", "far"],
        "hand": ["none", "holding"],
    }

    def world(count: int, seed: int, draw: Callable[..., Image.Image], **how: bool) -> tuple[list[Image.Image], Array]:
        chance = random.Random(seed)
        scenes = [scene(chance) for _ in range(count)]
        pictures = [draw(shown, chance, **how) for shown in scenes]
        named = [{**shown, "distance": "near" if shown["distance"] < 1.1 else "far"} for shown in scenes]
        return pictures, np.array([[found.index(shown[name]) for name, found in levels.items()] for shown in named])

    return Pair("far" if far else "near", levels, *world(1500, 1, rendered), *world(2000, 2, photographed, far=far))


def digits() -> Pair:
    """Returns printed and handwritten digits: one factor with ten levels."""
    from digits import printed, written

    samples, made = printed(1500)
    real, shown = written()
    return Pair("digits", {"digit": [*"0123456789"]}, samples, np.array([made]).T, real, np.array([shown]).T)


def belts(path: str) -> Pair:
    """Loads the images that belts.py rendered."""
    with np.load(path) as arrays:
        samples, real = ([Image.fromarray(picture) for picture in arrays[name]] for name in ("samples", "real"))
        levels = {name: [str(level) for level in range(arrays["made"][:, n].max() + 1)] for n, name in enumerate(BELT)}
        return Pair("belt", levels, samples, arrays["made"], real, arrays["shown"], (DEFAULT,))


def measure(factor: Factor, seen: dict[str, Array], truth: Any, errs: float) -> list[tuple[float, ...]]:
    """Returns per set: interval coverage, the error in points, the fraction tagged, and the tags' error rate.

    seen has the real images' features for each view (a way to turn an image into features), and truth their level
    indices. errs is the simulated user's error rate.
    """
    count = len(factor.levels)
    results: list[tuple[float, ...]] = []
    for seed in range(SETS):
        chance = np.random.default_rng([seed, *truth[:9]])
        # Draw a test set in which one random level is frequent.
        shares = np.full(count, (1 - FREQUENT[count]) / (count - 1))
        shares[chance.integers(count)] = FREQUENT[count]
        weights = shares[truth] / np.bincount(truth)[truth]
        size = min(SET, len(truth) // 2)
        subset = chance.permutation(chance.choice(len(truth), size, replace=False, p=weights / weights.sum()))
        shown = truth[subset]
        views_of_set = {view: rows[subset] for view, rows in seen.items()}

        # The simulated user's labels of some images: each is a wrong level with probability errs.
        def look(places: Any, shown: Any = shown, chance: Any = chance) -> Any:
            slips = chance.random(len(places)) < errs
            return (shown[places] + slips * chance.integers(1, count, len(places))) % count

        # The user labels the first images, and labels those again that Hone doubts.
        checked = np.arange(CHECKED)
        labels = look(checked)
        first = {view: rows[:CHECKED] for view, rows in views_of_set.items()}
        rechecked = doubted(factor, first, [factor.levels[level] for level in labels], CHECKED // 10)
        labels[rechecked] = look(np.array(rechecked, dtype=int))
        judged = judge(factor, views_of_set, checked, [factor.levels[level] for level in labels], chance)

        # Compare the estimated shares and the tags with the truth. The error is the total variation, in points.
        true = np.bincount(shown, minlength=count) / size
        covered = (judged.shares.low <= true) & (true <= judged.shares.high)
        tags = [(tag, factor.levels[level]) for tag, level in zip(judged.tags, shown)][CHECKED:]
        correct = [tag == level for tag, level in tags if tag]
        wrong = 1 - sum(correct) / len(correct) if correct else 0.0
        error = 50 * np.abs(judged.shares.share - true).sum()
        results.append((float(covered.mean()), float(error), len(correct) / len(tags), wrong))
    return results


def judged(pair: Pair) -> Iterator[list[list[tuple[float, ...]]]]:
    """Prints a line per factor, and yields its measurements for each error rate of the user."""
    all_views = views(pair.encoders)
    samples, real = (
        {view.name: np.stack(list(features(view, pictures))) for view in all_views}
        for pictures in (pair.samples, pair.real)
    )

    for number, (name, levels) in enumerate(pair.levels.items()):
        truth = pair.made[:, number].astype(np.int64)
        actual = pair.shown[:, number]
        taggers = {}
        accuracies = []
        for view, rows in samples.items():
            taggers[view], share = train(rows, truth, len(levels), np.random.default_rng(0))
            accuracies.append(share)

        # The best view's accuracy on the real images. accuracies has those on the samples.
        right = max((tagger.chances(real[view]).argmax(axis=1) == actual).mean() for view, tagger in taggers.items())
        results = [measure(Factor(levels, truth, samples, taggers), real, actual, errs) for errs in ERRORS]
        print(f"{pair.name:10}{name:18}{max(accuracies):8.0%}{right:7.0%}  " + "".join(map(row, results)), flush=True)
        yield results


def main() -> None:
    print(f"{'':28}{'right on':^17}{'checks: all right':^30}{'5 % wrong':^30}{'10 % wrong':^30}")
    print(
        f"{'pictures':10}{'factor':18}{'samples':>8}{'real':>7}  "
        + 3 * f"{'holds':>9}{'error':>7}{'tagged':>8}{'wrong':>6}"
    )

    everything = []
    for pair in (drawn(far=False), drawn(far=True), digits(), *map(belts, sys.argv[2:])):
        results = list(judged(pair))
        everything += results
        print(
            f"{pair.name:10}{'all':33}  " + "".join(row(list(chain.from_iterable(each))) for each in zip(*results)),
            flush=True,
        )
    print(f"{'all':43}  " + "".join(row(list(chain.from_iterable(each))) for each in zip(*everything)))


def row(found: list[tuple[float, ...]]) -> str:
    """Formats the means of results of `measure`. The tags' error rate is weighted by each set's fraction tagged."""
    coverage, error, tagged, _ = np.mean(found, axis=0)
    given = sum(each[2] for each in found)
    wrong = sum(each[2] * each[3] for each in found) / max(given, 1e-9)
    return f"{coverage:9.0%}{error:7.1f}{tagged:8.0%}{wrong:6.1%}"


if __name__ == "__main__":
    main()
