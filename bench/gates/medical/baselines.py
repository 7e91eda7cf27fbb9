"""Does Hone's job without Hone, and prints the CPU seconds for each kept sample, without the start of the process.

    baselines.py plain|daft SAMPLES FOLDER

Both draw the same images, decode them with Pillow, apply checks like those of `blank`, `artifacts` and `duplicates` in
NumPy, and hash each file once. The plain loop writes a WebDataset shard, and Daft writes Parquet.
"""

import hashlib
import io
import json
import os
import random
import sys
import tarfile
import time
from pathlib import Path
from typing import Any

import numpy as np
import scans
from numpy.typing import NDArray
from PIL import Image, PngImagePlugin  # noqa: F401 - loads the decoder before the clock starts

# The basis of a DCT of 64 cells, and the windowed Fourier bins around the frequencies 0 and 1/2.
DCT = np.cos(np.pi * np.arange(1, 17)[:, None] * (np.arange(64) + 0.5) / 64).astype(np.float32)
WINDOW = np.hanning(512).astype(np.float32)
BINS = np.exp(-2j * np.pi * np.arange(512)[:, None] * np.r_[-6:7, 250:263] / 512) * WINDOW[:, None]
BASIS = np.hstack([BINS.real, BINS.imag]).astype(np.float32)

# Comparing with this many recent hashes stands for an index, whose search takes constant time.
RECENT = 2000
MAX_DISTANCE = 20


def has_artifacts(pixels: NDArray[Any], values: NDArray[np.float32]) -> bool:
    down = values[:-2] - 2 * values[1:-1] + values[2:]
    detail = np.abs(down[:504, :504] - 2 * down[:504, 1:505] + down[:504, 2:506])
    blocks = detail.reshape(63, 8, 504).sum(1).reshape(63, 63, 8).sum(2)
    noise = np.partition(blocks.ravel(), 396)[396] / 64 * 0.2089 / 257

    across = values @ BASIS
    power = np.abs(BINS.T @ (across[:, :26] + 1j * across[:, 26:])) ** 2
    checkerboard = max(part[6, 6] / part.mean() for part in (power[13:, 13:], power[:13, 13:], power[13:, :13]))

    counts = np.bincount((pixels >> 8).ravel())
    low, high = np.searchsorted(counts.cumsum(), [pixels.size // 20, pixels.size - pixels.size // 20])
    banding = (counts[low : high + 1] == 0).mean()
    return bool(noise > 50 or checkerboard > 1000 or banding > 0.9)


def checked_hash(image: bytes) -> bytes | None:
    """Returns an image's similarity hash, or None if it is blank or has artifacts."""
    pixels = np.asarray(Image.open(io.BytesIO(image)))
    if int(pixels.max()) - int(pixels.min()) <= 2 * 257:
        return None
    values = pixels.astype(np.float32)
    if has_artifacts(pixels, values):
        return None

    spectrum = DCT @ values.reshape(64, 8, 512).sum(1).reshape(64, 64, 8).sum(2) @ DCT.T
    return np.packbits(spectrum > np.median(spectrum)).tobytes()


def label_of(seed: int, image: bytes) -> bytes:
    return json.dumps({"finding": "none", "seed": seed, "sha256": hashlib.sha256(image).hexdigest()}).encode()


def plain(samples: int, folder: Path) -> float:
    began = time.process_time()
    seeds = random.Random(1)
    hashes = np.zeros((samples, 4), np.uint64)
    kept = 0
    with open(folder / "0.tar", "wb") as file:
        tar = tarfile.TarFile(fileobj=file, mode="w", format=tarfile.USTAR_FORMAT, copybufsize=1 << 20)
        while kept < samples:
            seed = seeds.getrandbits(63)
            image = scans.draw(seed)
            similarity = checked_hash(image)
            if similarity is None:
                continue
            hashes[kept] = np.frombuffer(similarity, np.uint64)
            distances = np.bitwise_count(hashes[max(0, kept - RECENT) : kept] ^ hashes[kept]).sum(1)
            if (distances <= MAX_DISTANCE).any():
                continue

            for name, content in (("image.png", image), ("label.json", label_of(seed, image))):
                entry = tarfile.TarInfo(f"{kept}.{name}")
                entry.size = len(content)
                tar.addfile(entry, io.BytesIO(content))
            kept += 1

        tar.close()
        file.flush()
        os.fsync(file.fileno())
    return (time.process_time() - began) / kept


def with_daft(samples: int, folder: Path) -> float:
    """Runs on Daft's native runner, in this process. It drops equal hashes only, and replaces no rejected sample."""
    os.environ.update(DO_NOT_TRACK="1", SCARF_NO_ANALYTICS="true", DAFT_ANALYTICS_ENABLED="0", DAFT_PROGRESS_BAR="0")
    import daft

    def run(count: int, to: Path) -> None:
        draw, check, label = (
            daft.func(function, return_dtype=daft.DataType.binary(), use_process=False)
            for function in (scans.draw, checked_hash, label_of)
        )
        seeds = random.Random(1)
        frame = daft.from_pydict({"seed": [seeds.getrandbits(63) for _ in range(count)]})
        frame = frame.with_column("image", draw(frame["seed"]))
        frame = frame.with_column("hash", check(frame["image"]))
        frame = frame.with_column("label", label(frame["seed"], frame["image"]))
        frame.drop_null("hash").distinct("hash").write_parquet(str(to), compression="uncompressed")

    run(2, folder / "warm-up")
    began = time.process_time()
    run(samples, folder / "kept")
    seconds = time.process_time() - began
    kept: int = daft.read_parquet(str(folder / "kept")).count_rows()
    return seconds / kept


if __name__ == "__main__":
    scans.pool()
    print({"plain": plain, "daft": with_daft}[sys.argv[1]](int(sys.argv[2]), Path(sys.argv[3])))
