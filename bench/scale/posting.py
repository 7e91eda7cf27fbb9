"""Measures the CPU time of posting sealed versions from Python, as data frames and as rows, beside DuckDB. Linux only.

    PYTHONPATH=python/src python bench/scale/posting.py --hone ./hone --versions 30 300

The server's time includes its background work, such as the alerts and the merging of parts, until it is idle again. The
baseline appends each frame to a DuckDB file, counts its failures by factor, and makes a checkpoint.
"""

import argparse
import tempfile
import time
from collections.abc import Iterator
from pathlib import Path

import duckdb
import numpy as np
import pandas as pd
from age import command
from history import Server

import hone

FACTORS = [f"f{number}" for number in range(6)]
LEVELS = ["a", "b", "c", "d", "e"]


def evaluations(versions: int, outcomes: int) -> Iterator[pd.DataFrame]:
    """Yields each version's results on one test set, of which a tenth fail."""
    random = np.random.default_rng(1)
    size = outcomes // versions
    examples = pd.DataFrame({factor: random.choice(LEVELS, size) for factor in FACTORS})
    examples["example"] = [f"test/{number}.jpg" for number in range(size)]
    for _ in range(versions):
        yield examples.assign(correct=random.random(size) > 0.1)


def baseline_seconds(frames: list[pd.DataFrame]) -> float:
    """Returns the CPU time of plain DuckDB."""
    factors = ", ".join(FACTORS)
    with tempfile.TemporaryDirectory() as folder, duckdb.connect(Path(folder, "baseline.duckdb")) as database:
        database.register("frame", frames[0])
        database.execute("CREATE TABLE outcomes AS SELECT 0 AS version, * FROM frame LIMIT 0")
        start = time.process_time()
        for version, frame in enumerate(frames):
            database.register("frame", frame)
            database.execute(f"INSERT INTO outcomes SELECT {version}, * FROM frame")
            database.execute(
                f"SELECT {factors}, count(*), avg(correct::INT) FROM outcomes WHERE version = {version} "
                f"GROUP BY GROUPING SETS ({factors})"
            ).fetchall()
            database.execute("CHECKPOINT")
        return time.process_time() - start


def hone_seconds(binary: str, frames: list[pd.DataFrame], form: str) -> tuple[float, float]:
    """Returns the CPU time of the server, and that of the job within its runs."""
    with tempfile.TemporaryDirectory() as folder, Server(binary, folder) as server:
        space = Path(folder, "space.yaml")
        space.write_text(f"name: parts\nfactors: {[{'name': factor, 'levels': LEVELS} for factor in FACTORS]}")
        command(binary, f"space put {space}")

        before = server.wait_until_idle(quiet=2)
        job = 0.0
        for version, frame in enumerate(frames):
            rows = frame.to_dict("records") if form == "rows" else []
            start = time.process_time()
            with hone.Run(space="parts", model=f"net@{version}") as run:
                if form == "rows":
                    for row in rows:
                        run.log(row)
                else:
                    run.log_frame(frame, example="example", scenario=FACTORS)
            job += time.process_time() - start

        seconds = server.wait_until_idle() - before
        (stored,) = hone.Client().sql("SELECT count(*) AS outcomes FROM parts.outcomes")
        if stored["outcomes"] != sum(map(len, frames)):
            raise SystemExit(f"the server has {stored['outcomes']} outcomes")
        return seconds, job


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--hone", required=True, help="the binary")
    parser.add_argument("--versions", type=int, nargs="+", default=[30, 300])
    parser.add_argument("--outcomes", type=int, default=1_000_000, help="of all versions together")
    arguments = parser.parse_args()

    print("| versions | posted as | server | DuckDB | ratio | job |\n| --- | --- | --- | --- | --- | --- |")
    for versions in arguments.versions:
        frames = list(evaluations(versions, arguments.outcomes))
        for form in ("frames", "rows"):
            plain = baseline_seconds(frames)
            server, job = hone_seconds(arguments.hone, frames, form)
            print(
                f"| {versions} | {form} | {server:.1f} | {plain:.1f} | {server / plain:.1f} | {job:.1f} |", flush=True
            )


if __name__ == "__main__":
    main()
