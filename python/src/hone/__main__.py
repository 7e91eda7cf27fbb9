"""python -m hone: runs the hone binary, if pip installed it together with this package."""

from __future__ import annotations

import os
import sys
from contextlib import suppress
from importlib import metadata
from pathlib import Path


def program() -> Path | None:
    """The path of the binary installed with this package. pip records it, except for installs with --target."""
    paths = [Path(__file__).parent.parent / "bin" / "hone"]
    with suppress(metadata.PackageNotFoundError):  # hone init makes a copy that is not installed
        paths += [Path(str(file.locate())) for file in metadata.files("hone-loop") or [] if file.name == "hone"]
    return next((path.resolve() for path in paths if os.access(path, os.X_OK)), None)


def main() -> None:
    binary = program()
    if binary is None:
        sys.exit(
            "python -m hone: only the Python package is installed, without the hone binary.\n"
            "Install both from a clone of Hone, which builds it with Go: pip install ."
        )
    os.execv(binary, [str(binary), *sys.argv[1:]])


if __name__ == "__main__":
    main()
