"""Describes the true objects of each image by a row of numbers. Needs numpy."""

from __future__ import annotations

import numpy as np

from .._scores.arrays import Floats
from .objects import Objects

COUNT = "log(1 + count)"
WIDTH = "log(width)"
HEIGHT = "log(height)"
TYPICAL_SIZE = 0.2  # of the image's width and height; used only if no image has a box


def box_targets(images: list[Objects | None], sizes: Floats, classes: list[str]) -> tuple[Floats, list[str]]:
    """Returns a matrix with a row per image, and the names of its columns.

    Each class has three columns: the logarithm of its count, and the mean logarithms of its boxes' relative width and
    height.
    """
    counts = _counts(images, len(classes))
    log_sizes = np.zeros((len(images), len(classes), 2))
    for i, objects in enumerate(images):
        if objects is not None:
            boxes = objects.boxes[~objects.ignored]
            relative_sizes = (boxes[:, 2:] - boxes[:, :2]) / sizes[i]
            np.add.at(log_sizes[i], objects.labels[~objects.ignored], np.log(relative_sizes))

    present = counts > 0
    log_sizes /= np.maximum(counts, 1)[..., None]  # NaN for unlabelled images

    # An image without the class gets the class's median size. Any constant would be an extreme size for some class,
    # and the count already says that the class is absent.
    overall = np.median(log_sizes[present], axis=0) if present.any() else np.log(TYPICAL_SIZE)
    for number in range(len(classes)):
        observed = log_sizes[present[:, number], number]
        log_sizes[counts[:, number] == 0, number] = np.median(observed, axis=0) if len(observed) else overall

    columns = [f"{name} {suffix}" for name in classes for suffix in (COUNT, WIDTH, HEIGHT)]
    return np.dstack([np.log1p(counts), log_sizes]).reshape(len(images), -1), columns


def drop_filled_sizes(targets: Floats, columns: list[str]) -> None:
    """Replaces with NaN the sizes that :func:`box_targets` filled in for absent classes; leaves other columns."""
    for i, column in enumerate(columns):
        name = column.removesuffix(COUNT)
        if columns[i : i + 3] == [name + COUNT, name + WIDTH, name + HEIGHT]:
            targets[targets[:, i] == 0, i + 1 : i + 3] = np.nan


def keypoint_targets(
    images: list[Objects | None], sizes: Floats, classes: list[str], keypoints: list[str]
) -> tuple[Floats, list[str]]:
    """Returns a matrix with a row per image, and the names of its columns.

    A row has the relative coordinates of the image's largest object, and then the logarithm of each class's count.
    """
    coordinates = np.full((len(images), 2 * len(keypoints)), np.nan)
    for i, objects in enumerate(images):
        if objects is not None and not objects.ignored.all():
            largest = np.where(objects.ignored, -1, objects.areas).argmax()
            coordinates[i] = (objects.points[largest] / sizes[i]).ravel()

    columns = [f"{name} {axis}" for name in keypoints for axis in "xy"]
    columns += [f"{name} {COUNT}" for name in classes]
    return np.hstack([coordinates, np.log1p(_counts(images, len(classes)))]), columns


def _counts(images: list[Objects | None], classes: int) -> Floats:
    """A row per image and a column per class; NaN for unlabelled images."""
    counts = np.full((len(images), classes), np.nan)
    for i, objects in enumerate(images):
        if objects is not None:
            counts[i] = np.bincount(objects.labels[~objects.ignored], minlength=classes)
    return counts
