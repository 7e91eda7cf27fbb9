"""Splits the folder of settings.py. Run as a script, it describes the split and whatever was left out or changed.

Given a folder, it also writes the three parts there. The generator computes the same split.
"""

import json
import random
import shutil
import sys
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import numpy as np
from PIL import Image

import settings
from formats import Unreadable
from images import Labelled, load
from paste import choose_library
from reader import Notes, read

LIBRARY = 4  # labelled images that the generator cuts from, unless the classes need more
SMALL = 8  # pixels: one cell of the detector's feature maps
MINIMUM = {"LABELS": 1, "IMAGES": 3, "SIDE": 32, "SPLIT_SEED": 0}  # the least value of each setting


@dataclass(frozen=True)
class Split:
    """The images that both arms of the experiment, the control and Hone's, start from."""

    pool: Labelled  # only the boxes of LABELS of them are used
    test: Labelled  # held out, for evaluation only
    library: list[int]  # the rows of the pool that the generator cuts from: they count as labelled
    format: str
    available: int  # labelled images in the folder


def split(notes: Notes) -> Split:
    """Draws images from the folder: two thirds are the pool, and one third is held out."""
    for name, least in MINIMUM.items():
        value = getattr(settings, name)
        if not isinstance(value, int) or value < least:
            raise Unreadable(f"{name} in settings.py is {value!r}: it must be an integer of at least {least}")

    folder = Path(__file__).parent / Path(settings.FOLDER).expanduser()
    if not folder.exists():
        raise Unreadable(f"{folder} does not exist: set FOLDER in settings.py to your folder of labelled images")
    format, annotations = read(folder, notes)
    drawn = random.Random(settings.SPLIT_SEED).sample(list(annotations), min(settings.IMAGES, len(annotations)))
    data = load({path: annotations[path] for path in drawn}, notes, settings.SIDE**2)

    count = len(data.paths)
    labels = settings.LABELS
    pool = data.take(range(count // 3, count))
    test = data.take(range(count // 3))
    if len(pool.paths) <= labels:
        raise Unreadable(
            f"the pool has only {len(pool.paths)} of {count} images: use more, or set LABELS in settings.py below that"
        )
    for name, part in {"pool": pool, "held-out images": test}.items():
        if not any(len(objects["labels"]) for objects in part.boxes):
            raise Unreadable(
                f"there is no object in the {name}: use more images with objects, or another SPLIT_SEED in settings.py"
            )

    # LABELS is the number of images that keep their labels. The library takes about half of them at most.
    library = choose_library(
        pool.boxes, settings.SPLIT_SEED, count=min(LIBRARY, (labels + 1) // 2), max_count=labels // 2
    )
    return Split(pool, test, library, format, len(annotations))


def describe() -> Split:
    """Prints the split and notes on the folder, and returns the split."""
    notes = Notes()
    try:
        real = split(notes)
    finally:
        for note in notes:
            say(f"note: {note}")

    pool = real.pool
    width, height = pool.size
    say(f"{real.available:,} images with {real.format} labels; classes: {', '.join(pool.classes)}.")
    held_out = len(real.test.paths)
    say(f"A random {len(pool.paths)} are the pool and {held_out} are held out, at {width} x {height} pixels.")
    if real.available > settings.IMAGES:
        say(f"The other {real.available - settings.IMAGES:,} are not used, to save time: see IMAGES in settings.py.")

    # Warn if the generator's images lack a class, or if their objects are too small for the detector.
    library = pool.take(real.library)
    classes = np.concatenate([objects["labels"] for objects in library.boxes])
    missing = [name for label, name in enumerate(pool.classes) if label not in classes]
    if missing:
        say(f"note: the generator's {len(real.library)} images lack {', '.join(missing)}: raise LABELS in settings.py")

    boxes = np.concatenate([objects["boxes"] for objects in library.boxes])
    typical = np.median((boxes[:, 2:] - boxes[:, :2]).max(axis=1))
    if typical < SMALL:
        say(f"note: a typical object has only {typical:.0f} pixels at this size: raise SIDE in settings.py")
    return real


def write_images(data: Labelled, folder: Path) -> None:
    folder.mkdir(parents=True)
    for row, image in enumerate(data.images):
        Image.fromarray(image).save(folder / f"{row}.png", compress_level=1)


def write_coco(data: Labelled, folder: Path) -> None:
    write_images(data, folder / "images")
    annotations: list[dict[str, Any]] = []
    for row, objects in enumerate(data.boxes):
        for (left, top, right, bottom), label in zip(objects["boxes"].tolist(), objects["labels"].tolist()):
            box = [left, top, right - left, bottom - top]
            annotations.append({"id": len(annotations) + 1, "image_id": row, "category_id": label + 1, "bbox": box})

    width, height = data.size
    images = [
        {"id": row, "file_name": f"{row}.png", "width": width, "height": height} for row in range(len(data.images))
    ]
    categories = [{"id": label + 1, "name": name} for label, name in enumerate(data.classes)]
    coco = {"images": images, "annotations": annotations, "categories": categories}
    (folder / "annotations.json").write_text(json.dumps(coco))


def write(real: Split, folder: Path) -> None:
    """Replaces a folder by the few labelled images, the pool without its labels, and the held-out images."""
    marker = folder / ".split"
    if marker.exists():
        shutil.rmtree(folder)
    elif folder.exists():
        raise SystemExit(f"{folder} has files of yours, but split.py writes there: rename it")
    folder.mkdir(parents=True)
    marker.touch()

    others = [row for row in range(len(real.pool.paths)) if row not in real.library]
    write_coco(real.pool.take((real.library + others)[: settings.LABELS]), folder / "labelled")
    write_images(real.pool, folder / "photos")
    write_coco(real.test, folder / "test")


def say(text: str) -> None:
    print(text, file=sys.stderr)  # unlike stdout, it accepts class names in any script under any locale


if __name__ == "__main__":
    try:
        described = describe()
    except Unreadable as error:
        raise SystemExit(str(error)) from None
    if sys.argv[1:]:
        write(described, Path(sys.argv[1]))
