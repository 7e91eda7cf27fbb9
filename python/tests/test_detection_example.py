"""examples/detection: its reader and generator, and with torch, its metric and a whole run on a generated folder."""

import json
import re
import subprocess
import sys
from collections.abc import Callable
from importlib.util import find_spec
from pathlib import Path

import pytest

from projects import Project
from servers import ROOT

np = pytest.importorskip("numpy")
Image, ImageDraw = pytest.importorskip("PIL.Image"), pytest.importorskip("PIL.ImageDraw")
yaml = pytest.importorskip("yaml")
EXAMPLE = ROOT / "examples" / "detection"
sys.path.append(str(EXAMPLE))  # last, because examples/python also has a generator.py and a train.py

import formats  # noqa: E402
import images  # noqa: E402
import paste  # noqa: E402
import reader  # noqa: E402
from formats import Unreadable  # noqa: E402

needs_torch = pytest.mark.skipif(find_spec("timm") is None, reason="needs torch and timm")

COLOURS = {"blue box": (0, 0, 255), "red": (255, 0, 0)}
SIZE = (128, 96)
ONE = [("red", 8, 16, 40, 32), ("blue box", 64, 40, 96, 88)]
OTHER = [("red", 80, 8, 120, 40)]


def picture(objects=ONE, size=SIZE):
    """Rectangles in their class's colour, on grey."""
    image = Image.new("RGB", size, (128, 128, 128))
    for name, left, top, right, bottom in objects:
        ImageDraw.Draw(image).rectangle((left, top, right - 1, bottom - 1), COLOURS[name])
    return image


def voc(objects=ONE, size=SIZE, name="a.jpg"):
    box = (
        "<object><name>{}</name><bndbox><xmin>{}</xmin><ymin>{}</ymin><xmax>{}</xmax><ymax>{}</ymax></bndbox></object>"
    )
    stated = "<size><width>{}</width><height>{}</height></size>".format(*size)
    return f"<annotation>\n<filename>{name}</filename>{stated}\n{''.join(box.format(*o) for o in objects)}</annotation>"


def yolo(objects=ONE, names=("red", "blue box")):
    w, h = SIZE
    return "".join(
        f"{names.index(name)} {(x + x2) / 2 / w} {(y + y2) / 2 / h} {(x2 - x) / w} {(y2 - y) / h}\n"
        for name, x, y, x2, y2 in objects
    )


def coco(listed, first=1, **changes):
    ids = {"red": first + 5, "blue box": first}
    annotations = [
        {"image_id": image, "category_id": ids[name], "bbox": [x, y, x2 - x, y2 - y]} | changes
        for image, objects in enumerate(listed.values())
        for name, x, y, x2, y2 in objects
    ]
    return json.dumps(
        {
            "images": [{"id": i, "file_name": name, "width": 128, "height": 96} for i, name in enumerate(listed)],
            "categories": [{"id": 99, "name": "unused"}, *({"id": id, "name": name} for name, id in ids.items())],
            "annotations": annotations,
        }
    )


@pytest.fixture
def load(tmp_path: Path) -> Callable:
    """Writes files into a folder, and returns what the example reads from it, and its notes."""

    def load(files):
        write(tmp_path / "my data", files)
        notes = reader.Notes()
        return images.load(reader.read(tmp_path / "my data", notes)[1], notes, 128 * 96), "\n".join(notes)

    return load


def write(folder, files):
    for name, content in files.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        if isinstance(content, Image.Image):
            content.save(folder / name, exif=content.getexif())
        else:
            (folder / name).write_bytes(content.encode() if isinstance(content, str) else content)


def objects_of(data):
    return [
        [
            (data.classes[label], *(round(value) for value in box))
            for box, label in zip(o["boxes"].tolist(), o["labels"])
        ]
        for o in data.boxes
    ]


def assert_boxes_are_coloured(image, objects, classes):
    for (left, top, right, bottom), label in zip(objects["boxes"].round().astype(int), objects["labels"]):
        inside = np.median(image[top:bottom, left:right], axis=(0, 1))
        assert np.abs(inside - COLOURS[classes[label]]).max() < 60, (left, top, right, bottom)


A, B = picture(ONE), picture(OTHER)
NAMES = "red\nblue box\n"
POLYGON = "0 0.625 0.08333 0.9375 0.2 0.7 0.41667\n"
LAYOUTS = {
    "VOC with masks": {
        "JPEGImages/a.jpg": A,
        "JPEGImages/b.jpg": B,
        "SegmentationClass/a.png": B,
        "ImageSets/Main/train.txt": "a\nb\n",
        "Annotations/a.xml": voc(ONE),
        "Annotations/b.xml": voc(OTHER, name="a.jpg"),
    },
    "VOC from Windows and macOS": {
        "a 1.JPG": A,
        "a 1.XML": "\ufeff" + voc(ONE).replace("\n", "\r\n"),
        "._a 1.XML": b"\0\5",
        "._a 1.JPG": b"\0\5",
        "b.v2.PNG": B,
        "b.v2.xml": voc([("red", 80.2, 7.9, 120.0, 40.1)], (0, 0)).encode("utf-16"),
        "__MACOSX/b.xml": "x",
    },
    "VOC named otherwise than its images": {
        "a.jpg": A,
        "b.jpg": B,
        "1.xml": voc(ONE),
        "2.xml": voc(OTHER, name="b.jpg"),
    },
    "YOLO with the same names in each split": {
        "images/train/1.jpg": A,
        "images/val/1.jpg": B,
        "labels/train/1.txt": yolo(ONE),
        "labels/val/1.txt": yolo(OTHER),
        "data.yaml": "names:\n  1: blue box\n  0: red # a comment\n",
        "train.txt": "images/train/1.jpg\n",
    },
    "YOLO from Roboflow, with a polygon": {
        "train/images/1.jpg": A,
        "train/labels/1.txt": yolo(ONE),
        "valid/images/1.jpg": B,
        "valid/labels/1.txt": POLYGON,
        "data.yaml": "nc: 2\nnames: ['red', 'blue box']\n",
        "README.roboflow.txt": "Exported",
    },
    "YOLO with other class numbers in each folder": {
        "x/a.jpg": A,
        "x/a.txt": "\ufeff" + yolo(ONE).replace("\n", "\r\n\r\n"),
        "x/classes.txt": "\ufeffred\r\nblue box\r\n",
        "y/b.jpg": B,
        "y/b.txt": yolo(OTHER, ("blue box", "red")),
        "y/obj.names": "blue box\nred",
    },
    "YOLO with keypoints": {
        "a.jpg": A,
        "a.txt": yolo(ONE).replace("\n", " 0.1 0.1 2\n"),
        "b.jpg": B,
        "b.txt": yolo(OTHER).replace("\n", " 0 0 0\n"),
        "pose.yaml": "kpt_shape: [1, 3]\nnames: [red, blue box]\n",
    },
    "COCO from Roboflow": {
        "train/1.jpg": A,
        "train/_annotations.coco.json": coco({"1.jpg": ONE}),
        "valid/1.jpg": B,
        "valid/_annotations.coco.json": "\ufeff" + coco({"1.jpg": OTHER}, first=0),
    },
    "COCO in several files": {
        "train2017/1.jpg": A,
        "val2017/1.jpg": B,
        "annotations/instances_train2017.json": coco({"1.jpg": ONE}),
        "annotations/keypoints_train2017.json": coco({"1.jpg": ONE[:1]}),
        "annotations/info.json": "[1]",
        "annotations/instances_val2017.json": coco({"1.jpg": OTHER}, bbox=[], segmentation=[[80, 8, 120, 9, 90, 40]]),
        "annotations/captions_val2017.json": '{"images": [], "annotations": [{"caption": "A box"}]}',
    },
    "COCO with paths": {
        "i/x/1.jpg": A,
        "i/y/1.jpg": B,
        "all.json": coco({"C:\\data\\x\\1.jpg": ONE, "y/1.jpg": OTHER}),
    },
}


@pytest.mark.parametrize("layout", LAYOUTS)
def test_every_layout_gives_the_same_images_and_boxes(load, layout):
    data, _ = load(LAYOUTS[layout])
    assert objects_of(data) == [ONE, OTHER]
    for image, objects in zip(data.images, data.boxes):
        assert_boxes_are_coloured(image, objects, data.classes)


def test_yolo_without_names_and_label_files(load):
    """An image without a label file is empty among labelled images, and unlabelled elsewhere."""
    data, notes = load({"train/a.jpg": A, "train/a.txt": yolo(OTHER), "train/b.jpg": picture([]), "test/c.jpg": B})
    assert objects_of(data) == [[("0", 80, 8, 120, 40)], []]
    assert re.search(r"have no objects.*b\.jpg", notes)
    assert re.search(r"without labels are left out.*c\.jpg", notes)


def test_a_label_whose_image_is_missing_does_not_take_another_of_that_name(load):
    data, notes = load({"val/1.jpg": B, "val/1.xml": voc(OTHER), "train/1.xml": voc(ONE)})
    assert objects_of(data) == [OTHER]
    assert re.search(r"labels without an image.*train/1\.xml", notes)


@pytest.mark.parametrize("mode", ["L", "P", "RGBA", "LA", "CMYK", "I;16"])
def test_any_colour_mode_and_size_gives_rgb_of_one_size(load, mode):
    double = [(name, *(2 * value for value in box)) for name, *box in ONE]
    large = picture(double, (256, 192))
    large = Image.fromarray(np.asarray(large.convert("L"), np.uint16) * 200) if mode == "I;16" else large.convert(mode)
    data, _ = load({"a.tif": large, "a.xml": voc(double, (256, 192)), "b.png": picture([]), "b.xml": voc([])})
    assert data.images.shape == (2, 96, 128, 3)
    assert objects_of(data) == [ONE, []]
    assert data.images[0, 24, 24].mean() < data.images[0, 2, 2].mean() - 20  # the object is darker than the background


@pytest.mark.parametrize("labelled", ["as shown", "as stored"])
def test_boxes_follow_the_exif_orientation_that_their_size_implies(load, labelled):
    image = A.transpose(Image.Transpose.ROTATE_90) if labelled == "as shown" else A.copy()
    image.getexif()[0x0112] = 6
    data, notes = load({"a.jpg": image, "a.xml": voc(ONE)})
    assert objects_of(data) == [ONE]
    assert_boxes_are_coloured(data.images[0], data.boxes[0], data.classes)
    assert "EXIF" in notes


def test_what_is_changed_or_left_out_is_reported(load):
    files = {f"{i}.png": B for i in range(12)} | {f"{i}.xml": voc(OTHER) for i in range(12)}
    files |= {"0.xml": voc([("red", 5, 5, 5, 5), ("red", 100, 8, 140, 40)]), "1.xml": "<annotation>", "2.png": b"?"}
    data, notes = load(files | {"3.png": B.resize((64, 48))})
    assert objects_of(data) == [[("red", 100, 8, 128, 40)]] + [OTHER] * 9
    for expected in (
        "without area.*0.png",
        "clipped.*0.png",
        "1.xml: invalid XML",
        "2.png: .*decoded",
        "scaled.*3.png",
    ):
        assert re.search(expected, notes)


@pytest.mark.parametrize(
    ("files", "message"),
    [
        ({}, "has no boxes"),
        ({"a.xml": voc([("red", "1,5", 2, 3, 4)])}, r"a\.xml: <xmin> of object 1 is '1,5', not a number"),
        ({"a.xml": voc([("red", 40, 16, 32, 32)])}, "object 1 has a negative width"),
        ({"a.xml": voc([("red", 0.1, 0.1, 0.5, 0.5)])}, "needs pixels"),
        ({"a.xml": voc(ONE, (96, 128))}, "states 96 x 128 pixels, but .* has 128 x 96"),
        ({"b.xml": voc(name="b.jpg")}, "images of the VOC labels are not in"),
        ({"a.txt": "0 24 24 32 16"}, "line 1 has coordinates outside 0 to 1"),
        ({"a.txt": "\n0 0.5 0.5 0.1 0.1 0.93"}, "line 2 is neither"),
        ({"a.txt": "2 0.5 0.5 0.1 0.1", "classes.txt": NAMES}, r"class 2, which classes\.txt lacks"),
        ({"a.txt": yolo(), "data.yaml": "names: [red"}, r"data\.yaml: invalid YAML"),
        ({"old/a.txt": yolo(ONE), "new/a.txt": yolo(OTHER)}, "both label"),
        ({"1/a.txt": yolo(ONE), "2/a.txt": yolo(ONE), "3/a.txt": yolo(OTHER)}, r"3/a\.txt both label"),
        ({"a.txt": yolo(), "a.png": B}, r"may label .*a\.jpg or .*a\.png"),
        ({"c.json": coco({"a.jpg": ONE})[:-9]}, r"c\.json: invalid JSON"),
        ({"c.json": coco({"a.jpg": ONE}, category_id=7)}, "category_id 7"),
        ({"c.json": coco({"a.jpg": ONE}, bbox=[100, 70, 120, 90])}, "mostly outside"),
    ],
)
def test_what_cannot_be_read_is_an_error_that_names_the_cause(load, files, message):
    with pytest.raises(Unreadable, match=message):
        load({"a.jpg": A} | files)


def scenarios(count, **fixed):
    """Scenarios from all over the example's space."""
    factors, rng = yaml.safe_load((EXAMPLE / "space.yaml").read_text())["factors"], np.random.default_rng(0)
    for _ in range(count):
        yield {
            f["name"]: rng.choice(f["levels"]) if "levels" in f else rng.uniform(f["edges"][0], f["edges"][-1])
            for f in factors
        } | fixed


@pytest.fixture
def library(load):
    return paste.Library(load(LAYOUTS["COCO from Roboflow"])[0])


def test_generated_boxes_cover_the_objects_and_nothing_else(library):
    plain = {"brightness": 1, "contrast": 1, "saturation": 1, "blur": 0, "feather": 0, "outline": "box", "overlap": 0}
    for seed, scenario in enumerate(scenarios(40, **plain)):
        image, objects = paste.render(scenario, seed, library)
        assert_boxes_are_coloured(image, objects, library.classes)
        if scenario["background"] in ("erased", "plain"):
            coloured = np.ptp(image, axis=2) > 100
            for left, top, right, bottom in objects["boxes"].astype(int):
                coloured[top:bottom, left:right] = False
            assert not coloured.any()


def test_samples_follow_from_the_seed_and_their_boxes_lie_in_the_image(library):
    for seed, scenario in enumerate(scenarios(20)):
        (image, objects), (again, same), (other, _) = (paste.render(scenario, s, library) for s in (seed, seed, 99))
        assert (image == again).all()
        assert (objects["boxes"] == same["boxes"]).all()
        assert (image != other).any()
        low, high = objects["boxes"][:, :2], objects["boxes"][:, 2:]
        assert ((low >= 0) & (low < high) & (high <= SIZE)).all()


def test_the_library_covers_the_classes_and_has_no_empty_image():
    labels = [[0]] * 30 + [[]] * 30 + [[1], [0, 2]]
    boxes = [images.as_boxes([(0, 0, 1, 1)] * len(row), row) for row in labels]
    drawn = [paste.choose_library(boxes, seed) for seed in range(5)]
    assert all(len(set(rows)) == 4 and {60, 61} <= set(rows) and all(labels[row] for row in rows) for rows in drawn)
    assert len({tuple(rows) for rows in drawn}) > 1


@needs_torch
def test_mean_average_precision_averages_the_classes_that_have_boxes():
    from detector import mean_average_precision

    true = [images.as_boxes([(0, 0, 10, 10), (20, 20, 30, 30)], [0, 2]), images.as_boxes([], [])]
    found = images.as_boxes([(0, 0, 10, 8), (20, 20, 30, 24), (0, 0, 9, 9)], [0, 2, 1]) | {"scores": np.full(3, 0.5)}
    false = images.as_boxes([(0, 0, 10, 10)], [0]) | {"scores": np.full(1, 0.9)}
    assert mean_average_precision([found, true[1]], true) == pytest.approx(0.5)
    assert mean_average_precision([found, false], true) == pytest.approx(0.25)
    assert mean_average_precision([true[1], true[1]], true) == 0


@pytest.fixture
def project(binary, tmp_path):
    """The example, with 45 generated images in its folder data."""
    project, rng = Project("detection", binary, tmp_path), np.random.default_rng(0)
    for number in range(45):
        corners = rng.integers((0, 0), (30, 60), (2, 2)) + np.array([(0, 0), (64, 0)])
        objects = [
            (name, *at, *(at + rng.integers(16, 34, 2))) for name, at in zip(rng.choice(list(COLOURS), 2), corners)
        ]
        objects = objects[:number]  # a second image without objects would be a copy of the first
        files = {f"images/{number}.png": picture(objects), f"labels/{number}.txt": yolo(objects)}
        write(project.folder / "data", files)
    return project


@pytest.mark.parametrize(
    ("old", "new", "status", "message"),
    [
        ('FOLDER = "data"', 'FOLDER = "photos"', 1, "photos does not exist: set FOLDER in settings.py"),
        ("LABELS = 10", "LABELS = 30", 1, "the pool has only 30 of 45 images"),
        ("LABELS = 10", "LABELS = 0", 1, "LABELS in settings.py is 0: it must be an integer of at least 1"),
        ("IMAGES = 600", "IMAGES = 40", 0, "The other 5 are not used"),
        ("SIDE = 222", "SIDE = 32", 0, "raise SIDE in settings.py"),
    ],
)
def test_the_setup_names_the_setting_to_change(project, old, new, status, message):
    project.edit("settings.py", old, new)
    done = subprocess.run([sys.executable, project.folder / "split.py"], capture_output=True, text=True, check=False)
    assert done.returncode == status
    assert message in done.stderr
    assert "Traceback" not in done.stderr


@needs_torch
@pytest.mark.large
def test_all_arms_learn_a_generated_folder_from_the_same_number_of_labels(project):
    project.edit("settings.py", "SIDE = 222", "SIDE = 111")
    project.edit("campaign.yaml", "samples: 320", "samples: 200")
    # Other test modules go offline, but the encoder must be downloaded. httpcore2 rejects a timeout of over 24 days.
    done = project.run(HF_HUB_OFFLINE="0", HF_HUB_ETAG_TIMEOUT="300")
    assert done.returncode == 0, done.stderr
    assert "A random 30 are the pool and 15 are held out" in done.stderr
    assert "10 labelled examples, for 75 % of the training data" in done.stderr

    verdict = json.loads(done.stdout)
    [alone] = verdict["further_arms"]
    assert (verdict["eval_set"], verdict["held_out"], alone["arm"]) == ("held-out", True, "labels-alone")
    assert verdict["metric"] == "map50 of the whole set"
    assert verdict["before"]["samples"] == verdict["data"]["samples"] == 200
    assert min(verdict["accuracy"], verdict["accuracy"] - verdict["gain"], alone["accuracy"]) > 0.7


UPRIGHT = "<bndbox><xmin>20</xmin><ymin>40</ymin><xmax>80</xmax><ymax>50</ymax></bndbox>"


@pytest.mark.parametrize(
    "shape",
    [
        f"{UPRIGHT}<attributes><attribute><name>rotation</name><value>210.0</value></attribute></attributes>",
        f"{UPRIGHT}<rotation>-30</rotation>",
        "<robndbox><cx>50</cx><cy>45</cy><w>60</w><h>10</h><angle>0.523599</angle></robndbox>",
    ],
)
def test_a_rotated_voc_box_becomes_the_box_around_it(tmp_path, shape):
    (tmp_path / "a.xml").write_text(f"<annotation><object><name>pen</name>{shape}</object></annotation>")
    [(_, *corners)] = formats.voc(tmp_path / "a.xml")[0].boxes
    assert corners == pytest.approx([21.52, 25.67, 78.48, 64.33], abs=0.01)


def test_cvat_rotates_a_coco_box_unless_it_has_a_segmentation(tmp_path):
    box = {"image_id": 1, "category_id": 1, "bbox": [20, 40, 60, 10], "attributes": {"rotation": 270}}
    annotations = [box, {**box, "segmentation": [[20, 40, 80, 40, 80, 50]]}, {**box, "attributes": ["shiny"]}]
    document = {"images": [{"id": 1, "file_name": "a.jpg"}], "annotations": annotations}
    (tmp_path / "a.json").write_text(json.dumps(document))
    corners = [box[1:] for box in formats.coco(tmp_path / "a.json")[0].boxes]
    assert np.allclose(corners, [[45, 15, 55, 75], [20, 40, 80, 50], [20, 40, 80, 50]])
