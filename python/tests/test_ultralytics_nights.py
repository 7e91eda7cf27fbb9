"""Three nights of a real, tiny detector, with the commands yolo detect train and yolo detect predict."""

import datetime
import json
import os
import shutil
import subprocess
import sys
from pathlib import Path
from typing import Any

import pytest

import offline  # noqa: F401
import yolo_shapes
from yolo_shapes import CLASSES, HEIGHT, WIDTH, Shape

pytest.importorskip("torch")  # importing Ultralytics would patch other libraries

TRAIN = (
    "yolo detect train model=tiny.yaml data={data}/data.yaml project={results} seed={seed} "
    "imgsz=64 batch=8 nbs=8 optimizer=AdamW warmup_epochs=0 mosaic=0 workers=0 plots=False amp=False"
)
PREDICT = "yolo detect predict model={model} source={images} project={results} save_txt save_conf conf=0.001 save=False"
LAYERS = [[-1, 1, "Conv", [channels, 3, stride]] for channels, stride in [(8, 2), (16, 2), (16, 2), (16, 1)]]
FILES = {
    "tiny.yaml": {"nc": len(CLASSES), "backbone": LAYERS, "head": [[[3], 1, "Detect", ["nc"]]]},
    "campaign.yaml": {"name": "shapes", "space": "shapes", "generator": "shapes", "seed": 1, "samples": 200},
    "space.yaml": {
        "name": "shapes",
        "factors": [{"name": "side", "kind": "integer", "range": [14, 26]}],
        "tasks": [
            {
                "name": "detect",
                "metrics": [{"name": "map50", "better": "higher"}],
                "verdict": {"metric": "map50", "whole_set": True},
            }
        ],
    },
}
SETTINGS = {
    "generator": "python3 yolo_shapes.py {dir} {count} {seed} {side}",
    "predict": PREDICT,
    "format": "yolo",
    "validation": "test",
    "outcomes": {"held-out": "train/results.csv"},
    "rename": {"metrics/mAP50(B)": "map50"},
    "nightly": {"photographs": "camera", "samples": 100, "ask": 5, "model": "train/weights/best.pt"},
}


class Deployment:
    """A project, its camera, and a person who labels."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self.days = (datetime.date.today() - datetime.timedelta(age) for age in (3, 2, 1))
        self.photographs: dict[str, list[Shape]] = {}

        # The smallest objects are unlike the samples, so that a sound model makes mistakes too.
        self.fixed_set = yolo_shapes.write_labelled(folder / "test", 60, seed=1, sides=range(8, 27))
        shutil.copy(yolo_shapes.__file__, folder)
        for name, document in FILES.items():
            (folder / name).write_text(json.dumps(document))

    def run(self, *command: str) -> str:
        done = subprocess.run(command, cwd=self.folder, capture_output=True, text=True, check=False, timeout=600)
        assert done.returncode == 0, done.stdout + done.stderr
        return done.stdout

    def play_night(self, training: str) -> dict[str, Any]:
        """Takes the next day's photographs, and plays its night with some further arguments of the training."""
        day = next(self.days)
        seed = 100 + len(self.photographs)
        self.photographs |= yolo_shapes.write_images(self.folder / f"camera/{day}", 40, seed, sides=range(14, 27))
        (self.folder / "hone.yaml").write_text(json.dumps(SETTINGS | {"train": f"{TRAIN} {training}"}))

        printed = self.run("hone", "night", "--date", str(day), "--listen", "127.0.0.1:0", "--output", "json")
        result: dict[str, Any] = json.loads(printed)
        assert not result["warnings"]
        return result

    def answer(self) -> list[dict[str, Any]]:
        """Answers the open questions as Label Studio exports them, and returns their tasks."""
        exchange = self.folder.parent
        self.run("hone", "label", "export", str(exchange / "tasks.json"), "--tool", "rectangle")
        tasks: list[dict[str, Any]] = json.loads((exchange / "tasks.json").read_text())

        answers = []
        for number, task in enumerate(tasks, 1):
            annotation = {"id": number, "completed_by": 1, "result": list(map(region, self.shapes_of(task)))}
            answers.append(task | {"id": number, "annotations": [annotation]})
        (exchange / "answers.json").write_text(json.dumps(answers))
        self.run("hone", "label", "import", str(exchange / "answers.json"))
        return tasks

    def shapes_of(self, task: dict[str, Any]) -> list[Shape]:
        return self.photographs[Path(task["data"]["example"]).stem]

    def production(self) -> bytes:
        return (self.folder / "hone-results/production/best.pt").read_bytes()


def region(shape: Shape) -> dict[str, Any]:
    value = {
        "x": 100 * shape.x / WIDTH,
        "y": 100 * shape.y / HEIGHT,
        "width": 100 * shape.side / WIDTH,
        "height": 100 * shape.side / HEIGHT,
        "rectanglelabels": [CLASSES[shape.kind]],
    }
    image = {"to_name": "image", "original_width": WIDTH, "original_height": HEIGHT}
    return {"from_name": "regions", "type": "rectanglelabels", "value": value} | image


def is_drafted(shape: Shape, task: dict[str, Any]) -> bool:
    """Whether a task has a box of the shape's class, with each of its four values within an eighth of the image."""
    true = region(shape)["value"]
    drafts = [draft["value"] for prediction in task.get("predictions", []) for draft in prediction["result"]]
    return any(
        draft["rectanglelabels"] == true["rectanglelabels"]
        and all(abs(draft[name] - true[name]) < 12.5 for name in ("x", "y", "width", "height"))
        for draft in drafts
    )


def pycocotools_map50(deployment: Deployment) -> float:
    """The mAP50 of the model in production on the fixed set, without Hone."""
    from pycocotools.coco import COCO
    from pycocotools.cocoeval import COCOeval

    results = deployment.folder.parent / "predicted"
    paths = {"model": "hone-results/production/best.pt", "images": "test/images", "results": results}
    deployment.run(*(word.format(**paths) for word in PREDICT.split()))

    objects: list[dict[str, Any]] = []
    detections = []
    for image, (name, shapes) in enumerate(deployment.fixed_set.items()):
        for shape in shapes:
            box = {"bbox": [shape.x, shape.y, shape.side, shape.side], "area": shape.side**2, "iscrowd": 0}
            objects.append({"id": len(objects) + 1, "image_id": image, "category_id": shape.kind} | box)
        for file in results.glob(f"predict/labels/{name}.txt"):
            for line in file.read_text().splitlines():
                kind, x, y, width, height, score = map(float, line.split())
                bbox = [(x - width / 2) * WIDTH, (y - height / 2) * HEIGHT, width * WIDTH, height * HEIGHT]
                detections.append({"image_id": image, "category_id": int(kind), "bbox": bbox, "score": score})

    truth = COCO()
    truth.dataset = {
        "images": [{"id": image} for image in range(len(deployment.fixed_set))],
        "categories": [{"id": kind} for kind in range(len(CLASSES))],
        "annotations": objects,
    }
    truth.createIndex()
    evaluation = COCOeval(truth, truth.loadRes(detections), "bbox")
    evaluation.evaluate()
    evaluation.accumulate()
    evaluation.summarize()
    return float(evaluation.stats[1])


@pytest.fixture
def deployment(binary: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Deployment:
    (tmp_path / "bin").mkdir()
    (tmp_path / "bin/hone").symlink_to(Path(binary).resolve())
    monkeypatch.setenv("PATH", f"{tmp_path}/bin:{Path(sys.executable).parent}:{os.environ['PATH']}")
    monkeypatch.setenv("OMP_NUM_THREADS", "1")
    monkeypatch.setenv("YOLO_CONFIG_DIR", str(tmp_path))
    monkeypatch.delenv("ULTRALYTICS_API_KEY", raising=False)
    monkeypatch.delenv("HONE_SERVER", raising=False)

    deployment = Deployment(tmp_path / "my shapes")
    deployment.run("yolo", "settings", "sync=False")  # its telemetry
    (tmp_path / "Ultralytics/Arial.ttf").touch()  # it would download this font even when offline
    return deployment


def test_three_nights_promote_measure_and_refuse(deployment: Deployment) -> None:
    first = deployment.play_night("epochs=4 lr0=0.01")["night"]
    assert first["state"] == "promoted"
    assert first["photographs"]["asked_labels"] == 15

    (fixed,) = first["figures"]
    assert fixed["measured"]
    assert 0.5 < fixed["value"] < 0.99
    assert fixed["value"] == pytest.approx(pycocotools_map50(deployment), abs=1e-3)

    tasks = deployment.answer()
    drafted = [is_drafted(shape, task) for task in tasks for shape in deployment.shapes_of(task)]
    assert len(tasks) == 15
    assert sum(drafted) > len(drafted) / 2

    first_model = deployment.production()
    second = deployment.play_night("epochs=8 lr0=0.01")
    assert second["night"]["state"] == "promoted"
    assert second["night"]["model"]["labels"] == 15
    assert deployment.production() != first_model

    figure = second["loop"]["figure"]
    lower, upper = figure["interval"]
    assert figure["random"]
    assert figure["examples"] == 15
    assert 0.5 < lower < figure["value"] <= upper <= 1

    deployment.answer()
    second_model = deployment.production()
    third = deployment.play_night("epochs=1 lr0=1e-9")  # it learns nothing
    assert third["night"]["state"] == "refused"
    assert third["loop"]["production"]["name"] == second["night"]["model"]["name"]
    assert deployment.production() == second_model
