"""The tasks of the benchmark photographs.py: deployments whose images change three times."""

import os
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Any, NamedTuple

import cv2
import numpy as np
import signs
import site_digits
from nightly_model import Array
from nightly_world import conditions
from sklearn.datasets import load_digits
from task import Data, joined, read_arrays, read_mnist, taken


class Phase(NamedTuple):
    """Each day's photographs are drawn from the pool. The test split only measures."""

    pool: Data
    test: Data


@dataclass(frozen=True)
class Deployment:
    """A generator, and the real images of each phase. The space has the same name, and the class as first factor."""

    name: str
    generator: Path
    render: Callable[[Mapping[str, Any], int], tuple[Array, int]]
    phases: list[Phase]


def sites(data: Path) -> Deployment:
    """A strong drift: digits from streets, from forms, from a coarse scanner, and from streets again."""

    def halves(examples: Data) -> Phase:
        pool, test = np.array_split(np.random.default_rng(0).permutation(len(examples[1]))[:4000], 2)
        return Phase(taken(examples, pool), taken(examples, test))

    def coloured(images: Array, labels: Array) -> Data:
        scaled = [cv2.resize(image, (32, 32), interpolation=cv2.INTER_CUBIC) for image in images]
        return np.array(scaled)[..., None].repeat(3, axis=3), labels

    scanned = load_digits()
    streets = halves(read_arrays(data / "chars74k-digits.npz"))
    forms = halves(coloured(*read_mnist(data / "mnist", "t10k")))
    scans = halves(coloured((255 - scanned.images * 15.9).astype(np.uint8), scanned.target))
    return Deployment("sites", Path(site_digits.__file__), site_digits.render, [streets, forms, scans, streets])


def traffic_signs(data: Path) -> Deployment:
    """A mild drift: the brightest third of GTSRB, the darkest, the softest, and the darkest again."""

    def thirds(examples: Data) -> list[Data]:
        light, sharpness = conditions(examples[0])
        orders = (measure.argsort() for measure in (-light, light, sharpness, light))
        return [taken(examples, order[: len(order) // 3]) for order in orders]

    os.environ["SIGN_TEMPLATES"] = str((data / "gtsrb/Meta").resolve())
    pool, development, test = (read_arrays(data / f"gtsrb/{split}.npz") for split in ("pool", "dev", "test"))
    phases = [Phase(*splits) for splits in zip(thirds(joined(pool, development)), thirds(test))]
    return Deployment("signs", Path(signs.__file__), signs.render, phases)


DEPLOYMENTS = {"sites": sites, "signs": traffic_signs}
