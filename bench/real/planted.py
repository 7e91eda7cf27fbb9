"""Measures whether `hone make --like` recovers planted values: the photographs are the generator's own images.

Run with --hone, it prints a Markdown table. Without arguments, it is the generator.
"""

from __future__ import annotations

import argparse
import json
import sys
import tempfile
from collections.abc import Mapping
from pathlib import Path
from typing import Any

import numpy as np
from numpy.typing import NDArray
from PIL import Image
from service import Service, service

import hone

Ranges = Mapping[str, tuple[float, float]]

SIDE = 64
PHOTOGRAPHS = 60
RANGES: Ranges = {"tone": (20, 235), "grain": (0, 40), "radius": (0.05, 0.4)}
PLANTED: Mapping[str, Ranges] = {
    "dark, smooth": {"tone": (42, 50), "grain": (5.5, 7.5), "radius": (0.18, 0.22)},
    "very dark, very smooth": {"tone": (25, 35), "grain": (1, 3), "radius": (0.28, 0.34)},
    "dark, grainy": {"tone": (55, 70), "grain": (26, 32), "radius": (0.25, 0.3)},
    "bright, smooth": {"tone": (190, 210), "grain": (3, 6), "radius": (0.1, 0.14)},
    "bright, grainy": {"tone": (170, 200), "grain": (22, 30), "radius": (0.18, 0.22)},
}


def render(scenario: Mapping[str, Any], rng: np.random.Generator) -> NDArray[np.uint8]:
    """A darker disc at a random place on a grainy grey ground."""
    y, x = np.mgrid[:SIDE, :SIDE] / SIDE
    centre_x, centre_y = rng.uniform(0.3, 0.7, 2)
    pixels = rng.normal(scenario["tone"], scenario["grain"], (SIDE, SIDE))
    pixels[np.hypot(x - centre_x, y - centre_y) < scenario["radius"]] *= 0.6
    return pixels.clip(0, 255).astype(np.uint8)


@hone.generator(version="1", outputs=["image.png"])
def make(draft: hone.Draft) -> dict[str, Any]:
    return {"image.png": render(draft.scenario, np.random.default_rng(draft.seed))}


def last_round(server: Service, folder: Path, planted: Ranges, samples: int, seed: int) -> dict[str, list[float]]:
    """The percentiles 10, 50 and 90 of each factor in the last round of a campaign."""
    rng = np.random.default_rng(seed)
    folder.mkdir()
    for number in range(PHOTOGRAPHS):
        scenario = {factor: rng.uniform(*ends) for factor, ends in planted.items()}
        Image.fromarray(render(scenario, rng)).save(folder / f"{number}.png")

    flags = ["--generator=discs", f"--like={folder}", f"--samples={samples}", f"--seed={seed}"]
    result = json.loads(server.run("--output", "json", "make", *flags))
    name, rounds = result["dataset"].split("@")
    earlier = hone.dataset(f"{name}@{int(rounds) - 1}", client=server.client)
    scenarios = [sample.scenario for sample in hone.dataset(result["dataset"], client=server.client).since(earlier)]
    return {factor: np.percentile([s[factor] for s in scenarios], [10, 50, 90]).tolist() for factor in RANGES}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--hone", required=True)
    parser.add_argument("--samples", type=int, default=600)
    parser.add_argument("--seeds", type=int, nargs="+", default=[10, 11, 12, 13, 14])
    args = parser.parse_args()

    print("| photographs | factor | planted | last round, middle 80 % | seeds in which they overlap |")
    print("| --- | --- | --- | --- | --- |")
    with tempfile.TemporaryDirectory() as temporary:
        folder = Path(temporary)
        with service(args.hone, folder, "discs", Path(__file__)) as server:
            factors = [{"name": name, "range": ends} for name, ends in RANGES.items()]
            server.run("space", "put", "-", document={"name": "discs", "factors": factors})

            for case, planted in PLANTED.items():
                runs = [last_round(server, folder / f"{case} {s}", planted, args.samples, s) for s in args.seeds]
                for factor, (low, high) in planted.items():
                    found = np.array([run[factor] for run in runs])
                    overlaps = np.sum((found[:, 0] <= high) & (found[:, 2] >= low))
                    first, _, last = found.mean(axis=0)
                    middle = f"{first:.3g} to {last:.3g}"
                    print(f"| {case} | {factor} | {low} to {high} | {middle} | {overlaps} of {len(runs)} |")


if __name__ == "__main__":
    if len(sys.argv) > 1:
        main()
    else:
        hone.serve(make)
