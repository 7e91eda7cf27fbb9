"""Reports a call that uses the network, and may therefore cost money."""

from __future__ import annotations

import os

from . import events, process, workers

# These clients connect without Python's sockets.
MODULES = ("grpc", "pycurl", "curl_cffi")
COMMANDS = ("curl", "wget", "://")
SIGKILL = 9


def watch(report: str, is_repetition: bool, script: int = 0) -> None:
    """A repetition ends before it sends anything. Workers are watched too; there, script is the script's process ID."""
    script = script or os.getpid()
    workers.watch[:] = report, is_repetition, script

    def on_use() -> None:
        process.note(report, "network")
        if is_repetition:
            try:
                os.kill(script, SIGKILL)
            finally:
                os._exit(1)

    def on_import(name: str, *_: object) -> None:
        if name.partition(".")[0] in MODULES:
            on_use()

    def on_address(_: object, address: object) -> None:
        if isinstance(address, tuple):
            on_use()

    def on_command(*arguments: object) -> None:
        command = repr(arguments[:2])  # the others are the folder and the environment
        if any(sign in command for sign in COMMANDS):
            on_use()

    events.handlers["import"] = on_import
    events.handlers.update(dict.fromkeys(("socket.connect", "socket.sendto"), on_address))
    events.handlers.update(dict.fromkeys(("subprocess.Popen", "os.system", "os.exec", "os.posix_spawn"), on_command))
