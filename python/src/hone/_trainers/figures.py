"""Selects the metrics of a whole set and of its classes from the figures that a trainer reports."""

from __future__ import annotations

import math
import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

from .._outcomes.epochs import WHOLE_SET
from .._outcomes.rows import measured
from ..errors import HoneError

SET_MARK = re.compile(r"^(val|valid|validation|eval|test)[_/.]|[_/.](val|valid|validation|eval|test)$", re.IGNORECASE)
LABEL = "{label}"
NO_OBJECTS = -1  # COCO's tools report this for a class


@dataclass
class Evaluation:
    """The metrics of one model on one set."""

    whole: dict[str, float] = field(default_factory=dict)
    by_class: dict[str, dict[str, float]] = field(default_factory=dict)
    examples: list[dict[str, Any]] = field(default_factory=list, compare=False)

    def is_finite(self) -> bool:
        return all(map(math.isfinite, self.whole.values()))

    def rows(self) -> list[dict[str, Any]]:
        """The outcomes to post. Raises if a metric of the whole set is not finite."""
        if not self.is_finite():
            raise HoneError(f"its metrics are {self.whole}: the training may have diverged")
        return [*self.figures(), *self.examples]

    def figures(self) -> list[dict[str, Any]]:
        """The rows of the whole set and of its classes."""
        rows = [{"label": label, **metrics} for label, metrics in self.by_class.items()]
        whole = {name: measured(value) for name, value in self.whole.items()}
        return [{"example": WHOLE_SET, **whole}, *rows] if whole else rows


def select(figures: Mapping[str, Any], metrics: Mapping[str, str], classes: Sequence[str]) -> Evaluation:
    """The figures that ``metrics`` names. A figure is a number, a list in the order of ``classes``, or a dict by class.

    >>> select({"val_acc": 0.5, "val_acc_0": 0.1, "val_acc_1": 0.9}, {"acc": "top1"}, ["bolt", "nut"]).rows()
    [{'example': '(whole set)', 'top1': 0.5}, {'label': 'bolt', 'top1': 0.1}, {'label': 'nut', 'top1': 0.9}]
    """
    values = {}
    for name in sorted(figures, key=len):  # so val_acc replaces acc
        value = figures[name]
        values[SET_MARK.sub("", name, count=1)] = value.tolist() if hasattr(value, "tolist") else value

    evaluation = Evaluation()
    for source, metric in metrics.items():
        name = SET_MARK.sub("", source, count=1)
        by_class = _by_class(values, name, classes)
        defined = {label: value for label, value in by_class.items() if math.isfinite(value) and value != NO_OBJECTS}
        for label, value in defined.items():
            evaluation.by_class.setdefault(label, {})[metric] = value

        if isinstance(values.get(name), int | float):
            evaluation.whole[metric] = float(values[name])
        elif not by_class:
            raise HoneError(f"it has no figure {source}: in metrics, name one of {', '.join(sorted(values)[:40])}")
        elif not defined:
            evaluation.whole.setdefault(metric, math.nan)

    return evaluation


def _by_class(values: Mapping[str, Any], name: str, classes: Sequence[str]) -> dict[str, float]:
    """Each class's value of a figure; empty if there are none."""
    if LABEL in name:
        found = _matching(values, re.escape(name).replace(re.escape(LABEL), "(.+)"))
        return _of_classes(found, classes) if classes else found

    for value in (values.get(name), values.get(name + "_per_class")):
        if isinstance(value, Mapping):
            return {str(label): float(number) for label, number in value.items()}
        if isinstance(value, list | tuple) and len(value) == len(classes):
            return dict(zip(classes, map(float, value)))

    if isinstance(values.get(name), list | tuple):
        raise HoneError(f"{name} has {len(values[name])} values: pass as many classes, in their order")
    return _of_classes(_matching(values, re.escape(name.removeprefix("mean_")) + "[-_/.](.+)"), classes)


def _matching(values: Mapping[str, Any], pattern: str) -> dict[str, float]:
    """The numbers whose names match a pattern, by its group."""
    matches = (re.fullmatch(pattern, name) for name, value in values.items() if isinstance(value, int | float))
    return {match[1]: float(values[match[0]]) for match in matches if match}


def _of_classes(found: Mapping[str, float], classes: Sequence[str]) -> dict[str, float]:
    """The values that are named after a class. Positions count only if all occur: acc_1 and acc_5 are no classes."""
    named = {label: found[label] for label in classes if label in found}
    positions = [str(position) for position in range(len(classes))]
    is_numbered = found.keys() >= set(positions) and str(len(classes)) not in found
    if is_numbered and len(named) < len(classes):
        return {label: found[position] for label, position in zip(classes, positions)}
    return named
