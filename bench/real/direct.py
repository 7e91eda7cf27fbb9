"""Uniform samples without Hone, from direct calls of a generator."""

from typing import Any

import numpy as np
import yaml
from numpy.typing import NDArray
from task import Data, Task


def draw(task: Task, space: str, seed: int) -> Data:
    """The campaign's number of images, and their labels. Factors are independent, and the classes take turns."""
    assert task.steering is not None
    rng = np.random.default_rng([seed, 2])
    count = task.campaign["samples"]

    columns = {}
    for factor in yaml.safe_load(space)["factors"]:
        is_class = factor["name"] == task.campaign.get("quota_by")
        values = np.resize(factor["levels"], count) if is_class else _values(factor, count, rng)
        columns[factor["name"]] = values.tolist()

    scenarios = [dict(zip(columns, values)) for values in zip(*columns.values())]
    seeds = rng.integers(1 << 62, size=count).tolist()
    images, labels = zip(*map(task.steering.render, scenarios, seeds))
    return np.array(images), np.array(labels)


def _values(factor: dict[str, Any], count: int, rng: np.random.Generator) -> NDArray[Any]:
    """Uniform values of a factor of a space's document, which has levels or a range."""
    if "levels" in factor:
        return np.asarray(rng.choice(factor["levels"], count))

    low, high = factor["range"]
    positions = rng.random(count)
    if factor.get("scale") == "log":
        return np.asarray(low * (high / low) ** positions)
    return np.asarray(low + (high - low) * positions)
