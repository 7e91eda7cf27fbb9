"""Measures what hone.Problems adds to a training step, and the CPU time of a tiny problem in each process.

    PYTHONPATH=python/src python3 bench/curricula/stream.py --hone ./hone

A step sleeps, as a job does while its GPU works. The server, the worker and the generator run on this machine.
It needs Linux.
"""

import argparse
import os
import shlex
import socket
import subprocess
import sys
import tempfile
import time
from contextlib import ExitStack
from itertools import islice
from pathlib import Path

import hone

SPACE = {"name": "sums", "factors": [{"name": "terms", "kind": "ordinal", "levels": ["2", "4", "6", "8"]}]}
ROLLOUTS = 8


@hone.generator(version="1", outputs=["problem.json"], deterministic=True)
def make(draft: hone.Draft) -> dict[str, object]:
    """A sum of a few numbers."""
    terms = [draft.rng.randrange(10_000) for _ in range(int(draft.scenario["terms"]))]
    return {"problem.json": {"terms": terms, "answer": sum(terms)}}


def cpu_seconds(pid: int) -> float:
    """The user and system time of a process and its descendants."""
    ticks = 0
    family = {pid}
    for number in sorted(int(path.name) for path in Path("/proc").glob("[0-9]*")):
        try:
            fields = Path(f"/proc/{number}/stat").read_text().rpartition(")")[2].split()
        except OSError:  # it has ended
            continue
        # The fields follow the command's name: 1 is the parent's ID, 11 the user time and 12 the system time.
        if number == pid or int(fields[1]) in family:
            family.add(number)
            ticks += int(fields[11]) + int(fields[12])
    return ticks / os.sysconf("SC_CLK_TCK")


class Growth:
    """Prints what a round adds to the state, and what it costs, since the previous call."""

    def __init__(self, client: hone.Client, server: int) -> None:
        self.client = client
        self.server = server
        self.previous = (0.0, 0.0, 0.0)

    def report(self, last_round: int, rounds: int) -> None:
        server_seconds = cpu_seconds(self.server)
        job_seconds = time.process_time()
        with self.client.stream("GET", "/v1/cluster/snapshot") as snapshot:
            size = len(snapshot.read())

        totals = (size, 1000 * server_seconds, 1000 * job_seconds)
        state, server, job = ((now - before) / rounds for now, before in zip(totals, self.previous))
        print(f"per round, up to {last_round}: {state:.0f} bytes, server {server:.0f} ms, job {job:.1f} ms", flush=True)

        # The snapshot's own CPU time is not counted.
        self.previous = (size, 1000 * cpu_seconds(self.server), 1000 * time.process_time())


def train(client: hone.Client, options: argparse.Namespace, growth: Growth) -> list[float]:
    """Returns the seconds that each step spent outside of its sleep."""
    overheads = []
    with hone.Problems("sums", client=client, ahead=options.ahead) as problems:
        for step in range(1, options.rounds * options.steps + 1):
            started = time.perf_counter()
            batch = list(islice(problems, options.batch))
            taking = time.perf_counter() - started
            time.sleep(options.seconds)

            started = time.perf_counter()
            for problem in batch:
                # Each term makes one more rollout fail, so longer sums are harder.
                terms = int(problem.scenario["terms"])
                problems.report(problem, [rollout >= terms for rollout in range(ROLLOUTS)])
            overheads.append(taking + time.perf_counter() - started)

            if step % (options.every * options.steps) == 0:
                growth.report(step // options.steps, options.every)
    return overheads


def measure(options: argparse.Namespace, stack: ExitStack) -> None:
    """Runs one campaign, and prints its costs."""
    folder = stack.enter_context(tempfile.TemporaryDirectory())
    with socket.socket() as free:
        free.bind(("127.0.0.1", 0))
        address = f"127.0.0.1:{free.getsockname()[1]}"

    def start(command: str, *flags: str) -> int:
        arguments = [options.hone, command, "--data", f"{folder}/{command}", *flags]
        process = stack.enter_context(subprocess.Popen(arguments, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL))
        stack.callback(process.terminate)
        return process.pid

    server = start("serve", "--listen", address)
    client = hone.Client(f"http://{address}")
    client.post("/v1/spaces", SPACE)
    generator = shlex.join([sys.executable, __file__, "--generate"])
    worker = start("work", "--server", client.server, "--generator-cmd", f"sums={generator}")

    count = options.rounds * options.steps * options.batch
    campaign = {
        "name": "sums",
        "space": "sums",
        "generator": "sums",
        "policy": "reward",
        "samples": count,
        "rounds": options.rounds,
        "unit_size": 512,
        "learn_from": [{"model_line": "sums"}],
    }
    client.post("/v1/campaigns", campaign)
    first, *later = train(client, options, Growth(client, server))

    print(f"wait for the first round: {first:.2f} s")
    print(f"added to a later step: mean {1000 * sum(later) / len(later):.1f} ms, at most {1000 * max(later):.1f} ms")
    spent = {"job": time.process_time(), "server": cpu_seconds(server), "worker and generator": cpu_seconds(worker)}
    for name, seconds in spent.items():
        print(f"CPU time per problem, {name}: {1e6 * seconds / count:.0f} µs")


def main() -> None:
    """Runs the benchmark, or its generator."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--hone", default="hone", help="the binary")
    parser.add_argument("--rounds", type=int, default=4)
    parser.add_argument("--steps", type=int, default=16, help="steps per round")
    parser.add_argument("--batch", type=int, default=256, help="problems per step")
    parser.add_argument("--seconds", type=float, default=1, help="the length of a step")
    parser.add_argument("--every", type=int, default=100, help="rounds between reports of a round's costs")
    parser.add_argument("--ahead", type=float, default=0.5)
    parser.add_argument("--generate", action="store_true", help=argparse.SUPPRESS)
    options = parser.parse_args()

    if options.generate:
        hone.serve(make)
    else:
        with ExitStack() as stack:
            measure(options, stack)


if __name__ == "__main__":
    main()
