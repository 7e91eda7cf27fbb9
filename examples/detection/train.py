"""The training job: trains on each round of a campaign, chooses real images to label, and scores the samples."""

from __future__ import annotations

import io
import json
from collections.abc import Iterator
from dataclasses import dataclass

import numpy as np
from PIL import Image

import hone
from detector import Detector, Maps, encode, mean_average_precision
from images import Boxes, Labelled, as_boxes

ROUNDS = 4


@dataclass(frozen=True)
class Task:
    """What both arms start from."""

    pool: Labelled  # a job reads the boxes only of the rows that it has chosen
    pool_maps: Maps
    test: Labelled
    test_maps: Maps
    library: list[int]  # the rows of the pool that the generator cuts from: they count as labelled
    budget: int  # labelled images in all
    seed: int


def follow(client: hone.Client, campaign: str, task: Task, steered: bool) -> Iterator[tuple[int, int, float]]:
    """Yields the numbers of samples and of labelled images, and the mAP on the held-out images, after each round."""
    pool, names, size = task.pool, task.pool.classes, task.pool.size
    labelled, rng = list(task.library), np.random.default_rng(task.seed)
    encoded: dict[str, tuple[Maps, Boxes]] = {}
    previous = None
    for round in client.rounds(campaign):
        data = hone.dataset(round.dataset, client=client)
        encoded.update((sample.digest, read(sample, names)) for sample in data.since(previous))
        maps = np.stack([encoded[row.digest][0] for row in data.rows])
        boxes, previous = [encoded[row.digest][1] for row in data.rows], data
        model = Detector((maps, boxes), (task.pool_maps[labelled], [pool.boxes[row] for row in labelled]), task.seed)
        with hone.Run(space="detection", model=f"{campaign}@{round.number}", client=client) as run:
            result = len(data), len(labelled), evaluate(model, task, run)
            rounds_left = ROUNDS - round.number
            n = -((len(labelled) - task.budget) // rounds_left) if rounds_left else 0  # an equal part, rounded up
            if rounds_left and steered:
                real = hone.match_boxes(model(task.pool_maps), known(pool, labelled), classes=names, sizes=size)
                if n:
                    chosen = hone.to_label(task.pool_maps, None, n, labelled=labelled, uncertainty=real.uncertainty)
                    labelled += list(chosen)
                    real = hone.match_boxes(None, known(pool, labelled), classes=names, sizes=size)
                made = hone.match_boxes(None, boxes, classes=names, sizes=size)
                scores = hone.usefulness(
                    maps, real_embeddings=task.pool_maps, targets=made.targets, real_targets=real.targets
                )
                run.log_scores(data, scores)
            else:
                labelled += rng.choice(np.setdiff1d(range(len(pool.boxes)), labelled), n, replace=False).tolist()
        yield result


def known(pool: Labelled, labelled: list[int]) -> list[Boxes | None]:
    """The boxes of each image of the pool, and None for one that has no label yet."""
    return [boxes if row in labelled else None for row, boxes in enumerate(pool.boxes)]


def read(sample: hone.Sample, names: list[str]) -> tuple[Maps, Boxes]:
    """The feature map and the boxes of a sample."""
    image = np.asarray(Image.open(io.BytesIO(sample.members["image.png"])))
    objects = json.loads(sample.members["boxes.json"])
    corners = [(x, y, x + width, y + height) for x, y, width, height in (item["box"] for item in objects)]
    return encode(image[None])[0], as_boxes(corners, [names.index(item["class"]) for item in objects])


def evaluate(model: Detector, task: Task, run: hone.Run) -> float:
    """Posts an outcome for each object and false detection in the held-out images, and returns the mAP."""
    predicted, test = model(task.test_maps), task.test
    matched = hone.match_boxes(predicted, test.boxes, classes=test.classes, sizes=test.size)
    run.log(matched.outcomes, eval_set="held-out")
    return mean_average_precision(predicted, test.boxes)
