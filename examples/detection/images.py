"""Loads labelled images at one size, as arrays."""

import math
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import numpy as np
from numpy.typing import NDArray
from PIL import ExifTags, Image, ImageOps

from formats import Annotation, Box, Unreadable
from reader import Notes

Pixels = NDArray[np.uint8]  # height, width, RGB; several images have a leading axis
Size = tuple[int, int]  # width, height
Boxes = dict[str, NDArray[Any]]
"""An image's objects, as in torchvision: "boxes" (left, top, right, bottom), "labels" and, if predicted, "scores"."""

AREA = 256 * 192  # the default number of pixels in a loaded image


@dataclass(frozen=True)
class Labelled:
    """Images of one size, and their objects in pixels of that size. A label is an index into classes."""

    paths: list[Path]
    images: Pixels
    boxes: list[Boxes]
    classes: list[str]

    @property
    def size(self) -> Size:
        return self.images.shape[2], self.images.shape[1]

    def take(self, rows: Iterable[int]) -> Labelled:
        at = list(rows)
        return Labelled([self.paths[i] for i in at], self.images[at], [self.boxes[i] for i in at], self.classes)


def as_boxes(corners: Sequence[Sequence[float]], labels: Sequence[int]) -> Boxes:
    return {"boxes": np.array(corners, np.float32).reshape(-1, 4), "labels": np.array(labels, np.int64)}


def as_json(objects: Boxes, classes: list[str]) -> list[object]:
    """The objects in the form of boxes.json."""
    return [
        {"class": classes[label], "box": [left, top, right - left, bottom - top]}
        for label, (left, top, right, bottom) in zip(objects["labels"], objects["boxes"].tolist())
    ]


def load(annotations: Mapping[Path, Annotation], notes: Notes, area: int = AREA) -> Labelled:
    """Loads the images in the given order, resized to their median aspect ratio and about `area` pixels."""
    # The final size depends on all images, so each is first reduced to twice the side of a square of that area. Notes
    # collects remarks for the user, and raises if too many files are unreadable.
    loaded = {}
    problems = []
    for path, annotation in annotations.items():
        try:
            loaded[path] = _open(path, annotation, 2 * math.isqrt(area), notes)
        except Unreadable as error:
            problems.append(f"{annotation.source}: {error}")
        except (OSError, ValueError, SyntaxError, Image.DecompressionBombError) as error:
            problems.append(f"{path}: the image cannot be decoded: {error}")
    notes.unreadable(problems, len(annotations), "labelled images")

    # Both sides are multiples of 16 pixels, and at least 32.
    aspect = float(np.median([image.width / image.height for image, _ in loaded.values()]))
    width, height = (16 * max(2, round(math.sqrt(area * ratio) / 16)) for ratio in (aspect, 1 / aspect))
    # A Box is (class name, left, top, right, bottom).
    classes = sorted({box[0] for _, boxes in loaded.values() for box in boxes})

    images = []
    objects = []
    for image, boxes in loaded.values():
        images.append(np.asarray(image.resize((width, height), Image.Resampling.BILINEAR)))
        corners = [
            (left * width, top * height, right * width, bottom * height) for _, left, top, right, bottom in boxes
        ]
        objects.append(as_boxes(corners, [classes.index(box[0]) for box in boxes]))
    return Labelled(list(loaded), np.stack(images), objects, classes)


def _open(path: Path, annotation: Annotation, side: int, notes: Notes) -> tuple[Image.Image, list[Box]]:
    """The image in RGB, reduced towards `side` pixels, and its boxes as shares of its width and height."""
    with Image.open(path) as file:
        # There are three sizes: as stored in the file, as shown after the EXIF rotation (orientations 5 to 8 swap the
        # sides), and as the labels state it.
        stored = file.size
        orientation = file.getexif().get(ExifTags.Base.Orientation, 1)
        shown = stored[::-1] if orientation in (5, 6, 7, 8) else stored
        stated = annotation.size or shown
        file.draft(None, (side // 2, side // 2))  # a JPEG decodes faster at a fraction of its size

        if stated != shown and stated == stored:
            notes.add("EXIF rotations are ignored where the labels state the unrotated size", path)
            image = _rgb(file)
        else:
            if orientation in range(2, 9):
                notes.add("boxes are taken to refer to the image after its EXIF rotation", path)
            if not math.isclose(stated[0] / stated[1], shown[0] / shown[1], rel_tol=0.02):
                raise Unreadable(
                    f"it states {stated[0]:g} x {stated[1]:g} pixels, but {path} has {shown[0]} x {shown[1]}"
                )
            if stated != shown:
                notes.add("boxes are scaled where the labels state another size than the image has", path)
            image = _rgb(ImageOps.exif_transpose(file))

    image.thumbnail((side, side))
    return image, _shares(annotation, (1, 1) if annotation.relative else stated, path, notes)


def _rgb(image: Image.Image) -> Image.Image:
    """The image in 8-bit RGB, with white behind any transparency."""
    if image.mode[0] in "IF":  # Pillow would clip 16-bit and floating-point values at 255
        values = np.nan_to_num(np.asarray(image, np.float32))
        scale = 255 / (np.ptp(values) or 1)
        image = Image.fromarray(((values - values.min()) * scale).astype(np.uint8))
    if image.has_transparency_data:
        image = Image.alpha_composite(Image.new("RGBA", image.size, "white"), image.convert("RGBA"))
    return image.convert("RGB")


def _shares(annotation: Annotation, size: tuple[float, float], path: Path, notes: Notes) -> list[Box]:
    """The annotation's boxes as shares of the image's size, clipped to the image.

    `size` is the image's size in the annotation's unit: (1, 1) if the coordinates are shares already.
    """
    largest_coordinate = max((max(box[1:]) for box in annotation.boxes), default=0)
    if not annotation.relative and 0 < largest_coordinate <= 1.01:
        raise Unreadable(f"the boxes of {path.name} lie between 0 and 1: this format needs pixels")
    if annotation.crowds:
        notes.add("crowd regions count as background", path)

    boxes: list[Box] = []
    for name, *corners in annotation.boxes:
        whole = np.array(corners) / (size * 2)  # repeats the tuple: width, height, width, height
        clipped = whole.clip(0, 1)
        area, inside = (np.prod(box[2:] - box[:2]) for box in (whole, clipped))
        if area < 1e-9:
            notes.add("boxes without area are left out", path)
        elif inside < area / 4:
            raise Unreadable(f"a box of {name} lies mostly outside {path.name}: check the coordinates' order and unit")
        else:
            if inside < 0.9 * area:
                notes.add("boxes that extend beyond their image are clipped", path)
            left, top, right, bottom = clipped.tolist()
            boxes.append((name, left, top, right, bottom))
    return boxes
