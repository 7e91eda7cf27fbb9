"""Estimates level shares with intervals for real images, and tags them, based on human-checked images."""

from __future__ import annotations

import csv
import shlex
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

import numpy as np

from .._utils.spreadsheet import escape
from ..errors import HoneError
from .folder import Answers, Folder, views
from .judging import LEAST, NONE, UNCLEAR, Factor, Judged, judge
from .learning import ABSENT
from .pictures import Picture, Table, find
from .progress import Progress

__all__ = ["apply"]

MAX_FOR_SHARES = 1000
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
    trained = folder.read()
    table = find(pictures, column)
    distinct = table.distinct
    answers = folder.answers()
    checked_count = checked(distinct, answers)

    if checked_count < LEAST:
        raise HoneError(
            f"{checked_count} of these {len(distinct)} images are checked, but shares need {LEAST}, ideally 50: "
            "taggers can be confidently wrong on real images. To label some by hand: "
            f"hone tag check {shlex.quote(pictures)}"
        )

    # The images are in a fixed random order, with the checked ones first, so any prefix is a random sample.
    total = len(distinct)
    if not tags:
        distinct = distinct[: max(MAX_FOR_SHARES, checked_count)]
    with Progress("pictures seen", len(distinct)) as progress:
        features = folder.seen(views(trained.encoders), distinct, progress.at)

    # Estimate each factor that has enough answers other than "cannot tell". The fixed seed makes the result repeatable.
    judged: dict[str, Judged] = {}
    reports = []
    skipped = []
    for name, factor in trained.factors.items():
        labels = [answers[picture.digest].get(name) or UNCLEAR for picture in distinct[:checked_count]]
        clear_answers = checked_count - labels.count(UNCLEAR)
        if clear_answers < LEAST:
            skipped.append({"factor": name, "checked": clear_answers, "unclear": checked_count - clear_answers})
            continue

        estimate = judge(factor, features, np.arange(checked_count), labels, np.random.default_rng(0))
        judged[name] = estimate
        reports.append(_factor_report(name, estimate, clear_answers, len(distinct)))

    if tags:
        _write_tags(tags, table, distinct, judged, _excluded(trained.factors))
    if observations:
        _write_counts(observations, judged, min(things or total, total))

    return {
        "pictures": total,
        "seen": len(distinct),
        "checked": checked_count,
        "factors": reports,
        "unclear": skipped,
        "tags": tags,
        "observations": observations,
        "space": trained.space,
    }


def checked(distinct: Sequence[Picture], answers: Answers) -> int:
    """The length of the checked prefix of the images. Checked images after a gap would not be a random sample."""
    return next((index for index, picture in enumerate(distinct) if picture.digest not in answers), len(distinct))


def _factor_report(name: str, estimate: Judged, clear_answers: int, pictures: int) -> dict[str, Any]:
    """One factor's entry in the result of :func:`apply`."""
    shares = estimate.shares
    levels = [
        {"level": level, "share": round(float(share), 4), "low": round(float(low), 4), "high": round(float(high), 4)}
        for level, share, low, high in zip(estimate.levels, shares.share, shares.low, shares.high)
    ]
    tagged = sum(map(bool, estimate.tags))
    return {
        "factor": name,
        "levels": levels,
        "checked": clear_answers,
        "right": estimate.right,
        "view": estimate.view,
        # Checked images are tagged by their answers, so the tagger has added nothing unless there are more tags.
        "tagged": round(tagged / pictures, 4) if tagged > clear_answers else 0.0,
    }


def _excluded(factors: Mapping[str, Factor]) -> dict[tuple[str, str], list[str]]:
    """For each factor and level, the factors that are always absent with it, such as handedness without a hand."""
    found: dict[tuple[str, str], list[str]] = {}
    for name, factor in factors.items():
        if ABSENT not in factor.levels:
            continue
        # ``truth`` has the level of each training sample.
        absent = factor.truth == factor.levels.index(ABSENT)
        for other, parent in factors.items():
            for number, level in enumerate(parent.levels):
                absent_with_level = absent[parent.truth == number]  # empty if no sample has the level
                if other != name and absent_with_level.size and absent_with_level.all():
                    found.setdefault((other, level), []).append(name)

    return found


def _write_tags(
    path: str,
    table: Table,
    distinct: Sequence[Picture],
    judged: Mapping[str, Judged],
    excluded: Mapping[tuple[str, str], Sequence[str]],
) -> None:
    """Writes the images' table with a column per factor. A factor that another tag excludes is left empty."""
    positions = {picture.digest: index for index, picture in enumerate(distinct)}
    with Path(path).open("w", newline="", encoding="utf-8") as file:
        writer = csv.DictWriter(file, list(dict.fromkeys([*table.columns, *judged])), lineterminator="\n")
        writer.writerow({name: escape(name) for name in writer.fieldnames})

        for row, picture in zip(table.rows, table.pictures):
            index = positions[picture.digest]
            tags = {name: estimate.tags[index] for name, estimate in judged.items()}
            # The keys of excluded are (factor, level) pairs, like the items of tags.
            absent = [name for pair in tags.items() for name in excluded.get(pair, ())]
            tags = {name: "" if tag in (ABSENT, NONE) or name in absent else tag for name, tag in tags.items()}
            writer.writerow({name: escape(cell) for name, cell in {**row, **tags}.items()})


def _write_counts(path: str, judged: Mapping[str, Judged], max_count: int) -> None:
    """Writes a row per factor and level. A factor's counts sum to the effective sample size of its shares."""
    with Path(path).open("w", newline="", encoding="utf-8") as file:
        writer = csv.DictWriter(file, [*judged, "count"], restval="", lineterminator="\n")
        writer.writeheader()
        for name, estimate in judged.items():
            effective_size = min(float(max_count), estimate.shares.worth)
            for level, share in zip(estimate.levels, estimate.shares.share):
                count = round(share * effective_size)
                if count and level not in (ABSENT, UNCLEAR):
                    writer.writerow({name: escape(level), "count": count})
