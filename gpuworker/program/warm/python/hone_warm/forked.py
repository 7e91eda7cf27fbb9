"""Runs a script in a child of the server, as the interpreter would have in the client."""

from __future__ import annotations

import importlib.machinery
import os
import runpy
import sys
from typing import Any

from . import ending, linux, network, process, prologue
from .libraries import Libraries, name_conflict

# The shell sets these variables, which may differ between calls.
SHELL_VARIABLES = {"PWD", "OLDPWD", "_"}


class Call(prologue.Prologue):
    """Leaves the script to the client, unless its prologue imports exactly the server's libraries, in their order."""

    def __init__(self, request: dict[str, Any], descriptors: list[int], libraries: Libraries) -> None:
        super().__init__()
        self.request = request
        self.descriptors = descriptors
        self.libraries = libraries
        self.checked_path: list[str] = []
        self.has_succeeded = False

    def run(self) -> None:
        try:
            self.replace_client()
        except OSError as error:
            self.start_cold_if(f"a forked process cannot enter the call's view of the project ({error})")
        self.start_cold_if(self.libraries.inputs.difference() if self.libraries.imports else "nothing is preloaded")
        self.libraries.entropy.restart(self.request["seed"])
        network.watch(self.request["report"], self.request["is_repetition"])

        try:
            self.follow()
            execute(self.request["program"])
            self.has_succeeded = True
        except SystemExit as stop:
            self.has_succeeded = stop.code is None or (isinstance(stop.code, int) and stop.code == 0)
            raise
        finally:
            self.end()

    def load(self, spec: importlib.machinery.ModuleSpec) -> object:
        expected = self.libraries.imports.pop(0)
        if spec.name != expected.name:
            self.start_cold_if(f"{self.place} imports {spec.name} where other calls import {expected.name}")
        if prologue.describe(spec) != expected.description:
            self.start_cold_if(f"{self.place} imports {spec.name} with another search path than in other calls")
        if sys.path != self.checked_path:
            self.start_cold_if(name_conflict(self.libraries.names))
            self.checked_path = list(sys.path)

        module = expected.show()
        if "multiprocessing.process" in expected.modules:
            vars(sys.modules["multiprocessing.process"])["ORIGINAL_DIR"] = os.getcwd()
        if not self.libraries.imports:
            self.is_over = True
            process.note(self.request["report"], "forked")
        return module

    def on_side_effect(self) -> None:
        self.start_cold_if(f"it reaches {self.place} before it has imported {self.libraries.imports[-1].name}")

    def start_cold_if(self, reason: str) -> None:
        if reason:
            process.note(self.request["report"], "cold", reason)
            os._exit(1)

    def replace_client(self) -> None:
        *streams, mounts, users = self.descriptors
        linux.enter_namespaces(mounts, users)
        linux.end_with_parent()
        for number, stream in enumerate(streams):
            os.dup2(stream, number)
        for descriptor in self.descriptors:
            os.close(descriptor)

        request = self.request
        os.chdir(request["folder"])
        os.environ.update({name: value for name, value in request["environment"].items() if name in SHELL_VARIABLES})
        set_arguments(request)
        sys.path[:] = request["path"]
        if not getattr(sys.flags, "safe_path", False):
            sys.path.insert(0, first_path_entry())
        for entry in request["path"]:
            if not process.is_installed(entry):
                sys.path_importer_cache.pop(entry, None)  # the server has seen it outside the view

    def finish(self, is_last_handler: bool) -> None:
        has_other_path = sys.path != self.checked_path
        if has_other_path and (conflict := name_conflict(self.libraries.server_modules)):
            process.note(self.request["report"], "unsafe", conflict)
        ending.end(may_skip_unloading=is_last_handler and self.has_succeeded and not self.libraries.finalisers.remain())


def set_arguments(request: dict[str, Any]) -> None:
    sys.argv[:] = request["argv"]
    getattr(sys, "orig_argv", [])[:] = request["orig_argv"]


def first_path_entry() -> str:
    if sys.argv[0] == "-c":
        return ""
    return os.getcwd() if sys.argv[0] == "-m" else os.path.dirname(os.path.realpath(sys.argv[0]))


def execute(program: str) -> None:
    """Runs in the real __main__, which pickle needs, and whose objects live until the interpreter exits."""
    names = vars(sys.modules["__main__"])
    for name in [name for name in names if not name.startswith("__")]:
        del names[name]

    if sys.argv[0] == "-m":
        runpy._run_module_as_main(program)  # type: ignore[attr-defined]
    elif sys.argv[0] == "-c":
        exec(compile(program, "<string>", "exec", dont_inherit=True), names)
    else:
        path = os.path.join(os.getcwd(), program)
        loader = importlib.machinery.SourceFileLoader("__main__", path)
        names.update(__file__=path, __cached__=None, __loader__=loader)
        exec(compile(loader.get_data(path), path, "exec", dont_inherit=True), names)
