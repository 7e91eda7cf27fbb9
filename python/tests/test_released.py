"""What the latest release of the package offered, trainings and generators still find."""

import os
import subprocess
import sys
from pathlib import Path
from zipfile import ZipFile

import griffe
import pytest

from servers import ROOT, Server

JOB = """
import hone

data = hone.dataset("made")
with hone.Run(space="shapes", model="released@1") as run:
    for sample in data:
        run.log({"sample": sample, "correct": bool(sample.members)})
assert len(data) == run.posted > 0, (len(data), run.posted)
"""
DUMP = """
import pickle, sys, hone

data = hone.dataset("made")
sample = next(iter(data))
with open(sys.argv[1], "wb") as file:
    pickle.dump((hone.Round("made", 1), hone.Client(), data, sample, sample.digest, hone.HoneError("no lamp")), file)
"""
LOAD = """
import pickle, sys, hone

with open(sys.argv[1], "rb") as file:
    round, client, data, sample, digest, error = pickle.load(file)
assert round == hone.Round("made", 1)
assert isinstance(sample, hone.Sample) and sample.digest == digest and sample.members
assert client.campaign("made") and data[0].scenario == sample.scenario
assert isinstance(error, hone.HoneError)
"""
CURRENT = ROOT / "python" / "src"
RECORDED = ROOT / "tests" / "released" / "testdata"


@pytest.fixture(scope="module")
def released(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """The package of the latest release."""
    folder = tmp_path_factory.mktemp("released")
    with ZipFile(RECORDED / "python.zip") as archive:
        archive.extractall(folder)
    return folder


def run_with(package_folder: Path, program: str, *arguments: str, **environment: str) -> None:
    """Runs a program in a fresh interpreter, which imports hone from the folder."""
    environment = {**os.environ, **environment, "PYTHONPATH": str(package_folder)}
    subprocess.run([sys.executable, "-c", program, *arguments], env=environment, check=True, timeout=300)


def test_released_imports_pass_a_type_checker(released: Path, tmp_path: Path) -> None:
    names = griffe.load("hone", search_paths=[released]).exports
    (tmp_path / "program.py").write_text(f"from hone import {', '.join(names)}")

    # Errors in the package itself are silenced, as they are for an installed package.
    options = ["--strict", "--follow-imports=silent", "--no-site-packages"]
    environment = {**os.environ, "MYPYPATH": str(CURRENT)}
    subprocess.run([sys.executable, "-m", "mypy", *options, "program.py"], cwd=tmp_path, env=environment, check=True)


def test_pickles_of_the_latest_release_load(released: Path, server: Server, tmp_path: Path) -> None:
    file = str(tmp_path / "checkpoint.pickle")
    run_with(released, DUMP, file, HONE_SERVER=server.url)
    run_with(CURRENT, LOAD, file, HONE_SERVER=server.url)


def test_names_and_arguments_are_kept(released: Path) -> None:
    before = griffe.load("hone", search_paths=[released])
    now = griffe.load("hone", search_paths=[CURRENT])
    assert "Run" in before.members
    style = griffe.ExplanationStyle("markdown")
    changes = griffe.find_breaking_changes(before, now)

    # The first section of the page is that of the next release.
    steps = (ROOT / "docs" / "upgrading.md").read_text().split("\n## ")[1]
    documented = [change for change in changes if is_documented(change, before)]
    broken = [change.explain(style) for change in documented if f"{name_of(change)}`" not in steps]
    assert not broken, "Keep these names or, if users gain, name them in docs/upgrading.md:\n" + "\n".join(broken)


def is_documented(change: griffe.Breakage, package: griffe.Module) -> bool:
    """Whether a change is to a name that ``hone`` itself exports, or to a member of such a class."""
    if isinstance(change, griffe.ClassRemovedBaseBreakage) and str(change.old_value[0]).startswith("_"):
        return False  # the base is private, and its members are compared as those of the class
    return any(part in package.exports for part in change.obj.path.split(".")[-2:] if part != "hone")


def name_of(change: griffe.Breakage) -> str:
    """The parameter that has changed, or else the function or class."""
    return change.old_value.name if isinstance(change.old_value, griffe.Parameter) else change.obj.name


def test_a_job_with_the_released_package_works(released: Path, server: Server) -> None:
    """After a server upgrade, training jobs keep working with their old package."""
    run_with(released, JOB, HONE_SERVER=server.url)
    assert server.client.sealed("released@1")
