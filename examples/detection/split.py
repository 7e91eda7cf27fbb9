"""Splits the folder of settings.py. Run as a script, it describes the split and whatever was left out or changed.

Given a folder, it also writes the held-out images there, for the web UI. The generator and the training job each
compute the same split.
"""

from __future__ import annotations

import json
import random
import sys
from dataclasses import dataclass
from pathlib import Path

import numpy as np
from PIL import Image

import settings
from formats import Unreadable
from images import Labelled, as_json, load
from paste import choose_library
from reader import Notes, read

LIBRARY = 4  # labelled images that the generator cuts from, unless the classes need more
SMALL = 8  # pixels: one cell of the detector's feature maps
MINIMUM = {"LABELS": 1, "IMAGES": 3, "SIDE": 32, "SPLIT_SEED": 0}  # the least value of each setting


@dataclass(frozen=True)
class Split:
    """The images that both arms of the experiment, the control and Hone's, start from."""

    pool: Labelled  # images that a job may label: it reads the boxes only of the rows that it has chosen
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

    # LABELS is the number of images that an arm may label. The library takes about half of them at most, and the job
    # chooses the others.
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


def write(data: Labelled, folder: Path) -> None:
    """Writes images and their boxes for hone import. Each example is named after its row."""
    folder.mkdir(parents=True)
    for row, (image, objects) in enumerate(zip(data.images, data.boxes)):
        Image.fromarray(image).save(folder / f"{row}.image.jpg", quality=90)
        (folder / f"{row}.boxes.json").write_text(json.dumps(as_json(objects, data.classes)), encoding="utf-8")


def say(text: str) -> None:
    print(text, file=sys.stderr)  # unlike stdout, it accepts class names in any script under any locale


if __name__ == "__main__":
    try:
        described = describe()
    except Unreadable as error:
        raise SystemExit(str(error)) from None
    if sys.argv[1:]:
        write(described.test, Path(sys.argv[1]))
