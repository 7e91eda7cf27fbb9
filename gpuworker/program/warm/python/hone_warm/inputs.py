"""Records what libraries read while the server imports them, so that each call can check it."""

from __future__ import annotations

import contextlib
import functools
import os
import stat
import sys
from collections.abc import Callable, Iterator
from typing import Any

from . import events, process, prologue

LIST_READERS = prologue.words(
    "__add__ __contains__ __eq__ __getitem__ __iter__ __len__ __ne__ __repr__ __reversed__ copy count index pop remove"
)
# These modules read on behalf of their callers.
HELPERS = prologue.words("hone_warm os posixpath pathlib random secrets uuid")


def stamp(path: str, is_listed: bool) -> object:
    try:
        status = os.stat(path)
        if is_listed:
            return sorted(os.listdir(path))
    except (OSError, ValueError):
        return None
    return (status.st_size, status.st_mtime_ns) if stat.S_ISREG(status.st_mode) else stat.S_IFMT(status.st_mode)


def read_list(name: str, method: str, arguments: tuple[object, ...]) -> object:
    """Applies a method to a copy of sys.argv or sys.orig_argv."""
    words = list.copy(getattr(sys, name))
    try:
        return words if method in ("__iter__", "__reversed__") else getattr(words, method)(*arguments)
    except (IndexError, ValueError) as error:
        return type(error)


def calling_package() -> str:
    """The module that has called a watched function, unless that is part of Python."""
    frame = sys._getframe()
    while frame.f_back and prologue.module_of(frame) in HELPERS:
        frame = frame.f_back
    return frame.f_globals.get("__name__", "") if "-packages/" in frame.f_code.co_filename else ""


class Inputs:
    def __init__(self) -> None:
        self.files: dict[tuple[str, bool], object] = {}  # a relative path is checked in each call's own folder
        self.arguments: list[tuple[Callable[[], object], object]] = []  # each read, and its result
        self.missing_modules: set[str] = set()
        self.obstacle = ""
        self.is_recording = False

    def difference(self) -> str:
        """Says what a library would read differently in this call, or returns an empty string."""
        if any(read() != result for read, result in self.arguments):
            return "a library reads the arguments when it is imported"
        changed = [key[0] for key, earlier in self.files.items() if stamp(*key) != earlier]
        return f"{changed[0]} has changed, which a library reads when it is imported" if changed else ""

    @contextlib.contextmanager
    def recording(self) -> Iterator[None]:
        watchers: dict[str, Any] = dict.fromkeys(("stat", "lstat", "access"), self.on_file)
        watchers.update(getcwd=self.on_folder, getcwdb=self.on_folder, urandom=self.on_entropy)
        originals = {name: getattr(os, name) for name in watchers}
        for name, original in originals.items():
            watched = functools.partial(self.call, watchers[name], original)  # like a builtin, it binds to no instance
            setattr(os, name, functools.update_wrapper(watched, original))
            for supported in (os.supports_fd, os.supports_dir_fd, os.supports_follow_symlinks):
                if original in supported:
                    supported.add(watched)

        handlers = {"open": self.on_file, "os.listdir": self.on_listing, "os.scandir": self.on_listing}
        events.handlers.update({event: functools.partial(self.record, handler) for event, handler in handlers.items()})
        lists = {name: list(getattr(sys, name)) for name in ("argv", "orig_argv") if hasattr(sys, name)}
        vars(sys).update({name: self.watched_list(name) for name in lists})
        sys.meta_path.append(self)
        folder = os.getcwd()

        self.is_recording = True
        yield
        self.is_recording = False

        sys.meta_path.remove(self)
        events.handlers.clear()
        for name, original in originals.items():
            if getattr(getattr(os, name), "func", None) == self.call:  # a library may have replaced it too
                setattr(os, name, original)
        if os.getcwd() != folder or os.listdir() or sys.argv != lists["argv"]:
            self.obstacle = "a library changes the working directory, its files or the arguments when it is imported"
        for name, plain in lists.items():
            if sys.getrefcount(getattr(sys, name)) <= 2:  # no library has kept the list
                setattr(sys, name, plain)

    def record(self, watcher: Any, *arguments: object) -> None:
        if self.is_recording:
            self.is_recording = False  # a watcher uses the watched functions itself
            with contextlib.suppress(TypeError, ValueError):  # a descriptor, or an invalid argument
                watcher(*arguments)
            self.is_recording = True

    def call(self, watcher: Any, original: Any, *arguments: object, **options: object) -> object:
        self.record(watcher, *arguments)
        return original(*arguments, **options)

    def watched_list(self, name: str) -> object:
        def watched(method: str) -> object:
            def on_read(_: object, *arguments: object) -> None:
                read = functools.partial(read_list, name, method, arguments)
                self.arguments.append((read, read()))

            return lambda *arguments: self.call(on_read, getattr(list, method), *arguments)

        return type("list", (list,), {method: watched(method) for method in LIST_READERS})(getattr(sys, name))

    def on_file(self, file: str, *_: object, is_listed: bool = False) -> None:
        path = os.fsdecode(file)
        if path.startswith("/proc/") and path.endswith("/cmdline"):
            self.obstacle = "a library reads the arguments when it is imported"
        if not path.startswith(("/proc/", "/sys/")) and ".pyc" not in path and not process.is_installed(path):
            self.files.setdefault((path, is_listed), stamp(path, is_listed))

    def on_listing(self, folder: str | None) -> None:
        if folder not in sys.path:  # libraries.name_conflict checks those
            self.on_file(folder or ".", is_listed=True)

    def on_folder(self) -> None:
        if package := calling_package():
            self.obstacle = f"{package} reads the working directory when it is imported"

    def on_entropy(self, _: int) -> None:
        if package := calling_package():
            self.obstacle = f"{package} draws random numbers when it is imported"

    def find_spec(self, name: str, *_: object, **__: object) -> None:
        """As the last finder of sys.meta_path, notes the optional modules that the project could supply."""
        self.missing_modules.add(name)
