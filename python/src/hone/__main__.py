"""python -m hone: runs the hone binary, if pip installed it together with this package."""

from __future__ import annotations

import os
import sys

from ._utils.binary import installed_binary


def main() -> None:
    binary = installed_binary()
    if binary is None:
        sys.exit(
            "python -m hone: only the Python package is installed, without the hone binary.\n"
            "Install both from a clone of Hone, which builds it with Go: pip install ."
        )
    os.execv(binary, [str(binary), *sys.argv[1:]])


if __name__ == "__main__":
    main()
