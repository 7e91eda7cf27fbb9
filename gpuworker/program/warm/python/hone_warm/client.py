"""Begins a Python process of a call: seeds it, or has the server run its script. Every call pays for its imports."""

from __future__ import annotations

import marshal
import os
import sys

from . import process


def begin(call: str) -> None:
    """Takes the value of HONE_CALL. It returns only if this process is to run the script."""
    mode, seed, cold_seconds, served, folder = call.split(" ", 4)
    try:
        if not os.path.basename(os.readlink("/proc/self/exe")).startswith("python"):
            return  # an application has embedded the interpreter
        options, program = command_line()
        report = create_report(folder, "code" if sys.argv[0] == "-c" else program)
    except OSError:
        return  # a sandbox hides the files

    name = os.path.basename(report)
    seed += " " + name  # the processes of one call must not draw the same numbers
    is_repetition = mode == "repeat"
    if name == served:
        request = {"options": options, "program": program, "seed": seed, "cold_seconds": float(cold_seconds)}
        try:
            status = forward(folder, {**request, "report": report, "is_repetition": is_repetition})
        except OSError as error:
            process.note(report, "unsafe", f"the process with its libraries did not answer ({error})")
            status = 1
        if is_repetition or "forked yes" in process.read(report).splitlines():
            os._exit(status)

    from . import seeding

    seeding.install(seed)
    if mode != "seed":
        from . import network

        network.watch(report, is_repetition)
    if mode == "observe":
        known = set(sys.modules)
        from . import observer

        if "opcode" not in known:
            del sys.modules["opcode"]  # the project may have a module of that name
        process.note(report, "python", executable())
        observer.install(report, program)


def command_line() -> tuple[list[str], str]:
    """The interpreter's options, and its script, module or code. That is empty if it cannot be told."""
    words = process.read("/proc/self/cmdline").split("\0")[1:-1]
    *options, program = words[: len(words) - len(sys.argv) + 1] or [""]
    if sys.argv[0] not in ("-m", "-c"):
        return options, program if os.path.isfile(program) else ""
    return options[:-1], program if options[-1:] == sys.argv[:1] else ""


def create_report(folder: str, program: str) -> str:
    """Creates a file with a name such as render.py.0, which counts the processes of that program in this call."""
    name = "_".join(os.path.basename(program).split())
    number = 0
    while True:
        path = f"{folder}/reports/{name}.{number}"
        try:
            with open(path, "xb"):
                return path
        except FileExistsError:
            number += 1


def executable() -> str:
    """The interpreter's path outside the call's view. The file itself may be a link out of its environment."""
    folder, name = os.path.split(sys.executable)
    return os.path.join(os.path.realpath(folder), name)


def forward(folder: str, request: dict[str, object]) -> int:
    """Sends this process's state to the server, and returns the script's exit status."""
    import _socket  # socket takes as long to import as Python takes to start

    umask = os.umask(0o077)
    os.umask(umask)
    state = {
        **request,
        "python": executable(),
        "argv": sys.argv,
        "orig_argv": getattr(sys, "orig_argv", []),
        "path": sys.path,
        "folder": os.getcwd(),
        "environment": dict(os.environ),
        "umask": umask,
        "restrictions": process.restrictions(),
    }
    namespaces = [os.open("/proc/self/ns/" + kind, os.O_RDONLY) for kind in ("mnt", "user")]
    descriptors = b"".join(number.to_bytes(4, sys.byteorder) for number in (0, 1, 2, *namespaces))

    place = os.open(folder, os.O_PATH)  # the whole path may be too long for an address
    server = _socket.socket(_socket.AF_UNIX, _socket.SOCK_SEQPACKET)
    try:
        server.connect(f"/proc/self/fd/{place}/socket")
        server.sendmsg([marshal.dumps(state)], [(_socket.SOL_SOCKET, _socket.SCM_RIGHTS, descriptors)])
        answer = server.recv(1)
    finally:
        server.close()
        for descriptor in (place, *namespaces):
            os.close(descriptor)
    if not answer:
        raise ConnectionError("it has ended")
    return answer[0]
