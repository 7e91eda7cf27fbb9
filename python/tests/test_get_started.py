"""The five pages of "Get started", typed into one shell as they are written."""

import os
import re
import signal
import socket
import subprocess
import sys
from contextlib import ExitStack, suppress
from pathlib import Path

import pytest

from servers import ROOT

pytest.importorskip("torch")

BLOCK = re.compile(r"^(<!-- unchecked: [^\n]*\n)?```(\w+)\n(.*?)^```$", re.DOTALL | re.MULTILINE)


def blocks(page):
    """The language and the text of each block that a reader uses."""
    found = BLOCK.findall((ROOT / "docs" / f"{page}.md").read_text(encoding="utf-8"))
    return [(language, text) for unchecked, language, text in found if not unchecked]


def as_commands(language, text):
    if language == "sh":
        return text
    if language == "sql":
        return f"hone sql - << 'BLOCK'\n{text}BLOCK\n"
    if file := re.match(r"# (\w+\.\w+)\n", text):
        return f"cat > {file[1]} << 'BLOCK'\n{text}BLOCK\n"
    return ""


def first_line_pattern(shown):
    """Trainings differ between machines, so only an output's first line must match, and with any figures."""
    line = next(line for line in shown.splitlines() if line != "...")
    words = (re.sub(r"\d+", r"\\d+", re.escape(word)) for word in line.split())
    return r"\s+".join(words).replace(re.escape("..."), ".*")


def reserve_ports(stack):
    """Reserves a server's two adjacent ports as `Server` does, and returns the first."""
    while True:
        first, second = stack.enter_context(socket.socket()), stack.enter_context(socket.socket())
        first.bind(("127.0.0.1", 0))
        port = first.getsockname()[1]
        with suppress(OSError):
            second.bind(("127.0.0.1", port + 1))
            for reservation in (first, second):
                reservation.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            return port


def run_in_shell(script, binary, folder):
    """Returns what the script has printed. Its background processes end with it."""
    script = "export HONE_LISTEN=127.0.0.1:7070 HONE_SERVER=127.0.0.1:7070\n" + script
    path = os.pathsep.join([str(Path(binary).parent), str(Path(sys.executable).parent), os.environ["PATH"]])
    environment = {**os.environ, "PATH": path, "PYTHONPATH": str(ROOT / "python/src"), "OMP_NUM_THREADS": "1"}

    with ExitStack() as stack:
        ports = {written: reserve_ports(stack) for written in ("7070", "7080", "7090")}
        script = re.sub(r"(?<=127.0.0.1:)70[789]0", lambda written: str(ports[written[0]]), script)
        log = stack.enter_context((folder / "log").open("w"))
        shell = subprocess.Popen(
            ["bash", "-ec", script], cwd=folder, env=environment, stdout=log, stderr=log, start_new_session=True
        )
        with suppress(subprocess.TimeoutExpired):
            shell.wait(timeout=1800)
        with suppress(ProcessLookupError):
            os.killpg(shell.pid, signal.SIGKILL)
        status = shell.wait()

    printed = (folder / "log").read_text(encoding="utf-8")
    assert status == 0, printed[-6000:]
    return printed


def follow(pages, binary, folder):
    """Runs the pages, checks their outputs, and returns plain DuckDB on the first server's lake."""
    steps = [block for page in pages for block in blocks(page)]
    script = "".join(f"{as_commands(*step)}echo END OF BLOCK\n" for step in steps)
    stop = "jobs -pr | xargs -r kill; wait"  # a server that stops brings its lake up to date
    outputs = run_in_shell(script + stop, binary, folder).split("END OF BLOCK\n")

    for (language, shown), printed in zip(steps[1:], outputs, strict=False):
        if language == "text":
            assert re.search(first_line_pattern(shown), printed, re.DOTALL), f"{shown}\nbut it is\n{printed}"

    lake = pytest.importorskip("duckdb").connect(config={"file_search_path": str(folder / "data/lake")})
    return lake.execute((folder / "data/lake/tables.sql").read_text(encoding="utf-8"))


def share(lake, condition, campaign, number):
    """The share of a round's training samples that meet a condition."""
    samples = f"signs.samples WHERE campaign = '{campaign}' AND round = {number} AND split = 'train'"
    return lake.sql(f"SELECT avg(({condition})::INT) FROM {samples}").fetchall()[0][0]


def test_a_pytorch_job_steers_the_readers_generator(binary, tmp_path):
    lake = follow(["first-campaign", "training-jobs", "analysts"], binary, tmp_path)

    assert share(lake, "radius < 4", "first", 2) > 1.3 * share(lake, "radius < 4", "first", 1)
    for query in (text for language, text in blocks("analysts") if language == "sql"):
        assert lake.sql(query).fetchall() or "verdicts" in query, query


@pytest.mark.large
def test_a_policy_protects_a_rare_risk_and_a_fleet_survives_its_leader(binary, tmp_path):
    lake = follow(["first-campaign", "training-jobs", "policies", "team"], binary, tmp_path)

    assert share(lake, "weather = 'snow'", "tuned", 3) >= 0.15
    assert share(lake, "radius < 4", "trial.mine", 3) > share(lake, "radius < 4", "trial.control", 3)
