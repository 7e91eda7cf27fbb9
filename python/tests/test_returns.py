"""Generators' return values: images, arrays and tensors, singly and in batches."""

import io
from typing import Any

import pytest

from hone._data.serialize import contents
from hone._programs.normalize import each

np = pytest.importorskip("numpy")
Image = pytest.importorskip("PIL.Image")

GREY = np.arange(0, 250, 25, np.uint8).reshape(2, 5)
COLOUR = np.stack([GREY, GREY[::-1], 255 - GREY], axis=2)


def seen(value: object, name: str = "image.png") -> Any:
    """The pixels of the file, as PIL reads them."""
    return np.asarray(Image.open(io.BytesIO(contents(name, value))))


@pytest.mark.parametrize("pixels", [GREY, COLOUR], ids=["grey", "colour"])
def test_the_same_picture_in_all_forms(pixels: Any) -> None:
    planes = pixels[None] if pixels.ndim == 2 else pixels.transpose(2, 0, 1)
    forms = [
        pixels, planes, pixels / 255, planes.astype("float32") / 255, pixels.astype("int64"), Image.fromarray(pixels)
    ]  # fmt: skip
    if pixels.ndim == 2:
        forms.append(pixels[:, :, None])
    for form in forms:
        assert np.array_equal(seen(form), pixels)


def test_masks_and_depth() -> None:
    assert seen(GREY > 100).tolist() == [[0] * 5, [255] * 5]
    assert seen(np.array([[0, 65535]], np.uint16)).tolist() == [[0, 65535]]
    assert np.load(io.BytesIO(contents("depth.npy", GREY / 7))).tolist() == (GREY / 7).tolist()


@pytest.mark.parametrize(
    ("value", "says"),
    [
        (np.array([[0, np.nan]]), "pixels that are NaN"),
        (np.array([[0, 200.0]]), "fractions from 0 to 200: scale them to 0 to 1"),
        (np.array([[-1.0, 1.0]]), "as by .x . 1. / 2 for -1 to 1"),
        (np.array([[0, 300]]), "pixels of type int64, from 0 to 300: give uint8"),
        (np.zeros((4, 3, 8, 8)), "for a batch, pass one image per sample"),
        (np.zeros((0, 8)), "height x width"),
    ],
)
def test_what_is_no_picture(value: Any, says: str) -> None:
    with pytest.raises((TypeError, ValueError), match=says):
        contents("image.png", value)


def test_a_tensor_has_its_planes_first() -> None:
    torch = pytest.importorskip("torch")
    picture = torch.rand(3, 5, 3)  # its last dimension could be the colours, too
    want = (picture.permute(1, 2, 0).numpy() * 255 + 0.5).astype("uint8")
    for form in (picture, picture.double(), picture.clone().requires_grad_()):
        assert np.array_equal(seen(form), want)
    assert seen(picture.bfloat16()).shape == seen(picture.half()).shape == (5, 3, 3)


OUTPUTS = ["image.png", "label.json"]


def test_a_batch_as_a_model_returns_it() -> None:
    batch = {"image.png": np.stack([COLOUR, 255 - COLOUR]), "label.json": ["a", "b"]}
    first, second = each(batch, [7, 8], OUTPUTS)
    assert (first["label.json"], second["label.json"]) == ("a", "b")
    assert np.array_equal(seen(second["image.png"]), 255 - COLOUR)


@pytest.mark.parametrize(
    ("returned", "says"),
    [
        ([{}], "1 samples for 2 drafts; return one for each, in their order"),
        ({7: {}}, "1 samples for 2 drafts: there is none for 8"),
        ({7: {}, 8: {}, 9: {}}, "3 samples for 2 drafts: 9 is not the index of a draft"),
        ({"image.png": np.zeros((3, 4, 4, 3)), "label.json": [1, 2]}, "image.png is a ndarray, 3 of them, for 2"),
        ({"image.png": np.zeros((2, 4, 4, 3))}, "the sample has no label.json"),
        (None, "the generator returned None; return a list with a sample for each draft"),
    ],
)
def test_a_batch_that_is_short(returned: Any, says: str) -> None:
    with pytest.raises((TypeError, ValueError), match=says):
        each(returned, [7, 8], OUTPUTS)
