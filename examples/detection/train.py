"""train.py TRAIN TEST OUTPUT SEED trains on one COCO folder, and writes its detections in another as COCO results."""

import json
import sys
from pathlib import Path
from typing import Any

import numpy as np
from PIL import Image

from detector import Detector, Examples, Maps, encode
from formats import Unreadable
from images import as_boxes


def annotations_of(folder: Path) -> Any:
    return json.loads((folder / "annotations.json").read_text(encoding="utf-8"))


def read(folder: Path, classes: list[str]) -> Examples:
    """The feature maps and the boxes of a COCO folder."""
    coco = annotations_of(folder)
    names = {category["id"]: category["name"] for category in coco["categories"]}
    encoded: dict[bytes, Maps] = {}  # by content, because the labelled images are repeated
    maps = []
    boxes = []
    for image in coco["images"]:
        path = folder / "images" / image["file_name"]
        content = path.read_bytes()
        if content not in encoded:
            encoded[content] = encode(np.asarray(Image.open(path).convert("RGB"))[None])[0]
        maps.append(encoded[content])

        objects = [item for item in coco["annotations"] if item["image_id"] == image["id"]]
        corners = [(x, y, x + width, y + height) for x, y, width, height in (item["bbox"] for item in objects)]
        boxes.append(as_boxes(corners, [classes.index(names[item["category_id"]]) for item in objects]))
    return np.stack(maps), boxes


def main(training: Path, test: Path, output: Path, seed: int) -> None:
    truth = annotations_of(test)
    classes = [category["name"] for category in truth["categories"]]
    model = Detector(read(training, classes), None, seed)

    test_maps, _ = read(test, classes)
    detections = []
    for image, found in zip(truth["images"], model(test_maps)):
        for (left, top, right, bottom), label, score in zip(found["boxes"].tolist(), found["labels"], found["scores"]):
            box = [left, top, right - left, bottom - top]
            category = truth["categories"][label]["id"]
            detections.append({"image_id": image["id"], "category_id": category, "bbox": box, "score": float(score)})
    output.write_text(json.dumps(detections))


if __name__ == "__main__":
    try:
        main(Path(sys.argv[1]), Path(sys.argv[2]), Path(sys.argv[3]), int(sys.argv[4]))
    except Unreadable as error:
        raise SystemExit(f"train.py: {error}") from None
