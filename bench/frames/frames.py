"""Measures the CPU time and the size of a generator's frames, with Hone and in a script that encodes with OpenCV.

    PYTHONPATH=python/src python bench/frames/frames.py --photograph PHOTOGRAPH [WORKLOAD...]

Hone's time is that of a default server, a worker and the generator, from a campaign's creation to its dataset.
"""

from __future__ import annotations

import argparse
import json
import os
import shlex
import socket
import statistics
import subprocess
import sys
import tempfile
import time
from collections import deque
from collections.abc import Iterator
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import contextmanager
from itertools import islice
from pathlib import Path
from typing import Any, NamedTuple

import cv2
import psutil
import workloads

from hone import Client, dataset

SAMPLES = {"render": 480, "crop": 10_240, "grey16": 960, "photo-png": 80, "photo-jpeg": 320}
SPACE = {"name": "frames", "factors": [{"name": "light", "levels": ["low", "high"]}]}
PILLOW_QUALITY = 75


class Cost(NamedTuple):
    """The CPU milliseconds of a sample by process, and its kilobytes."""

    milliseconds: dict[str, float]
    kilobytes: float

    @property
    def total(self) -> float:
        return sum(self.milliseconds.values())


def size_of(folder: Path) -> int:
    return sum(file.stat().st_size for file in folder.rglob("*") if file.is_file())


def save(path: str, pixels: Any) -> None:
    options = [cv2.IMWRITE_JPEG_QUALITY, PILLOW_QUALITY] if path.endswith(".jpg") else []
    cv2.imwrite(path, cv2.cvtColor(pixels, cv2.COLOR_RGB2BGR) if pixels.ndim == 3 else pixels, options)


def with_script(name: str, photograph: str, samples: int) -> Cost:
    """Saves the files on a thread for each core."""
    make = workloads.load(name, photograph)
    batch = workloads.BATCHES[name]
    pending = deque[Future[None]]()
    with tempfile.TemporaryDirectory() as folder:
        started = time.process_time()
        with ThreadPoolExecutor(os.cpu_count()) as pool:
            for first in range(0, samples, batch):
                for file, column in make(range(first, min(samples, first + batch))).items():
                    pending.extend(pool.submit(save, f"{folder}/{first + i}.{file}", p) for i, p in enumerate(column))
                while len(pending) > 8 * batch:
                    pending.popleft().result()
        milliseconds = 1000 * (time.process_time() - started) / samples
        return Cost({"script": milliseconds}, size_of(Path(folder)) / samples / 1000)


@contextmanager
def running(*command: str) -> Iterator[psutil.Process]:
    with subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as process:
        try:
            yield psutil.Process(process.pid)
        finally:
            process.terminate()


def with_hone(binary: str, name: str, photograph: str, samples: int) -> Cost:
    with socket.create_server(("127.0.0.1", 0)) as probe:
        address = f"127.0.0.1:{probe.getsockname()[1]}"
    os.environ["HONE_SERVER"] = f"http://{address}"

    def hone(*arguments: str, document: object = None) -> None:
        subprocess.run([binary, *arguments], input=json.dumps(document), text=True, check=True, capture_output=True)

    def campaign(title: str, count: int) -> None:
        hone("campaign", "create", "-", document={"name": title, "space": "frames", "generator": "g", "samples": count})
        hone("campaign", "watch", title)

    generator = "g=" + shlex.join([sys.executable, workloads.__file__, name, photograph])
    with (
        tempfile.TemporaryDirectory() as folder,
        running(binary, "serve", "--data", f"{folder}/data", "--listen", address) as server,
        running(binary, "work", "--data", f"{folder}/work", "--slots", "1", "--generator-cmd", generator) as worker,
    ):
        while subprocess.run([binary, "status"], capture_output=True, check=False).returncode:
            if server.status() == psutil.STATUS_ZOMBIE:
                raise SystemExit("the server did not start")
            time.sleep(0.2)
        hone("space", "put", "-", document=SPACE)
        campaign("warm", 2 * workloads.BATCHES[name])

        def seconds() -> dict[str, float]:
            groups = {"generator": worker.children(recursive=True), "worker": [worker], "server": [server]}
            return {role: sum(sum(p.cpu_times()[:2]) for p in group) for role, group in groups.items()}

        before = seconds()
        campaign("timed", samples)
        milliseconds = {role: 1000 * (now - before[role]) / samples for role, now in seconds().items()}
        sizes = [sum(map(len, sample.members.values())) for sample in islice(dataset("timed", client=Client()), 256)]
        return Cost(milliseconds, statistics.mean(sizes) / 1000)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("workloads", nargs="*", default=list(SAMPLES), help=", ".join(SAMPLES))
    parser.add_argument("--photograph", required=True)
    parser.add_argument("--hone", default="hone")
    parser.add_argument("--turns", type=int, default=3)
    parser.add_argument("--samples", type=int, help="replaces each workload's number")
    options = parser.parse_args()
    cv2.setNumThreads(0)

    for name in options.workloads:
        samples = options.samples or SAMPLES[name]
        turns = [
            (with_script(name, options.photograph, samples), with_hone(options.hone, name, options.photograph, samples))
            for _ in range(options.turns)
        ]
        ratios = sorted(ours.total / script.total for script, ours in turns)
        script, ours = next(turn for turn in turns if turn[1].total / turn[0].total == statistics.median_low(ratios))
        parts = ", ".join(f"{role} {milliseconds:.2f}" for role, milliseconds in ours.milliseconds.items())
        print(
            f"{name}: script {script.total:.2f} ms, {script.kilobytes:.0f} KB; Hone {ours.total:.2f} ms ({parts}), "
            f"{ours.kilobytes:.0f} KB; ratios of CPU time {', '.join(f'{ratio:.2f}' for ratio in ratios)}",
            flush=True,
        )


if __name__ == "__main__":
    main()
