"""What a release of the package offered, trainings and generators still find."""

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
RECORDED = ROOT / "tests" / "released" / "testdata"


@pytest.fixture(scope="module", params=["python.zip", *sorted(path.name for path in RECORDED.glob("python.*.zip"))])
def released(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Path:
    """The package of each release."""
    folder = tmp_path_factory.mktemp("released")
    with ZipFile(RECORDED / request.param) as archive:
        archive.extractall(folder)
    return folder


def test_names_and_arguments_are_kept(released: Path) -> None:
    before = griffe.load("hone", search_paths=[released])
    now = griffe.load("hone", search_paths=[ROOT / "python" / "src"])
    assert "Run" in before.members
    style = griffe.ExplanationStyle("markdown")
    broken = [change.explain(style) for change in griffe.find_breaking_changes(before, now)]
    assert not broken, (
        "Trainings, generators and gates that were written for a release fail with this package. Keep the name and its "
        "arguments, and have them raise a DeprecationWarning that says what to write instead:\n" + "\n".join(broken)
    )


def test_a_job_with_the_released_package_works(released: Path, server: Server) -> None:
    """After a server upgrade, training jobs keep working with their old package."""
    environment = {**os.environ, "PYTHONPATH": str(released), "HONE_SERVER": server.url}
    subprocess.run([sys.executable, "-c", JOB], env=environment, check=True, timeout=300)
    assert server.client.sealed("released@1")
