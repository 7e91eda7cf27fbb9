"""Finds the hone binary."""

from __future__ import annotations

import os
import shutil
from contextlib import suppress
from pathlib import Path

from ..errors import HoneError


def installed_binary() -> Path | None:
    """The path of the binary installed with this package. pip records it, except for installs with --target."""
    from importlib import metadata  # it is slow to import

    paths = [Path(__file__).parents[2] / "bin" / "hone"]
    with suppress(metadata.PackageNotFoundError):  # hone init makes a copy that is not installed
        paths += [Path(str(file.locate())) for file in metadata.files("hone-loop") or [] if file.name == "hone"]
    return next((path.resolve() for path in paths if os.access(path, os.X_OK)), None)


def find_binary(caller: str) -> str:
    """The binary that was installed with this package, or else the one on PATH. An error names ``caller``."""
    binary = installed_binary() or shutil.which("hone")
    if binary is None:
        raise HoneError(f"{caller} needs the hone binary: install it with the package, or put it on PATH")
    return str(binary)
