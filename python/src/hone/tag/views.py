"""Feature extractors, called views. No view is best for all factors, so each factor has a tagger on every view."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from itertools import islice
from typing import Protocol

import numpy as np
import numpy.typing as npt
from PIL import Image

__all__ = ["Array", "Pixels", "Statistics", "View", "features"]

Array = npt.NDArray[np.float64]
BATCH = 32


class View(Protocol):
    """Turns images into feature vectors, one row each. An encoder is a view."""

    @property
    def name(self) -> str:
        """The key under which a saved tagger finds this view."""

    def look(self, pictures: Sequence[Image.Image]) -> Array:
        """The features of a batch of images."""


class Pixels:
    """The downsampled image: 16 by 16 gray pixels, and 4 by 4 colour pixels."""

    name = "pixels"

    def look(self, pictures: Sequence[Image.Image]) -> Array:
        """Intensities from 0 to 1."""
        return np.stack(
            [np.concatenate([_downsample(picture.convert("L"), 16), _downsample(picture, 4)]) for picture in pictures]
        )


def _downsample(picture: Image.Image, size: int) -> Array:
    return np.asarray(picture.resize((size, size), Image.Resampling.BOX), dtype=np.float64).ravel() / 255


class Statistics:
    """Statistics of brightness, colour, contrast and sharpness, and of the centre versus the border."""

    name = "statistics"

    def look(self, pictures: Sequence[Image.Image]) -> Array:
        """About twenty features per image."""
        return np.stack([self._statistics(picture) for picture in pictures])

    def _statistics(self, picture: Image.Image) -> Array:
        colour = np.asarray(picture, dtype=np.float64) / 255
        gray = colour.mean(axis=2)
        height, width = gray.shape
        middle = gray[height // 4 : height - height // 4, width // 4 : width - width // 4]
        border = np.concatenate([gray[0], gray[-1], gray[:, 0], gray[:, -1]])

        # Mean differences at distances of 1, 2, 4 and 8 pixels: blur reduces those at short distances.
        differences = [
            np.abs(gray[step:] - gray[:-step]).mean() + np.abs(gray[:, step:] - gray[:, :-step]).mean()
            for step in (1, 2, 4, 8)
            if step < min(gray.shape)
        ] or [0.0]  # an image of one row or column has none
        differences += differences[-1:] * (4 - len(differences))  # a small image repeats its longest distance
        log_differences = np.log(np.array(differences) + 1e-3)

        curvature = np.abs(gray[2:] - 2 * gray[1:-1] + gray[:-2]).mean() if height > 2 else 0.0
        return np.array(
            [
                *np.quantile(gray, [0, 0.05, 0.25, 0.5, 0.75, 0.95, 1]),
                *colour.mean(axis=(0, 1)),
                (colour.max(axis=2) - colour.min(axis=2)).mean(),
                np.log(gray.std() + 1e-3),
                np.log(middle.std() + 1e-3),
                middle.mean() - border.mean(),
                border.mean(),
                border.std(),
                *log_differences,
                *np.diff(log_differences),
                np.log(curvature + 1e-3) - log_differences[0],
            ]
        )


def features(view: View, pictures: Iterable[Image.Image]) -> Iterator[Array]:
    """The features of each image, computed in batches."""
    rest = iter(pictures)
    while batch := list(islice(rest, BATCH)):
        yield from np.asarray(view.look(batch), dtype=np.float64)
