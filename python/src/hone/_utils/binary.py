"""Finds the hone binary, for the work that this package leaves to it."""

from __future__ import annotations

import shutil

from ..errors import HoneError


def find_binary(caller: str) -> str:
    """The binary that was installed with this package, or else the one on PATH. ``caller`` is named in the error."""
    from ..__main__ import program

    binary = program() or shutil.which("hone")
    if binary is None:
        raise HoneError(f"{caller} needs the hone binary: install it with the package, or put it on PATH")
    return str(binary)
