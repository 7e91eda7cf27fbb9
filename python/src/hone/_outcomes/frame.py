"""Encodes pandas and polars DataFrames as outcome rows, column by column."""

from __future__ import annotations

import json
from collections.abc import Callable, Iterator, Mapping, Sequence
from itertools import islice, repeat
from json.encoder import encode_basestring
from math import isfinite
from typing import Any

from ..errors import HoneError
from .epochs import epoch_number
from .rows import CONVERTERS, MEMBERS, measured, plain, text, yes_or_no

# A column that is named like a field of an outcome is posted automatically. These fields have rules of their own.
OPT_IN_FIELDS = ("example", "scenario", "label", "prediction", "reward", "reward_spread", "captured_at", "captured_by")
AUTOMATIC_FIELDS = [name for name in MEMBERS if name not in (*OPT_IN_FIELDS, "epoch")]


def epochs_of(
    frame: Any, scenario: Sequence[str] | Mapping[str, str], metrics: Sequence[str], epoch: object
) -> Iterator[float | None] | None:
    """The epoch of each row: that of its column, or else ``epoch``. Returns None if no row can have one."""
    default = epoch_number(epoch)
    factors = scenario.values() if isinstance(scenario, Mapping) else scenario
    if "epoch" not in list(frame.columns) or "epoch" in (*factors, *metrics):
        return None if default is None else repeat(default)

    numbers = map(epoch_number, frame["epoch"].to_list())
    return iter([default if number is None else number for number in numbers])


def lines(
    frame: Any,
    example: str | None,
    scenario: Sequence[str] | Mapping[str, str],
    metrics: Sequence[str],
    size: int,
    *,
    label: str | None = None,
    prediction: str | None = None,
    capture: Mapping[str, object] | None = None,
) -> Iterator[list[bytes]]:
    """The rows as NDJSON, in chunks of ``size``. Raises :class:`HoneError` for a missing column.

    ``example``, ``metrics``, ``label`` and ``prediction`` name columns. ``scenario`` lists the columns of factors, or
    maps each factor to its column. ``capture`` maps fields to a column, or else to a value for all rows.
    """
    factors = dict(scenario) if isinstance(scenario, Mapping) else {name: name for name in scenario}
    available = [str(name) for name in frame.columns]

    unclaimed = set(available) - set(factors)  # a column that is named like a factor is not also a field

    # ``wanted`` maps the fields of an outcome to columns.
    wanted = {"example": example} if example is not None else {}
    for name in (*AUTOMATIC_FIELDS, *metrics):
        if name in metrics or name in unclaimed:
            wanted[name] = name

    # Columns with these names may hold anything, so they are posted only if they are asked for or needed. They are
    # needed if neither the column correct nor a metric says whether the model was right.
    has_verdict = "correct" in wanted or len(metrics) > 0
    uses_answers = label is not None or prediction is not None or not has_verdict
    for name, chosen in {"label": label, "prediction": prediction, "reward": None, "reward_spread": None}.items():
        if chosen is not None:
            wanted[name] = chosen
        elif uses_answers and name in unclaimed:
            wanted[name] = name

    capture = capture or {}
    wanted |= {name: value for name, value in capture.items() if isinstance(value, str) and value in available}
    for name in ("captured_at", "captured_by"):
        is_used = name in (*capture, *wanted.values(), *factors.values())
        if name in unclaimed and not is_used:
            wanted[name] = name

    for column in (*wanted.values(), *factors.values()):
        if column not in available:
            raise HoneError(f"the table has no column {column!r}: it has {', '.join(available[:20])}")

    if not wanted.keys() & {"example", "sample"}:
        raise HoneError("specify the column that identifies the examples: example='...'")

    # Encode each column as a whole, and then fill a %-template of the JSON object once per row.
    labels = dict(zip(available, frame.columns))  # the frame's own column labels, which need not be strings
    converters = CONVERTERS | dict.fromkeys(("loss", *metrics), _result)
    columns = [_encode_column(frame[labels[column]], converters.get(name, plain)) for name, column in wanted.items()]
    columns += [_encode_column(frame[labels[column]], plain) for column in factors.values()]

    fields = ",".join(f"{_template_key(name)}:%s" for name in wanted)
    fields += "".join("," + _constant_field(name, value) for name, value in capture.items() if name not in wanted)
    if factors:
        fields += ',"scenario":{' + ",".join(f"{_template_key(factor)}:%s" for factor in factors) + "}"
    template = "{" + fields + "}"

    rows = map(template.__mod__, zip(*columns))
    while chunk := list(islice(rows, size)):
        yield "\n".join(chunk).encode().split(b"\n")


def _result(value: object) -> object:
    """Keeps an infinite loss or metric. In a table, NaN is a missing value."""
    converted = measured(value)
    return None if converted == "NaN" else converted


def _template_key(name: str) -> str:
    """A field name, quoted and escaped for a %-format template."""
    return json.dumps(name, ensure_ascii=False).replace("%", "%%")


def _constant_field(name: str, value: object) -> str:
    """A field with one value for all rows, escaped for a %-format template."""
    return _template_key(name) + ":" + json.dumps(CONVERTERS.get(name, plain)(value)).replace("%", "%%")


def _encode_column(column: Any, convert: Callable[[object], object]) -> Iterator[str]:
    """The values of a column in JSON."""
    values = column.to_list() if hasattr(column, "to_list") else list(column)

    # Columns of plain numbers need no JSON encoder. convert is plain for most fields, text for names, which quotes an
    # integer, and yes_or_no for booleans, which must turn 0 and 1 into false and true.
    kinds = set(map(type, values))
    if kinds <= {float, int, type(None)} and convert in (plain, _result):
        return (
            repr(value) if value is not None and isfinite(value) else json.dumps(convert(value)) for value in values
        )
    if kinds <= {int} and convert is not yes_or_no:
        template = '"%d"' if convert is text else "%d"
        return map(template.__mod__, values)

    cache: dict[tuple[type, Any], str] = {}  # most columns have few different values

    def encode_value(value: Any) -> str:
        if type(value) is str:
            return encode_basestring(value)

        encoded = cache.get((type(value), value))
        if encoded is None:
            encoded = json.dumps(convert(value), ensure_ascii=False, allow_nan=False)
            if len(cache) < 10_000:
                cache[type(value), value] = encoded
        return encoded

    return map(encode_value, values)
