"""Reports what a cold call imports, and what it does that rules out warm calls."""

from __future__ import annotations

import os
import sys

from . import process

TYPE_CHECKING = False
if TYPE_CHECKING:
    from types import FrameType
    from typing import Any

USES_NETWORK = "it uses the network, so a repeated call might be charged"
# These clients connect without Python's sockets.
NETWORK_MODULES = ("grpc", "pycurl", "curl_cffi")
NETWORK_COMMANDS = ("curl", "wget", "://")


def importing_library() -> str:
    """The name of the installed module that is being imported, or an empty string."""
    frame: FrameType | None = sys._getframe()
    while frame:
        name: str = frame.f_globals.get("__name__", "")
        is_import = frame.f_code.co_name == "<module>" and name != "__main__"
        if is_import and process.is_installed(frame.f_code.co_filename):
            return name
        frame = frame.f_back
    return ""


class Observer:
    """Has a method for each audit event of interest. Forked workers inherit it, and write to the same report."""

    def __init__(self, report: str) -> None:
        self.report = report
        self.project = os.getcwd() + "/"
        self.has_library = False
        self.variable = ""  # the first that the script has set; later imports may depend on it

    def on_import(self, name: str, *_: object) -> None:
        if name in NETWORK_MODULES:
            process.note(self.report, "unsafe", USES_NETWORK)
        if not self.variable:
            process.note(self.report, "import", name)

    def on_exec(self, code: object) -> None:
        if self.has_library or "-packages/" not in getattr(code, "co_filename", ""):
            return
        self.has_library = True
        process.note(self.report, "library")
        if self.variable:
            process.note(self.report, "unsafe", f"it sets {self.variable} before its imports; set that in the command")

    def on_putenv(self, name: bytes, value: bytes) -> None:
        is_change = os.environb.get(name) != value
        if is_change and not self.variable and not importing_library():
            self.variable = os.fsdecode(name)

    def on_open(self, file: object, *_: object) -> None:
        if not isinstance(file, (str, bytes, os.PathLike)) or file == self.report or self.variable:
            return
        path = os.path.abspath(os.fsdecode(file))
        is_cache = ".pyc" in path or "/.cache/" in path.replace(self.project, "/")
        if is_cache or path.startswith(("/proc/", "/sys/")) or process.is_installed(path) or not os.path.isfile(path):
            return

        library = importing_library()
        if library and path.startswith(self.project):
            process.note(self.report, "unsafe", f"{library} opens {path[len(self.project) :]} when it is imported")
        elif library:
            process.note(self.report, "import", path)

    def on_connect(self, _: object, address: object) -> None:
        if isinstance(address, tuple):
            process.note(self.report, "unsafe", USES_NETWORK)

    def on_command(self, *arguments: object) -> None:
        command = repr(arguments[:2])  # the others are the folder and the environment
        if any(sign in command for sign in NETWORK_COMMANDS):
            process.note(self.report, "unsafe", USES_NETWORK)


def install(report: str, program: str) -> None:
    if not program:
        process.note(report, "unsafe", "its command has neither a script, nor -m or -c as a word of its own")

    observer = Observer(report)
    handlers: dict[str, Any] = {
        "import": observer.on_import,
        "exec": observer.on_exec,
        "os.putenv": observer.on_putenv,
        "open": observer.on_open,
        "socket.connect": observer.on_connect,
        "subprocess.Popen": observer.on_command,
        "os.system": observer.on_command,
    }

    def on_event(event: str, arguments: tuple[Any, ...]) -> None:
        if event in handlers:
            try:
                handlers[event](*arguments)
            except Exception:
                return  # it would fail the script's own operation, as while the interpreter shuts down

    sys.addaudithook(on_event)
