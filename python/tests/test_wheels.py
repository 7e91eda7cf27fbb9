"""What pip installs: the package with the program hone, or the package alone."""

import os
import subprocess
import sys
from email.message import Message
from email.parser import Parser
from pathlib import Path
from zipfile import ZipFile

import pytest

from servers import ROOT

PROGRAM = '#!/bin/sh\necho "hone $*"\nexit 7\n'


def build(project: Path, to: Path, **environment: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run(
        [sys.executable, "-m", "hatchling", "build", "--target", "wheel", "--directory", str(to)],
        cwd=project,
        env={**os.environ, **environment},
        capture_output=True,
        text=True,
        check=False,
    )


def install(wheel: Path, to: Path) -> None:
    pip = [sys.executable, "-m", "pip", "--quiet", "--disable-pip-version-check", "install", "--no-index", "--no-deps"]
    subprocess.run([*pip, "--target", str(to), str(wheel)], check=True)


def python_m_hone(installed: Path) -> subprocess.CompletedProcess[str]:
    environment = {**os.environ, "PYTHONPATH": str(installed)}
    command = [sys.executable, "-m", "hone", "status", "--stale"]
    return subprocess.run(command, env=environment, cwd=installed, capture_output=True, text=True, check=False)


def described(wheel: Path) -> Message:
    with ZipFile(wheel) as archive:
        name = next(name for name in archive.namelist() if name.endswith(".dist-info/METADATA"))
        licence = archive.read(name.replace("METADATA", "licenses/LICENSE"))
        assert licence == (ROOT / "LICENSE").read_bytes()
        return Parser().parsestr(archive.read(name).decode())


@pytest.fixture(scope="module")
def alone(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """The wheel of the package alone."""
    folder = tmp_path_factory.mktemp("alone")
    built = build(ROOT / "python", folder)
    assert built.returncode == 0, built.stderr
    return next(folder.glob("*.whl"))


def test_the_package_brings_the_program(alone: Path, tmp_path: Path) -> None:
    program = tmp_path / "built"
    program.write_text(PROGRAM)
    program.chmod(0o755)
    built = build(ROOT, tmp_path, HONE_BINARY=str(program))
    assert built.returncode == 0, built.stderr
    (wheel,) = tmp_path.glob("*.whl")
    assert not wheel.name.endswith("-any.whl")  # it fits one platform
    ours, theirs = described(wheel), described(alone)
    for field in ("Name", "Version", "License-Expression", "Classifier"):
        assert ours.get_all(field) == theirs.get_all(field)
    assert (ours["Requires-Python"], theirs["Requires-Python"]) == (">=3.14", ">=3.11")

    install(wheel, tmp_path / "there")
    (licences,) = (tmp_path / "there").glob("*.dist-info/*/THIRD_PARTY")
    assert "github.com/duckdb/duckdb-go/" in licences.read_text()
    answer = python_m_hone(tmp_path / "there")
    assert (answer.returncode, answer.stdout) == (7, "hone status --stale\n")


def test_the_package_alone_says_that_it_has_no_program(alone: Path, tmp_path: Path) -> None:
    assert alone.name.endswith("-py3-none-any.whl")
    install(alone, tmp_path)
    answer = python_m_hone(tmp_path)
    assert answer.returncode == 1
    assert "without the hone binary" in answer.stderr


def test_without_go_it_says_what_is_missing(tmp_path: Path) -> None:
    tools = tmp_path / "bin"
    tools.mkdir()
    for tool in ("bash", "basename", "dirname", "mkdir", "sed", "git"):
        place = next(Path(folder, tool) for folder in os.get_exec_path() if Path(folder, tool).exists())
        (tools / tool).symlink_to(place)
    built = build(ROOT, tmp_path / "wheels", PATH=str(tools), HONE_BINARY="")
    assert built.returncode != 0
    assert "there is no go: install it" in built.stderr
    assert "pip install ./python" in built.stderr
    assert "Traceback" not in built.stderr
    assert not list(tmp_path.rglob("*.whl"))


def test_a_program_that_is_none_is_refused(tmp_path: Path) -> None:
    built = build(ROOT, tmp_path, HONE_BINARY=str(tmp_path))
    assert built.returncode != 0
    assert f"HONE_BINARY names {tmp_path}, which is not an executable" in built.stderr
