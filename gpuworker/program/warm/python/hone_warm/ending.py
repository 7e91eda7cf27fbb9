"""Ends a forked call as the interpreter does.

Python itself joins the threads and runs the exit handlers. It then unloads all modules, which takes longer than many
calls. That step is skipped if no object is left that could notice it.
"""

from __future__ import annotations

import contextlib
import fcntl
import gc
import io
import os
import socket
import sys
import types
import weakref
from typing import Any

from . import linux, process

STREAMS = (sys.stdout, sys.stdout.buffer, sys.stderr, sys.stderr.buffer)
INHERITED_FILES = process.open_files()


def finalisable_objects() -> list[Any]:
    """The objects that run code when they are deleted, without the frozen ones."""
    objects = gc.get_objects()
    kinds = set(map(type, objects))
    chosen = {kind for kind in kinds if kind is weakref.ref or any("__del__" in vars(base) for base in kind.__mro__)}
    return [item for item in objects if type(item) in chosen and has_work(item)]


def has_work(item: Any) -> bool:
    if type(item) is weakref.ref:  # libraries use callbacks to clear their caches
        file = item.__callback__.__code__.co_filename if hasattr(item.__callback__, "__code__") else "<frozen>"
        return not (file.startswith("<frozen") or process.is_installed(file))
    if type(item) is types.GeneratorType:
        return item.gi_frame is not None and bool(getattr(item, "gi_suspended", item.gi_frame.f_lasti >= 0))
    if type(item) in (
        io.FileIO,
        io.BufferedReader,
        io.BytesIO,
        io.StringIO,
        socket.socket,
    ):  # they have nothing to flush
        return False
    if type(item) in (io.TextIOWrapper, io.BufferedWriter, io.BufferedRandom):
        with contextlib.suppress(ValueError):  # it is closed or detached
            return not item.closed and item.writable() and item not in STREAMS
        return False
    return True


class Finalisers:
    """Those of the libraries' own objects, which are frozen later. An exit handler often ends them, as in certifi."""

    def __init__(self) -> None:
        objects = finalisable_objects()
        self.references = [weakref.ref(item) for item in objects if type(item).__weakrefoffset__]
        self.has_others = len(self.references) < len(objects)

    def remain(self) -> bool:
        objects = [reference() for reference in self.references]
        return self.has_others or any(item is not None and has_work(item) for item in objects)


def has_open_output() -> bool:
    """Whether a file is open for writing. An object of a compiled library may have a buffer for it."""
    opened = process.open_files().items() - INHERITED_FILES.items()
    files = [number for number, target in opened if target.startswith("/") and target != os.devnull]
    return any(fcntl.fcntl(number, fcntl.F_GETFL) & os.O_ACCMODE != os.O_RDONLY for number in files)


def end(may_skip_unloading: bool) -> None:
    """Is the last exit handler. If it returns, the interpreter unloads the modules."""
    with contextlib.suppress(Exception):  # the interpreter meets the same error, and chooses the exit status
        if may_skip_unloading and not has_open_output() and not finalisable_objects():
            for stream in (sys.stdout, sys.stderr, *STREAMS):
                stream.flush()
            linux.exit_process(0)
    gc.unfreeze()
