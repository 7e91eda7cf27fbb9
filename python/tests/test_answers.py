"""Labels and predictions in rows and tables."""

import json

import pytest

from hone._outcomes.frame import lines
from hone._outcomes.rows import encode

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
