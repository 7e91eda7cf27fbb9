"""Greyscale images and a minimal PNG codec, shared by the generator, the gate and the training job."""

import struct
import zlib

PARTS = ("nut", "washer", "bolt")
"""The classes."""

SIZE = 12
"""The side of an image, in pixels."""

Picture = list[float]
"""SIZE * SIZE brightnesses from 0 to 1, row by row."""


def to_png(picture: Picture) -> bytes:
    """Encodes an 8-bit greyscale PNG. It is uncompressed, so that the bytes do not depend on the zlib version."""
    pixels = bytes(round(255 * min(1.0, max(0.0, p))) for p in picture)
    rows = b"".join(b"\0" + pixels[y * SIZE : (y + 1) * SIZE] for y in range(SIZE))  # 0: unfiltered
    header = struct.pack(">IIBBBBB", SIZE, SIZE, 8, 0, 0, 0, 0)  # 8 bits, greyscale, not interlaced
    signature = b"\x89PNG\r\n\x1a\n"
    return signature + _chunk(b"IHDR", header) + _chunk(b"IDAT", zlib.compress(rows, 0)) + _chunk(b"IEND", b"")


def from_png(content: bytes) -> Picture:
    """Reads what to_png wrote; anything else is a ValueError."""
    width = SIZE + 1  # each row begins with its filter type
    try:
        start = content.index(b"IDAT")
        (length,) = struct.unpack(">I", content[start - 4 : start])
        rows = zlib.decompress(content[start + 4 : start + 4 + length])
    except (ValueError, struct.error, zlib.error) as error:
        raise ValueError(f"not one of our PNGs: {error}") from error

    if len(rows) != SIZE * width or any(rows[::width]):
        raise ValueError(f"not one of our PNGs: expected {SIZE} x {SIZE} unfiltered gray pixels")
    return [p / 255 for y in range(SIZE) for p in rows[y * width + 1 : (y + 1) * width]]


def _chunk(kind: bytes, content: bytes) -> bytes:
    return struct.pack(">I", len(content)) + kind + content + struct.pack(">I", zlib.crc32(kind + content))
