"""The generated labels are compared with the real ones."""

import itertools
import math
import re
from typing import Any

import numpy as np
import pytest

import hone
from hone._detection.target_comparison import _p_value_outside


def test_a_narrow_range_is_named_first_even_if_the_means_agree() -> None:
    made = np.column_stack([np.linspace(0, 10, 101), np.linspace(0, 10, 101), np.linspace(4, 6, 101)])
    real = np.column_stack([np.linspace(0, 10, 21), np.linspace(0, 4, 21), np.linspace(0, 10, 21)])
    unlabelled = np.full((30, 3), np.nan)
    compared = hone.compare_targets(made, np.vstack([unlabelled, real]), ["same", "shifted", "narrow"])
    assert compared.uncovered == ["narrow"]
    assert str(compared).splitlines() == [
        "           generated         real  difference  outside",
        "narrow    5 (4 to 6)  5 (0 to 10)       +0.00     76 %",
        "shifted  5 (0 to 10)   2 (0 to 4)       +1.34      0 %",
        "same     5 (0 to 10)  5 (0 to 10)       +0.00      0 %",
        "The generator does not cover: narrow. Widen its ranges, or add what it lacks.",
    ]


@pytest.mark.parametrize(("made", "real"), [(10, 200), (300, 10), (100, 100)])
def test_equal_distributions_are_rarely_reported(made: int, real: int) -> None:
    rng = np.random.default_rng(made)
    reports = [hone.compare_targets(rng.normal(size=(made, 4)), rng.normal(size=(real, 4))) for _ in range(200)]
    assert sum(bool(report.uncovered) for report in reports) <= 16
    assert hone.compare_targets(rng.normal(size=made), rng.normal(4, size=real)).uncovered == ["column 0"]


def test_the_chance_is_that_of_all_orders() -> None:
    outside = [made[0] + 8 - made[-1] for made in itertools.combinations(range(9), 4)]
    for least in range(6):
        assert _p_value_outside(least, 5, 4) == pytest.approx(np.mean(np.array(outside) >= least))


def test_boxes_of_a_class_that_one_side_lacks() -> None:
    def targets(**widths: list[int]) -> hone.Matches:
        true = [[{"class": name, "box": [0, 0, width, 9]}] for name in widths for width in widths[name]]
        return hone.match_boxes(None, true, classes=["bolt", "nut", "washer"], sizes=(100, 100))

    made = targets(bolt=[*range(40, 80)], nut=[*range(5, 15)])
    real = targets(bolt=[*range(45, 75)], washer=[50])
    compared = hone.compare_targets(made.targets, real.targets.astype("float32"), made.columns)
    assert compared.uncovered == ["washer log(1 + count)", "washer log(width)", "washer log(height)"]
    assert re.search(r"nut log\(width\) .* none +0 %", str(compared))  # no real nut has a size


def test_class_labels() -> None:
    by_number = hone.compare_targets([0, 0, 1, 1], np.array([0, 2, np.nan, -1]), ["bolt", "nut", "washer"])
    assert by_number == hone.compare_targets(["bolt", "bolt", "nut", "nut"], ["bolt", "washer", None, math.nan])
    assert [(row["name"], row["generated"], row["real"]) for row in by_number.table] == [
        ("washer", 0, 0.5),
        ("nut", 0.5, 0),
        ("bolt", 0.5, 0.5),
    ]
    assert by_number.uncovered == ["washer"]
    many = str(hone.compare_targets(range(100), range(100))).splitlines()
    assert many[13:] == ["and 88 more", "These labels show no real values that the generator does not cover."]


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        ((np.ones((3, 2)), np.ones((3, 4))), "the shape (3, 2) and real_targets (3, 4)"),
        ((np.ones((3, 2)), [0, 1]), "the shape (3, 2) and real_targets (2, 1)"),
        ((np.ones((3, 2)), np.ones((3, 2)), ["a"]), "names has 1 entries, but the targets have 2 columns"),
        ((np.ones((3, 2)), np.full((3, 2), np.nan)), "real_targets has no labelled example"),
        (([], ["a"]), "targets has no labelled example"),
        (([[1.0]], [[math.inf]]), "a target is infinite"),
        (([0.5, 1.5], [0.5, math.inf]), "a target is infinite"),
        (([0, 1], ["bolt"]), "some labels are names and some are numbers"),
        (([0, 1], [2], ["a", "b"]), "the label 2 has no name"),
    ],
)
def test_bad_input_is_explained(arguments: tuple[Any, ...], message: str) -> None:
    with pytest.raises(ValueError, match=re.escape(message)):
        hone.compare_targets(*arguments)
