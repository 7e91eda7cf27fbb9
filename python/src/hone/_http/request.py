"""Sends one request to one server, over a new connection."""

from __future__ import annotations

import contextlib
import getpass
import http.client
import io
import os
import selectors
import socket
import time
from collections.abc import Callable
from dataclasses import dataclass
from typing import TYPE_CHECKING, cast
from urllib.parse import SplitResult, quote, urlsplit

from ..errors import HoneError, Unavailable, problem
from .nodes import redirected
from .retry import jitter
from .tokens import Trust, connect

if TYPE_CHECKING:
    from _typeshed import WriteableBuffer


# Durations are in seconds.
FIRST_LEADER_CHECK = 0.6  # silence before other nodes are asked who leads; an election has usually ended by then
LEADER_CHECK_INTERVAL = 1.0
CONNECT_TIMEOUT = 5.0
IDLE_TIMEOUT = 30.0  # in the middle of a request or a response
CONTINUE_TIMEOUT = 1.0  # for the interim response 100 Continue
LARGE_BODY = 1 << 16  # bodies of more bytes are sent with Expect: 100-continue
PUBLIC = Trust()  # trusts the system's certificate authorities only

# A successful response whose body is still unread, with its connection. hang_up closes both.
Reached = tuple[http.client.HTTPConnection, http.client.HTTPResponse]


@dataclass(frozen=True)
class Request:
    """An HTTP request, independent of the server."""

    method: str
    target: str
    body: bytes | None
    headers: dict[str, str]


class Elsewhere(Unavailable):
    """This server is not the leader; ``server`` names the one that is."""

    def __init__(self, why: str, server: str) -> None:
        super().__init__(why, status=503)
        self.server = server


def _author() -> str:
    """The percent-encoded name that a server without tokens records in its audit log."""
    try:
        return quote(os.environ.get("HONE_AUTHOR") or getpass.getuser(), errors="replace")
    except (ImportError, KeyError, OSError):  # the user has no name, as in some containers
        return ""


def send(
    server: str,
    request: Request,
    credentials: str = "",
    elsewhere: Callable[[str], str] | None = None,
    *,
    timeout: float,
    trust: Trust = PUBLIC,
) -> Reached:
    """Sends a request to one server, once. Raises HoneError for a non-2xx response, and Unavailable for none.

    A server that is silent for ``timeout`` counts as down. While it is silent, other nodes are asked who leads, and the
    wait ends as soon as another server does. ``elsewhere`` does the asking: it returns the other leader, or "".
    """
    url = urlsplit(server)
    connection = _connect(url, trust, min(timeout, CONNECT_TIMEOUT))
    headers = {"User-Agent": "hone-python", "Hone-Author": _author(), "Connection": "close", **request.headers}
    if credentials:
        headers["Authorization"] = credentials

    try:
        sock = connection.sock  # the connection drops this reference once it has the response
        sock.settimeout(IDLE_TIMEOUT)
        response = _send_request(connection, url.path, request, headers)
        if response is None:
            _wait_for_response(connection, server, elsewhere, timeout)
            sock.settimeout(timeout)  # with TLS, a readable socket does not mean that the response has begun
            response = connection.getresponse()
            sock.settimeout(IDLE_TIMEOUT)

        is_html = (response.getheader("Content-Type") or "").startswith("text/html")  # the API never returns HTML
        is_success = response.status // 100 == 2
        if is_success and not is_html:
            return connection, response
        text = response.read(1 << 20)  # the body of an error, of which 1 MiB is plenty
    except Elsewhere:
        connection.close()
        raise
    except (OSError, http.client.HTTPException) as error:
        connection.close()
        raise Unavailable(str(error) or type(error).__name__) from None

    connection.close()
    if response.status in (307, 308):
        leader = redirected(server, request.target, response.getheader("Location") or "")
        raise Elsewhere(f"it names {leader} as the leader", leader)

    failure = problem(response.status, response.getheader("Content-Type") or "", text, dict(response.getheaders()))
    if is_success:  # a web page, such as a proxy's login page
        raise HoneError(f"{server}: {failure.detail} (check the server's URL and any proxy in front of it)")
    raise failure


def hang_up(reached: Reached) -> None:
    """Closes the response and its connection."""
    for resource in reversed(reached):
        resource.close()


def _connect(url: SplitResult, trust: Trust, timeout: float) -> http.client.HTTPConnection:
    try:
        if url.scheme == "https":
            return connect(url, trust, timeout)
        connection = http.client.HTTPConnection(url.hostname or "", url.port, timeout=timeout)
        connection.connect()
    except (OSError, http.client.HTTPException) as error:
        raise Unavailable(str(error) or type(error).__name__) from None

    return connection


def _send_request(
    connection: http.client.HTTPConnection, path: str, request: Request, headers: dict[str, str]
) -> http.client.HTTPResponse | None:
    """Sends the request, a large body only after 100 Continue or a timeout. Returns any early response."""
    with contextlib.suppress(BrokenPipeError, ConnectionResetError):  # a server that rejects a request stops reading it
        if request.body is None or len(request.body) <= LARGE_BODY:
            connection.request(request.method, path + request.target, request.body, headers)
            return None

        large = {"Content-Length": str(len(request.body)), "Expect": "100-continue"}
        connection.request(request.method, path + request.target, None, {**headers, **large})
        response = _early_response(connection, request.method)
        if response:
            return response
        connection.send(request.body)

    return None


def _wait_for_response(
    connection: http.client.HTTPConnection, server: str, find_leader: Callable[[str], str] | None, timeout: float
) -> None:
    """Waits until a response is readable. Raises Elsewhere if another server becomes the leader meanwhile."""
    end = time.monotonic() + timeout
    wait = FIRST_LEADER_CHECK if find_leader else timeout
    with selectors.DefaultSelector() as selector:
        selector.register(connection.sock, selectors.EVENT_READ)
        while not selector.select(min(wait, end - time.monotonic())):
            if time.monotonic() >= end:
                raise TimeoutError(f"no response within {timeout:g} s")

            leader = find_leader(server) if find_leader else ""
            if leader:
                raise Elsewhere(f"no response, and {leader} is now the leader", leader)
            wait = LEADER_CHECK_INTERVAL * jitter.uniform(0.5, 1.0)


def _early_response(connection: http.client.HTTPConnection, method: str) -> http.client.HTTPResponse | None:
    """The server's early response to Expect: 100-continue; None if it accepts the body or does not respond in time."""
    # http.client skips 100 Continue and waits for the final response, so the status line is read by hand.
    connection.sock.settimeout(CONTINUE_TIMEOUT)
    try:
        first = connection.sock.recv(1)
    except TimeoutError:
        return None
    finally:
        connection.sock.settimeout(IDLE_TIMEOUT)

    # Read without a buffer, so that no byte of the final response is consumed.
    rest = connection.sock.makefile("rb", 0)
    line = first + rest.readline()
    if line.split()[1:2] == [b"100"]:
        while rest.readline().strip():  # skip the interim response's headers
            pass
        return None

    response = http.client.HTTPResponse(cast(socket.socket, _ReplayedResponse(line, rest)), method=method)
    response.begin()
    return response


class _ReplayedResponse(io.RawIOBase):
    """A socket substitute for http.client that replays an already consumed status line."""

    def __init__(self, line: bytes, rest: socket.SocketIO) -> None:
        self._line = line
        self._rest = rest

    def makefile(self, _: str) -> io.BufferedReader:
        return io.BufferedReader(self)

    def readable(self) -> bool:
        return True

    def readinto(self, buffer: WriteableBuffer) -> int | None:
        if not self._line:
            return self._rest.readinto(buffer)

        with memoryview(buffer) as view:
            size = min(len(view), len(self._line))
            view[:size] = self._line[:size]
            self._line = self._line[size:]
        return size

    def close(self) -> None:
        self._rest.close()
        super().close()
