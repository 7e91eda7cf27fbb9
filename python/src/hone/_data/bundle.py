"""The bytes of samples: a tar in WebDataset layout, and the digest of a sample's content."""

from __future__ import annotations

import hashlib
import re
from collections.abc import Iterator, Mapping
from typing import Protocol

from .._utils.keys import Known
from ..errors import HoneError, Unavailable

BLOCK = 512  # a tar consists of blocks of this size, and a block of zeros ends it
MAX_MEMBER = 64 << 20
MAX_MEMBERS = 64
MEMBER_NAME = re.compile(r"(?=.{1,32}\Z)[a-z0-9_-]+(\.[a-z0-9_-]+)*\Z")


class Stream(Protocol):
    """What samples are read from."""

    def read(self, size: int, /) -> bytes: ...


class Torn(Unavailable):
    """A truncated stream, as opposed to a malformed one."""


def sample_digest(members: Mapping[str, bytes]) -> str:
    """The digest of a sample's content, which is independent of its key and of the order of its members.

    >>> sample_digest({"label.json": b"3"})
    'sha256:c5eedffd2b624ea2f5c2bd8520cc04a54cf8f9903e5cff44aa7af5c8f0a5f99f'
    """
    digest = hashlib.sha256(b"hone/sample/1")
    for name in sorted(members, key=str.encode):
        for part in (name.encode(), members[name]):
            digest.update(len(part).to_bytes(8, "big"))
            digest.update(part)
    return "sha256:" + digest.hexdigest()


def read_samples(stream: Stream) -> Iterator[tuple[str, dict[str, bytes]]]:
    """The key and members of each sample of a tar.

    The members of a sample are adjacent, sorted by name, and share the prefix before the first dot. Raises Torn if the
    stream is truncated, and HoneError if it is not such a tar.
    """
    key = ""
    last_member = ""
    members = Known[bytes]()
    while (header := _read_exactly(stream, BLOCK)) != bytes(BLOCK):
        name, size = _parse_header(header)
        prefix, _, member = name.partition(".")

        # A new key starts a new sample. So does a name out of order: samples of two campaigns may have equal keys.
        if members and (prefix != key or member <= last_member):
            yield key, members
            members = Known()

        if len(members) == MAX_MEMBERS:
            raise HoneError(f"samples: {key} has more than {MAX_MEMBERS} members")

        members[member] = _read_exactly(stream, size)
        _read_exactly(stream, -size % BLOCK)  # the padding
        key = prefix
        last_member = member

    if members:
        yield key, members


def _parse_header(block: bytes) -> tuple[str, int]:
    """The name and size of a member. Accepts little more of the tar format than what Hone writes."""
    # The offsets are those of a ustar header. Its checksum counts its own field as eight spaces.
    raw_name = block[:100].rstrip(b"\0")
    raw_size = block[124:135]
    kind = block[156:157]
    checksum = sum(block) - sum(block[148:156]) + 8 * ord(" ")

    try:
        name = raw_name.decode("ascii")
        size = int(raw_size, 8)
        stored_checksum = int(block[148:154], 8)
    except ValueError:
        name = ""
        size = -1
        stored_checksum = -1

    key, dot, member = name.partition(".")
    is_regular_file = stored_checksum == checksum and kind == b"0"
    has_valid_name = key and dot and MEMBER_NAME.match(member)
    if not (is_regular_file and has_valid_name):
        raise HoneError(f"samples: {raw_name!r} is not a member of a sample")
    if not 0 <= size <= MAX_MEMBER:
        raise HoneError(f"samples: {name} has {size} bytes; at most {MAX_MEMBER} are allowed")
    return name, size


def _read_exactly(stream: Stream, size: int) -> bytes:
    """Reads exactly ``size`` bytes, across short reads."""
    chunks = []
    remaining = size
    while remaining:
        try:
            chunk = stream.read(remaining)
        except Exception as error:  # http.client raises many types
            raise Torn(str(error) or type(error).__name__) from error
        if not chunk:
            raise Torn(f"the response was truncated: {remaining} of {size} bytes are missing")
        chunks.append(chunk)
        remaining -= len(chunk)

    return b"".join(chunks)
