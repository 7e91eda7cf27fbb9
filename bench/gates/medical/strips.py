"""Compresses the strips from which scans.py draws."""

import pickle
import zlib

import numpy as np
import scans
from numpy.typing import NDArray
from PIL import Image


def filtered(pixels: NDArray[np.uint16]) -> bytes:
    """Returns PNG rows, each with the filter that an encoder would choose. The first does not use the row above."""
    raw = pixels.astype(">u2").view(np.uint8).astype(np.int16)
    padded = np.pad(raw, ((1, 0), (2, 0)))
    left, up, corner = padded[1:, :-2], padded[:-1, 2:], padded[:-1, :-2]
    to_left, to_up, to_corner = abs(up - corner), abs(left - corner), abs(left + up - 2 * corner)
    paeth = np.where((to_left <= to_up) & (to_left <= to_corner), left, np.where(to_up <= to_corner, up, corner))

    rows = np.stack([raw, raw - left, raw - up, raw - (left + up) // 2, raw - paeth]).astype(np.uint8)
    best = abs(rows.view(np.int8).astype(np.int16)).sum(2).argmin(0)
    best[0] = 1
    return b"".join(bytes([kind]) + rows[kind, y].tobytes() for y, kind in enumerate(best))


def strip(rng: np.random.Generator) -> scans.Strip:
    """Returns smooth shapes, with more noise where they are brighter."""
    coarse = Image.fromarray(rng.uniform(8000, 45000, (2, 10)).astype(np.float32))
    shapes = coarse.resize((scans.SIDE, scans.SIDE // scans.STRIPS), Image.Resampling.BICUBIC)
    signal = np.asarray(shapes).clip(1000, 60000)
    noisy = signal + rng.normal(size=signal.shape) * np.sqrt(signal)
    rows = filtered(noisy.clip(0, 65535).astype(np.uint16))

    deflate = zlib.compressobj(6, wbits=-15)
    data = deflate.compress(rows) + deflate.flush(zlib.Z_FULL_FLUSH)
    return scans.chunk(b"IDAT", data), zlib.adler32(rows), len(rows)


def write_pool() -> None:
    rng = np.random.default_rng(0)
    pool = [[strip(rng) for _ in range(scans.CHOICES)] for _ in range(scans.STRIPS)]
    scans.POOL_FILE.write_bytes(pickle.dumps(pool))
