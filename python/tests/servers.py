"""Real servers and workers, as processes."""

import os
import signal
import socket
import subprocess
import sys
import time
import weakref
from collections.abc import Callable
from pathlib import Path
from typing import Any

import hone

ROOT = Path(__file__).resolve().parents[2]

CAMPAIGN = """
name: {name}
space: shapes
policy: careful
generator: shapes
seed: 7
samples: {samples}
rounds: {rounds}
evaluation: {{target: 100}}
learn_from: [{{model_line: {line}}}]
gates: [format]
"""


def wait_until(read: Callable[[], Any], holds: Callable[[Any], Any]) -> None:
    """Polls a value until it meets a condition. After five minutes, the test fails with the last value."""
    deadline = time.monotonic() + 300
    while not holds(value := read()):
        assert time.monotonic() < deadline, f"last saw {value!r}"
        time.sleep(0.05)


class Server:
    """A server with its data, which may be killed and started again on the same port."""

    def __init__(self, binary: str, directory: Path, *flags: str) -> None:
        self.binary, self.directory, self.flags = binary, directory, flags
        # On Linux, a bound socket that does not listen keeps the port for this server, even while the server is down.
        self._reservation = socket.socket()
        self._reservation.bind(("127.0.0.1", 0))
        self._reservation.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        self.port: int = self._reservation.getsockname()[1]
        weakref.finalize(self, self._reservation.close)
        if sys.platform != "linux":
            self._reservation.close()
        self.url = f"http://127.0.0.1:{self.port}"
        self.client = hone.Client(self.url)
        self._serving: subprocess.Popen[bytes] | None = None
        self._workers: list[subprocess.Popen[bytes]] = []

    def start(self) -> Server:
        data, listen = str(self.directory / "data"), f"127.0.0.1:{self.port}"
        self._serving = self._spawn("serve", "--data", data, "--listen", listen, *self.flags)
        self.client.status()  # waits until it answers
        return self

    def kill(self) -> None:
        """As a power failure would."""
        assert self._serving is not None
        self._serving.send_signal(signal.SIGKILL)
        self._serving.wait()

    def work(self, *flags: str) -> None:
        name = f"w{len(self._workers)}"
        arguments = ("--server", self.url, "--name", name, "--data", str(self.directory / name))
        self._workers.append(self._spawn("work", *arguments, *flags))

    def stop_workers(self) -> None:
        for process in self._workers:
            process.terminate()
            process.wait()

    def hone(self, *arguments: str) -> str:
        environment = {**os.environ, "HONE_SERVER": self.url}
        ran = subprocess.run([self.binary, *arguments], env=environment, cwd=ROOT, capture_output=True, check=False)
        assert ran.returncode == 0, ran.stderr.decode()
        return ran.stdout.decode()

    def campaign(self, name: str, *, line: str, samples: int = 200, rounds: int = 1) -> None:
        document = self.directory / f"{name}.yaml"
        document.write_text(CAMPAIGN.format(name=name, line=line, samples=samples, rounds=rounds))
        self.hone("campaign", "create", str(document))

    def stop(self) -> None:
        for process in [*self._workers, self._serving]:
            if process is not None:
                process.kill()
                process.wait()

    def _spawn(self, *arguments: str) -> subprocess.Popen[bytes]:
        with open(self.directory / "log", "ab") as log:
            # Each in a group of its own: a Ctrl-C at the tests is not theirs.
            return subprocess.Popen([self.binary, *arguments], stdout=log, stderr=log, cwd=ROOT, start_new_session=True)
