#!/usr/bin/env python3
"""Prints the public names that a change adds: Python names, commands, flags and routes.

The next release promises to keep these names, so a reviewer should see them while they can still be made private.
The change is counted from the base commit of .ci/changed.
"""

import re
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent

# TestCLIPage keeps this page equal to the commands' help, and TestEveryCommandsRoute keeps these lists of routes equal
# to the server's. Reading them needs no build of either commit.
CLI_PAGE = "docs/cli.md"
ROUTE_LISTS = "tests/integration/routes_test.go"

# One process cannot import two versions of a package, so this program runs once for each.
LIST_PYTHON_NAMES = """
import hone

for name in hone.__all__:
    print(f"hone.{name}")
    value = getattr(hone, name)
    if isinstance(value, type):
        for member in [*dir(value), *getattr(value, "__annotations__", ())]:
            if not member.startswith("_"):
                print(f"hone.{name}.{member}")
"""


def words_of(*command: str | Path, folder: Path = ROOT) -> list[str]:
    """Runs a command, and returns the words that it prints."""
    return subprocess.check_output(command, cwd=folder, text=True).split()


def python_names(tree: Path) -> list[str]:
    return words_of(sys.executable, "-B", "-c", LIST_PYTHON_NAMES, folder=tree / "python/src")


def commands_and_flags(tree: Path) -> Iterator[str]:
    command = "hone"
    for line in (tree / CLI_PAGE).read_text(encoding="utf-8").splitlines():
        if heading := re.fullmatch(r"#+ (hone .*)", line):
            command = heading[1]
            yield command
        elif row := re.match(r"\| `(-[^`]*)`", line):
            yield from (f"{command} {flag}" for flag in re.findall(r"(?:^|, )(-[\w-]+)", row[1]))


def routes(tree: Path) -> list[str]:
    return re.findall(r'"([A-Z]+ /[^"]*)"', (tree / ROUTE_LISTS).read_text(encoding="utf-8"))


def main() -> None:
    [commit] = words_of(".ci/changed", "--base")
    archive = subprocess.check_output(["git", "archive", commit, "python/src", CLI_PAGE, ROUTE_LISTS], cwd=ROOT)

    with tempfile.TemporaryDirectory() as base:
        subprocess.run(["tar", "-x", "-C", base], input=archive, check=True)
        for kind, names_in in [
            ("Python names", python_names),
            ("commands and flags", commands_and_flags),
            ("routes", routes),
        ]:
            added = set(names_in(ROOT)) - set(names_in(Path(base)))
            print(f"new {kind}: {len(added)}", *sorted(added), sep="\n    ")


if __name__ == "__main__":
    main()
