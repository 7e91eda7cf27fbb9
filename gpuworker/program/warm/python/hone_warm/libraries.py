"""Imports a generator's libraries in the server, and finds the reasons against forking it."""

from __future__ import annotations

import gc
import importlib.machinery
import os
import sys
import time
import warnings

from . import ending, inputs, process, seeding


def names_of(module: object) -> dict[str, object]:
    """Unlike vars, this does not load a lazy module."""
    try:
        names: dict[str, object] = object.__getattribute__(module, "__dict__")
    except AttributeError:
        return {}
    return names


def file_of(module: object) -> str:
    return str(names_of(module).get("__file__") or "")


class Import:
    """An import of the prologue, and all modules that it has loaded. They are hidden until a call asks for it."""

    def __init__(self, description: str) -> None:
        self.description = description
        self.name = description.partition(" ")[0]
        known = set(sys.modules)
        path = list(sys.path)
        environment = dict(os.environ)
        __import__(self.name)

        self.modules = {name: module for name, module in sys.modules.copy().items() if name not in known}
        first = sys.path.index(path[0])
        self.path_before = sys.path[:first]
        self.path_after = sys.path[first + len(path) :]
        self.variables = dict(os.environ.items() - environment.items())
        self.earlier_variables = {name: environment.get(name) for name in self.variables}
        self.attributes: list[tuple[dict[str, object], str, object]] = []  # of packages that were imported earlier

    def hide(self) -> None:
        for name, module in self.modules.items():
            sys.modules.pop(name, None)
            package, _, attribute = name.rpartition(".")
            names = {} if package in self.modules else names_of(sys.modules.get(package))
            if attribute in names and names[attribute] is module:
                self.attributes.append((names, attribute, names.pop(attribute)))
        for name, value in self.earlier_variables.items():
            if value is None:
                os.environ.pop(name, None)
            else:
                os.environ[name] = value

    def show(self) -> object:
        sys.modules.update(self.modules)
        for names, attribute, module in self.attributes:
            names[attribute] = module
        sys.path[:] = self.path_before + sys.path + self.path_after
        os.environ.update(self.variables)
        return self.modules[self.name]


class Libraries:
    def __init__(self, imports: list[str], at_start: set[str]) -> None:
        """Takes the imports that the observer has described. at_start has the modules that precede any script."""
        self.entropy = seeding.install("server")
        self.entropy.issued = {}
        self.files_before = process.open_files()
        self.server_modules = sys.modules.keys() - at_start
        self.inputs = inputs.Inputs()
        self.imports: list[Import] = []
        self.failure = ""

        began = time.monotonic()
        gc.disable()  # imports leave little garbage
        with self.inputs.recording():
            try:
                self.imports = [Import(text) for text in imports if text.partition(" ")[0] not in sys.modules]
            except (Exception, SystemExit) as error:
                self.failure = f"its libraries cannot be imported in advance ({error!r})"
        self.seconds = time.monotonic() - began
        sys.stdout.flush()
        sys.stderr.flush()

        self.files = {name: file_of(module) for name, module in sys.modules.copy().items() if name not in at_start}
        self.names = {name for name in self.files.keys() | self.inputs.missing_modules if "." not in name}
        self.has_drawn = self.entropy.end_recording(gc.get_objects())
        self.finalisers = ending.Finalisers()
        for step in reversed(self.imports):
            step.hide()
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
        if self.has_drawn:
            return "a library draws random numbers, or sets a seed, when it is imported"
        return "its libraries start threads" if has_threads() else self.inputs.obstacle or self.failure


def name_conflict(names: set[str]) -> str:
    """Names one of these modules that a cold call would load from the project, or returns an empty string."""
    for folder in map(os.path.abspath, sys.path):
        if process.is_installed(folder) or not os.path.isdir(folder):
            continue
        for name in {entry.partition(".")[0] for entry in os.listdir(folder)} & names:
            spec = importlib.machinery.PathFinder.find_spec(name)
            if spec and spec.origin and not process.is_installed(spec.origin):
                return f"its module {name} has the name of one that a library imports"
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
