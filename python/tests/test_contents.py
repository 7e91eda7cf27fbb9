"""What generators return becomes files."""

import io
import struct
from typing import Any

import numpy as np
import pytest
from PIL import Image

from hone._data.serialize import as_file, contents, writer

RGB = np.arange(24, dtype="uint8").reshape(2, 4, 3)


@pytest.mark.parametrize(
    ("value", "data", "channels", "bits", "planar"),
    [
        (RGB, RGB, 3, 8, False),
        (RGB[..., ::-1], RGB[..., ::-1], 3, 8, False),
        (RGB.transpose(2, 0, 1).copy().transpose(1, 2, 0), RGB.transpose(2, 0, 1), 3, 8, True),
        (RGB[..., 0].astype("uint16"), RGB[..., 0].astype("<u2"), 1, 16, False),
        (RGB[..., 0].astype(">u2"), RGB[..., 0].astype("<u2"), 1, 16, False),
        (Image.fromarray(RGB), RGB, 3, 8, False),
        (Image.fromarray(RGB[..., 0].astype("uint16")), RGB[..., 0].astype("<u2"), 1, 16, False),
    ],
)
def test_a_png_is_left_to_the_worker(value: Any, data: Any, channels: int, bits: int, planar: bool) -> None:
    raw = writer("image.png", value)()
    assert bytes(raw.data) == data.tobytes()
    assert raw.layout == {"width": 4, "height": 2, "channels": channels, "bits": bits, "planar": planar}
    assert (np.asarray(Image.open(io.BytesIO(as_file("image.png", raw)))) == np.asarray(value)).all()


def test_a_picture_keeps_its_palette_and_its_transparent_colour() -> None:
    keyed = Image.fromarray(RGB)
    keyed.info["transparency"] = (0, 1, 2)
    assert Image.open(io.BytesIO(writer("a.png", keyed)())).info["transparency"] == (0, 1, 2)
    assert Image.open(io.BytesIO(writer("a.png", keyed.convert("P"))())).mode == "P"


def test_an_earlier_worker_is_named_if_pillow_cannot_help() -> None:
    with pytest.raises(TypeError, match="upgrade the command hone"):
        contents("image.png", RGB.astype("uint16"))


def test_a_generator_may_use_one_array_for_all_pictures() -> None:
    pixels = RGB.copy()
    write = writer("image.png", pixels)
    pixels[:] = 255
    assert bytes(write().data) == RGB.tobytes()


def test_a_picture_saves_itself() -> None:
    class Picture:
        def save(self, file: io.BytesIO, form: str) -> None:
            file.write(form.encode())

    assert contents("image.jpg", Picture()) == b"JPEG"
    assert contents("image.png", io.BytesIO(b"as it is")) == b"as it is"


def test_arrays_in_json() -> None:
    assert contents("boxes.json", {"boxes": np.array([[1, 2]])}) == b'{"boxes":[[1,2]]}'


@pytest.mark.parametrize(
    ("name", "value", "want"),
    [
        ("image.png", "picture.png", "content as bytes"),
        ("image.png", np.zeros((5, 5, 2), "uint8"), "height x width"),
        ("pose.csv", np.ones((1, 1)), "content as a string"),
        ("points.json", [float("nan")], "write None"),
        ("depth.npy", {1}, "content as bytes"),
    ],
)
def test_what_is_no_file(name: str, value: object, want: str) -> None:
    with pytest.raises((TypeError, ValueError), match=want):
        contents(name, value)


def test_numpy_itself() -> None:
    tensor_like = np.zeros((3, 4, 5), np.float32)
    assert struct.unpack(">II", contents("image.png", tensor_like)[16:24]) == (5, 4)
    assert np.load(io.BytesIO(contents("depth.npy", tensor_like))).shape == (3, 4, 5)


@pytest.mark.parametrize("dtype", ["int64", "uint16", "float32", "bool"])
def test_a_mask_keeps_its_values(dtype: str) -> None:
    numpy, image = pytest.importorskip("numpy"), pytest.importorskip("PIL.Image")
    mask = numpy.arange(400).reshape(20, 20).astype(dtype)
    assert (numpy.asarray(image.open(io.BytesIO(contents("mask.png", mask)))) == mask).all()


def test_rounding_to_8_bits_is_logged(caplog: pytest.LogCaptureFixture) -> None:
    numpy = pytest.importorskip("numpy")
    contents("radiance.png", numpy.full((2, 2), 0.5))
    assert "radiance.png has floating-point pixels" in caplog.text
