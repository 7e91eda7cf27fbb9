"""Metrics by class reach SQL from a job and from COCO's results, whose AP is that of pycocotools."""

import json
import random

import pytest
from pycocotools.coco import COCO
from pycocotools.cocoeval import COCOeval

import hone

CLASSES = {2: "screw", 5: "bolt", 11: "nut"}

SPACE = """
name: bins
factors: [{name: part, levels: [bolt, nut, screw]}]
tasks:
  - name: detect
    metrics: [{name: map, better: higher}, {name: map50, better: higher}, {name: map75, better: higher}]
    verdict: {metric: map, whole_set: true}
"""


@pytest.fixture(scope="module")
def bins(new_server):
    server = new_server()
    (server.directory / "bins.yaml").write_text(SPACE)
    server.hone("space", "put", str(server.directory / "bins.yaml"))
    return server


def class_metrics(server, line):
    query = f"SELECT * FROM bins.class_metrics WHERE model_line = '{line}'"
    rows = server.client.sql(query)
    return {(row["class"], row["metric"]): row["value"] for row in rows}


def test_a_job_posts_the_metrics_of_classes_beside_examples(bins):
    with hone.Run(space="bins", model="job@1", eval_set="val", client=bins.client) as run:
        run.log([{"label": "bolt", "map": 0.9, "map50": 1}, {"label": "nut", "map": 0.2}, {"map": 0.55}])
        run.log({"example": number, "label": "nut", "correct": number == 0} for number in range(4))

    assert class_metrics(bins, "job") == {
        ("bolt", "map"): 0.9,
        ("bolt", "map50"): 1,
        ("nut", "map"): 0.2,
        ("nut", "accuracy"): 0.25,
    }


def random_scenes(rng):
    """Overlapping objects and crowds, and detections with many ties in their scores and IoUs."""
    images = rng.sample(range(1, 2000), 40)

    def any_box(image):
        box = [rng.randrange(30), rng.randrange(30), rng.randrange(8, 21), rng.randrange(8, 21)]
        return {"image_id": image, "category_id": rng.choice(list(CLASSES)), "bbox": box}

    objects = [any_box(rng.choice(images)) for _ in range(300)]
    found = [
        box | {"bbox": [x + rng.choice([-2, 0, 0, 1]) for x in box["bbox"]]} for box in rng.choices(objects, k=400)
    ]
    false = [any_box(images[0]) for _ in range(400)]  # more than an image may have

    truth = {
        "info": {},
        "images": [{"id": image, "file_name": f"{image}.png"} for image in images],
        "categories": [{"id": number, "name": name} for number, name in CLASSES.items()],
        "annotations": [box | {"id": n, "area": 99, "iscrowd": int(n % 15 == 0)} for n, box in enumerate(objects, 1)],
    }
    return truth, [box | {"score": round(rng.random(), 1)} for box in found + false]


@pytest.mark.parametrize("seed", range(4))
def test_the_ap_of_coco_results_is_that_of_pycocotools(bins, tmp_path, seed):
    truth, detections = random_scenes(random.Random(seed))
    (tmp_path / "truth.json").write_text(json.dumps(truth))
    (tmp_path / "results.json").write_text(json.dumps(detections))

    coco = COCO(tmp_path / "truth.json")
    evaluation = COCOeval(coco, coco.loadRes(detections), "bbox")
    evaluation.evaluate()
    evaluation.accumulate()
    precision = evaluation.eval["precision"][..., 0, -1].mean(1)  # by threshold and class
    figures = {"map": precision.mean(0), "map50": precision[0], "map75": precision[5]}

    flags = ["--space", "bins", "--model", f"coco{seed}@1", "--ground-truth", str(tmp_path)]
    bins.hone("outcomes", "push", str(tmp_path / "results.json"), *flags)

    expected = {(name, metric): figures[metric][i] for i, name in enumerate(CLASSES.values()) for metric in figures}
    assert class_metrics(bins, f"coco{seed}") == pytest.approx(expected, abs=1e-12)
