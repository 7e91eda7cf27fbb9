"""The gate media checks each layer of an OpenEXR file, or says that it cannot."""

import itertools
import struct
import zlib
from typing import Any

import numpy as np
import pytest

import media_reader

SIDE = 24
RAW, ZIPS, DWAA, HTJ2K = 0, 2, 8, 10
RAMP = np.add.outer(np.arange(SIDE), np.arange(SIDE)).astype("float32")
BLANK = np.zeros_like(RAMP)
WITH_NAN = np.where(RAMP == 7, np.nan, RAMP)
COLOUR = {f"ViewLayer.Combined.{channel}": RAMP.astype("float16") for channel in "RGB"}
DEPTH_FILES = {
    "Z": lambda depth: [{"Z": depth}],
    "V": lambda depth: [{"V": depth.astype("float16")}],
    "a layer": lambda depth: [{"ViewLayer.Depth.Z": depth}],
    "beside colour": lambda depth: [{"R": RAMP, "G": RAMP, "B": RAMP, "A": BLANK, "Z": depth}],
    "several layers": lambda depth: [COLOUR | {"ViewLayer.Depth.Z": depth, "ViewLayer.Emit.R": BLANK}],
    "several parts": lambda depth: [COLOUR, {"ViewLayer.Depth.Z": depth}],
}


def header(channels: dict[str, Any], compression: int, name: bytes) -> bytes:
    kinds = {"uint32": 0, "float16": 1, "float32": 2}
    listed = (n.encode() + struct.pack("<x4i", kinds[channels[n].dtype.name], 0, 1, 1) for n in sorted(channels))
    window = struct.pack("<4i", 0, 0, SIDE - 1, SIDE - 1)
    attributes = [
        (b"channels\0chlist", b"".join(listed) + b"\0"),
        (b"chunkCount\0int", struct.pack("<i", SIDE)),
        (b"compression\0compression", bytes([compression])),
        (b"dataWindow\0box2i", window),
        (b"displayWindow\0box2i", window),
        (b"lineOrder\0lineOrder", b"\0"),
        (b"name\0string", name),
        (b"type\0string", b"scanlineimage"),
    ]
    return b"".join(key + struct.pack("<xi", len(value)) + value for key, value in attributes) + b"\0"


def zipped(row: bytes) -> bytes:
    """The compression ZIPS: the differences of the even bytes and then of the odd bytes, deflated."""
    reordered = np.frombuffer(row[::2] + row[1::2], "uint8")
    return min(row, zlib.compress(np.diff(reordered, prepend=np.uint8(128)) + np.uint8(128)), key=len)


def exr(parts: list[dict[str, Any]], compression: int = RAW) -> bytes:
    is_multipart = len(parts) > 1
    head = struct.pack("<2i", 20000630, 0x1002 if is_multipart else 2)
    head += b"".join(header(part, compression, b"%d" % n) for n, part in enumerate(parts)) + b"\0" * is_multipart

    chunks = []
    for (number, part), y in itertools.product(enumerate(parts), range(SIDE)):
        row = b"".join(part[name][y].tobytes() for name in sorted(part))
        row = zipped(row) if compression == ZIPS else row
        chunks.append(struct.pack("<i", number) * is_multipart + struct.pack("<2i", y, len(row)) + row)
    offsets = itertools.accumulate(map(len, chunks[:-1]), initial=len(head) + 8 * len(chunks))
    return head + struct.pack(f"<{len(chunks)}Q", *offsets) + b"".join(chunks)


def read(content: bytes) -> media_reader.Reading:
    return media_reader.respond(media_reader.Request("array", len(content), check=True), content)[0]


@pytest.mark.parametrize("compression", [RAW, ZIPS])
@pytest.mark.parametrize("layout", DEPTH_FILES)
def test_depth_is_checked(layout: str, compression: int) -> None:
    def file(depth: Any) -> bytes:
        return exr(DEPTH_FILES[layout](depth), compression)

    for depth, kinds in (RAMP, []), (WITH_NAN, ["nan"]), (BLANK, ["blank"]):
        reading = read(file(depth))
        assert (reading.problem, reading.unsupported, [f.kind for f in reading.findings]) == ("", "", kinds)
    whole = file(RAMP)
    assert all(read(whole[:length]).damaged for length in (*range(4, len(whole), 97), len(whole) - 1))


def test_a_finding_names_its_layer() -> None:
    (finding,) = read(exr([COLOUR | {"ViewLayer.Mist.Z": WITH_NAN}])).findings
    assert finding.part == "ViewLayer.Mist.Z"


def test_whole_numbers_keep_their_low_bits() -> None:
    ((_, ids),) = media_reader.exr_arrays(exr([{"id": RAMP.astype("uint32")}]))
    assert (ids.read(media_reader.whole(ids.shape))[..., 0] == RAMP).all()


def test_a_damaged_chunk_is_found() -> None:
    assert read(exr([{"Z": RAMP}], ZIPS)[:-9] + bytes(9)).damaged


@pytest.mark.parametrize("compression", [DWAA, HTJ2K])
def test_a_compression_that_ffmpeg_lacks_is_not_taken_for_checked(compression: int) -> None:
    assert "ZIP or PIZ" in read(exr([{"Z": RAMP}], compression)).unsupported
