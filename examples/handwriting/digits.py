"""Renders digits from fonts, and measures the slant, stroke and width of any digit image.

Images follow MNIST's conventions: 28 x 28 pixels, light on dark, fitted into a 20-pixel box and centred by mass.
"""

from collections.abc import Mapping
from functools import cache
from typing import Any

import numpy as np
from numpy.typing import NDArray

Floats = NDArray[np.floating[Any]]
Images = NDArray[np.uint8]
Labels = NDArray[np.int64]

POOL = 900  # real digits that may be labelled; the other 897 only measure
SIZE = 28
BOX = 20
POINTS = 90  # on the centre line of a glyph
GRID = np.arange(SIZE, dtype=np.float32)  # the pixel coordinates along one side
RANGES = {"slant": (-0.6, 0.6), "stroke": (1, 5.5), "width": (0.05, 1.1)}  # as in space.yaml


@cache
def centre_line(font: str, digit: str) -> Floats:
    """Points (x, y) on the skeleton of a glyph, with mean 0 and a height of 1."""
    import fontpkg  # only the generator needs these
    from PIL import Image, ImageDraw, ImageFont
    from skimage.morphology import skeletonize

    canvas = Image.new("L", (200, 200))
    face = ImageFont.truetype(fontpkg.path(font), 110)
    ImageDraw.Draw(canvas).text((100, 100), digit, 255, face, anchor="mm", stroke_width=1)
    rows, columns = np.nonzero(skeletonize(np.asarray(canvas) > 127))
    points = np.column_stack([columns, rows]).astype(np.float64)

    # Farthest-point sampling spreads the points evenly.
    chosen = [0]
    distance = np.full(len(points), np.inf)
    for _ in range(POINTS - 1):
        distance = np.minimum(distance, np.hypot(*(points - points[chosen[-1]]).T))
        chosen.append(int(distance.argmax()))

    points = points[chosen]
    line: Floats = (points - points.mean(axis=0)) / np.ptp(points[:, 1])
    return line


def render(scenario: Mapping[str, Any], seed: int) -> Images:
    """Draws the centre line of a glyph with a round pen, after rotating, warping, stretching and shearing it."""
    random = np.random.default_rng(seed)
    stroke = scenario["stroke"]

    # Points are complex numbers, x + iy, so that a rotation is a product. Four random sine waves warp the line.
    points = centre_line(scenario["font"], scenario["digit"]) @ [1, 1j] * np.exp(1j * np.radians(scenario["rotation"]))
    # Each wave has a frequency in x and y, a phase, and a direction in which it pushes the points.
    for wave, phase, push in zip(random.normal(0, 3, (4, 2)), random.uniform(0, 7, 4), random.normal(0, 0.5, (4, 2))):
        points += scenario["warp"] * (push @ [1, 1j]) * np.sin(wave[0] * points.real + wave[1] * points.imag + phase)
    points -= points.mean()

    # Scale the line to the height of the box, and shear it upright, so that the slant is the scenario's alone.
    y = points.imag * (BOX - stroke) / np.ptp(points.imag)
    x = points.real - y * (points.real @ y) / (y @ y)

    # Give the line the scenario's width and slant, as measure defines them, and shrink it to fit the box.
    pen = stroke**2 / 12  # the variance that the pen adds in each direction
    # width² is the variance of x over that of y, both with the pen. Solve that for the variance of the line's x.
    spread = max(scenario["width"] ** 2 * (y.var() + pen) - pen, 0.01)
    x = x * np.sqrt(spread / max(x.var(), 1e-4)) - scenario["slant"] * y
    shrink = min(1.0, (BOX - stroke) / np.ptp(x))

    # A pixel's ink depends on its distance from the nearest point, with a soft edge of one pixel.
    across = (GRID[:, None] - (SIZE / 2 + shrink * x).astype(np.float32)) ** 2
    down = (GRID[:, None] - (SIZE / 2 + shrink * y).astype(np.float32)) ** 2
    distance = np.sqrt((down[:, None] + across[None]).min(axis=2))
    image: Images = (255 * np.clip(0.5 + stroke / 2 - distance, 0, 1)).astype(np.uint8)
    return image


def measure(images: Images) -> dict[str, Floats]:
    """The factors that can be read from any image: slant and width by second moments, stroke as 2 area / perimeter."""
    ink = images.astype(np.float32) / 255
    area = ink.sum(axis=(1, 2))
    weight = ink / area[:, None, None]

    # x and y are relative to each image's centre of mass, and xx, xy and yy are the second moments.
    x = GRID[None, None, :] - (weight * GRID).sum(axis=(1, 2))[:, None, None]
    y = GRID[None, :, None] - (weight * GRID[:, None]).sum(axis=(1, 2))[:, None, None]
    xx, xy, yy = ((weight * a * b).sum(axis=(1, 2)) for a, b in ((x, x), (x, y), (y, y)))

    perimeter = np.hypot(*np.gradient(ink, axis=(1, 2))).sum(axis=(1, 2))
    return {
        "slant": -xy / yy,
        "stroke": 2 * area / perimeter,
        "width": np.sqrt(np.maximum(xx - xy**2 / yy, 0) / yy),  # relative to the height, with the slant removed
    }


def scenarios(images: Images, labels: Labels) -> list[dict[str, Any]]:
    """The known factors of real digits. Font, warp and rotation are unknown, and so are values outside of the space."""
    measured = measure(images)
    known = []
    for row, label in enumerate(labels):
        scenario: dict[str, Any] = {"digit": str(label)}
        for factor, (low, high) in RANGES.items():
            if low <= measured[factor][row] <= high:
                scenario[factor] = float(measured[factor][row])
        known.append(scenario)
    return known


def features(images: Images) -> Floats:
    """What the model sees: pixels, averaged to 14 x 14 and scaled to a constant norm."""
    pooled = images.reshape(-1, SIZE // 2, 2, SIZE // 2, 2).mean(axis=(2, 4), dtype=np.float32).reshape(len(images), -1)
    scaled: Floats = 8 * pooled / np.maximum(np.linalg.norm(pooled, axis=1, keepdims=True), 1)
    return scaled


def handwritten() -> tuple[Images, Labels]:
    """The 1,797 handwritten digits that scikit-learn ships (Alpaydin and Kaynak, UCI), framed like rendered ones."""
    from scipy import ndimage
    from sklearn.datasets import load_digits

    data = load_digits()
    margin = (SIZE - BOX) // 2
    images = []
    # Enlarge each 8 x 8 image, whose values run from 0 to 16, raise its contrast, and centre it by mass.
    for small in data.images / 16:
        large = ndimage.zoom(small, BOX / len(small), order=1, mode="nearest", grid_mode=True)
        framed = np.pad(np.clip(2 * large - 0.5, 0, 1), margin)
        to_centre = np.round(SIZE / 2 - np.array(ndimage.center_of_mass(framed)))
        images.append(ndimage.shift(framed, to_centre, order=0))
    return (255 * np.array(images)).astype(np.uint8), data.target
