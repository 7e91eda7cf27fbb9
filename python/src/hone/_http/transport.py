"""Sends each request to the leader, and retries with backoff while no server responds."""

from __future__ import annotations

import contextlib
import http.client
import json
import os
import time
from collections.abc import Iterator
from typing import IO, Any
from urllib.parse import urlencode

from ..errors import HoneError, Unavailable
from .nodes import DEFAULT_SERVER, Servers
from .project_server import ProjectServer
from .request import Elsewhere, Reached, Request, hang_up, send
from .retry import MAX_PAUSE, jitter, patiently
from .tokens import Untrusted, from_environment, from_login

PATIENCE = 30.0  # retry budget in seconds, for a server that has never responded
RESTART_PATIENCE = 300.0  # retry budget once a server has responded: it may be restarting
MAX_HOPS = 5  # redirects of one request
OTHER_NODE_TIMEOUT = 2.5  # seconds to wait when asking another node who leads
SELF_TIMEOUT = 0.4  # seconds within which a server responds unless it is paused
STATUS = "/v1/status"
LONG_POLL = 60.0  # seconds; the server's longest long poll
RESPONSE_TIMEOUT = 2 * LONG_POLL
LEADER_PROBE = Request("HEAD", STATUS, None, {})  # a follower redirects to the leader


class Transport:
    """The part of :class:`hone.Client` that sends requests; that class documents the arguments.

    Runs and datasets need only this part. They cannot import the client, because its rounds create runs.
    """

    _project: ProjectServer | None = None  # a checkpoint may have a pickled client without this attribute

    def __init__(self, server: str | None = None, *, patience: float | None = None, token: str | None = None) -> None:
        self._given = server or os.environ.get("HONE_SERVER", "")
        self._has_explicit_server = bool(server or token)  # a token lists its servers
        if token is None:
            token = from_environment() or from_login(self._given)

        self._token = token
        self._servers = Servers(self._given, token)
        self.server = str(self._servers)
        """The configured servers, without credentials. It is empty while a project's server is not running."""
        self._patience = patience
        self._has_responded = False

        # A server at the default address may be that of another project.
        names_server = self._given or self.server != DEFAULT_SERVER
        self._project = None if names_server else ProjectServer.find()
        self._follow_project()

    def _follow_project(self) -> None:
        """Points the client at its project's server, which may have another port after each start."""
        if self._project is None or (address := self._project.address()) == self.server:
            return
        if address:
            self._token = self._project.token() or self._token
            self._servers = Servers(address, self._token)
        self.server = address

    @property
    def patience(self) -> float:
        """The current retry budget of a request, in seconds."""
        if self._patience is not None:
            return self._patience
        return RESTART_PATIENCE if self._has_responded else PATIENCE

    @patience.setter
    def patience(self, seconds: float | None) -> None:
        self._patience = seconds

    def made_of(self) -> tuple[str, float, str]:
        """The arguments that recreate this client, with credentials: ``Client(server, patience=patience,
        token=token)``.

        >>> hone.Client("n1", patience=5, token="t").made_of()
        ('n1', 5, 't')
        """
        return self._given or self.server, self.patience, self._token

    def get(self, path: str, query: dict[str, str] | None = None) -> Any:
        """The JSON response to a GET of any API path; the server's ``/docs`` lists the paths.

        >>> client.get("/v1/spaces")                                            # doctest: +SKIP
        {'spaces': [{'name': 'parts', ...}]}
        """
        return self._json("GET", path, query, None)

    def post(self, path: str, body: Any, *, patience: float | None = None) -> Any:
        """The JSON response to a POST of a JSON body to any API path.

        >>> client.post("/v1/sql", {"query": "select 1"})["rows"]               # doctest: +SKIP
        [[1]]
        """
        return self._json("POST", path, None, json.dumps(body).encode(), patience)

    def _json(
        self, method: str, path: str, query: dict[str, str] | None, body: bytes | None, patience: float | None = None
    ) -> Any:
        headers = {"Content-Type": "application/json"} if body is not None else {}

        def attempt() -> Any:
            # The stream does not retry (patience=0), because this whole attempt is retried, also for a truncated body.
            with self.stream(method, path, query=query, body=body, headers=headers, patience=0) as response:
                try:
                    return json.loads(response.read())
                except (http.client.HTTPException, OSError) as error:
                    raise Unavailable(f"{method} {path}: the response was truncated: {error}") from None
                except (ValueError, RecursionError) as error:
                    raise HoneError(f"{method} {path}: malformed response: {error}") from None

        return patiently(attempt, self.patience if patience is None else patience)

    @contextlib.contextmanager
    def stream(
        self,
        method: str,
        path: str,
        *,
        query: dict[str, str] | None = None,
        body: bytes | None = None,
        headers: dict[str, str] | None = None,
        patience: float | None = None,
    ) -> Iterator[IO[bytes]]:
        """The body of a successful response, as a readable file.

        The request is retried until a response arrives; the caller must detect a truncated body.

        >>> with client.stream("GET", "/v1/datasets/parts/1/manifest") as body:  # doctest: +SKIP
        ...     header = body.readline()
        """
        request = Request(method, _request_target(path, query), body, headers or {})
        reply = patiently(lambda: self._try_servers(request), self.patience if patience is None else patience)
        _, response = reply  # the connection, and its response
        try:
            yield response
        finally:
            hang_up(reply)

    def _try_servers(self, request: Request) -> Reached:
        """Tries each server at most once, following redirects, until one responds."""
        self._follow_project()
        if self._project and not self.server:
            raise self._project.stopped()

        failures: dict[str, Unavailable] = {}  # of every server that has been tried
        for first in self._servers.turn():
            server = first
            hops = 0
            while server not in failures:
                try:
                    credentials = self._servers.credentials(server)
                    trust = self._servers.trust(server)
                    # While the server is silent, send calls _other_leader to learn whether the leader has changed.
                    reply = send(
                        server, request, credentials, self._other_leader, timeout=RESPONSE_TIMEOUT, trust=trust
                    )
                except Unavailable as error:
                    failures[server] = error
                    self._servers.failed(server)

                    if not (isinstance(error, Elsewhere) and error.server and hops < MAX_HOPS):
                        break  # go on to the next server
                    server = error.server  # follow the redirect to the leader
                    hops += 1
                except HoneError:  # the server works, but rejects the request
                    self._servers.answered(server)
                    raise
                else:
                    self._servers.answered(server)
                    self._has_responded = True
                    return reply

        raise _combined_error(failures)

    def _other_leader(self, server: str) -> str:
        """Asks another node who leads while ``server`` is silent. Returns the leader if it is another server, or ""."""
        others = [other for other in self._servers.turn() if other != server]
        if not others:
            return ""

        leader = self._query_leader(jitter.choice(others), OTHER_NODE_TIMEOUT)
        # The other node may know this server by another address. So ask this server too: if it answers as the leader,
        # keep waiting.
        if leader in ("", server) or self._query_leader(server, SELF_TIMEOUT) == server:
            return ""
        return leader

    def _query_leader(self, server: str, timeout: float) -> str:
        """The leader according to ``server``, possibly itself; "" if it does not respond in time."""
        try:
            credentials = self._servers.credentials(server)
            trust = self._servers.trust(server)
            hang_up(send(server, LEADER_PROBE, credentials, timeout=timeout, trust=trust))
        except Elsewhere as redirect:
            return redirect.server
        except HoneError:
            return ""

        return server

    def _get_through_outages(
        self, path: str, query: dict[str, str] | None = None, deadline: float | None = None
    ) -> Any:
        """Like :meth:`get`, but a server that has responded before may be down until the deadline, or indefinitely.

        If the user has set a patience, that applies instead.
        """
        while True:
            remaining = RESTART_PATIENCE if deadline is None else max(0.0, deadline - time.monotonic())
            try:
                return self._json("GET", path, query, None, min(self.patience, remaining))
            except Unavailable:
                # Retries stop before the deadline if the server asks for a longer pause than remains.
                expired = deadline is not None and time.monotonic() + MAX_PAUSE >= deadline
                user_set_budget = self._patience is not None
                if user_set_budget or not self._has_responded or expired:
                    raise


def _combined_error(failures: dict[str, Unavailable]) -> HoneError:
    """The error of a request that failed on every server. ``failures`` has each server's error."""
    server, first = next(iter(failures.items()))
    if all(isinstance(failure, Untrusted) for failure in failures.values()):
        return HoneError(first.detail)  # not Unavailable: a retry would not help

    # The status is 0 if no server sent an HTTP response.
    status = max(error.status for error in failures.values())
    hint = "" if status else " (hone serve starts one; HONE_SERVER names another)"
    if len(failures) == 1:
        return first if status else Unavailable(f"no server answers at {server}: {first.detail}{hint}")

    details = "; ".join(f"{url}: {failure.detail}" for url, failure in failures.items())
    return Unavailable(f"no server is available: {details}{hint}", status=status)


def _request_target(path: str, query: dict[str, str] | None) -> str:
    return path + ("?" + urlencode(query) if query else "")
