"""Writes the files of `bench gates --part duplicates`, and runs imagehash and cleanvision on them.

Usage: duplicates.py DIRECTORY SEED MOST [FASHION_MNIST_IMAGES]

The first MOST images of each set become DIRECTORY/SET/GROUP-N.png. The groups are `kept`, `valid` (other images of the
set) and one per fault (altered copies of kept images). Prints, by set, method and group, each image's distance to the
nearest kept one.
"""

import contextlib
import gzip
import io
import json
import sys
from collections.abc import Callable
from pathlib import Path
from typing import Any

import imagehash
import numpy as np
import skimage.data
from cleanvision import Imagelab
from numpy.typing import NDArray
from PIL import Image, ImageFilter

COPIES = 300  # the most altered copies per fault
PHOTOS = "astronaut brick camera cat cell coffee coins grass gravel hubble_deep_field immunohistochemistry moon rocket"


def photo_crops() -> list[Image.Image]:
    """Returns crops of 64 x 64 that overlap by half, at two scales."""
    crops = []
    for name in PHOTOS.split():
        photo = Image.fromarray(getattr(skimage.data, name)()).convert("RGB")
        for scaled in (photo, photo.reduce(2)):
            for y in range(0, scaled.height - 63, 32):
                crops += [scaled.crop((x, y, x + 64, y + 64)) for x in range(0, scaled.width - 63, 32)]
    return crops


def faults(random: np.random.Generator) -> dict[str, Callable[[Image.Image], Image.Image]]:
    """Returns, by name, the ways to turn an image into a near duplicate."""

    def add(image: Image.Image, levels: NDArray[Any] | int) -> Image.Image:
        return Image.fromarray(np.clip(np.asarray(image, float) + levels, 0, 255).round().astype(np.uint8))

    def jpeg(image: Image.Image) -> Image.Image:
        encoded = io.BytesIO()
        image.save(encoded, "JPEG", quality=50)
        return Image.open(encoded)

    return {
        "reencoded": lambda image: image,
        "noise4": lambda image: add(image, random.normal(0, 4, np.shape(image))),
        "jpeg50": jpeg,
        "blur": lambda image: image.filter(ImageFilter.GaussianBlur(0.7)),
        "enlarged": lambda image: image.resize((image.width * 3 // 2, image.height * 3 // 2), Image.Resampling.BICUBIC),
        "shifted": lambda image: Image.fromarray(np.roll(np.asarray(image), 1, axis=1)),
        "brighter": lambda image: add(image, 20),
    }


def write(folder: Path, images: list[Image.Image], random: np.random.Generator) -> dict[str, list[Path]]:
    """Writes the groups of one set, and returns their files. 7/9 of the images are kept: a ninth for each fault."""
    folder.mkdir()
    images = [images[i] for i in random.permutation(len(images))]
    kept = images[: len(images) * 7 // 9]
    groups = {"kept": kept, "valid": images[len(kept) :]}

    # Each fault alters its own part of the kept images.
    copies = min(COPIES, len(images) // 9)
    for n, (name, alter) in enumerate(faults(random).items()):
        groups[name] = [alter(image) for image in kept[n * copies : (n + 1) * copies]]

    # The other groups have another compression level, so that a reencoded copy differs in its bytes.
    paths = {name: [folder / f"{name}-{i}.png" for i in range(len(group))] for name, group in groups.items()}
    for name, group in groups.items():
        for image, path in zip(group, paths[name], strict=True):
            image.save(path, compress_level=1 if name == "kept" else 6)

    # The group jpeg50 holds what Pillow decodes, as PNGs. This one has the same copies as JPEG files.
    first = list(faults(random)).index("jpeg50") * copies
    paths["jpegfile"] = [folder / f"jpegfile-{i}.jpg" for i in range(copies)]
    for image, path in zip(kept[first : first + copies], paths["jpegfile"], strict=True):
        image.save(path, quality=50)
    return paths


def phash(paths: dict[str, list[Path]], size: int) -> dict[str, list[int]]:
    """Returns each image's Hamming distance to the nearest kept one, by a perceptual hash of size x size bits."""

    def hashes(group: str) -> NDArray[Any]:
        bits = [imagehash.phash(Image.open(path), size).hash.ravel() for path in paths[group]]
        return np.packbits(bits, axis=1).view(np.uint64)

    kept = hashes("kept")
    return {
        group: [int(np.bitwise_count(kept ^ h).sum(axis=1).min()) for h in hashes(group)]
        for group in paths
        if group != "kept"
    }


def cleanvision(folder: Path, paths: dict[str, list[Path]]) -> dict[str, list[int]]:
    """Returns 0 for an image that cleanvision puts in a set with a kept one, and 1 otherwise: it has no threshold."""
    issues = ("exact_duplicates", "near_duplicates")
    with contextlib.redirect_stdout(io.StringIO()), contextlib.redirect_stderr(io.StringIO()):
        lab = Imagelab(data_path=str(folder), verbose=False)
        lab.find_issues({issue: {} for issue in issues}, n_jobs=1, verbose=False)

    sets = [[Path(path).name for path in found] for issue in issues for found in lab.info[issue]["sets"]]
    flagged = {name for names in sets if any(name.startswith("kept") for name in names) for name in names}
    return {group: [int(path.name not in flagged) for path in paths[group]] for group in paths if group != "kept"}


def main() -> None:
    random = np.random.default_rng(int(sys.argv[2]))
    most = int(sys.argv[3])
    sets = {"photos": photo_crops()[:most]}
    if len(sys.argv) > 4:
        # The file is in the IDX format: a header of 16 bytes, and then the pixels.
        pixels = np.frombuffer(gzip.decompress(Path(sys.argv[4]).read_bytes()), np.uint8, offset=16).reshape(-1, 28, 28)
        sets["fashion"] = [Image.fromarray(image) for image in pixels[:most]]

    result = {}
    for name, images in sets.items():
        folder = Path(sys.argv[1]) / name
        paths = write(folder, images, random)
        result[name] = {
            "phash64": phash(paths, 8),
            "phash256": phash(paths, 16),
            "cleanvision": cleanvision(folder, paths),
        }
    json.dump(result, sys.stdout)


if __name__ == "__main__":
    main()
