"""Turns the batches of an evaluation into a result for each example."""

from __future__ import annotations

import json
import math
import sys
from collections.abc import Callable, Iterable, Mapping, Sequence
from functools import cache
from itertools import chain, product, zip_longest
from typing import Any

from .._data.probe import has_opened, source_of
from .._outcomes.rows import encode
from ..errors import HoneError, log

Row = dict[str, Any]
Results = Callable[[Any, Any], Mapping[str, Any] | Iterable[Mapping[str, Any]]]
"""Takes a batch and the model's outputs, and returns columns or rows."""

FIXED_SET = ".fixed-set.eval@"  # is in the name of every fixed evaluation set
LABEL_KEYS = ("labels", "label", "target", "targets", "y")
MAX_LOSS = 1000  # the server's limit
TOLERANCE = 0.01  # relative, between Hone's mean and the trainer's, which may weigh the last batch differently
REMEDY = "Pass results=, a function of a batch and the model's outputs, to hone.add_callback"


def is_scores(value: Any) -> bool:
    """Whether a value may have a score for each example and class."""
    return getattr(value, "ndim", 0) == 2 and hasattr(value, "is_floating_point") and value.is_floating_point()


def classify(batch: Any, outputs: Any) -> dict[str, Any]:
    """The columns of a classifier's results, or none if the batch and the outputs are not a classifier's."""
    scores = outputs.get("logits") if isinstance(outputs, Mapping) else outputs
    if isinstance(batch, Mapping):
        labels = next((batch[key] for key in LABEL_KEYS if key in batch), None)
    else:
        labels = batch[1] if isinstance(batch, list | tuple) and len(batch) > 1 else None
    if scores is None or labels is None or not is_scores(scores) or not hasattr(labels, "is_floating_point"):
        return {}
    if labels.is_floating_point() or labels.shape != scores.shape[:1] or scores.shape[1] < 2:
        return {}

    # An index beyond the classes would be a fatal error on a GPU.
    places = labels.long().clamp(0, scores.shape[1] - 1).unsqueeze(1)
    losses = -scores.detach().float().log_softmax(1).gather(1, places).squeeze(1)
    return {"label": labels, "prediction": scores.argmax(1), "loss": losses}


def _to_lists(columns: Mapping[str, Any]) -> dict[str, list[Any]]:
    """Converts columns to lists. The tensors of one device are copied at once, because each copy waits for the GPU."""
    torch = sys.modules.get("torch")
    by_device: dict[object, dict[str, Any]] = {}
    for name, column in columns.items():
        if torch and torch.is_tensor(column) and column.device.type != "cpu":
            by_device.setdefault(column.device, {})[name] = column.detach().reshape(-1).contiguous()

    copied = dict(columns)
    for tensors in by_device.values():
        assert torch
        parts = [tensor.view(torch.uint8) for tensor in tensors.values()]
        on_host = torch.cat(parts).cpu().split([len(part) for part in parts])
        copied |= {name: part.clone().view(tensors[name].dtype) for name, part in zip(tensors, on_host)}
    return {name: column.tolist() if hasattr(column, "tolist") else list(column) for name, column in copied.items()}


class Examples:
    """Collects the results of one evaluation on one loader, in this process. Without ``results``, it classifies."""

    def __init__(self, results: Results | None) -> None:
        self._results = results
        self._batches: list[list[Row]] = []
        self._problem = ""

    def add(self, batch: Any, outputs: Any) -> None:
        try:
            given = (self._results or classify)(batch, outputs)
            if isinstance(given, Mapping):
                columns = _to_lists(given)
                given = [dict(zip(columns, values)) for values in zip(*columns.values(), strict=True)]
            rows = [json.loads(encode(row, is_result=True)) if self._results else dict(row) for row in given]
            self._batches.append(rows)
        except Exception as error:  # the other ranks still expect this one's part
            self._problem = f"{type(error).__name__}: {error}"

    def gather(self) -> list[Examples]:
        """The collections of all ranks, which must all call this."""
        part = Examples(None)  # the function may not be picklable
        part._batches = self._batches
        part._problem = self._problem
        distributed = sys.modules.get("torch.distributed")
        if not (distributed and distributed.is_available() and distributed.is_initialized()):
            return [part]

        parts = [part] * distributed.get_world_size()
        distributed.all_gather_object(parts, part)
        return parts

    def rows(self, parts: list[Examples], loader: Any, classes: Sequence[str]) -> list[Row]:
        """The outcomes of all ranks."""
        for part in parts:
            if part._problem:
                raise HoneError(part._problem)

        rows = _rows_of(parts)
        if rows and not all("sample" in row or "example" in row for row in rows):
            rows = _named([part._batches for part in parts], loader)
        if self._results:
            return rows
        return [_classified(row, classes) for row in rows if row["label"] >= 0]  # a negative label is one to ignore

    def confirm(self, parts: list[Examples], figures: Mapping[str, Any]) -> None:
        """Raises unless a classifier's accuracy or loss is one of the trainer's own figures, for one rank or for all.

        An embedding beside a column of integers looks like a classifier's scores too.
        """
        scalars = [
            value for value in figures.values() if getattr(value, "ndim", 0) == 0 and hasattr(value, "__float__")
        ]
        for ranks in ([self], parts):
            rows = [row for row in _rows_of(ranks) if self._results is None and row["label"] >= 0]
            if not rows:
                return
            accuracy = sum(row["label"] == row["prediction"] for row in rows) / len(rows)
            loss = sum(row["loss"] for row in rows) / len(rows)
            pairs = product(map(float, scalars), filter(None, (accuracy, 100 * accuracy, loss)))
            if any(math.isclose(figure, mean, rel_tol=TOLERANCE) for figure, mean in pairs):
                return

        raise HoneError(
            f"as a classifier's, they give the accuracy {accuracy:.3f} and the loss {loss:.3f}, "
            f"but the trainer has logged neither. {REMEDY}"
        )


def _rows_of(parts: list[Examples]) -> list[Row]:
    return [row for part in parts for batch in part._batches for row in batch]


def _named(ranks: list[list[list[Row]]], loader: Any) -> list[Row]:
    """Puts the batches of each rank into the dataset's order, and names their rows by sample or by position."""
    samplers = [loader]
    for sampler in samplers:  # libraries wrap one sampler in another
        samplers += [getattr(sampler, name) for name in ("batch_sampler", "sampler") if hasattr(sampler, name)]
    kinds = {type(sampler).__name__ for sampler in samplers if getattr(sampler, "shuffle", False) is not True}

    groups: Iterable[Iterable[Row | None]]
    if "DistributedSampler" in kinds:  # it deals out single examples
        groups = zip_longest(*map(chain.from_iterable, ranks))
    elif "SequentialSampler" in kinds and "BatchSamplerShard" in kinds:  # Accelerate deals out batches
        groups = chain.from_iterable(zip_longest(*ranks, fillvalue=[]))
    elif "SequentialSampler" in kinds:  # every rank has all examples
        groups = ranks[0]
    else:
        raise HoneError(f"its loader does not keep the examples' order. Turn shuffling off. {REMEDY}, to name them")

    rows = [row for group in groups for row in group if row is not None][: len(loader.dataset)]  # without padding
    return [name | row for name, row in zip(_names_in(loader.dataset, len(rows)), rows)]


def fixed_set_of(loader: Any) -> str:
    """The name of the fixed evaluation set that a loader reads, or an empty string."""
    source = source_of(getattr(loader, "dataset", None), 0) if has_opened(FIXED_SET) else None
    name = f"{source[0].name}@{source[0].version}" if source else ""
    return name if FIXED_SET in name else ""


def _names_in(items: Any, count: int) -> list[Row]:
    """Names the first items of a loader's dataset by their samples or, unless all are read from one, by position."""
    names = []
    for position in range(count if has_opened("") else 0):
        source = source_of(items, position)
        if source is None:
            break
        samples, place = source
        row = samples.rows[place]
        example = {} if samples._shown.imported else {"example": f"r{row.round}-c{row.component}-i{row.index}"}
        names.append({"sample": row.digest, **example})

    if len(names) < count and has_opened(".eval@"):
        _warn_of_positions()
    return names if len(names) == count else [{"example": str(position)} for position in range(count)]


@cache
def _warn_of_positions() -> None:
    log.warning(
        "a loader's examples count as real ones without a scenario, because its items do not index a hone.Dataset. "
        "If they are generated samples: %s, and return each one's sample",
        REMEDY,
    )


def _classified(row: Row, classes: Sequence[str]) -> Row:
    """A classifier's outcome. A sample has its own label, which may be spelled differently."""
    outcome: Row = {name: row[name] for name in ("sample", "example") if name in row}
    outcome["correct"] = row["label"] == row["prediction"] and not math.isnan(row["loss"])
    if "sample" not in row:
        for name in ("label", "prediction"):
            outcome[name] = classes[row[name]] if row[name] < len(classes) else str(row[name])
    outcome["loss"] = round(row["loss"], 6) if row["loss"] <= MAX_LOSS else "Infinity"
    return outcome
