"""The detection task: the generator and the detector of examples/detection, on BCCD."""

import hashlib
import io
import json
import os
import pickle
from collections.abc import Iterable, Mapping
from pathlib import Path
from typing import Any

import clean_cells
import numpy as np
from numpy.typing import NDArray
from PIL import Image
from task import FIRST_DEVELOPMENT_SEED, SPACES, Data, Steering

import detector
import hone
import images
import paste
import reader

EXAMPLE = Path(detector.__file__).parent
SPACE_FILES = {
    "bccd": EXAMPLE / "space.yaml",
    "bccd-wide": SPACES / "detection.yaml",
    "bccd-clean": SPACES / "detection-clean.yaml",
}


class BloodCells:
    """Implements task.Task, which documents the attributes and methods.

    The pool, the real images that may be labelled, is the split train. The generator cuts cells from four of its
    images, the library. Data is a pair of feature maps and boxes, and `made` is that of the synthetic samples. The
    task bccd has the example's space, bccd-wide has wider ranges, and bccd-clean varies neither framing nor appearance.
    """

    scores_need_model = False

    def __init__(self, name: str, data: Path, cache: Path, folder: Path, seed: int) -> None:
        self.space = SPACE_FILES[name].read_text()
        self.generator = Path(clean_cells.__file__) if name == "bccd-clean" else EXAMPLE / "generator.py"
        self.campaign: Mapping[str, Any] = {"samples": 320}
        self.shares: Mapping[int, float] = {10: 0.75, 30: 0.75}  # the real share of a batch, by number of labels
        annotations = reader.read(data, reader.Notes())[1]

        def split(name: str) -> images.Labelled:
            stems = (data / "ImageSets" / "Main" / f"{name}.txt").read_text().split()
            return images.load({path: a for path, a in annotations.items() if path.stem in stems}, reader.Notes())

        pool = split("train")
        test = split("val" if seed >= FIRST_DEVELOPMENT_SEED else "test")

        # The generator reads its library from the file that DETECTION_LIBRARY names.
        self.given = paste.choose_library(pool.boxes, seed)
        os.environ["DETECTION_LIBRARY"] = str(folder / "library.pickle")
        (folder / "library.pickle").write_bytes(pickle.dumps(pool.take(self.given)))

        self.images: NDArray[Any] | None = pool.images
        self.pool: Data = (_encode_real(pool.images, cache), np.array(pool.boxes))
        self._test = (_encode_real(test.images, cache), test.boxes)
        self._classes = pool.classes
        self._size = pool.size
        self._seed = seed
        self._maps: dict[bytes, detector.Maps] = {}  # by PNG file: campaigns share their first round

        self.steering: Steering | None = None
        if name != "bccd":
            by_eye = (SPACES / "detection-by-eye.yaml").read_text() if name == "bccd-wide" else None
            self.steering = Steering(clean_cells.render, detector.encode, by_eye)

    def read(self, samples: Iterable[hone.Sample]) -> Data:
        files = [sample.members for sample in samples]
        boxes = []
        for objects in (json.loads(members["boxes.json"]) for members in files):
            corners = [(x, y, x + width, y + height) for x, y, width, height in (item["box"] for item in objects)]
            boxes.append(images.as_boxes(corners, [self._classes.index(item["class"]) for item in objects]))
        return np.array([self._encode(members["image.png"]) for members in files]), np.array(boxes)

    def fit(self, made: Data, real: Data, share: float, effort: float, weights: Any = None) -> Any:
        assert weights is None
        steps = round(detector.STEPS * effort)
        return detector.Detector((made[0], list(made[1])), (real[0], list(real[1])), self._seed, share, steps)

    def measure(self, model: Any) -> float:
        return 100 * detector.mean_average_precision(model(self._test[0]), list(self._test[1]))

    def choose(self, model: Any, n: int, labelled: list[int]) -> list[int]:
        uncertainty = self._match(model(self.pool[0]), [None] * len(self.pool[1])).uncertainty
        return hone.to_label(self.pool[0], None, n, labelled=labelled, uncertainty=uncertainty)

    def score(self, model: Any, made: Data, labelled: list[int]) -> Any:  # noqa: ARG002 - the encoder is frozen
        known = [boxes if row in labelled else None for row, boxes in enumerate(self.pool[1])]
        targets, real_targets = (self._match(None, boxes).targets for boxes in (made[1], known))
        return hone.usefulness(made[0], real_embeddings=self.pool[0], targets=targets, real_targets=real_targets)

    def _encode(self, png: bytes) -> detector.Maps:
        if png not in self._maps:
            self._maps[png] = detector.encode(np.array([Image.open(io.BytesIO(png))]))[0]
        return self._maps[png]

    def _match(self, predicted: Any, true: Iterable[Any]) -> hone.Matches:
        return hone.match_boxes(predicted, true, classes=self._classes, sizes=self._size)


def _encode_real(pixels: images.Pixels, cache: Path) -> detector.Maps:
    """The feature maps of a split, which all seeds share through a file."""
    path = cache / f"{detector.ENCODER}-{hashlib.sha256(pixels.tobytes()).hexdigest()}.npy"
    if not path.exists():
        unfinished = cache / f"{os.getpid()}.npy"
        np.save(unfinished, detector.encode(pixels))
        unfinished.replace(path)
    return np.asarray(np.load(path))
