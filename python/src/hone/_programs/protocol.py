"""What generators and gates share: the request loop of the program protocol, on the standard streams."""

from __future__ import annotations

import functools
import json
import logging
import os
import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from threading import Lock
from typing import IO, Any, cast

from ..blame import explained
from ..errors import HoneError
from . import notices
from .awaitables import Waiter
from .concurrency import Concurrent, Request
from .notices import Send
from .requests import Questions

PROTOCOL = 1


class Program:
    """A user function with its protocol description."""

    asked: str  # the message type of its work requests

    def __init__(self, fn: Callable[[Any], Any], description: dict[str, Any], concurrency: int = 0) -> None:
        self._fn = fn
        self._concurrency = concurrency
        self._waiter = Waiter()
        self.description = {"type": "description", "protocol": PROTOCOL, **description}
        """What the program answers to ``describe``."""
        functools.update_wrapper(cast("Callable[[Any], Any]", self), fn)

    def _description_response(self) -> dict[str, Any]:
        """The response to ``describe``, with what the function needs."""
        return self.description

    def _handle_requests(self, requests: Questions, send: Send) -> None:
        """Handles requests in order, until the input ends."""
        raise NotImplementedError

    def _concurrent_request(self, request: dict[str, Any]) -> Request:
        """A work request, as a concurrent program handles it."""
        raise NotImplementedError

    def _serve(self, requests: Questions, send: Send) -> None:
        """Handles requests until the input ends: concurrently if the function allows it, else in order."""

        def read(line: bytes) -> Request | None:
            """Returns a line's work request. Responds to any other line at once."""
            request: dict[str, Any] = {}
            try:
                request = parse_request(line)
                if request.get("type") == self.asked:
                    return self._concurrent_request(request)
                self._describe(request, send)
            except Exception as error:
                send({**explained(error), "id": str(request.get("id", ""))})

            return None

        try:
            with notices.sending(send):
                if self._concurrency:
                    Concurrent(self._fn, self._concurrency, send).run(requests, read)
                else:
                    self._handle_requests(requests, send)
        finally:
            self._waiter.close()

    def _describe(self, request: dict[str, Any], send: Send) -> None:
        """Responds to ``describe``. Raises HoneError for any other request."""
        kind = request.get("type")
        if kind != "describe":
            raise HoneError(f"{kind!r} is not a request that a {type(self).__name__.lower()} supports")
        if request.get("protocol") != PROTOCOL:
            raise HoneError(f"protocol {request.get('protocol')} was requested; this package supports {PROTOCOL}")

        response = self._description_response()
        if self._concurrency:
            response = {**response, "concurrency": self._concurrency}
        send(response)


def serve_standard_streams(program: Program) -> None:
    """Answers requests until standard input ends."""
    # Python prints a bare message unless logging is configured, and Hone's log prefers lines that name their level.
    if logging.lastResort:
        logging.lastResort.setFormatter(logging.Formatter("%(levelname)s: %(message)s"))

    try:
        with _standard_streams() as (requests, responses):
            write_lock = Lock()

            def send(message: dict[str, Any]) -> None:
                text = json.dumps(message, ensure_ascii=False, allow_nan=False, separators=(",", ":"))
                with write_lock:
                    responses.write(text.encode() + b"\n")
                    responses.flush()

            program._serve(Questions(requests, responses.fileno()), send)
    except BrokenPipeError:
        pass  # Hone has exited, so responses have no reader


def parse_request(line: bytes) -> dict[str, Any]:
    request = json.loads(line.decode())
    return request if isinstance(request, dict) else {}


@contextmanager
def _standard_streams() -> Iterator[tuple[int, IO[bytes]]]:
    """Reserves the standard streams for the protocol. Other code meanwhile reads /dev/null and prints to stderr."""
    # Unlike file descriptors 0 and 1, the duplicates are not inherited by child processes.
    inherited_in = os.dup(0)
    inherited_out = os.dup(1)
    stdin = sys.stdin
    stdout = sys.stdout

    devnull = os.open(os.devnull, os.O_RDONLY)
    os.dup2(devnull, 0)
    os.close(devnull)
    os.dup2(2, 1)
    stdout.flush()  # after the redirect, so that output buffered during import goes to stderr too
    sys.stdin = open(os.devnull)  # noqa: SIM115
    sys.stdout = sys.stderr

    with open(inherited_out, "wb") as responses:
        try:
            yield inherited_in, responses
        finally:
            os.dup2(inherited_in, 0)
            os.close(inherited_in)
            os.dup2(inherited_out, 1)
            sys.stdin.close()
            sys.stdin = stdin
            sys.stdout = stdout
