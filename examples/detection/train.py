"""The training job: trains on each round of a campaign, chooses real images to label, and scores the samples."""

from __future__ import annotations

import io
import json
import math
import os

import numpy as np
from PIL import Image

import hone
from detector import Detector, Maps, encode, mean_average_precision
from formats import Unreadable
from images import Boxes, Labelled, as_boxes
from reader import Notes
from settings import LABELS
from split import Split, split


def follow(task: Split, seed: int, steered: bool) -> None:
    """Trains a detector on each round of a campaign, and labels up to LABELS real images over all rounds.

    The pool is the real images that may be labelled. All have boxes, but training sees only those of ``labelled``.
    Unless ``steered``, the job is the experiment's control: it labels random images, and posts no scores.
    """
    pool = task.pool
    names = pool.classes
    size = pool.size
    pool_maps = encode(pool.images)
    test_maps = encode(task.test.images)

    labelled = list(task.library)  # rows of the pool, starting with those that the generator cuts objects from
    rng = np.random.default_rng(seed)
    encoded: dict[str, tuple[Maps, Boxes]] = {}  # by digest, so that each sample is encoded once
    client = hone.Client()
    previous = None

    for round in client.rounds():
        data = hone.dataset(round.dataset)
        encoded.update((sample.digest, read(sample, names)) for sample in data.since(previous))
        maps = np.stack([encoded[row.digest][0] for row in data.rows])
        boxes = [encoded[row.digest][1] for row in data.rows]
        previous = data

        model = Detector((maps, boxes), (pool_maps[labelled], [pool.boxes[row] for row in labelled]), seed)
        with round.run() as run:
            precision = evaluate(model(test_maps), task.test, run)
            print(f"{len(data):,} samples, {len(labelled)} labelled images: mAP@0.5 {precision:.1%}")

            # Spend an equal part of the remaining labels, rounded up, in each round but the last.
            rounds_left = client.campaign(round.campaign)["rounds"] - round.number
            count = math.ceil((LABELS - len(labelled)) / rounds_left) if rounds_left else 0
            if not (rounds_left and steered):
                unlabelled = np.setdiff1d(range(len(pool.boxes)), labelled)
                labelled += rng.choice(unlabelled, count, replace=False).tolist()
                continue

            # Hone chooses the images to label, using the model's uncertainty. The second match adds their boxes to the
            # targets, which describe each image's labels as numbers; without predictions it gives only those.
            real = hone.match_boxes(model(pool_maps), known(pool, labelled), classes=names, sizes=size)
            if count:
                labelled += list(hone.to_label(pool_maps, None, count, labelled=labelled, uncertainty=real.uncertainty))
                real = hone.match_boxes(None, known(pool, labelled), classes=names, sizes=size)

            # The samples' scores steer the next round.
            synthetic = hone.match_boxes(None, boxes, classes=names, sizes=size)
            scores = hone.usefulness(
                maps, real_embeddings=pool_maps, targets=synthetic.targets, real_targets=real.targets
            )
            run.log_scores(data, scores)

    if steered:
        ceiling = mean_average_precision(Detector(None, (pool_maps, pool.boxes), seed)(test_maps), task.test.boxes)
        print(f"For reference, with all {len(pool.paths)} images of the pool labelled and no samples: {ceiling:.1%}")


def known(pool: Labelled, labelled: list[int]) -> list[Boxes | None]:
    """The boxes of each image of the pool, and None for one that has no label yet."""
    return [boxes if row in labelled else None for row, boxes in enumerate(pool.boxes)]


def read(sample: hone.Sample, names: list[str]) -> tuple[Maps, Boxes]:
    """The feature map and the boxes of a sample."""
    image = np.asarray(Image.open(io.BytesIO(sample.members["image.png"])))
    objects = json.loads(sample.members["boxes.json"])
    corners = [(x, y, x + width, y + height) for x, y, width, height in (item["box"] for item in objects)]
    return encode(image[None])[0], as_boxes(corners, [names.index(item["class"]) for item in objects])


def evaluate(predicted: list[Boxes], test: Labelled, run: hone.Run) -> float:
    """Posts an outcome for each object and false detection in the held-out images, and their mAP."""
    matched = hone.match_boxes(predicted, test.boxes, classes=test.classes, sizes=test.size)
    held_out = hone.dataset("detection-test")  # imported by the setup in hone.yaml
    eval_set = f"{held_out.name}@{held_out.version}"
    precision = mean_average_precision(predicted, test.boxes)
    run.log(matched.outcomes, eval_set=eval_set)
    run.log({"map": precision}, eval_set=eval_set)
    return precision


if __name__ == "__main__":
    try:
        follow(split(Notes()), int(os.environ.get("HONE_SEED", "0")), steered=os.environ.get("HONE_ARM") != "control")
    except (Unreadable, hone.HoneError) as error:
        raise SystemExit(f"train.py: {error}") from None
