"""Rows of sample scores as the server reads them."""

from __future__ import annotations

import json
from collections.abc import Iterable
from typing import Any

from .dataset import Dataset
from .errors import HoneError
from .manifest import Row
from .rows import plain
from .sample import Sample

__all__ = ["Scored", "score_lines"]

Scored = Dataset | Iterable[Sample | Row | str]


def score_lines(samples: Scored, scores: Any) -> tuple[list[bytes], list[int], bool]:
    """NDJSON lines of the finite scores, the positions of the others, and whether all scores are equal."""
    listed = list(samples.rows if isinstance(samples, Dataset) else samples)
    values = [
        plain(value[0] if isinstance(value, list) and len(value) == 1 else value)  # a column vector
        for value in (scores.tolist() if hasattr(scores, "tolist") else scores)
    ]
    if len(values) != len(listed):
        raise HoneError(f"{len(values)} scores for {len(listed)} samples: pass one score for each sample, in order")
    lines, missing = [], []
    for at, (sample, value) in enumerate(zip(listed, values)):
        if value is None:
            missing.append(at)
            continue
        row = sample.row if isinstance(sample, Sample) else sample
        named = {"sample": row} if isinstance(row, str) else {"sample": row.digest, "example": _place(row)}
        score = int(value) if isinstance(value, bool) else value
        lines.append(json.dumps({**named, "score": score}, separators=(",", ":")).encode())
    return lines, missing, len(lines) > 1 and len(set(values) - {None}) == 1


def _place(row: Row) -> str:
    return f"r{row.round}-c{row.component}-i{row.index}"
