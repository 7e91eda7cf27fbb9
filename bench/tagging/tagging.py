"""Measures the accuracy of hone.tag's shares and tags, on images whose factors are all known.

    pip install numpy scipy pillow scikit-learn matplotlib torch transformers
    PYTHONPATH=python/src:examples/python python bench/tagging/tagging.py 40 belts.npz

A tagger is a classifier that tags an image with its level of one factor.

Taggers are trained on samples and tested on images from a shifted domain. Parts are drawn by examples/python,
and by other code with another camera: either slightly blurred, or also noisy and unevenly lit. Digits are printed
and handwritten. Belts are rendered by Blender in two halls; run belts.py first. Test sets of up to 1,000 "real"
images are drawn with one level more frequent than the others. A simulated user labels 50 images of each set, makes
occasional errors, and reviews the labels that Hone flags. The labelled images are excluded from the tags'
statistics.
"""

import random
import sys
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from itertools import chain
from types import SimpleNamespace
from typing import Any, NamedTuple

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


def random_scene(rng: random.Random) -> Scene:
    """Draws levels uniformly; skewed test sets are subsampled later."""
    near = rng.random() < 0.5
    return {
        "part": rng.choice(PARTS),
        "light": rng.choice(list(LIGHT)),
        "background": rng.choice(["plain", "metal"]),
        "hand": rng.choice(["none", "holding"]),
        "hand_side": rng.choice(["left", "right"]),
        "distance": rng.uniform(0.9, 1.1) if near else rng.uniform(1.1, 1.3),
    }


def render_scene(scene: Scene, rng: random.Random) -> Image.Image:
    """Renders a scene with the generator of examples/python."""
    draft: Any = SimpleNamespace(scenario=scene, rng=rng)
    return gray(np.array(render(draft), dtype=np.float64).reshape(SIZE, SIZE))


def photographed(scene: Scene, rng: random.Random, *, large_shift: bool) -> Image.Image:
    """Renders a scene at high resolution with different code, and downsamples it like another camera."""
    side = 8 * SIZE
    radius = 8 * 4.6 / scene["distance"] * (1.1 if large_shift else 1.0)
    x = side / 2 + rng.uniform(-8, 8) * (1 if large_shift else 0.5)
    y = side / 2 + rng.uniform(-4, 4)
    down, right = np.mgrid[:side, :side]

    # The background.
    light = np.full((side, side), 0.34 if large_shift else 0.2)
    if scene["background"] == "metal":
        lines = np.repeat([rng.uniform(0, 0.1) for _ in range(side // 8)], 8)
        light += lines[:, None] * (0.8 if large_shift else 1.0)
    if large_shift:
        light += np.linspace(-0.08, 0.08, side) * rng.choice([-1, 1])

    # The part, the glare on metal, and the hand.
    turned = rng.uniform(0, 6) if large_shift else 0.0
    light += shape(scene["part"], side, x, y, radius=radius, turned=turned) * LIGHT[scene["light"]]
    if scene["background"] == "metal" and scene["light"] == "low":
        glint = 1 - ((right - x) ** 2 + (down - y) ** 2) / 384
        light += rng.uniform(0.5, 1.1) * glint.clip(0, 1)
    if scene["hand"] == "holding":
        offset = (right - x) / 8 * (1 if scene["hand_side"] == "right" else -1)
        light[offset > 3.2] = 0.45

    # The camera: blur, downsampling, noise, and with large_shift a gamma curve.
    image = (
        gray(light).filter(ImageFilter.GaussianBlur(5 if large_shift else 3)).resize((SIZE, SIZE), Image.Resampling.BOX)
    )
    noise = np.random.default_rng(rng.getrandbits(32)).normal(0, 0.05 if large_shift else 0.03, (SIZE, SIZE))
    brightness = np.asarray(image.convert("L")) / 255
    return gray((0.85 * brightness**0.8 if large_shift else brightness) + noise)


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
    sample_levels: Array
    """Level indices, with a row per sample and a column per factor."""
    real: list[Image.Image]
    real_levels: Array
    encoders: tuple[str, ...] = ()


def parts_pair(*, large_shift: bool) -> Pair:
    """Returns parts drawn by two different renderers."""
    levels = {
        "part": list(PARTS),
        "light": list(LIGHT),
        "background": ["plain", "metal"],
        "distance": ["near", "far"],
        "hand": ["none", "holding"],
    }

    def world(count: int, seed: int, draw: Callable[..., Image.Image], **how: bool) -> tuple[list[Image.Image], Array]:
        rng = random.Random(seed)
        scenes = [random_scene(rng) for _ in range(count)]
        pictures = [draw(scene, rng, **how) for scene in scenes]
        named = [{**scene, "distance": "near" if scene["distance"] < 1.1 else "far"} for scene in scenes]
        return pictures, np.array([[found.index(scene[name]) for name, found in levels.items()] for scene in named])

    return Pair(
        "far" if large_shift else "near",
        levels,
        *world(1500, 1, render_scene),
        *world(2000, 2, photographed, large_shift=large_shift),
    )


def digits() -> Pair:
    """Returns printed and handwritten digits: one factor with ten levels."""
    from digits import printed, written

    samples, sample_levels = printed(1500)
    real, real_levels = written()
    return Pair(
        "digits", {"digit": [*"0123456789"]}, samples, np.array([sample_levels]).T, real, np.array([real_levels]).T
    )


def belts(path: str) -> Pair:
    """Loads the images that belts.py rendered."""
    with np.load(path) as arrays:
        samples, real = ([Image.fromarray(picture) for picture in arrays[name]] for name in ("samples", "real"))
        levels = {name: [str(level) for level in range(arrays["made"][:, n].max() + 1)] for n, name in enumerate(BELT)}
        return Pair("belt", levels, samples, arrays["made"], real, arrays["shown"], (DEFAULT,))


class SetResult(NamedTuple):
    """The measurements of one test set."""

    coverage: float  # the fraction of levels whose interval holds the true share
    error: float  # the total variation between the estimated and the true shares, in points
    tagged: float  # the fraction of images that got a tag
    wrong: float  # the fraction of those tags that are wrong


def skewed_subset(real_levels: Any, count: int, rng: np.random.Generator) -> Any:
    """Draws the indices of a test set in which one random level of count is frequent."""
    shares = np.full(count, (1 - FREQUENT[count]) / (count - 1))
    shares[rng.integers(count)] = FREQUENT[count]
    weights = shares[real_levels] / np.bincount(real_levels)[real_levels]
    size = min(SET, len(real_levels) // 2)
    return rng.permutation(rng.choice(len(real_levels), size, replace=False, p=weights / weights.sum()))


def simulate_user(
    factor: Factor, set_features: dict[str, Array], set_levels: Any, error_rate: float, rng: np.random.Generator
) -> list[str]:
    """Labels the first CHECKED images, and labels those again that Hone doubts: a tenth at most."""
    count = len(factor.levels)

    def label_with_errors(places: Any) -> Any:
        slips = rng.random(len(places)) < error_rate
        return (set_levels[places] + slips * rng.integers(1, count, len(places))) % count

    labels = label_with_errors(np.arange(CHECKED))
    first = {view: rows[:CHECKED] for view, rows in set_features.items()}
    rechecked = doubted(factor, first, [factor.levels[level] for level in labels], CHECKED // 10)
    labels[rechecked] = label_with_errors(np.array(rechecked, dtype=int))
    return [factor.levels[level] for level in labels]


def measure(factor: Factor, real_features: dict[str, Array], real_levels: Any, error_rate: float) -> list[SetResult]:
    """Measures SETS test sets. real_features is keyed by view, which is a way to turn an image into features."""
    count = len(factor.levels)
    results = []
    for seed in range(SETS):
        rng = np.random.default_rng([seed, *real_levels[:9]])  # the levels vary the seed between factors
        subset = skewed_subset(real_levels, count, rng)
        set_levels = real_levels[subset]
        set_features = {view: rows[subset] for view, rows in real_features.items()}
        labels = simulate_user(factor, set_features, set_levels, error_rate, rng)
        estimate = judge(factor, set_features, np.arange(CHECKED), labels, rng)

        true_shares = np.bincount(set_levels, minlength=count) / len(subset)
        covered = (estimate.shares.low <= true_shares) & (true_shares <= estimate.shares.high)
        tags = [(tag, factor.levels[level]) for tag, level in zip(estimate.tags, set_levels)][CHECKED:]
        correct = [tag == level for tag, level in tags if tag]
        wrong = 1 - sum(correct) / len(correct) if correct else 0.0
        error = 50 * np.abs(estimate.shares.share - true_shares).sum()
        results.append(SetResult(float(covered.mean()), float(error), len(correct) / len(tags), wrong))
    return results


def measure_pair(pair: Pair) -> Iterator[list[list[SetResult]]]:
    """Prints a line per factor, and yields its measurements for each error rate of the user."""
    all_views = views(pair.encoders)
    samples, real = (
        {view.name: np.stack(list(features(view, pictures))) for view in all_views}
        for pictures in (pair.samples, pair.real)
    )

    for number, (name, levels) in enumerate(pair.levels.items()):
        sample_levels = pair.sample_levels[:, number].astype(np.int64)
        real_levels = pair.real_levels[:, number]
        taggers = {}
        sample_accuracies = []
        for view, rows in samples.items():
            taggers[view], share = train(rows, sample_levels, len(levels), np.random.default_rng(0))
            sample_accuracies.append(share)

        real_accuracy = max(
            (tagger.chances(real[view]).argmax(axis=1) == real_levels).mean() for view, tagger in taggers.items()
        )
        results = [measure(Factor(levels, sample_levels, samples, taggers), real, real_levels, rate) for rate in ERRORS]
        heading = f"{pair.name:10}{name:18}{max(sample_accuracies):8.0%}{real_accuracy:7.0%}  "
        print(heading + "".join(map(row, results)), flush=True)
        yield results


def main() -> None:
    print(f"{'':28}{'right on':^17}{'checks: all right':^30}{'5 % wrong':^30}{'10 % wrong':^30}")
    print(
        f"{'pictures':10}{'factor':18}{'samples':>8}{'real':>7}  "
        + 3 * f"{'holds':>9}{'error':>7}{'tagged':>8}{'wrong':>6}"
    )

    everything = []
    for pair in (parts_pair(large_shift=False), parts_pair(large_shift=True), digits(), *map(belts, sys.argv[2:])):
        results = list(measure_pair(pair))
        everything += results
        print(
            f"{pair.name:10}{'all':33}  " + "".join(row(list(chain.from_iterable(each))) for each in zip(*results)),
            flush=True,
        )
    print(f"{'all':43}  " + "".join(row(list(chain.from_iterable(each))) for each in zip(*everything)))


def row(found: list[SetResult]) -> str:
    """Formats the means of results of `measure`. The tags' error rate is weighted by each set's fraction tagged."""
    coverage, error, tagged, _ = np.mean(found, axis=0)
    given = sum(each.tagged for each in found)
    wrong = sum(each.tagged * each.wrong for each in found) / max(given, 1e-9)
    return f"{coverage:9.0%}{error:7.1f}{tagged:8.0%}{wrong:6.1%}"


if __name__ == "__main__":
    main()
