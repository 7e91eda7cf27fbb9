"""A server and a worker on this machine, for as long as a block lasts."""

import json
import logging
import shlex
import socket
import subprocess
import sys
from collections.abc import Iterator, Mapping
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import hone


@dataclass(frozen=True)
class Service:
    """A running server."""

    program: str
    client: hone.Client

    def run(self, *arguments: str, document: Mapping[str, Any] | None = None) -> str:
        """Runs a command of hone against the server; a document is its standard input."""
        command = [self.program, "--server", self.client.server, *arguments]
        result = subprocess.run(command, input=json.dumps(document), text=True, capture_output=True, check=False)
        if result.returncode:
            raise hone.HoneError(f"hone {' '.join(arguments)}: {result.stderr.strip()}")
        return result.stdout


@contextmanager
def service(program: str, folder: Path, name: str, generator: Path) -> Iterator[Service]:
    """Starts a server, and a worker that runs a Python generator. Data and logs go into the folder."""
    with socket.socket() as free:
        free.bind(("127.0.0.1", 0))
        address = f"127.0.0.1:{free.getsockname()[1]}"

    serve = ["serve", "--data", str(folder / "server"), "--listen", address]
    work = ["work", "--server", address, "--data", str(folder / "worker"), "--slots", "1"]
    work += ["--generator-cmd", f"{name}={shlex.join([sys.executable, str(generator)])}"]

    with ExitStack() as stack:
        log = stack.enter_context((folder / "log").open("a"))
        client = hone.Client(address)
        logger = logging.getLogger("hone")
        for arguments in (serve, work):
            process = stack.enter_context(subprocess.Popen([program, *arguments], stdout=log, stderr=log))
            stack.callback(process.terminate)
            logger.disabled = True  # retries are expected while the server starts
            try:
                client.status()
            finally:
                logger.disabled = False
        yield Service(program, client)
