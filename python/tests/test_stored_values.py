"""What a generator returns is stored unchanged, or fails; and a batch has what was stored."""

import io
import json
import struct
import zlib
from typing import Any

import numpy as np
import pytest
from PIL import Image

import hone
from hone._data.serialize import contents
from hone._utils.spreadsheet import escape, unescape
from servers import ROOT

DEEP = np.random.default_rng(0).integers(0, 1 << 16, (5, 6, 4), "uint16")


def collated(name: str, *files: bytes) -> Any:
    row = hone.Row(1, 0, 0, 0, "sha256:", 1, "train")
    return hone.collate([hone.Sample("key", {name: file}, row) for file in files])[name]


def tiff(pixels: Any, order: str = "<", *, is_deflated: bool = False, has_planes: bool = False) -> bytes:
    """A TIFF of one strip. Pillow writes no colour of 16 bits."""
    height, width, channels = pixels.shape
    data = pixels.astype(pixels.dtype.newbyteorder(order)).tobytes()
    data = zlib.compress(data) if is_deflated else data
    data += bytes(len(data) % 2)
    tags = {256: width, 257: height, 258: 8 * pixels.itemsize, 259: 8 if is_deflated else 1, 262: 1 + (channels > 1)}
    tags |= {273: 8, 277: channels, 279: len(data), 284: 1 + has_planes, 339: 1 + (pixels.dtype.kind == "i")}
    entries = b"".join(struct.pack(order + "HHIHxx", tag, 3, 1, value) for tag, value in tags.items())
    head = (b"II" if order == "<" else b"MM") + struct.pack(order + "HI", 42, 8 + len(data))
    return head + data + struct.pack(order + "H", len(tags)) + entries + bytes(4)


def deep_png(pixels: Any) -> bytes:
    """A PNG of 16 bits, which Pillow writes only in grey."""
    height, width, channels = pixels.shape
    header = struct.pack(">IIBBxxx", width, height, 16, {1: 0, 2: 4, 3: 2, 4: 6}[channels])
    rows = b"".join(b"\0" + row.tobytes() for row in pixels.astype(">u2"))
    chunks = [b"IHDR" + header, b"IDAT" + zlib.compress(rows), b"IEND"]
    framed = (struct.pack(">I", len(chunk) - 4) + chunk + struct.pack(">I", zlib.crc32(chunk)) for chunk in chunks)
    return b"\x89PNG\r\n\x1a\n" + b"".join(framed)


@pytest.mark.parametrize(
    ("name", "pixels", "encode"),
    [
        *(("a.png", DEEP[..., :channels], deep_png) for channels in (1, 2, 3, 4)),
        ("a.tiff", DEEP[..., :3], tiff),
        ("a.tiff", DEEP[..., :3], lambda p: tiff(p, ">")),
        ("a.tiff", DEEP[..., :3], lambda p: tiff(p, ">", is_deflated=True)),
        ("a.tiff", DEEP[..., :1], lambda p: tiff(p, ">")),
        ("a.tiff", DEEP[..., :1].astype("uint32") << 16, tiff),
        *(("a.tiff", DEEP[..., :1].astype(dtype), tiff) for dtype in ("int8", "int16")),
    ],
)
def test_an_image_keeps_its_values(name: str, pixels: Any, encode: Any) -> None:
    assert collated(name, encode(pixels)).tolist() == [pixels.transpose(2, 0, 1).tolist()]


def test_an_image_that_would_lose_bits_is_an_error() -> None:
    with pytest.raises(ValueError, match=r"flow\.tiff cannot be decoded to its stored values"):
        collated("flow.tiff", tiff(DEEP[..., :3], has_planes=True))


def test_a_tiff_keeps_its_pages() -> None:
    first, *others = (Image.fromarray(DEEP[..., page].copy()) for page in range(4))
    file = io.BytesIO()
    first.save(file, "tiff", save_all=True, append_images=others)
    assert collated("stack.tiff", file.getvalue())[0, :, 0].tolist() == DEEP.transpose(2, 0, 1).tolist()


@pytest.mark.parametrize("numbers", [[2**63 + 1, 1], [2**63 + 1, -1], [2**53 + 1, 0.5], [2**70 + 1, 1], [2**53 + 1, 1]])
def test_numbers_keep_their_digits(numbers: list[Any]) -> None:
    batch = collated("label.json", *(json.dumps({"seed": number}).encode() for number in numbers))["seed"]
    assert (batch if isinstance(batch, list) else batch.tolist()) == numbers

    if max(numbers) < 2**64:
        arrays = collated("ids.npy", *(contents("ids.npy", np.array([number])) for number in numbers))
        assert [array.item() for array in arrays] == numbers


@pytest.mark.parametrize("value", [None, [], ["a"], ("a",), {"a": 1}])
@pytest.mark.parametrize("name", ["text.txt", "rows.csv", "a.yaml", "a.safetensors", "a.hdf5", "mesh.ply", "a.png"])
def test_only_a_json_file_takes_none_a_list_or_a_mapping(name: str, value: object) -> None:
    with pytest.raises(TypeError, match=name):
        contents(name, value)
    assert contents("a.json", value) == contents("a.geojson", value) == json.dumps(value).replace(" ", "").encode()


def test_a_number_is_text_but_no_binary_file() -> None:
    assert contents("label.cls", 3) == b"3"
    for value in (3, "/tmp/weights.safetensors"):
        with pytest.raises(TypeError, match="as bytes"):
            contents("weights.safetensors", value)


@pytest.mark.parametrize("name", ["mask.webp", "instance_ids.webp", "depth.webp"])
@pytest.mark.parametrize("wrap", [np.asarray, Image.fromarray])
def test_webp_keeps_numbers_and_jpeg_refuses_a_mask(name: str, wrap: Any) -> None:
    numbers = (DEEP[..., 0] % 5).astype("uint8")
    assert collated(name, contents(name, wrap(numbers)))[0, 0].tolist() == numbers.tolist()
    with pytest.raises(TypeError, match="use a png"):
        contents("mask.jpg", wrap(numbers))


def test_cells_are_escaped_as_the_server_escapes_them() -> None:
    cells = json.loads((ROOT / "internal/spreadsheet/testdata/cells.json").read_text())
    written = {text: text for text in cells["values"]} | {text: "'" + text for text in cells["formulas"]}
    assert {text: escape(text) for text in written} == written
    assert [unescape(cell) for cell in written.values()] == list(written)
