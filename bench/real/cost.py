"""Measures hone.usefulness: its time and memory on a million samples, and what subsampling changes."""

from __future__ import annotations

import tempfile
import time
import tracemalloc
from pathlib import Path

import numpy as np

import hone
from digits import RANGES, features, handwritten, render
from model import Model

ROWS, WIDTH, CLASSES, REAL = 1_000_000, 768, 10, 1000
RENDERED = 5000


def scale(folder: Path) -> None:
    """Random embeddings in a memory map: their values do not affect the time."""
    random = np.random.default_rng(0)
    embeddings = np.memmap(folder / "embeddings", np.float32, "w+", shape=(ROWS, WIDTH))
    for start in range(0, ROWS, 10_000):
        embeddings[start : start + 10_000] = random.random((10_000, WIDTH), np.float32)
    real = random.random((REAL, WIDTH)) ** 2
    made_side, real_side = ((random.dirichlet([1] * CLASSES, n), np.arange(n) % CLASSES) for n in (ROWS, REAL))
    for name, arguments in (
        ("labels and probabilities", (embeddings, *made_side, real, *real_side)),
        ("embeddings alone", (embeddings, None, None, real, None, None)),
    ):
        tracemalloc.start()
        began = time.process_time()
        hone.usefulness(*arguments)
        seconds, peak = time.process_time() - began, tracemalloc.get_traced_memory()[1]
        tracemalloc.stop()
        print(f"{ROWS:,} x {WIDTH}, {name}: {seconds:.0f} s of CPU time, {peak / 2**20:.0f} MiB beside the inputs")


def subsampling() -> None:
    """Rendered digits against real ones, as a single class, which is where the subsample is smallest in proportion."""
    random = np.random.default_rng(0)
    labels = np.arange(RENDERED) % 10
    factors = {name: random.uniform(*ends, RENDERED) for name, ends in {**RANGES, "rotation": (-25, 25)}.items()}
    fixed = {"font": "kalam", "warp": 0.08}
    scenarios = ({**fixed, "digit": str(d), **{f: v[i] for f, v in factors.items()}} for i, d in enumerate(labels))
    inputs = features(np.array([render(scenario, i) for i, scenario in enumerate(scenarios)]))
    model = Model(inputs, labels, 0)
    embeddings, real = model(inputs)[0], model(features(handwritten()[0][:900]))[0]
    levels = [np.argsort(np.argsort(values)) * 5 // RENDERED for values in factors.values()]
    exact, subsampled = (hone.usefulness(embeddings, real_embeddings=real, subsample=n) for n in (RENDERED, 1500))
    means = [np.concatenate([np.bincount(at, s) / np.bincount(at) for at in levels]) for s in (exact, subsampled)]
    print(
        f"1,500 of {RENDERED:,} samples against all: correlation {np.corrcoef(exact, subsampled)[0, 1]:.2f} of scores, "
        f"{np.corrcoef(means[0], means[1])[0, 1]:.2f} of the levels' mean scores"
    )


if __name__ == "__main__":
    subsampling()
    with tempfile.TemporaryDirectory() as temporary:
        scale(Path(temporary))
