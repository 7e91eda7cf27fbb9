"""Measures the time and memory of hone.to_label, hone.usefulness and hone.sample_weights on a million rows."""

import argparse
import tempfile
import time
import tracemalloc
from collections.abc import Callable
from pathlib import Path

import numpy as np

import hone

WIDTH = 768
CLASSES = 10
REAL = 1000


def measure(folder: Path, rows: int) -> None:
    """The embeddings are in a memory map, and lie in a thousand Gaussian clusters."""
    random = np.random.default_rng(0)
    centres = random.standard_normal((1000, WIDTH), np.float32)
    embeddings = np.memmap(folder / "embeddings", np.float32, "w+", shape=(rows, WIDTH))
    for part in np.array_split(embeddings, 100):
        part[:] = centres[random.integers(0, len(centres), len(part))] + random.standard_normal(part.shape, np.float32)

    real = centres[np.arange(REAL) % 500] + random.standard_normal((REAL, WIDTH), np.float32)
    made_side, real_side = ((random.dirichlet([1] * CLASSES, n), np.arange(n) % CLASSES) for n in (rows, REAL))
    targets = random.random((rows, 20))
    real_targets = random.random((REAL, 20))

    calls: dict[str, Callable[[], object]] = {
        f"to_label, n = {n:,}": lambda n=n: hone.to_label(embeddings, made_side[0], n, labelled=range(n))  # type: ignore[misc]
        for n in (rows // 1000, rows // 20)
    }
    calls["usefulness, 10 classes"] = lambda: hone.usefulness(embeddings, *made_side, real, *real_side)
    calls["usefulness, 20 targets"] = lambda: hone.usefulness(
        embeddings, real_embeddings=real, targets=targets, real_targets=real_targets
    )
    calls["sample_weights, no real labels"] = lambda: hone.sample_weights(embeddings, *made_side, real, real_side[0])

    for name, call in calls.items():
        tracemalloc.start()
        began = time.process_time()
        call()
        seconds = time.process_time() - began
        peak = tracemalloc.get_traced_memory()[1]
        tracemalloc.stop()
        print(
            f"{rows:,} x {WIDTH}, {name}: {seconds:.0f} s of CPU, {peak / 2**20:.0f} MiB beside the inputs", flush=True
        )


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rows", type=int, default=1_000_000)
    with tempfile.TemporaryDirectory() as temporary:
        measure(Path(temporary), parser.parse_args().rows)
