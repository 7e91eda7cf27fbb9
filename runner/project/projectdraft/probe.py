"""Reports what a generator uses: its flags, the files that it reads, and the lines that it runs.

A module sitecustomize imports this file. Each event is a JSON line, written at once, because the call may be killed.
It must work in the user's Python, from 3.8 on, and import none of the user's packages.
"""

from __future__ import annotations

import argparse
import contextlib
import functools
import importlib.machinery
import importlib.util
import json
import os
import random
import signal
import sys
import threading
import time
from typing import Any

HERE = os.path.dirname(__file__)
with open(os.path.join(HERE, "options.json"), encoding="utf-8") as options:
    OPTIONS = json.load(options)
EVENTS = os.path.join(HERE, "events.jsonl")
BEGAN = os.path.getmtime(os.path.join(HERE, "options.json"))
# A copy of the project has its whole path below BASE. Under an overlay, BASE is empty.
VIEW = os.path.realpath(os.environ["HONE_PROBE_VIEW"])
BASE = VIEW[: -len(OPTIONS["project"])]
CACHES = [
    os.path.realpath(path)
    for name, path in os.environ.items()
    if path and ("CACHE" in name or name in {"MPLCONFIGDIR", "HF_HOME", "TORCH_HOME", "XDG_CONFIG_HOME"})
]
WRITABLE = [VIEW, "/dev/pts", "/proc", os.path.expanduser("~/Library/Caches"), *CACHES, *OPTIONS["writable"]]
MAX_TRACED_RUNS = 1 << 14
MAX_DRAWS = 5000

line_runs: dict[tuple[str, int], int] = {}
traced_files: dict[str, bool] = {}
hot_functions: set[Any] = set()
read: set[str] = set()
written: set[str] = set()
draws: set[tuple[float, float]] = set()


def report(kind: str, **fields: Any) -> None:
    with open(EVENTS, "ab", buffering=0) as events:
        events.write(json.dumps({"kind": kind, **fields}).encode() + b"\n")


def stop(kind: str, **fields: Any) -> None:
    """Ends the whole call, including any workers."""
    report(kind, **fields)
    os.killpg(0, signal.SIGKILL)


def is_within(path: str, folder: str) -> bool:
    return (path + "/").startswith(folder + "/")


def original(path: str) -> str:
    """Returns the user's path for one in the view."""
    path = os.path.abspath(path)
    return path[len(BASE) :] if is_within(path, BASE) else path


def is_in_project(path: str) -> bool:
    return is_within(os.path.abspath(path), VIEW) and "/lib/python" not in path and "__pycache__" not in path


def is_new(path: str) -> bool:
    """Returns whether any process of this call has written a file."""
    return os.path.exists(path) and BEGAN < os.path.getmtime(path) <= time.time()


def on_read(path: str) -> None:
    if path not in read and is_in_project(path) and not is_new(path):
        read.add(path)
        report("read", path=original(path))


def guard(path: str, is_folder: bool = False) -> None:
    """Stops the call before it changes anything that no view covers, apart from caches."""
    real = os.path.realpath(path)
    is_cache = "__pycache__" in real or real.startswith(os.path.expanduser("~/."))
    is_temporary = os.path.dirname(real) in {os.path.realpath("/tmp"), "/dev", "/dev/shm"} and not is_folder
    if not (is_cache or is_temporary or any(is_within(real, folder) for folder in WRITABLE)):
        stop("outside", path=original(path) + ("/*" if is_folder else ""))


def on_write(path: str) -> None:
    guard(path)
    if ".pyc" not in path and not is_within(path, OPTIONS["temporary"]):
        written.add(path)
    if 0 < OPTIONS["max_files"] < len(written):
        stop("limit")


def audit(event: str, args: tuple[Any, ...]) -> None:
    if event != "open" and not event.startswith(("os.", "shutil.")):
        return
    if not args or not isinstance(args[0], (str, bytes, os.PathLike)) or args[0] == EVENTS:
        return

    path = os.fsdecode(args[0])
    if event == "open" and args[2] & (os.O_WRONLY | os.O_RDWR):
        on_write(path)
    elif event == "open":
        on_read(path)
    elif event == "os.mkdir" and os.path.isdir(path):
        if is_in_project(path):
            report("exists", path=original(path) + "/*")
    elif event in {"os.mkdir", "shutil.rmtree"}:
        guard(path, is_folder=True)
    elif event == "os.remove" and args[1] in {None, -1}:
        guard(path)
    elif event == "os.rename":
        guard(path)
        guard(os.fsdecode(args[1]))


def describe(name: str, flags: Any, value: Any, choices: Any, **fields: Any) -> dict[str, Any]:
    values = value if isinstance(value, (list, tuple)) else [value]
    return {
        "name": name,
        "flags": [flag for flag in flags if flag.startswith("-")],
        "values": [str(item) for item in values if isinstance(item, (str, int, float, os.PathLike))],
        "choices": [str(choice) for choice in choices] if choices and len(choices) <= 100 else [],
        **fields,
    }


def report_flags(flags: list[dict[str, Any]], following: int) -> None:
    """A further flag must precede the last `following` arguments, which include a subcommand."""
    report("flags", flags=flags, following=following, path=sys.argv[0])


def watch_argparse() -> None:
    parse: Any = argparse.ArgumentParser.parse_known_args

    def parse_known_args(self: Any, args: Any = None, namespace: Any = None) -> Any:
        result = parse(self, args, namespace)
        with contextlib.suppress(Exception):  # an unusual parser must still work
            flags = [
                describe(
                    action.dest,
                    action.option_strings,
                    getattr(result[0], action.dest),
                    action.choices,
                    help=action.help,
                    is_real=action.type is float,
                    is_switch=action.nargs == 0,
                    is_list=action.nargs not in {None, "?"},
                )
                for action in self._actions
                if hasattr(result[0], action.dest) and action.nargs != argparse.PARSER
            ]
            report_flags(flags, len(sys.argv[1:] if args is None else args) if self._subparsers else 0)
        return result

    argparse.ArgumentParser.parse_known_args = parse_known_args  # type: ignore[method-assign]


def watch_click(core: Any) -> None:
    parse = core.Command.parse_args

    def parse_args(self: Any, ctx: Any, args: Any) -> Any:
        following = len(args) if hasattr(self, "commands") else 0
        result = parse(self, ctx, args)
        with contextlib.suppress(Exception):
            flags = [
                describe(
                    option.name,
                    option.opts,
                    ctx.params[option.name],
                    getattr(getattr(option, "type", None), "choices", None),
                    help=getattr(option, "help", None),
                    is_real="float" in getattr(getattr(option, "type", None), "name", ""),
                    is_switch=getattr(option, "is_flag", False),
                    is_list=option.nargs != 1,
                )
                for option in self.params
                if option.name in ctx.params
            ]
            report_flags(flags, following)
        return result

    core.Command.parse_args = parse_args


def watch_opencv(cv2: Any) -> None:
    """OpenCV opens its files without Python, and ignores a missing folder."""
    read_image = cv2.imread
    write_image = cv2.imwrite

    def imread(filename: Any, *args: Any, **keywords: Any) -> Any:
        on_read(str(filename))
        return read_image(filename, *args, **keywords)

    def imwrite(filename: Any, *args: Any, **keywords: Any) -> Any:
        on_write(str(filename))
        os.stat(os.path.dirname(filename) or ".")
        return write_image(filename, *args, **keywords)

    cv2.imread = imread
    cv2.imwrite = imwrite


def reporting(draw: Any, first: int = 0) -> Any:
    """Wraps a function whose two arguments from `first` on are the ends of a random number's range."""

    @functools.wraps(draw)
    def wrapper(*args: Any, **keywords: Any) -> Any:
        with contextlib.suppress(TypeError, ValueError, IndexError):
            ends = (float(args[first]), float(args[first + 1]))
            if ends not in draws and len(draws) < MAX_DRAWS:
                draws.add(ends)
                report("draw", ends=ends)
        return draw(*args, **keywords)

    return wrapper if OPTIONS["traces"] else draw


def repeat_random() -> None:
    """Replaces the entropy of the module random by a sequence that is the same in each call."""
    seed: Any = random.Random.seed
    kind: Any = random.Random
    kind.seed = lambda self, a=None, version=2: seed(self, SEEDS.random() if a is None else a, version)
    for name in "uniform", "randrange":  # randint calls randrange
        setattr(kind, name, reporting(getattr(kind, name), first=1))

    shared: Any = random.random.__self__  # type: ignore[attr-defined]
    for name in "seed", "uniform", "randrange":
        setattr(random, name, getattr(shared, name))
    shared.seed()
    os.register_at_fork(after_in_parent=SEEDS.random, after_in_child=shared.seed)


def repeat_numpy(module: Any) -> None:
    module.bit_generator.randbits = SEEDS.getrandbits
    module.seed(0)
    if not OPTIONS["traces"]:
        return

    module.uniform = reporting(module.uniform)
    module.randint = reporting(module.randint)
    methods = {name: reporting(getattr(module.Generator, name), first=1) for name in ("uniform", "integers")}
    generator = type("Generator", (module.Generator,), methods)
    default_rng = module.default_rng
    module.default_rng = lambda seed=None: generator(default_rng(seed).bit_generator)


SEEDS = random.Random(0)
WATCHERS: dict[str, Any] = {"click.core": watch_click, "typer._click.core": watch_click, "cv2": watch_opencv}
if OPTIONS["repeats"]:
    WATCHERS.update({"numpy.random": repeat_numpy, "torch": lambda torch: torch.manual_seed(0)})
    repeat_random()


def watch_imports() -> None:
    """Installs the watchers, and pauses the trace while a library loads, which it would slow down several times."""
    execute = importlib.machinery.SourceFileLoader.exec_module

    def exec_module(self: Any, module: Any) -> None:
        trace = sys.gettrace()
        sys.settrace(trace_call if OPTIONS["traces"] and is_in_project(str(self.path)) else None)
        try:
            execute(self, module)
        finally:
            sys.settrace(trace)
        with contextlib.suppress(AttributeError, KeyError):
            WATCHERS[self.name](sys.modules[self.name])

    importlib.machinery.SourceFileLoader.exec_module = exec_module  # type: ignore[method-assign]


def trace_line(frame: Any, event: str, _: Any) -> Any:
    if event != "line":
        return trace_line

    place = (frame.f_code.co_filename, frame.f_lineno)
    runs = line_runs.get(place, 0) + 1
    line_runs[place] = runs
    if runs & (runs - 1) == 0:  # a power of two
        report("line", path=original(place[0]), line=place[1], runs=runs)
    if runs == MAX_TRACED_RUNS:
        hot_functions.add(frame.f_code)
    if runs >= MAX_TRACED_RUNS and frame.f_code.co_name != "<module>":
        frame.f_trace_lines = False
    return trace_line


def trace_call(frame: Any, _event: str, _: Any) -> Any:
    code = frame.f_code
    file = code.co_filename
    if traced_files is None:  # Python is shutting down
        return None
    if file not in traced_files:
        traced_files[file] = file.endswith(".py") and file != __file__ and is_in_project(file)
    return trace_line if traced_files[file] and code not in hot_functions else None


def load_shadowed_module() -> None:
    spec = importlib.machinery.PathFinder.find_spec("sitecustomize", [path for path in sys.path if path != HERE])
    if spec and spec.loader:
        spec.loader.exec_module(importlib.util.module_from_spec(spec))


load_shadowed_module()
report("start", path=original("."))
watch_argparse()
watch_imports()
if OPTIONS["traces"]:
    threading.settrace(trace_call)
    sys.settrace(trace_call)
sys.addaudithook(audit)
