"""Token strings, and TLS connections that trust only the CA that a token pins."""

from __future__ import annotations

import base64
import binascii
import contextlib
import hashlib
import http.client
import os
import re
import ssl
import zlib
from collections.abc import Iterator
from dataclasses import dataclass
from urllib.parse import SplitResult

from ..errors import HoneError, Unavailable, problem

PREFIX = "hone1_"
PROTOCOLS = ["hone-pinned", "http/1.1"]  # the first asks a node for its certificate from the cluster's CA
CERTIFICATE_DATES = (9, 10)  # OpenSSL's codes for "not yet valid" and "expired"


@dataclass(frozen=True)
class Token:
    """The public part of a token string: the nodes' URLs, and the SHA-256 of each trusted CA's public key."""

    servers: tuple[str, ...]
    pins: tuple[bytes, ...]


def parse(text: str) -> Token | None:
    """Decodes a Hone token, as ``api.ParseToken`` does in Go. Returns None for any other bearer token."""
    if not text.startswith(PREFIX):
        return None

    with contextlib.suppress(ValueError, IndexError):
        raw = base64.urlsafe_b64decode(text.removeprefix(PREFIX) + "==")
        if zlib.crc32(raw[:-4]).to_bytes(4, "big") == raw[-4:]:
            # The layout is: flags and secret (33 bytes), the ID's length and the ID, the number of pins and 32 bytes
            # for each, the comma-separated servers, and a CRC-32.
            pins_start = 35 + raw[33]
            pins_end = pins_start + 32 * raw[pins_start - 1]
            pins = tuple(raw[offset : offset + 32] for offset in range(pins_start, pins_end, 32))
            servers = raw[pins_end:-4].decode().split(",")
            return Token(tuple(filter(None, servers)), pins)

    raise HoneError("the token is truncated or mistyped (copy the whole line that hone token create printed)")


def from_environment() -> str:
    """``HONE_TOKEN``, or else the contents of the file that ``HONE_TOKEN_FILE`` names, or else ""."""
    token = os.environ.get("HONE_TOKEN", "").strip()
    path = os.environ.get("HONE_TOKEN_FILE", "")
    if token or not path:
        return token
    if path.startswith(PREFIX):
        raise HoneError("HONE_TOKEN_FILE is a token, not the name of a file (set HONE_TOKEN instead)")

    try:
        with open(path, encoding="ascii", errors="replace") as file:
            lines = file.read().strip().splitlines()
    except OSError as error:
        raise HoneError(f"HONE_TOKEN_FILE: {error}") from None

    if len(lines) != 1:
        raise HoneError(f"HONE_TOKEN_FILE: {path} must contain a token on one line, and nothing else")
    return lines[0]


def from_login(servers: str) -> str:
    """The token that ``hone login`` saved, or "" if there is none or it is not for all of ``servers``."""
    folder = os.environ.get("XDG_CONFIG_HOME") or os.path.expanduser("~/.config")
    with contextlib.suppress(OSError, HoneError), open(f"{folder}/hone/token", encoding="latin-1") as file:
        text = file.read().strip()
        token = parse(text)
        given = [server.rstrip("/") for server in servers.replace(",", " ").split()]
        if token and all(server in token.servers or f"https://{server}" in token.servers for server in given):
            return text
    return ""


class Untrusted(Unavailable):
    """A server's certificate was rejected, so nothing was sent to it."""


@dataclass(frozen=True)
class Trust:
    """Which certificates a server may present: one from a pinned CA or, if ``public``, from one of the system's."""

    pins: tuple[bytes, ...] = ()
    public: bool = True


# The context that last verified each server. It is not part of a client, because contexts cannot be pickled.
_verified: dict[tuple[str, Trust], ssl.SSLContext] = {}


def connect(url: SplitResult, trust: Trust, timeout: float) -> http.client.HTTPConnection:
    """Opens a verified TLS connection. Raises Untrusted if the certificate is rejected."""
    reason = ""
    for context in _contexts(url, trust, timeout):
        connection = http.client.HTTPSConnection(url.hostname or "", url.port, timeout=timeout, context=context)
        try:
            connection.connect()
        except ssl.SSLCertVerificationError as error:
            connection.close()
            if error.verify_code in CERTIFICATE_DATES:
                reason = f"{error.verify_message} (check the clocks of both machines, or renew it if it is your own)"
            elif not trust.pins:
                reason = f"{error.verify_message} (for a secure cluster, set HONE_TOKEN or HONE_TOKEN_FILE)"
        else:
            _verified[url.netloc, trust] = context
            return connection

    # Without pins, any failed attempt has set a reason, so this one is for a client that has pins.
    reason = reason or (
        f"its certificate is not from the CA that the token pins ({trust.pins[0][:6].hex()}): "
        "the token is for another cluster, the cluster has a new CA, or a proxy terminates TLS"
    )
    raise Untrusted(f"the server at {url.netloc} is not trusted: {reason}")


def _contexts(url: SplitResult, trust: Trust, timeout: float) -> Iterator[ssl.SSLContext]:
    """The contexts to try, cheapest first."""
    cached = _verified.get((url.netloc, trust))
    if cached:
        yield cached
    if trust.public:
        yield ssl.create_default_context()

    if not trust.pins:
        return

    # A token has only the hashes of its CAs, so the certificates are downloaded from the server.
    pinned = [der for der in _offered_cas(url, timeout) if _pin(der) in trust.pins]
    if pinned:
        context = _node_context()
        context.load_verify_locations(cadata=b"".join(pinned))
        yield context


def _node_context() -> ssl.SSLContext:
    """A context that ignores host names: a cluster's CA certifies only its nodes, so any address may lead to one."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname = False
    context.set_alpn_protocols(PROTOCOLS)
    return context


def _offered_cas(url: SplitResult, timeout: float) -> list[bytes]:
    """The CA certificates that a server claims, as DER. The request is unverified, and so carries no credentials."""
    context = _node_context()
    context.verify_mode = ssl.CERT_NONE
    connection = http.client.HTTPSConnection(url.hostname or "", url.port, timeout=timeout, context=context)
    with contextlib.closing(connection):
        connection.request("GET", url.path + "/ca.pem")
        response = connection.getresponse()
        text = response.read(1 << 16)

    # Only a temporary failure, such as a 503, is raised. Any other response is searched for certificates.
    failure = problem(response.status, "", b"", {})
    if isinstance(failure, Unavailable):
        raise failure

    try:
        return [base64.b64decode(block) for block in re.findall(rb"-BEGIN CERTIFICATE-+([^-]*)", text)]
    except binascii.Error:
        return []


def _pin(certificate: bytes) -> bytes:
    """The SHA-256 of a DER certificate's SubjectPublicKeyInfo (RFC 5280, 4.1), or b"" if it is malformed.

    The parser is strict, so that OpenSSL cannot find another key or a second certificate in the same bytes.
    """
    try:
        # Enter the certificate and its signed part, and skip the fields before the key. 0x30 is the tag of a SEQUENCE.
        start, end = _element(certificate, 0, 0x30)
        offset, _ = _element(certificate, start, 0x30)
        for tag in (0xA0, 0x02, 0x30, 0x30, 0x30, 0x30):  # version, serial number, algorithm, issuer, validity, subject
            _, offset = _element(certificate, offset, tag)
        key = certificate[offset : _element(certificate, offset, 0x30)[1]]
    except (ValueError, IndexError):
        return b""

    return hashlib.sha256(key).digest() if end == len(certificate) else b""


def _element(der: bytes, offset: int, tag: int) -> tuple[int, int]:
    """Where the contents of the element at ``offset`` start and end."""
    if der[offset] != tag or der[offset + 1] == 0x80:  # 0x80 is an indefinite length
        raise ValueError("not the expected DER element")

    start = offset + 2
    length = der[offset + 1]
    if length > 0x80:  # the long form: the lower seven bits count the bytes of the length
        start += length - 0x80
        length = int.from_bytes(der[offset + 2 : start], "big")
    return start, start + length
