"""A deployment that drifts: photographs of 43 traffic signs, in three levels of light and of sharpness.

A cell is a sign with a level of each condition. Arrays of levels have a column for each factor.
"""

from collections import Counter
from collections.abc import Sequence
from pathlib import Path
from typing import Any, NamedTuple

import numpy as np
import signs
import yaml
from nightly_model import Array, Classifier, features
from task import SPACES

SIGNS = 43
FACTORS = {
    "label": [f"c{sign}" for sign in range(SIGNS)],
    "light": ["dark", "dim", "bright"],
    "sharpness": ["soft", "fair", "crisp"],
}
SHAPE = (SIGNS, 3, 3)
CELLS = SIGNS * 3 * 3
UNKNOWN = -1

DAILY_PHOTOGRAPHS = 500
DAILY_SWING = 0.3  # the standard deviation of the logarithm of a level's share
KNOWN = (1, 0.8, 0.8)  # how often each factor's level is recorded
COMPONENTS = 96  # the principal components of the features that the model gets

ROAD_WORKS = [24, 25, 38]
FAST_ROADS = [3, 4, 5, 6, 7, 8, 9, 10, 41, 42]
USUAL = (1, 3, 6)
POOR = (12, 3, 1)


def _signs(fast_roads: float, road_works: float = 0) -> Array:
    weights = np.ones(SIGNS)
    weights[FAST_ROADS] = fast_roads
    weights[ROAD_WORKS] = road_works
    return weights


# The weight of each level, by factor. The phases were fixed before any result: do not revise them.
PHASES = {
    "launch": (_signs(3), USUAL, USUAL),
    "winter": (_signs(3), POOR, USUAL),
    "town": (_signs(0.2), USUAL, USUAL),
    "road works": (_signs(0.2, road_works=2), USUAL, POOR),
    "winter again": (_signs(3, road_works=0.3), POOR, USUAL),
}

# The generator's ranges, by level of light or sharpness. They match the photographs' measures.
EXPOSURE = ((0.14, 0.38), (0.42, 0.72), (0.75, 1.4))
BLUR = ((0.4, 0.8), (0.22, 0.45), (0.1, 0.25))
RESOLUTION = ((26, 48), (36, 64), (48, 64))
MOTION = (3, 2, 1)


class Photographs(NamedTuple):
    """The model's inputs for some photographs, and their levels."""

    inputs: Array
    levels: Array

    def weights(self, by_level: Sequence[Any]) -> Array:
        """The product of the weights of each photograph's levels."""
        return np.asarray(np.prod([np.asarray(w)[levels] for w, levels in zip(by_level, self.levels.T)], axis=0))

    def chances(self, phase: str) -> Array:
        """Each photograph's share of a phase."""
        return normalised(self.weights(PHASES[phase]))


def normalised(weights: Array) -> Array:
    return np.asarray(weights / weights.sum())


def conditions(images: Array) -> Array:
    """The brightness of each image's centre, and its ratio of fine to coarse detail."""
    grey = images.astype(np.float32).mean(axis=3)[:, 4:28, 4:28]

    def detail(step: int) -> Any:
        vertical = grey[:, step:] - grey[:, :-step]
        horizontal = grey[..., step:] - grey[..., :-step]
        return (vertical**2).mean(axis=(1, 2)) + (horizontal**2).mean(axis=(1, 2))

    return np.array([grey.mean(axis=(1, 2)), detail(1) / detail(3)])


def _load(folder: Path, *splits: str) -> tuple[Array, Array]:
    files = [np.load(folder / f"{split}.npz") for split in splits]
    return np.concatenate([file["images"] for file in files]), np.concatenate([file["labels"] for file in files])


class World:
    """The photographs, and a bank of renders of each cell that all runs share."""

    def __init__(self, gtsrb: Path, renders: int) -> None:
        self._ranges = yaml.safe_load((SPACES / "signs-by-eye.yaml").read_text())["factors"][1:]
        rng = np.random.default_rng(0)
        bank = np.array([features([self.render(cell, rng) for _ in range(renders)]) for cell in range(CELLS)])
        self._centre = bank.mean(axis=(0, 1))
        _, axes = np.linalg.eigh(np.cov(bank[:, :16].reshape(-1, bank.shape[2]).T))
        self._axes = axes[:, ::-1][:, :COMPONENTS].astype(np.float32)
        self.bank = self.reduced(bank)

        images, labels = _load(gtsrb, "pool", "dev")
        self._thirds = np.quantile(conditions(images), [1 / 3, 2 / 3], axis=1).T
        self._pool = self._described(images, labels)
        self._test = self._described(*_load(gtsrb, "test"))

    def _described(self, images: Array, labels: Array) -> Photographs:
        levels = [np.digitize(values, edges) for values, edges in zip(conditions(images), self._thirds)]
        return Photographs(self.reduced(features(images)), np.column_stack([labels, *levels]))

    def reduced(self, vectors: Array) -> Array:
        """The principal components of features."""
        return np.asarray((vectors - self._centre) @ self._axes, np.float32)

    def render(self, cell: int, rng: Any) -> Array:
        """An image of a cell."""

        def log_uniform(low: float, high: float) -> Any:
            return np.exp(rng.uniform(np.log(low), np.log(high)))

        scenario: dict[str, Any] = {}
        for factor in self._ranges:
            draw = log_uniform if factor.get("scale") == "log" else rng.uniform
            scenario[factor["name"]] = float(draw(*factor["range"]))

        sign, light, sharpness = np.unravel_index(cell, SHAPE)
        scenario.update(
            sign=f"c{sign}",
            exposure=log_uniform(*EXPOSURE[light]),
            gamma=log_uniform(0.85, 1.15),
            blur=log_uniform(*BLUR[sharpness]),
            resolution=log_uniform(*RESOLUTION[sharpness]),
            motion=rng.uniform(0, MOTION[sharpness]),
            noise=log_uniform(0.002, 0.008),
        )
        return signs.render(scenario, rng)[0]

    def declared_shares(self) -> list[Array]:
        """Each factor's shares at the launch. A sign that was never seen is listed with 0.1 %."""
        chances = self._pool.chances("launch")
        shares = [np.bincount(levels, chances, size) for levels, size in zip(self._pool.levels.T, SHAPE)]
        return [normalised(np.maximum(factor, 0.001)) for factor in shares]

    def day(self, phase: str, seed: int, night: int) -> Photographs:
        """One day's labelled photographs, some of whose levels are UNKNOWN."""
        rng = np.random.default_rng([seed, night, 1])
        swings = self._pool.weights([rng.lognormal(0, DAILY_SWING, size) for size in SHAPE])
        rows = rng.choice(len(swings), DAILY_PHOTOGRAPHS, p=normalised(self._pool.chances(phase) * swings))
        is_known = rng.random((DAILY_PHOTOGRAPHS, len(SHAPE))) < KNOWN
        return Photographs(self._pool.inputs[rows], np.where(is_known, self._pool.levels[rows], UNKNOWN))

    def error(self, model: Classifier, phase: str) -> float:
        """The error on the test photographs, weighted like the phase, in percent."""
        is_wrong = model.predict(self._test.inputs) != self._test.levels[:, 0]
        return float(100 * self._test.chances(phase) @ is_wrong)


class TrainingSet:
    """The samples so far. A cell's n-th sample is the same in all arms of a seed, so only their counts differ."""

    def __init__(self, world: World, seed: int) -> None:
        self._world = world
        self._seed = seed
        self._counts: Counter[int] = Counter()
        self._order = np.random.default_rng([seed, 2]).random(world.bank.shape[:2]).argsort(axis=1)
        self.inputs: list[Array] = []
        self.labels: list[int] = []

    def add(self, cell: int) -> None:
        """Adds the cell's next sample from the bank, or renders one if the bank has no more."""
        number = self._counts[cell]
        self._counts[cell] += 1
        self.labels.append(int(np.unravel_index(cell, SHAPE)[0]))

        if number < len(self._order[cell]):
            self.inputs.append(self._world.bank[cell, self._order[cell, number]])
        else:
            image = self._world.render(cell, np.random.default_rng([self._seed, cell, number]))
            self.inputs.append(self._world.reduced(features([image]))[0])
