"""Serializes the values that a generator returns into file contents.

Images, arrays and tensors are duck-typed, so this module needs neither PIL, numpy nor torch.
"""

from __future__ import annotations

import functools
import importlib
import importlib.util
import io
import json
import math
import re
import sys
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from typing import Any

from ..errors import log

JPEGS = dict.fromkeys(("jpg", "jpeg", "jpe", "jfif"), "JPEG")
IMAGE_FORMATS = {"png": "PNG", "webp": "WEBP", "tif": "TIFF", "tiff": "TIFF"} | JPEGS
"""Image file extensions, with PIL's format names."""
BINARY = {
    *IMAGE_FORMATS,
    *("exr", "bmp", "gif", "wav", "flac", "mp3", "ogg", "mp4", "mov", "mkv", "webm", "avi", "dcm", "nii", "glb"),
    *("npy", "npz", "h5", "hdf5", "safetensors", "pt", "pth", "pkl", "parquet", "arrow", "gz", "zip", "tar"),
}
"""Extensions of binary files. A value of the wrong type for one, such as a path, is a mistake."""
JSON = ("json", "jsonl", "gltf")
"""The ends of the extensions of JSON files, which include ndjson and geojson."""
NUMBERED = re.compile(r"(^|[^a-z])(mask|seg|segmentation|instance|semantic)s?([^a-z]|$)")
"""Matches the name of an image whose pixels are the numbers of objects or classes."""
MEASURED = re.compile(r"mask|label|depth|normal|flow|(^|[^a-z])(ids?|gt|index)([^a-z]|$)")
"""Matches further names of images that may have measurements."""
MASK = "mask.png"
"""The file whose pixels are object numbers, not intensities."""
TOLERANCE = 0.0019
"""How far a float pixel may lie outside 0 to 1, as from rounding: less than half an 8-bit step."""
RAW_MODES = {"L": (1, 8), "LA": (2, 8), "RGB": (3, 8), "RGBA": (4, 8), "I;16": (1, 16)}
"""The channels and bits of the PIL modes that can be sent as raw pixels."""


@dataclass(frozen=True)
class RawImage:
    """The pixels of a PNG file, which the worker encodes. ``layout`` is their entry in the protocol's ``pixels``."""

    data: bytes | memoryview
    layout: dict[str, int]


Writer = Callable[[], bytes | RawImage]
"""Produces the content of a file."""


def contents(name: str, value: object) -> bytes:
    """The bytes of the file of that name, without a worker's help.

    >>> contents("label.json", {"light": "low"}), contents("note.txt", "a")
    (b'{"light":"low"}', b'a')
    """
    return as_file(name, writer(name, value)())


def as_file(name: str, content: bytes | RawImage) -> bytes:
    """Encodes raw pixels with Pillow, for a worker that lacks the protocol extension ``pixels``."""
    if isinstance(content, bytes):
        return content

    layout = content.layout
    form = (layout["channels"], layout["bits"])
    mode = next((mode for mode, mode_form in RAW_MODES.items() if mode_form == form), None)
    if mode is None or importlib.util.find_spec("PIL") is None:
        raise TypeError(f"this worker cannot encode the pixels of {name}: upgrade the command hone")

    data = bytes(content.data)
    if layout["planar"]:
        data = _numpy().frombuffer(data, "uint8").reshape(layout["channels"], -1).T.tobytes()
    image = importlib.import_module("PIL.Image").frombytes(mode, (layout["width"], layout["height"]), data)
    return _encode_image(name, image)


class Pixels:
    """A private copy of an array, which no other code modifies.

    ``planes_first`` is set if it came from a tensor, whose channels are expected before its height and width.
    """

    def __init__(self, array: Any, *, planes_first: bool) -> None:
        self.array = array
        self.planes_first = planes_first


def writer(name: str, value: object) -> Writer:
    """Returns a function that produces the file's content, and may be called later from any thread.

    The value may change meanwhile, since a generator may reuse one array for all its images. It is therefore copied
    here, and the slow encoding is left to the returned function. The first row that matches applies:

        value                    extension         content
        bytes, BytesIO           any               as given
        array, tensor, PIL image png               raw pixels, unless a PIL image has more than pixels
        array, tensor            an image's, npy   encoded pixels, or the array
        PIL image                an image's        encoded in that format
        array, tensor, mapping   npz               an archive
        anything else            in BINARY         TypeError
        str                      any other         UTF-8
        anything else            in JSON           JSON
        number, boolean          any other         its text, as in JSON
        anything else            any other         TypeError
    """
    if isinstance(value, (bytes, bytearray, memoryview)):
        return _ready(bytes(value))
    if isinstance(value, io.BytesIO):
        return _ready(value.getvalue())

    extension = name.rpartition(".")[2]
    if extension in IMAGE_FORMATS or extension == "npy":
        pixels = _copy_pixels(name, value)
        if pixels is not None:
            if extension == "npy":
                return functools.partial(_encode_npy, pixels)
            return functools.partial(_encode_pixels, name, extension, pixels)

    if extension in IMAGE_FORMATS and hasattr(value, "save"):
        return _image_writer(name, value)

    array = _to_array(value)
    if extension == "npz" and (array is not None or isinstance(value, Mapping)):
        return _ready(_encode_npz(value, array))
    if extension in BINARY:
        raise TypeError(f"{name} is {kind(value)}; pass the file's content as bytes")
    if isinstance(value, str):
        return _ready(value.encode())
    if not extension.endswith(JSON) and not isinstance(value, (int, float)):
        raise TypeError(f"{name} is {kind(value)}; pass the file's content as a string, or call the file .json")

    try:
        text = json.dumps(_with_plain_keys(value), allow_nan=False, separators=(",", ":"), default=_array_to_list)
    except ValueError as error:
        raise ValueError(f"{name} has a number that JSON cannot represent, such as NaN: write None there") from error
    except TypeError as error:
        raise TypeError(f"{name} is {kind(value)}, which is neither bytes nor text nor JSON: {error}") from error

    return _ready(text.encode())


def _image_writer(name: str, image: Any) -> Writer:
    """The writer of a PIL image."""
    if name.endswith(".png") and (raw := _raw_of_image(image)):
        return _ready(raw)
    _check_depth(name, str(getattr(image, "mode", "")).startswith(("I", "F")))  # modes with more than 8 bits
    return functools.partial(_encode_image, name, image.copy() if hasattr(image, "copy") else image)


def _ready(content: bytes | RawImage) -> Writer:
    """A writer of content that needs no more work."""
    return lambda: content


def rows(name: str, column: Any, count: int) -> list[Any]:
    """Splits a batch's values for one file name into one per sample. A GPU tensor is copied in a single transfer."""
    extension = name.rpartition(".")[2]
    if not isinstance(column, (str, bytes, Mapping)) and hasattr(column, "__len__") and len(column) == count:
        pixels = _copy_pixels(name, column) if extension in IMAGE_FORMATS or extension == "npy" else None
        if pixels is None:
            return list(column)
        return [Pixels(row, planes_first=pixels.planes_first) for row in pixels.array]

    length = f"{len(column)} of them" if hasattr(column, "__len__") else "no list"
    raise ValueError(f"{name} is {kind(column)}, {length}, for {count} drafts; give one for each, in their order")


def single(value: object) -> object:
    """Converts a numpy or torch scalar to a Python scalar; returns anything else unchanged."""
    item = getattr(value, "item", None)
    return item() if callable(item) and getattr(value, "ndim", 0) == 0 else value


def kind(value: object) -> str:
    """Describes a value's type for an error message, as in "a list"."""
    return "None" if value is None else f"a {type(value).__name__}"


def _copy_pixels(name: str, value: Any) -> Pixels | None:
    """A copy of an array or a tensor; None for anything else."""
    if isinstance(value, Pixels):
        return value

    if not _is_tensor(value):
        array = _to_array(value)
        return None if array is None else Pixels(array.copy("K"), planes_first=False)

    on_device = getattr(getattr(value, "device", None), "type", "cpu") != "cpu"
    if on_device and not name.endswith(".npy") and name != MASK and value.is_floating_point():
        # Convert on the device, so that only a quarter of the bytes is transferred.
        low, high = (float(bound) for bound in value.detach().aminmax())
        _check_float_range(name, low, high)
        _warn_of_rounding(name)
        value = value.detach().float().mul(255).add(0.5).byte()

    # The transfer from a device has made a copy already. A tensor on the CPU shares its memory with the array.
    array = _to_array(value)
    return Pixels(array if on_device else array.copy("K"), planes_first=True)


def _is_tensor(value: object) -> bool:
    return hasattr(value, "detach") and hasattr(value, "cpu")


def _to_array(value: Any) -> Any:
    """Converts an array, or a tensor on any device, to a numpy array; None for anything else."""
    if _is_tensor(value):
        value = value.detach().cpu()
        if str(value.dtype).endswith("bfloat16"):  # numpy lacks this type
            value = value.float()
        value = value.numpy()
    elif hasattr(value, "__array__") and not hasattr(value, "save") and "numpy" in sys.modules:  # save: a PIL image
        from .._scores.arrays import array

        value = array(value)  # includes JAX arrays; masked values become NaN

    is_array = hasattr(value, "tobytes") and hasattr(value, "astype") and hasattr(value, "ndim")
    return value if is_array else None


def _array_to_list(value: object) -> object:
    array = _to_array(value)
    if array is None:
        raise TypeError(f"{kind(value)} is not JSON")
    return array.tolist()


def _with_plain_keys(value: object) -> object:
    """The value with numpy scalars in its keys converted to Python scalars."""
    if isinstance(value, Mapping):
        return {single(key): _with_plain_keys(inner) for key, inner in value.items()}
    if isinstance(value, (list, tuple)):
        return [_with_plain_keys(inner) for inner in value]
    return value


def _numpy() -> Any:
    numpy = sys.modules.get("numpy")
    if numpy is None:
        raise TypeError("files .npy and .npz are written by numpy, which is not imported: give their bytes")
    return numpy


def _encode_npy(pixels: Pixels) -> bytes:
    file = io.BytesIO()
    _numpy().save(file, pixels.array, allow_pickle=False)
    return file.getvalue()


def _encode_npz(value: object, array: Any) -> bytes:
    file = io.BytesIO()
    if isinstance(value, Mapping):
        _numpy().savez(file, **{str(name): _to_array(inner) for name, inner in value.items()})
    else:
        _numpy().savez(file, array)
    return file.getvalue()


def _encode_pixels(name: str, extension: str, pixels: Pixels) -> bytes | RawImage:
    array = _normalise_pixels(name, pixels.array, planes_first=pixels.planes_first)
    if extension == "png":
        return _raw_of_array(array)

    _check_depth(name, array.dtype.itemsize > 1)
    try:
        return _encode_image(name, importlib.import_module("PIL.Image").fromarray(array))
    except ImportError:
        raise TypeError(f"{name} is an array, and this format needs PIL, which is not installed: use a png") from None


def _encode_image(name: str, image: Any) -> bytes:
    """Encodes a PIL image. Only a picture may be compressed with loss, which would change a mask's numbers."""
    image_format = IMAGE_FORMATS[name.rpartition(".")[2]]
    if image_format == "JPEG" and NUMBERED.search(name):
        raise TypeError(f"{name} is named like a mask, and JPEG would change its values: use a png")

    options = {}
    if image_format == "WEBP" and (NUMBERED.search(name) or MEASURED.search(name)):
        options = {"lossless": True, "exact": True}
        if getattr(image, "mode", "") == "P":  # WebP has no palette, so Pillow would store the colours
            raise TypeError(f"{name} has a palette, and WebP would lose its numbers: use a png")

    file = io.BytesIO()
    image.save(file, image_format, **options)
    return file.getvalue()


def _normalise_pixels(name: str, array: Any, planes_first: bool) -> Any:
    """Converts pixels to the shape height x width, or height x width x 3 or 4, with 8 or 16 bits.

    Tensors are channels-first, as in torch, and arrays channels-last, unless the shape allows only the other layout.
    Floats range from 0 to 1, as in torchvision.
    """
    if array.ndim == 3:
        fits_first = array.shape[0] in (1, 3, 4)
        fits_last = array.shape[2] in (1, 3, 4)
        if fits_first and (planes_first or not fits_last):
            array = array.transpose(1, 2, 0)
        if array.shape[2] == 1:
            array = array[:, :, 0]

    is_colour = array.ndim == 3 and array.shape[2] in (3, 4)
    if not (array.ndim == 2 or is_colour) or not array.size:
        batch_hint = "; for a batch, pass one image per sample, as in images[i]" if array.ndim == 4 else ""
        raise TypeError(
            f"{name} has the shape {array.shape}: an image is height x width, with 1, 3 or 4 channels{batch_hint}"
        )

    array = array.astype(array.dtype.newbyteorder("="), copy=False)
    if name == MASK:
        return _mask_pixels(array)
    if array.dtype.kind == "b":
        return array.astype("uint8") * 255

    if array.dtype.kind == "f":
        if array.dtype.itemsize == 2:
            array = array.astype("float32")  # half precision has too few steps
        _check_float_range(name, float(array.min()), float(array.max()))
        _warn_of_rounding(name)
        return (array * 255 + 0.5).astype("uint8")

    # Wider integers that fit in 8 bits become 8-bit pixels. Only uint16 asks for a 16-bit image.
    if array.dtype in ("uint8", "uint16"):
        return array
    is_wide_integer = array.dtype.itemsize > 1 and array.dtype.kind in "iu"
    if is_wide_integer and array.min() >= 0 and array.max() <= 255:
        return array.astype("uint8")
    raise TypeError(
        f"{name} has pixels of type {array.dtype}, from {array.min()} to {array.max()}: give uint8, or uint16"
    )


def _mask_pixels(array: Any) -> Any:
    """The object numbers unchanged, in the smallest type that holds them."""
    low = array.min()
    high = array.max()
    is_in_range = low >= 0 and high <= 65535
    if not is_in_range or (array.dtype.kind == "f" and (array % 1).any()):
        raise ValueError(
            f"{MASK} has values from {low} to {high}: give whole numbers, 0 for the background and N for the N-th "
            "object, up to 65535; threshold probabilities first"
        )

    return array.astype("uint8" if high <= 255 and array.dtype != "uint16" else "uint16")


def _check_depth(name: str, over_8_bits: bool) -> None:
    if over_8_bits and name.rpartition(".")[2] in (*JPEGS, "webp"):
        raise TypeError(f"{name} has more than 8 bits per channel, too many for its format: use a png or a tiff")


@functools.cache  # warns once for each name
def _warn_of_rounding(name: str) -> None:
    log.warning(
        "%s has floating-point pixels, which are rounded to 8 bits. Give uint8 if that is meant, uint16 for a 16-bit "
        "PNG, or call the file .npy to keep them exactly.",
        name,
    )


def _check_float_range(name: str, low: float, high: float) -> None:
    if math.isnan(low) or math.isnan(high):
        raise ValueError(f"{name} has pixels that are NaN: the model failed, possibly because of half precision")
    if low < -TOLERANCE or high > 1 + TOLERANCE:
        raise ValueError(
            f"{name} has fractions from {low:.3g} to {high:.3g}: scale them to 0 to 1, as by (x + 1) / 2 for -1 to 1, "
            "and clamp them; or give whole numbers from 0 to 255"
        )


def _raw_of_array(array: Any) -> RawImage:
    """The raw form of normalised pixels. It shares their memory if that is contiguous, with channels first or last."""
    height, width = array.shape[:2]
    channels = array.shape[2] if array.ndim == 3 else 1
    is_planar = channels > 1 and array.transpose(2, 0, 1).flags.c_contiguous
    if is_planar:
        array = array.transpose(2, 0, 1)

    array = array.astype(array.dtype.newbyteorder("<"), order="C", copy=False)
    layout = {"width": width, "height": height, "channels": channels, "bits": 8 * array.itemsize, "planar": is_planar}
    return RawImage(array.data.cast("B"), layout)


def _raw_of_image(image: Any) -> RawImage | None:
    """The raw form of a PIL image. It is None if the file needs a palette, a colour profile or a transparent colour."""
    if getattr(image, "mode", None) not in RAW_MODES or image.info.keys() & {"icc_profile", "transparency"}:
        return None
    channels, bits = RAW_MODES[image.mode]
    layout = {"width": image.width, "height": image.height, "channels": channels, "bits": bits, "planar": False}
    return RawImage(image.tobytes(), layout) if image.width and image.height else None
