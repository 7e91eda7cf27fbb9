"""Names of model versions."""

from __future__ import annotations

import re
from urllib.parse import quote

from ..errors import HoneError, Mistake

# The server's rule: a letter, then up to 62 letters, digits, '_', '.' or '-'; a version may begin with any of them.
VERSION = re.compile(r"[A-Za-z][A-Za-z0-9_.-]{0,62}@[A-Za-z0-9_.-]{1,62}")


def path_of(model: str) -> str:
    """The path of a model version in the API."""
    line, _, version = model.partition("@")
    return f"/v1/models/{quote(line, safe='')}/{quote(version, safe='')}"


def check_version(model: str) -> None:
    """Raises for a name that is not ``LINE@VERSION``, suggesting a valid one.

    >>> check_version("yolo v8@1")  # doctest: +ELLIPSIS
    Traceback (most recent call last):
    hone.HoneError: model: 'yolo v8@1' is not a model version: write LINE@VERSION, as in detector@7 ...
    """
    if VERSION.fullmatch(model):
        return

    # Suggest the name without its invalid characters.
    line, _, version = model.rpartition("@")
    line, version = (re.sub(r"[^A-Za-z0-9_.-]+", "-", part) for part in (line, version))
    suggestion = f"{line.lstrip('0123456789_.-')[:63]}@{version}"

    problem = f"{model!r} is not a model version: write LINE@VERSION, as in detector@7"
    remedy = "a line is a letter, then up to 62 letters, digits, '_', '.' or '-'; a version may begin with any of them"
    if VERSION.fullmatch(suggestion):
        remedy = f"for example {suggestion}"
    raise HoneError(f"model: {problem} ({remedy})", mistakes=[Mistake("model", problem, remedy)])
