"""python -m hone.outbox: posts the results that callbacks have left while their server was unreachable."""

from __future__ import annotations

import sys

from ._http.transport import Transport
from ._trainers.outbox import Version
from ._trainers.waiting import WaitingFiles
from .errors import HoneError, Unavailable


def main() -> None:
    """Posts the waiting versions of the server that the argument or ``HONE_SERVER`` names, the oldest first."""
    client = Transport(sys.argv[1] if len(sys.argv) > 1 else None)
    files = WaitingFiles()
    posted = 0
    failed = 0
    for file, fields in files.adopt(client.server):
        try:
            Version(client, **fields).post()
            file.unlink()
            posted += 1
        except HoneError as error:
            print(f"{file} was not posted: {error}", file=sys.stderr)
            failed += 1
            if isinstance(error, Unavailable):  # the later versions must not overtake this one
                break

    files.close()
    print(f"Model versions posted to {client.server}: {posted}")
    sys.exit(1 if failed else 0)


if __name__ == "__main__":
    main()
