"""Assigns detections to true objects by the rules of COCO's evaluation, and makes outcomes of them. Needs numpy."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

import numpy as np

from .._scores.arrays import Floats, Indices, array
from .objects import Images, Objects

Overlaps = Callable[[Objects, Objects], Floats]  # a row per detection, a column per true object

# The tolerances of COCO's 17 keypoints, and that of any other keypoint.
COCO_SIGMAS = np.array([26, 25, 25, 35, 35, 79, 79, 72, 72, 62, 62, 107, 107, 87, 87, 89, 89]) / 1000
DEFAULT_SIGMA = 0.05
CLASS_SMOOTHING = 5  # added to each class's total uncertainty, so that one stray detection does not dominate


def box_overlaps(detections: Objects, objects: Objects) -> Floats:
    """The intersection over the union; for a crowd, one label for many objects, over the detection's area."""
    detected = detections.boxes[:, None]
    actual = objects.boxes[None]
    sides = np.minimum(detected[..., 2:], actual[..., 2:]) - np.maximum(detected[..., :2], actual[..., :2])
    intersection = sides.clip(0).prod(axis=2)
    union = detections.areas[:, None] + np.where(objects.crowd, 0, objects.areas - intersection)
    overlaps: Floats = intersection / np.where(union > 0, union, 1)
    return overlaps


def keypoint_overlaps(sigmas: Any, count: int) -> Overlaps:
    """The object keypoint similarity with these tolerances, for objects of ``count`` keypoints."""
    default = COCO_SIGMAS if count == len(COCO_SIGMAS) else DEFAULT_SIGMA
    tolerances = array(default if sigmas is None else sigmas).astype(np.float64)
    are_positive = (np.isfinite(tolerances) & (tolerances > 0)).all()
    if tolerances.shape not in ((), (count,)) or not are_positive:
        raise ValueError(f"sigmas must be one positive number, or one for each of the {count} keypoints")

    def overlaps(detections: Objects, objects: Objects) -> Floats:
        result = np.zeros((len(detections.labels), len(objects.labels)))
        for index, (points, box, area) in enumerate(zip(objects.points, objects.boxes, objects.areas)):
            counted = ~np.isnan(points[:, 0])
            if not counted.any():  # COCO measures the distance to the box, extended by its size on every side
                points = detections.points.clip(2 * box[:2] - box[2:], 2 * box[2:] - box[:2])  # noqa: PLW2901
                counted = ~counted

            squared_distances = ((detections.points - points) ** 2).sum(axis=2)
            # COCO's formula: exp(-d² / (2·area·(2·sigma)²)). np.spacing(1) avoids a division by zero.
            errors = squared_distances / (8 * tolerances**2 * (area + np.spacing(1)))
            result[:, index] = np.exp(-errors[:, counted]).mean(axis=1)

        return np.nan_to_num(result)  # an object with neither keypoints nor a box matches nothing

    return overlaps


def outcomes(
    images: Images,
    detections: list[Objects] | None,
    objects: list[Objects | None],
    classes: list[str],
    *,
    overlaps: Overlaps,
    least: float,
    threshold: float,
) -> list[dict[str, Any]]:
    """The outcome rows of all labelled images.

    ``least`` is the overlap that a match needs, and ``threshold`` the score that a detection needs. Each true
    object and each false detection gives a row, and an image with neither gives one correct row. An entry of
    ``objects`` is None for an unlabelled image.
    """
    rows: list[dict[str, Any]] = []
    least = min(least, 1 - 1e-10)  # rounding must not keep equal boxes apart
    for i, (detected, truth) in enumerate(zip(detections or (), objects)):
        if truth is None:
            continue

        # A detection can match only a true object of its own class.
        overlap = np.where(detected.labels[:, None] == truth.labels, overlaps(detected, truth), 0)
        counted = np.flatnonzero(~truth.ignored)
        false_positives: list[int] = []

        # A model that assumes one object is compared with the image's only object, whatever their overlap.
        if detected.single and len(counted) == 1:
            matched = overlap[0]
        else:
            matched, false_positives = _assign(overlap, _rank_detections(detected, threshold), truth, least)

        # The name of a true object does not depend on the model, so that the outcomes of two models can be paired.
        results = [(f"true:{classes[truth.labels[index]]}:{index}", float(matched[index])) for index in counted]
        results += [(f"false:{classes[detected.labels[index]]}:{index}", 0.0) for index in sorted(false_positives)]

        image = images.fields(i)
        for name, value in results:
            rows.append({**image, "object": name, "correct": value >= least, "loss": max(0.0, 1 - value)})

        if not results:
            rows.append({**image, "correct": True, "loss": 0.0})

    return rows


def uncertainty(detections: list[Objects] | None, threshold: float) -> Floats | None:
    """How uncertain the model is about each image, or None if its detections have no scores.

    It is a class-balanced sum over the image's detections: a score adds most at the threshold, and nothing at 0 and 1.
    """
    if detections is None or all(detected.scores is None for detected in detections):
        return None
    if any(detected.scores is None and len(detected.labels) and not detected.single for detected in detections):
        return None  # only images without detections have scores

    class_count = 1 + max(int(detected.labels.max(initial=0)) for detected in detections)
    sums = np.zeros((len(detections), class_count))
    for index, detected in enumerate(detections):
        if detected.scores is not None:
            labels = np.broadcast_to(detected.labels, detected.scores.shape)  # a single object has a score per keypoint
            np.add.at(sums[index], labels, np.interp(detected.scores, (0, threshold, 1), (0, 1, 0)))

    # mAP weights classes equally, so a label of a rare class is worth more.
    balanced: Floats = sums @ (1 / (sums.sum(axis=0) + CLASS_SMOOTHING))
    balanced *= sums.sum() / (balanced.sum() or 1)  # restores the total
    return balanced


def _rank_detections(detections: Objects, threshold: float) -> Indices:
    """The detections that count, by descending score; equal scores keep their order."""
    if detections.scores is None or detections.single:
        return np.arange(len(detections.labels))
    order = np.argsort(-detections.scores, kind="stable")
    # In single precision, a score of 0.7 would otherwise be below a threshold of 0.7.
    return order[detections.scores[order].astype(np.float32) >= np.float32(threshold)]


def _assign(overlap: Floats, order: Indices, objects: Objects, min_overlap: float) -> tuple[Floats, list[int]]:
    """The overlap of each true object with its detection, 0 without one, and the detections without an object."""
    matched = np.zeros(len(objects.labels))
    false_positives = []
    for detection in order:
        # A true object is matched at most once, except for a crowd. One that counts is preferred to one that is
        # ignored. Among equal overlaps, the last wins.
        candidates = (overlap[detection] >= min_overlap) & ((matched == 0) | objects.crowd)
        if (candidates & ~objects.ignored).any():
            candidates &= ~objects.ignored

        if candidates.any():
            highest = overlap[detection, candidates].max()
            best = np.flatnonzero(candidates & (overlap[detection] == highest))[-1]
            matched[best] = overlap[detection, best]
        else:
            false_positives.append(int(detection))

    return matched, false_positives
