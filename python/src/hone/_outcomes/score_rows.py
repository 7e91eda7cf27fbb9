"""Rows of sample scores as the server reads them."""

from __future__ import annotations

import json
from collections.abc import Iterable, Iterator
from itertools import chain, islice
from typing import Any

from .._data.manifest import CHUNK, Row
from .._data.sample import Sample
from ..dataset import Dataset
from ..errors import HoneError
from .rows import plain

Scored = Dataset | Iterable[Sample | Row | str]


def score_chunks(samples: Scored, scores: Any) -> Iterator[tuple[list[Row | str], list[object]]]:
    """Yields the samples and their scores as JSON scalars, CHUNK at a time.

    Raises HoneError on reaching the end of one argument before that of the other.
    """
    if hasattr(scores, "tolist"):  # in chunks: element by element is slow, and a list takes 32 bytes per score
        array = getattr(scores, "iloc", scores)  # pandas slices by position only there
        scores = chain.from_iterable(array[index : index + CHUNK].tolist() for index in range(0, len(scores), CHUNK))

    sample_iter = iter(samples.rows if isinstance(samples, Dataset) else samples)
    score_iter = iter(scores)
    count = 0
    while True:
        rows = [sample.row if isinstance(sample, Sample) else sample for sample in islice(sample_iter, CHUNK)]
        values = [_scalar(score) for score in islice(score_iter, CHUNK)]
        if len(rows) != len(values):
            have = count + sum(1 for _ in chain(values, score_iter))
            want = count + sum(1 for _ in chain(rows, sample_iter))
            raise HoneError(f"{have} scores for {want} samples: pass one score for each sample, in order")

        if not rows:
            return
        count += len(rows)
        yield rows, values


def _scalar(score: object) -> object:
    """Converts a score to JSON. In a matrix of one column, each score is a list of one number."""
    return plain(score[0] if isinstance(score, list) and len(score) == 1 else score)


def score_line(row: Row | str, value: object) -> bytes:
    """The JSON object for one score."""
    if isinstance(value, bool):
        value = int(value)
    score = repr(value) if type(value) is float else json.dumps(value)  # repr is faster

    if isinstance(row, str):
        return f'{{"sample":{json.dumps(row)},"score":{score}}}'.encode()
    example = f"r{row.round}-c{row.component}-i{row.index}"
    return f'{{"sample":{json.dumps(row.digest)},"example":"{example}","score":{score}}}'.encode()
