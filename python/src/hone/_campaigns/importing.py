"""Imports a folder through ``hone import``, so that Python and the command line read folders by the same rules."""

from __future__ import annotations

import json
import os
import subprocess

from .._http.transport import Transport
from .._utils.binary import find_binary
from ..errors import HoneError, log


def import_folder(client: Transport, folder: str | os.PathLike[str], flags: dict[str, str]) -> str:
    """Returns the dataset version that has the folder's content. Empty flags are omitted."""
    command = [find_binary("import_folder"), "import", "--output=json"]
    command += [f"--{flag}={value}" for flag, value in flags.items() if value]
    command.append(os.path.abspath(folder))

    # Credentials go through the environment, because other users can read a command line.
    server, _, token = client.made_of()
    environment = os.environ | {"HONE_SERVER": server, "HONE_TOKEN": token}
    environment.pop("HONE_TOKEN_FILE", None)
    result = subprocess.run(
        command,
        env=environment,
        stdin=subprocess.DEVNULL,
        capture_output=True,
        encoding="utf-8",
        errors="replace",
        check=False,
    )

    if result.returncode:
        raise HoneError(result.stderr.strip().removeprefix("hone: "))
    for line in result.stderr.splitlines():
        log.warning("import of %s: %s", folder, line)

    imported = json.loads(result.stdout)
    return f"{imported['name']}@{imported['version']}"
