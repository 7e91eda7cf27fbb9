"""Measures whether `hone make --like` recovers planted values: the photographs are the generator's own images.

Run with --hone, it prints a Markdown table. Without arguments, it is the generator.
"""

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
Cases = Mapping[str, Ranges]

SIDE = 64
PHOTOGRAPHS = 60
RANGES: Ranges = {"tone": (20, 235), "grain": (0, 40), "radius": (0.05, 0.4)}
PLANTED: Cases = {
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


def last_round(server: Service, folder: Path, planted: Ranges, seed: int, options: list[str]) -> dict[str, list[float]]:
    """The values of each factor in the last round of a campaign."""
    rng = np.random.default_rng(seed)
    folder.mkdir(exist_ok=True)
    for number in range(PHOTOGRAPHS):
        scenario = {factor: rng.uniform(*ends) for factor, ends in planted.items()}
        Image.fromarray(render(scenario, rng)).save(folder / f"{number}.png")

    flags = ["--generator=discs", f"--like={folder}", f"--seed={seed}", *options]
    result = json.loads(server.run("--output", "json", "make", *flags))
    name, rounds = result["dataset"].split("@")
    earlier = hone.dataset(f"{name}@{int(rounds) - 1}", client=server.client)
    scenarios = [sample.scenario for sample in hone.dataset(result["dataset"], client=server.client).since(earlier)]
    return {factor: [s[factor] for s in scenarios] for factor in RANGES}


def closed_share(values: Mapping[str, list[float]], planted: Ranges) -> float:
    """By what share the samples are nearer to the planted ranges than uniform draws, as a mean over the factors."""
    shares = []
    for factor, (low, high) in planted.items():
        drawn, uniform = np.array(values[factor]), np.linspace(*RANGES[factor], 1000)
        distance, unsteered = (np.abs(x - x.clip(low, high)).mean() for x in (drawn, uniform))
        shares.append(1 - distance / unsteered)
    return float(np.mean(shares))


def print_ranges(server: Service, folder: Path, cases: Cases, samples: int, seeds: list[int]) -> None:
    print("| photographs | factor | planted | last round, middle 80 % | seeds in which they overlap |")
    print("| --- | --- | --- | --- | --- |")
    for case, planted in cases.items():
        runs = [last_round(server, folder / f"{case} {s}", planted, s, [f"--samples={samples}"]) for s in seeds]
        for factor, (low, high) in planted.items():
            found = np.array([np.percentile(run[factor], [10, 90]) for run in runs])
            overlaps = np.sum((found[:, 0] <= high) & (found[:, 1] >= low))
            first, last = found.mean(axis=0)
            print(f"| {case} | {factor} | {low} to {high} | {first:.3g} to {last:.3g} | {overlaps} of {len(runs)} |")


def print_blocks(
    server: Service, folder: Path, cases: Cases, samples: int, seeds: list[int], *, blocks: list[str]
) -> None:
    print("| samples | block | distance closed | standard error |")
    print("| --- | --- | --- | --- |")
    for block in blocks:
        options = [f"--samples={samples}", f"--block={block}"]
        shares = [
            closed_share(last_round(server, folder / f"{case} {seed}", planted, seed, options), planted)
            for case, planted in cases.items()
            for seed in seeds
        ]
        error = np.std(shares, ddof=1) / np.sqrt(len(shares))
        print(f"| {samples:,} | {block} | {np.mean(shares):.0%} | {error:.0%} |", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--hone", required=True)
    parser.add_argument("--samples", type=int, default=600)
    parser.add_argument("--seeds", type=int, nargs="+", default=[10, 11, 12, 13, 14])
    parser.add_argument("--blocks", nargs="+", help="compare these block sizes instead")
    parser.add_argument("--cases", nargs="+", choices=PLANTED, default=list(PLANTED))
    args = parser.parse_args()
    cases = {case: PLANTED[case] for case in args.cases}

    with tempfile.TemporaryDirectory() as temporary:
        folder = Path(temporary)
        with service(args.hone, folder, "discs", Path(__file__)) as server:
            factors = [{"name": name, "range": ends} for name, ends in RANGES.items()]
            server.run("space", "put", "-", document={"name": "discs", "factors": factors})

            if args.blocks:
                print_blocks(server, folder, cases, args.samples, args.seeds, blocks=args.blocks)
            else:
                print_ranges(server, folder, cases, args.samples, args.seeds)


if __name__ == "__main__":
    if len(sys.argv) > 1:
        main()
    else:
        hone.serve(make)
