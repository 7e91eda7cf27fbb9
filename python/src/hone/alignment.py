"""The gate ``alignment`` on embeddings: a gate program that compares each image with real images of its class.

    hone serve --gate-cmd alignment="python -m hone.alignment --encoder facebook/dinov2-small"

It replaces the built-in gate of that name, which compares pixels, and has the same parameters and scores. It only
scores: Hone calibrates the thresholds. It needs the packages of :mod:`hone.tag`, whose encoder and cache it uses.

The reference is a dataset of real images, and a view is a feature extractor. The score ``distance`` is an image's
distance to the nearest references of its own class. ``label_ratio`` divides that by its distance to the nearest other
class, so a value above 1 suggests a wrong label.
"""

from __future__ import annotations

import argparse
import functools
import hashlib
import json
import os
import sys
from collections.abc import Mapping
from pathlib import Path
from typing import Any

import numpy as np

from ._scores.arrays import Floats, unit
from .errors import HoneError
from .program import Candidate, Check, Gate, Reference, Verdict, gate, serve
from .tag.encoder import DEFAULT
from .tag.folder import FORMAT, Folder, views
from .tag.pictures import DEPTHS, Picture, brightest, decoded, picture_of
from .tag.views import View

__all__ = ["alignment"]

NEAREST = 5
"""The number of nearest references whose distances are averaged."""
PER_CLASS = 2000
"""The most references of a class that are embedded."""
CHECKS = (
    Check("distance", "the image is unlike the reference images of its class"),
    Check("label_ratio", floor=1.0, flag="suspected_label"),
)


def alignment(view: View, cache: Path) -> Gate:
    """The gate, on the features of ``view``. Those of the references are cached in the directory ``cache``."""

    @functools.lru_cache(maxsize=8)
    def embedded_references(reference: Reference, factor: str) -> tuple[dict[object, Floats], float]:
        """The reference's unit vectors by class, and its brightest pixel value."""
        cache.mkdir(parents=True, exist_ok=True)
        pictures = _reference_images(reference, factor)
        all_pictures = [picture for group in pictures.values() for picture in group]
        rows = Folder(str(cache)).seen([view], all_pictures, lambda _: None)  # cached features; no progress reports
        peak = brightest(picture.path.read_bytes() for picture in all_pictures)

        ends = np.cumsum([len(group) for group in pictures.values()])
        return dict(zip(pictures, np.split(unit(rows[view.name]), ends[:-1]))), peak

    # "class" names the factor that gives an image's class. The gate reads the share fit_share of the reference, and
    # Hone has it score the rest for calibration.
    parameters = {"reference": Reference, "class": ""}

    @gate(version=f"1.{FORMAT}-{Path(view.name).name}", checks=CHECKS, fit_share=0.3, parameters=parameters)
    def judge(candidate: Candidate) -> Verdict:
        factor = candidate.parameters["class"]
        references, peak = embedded_references(candidate.parameters["reference"], factor)
        try:
            name, content = picture_of(candidate.members)
            # A sample is taken to use at least as many bits as the reference, if that comes from a sensor:
            # one with at most 14 bits, whose largest value is DEPTHS[-2]. A peak of 0 means unknown.
            picture = decoded(content, name, peak=peak if peak <= DEPTHS[-2] else 0)
        except HoneError as error:
            return Verdict(False, str(error))

        vector = unit(view.look([picture]))[0]
        distances = {label: _distance(rows, vector) for label, rows in references.items()}
        own_distance = distances.pop(_class_of(factor, candidate.scenario, candidate.levels), None)
        if own_distance is None:  # without scores, Hone marks the sample for review
            return Verdict(True)

        scores = {"distance": own_distance}
        if distances:
            scores["label_ratio"] = max(own_distance, 1e-3) / max(min(distances.values()), 1e-3)
        return Verdict(True, scores=scores)

    return judge


def _class_of(factor: str, scenario: Mapping[str, Any], levels: Mapping[str, str]) -> object:
    """A sample's level of the class factor: None if it is unknown, and "" if the sample has no such factor."""
    name = factor or ("class" if "class" in scenario else "label")
    return levels.get(name, scenario.get(name, ""))


def _reference_images(reference: Reference, factor: str) -> dict[object, list[Picture]]:
    """The images of each class that has enough of them. Those with the lowest digests are a random subset."""
    by_label: dict[object, list[Picture]] = {}
    with open(reference.directory / "samples.ndjson", "rb") as lines:
        for line in lines:
            sample = json.loads(line)
            label = _class_of(factor, sample.get("scenario") or {}, sample.get("levels") or {})
            name, _ = picture_of(dict.fromkeys(sample["files"], b""))  # picks the image by its name alone
            path = reference.directory / sample["files"][name]
            by_label.setdefault(label, []).append(Picture(name, path, hashlib.sha256(path.read_bytes()).hexdigest()))

    by_label.pop(None, None)
    usable = {
        label: sorted(group, key=lambda picture: picture.digest)[:PER_CLASS]
        for label, group in by_label.items()
        if len(group) >= NEAREST
    }
    if not usable:
        raise HoneError(f"{reference.dataset} has too few images of each class to compare with: use a larger dataset")
    return usable


def _distance(rows: Floats, vector: Floats) -> float:
    """The mean distance to the nearest rows. All vectors have length 1."""
    # For unit vectors, the nearest have the largest dot products, and the squared distance is 2 - 2 * product.
    nearest = np.partition(rows @ vector, -NEAREST)[-NEAREST:]
    return float(np.sqrt(np.maximum(0, 2 - 2 * nearest)).mean())


def main() -> None:
    """Serves the gate."""
    parser = argparse.ArgumentParser("python -m hone.alignment", description="The gate alignment on embeddings.")
    home = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache")
    parser.add_argument("--encoder", default=DEFAULT, help="a model's name or folder (default: %(default)s)")
    parser.add_argument("--cache", type=Path, default=home / "hone" / "alignment", help="default: %(default)s")
    arguments = parser.parse_args()
    try:
        view = views([arguments.encoder])[-1]  # the encoder follows the built-in views
    except HoneError as error:
        sys.exit(f"hone: {error}")
    serve(alignment(view, arguments.cache))


if __name__ == "__main__":
    main()
