"""Encodes pandas and polars DataFrames as outcome rows, column by column."""

from __future__ import annotations

import json
from collections.abc import Callable, Iterator, Mapping, Sequence
from itertools import islice
from json.encoder import encode_basestring
from math import isfinite
from typing import Any

from ..errors import HoneError
from .rows import CONVERT, MEMBERS, plain, text, yes_or_no

ON_DEMAND = ("example", "scenario", "label", "prediction", "reward", "reward_spread")
OWN = [name for name in MEMBERS if name not in ON_DEMAND]  # used if present


def lines(
    frame: Any,
    example: str | None,
    scenario: Sequence[str] | Mapping[str, str],
    metrics: Sequence[str],
    size: int,
    *,
    label: str | None = None,
    prediction: str | None = None,
) -> Iterator[list[bytes]]:
    """The rows as NDJSON, in chunks of ``size``. Raises :class:`HoneError` for a missing column."""
    factors = dict(scenario) if isinstance(scenario, Mapping) else {name: name for name in scenario}
    available = [str(name) for name in frame.columns]

    # Map the fields of an outcome to columns: the example, the metrics, and any column that is named like a field and
    # is not a factor.
    wanted = {"example": example} if example is not None else {}
    wanted.update(
        (name, name) for name in (*OWN, *metrics) if name in metrics or (name in available and name not in factors)
    )

    # Columns with these names may hold anything, so they are posted only if they are asked for or needed.
    has_verdict = "correct" in wanted or len(metrics) > 0
    uses_answers = label is not None or prediction is not None or not has_verdict
    for name, chosen in {"label": label, "prediction": prediction, "reward": None, "reward_spread": None}.items():
        if chosen is not None:
            wanted[name] = chosen
        elif uses_answers and name in available and name not in factors:
            wanted[name] = name

    for column in (*wanted.values(), *factors.values()):
        if column not in available:
            raise HoneError(f"the table has no column {column!r}: it has {', '.join(available[:20])}")

    if not wanted.keys() & {"example", "sample"}:
        raise HoneError("specify the column that identifies the examples: example='...'")

    # Encode each column as a whole, and then fill a %-template of the JSON object once per row.
    labels = dict(zip(available, frame.columns))
    columns = [_column(frame[labels[column]], CONVERT.get(name, plain)) for name, column in wanted.items()]
    columns += [_column(frame[labels[column]], plain) for column in factors.values()]
    own = ",".join(f"{_quoted(name)}:%s" for name in wanted)
    inner = ",".join(f"{_quoted(factor)}:%s" for factor in factors)
    rows = map(("{" + own + (',"scenario":{' + inner + "}" if factors else "") + "}").__mod__, zip(*columns))
    while chunk := list(islice(rows, size)):
        yield "\n".join(chunk).encode().split(b"\n")


def _quoted(name: str) -> str:
    """A field name, quoted and escaped for a %-format template."""
    return json.dumps(name, ensure_ascii=False).replace("%", "%%")


def _column(column: Any, convert: Callable[[object], object]) -> Iterator[str]:
    """The values of a column in JSON."""
    values = column.to_list() if hasattr(column, "to_list") else list(column)
    kinds = set(map(type, values))
    if kinds <= {float, int, type(None)} and convert is plain:
        return ("null" if value is None or not isfinite(value) else repr(value) for value in values)
    if kinds <= {int} and convert is not yes_or_no:
        return map(('"%d"' if convert is text else "%d").__mod__, values)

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
