"""Finds and decodes images: files in a folder or listed in a table, and members of samples."""

from __future__ import annotations

import csv
import hashlib
import io
from collections.abc import Iterable, Iterator, Mapping
from contextlib import suppress
from dataclasses import dataclass, field
from itertools import islice
from pathlib import Path
from typing import Any

import numpy as np
from PIL import Image, ImageOps, UnidentifiedImageError

from .._data.serialize import IMAGE_FORMATS
from .._utils.spreadsheet import unescape
from ..errors import HoneError

try:  # HEIC, the format of phone cameras
    from pillow_heif import register_heif_opener
except ImportError:
    HAS_HEIF = False
else:
    register_heif_opener()
    HAS_HEIF = True

__all__ = ["Picture", "Table", "decoded", "find", "picture_of", "read"]

HEIF_EXTENSIONS = {".heic", ".heif"}
EXTENSIONS = {f".{extension}" for extension in IMAGE_FORMATS} | {".bmp", ".gif", ".ppm", ".pgm"} | HEIF_EXTENSIONS
SIDE = 256
"""The longer side of a decoded image, in pixels: no view needs more."""
DEPTHS = (255, 1023, 4095, 16383, 65535)
"""The maximum pixel values at 8, 10, 12, 14 and 16 bits."""
PROBED = 200
"""The most images from which a set's bit depth is inferred."""
PROBED_AT_8_BITS = 8
"""Probing ends after this many images if none has more than 8 bits."""
COLUMNS = ("path", "file", "file_name", "image", "filename")
"""The recognised names of the column with image paths, as in ``hone import``."""


@dataclass(frozen=True)
class Picture:
    """An image file. Files with equal bytes are the same image, whatever their names."""

    name: str
    path: Path
    digest: str = field(repr=False)


@dataclass(frozen=True)
class Table:
    """A list of images, one row each, with the source's columns. A folder's table has the column ``path``."""

    columns: list[str]
    rows: list[dict[str, str]]
    pictures: list[Picture]
    """One for each row."""

    @property
    def distinct(self) -> list[Picture]:
        """The deduplicated images, sorted by digest.

        This order is random but reproducible: any prefix is a random sample, even after the folder has grown.
        """
        by_digest = {picture.digest: picture for picture in self.pictures}
        return [by_digest[digest] for digest in sorted(by_digest)]


def find(place: str, column: str = "") -> Table:
    """The images in a folder and its subfolders, or those listed in a CSV table."""
    root = Path(place)
    if root.is_dir():
        # Skip hidden files: macOS puts a "._a.jpg" beside "a.jpg" on non-native file systems.
        files = sorted(
            path
            for path in root.rglob("*")
            if path.suffix.lower() in EXTENSIONS and not path.name.startswith(".") and path.is_file()
        )
        rows = [{"path": path.relative_to(root).as_posix()} for path in files]
        table = Table(["path"], rows, [_picture(row["path"], path) for row, path in zip(rows, files)])
    elif root.is_file():
        table = _table(root, column)
    else:
        raise HoneError(f"{place}: there is no such folder or table", status=404)

    if not table.pictures:
        raise HoneError(f"{place} has no images: expected files ending in {', '.join(sorted(EXTENSIONS))}")
    return table


def _table(path: Path, column: str) -> Table:
    try:
        with path.open(newline="", encoding="utf-8-sig") as lines:
            reader = csv.DictReader(lines)
            columns = [unescape(name) for name in reader.fieldnames or []]
            reader.fieldnames = columns
            rows = [{name: unescape(row[name] or "") for name in columns} for row in reader]
    except (UnicodeDecodeError, csv.Error) as error:
        raise HoneError(f"{path} is neither a folder of images nor a CSV table: {error}") from None

    path_column = column or next((name for name in COLUMNS if name in columns), "")
    if path_column not in columns:
        raise HoneError(
            f"{path}: no column of image paths was found among {', '.join(columns) or 'none'}: pass --column NAME"
        )
    return Table(columns, rows, [_picture(row[path_column], path.parent / row[path_column]) for row in rows])


def _picture(name: str, path: Path) -> Picture:
    try:
        return Picture(name, path, hashlib.sha256(path.read_bytes()).hexdigest())
    except OSError as error:
        raise HoneError(f"{path}: {error.strerror or error}") from None


def decoded(content: bytes, name: str, side: int = SIDE, peak: float = 0) -> Image.Image:
    """Decodes an image to RGB, applies its EXIF orientation, and shrinks it to at most ``side`` pixels.

    ``peak`` is the :func:`brightest` value of the image's set. Without it, a dark image seems to have fewer bits.
    """
    try:
        with Image.open(io.BytesIO(content)) as image:
            image.draft("RGB", (2 * side, 2 * side))  # decodes a JPEG at reduced size
            deep = _deep_values(content)
            upright = _upright(image) if deep is None else _to_8_bit(deep, peak)
            small = upright.convert("RGB")
            small.thumbnail((side, side))
            return small
    except (UnidentifiedImageError, OSError, ValueError, Image.DecompressionBombError) as error:
        needs_heif = Path(name).suffix.lower() in HEIF_EXTENSIONS and not HAS_HEIF
        why = "HEIF images need another package: pip install pillow-heif" if needs_heif else error
        raise HoneError(f"{name} is not a readable image: {why}") from None


def brightest(contents: Iterable[bytes]) -> float:
    """The highest value among the first files of a set that have more than 8 bits, or 0."""
    peak = 0.0
    for count, content in enumerate(islice(contents, PROBED), 1):
        with suppress(OSError, ValueError, Image.DecompressionBombError):  # decoded reports these
            values = _deep_values(content)
            if values is not None:
                peak = max(peak, values.max())
        if count == PROBED_AT_8_BITS and not peak:
            break

    return peak


def _upright(image: Image.Image) -> Image.Image:
    image.load()
    return ImageOps.exif_transpose(image) or image


def _deep_values(content: bytes) -> Any:
    """The upright pixels of an image with more than 8 bits, as floats; None for other images."""
    image: Any = Image.open(io.BytesIO(content))
    if image.mode[0] in "IF":  # one channel of integers or floats
        return np.asarray(_upright(image), np.float64)

    # A tile is Pillow's decoding instruction. Its fourth item is the stored pixel format: 16B is 16 bits, big-endian.
    if image.format != "PNG" or not image.tile or image.tile[0][3] not in ("RGB;16B", "RGBA;16B"):
        return None

    # Pillow keeps only the high byte of a colour. With the opposite byte order, it keeps the low byte.
    tile = image.tile[0]
    make_tile = getattr(tile, "_make", tuple)  # the Pillow of trdg and SynthTIGER has plain tuples
    image.tile = [make_tile((*tile[:3], tile[3].replace("16B", "16L")))]
    high = np.asarray(_upright(Image.open(io.BytesIO(content))), np.float64)
    return (256 * high + np.asarray(_upright(image)))[..., :3]


def _to_8_bit(values: Any, peak: float) -> Image.Image:
    """Scales a deep image, which Pillow would clip, to 8 bits. Brightness is preserved, since it may be a factor."""
    maximum = values.max()
    if values.min() >= 0 and 1 < maximum <= DEPTHS[-1]:
        black = 0.0
        white = next((depth for depth in DEPTHS if max(maximum, peak) <= depth), DEPTHS[-1])
    else:  # not camera intensities, but for example depths or temperatures
        black = values.min()
        white = maximum

    return Image.fromarray(((values - black) * (255 / max(1e-9, white - black))).astype(np.uint8))


def read(pictures: list[Picture], peak: float = 0) -> Iterator[Image.Image]:
    """Decodes the images one at a time."""
    for picture in pictures:
        yield decoded(picture.path.read_bytes(), str(picture.path), peak=peak)


def picture_of(members: Mapping[str, bytes], named: str = "") -> tuple[str, bytes]:
    """A sample's image member: the named one, or else the first image."""
    pictures = [name for name in members if name == named or (not named and Path(name).suffix.lower() in EXTENSIONS)]
    if not pictures:
        raise HoneError(f"the samples have no image {named}: their files are {', '.join(members)}; pass --member NAME")

    # Prefer image.EXT, if it has the first image's extension.
    name = pictures[0]
    if f"image{Path(name).suffix}" in pictures:
        name = next(other for other in pictures if Path(other).stem == "image")
    return name, members[name]
