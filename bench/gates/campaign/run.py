"""Runs a campaign over a real S3 server with a faulty generator, kills gate machines, and checks the export.

    PYTHONPATH=python/src python3 bench/gates/campaign/run.py [SAMPLES [FALSE_REJECTIONS]]

It needs hone on the PATH, numpy and Pillow, and takes a few minutes.
"""

import json
import os
import random
import re
import socket
import subprocess
import sys
import tempfile
import time
from collections import Counter
from contextlib import ExitStack
from pathlib import Path
from typing import Any

from check import check

from generator import GAIN, render

HERE = Path(__file__).resolve().parent
LAKE = "s3://lake"
SPACE = "name: discs\nfactors:\n  - {name: light, kind: categorical, levels: {dark: 0.25, day: 0.75}}\n"
GATES = "format,blank,{labels: {geometry: modal}},{artifacts: {reference: valid, by: [light]}},duplicates"


def free_address() -> str:
    with socket.socket() as s:
        s.bind(("127.0.0.1", 0))
        return f"127.0.0.1:{s.getsockname()[1]}"


def hone(*arguments: str) -> Any:
    """Runs a command, and returns its JSON output."""
    return json.loads(subprocess.run(["hone", *arguments, "-o", "json"], check=True, stdout=subprocess.PIPE).stdout)


def start(stack: ExitStack, name: str, *command: str) -> subprocess.Popen[bytes]:
    """Starts a process that logs to NAME.log, and is killed when the stack is closed."""
    with open(f"{name}.log", "ab") as log:
        process = subprocess.Popen(command, stdout=log, stderr=log)
    stack.callback(process.wait)
    stack.callback(process.kill)
    return process


def start_cluster(stack: ExitStack) -> None:
    """Starts the S3 server, Hone's server and two workers."""
    store = free_address()
    server = free_address()

    # The processes use only the local S3 server, whatever AWS settings the caller has.
    for name in [name for name in os.environ if name.startswith("AWS_")]:
        del os.environ[name]
    os.environ.update(AWS_ENDPOINT_URL=f"http://{store}", AWS_ACCESS_KEY_ID="bench", AWS_SECRET_ACCESS_KEY="bench")
    os.environ.update(AWS_EC2_METADATA_DISABLED="true", AWS_CONFIG_FILE=os.devnull, HONE_SERVER=server)

    tool = str(HERE.parents[2] / ".ci/tool")
    subprocess.run([tool, "versitygw", "--version"], check=True, stdout=subprocess.DEVNULL)
    Path("buckets/lake").mkdir(parents=True)
    start(stack, "store", tool, "versitygw", "--port", store, "--quiet", "posix", os.path.abspath("buckets"))
    time.sleep(1)

    start(stack, "server", "hone", "serve", "--data", "server", "--listen", server, "--lake", LAKE)
    for _ in range(300):  # wait for the server, for a minute or so
        if subprocess.run(["hone", "status"], check=False, capture_output=True).returncode == 0:
            break
        time.sleep(0.2)

    generator = f"discs={sys.executable} {HERE / 'generator.py'} {os.path.abspath('faults')}"
    for name in ("w1", "w2"):
        start(stack, name, "hone", "work", "--name", name, "--data", name, "--generator-cmd", generator)


def import_reference(count: int) -> None:
    """Imports count valid images per level of light, with seeds that the campaign does not use."""
    Path("space.yaml").write_text(SPACE)
    hone("space", "put", "space.yaml")
    for level, light in enumerate(GAIN):
        Path("valid", light).mkdir(parents=True)
        for seed in range(level * count, (level + 1) * count):
            Path("valid", light, f"{seed}.png").write_bytes(render(seed, light, None)["image.png"])
    hone("import", "valid", "--space", "discs", "--name", "valid", "--as", "png=image.png")


def run_campaign(stack: ExitStack, samples: int, false_rejections: float) -> int:
    """Runs the campaign and exports it, while one of three gate machines is killed every 5 s. Returns the kills."""

    def gate_machine(name: str) -> subprocess.Popen[bytes]:
        return start(stack, name, "hone", "gate", "work", "--name", name, "--lake", LAKE, "--slots", "2")

    machines = {name: gate_machine(name) for name in ("g1", "g2", "g3")}
    options = f"--space discs --generator discs --name faulty -n {samples} --quota-by light"
    options += f" --false-rejections {false_rejections}"
    make = start(stack, "make", "hone", "make", *options.split(), "--gates", GATES, "--yes", "--to", "export")

    rng = random.Random(1)
    kills = 0
    for _ in range(240):
        try:
            if make.wait(5) != 0:
                sys.exit(Path("make.log").read_text())
            return kills
        except subprocess.TimeoutExpired:
            name = rng.choice(sorted(machines))
            machines[name].kill()
            machines[name].wait()
            machines[name] = gate_machine(name)
            kills += 1
    sys.exit("the campaign did not end in 20 minutes")


def report_rejections() -> None:
    """Prints the planted faults and the rejections. Exits unless each rejection has a gate and a reason."""
    planted = Counter(line.split(" ", 1)[1] for line in set(Path("faults").read_text().splitlines()))
    print(f"{planted.total()} faults planted: {dict(planted)}")

    rows = hone("sql", "SELECT gate, reason, judge FROM discs.verdicts")
    print(f"{len(rows)} rejections, by judge: {dict(Counter(row['judge'] or 'server' for row in rows))}")
    # Numbers become N, so that reasons which differ only in their figures count together.
    reasons = Counter(f"{row['gate']}: {re.sub(r'[0-9][0-9.,e+]*', 'N', row['reason'])}" for row in rows)
    for reason, count in reasons.most_common():
        print(f"{count:6} {reason}")

    counted = hone("sql", "SELECT rejected FROM campaigns")[0]["rejected"]
    if counted != len(rows) or not all(row["gate"] and row["reason"] for row in rows):
        sys.exit(f"not all of {counted} rejections are explained")


def main() -> None:
    # A multiple of 4, so that the quotas of 25 % and 75 % are whole numbers.
    samples = int(sys.argv[1]) // 4 * 4 if len(sys.argv) > 1 else 4000
    false_rejections = float(sys.argv[2]) if len(sys.argv) > 2 else 0.01
    os.environ["PYTHONPATH"] = str(HERE.parents[2] / "python/src")
    os.environ.update(ROOT_ACCESS_KEY="bench", ROOT_SECRET_KEY="bench", OPENBLAS_NUM_THREADS="1")
    with tempfile.TemporaryDirectory() as directory, ExitStack() as stack:
        os.chdir(directory)
        start_cluster(stack)
        import_reference(round(10 / false_rejections))  # a lower rate needs more references
        kills = run_campaign(stack, samples, false_rejections)
        print(f"{kills} gate machines killed")
        report_rejections()

        stack.close()
        exported = check(Path("export"))
        print(f"exported without a fault: {dict(exported)}")
        if exported != {"dark": samples // 4, "day": samples // 4 * 3}:
            sys.exit("the quotas are not exact")


if __name__ == "__main__":
    main()
