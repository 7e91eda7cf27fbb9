"""deploy/ray/workers.py on a Ray cluster of one machine, which has room for two workers."""

import json
import os
import secrets
import signal
import subprocess
import tempfile
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path

import pytest

from processes import ROOT, Processes, until


class Ray:
    """A Ray cluster and a secure server."""

    def __init__(self, processes: Processes, temporary: str) -> None:
        self.processes = processes
        processes.environment |= {
            "HOME": temporary,
            "TMPDIR": temporary,
            "PYTHONUNBUFFERED": "1",
            "RAY_AUTH_TOKEN": secrets.token_hex(),
            "RAY_ENABLE_WINDOWS_OR_OSX_CLUSTER": "0",  # makes Ray use loopback
            "RAY_raylet_start_wait_time_s": "120",
        }
        processes.start("server", "hone", "serve", "--secure", "--data=data")
        until("the server", lambda: self.hone(f"space put {ROOT}/examples/shapes/space.yaml"))
        (processes.directory / "worker.token").write_text(self.hone("token create gpus --role worker"))
        flags = """--head --block --node-ip-address=127.0.0.1 --port=6379 --num-cpus=2 --num-gpus=0
            --include-dashboard=false --disable-usage-stats --object-store-memory=80000000"""
        self.head = processes.start("ray", "ray", "start", *flags.split())
        until("Ray", lambda: "Ray runtime started" in processes.log("ray") or self.head.poll())
        if self.head.poll():
            errors = [log.read_text() for log in Path(temporary).glob("ray/session_latest/logs/raylet.err")]
            pytest.fail("\n".join(["Ray has not started:", processes.log("ray"), *errors]))

    def hone(self, arguments: str) -> str:
        return self.processes.run("hone", *arguments.split(), HONE_TOKEN_FILE="data/operator.token")

    def script(self, name: str, *arguments: str) -> subprocess.Popen[bytes]:
        command = ["python", f"{ROOT}/deploy/ray/workers.py", f"--name={name}", *arguments]
        token = str(self.processes.directory / "worker.token")
        return self.processes.start(name, *command, RAY_ADDRESS="127.0.0.1:6379", HONE_TOKEN_FILE=token)

    def connected(self, name: str) -> int:
        return sum(worker["name"].startswith(name) for worker in json.loads(self.hone("worker list -o json")) or [])


@pytest.fixture(scope="module")
def ray(processes: Processes) -> Iterator[Ray]:
    with tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as short:  # Ray's socket paths have a length limit
        started = Ray(processes, short)
        yield started
        started.head.terminate()
        started.head.wait(120)


def workers(name: str) -> dict[int, int]:
    """Returns the ID of each "hone work" process's actor, by that process's ID."""
    found = {}
    for process in Path("/proc").glob("[0-9]*"):
        with suppress(OSError):
            if f"\0work\0--name\0{name}-" in (process / "cmdline").read_text():
                found[int(process.name)] = int((process / "stat").read_text().rpartition(")")[2].split()[1])
    return found


def test_killed_workers_and_actors_are_replaced(ray: Ray) -> None:
    script = ray.script("killed", "--workers=2")
    until("both workers", lambda: ray.connected("killed") == 2)
    victim, survivor = workers("killed")

    os.kill(victim, signal.SIGKILL)
    until("a new worker", lambda: len(workers("killed").keys() - {victim}) == 2)
    (second,) = workers("killed").keys() - {survivor}
    os.kill(workers("killed")[second], signal.SIGKILL)
    until("a new actor", lambda: len(workers("killed").keys() - {second}) == 2 and ray.connected("killed") == 2)

    assert survivor in workers("killed")
    assert json.loads(ray.hone("make --space shapes --generator shapes -n 100 --yes -o json"))["committed"] == 100
    script.terminate()
    assert script.wait(120) == 0


def test_an_empty_worker_runs_the_code_of_a_project(ray: Ray) -> None:
    project = ray.processes.directory / "project"
    project.mkdir()
    (project / "space.yaml").write_text("{name: words, factors: [{name: kind, levels: [a, b]}]}")
    (project / "campaign.yaml").write_text("{name: words, space: words, generator: writer, samples: 8, rounds: 1}")
    (project / "write.sh").write_text('echo "$2 $3" > "$1/text.txt"')
    (project / "train.sh").write_text('printf "example,correct\\n1,true\\n2,false\\n" > "$1/outcomes.csv"')
    (project / "hone.yaml").write_text(
        "generator: sh write.sh {dir} {kind} {seed}\ntrain: sh train.sh {results} {data}\nformat: files"
    )
    token = ray.hone("token create engineer --role tuner --owner vision").strip()  # its run starts no worker

    script = ray.script("empty", "--", "--run-code-of=vision")
    until("the worker", lambda: ray.connected("empty") == 1)
    ray.processes.run("hone", "run", "project", HONE_TOKEN=token, HONE_SERVER="127.0.0.1:7070")

    assert json.loads(ray.hone("campaign show words.hone -o json"))["committed"] == 8
    script.terminate()
    assert script.wait(120) == 0


def test_sigterm_drains_although_a_worker_has_no_machine(ray: Ray) -> None:
    script = ray.script("pending", "--workers=3", "--", "--verbose")
    until("two workers", lambda: ray.connected("pending") == 2)
    script.terminate()
    assert script.wait(120) == 0
    assert not workers("pending")
    assert "msg=draining" in ray.processes.log("pending")


@pytest.mark.parametrize(
    ("arguments", "cause"), [("-- --no-such-flag", "exited 5 times in a row"), ("--program=absent", "No such file")]
)
def test_workers_that_cannot_start_end_the_script(ray: Ray, arguments: str, cause: str) -> None:
    assert ray.script("broken", *arguments.split()).wait(240) == 1
    assert cause in ray.processes.log("broken")
