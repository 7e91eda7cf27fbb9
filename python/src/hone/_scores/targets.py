"""Reads the numeric targets of samples and real examples. Needs numpy."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any

import numpy as np
from numpy.typing import NDArray

from ..errors import log
from .arrays import Floats, array
from .columns import aligned, column_names, without_empty_columns


@dataclass(frozen=True)
class Targets:
    """The targets of the synthetic samples (``made``) and of the real examples.

    Both matrices have the same columns, and no NaN. The ``known`` arrays mark the labelled rows.
    """

    made: Floats
    made_known: NDArray[np.bool_]
    real: Floats
    real_known: NDArray[np.bool_]
    made_empty: NDArray[np.bool_] | None = None
    """The samples that had no value in any column, such as those with an empty mask."""


def read_targets(targets: Any, rows: int, real_targets: Any, real_rows: int) -> Targets | None:
    """None if neither is given. Columns that one side never has are dropped; other NaN become the mean."""
    if targets is None and real_targets is None:
        return None
    if targets is None or real_targets is None:
        raise ValueError("targets and real_targets go together: give an unlabelled real example a row of NaN")

    real_targets = aligned("real_targets", real_targets, column_names(targets))
    targets, real_targets, _ = without_empty_columns(targets, real_targets)
    made = _matrix("targets", targets, rows)
    real = _matrix("real_targets", real_targets, real_rows)

    if made.shape[1] != real.shape[1]:
        raise ValueError(
            f"targets have {made.shape[1]} columns and real_targets {real.shape[1]}: describe both in the same way, "
            "with the same classes or keypoints"
        )

    shared = ~np.isnan(made).all(axis=0) & ~np.isnan(real).all(axis=0)
    if not shared.any():
        log.warning("no column has values in both targets and real_targets, so only the embeddings are matched")

    made_empty = np.asarray(np.isnan(made).all(axis=1))
    made, made_known = _impute_means(made[:, shared])
    real, real_known = _impute_means(real[:, shared])
    return Targets(made, made_known, real, real_known, made_empty)


def _matrix(name: str, value: Any, rows: int) -> Floats:
    try:
        targets = array(value).astype(np.float64)
    except (ValueError, TypeError):
        raise ValueError(
            f"{name} must be numbers in rows of equal width, with a row of NaN for an unlabelled example: for boxes, "
            "keypoints and masks, pass the targets of hone.match_boxes, hone.match_keypoints or hone.match_masks"
        ) from None

    if not targets.size or targets.shape[:1] != (rows,):
        raise ValueError(
            f"{name} has the shape {targets.shape}: pass a row for each of the {rows} embeddings, "
            "and a row of NaN for an unlabelled example"
        )

    targets = targets.reshape(rows, -1)
    infinite = np.isinf(targets).any(axis=1)
    if infinite.any():
        raise ValueError(
            f"row {infinite.argmax()} of {name} has infinity: use finite numbers, such as log(1 + count) for an image "
            "without objects"
        )

    return targets


def _impute_means(targets: Floats) -> tuple[Floats, NDArray[np.bool_]]:
    """Replaces each NaN with its column's mean. Also returns which rows had any value."""
    missing = np.isnan(targets)
    filled = np.where(missing, np.nanmean(targets, axis=0), targets)
    return filled, ~np.asarray(missing.all(axis=1))
