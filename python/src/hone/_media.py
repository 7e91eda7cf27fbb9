"""Reads clips, DICOM files, volumes and arrays for the server. The Go package media/mediareader runs this file.

A request and a response are each a line of JSON, followed by as many bytes as its key "size" says. The libraries are
imported when a file needs them, so a missing one affects no other kind of file.
"""

from __future__ import annotations

import contextlib
import gzip
import hashlib
import io
import itertools
import json
import os
import struct
import sys
import warnings
import zlib
from collections.abc import Iterator
from dataclasses import asdict, dataclass, field
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from numpy.typing import NDArray

    Array = NDArray[Any]

with contextlib.suppress(ImportError):  # respond reports it
    import numpy as np

MAX_MEMORY = 8 << 30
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

    def index_among(self, frames: int) -> int:
        return min(self.frame, frames) - 1 if self.frame else frames // 2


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

        pixels = data.pixel_array
        slices = pixels if int(data.get("NumberOfFrames") or 1) > 1 else pixels[None]
        self._check_slices("", slices)
        if self.request.preview:
            self._show_dicom(data, slices)

    def _show_dicom(self, data: Any, slices: Array) -> None:
        from pydicom.pixels.processing import apply_color_lut

        self.reading.frames = len(slices)
        picture = slices[self.request.index_among(len(slices))]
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

        content = gzip.decompress(self.content) if self.content.startswith(b"\x1f\x8b") else self.content
        is_version_2 = content[4:7] == b"n+2"
        image: Any = (nibabel.Nifti2Image if is_version_2 else nibabel.Nifti1Image).from_bytes(content)
        voxels = np.asanyarray(image.dataobj)
        if int(image.header["intent_code"]) in CIFTI_INTENTS:
            self._digest.update(content)
            return
        if voxels.dtype.names:  # a colour volume
            voxels = voxels[voxels.dtype.names[0]]
        elif voxels.dtype.kind == "c":
            voxels = np.abs(voxels)

        # A file has the first axis innermost. Further axes, such as time, make further volumes.
        voxels = np.atleast_3d(voxels)
        volumes = voxels.T.reshape(-1, *voxels.shape[2::-1])
        for number, slices in enumerate(volumes):
            self._check_slices(f"volume {number + 1}" if len(volumes) > 1 else "", slices)
        if self.request.preview:
            self._show_volume(volumes[0].T, image.affine)

    def _show_volume(self, voxels: Array, affine: Array) -> None:
        """Shows an axial slice as radiologists see it: the front is up, and the patient's right is on the left."""
        from nibabel import orientations

        functions: Any = orientations
        orientation = functions.io_orientation(affine)
        if voxels.shape[2] > 1 and np.isfinite(orientation).all():
            voxels = functions.apply_orientation(voxels, orientation)
        self.reading.frames = voxels.shape[2]
        picture = voxels[::-1, ::-1, self.request.index_among(voxels.shape[2])].T

        sampled = voxels[::4, ::4, ::4]
        has_air_and_tissue = -4000 < sampled.min() < -900 and sampled.max() > 0
        if has_air_and_tissue:
            self._show_ct(picture)
        else:
            self.output = png(in_16_bits(picture))

    def read_array(self) -> None:
        for name, array in arrays_of(self.content):
            if array.dtype.kind not in "biuf" or array.size == 0:
                self._digest.update(name.encode() + array.tobytes())
                continue

            slices = as_slices(array)
            if slices is None:
                self._check_finite(name, array.min(), array.max())
                self._digest.update(np.ascontiguousarray(array).data)
                continue
            self._check_slices(name, slices)
            if self.request.preview and not self.output:
                self.reading.frames = len(slices)
                self.output = png(in_16_bits(slices[self.request.index_among(len(slices))]))

    def _check_slices(self, part: str, slices: Array) -> None:
        """Checks pictures of one size, which may have a last axis of channels."""
        if not self.request.check:
            return
        slices = np.ascontiguousarray(slices)
        self._digest.update(f"{slices.shape} {slices.dtype}".encode())
        self._digest.update(slices.data)

        values = slices.reshape(len(slices), -1)
        if slices.dtype.kind == "f":
            self._check_finite(part, values.min(), values.max())
        is_flat = np.array([is_constant(on_grid(picture)) and is_constant(picture) for picture in slices])
        self._report_blank(part, "slice", missing_slices(slices, is_flat))

    def _check_finite(self, part: str, low: float, high: float) -> None:
        if np.isnan(low):
            self.reading.findings.append(Defect("nan", part, "has NaN values"))
        elif np.isinf(low) or np.isinf(high):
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


def arrays_of(content: bytes) -> Iterator[tuple[str, Array]]:
    """Yields the arrays of a file of NumPy, HDF5 or OpenEXR, or of an image that the server cannot decode itself."""
    file = io.BytesIO(content)
    if content.startswith((b"\x93NUMPY", b"PK")):
        try:
            loaded = np.load(file, allow_pickle=False)
            yield from [("", loaded)] if isinstance(loaded, np.ndarray) else loaded.items()
        except ValueError as error:
            if "allow_pickle" in str(error):
                raise UnsupportedError("it has pickled objects, and loading those would run code") from None
            raise
    elif content.startswith(b"\x89HDF"):
        yield from hdf5_arrays(file)
    elif content.startswith(b"\x76\x2f\x31\x01"):
        yield "", exr_array(file)
    elif content.startswith((b"II", b"MM", b"BM", b"RIFF", b"\xff\xd8")):
        from PIL import Image, ImageSequence

        yield "", np.stack([np.asarray(page) for page in ImageSequence.Iterator(Image.open(file))]).squeeze()
    else:
        raise BrokenError("is not of the format that its name says")


def hdf5_arrays(file: io.BytesIO) -> Iterator[tuple[str, Array]]:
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
            yield name, np.asarray(item[()])


def exr_array(file: io.BytesIO) -> Array:
    import av

    with av.open(file, "r", container_options=CONTAINERS) as container:
        frame = next(container.decode(video=0))
        dtype = np.float16 if "f16" in frame.format.name else np.float32
        planes = [np.frombuffer(bytes(plane), dtype).reshape(plane.height, -1) for plane in frame.planes]
    if len(planes) >= 3:  # they are green, blue and red
        planes = [planes[2], planes[0], planes[1]]
    return np.stack(planes, axis=-1)[:, : frame.width]


def as_slices(array: Array) -> Array | None:
    """Arranges an array as pictures along the first axis, with any channels last. It returns None for other data."""
    array = array.squeeze()
    if array.ndim >= 3 and array.shape[-1] > MAX_CHANNELS >= array.shape[-3]:  # PyTorch has the channels first
        array = np.moveaxis(array, -3, -1)
    has_channels = array.ndim >= 3 and array.shape[-1] <= MAX_CHANNELS
    if array.ndim == 3 and not has_channels and array.shape[0] == array.shape[1] != array.shape[2]:
        array = np.moveaxis(array, 2, 0)  # square slices along the last axis

    picture = array.shape[-3:] if has_channels else array.shape[-2:]
    if array.ndim < 2 or min(picture[:2]) < MIN_SIDE:
        return None
    return array.reshape(-1, *picture)


def on_grid(picture: Array) -> Array:
    return picture[:: 1 + picture.shape[0] // GRID, :: 1 + picture.shape[1] // GRID]


def is_constant(picture: Array) -> bool:
    return bool((picture == picture[0, 0]).all())


def missing_slices(slices: Array, is_flat: Array) -> Array:
    """Returns the flat slices that cut through the content.

    Around a head or a lesion, flat slices are valid, and the content tapers off towards them. Padding begins abruptly,
    but at both ends.
    """
    if is_flat.all() or not is_flat.any():
        return is_flat
    filled = np.array([(grid != np.median(grid)).mean() for grid in map(on_grid, slices)])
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
        return Reading(problem=f"needs more than {MAX_MEMORY >> 30} GiB to be decoded"), b""
    except Exception as error:  # each library has errors of its own
        # A message of pydicom may quote an element, such as a patient's name.
        cause = type(error).__name__ if request.kind == "dicom" else " ".join(str(error).split())
        is_unsupported = isinstance(error, (UnsupportedError, NotImplementedError))
        if is_unsupported or type(error).__name__ in ("PatchWelcomeError", "DecoderNotFoundError"):
            return Reading(unsupported=cause), b""
        return Reading(problem="is cut short or damaged: " + cause.replace(": '<none>'", ""), damaged=True), b""
    return reader.reading, reader.output


def main() -> None:
    responses = os.fdopen(os.dup(1), "wb")
    os.dup2(2, 1)  # a library may print
    warnings.simplefilter("ignore")
    if sys.platform == "linux":
        import resource

        with contextlib.suppress(ValueError):  # the limit is lower already
            resource.setrlimit(resource.RLIMIT_AS, (MAX_MEMORY, MAX_MEMORY))

    while line := sys.stdin.buffer.readline():
        request = Request(**json.loads(line))
        reading, output = respond(request, sys.stdin.buffer.read(request.size))
        responses.write(json.dumps({**asdict(reading), "size": len(output)}).encode() + b"\n" + output)
        responses.flush()


if __name__ == "__main__":
    main()
