"""Attributes an exception in a user's function to a source line and a sample."""

from __future__ import annotations

import inspect
import sys
import traceback
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any


class Blamed(Exception):
    """An exception in the user's function, with the sample that caused it."""

    def __init__(self, what: str, reason: str) -> None:
        super().__init__(f"{what}: {reason}")
        self.reason = reason


class Declined(Exception):
    """Raise it in a generator for a sample that cannot be made although nothing is broken, as after a model's refusal.

    The sample is retried with other seeds, and then abandoned. Unlike other errors, that does not stop ``hone run``.

    >>> raise hone.Declined("the model refused the prompt")                     # doctest: +SKIP
    """


class Misshapen(Blamed):
    """The function's result for a batch is not one sample per draft. No single sample is at fault."""


@contextmanager
def blaming(what: str, fn: Callable[[Any], Any], kind: type[Blamed] = Blamed) -> Iterator[None]:
    """Wraps any exception in ``kind``, naming the sample and the source line."""
    try:
        yield
    except Blamed:
        raise
    except Exception as error:
        raise kind(what, _summary(error) + _source_location(error, fn)) from error


def is_declined(error: BaseException) -> bool:
    """Whether an error, which :func:`blaming` may have wrapped, is :class:`Declined`."""
    return isinstance(error.__cause__ if isinstance(error, Blamed) else error, Declined)


def explained(error: BaseException) -> dict[str, Any]:
    """The "failed" message for a unit or a verdict. Prints the traceback to standard error."""
    cause = error.__cause__ if isinstance(error, Blamed) and error.__cause__ else error
    if not is_declined(error):
        traceback.print_exception(type(cause), cause, cause.__traceback__, file=sys.stderr)
        sys.stderr.flush()

    message = str(error) if isinstance(error, Blamed) else _summary(error)
    return {"type": "failed", "error": message}


def explained_sample(index: int, error: BaseException) -> dict[str, Any]:
    """The message for a failed sample. Its error omits the index, so that equal errors are counted together."""
    message = explained(error)["error"]
    reason = error.reason if isinstance(error, Blamed) else message
    return {"type": "sample", "index": index, "error": reason[:2000].encode(errors="replace").decode()}


def _source_location(error: BaseException, fn: Callable[[Any], Any]) -> str:
    """The innermost traceback line in the function's own file."""
    code = getattr(inspect.unwrap(fn), "__code__", None)
    frames = traceback.extract_tb(error.__traceback__)
    for frame in reversed(frames):
        if code and frame.filename == code.co_filename:
            return f" ({Path(frame.filename).name}, line {frame.lineno})"
    return ""


def _summary(error: BaseException) -> str:
    if isinstance(error, Declined):  # Hone knows this prefix
        return f"Declined: {error}"
    return f"{type(error).__name__}: {error}" if str(error) else type(error).__name__


# Tracebacks then show the public name.
Declined.__module__ = "hone"
