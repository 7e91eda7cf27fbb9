"""The process behind ``hone make --like --encoder``: scores each round's samples on an encoder's embeddings."""

from __future__ import annotations

import json
import os
import sys
import threading
from collections.abc import Iterable, Iterator
from itertools import islice
from typing import TypeVar

import numpy as np
from PIL import Image

from .._campaigns.client import Client
from .._data.sample import Sample
from .._outcomes.run import Run
from .._scores.arrays import unit
from .._scores.scores import usefulness
from ..dataset import Dataset
from ..errors import HoneError
from .encoder import Encoder
from .pictures import EXTENSIONS, brightest, decoded
from .views import Array

T = TypeVar("T")

# Only recent samples are scored. Once they are distributed like the real images, all score 0.5 and steering stops;
# older samples would keep showing a gap.
RECENT_ROUNDS = 3
MAX_PER_ROUND = 1000  # the most samples of one round that are scored
MAX_REAL = 1500  # the most real images, or crops of them, that are embedded
BATCH = 32  # images per call of the encoder
MIN_SIDE = 64  # of the encoder's input, in pixels
MAX_SIDE = 128
DECODED_SIDE = 1024
ZOOMS = (1, 2, 4, 8, 16)  # at zoom z, a sample corresponds to a crop with 1/z of a real image's width and height
PROBE = 64  # the samples, and the real images, from which the zoom is chosen
CLEARLY_NEARER = 0.8  # crops replace whole images if their distance to the samples is below this share
# The members that may hold a sample's image, by preference: "image.png", others such as "image.jpg", then bare "jpg".
IMAGE_NAMES = ["image.png", *(prefix + kind[1:] for prefix in ("image.", "") for kind in sorted(EXTENSIONS))]


def steer(client: Client, encoder: Encoder, *, campaign: str, reference: str, model_line: str) -> None:
    """Scores each round but the last, unless an earlier process has.

    Hone takes scores from model versions, so each round's are posted as a version of ``model_line``, which is then
    sealed: declared complete. ``reference`` names the dataset of real images.
    """
    state = client.campaign(campaign)
    space = state["space"].partition("@")[0]
    scorer = None
    for round in islice(client.rounds(campaign), state["rounds"] - 1 if state["rounds"] else None):
        model = f"{model_line}@{round.number}"
        if client.sealed(model):
            continue

        data = Dataset(client, round.dataset)
        # The scorer starts from the first round, which the versions after a search omit.
        scorer = scorer or Scorer(encoder, Dataset(client, reference), Dataset(client, f"{data.name}@1"))
        digests, scores = scorer.score(data, round.number)
        with Run(client=client, space=space, model=model, trained_on=data, ranks=1) as run:
            run.log_scores(digests, scores)


class Scorer:
    """Compares recent samples with the real images, and keeps the embeddings between rounds."""

    def __init__(self, encoder: Encoder, real: Dataset, samples: Dataset) -> None:
        probe = [image for _, image in _images(samples, _digests_of_round(samples, 1)[:PROBE])]
        if not probe:
            raise HoneError(f"{samples.name} has no readable image: the generator must write image.png or image.jpg")

        self._size = probe[0].size
        self._encoder = encoder
        self._encoder._prefer_side(min(max(*self._size, MIN_SIDE), MAX_SIDE))
        self._samples: dict[str, Array] = {}  # embeddings by digest

        # Embed the real images that are not held out, cropped to the scale of the samples.
        real_digests = sorted({row.digest for row in real.rows if not _is_held_out(row.digest)})[:MAX_REAL]
        zoom = choose_zoom(encoder, [image for _, image in _images(real, real_digests[:PROBE])], probe)
        if zoom > 1:
            print(f"The encoder compares the samples with crops of 1/{zoom} of the real images' size.", file=sys.stderr)

        photographs = (image for _, image in _images(real, real_digests))
        # An image has room for about zoom² crops.
        crops = _crops(photographs, self._size, zoom, crops_per_image=min(zoom**2, MAX_REAL // len(real_digests)))
        self._real = _embed(encoder, crops, self._size)

    def score(self, data: Dataset, last_round: int) -> tuple[list[str], Array]:
        """The digests and scores of the recent rounds' samples."""
        recent: set[str] = set()
        for number in range(last_round - RECENT_ROUNDS + 1, last_round + 1):
            recent.update(_digests_of_round(data, number)[:MAX_PER_ROUND])

        for batch in _batches(_images(data, recent - self._samples.keys())):
            images = dict(batch)
            self._samples.update(zip(images, _embed(self._encoder, images.values(), self._size)))

        digests = sorted(recent & self._samples.keys())
        embeddings = np.array([self._samples[digest] for digest in digests])
        try:
            return digests, usefulness(embeddings, real_embeddings=self._real)
        except ValueError as error:
            raise HoneError(f"the samples cannot be compared with the real images: {error}") from None


def choose_zoom(encoder: Encoder, real: list[Image.Image], samples: list[Image.Image]) -> int:
    """By how much to magnify real images that are larger than the samples, which may show a scene or a tile of it."""
    size = samples[0].size
    ratio = np.median([min(image.width / size[0], image.height / size[1]) for image in real])
    zooms = [zoom for zoom in ZOOMS if zoom <= ratio]
    if len(zooms) < 2:
        return 1

    generated = unit(_embed(encoder, samples, size))
    distances = []
    for zoom in zooms:
        crops = unit(_embed(encoder, _crops(real, size, zoom, crops_per_image=1), size))
        # Crops need only lie among the samples: the first round's ranges may be much too wide.
        distances.append(1 - (crops @ generated.T).max(axis=1).mean())

    crops_are_nearer = min(distances) < CLEARLY_NEARER * distances[0]
    return zooms[np.argmin(distances)] if crops_are_nearer else 1


def _crops(
    images: Iterable[Image.Image], size: tuple[int, int], zoom: int, *, crops_per_image: int
) -> Iterator[Image.Image]:
    """Random crops with the aspect ratio of ``size``; whole images at a zoom of 1."""
    if zoom == 1:
        yield from images
        return

    random = np.random.default_rng(0)
    for image in images:
        scale = min(image.width / size[0], image.height / size[1]) / zoom
        width, height = (max(1, round(side * scale)) for side in size)
        for _ in range(crops_per_image):
            left = int(random.integers(image.width - width + 1))
            top = int(random.integers(image.height - height + 1))
            yield image.crop((left, top, left + width, top + height))


def _embed(encoder: Encoder, images: Iterable[Image.Image], size: tuple[int, int]) -> Array:
    # Shrink real images too: otherwise their fine detail makes noisy samples look the most real.
    resized = (image.resize(size, Image.Resampling.BICUBIC) for image in images)
    return np.concatenate([encoder.look(batch) for batch in _batches(resized)])


def _batches(items: Iterator[T]) -> Iterator[list[T]]:
    return iter(lambda: list(islice(items, BATCH)), [])


def _digests_of_round(data: Dataset, number: int) -> list[str]:
    """The sorted digests of a round's samples. Any prefix is a random subset."""
    return sorted({row.digest for row in data.rows if row.round == number})


def _is_held_out(digest: str) -> bool:
    """Whether a real image is in the quarter that the scores ignore, because the report measures the result on it.

    Must agree with neighbours.HeldOut in Go.
    """
    return int(digest[-2:], 16) % 4 == 0


def _images(data: Dataset, digests: Iterable[str]) -> Iterator[tuple[str, Image.Image]]:
    """The digest and main image of each sample. Like the gate likeness, it skips those without a readable image."""
    wanted = set(digests)
    positions = {row.digest: i for i, row in enumerate(data.rows) if row.digest in wanted}

    # Images with more than 8 bits are scaled by one peak value, from a fixed random sample of the dataset.
    peak = brightest(map(_main_image, data.shuffle(0)))

    for sample in data._with_rows(data.rows.picked(positions.values())):
        try:
            image = decoded(_main_image(sample), sample.key, DECODED_SIDE, peak)
        except HoneError:
            continue
        yield sample.digest, image


def _main_image(sample: Sample) -> bytes:
    return next((sample.members[name] for name in IMAGE_NAMES if name in sample.members), b"")


def _exit_with_parent() -> None:
    """Ends this process when its standard input closes."""
    os.read(sys.stdin.fileno(), 1)
    os._exit(0)


def main() -> None:
    """Loads the encoder, prints "ready", and reads the keyword arguments of :func:`steer` as a line of JSON."""
    try:
        encoder = Encoder(sys.argv[1])
        print("ready", flush=True)
        arguments = json.loads(input())
        threading.Thread(target=_exit_with_parent, daemon=True).start()
        steer(Client(), encoder, **arguments)
    except HoneError as error:
        sys.exit(f"hone: {error}")
    except (KeyboardInterrupt, EOFError):
        sys.exit(130)
