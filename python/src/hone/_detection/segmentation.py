"""Overlaps, outcomes and targets of segmentation masks. Needs numpy; see :func:`hone.match_masks`."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

import numpy as np

from .._scores.arrays import Floats
from ..errors import log
from .masks import BoolPlane, Mask, MaskReader
from .matches import MaskMatches
from .objects import Images

# Targets are numbers that describe an image's true mask. Each class has these two, relative to the image's size.
TARGETS = ("log(area)", "log(thickness)")


def match(images: Images, reader: MaskReader, *, min_iou: float, threshold: float, metrics: list[str]) -> MaskMatches:
    """Compares the masks of each image in turn, so that encoded masks are never all decoded at once.

    An image's true mask is None if it is unlabelled. ``ignored`` marks the pixels that count for no class. NaN marks
    the targets of a class that is not in the true mask, and the IoU of one that is in neither mask.
    """
    shape = (len(images.true), len(reader.names))
    targets = np.full((*shape, len(TARGETS)), np.nan)
    ious = np.full(shape, np.nan)
    uncertainty = np.zeros(len(images.true))
    outcomes: list[dict[str, Any]] = []
    has_ignored = False

    for i, entry in enumerate(images.true):
        truth = ignored = None
        if isinstance(entry, list) and not entry:  # an image without objects, as Round.ask returns it: of any size
            truth = Mask({})
        elif entry is not None:
            with _errors_name(f"true[{i}]"):
                truth, ignored = reader.truth(entry)
            has_ignored |= bool(ignored.any())
            for number, pixels in truth.pixels.items():
                targets[i, number] = _class_targets(pixels)

        if images.predicted is None:
            continue

        with _errors_name(f"predicted[{i}]"):
            prediction = reader.prediction(images.predicted[i], ignored, threshold)
        uncertainty[i] = prediction.uncertainty
        if truth is None or (ignored is not None and ignored.all()):
            continue

        # Each class is one object, number 0. A class that is only in the prediction is a false detection.
        ious[i] = [_iou(prediction, truth, number) for number in range(len(reader.names))]
        kinds = np.where(np.isnan(targets[i, :, 0]), "false", "true")
        objects = [f"{kind}:{name}:0" for kind, name in zip(kinds, reader.names)]
        outcomes += [{**images.fields(i), **row} for row in _outcome_rows(objects, ious[i], min_iou, metrics)]

    if has_ignored and np.isnan(targets).all():
        log.warning("the true masks have ignored pixels but no object: if that value marks the objects, omit ignore=")

    return MaskMatches(
        outcomes=outcomes,
        targets=targets.reshape(len(targets), -1),
        columns=[f"{name} {target}" for name in reader.names for target in TARGETS],
        uncertainty=uncertainty if uncertainty.any() else None,
        iou=ious,
        dice=_dice(ious),
    )


@contextmanager
def _errors_name(entry: str) -> Iterator[None]:
    """Prefixes a ValueError with the entry that caused it."""
    try:
        yield
    except ValueError as error:
        raise ValueError(f"{entry}: {error}") from None


def _class_targets(pixels: BoolPlane) -> Floats:
    """The TARGETS of one class. Twice the area over the perimeter is the width of a line, and the radius of a disc."""
    area = np.count_nonzero(pixels)
    if not area:
        return np.full(len(TARGETS), np.nan)

    padded = np.pad(pixels, 1)
    perimeter = sum(np.count_nonzero(np.diff(padded, axis=axis)) for axis in (0, 1))
    logarithms: Floats = np.log([area / pixels.size, 2 * area / perimeter / pixels.size**0.5])
    return logarithms


def _iou(prediction: Mask, truth: Mask, number: int) -> float:
    """The intersection over union of class ``number``; NaN if neither mask has it."""
    predicted = prediction.pixels.get(number, np.False_)
    true = truth.pixels.get(number, np.False_)
    union = np.count_nonzero(predicted | true)
    return float(np.count_nonzero(predicted & true) / union) if union else np.nan


def _dice(iou: Any) -> Any:
    return 2 * iou / (1 + iou)


def _outcome_rows(objects: list[str], ious: Floats, min_iou: float, metrics: list[str]) -> list[dict[str, Any]]:
    """An outcome for each class that is in either mask. An image without any gets one correct outcome."""

    def result(iou: float) -> dict[str, Any]:
        values = {"iou": iou, "dice": _dice(iou)}
        return {"correct": iou >= min_iou, "loss": 1 - iou, **{name: values[name] for name in metrics}}

    rows = [{"object": name, **result(float(iou))} for name, iou in zip(objects, ious) if not np.isnan(iou)]
    return rows or [result(1.0)]
