"""Escapes formulas in CSV files, as the Go package internal/spreadsheet does."""

from __future__ import annotations

import re

_SIGNED_VALUE = re.compile(r"[-+](?:(?:\.\.|[^\W\d_] )[-+]|/[^\W\d_]|[\w .,:%°])*|[-+][\d.]+[eE][-+]\d+")
_REFERENCE = re.compile(r"[-+] *[A-Za-z]{1,3}\d")


def escape(text: str) -> str:
    """Prefixes an apostrophe to a formula, also if apostrophes precede it already."""
    return "'" + text if _is_formula(text.lstrip("'")) else text


def unescape(text: str) -> str:
    """The inverse of :func:`escape`."""
    return text.removeprefix("'") if _is_formula(text.lstrip("'")) else text


def _is_formula(text: str) -> bool:
    if text.startswith(("-", "+")):
        return not _SIGNED_VALUE.fullmatch(text) or bool(_REFERENCE.match(text))
    return text.startswith(("=", "@", "\t", "\r"))
