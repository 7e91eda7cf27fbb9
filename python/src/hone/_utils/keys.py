"""A dict whose KeyError lists the available keys."""

from __future__ import annotations

from typing import NoReturn, TypeVar

V = TypeVar("V")


class Known(dict[str, V]):
    """The files or the scenario of a sample.

    >>> Known(codec="none")["bitrate"]
    Traceback (most recent call last):
    KeyError: "bitrate is not one of codec; .get('bitrate') gives None where it is absent"
    """

    def __missing__(self, name: str) -> NoReturn:
        raise KeyError(f"{name} is not one of {', '.join(self)}; .get({name!r}) gives None where it is absent")
