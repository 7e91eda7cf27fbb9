"""Reports the libraries that a cold call imports in its prologue, and what rules out warm calls."""

from __future__ import annotations

import gc
import os
import sys

from . import events, process, prologue

TYPE_CHECKING = False
if TYPE_CHECKING:
    from importlib.machinery import ModuleSpec

# These bind a process to a GPU or a display, in ways that the server cannot always see.
GRAPHICS_MODULES = ("bpy", "OpenGL")


class Observer(prologue.Prologue):
    def __init__(self, report: str) -> None:
        super().__init__()
        self.report = report
        self.project = os.getcwd() + "/"
        self.imports: list[str] = []  # since the last package; those that none follows are not worth preloading

    def load(self, spec: ModuleSpec) -> object:
        self.imports.append(prologue.describe(spec))
        events.handlers["open"] = lambda file, *_: self.on_library_open(spec.name, file)
        gc.disable()  # as in the server: imports leave little garbage
        try:
            module = prologue.load_module(spec)
        finally:
            gc.enable()
        del events.handlers["open"]

        if prologue.is_package(spec):
            process.note(self.report, "imports", "\t".join(self.imports))
            process.note(self.report, "modules", str(len(sys.modules)))
            self.imports = []
        return module

    def on_library_open(self, library: str, file: str) -> None:
        """The server is in no view, so it must not touch the project."""
        path = os.path.abspath(os.fsdecode(file))
        is_exempt = file == self.report or ".pyc" in path or "/.cache/" in path.replace(self.project, "/")
        if path.startswith(self.project) and not is_exempt and not process.is_installed(path) and os.path.isfile(path):
            process.note(self.report, "unsafe", f"{library} opens {path[len(self.project) :]} when it is imported")

    def on_exec(self, code: object) -> None:
        for name in sys.modules.keys() & GRAPHICS_MODULES:
            process.note(self.report, "unsafe", f"it imports {name}, which cannot be forked safely")
        if self.is_over and not self.has_package and "-packages/" in getattr(code, "co_filename", ""):
            self.has_package = True
            process.note(self.report, "cold", f"{self.place} may affect its libraries; import them before that")


def install(report: str, program: str) -> None:
    if not program:
        process.note(report, "unsafe", "its command has neither a script, nor -m or -c as a word of its own")

    observer = Observer(report)
    events.handlers["exec"] = observer.on_exec
    observer.follow()
