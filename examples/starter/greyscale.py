"""Reads and writes 8-bit greyscale PNG files, so that the starter needs no packages. Use Pillow in your own scripts."""

import struct
import zlib


def write(path: str, rows: list[list[float]]) -> None:
    """Writes brightnesses from 0 to 1."""
    header = struct.pack(">IIBBBBB", len(rows[0]), len(rows), 8, 0, 0, 0, 0)
    pixels = b"".join(b"\0" + bytes(round(255 * min(1, max(0, value))) for value in row) for row in rows)
    content = b"\x89PNG\r\n\x1a\n"
    for chunk in b"IHDR" + header, b"IDAT" + zlib.compress(pixels), b"IEND":
        content += struct.pack(">I", len(chunk) - 4) + chunk + struct.pack(">I", zlib.crc32(chunk))
    with open(path, "wb") as file:
        file.write(content)


def read(path: str) -> list[float]:
    """Returns the brightnesses of a small image, row by row."""
    with open(path, "rb") as file:
        content = file.read()
    width, height, depth, colours = struct.unpack(">IIBB", content[16:26])
    if (depth, colours) != (8, 0):
        raise ValueError(f"{path} is no 8-bit greyscale PNG")
    data = zlib.decompressobj().decompress(content[content.index(b"IDAT") + 4 :])

    # A row has the number of a filter, and each pixel's difference from that filter's prediction. These lists begin
    # with a 0, for the pixel to the left of the image.
    pixels: list[int] = []
    previous = [0] * (width + 1)
    for y in range(height):
        kind, *differences = data[y * (width + 1) : (y + 1) * (width + 1)]
        row = [0]
        for difference, above, corner in zip(differences, previous[1:], previous):
            row.append((difference + predict(kind, row[-1], above, corner)) % 256)
        pixels += row[1:]
        previous = row
    return [pixel / 255 for pixel in pixels]


def predict(kind: int, left: int, above: int, corner: int) -> int:
    """Returns a filter's prediction of a pixel from its neighbours."""
    nearest = min(left, above, corner, key=lambda value: abs(left + above - corner - value))
    return (0, left, above, (left + above) // 2, nearest)[kind]
