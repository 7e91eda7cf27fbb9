"""Measures Hone's CPU time for 16-bit images of 400 KB, beside a plain loop and Daft that do the same job.

    python3 bench/gates/medical/run.py --hone ./hone

It needs Linux, NumPy 2 and Pillow, and leaves out Daft unless that is installed. bench/GATES.md has the method and the
figures.
"""

import argparse
import contextlib
import importlib.util
import json
import os
import shutil
import socket
import subprocess
import sys
import tarfile
import tempfile
import time
import urllib.request
from collections.abc import Iterator
from pathlib import Path

import scans
import strips

HERE = Path(__file__).resolve().parent
SPACE = {
    "name": "scans",
    "factors": [{"name": "finding", "levels": ["none", "nodule", "effusion"]}, {"name": "dose", "range": [1, 10]}],
}
GATES = "format,blank,{artifacts: {thresholds: {noise: 50, checkerboard: 1000, banding: 0.9}}},duplicates"
MAX_BASELINE_SAMPLES = 300  # their cost per sample is constant


def children(pid: int) -> list[int]:
    return [int(child) for path in Path(f"/proc/{pid}/task").glob("*/children") for child in path.read_text().split()]


def own_seconds(pid: int) -> float:
    """Returns the CPU time of a running process, and of its children that have ended."""
    fields = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
    return sum(map(int, fields[11:15])) / os.sysconf("SC_CLK_TCK")


def tree_seconds(pid: int) -> float:
    """Returns the CPU time of a running process, and of all its descendants."""
    try:
        return own_seconds(pid) + sum(map(tree_seconds, children(pid)))
    except OSError:  # it has just ended, so its parent has its time
        return 0


class Hone:
    """Runs the commands of one server in the working directory."""

    def __init__(self, program: str) -> None:
        with socket.socket() as probe:
            probe.bind(("127.0.0.1", 0))
            self.address = f"127.0.0.1:{probe.getsockname()[1]}"
        self.program = program
        self.environment = {k: v for k, v in os.environ.items() if not k.startswith(("HONE_", "AWS_"))}
        self.environment |= {"HONE_SERVER": self.address, "PYTHONPATH": str(HERE.parents[2] / "python/src")}

    def start(self, *arguments: str) -> subprocess.Popen[bytes]:
        with open(f"{arguments[0]}.log", "wb") as log:
            command = [self.program, *arguments]
            return subprocess.Popen(command, env=self.environment, stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def run(self, *arguments: str) -> float:
        """Runs a command to its end, and returns its CPU seconds."""
        process = self.start(*arguments)
        _, status, usage = os.wait4(process.pid, 0)
        process.returncode = status
        if status != 0:
            sys.exit(Path(f"{arguments[0]}.log").read_text())
        return usage.ru_utime + usage.ru_stime

    @contextlib.contextmanager
    def service(self, ready_path: str, *arguments: str) -> Iterator[int]:
        """Runs a command in the background. It yields the process ID, once the server answers at a path."""
        process = self.start(*arguments)
        try:
            deadline = time.monotonic() + 120
            while not self.answers(ready_path):
                if process.poll() is not None or time.monotonic() > deadline:
                    sys.exit(Path(f"{arguments[0]}.log").read_text())
                time.sleep(0.1)
            yield process.pid
        finally:
            process.terminate()
            process.wait()

    def answers(self, path: str) -> bool:
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        try:
            with opener.open(f"http://{self.address}{path}", timeout=5):
                return True
        except OSError:
            return False


def seconds_when_idle(server: int, worker: int) -> dict[str, float]:
    """Returns the CPU time of each service, after their background work has ended."""
    for _ in range(60):
        before = tree_seconds(server) + tree_seconds(worker)
        time.sleep(0.5)
        if tree_seconds(server) + tree_seconds(worker) - before < 0.025:
            break
    generator = sum(map(tree_seconds, children(worker)))
    return {"server": tree_seconds(server), "worker": own_seconds(worker), "generator": generator}


def measure_hone(hone: Hone, samples: int, through_leader: bool) -> dict[str, float]:
    """Makes and exports a dataset, and returns the CPU seconds of each stage, without the start of the services."""
    serve = ["serve", "--data", "server", "--listen", hone.address, "--compact-packs"]
    serve += ["--no-direct-uploads"] * through_leader
    generator = f"scans={sys.executable} {HERE / 'generator.py'}"
    work = ["work", "--name", "w", "--data", "worker", "--generator-cmd", generator]
    request = ["--space", "scans", "--generator", "scans", "--name", "c", "--seed", "1", "--quota-by", "finding"]
    Path("space.json").write_text(json.dumps(SPACE))

    with hone.service("/readyz", *serve) as server:
        hone.run("space", "put", "space.json")
        with hone.service("/v1/workers/w", *work) as worker:
            ready = seconds_when_idle(server, worker)
            make = hone.run("make", *request, "-n", str(samples), "--gates", GATES, "--yes")
            made = seconds_when_idle(server, worker)
            export = hone.run("dataset", "export", "c", "--to", "out")
            exported = seconds_when_idle(server, worker)

    return {
        "generator": exported["generator"] - ready["generator"],
        "worker": exported["worker"] - ready["worker"],
        "server: gates, packs, publishing": made["server"] - ready["server"],
        "hone make": make,
        "server: export": exported["server"] - made["server"],
        "hone dataset export": export,
    }


def exported_images() -> Iterator[tuple[int, bytes]]:
    """Yields the seed and the image of each exported sample."""
    for shard in Path("out").glob("*.tar"):
        with tarfile.open(shard) as tar:
            image = b""
            for entry in tar:
                file = tar.extractfile(entry)
                content = file.read() if file else b""
                if entry.name.endswith(".image.png"):
                    image = content
                elif entry.name.endswith(".label.json"):
                    yield json.loads(content)["seed"], image


def check_export(samples: int) -> None:
    """Exits unless the export has that many of the generator's images, without blank ones and copies."""
    seeds = []
    for seed, image in exported_images():
        if image != scans.draw(seed):
            sys.exit(f"the exported image of seed {seed} is not the generator's")
        seeds.append(seed)

    kinds = [seed % scans.PERIOD for seed in seeds]
    blank, copies = kinds.count(scans.BLANK), kinds.count(scans.COPY)
    if len(seeds) != samples or len(set(seeds)) != samples or blank > 0 or copies > 1:
        sys.exit(f"the export has {len(seeds)} of {samples} samples, with {blank} blank ones and {copies} of one image")


def measure_baseline(name: str, samples: int) -> float:
    """Returns a baseline's CPU seconds per sample."""
    with tempfile.TemporaryDirectory(dir=".") as folder:
        command = [sys.executable, str(HERE / "baselines.py"), name, str(samples), folder]
        return float(subprocess.check_output(command).split()[-1])


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--hone", default="hone", help="the program to measure")
    parser.add_argument("--samples", type=int, default=1000)
    parser.add_argument("--through-leader", action="store_true", help="upload as a worker without access to the lake")
    options = parser.parse_args()
    program = shutil.which(options.hone) or sys.exit(f"there is no program {options.hone}")
    os.environ.update(OMP_NUM_THREADS="1", OPENBLAS_NUM_THREADS="1")
    hone = Hone(os.path.abspath(program))

    # Each baseline runs before and after Hone, so that a change of the machine's load affects all alike.
    names = ["plain", "daft"] if importlib.util.find_spec("daft") else ["plain"]
    half = max(1, min(options.samples, MAX_BASELINE_SAMPLES) // 2)
    with tempfile.TemporaryDirectory(prefix="hone-medical-") as folder:
        os.chdir(folder)
        strips.write_pool()
        before = {name: measure_baseline(name, half) for name in names}
        stages = measure_hone(hone, options.samples, options.through_leader)
        baselines = {name: (before[name] + measure_baseline(name, half)) / 2 for name in names}
        check_export(options.samples)

    per_sample = {name: seconds / options.samples for name, seconds in stages.items()}
    per_sample["Hone"] = sum(per_sample.values())
    has_sha = not {"sha_ni", "sha2"}.isdisjoint(Path("/proc/cpuinfo").read_text().split())
    print(f"{options.samples} samples; the CPU has {'' if has_sha else 'no '}SHA instructions")
    print(f"{'':34}{'CPU ms a sample':>16}{'over the plain loop':>22}")
    for name, seconds in (per_sample | baselines).items():
        print(f"{name:34}{1000 * seconds:16.2f}{seconds / baselines['plain']:22.2f}")


if __name__ == "__main__":
    main()
