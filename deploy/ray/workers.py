"""Runs Hone's workers on a Ray cluster. Ray places them, and replaces those of a lost machine.

    export HONE_TOKEN_FILE=/etc/hone/gpus.token
    python workers.py --workers 8 --gpus 1 -- --generator-cmd 'parts=python3 generator.py'
    python workers.py --workers 8 --gpus 1 -- --run-code-of perception
    python workers.py --workers 2 --gpus 8 -- --gpus-per-process 4 --generator-cmd 'clips=sh launch.sh'

The arguments after "--" go to "hone work". Every machine needs that program and the token's file. A worker that
exits is restarted, unless it has exited five times in a row within a minute of its start. The script runs until
no worker is left, or until Ctrl-C or SIGTERM, which drain the workers. "ray job stop" kills them after 3 seconds,
unless the job's RAY_JOB_STOP_WAIT_TIME_S is longer than their --grace.
"""

from __future__ import annotations

import argparse
import os
import signal
import subprocess
import sys
import tempfile
import threading
import time
from typing import Any

import ray

EARLY_EXIT_SECONDS = 60
MAX_EARLY_EXITS = 5
REPLY_SECONDS = 10
"""At shutdown, an actor that does not reply within this time counts as not placed."""


@ray.remote(max_restarts=-1, max_task_retries=-1, max_concurrency=2, scheduling_strategy="SPREAD")
class Worker:
    """Supervises one "hone work" process, with the GPUs that Ray assigns to this actor.

    Ray restarts an actor, but not the actor's child processes.
    """

    def __init__(self, name: str, program: str, arguments: list[str], token_file: str) -> None:
        data = os.path.join(tempfile.gettempdir(), "hone-workers", name)
        self.command = [program, "work", "--name", name, "--data", data, *arguments]
        self.environment = {**os.environ, "HONE_TOKEN_FILE": token_file} if token_file else None
        self.process: subprocess.Popen[bytes] | None = None
        self.lock = threading.Lock()
        self.stopping = threading.Event()

    def run(self) -> None:
        """Keep the process running until `drain` is called. Raises if the process keeps exiting early."""
        early_exits = 0
        while True:
            with self.lock:
                if self.stopping.is_set():
                    return
                self.process = subprocess.Popen(self.command, env=self.environment)

            started = time.monotonic()
            status = self.process.wait()
            early_exits = early_exits + 1 if time.monotonic() - started < EARLY_EXIT_SECONDS else 0
            if early_exits == MAX_EARLY_EXITS:
                raise RuntimeError(f"it exited {early_exits} times in a row, last with status {status}: see its log")

            # Back off exponentially. A call of drain ends the wait.
            if not self.stopping.wait(2**early_exits / 2):
                print(f"the worker exited with status {status}; restarting it", file=sys.stderr)

    def drain(self) -> bool:
        """Tell the process to drain, and return whether it is still running."""
        with self.lock:
            if self.process and not self.stopping.is_set():  # a second signal would kill it
                self.process.terminate()
            self.stopping.set()
            return self.process is not None and self.process.poll() is None


def supervise(workers: dict[str, Any]) -> None:
    """Run the workers, and remove each one that fails permanently. Returns when none is left."""
    names = {worker.run.remote(): name for name, worker in workers.items()}
    while names:
        (ended,), _ = ray.wait(list(names))
        name = names.pop(ended)
        try:
            ray.get(ended)
        except ray.exceptions.RayError as error:
            print(f"worker {name} has failed: {getattr(error, 'cause', error)}", file=sys.stderr)
        ray.kill(workers.pop(name))  # frees its resources


def drain(workers: list[Any]) -> None:
    """Wait until the workers have drained. It polls, since a call to an actor without a machine never returns."""
    while workers:
        calls = {worker.drain.remote(): worker for worker in workers}
        replied, _ = ray.wait(list(calls), num_returns=len(calls), timeout=REPLY_SECONDS)
        workers = [calls[call] for call in replied if ray.get(call)]
        time.sleep(0.5)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--workers", type=int, default=1, help="how many")
    parser.add_argument("--cpus", type=float, default=1, help="CPU cores per worker")
    parser.add_argument("--gpus", type=float, default=0, help="GPUs per worker")
    parser.add_argument("--name", default="ray", help="the workers are called NAME-0, NAME-1, ...")
    parser.add_argument("--program", default="hone", help="the path of the hone binary on every machine")
    parser.add_argument("arguments", nargs="*", help='for "hone work"')
    options = parser.parse_args()

    arguments = ["--gpus", "all", *options.arguments] if options.gpus else options.arguments
    ray.init()
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # in place of Ray's, which aborts

    place = Worker.options(num_cpus=options.cpus, num_gpus=options.gpus)  # type: ignore[attr-defined]  # Ray adds it
    token_file = os.environ.get("HONE_TOKEN_FILE", "")  # only its name passes through Ray
    names = [f"{options.name}-{n}" for n in range(options.workers)]
    workers = {name: place.remote(name, options.program, arguments, token_file) for name in names}

    try:
        supervise(workers)
        raise SystemExit("no worker is left")
    except KeyboardInterrupt:
        print("draining the workers")
        drain(list(workers.values()))


if __name__ == "__main__":
    main()
