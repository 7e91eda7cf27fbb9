"""Measures what alerts, the overview, the history and current_outcomes cost as a model's outcomes grow. Linux only.

    PYTHONPATH=python/src python bench/scale/history.py --hone ./hone --grow cameras --outcomes 100000 1000000

--grow says what the larger size has more of. With cameras or rows, one unsealed version has a year of dated results,
from more cameras or with more rows a day. With versions or examples, sealed versions are evaluated on one test set.
"""

import argparse
import os
import resource
import socket
import statistics
import subprocess
import tempfile
import time
import urllib.request
from collections import defaultdict
from collections.abc import Iterator
from contextlib import suppress
from datetime import UTC, datetime, timedelta
from pathlib import Path
from random import Random

from age import command

import hone

FACTORS = [f"f{number}" for number in range(8)]
LEVELS = ["a", "b", "c"]
DAYS = 365
# The sizes that --grow leaves unchanged.
CAMERAS = 274
VERSIONS = 30
EXAMPLES = 3333
REQUESTS = {
    "the overview": ["/?wait=1"],
    "model history": ["model", "history", "net"],
    "with one --where": ["model", "history", "net", "--where", "f0=a"],
    "with two": ["model", "history", "net", "--where", "f0=a", "--where", "f1=b"],
    "current_outcomes LIMIT 10": ["sql", "SELECT * FROM plant.current_outcomes LIMIT 10"],
}
QUIET_SECONDS = 2 if "BENCH_QUICK" in os.environ else 12  # longer than a cached result is served


def cpu_seconds(pid: int) -> float:
    """The CPU time of a process and of its children. Only that of ended children is rounded to ticks."""
    try:
        own = time.clock_gettime(~pid << 3 | 2)  # as clock_getcpuclockid computes it
        ended = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[13:15]
        running = [child for file in Path(f"/proc/{pid}/task").glob("*/children") for child in file.read_text().split()]
    except OSError:  # it has just ended
        return 0
    return own + sum(map(int, ended)) / os.sysconf("SC_CLK_TCK") + sum(cpu_seconds(int(child)) for child in running)


class Server:
    """A server with the default memory, which all later commands use."""

    def __init__(self, binary: str, folder: str) -> None:
        with socket.socket() as probe:
            probe.bind(("127.0.0.1", 0))
            address = f"127.0.0.1:{probe.getsockname()[1]}"
        os.environ["HONE_SERVER"] = f"http://{address}"
        with Path(folder, "log").open("a") as log:
            words = [binary, "serve", "--data", f"{folder}/data", "--listen", address]
            self.process = subprocess.Popen(words, stdout=log, stderr=log)

    def __enter__(self) -> Server:
        hone.Client(patience=300).status()
        return self

    def __exit__(self, *_: object) -> None:
        self.process.terminate()
        self.process.wait()

    def seconds(self) -> float:
        """Its CPU time so far."""
        return cpu_seconds(self.process.pid)

    def peak_mebibytes(self) -> float:
        """The most memory that its own process has had."""
        return int(Path(f"/proc/{self.process.pid}/status").read_text().partition("VmHWM:")[2].split()[0]) / 1024

    def wait_until_idle(self, quiet: float = 3 * QUIET_SECONDS) -> float:
        """Returns its CPU time once it has been idle for a while. The alerts rest for up to 20 seconds."""
        totals = [self.seconds()]
        while len(totals) <= quiet or totals[-1] - totals[-1 - int(quiet)] > 0.02 * quiet:
            time.sleep(1)
            totals.append(self.seconds())
        return totals[-1]


class Poster:
    """Posts simulated outcomes with eight factors and two metrics, of which 5 % fail."""

    def __init__(self, binary: str, folder: str, grow: str, outcomes: int) -> None:
        self.binary = binary
        self.file = Path(folder, "rows.csv")
        self.random = Random(1)
        self.is_dated = grow in ("cameras", "rows")
        if self.is_dated:
            self.nights = DAYS
            self.cameras = CAMERAS if grow == "rows" else round(outcomes / DAYS)
        else:
            self.nights = VERSIONS if grow == "examples" else round(outcomes / EXAMPLES)
        self.scenarios = [self.scenario() for _ in range(round(outcomes / self.nights))]

    def scenario(self) -> str:
        """Draws a level of each factor."""
        return ",".join(self.random.choices(LEVELS, k=len(FACTORS)))

    def row(self, example: int, scenario: str, failure_rate: float = 0.05) -> str:
        """Draws the results of an example."""
        draw = self.random.random
        return f"{example}.jpg,{scenario},{draw() > failure_rate},{draw():.3f},{draw():.3f}"

    def push(self, model: str, rows: list[str]) -> None:
        """Posts rows of a table."""
        header = f"example,{','.join(FACTORS)},correct,iou,dice" + ",captured_at,captured_by" * self.is_dated
        self.file.write_text("\n".join([header, *rows]))
        command(self.binary, f"outcomes push {self.file} --space plant --model {model} --eval-set field")

    def post_history(self) -> None:
        """Posts all nights. A further camera has 200 rows a day for a month, and fails on 60 % in the last two days."""
        if not self.is_dated:
            for night in range(self.nights):
                self.post_night(night)
            return

        rows = []
        for age in range(DAYS, 0, -1):
            day = datetime.now(UTC).date() - timedelta(age)
            for n in range(len(self.scenarios)):
                rows.append(f"{self.row(n, self.scenario())},{day},camera-{n % self.cameras}")
            for n in range(200 if age <= 30 else 0):
                rows.append(f"{self.row(n, self.scenario(), 0.6 if age <= 2 else 0.05)},{day},gate")
        self.push("net@1", rows)

    def post_night(self, night: int) -> None:
        """Posts a further sealed version, or ten of today's rows."""
        if self.is_dated:
            today = datetime.now(UTC).date()
            self.push("net@1", [f"{self.row(10 * night + n, self.scenario())},{today},camera-{n}" for n in range(10)])
            return
        self.push(f"net@{night}", [self.row(n, scenario) for n, scenario in enumerate(self.scenarios)])
        command(self.binary, f"model seal net@{night} --rows {len(self.scenarios)}")


def create_campaign(binary: str) -> None:
    """Creates the space, and a campaign that puts the model on the overview."""
    factors = [{"name": name, "levels": LEVELS} for name in FACTORS]
    tasks = [{"name": "segment", "metrics": [{"name": name, "better": "higher"} for name in ("iou", "dice")]}]
    command(binary, "space put -", {"name": "plant", "factors": factors, "tasks": tasks})
    campaign = {"name": "parts", "space": "plant", "generator": "none", "samples_per_round": 20}
    command(binary, "campaign create -", campaign | {"learn_from": [{"model_line": "net"}]})


def request_seconds(server: Server, binary: str, words: list[str]) -> float:
    """The CPU time of a request, in the server and in the command."""

    def total() -> float:
        commands = resource.getrusage(resource.RUSAGE_CHILDREN)
        return server.seconds() + commands.ru_utime + commands.ru_stime

    before = total()
    if words[0].startswith("/"):
        with urllib.request.urlopen(os.environ["HONE_SERVER"] + words[0]) as response:
            response.read()
        server.wait_until_idle(1)  # it may have sent the previous figures
    else:
        subprocess.run([binary, *words], stdout=subprocess.DEVNULL, check=True)
    return total() - before


def has_alert_on_gate() -> bool:
    """Whether the failures of the further camera are announced."""
    return any(alert.get("captured_by") == "gate" for alert in hone.Client().get("/v1/alerts")["alerts"])


def measure(options: argparse.Namespace, outcomes: int, folder: str) -> Iterator[tuple[str, float]]:
    """Yields the figures of one size."""
    poster = Poster(options.hone, folder, options.grow, outcomes)
    with Server(options.hone, folder) as server:
        create_campaign(options.hone)
        poster.post_history()
        yield "posting, and the alerts", server.wait_until_idle()
        yield "its peak in MiB", server.peak_mebibytes()
        if poster.is_dated:
            yield "the rise is announced", has_alert_on_gate()

        figures: defaultdict[str, list[float]] = defaultdict(list)
        for night in range(poster.nights, poster.nights + options.repeats):
            before = server.seconds()
            poster.post_night(night)
            figures["a further post"].append(server.wait_until_idle(QUIET_SECONDS) - before)
            command(options.hone, "sql VALUES(1)")  # updates the copy of the view
            for name, words in REQUESTS.items():
                with suppress(subprocess.CalledProcessError):  # the other figures are still of interest
                    figures[name].append(request_seconds(server, options.hone, words))
        for name, values in figures.items():
            yield name, statistics.median(values)
        yield "  the first time", figures["current_outcomes LIMIT 10"][0]

    if options.restart:
        with Server(options.hone, folder) as server:
            yield "a restart, and the alerts", server.wait_until_idle()
            yield "its peak in MiB", server.peak_mebibytes()
            if poster.is_dated:
                yield "the rise is announced", has_alert_on_gate()


def main() -> None:
    """Prints the figures of each size."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--hone", default="hone", help="the binary")
    parser.add_argument("--grow", choices=["cameras", "rows", "versions", "examples"], default="cameras")
    parser.add_argument("--outcomes", type=int, nargs="+", default=[100_000, 1_000_000], help="the sizes")
    parser.add_argument("--repeats", type=int, default=3, help="a request's figure is the median of this many posts")
    parser.add_argument("--restart", action="store_true", help="also measure a restart")
    options = parser.parse_args()

    for outcomes in options.outcomes:
        print(f"{outcomes:,} outcomes; times are CPU seconds", flush=True)
        with tempfile.TemporaryDirectory() as folder:
            for name, value in measure(options, outcomes, folder):
                print(f"{value:10.3f}  {name}", flush=True)


if __name__ == "__main__":
    main()
