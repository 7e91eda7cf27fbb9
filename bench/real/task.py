"""What the arms of the benchmark need of a task."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from pathlib import Path
from typing import Any, Protocol

from numpy.typing import NDArray

import hone

Data = tuple[NDArray[Any], NDArray[Any]]
"""Inputs and labels."""


class Task(Protocol):
    """A generator, a learner, and real data: a pool whose labels cost, and a test split that only measures."""

    space: str
    """The document."""
    generator: Path
    campaign: Mapping[str, Any]
    """The keys samples and, with classes, quota_by."""
    pool: Data
    images: NDArray[Any] | None
    """The pool as images, for `hone make --like`; None if that arm does not run."""
    given: list[int]
    """Rows of the pool that every arm has labelled from the start."""
    shares: Mapping[int, float]
    """For each number of labels, the real examples' share of a batch that was best for the baseline in tuning."""
    detailed: Sequence[int]
    """The numbers of labels at which all arms run. Slow learners have only the main arms at the others."""
    further: Sequence[int]
    """More numbers of labels for the baseline's curve, which tells what Hone's labels are worth."""

    def read(self, samples: Iterable[hone.Sample]) -> Data:
        """The inputs and labels of samples."""

    def fit(self, made: Data, real: Data, share: float, effort: float, weights: Any = None) -> Any:
        """Trains a model. effort scales the number of steps."""

    def measure(self, model: Any) -> float:
        """Accuracy or mAP on the test split, in percent."""

    def choose(self, model: Any, n: int, labelled: list[int]) -> list[int]:
        """hone.to_label with its defaults."""

    def score(self, model: Any, made: Data, labelled: list[int]) -> Any:
        """hone.usefulness with its defaults."""

    def pseudo_label(self, model: Any, rows: NDArray[Any], part: float) -> Data:
        """The most confident part of these rows of the pool, with the model's predictions as labels."""
