"""What generators return becomes files."""

import io
import struct
import zlib
from typing import Any

import pytest

from hone._data.serialize import contents, writer


class Array:
    """A minimal stand-in for a numpy image: rows of bytes."""

    def __init__(self, rows: list[bytes], channels: int = 0) -> None:
        self.rows = rows
        width = len(rows[0]) // max(1, channels)
        self.shape = (len(rows), width, *([channels] if channels else []))
        self.ndim, self.size = len(self.shape), 1
        self.dtype = Type()

    def __iter__(self) -> Any:
        return iter(Row(row) for row in self.rows)

    def copy(self, _: str = "") -> Array:
        return Array(list(self.rows), channels=self.shape[2] if self.ndim == 3 else 0)

    def astype(self, _: str) -> Array:
        return self

    def tobytes(self) -> bytes:
        return b"".join(self.rows)

    def tolist(self) -> list[list[int]]:
        return [list(row) for row in self.rows]


class Type:
    kind, itemsize = "u", 1

    def __eq__(self, other: object) -> bool:
        return other == "uint8"

    def __hash__(self) -> int:
        return 0


class Row(bytes):
    def tobytes(self) -> bytes:
        return bytes(self)


def test_an_array_becomes_a_png() -> None:
    png = contents("image.png", Array([bytes([1, 2, 3, 4, 5, 6]), bytes(6)], channels=3))
    assert png[:8] == b"\x89PNG\r\n\x1a\n"
    assert struct.unpack(">IIBB", png[16:26]) == (2, 2, 8, 2)  # width, height, bits, RGB
    length = struct.unpack(">I", png[33:37])[0]
    assert zlib.decompress(png[41 : 41 + length]) == b"\0\1\2\3\4\5\6" + b"\0" * 7


def test_a_generator_may_use_one_array_for_all_pictures() -> None:
    pixels = Array([bytes(6)], channels=3)
    black = contents("image.png", pixels)
    write = writer("image.png", pixels)
    pixels.rows[0] = b"\xff" * 6
    assert write() == black != contents("image.png", pixels)


def test_a_picture_saves_itself() -> None:
    class Picture:
        def save(self, file: io.BytesIO, form: str) -> None:
            file.write(form.encode())

    assert contents("image.jpg", Picture()) == b"JPEG"
    assert contents("image.png", io.BytesIO(b"as it is")) == b"as it is"


def test_arrays_in_json() -> None:
    assert contents("boxes.json", {"boxes": Array([b"\1\2"])}) == b'{"boxes":[[1,2]]}'


@pytest.mark.parametrize(
    ("name", "value", "want"),
    [
        ("image.png", "picture.png", "content as bytes"),
        ("image.png", Array([b"\1\2"] * 5, channels=2), "height x width"),
        ("pose.csv", Array([b"\1"]), "content as a string"),
        ("points.json", [float("nan")], "write None"),
        ("depth.npy", {1}, "content as bytes"),
    ],
)
def test_what_is_no_file(name: str, value: object, want: str) -> None:
    with pytest.raises((TypeError, ValueError), match=want):
        contents(name, value)


def test_numpy_itself() -> None:
    np = pytest.importorskip("numpy")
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
