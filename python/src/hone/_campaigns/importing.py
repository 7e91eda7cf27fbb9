"""Imports a folder through ``hone import``, so that Python and the command line read folders by the same rules."""

from __future__ import annotations

import json
import os
import subprocess

from .._http.transport import Transport
from .._utils.binary import find_binary
from ..errors import HoneError, log

PROGRESS = "Hashing and packing"
_ROUTINE = (PROGRESS, "using the only space")  # the lines on standard error that say nothing about the folder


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

    imported = json.loads(result.stdout)
    notes = [line for line in result.stderr.splitlines() if not line.startswith(_ROUTINE)] + imported.get("notes", [])
    if imported.get("left_out"):
        notes.append(f"left out {imported['left_out']} files, such as {imported['left_out_files'][0]}")
    for note in notes:
        log.warning("import of %s: %s", folder, note)
    return f"{imported['name']}@{imported['version']}"
