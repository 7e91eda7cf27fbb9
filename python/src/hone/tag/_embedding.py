"""Embeds images for the teacher of ``hone night``, which runs this module."""

from __future__ import annotations

import json
import sys
from collections.abc import Mapping
from contextlib import suppress
from pathlib import Path

from ..errors import HoneError
from .encoder import Encoder
from .pictures import brightest, decoded

SIDE = 154
"""The side of the square that images are resized to. With 98, a nightly loop gains about two points less."""
BATCH = 16


def embed(encoder: Encoder, images: Mapping[str, str], folder: Path) -> None:
    """Writes a file of little-endian float32 values for each image.

    ``images`` has the images' paths by those files' names. An unreadable image gets an empty file, so that it is not
    tried again.
    """
    names = list(images)
    peak = brightest(Path(path).read_bytes() for path in images.values())
    for start in range(0, len(names), BATCH):
        batch = names[start : start + BATCH]
        pictures = {}
        for name in batch:
            with suppress(HoneError):
                pictures[name] = decoded(Path(images[name]).read_bytes(), name, peak=peak)

        vectors = dict(zip(pictures, encoder.look(list(pictures.values())))) if pictures else {}
        for name in batch:
            partial = folder / f"{name}.partial"
            partial.write_bytes(vectors[name].astype("<f4").tobytes() if name in vectors else b"")
            partial.replace(folder / name)


def main() -> None:
    """Takes the encoder's name and the folder as arguments, and the images as JSON on standard input."""
    try:
        images = json.load(sys.stdin)
        embed(Encoder(sys.argv[1], SIDE, with_patches=True), images, Path(sys.argv[2]))
    except HoneError as error:
        sys.exit(str(error))
    except KeyboardInterrupt:
        sys.exit(130)
