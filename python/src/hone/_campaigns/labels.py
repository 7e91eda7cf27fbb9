"""Converts examples and classes to the names that the server stores, and its labels to the form that a job gets."""

from __future__ import annotations

import os
from collections.abc import Callable, Iterable
from typing import Any

from .._data.sample import Sample
from .._outcomes.rows import text
from ..errors import HoneError


def sample_name(sample: Sample) -> str:
    """The name under which a space stores a sample's label."""
    # Every campaign has a sample r1-c0-i0, so that name would share its label with other samples.
    return sample.example if sample._shown is not None and sample._shown.imported else sample.digest


def by_name(argument: str, values: Iterable[Any], name_of: Callable[[Sample], str] = sample_name) -> dict[str, Any]:
    """Maps each value's name to the value. ``argument`` names the list in an error, and ``name_of`` names a sample."""
    if isinstance(values, (str, os.PathLike)):
        raise TypeError(f"{argument}={values!r}: pass a list")
    return {name_of(value) if isinstance(value, Sample) else str(text(value)): value for value in values}


def label_of(item: dict[str, Any], classes: dict[str, Any]) -> Any:
    """An example's label, in the form that the caller gets."""
    try:
        match item:
            case {"class": str(name)}:
                return classes[name] if classes else name
            case {"annotation": [{"size": _}, *_] as regions}:
                from .regions import mask

                return mask(regions, {name: value for value, name in enumerate(classes, 1)})
    except KeyError as unknown:  # an earlier request offered other classes
        raise HoneError(
            f"{item['example']} has the label {unknown}, which is not one of the classes: "
            "add it to classes=, or correct it with hone label import --overrule"
        ) from None

    return item.get("annotation")
