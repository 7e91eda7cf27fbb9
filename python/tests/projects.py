"""The example projects under hone run, outside the checkout."""

import os
import shutil
import subprocess
import sys
from pathlib import Path

from servers import ROOT


class Project:
    """A copy of an example's source files. Its commands find this Python as python3, and the binary as hone."""

    def __init__(self, example: str, binary: str, directory: Path) -> None:
        self.folder, self._bin = directory / f"my {example}", directory / "bin"
        outputs = shutil.ignore_patterns(".*", "__pycache__", "data", "models", "tiny", "report.html")
        shutil.copytree(ROOT / "examples" / example, self.folder, ignore=outputs)
        self._bin.mkdir()
        (self._bin / "hone").symlink_to(Path(binary).resolve())

    def edit(self, name: str, old: str, new: str) -> None:
        text = (self.folder / name).read_text()
        assert old in text
        (self.folder / name).write_text(text.replace(old, new))

    def run(self, server: str = "", **variables: str) -> subprocess.CompletedProcess[str]:
        """Runs the project on a server, or on its own."""
        path = os.pathsep.join([str(self._bin), str(Path(sys.executable).parent), os.environ["PATH"]])
        environment = os.environ | {"PATH": path, "HONE_SERVER": server} | variables
        command = [
            "hone",
            "run",
            str(self.folder),
            "--output",
            "json",
            *([] if server else ["--listen", "127.0.0.1:0"]),
        ]
        return subprocess.run(command, env=environment, capture_output=True, text=True, check=False, timeout=600)
