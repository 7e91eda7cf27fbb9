"""Decodes an image file to the values that it stores. Pillow alone would change some of them."""

from __future__ import annotations

import io
import re
import sys
from typing import Any

# TIFF's tags, and their values for separate planes and for signed numbers.
BITS_PER_SAMPLE, PLANAR_CONFIGURATION, SAMPLE_FORMAT = 258, 284, 339
SEPARATE_PLANES = SIGNED = 2
# Pillow's raw modes for colour of 16 bits, with the byte order: big, little or native.
DEEP_COLOUR = re.compile(r"(RGB[AX]?|CMYK);16([BLN])")


def decode_image(name: str, file: bytes) -> Any:
    """An array of the shape (channels, height, width), or a list of those if the file has several pages."""
    try:
        from PIL import Image
    except ModuleNotFoundError as error:
        raise ModuleNotFoundError(f"{name} needs Pillow to be decoded: install it, or give a collate_fn") from error

    def open_page(number: int) -> Any:
        image = Image.open(io.BytesIO(file))
        image.seek(number)
        return image

    try:
        first = open_page(0)
        count = 1 if first.format == "MPO" else getattr(first, "n_frames", 1)  # a JPEG's further images are previews
        pages = [_values(first if number == 0 else open_page(number), open_page) for number in range(count)]
    except (OSError, ValueError) as error:
        raise ValueError(f"{name} cannot be decoded to its stored values ({error}): give a collate_fn") from error
    return pages[0] if count == 1 else pages


def _values(image: Any, open_page: Any) -> Any:
    import numpy as np

    def read_as(raw_mode: str) -> Any:
        """Decodes the page again, and unpacks other bytes of each pixel."""
        again = open_page(image.tell())
        again.tile = [_with_raw_mode(tile, raw_mode) for tile in again.tile]
        return np.array(again)

    tags = getattr(image, "tag_v2", {})
    raw_mode = _raw_mode(image.tile[0]) if image.tile else ""
    is_deep = ";16" in raw_mode or max(tags.get(BITS_PER_SAMPLE, [8])) > 8
    pixels = np.array(image)

    if is_deep and pixels.itemsize == 1:  # Pillow has kept only the high byte of each value
        colour = DEEP_COLOUR.fullmatch(raw_mode)
        is_animation = image.format == "PNG" and image.n_frames > 1
        if is_animation or tags.get(PLANAR_CONFIGURATION) == SEPARATE_PLANES or not (colour or raw_mode == "LA;16B"):
            raise ValueError("Pillow reads only 8 of its 16 bits")
        if colour:
            is_big_endian = colour[2] == "B" or (colour[2] == "N" and sys.byteorder == "big")
            pixels = pixels.astype("uint16") << 8 | read_as(f"{colour[1]};16{'L' if is_big_endian else 'B'}")
        else:
            pixels = read_as("RGBA").view(">u2")
    elif tags and pixels.dtype.kind in "iu":  # Pillow has only unsigned bytes, and signed numbers of 32 bits
        is_signed = tags.get(SAMPLE_FORMAT, [1])[0] == SIGNED
        pixels = pixels.view(f"{pixels.dtype.byteorder}{'i' if is_signed else 'u'}{pixels.itemsize}")

    return pixels[None] if pixels.ndim == 2 else pixels.transpose(2, 0, 1)


def _raw_mode(tile: Any) -> str:
    """A tile's last item has the decoder's arguments: the raw mode, or a tuple that may begin with it."""
    arguments = tile[3]
    return str(arguments[0] if isinstance(arguments, tuple) else arguments)


def _with_raw_mode(tile: Any, raw_mode: str) -> Any:
    arguments = (raw_mode, *tile[3][1:]) if isinstance(tile[3], tuple) else raw_mode
    return tile._replace(args=arguments) if hasattr(tile, "_replace") else (*tile[:3], arguments)  # before Pillow 11
