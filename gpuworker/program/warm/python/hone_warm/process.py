"""What the client and the server need to know of their own process."""

from __future__ import annotations

import os
import site
import sys

# A .pth file can add the packages of another environment.
ADDED = [entry for entry in sys.path if os.path.isabs(entry) and entry.endswith(("/site-packages", "/dist-packages"))]
INSTALLED = tuple(
    os.path.realpath(folder) + "/"
    for folder in (os.path.dirname(os.__file__), site.getusersitepackages(), *site.getsitepackages(), *ADDED)
)


def is_installed(path: str) -> bool:
    """Whether a path belongs to the environment. Any other file may be edited between calls."""
    return (path + "/").startswith(INSTALLED) or (os.path.realpath(path) + "/").startswith(INSTALLED)


def read(path: str) -> str:
    with open(path, "rb") as file:
        return os.fsdecode(file.read())


def note(report: str, key: str, value: str = "yes") -> None:
    """Adds a line to a report. report.go lists the keys."""
    try:
        with open(report, "ab", buffering=0) as file:
            file.write(os.fsencode(key + " " + value.replace("\n", " ") + "\n"))
    except FileNotFoundError:
        return  # this process has outlived its call


def open_files() -> dict[int, str]:
    """The targets of the descriptors, without the standard streams."""
    links = {int(name): "/proc/self/fd/" + name for name in os.listdir("/proc/self/fd")}
    return {number: os.readlink(link) for number, link in links.items() if number > 2 and os.path.lexists(link)}


def restrictions() -> list[object]:
    """What a launcher such as taskset or a sandbox may have changed, and a forked process would escape."""
    fields = ("Uid", "Gid", "NoNewPrivs", "Seccomp", "Cpus_allowed")
    status = [line for line in read("/proc/self/status").splitlines() if line.startswith(fields)]
    namespaces = [os.readlink("/proc/self/ns/" + kind) for kind in ("net", "pid", "ipc")]
    return [status, namespaces, read("/proc/self/limits"), read("/proc/self/cgroup"), os.nice(0)]
