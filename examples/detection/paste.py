"""Cut and paste: composes labelled images from the objects and backgrounds of a few real ones.

A box is (left, top, right, bottom).
"""

from collections.abc import Mapping, Sequence
from functools import cache
from typing import Any

import numpy as np
from numpy.typing import NDArray
from PIL import Image, ImageEnhance, ImageFilter

from images import Boxes, Labelled, Pixels, Size, as_boxes

Floats = NDArray[np.floating[Any]]
Scenario = Mapping[str, Any]
SMOOTH = Image.Resampling.BILINEAR
VISIBLE = 0.4  # an object of the background keeps its label if this share of it stays in the frame


def choose_library(boxes: Sequence[Boxes], seed: int, count: int = 4, max_count: int = 4) -> list[int]:
    """Draws the indices of `count` images that have objects, preferring those that add most classes.

    While some class is still missing, it continues up to `max_count` images.
    """
    classes = [set(objects["labels"].tolist()) for objects in boxes]
    rows = [int(row) for row in np.random.default_rng(seed).permutation(len(boxes)) if classes[row]]
    missing = set().union(*classes)

    chosen: list[int] = []
    while rows and len(chosen) < (max(count, max_count) if missing else count):
        chosen.append(max(rows, key=lambda row: len(classes[row] & missing)))
        rows.remove(chosen[-1])
        missing -= classes[chosen[-1]]
    return chosen


class Library:
    """The crops and backgrounds of labelled images, of which at least one has an object."""

    def __init__(self, source: Labelled) -> None:
        self.size = source.size
        self.classes = source.classes
        self.boxes = source.boxes
        self.photos = [Image.fromarray(pixels) for pixels in source.images]
        self.erased = [_erase(pixels, objects) for pixels, objects in zip(source.images, source.boxes)]

        self.crops: list[Image.Image] = []
        for photo, objects in zip(self.photos, source.boxes):
            for left, top, right, bottom in objects["boxes"].tolist():
                size = max(1, round(right - left)), max(1, round(bottom - top))
                self.crops.append(photo.resize(size, SMOOTH, (left, top, right, bottom)))
        self.labels = np.concatenate([objects["labels"] for objects in source.boxes])


def render(scenario: Scenario, seed: int, library: Library) -> tuple[Pixels, Boxes]:
    """An image for a scenario of space.yaml, and its objects."""
    rng = np.random.default_rng(seed)
    image, boxes, labels = _background(scenario, rng, library)

    # With a class_mix of 1 all crops are equally likely, and with 0 all classes are.
    weights = np.bincount(library.labels)[library.labels] ** (float(scenario["class_mix"]) - 1)
    mask = _mask(scenario["outline"], round(scenario["feather"], 2))
    for index in rng.choice(len(weights), int(scenario["objects"]), p=weights / weights.sum()):
        crop = library.crops[index]
        for turn in _turns(scenario["orientation"], rng):
            crop = crop.transpose(turn)

        # Stretch and zoom the crop, and shrink it if it would be larger than the frame.
        stretch = scenario["aspect"] ** rng.uniform(-0.5, 0.5)
        wanted = np.array([crop.width * stretch, crop.height / stretch]) * scenario["zoom"] * rng.uniform(0.85, 1.15)
        shrink = max(1, *(wanted / library.size))
        width, height = (max(3, round(side)) for side in wanted / shrink)

        corner = _place((width, height), library.size, boxes, scenario["overlap"], rng)
        if corner:
            image.paste(crop.resize((width, height), SMOOTH), corner, mask.resize((width, height), SMOOTH))
            box = np.clip([*corner, corner[0] + width, corner[1] + height], 0, _xyxy(library.size))
            boxes = np.vstack([boxes, box])
            labels.append(int(library.labels[index]))

    # Apply the camera's effects. Contrast and brightness are one lookup table for all three channels.
    image = image.filter(ImageFilter.GaussianBlur(scenario["blur"]))
    image = ImageEnhance.Color(image).enhance(scenario["saturation"])
    mean = np.asarray(image)[::8, ::8].mean()
    curve = ((np.arange(256) - mean) * scenario["contrast"] + mean) * scenario["brightness"]
    table = curve.clip(0, 255).round().astype(int).tolist()
    return np.asarray(image.point(table * 3)), as_boxes(boxes.tolist(), labels)


def _background(
    scenario: Scenario, rng: np.random.Generator, library: Library
) -> tuple[Image.Image, Floats, list[int]]:
    """A background, and the boxes and labels of the objects that it already shows.

    It is a "photo" of the library, the same with its objects "erased", its mean colour ("plain"), or random colours
    around that ("clutter").
    """
    row = rng.integers(len(library.photos))
    kind = scenario["background"]
    size = library.size

    if kind in ("plain", "clutter"):
        colours = np.asarray(library.erased[row])[::8, ::8].mean(axis=(0, 1), keepdims=True)
        if kind == "clutter":
            cells = int(rng.integers(3, 40))
            colours = colours + rng.normal(0, 30, (cells, cells, 1)) + rng.normal(0, 15, (cells, cells, 3))
        return Image.fromarray(colours.clip(0, 255).astype(np.uint8)).resize(size, SMOOTH), np.zeros((0, 4)), []

    # The tile is a zoomed and turned image. Its boxes are transformed with it.
    width, height = (round(side * scenario["zoom"]) for side in size)
    tile = (library.photos if kind == "photo" else library.erased)[row].resize((width, height), SMOOTH)
    boxes = library.boxes[row]["boxes"] * _xyxy((width / size[0], height / size[1]))
    for turn in _turns(scenario["orientation"], rng):
        if turn == Image.Transpose.TRANSPOSE:
            boxes = boxes[:, [1, 0, 3, 2]]
        elif turn == Image.Transpose.FLIP_LEFT_RIGHT:
            boxes[:, [0, 2]] = tile.width - boxes[:, [2, 0]]
        else:
            boxes[:, [1, 3]] = tile.height - boxes[:, [3, 1]]
        tile = tile.transpose(turn)

    # Repeat the tile until it covers the frame. A random offset within the overhang never needs another tile: three
    # tiles of 40 pixels overhang a frame of 100 by 20.
    overhangs = (-frame % side for side, frame in zip(tile.size, size))
    left, top = (-int(rng.integers(overhang + 1)) for overhang in overhangs)
    corners = [(x, y) for x in range(left, size[0], tile.width) for y in range(top, size[1], tile.height)]
    image = Image.new("RGB", size)
    for corner in corners:
        image.paste(tile, corner)

    # Only the background "photo" still shows its objects. Keep the boxes of those that are visible enough.
    whole = np.vstack([boxes + _xyxy(corner) for corner in corners])
    clipped = whole.clip(0, _xyxy(size))
    visible = _area(clipped) >= VISIBLE * np.minimum(_area(whole), size[0] * size[1])
    kept = visible & (kind == "photo")
    return image, clipped[kept], np.tile(library.boxes[row]["labels"], len(corners))[kept].tolist()


def _turns(orientation: str, rng: np.random.Generator) -> list[Image.Transpose]:
    """Draws the flips of one image: each flip that the orientation allows is applied half of the time."""
    turns = [Image.Transpose.FLIP_LEFT_RIGHT, Image.Transpose.FLIP_TOP_BOTTOM, Image.Transpose.TRANSPOSE]
    allowed = {"upright": 0, "mirrored": 1, "turned": 3}[orientation]
    return [turn for turn in turns[:allowed] if rng.random() < 0.5]


def _place(size: Size, frame: Size, boxes: Floats, overlap: float, rng: np.random.Generator) -> Size | None:
    """A top left corner at which an object overlaps no other too much, or None.

    Two boxes may share at most `overlap` of the smaller one's area. A fifth of each side may lie outside the frame.
    """
    # Try twelve random corners, and take the first that is free.
    margin = np.array(size) // 5
    corners = rng.integers(-margin, np.subtract(frame, size) + margin + 1, (12, 2))
    tried = np.hstack([corners, corners + size]).clip(0, _xyxy(frame))[:, None]

    # common has the area of the intersection of each tried box with each existing box.
    common = (np.minimum(tried[..., 2:], boxes[:, 2:]) - np.maximum(tried[..., :2], boxes[:, :2])).clip(0).prod(axis=2)
    free = corners[(common <= overlap * np.minimum(_area(tried), _area(boxes))).all(axis=1)]
    return (int(free[0, 0]), int(free[0, 1])) if len(free) else None


def _xyxy(pair: tuple[float, float]) -> tuple[float, ...]:
    """Repeats (x, y) to match a box's four coordinates."""
    return pair * 2


def _area(boxes: Floats) -> Floats:
    area: Floats = (boxes[..., 2] - boxes[..., 0]) * (boxes[..., 3] - boxes[..., 1])
    return area


@cache
def _mask(outline: str, feather: float) -> Image.Image:
    """The opacity of a pasted crop: a box or an ellipse, whose edge fades over the share `feather` of its radius."""
    x, y = np.abs(np.meshgrid(*[np.linspace(-0.98, 0.98, 48)] * 2))
    radius = np.maximum(x, y) if outline == "box" else np.hypot(x, y)
    return Image.fromarray((255 * ((1 - radius) / max(feather, 0.01)).clip(0, 1)).astype(np.uint8))


def _erase(pixels: Pixels, objects: Boxes) -> Image.Image:
    """The image with each box filled by the colours around it."""
    height, width, _ = pixels.shape
    known = np.ones((height, width), np.float32)
    for left, top, right, bottom in objects["boxes"].astype(int):
        known[max(top - 1, 0) : bottom + 2, max(left - 1, 0) : right + 2] = 0

    # A filled pixel is a weighted mean of the known pixels. The weights fall exponentially with the distance, by a
    # factor of e every 8 pixels. They are separable, so `down` and `across` each apply them along one axis.
    down, across = (np.exp(-np.abs(np.arange(n)[:, None] - np.arange(n)) / 8) for n in (height, width))
    weights = known + 1e-12  # boxes may cover the whole image
    filled = np.stack(
        [down @ (pixels[..., c] * weights) @ across / (down @ weights @ across) for c in range(3)], axis=2
    )
    return Image.fromarray(np.where(known[..., None], pixels, filled).astype(np.uint8))
