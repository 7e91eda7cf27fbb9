"""Estimates level shares with intervals for real images, and tags them, based on human-checked images."""

from __future__ import annotations

import csv
import shlex
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

import numpy as np

from ..errors import HoneError
from .folder import Answers, Folder, views
from .judging import LEAST, NONE, UNCLEAR, Factor, Judged, judge
from .learning import ABSENT
from .pictures import Picture, Table, find
from .progress import Progress

__all__ = ["apply"]

ENOUGH = 1000
"""How many images are used to estimate shares: more would hardly narrow intervals that rest on fifty checked ones."""


def apply(
    pictures: str,
    tagger: str = "tagger",
    *,
    column: str = "",
    tags: str = "",
    observations: str = "",
    things: int = 0,
) -> dict[str, Any]:
    """Estimates the share of each level among the images, with a 90 % interval.

    ``tags`` is a table to write: the images' table with a column per factor, empty where the tagger is not confident.
    ``observations`` is a table to write for ``hone observations push``: level counts, scaled to the effective sample
    size.
    Frames of one clip show one thing, so ``things`` gives the number of independent things if it is smaller.

    At least 20 of the images must be checked, preferably 50. They count only while they are a random sample: after a
    folder has grown, :func:`check` asks for a few more.
    """
    folder = Folder(tagger)
    learnt = folder.read()
    table = find(pictures, column)
    distinct = table.distinct
    answers = folder.answers()
    fair = checked(distinct, answers)
    if fair < LEAST:
        raise HoneError(
            f"{fair} of these {len(distinct)} images are checked, but shares need {LEAST}, ideally 50: taggers can be "
            f"confidently wrong on real images. To label some by hand: hone tag check {shlex.quote(pictures)}"
        )
    every, distinct = len(distinct), distinct if tags else distinct[: max(ENOUGH, fair)]
    with Progress("pictures seen", len(distinct)) as progress:
        seen = folder.seen(views(learnt.encoders), distinct, progress.at)

    judged: dict[str, Judged] = {}
    told, left = [], []
    for name, factor in learnt.factors.items():
        said = [answers[picture.digest].get(name) or UNCLEAR for picture in distinct[:fair]]
        clear = fair - said.count(UNCLEAR)
        if clear < LEAST:
            left.append({"factor": name, "checked": clear, "unclear": fair - clear})
            continue
        own = judge(factor, seen, np.arange(fair), said, np.random.default_rng(0))
        judged[name] = own
        told.append(_told(name, own, clear, len(distinct)))
    if tags:
        _write_tags(tags, table, distinct, judged, _excluded(learnt.factors))
    if observations:
        _write_counts(observations, judged, min(things or every, every))
    return {
        "pictures": every,
        "seen": len(distinct),
        "checked": fair,
        "factors": told,
        "unclear": left,
        "tags": tags,
        "observations": observations,
        "space": learnt.space,
    }


def checked(distinct: Sequence[Picture], answers: Answers) -> int:
    """The length of the checked prefix of the images. Checked images after a gap would not be a random sample."""
    return next((place for place, picture in enumerate(distinct) if picture.digest not in answers), len(distinct))


def _told(name: str, own: Judged, checked: int, pictures: int) -> dict[str, Any]:
    levels = [
        {"level": level, "share": round(float(share), 4), "low": round(float(low), 4), "high": round(float(high), 4)}
        for level, share, low, high in zip(own.levels, own.shares.share, own.shares.low, own.shares.high)
    ]
    tagged = sum(map(bool, own.tags))
    return {
        "factor": name,
        "levels": levels,
        "checked": checked,
        "right": own.right,
        "view": own.view,
        "tagged": round(tagged / pictures, 4) if tagged > checked else 0.0,
    }


def _excluded(factors: Mapping[str, Factor]) -> dict[tuple[str, str], list[str]]:
    """For each factor and level, the factors that are always absent with it, such as handedness without a hand."""
    found: dict[tuple[str, str], list[str]] = {}
    for name, factor in factors.items():
        if ABSENT not in factor.levels:
            continue
        absent = factor.truth == factor.levels.index(ABSENT)
        for other, governs in factors.items():
            for number, level in enumerate(governs.levels):
                if other != name and absent[governs.truth == number].all():
                    found.setdefault((other, level), []).append(name)
    return found


def _write_tags(
    path: str,
    table: Table,
    distinct: Sequence[Picture],
    judged: Mapping[str, Judged],
    excluded: Mapping[tuple[str, str], Sequence[str]],
) -> None:
    places = {picture.digest: place for place, picture in enumerate(distinct)}
    with Path(path).open("w", newline="", encoding="utf-8") as file:
        writer = csv.DictWriter(file, list(dict.fromkeys([*table.columns, *judged])), lineterminator="\n")
        writer.writeheader()
        for row, picture in zip(table.rows, table.pictures):
            place = places[picture.digest]
            given = {name: own.tags[place] for name, own in judged.items()}
            without = [name for said in given.items() for name in excluded.get(said, ())]
            given = {name: "" if tag in (ABSENT, NONE) or name in without else tag for name, tag in given.items()}
            writer.writerow({**row, **given})


def _write_counts(path: str, judged: Mapping[str, Judged], things: int) -> None:
    """Writes a row per factor and level. A factor's counts sum to the effective sample size of its shares."""
    with Path(path).open("w", newline="", encoding="utf-8") as file:
        writer = csv.DictWriter(file, [*judged, "count"], restval="", lineterminator="\n")
        writer.writeheader()
        for name, own in judged.items():
            worth = min(float(things), own.shares.worth)
            for level, share in zip(own.levels, own.shares.share):
                if level not in (ABSENT, UNCLEAR) and round(share * worth):
                    writer.writerow({name: level, "count": round(share * worth)})
