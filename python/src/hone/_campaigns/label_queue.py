"""Asks for labels without waiting, and reads the answers. :class:`hone.Client` has the public methods."""

from __future__ import annotations

import json
import operator
from collections.abc import Iterable
from datetime import timedelta
from typing import Any
from urllib.parse import quote

from .._data.sample import Sample
from .._http.transport import Transport
from ..dataset import Dataset
from ..errors import HoneError
from .labels import by_name, label_of


def request_labels(
    client: Transport,
    dataset: Dataset | str,
    examples: Iterable[Any],
    *,
    classes: Iterable[Any],
    random: int,
    expires: timedelta | str,
    name: str,
    boxes: bool,
) -> dict[str, Any]:
    """See :meth:`hone.Client.request_labels`."""
    if isinstance(random, (bool, float)):
        raise TypeError(f"random={random!r}: pass the number of examples to draw at random, such as 2")
    if isinstance(expires, timedelta):
        expires = f"{expires.total_seconds():f}s"

    version = _imported_version(client, dataset)
    versioned = f"{version['name']}@{version['version']}"
    body = {
        "name": name or versioned,
        "dataset": version["name"],
        "version": version["version"],
        "examples": list(by_name("examples", examples, lambda sample: _name_within(version, sample))),
        "classes": list(by_name("classes", classes)),
        "random": operator.index(random),
        "expires_in": expires,
        "boxes": bool(boxes),
    }
    if not body["examples"] and not random:  # a night on which the job is sure of every example
        return {"name": body["name"], "total": 0, "open": 0, "examples": []}

    request: dict[str, Any] = client.post(f"/v1/spaces/{version['space']}/label-requests", body)
    return request


def answers(client: Transport, dataset: str, *, random: bool) -> Dataset | None:
    """See :meth:`hone.Client.answers`."""
    if not isinstance(dataset, str) or "@" in dataset:
        raise ValueError(f"answers({dataset!r}): pass the dataset's name alone, since the answers are for all versions")

    published = client.post(f"/v1/datasets/{quote(dataset, safe='')}/answers", {})
    version = published.get("random" if random else "chosen")
    return Dataset(client, version) if version else None


def answer_of(sample: Sample, classes: Iterable[Any] = ()) -> Any:
    """The label that a person gave a sample of :meth:`Client.answers`, in a form of :meth:`Round.ask`.

    It is a class, None for "none of these", a list of boxes, or a mask. With ``classes``, a class is returned as that
    list has it, and otherwise as text. A mask needs ``classes``, which number its regions from 1.

    Boxes and masks refer to the upright image, which people saw. If a file has an EXIF orientation, apply it to the
    pixels, as ``PIL.ImageOps.exif_transpose`` does.

    >>> hone.answer_of(client.answers("photographs")[0], range(10))             # doctest: +SKIP
    7
    """
    if "answer.json" not in sample.members:
        raise HoneError(f"{sample!r} has no answer: read it from client.answers(DATASET)")
    item = json.loads(sample.members["answer.json"]) | {"example": sample.example}
    return label_of(item, by_name("classes", classes))


def _imported_version(client: Transport, dataset: Dataset | str) -> dict[str, Any]:
    """The server's description of a version, which must be named: the latest may be newer than the job's examples."""
    versioned = f"{dataset.name}@{dataset.version}" if isinstance(dataset, Dataset) else str(dataset)
    name, _, number = versioned.partition("@")
    if not number.isdecimal():
        raise ValueError(f"dataset={dataset!r}: pass the hone.Dataset that has the examples, or NAME@VERSION")

    version: dict[str, Any] = client.get(f"/v1/datasets/{quote(name, safe='')}/{number}")
    if not version.get("origin"):
        raise HoneError(f"{versioned} was not imported: ask for the labels of real examples, from hone import")
    return version


def _name_within(version: dict[str, Any], sample: Sample) -> str:
    """A sample's name, if it is of that version. Another version may have the same name for another image."""
    rows_path = f"/v1/datasets/{quote(version['name'], safe='')}/{version['version']}/rows"
    if getattr(sample._shown, "_path", None) != rows_path:
        raise ValueError(f"{sample!r} is not from {version['name']}@{version['version']}: pass the dataset that has it")
    return sample.example
