"""Measures the CPU time of public generators under `hone make --like`, beside their own loops.

Run it in an environment with the example's requirements. It prints a row of a Markdown table for each block size.
"""

from __future__ import annotations

import argparse
import resource
import shlex
import subprocess
import tempfile
from pathlib import Path

# Each tool's own loop draws its parameters from about the ranges of the example's space.
OWN_LOOPS = {
    "trdg": "trdg --output_dir own --count {count} --name_format 2 --dict digits.txt --format 32 "
    "--blur 4 --random_blur --skew_angle 15 --random_skew --stroke_width 2",
    "synthtiger": "synthtiger --output own --count {count} --seed 1 template.py Digits config.yaml",
    "blender-yolo": "python3 render.py --out own --count {count} --seed 1",
}


def cpu_seconds(command: list[str], folder: Path) -> float:
    """The CPU time of a command and all its descendants."""
    before = resource.getrusage(resource.RUSAGE_CHILDREN)
    subprocess.run(command, cwd=folder, check=True, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    after = resource.getrusage(resource.RUSAGE_CHILDREN)
    return after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime


def prepare(hone: str, example: str, folder: Path) -> str:
    """Writes the example, and runs its setup once, so that it is not measured. Returns the photographs' folder."""
    subprocess.run([hone, "init", "--example", example, folder], check=True, capture_output=True)
    lines = (folder / "hone.yaml").read_text().splitlines(keepends=True)
    keys = {line.split(":")[0]: line.partition(": ")[2].strip() for line in lines}
    cpu_seconds(["sh", "-c", keys["setup"]], folder)
    (folder / "hone.yaml").write_text("".join(line for line in lines if not line.startswith("setup:")))
    return keys["like"]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("example", choices=OWN_LOOPS)
    parser.add_argument("--hone", required=True)
    parser.add_argument("--samples", type=int, default=10_000)
    parser.add_argument("--blocks", nargs="+", default=["auto"])
    args = parser.parse_args()

    with tempfile.TemporaryDirectory() as temporary:
        folder = Path(temporary, "project")
        photographs = prepare(args.hone, args.example, folder)

        make = [args.hone, "make", f"--like={photographs}", f"--samples={args.samples}", "--format=files"]
        steered = {block: cpu_seconds([*make, f"--block={block}"], folder) for block in args.blocks}
        own = cpu_seconds(shlex.split(OWN_LOOPS[args.example].format(count=args.samples)), folder)

    print("| generator | samples | block | own loop, CPU s | with Hone | ratio |")
    print("| --- | --- | --- | --- | --- | --- |")
    for block, seconds in steered.items():
        print(f"| {args.example} | {args.samples:,} | {block} | {own:.0f} | {seconds:.0f} | {seconds / own:.1f} |")


if __name__ == "__main__":
    main()
