#!/usr/bin/env python3
"""Repeats tests under load, to find those that fail by chance. Every failure counts: nothing is retried.

    .ci/stress.py                                       # the tests that your changes add or edit, except large ones
    .ci/stress.py --runs 20 ./...                       # the small tests of these Go packages
    .ci/stress.py --runs 50 --race --run TestX ./ingest

The load is other repetitions: twice as many processes run as there are cores. Repetition N has the RAPID_SEED N.
The output of each failed process is kept in HONE_TEST_LOGS, by default .ci/logs.
"""

import argparse
import ast
import os
import random
import re
import subprocess
import sys
import tempfile
import time
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent
LOGS = Path(os.environ.get("HONE_TEST_LOGS", ROOT / ".ci/logs"))

GO_TEST = re.compile(r"^func (Test\w+)\(t \*testing\.T\) \{(?:[^\n]*\}$|.*?^\})", re.MULTILINE | re.DOTALL)
IS_LARGE = re.compile(r"long\.(Large|OnlyExhaustive)\(t\)|pytest\.mark\.large")
MAX_TIMED_TESTS = 30  # a renamed package can change hundreds, and even one run of each would exceed --seconds
NO_TESTS_COLLECTED = 5  # pytest's exit code
FAILED_TEST = re.compile(r"^(?:--- FAIL:|FAILED) (\S+)", re.MULTILINE)


@dataclass(frozen=True)
class Suite:
    """A command that runs some tests of one directory."""

    name: str
    directory: str
    command: list[str]


def output_of(*command: str) -> str:
    return subprocess.run(command, cwd=ROOT, check=True, stdout=subprocess.PIPE, text=True).stdout


def tests_in(path: str, source: str) -> dict[tuple[str, str], str]:
    """Returns each test's source, by its directory and its name. A Go test keeps both if it moves to another file."""
    if path.endswith("_test.go"):
        return {(os.path.dirname(path) or ".", match[1]): match[0] for match in GO_TEST.finditer(source)}

    tests: dict[tuple[str, str], str] = {}
    if re.fullmatch(r"python/tests/test_\w+\.py", path):
        for node in ast.parse(source).body:
            if isinstance(node, ast.FunctionDef) and node.name.startswith("test_"):
                tests["python", f"{path.removeprefix('python/')}::{node.name}"] = ast.unparse(node)
    return tests


def changed_tests() -> dict[str, list[str]]:
    """Returns the names of the new and edited tests that are not large, by directory."""
    base = output_of(".ci/changed", "--base").strip()
    before: dict[tuple[str, str], str] = {}
    after: dict[tuple[str, str], str] = {}
    for path in output_of(".ci/changed").splitlines():
        if not path.endswith(("_test.go", ".py")) or path.startswith((".", "bench/peers/")):  # outside the module
            continue
        earlier = subprocess.run(["git", "show", f"{base}:{path}"], cwd=ROOT, check=False, capture_output=True)
        before |= tests_in(path, earlier.stdout.decode())
        if (ROOT / path).exists():
            after |= tests_in(path, (ROOT / path).read_text())

    changed: dict[str, list[str]] = {}
    for (directory, name), source in after.items():
        if source != before.get((directory, name)) and not IS_LARGE.search(source):
            changed.setdefault(directory, []).append(name)
    return changed


def sample_of(tests: dict[str, list[str]], count: int) -> dict[str, list[str]]:
    """Returns at most count of the tests, and always the same ones."""
    pairs = [(directory, name) for directory in sorted(tests) for name in tests[directory]]
    if len(pairs) <= count:
        return tests

    print(f"{count} of the {len(pairs)} new or changed tests are repeated", flush=True)
    sample: dict[str, list[str]] = {}
    for directory, name in random.Random(1).sample(pairs, count):
        sample.setdefault(directory, []).append(name)
    return sample


def go_suites(directory: str, pattern: str, arguments: argparse.Namespace, binaries: Path) -> list[Suite]:
    """Compiles a package's tests. The list is empty if the package has none on this system."""
    binary = binaries / (directory.replace("/", "_") + ".test")
    build_flags = ["-race"] if arguments.race else []
    output_of("go", "test", "-c", "-vet=off", *build_flags, f"-o={binary}", f"./{directory}")

    command = [str(binary), "-test.timeout=30m", f"-test.run={pattern}", f"-test.short={arguments.race}"]
    return [Suite(directory, directory, command)] if binary.exists() else []


def python_suites(tests: list[str]) -> list[Suite]:
    """Runs tests, each given as FILE::NAME, in the environment of the stage python, and if needed of clients."""
    files = sorted({test.partition("::")[0] for test in tests})
    # pytest rejects FILE::NAME if it skips the whole file.
    options = ["-p", "no:cacheprovider", "-k", " or ".join(test.partition("::")[2] for test in tests)]

    venv = output_of(".ci/venv", "python", "-r", "python/requirements-dev.txt").strip()
    suites = [Suite("python", "python", [f"{venv}/bin/python", "-m", "pytest", *options, *files])]
    if set(files) & set(output_of(".ci/clients", "--files").splitlines()):
        output_of(".ci/clients", "--download")
        suites.append(Suite("clients", "python", [str(ROOT / ".ci/clients"), *options]))
    return suites


def select_suites(arguments: argparse.Namespace, binaries: Path) -> list[Suite]:
    suites: list[Suite] = []
    if arguments.packages:
        template = "{{if or .TestGoFiles .XTestGoFiles}}{{.Dir}}{{end}}"
        for path in output_of("go", "list", "-f", template, *arguments.packages).split("\n"):
            if path:
                suites += go_suites(os.path.relpath(path, ROOT), arguments.run, arguments, binaries)
        return suites

    tests = changed_tests()
    if arguments.seconds < float("inf"):
        tests = sample_of(tests, MAX_TIMED_TESTS)
    for directory, names in sorted(tests.items()):
        print(f"{directory}: {len(names)} new or changed", flush=True)
        if directory == "python":
            suites += python_suites(names)
        else:
            suites += go_suites(directory, f"^({'|'.join(names)})$", arguments, binaries)
    return suites


def run_suite(suite: Suite, repetition: int) -> list[str] | None:
    """Runs a suite once. Returns the names of the tests that failed, or None if pytest ran no test."""
    name = f"{suite.name.replace('/', '_')}.{repetition}"
    environment = {**os.environ, "RAPID_SEED": str(repetition), "HONE_TEST_LOGS": str(LOGS / name)}
    finished = subprocess.run(
        suite.command,
        cwd=ROOT / suite.directory,
        env=environment,
        check=False,
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
    )
    if finished.returncode == 0:
        return []
    if suite.directory == "python" and finished.returncode == NO_TESTS_COLLECTED:
        if repetition == 1:  # no failure, because a test needs only one of the two environments
            print(f"{suite.name}: none of the changed tests runs in this environment", flush=True)
        return None

    text = finished.stdout.decode(errors="replace")
    log = LOGS / f"{name}.log"
    LOGS.mkdir(parents=True, exist_ok=True)
    log.write_text(text)
    print(f"FAIL {suite.name}, with RAPID_SEED={repetition}; {log} ends:\n{text[-6000:]}", flush=True)

    tests = FAILED_TEST.findall(text) or [f"(exit code {finished.returncode})"]
    return [f"{suite.name} {test}" for test in tests]


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("packages", nargs="*", help="Go packages")
    parser.add_argument("--run", default="", help="selects tests of those packages, as in go test")
    parser.add_argument("--race", action="store_true", help="as in the stage race: with -race and -short")
    parser.add_argument("--runs", type=int, default=10, help="repetitions (default 10)")
    parser.add_argument("--seconds", type=float, default=float("inf"), help="after this time, no test is repeated")
    arguments = parser.parse_args()

    with tempfile.TemporaryDirectory() as binaries:
        suites = select_suites(arguments, Path(binaries))
        deadline = time.monotonic() + arguments.seconds

        def run_unless_late(job: tuple[Suite, int]) -> list[str] | None:
            suite, repetition = job
            is_late = repetition > 1 and time.monotonic() > deadline
            return None if is_late else run_suite(suite, repetition)

        # The first repetition ends before any other starts, so that a slow suite does not start several times.
        results: list[list[str]] = []
        with ThreadPoolExecutor(2 * (os.cpu_count() or 1)) as pool:
            for repetitions in ([1], range(2, arguments.runs + 1)):
                jobs = [(suite, repetition) for repetition in repetitions for suite in suites]
                results += [result for result in pool.map(run_unless_late, jobs) if result is not None]

    failures = Counter(test for result in results for test in result)
    for test, count in failures.most_common():
        print(f"{count} failed: {test}")
    print(f"{len(results)} runs of {len(suites)} suites, {failures.total()} failures")
    return 1 if failures else 0


if __name__ == "__main__":
    sys.exit(main())
