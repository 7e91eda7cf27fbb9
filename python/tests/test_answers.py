"""Labels and predictions in rows, tables and matched objects."""

from __future__ import annotations

import json

import pytest

import hone
from hone.frame import lines
from hone.rows import encode

np = pytest.importorskip("numpy")


def test_scalars_of_arrays_are_classes() -> None:
    assert encode({"label": np.int64(3), "prediction": np.str_("cat")}) == b'{"label":3,"prediction":"cat"}'


def test_a_table_posts_its_answers_only_if_needed_or_asked_for() -> None:
    table = pytest.importorskip("pandas").DataFrame({"id": ["a"], "label": [1], "prediction": [2], "guess": [3]})

    def posted(frame: object, prediction: str | None = None) -> object:
        return json.loads(next(lines(frame, "id", (), (), 1, prediction=prediction))[0])

    assert posted(table) == {"example": "a", "label": 1, "prediction": 2}
    table["correct"] = True
    assert posted(table) == {"example": "a", "correct": True}
    assert posted(table, "guess") == {"example": "a", "correct": True, "label": 1, "prediction": 3}


def test_matched_objects_have_answers_that_cannot_set_a_factor() -> None:
    nut = {"class": "nut", "box": [0, 0, 5, 5]}
    bolt = {"class": "bolt", "box": [9, 9, 5, 5]}
    rows = hone.match_boxes([[nut, nut]], [[nut, bolt]], classes=["nut", "bolt"], sizes=(20, 20)).outcomes

    answers = [(row.get("label"), row.get("prediction")) for row in rows]
    assert answers == [("nut", "nut"), ("bolt", None), (None, "nut")]
    assert b"label" not in encode(rows[0])
    assert b"label" in encode(rows[0] | {"label": "nut"})
