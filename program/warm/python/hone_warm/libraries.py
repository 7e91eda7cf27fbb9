"""Imports a generator's libraries in the server, and finds the reasons against forking it."""

from __future__ import annotations

import contextlib
import gc
import importlib.machinery
import importlib.util
import os
import sys
import time
import warnings

from . import process, seeding


def file_of(module: object) -> str:
    """Unlike getattr, this does not load a lazy module."""
    try:
        return str(object.__getattribute__(module, "__dict__").get("__file__") or "")
    except AttributeError:
        return ""


def stamp(path: str) -> tuple[int, int] | None:
    try:
        status = os.stat(path)
    except OSError:
        return None
    return status.st_size, status.st_mtime_ns


def is_library(name: str) -> bool:
    spec = importlib.util.find_spec(name.partition(".")[0])
    if spec is None or name.endswith("__main__"):
        return False
    places = [spec.origin or ""] if spec.has_location else spec.submodule_search_locations or []
    return all(process.is_installed(place) for place in places)


class Libraries:
    def __init__(self, imports: list[str], at_start: set[str]) -> None:
        """Imports those of the modules that are installed. at_start has the modules that precede any script."""
        names = [name for name in imports if not os.path.isabs(name)]
        self.stamps = {path: stamp(path) for path in imports if os.path.isabs(path)}
        self.entropy = seeding.install("server")
        self.entropy.issued = {}
        path = list(sys.path)
        self.files_before = process.open_files()

        began = time.monotonic()
        gc.disable()  # imports leave little garbage
        for name in names:
            with contextlib.suppress(Exception, SystemExit):  # the call imports it itself, and gets the error
                if name not in sys.modules and is_library(name):
                    __import__(name)
        self.seconds = time.monotonic() - began
        sys.stdout.flush()
        sys.stderr.flush()

        self.added_path = [entry for entry in sys.path if entry not in path]
        self.files = {name: file_of(module) for name, module in sys.modules.copy().items() if name not in at_start}
        self.generators = self.entropy.unused_generators(gc.get_objects() if self.entropy.issued else [])
        gc.freeze()  # a collection in a call would copy every page
        gc.enable()

    def obstacle(self) -> str:
        """Why this process must not fork calls, or an empty string."""
        for number, target in process.open_files().items():
            if number not in self.files_before and target not in ("/dev/null", "/dev/urandom"):
                return (
                    f"its libraries keep {target} open"  # a GPU, a display, or a file whose position calls would share
                )
        for name, file in self.files.items():
            if not name.startswith("hone_warm") and not process.is_installed(file) and os.path.isfile(file):
                return f"its libraries import {file}, which may be edited"
        return "its libraries start threads" if has_threads() else ""

    def changed_file(self) -> str:
        """Names a file that has changed since a library read it, or returns an empty string."""
        changed = [path for path, earlier in self.stamps.items() if stamp(path) != earlier]
        return f"{changed[0]} has changed, which a library reads when it is imported" if changed else ""

    def name_conflict(self) -> str:
        """Names a module that a cold call would load from the project, or returns an empty string."""
        for folder in map(os.path.abspath, sys.path):
            if process.is_installed(folder) or not os.path.isdir(folder):
                continue
            for name in {entry.partition(".")[0] for entry in os.listdir(folder)} & self.files.keys():
                spec = importlib.machinery.PathFinder.find_spec(name)
                if spec and spec.origin and not process.is_installed(spec.origin):
                    return f"its module {name} has the name of an installed one"
        return ""


def has_threads() -> bool:
    """Whether other threads remain after a fork. OpenBLAS, which NumPy loads, ends its own before each."""
    with warnings.catch_warnings():
        warnings.simplefilter("ignore")
        pid = os.fork()
    if pid == 0:
        os._exit(0)
    os.waitpid(pid, 0)

    for _ in range(20):  # the kernel lists a thread for a moment after it has been joined
        if len(os.listdir("/proc/self/task")) == 1:
            return False
        time.sleep(0.01)
    return True
