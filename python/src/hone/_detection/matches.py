"""The results of matching predictions to the truth."""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass
from typing import Any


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
        kinds = Counter((row.get("object", "").partition(":")[0], row["correct"]) for row in self.outcomes)
        found = kinds["true", True]
        missed = kinds["true", False]
        false = kinds["false", False]

        counts = f": {found} objects found, {missed} missed, {false} false detections" if kinds else ""
        return f"<hone.Matches of {len(self.targets)} images{counts}>"


@dataclass(frozen=True, eq=False, repr=False)
class MaskMatches(Matches):
    """The result of :func:`match_masks`: :class:`Matches` with the overlaps."""

    iou: Any
    """A numpy matrix with a row per image and a column per class but the background, by ascending pixel value. It has
    NaN for an unlabelled image, and where neither mask has the class."""
    dice: Any
    """The Dice coefficients, in the same form."""
