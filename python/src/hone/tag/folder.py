"""A tagger's directory: the trained classifiers, the human labels, and cached image features.

A tagger predicts the levels of factors from an image. A view is a feature extractor, and each factor has a classifier
on each view. The directory holds:

- ``tagger.json``: the dataset, space, encoders, and each factor's levels
- ``learnt.npz``: the arrays ``FACTOR/truth`` (each training sample's level), ``FACTOR/VIEW/PART`` (the fields of a
  classifier) and ``samples/VIEW`` (the training samples' features)
- ``checks.ndjson``: the human labels, an answer per line
- ``examples/``: example images of each level
- ``seen-FORMAT/``: cached features, a file per view
"""

from __future__ import annotations

import contextlib
import json
import os
import time
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import IO, Any

import numpy as np
import numpy.typing as npt
from PIL import Image

from ..errors import HoneError
from .classifier import Classifier
from .judging import Factor
from .pictures import Picture, brightest, read
from .views import Array, Pixels, Statistics, View, features

__all__ = ["Answers", "Folder", "Learnt", "views"]

Answers = dict[str, dict[str, str]]
"""Human labels: by image digest, a level per factor, or ``""`` if the person could not tell."""

FORMAT = 2
"""Increment this when encoder features change, because stored features are then no longer comparable."""
SAVE_INTERVAL = 10.0
"""The interval in seconds at which features are saved, which bounds the work lost by an interruption."""


@dataclass(frozen=True)
class Learnt:
    """The result of ``hone tag learn``."""

    dataset: str
    space: str
    encoders: list[str]
    factors: dict[str, Factor]


def views(encoders: Sequence[str]) -> list[View]:
    """All views of a tagger: the built-in ones, and its encoders, which this call loads."""
    from .encoder import Encoder

    return [Pixels(), Statistics(), *(Encoder(name) for name in encoders)]


class Folder:
    """Reads and writes a tagger's directory."""

    def __init__(self, place: str) -> None:
        self.place = Path(place)

    def write(self, learnt: Learnt) -> None:
        """Saves the trained taggers. Human labels are kept, since retraining does not invalidate them."""
        arrays: dict[str, npt.NDArray[Any]] = {}
        for name, factor in learnt.factors.items():
            arrays[f"{name}/truth"] = factor.truth
            for view, tagger in factor.taggers.items():
                arrays |= {f"{name}/{view}/{part}": value for part, value in vars(tagger).items()}

        # All factors share the samples' features, so store those of the first.
        for view, values in next(iter(learnt.factors.values())).samples.items():
            arrays[f"samples/{view}"] = values.astype(np.float32)

        meta = {
            "format": FORMAT,
            "dataset": learnt.dataset,
            "space": learnt.space,
            "encoders": learnt.encoders,
            "factors": {name: list(factor.levels) for name, factor in learnt.factors.items()},
        }

        self.place.mkdir(parents=True, exist_ok=True)
        _replace(self.place / "learnt.npz", lambda file: np.savez_compressed(file, **arrays))  # type: ignore[arg-type]
        _replace(self.place / "tagger.json", lambda file: file.write(json.dumps(meta, indent=1).encode()))

    def read(self) -> Learnt:
        """Loads the trained taggers."""
        try:
            meta = json.loads((self.place / "tagger.json").read_bytes())
            if meta["format"] != FORMAT:
                raise HoneError(f"{self.place} was written by another version of Hone: learn again")
            with np.load(self.place / "learnt.npz") as archive:
                arrays = dict(archive)
        except FileNotFoundError:
            raise HoneError(f"{self.place} is not a tagger: hone tag learn creates one", status=404) from None
        except (ValueError, KeyError, OSError) as error:
            raise HoneError(f"{self.place} is an incomplete tagger: {error}; learn again") from None

        samples = {}
        for key, values in arrays.items():
            if key.startswith("samples/"):
                samples[key.removeprefix("samples/")] = values.astype(np.float64)

        factors = {}
        for name, levels in meta["factors"].items():
            taggers = {}
            for view in samples:
                parts = [arrays[f"{name}/{view}/{part}"] for part in ("mean", "spread", "weights", "bias")]
                taggers[view] = Classifier(*parts)
            factors[name] = Factor(levels, arrays[f"{name}/truth"], samples, taggers)

        return Learnt(meta["dataset"], meta["space"], meta["encoders"], factors)

    def answers(self) -> Answers:
        """The human labels so far. If a factor was asked again, the last answer wins."""
        labels: Answers = {}
        try:
            lines = (self.place / "checks.ndjson").read_bytes().splitlines()
        except FileNotFoundError:
            return labels

        for number, line in enumerate(lines, 1):
            try:
                row = json.loads(line)
                labels.setdefault(row["picture"], {}).update(row["levels"])
            except (ValueError, KeyError, TypeError):
                if number < len(lines):  # a power loss may have truncated the last line
                    raise HoneError(
                        f"{self.place / 'checks.ndjson'}, line {number} is not a valid answer: fix or delete it"
                    ) from None

        return labels

    def say(self, picture: Picture, levels: Mapping[str, str]) -> None:
        """Appends an answer and syncs it to disk."""
        line = json.dumps({"picture": picture.digest, "name": picture.name, "levels": levels}, ensure_ascii=False)
        with (self.place / "checks.ndjson").open("ab+") as file:
            # End a last line that was truncated, so that it does not corrupt this one. It is then no longer the last,
            # so answers() asks the user to fix or delete it.
            if file.tell():
                file.seek(-1, os.SEEK_END)
                if file.read(1) != b"\n":
                    file.write(b"\n")

            file.write(line.encode() + b"\n")
            file.flush()
            os.fsync(file.fileno())

    def examples(self, factor: str, level: int) -> list[Path]:
        """Example images of a level, for the person to compare with."""
        return sorted((self.place / "examples").glob(f"{factor}-{level}-*.png"))

    def keep_example(self, factor: str, level: int, number: int, picture: Image.Image) -> None:
        """Saves one example image."""
        folder = self.place / "examples"
        folder.mkdir(parents=True, exist_ok=True)
        picture.save(folder / f"{factor}-{level}-{number}.png")

    def seen(
        self, views: Sequence[View], pictures: Sequence[Picture], progress: Callable[[int], None]
    ) -> dict[str, Array]:
        """The features by view, with a row per image. They are cached on disk, since encoders are slow."""
        return {view.name: self._cached_features(view, pictures, progress) for view in views}

    def _cached_features(self, view: View, pictures: Sequence[Picture], progress: Callable[[int], None]) -> Array:
        """The features of one view. Computes those that the cache lacks, and saves them every SAVE_INTERVAL seconds."""
        file = self.place / f"seen-{FORMAT}" / (view.name.replace("/", "--") + ".npz")
        cache: dict[str, Array] = {}
        if file.exists():
            if file.parent.stat().st_mode & 0o007:  # the features of real images are not for other users
                with contextlib.suppress(OSError):
                    file.parent.chmod(0o700)
            with np.load(file) as saved:
                cache = dict(zip(saved["digests"].tolist(), saved["rows"]))

        new = [picture for picture in pictures if picture.digest not in cache]
        # The brightest value of the whole set gives its bit depth, so that all images are scaled alike.
        peak = brightest(picture.path.read_bytes() for picture in pictures) if new else 0
        saved_at = time.monotonic()
        for number, (picture, row) in enumerate(zip(new, features(view, read(new, peak))), 1):
            cache[picture.digest] = row.astype(np.float32)
            progress(number)
            if number == len(new) or time.monotonic() - saved_at > SAVE_INTERVAL:
                file.parent.mkdir(mode=0o700, exist_ok=True)
                _replace(file, lambda to: np.savez(to, digests=list(cache), rows=np.stack(list(cache.values()))))
                saved_at = time.monotonic()

        return np.stack([cache[picture.digest] for picture in pictures]).astype(np.float64)


def _replace(path: Path, write: Callable[[IO[bytes]], object]) -> None:
    """Replaces a file atomically: a kill leaves the old file."""
    part = path.with_name(f"{path.name}.{os.getpid()}.part")  # the processes of a gate share a cache
    with part.open("wb") as file:
        write(file)
    part.replace(path)
