"""Outcomes and targets from predicted and true boxes or keypoints. These functions need numpy."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from typing import Any

__all__ = ["Matches", "match_boxes", "match_keypoints"]


@dataclass(frozen=True, eq=False)
class Matches:
    """The result of :func:`match_boxes` and :func:`match_keypoints`."""

    outcomes: list[dict[str, Any]]
    """Rows for :meth:`Run.log`. Their ``object`` is ``true:CLASS:N`` for a true object, which is correct if it was
    found, and ``false:CLASS:N`` for a false detection; N is the position in the image's entry. An image with neither
    has one correct row without an ``object``. The ``loss`` is 1 minus the IoU or OKS of the match, and 1 without a
    match."""
    targets: Any
    """A numpy matrix that describes each image's true objects in one row; all NaN for an unlabelled image."""
    columns: list[str]
    """The names of the columns of ``targets``."""
    uncertainty: Any
    """A numpy array with a number per image, or None if the predictions have no scores. A score adds 1 at the
    threshold, and linearly less towards 0 and 1. Scores of classes that are rare among the call's images count more."""

    def __repr__(self) -> str:
        kinds = [(row.get("object", "").partition(":")[0], row["correct"]) for row in self.outcomes]
        found, missed, false = (kinds.count(kind) for kind in (("true", True), ("true", False), ("false", False)))
        counts = f": {found} objects found, {missed} missed, {false} false detections" if kinds else ""
        return f"<hone.Matches of {len(self.targets)} images{counts}>"


def match_boxes(
    predicted: Iterable[Any] | None,
    true: Iterable[Any],
    *,
    classes: Iterable[Any] | Mapping[Any, str],
    sizes: Any,
    examples: Iterable[Any] | None = None,
    scenarios: Iterable[Mapping[str, Any] | None] | None = None,
    iou: float = 0.5,
    threshold: float = 0.5,
) -> Matches:
    """Matches detections to true boxes as COCO does, and describes each image's true boxes by a row of numbers.

    >>> true = [[{"class": "bolt", "box": [10, 10, 20, 20]}], []]
    >>> predicted = [{"boxes": [[10, 10, 30, 30]], "labels": [0], "scores": [0.9]},
    ...              {"boxes": [[5, 5, 25, 25]], "labels": [1], "scores": [0.6]}]
    >>> matched = hone.match_boxes(predicted, true, classes=["bolt", "nut"], sizes=(64, 48), examples=["a", "b"])
    >>> [(row["example"], row["object"], row["correct"]) for row in matched.outcomes]
    [('a', 'true:bolt:0', True), ('b', 'false:nut:0', False)]

    ``predicted`` and ``true`` have one entry per image, in pixels and in either form:

    - torchvision's: a dict of arrays, tensors or lists, with ``boxes`` as x1, y1, x2, y2, ``labels`` and ``scores``;
    - that of ``boxes.json``, parsed or as bytes: a list of dicts with ``box`` as x, y, width, height, ``class`` and
      ``score``.

    ``predicted=None`` gives only targets. In ``true``, None is an unlabelled image, and an empty entry is an image
    without objects. A true box with ``iscrowd`` or ``ignore`` has no outcome, nor has a detection that matches it.

    A label is a name or a position in ``classes``, which may also be a dict from label to name. ``sizes`` is one
    (width, height), or one per image. ``examples`` are the images' names or :class:`Sample` objects; the default is
    their positions, so pass names if you call this once per batch. ``scenarios`` are the images' factors, if known.

    Detections that score at least ``threshold`` are taken in descending order of score. Each matches the unmatched
    true box of its class that it overlaps most, by at least ``iou``.

    The targets have three columns per class: log(1 + count), and the mean logarithm of the boxes' width and height as
    fractions of the image's. An image without the class gets the class's median size in the other images of the call.
    Raises :class:`ValueError` for inputs that do not fit together.
    """
    from .assignment import box_overlaps, outcomes, uncertainty
    from .object_targets import box_targets
    from .objects import Images, class_names, read_boxes

    _check_thresholds("iou", iou, threshold)
    images = Images(predicted, true, sizes, examples, scenarios)
    names, class_numbers = class_names(classes)
    detections, objects = read_boxes(images, class_numbers)
    rows = outcomes(images, detections, objects, names, overlaps=box_overlaps, least=iou, threshold=threshold)
    return Matches(rows, *box_targets(objects, images.sizes, names), uncertainty(detections, threshold))


def match_keypoints(
    predicted: Iterable[Any] | None,
    true: Iterable[Any],
    *,
    sizes: Any,
    keypoints: Iterable[str] | None = None,
    classes: Iterable[Any] | Mapping[Any, str] | None = None,
    examples: Iterable[Any] | None = None,
    scenarios: Iterable[Mapping[str, Any] | None] | None = None,
    oks: float = 0.5,
    sigmas: Any = None,
    threshold: float = 0.5,
) -> Matches:
    """Like :func:`match_boxes`, for keypoints, with COCO's object keypoint similarity (OKS) in place of the IoU.

    >>> true = [[[10, 10], [50, 40]], [[10, 10], [50, 40]]]
    >>> matched = hone.match_keypoints([[[11, 10], [50, 41]], [[30, 30], [20, 5]]], true, sizes=(100, 50))
    >>> [row["correct"] for row in matched.outcomes], matched.targets[0, :4].tolist()
    ([True, False], [0.1, 0.2, 0.5, 0.8])

    An image's entry has K keypoints per object, in pixels and in one of these forms:

    - an array of shape (K, 2 or 3) for one object, so that all images are one array (images, K, 2 or 3);
    - an array (objects, K, 2 or 3), or torchvision's dict with it as ``keypoints``, and ``labels`` and ``scores``;
    - that of ``keypoints.json``: a list of dicts with ``points`` by name, ``class`` and ``score``.

    A true keypoint is unlabelled if it is NaN or None, or if its third number is 0; a single object without a labelled
    keypoint is an unlabelled image. A prediction of shape (K, 2 or 3) is compared with the image's only object and
    gives one outcome, which is correct if the OKS is at least ``oks``. Its third numbers are its scores.

    ``keypoints`` names the K keypoints; the default is their order in ``keypoints.json``, or their positions.
    ``classes`` is needed only if there are several. ``sigmas`` are the tolerances of the OKS, one or one per keypoint:
    by default COCO's for 17 keypoints, and otherwise 0.05. They are relative to the root of the true object's ``area``.
    The default area is that of its box (``boxes`` or ``box``), or else half the squared diagonal of the box around its
    keypoints, or the image's if they are one point.

    The targets are x and y of each keypoint of the image's largest object, as fractions of the image's width and
    height and NaN where unlabelled, followed by log(1 + count) for each class.
    """
    from .assignment import keypoint_overlaps, outcomes, uncertainty
    from .object_targets import keypoint_targets
    from .objects import Images, class_names, read_keypoints

    _check_thresholds("oks", oks, threshold)
    images = Images(predicted, true, sizes, examples, scenarios)
    names, class_numbers = (["object"], None) if classes is None else class_names(classes)
    detections, objects, points = read_keypoints(images, class_numbers, keypoints)
    overlaps = keypoint_overlaps(sigmas, len(points))
    rows = outcomes(images, detections, objects, names, overlaps=overlaps, least=oks, threshold=threshold)
    return Matches(rows, *keypoint_targets(objects, images.sizes, names, points), uncertainty(detections, threshold))


def _check_thresholds(name: str, min_overlap: float, threshold: float) -> None:
    if not 0 < min_overlap <= 1:
        raise ValueError(f"{name}={min_overlap}: pass a number above 0 and at most 1, such as 0.5")
    if not 0 <= threshold <= 1:
        raise ValueError(f"threshold={threshold}: pass the lowest score that counts as a detection, from 0 to 1")
