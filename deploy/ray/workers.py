"""Workers of Hone on a Ray cluster: Ray decides where, and starts them again when a machine is lost.

    export HONE_TOKEN_FILE=/etc/hone/gpus.token
    python workers.py --workers 8 --gpus 1 -- --generator-cmd 'parts=python3 generator.py'

What stands behind "--" goes to "hone work". Every machine has that program and the file. The script runs
until Ctrl-C or SIGTERM; the workers then finish what they can and give the rest back. "ray job stop"
kills them after 3 seconds, unless the job's RAY_JOB_STOP_WAIT_TIME_S is longer than their --grace.
"""

from __future__ import annotations

import argparse
import os
import signal
import subprocess
import tempfile

import ray


@ray.remote(max_restarts=-1, max_task_retries=-1, max_concurrency=2, scheduling_strategy="SPREAD")
class Worker:
    """One "hone work" process, with the GPUs that Ray assigns to this actor."""

    def __init__(self, name: str, program: str, arguments: list[str], token_file: str) -> None:
        data = os.path.join(tempfile.gettempdir(), "hone-workers", name)
        environment = {**os.environ, "HONE_TOKEN_FILE": token_file} if token_file else None
        self.process = subprocess.Popen([program, "work", "--name", name, "--data", data, *arguments], env=environment)

    def wait(self) -> int:
        """Return the exit status when the process has ended."""
        return self.process.wait()

    def stop(self) -> int:
        """Have the process drain, and return when it has."""
        self.process.terminate()
        return self.process.wait()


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
    file = os.environ.get("HONE_TOKEN_FILE", "")  # only its name passes through Ray
    workers = [place.remote(f"{options.name}-{n}", options.program, arguments, file) for n in range(options.workers)]
    try:
        ended, _ = ray.wait([worker.wait.remote() for worker in workers])
        raise SystemExit(f"a worker exited with status {ray.get(ended[0])}: see its log")
    except KeyboardInterrupt:
        print("the workers finish what they can")
    finally:
        ray.get([worker.stop.remote() for worker in workers])


if __name__ == "__main__":
    main()
