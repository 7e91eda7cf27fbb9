"""The baselines of `bench gates --part alignment` and `--part privacy`.

Usage: neighbours.py PART DIRECTORY

The directory has files GROUP-N.png. Each method compares images with the group `reference`, and gets the threshold that
rejects at most 1 % of the group `calibration`. Prints the percentage of each group that each method rejects.

A record is an image of `reference`. For alignment, an image is bad if it is far from all records. For privacy it is bad
if it is near one, so the distances are negated.
"""

import contextlib
import io
import json
import sys
from pathlib import Path

import imagehash
import numpy as np
import numpy.typing as npt
from cleanvision import Imagelab
from PIL import Image

Groups = dict[str, list[Path]]
Scores = dict[str, npt.NDArray[np.float64]]
QUALITY = ("blurry", "dark", "light", "low_information")


def rejected(scores: Scores) -> dict[str, float]:
    """Returns the percentage of each group that scores above the calibrated threshold. A higher score is worse."""
    threshold = np.quantile(scores["calibration"], 0.99, method="higher")
    return {group: 100 * float((each > threshold).mean()) for group, each in scores.items()}


def closest_record(groups: Groups) -> Scores:
    """The distance to the closest record (DCR): the Euclidean distance of raw pixels."""
    pixels = {
        name: np.stack([np.asarray(Image.open(p), float).ravel() for p in paths]) for name, paths in groups.items()
    }
    records = pixels.pop("reference")
    squares = (records**2).sum(axis=1)
    # The squared distance, expanded as |r|^2 - 2 x.r + |x|^2.
    return {name: (squares - 2 * x @ records.T).min(axis=1) + (x**2).sum(axis=1) for name, x in pixels.items()}


def closest_hash(groups: Groups) -> Scores:
    """The Hamming distance of imagehash's 256-bit pHash to the closest record."""
    bits = {
        name: np.stack([imagehash.phash(Image.open(p), 16).hash.ravel() for p in paths])
        for name, paths in groups.items()
    }
    # With bits as -1 and 1, the dot product is 256 minus twice the Hamming distance.
    records = bits.pop("reference").astype(np.float32) * 2 - 1
    return {name: (256 - ((x.astype(np.float32) * 2 - 1) @ records.T).max(axis=1)) / 2 for name, x in bits.items()}


def examine(paths: list[Path], issues: tuple[str, ...]) -> Imagelab:
    with contextlib.redirect_stdout(io.StringIO()), contextlib.redirect_stderr(io.StringIO()):
        lab = Imagelab(filepaths=[str(path) for path in paths], verbose=False)
        lab.find_issues({issue: {} for issue in issues}, n_jobs=1, verbose=False)
    return lab


def alignment(groups: Groups) -> dict[str, dict[str, float]]:
    """Returns the rejection rates of the baselines for alignment.

    cleanvision has no such check. Each group gets the highest rate of any of its four scores, each at 1 %.
    """
    scored = {name: paths for name, paths in groups.items() if name != "reference"}
    table = examine([path for paths in scored.values() for path in paths], QUALITY).issues

    rates = []
    for issue in QUALITY:
        quality = table[f"{issue}_score"]  # higher is better
        scores = {name: -quality.loc[[str(path) for path in paths]].to_numpy() for name, paths in scored.items()}
        rates.append(rejected(scores))
    return {
        "dcr": rejected(closest_record(groups)),
        "cleanvision": {name: max(r[name] for r in rates) for name in scored},
    }


def privacy(groups: Groups) -> dict[str, dict[str, float]]:
    """Returns the rejection rates of the baselines for privacy.

    cleanvision has no threshold: it rejects an image that it puts in a set of duplicates with a record.
    """
    issues = ("exact_duplicates", "near_duplicates")
    lab = examine([path for name, paths in groups.items() if name != "calibration" for path in paths], issues)

    sets = [[Path(path).name for path in found] for issue in issues for found in lab.info[issue]["sets"]]
    flagged = {name for names in sets if any(name.startswith("reference") for name in names) for name in names}
    return {
        "dcr": rejected({name: -each for name, each in closest_record(groups).items()}),
        "imagehash": rejected({name: -each for name, each in closest_hash(groups).items()}),
        "cleanvision": {
            name: 100 * float(np.mean([p.name in flagged for p in paths])) for name, paths in groups.items()
        },
    }


def main() -> None:
    groups: Groups = {}
    for path in sorted(Path(sys.argv[2]).iterdir()):
        groups.setdefault(path.name.split("-")[0], []).append(path)
    json.dump({"alignment": alignment, "privacy": privacy}[sys.argv[1]](groups), sys.stdout)


if __name__ == "__main__":
    main()
