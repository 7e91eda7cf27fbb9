"""Traces a script's prologue: all that it does before its first operation that may have a side effect.

A library that the prologue imports finds the state of a new interpreter, so it can be imported in advance. A process
that is still in its prologue has changed nothing, so another can start the script again. An operation counts as a side
effect unless this file knows it to be none.
"""

from __future__ import annotations

import io
import opcode
import os
import sys

from . import events, process

TYPE_CHECKING = False
if TYPE_CHECKING:
    from importlib.machinery import ModuleSpec
    from types import CodeType, FrameType
    from typing import Any

IMPORT_SYSTEM: Any = sys.modules["_frozen_importlib"]
load_module = IMPORT_SYSTEM._load_unlocked
installed_paths: dict[str, bool] = {}

# Tracing is slow, so a long computation ends the prologue too.
MAX_INSTRUCTIONS = 50_000
MUTATIONS = ("STORE_ATTR", "STORE_GLOBAL", "STORE_SLICE", "DELETE_ATTR", "DELETE_GLOBAL", "DELETE_SUBSCR", "INPLACE_")
IN_PLACE_OPERATORS = range(13, 26)  # the arguments of BINARY_OP
CALLS = ("CALL", "CALL_KW", "CALL_METHOD", "CALL_FUNCTION", "CALL_FUNCTION_KW", "CALL_FUNCTION_EX")


def words(text: str) -> set[str]:
    return set(text.split())


IMPORTERS = words("importlib _frozen_importlib _frozen_importlib_external zipimport")
# These modules change only their own objects and caches, so only their input and output is checked.
PURE_MODULES = IMPORTERS | words(
    "abc argparse codecs dataclasses enum functools json pathlib posixpath re reprlib typing"
)
PURE_PYTHON_FUNCTIONS = words("collections.namedtuple logging.getLogger _bootlocale.getpreferredencoding")
# Python 3.14 moved these functions to _py_warnings.
WARNING_FILTERS = words(
    "warnings.filterwarnings warnings.simplefilter _py_warnings.filterwarnings _py_warnings.simplefilter"
)
PURE_FUNCTIONS = words(
    "__build_class__ __import__ abs all any callable chr divmod format getattr hasattr isinstance issubclass len max "
    "min open ord repr round sorted sum monotonic perf_counter time S_ISDIR S_ISREG"
)
PURE_SYSTEM_CALLS = (
    "_path_",
    "access",
    "cpu_count",
    "fspath",
    "get",
    "isatty",
    "listdir",
    "lstat",
    "readlink",
    "scandir",
    "stat",
)
PURE_METHODS = words("copy count get index items keys values")


def module_of(frame: FrameType) -> str:
    return str(frame.f_globals.get("__name__")).partition(".")[0]


def is_installed(path: str) -> bool:
    """A prologue changes no link, so each path is resolved once."""
    if path not in installed_paths:
        installed_paths[path] = process.is_installed(path)
    return installed_paths[path]


def is_script(frame: FrameType) -> bool:
    file = frame.f_code.co_filename
    is_foreign = file.startswith("<") or module_of(frame) == "hone_warm" or is_installed(file)
    return module_of(frame) == "__main__" or not is_foreign


def is_library(spec: ModuleSpec) -> bool:
    places = [spec.origin or ""] if spec.has_location else spec.submodule_search_locations or []
    return all(process.is_installed(place) for place in places)


def is_package(spec: ModuleSpec) -> bool:
    """Whether a library is not part of Python itself."""
    return "-packages/" in (spec.origin or "")


def describe(spec: ModuleSpec) -> str:
    """Identifies an import by its module and its search path. The text is the same in each call's view."""
    path = [entry if is_installed(entry) else os.path.relpath(entry or ".") for entry in map(str, sys.path)]
    return f"{spec.name} {path!a}"


def is_pure_python(frame: FrameType) -> bool:
    name = f"{module_of(frame)}.{frame.f_code.co_name}"
    if name == "os.__setitem__":
        return bool(frame.f_locals["self"].get(frame.f_locals["key"]) == frame.f_locals["value"])
    if name in WARNING_FILTERS:
        return bool(frame.f_locals["action"] == "ignore")
    return module_of(frame) in PURE_MODULES or name in PURE_PYTHON_FUNCTIONS


def is_pure_builtin(function: Any, is_in_pure_module: bool) -> bool:
    owner = getattr(function, "__self__", None)
    module = getattr(function, "__module__", None)
    name: str = function.__name__
    if module == "posix":
        return name.startswith(PURE_SYSTEM_CALLS) or (is_in_pure_module and name == "putenv")  # of an equal value
    if isinstance(owner, io.IOBase):  # apart from the standard streams, a file can only be open for reading
        is_file = isinstance(getattr(owner, "name", None), (str, os.PathLike)) and "<std" not in repr(owner)
        return is_file or name in ("fileno", "isatty")
    if is_in_pure_module or module == "math" or owner is sys.path:
        return True
    if isinstance(owner, (dict, list, set)):
        return name in PURE_METHODS
    is_standard = module in ("builtins", "io", "_io", "time", "_stat")
    return isinstance(owner, (str, bytes, int, float, tuple, frozenset)) or (is_standard and name in PURE_FUNCTIONS)


def is_annotation(function: CodeType, offset: int) -> bool:
    """Whether an assignment to an item is that of a line such as `size: int`."""
    if function.co_name == "__annotate__":  # from Python 3.14 on
        return True
    operation, argument = function.co_code[offset - 4 : offset - 2]
    return opcode.opname[operation] == "LOAD_NAME" and function.co_names[argument] == "__annotations__"


class Prologue:
    """A subclass loads the libraries, and is told of the first side effect."""

    def __init__(self) -> None:
        self.is_over = False
        self.has_package = False
        self.instructions = 0
        # This is set by an instruction that has a side effect, unless it leads to a call that can be checked.
        self.awaits_call = False
        self.place = "its script"

    def load(self, spec: ModuleSpec) -> object:
        raise NotImplementedError

    def on_side_effect(self) -> None:
        """Runs before any effect outside this process."""

    def follow(self) -> None:
        if sys.gettrace() or sys.getprofile():
            self.place = "a debugger or profiler"
            self.is_over = True
            self.on_side_effect()
            return
        IMPORT_SYSTEM._load_unlocked = self.on_load
        events.handlers["open"] = self.on_open
        sys._getframe().f_trace_opcodes = True  # Python 3.12 otherwise ignores this attribute of later frames
        sys.settrace(self.on_frame)
        sys.setprofile(self.on_call)

    def pause(self) -> None:
        sys.setprofile(None)
        sys.settrace(None)
        events.handlers.pop("open", None)
        IMPORT_SYSTEM._load_unlocked = load_module

    def end(self) -> None:
        if not self.is_over:
            self.is_over = True
            self.pause()
            self.on_side_effect()

    def on_load(self, spec: ModuleSpec) -> object:
        if not is_library(spec):
            return load_module(spec)

        self.pause()
        try:
            module = self.load(spec)
        except BaseException:
            self.end()
            raise
        self.has_package = self.has_package or is_package(spec)
        if not self.is_over:
            self.follow()
        return module

    def on_frame(self, frame: FrameType, *_: object) -> Any:
        self.awaits_call = False
        is_called_by_script = frame.f_back and frame.f_back.f_trace
        if is_script(frame) or (is_called_by_script and not is_pure_python(frame)):
            frame.f_trace = self.on_instruction
            frame.f_trace_opcodes = True
        return frame.f_trace

    def on_instruction(self, frame: FrameType, event: str, _: object) -> Any:
        has_returned = event == "return" and not frame.f_back
        if self.is_over or self.awaits_call or has_returned or self.instructions > MAX_INSTRUCTIONS:
            self.end()
        elif event == "line" and is_script(frame):
            self.place = f"line {frame.f_lineno} of {os.path.basename(frame.f_code.co_filename)}"
        elif event == "opcode":
            self.check_instruction(frame.f_code, frame.f_lasti)
        return frame.f_trace

    def check_instruction(self, function: CodeType, offset: int) -> None:
        code = function.co_code
        while code[offset] == opcode.EXTENDED_ARG:
            offset += 2
        name = opcode.opname[code[offset]]
        self.instructions += 1
        if name == "STORE_SUBSCR" and is_annotation(function, offset):
            return

        # Python reports no call of a compiled class, such as int, nor of a package's function in Cython.
        self.awaits_call = name == "STORE_SUBSCR" or (name in CALLS and self.has_package)
        if name.startswith(MUTATIONS) or (name == "BINARY_OP" and code[offset + 1] in IN_PLACE_OPERATORS):
            self.end()

    def on_call(self, frame: FrameType, event: str, function: Any) -> None:
        if event != "c_call" or module_of(frame) in IMPORTERS or module_of(frame) == "hone_warm":
            return
        self.awaits_call = False
        if not is_pure_builtin(function, is_in_pure_module=not frame.f_trace):
            self.end()

    def on_open(self, file: Any, _: object, flags: int) -> None:
        if module_of(sys._getframe(2)) in IMPORTERS:  # it writes bytecode
            return
        is_stream = isinstance(file, int) or (os.path.exists(file) and not os.path.isfile(file))
        if is_stream or flags & (os.O_ACCMODE | os.O_CREAT):
            self.end()
