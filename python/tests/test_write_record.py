"""A generator tells its worker which files of the project it writes."""

import os
import subprocess
import sys

import pytest

from hone._programs.writes import MAX_NEW_OF_TYPE


@pytest.fixture
def recorded_by(tmp_path):
    """Runs a program as a worker does, and returns the paths in the record."""
    record = tmp_path / ".hone/writes.txt"
    variables = {"HONE_WRITE_RECORD": str(record), "HONE_WRITE_RECORD_EXCEPT": str(tmp_path / "samples")}
    variables["PYTHONPATH"] = os.pathsep.join(map(os.path.abspath, sys.path))
    (tmp_path / "samples").mkdir()
    (tmp_path / "input.txt").write_text("wood")

    def run(program):
        command = [sys.executable, "-c", f"import hone, os\n{program}"]
        subprocess.run(command, cwd=tmp_path, env=os.environ | variables, check=True)
        return record.read_text().split() if record.exists() else []

    return run


@pytest.mark.parametrize(
    ("program", "expected"),
    [
        ("open('input.txt').read(); open('samples/0.png', 'w'); open(os.devnull, 'w')", []),
        ("open('usage.csv', 'a'); open('usage.csv', 'a')", ["usage.csv"]),
        ("open('part', 'w'); os.replace('part', 'index.json')", ["part", "index.json"]),
        ("os.chdir('samples'); os.remove('../input.txt')", ["input.txt"]),
    ],
)
def test_only_changes_of_the_project_are_recorded(recorded_by, program, expected):
    assert recorded_by(program) == expected


def test_a_growing_cache_does_not_fill_the_record(recorded_by):
    assert len(recorded_by("for n in range(100): open(f'{n}.npy', 'w')")) == MAX_NEW_OF_TYPE
