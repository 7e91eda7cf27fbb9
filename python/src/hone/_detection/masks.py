"""Reads and validates segmentation masks, in the forms that users have them. Needs numpy."""

from __future__ import annotations

import io
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

import numpy as np
from numpy.typing import NDArray

from .._scores.arrays import array
from .objects import class_names

BoolPlane = NDArray[np.bool_]

WHITE = 255
TOLERANCE = 0.02  # of probabilities in half precision
ASPECT_TOLERANCE = 0.02  # of aspect ratios after rounding


@dataclass
class Mask:
    """The true or predicted mask of one image."""

    pixels: dict[int, BoolPlane]
    """By class number. A class without pixels may be missing."""
    uncertainty: float = 0.0


class MaskReader:
    """Converts the user's masks to :class:`Mask`, given which pixel value or channel stands for which class.

    A pixel value is what the user's mask stores for a class. A class number is the position of that value among the
    sorted values of objects, which exclude ``background`` and ``ignore``, the value of unlabelled pixels.
    In a binary mask, every value but the background is the one object class.
    """

    def __init__(self, classes: Any, background: int | None, ignore: int | None) -> None:
        self._background = background
        self._ignore = ignore
        self._is_binary = classes is None

        names, numbers = class_names(["object"] if classes is None else classes)
        by_value = {value: names[number] for value, number in numbers.items() if isinstance(value, int)}

        # A list with a single name names the object, not the background.
        if len(names) == 1 and not isinstance(classes, Mapping) and background in by_value:
            by_value = {1: names[0]}
            self._is_binary = True

        if self._is_binary and background != 0:
            raise ValueError(f"background={background} needs classes: name the pixel values")

        self._class_values = sorted(by_value.keys() - {background, ignore})
        if not self._class_values:
            raise ValueError("classes names no pixel value of an object: pass a dict from value to name")
        self.names = [by_value[value] for value in self._class_values]

    def truth(self, entry: Any) -> tuple[Mask, BoolPlane]:
        """A true mask, and its ignored pixels."""
        if isinstance(entry, np.ma.MaskedArray) and self._ignore is not None:
            entry = np.where(entry.mask, np.array([self._ignore]), entry)

        values = self._array(entry)
        ignored = np.zeros(values.shape, bool) if self._ignore is None else values == self._ignore
        values = np.where(ignored, 0, values)
        if ignored.ndim == 3:
            ignored = np.asarray(ignored.any(axis=0))

        # Small multiples of 1/255 would all fall below the threshold of 0.5, and leave the mask empty.
        if 0 < values.max() < 0.5 and np.allclose(values * WHITE, np.round(values * WHITE), atol=1e-4):
            raise ValueError("its values seem to be divided by 255, as ToTensor does: pass the whole numbers")
        return self._mask(values, ignored, 0.5), ignored

    def prediction(self, entry: Any, ignored: BoolPlane | None, threshold: float) -> Mask:
        """A predicted mask, in the size of the true mask's ``ignored`` pixels if the image is labelled."""
        if entry is None:
            raise ValueError("it is None: pass a mask of zeros for an image without detections")
        values = self._array(entry)
        if ignored is None:
            ignored = np.zeros(values.shape[-2:], bool)
        return self._mask(_resized(values, ignored.shape), ignored, threshold)

    def _array(self, entry: Any) -> NDArray[Any]:
        """An array (height, width) or (channels, height, width)."""
        values = array(_decoded(entry) if isinstance(entry, bytes) else entry)
        if values.dtype.kind not in "buif":
            raise ValueError(f"it is a {type(entry).__name__}: pass an array, a tensor, a PIL image or a PNG's bytes")

        while values.ndim > 2 and len(values) == 1:
            values = values[0]
        if values.ndim not in (2, 3) or not values.size:
            raise ValueError(f"it has the shape {values.shape}: pass a list with a mask (height, width) per image")
        if not np.isfinite(values).all():
            raise ValueError(
                "it has NaN, infinity or a mask: pass None for an unlabelled image, and ignore= for such pixels"
            )
        if values.ndim == 2:
            return values

        return self._channels_first(values, is_image=hasattr(entry, "getbands") or isinstance(entry, bytes))

    def _channels_first(self, values: NDArray[Any], is_image: bool) -> NDArray[Any]:
        """Finds the axis of the channels and moves it first. A grey image is reduced to (height, width).

        With the classes 1 and 2, there may be 2 or 3 channels:

            (3, 64, 64) floats                 channels first
            (64, 64, 3) floats                 channels last
            (64, 64, 3) bytes, equal planes    a grey picture of pixel values, if any is above 1
            (64, 64, 3) bytes, other planes    an error for its colours, if any is above 1
            (5, 64, 64) floats                 an error for its number of channels
        """
        # There may be a channel per class, or one per pixel value including the background.
        valid_channel_counts = (len(self._class_values), self._class_values[-1] + 1)
        # The channels are last if that axis has such a size or is shorter than the first, unless the first fits too.
        fits_last = values.shape[2] in valid_channel_counts or values.shape[2] < len(values)
        if is_image or (fits_last and len(values) not in valid_channel_counts):
            values = np.moveaxis(values, 2, 0)

        # Tell a picture from class channels: a grey one repeats one plane, and bytes above 1 are no probabilities.
        is_grey = len(values) in (1, 3, 4) and (values[:3] == values[0]).all()
        has_colours = is_image or (values.dtype == np.uint8 and values[values != self._ignore].max(initial=0) > 1)
        if len(values) == 1 or (is_grey and (has_colours or len(values) not in valid_channel_counts)):
            return np.asarray(values[0])
        if has_colours:
            raise ValueError("it has colours: convert each colour to its class index, or pass a palette image")

        if len(values) not in valid_channel_counts:
            raise ValueError(
                f"it has {len(values)} channels for the classes {self.names}: name the class of each channel in "
                "classes, or merge the masks of instances"
            )

        return values

    def _mask(self, values: NDArray[Any], ignored: BoolPlane, threshold: float) -> Mask:
        """Reads values as class indices if they are a plane of whole numbers, and otherwise as probabilities."""
        is_whole = values.dtype.kind != "f" or (values == values.round()).all()
        if values.ndim == 2 and is_whole:
            mask = self._from_indices(values, np.unique(values[~ignored]).tolist())
        else:
            mask = self._from_probabilities(values.reshape(-1, *ignored.shape).astype(np.float32), ignored, threshold)

        mask.pixels = {number: pixels & ~ignored for number, pixels in mask.pixels.items()}
        return mask

    def _from_indices(self, values: NDArray[Any], distinct: list[int]) -> Mask:
        """Reads a plane of pixel values. ``distinct`` lists those that occur outside the ignored pixels, ascending."""
        present = [value for value in distinct if value != self._background]
        if min(present, default=0) < 0:
            raise ValueError(f"it has the value {present[0]:g}: pass it as ignore=, or apply sigmoid to logits")
        if self._is_binary and WHITE in present and len(present) > 1:
            raise ValueError(
                f"it has both {present[0]:g} and 255: pass ignore=255 if that marks unlabelled pixels, or mask > 127 "
                "if its edges are smoothed"
            )
        is_0_255_mask = self._class_values == [1] and present == [WHITE]
        if self._is_binary or is_0_255_mask:
            return Mask({0: values != self._background})

        unknown = [value for value in present if value not in self._class_values and value != self._ignore]
        if unknown:
            raise ValueError(
                f"the value {unknown[0]:g} is not one of {dict(zip(self._class_values, self.names))}: add it to "
                "classes, whose list starts with the background, or pass it as ignore="
            )

        return Mask({i: values == value for i, value in enumerate(self._class_values) if value in present})

    def _from_probabilities(self, channels: NDArray[Any], ignored: BoolPlane, threshold: float) -> Mask:
        """Reads a probability per channel and pixel: by argmax for a softmax of several classes, else by threshold."""
        if channels.min() < -TOLERANCE or channels.max() > 1 + TOLERANCE:
            raise ValueError(
                f"its values range from {channels.min():g} to {channels.max():g}: apply sigmoid or softmax to logits, "
                "and resize class indices with nearest-neighbour interpolation"
            )
        if len(channels) < len(self._class_values):
            raise ValueError(f"it has one probability per pixel: pass a channel for each of the classes {self.names}")

        # The layouts, for the classes 1 and 2:
        #
        #   3 channels that sum to one   a softmax over every pixel value from 0: the highest wins
        #   3 other channels             a sigmoid for every pixel value: threshold those of the classes
        #   2 channels that sum to one   a softmax that lacks a class: an error, unless it is one-hot
        #   2 other channels             a sigmoid for each class: threshold them
        sums_to_one = (np.abs(channels.sum(axis=0) - 1)[~ignored] <= TOLERANCE).all()
        has_every_value = len(channels) == self._class_values[-1] + 1
        lacks_classes = sums_to_one and not has_every_value and len(channels) > 1
        if lacks_classes and not np.isin(channels, (0, 1)).all():
            raise ValueError(f"it is a softmax of {len(channels)} channels: name as many classes, with the background")

        probabilities = channels[self._class_values] if has_every_value else channels
        if has_every_value and sums_to_one and len(self._class_values) > 1:  # a softmax over several classes
            best = channels.argmax(axis=0)
            pixels = [best == value for value in self._class_values]
            threshold = 0.5  # only for the uncertainty, since argmax ignores the caller's threshold
        else:
            pixels = list(probabilities >= np.float32(threshold))

        # A probability is most uncertain at the threshold, and certain at 0 and 1.
        uncertainty = sum(np.interp(plane, (0, threshold, 1), (0, 1, 0)).mean() for plane in probabilities)
        return Mask(dict(enumerate(pixels)), float(uncertainty))


def _decoded(content: bytes) -> NDArray[Any]:
    from PIL import Image

    try:
        with Image.open(io.BytesIO(content)) as image:
            return np.asarray(image)
    except OSError:
        raise ValueError("its bytes are not a readable image: pass a whole PNG file, or an array") from None


def _resized(values: NDArray[Any], shape: tuple[int, ...]) -> NDArray[Any]:
    """Nearest-neighbour interpolation. Another aspect ratio may come from padding or cropping, so it is rejected."""
    height, width = values.shape[-2:]
    if (height, width) == shape:
        return values
    if abs(height * shape[1] / (width * shape[0]) - 1) > ASPECT_TOLERANCE:
        raise ValueError(f"it has the shape {(height, width)}, and the true mask {shape}: resize it to the true mask")

    rows = ((np.arange(shape[0]) + 0.5) * height / shape[0]).astype(np.intp)
    columns = ((np.arange(shape[1]) + 0.5) * width / shape[1]).astype(np.intp)
    return values[..., rows[:, None], columns]
