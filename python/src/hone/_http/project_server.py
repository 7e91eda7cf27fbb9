"""Finds the server of the project that contains the working directory, by the rules of the command ``hone``.

The Go packages runner/project and runner/generation/embedded define those rules, and write the files.
"""

from __future__ import annotations

import os
import subprocess
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path
from typing import IO

from .._utils.binary import find_binary
from ..errors import HoneError, Unavailable
from .query_result import FORMATS


@dataclass(frozen=True)
class ProjectServer:
    """The server of a project's data, which runs only during a command."""

    state: Path  # the folder .hone

    @classmethod
    def find(cls) -> ProjectServer | None:
        """Returns None outside a project, and in one that has no data yet."""
        with suppress(OSError):  # the working directory may be deleted, and a parent closed to this user
            here = Path.cwd()
            root = next(filter(_is_root, (here, *here.parents)), here)
            state = root / ".hone"
            # Another user's state in a shared folder, such as /tmp, could direct the client to any server.
            if (state / "server").exists() and (root == here or state.lstat().st_uid == os.geteuid()):
                return cls(state)
        return None

    def address(self) -> str:
        """The server's URL, or "" if it is not running. A killed command leaves its file, but not its lock."""
        for name, lock in (("kept", "kept"), ("served", "served"), ("address", ".")):
            with suppress(OSError):
                url = (self.state / name).read_text()
                if url and _is_locked(self.state / lock):
                    return url
        return ""

    def token(self) -> str:
        """The server has a token only if it listens beyond loopback."""
        with suppress(FileNotFoundError):
            return (self.state / "server" / "operator.token").read_text().strip()
        return ""

    def stopped(self) -> Unavailable:
        return Unavailable(
            f"the server of the project in {self.state.parent} is not running: start it there with hone open, or with "
            "hone serve --data .hone/server. To use another server, pass its address or set HONE_SERVER"
        )

    @contextmanager
    def query(self, query: str, media_type: str) -> Iterator[IO[bytes]]:
        """The whole output of ``hone sql``, which starts the server for as long as the query takes."""
        output = next(suffix[1:] for suffix, known in FORMATS.items() if known == media_type)
        with tempfile.TemporaryFile() as rows:
            result = subprocess.run(
                [find_binary("a query of a project whose server is not running"), "sql", "--output", output, "-"],
                cwd=self.state.parent,
                env={name: value for name, value in os.environ.items() if name != "HONE_SERVER"},
                input=query.encode(),
                stdout=rows,
                stderr=subprocess.PIPE,
                check=False,
            )
            if result.returncode:
                raise HoneError(result.stderr.decode(errors="replace").strip().split("hone: ", 1)[-1])
            rows.seek(0)
            yield rows


def _is_root(folder: Path) -> bool:
    def has_any(*names: str) -> bool:
        return any((folder / name).exists() for name in names)

    has_scripts = has_any("generator.py") and has_any("campaign.yaml", "campaign.yml")
    return has_scripts or has_any(".hone", "hone.yaml", "hone.yml")


def _is_locked(path: Path) -> bool:
    import fcntl  # Windows lacks it, and has no projects

    descriptor = os.open(path, os.O_RDONLY)
    try:
        fcntl.flock(descriptor, fcntl.LOCK_SH | fcntl.LOCK_NB)
    except BlockingIOError:
        return True
    finally:
        os.close(descriptor)
    return False
