"""Measures how many planted faults the gate media finds, how many valid files it rejects, and what it costs.

It sends files to the gate's reader as the server does. See bench/GATES.md.
"""

import argparse
import gzip
import io
import json
import subprocess
import sys
import time
from collections import defaultdict
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import av
import nibabel
import numpy as np
import pydicom
from numpy.typing import NDArray
from PIL import Image

Array = NDArray[Any]
Random = np.random.Generator
Cases = Iterator[tuple[str, bytes]]  # a name that begins with "valid" or "fault", and a file

READER = Path(__file__).parents[2] / "dataset/media/mediareader/media_reader.py"
# Each has a container, an encoder, a pixel format, and the container's options.
ENCODINGS: list[tuple[str, str, str, dict[str, str]]] = [
    ("mp4", "libx264", "yuv420p", {}),
    ("mp4", "libx264", "yuv420p10le", {"movflags": "frag_keyframe"}),
    ("mp4", "mpeg4", "yuv420p", {}),
    ("webm", "libvpx-vp9", "yuv420p", {}),
    ("matroska", "libx264", "yuv444p", {}),
    ("avi", "mjpeg", "yuvj420p", {}),
]


def encode(frames: Array, encoding: tuple[str, str, str, dict[str, str]]) -> bytes:
    container, codec, pixels, options = encoding
    file = io.BytesIO()
    with av.open(file, "w", format=container, options=options) as output:
        stream: Any = output.add_stream(codec, 16, options={"cpu-used": "5"} if container == "webm" else {})
        stream.codec_context.height, stream.codec_context.width = frames.shape[1:3]
        stream.codec_context.pix_fmt = pixels
        for frame in frames:
            output.mux(stream.encode(av.VideoFrame.from_ndarray(np.ascontiguousarray(frame), format="rgb24")))
        output.mux(stream.encode())
    return file.getvalue()


def pan(photograph: Path, count: int, width: int, height: int) -> Array:
    """Returns the frames of a camera that moves across a photograph."""
    pixels = np.asarray(Image.open(photograph).convert("RGB").resize((width + 2 * count, height)))
    return np.stack([pixels[:, 2 * n : 2 * n + width] for n in range(count)])


def replaced(values: Array, where: Any, value: float) -> Array:
    values = values.copy()
    values[where] = value
    return values


def cut(content: bytes, random: Random) -> bytes:
    return content[: int(len(content) * random.uniform(0.05, 0.98))]


def clips(photograph: Path, random: Random) -> Cases:
    frames = pan(photograph, 16, 256, 144)
    lamp = np.zeros_like(frames)
    for number, frame in enumerate(lamp):
        frame[70:74, 20 + 3 * number : 24 + 3 * number] = 200

    for encoding in ENCODINGS:
        sound = encode(frames, encoding)
        yield "valid", sound
        yield "valid, dark", encode((frames * random.uniform(0.04, 0.1)).astype(np.uint8), encoding)
        yield "valid, still", encode(frames[[0] * len(frames)], encoding)
        yield "valid, mostly empty", encode(lamp, encoding)
        yield "fault: cut short", cut(sound, random)
        yield "fault: black from some frame on", encode(replaced(frames, np.s_[random.integers(16) :], 0), encoding)
        yield "fault: one flat frame", encode(replaced(frames, random.integers(16), random.choice([0, 128])), encoding)


def nifti(voxels: Array) -> bytes:
    image: Any = nibabel.Nifti1Image
    return gzip.compress(image(voxels, np.eye(4)).to_bytes(), 1)


def dicom(pixels: Array, *, is_compressed: bool = False) -> bytes:
    data = pydicom.Dataset()
    data.SOPClassUID = pydicom.uid.SecondaryCaptureImageStorage
    data.set_pixel_data(np.ascontiguousarray(pixels, np.uint16), "MONOCHROME2", 16)
    if is_compressed:
        data.compress(pydicom.uid.RLELossless)
    file = io.BytesIO()
    data.save_as(file, enforce_file_format=True)
    return file.getvalue()


def npz(array: Array) -> bytes:
    file = io.BytesIO()
    np.savez_compressed(file, depth=array)
    return file.getvalue()


def lesions(shape: tuple[int, ...], random: Random) -> Array:
    """Returns three small balls in an empty volume."""
    places = np.indices(shape).T
    distances = [np.linalg.norm(places - random.uniform(0, shape), axis=-1).T for _ in range(3)]
    return np.asarray(500 * (np.min(distances, axis=0) < random.uniform(2, 8)), np.int16)


def volumes(scan: Array, random: Random) -> Cases:
    # Faults are planted where the slices have content.
    filled = (scan != scan[0, 0, 0]).mean(axis=(0, 1))
    middle = int(random.choice(np.flatnonzero(filled > filled.max() / 2)[1:-1]))
    sound = nifti(scan)
    yield "valid", sound
    yield "valid, dark", nifti(scan // 100)
    yield "valid, padded", nifti(np.pad(scan, int(random.integers(1, 9))))
    yield "valid, mostly empty", nifti(lesions(scan.shape, random))
    yield "fault: cut short", cut(sound, random)
    yield "fault: NaN", nifti(replaced(scan.astype(np.float32), tuple(random.integers(scan.shape)), np.nan))
    yield "fault: one blank slice", nifti(replaced(scan, np.s_[..., middle], 0))
    yield "fault: blank from some slice on", nifti(replaced(scan, np.s_[..., middle:], 0))
    yield "fault: blank", nifti(0 * scan)


def slices(photograph: Path, random: Random) -> Cases:
    pixels = 16 * pan(photograph, 1, 256, 256)[0, ..., 1].astype(np.uint16)
    for is_compressed in (False, True):
        sound = dicom(pixels, is_compressed=is_compressed)
        yield "valid", sound
        yield "valid, dark", dicom(pixels // 500, is_compressed=is_compressed)
        yield "valid, mostly empty", dicom(replaced(0 * pixels, np.s_[9:11, 9:11], 900), is_compressed=is_compressed)
        yield "fault: cut short", cut(sound, random)
        yield "fault: blank", dicom(0 * pixels + 1024, is_compressed=is_compressed)


def arrays(photograph: Path, random: Random) -> Cases:
    depth = pan(photograph, 1, 256, 256)[0, ..., 1].astype(np.float32)
    yield "valid", npz(depth)
    yield "valid, mostly empty", npz(replaced(0 * depth, np.s_[9:11, 9:11], 3))
    yield "fault: cut short", cut(npz(depth), random)
    yield "fault: NaN", npz(replaced(depth, tuple(random.integers(depth.shape)), np.nan))
    yield "fault: infinite", npz(replaced(depth, tuple(random.integers(depth.shape)), np.inf))
    yield "fault: blank", npz(0 * depth)


def is_rejected(reader: subprocess.Popen[bytes], kind: str, content: bytes) -> bool:
    assert reader.stdin
    assert reader.stdout
    reader.stdin.write(json.dumps({"kind": kind, "size": len(content), "check": True}).encode() + b"\n")
    reader.stdin.write(content)
    reader.stdin.flush()
    reading = json.loads(reader.stdout.readline())
    if reading["missing"] or reading["unsupported"]:
        raise RuntimeError(reading)
    return bool(reading["problem"] or reading["findings"])


def report_verdicts(reader: subprocess.Popen[bytes], photographs: list[Path], scans: list[Array], seed: int) -> None:
    random = np.random.default_rng(seed)
    verdicts = defaultdict(list)
    for number, photograph in enumerate(photographs):
        for kind, cases in {
            "clip": clips(photograph, random),
            "volume": volumes(scans[number % len(scans)], random),
            "dicom": slices(photograph, random),
            "array": arrays(photograph, random),
        }.items():
            for name, content in cases:
                verdicts[kind, name].append(is_rejected(reader, kind, content))

    print("| kind | files | rejected |\n| --- | --- | --- |")
    for (kind, name), rejected in verdicts.items():
        print(f"| {kind} | {name} | {sum(rejected)} of {len(rejected)} |")
    for group in ("valid", "fault"):
        rejected = [one for (_, name), some in verdicts.items() if name.startswith(group) for one in some]
        print(f"| all | {group} | {sum(rejected)} of {len(rejected)} |")


def decode(kind: str, content: bytes) -> object:
    """The baseline: the library's own decoding, without any check."""
    if kind == "clip":
        with av.open(io.BytesIO(content), "r") as container:
            return sum(1 for _ in container.decode(video=0))
    if kind == "volume":
        image: Any = nibabel.Nifti1Image.from_bytes(gzip.decompress(content))
        return np.asanyarray(image.dataobj)
    return (
        pydicom.dcmread(io.BytesIO(content)).pixel_array if kind == "dicom" else np.load(io.BytesIO(content))["depth"]
    )


def least_seconds(function: Callable[..., object], *arguments: object) -> float:
    seconds = []
    for _ in range(9):
        began = time.perf_counter()
        function(*arguments)
        seconds.append(time.perf_counter() - began)
    return min(seconds)


def report_costs(reader: subprocess.Popen[bytes], photograph: Path) -> None:
    frames = pan(photograph, 48, 1280, 720)
    voxels = pan(photograph, 128, 256, 256)[..., 1].T.astype(np.int16) * 8
    voxels += np.random.default_rng(0).integers(32, size=voxels.shape, dtype=np.int16)
    picture = frames[0, :512, :512, 1]
    print("\n| file | the library, ms | the gate, ms | ratio |\n| --- | --- | --- | --- |")
    for name, kind, content in (
        ("48 frames of 720p, H.264", "clip", encode(frames, ENCODINGS[0])),
        ("256 x 256 x 128 voxels, NIfTI with gzip", "volume", nifti(voxels)),
        ("512 x 512, DICOM with RLE", "dicom", dicom(picture, is_compressed=True)),
        ("512 x 512, uncompressed DICOM", "dicom", dicom(picture)),
        ("720p of depth, compressed NumPy", "array", npz(frames[0].mean(axis=2, dtype=np.float32))),
    ):
        library = least_seconds(decode, kind, content)
        gate = least_seconds(is_rejected, reader, kind, content)
        print(f"| {name} | {1000 * library:.1f} | {1000 * gate:.1f} | {gate / library:.2f} |")


def read_scan(path: Path) -> Array:
    """Returns the first volume of a file, with values from 0 to 2,000."""
    image: Any = nibabel.load(path)
    voxels = image.get_fdata().reshape(*image.shape[:3], -1)[..., 0].clip(0)
    return np.asarray(2000 * voxels / voxels.max(), np.int16)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--photographs", type=Path, required=True, help="a folder with JPEG files, at any depth")
    parser.add_argument("--scans", type=Path, nargs="+", required=True, help="NIfTI files")
    parser.add_argument("--count", type=int, default=20, help="of the photographs")
    parser.add_argument("--seed", type=int, default=2)
    options = parser.parse_args()

    photographs = sorted(options.photographs.rglob("*.jpg"))[: options.count]
    with subprocess.Popen([sys.executable, "-I", READER], stdin=subprocess.PIPE, stdout=subprocess.PIPE) as reader:
        report_verdicts(reader, photographs, [read_scan(path) for path in options.scans], options.seed)
        report_costs(reader, photographs[0])


if __name__ == "__main__":
    main()
