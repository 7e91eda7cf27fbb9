"""Measures the CPU time of public generators under `hone make --like`, beside their own loops.

Run it in an environment with the example's requirements. It prints a row of a Markdown table for each size and block.
"""

import argparse
import os
import shlex
import shutil
import subprocess
import tempfile
from concurrent.futures import ThreadPoolExecutor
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
    process = subprocess.Popen(command, cwd=folder, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    _, status, usage = os.wait4(process.pid, 0)
    process.returncode = os.waitstatus_to_exitcode(status)
    if process.returncode:
        raise subprocess.CalledProcessError(process.returncode, command)
    return usage.ru_utime + usage.ru_stime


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
    parser.add_argument("--samples", type=int, nargs="+", default=[1_000, 10_000])
    parser.add_argument("--blocks", nargs="+", default=["auto"])
    args = parser.parse_args()

    os.environ.pop("PYTHONDONTWRITEBYTECODE", None)

    print("| generator | samples | block | own loop, CPU s | with Hone | ratio |")
    print("| --- | --- | --- | --- | --- | --- |")
    with tempfile.TemporaryDirectory() as temporary:
        project = Path(temporary, "project")
        photographs = prepare(args.hone, args.example, project)
        make = [args.hone, "make", f"--like={photographs}", "--format=files"]

        def measure(command: list[str]) -> float:
            """Runs in a copy of the project, which has nothing to reuse."""
            return cpu_seconds(command, shutil.copytree(project, Path(tempfile.mkdtemp(dir=temporary), "project")))

        own_loop = OWN_LOOPS[args.example]
        measure(shlex.split(own_loop.format(count=1)))  # fills the bytecode cache
        for samples in args.samples:
            commands = [[*make, f"--samples={samples}", f"--block={block}"] for block in args.blocks]
            with ThreadPoolExecutor() as pool:  # side by side, so that a shared machine slows all alike
                own, *others = pool.map(measure, [shlex.split(own_loop.format(count=samples)), *commands])
            for block, steered in zip(args.blocks, others):
                figures = f"{own:.1f} | {steered:.1f} | {steered / own:.2f}"
                print(f"| {args.example} | {samples:,} | {block} | {figures} |", flush=True)


if __name__ == "__main__":
    main()
