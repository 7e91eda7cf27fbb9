"""What the arms of the benchmark need of a task."""

import gzip
from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Protocol

import numpy as np
from numpy.typing import NDArray

import hone

Data = tuple[NDArray[Any], NDArray[Any]]
"""Inputs and labels."""

SPACES = Path(__file__).with_name("spaces")
FIRST_DEVELOPMENT_SEED = 100
"""Seeds from this one are for tuning. They measure on a development split, and never on the test split."""


def joined(*parts: Data) -> Data:
    return np.concatenate([part[0] for part in parts]), np.concatenate([part[1] for part in parts])


def taken(data: Data, rows: Any) -> Data:
    return data[0][rows], data[1][rows]


def read_arrays(path: Path) -> Data:
    """Reads the arrays images and labels from an .npz file."""
    with np.load(path) as file:
        return file["images"], file["labels"].astype(np.int64)


def read_mnist(folder: Path, split: str) -> Data:
    """Reads a split from MNIST's IDX files, which have a header of 16 or 8 bytes and then one byte per value."""

    def values(name: str, header: int) -> NDArray[np.uint8]:
        return np.frombuffer(gzip.decompress((folder / f"{split}-{name}-ubyte.gz").read_bytes()), np.uint8, -1, header)

    return values("images-idx3", 16).reshape(-1, 28, 28), values("labels-idx1", 8).astype(np.int64)


@dataclass(frozen=True)
class Steering:
    """What the arms need of a task that measures steering by photographs."""

    render: Callable[[Mapping[str, Any], int], tuple[NDArray[Any], Any]]
    """The image and the label of a scenario and a seed, as the generator makes them."""
    encode: Callable[[NDArray[Any]], NDArray[Any]] = np.asarray
    """Turns images into the model's inputs."""
    by_eye: str | None = None
    """If the ranges are wide, the document of the space that was narrowed by eye."""
    camera_flags: tuple[str, ...] = ()
    """Further flags of `hone make --camera`."""
    epochs: int = 1
    """How many augmented copies of each sample the camera's competitors train on."""


class Task(Protocol):
    """A generator, a learner, and real data: a pool whose labels cost, and a test split that only measures."""

    space: str
    """The document."""
    generator: Path
    campaign: Mapping[str, Any]
    """The keys samples and, with classes, quota_by."""
    pool: Data
    images: NDArray[Any] | None
    """The pool as images, or None for text."""
    given: list[int]
    """Rows of the pool that every arm has labelled from the start."""
    shares: Mapping[int, float]
    """For each number of labels, the real examples' share of a batch that was best for the baseline in tuning."""
    steering: Steering | None
    scores_need_model: bool
    """False if scores come from a frozen encoder."""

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
