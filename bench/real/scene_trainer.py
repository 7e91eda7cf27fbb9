"""scene_trainer.py TRAIN TEST SEED CACHE trains the detector on a COCO folder, and prints its mAP on another.

The file CACHE keeps the frozen backbone's outputs for one seed, whose arms have many images in common.
"""

import hashlib
import sys
from collections import Counter
from pathlib import Path

import numpy as np
import torch
from scene_detector import BATCH, STEPS, Detector, Example, Scene, augment, encode
from scenes import LABEL_VIEWS, classes_of, measure, open_coco, read_scenes


def digest(scene: Scene) -> int:
    return int.from_bytes(hashlib.sha256(scene.image.tobytes()).digest(), "big")


def augmented(scenes: list[Scene], seed: int) -> list[Scene]:
    """Augments an image alike in every arm. The copies of a labelled photograph get LABEL_VIEWS different views."""
    copies: Counter[int] = Counter()
    views = []
    for scene in scenes:
        key = digest(scene)
        copies[key] += 1
        views.append(augment(scene, np.random.default_rng([seed, key, copies[key] % LABEL_VIEWS])))
    return views


def encode_once(scenes: list[Scene], classes: int, cache: dict[int, Example]) -> list[Example]:
    keys = [digest(scene) for scene in scenes]
    missing = {key: scene for key, scene in zip(keys, scenes) if key not in cache}
    cache.update(zip(missing, encode(list(missing.values()), classes, fine_tunes=False)))
    return [cache[key] for key in keys]


def main(training: Path, test: Path, seed: int, cache_file: Path) -> None:
    truth = open_coco(test)
    classes = classes_of(truth)
    cache = torch.load(cache_file, weights_only=False) if cache_file.exists() else {}
    examples = encode_once(augmented(read_scenes(training, classes), seed), len(classes), cache)
    test_examples = encode_once(read_scenes(test, classes), len(classes), cache)
    if not cache_file.exists():
        torch.save(cache, cache_file)

    rng = np.random.default_rng(seed)
    epochs = [rng.permutation(len(examples)) for _ in range(STEPS * BATCH // len(examples) + 1)]
    batches = np.concatenate(epochs)[: STEPS * BATCH].reshape(STEPS, BATCH)
    detector = Detector(([examples[row] for row in rows] for rows in batches), len(classes), seed, fine_tunes=False)
    print(f"mAP50 {measure(detector, truth, test_examples) / 100:.4f}")


if __name__ == "__main__":
    main(Path(sys.argv[1]), Path(sys.argv[2]), int(sys.argv[3]), Path(sys.argv[4]))
