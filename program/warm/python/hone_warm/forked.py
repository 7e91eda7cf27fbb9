"""Runs a script in a child of the server, as the interpreter would have in the client."""

from __future__ import annotations

import fcntl
import gc
import importlib.machinery
import os
import runpy
import sys
from typing import Any

from . import linux, process
from .libraries import Libraries

# The shell sets these variables, which may differ between calls.
SHELL_VARIABLES = {"PWD", "OLDPWD", "_"}


class Call:
    def __init__(self, request: dict[str, Any], descriptors: list[int], libraries: Libraries) -> None:
        self.request = request
        self.descriptors = descriptors
        self.libraries = libraries
        self.has_succeeded = False

    def run(self) -> None:
        try:
            self.replace_client()
        except OSError as error:
            self.stop_if(f"a forked process cannot enter the call's view of the project ({error})")
        self.stop_if(self.libraries.name_conflict() or self.libraries.changed_file())
        self.libraries.entropy.restart(self.request["seed"], self.libraries.generators)

        try:
            execute(self.request["program"])
        except SystemExit as stop:
            if stop.code not in (None, 0):
                raise
        self.has_succeeded = True

    def stop_if(self, obstacle: str) -> None:
        if obstacle:
            process.note(self.request["report"], "unsafe", obstacle)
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
        os.umask(request["umask"])
        os.environ.update({name: value for name, value in request["environment"].items() if name in SHELL_VARIABLES})
        sys.argv[:] = request["argv"]
        sys.path[:] = request["path"] + self.libraries.added_path
        if not getattr(sys.flags, "safe_path", False):
            sys.path.insert(0, first_path_entry())
        for entry in request["path"]:
            if not process.is_installed(entry):
                sys.path_importer_cache.pop(entry, None)  # the server has seen it outside the view

    def finish(self) -> None:
        """The last exit handler. Unloading the libraries costs more than many calls, so it is skipped if possible."""
        self.stop_if(self.libraries.name_conflict())  # the script may have extended the search path
        if not self.has_succeeded or self.has_pending_output():
            return
        for stream in (sys.stdout, sys.stderr, sys.__stdout__, sys.__stderr__):
            if stream and not getattr(stream, "closed", False):
                stream.flush()
        linux.LIBC.fflush(None)
        os._exit(0)

    def has_pending_output(self) -> bool:
        """Whether a file is still open for writing, or an object of the project's classes has a finaliser."""
        for number, target in process.open_files().items() - self.libraries.files_before.items():
            if target.startswith("/") and fcntl.fcntl(number, fcntl.F_GETFL) & os.O_ACCMODE != os.O_RDONLY:
                return True
        finalisers = [getattr(kind, "__del__", None) for kind in set(map(type, gc.get_objects()))]
        codes = [getattr(finaliser, "__code__", None) for finaliser in finalisers]
        return any(code and not process.is_installed(code.co_filename) for code in codes)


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
