"""Measures the CPU time of hone night as its loop ages. The project's scripts do almost nothing. Linux only.

A repeated command resumes.

python bench/scale/night_age.py --hone /path/to/hone --folder /path/to/folder --at 60 365
"""

import argparse
import json
import resource
import shlex
import shutil
import statistics
import subprocess
import sys
from datetime import date, timedelta
from pathlib import Path
from random import Random

from age import IMAGE_GENERATOR, LEVELS, RECENT_NIGHTS, image

CLASSES = LEVELS["animal"]
# The model is right for four images in five. An image's class follows from its size.
SCRIPT = f"""
import sys
from pathlib import Path
images, results = Path(sys.argv[1]), Path(sys.argv[2])
(results / "model").write_text("weights")
with (results / "outcomes.csv").open("w") as table:
    print("file,prediction,margin", file=table)
    for file in images.glob("val/*/*") if (images / "val").exists() else images.glob("*"):
        content = file.read_bytes()
        print(file, {CLASSES}[(len(content) + (sum(content) % 5 == 0)) % 5], sum(content) % 99, sep=",", file=table)
"""


def class_of(content: bytes) -> str:
    return CLASSES[len(content) % len(CLASSES)]


def write(path: Path, content: bytes) -> None:
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_bytes(content)


def write_project(project: Path, options: argparse.Namespace) -> None:
    python = shlex.quote(sys.executable)
    nightly = {"photographs": "../camera", "samples": options.samples, "ask": 5, "model": "model", "keep": options.keep}
    documents = {
        "space": {"name": "wildlife", "factors": [{"name": name, "levels": LEVELS[name]} for name in LEVELS]},
        "campaign": {"name": "c", "space": "wildlife", "generator": "g", "samples": 200, "quota_by": "animal"},
        "hone": {
            "generator": f"{python} generator.py 0",
            "train": f"{python} script.py {{data}} {{results}}",
            "predict": f"{python} script.py {{images}} {{results}} {{model}}",
            "format": "imagefolder",
            "validation": "test",
            "nightly": nightly,
        },
    }
    for name, document in documents.items():
        write(project / f"{name}.yaml", json.dumps(document).encode())
    write(project / "generator.py", IMAGE_GENERATOR.encode())
    write(project / "script.py", SCRIPT.encode())

    random = Random(0)
    for number in range(200):
        content = image("day", random, 0)
        write(project / "test" / class_of(content) / f"{number}.png", content)


def play(night: int, project: Path, options: argparse.Namespace) -> float:
    """Plays a night, answers its request, and returns its CPU seconds. The light changes each month."""
    day = (date(2025, 1, 1) + timedelta(night - 1)).isoformat()
    random = Random(night)
    light = LEVELS["light"][night // 30 % len(LEVELS["light"])]
    for number in range(options.photographs):
        write(project.parent / "camera" / day / f"{number}.png", image(light, random, 0))

    before = resource.getrusage(resource.RUSAGE_CHILDREN)
    words = [options.hone, "night", "--date", day, "--listen", "127.0.0.1:0"]
    subprocess.run(words, cwd=project, stdout=subprocess.DEVNULL, check=True)
    after = resource.getrusage(resource.RUSAGE_CHILDREN)

    for file in list((project / "hone-results/to-label").glob("*.png")):
        file.rename(file.parent / class_of(file.read_bytes()) / file.name)
    return after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--hone", default="hone", help="the binary, by its name or its absolute path")
    parser.add_argument("--folder", type=Path, required=True, help="keeps the loop, and a copy at each measured age")
    parser.add_argument("--at", type=int, nargs="+", default=[60, 365])
    parser.add_argument("--samples", type=int, default=100)
    parser.add_argument("--photographs", type=int, default=100)
    parser.add_argument("--keep", type=int, default=30)
    options = parser.parse_args()

    project = options.folder / "live" / "project"
    if not project.exists():
        write_project(project, options)
    begun_nights = len(list(project.parent.glob("camera/*")))
    seconds = []
    for night in range(max(1, begun_nights), max(options.at) + 1):
        seconds.append(play(night, project, options))
        if night in options.at:
            print(f"night {night}: {statistics.mean(seconds[-RECENT_NIGHTS:]):.2f} CPU seconds", flush=True)
            shutil.copytree(project.parent, options.folder / f"night-{night}", symlinks=True)


if __name__ == "__main__":
    main()
