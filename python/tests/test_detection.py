"""Boxes and keypoints become outcomes and targets; the matching is that of pycocotools."""

import json
import math
import re
from typing import Any

import numpy as np
import pytest
from pycocotools.coco import COCO
from pycocotools.cocoeval import COCOeval

import hone
from servers import Server

CLASSES = ["bolt", "nut"]
SIZE = (100, 50)
BOLT = {"class": "bolt", "box": [10, 10, 20, 20]}
NUT = {"class": "nut", "box": [50, 5, 10, 40]}
FOUND = {"boxes": [[10, 10, 30, 30]], "labels": [0], "scores": [0.9]}
POSE = [[10.0, 10.0], [50.0, 40.0], [30.0, 20.0]]


def boxes(predicted: Any, true: Any, **more: Any) -> hone.Matches:
    return hone.match_boxes(predicted, true, **{"classes": CLASSES, "sizes": SIZE, **more})


def keypoints(predicted: Any, true: Any, **more: Any) -> hone.Matches:
    return hone.match_keypoints(predicted, true, **{"sizes": SIZE, **more})


def results(matched: hone.Matches) -> list[tuple[str, str | None, bool]]:
    return [(row["example"], row.get("object"), row["correct"]) for row in matched.outcomes]


class Tensor:
    """The part of a GPU tensor that Hone may use."""

    def __init__(self, values: Any) -> None:
        self.values = np.asarray(values)

    def detach(self) -> Tensor:
        return self

    def cpu(self) -> Any:
        return type("OnCPU", (), {"is_floating_point": lambda _: False, "__array__": lambda *_, **__: self.values})()

    def __iter__(self) -> Any:
        return map(Tensor, self.values)


def test_each_true_object_and_each_false_detection_is_an_outcome() -> None:
    twice = {"boxes": [[10, 10, 30, 30], [10, 10, 30, 26], [50, 5, 60, 45]], "labels": [0, 0, 1]}
    predicted = [{**twice, "scores": [0.6, 0.9, 0.4]}, FOUND, FOUND, []]
    matched = boxes(predicted, [[BOLT, NUT], None, [], []], examples=["a", "b", "c", "d"])
    assert results(matched) == [
        ("a", "true:bolt:0", True),
        ("a", "true:nut:1", False),  # its detection is below the threshold
        ("a", "false:bolt:0", False),  # the better box has the lower score
        ("c", "false:bolt:0", False),
        ("d", None, True),
    ]
    assert [row["loss"] for row in matched.outcomes] == pytest.approx([0.2, 1, 1, 1, 0])
    assert matched.uncertainty == pytest.approx([0.8 + 0.2 + 0.8, 0.2, 0.2, 0], rel=0.05)  # nearly balanced
    assert repr(matched) == "<hone.Matches of 4 images: 1 objects found, 1 missed, 2 false detections>"


def test_uncertainty_peaks_at_the_threshold_and_needs_scores() -> None:
    predicted = [{**FOUND, "scores": np.float32([score])} for score in (0, 0.35, 0.7, 0.85, 1)]
    matched = boxes(predicted, [[BOLT]] * 5, threshold=0.7)
    assert matched.uncertainty == pytest.approx([0, 0.5, 1, 0.5, 0], abs=1e-6)
    assert [row["correct"] for row in matched.outcomes] == [False, False, True, True, True]
    assert boxes(predicted[:1], [None], threshold=0).uncertainty == [1]
    unscored = boxes([[BOLT], {"boxes": [], "scores": []}], [[BOLT], []])
    assert (unscored.uncertainty, results(unscored)) == (None, [("0", "true:bolt:0", True), ("1", None, True)])
    assert (boxes(None, [[BOLT]]).uncertainty, boxes(None, [[BOLT]]).outcomes) == (None, [])


def test_all_forms_of_boxes_agree() -> None:
    corners = [[10, 10, 30, 30], [50, 5, 60, 45]]
    expected = boxes([FOUND], [[BOLT, NUT]])
    for entry, classes in (
        (json.dumps([BOLT, NUT]).encode(), CLASSES),
        ({"boxes": corners, "labels": ["bolt", "nut"]}, np.array(CLASSES)),
        ({"boxes": np.float32(corners), "labels": np.float32([0, 1])}, CLASSES),
        ({"boxes": Tensor(corners), "labels": Tensor([0, 1])}, CLASSES),
        ({"boxes": [Tensor(box) for box in corners], "labels": [0, 7]}, {0: "bolt", 7: "nut"}),
    ):
        matched = boxes([FOUND], [entry], classes=classes)
        assert (matched.outcomes, matched.columns) == (expected.outcomes, expected.columns)
        assert (matched.targets == expected.targets).all()


def test_box_targets_are_counts_and_relative_sizes() -> None:
    large = {"class": "bolt", "box": [0, 0, 80, 5]}
    crowd = {"class": "nut", "box": [0, 0, 100, 50], "iscrowd": 1}
    true = [[BOLT, large, NUT], [BOLT, crowd], [], None]
    matched = boxes(None, true, sizes=[SIZE, (200, 100), SIZE, SIZE])
    assert matched.columns[:4] == ["bolt log(1 + count)", "bolt log(width)", "bolt log(height)", "nut log(1 + count)"]
    # An absent class has its typical size.
    expected = [[3, 0.4, 0.2, 2, 0.1, 0.8], [2, 0.1, 0.2, 1, 0.1, 0.8], [1, 0.2, 0.2, 1, 0.1, 0.8], [math.nan] * 6]
    np.testing.assert_allclose(np.exp(matched.targets), expected)
    for few in ([[BOLT]], [[]], [{}], [{"boxes": np.empty((0, 4)), "labels": []}]):
        assert boxes(None, few).columns == matched.columns
        assert np.isfinite(boxes(None, few).targets).all()


def test_one_object_per_image_has_one_outcome() -> None:
    true = np.array([[[*point, 2] for point in POSE]] * 5)
    true[2, 1] = 0  # not labelled, by COCO's convention
    true[3, 1, :2] = np.nan
    true[4] = np.nan
    predicted = np.array([[[*point, 0.75] for point in POSE]] * 5)
    predicted[0, :, 0] += 1
    predicted[1:, 1:, :2] += [[30, 0], [0, 0]]
    predicted[1, 0] = 90, 5, 0.5
    matched = keypoints(Tensor(predicted), true, keypoints=["head", "tail", "fin"])
    assert results(matched) == [(str(at), "true:object:0", at != 1) for at in range(4)]
    error = 1 / (2 * 0.1**2 * (40**2 + 30**2) / 2)
    assert [row["loss"] for row in matched.outcomes] == pytest.approx([1 - math.exp(-error), 2 / 3, 0, 0])
    assert matched.columns == ["head x", "head y", "tail x", "tail y", "fin x", "fin y", "object log(1 + count)"]
    whole, part = [0.1, 0.2, 0.5, 0.8, 0.3, 0.4, math.log(2)], [0.1, 0.2, np.nan, np.nan, 0.3, 0.4, math.log(2)]
    np.testing.assert_allclose(matched.targets, [whole, whole, part, part, [np.nan] * 7])
    assert matched.uncertainty == pytest.approx([1.5, 2, 1.5, 1.5, 1.5])
    assert keypoints(predicted[..., :2], true).uncertainty is None
    assert keypoints(true[:2], true[:2]).uncertainty is None  # visibility flags are not scores


def test_keypoints_json_is_read_by_name() -> None:
    fish = {"class": "fish", "points": {"head": [10, 10], "tail": [50, 40, 1], "fin": None}}
    small = {"class": "fish", "points": {"tail": [80, 10], "head": [70, 10]}}
    names = ["head", "tail", "fin"]
    predicted = [{"keypoints": [POSE], "scores": [0.9], "labels": [1]}] * 2
    matched = keypoints(predicted, [json.dumps([small, fish]).encode(), []], keypoints=names)
    assert results(matched) == [
        ("0", "true:object:0", False),
        ("0", "true:object:1", True),
        ("1", "false:object:0", False),
    ]
    np.testing.assert_allclose(matched.targets, [[0.1, 0.2, 0.5, 0.8, np.nan, np.nan, math.log(3)], [np.nan] * 6 + [0]])
    assert keypoints(None, [[fish]]).columns == matched.columns


def test_keypoints_on_a_line_or_a_single_one_have_a_tolerance() -> None:
    for pose in ([[20, 20], [60, 20]], [[20, 20]]):
        matched = keypoints([np.add(pose, 1), np.add(pose, 15)], [pose, pose])
        assert [row["correct"] for row in matched.outcomes] == [True, False]


def coco_outcomes(kind: str, true: list[Any], predicted: list[Any], least: float, sigmas: Any) -> list[Any]:
    """What COCOeval's matches say of each true object and each false detection that scores at least 0.3."""
    sides = []
    for images in (true, predicted):
        side = COCO()
        objects = [{**one, "image_id": at, "at": n} for at, image in enumerate(images) for n, one in enumerate(image)]
        side.dataset = {
            "images": [{"id": at} for at in range(len(images))],
            "categories": [{"id": at} for at in range(len(CLASSES))],
            "annotations": [{**one, "id": at + 1} for at, one in enumerate(objects) if one.get("score", 1) >= 0.3],
        }
        side.createIndex()
        sides.append(side)
    evaluation = COCOeval(*sides, kind)
    evaluation.params.iouThrs, evaluation.params.areaRng = [least], [[0, 1e9]]
    if sigmas is not None:
        evaluation.params.kpt_oks_sigmas = sigmas
    evaluation.evaluate()
    expected = []
    for image in filter(None, evaluation.evalImgs):
        example, name = str(image["image_id"]), CLASSES[image["category_id"]]
        for number, match, ignored in zip(image["gtIds"], image["gtMatches"][0], image["gtIgnore"]):
            if not ignored:
                expected.append((example, f"true:{name}:{sides[0].anns[number]['at']}", bool(match)))
        for number, match in zip(image["dtIds"], image["dtMatches"][0]):
            if not match:
                expected.append((example, f"false:{name}:{sides[1].anns[number]['at']}", False))
    return sorted(expected)


def as_torchvision(image: list[Any]) -> dict[str, Any]:
    keys = {"labels": "category_id", "scores": "score", "iscrowd": "iscrowd", "ignore": "hard", "area": "area"}
    entry: dict[str, Any] = {name: [one.get(key, 0) for one in image] for name, key in keys.items()}
    entry["boxes"] = [[x, y, x + w, y + h] for x, y, w, h in (one["bbox"] for one in image)]
    entry["keypoints"] = [np.reshape(one.get("keypoints", []), (-1, 3)) for one in image]
    return entry


def assert_same(matched: hone.Matches, expected: list[Any]) -> None:
    assert sorted(row for row in results(matched) if row[1]) == expected
    for kind in (("true", True), ("true", False), ("false", False)):
        assert sum((name.partition(":")[0], correct) == kind for _, name, correct in expected) > 10


@pytest.mark.parametrize("iou", [0.1, 0.5, 0.75, 1.0])
def test_boxes_match_as_in_pycocotools(iou: float) -> None:
    rng = np.random.default_rng(round(100 * iou))

    def box() -> dict[str, Any]:  # on a coarse grid, so that overlaps tie with each other and with the threshold
        bbox = [*(4.0 * rng.integers(0, 3, 2)), *(4.0 * rng.integers(2, 5, 2))]
        return {"bbox": bbox, "category_id": int(rng.integers(2)), "area": 1}

    def true_box() -> dict[str, Any]:
        hard = rng.random() < 0.15  # COCOeval ignores a box whose area is out of range
        return {**box(), "iscrowd": int(rng.random() < 0.15), "hard": hard, "area": 1e10 if hard else 1}

    true = [[true_box() for _ in range(rng.integers(7))] for _ in range(400)]
    predicted = [[{**box(), "score": rng.integers(1, 5) / 4} for _ in range(rng.integers(9))] for _ in true]
    matched = boxes(map(as_torchvision, predicted), map(as_torchvision, true), iou=iou, threshold=0.3)
    assert_same(matched, coco_outcomes("bbox", true, predicted, iou, None))


@pytest.mark.parametrize(("oks", "count"), [(0.3, 17), (0.5, 17), (0.75, 17), (0.5, 3)])
def test_keypoints_match_as_in_pycocotools(oks: float, count: int) -> None:
    rng = np.random.default_rng(round(100 * oks) + count)
    sigmas = None if count == 17 else rng.uniform(0.03, 0.1, count)

    def pose(around: Any, noise: float, *, is_true: bool) -> dict[str, Any]:
        visible = rng.integers(0, 3, count) * (rng.random() > 0.15) if is_true else np.ones(count)
        points = np.column_stack([around + rng.normal(0, noise, around.shape), visible]) * (visible > 0)[:, None]
        return {
            "keypoints": points.ravel().tolist(),
            "num_keypoints": int((visible > 0).sum()),
            "bbox": [*rng.uniform(10, 30, 2), *rng.uniform(3, 15, 2)],
            "area": rng.uniform(200, 900),
            "category_id": int(rng.integers(2)),
            "iscrowd": int(rng.random() < 0.1),
            "score": 1 if is_true else rng.integers(1, 5) / 4,
        }

    poses = rng.uniform(10, 40, (200, count, 2))
    true = [[pose(around, 1, is_true=True) for _ in range(rng.integers(5))] for around in poses]
    predicted = [[pose(around, rng.uniform(0, 4), is_true=False) for _ in range(rng.integers(7))] for around in poses]
    sides = (map(as_torchvision, side) for side in (predicted, true))
    matched = keypoints(*sides, classes=CLASSES, oks=oks, sigmas=sigmas, threshold=0.3)
    assert_same(matched, coco_outcomes("keypoints", true, predicted, oks, sigmas))


@pytest.mark.parametrize(
    ("change", "message"),
    [
        ({"predicted": [FOUND, FOUND]}, "predicted has 2 entries, but true has 1"),
        ({"predicted": FOUND}, "predicted is a dict: pass a list with one entry per image"),
        ({"predicted": [None]}, "predicted[0]: it is None: pass []"),
        ({"predicted": [np.ones((2, 6))]}, "predicted[0]: it is an array"),
        ({"predicted": [{**FOUND, "boxes": [[40, 30, 10, 10]]}]}, "x1, y1, x2, y2, not x, y, width, height"),
        ({"predicted": [{**FOUND, "boxes": [[0.1, 0.2, 0.3, 0.6]]}]}, "of predicted exceeds 0.6, so they seem"),
        ({"predicted": [{**FOUND, "boxes": [[1, 2, math.nan, 9]]}]}, "predicted[0]: box 0 has NaN"),
        ({"predicted": [{**FOUND, "boxes": [1, 2, 8, 9]}]}, '"boxes" has the shape (4,)'),
        ({"predicted": [{**FOUND, "scores": [math.nan]}]}, '"scores" must have one finite number'),
        ({"predicted": [{**FOUND, "scores": [3.2]}]}, "pass probabilities"),
        ({"predicted": [{**FOUND, "labels": [2]}]}, "the label 2 is not one of [0, 1]"),
        ({"predicted": [{**FOUND, "labels": [-1]}]}, "the label -1 is not one of [0, 1]"),
        ({"predicted": [{**FOUND, "labels": [0, 1]}]}, "2 labels for 1 objects"),
        ({"predicted": [{"boxes": FOUND["boxes"]}]}, "0 labels for 1 objects"),
        ({"predicted": [FOUND, [BOLT]], "true": [[], []]}, "predicted[1] has no scores, but predicted[0] has"),
        ({"true": [[{**BOLT, "class": "Bolt"}]]}, "true[0]: the label 'Bolt' is not one of ['bolt', 'nut']"),
        ({"true": [[{**BOLT, "box": [60, 20, 80, 40]}]]}, "outside the image of 100 x 50"),
        ({"true": [[{**BOLT, "box": [0.5, 0.5, 0.2, 0.2]}]]}, "they seem to be normalised"),
        ({"true": [[{**BOLT, "box": [5, 5, 0, 9]}]]}, "box 0 has no area"),
        ({"true": [[{"class": "bolt", "bbox": [5, 5, 9, 9]}]]}, 'an object has no "box"'),
        ({"true": [BOLT]}, "it has the keys ['class', 'box']"),
        ({"true": []}, "true has no images"),
        ({"true": [[NUT]], "sizes": (50, 100)}, "check that sizes is (width, height)"),
        ({"sizes": (100, 0)}, "sizes must be one positive (width, height)"),
        ({"sizes": [SIZE, SIZE]}, "one for each of the 1 images"),
        ({"predicted": None, "true": [[], []], "examples": [7, "7"]}, "examples has the name '7' 2 times"),
        ({"examples": [None]}, "examples has the entry None"),
        ({"scenarios": []}, "scenarios has 0 entries"),
        ({"classes": ["bolt", "bolt"]}, "name each class once"),
        ({"classes": {"bolt", "nut"}}, "pass a list of names"),  # the order of a set differs between processes
        ({"iou": 50}, "iou=50"),
        ({"threshold": math.nan}, "threshold=nan"),
    ],
)
def test_bad_boxes_are_explained(change: dict[str, Any], message: str) -> None:
    with pytest.raises(ValueError, match=re.escape(message)):
        boxes(**{"predicted": [FOUND], "true": [[BOLT]], **change})


@pytest.mark.parametrize(
    ("change", "message"),
    [
        ({"predicted": [POSE[:2]]}, "predicted[0]: its keypoints have the shape (1, 2, 2)"),
        ({"predicted": [np.ravel(POSE)]}, "predicted[0]: its keypoints have the shape (6,)"),
        ({"predicted": [np.divide(POSE, SIZE)]}, "of predicted exceeds 0.8, so they seem to be normalised"),
        ({"predicted": [np.full((3, 2), np.nan)]}, "predicted[0]: a keypoint is NaN"),
        ({"predicted": [[[*point, 7.5] for point in POSE]]}, "pass probabilities"),
        ({"true": [np.multiply(POSE, 4)]}, "2 of the 3 true keypoints are outside their images"),
        ({"true": [{"keypoints": [POSE], "area": [0]}]}, "object 0 has no area"),
        ({"true": [{"keypoints": [POSE, POSE], "labels": [1, 2]}]}, "the classes [1, 2]: name them in classes="),
        ({"true": [[{"points": {"a": [5, 5]}}, {"points": {"b": [5, 5]}}]]}, "list all names in keypoints="),
        ({"true": [[{"points": {"d": [5, 5]}}]], "keypoints": ["a", "b", "c"]}, "the keypoint 'd' is not one of"),
        ({"predicted": None, "true": [None]}, "their number is unknown"),
        ({"sigmas": [0.1, 0.1]}, "one for each of the 3 keypoints"),
        ({"oks": 0}, "oks=0"),
    ],
)
def test_bad_keypoints_are_explained(change: dict[str, Any], message: str) -> None:
    with pytest.raises(ValueError, match=re.escape(message)):
        keypoints(**{"predicted": [POSE], "true": [POSE], **change})


def test_a_server_accepts_the_outcomes_and_sql_tells_them_apart(server: Server) -> None:
    predicted, true = [FOUND, FOUND, []], [[BOLT, NUT], [NUT], []]
    samples = hone.dataset("made.eval@1", server=server.url)[:3]
    factor, level = next(iter(samples[0].scenario.items()))
    with hone.Run(server.url, space="shapes", model="boxes@1", trained_on=()) as run:
        run.log(boxes(predicted, true).outcomes, eval_set="real")
        run.log(boxes(predicted, true, scenarios=[{factor: level}, None, {}]).outcomes, eval_set="tagged")
        run.log(boxes(predicted, true, examples=samples).outcomes, eval_set="made.eval@1")
    query = f"""
        select eval_set, split_part(object, ':', 1) as kind, split_part(object, ':', 2) as class, count(*) as n,
            count(*) filter (not correct) as errors, count(sample) as samples, count("{factor}") as known
        from shapes.outcomes where model_line = 'boxes' group by all order by all"""
    table = [line.split(",") for line in server.hone("sql", query, "-o", "csv").splitlines()[1:]]
    counts = [["false", "bolt", "1", "1"], ["true", "bolt", "1", "0"], ["true", "nut", "2", "2"], ["", "", "1", "0"]]
    assert [row[1:5] for row in table] == counts * 3
    assert [row[5:] for row in table[:8]] == [[n, n] for n in "1121"] + [["0", "0"]] * 4
    assert [row[6] for row in table[8:]] == ["0", "1", "1", "0"]


def test_uncertain_detections_of_a_rare_class_count_more():
    def image(*labels):
        return {"boxes": [[0, 0, 9, 9]] * len(labels), "labels": labels, "scores": [0.5] * len(labels)}

    predicted = [image(0, 0)] * 30 + [image(1)]
    found = hone.match_boxes(predicted, [None] * 31, classes=["cell", "platelet"], sizes=(64, 64)).uncertainty
    assert found[-1] > 2 * found[0]
    assert found.sum() == pytest.approx(61)
