"""Waits for a slot's first client, and becomes the server, with that client's interpreter, options and environment."""

import _socket
import marshal
import os
import select
import sys

LISTENER = 3
MAX_REQUEST = 1 << 20
SERVE = """import sys
at_start = set(sys.modules)
sys.path[:] = [sys.argv[1], *filter(None, sys.path)]
from hone_warm import server
del sys.path[0]
server.main(int(sys.argv[2]), sys.argv[3], at_start)"""


def accept() -> int:
    """Returns the next client's descriptor. Exits at the end of standard input, which only Hone keeps open."""
    if 0 in select.select([0, LISTENER], [], [])[0]:
        os._exit(0)
    listener = _socket.socket(fileno=LISTENER)
    client: int = listener._accept()[0]  # type: ignore[attr-defined]
    listener.detach()
    return client


if __name__ == "__main__":
    first = _socket.socket(fileno=accept())
    os.set_inheritable(first.fileno(), True)
    request = marshal.loads(first.recv(MAX_REQUEST, _socket.MSG_PEEK))
    arguments = ["-c", SERVE, os.path.dirname(os.path.dirname(__file__)), str(first.fileno()), sys.argv[1]]
    os.execve(request["python"], [request["python"], *request["options"], *arguments], request["environment"])
