"""Trains taggers on the samples of a dataset, whose factors are exact.

A tagger is a classifier that predicts one factor's level from an image. A view turns an image into a feature vector:
its pixels, its statistics, or an encoder's embedding. Each factor gets a tagger for each view.
"""

from __future__ import annotations

import sys
from collections.abc import Sequence
from dataclasses import replace
from typing import Any

import numpy as np
from PIL import Image

from .._campaigns.client import Client
from ..dataset import Dataset, Sample
from ..errors import HoneError
from .classifier import Classifier, train
from .encoder import DEFAULT
from .folder import Folder, Learnt, views
from .judging import Factor
from .pictures import brightest, decoded, picture_of
from .progress import Progress
from .views import View, features

__all__ = ["ABSENT", "learn", "learn_from"]

ABSENT = "(absent)"
"""The level of a factor that a sample does not have, such as handedness in an image without a hand."""
MIN_PER_LEVEL = 10
"""The minimum number of samples for learning a level."""
EXAMPLES = 4
"""The example images per level that a person sees while labelling."""
EXAMPLE_SIZE = 96  # pixels


def learn(
    dataset: str,
    tagger: str = "tagger",
    *,
    encoders: Sequence[str] = (DEFAULT,),
    factors: Sequence[str] = (),
    samples: int = 2000,
    member: str = "",
    client: Client | None = None,
) -> dict[str, Any]:
    """Trains a tagger for each factor on samples of a dataset version, and saves them in the folder ``tagger``.

    The result gives each tagger's accuracy on held-out samples. That does not predict its accuracy on real images,
    which :func:`check` measures.
    """
    client = client or Client()
    data = Dataset(client, dataset)
    space = client.campaign(data.campaign)["space"].partition("@")[0] if data.campaign else ""
    views_ = views(encoders)  # before the download: a name may be wrong

    data = data.shuffle(0)[:samples]
    # The set's brightest value shows how many bits its images use, so that all are scaled alike.
    peak = brightest(picture_of(sample.members, member)[1] for sample in data)
    pictures: list[Image.Image] = []
    sample_levels: list[dict[str, str]] = []

    with Progress("samples read", len(data)) as progress:
        for sample in data:
            pictures.append(decoded(picture_of(sample.members, member)[1], sample.key, peak=peak))
            sample_levels.append(_levels(sample))
            progress.at(len(pictures))

    about = Learnt(f"{data.name}@{data.version}", space, list(encoders), {})
    return learn_from(pictures, sample_levels, about, views_, Folder(tagger), wanted=factors)


def learn_from(
    pictures: Sequence[Image.Image],
    shown: Sequence[dict[str, str]],
    about: Learnt,
    views_: Sequence[View],
    folder: Folder,
    *,
    wanted: Sequence[str] = (),
) -> dict[str, Any]:
    """Trains taggers on images whose factor levels are known, and saves them in ``folder``.

    ``shown`` has the levels of each image. ``about`` describes their source, and ``wanted`` selects factors.
    """
    known = dict.fromkeys(name for levels in shown for name in levels)
    unknown = [name for name in wanted if name not in known]
    if unknown:
        raise HoneError(f"{about.dataset} has no factor {', '.join(unknown)}: it has {', '.join(known)}")

    samples = {}  # by view: a matrix with the features of each picture
    for view in views_:
        with Progress(f"samples seen by {view.name}", len(pictures)) as progress:
            samples[view.name] = np.stack(list(progress.each(features(view, pictures))))

    learnt: dict[str, Factor] = {}
    reports = []
    for name in wanted or known:
        labels = [levels.get(name, ABSENT) for levels in shown]
        levels = [level for level in sorted(set(labels), key=_level_sort_key) if labels.count(level) >= MIN_PER_LEVEL]
        if len(levels) < 2:
            print(f"{name} is skipped: it needs two levels with {MIN_PER_LEVEL} samples each", file=sys.stderr)
            continue

        # Train a tagger on each view, without the samples of levels that are too rare, whose ``truth`` is -1.
        truth = np.array([levels.index(level) if level in levels else -1 for level in labels])
        rows = truth >= 0
        taggers: dict[str, Classifier] = {}
        accuracy: dict[str, float] = {}
        for key, matrix in samples.items():  # the key is the view's name
            taggers[key], accuracy[key] = train(matrix[rows], truth[rows], len(levels), np.random.default_rng(0))

        learnt[name] = Factor(levels, truth, samples, taggers)
        best = max(accuracy, key=lambda name: accuracy[name])
        reports.append({"factor": name, "levels": levels, "view": best, "right": round(accuracy[best], 4)})

        for level in range(len(levels)):
            example_rows = np.flatnonzero(truth == level)[:EXAMPLES]
            for number, index in enumerate(example_rows):
                folder.keep_example(name, level, number, _thumbnail(pictures[index]))

    if not learnt:
        raise HoneError(f"{about.dataset} has no factor that varies: there is nothing to learn")
    folder.write(replace(about, factors=learnt))
    return {"tagger": str(folder.place), "dataset": about.dataset, "samples": len(pictures), "factors": reports}


def _levels(sample: Sample) -> dict[str, str]:
    """The level of each factor that the sample has; the bin for a numeric one."""
    return {name: sample.levels.get(name, str(value)) for name, value in sample.scenario.items()}


def _level_sort_key(level: str) -> tuple[float, str]:
    """Bins by their lower edge, then names."""
    edge = level[1:].partition(",")[0] if level.startswith("[") else level
    try:
        return float(edge), level
    except ValueError:
        return float("inf"), level


def _thumbnail(picture: Image.Image) -> Image.Image:
    """A thumbnail. Small images are enlarged without smoothing, so that their pixels stay visible."""
    small = picture.copy()
    if max(small.size) < EXAMPLE_SIZE:
        factor = EXAMPLE_SIZE // max(small.size)
        return small.resize((small.width * factor, small.height * factor), Image.Resampling.NEAREST)
    small.thumbnail((EXAMPLE_SIZE, EXAMPLE_SIZE))
    return small
