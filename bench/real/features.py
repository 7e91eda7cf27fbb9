"""The image features with which the competitors compare samples and real images. They need no network.

Images are an array of shape (count, height, width), with a last axis for colour if they have it. The small constants
that are added before a logarithm or a division keep flat and black images finite; larger ones would mute faint detail.
"""

from __future__ import annotations

from typing import Any

import cv2
import numpy as np
from numpy.typing import NDArray

Array = NDArray[Any]

CHUNK = 32  # images that are described at once
QUANTILES = np.array([0.01, 0.25, 0.5, 0.75, 0.99])

cv2.setNumThreads(0)


class Features:
    """Layout and statistics, in units of their spread among the real images. Both blocks have equal total weight."""

    def __init__(self, real: Array) -> None:
        layout, statistics = _describe(real)
        layout_scale = np.full(layout.shape[1], layout.var(axis=0).sum() ** -0.5)
        statistics_scale = (statistics.shape[1] * (statistics.var(axis=0) + 0.01)) ** -0.5
        self._scale = np.concatenate([layout_scale, statistics_scale]).astype(np.float32)
        self._real = np.hstack([layout, statistics]) * self._scale

    def likeness(self, images: Array) -> Array:
        """For each image, the distance to the nearest other images, minus that to the nearest real ones."""
        made = np.hstack(_describe(images)) * self._scale
        return np.asarray(_nearest(made, made, skip=1) - _nearest(made, self._real, skip=0))

    def energy_distance(self, images: Array) -> float:
        """The energy distance to the real images, without its constant term."""
        made = np.hstack(_describe(images)) * self._scale
        between = np.sqrt(_squared_distances(made, self._real)).mean()
        within = np.sqrt(_squared_distances(made, made)).sum() / (len(made) * (len(made) - 1))
        return float(2 * between - within)


def _squared_distances(a: Array, b: Array) -> Array:
    return np.asarray(((a * a).sum(axis=1)[:, None] + (b * b).sum(axis=1) - 2 * a @ b.T).clip(0))


def _nearest(points: Array, others: Array, skip: int) -> Array:
    """The mean squared distance to the nearest others. skip is 1 if each point is among them."""
    neighbours = max(2, round(0.4 * len(others) ** 0.5))  # more would smooth the distance
    distances = _squared_distances(points, others)
    distances.partition(neighbours + skip, axis=1)  # a point's distance to itself is 0, and adds nothing to the sum
    return np.asarray(distances[:, : neighbours + skip].sum(axis=1) / neighbours)


def _describe(images: Array) -> tuple[Array, Array]:
    """Thumbnails of luma and of edges, and statistics of tone, colour and texture."""
    layouts = []
    statistics = []
    for start in range(0, len(images), CHUNK):
        pixels = images[start : start + CHUNK].astype(np.float32) / 255
        luma = pixels @ np.full(3, 1 / 3, np.float32) if pixels.ndim == 4 else pixels
        down, across = map(np.asarray, np.gradient(luma, axis=(1, 2)))
        edges = np.sqrt(across**2 + down**2)
        # Positive if the image changes more from side to side than from top to bottom.
        direction = np.log((_deviation(across) + 0.002) / (_deviation(down) + 0.002))
        layouts.append(np.hstack([_thumbnails(luma), _thumbnails(edges)]))
        statistics.append(np.hstack([direction, *_statistics(pixels, luma)]))
    return np.vstack(layouts), np.vstack(statistics)


def _statistics(pixels: Array, luma: Array) -> list[Array]:
    """Blocks of columns with a row per image: tone, contrast, colour, and detail at four scales."""
    brightness = luma.mean(axis=(1, 2))[:, None] + 0.02
    contrast = _deviation(luma) + 0.004
    columns = [np.log(_quantiles(luma) + 0.02), np.log(contrast / brightness)]

    if pixels.ndim == 4:
        # For red against green, and blue against luma: the extremes and the median, and the noise between neighbours.
        for chroma in (pixels[..., 0] - pixels[..., 1], pixels[..., 2] - luma):
            columns.append(np.arcsinh(4 * _quantiles(chroma)[:, ::2] / brightness))
            columns.append(np.log(_deviation(np.diff(chroma, axis=2)) / contrast + 0.01))

    # A Laplacian pyramid: the typical, the darkest and the brightest detail of each band.
    for _ in range(4):
        blurred = np.stack([cv2.GaussianBlur(plane, (5, 5), 1) for plane in luma])
        darkest, lower, median, upper, brightest = _quantiles(luma - blurred).T
        detail = np.column_stack([upper - lower, median - darkest, brightest - median])
        columns.append(np.log((detail + 0.001) / contrast))
        luma = blurred[:, ::2, ::2]
    return columns


def _thumbnails(planes: Array) -> Array:
    """Each plane at 16 x 16 pixels, as a row with mean 0 and length 1."""
    rows = np.stack([cv2.resize(plane, (16, 16), interpolation=cv2.INTER_AREA).ravel() for plane in planes])
    rows -= rows.mean(axis=1, keepdims=True)
    return np.asarray(rows / (np.linalg.norm(rows, axis=1, keepdims=True) + 1e-4))


def _deviation(planes: Array) -> Array:
    return np.asarray(planes.std(axis=(1, 2))[:, None])


def _quantiles(planes: Array) -> Array:
    ordered = np.sort(planes.reshape(len(planes), -1), axis=1)
    return ordered[:, (QUANTILES * ordered.shape[1]).astype(int)]
