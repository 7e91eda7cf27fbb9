"""Measures the CPU time of `hone make --like`, against a plain loop that calls the generator and writes the files.

    PYTHONPATH=python/src python3 bench/gates/like_cost.py --hone ./hone

It needs NumPy and Pillow. bench/GATES.md has the method and the figures.
"""

import argparse
import functools
import io
import json
import os
import resource
import socket
import subprocess
import sys
import tempfile
import time
from pathlib import Path

import numpy as np
from PIL import Image

import hone

WIDTH, HEIGHT = (64, 48) if os.environ.get("BENCH_QUICK") == "1" else (640, 480)
SPACE = {"name": "scenes", "factors": [{"name": "tone", "range": [40, 215]}, {"name": "tint", "range": [-30, 30]}]}


@functools.cache
def texture() -> Image.Image:
    """Returns smooth shapes with fine grain, of which each image shows a part."""
    rng = np.random.default_rng(0)
    size = (2 * WIDTH, 2 * HEIGHT)
    coarse = Image.fromarray(rng.integers(98, 158, (24, 32, 3), dtype=np.uint8))
    shapes = np.asarray(coarse.resize(size, Image.Resampling.BICUBIC))
    return Image.fromarray((shapes + rng.normal(0, 7, (size[1], size[0], 1))).astype(np.uint8))


def draw(tone: float, tint: float, seed: int) -> bytes:
    """Returns a JPEG of about 100 KB. It is cheap to draw, so that Hone's overhead is not hidden."""
    left, top = (int(n) for n in np.random.default_rng(seed).integers((WIDTH, HEIGHT)))
    tables = np.arange(256) + np.array([[tone + tint], [tone], [tone - tint]]) - 128
    part = texture().crop((left, top, left + WIDTH, top + HEIGHT))
    file = io.BytesIO()
    part.point(tables.clip(0, 255).astype(int).ravel().tolist()).save(file, "JPEG", quality=90)
    return file.getvalue()


def write_images(folder: Path, count: int, tones: tuple[float, float], tints: tuple[float, float]) -> None:
    folder.mkdir()
    rng = np.random.default_rng(count)
    for i in range(count):
        (folder / f"{i}.jpg").write_bytes(draw(rng.uniform(*tones), rng.uniform(*tints), int(rng.integers(1 << 32))))


def serve_generator() -> None:
    @hone.generator(version="1", outputs=["image.jpg"])
    def generate(draft: hone.Draft) -> dict[str, bytes]:
        return {"image.jpg": draw(float(draft.scenario["tone"]), float(draft.scenario["tint"]), draft.seed)}

    hone.serve(generate)


def children_seconds() -> float:
    """Returns the CPU time of the child processes that have been waited for, and of their children."""
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


def measure_hone(program: str, folder: Path, samples: int) -> dict[str, float]:
    """Runs a campaign on a new server, and returns the CPU seconds of each process."""
    with socket.socket() as probe:
        probe.bind(("127.0.0.1", 0))
        address = f"127.0.0.1:{probe.getsockname()[1]}"
    environment = {k: v for k, v in os.environ.items() if not k.startswith("HONE_")} | {"HONE_SERVER": address}
    environment["PYTHONPATH"] = str(Path(hone.__file__).resolve().parents[1])

    def start(*arguments: str) -> subprocess.Popen[bytes]:
        with open(folder / f"{arguments[0]}.log", "wb") as log:
            return subprocess.Popen([program, *arguments], cwd=folder, env=environment, stdout=log, stderr=log)

    seconds = {}
    services = {"server": start("serve", "--data", "server", "--listen", address)}
    try:
        (folder / "space.json").write_text(json.dumps(SPACE))
        deadline = time.monotonic() + 60
        while start("space", "put", "space.json").wait() != 0:
            if time.monotonic() > deadline:
                sys.exit((folder / "serve.log").read_text())
            time.sleep(0.5)

        generator = f"scenes={sys.executable} {Path(__file__).resolve()} --generator"
        services["worker and generator"] = start(
            "work", "--data", "worker", "--slots", "1", "--generator-cmd", generator
        )
        before = children_seconds()
        request = ["--space", "scenes", "--generator", "scenes", "-n", str(samples), "--seed", "1", "--yes"]
        if start("make", *request, "--like", "photographs", "--to", "out").wait() != 0:
            sys.exit((folder / "make.log").read_text())
        seconds["command"] = children_seconds() - before
        print((folder / "make.log").read_text(), file=sys.stderr)
    finally:
        for name, process in reversed(services.items()):
            before = children_seconds()
            process.terminate()
            process.wait()
            seconds[name] = children_seconds() - before
    return seconds


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--hone", default="hone", help="the program to measure")
    parser.add_argument("--samples", type=int, default=3000)
    parser.add_argument("--photographs", type=int, default=200)
    parser.add_argument("--generator", action="store_true", help=argparse.SUPPRESS)
    options = parser.parse_args()
    if options.generator:
        serve_generator()
        return

    with tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        write_images(folder / "photographs", options.photographs, tones=(140, 170), tints=(5, 15))

        before = time.process_time()
        write_images(folder / "plain", options.samples, tones=(40, 215), tints=(-30, 30))
        plain = time.process_time() - before
        kilobytes = sum(file.stat().st_size for file in (folder / "plain").iterdir()) / options.samples / 1000

        program = str(Path(options.hone).resolve()) if os.sep in options.hone else options.hone
        seconds = measure_hone(program, folder, options.samples)

    print(f"plain loop: {plain:.1f} s for {options.samples} JPEGs of {kilobytes:.0f} KB")
    for process, used in seconds.items():
        print(f"{process}: {used:.1f} s")
    total = sum(seconds.values())
    print(f"hone make --like: {total:.1f} s, {total / plain:.1f} times the plain loop")


if __name__ == "__main__":
    main()
