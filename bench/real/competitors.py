"""Ways to get samples from a wide space without Hone. They call the generator directly, and use no real labels."""

from __future__ import annotations

import itertools
from typing import Any

import numpy as np
import optuna
import yaml
from features import Features
from numpy.typing import NDArray
from task import Data, Task, taken

Factor = dict[str, Any]
"""A factor of a space's document, with levels or a range. Levels may have weights."""

TRIALS = 64


def generate(arm: str, task: Task, seed: int) -> Data:
    """The training samples of an arm, which is one of these ways to get the campaign's n samples.

    uniform draws from the whole space, and eye from ranges that were narrowed by eye. optuna spends 2n further samples
    on a search for ranges. filtered draws 3n samples, and keeps the third that is most like the real images.
    """
    assert task.wide is not None
    assert task.images is not None
    sampler = Sampler(task, seed)
    samples = task.campaign["samples"]
    factors = yaml.safe_load(task.wide.by_eye if arm == "eye" else task.space)["factors"]

    if arm == "optuna":
        factors = _search(sampler, factors, 2 * samples, Features(task.images), seed)
    images, labels = sampler.draw(factors, 3 * samples if arm == "filtered" else samples)
    if arm == "filtered":
        classes = labels if sampler.class_factor else np.zeros(3 * samples)
        best = _best_third(Features(task.images).likeness(images), classes)
        images, labels = taken((images, labels), best)
    return task.wide.encode(images), labels


class Sampler:
    """Draws factors independently. The classes take turns."""

    def __init__(self, task: Task, seed: int) -> None:
        assert task.wide is not None
        self.class_factor = task.campaign.get("quota_by")
        self._render = task.wide.render
        self._rng = np.random.default_rng([seed, 2])
        self._turns = itertools.count()

    def draw(self, factors: list[Factor], count: int) -> Data:
        """Images and their labels."""
        names = [factor["name"] for factor in factors]
        columns = [self._values(factor, count).tolist() for factor in factors]
        scenarios = [dict(zip(names, values)) for values in zip(*columns)]
        seeds = self._rng.integers(1 << 62, size=count).tolist()
        images, labels = zip(*map(self._render, scenarios, seeds))
        return np.array(images), np.array(labels)

    def _values(self, factor: Factor, count: int) -> NDArray[Any]:
        if "range" in factor:
            return _interpolate(factor, self._rng.random(count))

        levels = factor["levels"]
        if factor["name"] == self.class_factor:
            return np.array([levels[next(self._turns) % len(levels)] for _ in range(count)])
        weights = np.array(factor.get("weights", [1] * len(levels)))
        return self._rng.choice(levels, count, p=weights / weights.sum())


def _interpolate(factor: Factor, positions: NDArray[Any]) -> NDArray[Any]:
    """The values at positions from 0 to 1 within a factor's range."""
    low, high = factor["range"]
    if factor.get("scale") == "log":
        return np.asarray(low * (high / low) ** positions)
    return np.asarray(low + (high - low) * positions)


def _best_third(scores: NDArray[Any], classes: NDArray[Any]) -> NDArray[Any]:
    """The rows with the highest scores in each class."""
    order = np.argsort(-scores)
    groups = [order[classes[order] == label] for label in np.unique(classes)]
    return np.concatenate([rows[: len(rows) // 3] for rows in groups])


def _search(sampler: Sampler, factors: list[Factor], samples: int, features: Features, seed: int) -> list[Factor]:
    """Lets Optuna's TPE sampler choose both ends of each range, and each level's weight.

    It minimises the energy distance between generated and real images. The trials share the given number of samples.
    """

    def narrowed(factor: Factor, parameters: dict[str, float]) -> Factor:
        values = [parameters[name] for name in _parameters(factor, sampler.class_factor)]
        if "range" in factor:
            return factor | {"range": _interpolate(factor, np.sort(values))}
        return factor | {"weights": values}

    def distance(trial: Any) -> float:
        parameters = {name: trial.suggest_float(name, 0, 1) for name in whole_space}
        images, _ = sampler.draw([narrowed(factor, parameters) for factor in factors], max(2, samples // TRIALS))
        return features.energy_distance(images)

    whole_space: dict[str, float] = {}
    for factor in factors:
        whole_space |= _parameters(factor, sampler.class_factor)

    optuna.logging.set_verbosity(optuna.logging.ERROR)
    study = optuna.create_study(sampler=optuna.samplers.TPESampler(seed=seed))
    study.enqueue_trial(whole_space)
    study.optimize(distance, n_trials=TRIALS)
    return [narrowed(factor, study.best_params) for factor in factors]


def _parameters(factor: Factor, class_factor: str | None) -> dict[str, float]:
    """The search's parameters for a factor, with the values that leave the factor unchanged."""
    name = factor["name"]
    if name == class_factor:
        return {}
    if "range" in factor:
        return {f"{name} from": 0, f"{name} to": 1}
    return {f"{name} {level}": 1 for level in factor["levels"]}
