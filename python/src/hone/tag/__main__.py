"""The entry point of ``hone tag``: takes a function name and JSON arguments, and prints the result as JSON."""

from __future__ import annotations

import json
import sys
from collections.abc import Callable
from typing import Any

from ..errors import HoneError, Unavailable
from . import apply, check, learn


def main() -> None:
    """Runs the function, with the exit codes of the hone binary."""
    functions: dict[str, Callable[..., Any]] = {"learn": learn, "check": check, "apply": apply}
    try:
        result = functions[sys.argv[1]](**json.loads(sys.argv[2]))
    except HoneError as error:
        print(f"hone: {error}", file=sys.stderr)
        # The binary exits with 3 for "not found", 4 for a conflict, and 6 if no server is available.
        sys.exit(6 if isinstance(error, Unavailable) else {404: 3, 409: 4}.get(error.status, 1))
    except (KeyboardInterrupt, EOFError):
        sys.exit(130)

    json.dump(result, sys.stdout)


if __name__ == "__main__":
    main()
