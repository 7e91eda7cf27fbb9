"""The camera's competitors. Each changes rendered RGB images, and moves their boxes if it changes the geometry."""

from dataclasses import dataclass
from typing import Any

import cv2
import numpy as np
from numpy.typing import NDArray
from PIL import Image, ImageDraw
from task import Data

Pixels = NDArray[Any]
Example = tuple[Pixels, Any]
"""An image, and its class or a dictionary with its boxes and their labels."""
Range = tuple[float, float]

# The steps of each arm.
ARMS = {
    "trivial": ("trivial_augment",),
    "histogram": ("match_histogram",),
    "fourier": ("swap_amplitudes",),
    "augment": ("by_eye",),
    "augment-histogram": ("by_eye", "match_histogram"),
}
LEAST_BLEND = 0.5  # the least weight of the matched image, against the original
FOURIER_BAND = 3.2  # the limit of the swapped frequencies, in cycles per image: at 32 pixels, a beta of up to 0.1
VISIBLE = 0.4  # an object keeps its box if this share of it stays in the frame
GEOMETRIC = ("ShearX", "ShearY", "TranslateX", "TranslateY", "Rotate")  # among TrivialAugment's operations

cv2.setNumThreads(0)


@dataclass(frozen=True)
class Ranges:
    """The ranges of an augmentation by eye. A single number is the largest change in either direction."""

    zoom: Range
    exposure: Range
    contrast: Range
    saturation: Range
    cast: float
    """Of each channel's gain."""
    blur: float
    """Pixels."""
    tint: float = 0
    """Of each channel's offset."""
    aspect: float = 0
    degrees: float = 0
    shift: float = 0
    """A share of the side."""
    noise: float = 0
    inverted: float = 0
    """A probability."""
    flipped: float = 0
    """A probability, for each axis."""


# By generator. A model chose these once, from a contact sheet of pool photographs and samples. Do not revise them.
BY_EYE = {
    "signs": Ranges(
        zoom=(0.72, 1),
        exposure=(0.12, 1.8),
        contrast=(0.5, 1),
        saturation=(0.4, 1.1),
        cast=0.15,
        blur=1,
        aspect=0.15,
        degrees=10,
        shift=0.06,
        noise=0.01,
    ),
    "trdg": Ranges(
        zoom=(1.1, 1.65),
        exposure=(0.55, 1.15),
        contrast=(0.3, 1.1),
        saturation=(1, 1),
        cast=0.4,
        blur=1.5,
        tint=0.15,
        aspect=0.2,
        degrees=12,
        shift=0.08,
        noise=0.02,
        inverted=0.6,
    ),
    "bccd": Ranges(
        zoom=(1, 1.15),
        exposure=(0.9, 1.1),
        contrast=(0.8, 1.25),
        saturation=(0.8, 1.3),
        cast=0.04,
        blur=0.8,
        flipped=0.5,
    ),
}


class Augmenter:
    """Draws each step's settings, and any photograph that it needs, afresh for each image."""

    def __init__(self, generator: str, photographs: Pixels, seed: int) -> None:
        self._ranges = BY_EYE[generator]
        self._photographs = photographs
        self._rng = np.random.default_rng([seed, 3])

    def copies(self, arm: str, renders: Data, count: int) -> Data:
        """So many augmented copies of each image, with their labels."""
        examples = list(zip(*renders)) * count
        for step in ARMS[arm]:
            examples = [getattr(self, step)(image, label) for image, label in examples]
        images, labels = zip(*examples)
        return np.array(images), np.array(labels)

    def trivial_augment(self, image: Pixels, label: Any) -> Example:
        """torchvision's TrivialAugmentWide. It takes no boxes, so the operation is repeated on each object's mask."""
        import torch
        from torchvision.transforms import v2

        transform = v2.TrivialAugmentWide(interpolation=v2.InterpolationMode.BILINEAR)
        apply = transform._apply_image_or_video_transform

        def apply_with_boxes(picture: Image.Image, operation: str, *arguments: Any, **settings: Any) -> Any:
            nonlocal label
            if operation in GEOMETRIC and isinstance(label, dict):
                masks = [_ellipse(box, picture.size) for box in label["boxes"]]
                moved = [apply(mask, operation, *arguments, **settings) for mask in masks]
                boxes = np.array([mask.getbbox() or (0, 0, 0, 0) for mask in moved], np.float32).reshape(-1, 4)
                is_visible = [np.sum(after) > VISIBLE * np.sum(before) for before, after in zip(masks, moved)]
                label = {"boxes": boxes[is_visible], "labels": label["labels"][is_visible]}
            return apply(picture, operation, *arguments, **settings)

        transform._apply_image_or_video_transform = apply_with_boxes
        torch.default_generator.manual_seed(int(self._rng.integers(1 << 62)))
        augmented = np.asarray(transform(Image.fromarray(image)))
        return augmented, label

    def match_histogram(self, image: Pixels, label: Any) -> Example:
        """Moves each channel's histogram towards that of a random photograph."""
        photograph = self._photograph()
        blend = self._rng.uniform(LEAST_BLEND, 1)
        matched = np.empty_like(image)
        for channel in range(3):
            counts = np.bincount(image[..., channel].ravel(), minlength=256)
            ranks = counts.cumsum() - counts / 2
            levels = np.searchsorted(np.bincount(photograph[..., channel].ravel()).cumsum(), ranks)
            table = blend * levels + (1 - blend) * np.arange(256)
            matched[..., channel] = table.round()[image[..., channel]]
        return matched, label

    def swap_amplitudes(self, image: Pixels, label: Any) -> Example:
        """Fourier domain adaptation (Yang and Soatto 2020): low frequencies get a random photograph's amplitudes."""
        band = int(self._rng.uniform(0, FOURIER_BAND))
        low = np.arange(-band, band + 1), slice(band + 1)
        spectrum = np.fft.rfft2(image, axes=(0, 1))
        amplitudes = np.abs(np.fft.rfft2(self._photograph(), axes=(0, 1))[low])
        spectrum[low] = amplitudes * np.exp(1j * np.angle(spectrum[low]))
        return _bytes(np.fft.irfft2(spectrum, image.shape[:2], axes=(0, 1))), label

    def by_eye(self, image: Pixels, label: Any) -> Example:
        """Changes the framing, the colours and the sharpness within the generator's ranges in BY_EYE."""
        ranges = self._ranges
        rng = self._rng
        size = image.shape[1], image.shape[0]

        matrix = self._framing(np.array(size))
        image = cv2.warpAffine(image, matrix, size, borderMode=cv2.BORDER_REPLICATE)
        if isinstance(label, dict):
            label = _moved(label, matrix, size)

        pixels = image.astype(np.float32) / 255
        if rng.random() < ranges.inverted:
            pixels = 1 - pixels
        grey = pixels.mean(axis=2, keepdims=True)
        pixels = grey + rng.uniform(*ranges.saturation) * (pixels - grey)
        pixels = 0.5 + rng.uniform(*ranges.contrast) * (pixels - 0.5) + ranges.tint * rng.uniform(-1, 1, 3)
        pixels *= np.exp(rng.uniform(*np.log(ranges.exposure))) * (1 + ranges.cast * rng.uniform(-1, 1, 3))

        pixels = cv2.GaussianBlur(pixels, (0, 0), rng.uniform(0.1, ranges.blur))
        pixels += rng.normal(0, rng.uniform(0, ranges.noise), pixels.shape)
        return _bytes(255 * pixels), label

    def _framing(self, size: NDArray[Any]) -> NDArray[Any]:
        """A random affine map about the image's centre, as a 2 x 3 matrix."""
        ranges = self._ranges
        rng = self._rng
        angle = np.radians(ranges.degrees * rng.uniform(-1, 1))
        rotation = np.array([[np.cos(angle), -np.sin(angle)], [np.sin(angle), np.cos(angle)]])
        stretch = (1 + ranges.aspect * rng.uniform(-1, 1)) ** np.array([0.5, -0.5])
        flips = np.where(rng.random(2) < ranges.flipped, -1, 1)
        linear = rotation @ np.diag(rng.uniform(*ranges.zoom) * stretch * flips)

        centre = (size - 1) / 2
        shift = ranges.shift * size * rng.uniform(-1, 1, 2)
        return np.column_stack([linear, centre + shift - linear @ centre])

    def _photograph(self) -> Pixels:
        return np.asarray(self._photographs[self._rng.integers(len(self._photographs))])


def _moved(objects: dict[str, Any], matrix: NDArray[Any], size: tuple[int, int]) -> dict[str, Any]:
    """The objects that stay visible after an affine map of pixel centres, with the bounds of their moved boxes."""
    corners = objects["boxes"][:, [[0, 1], [2, 1], [0, 3], [2, 3]]]
    corners = (corners - 0.5) @ matrix[:, :2].T + matrix[:, 2] + 0.5
    whole = np.hstack([corners.min(axis=1), corners.max(axis=1)])
    clipped = whole.clip(0, size * 2)

    whole_area, clipped_area = ((boxes[:, 2:] - boxes[:, :2]).prod(axis=1) for boxes in (whole, clipped))
    is_visible = clipped_area > VISIBLE * whole_area
    return {"boxes": clipped[is_visible].astype(np.float32), "labels": objects["labels"][is_visible]}


def _ellipse(box: NDArray[Any], size: tuple[int, int]) -> Any:
    """A mask of the ellipse within a box. Cells are round, so its bounds stay tight when it is rotated."""
    left, top, right, bottom = box.tolist()
    mask = Image.new("L", size)
    ImageDraw.Draw(mask).ellipse((left, top, max(left, right - 1), max(top, bottom - 1)), fill=255)
    return mask


def _bytes(pixels: Pixels) -> Pixels:
    return np.asarray(pixels.clip(0, 255).round().astype(np.uint8))
