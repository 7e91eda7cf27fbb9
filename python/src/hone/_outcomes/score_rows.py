"""Rows of sample scores as the server reads them."""

from __future__ import annotations

import json
from collections.abc import Iterable, Iterator
from itertools import chain, islice
from typing import Any

from .._data.dataset import Dataset
from .._data.manifest import CHUNK, Row
from .._data.sample import Sample
from ..errors import HoneError
from .rows import plain

Scored = Dataset | Iterable[Sample | Row | str]


def score_chunks(samples: Scored, scores: Any) -> Iterator[tuple[list[Row | str], list[object]]]:
    """The samples and their scores as JSON scalars, CHUNK at a time. Raises once it finds that their numbers differ."""
    if hasattr(scores, "tolist"):  # in chunks: element by element is slow, and a list takes 32 bytes per score
        array = getattr(scores, "iloc", scores)  # pandas slices by position only there
        scores = chain.from_iterable(array[index : index + CHUNK].tolist() for index in range(0, len(scores), CHUNK))

    sample_iter = iter(samples.rows if isinstance(samples, Dataset) else samples)
    given = iter(scores)
    count = 0
    while True:
        rows = [sample.row if isinstance(sample, Sample) else sample for sample in islice(sample_iter, CHUNK)]
        values = [plain(v[0] if isinstance(v, list) and len(v) == 1 else v) for v in islice(given, CHUNK)]  # a column
        if len(rows) != len(values):
            have, want = (count + sum(1 for _ in chain(*rest)) for rest in ((values, given), (rows, sample_iter)))
            raise HoneError(f"{have} scores for {want} samples: pass one score for each sample, in order")

        if not rows:
            return
        count += len(rows)
        yield rows, values


def score_lines(samples: Scored, scores: Any) -> tuple[list[bytes], list[int], bool]:
    """NDJSON lines of the finite scores, the positions of the others, and whether all scores are equal.

    Part of a release. A Run does not call it, because it holds all lines in memory.
    """
    pairs = [pair for chunk in score_chunks(samples, scores) for pair in zip(*chunk)]
    lines = [score_line(row, value) for row, value in pairs if value is not None]
    missing = [index for index, (_, value) in enumerate(pairs) if value is None]
    return lines, missing, len(lines) > 1 and len({value for _, value in pairs} - {None}) == 1


def score_line(row: Row | str, value: object) -> bytes:
    """The JSON object for one score."""
    score = repr(value) if type(value) is float else json.dumps(int(value) if isinstance(value, bool) else value)
    if isinstance(row, str):
        return f'{{"sample":{json.dumps(row)},"score":{score}}}'.encode()
    example = f"r{row.round}-c{row.component}-i{row.index}"
    return f'{{"sample":{json.dumps(row.digest)},"example":"{example}","score":{score}}}'.encode()
