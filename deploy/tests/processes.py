"""Starts programs, and waits for conditions."""

import os
import subprocess
import time
from collections.abc import Callable
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]


class Processes:
    """Runs programs in one directory, which also has their logs."""

    def __init__(self, directory: Path) -> None:
        self.directory = directory
        self.environment = dict(os.environ)
        self.started: list[subprocess.Popen[bytes]] = []

    def start(self, name: str, *command: str, **variables: str) -> subprocess.Popen[bytes]:
        with (self.directory / f"{name}.log").open("ab") as log:
            environment = self.environment | variables
            process = subprocess.Popen(command, cwd=self.directory, env=environment, stdout=log, stderr=log)
        self.started.append(process)
        return process

    def log(self, name: str) -> str:
        return (self.directory / f"{name}.log").read_text()

    def run(self, *command: str, stdin: str = "", **variables: str) -> str:
        """Returns a program's output. Raises ChildProcessError if the program fails."""
        environment = self.environment | variables
        done = subprocess.run(
            command,
            cwd=self.directory,
            env=environment,
            input=stdin,
            capture_output=True,
            text=True,
            timeout=300,
            check=False,
        )
        if done.returncode:
            raise ChildProcessError(f"{' '.join(command)}: {done.stdout}{done.stderr}")
        return done.stdout

    def kill(self) -> None:
        for process in self.started:
            process.kill()
            process.wait()


def until(what: str, condition: Callable[[], object], seconds: float = 240) -> None:
    """Polls until the condition is true. A failed program or request counts as false."""
    deadline = time.monotonic() + seconds
    last = None
    while time.monotonic() < deadline:
        try:
            if condition():
                return
        except OSError as error:
            last = error
        time.sleep(1)
    raise AssertionError(f"waited {seconds} s for {what}; the last error was {last}")
