"""Reads clips, DICOM files, volumes and arrays for the server. The Go package in this folder runs this file.

A request and a response are each a line of JSON, followed by as many bytes as its key "size" says. The libraries are
imported when a file needs them, so a missing one affects no other kind of file.

A small file may hold a huge array, so arrays are never loaded whole. A Stored reads any part of one, and Slices goes
through its pictures a block at a time.
"""

from __future__ import annotations

import contextlib
import gzip
import hashlib
import io
import itertools
import json
import math
import os
import re
import struct
import sys
import warnings
import zipfile
import zlib
from collections.abc import Callable, Iterator, Sequence
from dataclasses import asdict, dataclass, field
from functools import partial
from typing import IO, TYPE_CHECKING, Any

if TYPE_CHECKING:
    from numpy.typing import NDArray

    Array = NDArray[Any]

with contextlib.suppress(ImportError):  # respond reports it
    import numpy as np

# A part of an array: a range on each axis.
Box = tuple[slice, ...]

# The most bytes of an array that are examined at a time, unless one picture has more.
MAX_BLOCK = 64 << 20
# The most bytes that one read takes from a file.
PIECE = 4 << 20
MAX_PREVIEW_PIXELS = 1 << 25
# An array with a shorter side, such as a matrix or a list of poses, is no picture, and may be constant.
MIN_SIDE = 16
MAX_CHANNELS = 4
# A picture is first examined at about this many points along each side.
GRID = 64
# In 8-bit levels: the range of a flat colour, and what a lossy codec may leave of the frames before a flat one.
FLAT_RANGE = 2
RESIDUE_RANGE = 12
# A CT's preview has Hounsfield units plus this offset. The window is that of soft tissue.
CT_OFFSET = 1024
CT_WINDOW, CT_LEVEL = 400, 40

# FFmpeg also has formats that name other files or URLs, such as playlists.
CONTAINERS = {"format_whitelist": "mov,matroska,avi,mpeg,mpegts,gif,exr_pipe,h264,hevc", "protocol_whitelist": "none"}
# The boxes in which an MP4 file has its clip. Some programs append other data, which may look like a further box.
MP4_BOXES = (b"ftyp", b"moov", b"mdat", b"moof", b"mfra", b"sidx", b"styp", b"free", b"skip", b"wide", b"uuid", b"meta")
# NIfTI's intent codes for CIFTI, whose data are a matrix and no volume.
CIFTI_INTENTS = range(3000, 3100)
PLAYABLE = {("mov", "h264"), ("matroska", "vp8"), ("matroska", "vp9")}
PACKAGES = {"PIL": "pillow"}

# OpenEXR's signature, its numbers for types of values and for compressions, and its flags.
EXR_MAGIC = b"\x76\x2f\x31\x01"
EXR_UINT, EXR_HALF, EXR_FLOAT = range(3)
EXR_ZIPS, EXR_ZIP, EXR_PXR24, EXR_DWAA, EXR_DWAB = 2, 3, 5, 8, 9
EXR_TILED, EXR_MULTIPART = 0x200, 0x1000
# The layers that have colour or depth. A renderer's other passes, such as emission, are often blank.
EXR_PICTURE = re.compile(r"^$|combined|beauty|rgb|image|depth|(^|\.)z$", re.IGNORECASE)


class BrokenError(Exception):
    """The file is damaged. The message follows the file's name."""


class NoVideoError(Exception):
    """The file is whole, but has only sound."""


class UnsupportedError(Exception):
    """The file may be sound, but cannot be read here."""


@dataclass
class Defect:
    kind: str  # blank, nan or infinite
    part: str  # the name of an array within the file, if it has several
    text: str


@dataclass
class Reading:
    damaged: bool = False
    problem: str = ""
    unsupported: str = ""
    missing: str = ""
    exhausted: bool = False
    findings: list[Defect] = field(default_factory=list)
    digest: str = ""
    motion: float | None = None
    frames: int = 0
    window: int = 0
    level: int = 0


@dataclass
class Request:
    kind: str
    size: int
    check: bool = False
    preview: bool = False
    frame: int = 0  # of the preview, from 1; 0 for the middle one
    play: bool = False
    memory: int = 8 << 30  # the limit of this process, in bytes

    @property
    def block(self) -> int:
        return min(MAX_BLOCK, self.memory // 16)

    def index_among(self, frames: int) -> int:
        return min(self.frame, frames) - 1 if self.frame else frames // 2


@dataclass
class Stored:
    """An array in a file."""

    shape: tuple[int, ...]
    dtype: np.dtype[Any]
    read: Callable[[Box], Array]
    may_be_blank: bool = False

    @classmethod
    def loaded(cls, array: Array) -> Stored:
        return cls(array.shape, array.dtype, lambda box: np.asarray(array[box]))

    @classmethod
    def in_pages(cls, count: int, page: Callable[[int], Array]) -> Stored:
        """An array whose first axis counts pages, each of which is decoded whole."""
        first = page(0)

        def read(box: Box) -> Array:
            part = np.empty(sides_of(box), first.dtype)
            for row, number in enumerate(range(count)[box[0]]):
                pixels = page(number) if number else first
                if pixels.shape != first.shape:
                    raise ValueError("its pages differ in size")
                part[row] = pixels[box[1:]]
            return part

        return cls((count, *first.shape), first.dtype, read)

    @classmethod
    def in_stream(cls, file: IO[bytes], shape: tuple[int, ...], dtype: np.dtype[Any]) -> Stored:
        """An array that follows in a file, last axis innermost. The file may be compressed, so it is read forwards."""
        start = file.tell()
        strides = [math.prod(shape[axis + 1 :]) * dtype.itemsize for axis in range(len(shape))]

        def read_piece(piece: Box) -> Array:
            offset = start + sum(side.start * stride for side, stride in zip(piece, strides))
            if file.tell() != offset:
                file.seek(offset)
            size = math.prod(sides_of(piece)) * dtype.itemsize
            content = file.read(size)
            if len(content) < size:
                raise EOFError("its array ends early")
            return np.frombuffer(content, dtype).reshape(sides_of(piece))

        def read(box: Box) -> Array:
            part = np.empty(sides_of(box), dtype)
            # Each piece is a run of bytes. It spans the box's range on one axis, and the whole of all later axes.
            for piece, place in pieces_of(box, shape, PIECE // dtype.itemsize):
                part[place] = read_piece(piece)[tuple(slice(None) for _ in place) + box[len(place) :]]
            return part

        return cls(shape, dtype, read)

    @property
    def size(self) -> int:
        return math.prod(self.shape) * self.dtype.itemsize

    def transposed(self, axes: Sequence[int]) -> Stored:
        """Reorders the axes. Those that are left out must have the length 1."""
        omitted = [axis for axis in range(len(self.shape)) if axis not in axes]

        def read(box: Box) -> Array:
            ranges = dict(zip(axes, box))
            part = self.read(tuple(ranges.get(axis, slice(0, 1)) for axis in range(len(self.shape))))
            return part.transpose([*axes, *omitted]).reshape(sides_of(box))

        return Stored(tuple(self.shape[axis] for axis in axes), self.dtype, read)

    def cached(self, limit: int) -> Stored:
        """Loads an array of at most limit bytes."""
        return Stored.loaded(self.read(whole(self.shape))) if self.shape and self.size <= limit else self

    def boxes(self, limit: int, whole_axes: int = 0) -> Iterator[Box]:
        """Divides the array, in order, into parts of at most limit bytes, without dividing the last whole_axes."""
        least = math.prod(self.shape[len(self.shape) - whole_axes :])
        most = max(least, limit // max(1, self.dtype.itemsize))
        return (piece for piece, _ in pieces_of(whole(self.shape), self.shape, most))


def whole(shape: Sequence[int]) -> Box:
    return tuple(slice(0, length) for length in shape)


def sides_of(box: Box) -> tuple[int, ...]:
    return tuple(side.stop - side.start for side in box)


def pieces_of(box: Box, shape: tuple[int, ...], most: int) -> Iterator[tuple[Box, Box]]:
    """Covers a box with contiguous pieces of its array, each of at most that many elements.

    Each piece comes with its place in the box, on the axes up to the one that is divided.
    """
    most = max(1, most)
    if not shape or 0 in shape:
        yield box, ()
        return

    axis = next(axis for axis in range(len(shape)) if math.prod(shape[axis + 1 :]) <= most)
    step = most // math.prod(shape[axis + 1 :])
    for outer in np.ndindex(*sides_of(box[:axis])):
        for start in range(box[axis].start, box[axis].stop, step):
            stop = min(start + step, box[axis].stop)
            place = (*(slice(i, i + 1) for i in outer), slice(start - box[axis].start, stop - box[axis].start))
            piece = tuple(slice(side.start + at.start, side.start + at.stop) for side, at in zip(box, place))
            yield piece + whole(shape[axis + 1 :]), place


@dataclass
class Slices:
    """Pictures of one size. The last picture_axes of the array are those of a picture, with any channels last."""

    array: Stored
    picture_axes: int
    block: int

    def __len__(self) -> int:
        return math.prod(self.array.shape[: -self.picture_axes])

    @property
    def picture(self) -> tuple[int, ...]:
        return self.array.shape[-self.picture_axes :]

    def __iter__(self) -> Iterator[Array]:
        """Yields blocks of pictures."""
        for box in self.array.boxes(self.block, self.picture_axes):
            yield np.ascontiguousarray(self.array.read(box)).reshape(-1, *self.picture)

    def at(self, index: int) -> Array:
        position = np.unravel_index(index, self.array.shape[: -self.picture_axes] or (1,))
        outer = tuple(slice(int(i), int(i) + 1) for i in position)[: len(self.array.shape) - self.picture_axes]
        return self.array.read(outer + whole(self.picture)).reshape(self.picture)


class Reader:
    """Handles one request. Each of its methods read_KIND fills the reading, and sets the output."""

    def __init__(self, request: Request, content: bytes) -> None:
        self.request = request
        self.content = content
        self.reading = Reading()
        self.output = b""
        self._digest = hashlib.sha256()

    def read(self) -> None:
        getattr(self, "read_" + self.request.kind)()
        self.reading.digest = self._digest.hexdigest()

    def read_clip(self) -> None:
        import av

        check_length(self.content)
        with av.open(io.BytesIO(self.content), "r", container_options=CONTAINERS) as container:
            if not container.streams.video:
                raise NoVideoError
            stream = container.streams.video[0]
            stream.codec_context.thread_count = 1  # each thread's stack would count against the memory limit
            if self.request.play:
                self.output = playable(container, stream)
            else:
                self._read_frames(container, stream)

    def _read_frames(self, container: Any, stream: Any) -> None:
        stream.codec_context.options = {"err_detect": "explode"}  # otherwise damage is concealed
        packets = list(container.demux(stream))  # the last is empty, and flushes the decoder
        expected = sum(packet.size > 0 and not packet.is_discard for packet in packets)
        shown = self.request.index_among(expected)
        frames = FrameStatistics()
        picture = None
        for number, frame in enumerate(self._decode(packets)):
            if number <= shown:
                picture = frame
            if self.request.check:
                frames.add(frame)
            elif number == shown:
                break

        if picture is None:
            raise BrokenError("has no frames")
        self.reading.frames = expected
        if self.request.check:
            self.reading.motion = frames.motion()
            self._report_blank("", "frame", frames.blank())
        if self.request.preview:
            is_deep = picture.format.components[0].bits > 8
            self.output = png(upright(picture, "rgb48le" if is_deep else "rgb24"))

    def _decode(self, packets: list[Any]) -> Iterator[Any]:
        for packet in packets:
            self._digest.update(packet)
            frames = packet.decode()
            if packet.is_corrupt or any(frame.is_corrupt for frame in frames):
                raise BrokenError("has a damaged frame")
            yield from frames

    def read_dicom(self) -> None:
        import pydicom
        from pydicom.pixels.utils import pixel_array

        data = pydicom.dcmread(io.BytesIO(self.content), force=True)
        if not any(name in data for name in ("PixelData", "FloatPixelData", "DoubleFloatPixelData")):
            sop_class = getattr(data.get("SOPClassUID"), "name", "")
            if not sop_class or "Image" in sop_class or "Rows" in data:
                raise BrokenError("has no pixels: it is cut short, or is no DICOM file")
            self._digest.update(self.content)  # a report or a set of contours
            return

        if "TransferSyntaxUID" not in data.file_meta:  # old files lack the header, and have the default syntax
            data.file_meta.TransferSyntaxUID = pydicom.uid.ImplicitVRLittleEndian
        syntax = data.file_meta.TransferSyntaxUID
        decoder = pydicom.pixels.get_decoder(syntax)  # type: ignore[attr-defined]
        # Of more than 8 bits, Pillow decodes only grey JPEG 2000.
        is_deep = int(data.get("BitsStored") or 8) > 8
        is_grey_2000 = syntax in pydicom.uid.JPEG2000TransferSyntaxes and data.get("SamplesPerPixel") == 1
        if not decoder.is_available or (decoder.available_plugins == ("pillow",) and is_deep and not is_grey_2000):
            raise ModuleNotFoundError(name="pylibjpeg[all]")

        frames = int(data.get("NumberOfFrames") or 1)
        frame_size = data.Rows * data.Columns * data.SamplesPerPixel * max(1, data.BitsAllocated // 8)
        if frames > 1 and frames * frame_size > self.request.block:
            pixels = Stored.in_pages(frames, lambda index: pixel_array(data, index=index))
        else:
            pixels = Stored.loaded(data.pixel_array if frames > 1 else data.pixel_array[None])
        slices = Slices(pixels, len(pixels.shape) - 1, self.request.block)
        self._check_slices("", slices)
        if self.request.preview:
            self._show_dicom(data, slices)

    def _show_dicom(self, data: Any, slices: Slices) -> None:
        from pydicom.pixels.processing import apply_color_lut

        self.reading.frames = len(slices)
        picture = slices.at(self.request.index_among(len(slices)))
        if data.get("Modality") == "CT" and picture.ndim == 2:
            rescale = data
            with contextlib.suppress(AttributeError, IndexError):  # where an enhanced CT has it
                rescale = data.SharedFunctionalGroupsSequence[0].PixelValueTransformationSequence[0]
            units = picture * number_of(rescale, "RescaleSlope", 1) + number_of(rescale, "RescaleIntercept", 0)
            self._show_ct(units, number_of(data, "WindowWidth", CT_WINDOW), number_of(data, "WindowCenter", CT_LEVEL))
            return

        if data.PhotometricInterpretation == "PALETTE COLOR":
            picture = apply_color_lut(picture, data)
        elif data.PhotometricInterpretation == "MONOCHROME1":  # low values are white
            picture = (2**data.BitsStored - 1 - picture.astype(np.int64)).clip(0)
        self.output = png(in_16_bits(picture))

    def _show_ct(self, units: Array, window: float = CT_WINDOW, level: float = CT_LEVEL) -> None:
        self.reading.window = max(1, round(window))
        self.reading.level = max(0, round(level) + CT_OFFSET)
        self.output = png((np.nan_to_num(units) + float(CT_OFFSET)).round().clip(0, 65535).astype(np.uint16))

    def read_volume(self) -> None:
        import nibabel

        file: Any = io.BytesIO(self.content)
        if self.content.startswith(b"\x1f\x8b"):
            file = gzip.GzipFile(fileobj=file)
        is_version_2 = file.read(7)[4:] == b"n+2"
        file.seek(0)
        image: Any = (nibabel.Nifti2Image if is_version_2 else nibabel.Nifti1Image).from_stream(file)
        voxels = voxels_of(image.dataobj, file)
        if int(image.header["intent_code"]) in CIFTI_INTENTS:
            voxels.read(tuple(slice(length - 1, length) for length in voxels.shape))  # fails if the file is cut short
            file.seek(0)
            while content := file.read(PIECE):
                self._digest.update(content)
            return

        # Axes beyond the third, such as time, make further volumes.
        voxels = voxels.cached(self.request.block)
        outer = voxels.shape[:-3]
        for number, position in enumerate(np.ndindex(*outer) if self.request.check else ()):
            slices = Slices(volume_at(voxels, position).cached(self.request.block), 2, self.request.block)
            self._check_slices(f"volume {number + 1}" if math.prod(outer) > 1 else "", slices)
        while self.request.check and file.read(PIECE):  # gzip has its checksum at the end
            pass
        if self.request.preview:
            self._show_volume(Slices(volume_at(voxels, (0,) * len(outer)), 2, self.request.block), image.affine)

    def _show_volume(self, slices: Slices, affine: Array) -> None:
        """Shows an axial slice as radiologists see it: the front is up, and the patient's right is on the left."""
        from nibabel import orientations

        # The orientation has a row for each of the file's axes: the patient's axis, and -1 if it is reversed.
        functions: Any = orientations
        shape = slices.array.shape[::-1]
        orientation = functions.io_orientation(affine)
        if shape[2] == 1 or not np.isfinite(orientation).all():
            orientation = np.array([[0, 1], [1, 1], [2, 1]])
        is_reversed = orientation[:, 1] < 0
        axial = int(np.argmax(orientation[:, 0] == 2))
        self.reading.frames = shape[axial]
        index = self.request.index_among(shape[axial])
        if is_reversed[axial]:
            index = shape[axial] - 1 - index

        box = list(whole(shape))
        box[axial] = slice(index, index + 1)
        plane = functions.apply_orientation(slices.array.read(tuple(box[::-1])).T, orientation)
        picture = plane[::-1, ::-1, 0].T

        # Sample every fourth voxel along the patient's axes.
        x, y, z = ((length - 1) % 4 if is_reversed[axis] else 0 for axis, length in enumerate(shape))
        extremes = []
        for block in slices:
            if (sampled := block[z::4, y::4, x::4]).size:
                extremes += [sampled.min(), sampled.max()]
            z = (z - len(block)) % 4
        has_air_and_tissue = -4000 < np.min(extremes) < -900 and np.max(extremes) > 0
        if has_air_and_tissue:
            self._show_ct(picture)
        else:
            self.output = png(in_16_bits(picture))

    def read_array(self) -> None:
        for name, stored in arrays_of(self.content, self.request.memory):
            array = stored.cached(self.request.block)
            slices = None if stored.may_be_blank else as_slices(array, self.request.block)
            if slices is None:
                self._check_values(name, array)
                continue
            self._check_slices(name, slices)
            if self.request.preview and not self.output:
                self.reading.frames = len(slices)
                self.output = png(in_16_bits(slices.at(self.request.index_among(len(slices)))))

    def _check_values(self, part: str, array: Stored) -> None:
        """Checks an array that has no pictures."""
        if not self.request.check:
            return
        if not has_numbers(array):
            self._digest.update(part.encode())
        extremes = []
        for box in array.boxes(self.request.block):
            values = array.read(box)
            self._digest.update(values.tobytes())
            if has_numbers(array):
                extremes += [values.min(), values.max()]
        self._check_finite(part, extremes)

    def _check_slices(self, part: str, slices: Slices) -> None:
        if not self.request.check:
            return
        self._digest.update(f"{(len(slices), *slices.picture)} {slices.array.dtype}".encode())
        extremes = []
        is_flat: list[bool] = []
        for block in slices:
            self._digest.update(block.data)
            if block.dtype.kind == "f":
                extremes += [block.min(), block.max()]
            is_flat += [is_constant(on_grid(picture)) and is_constant(picture) for picture in block]
        self._check_finite(part, extremes)
        self._report_blank(part, "slice", missing_slices(slices, np.array(is_flat)))

    def _check_finite(self, part: str, extremes: list[Any]) -> None:
        if np.isnan(extremes).any():
            self.reading.findings.append(Defect("nan", part, "has NaN values"))
        elif np.isinf(extremes).any():
            self.reading.findings.append(Defect("infinite", part, "has infinite values"))

    def _report_blank(self, part: str, noun: str, is_blank: Array) -> None:
        if is_blank.all():
            self.reading.findings.append(Defect("blank", part, "is blank"))
        elif is_blank.any():
            text = f"is blank in {is_blank.sum()} of {len(is_blank)} {noun}s, first in {noun} {is_blank.argmax() + 1}"
            self.reading.findings.append(Defect("blank", part, text))


class FrameStatistics:
    """Collects the range of each frame's brightness, and the change between frames."""

    def __init__(self) -> None:
        self._ranges: list[float] = []
        self._changes: list[float] = []
        self._previous: Array | None = None

    def add(self, frame: Any) -> None:
        pixels, level = brightness_of(frame)
        grid = on_grid(pixels).astype(np.int32)
        spread = int(grid.max() - grid.min())
        if spread <= RESIDUE_RANGE * level:  # a small light may lie between the points
            spread = int(pixels.max()) - int(pixels.min())
        self._ranges.append(spread / level)

        if self._previous is not None and self._previous.shape == grid.shape:
            self._changes.append(int(np.abs(grid - self._previous).sum()) / grid.size / level / 255)
        self._previous = grid

    def motion(self) -> float:
        return sum(self._changes) / max(1, len(self._changes))

    def blank(self) -> Array:
        ranges = np.array(self._ranges)
        return ranges <= max(FLAT_RANGE, min(RESIDUE_RANGE, float(ranges.max()) / 8))


def brightness_of(frame: Any) -> tuple[Array, int]:
    """Returns a frame's luma, if possible without a copy, and the value of one 8-bit level."""
    name = frame.format.name
    bits = frame.format.components[0].bits
    is_planar = name.startswith(("yuv", "gray")) and (frame.format.is_planar or name.startswith("gray"))
    if not is_planar or frame.format.is_big_endian or bits > 16:
        return frame.to_ndarray(format="gray"), 1

    plane = frame.planes[0]
    rows = np.frombuffer(plane, np.uint8 if bits == 8 else np.uint16).reshape(plane.height, -1)
    return rows[:, : plane.width], 1 << (bits - 8)


def check_length(content: bytes) -> None:
    """Compares a clip's length with what its container declares. FFmpeg ends a truncated clip without an error."""
    declared = 0
    if content[4:8] == b"ftyp":  # MP4 is a series of boxes, each of which begins with its length
        while declared + 16 <= len(content) and content[declared + 4 : declared + 8].isalnum():
            size, box, large_size = struct.unpack_from(">I4sQ", content, declared)
            end = declared + max(8, large_size if size == 1 else size)
            if size == 0 or (end > len(content) and box not in MP4_BOXES):  # a box of size 0 ends with the file
                break
            declared = end
    elif content.startswith(b"RIFF"):
        declared = 8 + int.from_bytes(content[4:8], "little")
        declared = 0 if declared >= 1 << 32 else declared  # written to a pipe
    elif content.startswith(b"\x1a\x45\xdf\xa3") and (segment := content.find(b"\x18\x53\x80\x67", 0, 256)) > 0:
        # Matroska's number has as many bytes as its first has leading zeros, plus one. All ones mean unknown.
        width = 9 - content[segment + 4].bit_length()
        unknown = (1 << 7 * width) - 1
        size = int.from_bytes(content[segment + 4 : segment + 4 + width], "big") & unknown
        declared = 0 if size == unknown else segment + 4 + width + size
    elif content.startswith(b"GIF") and b";" not in content[-8:]:
        declared = len(content) + 1

    if declared > len(content):
        raise BrokenError(f"is cut short: it has {len(content):,} of at least {declared:,} bytes")


def quarter_turns(frame: Any) -> int:
    """Returns how often a player turns a frame to the left, as a phone's clip asks."""
    return int(round(getattr(frame, "rotation", 0) / 90) % 4)  # early releases of PyAV 14 lack it


def upright(frame: Any, pixel_format: str) -> Array:
    return np.ascontiguousarray(np.rot90(frame.to_ndarray(format=pixel_format), quarter_turns(frame)))


def playable(container: Any, stream: Any) -> bytes:
    """Converts a clip to H.264, or returns nothing if browsers play it as it is."""
    import av

    source = stream.codec_context
    is_playable = (container.format.name.split(",")[0], source.name) in PLAYABLE
    if is_playable and source.pix_fmt in ("yuv420p", "yuvj420p"):
        return b""

    converted = io.BytesIO()
    with av.open(converted, "w", format="mp4") as output:
        encoder: Any = output.add_stream("h264", stream.average_rate or 25, options={"preset": "veryfast"})
        encoder.codec_context.pix_fmt = "yuv420p"
        encoder.codec_context.thread_count = 2
        for number, stored in enumerate(container.decode(stream)):
            frame = stored
            if quarter_turns(stored):
                frame = av.VideoFrame.from_ndarray(upright(stored, "rgb24"), format="rgb24")
            if number == 0:
                encoder.codec_context.width = frame.width + frame.width % 2
                encoder.codec_context.height = frame.height + frame.height % 2
            frame.pts = number
            frame.time_base = 1 / encoder.codec_context.framerate
            output.mux(encoder.encode(frame))
        output.mux(encoder.encode())
    return converted.getvalue()


def number_of(data: Any, keyword: str, default: float) -> float:
    """Returns the first value of a DICOM element."""
    value = data.get(keyword)
    return default if value is None or value == "" else float(np.ravel(value)[0])


def voxels_of(proxy: Any, file: IO[bytes]) -> Stored:
    """Returns the values of a NIfTI file on at least three axes. They are reversed, as a file stores them."""
    from nibabel.volumeutils import apply_read_scaling

    def values_of(raw: Array) -> Array:
        if raw.dtype.names:  # a colour volume
            return np.asarray(raw[raw.dtype.names[0]])
        scaled = apply_read_scaling(raw, proxy.slope, proxy.inter)
        return np.abs(scaled) if scaled.dtype.kind == "c" else np.asarray(scaled)

    shape = (1, *proxy.shape, 1) if len(proxy.shape) == 1 else (*proxy.shape, 1)[: max(3, len(proxy.shape))]
    file.seek(proxy.offset)
    raw = Stored.in_stream(file, tuple(int(length) for length in reversed(shape)), proxy.dtype)
    return Stored(raw.shape, values_of(np.zeros(1, raw.dtype)).dtype, lambda box: values_of(raw.read(box)))


def volume_at(voxels: Stored, position: tuple[int, ...]) -> Stored:
    """Returns the last three axes, at a position on the others."""
    outer = tuple(slice(i, i + 1) for i in position)
    return Stored(voxels.shape[-3:], voxels.dtype, lambda box: voxels.read(outer + box).reshape(sides_of(box)))


def arrays_of(content: bytes, memory: int) -> Iterator[tuple[str, Stored]]:
    """Yields the arrays of a file of NumPy, HDF5 or OpenEXR, or of an image that the server cannot decode itself.

    An array can be read until the next is requested.
    """
    file = io.BytesIO(content)
    if content.startswith(b"\x93NUMPY"):
        yield "", npy_array(file)
    elif content.startswith(b"PK"):
        with zipfile.ZipFile(file) as archive:
            for name in archive.namelist():
                with archive.open(name) as member:
                    yield name.removesuffix(".npy"), npy_array(member)
    elif content.startswith(b"\x89HDF"):
        yield from hdf5_arrays(file, memory)
    elif content.startswith(EXR_MAGIC):
        yield from exr_arrays(content)
    elif content.startswith((b"II", b"MM", b"BM", b"RIFF", b"\xff\xd8", b"\x89PNG")):
        from PIL import Image

        Image.MAX_IMAGE_PIXELS = None  # the process has a limit on its memory
        image = Image.open(file)

        def page(number: int) -> Array:
            image.seek(number)
            return np.asarray(image)

        yield "", Stored.in_pages(getattr(image, "n_frames", 1), page)
    else:
        raise BrokenError("is not of the format that its name says")


def npy_array(file: IO[bytes]) -> Stored:
    headers: Any = np.lib.format
    major, _ = headers.read_magic(file)
    read_header = headers.read_array_header_1_0 if major == 1 else headers.read_array_header_2_0
    shape, is_fortran, dtype = read_header(file)
    if dtype.hasobject:
        raise UnsupportedError("it has pickled objects, and loading those would run code")
    if math.prod(shape) * dtype.itemsize == 0:
        return Stored.loaded(np.empty(0))
    if is_fortran:
        return Stored.in_stream(file, shape[::-1], dtype).transposed(range(len(shape))[::-1])
    return Stored.in_stream(file, shape, dtype)


def hdf5_arrays(file: io.BytesIO, memory: int) -> Iterator[tuple[str, Stored]]:
    import h5py

    with h5py.File(file) as root:
        names: list[str] = []
        root.visit(names.append)  # which follows no link to another file
        for name in names:
            item = root[name]
            if not isinstance(item, h5py.Dataset) or item.shape is None or item.dtype.hasobject:
                continue
            if item.external or item.is_virtual:
                raise UnsupportedError("its data are in other files")
            # HDF5 decodes a chunk whole, and would report a lack of memory for that as damage.
            if math.prod(item.chunks or ()) * item.dtype.itemsize > memory // 4:
                raise MemoryError
            # The elements of a dataset may be arrays themselves.
            elements = Stored.loaded(item)
            rank = len(item.shape)
            yield name, Stored(item.shape + item.dtype.shape, item.dtype.base, partial(read_within, elements, rank))


def read_within(elements: Stored, rank: int, box: Box) -> Array:
    return elements.read(box[:rank])[(slice(None),) * rank + box[rank:]]


def exr_arrays(content: bytes) -> Iterator[tuple[str, Stored]]:
    """Yields each layer of each part of an OpenEXR file."""
    parts = exr_parts(content)
    layers = [(part, name, channels) for part in parts for name, channels in part.layers().items()]
    names = [name for _, name, _ in layers]
    without_alpha = [name for name in names if name.rpartition(".")[2] != "A"]
    pictures = list(filter(EXR_PICTURE.search, without_alpha)) or without_alpha or names

    for part, name, channels in layers:
        stored = Stored.loaded(part.decode(channels))
        stored.may_be_blank = name not in pictures
        yield (name if len(without_alpha) > 1 else ""), stored
    for part in parts:
        part.verify_checksums()


def exr_parts(content: bytes) -> list[ExrPart]:
    """Splits a file into its parts. FFmpeg would leave out a missing chunk without an error."""
    file = io.BytesIO(content)
    is_multipart = int.from_bytes(file.read(8)[4:], "little") & EXR_MULTIPART
    parts = [ExrPart(file)]
    while is_multipart and content[file.tell()]:
        parts.append(ExrPart(file))

    # The table of the chunks' offsets ends at the first chunk.
    table = file.tell() + bool(is_multipart)
    first = len(content)
    while table < first:
        (start,) = struct.unpack_from("<Q", content, table)
        table += 8
        first = min(first, start)
        part = parts[0]
        if is_multipart:
            part = parts[int.from_bytes(content[start : start + 4], "little")]
            start += 4
        data = start + (20 if part.is_tiled else 8)  # after the chunk's position and size
        size = int.from_bytes(content[data - 4 : data], "little")
        if first < table or size == 0 or data + size > len(content):
            raise BrokenError("is cut short")
        part.chunks.append(memoryview(content)[start : data + size])

    if not all(part.chunks and part.channels for part in parts):
        raise BrokenError("has no pixels")
    return parts


class ExrPart:
    """One image of an OpenEXR file. The document "OpenEXR File Layout" specifies the format."""

    def __init__(self, file: IO[bytes]) -> None:
        """Reads a header. An empty name ends its attributes, and its channels."""

        def text(source: IO[bytes]) -> bytes:
            return bytes(iter(lambda: source.read(1)[0], 0))

        self.attributes: dict[bytes, tuple[bytes, bytes]] = {}  # each has a type and a value
        while name := text(file):
            self.attributes[name] = (text(file), file.read(int.from_bytes(file.read(4), "little")))
        if self.attributes.get(b"type", (b"", b""))[1].startswith(b"deep"):
            raise UnsupportedError("it has deep data")

        self.channels: dict[str, bytes] = {}  # the first byte of each description is the type of its values
        listed = io.BytesIO(self.attributes[b"channels"][1])
        while name := text(listed):
            self.channels[name.decode(errors="replace")] = listed.read(16)
        self.compression = self.attributes[b"compression"][1][0]
        self.is_tiled = b"tiles" in self.attributes
        self.chunks: list[memoryview] = []

    def layers(self) -> dict[str, list[str]]:
        """Groups the channels: three of one type make a colour or a vector, and any other stands alone."""
        triples: dict[str, list[str]] = {}
        for prefix, ends in itertools.product(dict.fromkeys(name[:-1] for name in self.channels), ("RGB", "XYZ")):
            names = [prefix + end for end in ends]
            if all(name in self.channels for name in names) and len({self.channels[name][0] for name in names}) == 1:
                triples.setdefault(prefix.removesuffix("."), names)
        grouped = set(itertools.chain(*triples.values()))
        return triples | {name: [name] for name in self.channels if name not in grouped}

    def decode(self, channels: list[str]) -> Array:
        """Returns one channel or three. FFmpeg reads only Y or RGB, so it gets a file that gives them those names."""
        import av

        kind = self.channels[channels[0]][0]
        # Of DWA, FFmpeg decodes only plain colour, and it returns wrong values for other channels.
        has_only_colour = set(self.channels) == set("RGB") or (set(self.channels) == set("RGBA") and kind == EXR_HALF)
        is_wrong = self.compression in (EXR_DWAA, EXR_DWAB) and not has_only_colour
        if is_wrong or self.compression > EXR_DWAB or (self.compression == EXR_PXR24 and kind == EXR_UINT):
            raise UnsupportedError("FFmpeg lacks its compression for these channels, so write it with ZIP or PIZ")

        letters = dict(zip(channels, "RGB" if len(channels) == 3 else "Y"))
        listed = b""
        for name, description in self.channels.items():
            # FFmpeg would drop the lower 16 bits of a whole number, but it copies the bits of a float.
            declared = EXR_FLOAT if name in letters and kind == EXR_UINT else description[0]
            listed += letters.get(name, "_").encode() + bytes([0, declared]) + description[1:]

        decoder: Any = av.CodecContext.create("exr", "r")
        decoder.thread_count = 1
        (frame,) = decoder.decode(av.Packet(self._as_file(listed + b"\0")))
        dtype = np.float16 if "f16" in frame.format.name else np.uint32 if kind == EXR_UINT else np.float32
        planes = [np.frombuffer(bytes(plane), dtype).reshape(plane.height, -1) for plane in frame.planes]
        if len(planes) == 3:  # they are green, blue and red
            planes = [planes[2], planes[0], planes[1]]
        return np.stack(planes, axis=-1)[:, : frame.width]

    def _as_file(self, channels: bytes) -> bytes:
        """Returns a file that has only this part, with another list of channels."""
        header = EXR_MAGIC + struct.pack("<I", 2 | (EXR_TILED if self.is_tiled else 0))
        for name, (kind, value) in (self.attributes | {b"channels": (b"chlist", channels)}).items():
            header += b"%s\0%s\0%s%s" % (name, kind, struct.pack("<I", len(value)), value)
        header += b"\0"
        offsets = itertools.accumulate(map(len, self.chunks[:-1]), initial=len(header) + 8 * len(self.chunks))
        return b"".join([header, struct.pack(f"<{len(self.chunks)}Q", *offsets), *self.chunks])

    def verify_checksums(self) -> None:
        """Raises zlib.error for a damaged chunk of rows with the compression ZIP. FFmpeg leaves it out silently."""
        if self.is_tiled or self.compression not in (EXR_ZIPS, EXR_ZIP):
            return
        left, _, right, bottom = struct.unpack("<4i", self.attributes[b"dataWindow"][1])
        row_size = (right - left + 1) * sum(2 if channel[0] == EXR_HALF else 4 for channel in self.channels.values())
        for chunk in self.chunks:
            top, size = struct.unpack_from("<iI", chunk)
            rows = min(16 if self.compression == EXR_ZIP else 1, bottom - top + 1)
            if size < rows * row_size:  # a chunk that would not shrink is not compressed
                zlib.decompress(chunk[8:])


def has_numbers(array: Stored) -> bool:
    return array.dtype.kind in "biuf" and array.size > 0


def as_slices(array: Stored, block: int) -> Slices | None:
    """Arranges an array as pictures, with any channels last. It returns None for other data."""
    axes = [axis for axis, length in enumerate(array.shape) if length != 1]
    if len(axes) < 2 or not has_numbers(array):
        return None

    def length(position: int) -> int:
        return array.shape[axes[position]]

    if len(axes) >= 3 and length(-1) > MAX_CHANNELS >= length(-3):  # PyTorch has the channels first
        axes.append(axes.pop(-3))
    has_channels = len(axes) >= 3 and length(-1) <= MAX_CHANNELS
    if len(axes) == 3 and not has_channels and length(0) == length(1) != length(2):
        axes.insert(0, axes.pop())  # square slices along the last axis

    slices = Slices(array.transposed(axes), 3 if has_channels else 2, block)
    return slices if min(slices.picture[:2]) >= MIN_SIDE else None


def on_grid(picture: Array) -> Array:
    return picture[:: 1 + picture.shape[0] // GRID, :: 1 + picture.shape[1] // GRID]


def is_constant(picture: Array) -> bool:
    return bool((picture == picture[0, 0]).all())


def missing_slices(slices: Slices, is_flat: Array) -> Array:
    """Returns the flat slices that cut through the content.

    Around a head or a lesion, flat slices are valid, and the content tapers off towards them. Padding begins abruptly,
    but at both ends.
    """
    if is_flat.all() or not is_flat.any():
        return is_flat
    filled = np.array([(grid != np.median(grid)).mean() for block in slices for grid in map(on_grid, block)])
    filled /= max(filled.max(), 0.2)  # a few small objects are never abrupt

    is_missing = np.zeros_like(is_flat)
    kept = np.flatnonzero(~is_flat)
    for before, after in itertools.pairwise(kept):
        is_missing[before + 1 : after] = min(filled[before], filled[after]) > 0.2

    first, last = kept[0], kept[-1]
    begins_abruptly = first > 0 and filled[first] > 0.4
    ends_abruptly = last < len(slices) - 1 and filled[last] > 0.4
    if begins_abruptly and not ends_abruptly:
        is_missing[:first] = True
    if ends_abruptly and not begins_abruptly:
        is_missing[last + 1 :] = True
    return is_missing


def in_16_bits(picture: Array) -> Array:
    """Keeps whole numbers that fit, and stretches other values."""
    if picture.ndim == 3:
        picture = picture[..., :3] if picture.shape[2] >= 3 else picture[..., 0]
    if picture.dtype == np.uint8:
        return picture
    finite = picture[np.isfinite(picture)]
    low, high = (float(finite.min()), float(finite.max())) if finite.size else (0, 0)
    if picture.dtype.kind in "iu" and low >= 0 and high <= 65535:
        return picture.astype(np.uint16)
    stretched = (np.nan_to_num(picture.astype(np.float64), nan=low).clip(low, high) - low) / (high - low or 1)
    return np.asarray((65535 * stretched).round(), np.uint16)


def png(picture: Array) -> bytes:
    """Encodes grey or RGB pixels of 8 or 16 bits, without compression."""
    step = 1 + int((picture.shape[0] * picture.shape[1] / MAX_PREVIEW_PIXELS) ** 0.5)
    picture = picture[::step, ::step]
    height, width = picture.shape[:2]
    rows = np.ascontiguousarray(picture, picture.dtype.newbyteorder(">")).view(np.uint8).reshape(height, -1)
    chunks = (
        b"IHDR" + struct.pack(">IIBBxxx", width, height, 8 * picture.itemsize, 2 if picture.ndim == 3 else 0),
        b"IDAT" + zlib.compress(np.pad(rows, ((0, 0), (1, 0))).tobytes(), 0),  # each row begins with its filter, 0
        b"IEND",
    )
    framed = (struct.pack(">I", len(chunk) - 4) + chunk + struct.pack(">I", zlib.crc32(chunk)) for chunk in chunks)
    return b"\x89PNG\r\n\x1a\n" + b"".join(framed)


def respond(request: Request, content: bytes) -> tuple[Reading, bytes]:
    if "numpy" not in sys.modules:
        return Reading(missing="numpy"), b""
    reader = Reader(request, content)
    try:
        reader.read()
    except ImportError as error:
        package = (error.name or "numpy").split(".")[0]
        return Reading(missing=PACKAGES.get(package, package)), b""
    except BrokenError as error:
        return Reading(problem=str(error), damaged=True), b""
    except NoVideoError:
        return Reading(problem="has no video"), b""
    except MemoryError:
        return Reading(problem="needs more memory", exhausted=True), b""
    except Exception as error:  # each library has errors of its own
        # A message of pydicom may quote an element, such as a patient's name.
        cause = type(error).__name__ if request.kind == "dicom" else " ".join(str(error).split())
        is_unsupported = isinstance(error, (UnsupportedError, NotImplementedError))
        if is_unsupported or type(error).__name__ in ("PatchWelcomeError", "DecoderNotFoundError"):
            return Reading(unsupported=cause), b""
        return Reading(problem="is cut short or damaged: " + cause.replace(": '<none>'", ""), damaged=True), b""
    return reader.reading, reader.output


@contextlib.contextmanager
def memory_limit(size: int) -> Iterator[None]:
    """Limits the writable memory of this process. A limit on its address space would also count the libraries."""
    if sys.platform != "linux":
        yield
        return

    import resource

    soft, hard = resource.getrlimit(resource.RLIMIT_DATA)
    resource.setrlimit(resource.RLIMIT_DATA, (size if soft == resource.RLIM_INFINITY else min(size, soft), hard))
    try:
        yield
    finally:
        resource.setrlimit(resource.RLIMIT_DATA, (soft, hard))


def main() -> None:
    responses = os.fdopen(os.dup(1), "wb")
    os.dup2(2, 1)  # a library may print
    warnings.simplefilter("ignore")
    while line := sys.stdin.buffer.readline():
        request = Request(**json.loads(line))
        content = sys.stdin.buffer.read(request.size)
        with memory_limit(request.memory):
            reading, output = respond(request, content)
        responses.write(json.dumps({**asdict(reading), "size": len(output)}).encode() + b"\n")
        responses.write(output)
        responses.flush()
        del content, output  # an idle process must not keep them


if __name__ == "__main__":
    main()
