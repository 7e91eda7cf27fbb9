"""Exceptions, and their construction from HTTP error responses."""

from __future__ import annotations

import email.utils
import html
import json
import logging
import re
import time
from collections.abc import Mapping
from contextlib import suppress
from dataclasses import dataclass
from typing import Any

__all__ = ["HoneError", "Mistake", "Unavailable"]


def printable(text: str) -> str:
    r"""Removes the control characters that a terminal would obey, except line breaks and tabs.

    Text from the server, such as the reason for retiring a dataset, is written by other users.

    >>> printable("old\x1b[2J\x9b\r\a")
    'old[2J'
    """
    return re.sub(r"[\x00-\x08\x0b-\x1f\x7f-\x9f]", "", text)


def _printable_record(record: logging.LogRecord) -> bool:
    """Filters every message of the package's logger. A harmless record keeps its format and arguments."""
    message = record.getMessage()
    if printable(message) != message:
        record.msg = printable(message)
        record.args = ()
    return True


log = logging.getLogger("hone")
log.addFilter(_printable_record)


@dataclass(frozen=True)
class Mistake:
    """One validation error in a request.

    >>> Mistake("row 17, column light", '"lo" is not a level', 'did you mean "low"?').field
    'row 17, column light'
    """

    field: str
    """Where: a field's path, or a row and column."""
    problem: str
    """What is wrong."""
    remedy: str = ""
    """How to fix it, if the server knows."""

    def __str__(self) -> str:
        text = f"{self.field}: {self.problem}" if self.field else self.problem
        return printable(f"{text} ({self.remedy})" if self.remedy else text)


class HoneError(Exception):
    """A rejected request, or another failure.

    >>> error = HoneError("nothing of the post was counted", status=422, mistakes=[Mistake("row 1", "no example")])
    >>> error.status, error.field, error.problem
    (422, 'row 1', 'no example')
    """

    def __init__(
        self, detail: str, *, status: int = 0, mistakes: list[Mistake] | None = None, rows: list[int] | None = None
    ) -> None:
        super().__init__(detail)
        self.detail = printable(detail)
        """What is wrong, in a sentence."""
        self.status = status
        """The HTTP status of the response; 0 if the error arose in this package."""
        self.mistakes = mistakes or []
        """The validation errors, in input order; only the first ones if there are many."""
        self.rows = rows or []
        """For a post of rows, the numbers of the invalid rows, from 1."""

    @property
    def field(self) -> str:
        """Where the first mistake is, or ``""``."""
        return self.mistakes[0].field if self.mistakes else ""

    @property
    def problem(self) -> str:
        """What the first mistake is, or the detail."""
        return self.mistakes[0].problem if self.mistakes else self.detail

    @property
    def remedy(self) -> str:
        """What to do about the first mistake, or ``""``."""
        return self.mistakes[0].remedy if self.mistakes else ""

    def __str__(self) -> str:
        lines = [self.detail]
        # A single mistake is often the whole detail already.
        lines += [f"  {m}" for m in self.mistakes if str(m) != self.detail]
        return "\n".join(lines)


class Unavailable(HoneError):
    """No server was reachable or available within the retry budget.

    >>> issubclass(Unavailable, HoneError)
    True
    """

    retry_after: float = 0.0
    """The delay in seconds that the server, or a proxy, requests before a retry."""


def problem(status: int, content_type: str, body: bytes, headers: Mapping[str, str] | None = None) -> HoneError:
    """The exception for an error response: a problem document (RFC 9457), or any other body."""
    by_name = {name.lower(): value for name, value in (headers or {}).items()}
    document: Any = None
    if "json" in content_type:
        with suppress(ValueError, RecursionError):
            document = json.loads(body)
    if not isinstance(document, dict):
        document = {}

    # A proxy may send any JSON, so every field is checked for its type.
    detail = _text(document.get("detail")) or _text(document.get("title"))
    mistakes = [_mistake(item) for item in _items(document.get("errors"), dict)]
    rows = _items(document.get("rows"), int)
    if not detail:
        detail = _describe_foreign(
            status, printable(body.decode("utf-8", "replace")).strip(), by_name.get("location", "")
        )

    # These statuses are temporary, so the request may be retried: too many requests, or a server that is down.
    if status not in (429, 502, 503, 504):
        return HoneError(detail, status=status, mistakes=mistakes, rows=rows)

    error = Unavailable(detail, status=status, mistakes=mistakes, rows=rows)
    error.retry_after = _retry_after(by_name.get("retry-after", ""))
    return error


# Remedies for error responses that do not come from Hone.
_REMEDIES = {
    401: "set HONE_TOKEN, or put a user and password into the server's URL; "
    "credentials are sent only to the servers that you list",
    413: "a proxy rejects requests of this size; raise its limit, which nginx calls client_max_body_size",
    502: "a proxy cannot reach the server behind it; check that the server is running",
    504: "a proxy timed out waiting for the response; raise its timeout, which nginx calls proxy_read_timeout",
}


def _describe_foreign(status: int, text: str, location: str) -> str:
    """Describes a response that does not come from Hone, with a remedy."""
    summary = (text[:200] + "..." if len(text) > 200 else text) or f"HTTP status {status}"
    if text.startswith("<"):
        headings = re.findall(r"(?is)<(?:title|h1)[^>]*>(.*?)</(?:title|h1)>", text)
        titles = (" ".join(html.unescape(heading).split()) for heading in headings)
        title = next(filter(None, titles), "without a title")
        summary = f"got a web page instead of a Hone response: {title[:200]!r}"

    remedy = _REMEDIES.get(status, "")
    if status in (301, 302, 303):
        login = "if it is a login page, set HONE_TOKEN"
        remedy = f"redirected to {hidden(location)}; if that is the server, use that URL; {login}"
    return f"{summary} ({remedy})" if remedy else summary


def hidden(text: str) -> str:
    """Redacts users and passwords from a text that may contain URLs.

    >>> hidden("http://ann:secret@n1"), hidden("http://n1")
    ('...@n1', 'http://n1')
    """
    _, at, rest = text.rpartition("@")
    return f"...@{rest}" if at else text


def _retry_after(header: str) -> float:
    """Converts a Retry-After header, in seconds or as a date, to seconds."""
    if header.isdecimal():
        return float(header)
    try:
        return max(0.0, email.utils.parsedate_to_datetime(header).timestamp() - time.time())
    except (ValueError, TypeError):
        return 0.0


def _mistake(document: dict[str, Any]) -> Mistake:
    description, remedy = _cut_remedy(_text(document.get("message")))
    return Mistake(_text(document.get("location")), description, remedy)


def _cut_remedy(message: str) -> tuple[str, str]:
    """Splits a message into the problem and the remedy, which is in parentheses at the end."""
    if not message.endswith(")"):
        return message, ""

    # Search backwards for the parenthesis that the last one closes.
    depth = 0
    for i in range(len(message) - 1, 0, -1):
        depth += (message[i] == ")") - (message[i] == "(")
        if depth == 0:
            return (message[:i].rstrip(), message[i + 1 : -1]) if message[i - 1] == " " else (message, "")
    return message, ""


def _items(value: object, kind: type) -> list[Any]:
    """The items of a list that have the given type; none if the value is not a list."""
    return [item for item in value if isinstance(item, kind)] if isinstance(value, list) else []


def _text(value: object) -> str:
    return value if isinstance(value, str) else ""


# Tracebacks then show the public names.
for _kind in (HoneError, Unavailable):
    _kind.__module__ = "hone"
