"""A hatchling build hook that adds the hone binary to the wheel that pyproject.toml describes.

HONE_BINARY names a prebuilt binary. Otherwise deploy/build builds one.
"""

from __future__ import annotations

import os
import subprocess
import sysconfig
import tempfile
from pathlib import Path
from typing import Any

from hatchling.builders.hooks.plugin.interface import BuildHookInterface

ALONE = "The Python package by itself needs no Go: install this repository's python folder (pip install ./python)."


class Program(BuildHookInterface[Any]):
    """Adds the binary as a script of the wheel, so that pip installs it on the PATH unchanged."""

    def initialize(self, version: str, build_data: dict[str, Any]) -> None:  # noqa: ARG002
        self.made = tempfile.TemporaryDirectory(prefix="hone-")
        if self.target_name == "sdist":
            commit = self.commit()
            if commit:
                note = Path(self.made.name, "COMMIT")
                note.write_text(commit)
                build_data["force_include"][str(note)] = "COMMIT"
            return

        program = os.environ.get("HONE_BINARY") or self.build()
        if not (os.path.isfile(program) and os.access(program, os.X_OK)):
            self.app.abort(f"HONE_BINARY names {program}, which is not an executable")

        build_data["shared_scripts"][os.path.abspath(program)] = "hone"
        build_data["extra_metadata"][self.licences()] = "THIRD_PARTY"
        build_data["pure_python"] = False
        build_data["tag"] = f"py3-none-{sysconfig.get_platform().replace('-', '_').replace('.', '_')}"

    def finalize(self, version: str, build_data: dict[str, Any], artifact_path: str) -> None:  # noqa: ARG002
        self.made.cleanup()

    def build(self) -> str:
        program = os.path.join(self.made.name, "hone")
        try:
            built = subprocess.run([os.path.join(self.root, "deploy", "build"), program], check=False)
        except OSError as error:  # no bash
            self.app.abort(f"{error}\n{ALONE}")
        if built.returncode != 0:
            self.app.abort(f"The hone binary could not be built; see the error above. {ALONE}")
        return program

    def licences(self) -> str:
        """Writes a file with the licences of everything that is linked into the binary."""
        texts = os.path.join(self.made.name, "THIRD_PARTY")
        try:
            subprocess.run([os.path.join(self.root, "deploy", "licenses"), texts], check=True)
        except (OSError, subprocess.CalledProcessError) as error:
            self.app.abort(f"the licences of the binary's dependencies were not found: {error}\n{ALONE}")
        return texts

    def commit(self) -> str:
        """Returns this clone's commit, for later builds without git; empty if git cannot determine it."""
        try:
            command = ["git", "rev-parse", "--show-cdup", "HEAD"]
            result = subprocess.run(command, cwd=self.root, capture_output=True, text=True, check=False)
        except OSError:
            return ""

        # The first line is the path up to the repository's root, which is empty at the root itself.
        outside, _, commit = result.stdout.partition("\n")
        return "" if outside else commit.strip()  # an enclosing repository is a different project
