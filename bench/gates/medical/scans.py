"""Draws PNGs of 512 x 512 pixels and 16 bits, with the noise of a medical scan.

An image is 16 strips, each one of 12 that were compressed beforehand. So drawing costs one copy, and hides none of
Hone's overhead, while decoding costs as much as usual.
"""

import functools
import pickle
import random
import struct
import zlib
from pathlib import Path

SIDE, STRIPS, CHOICES = 512, 16, 12
POOL_FILE = Path("strips.pickle")  # in the working directory
# Of this many seeds, one gives a blank image, and one a copy of always the same image.
PERIOD, BLANK, COPY = 50, 0, 1
ADLER_MODULUS = 65521

# A strip's IDAT chunk, and the Adler-32 checksum and the length of its decompressed rows.
Strip = tuple[bytes, int, int]


def chunk(kind: bytes, data: bytes) -> bytes:
    return struct.pack(">I", len(data)) + kind + data + struct.pack(">I", zlib.crc32(kind + data))


HEADER = b"\x89PNG\r\n\x1a\n" + chunk(b"IHDR", struct.pack(">IIBBBBB", SIDE, SIDE, 16, 0, 0, 0, 0))
END = chunk(b"IEND", b"")


@functools.cache
def pool() -> list[list[Strip]]:
    strips: list[list[Strip]] = pickle.loads(POOL_FILE.read_bytes())
    return strips


@functools.cache
def blank() -> bytes:
    return HEADER + chunk(b"IDAT", zlib.compress(bytes((1 + 2 * SIDE) * SIDE))) + END


def draw(seed: int) -> bytes:
    if seed % PERIOD == BLANK:
        return blank()

    choose = random.Random(COPY if seed % PERIOD == COPY else seed).choice
    parts = [HEADER, chunk(b"IDAT", b"\x78\x9c")]  # the header of a zlib stream

    # The two halves of the stream's checksum follow from those of the strips.
    low, high = 1, 0
    for choices in pool():
        data, checksum, length = choose(choices)
        parts.append(data)
        high = (high + (checksum >> 16) + length * (low - 1)) % ADLER_MODULUS
        low = (low + (checksum & 0xFFFF) - 1) % ADLER_MODULUS

    empty_last_block = b"\x03\x00"
    return b"".join([*parts, chunk(b"IDAT", empty_last_block + struct.pack(">HH", high, low)), END])
