"""Compares the distribution of the generated labels with that of the real ones. Needs numpy."""

from __future__ import annotations

import math
from collections import Counter
from collections.abc import Iterable
from dataclasses import dataclass
from typing import Any

from .._outcomes.rows import plain

MAX_PRINTED = 12  # rows of the printed table
MIN_OUTSIDE = 0.05  # the share of real values outside the generated range from which a column is not covered
ALPHA = 0.05  # the chance that any column of two equal distributions is reported

ComparedRow = tuple[bool, dict[str, Any]]
"""Whether a column or class is uncovered, and its entry in the table."""


@dataclass(frozen=True)
class TargetComparison:
    """The result of :func:`compare_targets`; print it."""

    table: list[dict[str, Any]]
    """A row per column or class, the uncovered and most different first: ``name``; ``generated`` and ``real``, each
    (lowest, median, highest) or a class's share; ``difference``, the generated mean minus the real mean in pooled
    standard deviations; and ``outside``, the share of the real values that are outside the generated range."""
    uncovered: list[str]
    """The columns or classes whose real values the generator does not cover."""

    def __str__(self) -> str:
        def format_range(values: Any) -> str:
            if isinstance(values, float):
                return f"{100 * values:.1f} %"
            return "none" if math.isnan(values[0]) else "{1:.3g} ({0:.3g} to {2:.3g})".format(*values)

        lines = [["", "generated", "real", "difference", "outside"]]
        for row in self.table[:MAX_PRINTED]:
            difference = "" if math.isnan(row["difference"]) else f"{row['difference']:+.2f}"
            outside = f"{100 * row['outside']:.0f} %"
            lines.append([row["name"], format_range(row["generated"]), format_range(row["real"]), difference, outside])

        widths = [max(map(len, cells)) for cells in zip(*lines)]
        text = ["  ".join([line[0].ljust(widths[0]), *map(str.rjust, line[1:], widths[1:])]) for line in lines]
        if len(self.table) > MAX_PRINTED:
            text.append(f"and {len(self.table) - MAX_PRINTED} more")
        if not self.uncovered:
            return "\n".join([*text, "These labels show no real values that the generator does not cover."])

        names = ", ".join(self.uncovered[:MAX_PRINTED]) + (" and others" if len(self.uncovered) > MAX_PRINTED else "")
        return "\n".join([*text, f"The generator does not cover: {names}. Widen its ranges, or add what it lacks."])

    __repr__ = __str__


def compare_targets(targets: Any, real_targets: Any, names: Iterable[Any] | None = None) -> TargetComparison:
    """Shows where the generated labels differ from the real ones, and which real values are never generated.

    >>> print(hone.compare_targets(["bolt", "bolt", "bolt", "nut"], ["bolt", "nut", "nut", "washer", None]))
            generated    real  difference  outside
    washer      0.0 %  25.0 %       -0.82     25 %
    bolt       75.0 %  25.0 %       +1.15      0 %
    nut        25.0 %  50.0 %       -0.53      0 %
    The generator does not cover: washer. Widen its ranges, or add what it lacks.

    The arguments are matrices with a row per example, such as the ``targets`` of :func:`match_boxes` with its
    ``columns`` as ``names``. NaN is a missing value. Vectors of names or whole numbers are class labels, where None,
    NaN and negative numbers are unlabelled, and ``names`` names the class numbers; pass a whole-numbered quantity as a
    matrix of one column. The columns of data frames are paired by name, and masked and null values are missing.

    A column is not covered if at least 5 % of its real values are outside the generated range and chance does not
    explain that, or if the generator makes only one value and the real examples have another.
    """
    from .._scores.arrays import label_array
    from .._scores.columns import aligned, are_default, column_names, without_empty_columns

    # Align the sides by the columns of their data frames; arrays have none.
    frame_columns = column_names(targets) or column_names(real_targets)
    if names is None:
        names = [] if are_default(frame_columns) else frame_columns

    display_names = [str(name) for name in names]
    if sorted(map(str, frame_columns)) == sorted(display_names):  # otherwise ``names`` renames the columns
        frame_columns.sort(key=lambda name: display_names.index(str(name)))

    targets = aligned("targets", targets, frame_columns)
    real_targets = aligned("real_targets", real_targets, frame_columns)
    # Wide sparse matrices lose the columns that are 0 on both sides. For other input, ``kept_columns`` is None.
    targets, real_targets, kept_columns = without_empty_columns(targets, real_targets)
    if kept_columns is not None:
        display_names = [display_names[number] if display_names else f"column {number}" for number in kept_columns]

    # Two vectors without fractions are class labels. Anything else is compared as numeric columns.
    sides = [label_array(targets), label_array(real_targets)]
    if all(side.ndim == 1 for side in sides):
        labels = [list(map(plain, side.tolist())) for side in sides]
        has_fractions = any(isinstance(label, float) and not label.is_integer() for side in labels for label in side)
        if not has_fractions:
            return _sorted_comparison(_compare_classes(labels, display_names or None))

    matrices = [side[:, None] if side.ndim == 1 else side for side in sides]
    return _sorted_comparison(_compare_columns(matrices, display_names))


def _sorted_comparison(rows: list[ComparedRow]) -> TargetComparison:
    def order(row: ComparedRow) -> tuple[bool, float]:
        uncovered, entry = row
        difference = entry["difference"]
        return not uncovered, 0 if math.isnan(difference) else -abs(difference)

    rows.sort(key=order)
    return TargetComparison([entry for _, entry in rows], [entry["name"] for uncovered, entry in rows if uncovered])


def _compare_classes(sides: list[list[Any]], names: list[str] | None) -> list[ComparedRow]:
    """Compares the shares of classes. ``sides`` has the generated labels, and then the real ones."""

    def name(label: Any) -> str:
        if isinstance(label, str):
            return label
        if names is None:
            return str(int(label))
        if label >= len(names):
            raise ValueError(f"the label {label} has no name: names has {len(names)} entries")
        return names[int(label)]

    def is_labelled(label: Any) -> bool:
        return isinstance(label, str) or (label is not None and label >= 0)

    sides = [list(filter(is_labelled, side)) for side in sides]
    _check_labelled(map(len, sides))
    if names is None and len({isinstance(label, str) for side in sides for label in side}) > 1:
        raise ValueError("some labels are names and some are numbers: pass the numbers' names as names=")

    generated, real = (Counter(map(name, side)) for side in sides)
    rows = []
    for label in sorted({*generated, *real}):
        generated_share = generated[label] / generated.total()
        real_share = real[label] / real.total()
        variances = (share - share * share for share in (generated_share, real_share))
        entry = {
            "name": label,
            "generated": generated_share,
            "real": real_share,
            "difference": _standardised(generated_share - real_share, *variances),
            "outside": 0.0 if generated_share else real_share,
        }
        rows.append((not generated_share, entry))

    return rows


def _compare_columns(sides: list[Any], names: list[str]) -> list[ComparedRow]:
    """Compares numeric columns. ``sides`` has the generated matrix, and then the real one."""
    import numpy as np

    from .object_targets import drop_filled_sizes

    if any(side.ndim != 2 for side in sides) or sides[0].shape[1] != sides[1].shape[1]:
        raise ValueError(
            f"targets has the shape {sides[0].shape} and real_targets {sides[1].shape}: pass matrices with a row per "
            "example and the same columns, or a class label per example"
        )

    width = sides[0].shape[1]
    names = names or [f"column {number}" for number in range(width)]
    if len(names) != width:
        raise ValueError(f"names has {len(names)} entries, but the targets have {width} columns")

    sides = [side.astype(np.float64) for side in sides]
    if any(np.isinf(side).any() for side in sides):
        raise ValueError("a target is infinite: pass NaN for a missing value")

    _check_labelled(int((~np.isnan(side)).sum()) for side in sides)
    for side in sides:
        drop_filled_sizes(side, names)  # box sizes of a class that an image lacks are placeholders, and become NaN

    def quantiles(values: Any) -> tuple[float, ...]:
        return tuple(np.quantile(values, (0, 0.5, 1)).tolist()) if len(values) else (math.nan,) * 3

    rows = []
    for index, name in enumerate(names):
        generated, real = (side[~np.isnan(side[:, index]), index] for side in sides)
        low, median, high = quantiles(generated)
        rounding = 1e-6 * max(abs(low), abs(high))  # one side may have been in single precision
        outside = len(real) - int(((real >= low - rounding) & (real <= high + rounding)).sum())

        difference = math.nan
        if len(generated) and len(real):
            gap = float(generated.mean() - real.mean())
            difference = _standardised(gap if abs(gap) > rounding else 0, generated.var(), real.var())

        share = outside / max(1, len(real))

        # Real values outside the range count if the generator makes no value or only one, or if they are too many for
        # chance. Dividing by the number of columns is the Bonferroni correction.
        uncovered = outside > 0 and (
            not len(generated)
            or low == high
            or (share >= MIN_OUTSIDE and _p_value_outside(outside, len(real), len(generated)) < ALPHA / width)
        )

        entry = {
            "name": name,
            "generated": (low, median, high),
            "real": quantiles(real),
            "difference": difference,
            "outside": share,
        }
        rows.append((uncovered, entry))

    return rows


def _check_labelled(counts: Iterable[int]) -> None:
    for name, count in zip(("targets", "real_targets"), counts):
        if not count:
            raise ValueError(f"{name} has no labelled example, or only empty masks: label some that show an object")


def _standardised(difference: float, variance: float, other: float) -> float:
    """A difference in pooled standard deviations."""
    deviation = math.sqrt((variance + other) / 2)
    if deviation:
        return difference / deviation
    return math.copysign(math.inf, difference) if difference else 0.0


def _p_value_outside(outside: int, real: int, generated: int) -> float:
    """The chance that this many real values or more are outside the generated range, if the distributions are equal.

    All orders of the values are then equally likely, so the count has a beta-binomial distribution. ``real`` and
    ``generated`` are the numbers of values. For k real values outside, there are k + 1 ways to divide
    them between the two ends, times the orders of the other real values among the generated - 2 inner ones.
    """

    def log_choose(n: int, k: int) -> float:
        return math.lgamma(n + 1) - math.lgamma(k + 1) - math.lgamma(n - k + 1)

    orders = log_choose(real + generated, real)
    return sum(
        (k + 1) * math.exp(log_choose(real - k + generated - 2, generated - 2) - orders)
        for k in range(outside, real + 1)
    )
