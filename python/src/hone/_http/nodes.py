"""A client's list of cluster nodes, with leader tracking."""

from __future__ import annotations

import base64
import ipaddress
from urllib.parse import SplitResult, unquote, urljoin, urlsplit

from ..errors import HoneError, Unavailable, hidden
from .tokens import Token, Trust, parse

DEFAULT_SERVER = "http://127.0.0.1:7070"

# The most servers to remember that were not configured, but named in a redirect.
MAX_LEARNT = 8


class Servers:
    """The configured servers, and the leaders that they redirected the client to.

    Threads share it without a lock: each change replaces the whole order, so at worst a race makes the client try the
    wrong server first.

    >>> servers = Servers("n1:7070, https://n2")
    >>> servers.turn()
    ('http://n1:7070', 'https://n2')
    >>> servers.answered("http://n3")
    >>> servers.turn()
    ('http://n3', 'http://n1:7070', 'https://n2')
    """

    def __init__(self, given: str, token: str = "") -> None:
        token = token.strip()
        self._bearer = f"Bearer {token}" if token else ""
        hone_token = parse(token)  # None for a proxy's token
        # A Hone token lists the cluster's servers, and pins: the certificate authorities (CAs) to trust.
        self._token = hone_token or Token((), ())
        self._credentials: dict[str, str] = {}  # the Authorization header of each configured server

        entries = given.split(",") if given.strip() else self._token.servers
        default_scheme = "https" if hone_token else "http"
        for entry in filter(None, map(str.strip, entries)):
            # A password may contain a comma, so an error must not show any single entry of such a list.
            shown = hidden(given) if "@" in given else entry
            server, basic_auth = _split_credentials(entry, shown, default_scheme)
            if hone_token and server not in hone_token.servers and not _is_private(server):
                raise HoneError(
                    f"{server} would receive the token unencrypted "
                    "(write https://, or omit the server and HONE_SERVER to use the token's addresses)"
                )
            self._credentials.setdefault(server, basic_auth or self._bearer)

        if not self._credentials:
            self._credentials[DEFAULT_SERVER] = self._bearer

        self._given = tuple(self._credentials)
        self._order = self._given
        self.leader = ""
        """The server that responded last."""

    def __str__(self) -> str:
        return ",".join(self._given)

    def credentials(self, server: str) -> str:
        """The ``Authorization`` header for a server.

        A server that was not configured gets the token only over TLS, and only if the token pins a CA.

        >>> servers = Servers("http://ann:secret@n1,n2", token="t")
        >>> servers.turn()
        ('http://n1', 'http://n2')
        >>> [servers.credentials(f"http://n{i}") for i in (1, 2, 3)]
        ['Basic YW5uOnNlY3JldA==', 'Bearer t', '']
        """
        pinned = self._token.pins and server.startswith("https://")
        return self._credentials.get(server, self._bearer if pinned else "")

    def trust(self, server: str) -> Trust:
        """The certificates that a server may present.

        If the token pins a CA, a public certificate is accepted only from a server that the user added.
        """
        added = server in self._given and server not in self._token.servers
        return Trust(self._token.pins, public=added or not self._token.pins)

    def turn(self) -> tuple[str, ...]:
        """The order in which to try the servers: the last one that responded, then the others."""
        return self._order

    def answered(self, server: str) -> None:
        """Records that a server is, or is reported to be, the leader, so that it is tried first."""
        order = self._order
        if server in order:
            index = order.index(server)
            self._order = order[index:] + order[:index]
        else:
            discovered = [other for other in order if other not in self._given]
            evicted = discovered[-1] if len(discovered) == MAX_LEARNT else ""
            self._order = (server, *(other for other in order if other != evicted))

        self.leader = server

    def failed(self, server: str) -> None:
        """Records that a server is down or not the leader. The next is tried first; a discovered one is forgotten."""
        order = self._order
        if server not in self._given:
            self._order = tuple(other for other in order if other != server)
        elif order[0] == server:
            self._order = order[1:] + order[:1]

        if self.leader == server:
            self.leader = ""


def redirected(server: str, target: str, location: str) -> str:
    """The server to which a node redirects the request for ``server`` + ``target``.

    A node redirects only the same request to the leader; any other redirect is not followed.

    >>> redirected("http://n1", "/v1/sql", "http://n2:7070/v1/sql")
    'http://n2:7070'
    """
    try:
        url = urlsplit(urljoin(server + target, location))
        valid = bool(location and url.hostname and url.username is None and url.port != 0)
    except ValueError:
        valid = False

    if not valid:
        raise Unavailable(f"redirected to {hidden(location)!r}, which is not a valid URL", status=503)
    if url.scheme != urlsplit(server).scheme:
        raise Unavailable(f"redirected to {location}, which uses another scheme: if intended, use that URL", status=503)
    if not url.geturl().endswith(target):
        raise Unavailable(f"redirected to {location}, which has a different path or query", status=503)
    return url.geturl().removesuffix(target)


def _is_private(server: str) -> bool:
    """Whether traffic to a server is safe from eavesdropping: it uses TLS or loopback."""
    url = urlsplit(server)
    if url.scheme == "https" or url.hostname == "localhost":
        return True

    try:
        return ipaddress.ip_address(url.hostname or "").is_loopback
    except ValueError:
        return False


def _split_credentials(given: str, shown: str, scheme: str) -> tuple[str, str]:
    """Splits a server's URL into the URL without credentials and the Basic ``Authorization`` header for them.

    ``shown`` is the URL as an error may quote it. ``scheme`` applies if the URL has none.
    """
    server = given if "://" in given else f"{scheme}://{given}"
    try:
        url: SplitResult = urlsplit(server)
        valid = url.scheme in ("http", "https") and url.hostname and url.port != 0
    except ValueError:
        valid = False

    if not valid or url.query or url.fragment:
        escape = "; in a password write %2C for a comma, and percent-encode other reserved characters as %XX"
        raise HoneError(
            f"{shown!r} is not a server's URL, as in {DEFAULT_SERVER}, or a comma-separated list"
            + (escape if shown != given else "")
        )

    user, separator, host = url.netloc.rpartition("@")
    address = url._replace(netloc=host).geturl().rstrip("/")
    if not separator:
        return address, ""

    name, _, password = user.partition(":")
    encoded = base64.b64encode(f"{unquote(name)}:{unquote(password)}".encode()).decode()
    return address, f"Basic {encoded}"
