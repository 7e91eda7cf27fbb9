"""Measures how often `hone run` and `hone make --from` write and keep large samples, and their memory.

    python3 bench/scale/storage.py --hone ./hone --samples 2000

It needs Linux, and TMPDIR on a disk. bench/SCALE.md has the method and the figures.
"""

import argparse
import os
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

SAMPLE_BYTES = 400_000

GENERATOR = """import csv, random, struct, sys, zlib
def chunk(kind, data):
    return struct.pack(">I", len(data)) + kind + data + struct.pack(">I", zlib.crc32(kind + data))
header = b"\\x89PNG\\r\\n\\x1a\\n" + chunk(b"IHDR", struct.pack(">IIBBBBB", 16, 16, 8, 0, 0, 0, 0))
padding = chunk(b"paDd", random.Random(0).randbytes(int(sys.argv[2]) - 352))
for row in csv.DictReader(open(sys.argv[1])):
    rng = random.Random(row["seed"])
    pixels = b"".join(bytes([0] + [int(float(row["light"])) + rng.randrange(30) for _ in range(16)]) for _ in range(16))
    with open(row["dir"] + "/image.png", "wb") as file:
        file.write(header + padding + chunk(b"IDAT", zlib.compress(pixels, 0)) + chunk(b"IEND", b""))
"""

TRAINER = """import os, sys
right = 90 if os.environ["HONE_ARM"] == "hone" else 50
with open(sys.argv[1] + "/outcomes.csv", "w") as file:
    file.write("example,correct\\n" + "".join(f"e{n},{n < right}\\n" for n in range(100)))
"""

SETTINGS = f"""generator: python3 -S render.py {{scenarios}} {SAMPLE_BYTES}
train: python3 -S fit.py {{results}} {{data}}
format: imagefolder
like: photos
"""


def write_project(folder: Path, samples: int) -> None:
    """Writes a project whose two arms have that many samples together, and which dark photographs steer."""
    files = {
        "space.yaml": "{name: s, factors: [{name: label, levels: [a, b]}, {name: light, range: [0, 220]}]}",
        "campaign.yaml": f"{{name: c, space: s, generator: g, samples: {samples // 2}, quota_by: label}}",
        "hone.yaml": SETTINGS,
        "render.py": GENERATOR,
        "fit.py": TRAINER,
    }
    for name, text in files.items():
        (folder / name).write_text(text)

    table = "dir,seed,light\n"
    for n in range(30):
        (folder / "photos" / str(n)).mkdir(parents=True)
        table += f"photos/{n},{n},{30 + n}\n"
    subprocess.run([sys.executable, "render.py", "/dev/stdin", "400"], cwd=folder, input=table.encode(), check=True)


def allocated(folder: Path) -> int:
    return sum(path.lstat().st_blocks * 512 for path in folder.rglob("*"))


def measure(command: list[str], folder: Path, samples: int) -> str:
    """Runs a command in a project, and returns its figures as cells of a table."""
    before = allocated(folder / ".hone")
    environment = {name: value for name, value in os.environ.items() if not name.startswith("HONE_")}
    with subprocess.Popen(command, cwd=folder, env=environment, stdout=sys.stderr) as process:
        _, status, usage = os.wait4(process.pid, 0)
    if status != 0:
        sys.exit(f"{command} has failed")

    size = samples * SAMPLE_BYTES
    written = usage.ru_oublock * 512 / size
    kept = (allocated(folder / ".hone") - before) / size
    seconds = usage.ru_utime + usage.ru_stime
    return f"{samples:,} | {written:.2f} | {kept:.2f} | {usage.ru_maxrss / 1024:.0f} | {seconds:.0f}"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--hone", default="hone", help="the program to measure")
    parser.add_argument("--samples", type=int, default=2000, help="at least 400")
    parser.add_argument("--only", choices=["run", "make"])
    options = parser.parse_args()
    hone = str(Path(shutil.which(options.hone) or options.hone).resolve())
    run = [hone, "run", "--listen", "127.0.0.1:0"]

    print("| command | samples | written | kept | peak MiB | CPU s |")
    if options.only != "make":
        with tempfile.TemporaryDirectory() as name:
            write_project(Path(name), options.samples)
            print(f"| `hone run` | {measure(run, Path(name), options.samples)} |", flush=True)

    if options.only != "run":
        with tempfile.TemporaryDirectory() as name, tempfile.TemporaryDirectory() as export:
            write_project(Path(name), 400)
            measure(run, Path(name), 400)
            make = [hone, "make", "--from", "c", "-n", str(options.samples), "--to", f"{export}/data", "--yes"]
            print(f"| `hone make --from` | {measure(make, Path(name), options.samples)} |")


if __name__ == "__main__":
    main()
