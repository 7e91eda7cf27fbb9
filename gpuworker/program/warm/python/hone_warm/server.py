"""Imports a generator's libraries once, and forks for each call of one slot."""

from __future__ import annotations

import array
import atexit
import contextlib
import marshal
import math
import os
import select
import signal
import socket
from typing import Any

from . import forked, launcher, linux, process
from .libraries import Libraries

# Below this share of a call's time, the imports do not justify the repeated calls of a comparison.
MIN_IMPORT_SHARE = 0.05


def main(first_client: int, imports: str, at_start: set[str]) -> None:
    call = None
    is_last_handler = atexit._ncallbacks() == 0  # they run in reverse order
    atexit.register(lambda: call and call.finish(is_last_handler))
    descriptions = process.read(imports).replace("\t", "\n").splitlines()
    call = serve(socket.socket(fileno=first_client), descriptions, at_start)
    call.run()


def serve(client: socket.socket, imports: list[str], at_start: set[str]) -> forked.Call:
    """Returns only in a child."""
    linux.adopt_orphans()
    os.close(linux.open_process(os.getpid()))  # on an old kernel, fail before a call has begun
    os.set_inheritable(launcher.LISTENER, False)
    client.set_inheritable(False)
    restrictions = process.restrictions()
    request, descriptors = receive(client)
    first = {**request, "restrictions": restrictions}

    forked.set_arguments(request)
    os.umask(request["umask"])
    signal.alarm(math.ceil(time_limit(request) or 0))
    libraries = Libraries(imports, at_start)
    obstacle = libraries.obstacle()
    signal.alarm(0)
    is_useless = libraries.seconds < MIN_IMPORT_SHARE * request["cold_seconds"]

    while True:
        status = 1
        if reason := obstacle or difference(first, request):
            process.note(request["report"], "cold", reason)
        elif is_useless:
            process.note(request["report"], "useless")
        elif pid := os.fork():
            status = wait(pid, client, request)
        else:
            client.close()
            os.close(launcher.LISTENER)
            return forked.Call(request, descriptors, libraries)

        for descriptor in descriptors:
            os.close(descriptor)
        with client, contextlib.suppress(OSError):  # the client may have been killed
            client.send(bytes([status]))
        client = socket.socket(fileno=launcher.accept())
        request, descriptors = receive(client)


def receive(client: socket.socket) -> tuple[dict[str, Any], list[int]]:
    """Returns what client.forward has sent."""
    message, ancillary, _, _ = client.recvmsg(launcher.MAX_REQUEST, socket.CMSG_SPACE(64), socket.MSG_CMSG_CLOEXEC)
    return marshal.loads(message), list(array.array("i", ancillary[0][2]))


def time_limit(request: dict[str, Any]) -> float | None:
    """The seconds after which the repetition of a cold call counts as hung. Other calls have Hone's own limit."""
    return 10 + 5 * request["cold_seconds"] if request["cold_seconds"] else None


def difference(first: dict[str, Any], request: dict[str, Any]) -> str:
    """Says how a call differs from the state in which the libraries were imported, or returns an empty string."""
    changed = {name for name, _ in first["environment"].items() ^ request["environment"].items()}
    if names := changed - forked.SHELL_VARIABLES:
        return f"the variable {min(names)} differs between calls, and a library may read it only once"
    if any(first[key] != request[key] for key in ("python", "options")):
        return "its interpreter differs between calls"
    if any(first[key] != request[key] for key in ("restrictions", "umask")):
        return "its command changes the limits or privileges of Python"
    return ""


def wait(pid: int, client: socket.socket, request: dict[str, Any]) -> int:
    """Returns a call's exit status. It ends the call if that hangs, or if its client or Hone has gone."""
    ended = linux.open_process(pid)
    ready = select.select([ended, client.fileno(), 0], [], [], time_limit(request))[0]
    os.close(ended)
    if not ready:
        process.note(request["report"], "unsafe", "a warm call hung")
    if ended not in ready:
        os.kill(pid, signal.SIGKILL)

    status = os.waitpid(pid, 0)[1]
    with contextlib.suppress(ChildProcessError):  # no orphan is left
        while os.waitpid(-1, os.WNOHANG)[0]:
            pass
        if status != 0:
            linux.kill_descendants()  # they could write into the folder of the repeated call
    return os.WEXITSTATUS(status) if os.WIFEXITED(status) else 128 + os.WTERMSIG(status)
