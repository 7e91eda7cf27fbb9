"""The system calls that Python lacks."""

from __future__ import annotations

import contextlib
import ctypes
import fcntl
import os
import signal

from . import process

LIBC = ctypes.CDLL(None, use_errno=True)
PR_SET_PDEATHSIG = 1
PR_SET_CHILD_SUBREAPER = 36
SYS_PIDFD_OPEN = 434
NS_GET_USERNS = 0xB701
CAPABILITY_VERSION_3 = 0x20080522


def check(result: int) -> int:
    if result < 0:
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))
    return result


def open_process(pid: int) -> int:
    """Returns a descriptor that becomes readable when the process ends. Many builds lack os.pidfd_open."""
    return check(LIBC.syscall(SYS_PIDFD_OPEN, pid, 0))


def end_with_parent() -> None:
    check(LIBC.prctl(PR_SET_PDEATHSIG, int(signal.SIGKILL), 0, 0, 0))


def exit_process(status: int) -> None:
    """Unlike os._exit, this runs the exit handlers of compiled libraries, and flushes their streams."""
    ctypes.pythonapi.exit(status)  # keeps the interpreter's lock, so daemon threads do not run meanwhile


def adopt_orphans() -> None:
    check(LIBC.prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0))


def kill_descendants() -> None:
    """Kills the children, and then those that this process adopts from them."""
    while pids := children():
        for pid in pids:
            os.kill(pid, signal.SIGKILL)
            os.waitpid(pid, 0)


def children() -> list[int]:
    found = []
    for name in filter(str.isdigit, os.listdir("/proc")):
        with contextlib.suppress(OSError):  # the process has ended
            if f"\nPPid:\t{os.getpid()}\n" in process.read(f"/proc/{name}/status"):
                found.append(int(name))
    return found


def is_current(namespace: int, kind: str) -> bool:
    return os.path.samestat(os.fstat(namespace), os.stat("/proc/self/ns/" + kind))


def join(namespace: int, kind: str) -> None:
    if not is_current(namespace, kind):
        check(LIBC.setns(namespace, 0))


def enter_namespaces(mounts: int, users: int) -> None:
    if is_current(users, "user"):
        join(mounts, "mnt")
        return

    # An ordinary user's mounts belong to the parent of the call's user namespace.
    owner = fcntl.ioctl(mounts, NS_GET_USERNS)
    join(owner, "user")
    os.close(owner)
    join(mounts, "mnt")
    join(users, "user")

    # Joining has granted all capabilities, with which a script could write to read-only files.
    check(LIBC.capset((ctypes.c_uint32 * 2)(CAPABILITY_VERSION_3, 0), (ctypes.c_uint32 * 6)()))
