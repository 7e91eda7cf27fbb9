"""Outcomes, overlaps and targets of segmentation masks."""

import io
from pathlib import Path
from typing import Any

import pytest

np = pytest.importorskip("numpy")

from PIL import Image  # noqa: E402

import hone  # noqa: E402
from servers import Server  # noqa: E402

CLASSES = ["background", "crack", "dent"]


def rectangle(height: int, width: int) -> Any:
    mask = np.zeros((24, 32), np.uint8)
    mask[:height, :width] = 1
    return mask


def png(mask: Any) -> bytes:
    content = io.BytesIO()
    Image.fromarray(mask).save(content, "PNG")
    return content.getvalue()


def palette(mask: Any) -> Image.Image:
    image = Image.fromarray(mask)
    image.putpalette([255, 255, 255, 0, 0, 0])
    return image


EMPTY = rectangle(0, 0)
SMALL = rectangle(4, 6)
LARGE = rectangle(4, 8)
FORMS = {
    "booleans": lambda m: m > 0,
    "lists": lambda m: m.tolist(),
    "0 and 255": lambda m: m * 255,
    "instances": lambda m: m * np.arange(1, 33),
    "palette": palette,
    "one bit": lambda m: Image.fromarray(m > 0),
    "grey as RGBA": lambda m: Image.fromarray(m * 255).convert("RGBA"),
    "grey as three channels": lambda m: np.dstack([m * 255] * 3),
    "bytes": png,
    "probabilities": lambda m: 0.1 + 0.8 * m,
    "channel first": lambda m: 0.1 + 0.8 * m[None],
    "channel last": lambda m: 0.1 + 0.8 * m[..., None],
    "softmax": lambda m: 0.1 + 0.8 * np.stack([1 - m, m]),
    "half the size": lambda m: m[::2, ::2],
}


@pytest.mark.parametrize("form", FORMS)
def test_every_form_of_a_mask_gives_the_same_overlap(form: str) -> None:
    convert = FORMS[form]
    matched = hone.match_masks([convert(SMALL), SMALL, convert(EMPTY)], [LARGE, convert(LARGE), LARGE])
    assert matched.iou.tolist() == [[0.75], [0.75], [0]]
    assert matched.targets[1] == pytest.approx(matched.targets[0])


def test_a_batch_may_be_a_tensor_with_gradients() -> None:
    torch = pytest.importorskip("torch")
    logits = torch.tensor(4.0 * SMALL - 2, dtype=torch.bfloat16, requires_grad=True)[None, None]
    assert hone.match_masks(logits.sigmoid(), torch.tensor(LARGE)[None]).iou.tolist() == [[0.75]]


@pytest.mark.parametrize("background", [0, None])
def test_overlaps_follow_their_definitions_on_the_pixels_that_count(background: int | None) -> None:
    random = np.random.default_rng(1)
    true = random.choice([0, 1, 2, 255], (9, 11))
    softmax = random.dirichlet([1, 1, 1], true.shape)
    best = softmax.argmax(axis=2)
    forms = [best, softmax, softmax.transpose(2, 0, 1)]
    matched = hone.match_masks(forms, [true] * 3, classes=CLASSES, ignore=255, background=background)

    for column, value in enumerate(value for value in range(3) if value != background):
        found = set(np.flatnonzero((best == value) & (true != 255)))
        wanted = set(np.flatnonzero(true == value))
        assert matched.iou[:, column] == pytest.approx(len(found & wanted) / len(found | wanted))
        assert matched.dice[:, column] == pytest.approx(2 * len(found & wanted) / (len(found) + len(wanted)))


def test_classes_with_a_sigmoid_each_may_overlap() -> None:
    matched = hone.match_masks([0.9 * np.stack([SMALL, LARGE])], [np.stack([LARGE, LARGE])], classes=CLASSES)
    assert matched.iou.tolist() == [[0.75, 1]]


def test_outcomes_tell_misses_from_false_detections() -> None:
    predicted = [SMALL, EMPTY, SMALL, EMPTY, SMALL, SMALL]
    true = [LARGE, LARGE, EMPTY, EMPTY, None, EMPTY + 255]
    assert hone.match_masks(predicted, true, classes=["crack"], ignore=255, metrics=["dice"]).outcomes == [
        {"example": "0", "object": "true:crack:0", "correct": True, "loss": 0.25, "dice": pytest.approx(6 / 7)},
        {"example": "1", "object": "true:crack:0", "correct": False, "loss": 1, "dice": 0},
        {"example": "2", "object": "false:crack:0", "correct": False, "loss": 1, "dice": 0},
        {"example": "3", "correct": True, "loss": 0, "dice": 1},
    ]


def test_a_server_accepts_the_outcomes(server: Server) -> None:
    matched = hone.match_masks([SMALL, EMPTY], [LARGE, EMPTY], scenarios=[{"light": "low"}, None])
    with hone.Run(server.url, space="shapes", model="masks@1", trained_on=()) as run:
        run.log(matched.outcomes, eval_set="real")
    assert run.posted == 2


def test_the_most_uncertain_image_is_labelled_first() -> None:
    matched = hone.match_masks([0.99 * LARGE, 0.55 * LARGE, 0.01 * LARGE], [None] * 3)
    assert hone.to_label(np.eye(3), None, 1, uncertainty=matched.uncertainty) == [1]
    assert hone.match_masks([SMALL], [None]).uncertainty is None


def test_targets_favour_real_shapes_and_not_empty_masks_although_most_real_masks_are_empty() -> None:
    random = np.random.default_rng(2)
    scratches = [rectangle(1, length) for length in random.integers(16, 32, 110)]
    blobs = [rectangle(*sides) for sides in random.integers(4, 7, (100, 2))]
    made = hone.match_masks(None, scratches[:100] + blobs + [EMPTY] * 100)
    real = hone.match_masks(None, scratches[100:] + [EMPTY] * 80)

    noise = random.normal(size=(390, 4))
    scores = hone.usefulness(noise[:300], real_embeddings=noise[300:], targets=made.targets, real_targets=real.targets)
    scratch, blob, empty = scores.reshape(3, 100).mean(axis=1)
    assert scratch > blob + 0.2
    assert empty == pytest.approx((scratch + blob) / 2, abs=0.07)

    only_blobs = made.targets[100:]
    assert hone.compare_targets(only_blobs, real.targets, made.columns).uncovered == ["object log(thickness)"]


def test_ignoring_the_value_of_the_objects_warns(caplog: pytest.LogCaptureFixture) -> None:
    hone.match_masks(None, [255 * SMALL], ignore=255)
    assert "omit ignore=" in caplog.text


@pytest.mark.parametrize(
    ("predicted", "true", "classes", "message"),
    [
        (5.0 * SMALL - 2.5, LARGE, None, r"predicted\[0\].*sigmoid or softmax"),
        (SMALL * np.nan, LARGE, None, "NaN"),
        (None, LARGE, None, "mask of zeros"),
        (SMALL.T, LARGE, None, "resize it"),
        (0.9 * SMALL, LARGE, CLASSES, "a channel for each"),
        (np.stack([SMALL, LARGE, EMPTY]), LARGE, None, "3 channels"),
        (SMALL, LARGE / 255, None, "ToTensor"),
        (SMALL, LARGE + 254 * SMALL, None, "ignore=255"),
        (SMALL, 2 * LARGE, ["crack", "dent"], "starts with the background"),
        (SMALL, np.dstack([128 * LARGE, EMPTY, EMPTY]), CLASSES, "colours"),
        (SMALL, "mask.png", None, r"true\[0\]: it is a str"),
        (SMALL, b"broken", None, "not a readable image"),
        (SMALL, LARGE[0], None, "per image"),
    ],
)
def test_a_mask_that_would_be_misread_is_rejected(predicted: Any, true: Any, classes: Any, message: str) -> None:
    with pytest.raises(ValueError, match=message):
        hone.match_masks([predicted], [true], classes=classes)


def test_hone_scores_a_folder_of_masks_as_pycocotools_does(server: Server, tmp_path: Path) -> None:
    coco_mask = pytest.importorskip("pycocotools.mask")
    random = np.random.default_rng(1)
    expected = []
    for n in range(8):
        true, predicted = random.integers(0, 3, (2, 6, 8), np.uint8).repeat(4, axis=1).repeat(4, axis=2)
        for folder, mask in {"true": true, "predicted": predicted}.items():
            (tmp_path / folder).mkdir(exist_ok=True)
            (tmp_path / folder / f"{n}.png").write_bytes(png(mask))
        encoded = [[coco_mask.encode(np.asfortranarray(mask == k)) for k in (1, 2)] for mask in (predicted, true)]
        expected.append(coco_mask.iou(*encoded, [0, 0]).diagonal().mean())

    truth = ("--ground-truth", str(tmp_path / "true"), "--classes", ",".join(CLASSES))
    model = ("--space", "shapes", "--model", "scored-masks@1", "--eval-set", "test")
    server.hone("outcomes", "push", str(tmp_path / "predicted"), *truth, *model)

    query = "SELECT 1 - loss FROM shapes.outcomes WHERE model_line = 'scored-masks' ORDER BY example"
    ious = server.hone("sql", "-o", "csv", query).split()[-8:]
    assert list(map(float, ious)) == pytest.approx(expected, abs=1e-6)
