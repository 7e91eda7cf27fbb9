"""The process behind ``hone make --like --encoder``: scores each round's samples on an encoder's embeddings."""

from __future__ import annotations

import json
import os
import sys
import threading
from collections.abc import Iterable, Iterator
from itertools import islice

import numpy as np
from PIL import Image

from ..client import Client
from ..dataset import Dataset
from ..errors import HoneError
from ..run import Run
from ..sample import Sample
from ..scores import usefulness
from .encoder import Encoder
from .pictures import KINDS, decoded
from .views import Array

RECENT_ROUNDS = 3  # older samples would keep the scores from vanishing once the recent ones match
MAX_PER_ROUND = 1000
MAX_REAL = 1500
BATCH = 32
MIN_SIDE = 64  # of the encoder's input, in pixels
MAX_SIDE = 128
IMAGE_NAMES = ["image.png", *(prefix + kind[1:] for prefix in ("image.", "") for kind in sorted(KINDS))]


def steer(client: Client, encoder: Encoder, *, campaign: str, reference: str, model_line: str) -> None:
    """Seals a model version with scores for each round but the last, unless an earlier process has."""
    state = client.campaign(campaign)
    space = state["space"].partition("@")[0]
    scorer = None
    for round in islice(client.rounds(campaign), state["rounds"] - 1):
        model = f"{model_line}@{round.number}"
        if client.sealed(model):
            continue

        data = Dataset(client, round.dataset)
        scorer = scorer or Scorer(encoder, Dataset(client, reference), data)
        digests, scores = scorer.score(data, round.number)
        with Run(client=client, space=space, model=model, trained_on=data, ranks=1) as run:
            run.log_scores(digests, scores)


class Scorer:
    """Compares recent samples with the real images, and embeds each image once."""

    def __init__(self, encoder: Encoder, real: Dataset, samples: Dataset) -> None:
        first = next(_images(samples[:BATCH]), None)
        if first is None:
            raise HoneError(f"{samples.name} has no readable image: the generator must write image.png or image.jpg")
        self._size = first[1].size
        self._encoder = encoder
        self._encoder._prefer_side(min(max(*self._size, MIN_SIDE), MAX_SIDE))
        self._samples: dict[str, Array] = {}

        steering = sorted({row.digest for row in real.rows if not _is_held_out(row.digest)})
        self._real = np.array(list(self._embed(real, set(steering[:MAX_REAL])).values()))

    def score(self, data: Dataset, last_round: int) -> tuple[list[str], Array]:
        """The digests and scores of the recent rounds' samples. The lowest digests of a round are a random subset."""
        recent: set[str] = set()
        for number in range(last_round - RECENT_ROUNDS + 1, last_round + 1):
            recent.update(sorted({row.digest for row in data.rows if row.round == number})[:MAX_PER_ROUND])
        self._samples.update(self._embed(data, recent - self._samples.keys()))

        digests = sorted(recent & self._samples.keys())
        embeddings = np.array([self._samples[digest] for digest in digests])
        try:
            return digests, usefulness(embeddings, real_embeddings=self._real)
        except ValueError as error:
            raise HoneError(f"the samples cannot be compared with the real images: {error}") from None

    def _embed(self, data: Dataset, digests: set[str]) -> dict[str, Array]:
        positions = {row.digest: i for i, row in enumerate(data.rows) if row.digest in digests}
        wanted = list(positions.values())
        embeddings: dict[str, Array] = {}
        for start in range(0, len(wanted), BATCH):
            images = dict(_images(data.__getitems__(wanted[start : start + BATCH])))
            # At the samples' resolution, real images have no finer detail, which noisy samples would resemble most.
            resized = [image.resize(self._size, Image.Resampling.BICUBIC) for image in images.values()]
            if resized:
                embeddings.update(zip(images, self._encoder.look(resized)))
        return embeddings


def _is_held_out(digest: str) -> bool:
    """Must agree with neighbours.HeldOut in Go: the report measures the result on these images."""
    return int(digest[-2:], 16) % 4 == 0


def _images(samples: Iterable[Sample]) -> Iterator[tuple[str, Image.Image]]:
    """The digest and main image of each sample. Like the gate likeness, it skips those without a readable image."""
    for sample in samples:
        name = next((name for name in IMAGE_NAMES if name in sample.members), "")
        try:
            image = decoded(sample.members.get(name, b""), name)
        except HoneError:
            continue
        yield sample.digest, image


def _exit_with_parent() -> None:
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
