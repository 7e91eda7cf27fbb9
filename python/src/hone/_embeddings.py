"""Scores samples from the embeddings that a training script has left: ``hone run`` calls this module."""

from __future__ import annotations

import csv
import sys
from pathlib import Path

from ._scores.scores import usefulness


def write_scores(path: Path) -> None:
    """Writes scores.csv beside an archive that has the arguments of :func:`usefulness`, and the array ``sample``."""
    import numpy as np

    with np.load(path) as archive:
        arrays = dict(archive)
    samples = arrays.pop("sample", ())
    scores = usefulness(**arrays)
    if len(samples) != len(scores):
        raise ValueError(f"the array sample must name the file of each of the {len(scores)} embeddings")

    with path.with_name("scores.csv").open("w", encoding="utf-8", newline="") as table:
        csv.writer(table).writerows([("sample", "score"), *zip(samples, scores)])


if __name__ == "__main__":
    write_scores(Path(sys.argv[1]))
