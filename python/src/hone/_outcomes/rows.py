"""Encodes outcome rows for the server, from the values that evaluation loops produce.

This module does not import numpy, torch, pandas or polars: their values are duck-typed.
"""

from __future__ import annotations

import json
import math
import os
import uuid
from collections.abc import Callable, Mapping
from datetime import date
from decimal import Decimal
from typing import Any, TypedDict, get_type_hints

from .._data.sample import Sample
from ..errors import HoneError, Mistake

_to_json = json.JSONEncoder(ensure_ascii=False, allow_nan=False, check_circular=False, separators=(",", ":")).encode
MISSING = ("NAType", "NaTType", "MaskedConstant")  # the types of pandas.NA, pandas.NaT and numpy.ma.masked


Name = str | int | os.PathLike[str] | uuid.UUID  # serialised as a string
Scenario = Mapping[str, object]


class Outcome(TypedDict, total=False):
    """The fields of an outcome row for one example, besides the metrics of its task.

    It names a ``sample``, or an ``example`` and its ``scenario``, and says whether the model was right.
    """

    sample: Sample | str
    """A sample from a Hone dataset, or its digest."""
    example: Name
    """The example's name within the evaluation set."""
    object: Name
    """The ID of an object within the example, such as a box in an image. Each object has its own outcome."""
    group: Name
    """The clip, image or patient that it belongs to: rows of a group are not independent."""
    scenario: Scenario
    """A value per factor; None where it is unknown."""
    correct: bool
    """Whether the model was right; 0 and 1 are accepted. A metric with a threshold can determine it instead."""
    unseen: bool
    """True for a training sample that was evaluated before the model was trained on it: the outcome is evidence."""
    loss: float
    """The model's loss."""
    origin: str
    """``"real"`` or ``"synthetic"``."""
    uri: Name
    """The example's location: one line of at most 2,048 bytes."""
    label: str | int
    """The true class. If the space has a factor named ``label``, this is that factor."""
    prediction: str | int
    """The predicted class, written like the label. Without ``correct``, the model was right if the two are equal."""
    reward: float
    """The reward, or the mean reward of several rollouts."""
    reward_spread: float
    """The standard deviation of those rollouts' rewards."""
    captured_at: str | date
    """When the example was captured: a date, a datetime or ISO 8601 text, in UTC unless it has a zone."""
    captured_by: Name
    """The example's source, such as a camera or a site."""
    epoch: float
    """The epoch or step after which the unfinished model was evaluated. Without an example, the row may have any
    further numbers, such as ``accuracy``."""


MEMBERS: dict[str, Any] = get_type_hints(Outcome)
"""The fields of an :class:`Outcome` with their types."""


def is_frame(value: object) -> bool:
    """Whether the value is a table of pandas or polars."""
    return hasattr(value, "columns") and hasattr(value, "shape") and not isinstance(value, Mapping)


def plain(value: object) -> object:
    """Converts a value to a JSON scalar; None for missing values such as NaN, NaT and pandas.NA."""
    if type(value) is float:
        return value if math.isfinite(value) else None
    if value is None or isinstance(value, (str, bool, int)):
        return value

    if isinstance(value, (float, Decimal)):
        number = float(value)
        return number if math.isfinite(number) else None

    if type(value).__name__ in MISSING:
        return None
    if isinstance(value, date):  # including datetime
        return value.isoformat()

    item = getattr(value, "item", None)  # scalars of numpy and torch, and arrays and tensors of one element
    if not callable(item):
        raise TypeError(f"a row cannot contain a value of type {type(value).__name__}: use a str, number or bool")

    scalar = item()
    if hasattr(scalar, "item"):
        raise TypeError(f"a row cannot contain a value of type {type(value).__name__}")
    return plain(scalar)


def measured(value: object) -> object:
    """Like :func:`plain`, but keeps NaN and infinities, by their names. The server knows which columns are results."""
    if type(value) is not float and callable(getattr(value, "item", None)) and type(value).__name__ not in MISSING:
        scalar = value.item()  # type: ignore[attr-defined]
        value = value if hasattr(scalar, "item") else scalar
    if isinstance(value, float) and not math.isfinite(value):
        return json.dumps(value)
    return value if type(value) is float else plain(value)


def text(value: object) -> object:
    """Converts a name to text: strings unchanged, integers and paths formatted."""
    if isinstance(value, (os.PathLike, uuid.UUID)):
        return str(value)

    value = plain(value)
    if isinstance(value, float) and value.is_integer():  # pandas turns an id column with a missing value into floats
        value = int(value)

    is_integer = isinstance(value, int) and not isinstance(value, bool)
    return str(value) if is_integer else value


def time_text(value: object) -> object:
    """Converts a time to ISO 8601. A numpy time in nanoseconds would otherwise become an integer."""
    if type(value).__name__ == "datetime64":
        value = value.astype("datetime64[us]")  # type: ignore[attr-defined]
    return plain(value)


def yes_or_no(value: object) -> object:
    """Converts 0 and 1 to bool."""
    value = plain(value)
    return bool(value) if isinstance(value, (int, float)) and value in (0, 1) else value


def _scenario(value: object) -> object:
    """Converts a scenario, a mapping from factor to value, to a dict of JSON scalars."""
    if value is None:
        return None
    if not isinstance(value, Mapping):  # a row of pandas
        if not callable(getattr(value, "items", None)):
            raise TypeError(f"a scenario is a dict of factors and their values, not of type {type(value).__name__}")
        value = dict(value.items())  # type: ignore[attr-defined]
    return _convert_fields(value, {})


def _convert_fields(
    members: Mapping[Any, Any],
    convert: Mapping[str, Callable[[object], object]],
    default: Callable[[object], object] = plain,
) -> dict[str, object]:
    """Converts all fields to JSON types. A value that cannot be converted raises an error that names its column."""
    line = {}
    try:
        for name, value in members.items():
            kind = type(value)
            if kind is str or kind is bool:  # a shortcut: these are JSON types already
                line[str(name)] = value
            else:
                line[str(name)] = convert.get(name, default)(value)
    except HoneError:  # from a nested scenario; it already names the factor
        raise
    except Exception as error:  # whatever a value's own conversion raises
        raise HoneError(str(error), mistakes=[Mistake(str(name), str(error))]) from None

    return line


_CONVERTERS_BY_TYPE: dict[Any, Callable[[object], object]] = {
    Name: text,
    str | date: time_text,
    bool: yes_or_no,
    Scenario: _scenario,
}

CONVERTERS = {name: _CONVERTERS_BY_TYPE[kind] for name, kind in MEMBERS.items() if kind in _CONVERTERS_BY_TYPE}
"""Converters for particular fields; all others use :func:`plain`."""

_RESULT_CONVERTERS = {name: CONVERTERS.get(name, plain) for name in MEMBERS if name != "loss"}


def as_mapping(row: object) -> Mapping[str, Any]:
    """A row's fields. The row may be one of pandas."""
    if type(row) is dict or isinstance(row, Mapping):
        return row

    to_dict = getattr(row, "to_dict", None)
    fields = to_dict() if callable(to_dict) else row
    if not isinstance(fields, Mapping):
        raise HoneError(f"a row is a dict, not a {type(fields).__name__}")
    return fields


def encode(row: Mapping[str, Any], defaults: Mapping[str, object] | None = None, *, is_result: bool = False) -> bytes:
    """Encodes a row as an NDJSON line. An unsupported value raises a :class:`HoneError` that names the column.

    ``defaults`` fill the fields that the row leaves unknown. A result keeps a loss or a metric that is not finite.
    """
    # A Sample is sent as its digest. It also names the example, unless the row does.
    sample = row.get("sample")
    if isinstance(sample, Sample):
        row = {"example": sample.example, **row, "sample": sample.digest}

    line = _convert_fields(row, _RESULT_CONVERTERS, measured) if is_result else _convert_fields(row, CONVERTERS)
    if defaults:
        line |= _convert_fields({name: v for name, v in defaults.items() if line.get(name) is None}, CONVERTERS)

    try:
        return _to_json(line).encode()
    except ValueError as error:  # half a surrogate pair
        raise HoneError(f"it is not text: {error}") from None
