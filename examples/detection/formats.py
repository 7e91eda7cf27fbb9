"""Parsers of label files: Pascal VOC, COCO and YOLO. They check syntax; reader.py finds and checks the images."""

import codecs
import json
import math
from collections.abc import Mapping
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any
from xml.etree import ElementTree

Box = tuple[str, float, float, float, float]  # class, left, top, right, bottom


class Unreadable(Exception):
    """A file or folder cannot be used. The message names the cause."""


@dataclass
class Annotation:
    """What a label file says about one image."""

    source: Path
    image: str = ""  # the image's name or path, if the file states it
    size: tuple[float, float] | None = None  # the image's width and height, if the file states them
    boxes: list[Box] = field(default_factory=list)
    relative: bool = False  # coordinates are shares of the width and height, not pixels
    crowds: int = 0  # COCO's crowd regions, which are not in boxes


@dataclass(frozen=True)
class Names:
    """The contents of a data.yaml or classes.txt."""

    source: Path
    classes: Mapping[int, str]
    keypoints: bool = False  # each line of a label file is a box followed by keypoints


def voc(path: Path) -> list[Annotation]:
    """The annotation in a VOC file, or none if it is other XML."""
    try:
        root = ElementTree.fromstring(_text(path).lstrip())
    except ElementTree.ParseError as error:
        raise Unreadable(f"invalid XML: {error}") from None

    # Ignore XML namespaces and the case of tags.
    for element in root.iter():
        element.tag = element.tag.rpartition("}")[2].lower()
    if root.tag != "annotation":
        return []

    size = _size(root.findtext("size/width"), root.findtext("size/height"))
    annotation = Annotation(path, root.findtext("filename", "").strip(), size)
    for number, item in enumerate(root.iter("object"), 1):
        name = item.findtext("name", "").strip()
        if not name:
            raise Unreadable(f"object {number} has no <name>")
        where = f"object {number}"
        annotation.boxes.append(_box(name, _voc_corners(item, where), where))
    return [annotation]


def _voc_corners(item: ElementTree.Element, where: str) -> list[float]:
    """Left, top, right and bottom of a VOC object, after any rotation. `where` names it in error messages."""

    def numbers(parent: str, tags: str) -> list[float]:
        return [_number(item.findtext(f"{parent}/{tag}"), f"<{tag}> of {where}") for tag in tags.split()]

    if item.find("robndbox") is not None:  # roLabelImg writes the centre, the size and radians
        x, y, width, height, angle = numbers("robndbox", "cx cy w h angle")
        return _rotated([x - width / 2, y - height / 2, x + width / 2, y + height / 2], math.degrees(angle), where)

    rotation = item.findtext("attributes/attribute[name='rotation']/value") or item.findtext("rotation")
    return _rotated(numbers("bndbox", "xmin ymin xmax ymax"), rotation, where)


def coco(path: Path) -> list[Annotation]:
    """The annotations in a COCO file, or none if it is other JSON, or has only captions or a list of images."""
    try:
        document = json.loads(_text(path))
    except ValueError as error:
        raise Unreadable(f"invalid JSON: {error}") from None

    if not isinstance(document, dict) or "images" not in document or not document.get("annotations"):
        return []
    try:
        return [] if "caption" in document["annotations"][0] else _coco(path, document)
    except KeyError as error:
        raise Unreadable(f"the COCO key {error} is missing") from None
    except TypeError, AttributeError:
        raise Unreadable("images, annotations and categories must be lists of objects, as in COCO") from None


def _coco(path: Path, document: dict[str, Any]) -> list[Annotation]:
    # A category without a name is named by its ID.
    classes = {str(c["id"]): str(c.get("name") or "").strip() or str(c["id"]) for c in document.get("categories", [])}
    images = {
        str(image["id"]): Annotation(path, str(image["file_name"]), _size(image.get("width"), image.get("height")))
        for image in document["images"]
    }
    if len(images) < len(document["images"]):
        raise Unreadable("several images have the same id")

    for number, item in enumerate(document["annotations"], 1):
        where = f"annotation {number}"
        image = str(item["image_id"])
        category = str(item["category_id"])
        if image not in images:
            raise Unreadable(f"{where} has the image_id {image}, which is not among the images")
        if classes and category not in classes:
            raise Unreadable(f"{where} has the category_id {category}, which is not among the categories")
        if item.get("iscrowd") in (1, "1"):
            images[image].crowds += 1
            continue

        polygons = item.get("segmentation")
        if len(item.get("bbox") or []) == 4:
            x, y, width, height = (_number(value, f"the bbox of {where}") for value in item["bbox"])
            corners = [x, y, x + width, y + height]
            # CVAT writes the box before its rotation, unless the shape has a segmentation.
            if isinstance(item.get("attributes"), dict) and not polygons:
                corners = _rotated(corners, item["attributes"].get("rotation"), where)
        elif not item.get("bbox") and isinstance(polygons, list) and any(polygons):
            corners = _bounds([_number(value, f"the polygon of {where}") for part in polygons for value in part])
        else:
            raise Unreadable(f"{where} has no bbox of the form [x, y, width, height]")
        images[image].boxes.append(_box(classes.get(category, category), corners, where))
    return list(images.values())


def yolo(path: Path, names: Names | None) -> list[Annotation]:
    """The annotation in a YOLO file of boxes or polygons. Without names, a class is named by its number."""
    annotation = Annotation(path, relative=True)
    for number, line in enumerate(_text(path).splitlines(), 1):
        if not line.strip() or line.lstrip().startswith("#"):
            continue

        where = f"line {number}"
        index, *values = (_number(word, f"a value in {where}") for word in line.split())
        if names and names.keypoints:
            values = values[:4]

        if index < 0 or not index.is_integer() or len(values) < 4 or len(values) % 2:
            raise Unreadable(f"{where} is neither CLASS X Y WIDTH HEIGHT nor CLASS and a polygon's points")
        # A box may overhang the image, but values far outside it are probably pixels.
        if not all(-0.5 <= value <= 1.5 for value in values):
            raise Unreadable(f"{where} has coordinates outside 0 to 1: divide pixels by the image's width and height")
        if names and index not in names.classes:
            raise Unreadable(f"{where} has the class {index:.0f}, which {names.source.name} lacks: classes start at 0")

        # Four values are a box's centre and size, and more are the points of a polygon.
        x, y, width, height = values[:4]
        corners = _bounds(values) if values[4:] else [x - width / 2, y - height / 2, x + width / 2, y + height / 2]
        annotation.boxes.append(_box(names.classes[int(index)] if names else f"{index:.0f}", corners, where))
    return [annotation]


def class_names(path: Path) -> Names | None:
    """The class names in a text file with one per line, or in a YAML file. None if the file has none."""
    if path.suffix.lower() not in (".yaml", ".yml"):
        lines = [line.strip() for line in _text(path).splitlines() if line.strip()]
        return Names(path, dict(enumerate(lines))) if lines else None

    if "names" not in _text(path):
        return None
    import yaml

    try:
        document = yaml.load(_text(path), yaml.BaseLoader)  # keeps a class such as "no" as text
    except yaml.YAMLError as error:
        raise Unreadable(f"invalid YAML: {' '.join(str(error).split())}") from None
    listed = document.get("names") if isinstance(document, dict) else None
    if not isinstance(listed, (list, dict)):
        return None

    pairs = listed.items() if isinstance(listed, dict) else enumerate(listed)
    classes = {int(_number(index, "a key of names")): str(name).strip() or str(index) for index, name in pairs}
    return Names(path, classes, "kpt_shape" in document)


def _text(path: Path) -> str:
    """A file's text: UTF-16 if it begins with that byte order mark, else UTF-8 or, failing that, Windows-1252."""
    try:
        data = path.read_bytes()
        return data.decode("utf-16" if data[:2] in (codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE) else "utf-8-sig")
    except UnicodeDecodeError:
        return data.decode("cp1252", "backslashreplace")  # only names have such bytes, and they stay distinct
    except OSError as error:
        raise Unreadable(error.strerror) from None


def _number(value: Any, what: str) -> float:
    try:
        if math.isfinite(float(value)):
            return float(value)
    except TypeError, ValueError:
        pass
    raise Unreadable(f"{what} is missing" if value is None else f"{what} is {value!r}, not a number")


def _size(width: Any, height: Any) -> tuple[float, float] | None:
    """An image's width and height, or None if they are unknown: some tools leave them empty, or write 0."""
    size = _number(width or 0, "the image's width"), _number(height or 0, "the image's height")
    return size if min(size) > 0 else None


def _bounds(points: list[float]) -> list[float]:
    """Left, top, right and bottom of a polygon that is given as x, y, x, y, ..."""
    if len(points) % 2:
        raise Unreadable("a polygon has an odd number of coordinates")
    return [min(points[::2]), min(points[1::2]), max(points[::2]), max(points[1::2])]


def _rotated(corners: list[float], degrees: Any, where: str) -> list[float]:
    """The bounds of a box after a rotation about its centre."""
    angle = math.radians(_number(degrees or 0, f"the rotation of {where}"))
    left, top, right, bottom = _box("", corners, where)[1:]
    cos = abs(math.cos(angle))
    sin = abs(math.sin(angle))
    # The rotated box is width·cos + height·sin wide. Each side moves out by half of the growth.
    wider = ((right - left) * (cos - 1) + (bottom - top) * sin) / 2
    taller = ((bottom - top) * (cos - 1) + (right - left) * sin) / 2
    return [left - wider, top - taller, right + wider, bottom + taller]


def _box(name: str, corners: list[float], where: str) -> Box:
    left, top, right, bottom = corners
    if right < left or bottom < top:
        raise Unreadable(f"{where} has a negative width or height")
    return name, left, top, right, bottom
